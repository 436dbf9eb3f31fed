//! What real nodes count, and what they take for a problem. `alerts.py` of the laboratory passes
//! the same on to the shipped rules.

use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

use crate::common::redis::{ask, connect};
use crate::common::replicas::{replica, scratch, settle};
use crate::common::{Node, Scratch, leader_of, ports, run, text, three, until};

fn counter(node: &mut Node, name: &str) -> u64 {
    node.json("metrics")[name].as_u64().expect(name)
}

/// Sends some bytes to a port, and waits until the node has closed the connection.
fn send_and_leave(port: u16, bytes: &[u8]) {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("it listens");
    stream.write_all(bytes).expect("it is connected");
    stream.shutdown(Shutdown::Write).expect("it is connected");
    // A reset ends the connection as well.
    let _ = stream.read_to_end(&mut Vec::new());
}

#[test]
fn a_check_of_a_port_is_no_refusal_but_a_caller_without_tls_is() {
    let (dir, [own, redis]) = (Scratch::with_certs(&["n1"]), ports());
    let mut node = Node::start(
        &dir,
        "n1",
        own,
        &[],
        &["--redis", &format!("127.0.0.1:{redis}"), "--redis-tls"],
    );
    node.set("k", "v");
    for (port, refused) in [(own, 1), (redis, 2)] {
        (0..5).for_each(|_| send_and_leave(port, b""));
        send_and_leave(port, b"GET / HTTP/1.1\r\n\r\n");
        until("the refusal is counted", || counter(&mut node, "handshakesRefused") >= refused);
        assert_eq!(counter(&mut node, "handshakesRefused"), refused);
    }
    assert!(node.ask("health").starts_with("healthy: "), "no caller degrades the health");
}

#[test]
fn a_client_without_access_is_a_refused_handshake() {
    let (dir, ports) = (scratch(), ports::<3>());
    let mut nodes = ports.map(|port| replica(&dir, &ports, port, &["--allow-client", "app"]));
    settle(&mut nodes);
    let (address, secret) = (format!("127.0.0.1:{}", ports[0]), dir.file("secret"));
    let is_served = |name| {
        run(&[
            "client",
            "--connect",
            &address,
            "--secret-file",
            &secret,
            "--name",
            name,
            "set",
            "k",
            "v",
        ])
        .status
        .success()
    };
    let before = counter(&mut nodes[0], "handshakesRefused");
    assert!(is_served("app"));
    assert_eq!(counter(&mut nodes[0], "handshakesRefused"), before);
    assert!(!is_served("other"));
    until("the refusal is counted", || counter(&mut nodes[0], "handshakesRefused") > before);
    assert_eq!(counter(&mut nodes[0], "connectionsTurnedAway"), 0);
}

#[test]
fn an_unusable_file_is_a_problem_until_it_is_mended() {
    let (dir, [own, redis]) = (scratch(), ports());
    fs::write(dir.file("password"), "word").expect("it can be written");
    let (address, password) = (format!("127.0.0.1:{redis}"), dir.file("password"));
    let mut node = replica(
        &dir,
        &[own],
        own,
        &["--voters", "1", "--redis", &address, "--redis-password-file", &password],
    );
    until("all is well", || node.ask("health").starts_with("healthy: "));
    for name in ["secret", "password"] {
        let content = fs::read(dir.file(name)).expect("it can be read");
        fs::write(dir.file(name), "").expect("it can be written");
        until("the file is named", || {
            let health = node.ask("health");
            health.starts_with("degraded: ")
                && health.contains(&dir.file(name))
                && health.contains("a restart would fail")
        });
        assert!(node.error_with("a problem has begun").contains("machine"));
        assert_eq!(
            ask(&mut connect(redis).expect("it listens"), "AUTH word").expect("a reply"),
            "+OK"
        );
        fs::write(dir.file(name), content).expect("it can be written");
        until("all is well again", || node.ask("health").starts_with("healthy: "));
        node.error_with("a problem has ended");
    }
}

#[test]
fn a_crash_of_the_leader_counts_as_a_failover_and_a_transfer_does_not() {
    let dir = Scratch::with_certs(&["n1", "n2", "n3"]);
    // A busy machine must not cause elections.
    let mut nodes = Vec::from(three(
        &dir,
        &["--election-timeout-ms", "2000", "--proposal-timeout-ms", "20000"],
    ));
    let sum =
        |nodes: &mut [Node], name| nodes.iter_mut().map(|node| counter(node, name)).sum::<u64>();
    let next = usize::from(leader_of(&mut nodes) == "n1");
    let before = [sum(&mut nodes, "leadershipsWon"), sum(&mut nodes, "failoversWon")];
    until("the leadership moves", || nodes[next].ask(format!("transfer n{}", next + 1)) == "ok");
    assert_eq!(
        [sum(&mut nodes, "leadershipsWon"), sum(&mut nodes, "failoversWon")],
        [before[0] + 1, before[1]]
    );

    let of_others = before[1] - counter(&mut nodes[next], "failoversWon");
    drop(nodes.remove(next));
    until("another node takes over", || sum(&mut nodes, "failoversWon") > of_others);
}

#[test]
fn a_corrupted_node_is_called_corrupted_although_it_runs() {
    let (dir, [own]) = (Scratch::with_certs(&["n1"]), ports());
    let data = dir.file("data");
    let mut node = Node::start(&dir, "n1", own, &[], &["--data", &data]);
    node.set("k", "v");
    assert!(node.ask("snapshot").starts_with("ok "));
    assert!(run(&["wal", "verify", &data]).status.success());
    node.quits();
    let files =
        fs::read_dir(&data).expect("a directory").map(|entry| entry.expect("an entry").path());
    let snapshot = files
        .filter(|path| path.to_string_lossy().contains("snapshot-"))
        .max()
        .expect("a snapshot");
    fs::write(snapshot, "corrupted").expect("it can be written");

    let node = Node::of(
        crate::common::diskeyval()
            .args(["node", "--id", "n1", "--certs", dir.path(), "--data", &data])
            .args(["--listen", &format!("127.0.0.1:{own}")]),
    );
    node.error_with("does not vote");
    let done = run(&["wal", "verify", &data]);
    let said = text(&done.stdout);
    assert_eq!(done.status.code(), Some(1), "{said}");
    assert!(said.contains("a node is at work") && said.contains("is corrupted"), "{said}");
}
