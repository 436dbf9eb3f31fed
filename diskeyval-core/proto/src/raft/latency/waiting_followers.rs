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

use crate::raft::common::Common;
use crate::raft::progress::Progress;
use crate::raft::{Raft, Role};
use crate::types::{Index, NodeId};

/// Returns `true` if a follower is waiting for the commit index. `awaited_by_all` is the last entry
/// of case 3.
#[inline(always)]
pub(in crate::raft) fn is_waiting_for_commit(
    common: &Common,
    peer: &NodeId,
    progress: &Progress,
    awaited_by_all: Index,
) -> bool {
    let awaits_entry = progress.awaited.max(awaited_by_all) > progress.sent_commit; // Cases 1 and 3.
    let watches = || common.peers.watching.contains(peer); // Case 4.
    let has_read = || common.answers.reads.iter().any(|(requester, _)| requester.is_peer(peer)); // Case 2.
    awaits_entry || watches() || has_read()
}

impl Progress {
    /// Lets this follower wait until it has been told of `commit`. That can take longer than the
    /// turn of case 2.
    #[inline(always)]
    pub(in crate::raft) fn keep_waiting_for(&mut self, commit: Index) {
        self.awaited = self.awaited.max(commit);
    }
}

impl Raft {
    /// Records that a peer waits until the last entry of the log is committed (case 1).
    pub(crate) fn mark_last_entry_awaited_by(&mut self, peer: &NodeId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.followers.get_mut(peer)
        {
            follower.progress.awaited = self.common.log.last().index;
        }
    }

    /// Records whether the application on a linked peer watches for changes.
    pub(crate) fn set_peer_watching(&mut self, peer: &NodeId, is_watching: bool) {
        if is_watching && self.common.peers.links.contains_key(peer) {
            self.common.peers.watching.insert(peer.clone());
        } else {
            self.common.peers.watching.remove(peer);
        }
    }
}
