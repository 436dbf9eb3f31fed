//! The round that a heartbeat carries, and its confirmation.
//!
//! A *round* is a number that only grows. A follower *confirms* a heartbeat by sending its round
//! back. If the leader begins round 8 and n2 confirms it, the leader knows two things:
//!
//! - n2 still followed this leader after round 8 began. Reads (`read_index.rs`) and leases
//!   (`lease.rs`) need that.
//! - n2 has received everything that was sent on its link before round 8. Retries
//!   (`overdue_appends.rs`) need that.

use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::progress::Progress;

/// The round of a heartbeat while nothing waits for a confirmation.
const NO_ROUND: u64 = 0;

impl Leader {
    /// Returns the round for a periodic heartbeat, and begins a new one if needed.
    pub(super) fn heartbeat_round(&self, common: &mut Common) -> u64 {
        if let Some(read_round) = self.rounds.current() {
            // Reads go first. An overdue append may have to wait for a later round.
            return read_round;
        }
        if self.lease.is_enabled() {
            // Each confirmed round renews the lease.
            return common.next_round();
        }
        self.round_after_overdue_appends(common).unwrap_or(NO_ROUND)
    }
}

impl Progress {
    /// Records that the follower has confirmed a round. Ignores a round that was never sent on this
    /// link.
    #[inline]
    pub(super) fn on_round_confirmed(&mut self, round: u64) {
        if round <= self.sent_round {
            self.confirmed_round = self.confirmed_round.max(round);
        }
        debug_assert!(
            self.confirmed_round <= self.sent_round,
            "only rounds that were sent are confirmed"
        );
    }
}
