//! Which followers are *waiting* for the commit index. They get entries and the commit index sooner
//! than others (`pacing.rs`, `commit_message.rs`).
//!
//! A follower is waiting in four cases:
//!
//! 1. The follower has forwarded a write, and has not yet been told that the write is committed.
//! 2. A read of the follower is answered in this turn, or its read index was not committed when it
//!    was answered.
//! 3. The log has an entry that changes members or sessions, or begins a term, and the follower has
//!    not yet been told that this entry is committed.
//! 4. The application on the follower watches for changes.

use crate::raft::peers::LinkedPeers;
use crate::raft::requester::Requester;
use crate::types::{Index, NodeId, Payload};

/// What all followers of a leader wait for.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct WaitingFollowers {
    /// The last entry of case 3.
    awaited_by_all: Index,
}

impl WaitingFollowers {
    /// Records that the leader appends an entry at `index`.
    #[inline]
    pub(in crate::raft) fn on_append(&mut self, payload: &Payload, index: Index) {
        // Writes and ticks are frequent, and concern only the node that has sent them.
        if !matches!(payload, Payload::Write(_) | Payload::Tick(_)) {
            self.awaited_by_all = index;
        }
    }

    /// Returns `true` if a follower is waiting for the commit index. `reads` are those that are
    /// answered in this turn.
    #[inline(always)]
    pub(in crate::raft) fn contains(
        &self,
        peer: &NodeId,
        view: &CommitView,
        peers: &LinkedPeers,
        reads: &[(Requester, Option<Index>)],
    ) -> bool {
        let awaits_entry = view.awaited.max(self.awaited_by_all) > view.sent; // Cases 1 and 3.
        let watches = || peers.watching.contains(peer); // Case 4.
        let has_read = || reads.iter().any(|(requester, _)| requester.is_peer(peer)); // Case 2.
        awaits_entry || watches() || has_read()
    }
}

/// What one follower was told of the commit index on its link, and what it waits for.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct CommitView {
    /// The highest commit index that was sent, or that the follower has reached by itself.
    sent: Index,
    /// The follower waits until this entry is committed.
    awaited: Index,
}

impl CommitView {
    /// Returns the commit index that the follower has, or is about to get.
    #[inline(always)]
    pub(in crate::raft) fn sent(&self) -> Index {
        self.sent
    }

    /// Returns `true` if the follower waits for an entry after `index`.
    #[inline(always)]
    pub(in crate::raft) fn awaits_more_than(&self, index: Index) -> bool {
        self.awaited > index
    }

    /// Lets the follower wait until it has been told of `commit`. That can take longer than the
    /// turn of case 2.
    #[inline(always)]
    pub(in crate::raft) fn wait_for(&mut self, commit: Index) {
        self.awaited = self.awaited.max(commit);
    }

    /// Records that a message carries `commit`, or that the follower has reached it by itself.
    #[inline(always)]
    pub(in crate::raft) fn on_sent(&mut self, commit: Index) {
        self.sent = self.sent.max(commit);
    }

    /// Records that the follower, whose log matches up to `matched`, has rejected an append.
    pub(in crate::raft) fn on_append_rejected(&mut self, matched: Index) {
        // The follower has ignored the commit index of that append.
        self.sent = matched.min(self.sent);
    }
}
