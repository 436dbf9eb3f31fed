//! TLS sessions that must fail or must not be used: old versions, resumption, early data, no
//! certificate, or another protocol.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use rustls::client::Resumption;
use rustls::server::ServerSessionMemoryCache;
use rustls::{AlertDescription, HandshakeKind, ServerConnection};

use super::HandshakeCase;
use super::cases::Verdict::{Linked, Refused};
use super::issuer::PEER;
use super::subject::{Subject, World};
use super::talk::{Hello, Message};
use super::test_peer::{Conversation, End, TestListener, receive};
use crate::conformance::LONG_TIMEOUT;
use crate::processes::lock;

pub(super) const CASES: &[HandshakeCase] = &[
    HandshakeCase {
        name: "no-certificate",
        demand: "A client without a certificate is refused in the handshake, with the alert that \
                 one is required.",
        run: no_certificate,
    },
    HandshakeCase {
        name: "tls-1.2",
        demand: "A client with TLS 1.2 is refused with the alert `protocol_version`, and a \
                 connection to a server with TLS 1.2 is closed.",
        run: tls_12,
    },
    HandshakeCase {
        name: "not-tls",
        demand: "A connection to a plain-text server is closed, and so is one from a plain-text \
                 client.",
        run: not_tls,
    },
    HandshakeCase {
        name: "another-protocol",
        demand: "A peer that offers another protocol in the handshake (ALPN), or none, is refused \
                 in both directions, even with a valid certificate.",
        run: another_protocol,
    },
    HandshakeCase {
        name: "nothing-is-resumed",
        demand: "A node neither issues nor uses session tickets: every connection has a complete \
                 handshake with certificates.",
        run: nothing_is_resumed,
    },
    HandshakeCase {
        name: "nothing-is-early",
        demand: "What is sent before the handshake is done (0-RTT) is not taken, and does not \
                 spare a handshake.",
        run: nothing_is_early,
    },
];

/// Returns a listener that does not answer.
fn silent_listener() -> TestListener {
    TestListener::new(|_, _| {})
}

fn no_certificate(world: &World<'_>) {
    let listener = silent_listener();
    let subject = Subject::start(world, "no-certificate", listener.address);
    let hello = Hello::of(PEER, ["no-certificate", PEER]);
    let mut anonymous = Conversation::dial(subject.address, Arc::new(world.issuer.client(None)));
    let end = anonymous.handshake_until(&hello, || subject.is_linked(PEER));
    assert_eq!(end, Some(End::Alert(AlertDescription::CertificateRequired)));
    subject.check_logged("no certificate was presented");
    subject.stop();
}

/// Puts the length of some bytes before them, as TLS encodes a vector.
fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&u16::try_from(bytes.len()).expect("short").to_be_bytes(), bytes].concat()
}

/// The types of handshake messages.
const CLIENT_HELLO: u8 = 1;
const SERVER_HELLO: u8 = 2;

/// Encodes a handshake message of TLS 1.2, in its record.
fn message_of_tls_12(kind: u8, body: &[u8]) -> Vec<u8> {
    // The length of a handshake message has three bytes, and the first is 0 here.
    let message = [&[kind, 0][..], &with_length(body)].concat();
    // A handshake record, of version 1.2.
    [&[22, 3, 3][..], &with_length(&message)].concat()
}

fn tls_12(world: &World<'_>) {
    // Both hellos are written by hand, since rustls may be built without TLS 1.2. This one has the
    // version, a random number, no session id, a cipher suite of TLS 1.2, and no compression.
    let server_hello = [&[3, 3][..], &[7; 32], &[0], &[0xc0, 0x2b], &[0]].concat();
    let listener = TestListener::new(move |mut socket, is_over| {
        let _ = socket.read(&mut [0; 4096]);
        let _ = socket.write_all(&message_of_tls_12(SERVER_HELLO, &server_hello));
        drain(&mut socket, is_over);
    });
    let subject = Subject::start(world, "tls-1.2", listener.address);
    subject.check_outbound(Refused("does not speak TLS 1.3"));

    let extensions: &[&[u8]] = &[
        &[0, 10, 0, 4, 0, 2, 0, 23],      // groups: P-256
        &[0, 11, 0, 2, 1, 0],             // points: uncompressed
        &[0, 13, 0, 6, 0, 4, 4, 3, 8, 4], // signatures: ECDSA P-256, RSA-PSS
        &[0, 23, 0, 0],                   // extended master secret
    ];
    let suites = with_length(&[0xc0, 0x2b, 0xc0, 0x2f]);
    let body = [&[3, 3][..], &[7; 32], &[0], &suites, &[1, 0], &with_length(&extensions.concat())]
        .concat();
    let mut socket = TcpStream::connect(subject.address).expect("it listens");
    socket.write_all(&message_of_tls_12(CLIENT_HELLO, &body)).expect("the write succeeds");
    let mut received = Vec::new();
    socket.set_read_timeout(Some(LONG_TIMEOUT)).expect("a timeout");
    let _ = socket.read_to_end(&mut received);
    let alert = u8::from(AlertDescription::ProtocolVersion);
    // 21 is the record of an alert, and 2 its level.
    assert!(
        received.starts_with(&[21, 3]) && received.ends_with(&[2, alert]),
        "a fatal alert: {received:?}"
    );
    subject.check_logged("does not speak TLS 1.3");
    drop(listener);
    subject.stop();
}

/// Reads until the other side closes the connection, or the test is over.
fn drain(socket: &mut TcpStream, is_over: &dyn Fn() -> bool) {
    let _ = socket.set_read_timeout(Some(std::time::Duration::from_millis(20)));
    let is_open = |got: std::io::Result<usize>| match got {
        Ok(length) => length > 0,
        Err(error) => {
            matches!(error.kind(), std::io::ErrorKind::WouldBlock | std::io::ErrorKind::TimedOut)
        }
    };
    while !is_over() && is_open(socket.read(&mut [0; 4096])) {}
}

fn not_tls(world: &World<'_>) {
    let listener = TestListener::new(|mut socket, is_over| {
        let _ = socket.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n");
        drain(&mut socket, is_over);
    });
    let subject = Subject::start(world, "not-tls", listener.address);
    subject.check_outbound(Refused("is not TLS"));
    let mut socket = TcpStream::connect(subject.address).expect("it listens");
    socket.write_all(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n").expect("the write succeeds");
    socket.set_read_timeout(Some(LONG_TIMEOUT)).expect("a timeout");
    let _ = socket.read_to_end(&mut Vec::new());
    subject.check_logged("is not TLS");
    drop(listener);
    subject.stop();
}

fn another_protocol(world: &World<'_>) {
    for (name, offered) in [("another-protocol", vec![b"h2".to_vec()]), ("no-protocol", Vec::new())]
    {
        let credentials = world.issuer.leaf(|_| {});
        let hello = Hello::of(PEER, [name, PEER]);
        let mut served = world.issuer.server(&credentials);
        served.alpn_protocols.clone_from(&offered);
        let listener = TestListener::new(receive(served, hello.clone(), Arc::default()));
        let subject = Subject::start(world, name, listener.address);
        subject.check_outbound(Refused(if offered.is_empty() {
            "protocol of diskeyval"
        } else {
            "another protocol"
        }));
        drop(listener);
        let mut dialled = world.issuer.client(Some(&credentials));
        dialled.alpn_protocols.clone_from(&offered);
        let mut conversation = Conversation::dial(subject.address, Arc::new(dialled));
        let end = conversation.handshake_until(&hello, || subject.is_linked(PEER));
        assert!(
            end.is_some_and(|end| !matches!(end, End::Goodbye(_))),
            "the node must refuse in the TLS handshake, before its own protocol"
        );
        subject.check_logged("not the protocol of diskeyval");
        subject.stop();
    }
}

fn nothing_is_resumed(world: &World<'_>) {
    let name = "nothing-is-resumed";
    let credentials = world.issuer.leaf(|_| {});
    let hello = Hello::of(PEER, [name, PEER]);
    // The dialled peer supports resumption: it issues tickets, and accepts them.
    let mut served = world.issuer.server(&credentials);
    served.session_storage = ServerSessionMemoryCache::new(8);
    served.send_tls13_tickets = 2;
    let served = Arc::new(served);
    let kinds = Arc::new(Mutex::new(Vec::new()));
    let links_up = Arc::new(AtomicUsize::new(0));
    let seen = kinds.clone();
    let answer = hello.clone();
    let counted = links_up.clone();
    let listener = TestListener::new(move |socket, is_over| {
        let tls = ServerConnection::new(served.clone()).expect("a session");
        let mut conversation = Conversation::on(socket, tls.into());
        // The first connection is closed once it is up, so that there is a second.
        let mut is_up = false;
        while !is_over() {
            if is_up && lock(&seen).is_empty() {
                break;
            }
            match conversation.step(&answer) {
                Ok(Some(Message::Confirm)) => {
                    is_up = true;
                    counted.fetch_add(1, Ordering::Relaxed);
                }
                Ok(_) => {}
                Err(_) => break,
            }
        }
        lock(&seen).extend(conversation.tls.handshake_kind());
    });
    let subject = Subject::start(world, name, listener.address);
    // It may take a moment until it notices that the first connection is closed.
    subject.until("it has connected twice", || links_up.load(Ordering::Relaxed) == 2);
    drop(listener);
    assert_eq!(*lock(&kinds), [HandshakeKind::Full, HandshakeKind::Full]);

    // The dialling peer would resume its session.
    let mut config = world.issuer.client(Some(&credentials));
    config.resumption = Resumption::in_memory_sessions(8);
    let config = Arc::new(config);
    for _ in 0..2 {
        subject.until("the former link is down", || !subject.is_linked(PEER));
        let mut conversation = Conversation::dial(subject.address, config.clone());
        assert_eq!(conversation.handshake_until(&hello, || subject.is_linked(PEER)), None);
        assert_eq!(conversation.tls.handshake_kind(), Some(HandshakeKind::Full));
        let rustls::Connection::Client(session) = &conversation.tls else {
            unreachable!("it has dialled")
        };
        assert_eq!(session.tls13_tickets_received(), 0, "the node has issued a ticket");
    }
    subject.stop();
}

/// A peer has a ticket that another server issued for the same name, and sends early data with it.
fn nothing_is_early(world: &World<'_>) {
    let name = "nothing-is-early";
    let credentials = world.issuer.leaf(|_| {});
    let hello = Hello::of(PEER, [name, PEER]);
    let listener = silent_listener();
    let subject = Subject::start(world, name, listener.address);
    let mut issuing = world.issuer.server(&credentials);
    issuing.session_storage = ServerSessionMemoryCache::new(8);
    issuing.send_tls13_tickets = 4;
    issuing.max_early_data_size = 4096;
    let ticket_server = TestListener::new(receive(issuing, hello.clone(), Arc::default()));
    let mut config = world.issuer.client(Some(&credentials));
    config.resumption = Resumption::in_memory_sessions(8);
    config.enable_early_data = true;
    let config = Arc::new(config);
    // The client reads its tickets only after a whole handshake.
    let mut first = Conversation::dial(ticket_server.address, config.clone());
    first.send(&Message::Other).expect("the write succeeds");
    let mut tickets = 0;
    subject.until("there are tickets", || {
        let _ = first.next_message();
        if let rustls::Connection::Client(session) = &first.tls {
            tickets = session.tls13_tickets_received();
        }
        tickets >= 4
    });
    drop(first);

    let dial_with_early_data = |address| {
        let mut conversation = Conversation::dial(address, config.clone());
        let rustls::Connection::Client(session) = &mut conversation.tls else {
            unreachable!("it dials")
        };
        let frame = Message::Other.to_frame();
        session
            .early_data()
            .expect("it has a ticket")
            .write_all(&frame)
            .expect("the write succeeds");
        conversation
    };
    let accepted = |conversation: &Conversation| match &conversation.tls {
        rustls::Connection::Client(session) => session.is_early_data_accepted(),
        rustls::Connection::Server(_) => unreachable!("it dials"),
    };
    // The server that issued the tickets accepts early data. This shows that the node was really
    // offered some.
    let mut control = dial_with_early_data(ticket_server.address);
    subject.until("it is resumed", || {
        let _ = control.next_message();
        control.tls.handshake_kind().is_some() && !control.tls.is_handshaking()
    });
    assert!(accepted(&control), "the client has sent no early data");
    drop(control);
    drop(ticket_server);

    // The node ignores ticket and early data, and admits the peer after a full handshake.
    let mut at_node = dial_with_early_data(subject.address);
    let end = at_node.handshake_until(&hello, || subject.is_linked(PEER));
    subject.check_inbound(Linked, end.as_ref());
    assert!(!accepted(&at_node), "the node has accepted early data");
    assert_eq!(at_node.tls.handshake_kind(), Some(HandshakeKind::Full));
    drop(listener);
    subject.stop();
}
