//! The choice of a quota by a node that has none configured.
//!
//! The node derives three candidates from its memory (`Limits::default_quotas`):
//!
//! 1. a quarter of the memory, which is the default;
//! 2. the memory that is left after log, buffers and overhead, but at least 3/8 of the memory;
//! 3. 7/8 of the memory.
//!
//! At its start, the node takes the first candidate that holds its stored data, or else the last. So a node that has more data than the
//! default allows, for example after an upgrade from a release without quotas, still takes writes.

use super::admission::reserve;
use super::{OwnQuota, Quota};
use crate::io::Event;
use crate::kv::Machine;
use crate::raft::Raft;
use crate::transport::Transport;
use crate::types::{Incarnation, Level};

impl Quota {
    /// Returns `true` until this member has chosen its quota.
    pub(in crate::engine) fn is_undecided(&self) -> bool {
        matches!(self.unlowered, OwnQuota::Undecided(_))
    }

    /// Chooses the quota of this member once it has applied what it had stored, and reports the quota to the other members.
    /// Returns an event if the quota is above the default.
    #[cold]
    pub(in crate::engine) fn choose(
        &mut self,
        incarnation: Incarnation,
        raft: &Raft,
        kv: &Machine,
        transport: &mut Transport,
    ) -> Option<Event> {
        let OwnQuota::Undecided(candidates @ [default, .., highest]) = self.unlowered else { return None };
        // The stored data is complete once the entries that were read at the start are applied.
        let is_replaying = kv.applied() < raft.last_restored().min(raft.log().last().index);
        if is_replaying {
            return None;
        }
        let used = kv.bytes();
        let quota = candidates
            .into_iter()
            .find(|quota| holds_stored_data(*quota, kv, incarnation))
            .unwrap_or(highest);
        self.unlowered = OwnQuota::Fixed(quota);
        self.smallest_valid_for = None;
        transport.send_to_all(|| self.report());
        (quota > default).then_some(Event::QuotaRaised { used, default, quota })
    }
}

/// Returns `true` if the stored data fits a candidate.
///
/// Data that was written under a quota may exceed it by the reserve and by locks (`admission.rs`). That must not raise the quota at each
/// restart.
fn holds_stored_data(quota: usize, kv: &Machine, incarnation: Incarnation) -> bool {
    let without_locks = |bytes: usize| bytes.saturating_sub(kv.lock_bytes());
    // Keys and values from a release without quotas get no reserve.
    if predates_quotas(incarnation) && without_locks(kv.pair_bytes()) > quota {
        return false;
    }
    // Unlike `pair_bytes`, this includes the times to live.
    without_locks(kv.bytes()) <= quota.saturating_add(reserve(quota))
}

/// Returns `true` if a release without quotas created this node's directory. The incarnation, the id of the directory, records the feature
/// level of that release, and quotas came with level 3.
fn predates_quotas(incarnation: Incarnation) -> bool {
    !incarnation.was_created_by_release_with(Level::Three)
}
