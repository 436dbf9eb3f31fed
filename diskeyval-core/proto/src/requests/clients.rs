//! What only clients need, and the nodes that serve them.

use super::{PendingRequests, Purpose};
use crate::types::{Asker, Content, Error, Instant, Operations, Refusal};

impl PendingRequests {
    /// Returns the limit of the log, as this node has it.
    pub(crate) fn log_limit(&self) -> usize {
        self.limits.log_bytes
    }

    /// Carries out the batch of a client, for which this node is one of several.
    pub(crate) fn batch_of_client(
        &mut self,
        asker: Asker,
        operations: Operations,
        deadline: Instant,
    ) {
        self.add_write(Purpose::Asked(asker), Content::Batch(operations), deadline);
    }

    /// A session was refused for good. No write takes effect without one.
    pub(crate) fn session_refused(&mut self, refusal: &Refusal) {
        for seq in self.sequence_numbers() {
            if self.pending(seq).is_some_and(|write| !write.in_doubt) {
                self.end_write(seq, Err(Error::Refused(refusal.clone())));
            }
        }
        self.pause();
    }

    /// The client uses another cluster from now on. Its leases are lost, and no write that names
    /// one of them may get there: the number can belong to something else.
    pub(crate) fn leave_cluster(&mut self) {
        self.leave_ended_leases(&Refusal::LeaseEnded.into());
        self.leases.lose_all();
        for seq in self.sequence_numbers() {
            let names_lease = self.pending(seq).is_some_and(|write| match &write.content {
                Content::Batch(operations) => {
                    operations.iter().any(|op| op.named_lease().is_some())
                }
                Content::Command(_) => false,
            });
            if names_lease {
                self.end_write(seq, Err(Refusal::LeaseEnded.into()));
            }
        }
    }

    /// Returns `true` if a write has not ended yet.
    pub(crate) fn has_writes(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Returns the size of the first pending write, or 0.
    pub(crate) fn oldest_write_bytes(&self) -> usize {
        self.writes.front().and_then(Option::as_ref).map_or(0, |write| write.content.payload())
    }

    /// Returns the deadline of a write.
    pub(crate) fn deadline_of(&mut self, seq: u64) -> Option<Instant> {
        self.pending(seq).map(|write| write.deadline)
    }

    /// Nobody knows what has become of this attempt. The write is sent again after a pause.
    pub(crate) fn doubted(&mut self, seq: u64, attempt: u32) {
        if self.is_current(seq, attempt)
            && let Some(write) = self.pending(seq)
        {
            write.in_doubt = true;
            self.reject_with(seq, None);
        }
    }
}
