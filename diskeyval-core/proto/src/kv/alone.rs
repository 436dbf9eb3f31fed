//! Creates the state of a new single-node cluster from that of a cluster that has lost its quorum for good.
//!
//! Its first revision is far above any that the former cluster can have used, so no revision is used twice.

use super::Snapshot;
use crate::mutants::{Mutant, is};
use crate::types::{ClusterId, EntryId, Genesis, Incarnation, Index, Membership, NodeId, Seat};

/// No cluster commits this many entries while one of its nodes is disconnected, or after the readable part of
/// that node's log.
pub(crate) const LEAP: u64 = 1 << 40;

impl Snapshot {
    /// Returns the same keys and sessions as the state of a cluster with this node as its only member.
    /// Returns `None` if there is no higher revision.
    pub(crate) fn alone(
        self,
        node: &NodeId,
        incarnation: Incarnation,
        cluster: ClusterId,
    ) -> Option<Snapshot> {
        let leap = if is(Mutant::RecoveredKeepsRevisions) { 1 } else { LEAP };
        let cluster = if is(Mutant::RecoveredKeepsCluster) { self.genesis.cluster } else { cluster };
        let last = EntryId { index: Index(self.last.index.0.checked_add(leap)?), ..self.last };
        let address = self.machine.members().and_then(|members| members.member(node)?.address.clone());
        let seat = Seat { id: node.clone(), bound: Some(incarnation), address };
        let members = Membership::of(alloc::vec![seat]);
        let genesis = Genesis { cluster, storage: self.genesis.storage, members: members.clone() };
        let machine = self.machine.recovered(last.index, cluster, members);
        Some(Snapshot { last, genesis, configuration: last, machine })
    }
}
