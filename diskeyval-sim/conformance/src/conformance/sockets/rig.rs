//! The fixtures of the cases: a node's sockets without an engine, and a raw TLS client.

use std::io::{ErrorKind, Read};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use bytes::Bytes;
use diskeyval_core::host::certs::Authority;
use diskeyval_core::identity::Identity;
use diskeyval_core::tls::{Policy, server_name};
use diskeyval_core::{Address, ConnId, DialError, DialId, Input, Limits, NodeId, Origin, Tls};
use rustls::ClientConnection;

use super::Connections;

/// A timeout that even a busy machine does not reach.
pub(super) const LONG_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Ca(Authority);

impl Ca {
    pub(super) fn new() -> Ca {
        Ca(Authority::new("test").expect("a CA"))
    }

    pub(super) fn policy(&self, node: &str) -> Policy {
        let issued = self.0.issue_node(&id(node)).expect("a certificate");
        let tls =
            Tls { cert: issued.cert_pem, key: issued.key_pem, ca: self.0.cert_pem().to_owned() };
        Policy::from_pem(&tls, &id(node)).expect("good certificates")
    }
}

pub(super) fn id(node: &str) -> NodeId {
    NodeId::new(node).expect("a good name")
}

/// A node's sockets, and the inputs that its engine would get.
pub(super) struct Rig<C> {
    pub(super) net: C,
    pub(super) port: u16,
    pub(super) told: Vec<Input>,
}

impl<C: Connections> Rig<C> {
    pub(super) fn new(ca: &Ca, node: &str) -> Rig<C> {
        Rig::with(ca, node, LONG_TIMEOUT, 64)
    }

    pub(super) fn with(ca: &Ca, node: &str, handshake: Duration, max_strangers: usize) -> Rig<C> {
        Rig::limited(ca, node, handshake, &strangers(max_strangers))
    }

    pub(super) fn limited(ca: &Ca, node: &str, handshake: Duration, limits: &Limits) -> Rig<C> {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        Rig::on(listener, ca, node, handshake, limits)
    }

    pub(super) fn on(
        listener: TcpListener,
        ca: &Ca,
        node: &str,
        handshake: Duration,
        limits: &Limits,
    ) -> Rig<C> {
        // The cases run side by side, and need more than the 256 descriptors that macOS gives a
        // process.
        diskeyval_core::host::raise_file_limit();
        let port = listener.local_addr().expect("bound").port();
        let net = C::new(listener, id(node), &ca.policy(node), handshake, limits);
        Rig { net, port, told: Vec::new() }
    }

    pub(super) fn turn(&mut self) {
        self.told.append(&mut self.net.turn());
    }

    pub(super) fn dial(&mut self, host: &str, port: u16, within: Duration) {
        let address = Address::new(host, port).expect("a good address");
        self.net.dial(DialId(7), id("whoever"), address, within);
    }

    pub(super) fn send(&mut self, to: ConnId, bytes: impl Into<Bytes>) {
        self.net.send(to, bytes.into());
    }

    pub(super) fn opened(&self) -> Option<(ConnId, Identity, Origin)> {
        self.told.iter().find_map(|input| match input {
            Input::Opened { conn, who, origin } => Some((*conn, who.clone(), *origin)),
            _ => None,
        })
    }

    pub(super) fn dial_failed(&self) -> Option<DialError> {
        self.told.iter().find_map(|input| match input {
            Input::DialFailed { why, .. } => Some(why.clone()),
            _ => None,
        })
    }

    pub(super) fn closed(&self) -> Option<String> {
        self.told.iter().find_map(|input| match input {
            Input::Closed { why, .. } => Some(why.to_string()),
            _ => None,
        })
    }

    pub(super) fn received(&self) -> Vec<u8> {
        let mut all = Vec::new();
        for input in &self.told {
            if let Input::Received { bytes, .. } = input {
                all.extend_from_slice(bytes);
            }
        }
        all
    }

    pub(super) fn drained(&self) -> usize {
        self.told
            .iter()
            .map(|input| if let Input::Drained { bytes, .. } = input { *bytes } else { 0 })
            .sum()
    }
}

/// Runs all rigs until a condition holds.
pub(super) fn until<C: Connections, const N: usize>(
    rigs: [&mut Rig<C>; N],
    what: &str,
    mut holds: impl FnMut([&mut Rig<C>; N]) -> bool,
) {
    let end = Instant::now() + LONG_TIMEOUT;
    let mut rigs = rigs;
    loop {
        for rig in &mut rigs {
            rig.turn();
        }
        if holds(rigs.each_mut().map(|rig| &mut **rig)) {
            return;
        }
        assert!(Instant::now() < end, "waited for ages: {what}");
    }
}

/// Returns two rigs with an open connection: the dialler, the acceptor, and the number of the
/// connection on either side.
pub(super) fn pair<C: Connections>(ca: &Ca) -> (Rig<C>, Rig<C>, ConnId, ConnId) {
    let (mut a, mut b) = (Rig::new(ca, "a"), Rig::new(ca, "b"));
    a.dial("127.0.0.1", b.port, LONG_TIMEOUT);
    until([&mut a, &mut b], "both are open", |[a, b]| a.opened().is_some() && b.opened().is_some());
    let (at_a, who, origin) = a.opened().expect("open");
    assert_eq!((who, origin), (Identity::Node(id("b")), Origin::Dialled(DialId(7))));
    let (at_b, who, origin) = b.opened().expect("open");
    assert_eq!((who, origin), (Identity::Node(id("a")), Origin::Accepted));
    (a, b, at_a, at_b)
}

/// A TLS client on a plain socket, which reads and writes only when the test wants it.
pub(super) struct Raw {
    pub(super) tcp: TcpStream,
    pub(super) session: ClientConnection,
}

impl Raw {
    pub(super) fn connect(ca: &Ca, port: u16) -> Raw {
        let tcp = connect(port);
        tcp.set_nodelay(true).expect("an option");
        let session = ClientConnection::new(ca.policy("raw").client_config(), server_name());
        Raw { tcp, session: session.expect("a session") }
    }

    /// Reads what has arrived. Returns whether there was anything.
    pub(super) fn read_some(&mut self) -> bool {
        match self.session.read_tls(&mut self.tcp) {
            Ok(n) => {
                self.session.process_new_packets().expect("good packets");
                n > 0
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => false,
            Err(error) => panic!("{error}"),
        }
    }

    pub(super) fn shake_hands<C: Connections>(&mut self, rig: &mut Rig<C>) {
        let end = Instant::now() + LONG_TIMEOUT;
        while self.session.is_handshaking() || self.session.wants_write() {
            while self.session.wants_write() {
                self.session.write_tls(&mut self.tcp).expect("small enough to be taken");
            }
            rig.turn();
            self.read_some();
            assert!(Instant::now() < end, "the handshake takes ages");
        }
    }

    pub(super) fn read_plain(&mut self, into: &mut Vec<u8>) {
        let mut buffer = [0; 4096];
        while let Ok(n @ 1..) = self.session.reader().read(&mut buffer) {
            into.extend_from_slice(&buffer[..n]);
        }
    }
}

/// Returns a rig with an open connection from a raw client, and the number of that connection.
pub(super) fn with_raw<C: Connections>(ca: &Ca, limits: &Limits) -> (Rig<C>, Raw, ConnId) {
    let mut rig = Rig::limited(ca, "a", LONG_TIMEOUT, limits);
    let mut raw = Raw::connect(ca, rig.port);
    raw.shake_hands(&mut rig);
    until([&mut rig], "it is open", |[rig]| rig.opened().is_some());
    let (conn, ..) = rig.opened().expect("open");
    (rig, raw, conn)
}

/// Connects without a word. Reads do not wait.
pub(super) fn connect(port: u16) -> TcpStream {
    let tcp = TcpStream::connect(("127.0.0.1", port)).expect("connected");
    tcp.set_nonblocking(true).expect("an option");
    tcp
}

/// Returns bytes that show when some are lost, duplicated or swapped.
pub(super) fn pattern(len: usize) -> Vec<u8> {
    (0..len)
        .map(|at| u8::try_from((at.wrapping_mul(2_654_435_761) >> 7) & 0xff).expect("a byte"))
        .collect()
}

/// Returns limits with this many unauthenticated connections.
pub(super) fn strangers(most: usize) -> Limits {
    let mut limits = Limits::default();
    limits.max_strangers = most;
    limits
}
