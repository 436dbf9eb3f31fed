//! A write that was dropped, or has ended as unknown, never takes effect after a later write or
//! release of the program.
//!
//! Sending in order is not enough, since a copy of such an *unsettled* write can still be on its
//! way to a former leader. But each write carries a low-water mark, and once the write is applied,
//! no number below the mark has any effect.
//!
//! 1. A write is sent only when each earlier unsettled write has got its result, or lies below the
//!    mark.
//! 2. The mark is the first pending write. A dropped write stays pending, so the next write waits
//!    for its result.
//! 3. Dropped writes in a row do not wait for each other while the leader takes writes: the mark of
//!    each lies above the ones before. If a later one is applied first, the earlier one is skipped.

use alloc::vec::Vec;

use super::{PendingRequests, PendingWrite, Purpose};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{Asker, Doubt, Error, Refusal, Ticket, WriteResult};

impl PendingWrite {
    /// Returns `true` for a write of the program. The clients of a node keep the order of their own
    /// writes.
    fn is_of_program(&self) -> bool {
        matches!(self.purpose, Purpose::Asked(Asker::Program(_)))
    }

    /// Returns `true` if no earlier unsettled write may take effect after this one.
    fn settles(&self) -> bool {
        let settles = self.is_of_program() || self.entering().is_some() || self.ends_leases();
        mutate!(settles, ReleaseOvertakes => self.is_of_program() || self.entering().is_some());
        settles
    }
}

impl PendingRequests {
    /// The program no longer waits for a write.
    pub(crate) fn dropped(&mut self, ticket: Ticket) {
        let is_dropped = |write: &PendingWrite| match write.purpose {
            Purpose::Asked(Asker::Program(own)) => own == ticket,
            _ => false,
        };
        let position = self.writes.iter().rposition(|write| write.as_ref().is_some_and(is_dropped));
        if let Some(position) = position {
            if is(Mutant::DroppedWriteOvertakes) {
                return;
            }
            self.unsettled.insert(self.floor + position as u64);
        }
    }

    /// Notes the end of a write. The low-water mark has moved on already.
    pub(super) fn note_end(
        &mut self,
        seq: u64,
        write: &PendingWrite,
        result: &Result<WriteResult, Error>,
    ) {
        if !self.unsettled.is_empty() {
            self.unsettled.remove(&seq);
        }
        if write.is_of_program() && matches!(result, Err(Error::Unknown(_))) {
            self.unsettled.insert(seq);
        }
        while self.unsettled.first().is_some_and(|first| *first < self.floor) {
            self.unsettled.pop_first();
        }
    }

    /// Returns the low-water mark for the first write of the queue, or `None` if the write has to
    /// wait.
    #[inline]
    pub(super) fn low_water_mark(&mut self, seq: u64) -> Option<u64> {
        if self.unsettled.is_empty() { Some(self.floor) } else { self.mark_above_unsettled(seq) }
    }

    #[cold]
    fn mark_above_unsettled(&mut self, seq: u64) -> Option<u64> {
        let (mut mark, is_dropped) = (self.floor, self.unsettled.contains(&seq));
        if is_dropped && is(Mutant::DroppedWritesSwap) {
            return Some(mark);
        }
        if is_dropped && self.window.last_success.is_some() {
            mark = mark.max(self.highest_mark).min(seq);
            while mark < seq && (self.unsettled.contains(&mark) || self.pending(mark).is_none()) {
                mark += 1;
            }
            self.highest_mark = self.highest_mark.max(mark);
        }
        let waits = self.pending(seq).is_some_and(|write| write.settles())
            && self.unsettled.range(mark..seq).next().is_some();
        mutate!(waits, EndedWriteTakesEffect => false);
        (!waits).then_some(mark)
    }

    /// Ends a dropped write if the mark of a later write lies above it. The cluster keeps no result
    /// for such a write.
    pub(crate) fn end_if_skipped(&mut self, seq: u64) {
        if seq < self.highest_mark {
            let why = "the write was dropped, and a later one has been sent".into();
            self.end_write(seq, Err(Error::Unknown(Doubt::RetryRefused { why })));
        }
    }

    /// The leader takes no writes, not even this one, which has to be sent again. The writes that
    /// wait for it are refused as if they had been sent.
    pub(super) fn refuse_writes_after(
        &mut self,
        seq: u64,
        refusal: &Refusal,
        name_means_cluster: impl Fn(&PendingWrite) -> bool,
    ) {
        let mut waiting: Vec<u64> = self.to_send.after(seq).collect();
        waiting.retain(|seq| {
            self.pending(*seq).is_some_and(|write| !write.in_doubt && name_means_cluster(write))
        });
        for seq in waiting {
            self.end_write(seq, Err(refusal.clone().into()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::Decision;
    use crate::requests::Route;
    use crate::requests::tests::{at, requests};
    use crate::transport::WriteRejection;
    use crate::types::{Command, Outcome, Term};

    /// The write 1 may take long. The write 2 has ended as unknown. The write 3 comes after that.
    fn with_an_unknown_write() -> PendingRequests {
        let mut requests = requests();
        for (ticket, deadline) in [(1, at(9)), (2, at(1))] {
            requests.write(Ticket(ticket), Command::set("k", "v"), deadline);
            assert_eq!(sent(&mut requests), Some((ticket, 1)));
        }
        requests.wake(at(1));
        requests.expire(&Refusal::Stopped);
        assert!(requests.next_answer().is_some());
        requests.write(Ticket(3), Command::set("k", "v"), at(9));
        requests
    }

    /// Sends the next write, and returns its number and its low-water mark.
    fn sent(requests: &mut PendingRequests) -> Option<(u64, u64)> {
        let (write, _) = requests.next_to_send()?;
        requests.was_sent();
        Some((write.seq, write.floor))
    }

    #[test]
    fn a_write_is_sent_when_it_settles_those_of_unknown_outcome() {
        let mut requests = with_an_unknown_write();
        assert_eq!(sent(&mut requests), None);
        requests.decided(1, 1, Decision::First(WriteResult::Command(Outcome::Set { revision: 5 })));
        requests.wake(at(2));
        assert_eq!(
            sent(&mut requests),
            Some((3, 3)),
            "a late copy of the write 2 is below its mark"
        );
    }

    fn apply(requests: &mut PendingRequests, seq: u64) {
        requests.decided(
            1,
            seq,
            Decision::First(WriteResult::Command(Outcome::Set { revision: seq })),
        );
    }

    /// Returns four writes that are not sent yet.
    fn with_dropped(dropped: &[u64]) -> PendingRequests {
        let mut requests = requests();
        (1..=4).for_each(|ticket| requests.write(Ticket(ticket), Command::set("k", "v"), at(9)));
        dropped.iter().for_each(|ticket| requests.dropped(Ticket(*ticket)));
        requests
    }

    #[test]
    fn no_write_passes_one_that_waits_for_a_dropped_write() {
        let mut requests = with_dropped(&[1, 3]);
        assert_eq!([(); 2].map(|()| sent(&mut requests)), [Some((1, 1)), None]);
        apply(&mut requests, 1);
        assert_eq!([(); 3].map(|()| sent(&mut requests)), [Some((2, 2)), Some((3, 2)), None]);
    }

    #[test]
    fn dropped_writes_travel_together_and_a_skipped_one_stays_in_its_session() {
        let mut requests = with_dropped(&[1, 2, 3, 4]);
        assert_eq!([(); 2].map(|()| sent(&mut requests)), [Some((1, 1)), None]);
        apply(&mut requests, 1);
        assert_eq!(
            [(); 3].map(|()| sent(&mut requests)),
            [Some((2, 2)), Some((3, 3)), Some((4, 4))]
        );
        requests.refused(2, 1, WriteRejection::NotLeader);
        apply(&mut requests, 3);
        requests.session_ended();
        requests.session_opened(Some(2));
        assert_eq!([(); 2].map(|()| sent(&mut requests)), [Some((4, 4)), None]);
    }

    #[test]
    fn a_rejected_write_keeps_its_place() {
        let mut requests = with_dropped(&[]);
        assert_eq!(sent(&mut requests), Some((1, 1)));
        requests.refused(1, 1, WriteRejection::NotLeader);
        assert_eq!(sent(&mut requests), None);
        requests.wake(at(1));
        assert_eq!([(); 2].map(|()| sent(&mut requests)), [Some((1, 1)), Some((2, 1))]);
    }

    #[test]
    fn a_write_that_waits_for_another_is_refused_with_it() {
        let mut requests = with_an_unknown_write();
        requests.set_route(Some(Route::Here(Term(2))));
        assert_eq!(sent(&mut requests), Some((1, 1)));
        assert_eq!(sent(&mut requests), None);
        requests.refused(1, 2, WriteRejection::Overloaded);
        let (asker, _) = requests.next_answer().expect("an answer");
        assert_eq!((asker, requests.next_answer().is_none()), (Asker::Program(Ticket(3)), true));
    }
}
