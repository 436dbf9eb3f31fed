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
const BREATHER: Duration = Duration::from_millis(100);

pub(super) struct Door {
    listener: Option<TcpListener>,
    knocked: bool,
    /// The last turn has left connections waiting, since no handshake gave way.
    is_crowded: bool,
    breather: Breather,
    jammed: AcceptErrors,
}

enum Breather {
    None,
    Wanted,
    Until(Instant),
}

impl Door {
    /// Creates the door of a node. That of a client has no listener.
    pub(super) fn new(listener: Option<TcpListener>, node: NodeId) -> Door {
        let jammed = AcceptErrors::new(node);
        Door { knocked: listener.is_some(), is_crowded: false, listener, breather: Breather::None, jammed }
    }

    pub(super) fn knocked(&mut self) {
        self.knocked = true;
    }

    /// Returns `true` if a turn would accept a connection now. Heartbeats and timers cause the turns that find stale handshakes.
    pub(super) fn is_busy(&self, handshakes: &Handshakes) -> bool {
        self.has_callers() && !(self.is_crowded && handshakes.is_full())
    }

    fn has_callers(&self) -> bool {
        self.knocked && matches!(self.breather, Breather::None)
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        if let Breather::Until(at) = self.breather { Some(at) } else { None }
    }

    pub(super) fn expire(&mut self, now: Instant) {
        match self.breather {
            Breather::Wanted => self.breather = Breather::Until(now + BREATHER),
            Breather::Until(at) if at <= now => self.breather = Breather::None,
            Breather::None | Breather::Until(_) => {}
        }
    }

    pub(super) fn close(&mut self, registry: &Registry) -> io::Result<()> {
        self.knocked = false;
        self.listener.take().map_or(Ok(()), |mut listener| registry.deregister(&mut listener))
    }
}

impl Net {
    /// Accepts the waiting connections.
    pub(super) fn accept(&mut self) {
        let unread = self.next as u64;
        for _ in 0..Handshakes::IN_A_TURN {
            if !self.door.has_callers() {
                return;
            }
            let socket = |id: u64| self.sockets.get(&usize::try_from(id).ok()?);
            let room = self.strangers.room(unread, |id| socket(id).is_some_and(Socket::has_sent_hello));
            self.door.is_crowded = room == Room::Later;
            let replaced = match room {
                Room::Free => None,
                Room::InPlaceOf(id) => Some(id),
                Room::NextTurn | Room::Later => return,
            };
            let Some(listener) = &self.door.listener else { return };
            match listener.accept() {
                Ok((stream, remote)) => {
                    self.cut_stranger(replaced, remote);
                    self.let_in(stream, remote);
                }
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock => self.door.knocked = false,
                    // The peer has already closed the connection.
                    ErrorKind::Interrupted | ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset => {}
                    _ => {
                        self.door.jammed.tell(&error);
                        self.door.breather = Breather::Wanted;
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
        if present >= self.visitors.max_connections() && self.cut_oldest_goner() {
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

    /// Cuts off the oldest connection that is being closed, so that it does not keep others out.
    fn cut_oldest_goner(&mut self) -> bool {
        let is_going = |socket: &Socket| {
            socket.origin == Origin::Accepted && matches!(socket.stage, Stage::Closing { .. })
        };
        let oldest = self.sockets.iter().filter(|(_, socket)| is_going(socket)).map(|(id, _)| *id).min();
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
