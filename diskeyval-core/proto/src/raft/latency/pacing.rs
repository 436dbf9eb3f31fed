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
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::progress::{Progress, Replication};
use crate::raft::{Raft, Role};
use crate::types::{Index, Instant};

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
    pub(in crate::raft) due_at: Option<Instant>,
}

impl Pacing {
    /// Returns `true` if the entries up to `last` have to wait before they are sent to a follower.
    pub(in crate::raft) fn hold_if_spare(
        &self,
        progress: &mut Progress,
        last: Index,
        now: Instant,
    ) -> bool {
        let streams = matches!(progress.replication, Replication::Stream { next, .. } if last.0 < next.0 + MAX_HELD_ENTRIES);
        if !(progress.is_spare && streams && now < self.until) {
            return false;
        }
        let is_held = now < *progress.held_until.get_or_insert(self.until);
        mutate!(is_held, SpareFollowerStarves => true);
        is_held
    }
}

impl Progress {
    /// Returns `true` if entries wait for the end of a pause.
    pub(in crate::raft) fn is_held(&self, now: Instant) -> bool {
        self.held_until > Some(now)
    }
}

impl Leader {
    /// Records that the commit index has advanced, and marks the followers that this commit did not
    /// need as spare.
    pub(in crate::raft) fn update_pacing(&mut self, common: &Common) {
        let Pacing { commits, until, .. } = &mut self.pacing;
        *commits = if common.now < *until { commits.saturating_add(1) } else { 1 };
        *until = common.now + PAUSE;
        let mut halves = common.configuration().voter_sets();
        // If the own disk is the slowest one, or voters change, every follower counts.
        let is_paced =
            *commits >= BUSY_COMMITS && self.own_matched >= common.commit && common.is_voter();
        let first_half = halves.next();
        let voters = if is_paced && halves.next().is_none() { first_half } else { None };
        let mut needed = voters.map_or(0, |voters| voters.quorum() - 1);
        for (id, follower) in &mut self.followers {
            let progress = &mut follower.progress;
            let is_quick = needed > 0 && progress.matched >= common.commit;
            let is_needed =
                is_quick && voters.is_some_and(|voters| voters.counts(id, progress.incarnation));
            needed -= usize::from(is_needed);
            progress.is_spare = voters.is_some() && !is_needed;
        }
    }
}

impl Raft {
    /// Returns the last entry that is not held for any follower. If later ones were compacted, that
    /// would need a snapshot.
    pub(crate) fn sent_to_spares(&self) -> Index {
        let last = self.common.log.last().index;
        let Role::Leader(leader) = &self.role else { return last };
        let held = leader.followers.values().filter_map(|Follower { progress, .. }| match progress
            .replication
        {
            Replication::Stream { next, .. } if progress.is_held(self.common.now) => {
                Some(Index(next.0 - 1))
            }
            _ => None,
        });
        held.fold(last, Index::min)
    }
}
