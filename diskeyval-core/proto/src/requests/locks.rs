//! Enters the queue of a lock by one write, which also grants the lease of the key.
//!
//! 1. Only the result of that write names the lease. Without it, nobody could end the lease, and
//!    its key would block the queue for its time to live. So a write that may take effect stays
//!    pending beyond its time limit, and its lease is ended afterwards.
//! 2. The result is lost with the session. A session of a client ends when the client is cut off,
//!    so a client enters by one write only if the lease lives no longer than the session. Otherwise
//!    the write only grants the lease, and the program enters by a second one.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use super::ending::too_late;
use super::leases::{LeaseWrite, ONE_ATTEMPT};
use super::{PendingRequests, PendingWrite, Purpose};
use crate::io::{Answer, LockEntry};
use crate::mutants::{Mutant, is};
use crate::types::{
    Asker, Batch, BatchResult, Content, Error, Instant, LeaseAction, LeaseId, Op, OpResult,
    Refusal, whole,
};

/// A write that enters a queue.
#[derive(Clone, Debug, Hash)]
pub(super) struct Entering {
    /// `None` once the time limit is over.
    asker: Option<Asker>,
    handle: u64,
    ttl: Duration,
    asked: Instant,
}

impl PendingWrite {
    pub(super) fn entering(&self) -> Option<&Entering> {
        let Purpose::Lease(write) = &self.purpose else { return None };
        if let LeaseWrite::Enter(entering) = &**write { Some(entering) } else { None }
    }

    /// Returns `true` if the write is pending only so that its lease can be ended.
    pub(super) fn is_abandoned(&self) -> bool {
        self.entering().is_some_and(|entering| entering.asker.is_none())
    }
}

impl PendingRequests {
    /// Enters the queue of a lock. `session_ttl` is that of a client or observer.
    pub(crate) fn lock(
        &mut self,
        ticket: impl Into<Asker>,
        entry: LockEntry,
        session_ttl: Option<Duration>,
        deadline: Instant,
    ) {
        let LockEntry { handle, ttl, queue, name, only_if_free } = entry;
        let Some(ttl) = whole(ttl) else {
            return self
                .answer(ticket, Answer::Batched(Err(Refusal::BadTtl { given: ttl }.into())));
        };
        let batch = match session_ttl.is_none_or(|session_ttl| ttl <= session_ttl) {
            true => Batch::entering(&queue, name, ttl, only_if_free),
            false => Op::lease(LeaseAction::Grant(ttl)).into(),
        };
        let operations =
            batch.into_operations().unwrap_or_else(|mistake| unreachable!("{mistake}"));
        self.leases.request(handle);
        let entering = Entering { asker: Some(ticket.into()), handle, ttl, asked: self.now };
        let purpose = Purpose::Lease(Box::new(LeaseWrite::Enter(entering)));
        self.add_write(purpose, Content::Batch(self.granting(operations)), deadline);
    }

    /// Handles the end of such a write.
    pub(super) fn entered(&mut self, entering: Entering, result: Result<BatchResult, Error>) {
        let Entering { asker, handle, ttl, asked } = entering;
        let prevents_grant =
            |result: &OpResult| matches!(result, OpResult::Mismatch { .. } | OpResult::LeaseFull);
        let granted =
            result.as_ref().ok().filter(|result| !result.results.iter().any(prevents_grant));
        self.lease_was_granted(handle, granted.map(|result| LeaseId(result.revision)), ttl, asked);
        if let Some(asker) = asker {
            self.answer(asker, Answer::Batched(result));
        }
    }

    /// Gives more time to the writes that may have entered a queue, and tells their callers that
    /// the outcome is unknown.
    pub(super) fn abandon_late_entries(&mut self, refusal: &Refusal) {
        let mut late = Vec::new();
        for write in self.writes.iter_mut().flatten().filter(|write| write.deadline <= self.now) {
            if let Purpose::Lease(lease_write) = &mut write.purpose
                && let LeaseWrite::Enter(entering) = &mut **lease_write
                && (write.sent || write.in_doubt)
                && write.content.operations() > 1
                && !self.leases.is_stopping()
            {
                if is(Mutant::UnknownEntryStays) {
                    continue;
                }
                write.deadline = self.now + ONE_ATTEMPT;
                late.extend(entering.asker.take().map(|asker| (asker, entering.handle)));
            }
        }
        for (asker, handle) in late {
            self.leases.remove(handle);
            self.answer(asker, Answer::Batched(Err(Error::Unknown(too_late(refusal)))));
        }
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use crate::kv::Decision;
    use crate::requests::tests::{at, requests};
    use crate::types::{Action, Expect, Ticket, WriteResult};

    const TTL: Duration = Duration::from_secs(90);

    fn entry() -> LockEntry {
        LockEntry {
            handle: 7,
            ttl: TTL,
            queue: "lock/1/a/".into(),
            name: "n1".into(),
            only_if_free: false,
        }
    }

    fn sent(requests: &mut PendingRequests) -> (u64, Vec<Op>) {
        let (write, _) = requests.next_to_send().expect("something is sent");
        requests.was_sent();
        let Content::Batch(operations) = write.content else { panic!("{write:?}") };
        (write.seq, operations.iter().collect())
    }

    fn end(requests: &mut PendingRequests, seq: u64, results: &[OpResult]) {
        let result = BatchResult::new(5, results.iter().all(OpResult::is_applied), results.into());
        requests.decided(1, seq, Decision::First(WriteResult::from(result)));
    }

    #[test]
    fn an_entry_whose_result_comes_after_its_time_limit_is_removed() {
        let mut requests = requests();
        requests.lock(Ticket(1), entry(), None, at(2));
        let (seq, _) = sent(&mut requests);
        for second in [2, 30, 600] {
            requests.wake(at(second));
            requests.expire(&Refusal::NoQuorum { why: "cut off".into() });
            let is_told = matches!(
                requests.next_answer(),
                Some((_, Answer::Batched(Err(Error::Unknown(_)))))
            );
            assert_eq!(is_told, second == 2);
        }
        end(&mut requests, seq, &[OpResult::Matched, OpResult::Set]);
        assert_eq!(sent(&mut requests).1, [Op::lease(LeaseAction::Revoke(LeaseId(5)))]);
        assert!(requests.next_answer().is_none());
    }

    #[test]
    fn a_client_enters_by_one_write_only_if_its_session_outlives_the_lease() {
        for (session_ttl, enters) in [(TTL, true), (TTL / 2, false)] {
            let mut requests = requests();
            requests.lock(Ticket(1), entry(), Some(session_ttl), at(2));
            let (_, ops) = sent(&mut requests);
            assert_eq!(ops.iter().any(|op| matches!(op.action, Action::Set(..))), enters);
        }
    }

    #[test]
    fn a_release_ends_the_lease_even_if_the_key_has_changed() {
        let mut requests = requests();
        requests.lock(Ticket(1), entry(), None, at(2));
        let (seq, _) = sent(&mut requests);
        end(&mut requests, seq, &[OpResult::Matched, OpResult::Set]);
        assert!(requests.next_answer().is_some());

        requests.end_lease(Ticket(2), 7, Some(("key".into(), 5)), at(2));
        let (seq, ops) = sent(&mut requests);
        let revoke = Op::lease(LeaseAction::Revoke(LeaseId(5)));
        assert_eq!(ops, [Op::check("key", Expect::Revision(5)), revoke.clone()]);
        end(&mut requests, seq, &[OpResult::Mismatch { actual: None }, OpResult::Skipped]);
        let lost = Error::from(Refusal::LeaseEnded);
        assert_matches!(
            requests.next_answer(),
            Some((_, Answer::LeaseEnded(Err(error)))) if error == lost
        );
        assert_eq!(sent(&mut requests).1, [revoke]);
    }
}
