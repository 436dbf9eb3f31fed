//! The cases whose nodes run in the process of the suite.

use std::assert_matches;
use std::fs;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use diskeyval_core::host::certs::Authority;
use diskeyval_core::host::{WatchEvent, wait};
use diskeyval_core::tls::{Policy, server_name};
use diskeyval_core::{Config, NodeId, Tls};
use rustls::{ClientConnection, StreamOwned};

use super::{PATIENCE, Running, SECRET, Start, replicas, single, until};
use crate::processes::free_address;

pub(super) fn discovery_founds(start: Start<'_>) {
    let configs = replicas::<3>();
    let ports = configs.each_ref().map(|config| config.port);
    let [first, second, _third] = configs.map(start).map(Running::serving);
    until("all three vote", || first.voters() == ports);
    wait(first.handle.set("k", "v")).expect("committed");
    assert_eq!(wait(second.handle.get("k")).expect("read").as_deref(), Some(&b"v"[..]));
}

pub(super) fn discovery_hands_over(start: Start<'_>) {
    let configs = replicas::<4>();
    let ports = configs.each_ref().map(|config| config.port);
    let [leaving, stays, _also_stays, _successor] = configs.map(start).map(Running::serving);
    until("three vote", || stays.voters() == ports[..3]);
    leaving.node.stop();
    until("the successor has the role", || stays.voters() == ports[1..]);
}

#[cfg(unix)]
pub(super) fn volume_is_measured(start: Start<'_>) {
    let scratch = tempfile::tempdir().expect("a directory");
    let running = start(single().persist(scratch.path().to_str().expect("text"))).serving();
    until("the metrics have the size", || {
        wait(running.handle.set("k", "v")).expect("committed");
        let metrics = wait(running.handle.prometheus()).expect("the node runs");
        metrics.lines().any(|line| line.starts_with("diskeyval_volume_bytes"))
    });
    running.node.stop();
}

/// Starts a cluster of two fixed members.
fn pair(start: Start<'_>) -> [Running; 2] {
    let ports = [(); 2].map(|()| free_address().port());
    let config = |(own, other): (usize, usize)| {
        let config = Config::new(&format!("n{own}"))
            .expect("a good name")
            .listen("127.0.0.1", ports[own])
            .bootstrap()
            .temporary();
        config
            .peer(&format!("n{other}"), "127.0.0.1", ports[other])
            .expect("a good peer")
            .secret(SECRET)
    };
    [(0, 1), (1, 0)].map(config).map(start).map(Running::serving)
}

pub(super) fn lock_is_lost(start: Start<'_>) {
    let [holder, other] = pair(start);
    let lock = wait(holder.handle.lock("job", Duration::from_secs(2))).expect("it is free");
    other.node.stop();
    assert!(
        wait(lock.lease().wait_lost(PATIENCE)),
        "no majority is left, and the lock still counts as held"
    );
}

pub(super) fn watch_follows(start: Start<'_>) {
    let [watching, writing] = pair(start);
    let mut watcher = wait(watching.handle.watch_prefix("k")).expect("a watcher");
    wait(writing.handle.set("k", "v")).expect("committed");
    let event = wait(watcher.next_timeout(PATIENCE));
    assert_matches!(event, Some(WatchEvent::Update(_)));
}

/// Returns certificates of a new authority: for the node `n1`, and the TLS settings of a peer.
fn issue() -> (Tls, Policy) {
    let authority = Authority::new("duties").expect("a CA");
    let [own, peer] = ["n1", "peer"].map(|name| {
        let issued =
            authority.issue_node(&NodeId::new(name).expect("a good name")).expect("a certificate");
        Tls { cert: issued.cert_pem, key: issued.key_pem, ca: authority.cert_pem().to_owned() }
    });
    (
        own,
        Policy::from_pem(&peer, &NodeId::new("peer").expect("a good name"))
            .expect("good certificates"),
    )
}

pub(super) fn connect(port: u16) -> TcpStream {
    let socket = TcpStream::connect(("127.0.0.1", port)).expect("the node listens");
    socket.set_read_timeout(Some(PATIENCE)).expect("a timeout");
    socket
}

/// Waits until the node closes a connection. Returns `false` if it does not.
pub(super) fn is_closed(socket: &mut TcpStream) -> bool {
    let timed_out =
        |error: io::Error| matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut);
    !socket.read_to_end(&mut Vec::new()).is_err_and(timed_out)
}

fn dial(peer: &Policy, port: u16) -> StreamOwned<ClientConnection, TcpStream> {
    StreamOwned::new(
        ClientConnection::new(peer.client_config(), server_name()).expect("a session"),
        connect(port),
    )
}

/// Returns `true` if the handshake succeeds: only then does the engine get the garbage, and close
/// the session properly.
fn reaches_the_engine(mut stream: StreamOwned<ClientConnection, TcpStream>) -> bool {
    stream.write_all(&[0xff; 64]).and_then(|()| stream.read_to_end(&mut Vec::new())).is_ok()
}

pub(super) fn certificate_files_are_renewed(start: Start<'_>) {
    let scratch = tempfile::tempdir().expect("a directory");
    let paths = ["cert", "key", "ca"]
        .map(|name| scratch.path().join(name).to_str().expect("text").to_owned());
    let write = |Tls { cert, key, ca }| {
        for (path, text) in paths.iter().zip([cert, key, ca]) {
            fs::write(path, text).expect("written");
        }
    };
    let ((old, old_peer), (new, new_peer), port) = (issue(), issue(), free_address().port());
    write(old);
    let mut config = Config::new("n1")
        .expect("a good name")
        .listen("127.0.0.1", port)
        .tls_files(&paths[0], &paths[1], &paths[2])
        .temporary();
    config.tls_files.as_mut().expect("they were just set").look_every = Duration::from_millis(100);
    let _running = start(config).serving();
    until("the old certificates are in use", || reaches_the_engine(dial(&old_peer, port)));
    write(new);
    until("the new certificates are in use", || reaches_the_engine(dial(&new_peer, port)));
    assert!(!reaches_the_engine(dial(&old_peer, port)), "the old authority is still trusted");
}

pub(super) fn begun_handshakes_survive_a_flood(start: Start<'_>) {
    let ((own, peer), port) = (issue(), free_address().port());
    let mut config = Config::new("n1")
        .expect("a good name")
        .listen("127.0.0.1", port)
        .tls(&own.cert, &own.key, &own.ca)
        .temporary();
    config.limits.max_strangers = 4;
    config.rpc_timeout = 2 * PATIENCE;
    let _running = start(config).serving();
    // On a slow machine, a handshake can become stale, and then rightly gives way.
    until("a handshake survives", || {
        let mut begun = dial(&peer, port);
        begun.conn.write_tls(&mut begun.sock).expect("the hello is sent");
        let _answered = begun.sock.peek(&mut [0]);
        let mut flood: Vec<TcpStream> = (0..32).map(|_| connect(port)).collect();
        assert!(is_closed(&mut flood[0]), "no silent connection gives way");
        reaches_the_engine(begun)
    });
}

pub(super) fn ports_close(start: Start<'_>) {
    let (mut config, monitor) = (single(), free_address());
    config.monitor = Some(monitor.to_string().parse().expect("an address"));
    let running = start(config).serving();
    let (mut socket, mut answer) = (connect(monitor.port()), String::new());
    socket
        .write_all(b"GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        .expect("sent");
    socket.read_to_string(&mut answer).expect("an answer");
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    running.node.stop();
    // A process that another case starts has a copy of the listener for a moment.
    until("the address is free", || TcpListener::bind(monitor).is_ok());
}
