//! The Redis port of real processes. `redis_libraries.py` tries it with the libraries of other
//! languages.

#[cfg(target_os = "linux")]
mod loan;

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::{fs, thread};

use diskeyval_mio::{Config, KeyRange, Redis};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::common::redis::{AGES, ask, connect};
use crate::common::{Node, Scratch, ports, start, text, until};

/// Moves a value to the other of two keys, and returns how often it has moved: a number comes again
/// if it is lost, and there is none if it is doubled.
const MOVE: &str = "EVAL \"local from, to = KEYS[1], KEYS[2] if redis.call('exists', to) == 1 \
                    then from, to = to, from end local moves = (redis.call('getdel', from) or 0) \
                    + 1 return redis.call('set', to, moves, 'nx') and moves\" 2 left right";

#[test]
fn a_value_that_scripts_move_is_neither_lost_nor_doubled_while_nodes_are_killed() {
    let (dir, peers, redis) = (Scratch::with_certs(&["n1", "n2", "n3"]), ports(), ports::<3>());
    let start = |which: usize| {
        let (data, address) =
            (dir.file(&format!("data-{which}")), format!("127.0.0.1:{}", redis[which]));
        Some(start(&dir, peers, which, &["--data", &data, "--redis", &address]))
    };
    let (mut nodes, (sender, replies), is_over) =
        ([0, 1, 2].map(start), mpsc::sync_channel(0), Arc::new(AtomicBool::new(false)));
    for which in (0..3).cycle().take(9) {
        let (sender, is_over) = (sender.clone(), is_over.clone());
        thread::spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                until("its node listens", || {
                    is_over.load(Ordering::Relaxed) || connect(redis[which]).is_ok()
                });
                let Ok(mut stream) = connect(redis[which]) else { continue };
                while ask(&mut stream, MOVE).is_ok_and(|reply| sender.send((which, reply)).is_ok())
                {
                }
            }
        });
    }
    let mut seen = BTreeSet::new();
    let mut each_moves_it = |nodes: &[Option<Node>; 3]| {
        let mut left = nodes.each_ref().map(|node| if node.is_some() { 50_u32 } else { 0 });
        while left != [0; 3] {
            let (which, reply) = replies.recv_timeout(AGES).expect("a reply");
            if !reply.starts_with("-TRYAGAIN") && !reply.starts_with("-UNKNOWN") {
                assert!(reply.starts_with(':') && seen.insert(reply.clone()), "{reply}");
                left[which] = left[which].saturating_sub(1);
            }
        }
    };
    each_moves_it(&nodes);
    for which in 0..3 {
        nodes[which] = None;
        each_moves_it(&nodes);
        nodes[which] = start(which);
        each_moves_it(&nodes);
    }
    is_over.store(true, Ordering::Relaxed);
}

#[test]
fn a_watch_reports_each_write_of_concurrent_clients_and_one_for_a_transaction() {
    let ([port], mut command) = (ports(), crate::common::diskeyval());
    command.args([
        "node",
        "--alone",
        "--proposal-timeout-ms",
        "60s",
        "--redis",
        &format!("127.0.0.1:{port}"),
    ]);
    let mut node = Node::of(&mut command);
    node.set("other", "stays");
    let mut position =
        node.json("changes k now")["position"].as_str().expect("a position").to_owned();
    let rounds =
        [("SET k #", 1), ("GETSET k #", 1), ("MULTI\r\nSET k hidden\r\nSET k #\r\nEXEC", 6)];
    for (request, lines) in rounds {
        let write = |client: usize| {
            let mut stream = connect(port).expect("it listens");
            let pipeline: String = (0..50)
                .map(|nth| request.replace('#', &format!("{client}.{nth:02}")) + "\r\n")
                .collect();
            stream.write_all(format!("{pipeline}PING\r\n").as_bytes()).expect("it reads");
            let replies: Vec<String> = BufReader::new(stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| line != "+PONG")
                .collect();
            assert!(
                replies.len() >= 50 * lines && !replies.iter().any(|line| line.starts_with('-')),
                "{replies:?}"
            );
        };
        thread::scope(|scope| (0..4).for_each(|client| _ = scope.spawn(move || write(client))));
        let changes = node.json(&format!("changes k {position}"));
        position = changes["position"].as_str().expect("a position").to_owned();
        let updates = changes["updates"].as_array().expect("no gap").iter();
        let mut values: Vec<&str> = updates.filter_map(|update| update["value"].as_str()).collect();
        values.sort_by_key(|value| value.as_bytes()[0]);
        let expected: Vec<String> =
            (0..200).map(|nth| format!("{}.{:02}", nth / 50, nth % 50)).collect();
        assert_eq!(values, expected, "{request}");
    }
}

#[test]
fn a_pipeline_takes_few_syncs_whether_its_conditions_hold_or_not() {
    let (dir, [port], mut command) = (Scratch::new(), ports(), crate::common::diskeyval());
    command.args(["node", "--alone", "--proposal-timeout-ms", "60s", "--data", &dir.file("data")]);
    let mut node = Node::of(command.args(["--redis", &format!("127.0.0.1:{port}")]));
    node.set("other", "stays");
    let mut syncs = || node.json("metrics")["persistenceSaves"].as_u64().expect("a count");
    let mut stream = BufReader::new(connect(port).expect("it listens"));
    for (requests, replies) in [
        ("SET k# v XX\r\nEXPIRE k# 600\r\n", "$-1\r\n:0\r\n"),
        ("SETNX k# v\r\nEXPIRE k# 600\r\n", ":1\r\n:1\r\n"),
        ("SETNX k# v\r\nEXPIRE k# 600\r\n", ":0\r\n:1\r\n"),
        ("SET k# v XX\r\nEXPIRE k# 600\r\n", "+OK\r\n:1\r\n"),
        ("DEL k#\r\nHSET k# f v\r\nEXPIRE k# 600\r\n", ":1\r\n:1\r\n:1\r\n"),
        ("SET one 1 XX\r\n", "$-1\r\n"),
    ] {
        let before = syncs();
        let pipeline: String =
            (0..1000).map(|nth| requests.replace('#', &nth.to_string())).collect();
        stream.get_mut().write_all(pipeline.as_bytes()).expect("it reads");
        let mut found = vec![0; replies.len() * 1000];
        io::Read::read_exact(&mut stream, &mut found).expect("all replies");
        assert!(found == replies.repeat(1000).as_bytes(), "{requests}");
        // A quick disk syncs a chain in several parts. A round trip for each key takes over 1,000.
        let taken = syncs() - before;
        assert!((1..=400).contains(&taken), "{requests}: {taken}");
    }
}

/// Connects to `n1` by TLS, with the certificate of `n2` or with none.
fn secure(
    dir: &Scratch,
    port: u16,
    has_certificate: bool,
) -> StreamOwned<ClientConnection, TcpStream> {
    secure_with(dir, port, has_certificate, rustls::DEFAULT_VERSIONS)
}

fn secure_with(
    dir: &Scratch,
    port: u16,
    has_certificate: bool,
    versions: &[&'static rustls::SupportedProtocolVersion],
) -> StreamOwned<ClientConnection, TcpStream> {
    let certificate =
        |file: &str| CertificateDer::from_pem_file(dir.file(file)).expect("a certificate");
    let mut roots = RootCertStore::empty();
    roots.add(certificate("ca.pem")).expect("a CA");
    let builder = ClientConfig::builder_with_provider(diskeyval_core::tls::provider().into());
    let builder =
        builder.with_protocol_versions(versions).expect("versions").with_root_certificates(roots);
    let config = if has_certificate {
        let key = PrivateKeyDer::from_pem_file(dir.file("n2-key.pem")).expect("a key");
        builder.with_client_auth_cert(vec![certificate("n2.pem")], key).expect("a pair")
    } else {
        builder.with_no_client_auth()
    };
    let session =
        ClientConnection::new(config.into(), "n1".try_into().expect("a name")).expect("a session");
    StreamOwned::new(session, connect(port).expect("it listens"))
}

#[test]
fn a_lock_is_renewed_and_released_without_a_script_through_a_failover() {
    let cluster = diskeyval_mio::Cluster::dev_with(3, |mut config: Config| {
        config.redis = Redis::listen("127.0.0.1", 0).ok();
        config
    });
    let cluster = cluster.expect("a cluster");
    let leader = cluster.leader(AGES).expect("a leader").clone();
    let other = (0..3)
        .map(|which| cluster.node(which))
        .find(|node| node.id() != leader.id())
        .expect("a follower");
    // Returns the first reply with a known outcome, and whether an earlier try may have taken
    // effect.
    let tried = |node: &diskeyval_mio::Node, request: &str| {
        let (mut reply, mut is_in_doubt) = (String::new(), false);
        until(request, || {
            let asked = connect(node.redis_addr().expect("a port").port())
                .and_then(|mut stream| ask(&mut stream, request));
            reply = asked.unwrap_or_else(|_| "-UNKNOWN".into());
            is_in_doubt |= reply.starts_with("-UNKNOWN");
            !reply.starts_with("-UNKNOWN") && !reply.starts_with("-TRYAGAIN")
        });
        (reply, is_in_doubt)
    };
    let expect = |node: &diskeyval_mio::Node, request: &str, expected: &str| {
        let (reply, is_in_doubt) = tried(node, request);
        assert!(reply == expected || is_in_doubt, "{request}: {reply}");
    };
    for lock in ["a", "b"] {
        expect(&leader, &format!("SET {lock} mine NX PX 600000"), "+OK");
    }
    assert_eq!(tried(&leader, "SET a mine IFEQ mine PX 700000").0, "+OK");
    leader.end();

    for request in ["SET a yours NX PX 1000", "SET a yours IFEQ yours PX 1000"] {
        assert_eq!(tried(other, request).0, "$-1");
    }
    for request in ["DELIFEQ a yours", "DELEX b IFEQ yours"] {
        assert_eq!(tried(other, request).0, ":0");
    }
    assert_eq!(tried(other, "SET a mine IFEQ mine PX 9000000").0, "+OK");
    let left: u64 = tried(other, "TTL a").0[1..].parse().expect("seconds");
    assert!(left > 700, "{left}");
    assert_eq!(tried(other, "EXISTS a b").0, ":2");
    expect(other, "DELIFEQ a mine", ":1");
    expect(other, "DELEX b IFEQ mine", ":1");
    assert_eq!(tried(other, "EXISTS a b").0, ":0");
    assert_eq!(tried(other, "SET a mine IFEQ mine PX 1000").0, "$-1");
}

#[test]
fn tls_and_passwords_that_change() {
    let (dir, [own, port]) = (Scratch::with_certs(&["n1", "n2"]), ports());
    let (users, ca, address) = (dir.file("users"), dir.file("ca.pem"), format!("127.0.0.1:{port}"));
    let set_users = |text: &str| fs::write(&users, text).expect("it can be written");
    set_users("\u{feff}web write password=old\r\n");
    let options = [
        "--redis",
        &address,
        "--redis-tls",
        "--redis-client-ca",
        &ca,
        "--redis-users-file",
        &users,
    ];
    let mut node = Node::start(&dir, "n1", own, &[], &options);
    node.set("k", "1");
    let plain = ask(&mut connect(port).expect("it listens"), "PING").expect("a reply");
    assert!(plain.contains("connect with rediss://"), "{plain}");
    node.error_with("speaks only TLS");
    assert!(ask(&mut secure(&dir, port, false), "PING").is_err());

    let mut client = secure(&dir, port, true);
    assert_eq!(ask(&mut client, "AUTH web old").expect("a reply"), "+OK");
    let accepted = || {
        ["old", "new"].map(|word| {
            ask(&mut secure(&dir, port, true), &format!("AUTH web {word}")).expect("a reply")
                == "+OK"
        })
    };
    for (text, is_good, expected) in [
        ("web write password=old password=new", true, [true, true]),
        ("web write password=new", true, [false, true]),
        ("", false, [false, true]),
    ] {
        set_users(text);
        let answer = node.ask("reload");
        assert_eq!((!answer.contains("has no user"), accepted()), (is_good, expected), "{answer}");
    }
    // More than the buffers of TLS and of the socket take.
    let value = "v".repeat(60_000);
    client.write_all(format!("ECHO {value}\r\n").repeat(200).as_bytes()).expect("it reads");
    assert_eq!(
        BufReader::new(client).lines().take(400).flatten().filter(|line| *line == value).count(),
        200
    );
}

#[test]
fn a_replaced_ca_closes_its_connections_and_an_added_ca_or_a_new_password_closes_none() {
    let (dir, other, [own, port]) =
        (Scratch::with_certs(&["n1", "n2"]), Scratch::with_certs(&["n1"]), ports());
    let (password, ca, address) =
        (dir.file("password"), dir.file("clients.pem"), format!("127.0.0.1:{port}"));
    let [old, new] =
        [&dir, &other].map(|dir| fs::read_to_string(dir.file("ca.pem")).expect("a CA"));
    let write = |file: &str, text: &str| fs::write(file, text).expect("it can be written");
    write(&ca, &old);
    write(&password, "old");
    let options = [
        "--redis",
        &address,
        "--redis-tls",
        "--redis-client-ca",
        &ca,
        "--redis-password-file",
        &password,
    ];
    let mut node = Node::start(&dir, "n1", own, &[], &options);
    node.set("k", "1");
    let mut open = secure(&dir, port, true);
    assert_eq!(ask(&mut open, "AUTH old").expect("a reply"), "+OK");
    // These have not begun their handshakes. The reply to a later connection shows that they are
    // accepted.
    let [mut early, mut late] = [(); 2].map(|()| secure(&dir, port, true));
    assert_eq!(ask(&mut secure(&dir, port, true), "AUTH old").expect("a reply"), "+OK");

    write(&password, "new");
    write(&ca, &format!("{old}{new}"));
    assert_eq!(node.ask("reload"), "ok");
    assert_eq!(ask(&mut open, "SET k 2").expect("it stays open"), "+OK");
    assert_eq!(ask(&mut early, "AUTH new").expect("it stays open"), "+OK");

    write(&ca, &new);
    assert_eq!(node.ask("reload"), "ok");
    for client in [&mut open, &mut early, &mut late] {
        let reply = ask(client, "SET k 3");
        assert!(reply.as_ref().map_or(true, String::is_empty), "{reply:?}");
    }
    node.error_with("the new CA for clients refuses an open connection");
    assert_eq!(node.ask("get k"), "value 2");
}

#[test]
fn a_tls_client_at_a_plain_port_is_named_in_the_log() {
    let (dir, [own, port]) = (Scratch::with_certs(&["n1"]), ports());
    let node = Node::start(&dir, "n1", own, &[], &["--redis", &format!("127.0.0.1:{port}")]);
    node.error("redis ");
    assert_eq!(
        ask(&mut secure(&dir, port, false), "PING").map_err(|error| error.kind()),
        Err(io::ErrorKind::InvalidData)
    );
    node.error_with("speaks no TLS");
}

fn node_with_client() -> (diskeyval_mio::Cluster, diskeyval_mio::Node, TcpStream) {
    let with_redis = |mut config: Config| {
        config.redis = Redis::listen("127.0.0.1", 0).ok();
        config
    };
    let cluster = diskeyval_mio::Cluster::dev_with(1, with_redis).expect("a cluster");
    let node = cluster.leader(AGES).expect("it leads").clone();
    let client = connect(node.redis_addr().expect("configured").port()).expect("it listens");
    (cluster, node, client)
}

#[test]
fn a_flush_leaves_locks_alone() {
    let (_cluster, node, mut client) = node_with_client();
    let _lock = node.lock("job", AGES).expect("it is free");
    assert_eq!(ask(&mut client, "FLUSHALL").expect("a reply"), "+OK");
    assert!(node.try_lock("job", AGES).expect("an answer").is_none());
}

#[test]
fn clients_cannot_change_the_key_of_a_lock() {
    let (_cluster, node, mut client) = node_with_client();
    let _lock = node.lock("job", AGES).expect("it is free");
    let key = text(
        &node
            .scan(KeyRange::prefix("lock/"), diskeyval_mio::Read::Linearizable)
            .expect("a page")
            .pairs[0]
            .0,
    );
    assert_eq!(ask(&mut client, "SET k 1").expect("a reply"), "+OK");
    for request in [
        format!("DEL {key}"),
        format!("SET {key} mine"),
        format!("RENAME {key} k"),
        format!("EXPIRE {key} 1"),
        format!("UNLINK k {key}"),
        format!("GETDEL {key}"),
        format!("GETEX {key} PX 1"),
        format!("PERSIST {key}"),
        format!("APPEND {key} more"),
        format!("MSET k 1 {key} mine"),
        format!("RENAME k {key}"),
        format!("DELEX {key}"),
        format!("COPY k {key} REPLACE"),
        "SET lock/3/job/42 mine".to_owned(),
        "INCR lock/3/job/42".to_owned(),
        "HSET lock/3/job/42 field mine".to_owned(),
        "SET lock/3/job/0000000000000000 mine".to_owned(),
        format!(r#"EVAL "return redis.call('DEL', ARGV[1])" 0 {key}"#),
    ] {
        let reply = ask(&mut client, &request).expect("a reply");
        assert!(
            reply.starts_with('-') && reply.contains("belongs to the lock"),
            "{request}: {reply}"
        );
    }
    assert_eq!(ask(&mut client, "SET lock/mine 1").expect("a reply"), "+OK");
    assert!(node.try_lock("job", AGES).expect("an answer").is_none());
}

#[test]
fn a_stray_key_is_refused_alone_and_blocks_no_lock() {
    let (_cluster, node, mut client) = node_with_client();
    // The writes of a pipeline share a batch, with a read or without one.
    for (command, done) in [("SET # 1", "+OK"), ("APPEND # 1", ":2")] {
        let keys = ["before", "lock/7/invoice/42", "lock/8/invoice/42"];
        let pipeline = keys.map(|key| command.replace('#', key) + "\r\n").concat();
        client.write_all(pipeline.as_bytes()).expect("sent");
        let replies = BufReader::new(&client).lines().take(3).collect::<io::Result<Vec<_>>>();
        let replies = replies.expect("three replies");
        assert!(replies[1].starts_with("-ERR the key"), "{replies:?}");
        assert_eq!([&replies[0], &replies[2]], [done; 2]);
    }
    assert!(node.try_lock("invoice", AGES).expect("an answer").is_some());
}

#[test]
fn a_changed_file_is_taken_although_another_one_is_bad() {
    let (dir, [own, port]) = (Scratch::with_certs(&["n1"]), ports());
    let (users, cert, key) = (dir.file("users"), dir.file("port.pem"), dir.file("n1-key.pem"));
    dir.copy("n1.pem", "port.pem");
    fs::write(&users, "web write password=old").expect("it can be written");
    let address = format!("127.0.0.1:{port}");
    let options = [
        "--redis",
        &address,
        "--redis-cert",
        &cert,
        "--redis-key",
        &key,
        "--redis-users-file",
        &users,
    ];
    let node = Node::start(&dir, "n1", own, &[], &options);
    fs::write(&cert, "no certificate").expect("it can be written");
    fs::write(&users, "web write password=new").expect("it can be written");
    until("the new password counts", || {
        ask(&mut secure(&dir, port, false), "AUTH web new").expect("the former certificate")
            == "+OK"
    });
    node.error_with("port.pem");
}

#[test]
fn tls_1_2_is_an_option_of_the_port() {
    let dir = Scratch::with_certs(&["n1"]);
    for (option, is_accepted) in [("--redis-tls", false), ("--redis-tls12", true)] {
        let [own, port] = ports();
        let _node =
            Node::start(&dir, "n1", own, &[], &["--redis", &format!("127.0.0.1:{port}"), option]);
        let ping =
            |port| ask(&mut secure_with(&dir, port, false, &[&rustls::version::TLS12]), "PING");
        until("it listens", || connect(port).is_ok());
        assert_eq!(ping(port).is_ok_and(|reply| reply == "+PONG"), is_accepted, "{option}");
        assert!(ping(own).is_err(), "nodes use TLS 1.3");
    }
}

/// The pause is the fault here: no condition can stand for its length.
#[test]
fn a_thawed_node_drops_the_requests_of_clients_that_have_left() {
    use rustix::process::Signal;
    let (dir, [listen, port]) = (Scratch::with_certs(&["n1"]), ports());
    let node = Node::start(&dir, "n1", listen, &[], &["--redis", &format!("127.0.0.1:{port}")]);
    let [mut leaves, mut waits] = [(); 2].map(|()| connect(port).expect("it listens"));
    until("it serves", || {
        [&mut leaves, &mut waits]
            .into_iter()
            .all(|it| ask(it, "SET up 1").is_ok_and(|reply| reply == "+OK"))
    });
    node.signal(Signal::STOP);
    thread::sleep(std::time::Duration::from_secs(7));
    let mut unaccepted = connect(port).expect("the kernel accepts it");
    for (stream, key) in
        [(&mut leaves, "left"), (&mut unaccepted, "unaccepted"), (&mut waits, "waited")]
    {
        write!(stream, "SET {key} 1\r\n").expect("sent");
    }
    // A process that another test is starting may hold these descriptors, too, so dropping them
    // would not close them.
    for stream in [leaves, unaccepted] {
        stream.shutdown(std::net::Shutdown::Both).expect("it is connected");
    }
    node.signal(Signal::CONT);
    assert_eq!(BufReader::new(&waits).lines().next().and_then(Result::ok).as_deref(), Some("+OK"));
    assert_eq!(ask(&mut waits, "EXISTS left unaccepted").ok().as_deref(), Some(":0"));
}
