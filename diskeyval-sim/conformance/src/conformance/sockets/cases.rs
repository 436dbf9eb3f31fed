//! The cases. Each is a test of every adapter.

use std::assert_matches;
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{CloseReason, DialError};

use super::Connections;
use super::rig::{
    Ca, LONG_TIMEOUT, Raw, Rig, connect, id, pair, pattern, strangers, until, with_raw,
};

pub fn bytes_are_transferred_in_both_directions_and_counted<C: Connections>() {
    let ca = Ca::new();
    let (mut a, mut b, at_a, at_b) = pair::<C>(&ca);
    let (there, back) = (pattern(3 << 20), pattern(100_003));
    // Pieces of many sizes, from one byte to several records.
    let mut rest = Bytes::from(there.clone());
    let mut size = 1;
    while !rest.is_empty() {
        let piece = rest.split_to(size.min(rest.len()));
        a.send(at_a, piece);
        size = (size * 3) % 70_001 + 1;
    }
    b.send(at_b, back.clone());
    until([&mut a, &mut b], "all has crossed", |[a, b]| {
        a.drained() == there.len() && b.drained() == back.len() && a.received().len() == back.len()
    });
    until([&mut a, &mut b], "all has arrived", |[_, b]| b.received().len() == there.len());
    assert!(a.received() == back && b.received() == there);
}

pub fn a_stream_that_arrives_byte_by_byte_is_read<C: Connections>() {
    let ca = Ca::new();
    let mut rig = Rig::<C>::new(&ca, "a");
    let mut raw = Raw::connect(&ca, rig.port);
    raw.session.writer().write_all(b"early").expect("buffered");
    let mut wire = Vec::new();
    for round in 0..4 {
        while raw.session.wants_write() {
            raw.session.write_tls(&mut wire).expect("memory takes all");
        }
        for byte in wire.drain(..) {
            raw.tcp.write_all(&[byte]).expect("one byte fits");
            rig.turn();
        }
        until([&mut rig], "the handshake goes on", |_| {
            raw.read_some();
            !raw.session.is_handshaking() || raw.session.wants_write()
        });
        for _ in 0..20 {
            rig.turn();
            raw.read_some();
        }
        raw.session.writer().write_all(&[round; 300]).expect("buffered");
    }
    assert!(!raw.session.is_handshaking());
    let received = rig.received();
    assert_eq!(&received[..5], b"early");
    assert_eq!(received.len() % 300, 5);
    assert!(received.len() > 600, "{}", received.len());
    assert_eq!(rig.opened().map(|(_, who, _)| who), Some(Identity::Node(id("raw"))));
}

pub fn data_left_after_a_turn_is_read_without_another_readiness_event<C: Connections>() {
    let (mut rig, mut raw, _) = with_raw::<C>(&Ca::new(), &strangers(64));
    let sent = pattern(2 << 20);
    let mut at = 0;
    // Fills the buffers of the sockets before the other side takes its turn.
    while at < sent.len() {
        at += raw.session.writer().write(&sent[at..]).expect("buffered");
        match raw.session.write_tls(&mut raw.tcp) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => rig.turn(),
            Err(error) => panic!("{error}"),
        }
    }
    until([&mut rig], "all has arrived", |[rig]| {
        while raw.session.wants_write() && raw.session.write_tls(&mut raw.tcp).is_ok() {}
        rig.received().len() == sent.len()
    });
    assert!(rig.received() == sent);
}

pub fn a_slow_reader_gets_only_what_sockets_buffer_and_later_everything<C: Connections>() {
    let (mut rig, mut raw, conn) = with_raw::<C>(&Ca::new(), &strangers(64));
    let sent = pattern(32 << 20);
    for piece in sent.chunks(100_000) {
        rig.send(conn, piece.to_vec());
    }
    let mut stuck_at = usize::MAX;
    until([&mut rig], "the socket is full", |[rig]| {
        std::mem::replace(&mut stuck_at, rig.drained()) == rig.drained()
    });
    assert!(stuck_at < sent.len(), "the sockets hold everything, and the test shows nothing");
    let mut got = Vec::new();
    until([&mut rig], "all has arrived", |[rig]| {
        // The engine must be told about every byte that was drained, even while there is always
        // more to send. Otherwise it would regard the connection as stalled.
        assert!(
            rig.drained() + (1 << 20) > got.len(),
            "{} arrived, {} are reported",
            got.len(),
            rig.drained()
        );
        while raw.read_some() {
            raw.read_plain(&mut got);
        }
        got.len() == sent.len()
    });
    until([&mut rig], "all is reported", |[rig]| rig.drained() == sent.len());
    assert!(got == sent);
}

pub fn invalid_connections_are_closed_without_affecting_others<C: Connections>() {
    let ca = Ca::new();
    let (mut a, mut b, at_a, _) = pair::<C>(&ca);
    let port = b.port;
    let connect = || connect(port);
    let mut garbage = connect();
    garbage.write_all(&pattern(10_000)).expect("it fits");
    let mut http = connect();
    http.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").expect("it fits");
    let mut huge = connect();
    huge.write_all(&[0x16, 3, 3, 0xff, 0xff]).expect("it fits");
    huge.write_all(&[0; 50_000]).expect("it fits");
    let half = connect();
    half.shutdown(Shutdown::Write).expect("half closed");
    let mut alert = connect();
    alert.write_all(&[0x15, 3, 3, 0, 2, 2, 40]).expect("it fits");
    // Closed at once.
    drop(connect());
    // Closed with unread bytes in its buffer, which resets the connection.
    let mut reset = connect();
    reset.write_all(&pattern(100)).expect("it fits");
    until([&mut a, &mut b], "the garbage is answered", |[_, _]| reset.peek(&mut [0; 1]).is_ok());
    drop(reset);

    let mut ends = [garbage, http, huge, half, alert];
    until([&mut a, &mut b], "all are cut off", |[_, b]| {
        let over = |tcp: &mut TcpStream| match tcp.read(&mut [0; 1000]) {
            Ok(n) => n == 0,
            Err(error) => error.kind() != ErrorKind::WouldBlock,
        };
        ends.iter_mut().all(over) && b.net.strangers() == 0
    });
    // A connection is released at once if the other side has closed it, too, and otherwise after a
    // moment.
    drop(ends);
    until([&mut a, &mut b], "all are forgotten", |[_, b]| b.net.count() == 1);

    a.send(at_a, &b"still here"[..]);
    until([&mut a, &mut b], "the others go on", |[_, b]| b.received() == b"still here");
    assert_eq!((a.closed(), b.closed()), (None, None));
    assert_eq!(b.net.timers(), 0);
}

pub fn a_silent_unauthenticated_connection_times_out<C: Connections>() {
    let ca = Ca::new();
    let mut rig = Rig::<C>::with(&ca, "a", Duration::from_millis(50), 64);
    let mut tcp = connect(rig.port);
    until([&mut rig], "it is cut off", |[_]| matches!(tcp.read(&mut [0; 10]), Ok(0)));
    assert!(rig.net.count() == 0 && rig.net.strangers() == 0 && rig.told.is_empty());
}

pub fn the_oldest_unauthenticated_connection_is_closed_if_there_are_too_many<C: Connections>() {
    let ca = Ca::new();
    let mut rig = Rig::<C>::with(&ca, "a", LONG_TIMEOUT, 2);
    let mut silent: Vec<_> = (0..3)
        .map(|_| {
            let tcp = connect(rig.port);
            rig.turn();
            tcp
        })
        .collect();
    until([&mut rig], "the oldest is cut off", |[_]| matches!(silent[0].read(&mut [0; 10]), Ok(0)));
    let would_block = |tcp: &mut TcpStream| {
        tcp.read(&mut [0; 10]).expect_err("still open").kind() == ErrorKind::WouldBlock
    };
    assert!(silent[1..].iter_mut().all(would_block));
    // An authenticated connection does not count.
    let mut raw = Raw::connect(&ca, rig.port);
    raw.shake_hands(&mut rig);
    until([&mut rig], "it is open", |[rig]| rig.opened().is_some());
    assert_eq!(rig.net.strangers(), 1);
}

pub fn a_connection_above_the_total_limit_is_refused<C: Connections>() {
    let mut limits = strangers(64);
    limits.max_connections = 1;
    let (mut rig, raw, _) = with_raw::<C>(&Ca::new(), &limits);
    let mut late = connect(rig.port);
    until([&mut rig], "it is turned away", |[_]| matches!(late.read(&mut [0; 10]), Ok(0)));
    let metrics = rig.net.metrics();
    assert_eq!((metrics.connections_accepted, metrics.connections_turned_away), (1, 1));
    // The other connection is not affected, and makes room when it ends.
    assert_eq!(rig.closed(), None);
    drop(raw);
    until([&mut rig], "it is gone", |[rig]| rig.net.count() == 0);
    let _next = connect(rig.port);
    until([&mut rig], "there is room", |[rig]| rig.net.strangers() == 1);
}

pub fn a_closing_connection_makes_room_for_a_new_one<C: Connections>() {
    let mut limits = strangers(64);
    limits.max_connections = 1;
    let (mut rig, _raw, conn) = with_raw::<C>(&Ca::new(), &limits);
    // It will not read all of that, so its connection stays open until the timeout.
    rig.send(conn, vec![0; 32 << 20]);
    rig.net.close(conn, &CloseReason::NotReading);
    let _next = connect(rig.port);
    until([&mut rig], "there is room", |[rig]| rig.net.strangers() == 1);
    let metrics = rig.net.metrics();
    assert_eq!((metrics.connections_accepted, metrics.connections_turned_away), (2, 0));
}

pub fn all_connections_are_accepted_even_if_one_turn_is_not_enough<C: Connections>() {
    let ca = Ca::new();
    let mut rig = Rig::<C>::with(&ca, "a", LONG_TIMEOUT, 1000);
    let waiting: Vec<_> = (0..100).map(|_| connect(rig.port)).collect();
    until([&mut rig], "all are in", |[rig]| rig.net.strangers() == waiting.len());
}

pub fn closing_delivers_pending_data_and_a_goodbye<C: Connections>() {
    let ca = Ca::new();
    let (mut a, mut b, at_a, _) = pair::<C>(&ca);
    let sent = pattern(1 << 20);
    a.send(at_a, sent.clone());
    a.net.close(at_a, &CloseReason::Stopping);
    a.send(at_a, &b"too late"[..]);
    until([&mut a, &mut b], "it is closed", |[_, b]| b.closed().is_some());
    assert!(b.received() == sent);
    assert_eq!(b.closed().as_deref(), Some("the connection broke: the other end closed it"));
    until([&mut a, &mut b], "both have let go", |[a, b]| a.net.count() == 0 && b.net.count() == 0);
    assert_eq!(a.closed(), None, "nobody is told of what it asked for");
    assert_eq!((a.net.timers(), b.net.timers()), (0, 0));
}

pub fn closing_does_not_wait_forever_for_a_peer_that_does_not_read<C: Connections>() {
    let (mut rig, _raw, conn) = with_raw::<C>(&Ca::new(), &strangers(64));
    rig.send(conn, vec![0; 32 << 20]);
    rig.net.close(conn, &CloseReason::NotReading);
    until([&mut rig], "it has let go", |[rig]| rig.net.count() == 0);
}

pub fn shutting_down_closes_all_connections_gracefully<C: Connections>() {
    let ca = Ca::new();
    let (mut a, mut b, at_a, _) = pair::<C>(&ca);
    a.send(at_a, &b"last words"[..]);
    let other = std::thread::spawn(move || {
        until([&mut b], "it is closed", |[b]| b.closed().is_some());
        (b.received(), b.closed())
    });
    a.net.shut_down();
    let (received, closed) = other.join().expect("no panic");
    assert_eq!(received, b"last words");
    assert_eq!(closed.as_deref(), Some("the connection broke: the other end closed it"));
    assert!(TcpStream::connect(("127.0.0.1", a.port)).is_err(), "nobody listens any more");
}

pub fn a_peer_that_vanishes_without_closing_is_noticed<C: Connections>() {
    let (mut rig, raw, _) = with_raw::<C>(&Ca::new(), &strangers(64));
    drop(raw);
    until([&mut rig], "it is noticed", |[rig]| rig.closed().is_some());
    until([&mut rig], "it is forgotten", |[rig]| rig.net.count() == 0);
}

/// Dials, and returns why that has failed.
fn failure<C: Connections>(rig: &mut Rig<C>, host: &str, port: u16) -> DialError {
    rig.told.clear();
    rig.dial(host, port, LONG_TIMEOUT);
    until([&mut *rig], "the dial has failed", |[rig]| rig.dial_failed().is_some());
    rig.dial_failed().expect("just seen")
}

pub fn a_failed_dial_reports_refusal_timeout_or_unknown_name<C: Connections>() {
    let ca = Ca::new();
    let mut rig = Rig::<C>::with(&ca, "a", Duration::from_millis(50), 64);
    let gone = TcpListener::bind("127.0.0.1:0")
        .and_then(|listener| listener.local_addr())
        .expect("a free port")
        .port();
    assert_eq!(failure(&mut rig, "127.0.0.1", gone), DialError::Refused);

    // The operating system accepts the connection, but no process answers.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = silent.local_addr().expect("bound").port();
    assert_eq!(failure(&mut rig, "127.0.0.1", port), DialError::Silent);

    // No label of a host name is that long, so the resolver sends no query.
    let unknown = failure(&mut rig, &"x".repeat(70), 1);
    assert_matches!(unknown, DialError::Unresolved(_));
    until([&mut rig], "all is forgotten", |[rig]| rig.net.count() == 0);
    assert_eq!(rig.net.timers(), 0);
}

pub fn a_name_is_resolved_and_all_its_addresses_are_tried<C: Connections>() {
    let ca = Ca::new();
    let (mut a, mut b) = (Rig::<C>::new(&ca, "a"), Rig::<C>::new(&ca, "b"));
    // If this name also stands for ::1, no process listens there.
    a.dial("localhost", b.port, LONG_TIMEOUT);
    until([&mut a, &mut b], "it is open", |[a, _]| a.opened().is_some());
}

pub fn ipv6_works<C: Connections>() {
    let Ok(listener) = TcpListener::bind("[::1]:0") else { return };
    let ca = Ca::new();
    let mut b = Rig::<C>::on(listener, &ca, "b", LONG_TIMEOUT, &strangers(64));
    let mut a = Rig::<C>::new(&ca, "a");
    a.dial("::1", b.port, LONG_TIMEOUT);
    until([&mut a, &mut b], "both are open", |[a, b]| a.opened().is_some() && b.opened().is_some());
}

/// A handshake that began with the former certificates must not continue with the new ones.
pub fn renewing_certificates_aborts_handshakes_in_progress<C: Connections>() {
    let (ca, other) = (Ca::new(), Ca::new());
    let mut rig = Rig::<C>::new(&ca, "a");
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    rig.dial("127.0.0.1", silent.local_addr().expect("bound").port(), LONG_TIMEOUT);
    let mut knocking = TcpStream::connect(("127.0.0.1", rig.port)).expect("connected");
    until([&mut rig], "both have begun", |[rig]| rig.net.count() == 2);
    assert!(rig.dial_failed().is_none());
    rig.net.renew(&other.policy("a"));
    until([&mut rig], "both are over", |[rig]| rig.dial_failed().is_some() && rig.net.count() == 0);
    let why = rig.dial_failed().expect("just seen").to_string();
    assert!(why.contains("certificates were renewed"), "{why}");
    assert_matches!(knocking.read(&mut [0; 10]), Ok(0) | Err(_), "it is cut off");

    // Later connections use the new certificates.
    let mut b = Rig::<C>::new(&other, "b");
    b.dial("127.0.0.1", rig.port, LONG_TIMEOUT);
    until([&mut rig, &mut b], "they meet", |[a, b]| a.opened().is_some() && b.opened().is_some());
}
