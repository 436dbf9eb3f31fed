//! Followers that have lost entries after acknowledging them.
//!
//! Raft assumes that this never happens. It does if a node starts on an old copy of its directory:
//!
//! 1. n2 acknowledges entry 50.
//! 2. n2 rejects an append because it lacks entry 50. The rejection cannot be an old one: n2 sends
//!    its replies in order, and links keep that order.
//! 3. The leader closes the link. It no longer counts n2 for a majority, and sends it no entries on
//!    a new link.
//! 4. The process that has rejected the append may have been a clone, while the real n2 still has
//!    its data. So when another process of n2 connects, the leader expects entry 50 of it. If it
//!    lacks that too, step 2 repeats.

use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::progress::Progress;
use crate::raft::{Raft, Role};
use crate::small::SmallMap;
use crate::types::{Configuration, Incarnation, Index, NodeId};

/// The followers that have lost entries in this term, each with the progress that it had
/// acknowledged.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct LostEntries(SmallMap<NodeId, Progress>);

impl LostEntries {
    pub(in crate::raft) fn new() -> LostEntries {
        LostEntries(SmallMap::new())
    }

    /// Returns `true` if this incarnation of a member has lost entries.
    pub(in crate::raft) fn contains(&self, id: &NodeId, incarnation: Incarnation) -> bool {
        self.0.get(id).is_some_and(|lost| lost.incarnation == incarnation)
    }

    /// Forgets removed nodes. If one is added again, the leader relies on none of its earlier
    /// acknowledgements.
    pub(in crate::raft) fn forget_former_members(&mut self, configuration: Configuration<'_>) {
        self.0.retain(|id, _| configuration.has_member(id));
    }
}

impl Leader {
    /// Stops counting a follower that no longer has all entries up to `acknowledged` (step 3).
    pub(in crate::raft) fn on_entries_lost(
        &mut self,
        id: &NodeId,
        incarnation: Incarnation,
        acknowledged: Index,
    ) {
        self.remove_follower(id);
        self.lost_entries
            .0
            .insert(id.clone(), Progress::new(incarnation, acknowledged, self.first_index));
    }

    /// Returns `true` if the linked incarnation of a member has lost entries.
    pub(in crate::raft) fn has_lost_entries(&self, common: &Common, id: &NodeId) -> bool {
        common.peers.links.get(id).is_some_and(|linked| self.lost_entries.contains(id, *linked))
    }
}

impl Raft {
    /// Lets a new process of a member show that it has the entries that the previous process lacked
    /// (step 4).
    pub(crate) fn on_peer_restarted(&mut self, id: &NodeId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(progress) = leader.lost_entries.0.remove(id)
            && leader.follower(id).is_none()
        {
            leader.followers.insert(id.clone(), Follower { linked: false, progress });
        }
    }
}
