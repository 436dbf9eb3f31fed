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
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::message::{LeaderMessage, Received};
use crate::raft::{Outgoing, Raft, Role};
use crate::types::{Configuration, NodeId};

/// Returns `true` for a reset permission.
pub(crate) fn is_reset_permission(message: &Received) -> bool {
    matches!(message, Received::LeaderMessage(LeaderMessage::Offer { .. }, _))
}

impl Raft {
    /// Handles a new link to a member with damaged files.
    pub(crate) fn link_up_damaged(&mut self, peer: &NodeId) {
        self.common.peers.links.remove(peer);
        self.common.peers.damaged.insert(peer.clone());
        if let Role::Leader(leader) = &mut self.role {
            leader.stop_replicating_to(&self.common, peer);
        }
    }

    /// Returns the linked members with damaged files.
    pub(crate) fn damaged(&self) -> Vec<NodeId> {
        self.common.peers.damaged.iter().cloned().collect()
    }
}

impl Leader {
    /// Stops replication to a damaged member. It may have lost what it had acknowledged.
    fn stop_replicating_to(&mut self, common: &Common, peer: &NodeId) {
        let Some(previous) = self.remove_follower(peer) else { return };
        if common.configuration().is_admitted_voter(peer, previous.progress.incarnation) {
            let last_contact = previous.progress.last_contact.unwrap_or(self.elected_at);
            self.old_incarnation_contact.insert(peer.clone(), last_contact);
        }
    }

    /// Sends reset permissions to the damaged members that the cluster does not depend on.
    pub(in crate::raft) fn permit_damaged_members_to_reset(&self, common: &mut Common) {
        let Configuration::Seats(entry, members) = common.configuration() else { return };
        let is_changing = entry.index > common.commit;
        if common.peers.damaged.is_empty() || is_changing || !self.is_established(common) {
            return;
        }
        let can_do_without = |peer: &&NodeId| {
            if members.member(peer).is_none() {
                return false;
            }
            let is_dispensable = self.holds_everything_without(common, peer);
            mutate!(is_dispensable, OffersWithoutMajority => true);
            is_dispensable
        };
        let to: Vec<NodeId> = common.peers.damaged.iter().filter(can_do_without).cloned().collect();
        for peer in to {
            let permission = LeaderMessage::Offer { term: common.term };
            common.send(peer, Outgoing::LeaderMessage(permission, 0));
        }
    }

    /// Returns `true` if a majority of admitted, linked voters holds all that any node may have
    /// committed, without this member.
    fn holds_everything_without(&self, common: &Common, member: &NodeId) -> bool {
        let committed = self.possibly_committed(common);
        mutate!(committed, ResetIgnoresVouched => common.commit);
        let holds_committed = |id: &NodeId| match self.follower(id) {
            _ if id == member => false,
            _ if *id == common.id => self.own_matched >= committed,
            Some(Follower { linked: true, progress }) => {
                progress.matched >= committed
                    && common.configuration().is_admitted_voter(id, progress.incarnation)
            }
            Some(_) | None => false,
        };
        common.configuration().is_majority(holds_committed)
    }
}
