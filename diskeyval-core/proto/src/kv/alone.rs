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
use core::time::Duration;

use super::{Machine, Snapshot};
use crate::mutants::mutate;
use crate::types::{
    ClusterId, EntryId, Genesis, Incarnation, Index, Membership, NodeId, Seat, StorageKind, Term,
    first_revision, millis,
};

/// For how long a restored or recovered cluster grants no lock, by default.
pub const LOCK_WAIT: Duration = Duration::from_secs(60);

/// How a new cluster begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Beginning {
    pub(crate) cluster: ClusterId,
    /// The time since 1970, if it is known.
    pub(crate) date: Option<Duration>,
    /// The length of the pause of locks.
    pub(crate) lock_wait: Duration,
}

impl Snapshot {
    /// Returns the empty state with which a cluster begins after `init`. Returns `None` if there is
    /// no revision for the date.
    pub(crate) fn empty(
        cluster: ClusterId,
        storage: StorageKind,
        voters: Vec<Seat>,
        date: Option<Duration>,
    ) -> Option<Snapshot> {
        let index = Some(Index(first_revision(0, date)?)).filter(|it| *it <= Index::MAX_VALID)?;
        mutate!(index, InitIgnoresTheDate => Index(1 << 40));
        let last = EntryId { index, term: Term(1) };
        let genesis = Genesis { cluster, storage, members: Membership::of(voters) };
        let machine = Machine::default().recovered(index, cluster, genesis.members.clone());
        Some(Snapshot { last, genesis, configuration: last, machine })
    }

    /// Returns the same keys and sessions as the state of a cluster with this node as its only
    /// member. Returns `None` if there is no higher revision.
    pub(crate) fn alone(
        self,
        node: &NodeId,
        incarnation: Incarnation,
        Beginning { cluster, date, lock_wait }: Beginning,
    ) -> Option<Snapshot> {
        let first = first_revision(self.last.index.0, date)?;
        mutate!(first, RecoveredKeepsRevisions => self.last.index.0 + 1);
        mutate!(cluster, RecoveredKeepsCluster => self.genesis.cluster);
        mutate!(lock_wait, NoLockPause => Duration::ZERO);
        let last = EntryId { index: Index(first), ..self.last };
        let address =
            self.machine.members().and_then(|members| members.member(node)?.address.clone());
        let seat = Seat { id: node.clone(), bound: Some(incarnation), address };
        let members = Membership::of(alloc::vec![seat]);
        let genesis = Genesis { cluster, storage: self.genesis.storage, members: members.clone() };
        let mut machine = self.machine.recovered(last.index, cluster, members);
        machine.renew_locks(machine.expiries().time());
        machine.pause_locks(millis(lock_wait));
        Some(Snapshot { last, genesis, configuration: last, machine })
    }
}
