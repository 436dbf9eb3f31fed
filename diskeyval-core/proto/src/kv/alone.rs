//! Creates the first state of a cluster that begins with a snapshot: after `init`, from a backup,
//! or from a node whose cluster has lost its quorum for good.
//!
//! Its first revision is above any that a previous cluster can have used (`types/revisions.rs`).
//!
//! The previous cluster has made promises to the holders of locks, and they may not learn of its
//! end in time:
//!
//! 1. A lock that the state has gets its whole time to live anew, since its holder may have renewed
//!    it until the last moment.
//! 2. Locks that were taken later are unknown. So no lock is granted during a *pause*, which covers
//!    those with a time to live up to its length. The pause is a lease, and so it outlasts restarts
//!    and failovers.

use alloc::vec::Vec;

use super::{Machine, Snapshot};
use crate::mutants::mutate;
use crate::types::{
    Beginning, EntryId, Genesis, Incarnation, Index, Membership, NodeId, Seat, StorageKind,
};

impl Snapshot {
    /// Returns the empty state with which a cluster begins after `init`. Returns `None` if there is
    /// no revision for the date.
    pub(crate) fn empty(
        storage: StorageKind,
        voters: Vec<Seat>,
        beginning: Beginning,
    ) -> Option<Snapshot> {
        let (cluster, last) = (beginning.cluster, beginning.first_entry()?);
        let genesis = Genesis { cluster, storage, members: Membership::of(voters) };
        let machine = Machine::default().recovered(last.index, cluster, genesis.members.clone());
        Some(Snapshot { last, genesis, configuration: last, machine })
    }

    /// Returns the same keys and sessions as the state of a cluster with this node as its only
    /// member. Returns `None` if there is no higher revision.
    pub(crate) fn alone(
        self,
        node: &NodeId,
        incarnation: Incarnation,
        beginning: Beginning,
    ) -> Option<Snapshot> {
        let first = beginning.revision_above(self.last.index.0)?;
        let (cluster, pause) = (beginning.cluster, beginning.pause_millis());
        mutate!(first, RecoveredKeepsRevisions => self.last.index.0 + 1);
        mutate!(cluster, RecoveredKeepsCluster => self.genesis.cluster);
        mutate!(pause, NoLockPause => 0);
        let last = EntryId { index: Index(first), ..self.last };
        let address =
            self.machine.members().and_then(|members| members.member(node)?.address.clone());
        let seat = Seat { id: node.clone(), bound: Some(incarnation), address };
        let members = Membership::of(alloc::vec![seat]);
        let genesis = Genesis { cluster, storage: self.genesis.storage, members: members.clone() };
        let mut machine = self.machine.recovered(last.index, cluster, members);
        machine.renew_locks(machine.expiries().time());
        machine.pause_locks(pause);
        Some(Snapshot { last, genesis, configuration: last, machine })
    }
}
