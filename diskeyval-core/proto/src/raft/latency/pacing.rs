//! Pacing: while writes follow each other closely, only a majority gets each of them at once.
//!
//! A commit waits for the quickest followers alone. The others are *spare*: they get the entries of
//! a short pause in one append, which saves a message, a wake-up and an fsync for each write.
//!
//! 1. Pacing only delays appends, as a network may. No rule of safety depends on it.
//! 2. No entry is held for longer than the pause. So a follower that fails delays one commit by
//!    that much, and the one that acknowledges in its place is no longer spare.
//! 3. Nothing is held for a follower that waits for it (`waiting_followers.rs`).

use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::progress::{Progress, Replication};
use crate::types::{Configuration, Index, Instant, NodeId, earlier};

/// The longest time for which entries are held.
const PAUSE: Duration = Duration::from_millis(2);

/// The largest number of held entries. A follower that gets more at once is busy long enough to
/// delay other threads.
const MAX_HELD_ENTRIES: u64 = 192;

/// The number of commits, each within the pause after the one before, with which pacing begins.
const BUSY_COMMITS: u8 = 8;

/// How closely commits have followed each other.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Pacing {
    /// The number of commits in a row that each came within the pause after the one before.
    commits: u8,
    /// The end of the pause after the last commit.
    until: Instant,
    /// When the first held entries have to be sent.
    due_at: Option<Instant>,
}

/// The pacing of one follower, on one link.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Pace {
    /// The last commit did not need this follower.
    is_spare: bool,
    /// Until when entries are held back. After that time, nothing is held before all entries were
    /// sent.
    held_until: Option<Instant>,
}

impl Pacing {
    /// Returns when the first held entries have to be sent.
    pub(in crate::raft) fn due_at(&self) -> Option<Instant> {
        self.due_at
    }

    /// Records that the commit index has advanced, and marks the followers that this commit did not
    /// need as spare. `leader_counts` says that the leader is a voter, and holds `commit` durably.
    #[inline]
    pub(in crate::raft) fn on_commit<'f>(
        &mut self,
        commit: Index,
        now: Instant,
        leader_counts: impl FnOnce() -> bool,
        configuration: Configuration<'_>,
        followers: impl Iterator<Item = (&'f NodeId, &'f Progress, &'f mut Pace)>,
    ) {
        self.commits = if now < self.until { self.commits.saturating_add(1) } else { 1 };
        self.until = now + PAUSE;
        let mut halves = configuration.voter_sets();
        // If the own disk is the slowest one, or voters change, every follower counts.
        let is_paced = self.commits >= BUSY_COMMITS && leader_counts();
        let first_half = halves.next();
        let voters = if is_paced && halves.next().is_none() { first_half } else { None };
        // The leader is one of the majority, and the first voters that hold the entry are the rest.
        let mut needed = voters.map_or(0, |voters| voters.quorum() - 1);
        for (id, progress, pace) in followers {
            let is_quick = needed > 0 && progress.matched >= commit;
            let is_needed =
                is_quick && voters.is_some_and(|voters| voters.counts(id, progress.incarnation));
            needed -= usize::from(is_needed);
            pace.is_spare = voters.is_some() && !is_needed;
        }
    }

    /// Clears the timer. Each follower that is still held in this turn sets it again.
    #[inline(always)]
    pub(in crate::raft) fn begin_turn(&mut self) {
        self.due_at = None;
    }

    /// Returns `true` if the entries up to `last` have to wait before they are sent to a follower.
    /// They never do if they are urgent.
    #[inline(always)]
    pub(in crate::raft) fn holds(
        &mut self,
        pace: &mut Pace,
        progress: &Progress,
        last: Index,
        now: Instant,
        is_urgent: impl FnOnce() -> bool,
    ) -> bool {
        let streams = matches!(
            progress.replication,
            Replication::Stream { next, .. } if last.0 < next.0 + MAX_HELD_ENTRIES
        );
        if !(pace.is_spare && streams && now < self.until) {
            return false;
        }
        // The first held entry sets the time, so further commits cannot prolong its wait (rule 2).
        let is_held = now < *pace.held_until.get_or_insert(self.until);
        mutate!(is_held, SpareFollowerStarves => true);
        if !is_held || is_urgent() {
            return false;
        }
        self.due_at = earlier(self.due_at, pace.held_until.filter(|at| *at > now));
        true
    }
}

impl Pace {
    /// Returns `true` if entries wait for the end of a pause.
    #[inline(always)]
    pub(in crate::raft) fn is_held(&self, now: Instant) -> bool {
        self.held_until > Some(now)
    }

    /// Returns the last entry that was sent to the follower, if later ones are held.
    #[inline]
    pub(in crate::raft) fn last_sent_if_held(
        &self,
        progress: &Progress,
        now: Instant,
    ) -> Option<Index> {
        match progress.replication {
            Replication::Stream { next, .. } if self.is_held(now) => Some(Index(next.0 - 1)),
            _ => None,
        }
    }

    /// Records that the whole log was sent, so that later entries may be held again.
    #[inline(always)]
    pub(in crate::raft) fn on_all_sent(&mut self) {
        self.held_until = None;
    }
}
