//! The sessions of remote clients. A session is a lease without keys, under which the cluster keeps
//! the results of a client's writes.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use super::{Asked, Clients, Server, unable};
use crate::mutants::mutate;
use crate::transport::{ClientMessage, Failure};
use crate::types::{
    Asker, Batch, ClientKey, ClientWrite, ConnId, LeaseAction, LeaseId, MAX_OPERATIONS, Op,
    Operations,
};

/// The longest time to live of a session.
const MAX_SESSION_TTL: Duration = Duration::from_secs(60);

/// The timeout of a write that grants, renews or ends a session. It is also the shortest time to
/// live.
const SESSION_WRITE_TIMEOUT: Duration = Duration::from_secs(2);

impl Clients {
    /// Grants a session, or renews one. The client gets its answer once that write is applied, or
    /// at once if it is refused.
    pub(super) fn open_session(
        &mut self,
        conn: ConnId,
        client: ClientKey,
        session: Option<LeaseId>,
        ttl: u64,
        server: &mut Server<'_>,
    ) {
        let ttl = Duration::from_millis(ttl).clamp(SESSION_WRITE_TIMEOUT, MAX_SESSION_TTL);
        let action = session.map_or(LeaseAction::Grant(ttl), LeaseAction::Renew);
        // A client that may only read needs no session.
        if let Err(why) = server.prefixes_to_write(conn) {
            return server.answer_session(conn, Err(Failure::Refused(why)));
        }
        if session.is_some_and(|session| server.kv.expiries().has_keys(session)) {
            // It is a lease. A client that has come from another cluster can take it for its
            // session.
            return server.answer_session(conn, Ok(None));
        }
        if session.is_none() {
            if let Err(failure) = server.check_results() {
                return server.answer_session(conn, Err(failure));
            }
            self.end_previous_sessions(conn, server);
        }
        let asker = self.add_pending(conn, Asked::Session(session));
        server.write(asker, ClientWrite { client, number: None }, Op::lease(action));
    }

    /// Ends the sessions of previous processes. This node can do that: a client uses no leases but
    /// its own.
    fn end_previous_sessions(&mut self, conn: ConnId, server: &mut Server<'_>) {
        let previous = server.previous_sessions(conn).into_iter().take(MAX_OPERATIONS);
        let revoke: Vec<Op> =
            previous.map(|session| Op::lease(LeaseAction::Revoke(session))).collect();
        if let Ok(operations) = Batch::from(revoke).independent().into_operations() {
            let asker = self.add_pending(conn, Asked::Nothing);
            server.requests.batch_of_client(asker, operations, server.now + SESSION_WRITE_TIMEOUT);
        }
    }
}

impl Server<'_> {
    /// Returns the sessions, and other leases without keys, of previous processes that are the same
    /// instance as this client.
    fn previous_sessions(&self, conn: ConnId) -> Vec<LeaseId> {
        let key =
            self.transport.clients.client(conn).filter(|(name, key)| key.is_instance_of(name));
        let Some((_, key)) = key else { return Vec::new() };
        let previous =
            self.kv.expiries().leases_without_keys(|owner| key.replaces(ClientKey(owner)));
        mutate!(previous, FormerInstanceKeepsItsSession => Vec::new());
        previous
    }

    /// Returns a session that was granted, unless an older session of the same instance still
    /// exists: the client must not write before that has ended. A session that was granted later
    /// belongs to the next process, which ends the present one.
    pub(super) fn granted(
        &self,
        conn: ConnId,
        session: LeaseId,
    ) -> Result<Option<LeaseId>, Failure> {
        if self.previous_sessions(conn).into_iter().any(|previous| previous < session) {
            return Err(unable("the session of the former process has not ended yet"));
        }
        Ok(Some(session))
    }

    /// Answers a request for a session. `Ok(None)` means that the session to renew does not exist.
    pub(super) fn answer_session(
        &mut self,
        conn: ConnId,
        answer: Result<Option<LeaseId>, Failure>,
    ) {
        self.transport.clients.answer(conn, ClientMessage::Session(answer));
    }

    /// Carries out an operation that concerns the session of a client.
    pub(super) fn write(&mut self, asker: Asker, write: ClientWrite, op: Op) {
        if let Ok(operations) = Batch::from(op).into_operations() {
            let operations = Operations { client: Some(Box::new(write)), ..operations };
            self.requests.batch_of_client(asker, operations, self.now + SESSION_WRITE_TIMEOUT);
        }
    }
}

/// Replaces each operation that uses the client's session as a lease by an operation that finds no
/// lease. A client that has come from another cluster can have a lease with the number of its
/// session.
pub(super) fn without_lease(operations: Operations, session: LeaseId) -> Operations {
    let is_wrong = |op: &Op| op.named_lease() == Some(session);
    if !operations.iter().any(|op| is_wrong(&op)) {
        return operations;
    }
    let none = || Op::lease(LeaseAction::Renew(LeaseId(0)));
    let ops: Vec<Op> =
        operations.iter().map(|op| if is_wrong(&op) { none() } else { op }).collect();
    let batch = Batch::from(ops);
    let batch = if operations.independent { batch.independent() } else { batch };
    batch.into_operations().unwrap_or(operations)
}
