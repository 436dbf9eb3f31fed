//! Inbound connections.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use diskeyval_core::{Instant, NodeId, Origin};
use diskeyval_host::{AcceptErrors, ConnectionKind, Handshakes, Room, check_file_limit};
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use tracing::warn;

use super::{Net, Socket, Stage};

/// The pause after the operating system had no resources for a connection. A retry at once would fail
/// again, and with edge-triggered readiness there is no further event.
const BACKOFF: Duration = Duration::from_millis(100);

/// The listening socket, and whether to accept from it now.
pub(super) struct Listener {
    /// `None` for a client, and after `close`.
    socket: Option<TcpListener>,
    /// Connections may be waiting. A readiness event sets it, and `WouldBlock` clears it.
    readable: bool,
    /// The last turn has left connections waiting, since no handshake gave way.
    is_crowded: bool,
    backoff: Backoff,
    errors: AcceptErrors,
}

/// The pause in accepting after an error.
enum Backoff {
    None,
    /// An accept has failed. The next call of `expire` starts the pause.
    Wanted,
    Until(Instant),
}

impl Listener {
    /// Creates the listener of a node, or of a client, which has no socket.
    pub(super) fn new(socket: Option<TcpListener>, node: NodeId) -> Listener {
        let errors = AcceptErrors::new(node);
        Listener { readable: socket.is_some(), is_crowded: false, socket, backoff: Backoff::None, errors }
    }

    pub(super) fn set_readable(&mut self) {
        self.readable = true;
    }

    /// Returns `true` if a turn would accept a connection now. Heartbeats and timers cause the turns that find stale handshakes.
    pub(super) fn is_busy(&self, handshakes: &Handshakes) -> bool {
        self.can_accept() && !(self.is_crowded && handshakes.is_full())
    }

    fn can_accept(&self) -> bool {
        self.readable && matches!(self.backoff, Backoff::None)
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        if let Backoff::Until(at) = self.backoff { Some(at) } else { None }
    }

    pub(super) fn expire(&mut self, now: Instant) {
        match self.backoff {
            Backoff::Wanted => self.backoff = Backoff::Until(now + BACKOFF),
            Backoff::Until(at) if at <= now => self.backoff = Backoff::None,
            Backoff::None | Backoff::Until(_) => {}
        }
    }

    pub(super) fn close(&mut self, registry: &Registry) -> io::Result<()> {
        self.readable = false;
        self.socket.take().map_or(Ok(()), |mut socket| registry.deregister(&mut socket))
    }
}

impl Net {
    /// Accepts the waiting connections.
    pub(super) fn accept(&mut self) {
        let unread = self.next as u64;
        for _ in 0..Handshakes::IN_A_TURN {
            if !self.listener.can_accept() {
                return;
            }
            let socket = |id: u64| self.sockets.get(&usize::try_from(id).ok()?);
            let room = self.strangers.room(unread, |id| socket(id).is_some_and(Socket::has_sent_hello));
            self.listener.is_crowded = room == Room::Later;
            let replaced = match room {
                Room::Free => None,
                Room::InPlaceOf(id) => Some(id),
                Room::NextTurn | Room::Later => return,
            };
            let Some(listener) = &self.listener.socket else { return };
            match listener.accept() {
                Ok((stream, remote)) => {
                    self.cut_stranger(replaced, remote);
                    self.let_in(stream, remote);
                }
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock => self.listener.readable = false,
                    // The peer has already closed the connection.
                    ErrorKind::Interrupted | ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset => {}
                    _ => {
                        self.listener.errors.tell(&error);
                        self.listener.backoff = Backoff::Wanted;
                    }
                },
            }
        }
    }

    fn let_in(&mut self, mut stream: TcpStream, remote: SocketAddr) {
        if let Err(error) = check_file_limit(&stream, ConnectionKind::Member)
            && !self.cut_stranger(self.strangers.oldest(), remote)
        {
            self.visitors.lacks_files(remote, &error);
            return;
        }
        let mut present = self.sockets.values().filter(|socket| socket.origin == Origin::Accepted).count();
        if present >= self.visitors.max_connections() && self.drop_oldest_closing() {
            present -= 1;
        }
        if !self.visitors.lets_in(remote, present) {
            return;
        }
        let id = self.next_id();
        // Without this, small frames would wait for the acknowledgement of earlier ones.
        let _ = stream.set_nodelay(true);
        let interest = Interest::READABLE | Interest::WRITABLE;
        if let Err(error) = self.poll.registry().register(&mut stream, Token(id), interest) {
            warn!(node = %self.node, from = %remote, %error, "a connection was dropped: it cannot be watched");
            return;
        }
        let session = match self.tls.accept() {
            Ok(session) => session,
            Err(error) => {
                warn!(node = %self.node, from = %remote, %error, "a connection was dropped: no TLS session can be made");
                return;
            }
        };
        self.sockets.insert(id, Socket::new(stream, session, Origin::Accepted, remote));
        self.strangers.begin(id as u64);
        self.enqueue(id);
        self.undated.push(id);
    }

    /// Drops the oldest inbound connection that is being closed, to make room for a new one.
    fn drop_oldest_closing(&mut self) -> bool {
        let is_closing = |socket: &Socket| {
            socket.origin == Origin::Accepted && matches!(socket.stage, Stage::Closing { .. })
        };
        let oldest = self.sockets.iter().filter(|(_, socket)| is_closing(socket)).map(|(id, _)| *id).min();
        oldest.map(|id| self.remove(id)).is_some()
    }

    /// Closes a connection in the handshake, if one is given.
    fn cut_stranger(&mut self, id: Option<u64>, newcomer: SocketAddr) -> bool {
        let Some(id) = id.and_then(|id| usize::try_from(id).ok()) else { return false };
        if let Some(socket) = self.sockets.get(&id) {
            self.visitors.cut(socket.remote, newcomer);
        }
        self.remove(id);
        true
    }
}
