//! What a leader has sent to its followers, for the checks of the simulator.

use crate::raft::leader::Follower;
use crate::raft::leader::commit_notices::recipient;
use crate::raft::progress::Replication;
use crate::raft::{Raft, Role};
use crate::types::{Index, NodeId};

impl Raft {
    /// Returns `(follower, sent, owed)` for each linked follower. `sent` is the commit
    /// index that was sent to it, and `owed` is the one that it has to get by the end of the delay.
    pub(crate) fn sent_commits(&self) -> impl Iterator<Item = (&NodeId, Index, Index)> {
        let leader = if let Role::Leader(leader) = &self.role { Some(leader) } else { None };
        let followers = leader.into_iter().flat_map(|leader| leader.followers());
        followers.filter(|(_, follower)| follower.linked).map(|(peer, follower)| {
            let Follower { progress, commit_view: view, pace, .. } = follower;
            let common = &self.common;
            let owed = match recipient(common, peer, progress).prev_for_empty_append(view) {
                Some(prev) if view.awaits_more_than(view.sent()) => prev.index,
                _ if pace.is_held(common.now) => view.sent(),
                _ => progress.matched.min(common.commit()),
            };
            (peer, view.sent(), owed)
        })
    }

    /// Returns the followers that could take more entries, each with the last entry that was sent
    /// to it.
    pub(crate) fn followers_with_open_window(&self) -> impl Iterator<Item = (&NodeId, Index)> {
        self.sent_commits().filter_map(|(peer, ..)| match self.progress(peer)?.replication {
            Replication::Stream { next, bytes, .. }
                if bytes < self.common.settings.append_window =>
            {
                Some((peer, Index(next.0 - 1)))
            }
            _ => None,
        })
    }
}
