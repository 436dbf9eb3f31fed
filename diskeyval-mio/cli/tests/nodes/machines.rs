//! Machines with a small volume, a log that nobody reads, or keys that are still loading.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::Stdio;

use diskeyval_processes::lines;

use crate::common::redis::{ask, connect};
use crate::common::{
    Mounted, NAMES, Node, PATIENCE, Scratch, diskeyval, ports, run, spawn, start, text, until,
};

#[test]
fn a_node_serves_and_ends_while_nobody_reads_its_log() {
    let (mut log, _unread) = UnixStream::pair().expect("two sockets");
    log.set_nonblocking(true).expect("a socket");
    while log.write(&[0; 512]).is_ok() {}
    log.set_nonblocking(false).expect("a socket");
    let mut command = diskeyval();
    command
        .args(["node", "--alone"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(OwnedFd::from(log));
    let mut child = spawn(&mut command);
    child.stdin.as_mut().expect("piped").write_all(b"set k v\nquit\n").expect("it reads");
    let answer = lines(child.stdout.take().expect("piped")).recv_timeout(PATIENCE);
    assert!(answer.is_ok_and(|line| line.starts_with("ok ")));
    assert!(child.wait().expect("it ends").success());
}

#[test]
fn the_log_fits_a_small_volume_and_health_warns_before_the_data_outgrow_it() {
    let dir = Scratch::new();
    let Some(_volume) = Mounted::new(dir.file("v"), "16m") else { return };
    let mut node = Node::of(diskeyval().args([
        "node",
        "--alone",
        "--compact-every",
        "16Mi",
        "--data",
        &dir.file("v/d"),
    ]));
    let value = "v".repeat(200_000);
    (0..150).for_each(|_| node.set("k", &value));
    assert!(!node.ask("health").contains("too small"));
    (0..13).for_each(|key| node.set(&key.to_string(), &value));
    assert!(node.ask("health").contains("needs 25 MiB"));
    (0..60).for_each(|_| node.set("k", &value));
}

#[test]
fn only_a_saved_backup_is_counted() {
    let dir = Scratch::new();
    let mut node = Node::of(diskeyval().args(["node", "--alone", "--data", &dir.file("d")]));
    node.set("k", "v");
    for (file, count) in [("missing/a", 0), ("b", 1)] {
        let done = run(&["ctl", "--data", &dir.file("d"), "backup", &dir.file(file)]);
        node.set("k", "v");
        assert_eq!(node.json("metrics")["backupsTaken"], count, "{}", text(&done.stderr));
    }
}

#[test]
fn a_restarted_node_without_a_majority_serves_its_keys_but_calls_none_absent() {
    let (dir, peers, redis) = (Scratch::with_certs(&NAMES), ports(), ports::<3>());
    let start = |nth: usize| {
        start(
            &dir,
            peers,
            nth,
            &[
                "--data",
                &dir.file(&nth.to_string()),
                "--redis",
                &format!("127.0.0.1:{}", redis[nth]),
            ],
        )
    };
    let mut nodes = [0, 1, 2].map(start);
    nodes.iter_mut().for_each(Node::is_seated);
    let [mut node, others @ ..] = nodes;
    node.set("old", "v");
    until("a snapshot is written", || node.ask("snapshot").starts_with("ok "));
    node.set("new", "v");
    drop(others);
    assert_eq!(node.ask("getlocal other"), "absent");
    node.quits();

    let mut node = start(0);
    assert_eq!(node.ask("getlocal old"), "value v");
    assert_eq!(node.json("status")["keysIncomplete"], true);
    for line in ["getlocal new", "state"] {
        node.refuses(line, "incomplete");
    }
    let mut client = connect(redis[0]).expect("it listens");
    for (request, reply) in
        [("READONLY", "+"), ("STRLEN old", ":1"), ("EXISTS old new", "-"), ("DBSIZE", "-")]
    {
        assert!(ask(&mut client, request).expect("a reply").starts_with(reply), "{request}");
    }
    let _second = start(1);
    until("the keys are complete", || node.ask("getlocal other") == "absent");
    assert_eq!(node.ask("getlocal new"), "value v");
}
