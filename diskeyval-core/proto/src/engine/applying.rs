//! When committed entries are applied. Messages leave at the end of a turn, so whatever a turn applies delays them.
//!
//! 1. A turn that has new entries to send or to acknowledge leaves committed entries to the next turn, which follows at once. The
//!    other nodes work meanwhile.
//! 2. A leader applies a long run of writes in parts, so that the program can react to the first answers, and its next writes can
//!    travel while the rest is applied.
//!
//! This only delays applying, as a slow processor may. No rule of safety depends on it.

use crate::raft::Raft;
use crate::types::{Index, Instant};

/// A leader applies half of its unapplied log in a turn, but at least so many entries. Smaller parts cost more in messages than they
/// save in waiting.
const SMALLEST_PART: u64 = 32;

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Applying {
    /// The last entry of the log, and the last applied one, when the turn began.
    began_with: (Index, Index),
    /// The turn before has left entries for this one.
    is_continued: bool,
    /// This turn leaves entries for the next, which is due at once.
    is_due: bool,
}

impl Applying {
    pub(super) fn begin_turn(&mut self, raft: &Raft, applied: Index) {
        *self = Applying {
            began_with: (raft.log().last().index, applied),
            is_continued: self.is_due,
            is_due: false,
        };
    }

    /// Returns up to which entry this turn applies.
    #[inline]
    pub(super) fn limit(&mut self, raft: &Raft, applied: Index) -> Index {
        let (commit, (last, first)) = (raft.commit(), self.began_with);
        let has_news = raft.log().last().index > last;
        // If entries of this turn are committed already, no other node waits for them.
        let limit = if commit <= applied || commit > last {
            commit
        } else if has_news && !self.is_continued {
            applied
        } else if raft.is_leader() {
            commit.min(Index(first.0 + SMALLEST_PART.max(last.0.saturating_sub(first.0) / 2)))
        } else {
            commit
        };
        self.is_due = limit < commit;
        limit
    }

    /// Returns when the next turn is due.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.is_due.then_some(now)
    }
}
