//! Ends requests that get no answer: their time is over, or the node stops.

use alloc::string::ToString;
use alloc::vec::Vec;

use super::PendingRequests;
use crate::mutants::mutate;
use crate::types::{Doubt, Error, Fault, Instant, Refusal};

impl PendingRequests {
    /// Returns `true` if a request may have expired.
    pub(crate) fn has_expired(&self) -> bool {
        self.earliest.is_some_and(|earliest| self.now >= earliest)
    }

    /// Ends all expired requests. `refusal` gives the reason.
    pub(crate) fn expire(&mut self, refusal: &Refusal) {
        let now = self.now;
        self.extend_waiting_releases();
        self.abandon_late_entries(refusal);
        if let Some(overloaded) = self.queue_refusal() {
            for seq in self.sequence_numbers() {
                if self
                    .pending(seq)
                    .is_some_and(|write| write.deadline <= now && !write.sent && !write.in_doubt)
                {
                    self.end_write(seq, Err(overloaded.clone().into()));
                }
            }
        }
        self.end_where(
            |deadline| deadline <= now,
            |in_doubt| {
                if in_doubt { Error::Unknown(too_late(refusal)) } else { refusal.clone().into() }
            },
        );
        let writes = self.writes.iter().flatten().map(|write| write.deadline);
        self.earliest = writes.chain(self.reads.earliest()).min();
    }

    /// Ends all requests because the node was stopped or has halted.
    pub(crate) fn close(&mut self, fault: Option<&Fault>) {
        let refused =
            Error::Refused(fault.map_or(Refusal::Stopped, |fault| Refusal::Halted(fault.clone())));
        self.leave_ended_leases(&refused);
        self.end_where(
            |_| true,
            |in_doubt| match (in_doubt, fault) {
                (true, None) => Error::Unknown(Doubt::Stopped),
                (true, Some(fault)) => Error::Unknown(Doubt::Halted(fault.clone())),
                (false, _) => refused.clone(),
            },
        );
        self.earliest = None;
    }

    fn end_where(&mut self, ends: impl Fn(Instant) -> bool, error: impl Fn(bool) -> Error) {
        let writes: Vec<(u64, bool)> = (self.floor..)
            .zip(&self.writes)
            .filter_map(|(seq, write)| write.as_ref().map(|write| (seq, write)))
            .filter(|(_, write)| ends(write.deadline))
            .map(|(seq, write)| (seq, write.sent || write.in_doubt))
            .collect();
        for (seq, in_doubt) in writes {
            mutate!(in_doubt, TimeoutIsRefused => false);
            self.metrics.proposal_timeouts += 1;
            self.end_write(seq, Err(error(in_doubt)));
        }
        for (ticket, what) in self.reads.end_where(ends) {
            self.metrics.read_barriers_failed += 1;
            self.answer(ticket, what.failed(error(false)));
        }
    }
}

/// Returns why a write that was sent has no result in time.
pub(super) fn too_late(refusal: &Refusal) -> Doubt {
    match refusal {
        Refusal::NoQuorum { why } | Refusal::NotAdmitted { why } => {
            Doubt::Deadline { why: why.clone() }
        }
        other => Doubt::Deadline { why: other.to_string() },
    }
}
