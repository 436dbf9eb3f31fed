//! Errors before a node runs. Each names the cause and the remedy.

use std::fs;
use std::net::{Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::process;
use std::time::Duration;

use diskeyval_core::host::StartError;
use diskeyval_core::{Config, ConfigError, Refusal, StorageFault};

use super::super::fixture::{Fixture, free, id, knowing, peer, port_of, refused, value};
use super::super::{LONG_TIMEOUT, Node};

pub(super) async fn what_is_wrong_with_a_configuration(fixture: &Fixture<'_>) {
    let good = || fixture.durable("n1");
    let wrong = |adjust: &dyn Fn(&mut Config)| {
        let mut config = good();
        adjust(&mut config);
        match fixture.refusal(config) {
            StartError::Config(error) => error,
            other => panic!("it is not the configuration: {other:?}"),
        }
    };
    let peers = |names: &[&str]| {
        let with =
            names.iter().zip(1..).fold(good(), |config, (name, port)| peer(config, name, port));
        wrong(&|config| config.peers = with.peers.clone())
    };
    assert_eq!(peers(&["n2", "n1"]), ConfigError::PeerIsSelf { id: id("n1") });
    assert_eq!(peers(&["n2", "n2"]), ConfigError::DuplicatePeer { id: id("n2") });
    let many = peers(&["n2", "n3", "n4", "n5", "n6", "n7", "n8"]);
    assert_eq!(many, ConfigError::TooManyMembers { given: 8, limit: 7 });
    let nowhere = wrong(&|config| *config = peer(config.clone(), "n2", 0));
    assert!(matches!(nowhere, ConfigError::BadAddress { .. }), "{nowhere:?}");
    let no_host = wrong(&|config| config.host = "no host".into());
    assert!(matches!(no_host, ConfigError::BadAddress { .. }), "{no_host:?}");
    assert_eq!(wrong(&|config| config.join = true), ConfigError::NobodyToJoin);
    assert_eq!(wrong(&|config| config.cluster.clear()), ConfigError::BadClusterName { limit: 63 });
    assert_eq!(
        wrong(&|config| config.max_clock_drift = Some(0)),
        ConfigError::BadDrift { given: 0 }
    );

    type Wrong<'a> = (&'a str, &'a dyn Fn(&mut Config));
    let times: [Wrong<'_>; 5] = [
        ("electionTimeoutMs", &|config| config.election_timeout = Duration::ZERO),
        ("heartbeatMs", &|config| config.heartbeat = config.election_timeout / 2),
        ("proposalTimeoutMs", &|config| config.proposal_timeout = Duration::MAX),
        ("rpcTimeoutMs", &|config| config.rpc_timeout = config.election_timeout / 2),
        ("foundingGraceMs", &|config| config.founding_grace = Duration::ZERO),
    ];
    for (name, adjust) in times {
        let error = wrong(adjust);
        assert!(
            matches!(&error, ConfigError::BadTiming { option, .. } if *option == name),
            "{error:?}"
        );
        assert!(error.to_string().contains(name), "{error}");
    }
    let limits: [Wrong<'_>; 14] = [
        ("maxKey", &|config| config.limits.max_key = 0),
        ("maxValue", &|config| config.limits.max_value = 0),
        ("maxWrites", &|config| config.limits.max_writes = 0),
        ("maxReads", &|config| config.limits.max_reads = 0),
        ("maxStrangers", &|config| config.limits.max_strangers = 0),
        ("maxConnections", &|config| config.limits.max_connections = 100),
        ("maxPerIdentity", &|config| config.limits.max_per_identity = 1),
        ("maxWatchers", &|config| config.limits.max_watchers = 0),
        ("logBytes", &|config| config.limits.log_bytes = 0),
        ("maxWriteBytes", &|config| config.limits.max_write_bytes = 0),
        ("maxUncommitted", &|config| config.limits.max_uncommitted = 0),
        ("appendWindow", &|config| config.limits.append_window = 0),
        ("sendBuffer", &|config| config.limits.send_buffer = 0),
        ("compactEvery", &|config| {
            config.persistence.as_mut().expect("it has one").compact_every = 0
        }),
    ];
    for (name, adjust) in limits {
        let error = wrong(adjust);
        assert!(
            matches!(&error, ConfigError::BadLimit { limit, .. } if *limit == name),
            "{error:?}"
        );
        assert!(error.to_string().contains(name), "{error}");
    }

    let bare = wrong(&|config| config.tls = None);
    assert!(matches!(bare, ConfigError::BadTls { part: "cert", .. }), "{bare:?}");
    assert!(bare.to_string().contains("Config::tls"), "{bare}");
    for (part, spoil) in [
        (
            "cert",
            &(|config: &mut Config| config.tls.as_mut().expect("it has some").cert = "?".into())
                as &dyn Fn(&mut Config),
        ),
        ("key", &|config| config.tls.as_mut().expect("it has some").key = "?".into()),
        ("ca", &|config| config.tls.as_mut().expect("it has some").ca = "?".into()),
    ] {
        let error = wrong(spoil);
        assert!(
            matches!(&error, ConfigError::BadTls { part: found, .. } if *found == part),
            "{part}: {error:?}"
        );
    }
    assert!(!fixture.is_there("n1"), "no directory was made");
}

pub(super) async fn where_it_cannot_listen(fixture: &Fixture<'_>) {
    let other = free();
    let error = fixture.refusal(fixture.config("n1").listen("127.0.0.1", port_of(&other)));
    assert!(matches!(error, StartError::Bind { .. }), "{error:?}");
    let (text, place) = (error.to_string(), format!("127.0.0.1:{}", port_of(&other)));
    assert!(text.contains(&place) && text.contains("another port"), "{text}");
    // This address is reserved for documentation, so no machine has it.
    let error = fixture.refusal(fixture.config("n1").listen("192.0.2.1", 0));
    assert!(matches!(error, StartError::Bind { .. }), "{error:?}");
    assert!(error.to_string().contains("no such address"), "{error}");
}

pub(super) async fn where_it_listens(fixture: &Fixture<'_>) {
    let node = fixture.start(peer(fixture.config("n1"), "n2", 1));
    assert_ne!(node.local_addr().port(), 0);
    assert_eq!(*node.id(), id("n1"));
    let peers = node.peers();
    assert_eq!((peers.len(), &peers[0].node_id, peers[0].port), (1, &id("n2"), 1));
    node.end().await;
    let listener = free();
    let address = listener.local_addr().expect("bound");
    let node = fixture.start_on(listener, fixture.config("n1"));
    assert_eq!(node.local_addr(), address);
    node.end().await;
    // Not every machine has IPv6.
    if TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok() {
        let node = fixture.start(fixture.config("n1").listen("::1", 0));
        assert!(matches!(node.local_addr(), SocketAddr::V6(_)));
        node.end().await;
    }
}

pub(super) async fn directories_that_cannot_be_used(fixture: &Fixture<'_>) {
    let path = fixture.dir("file");
    fs::write(&path, "no directory").expect("a file");
    let error = fixture.refusal(fixture.config("n1").persist(&path));
    assert!(matches!(error, StartError::Directory { .. }), "{error:?}");
    assert!(
        error.to_string().contains(&path) && error.to_string().contains("another directory"),
        "{error}"
    );

    let dir = fixture.dir(&format!("below{}n1", std::path::MAIN_SEPARATOR));
    let ours = || fixture.config("n1").persist(&dir);
    let node = fixture.alone(ours()).await;
    node.set("k", "v").await.expect("committed");
    let error = fixture.refusal(ours());
    assert!(
        matches!(&error, StartError::DirectoryInUse { path, holder }
            if path.ends_with("below/n1") && holder.is_none_or(|holder| holder == process::id())),
        "{error:?}"
    );
    assert!(error.to_string().contains(&dir) && error.to_string().contains("its own"), "{error}");
    node.end().await;

    let error = fixture.refusal(fixture.config("n2").persist(&dir));
    let StartError::Storage(StorageFault::OtherNode { ours: own, theirs }) = &error else {
        panic!("{error:?}")
    };
    assert_eq!((own, theirs), (&id("n2"), &id("n1")));
    let mut elsewhere = ours();
    elsewhere.cluster = "another".into();
    let error = fixture.refusal(elsewhere);
    assert!(matches!(&error, StartError::Storage(StorageFault::OtherCluster { .. })), "{error:?}");
    // Each failed start has released the directory.
    let node = fixture.alone(ours()).await;
    assert_eq!(value(&node, "k").await.as_deref(), Some("v"));
    node.end().await;
}

pub(super) async fn driven_by_the_program(fixture: &Fixture<'_>) {
    let listener = free();
    let port = port_of(&listener);
    let (first, drives_first) =
        fixture.drive(Some(listener), peer(fixture.durable("n1"), "n2", port_of(&free())));
    let (second, drives_second) = fixture.drive(None, knowing(fixture.durable("n2"), &first));
    assert_eq!(first.local_addr().port(), port);
    for node in [&first, &second] {
        assert_eq!(node.wait_open().await, Ok(()));
    }
    first.stop();
    drives_first.join().expect("it ends");
    assert_eq!(refused(first.set("k", "v").await), Refusal::Stopped);
    // The other node waits for this one in vain.
    second.stop();
    second.stop();
    drives_second.join().expect("it ends");

    let (alone, drives_alone) = fixture.drive(None, fixture.durable("n3"));
    assert_eq!(alone.wait_open().await, Ok(()));
    alone.set("k", "v").await.expect("committed");
    alone.end().await;
    drives_alone.join().expect("it ends");
    let (wrong, drives_wrong) =
        fixture.drive(None, fixture.config("n4").persist(&fixture.dir("n3")));
    let why = wrong.wait_open().await.expect_err("it is another node's");
    assert!(matches!(why, StorageFault::OtherNode { .. }), "{why:?}");
    drives_wrong.join().expect("it ends");
    // Without a directory there is nothing to read.
    let (nothing, drives_nothing) = fixture.drive(None, fixture.config("n5"));
    assert_eq!(nothing.wait_open().await, Ok(()));
    drop(nothing);
    drives_nothing.join().expect("it ends");
}

#[cfg(unix)]
pub(super) async fn commands_at_a_socket(fixture: &Fixture<'_>) {
    use std::io::{BufRead, BufReader, Write};

    let path = fixture.dir("n1.sock");
    let config = fixture.config("n1").control(&path);
    let node = fixture.start(peer(config, "n2", port_of(&free())));
    let stream = diskeyval_host::connect(path.as_ref()).expect("it listens");
    let mut answers = BufReader::new(&stream).lines();
    let mut ask = |command: &str| {
        writeln!(&stream, "{command}").expect("it reads");
        answers.next().expect("an answer").expect("text")
    };
    assert!(ask("status").contains("\"nodeId\":\"n1\""));
    assert!(ask("transfer n3").starts_with("refused: "));
    assert!(ask("sett").starts_with("error: "));
    assert_eq!(ask("shutdown"), "bye");
    assert_eq!(refused(node.status().await), Refusal::Stopped);
    node.end().await;
    assert!(!fixture.is_there("n1.sock"));
}

pub(super) async fn a_monitor(fixture: &Fixture<'_>) {
    use std::io::{Read, Write};

    let mut config = fixture.config("n1");
    config.monitor = "127.0.0.1:0".parse().ok();
    let taken = free();
    let waiting = fixture.start(peer(config.clone(), "n2", port_of(&taken)));
    let get = |node: &Node, path: &str| {
        let mut stream =
            TcpStream::connect(node.monitor_addr().expect("configured")).expect("it listens");
        write!(stream, "GET {path} HTTP/1.1\r\nHost: n1\r\n\r\n").expect("it reads");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("text");
        answer
    };
    let unready = get(&waiting, "/ready");
    assert!(unready.starts_with("HTTP/1.1 503 ") && unready.contains("n2"), "{unready}");
    assert!(get(&waiting, "/live").starts_with("HTTP/1.1 200 "));
    waiting.end().await;

    let node = fixture.alone(config).await;
    assert!(get(&node, "/ready").starts_with("HTTP/1.1 200 "));
    node.set("k", "v").await.expect("committed");
    let metrics = get(&node, "/metrics");
    assert!(
        metrics.contains("\ndiskeyval_keys 1\n") && metrics.contains("\ndiskeyval_leader 1\n"),
        "{metrics}"
    );
    let address = node.monitor_addr().expect("configured");
    node.end().await;
    TcpListener::bind(address).expect("it is free");

    // A node that has lost the majority is still a member, and cannot serve.
    let nodes = fixture
        .found_with(&["n1", "n2"], |config| config.monitor = "127.0.0.1:0".parse().ok())
        .await;
    nodes[0].wait_serving(LONG_TIMEOUT).await.expect("both are there");
    assert!(get(&nodes[0], "/ready").starts_with("HTTP/1.1 200 "));
    nodes[1].end().await;
    let why = refused(nodes[0].wait_serving(Duration::from_millis(100)).await);
    assert!(matches!(why, Refusal::NoQuorum { .. }) && nodes[0].ready(), "{why:?}");
    let unready = get(&nodes[0], "/ready");
    assert!(unready.starts_with("HTTP/1.1 503 ") && unready.contains("n2"), "{unready}");
    nodes[0].end().await;
}
