//! A later write settles those of unknown outcome.
//!
//! Once a write of the program is acknowledged, those that had ended as unknown before it was requested have taken effect, or
//! never will: its low-water mark is above their numbers, so a late copy of them has no effect. An older write that is still
//! pending, for example the renewal of a lease, holds the mark. Then the later one is sent only after that has ended.
//!
//! A write that the program has dropped counts as unknown at once. It stays pending, and so holds the mark itself.

use alloc::vec::Vec;

use super::{PendingRequests, PendingWrite, Purpose};
use crate::mutants::{Mutant, is};
use crate::types::{Asker, Error, Refusal, Ticket, WriteResult};

impl PendingWrite {
    /// Returns `true` if the program relies on the order of this write and others. The clients of a node keep the order of
    /// their own writes.
    fn settles(&self) -> bool {
        matches!(self.purpose, Purpose::Asked(Asker::Program(_)))
    }
}

impl PendingRequests {
    /// The program no longer waits for a write.
    pub(crate) fn dropped(&mut self, ticket: Ticket) {
        let is_dropped = |write: &PendingWrite| matches!(write.purpose, Purpose::Asked(Asker::Program(own)) if own == ticket);
        let place = self.writes.iter().rposition(|write| write.as_ref().is_some_and(is_dropped));
        if let Some(place) = place.filter(|_| !is(Mutant::DroppedWriteOvertakes)) {
            self.unsettled.insert(self.floor + place as u64);
        }
    }

    /// Notes the end of a write. The low-water mark has moved on already.
    pub(super) fn note_end(&mut self, seq: u64, write: &PendingWrite, result: &Result<WriteResult, Error>) {
        if !self.unsettled.is_empty() && self.unsettled.remove(&seq) {
            // The later writes have only waited for this dropped one.
            self.to_send.resume_now();
        }
        if write.settles() && matches!(result, Err(Error::Unknown(_))) {
            self.unsettled.insert(seq);
        }
        while self.unsettled.first().is_some_and(|first| *first < self.floor) {
            self.unsettled.pop_first();
        }
    }

    /// Returns `true` if a write must not be sent yet, since it would not settle an earlier one. If it was sent before, it was
    /// requested before the end of those that are unknown now. If it was dropped, nobody relies on it.
    pub(super) fn comes_too_early(&mut self, seq: u64) -> bool {
        self.unsettled.first().is_some_and(|first| *first < seq)
            && !self.unsettled.contains(&seq)
            && self.pending(seq).is_some_and(|write| write.settles() && write.attempt == 0)
            && !is(Mutant::EndedWriteTakesEffect)
    }

    /// The leader takes no writes, not even an older one that has to be sent again. The later ones that wait for it are refused
    /// as if they had been sent.
    pub(super) fn refuse_later_writes(&mut self, refusal: &Refusal) {
        let mut waiting: Vec<u64> = self.to_send.rejected.clone();
        waiting.retain(|seq| self.comes_too_early(*seq));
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
        assert_eq!(sent(&mut requests), Some((3, 3)), "a late copy of the write 2 is below its mark");
    }

    #[test]
    fn a_write_waits_for_dropped_ones_which_wait_for_nothing() {
        let mut requests = requests();
        (1..=3).for_each(|ticket| requests.write(Ticket(ticket), Command::set("k", "v"), at(9)));
        requests.dropped(Ticket(1));
        requests.dropped(Ticket(3));
        assert_eq!([(); 3].map(|()| sent(&mut requests)), [Some((1, 1)), Some((3, 1)), None]);
        requests.decided(1, 1, Decision::First(WriteResult::Command(Outcome::Set { revision: 5 })));
        assert_eq!(sent(&mut requests), Some((2, 2)), "it needs no pause");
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
