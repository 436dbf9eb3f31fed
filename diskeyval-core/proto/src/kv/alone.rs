//! Creates the state of a new single-node cluster from that of a cluster that has lost its quorum
//! for good.
//!
//! Its first revision is far above any that the previous cluster can have used, so no revision is
//! used twice.

use super::Snapshot;
use crate::mutants::mutate;
use crate::types::{
    ClusterId, EntryId, Genesis, Incarnation, Index, Membership, NodeId, Seat, Succession,
};

impl Snapshot {
    /// Returns the same keys and sessions as the state of a cluster with this node as its only
    /// member. Returns `None` if there is no higher revision.
    pub(crate) fn alone(
        self,
        node: &NodeId,
        incarnation: Incarnation,
        cluster: ClusterId,
        succession: Succession,
    ) -> Option<Snapshot> {
        let first = succession.first_revision(self.last.index.0)?;
        mutate!(first, RecoveredKeepsRevisions => self.last.index.0 + 1);
        mutate!(cluster, RecoveredKeepsCluster => self.genesis.cluster);
        let last = EntryId { index: Index(first), ..self.last };
        let address =
            self.machine.members().and_then(|members| members.member(node)?.address.clone());
        let seat = Seat { id: node.clone(), bound: Some(incarnation), address };
        let members = Membership::of(alloc::vec![seat]);
        let genesis = Genesis { cluster, storage: self.genesis.storage, members: members.clone() };
        let machine = self.machine.recovered(last.index, cluster, members);
        Some(Snapshot { last, genesis, configuration: last, machine })
    }
}
