//! Where in the log the feed of committed entries begins.
//!
//! The commit index is not stored. So after a restart, the log has a *tail* above the commit index,
//! which is usually committed but may not be. Fetching all of it again would be safe, but slow.
//! Instead the observer fetches only its last entry again.
//!
//! Say the commit index is 80, and the log ends at 100. The observer asks for the feed after 99,
//! and one of three things happens:
//!
//! 1. The member sends entry 100 with the same term. Then the whole log matches (Log Matching), and
//!    the commit index becomes 100.
//! 2. The member sends entry 100 with another term. Storing it fails with `LogMismatch`.
//! 3. The member lacks entry 100. It sends no entry before `LedBy`, the message that follows all
//!    entries that it has applied.
//!
//! In cases 2 and 3, the observer connects again, and asks for the feed after 80.

use super::{NodeParts, Subscription};
use crate::engine::observer::backlog::Backlog;
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::types::{CloseReason, Index, NodeId};

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct FeedStart {
    /// The entry after which the feed was last requested.
    after: Index,
    /// Set for good after case 2 or 3.
    distrusts_tail: bool,
}

impl FeedStart {
    pub(super) fn after(&self) -> Index {
        self.after
    }

    /// Chooses where the feed of a new connection begins.
    pub(super) fn choose(&mut self, raft: &Raft) {
        let last = raft.log().last().index;
        if last == Index(0) || !raft.is_bootstrapped() || self.distrusts_tail {
            self.after = raft.commit();
            return;
        }
        let after = raft.commit().max(Index(last.0 - 1));
        mutate!(after, RestartedObserverForgetsLog => raft.commit());
        self.after = after;
    }
}

impl Subscription {
    /// Detects case 3 when a `LedBy` arrives that names `leader`. An error closes the connection.
    pub(super) fn check_tail_at_led_by(
        &mut self,
        leader: Option<&NodeId>,
        node: &NodeParts<'_>,
    ) -> Result<(), CloseReason> {
        // A member without a leader may just lag, and a snapshot replaces the tail anyway.
        if leader.is_none() || node.is_installing {
            return Ok(());
        }
        if self.backlog.has_unconfirmed_tail(node.raft) {
            return Err(self.restart_feed_at_commit());
        }
        Ok(())
    }

    /// Makes every later feed begin at the commit index (cases 2 and 3). Returns the reason for
    /// closing this connection.
    pub(super) fn restart_feed_at_commit(&mut self) -> CloseReason {
        self.feed_start.distrusts_tail = true;
        self.backlog = Backlog::default();
        CloseReason::Replaced
    }
}
