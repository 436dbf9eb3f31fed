//! When committed entries are applied. Messages leave at the end of a turn, so whatever a turn
//! applies delays them.
//!
//! 1. A turn that has new entries to send or to acknowledge leaves committed entries to the next
//!    turn, which follows at once. The other nodes work meanwhile.
//! 2. A leader applies a long run of writes in parts, so that the program can react to the first
//!    answers, and its next writes can travel while the rest is applied.
//! 3. A turn ends once it has touched a number of bytes. That bounds its time and its events, also
//!    in the replay after a restart and when masses of keys expire. Followers acknowledge before
//!    they apply, so the entries of one turn add to the allowance of the next. Otherwise reading
//!    would outrun applying.
//! 4. A turn ends at the entry after which this voter's snapshot is due. Otherwise a burst would
//!    bring the snapshots of all voters together.
//!
//! This only delays applying, as a slow processor may. No rule of safety depends on it. It needs a
//! driver that keeps every deadline. A program that drives an engine by hand may stop when no
//! message is left, so adapters have to ask for it.

use crate::config::Settings;
use crate::kv::Machine;
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::types::{Index, Instant};

/// A leader applies half of its unapplied log in a turn, but at least this number of entries.
/// Smaller parts cost more in messages than they save in waiting.
const MIN_PART_ENTRIES: u64 = 32;

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Applying {
    /// The adapter allows committed entries to wait for the next turn.
    may_wait: bool,
    /// The bytes that a turn without new entries may touch.
    min_allowance: u64,
    /// The bytes that a turn may touch, however many new entries there are.
    max_allowance: u64,
    /// The value of [`Machine::touched`] at which this turn stops applying.
    touched_limit: u64,
    /// The total bytes of applied entries at which a snapshot is due, and this turn stops applying.
    snapshot_at: u64,
    /// The total weight of all appended entries when the turn began.
    weight: u64,
    /// The last entry of the log, and the last applied one, when the turn began.
    pub(in crate::engine) began_with: (Index, Index),
    /// The previous turn has left entries for this one.
    is_continued: bool,
    /// This turn leaves entries for the next, which is due at once.
    is_due: bool,
}

impl Applying {
    pub(in crate::engine) fn new(settings: &Settings) -> Applying {
        let may_wait = settings.applies_later;
        let min_allowance = settings.allowance() as u64;
        // Enough for all plain writes that can arrive at once, with the values that they replace.
        let max_allowance = min_allowance.max(2 * settings.limits.append_window as u64);
        Applying {
            may_wait,
            min_allowance,
            max_allowance,
            touched_limit: min_allowance,
            snapshot_at: u64::MAX,
            // The log that a node has read from its directory is not new.
            weight: u64::MAX,
            began_with: Default::default(),
            is_continued: false,
            is_due: false,
        }
    }

    /// Sets the limits of a new turn. `snapshot_at` is the total of applied bytes at which the next
    /// snapshot is due.
    pub(in crate::engine) fn begin_turn(
        &mut self,
        raft: &Raft,
        kv: &Machine,
        snapshot_at: Option<u64>,
    ) {
        let is_ahead = |at: &u64| self.may_wait && *at > raft.log().total_taken_bytes();
        self.snapshot_at = snapshot_at.filter(is_ahead).unwrap_or(u64::MAX);
        self.began_with = (raft.log().last().index, kv.applied());
        let weight = raft.log().total_weight();
        let new_weight = weight.saturating_sub(self.weight);
        self.weight = weight;
        let allowance = self.min_allowance.saturating_add(2 * new_weight).min(self.max_allowance);
        self.touched_limit = kv.touched().saturating_add(allowance);
        self.is_continued = core::mem::take(&mut self.is_due);
    }

    /// Returns up to which entry this turn applies. If that leaves committed entries, the next turn
    /// is due at once.
    #[inline]
    pub(in crate::engine) fn limit(&mut self, raft: &Raft, applied: Index) -> Index {
        let commit = raft.commit();
        let (last, applied_before) = self.began_with;
        let has_new_entries = raft.log().last().index > last;
        // If entries of this turn are committed already, no other node waits for them.
        let limit = if !self.may_wait || commit <= applied || commit > last {
            commit
        } else if has_new_entries && !self.is_continued {
            applied
        } else if raft.is_leader() {
            let unapplied = last.0.saturating_sub(applied_before.0);
            commit.min(Index(applied_before.0 + MIN_PART_ENTRIES.max(unapplied / 2)))
        } else {
            commit
        };
        self.is_due = limit < commit;
        limit
    }

    /// Returns `true` if this turn may apply another entry. If not, the next turn is due at once.
    #[inline]
    pub(in crate::engine) fn has_budget(&mut self, raft: &Raft, kv: &Machine) -> bool {
        let is_spent = (kv.touched() >= self.touched_limit
            || raft.log().total_taken_bytes() >= self.snapshot_at)
            && kv.applied() < raft.commit();
        mutate!(is_spent, TurnUnbounded => false);
        self.is_due |= is_spent;
        !is_spent
    }

    /// Returns when the next turn is due.
    pub(in crate::engine) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.is_due.then_some(now)
    }
}
