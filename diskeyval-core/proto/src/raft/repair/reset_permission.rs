//! Members with damaged files. They do not take part until a leader permits them to reset their
//! storage.
//!
//! 1. A damaged member is no follower: it gets no entries, and its earlier acknowledgements do not
//!    count.
//! 2. The leader permits a reset only while a majority without that member is linked and holds all
//!    entries that any node may have committed, and no membership change is in progress. Otherwise
//!    the damaged files may contain the only copy.
//! 3. After the reset, the member is admitted like any new incarnation; see `seats.rs`.

use alloc::vec::Vec;

use crate::mutants::mutate;
use crate::raft::message::{LeaderMessage, Received};
use crate::raft::progress::Progress;
use crate::small::SmallSet;
use crate::types::{Configuration, Index, NodeId};

/// Returns `true` for a reset permission.
pub(crate) fn is_reset_permission(message: &Received) -> bool {
    matches!(message, Received::LeaderMessage(LeaderMessage::Offer { .. }, _))
}

/// What a leader knows about the copies of the committed entries.
pub(in crate::raft) struct Copies<'f> {
    /// The id of the leader.
    pub(in crate::raft) own_id: &'f NodeId,
    /// The last entry that is durable in the leader's own log.
    pub(in crate::raft) own_matched: Index,
    /// Returns the progress of a linked follower.
    pub(in crate::raft) linked: &'f dyn Fn(&NodeId) -> Option<&'f Progress>,
    pub(in crate::raft) configuration: Configuration<'f>,
    pub(in crate::raft) commit: Index,
    /// The last entry that any node may have committed.
    pub(in crate::raft) possibly_committed: Index,
    /// An entry of the leader's term is committed.
    pub(in crate::raft) is_established: bool,
}

impl Copies<'_> {
    /// Returns those of the damaged members that may reset (rule 2).
    pub(in crate::raft) fn dispensable(&self, damaged: &SmallSet<NodeId>) -> Vec<NodeId> {
        let Configuration::Seats(entry, members) = self.configuration else { return Vec::new() };
        let is_changing = entry.index > self.commit;
        // A new leader does not know yet how much its predecessors have committed.
        if is_changing || !self.is_established {
            return Vec::new();
        }
        let can_do_without = |peer: &&NodeId| {
            if members.member(peer).is_none() {
                return false;
            }
            let is_dispensable = self.holds_everything_without(peer);
            mutate!(is_dispensable, OffersWithoutMajority => true);
            is_dispensable
        };
        damaged.iter().filter(can_do_without).cloned().collect()
    }

    /// Returns `true` if a majority of admitted, linked voters holds all that any node may have
    /// committed, without this member.
    fn holds_everything_without(&self, member: &NodeId) -> bool {
        // The damaged member may have committed vouched entries by itself, and answered a write.
        let committed = self.possibly_committed;
        mutate!(committed, ResetIgnoresVouched => self.commit);
        let holds_committed = |id: &NodeId| match (self.linked)(id) {
            _ if id == member => false,
            _ if id == self.own_id => self.own_matched >= committed,
            Some(progress) => {
                progress.matched >= committed
                    && self.configuration.is_admitted_voter(id, progress.incarnation)
            }
            None => false,
        };
        self.configuration.is_majority(holds_committed)
    }
}
