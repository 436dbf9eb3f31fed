//! The entry with which a leader begins its term.
//!
//! Usually that is Raft's no-op. In a new cluster it is the *genesis*, which names the cluster and
//! its first members. No other kind of entry may follow a genesis until that is committed:
//!
//! ```text
//! term 1: genesis    the leader fails before the commit
//! term 2: genesis    the next leader repeats it, and commits both
//! term 2: ...        `change.rs` appends the first ordinary entry; writes may follow
//! term 3: no-op
//! ```

use crate::mutants::{Mutant, is};
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::types::{ClusterId, Genesis, Membership, Payload};

impl Leader {
    /// Appends the first entry of this term: a no-op, or the genesis while the log has no other
    /// kind of entry.
    pub(super) fn append_first_entry(&mut self, common: &mut Common) {
        if common.log.has_non_genesis_entry() && is(Mutant::NoOpeningEntry) {
            return;
        }
        let payload = if common.log.has_non_genesis_entry() {
            Payload::Noop
        } else {
            // The genesis of an earlier leader may be uncommitted. Only an entry of this term can
            // commit it, so it is repeated.
            let genesis = common.log.genesis().cloned();
            Payload::Genesis(genesis.unwrap_or_else(|| new_genesis(common)))
        };
        self.append(common, payload);
        debug_assert_eq!(common.log.last().index, self.first_index, "a term begins with one entry");
        debug_assert_eq!(
            common.log.last().term,
            common.term(),
            "a leader's log ends in its own term"
        );
    }

    /// Returns `true` if ordinary entries may be appended: the log has an entry that is not a
    /// genesis, and this leader is still a voter.
    #[inline]
    pub(in crate::raft) fn may_append(&self, common: &Common) -> bool {
        // The first entry after the genesis comes from `bootstrap_or_change_members`. Until then,
        // nothing else is appended.
        common.log.has_non_genesis_entry() && common.is_voter()
    }
}

/// Creates the genesis of a new cluster.
fn new_genesis(common: &mut Common) -> Genesis {
    let cluster = ClusterId(common.prng.next_u128());
    Genesis { cluster, storage: common.storage(), members: Membership::of(common.first_voters()) }
}
