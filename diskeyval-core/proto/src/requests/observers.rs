//! How the writes of a replica move between its own session and the client session that it has as
//! an observer.
//!
//! An observer that is admitted may still have writes on their way through a member. Until none of
//! them can take effect, its writes also carry their numbers in the client session. So the cluster
//! applies each once, and a later write settles the earlier ones, whichever way they take.

use alloc::boxed::Box;

use super::{FOR_LEASES, PendingRequests, Purpose, Route, Session, window};
use crate::kv::{CLIENT_WINDOW, Machine};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{
    Asker, ClientKey, ClientNumber, ClientWrite, Content, Doubt, Error, LeaseId, Operations,
    Refusal, Write, WriteResult,
};

/// The client session of a former observer.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct FormerSession {
    id: LeaseId,
    /// Writes with lower numbers may have been sent in it.
    sent_below: u64,
    /// Once none of those can take effect any more: the first write that does not carry a number in
    /// it.
    unused_from: Option<u64>,
}

impl PendingRequests {
    /// Keeps the numbers of pending writes within the window of a client session, or lets them use
    /// that of a node.
    pub(crate) fn narrow_window(&mut self, is_narrow: bool) {
        let narrow = usize::try_from(CLIENT_WINDOW).unwrap_or(usize::MAX) - FOR_LEASES;
        self.span = window(&self.limits).min(if is_narrow || self.former.is_some() {
            narrow
        } else {
            usize::MAX
        });
    }

    /// Makes all replicas the owner of the lease that a batch grants. So the process can keep it as
    /// a member and as an observer.
    pub(super) fn granting(&self, mut operations: Operations) -> Operations {
        if self.is_replica && is(Mutant::LeaseNeedsItsPlace) {
            return operations;
        }
        if self.is_replica {
            operations.client =
                Some(Box::new(ClientWrite { client: ClientKey::OBSERVERS, number: None }));
        }
        operations
    }

    /// The applied log says that the node is no member. So it knows the results of all writes in
    /// its own session, and the others move on. Its clients have gone to other nodes, and send
    /// their writes there.
    pub(crate) fn begin_observing(&mut self, route: Option<Route>) {
        if self.former.take().is_some() || matches!(self.session, Session::Open(_)) {
            self.session_lost();
        }
        self.session_ended();
        self.set_route(None);
        self.set_route(route);
        for seq in self.sequence_numbers() {
            if self
                .pending(seq)
                .is_some_and(|write| matches!(write.purpose, Purpose::Asked(Asker::Client(_))))
            {
                self.end_write(seq, Err(Refusal::SessionEnded.into()));
            }
        }
    }

    /// The observer was admitted. `has_unknown`: one of its writes has ended as unknown. Returns
    /// `true` if the client session is still needed.
    pub(crate) fn end_observing(&mut self, session: Option<LeaseId>, has_unknown: bool) -> bool {
        self.set_route(None);
        let has_doubt = has_unknown || self.writes.iter().flatten().any(|write| write.in_doubt);
        mutate!(has_doubt, AdmittedObserverRepeats => false);
        let sent_below = self.sequence_numbers().end;
        self.former = match session {
            Some(id) if has_doubt => Some(FormerSession { id, sent_below, unused_from: None }),
            _ => None,
        };
        self.session_ended();
        self.want_session();
        self.former.is_some()
    }

    /// Forgets the former session once no write depends on it.
    pub(crate) fn check_former_session(&mut self, kv: &Machine) {
        let next = self.sequence_numbers().end;
        let Some(former) = &mut self.former else { return };
        if kv.applied().0 >= former.id.0 && kv.refuses_numbers_below(former.id, former.sent_below) {
            former.unused_from.get_or_insert(next);
        }
        self.former.take_if(|former| former.unused_from.is_some_and(|first| first <= self.floor));
    }

    /// Adds the number in the former session to a write, if it needs one.
    #[cold]
    pub(super) fn with_former_number(&mut self, write: Write) -> Write {
        let Some(former) =
            self.former.filter(|it| it.unused_from.is_none() || write.seq < it.sent_below)
        else {
            return write;
        };
        let Some(mut operations) = write.content.clone().into_operations() else { return write };
        let number = Some(ClientNumber { session: former.id, seq: write.seq, floor: write.floor });
        if self
            .pending(write.seq)
            .is_some_and(|write| !matches!(write.purpose, Purpose::Asked(Asker::Client(_))))
        {
            operations.client =
                Some(Box::new(ClientWrite { client: ClientKey::OBSERVERS, number }));
        }
        Write { content: Content::Batch(operations), ..write }
    }

    /// Returns an error in place of a result that only says that the former session has ended.
    #[cold]
    pub(super) fn without_former_session(
        &mut self,
        seq: u64,
        result: WriteResult,
    ) -> Result<WriteResult, Error> {
        let was_sent_in_it = self.former.is_some_and(|former| seq < former.sent_below);
        let is_empty = matches!(&result, WriteResult::Batch(batch) if batch.results.is_empty());
        match self
            .pending(seq)
            .filter(|write| is_empty && !matches!(write.purpose, Purpose::Asked(Asker::Client(_))))
        {
            Some(write) if write.in_doubt && was_sent_in_it => {
                Err(Error::Unknown(Doubt::SessionEnded))
            }
            Some(_) => Err(Refusal::SessionEnded.into()),
            None => Ok(result),
        }
    }

    pub(crate) fn has_reads(&self) -> bool {
        self.reads.len() > 0
    }
}
