//! The choice of a quota by a node that has none configured.
//!
//! The node derives three candidates from its memory (`Limits::default_quotas`):
//!
//! 1. a quarter of the memory, which is the default;
//! 2. the memory that is left after log, buffers and overhead, but at least 3/8 of the memory;
//! 3. 7/8 of the memory.
//!
//! At its start, the node takes the first candidate that holds its stored data, or else the last.
//! So a node that has more data than the default allows, for example after an upgrade from a
//! release without quotas, still takes writes.
//!
//! A store that has filled its quota may exceed it by the *reserve*, an eighth, and by its locks
//! (`admission.rs`). A restart must not raise the quota for that. With a first candidate of 800
//! MiB, and so a reserve of 100 MiB:
//!
//! | Keys and values, without locks | Directory created by | Choice |
//! |---|---|---|
//! | 850 MiB | a release with quotas | 800 MiB: the store was full, and has used its reserve |
//! | 850 MiB | a release without quotas | a later candidate: the upgrade must not stop writes |
//! | 950 MiB | any release | a later candidate |
//!
//! When the memory changes, the node keeps its candidate, whatever its data has become. More memory
//! does not raise a later candidate further, since those leave too little room for a snapshot.

use super::admission::with_reserve;
use super::{OwnQuota, Quota};
use crate::config::Limits;
use crate::io::Event;
use crate::kv::Machine;
use crate::raft::Raft;
use crate::transport::Transport;
use crate::types::{Incarnation, Level};

/// The quota that a node has chosen at its start.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Choice {
    /// Its position among the candidates.
    candidate: usize,
    bytes: usize,
}

impl Quota {
    /// Returns `true` until this member has chosen its quota.
    pub(in crate::engine) fn is_undecided(&self) -> bool {
        matches!(self.unlowered, OwnQuota::Undecided(_))
    }

    /// Chooses the quota of this member once it has applied what it had stored, and reports the
    /// quota to the other members. Returns an event if the quota is above the default.
    #[cold]
    pub(in crate::engine) fn choose(
        &mut self,
        incarnation: Incarnation,
        raft: &Raft,
        kv: &Machine,
        transport: &mut Transport,
    ) -> Option<Event> {
        let OwnQuota::Undecided(candidates @ [default, ..]) = self.unlowered else { return None };
        // The stored data is complete once the entries that were read at the start are applied.
        let is_replaying = kv.applied() < raft.last_restored().min(raft.log().last().index);
        if is_replaying {
            return None;
        }
        let used = kv.bytes();
        let stored = StoredData::of(kv, incarnation);
        let candidate =
            candidates.iter().position(|quota| stored.fits(*quota)).unwrap_or(candidates.len() - 1);
        let quota = candidates[candidate];
        self.choice = Some(Choice { candidate, bytes: quota });
        self.unlowered = OwnQuota::Fixed(quota);
        self.smallest_valid_for = None;
        transport.send_to_all(|| self.report());
        (quota > default).then_some(Event::QuotaRaised { used, default, quota })
    }

    /// Takes the limits that follow from another amount of memory, and reports them to the other
    /// members. A lowering for lack of memory ends, and the next measurement decides anew.
    pub(in crate::engine) fn set_limits(&mut self, limits: &Limits, transport: &mut Transport) {
        self.log_bytes = limits.log_bytes;
        match (limits.default_quotas(), self.choice) {
            (Some(candidates), None) if self.is_undecided() => {
                self.unlowered = OwnQuota::Undecided(candidates)
            }
            (Some(candidates @ [default, ..]), Some(Choice { candidate, bytes })) => {
                self.unlowered = OwnQuota::Fixed(candidates[candidate].min(bytes.max(default)));
            }
            _ => {}
        }
        self.lowered = None;
        self.smallest_valid_for = None;
        self.report_anew(transport);
    }
}

/// The data that a node has found at its start. The sizes leave out locks.
struct StoredData {
    /// The bytes of keys and values.
    pair_bytes: usize,
    /// The bytes of keys, values and times to live.
    total_bytes: usize,
    /// Whether a release without quotas created this node's directory.
    predates_quotas: bool,
}

impl StoredData {
    fn of(kv: &Machine, incarnation: Incarnation) -> StoredData {
        StoredData {
            pair_bytes: kv.pair_bytes().saturating_sub(kv.lock_bytes()),
            total_bytes: kv.bytes().saturating_sub(kv.lock_bytes()),
            // The incarnation, the id of the directory, records the feature level of its release.
            // Quotas came with level 3.
            predates_quotas: !incarnation.was_created_by_release_with(Level::Three),
        }
    }

    /// Returns `true` if a candidate is large enough for this data.
    fn fits(&self, quota: usize) -> bool {
        let room_for_pairs = if self.predates_quotas { quota } else { with_reserve(quota) };
        self.pair_bytes <= room_for_pairs && self.total_bytes <= with_reserve(quota)
    }
}
