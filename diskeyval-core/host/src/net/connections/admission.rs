//! Which inbound connections are accepted, and which connections give way to them.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use diskeyval_proto::{ConnId, Instant, Limits, NodeId, Origin};

use super::{Connection, Connections, Stage};
use crate::error::io_error_text;
use crate::net::file_limit::{ConnectionKind, check_file_limit};
use crate::net::handshakes::{Handshakes, Room};
use crate::net::inbound::{AcceptErrors, InboundConnections};
use crate::net::io::Io;

/// The most connections that a turn accepts.
const IN_A_TURN: usize = 16;

/// The pause after the operating system had no resources for a connection. A retry at once would
/// fail again.
const BACKOFF: Duration = Duration::from_millis(100);

pub(super) struct Admission {
    pub(super) counters: InboundConnections,
    pub(super) handshakes: Handshakes,
    errors: AcceptErrors,
    /// The last connection whose file descriptor belongs to the reserve. The handshake that gave
    /// way has left a lower number free, so the number of the next connection does not show the
    /// shortage.
    in_reserve: Option<ConnId>,
    /// When to accept again, if connections were left waiting. The listener does not announce them
    /// a second time.
    pub(super) resumes_at: Option<Instant>,
}

impl Admission {
    pub(super) fn new(node: &NodeId, limits: &Limits) -> Admission {
        Admission {
            counters: InboundConnections::new(node.clone(), limits),
            handshakes: Handshakes::new(limits),
            errors: AcceptErrors::new(node.clone()),
            in_reserve: None,
            resumes_at: None,
        }
    }
}

impl Connections {
    /// Returns how many accepted connections have not shown a certificate.
    pub fn strangers(&self) -> usize {
        self.admission.handshakes.count()
    }

    /// Accepts the waiting connections. Heartbeats and timers cause the turns that find stale
    /// handshakes.
    pub(super) fn accept(&mut self, io: &mut dyn Io) {
        if self.admission.resumes_at.is_some_and(|at| self.now < at) {
            return;
        }
        self.admission.resumes_at = None;
        let unread = ConnId(self.last_id.0 + 1);
        for _ in 0..IN_A_TURN {
            let has_begun =
                |conn| matches!(self.table[&conn].stage, Stage::Handshake { has_begun: true, .. });
            let replaced = match self.admission.handshakes.room(self.now, unread, has_begun) {
                Room::Free => None,
                Room::InPlaceOf(conn) => Some(conn),
                Room::NextTurn => break,
                Room::Later => return,
            };
            match io.accept() {
                None => return,
                Some(Ok((stream, remote))) => {
                    self.cut_stranger(io, replaced, remote);
                    self.let_in(io, stream, remote);
                }
                Some(Err(error)) => match error.kind() {
                    // The peer has already closed the connection.
                    ErrorKind::Interrupted
                    | ErrorKind::ConnectionAborted
                    | ErrorKind::ConnectionReset => {}
                    _ => {
                        self.admission.errors.tell(&error);
                        self.admission.resumes_at = Some(self.now + BACKOFF);
                        return;
                    }
                },
            }
        }
        self.admission.resumes_at = Some(self.now);
    }

    #[cold]
    fn let_in(&mut self, io: &mut dyn Io, stream: TcpStream, remote: SocketAddr) {
        let lack = check_file_limit(&stream, ConnectionKind::Member).err();
        let is_reserve_in_use =
            self.admission.in_reserve.is_some_and(|conn| self.admission.handshakes.contains(conn));
        if (lack.is_some() || is_reserve_in_use)
            && !self.cut_stranger(io, self.admission.handshakes.oldest(), remote)
            && let Some(error) = &lack
        {
            return self.admission.counters.lacks_files(remote, error);
        }
        let inbound =
            self.table.iter().filter(|(_, connection)| connection.origin == Origin::Accepted);
        let mut present = inbound.clone().count();
        if present >= self.admission.counters.max_connections() {
            let closing =
                inbound.filter(|(_, connection)| matches!(connection.stage, Stage::Closing));
            if let Some(oldest) = closing.map(|(conn, _)| *conn).min() {
                self.remove(io, oldest);
                present -= 1;
            }
        }
        if self.admission.counters.lets_in(remote, present) {
            let refusal_of_clients = check_file_limit(&stream, ConnectionKind::Program)
                .err()
                .map(|error| io_error_text(&error));
            let stage = Stage::Handshake { has_begun: false, refusal_of_clients };
            let conn = self.insert(Origin::Accepted, Some(remote), stage, self.handshake_timeout);
            self.admission.handshakes.begin(conn, self.now);
            if lack.is_some() {
                self.admission.in_reserve = Some(conn);
            }
            io.serve(conn, stream, &self.policy);
        }
    }

    /// Removes a connection in the handshake. Returns `false` if none is given.
    fn cut_stranger(
        &mut self,
        io: &mut dyn Io,
        conn: Option<ConnId>,
        newcomer: SocketAddr,
    ) -> bool {
        let Some(Connection { remote: Some(remote), .. }) =
            conn.and_then(|conn| self.remove(io, conn))
        else {
            return false;
        };
        self.admission.counters.cut(remote, newcomer);
        true
    }
}
