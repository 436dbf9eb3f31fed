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

use crate::small::SmallMap;
use crate::types::{Configuration, Incarnation, Index, NodeId};

/// The followers that have lost entries in this term, each with its incarnation and the last entry
/// that it had acknowledged.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct LostEntries(SmallMap<NodeId, (Incarnation, Index)>);

impl LostEntries {
    pub(in crate::raft) fn new() -> LostEntries {
        LostEntries(SmallMap::new())
    }

    /// Records that a follower no longer has all entries up to `acknowledged` (step 3).
    pub(in crate::raft) fn record(
        &mut self,
        id: &NodeId,
        incarnation: Incarnation,
        acknowledged: Index,
    ) {
        self.0.insert(id.clone(), (incarnation, acknowledged));
    }

    /// Returns `true` if this incarnation of a member has lost entries.
    pub(in crate::raft) fn contains(&self, id: &NodeId, incarnation: Incarnation) -> bool {
        self.0.get(id).is_some_and(|(lost, _)| *lost == incarnation)
    }

    /// Forgets a member whose process has restarted, and returns what the new process has to show
    /// (step 4).
    pub(in crate::raft) fn on_restart(&mut self, id: &NodeId) -> Option<(Incarnation, Index)> {
        self.0.remove(id)
    }

    /// Forgets removed nodes. If one is added again, the leader relies on none of its earlier
    /// acknowledgements.
    pub(in crate::raft) fn forget_former_members(&mut self, configuration: Configuration<'_>) {
        self.0.retain(|id, _| configuration.has_member(id));
    }
}
