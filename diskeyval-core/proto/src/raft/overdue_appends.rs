//! Retries of *overdue* appends: those that have no answer after an election timeout.
//!
//! Such an append is in one of two states:
//!
//! - It is still on its way over a slow link. A retry would only add to the queue.
//! - The follower has ignored it, since its disk was full or it did not accept this leader yet. It needs a retry.
//!
//! Heartbeats tell the two apart. They carry a growing number, the *round*, which the follower sends back, and a link
//! delivers in order:
//!
//! ```text
//! leader -> n2   heartbeat, round 7
//! leader -> n2   append                 no answer for an election timeout
//! leader -> n2   heartbeat, round 8     `round_after_overdue_appends`
//! leader <- n2   confirms round 8       so the append has arrived, too
//! leader -> n2   the append again       `retry_overdue_appends`, at the next heartbeat
//! ```
//!
//! A follower with a slow disk looks the same. The retry is then harmless.

use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::types::Instant;

impl Leader {
    /// Returns a round that began after all overdue appends were sent, or `None` if no append is overdue.
    pub(super) fn round_after_overdue_appends(&self, common: &mut Common) -> Option<u64> {
        let cutoff = overdue_cutoff(common);
        let linked = self.followers.values().filter(|follower| follower.linked);
        let round_before =
            linked.filter_map(|follower| follower.progress.round_before_overdue_append(cutoff)).max()?;
        let has_later_round_begun = common.last_round > round_before;
        Some(if has_later_round_begun { common.last_round } else { common.next_round() })
    }

    /// Marks each overdue append that is known to have arrived, so that the end of the turn sends it again.
    pub(super) fn retry_overdue_appends(&mut self, common: &Common) {
        let cutoff = overdue_cutoff(common);
        for follower in self.followers.values_mut() {
            follower.progress.retry_overdue(cutoff);
        }
    }
}

/// Returns the time by which an unanswered append must have been sent to be overdue now.
fn overdue_cutoff(common: &Common) -> Instant {
    common.now - common.settings.election_timeout
}
