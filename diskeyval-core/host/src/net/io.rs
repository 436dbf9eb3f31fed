//! What the table of connections needs of an adapter, and what the adapter reports.

use std::io;
use std::net::{SocketAddr, TcpStream};

use bytes::Bytes;
use diskeyval_proto::ConnId;
use diskeyval_proto::identity::Identity;
use diskeyval_proto::tls::{self, Policy};
use rustls::CommonState;
use rustls::pki_types::CertificateDer;

/// The sockets and TLS sessions of a node or client. No method may block.
///
/// An implementation decides nothing and has no timers: the driver admits connections, resolves
/// names, and removes each connection that takes too long. An implementation ignores calls for a
/// connection that it no longer has.
///
/// ```text
/// serve or connect ──▶ handshaking ──▶ secured ──▶ received, drained ──▶ close ──▶ gone ──▶ remove
///         └─────────────────┴──────────────────────────────┴───────────▶ ended ────┘
/// ```
///
/// Methods that later releases add will have defaults.
pub trait Io {
    /// Appends what has happened since the last call, in order for each connection.
    ///
    /// Stop reading from a socket while many of its bytes are not collected, so that no peer can
    /// fill the memory.
    fn collect(&mut self, reports: &mut Vec<Report>);

    /// Accepts the next connection that waits at the listener. Returns `None` if there is no
    /// listener, as at a client or at the end.
    ///
    /// Wait for the listener only after this has returned `None`. In a flood, the driver leaves
    /// connections waiting, and comes back for them by itself.
    fn accept(&mut self) -> Option<io::Result<(TcpStream, SocketAddr)>>;

    /// Begins the handshake on a socket from [`accept`](Io::accept), with
    /// [`Policy::server_config`]. Set `TCP_NODELAY`.
    fn serve(&mut self, conn: ConnId, stream: TcpStream, tls: &Policy);

    /// Connects to an address, and begins the handshake, with [`Policy::client_config`] and
    /// [`tls::server_name`]. Set `TCP_NODELAY`.
    fn connect(&mut self, conn: ConnId, to: SocketAddr, tls: &Policy);

    /// Queues bytes on a secured connection. The engine limits the queue by [`Report::drained`].
    fn send(&mut self, conn: ConnId, bytes: Bytes);

    /// Sends the queued bytes of a secured connection, closes its session, and reads until the peer
    /// has closed, too: unread bytes would reset the connection, and the peer could lose its last
    /// bytes. Then report [`Report::gone`].
    fn close(&mut self, conn: ConnId);

    /// Drops a connection at once, with its socket. This is the last call for each connection.
    fn remove(&mut self, conn: ConnId);

    /// Drops the listener, since the node ends.
    fn close_listener(&mut self);

    /// Ends the calls of a turn. An adapter that has held bytes back, to send them together, sends
    /// them now.
    fn flush(&mut self) {}
}

/// Something that has happened to a connection. The driver ignores reports about a connection that
/// it has removed.
#[derive(Debug)]
pub struct Report {
    pub(super) conn: ConnId,
    pub(super) what: Happened,
}

#[derive(Debug)]
pub(super) enum Happened {
    Handshaking,
    Secured(Box<Result<Peer, rustls::Error>>),
    Received(Bytes),
    Drained(usize),
    Ended(io::Result<()>),
    Gone,
}

/// The other end of a TLS session.
#[derive(Debug)]
pub(super) struct Peer {
    pub(super) who: Identity,
    pub(super) certificates: Vec<CertificateDer<'static>>,
}

impl Report {
    /// An outbound connection is established, or an inbound one has sent a whole TLS hello. In a
    /// flood, connections without this report give way first.
    pub fn handshaking(conn: ConnId) -> Report {
        Report { conn, what: Happened::Handshaking }
    }

    /// The handshake of this session is complete.
    pub fn secured(conn: ConnId, session: &CommonState) -> Report {
        let certificates = session.peer_certificates().unwrap_or_default().to_vec();
        let peer = tls::peer_identity(session).map(|who| Peer { who, certificates });
        Report { conn, what: Happened::Secured(Box::new(peer)) }
    }

    /// Plaintext has arrived. The stream may be split anywhere.
    #[inline]
    pub fn received(conn: ConnId, bytes: Bytes) -> Report {
        Report { conn, what: Happened::Received(bytes) }
    }

    /// The socket has taken this many more bytes of those from [`Io::send`].
    #[inline]
    pub fn drained(conn: ConnId, bytes: usize) -> Report {
        Report { conn, what: Happened::Drained(bytes) }
    }

    /// The peer has closed its session (`Ok`), or connecting, the handshake, a read or a write has
    /// failed. Keep the kind of the error: a refused connection tells the engine that the peer is
    /// down. Pass a TLS error inside of the I/O error, as rustls does.
    ///
    /// Then drop the queued bytes, and close as for [`Io::close`], so that a TLS alert with the
    /// reason reaches the peer.
    pub fn ended(conn: ConnId, result: io::Result<()>) -> Report {
        Report { conn, what: Happened::Ended(result) }
    }

    /// Both ends have closed, or nothing more can be sent.
    pub fn gone(conn: ConnId) -> Report {
        Report { conn, what: Happened::Gone }
    }
}
