//! The leader's records of its followers, as links open and close.
//!
//! A *link* is the connection to a peer, and an *incarnation* is the id of the peer's stored data.
//! A record outlasts its link, but not its incarnation. If n2 has acknowledged entry 50, and
//! connects again:
//!
//! - with the same incarnation, replication continues after entry 50;
//! - with a new one, its data is gone, and its record starts at zero.

use alloc::vec::Vec;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::progress::Progress;
use crate::raft::transfer::TransferError;
use crate::types::{Configuration, Incarnation, Index, NodeId};

impl Leader {
    /// Starts replication to each linked member that has no record yet.
    pub(super) fn track_linked_members(&mut self, common: &Common) {
        let links: Vec<_> =
            common.peers.links.iter().map(|(id, incarnation)| (id.clone(), *incarnation)).collect();
        for (peer, incarnation) in links {
            if !self.followers.contains_key(&peer) {
                self.link_up(common, &peer, incarnation);
            }
        }
    }

    /// Starts replication to a peer.
    ///
    /// The first probe is at this term's first entry, since the peer probably holds everything
    /// before it. If the cluster may have observers (non-members that follow the log), the peer may
    /// hold more, and the first probe is at the last entry.
    ///
    /// Does nothing for a node that is no member, has lost entries, or runs a release that cannot
    /// read this log.
    pub(super) fn link_up(&mut self, common: &Common, peer: &NodeId, incarnation: Incarnation) {
        self.seats_checked_for = None;
        if self.vouched > common.commit && is(Mutant::RelinkForgetsVouched) {
            self.vouched = Index(0);
        }
        let configuration = common.configuration();
        let previous = self.remove_follower(peer);
        let has_lost_entries = self.lost_entries.contains(peer, incarnation);
        if !configuration.has_member(peer) || has_lost_entries || !common.peer_understands_log(peer)
        {
            return;
        }
        let mut matched = Index(0);
        // A new link alone does not show that the peer still follows this leader, so it is no
        // contact.
        let mut last_contact = None;
        if let Some(Follower { progress: previous, .. }) = previous {
            let is_same_incarnation = previous.incarnation == incarnation;
            if !is_same_incarnation {
                self.old_incarnation_contact
                    .insert(peer.clone(), previous.last_contact.unwrap_or(self.elected_at));
            }
            mutate!(is_same_incarnation, MatchOutlivesLife => true);
            if is_same_incarnation {
                matched = previous.matched;
                last_contact = previous.last_contact;
            }
        }
        let mut progress = Progress::new(incarnation, matched, self.first_index);
        progress.last_contact = last_contact;
        // An observer gets committed entries from any member, so it may already hold most of this
        // term.
        let may_have_observed = common.settings.may_have_observers;
        mutate!(may_have_observed, ObserverGetsLogAgain => false);
        if may_have_observed {
            progress.probe_from(common.log.last().index);
        }
        self.followers.insert(peer.clone(), Follower { linked: true, progress });
        self.restart_stability_if_preferred(common, peer);
    }

    /// Stops replication to a peer, and drops its open requests.
    pub(super) fn link_down(&mut self, common: &mut Common, peer: &NodeId) {
        if let Some(follower) = self.followers.get_mut(peer) {
            follower.linked = false;
        }
        if !common.configuration().has_member(peer) {
            self.remove_follower(peer);
        }
        self.rounds.forget(peer);
        if let Some(change) = &mut self.change {
            change.requesters.retain(|requester| !requester.is_peer(peer));
        }
        if let Some(transfer) = &mut self.transfer {
            transfer.requesters.retain(|requester| !requester.is_peer(peer));
        }
        // Without a link, the peer cannot receive `TimeoutNow`.
        if self.transfer.as_ref().is_some_and(|transfer| transfer.to == *peer) {
            self.fail_transfer(common, TransferError::Unlinked);
        }
    }

    /// Removes a follower. The cached quorum may have relied on it, and is dropped.
    pub(super) fn remove_follower(&mut self, peer: &NodeId) -> Option<Follower> {
        self.known_quorum = None;
        self.followers.remove(peer)
    }

    /// Returns `true` if the old incarnation of a member has been silent for an election timeout.
    /// Until then, it may still be running, and the new incarnation is not admitted.
    pub(super) fn is_old_incarnation_silent(&self, common: &Common, id: &NodeId) -> bool {
        let last_contact = self.old_incarnation_contact.get(id).copied().unwrap_or(self.elected_at);
        common.now.since(last_contact) >= common.settings.election_timeout
    }

    #[inline]
    pub(super) fn progress(&self, peer: &NodeId) -> Option<&Progress> {
        self.followers.get(peer).map(|follower| &follower.progress)
    }

    #[inline]
    pub(super) fn follower(&self, peer: &NodeId) -> Option<&Follower> {
        self.followers.get(peer)
    }

    #[inline]
    pub(super) fn followers(&self) -> impl Iterator<Item = (&NodeId, &Follower)> {
        self.followers.iter()
    }

    /// Returns id, incarnation and a value of each follower, linked or not, as `quorum::reached`
    /// takes them.
    #[inline]
    pub(super) fn map_followers<'l, T>(
        &'l self,
        value_of: impl Fn(&Progress) -> T + Clone + 'l,
    ) -> impl Iterator<Item = (&'l NodeId, Incarnation, T)> + Clone {
        self.followers.iter().map(move |(id, follower)| {
            let progress = &follower.progress;
            (id, progress.incarnation, value_of(progress))
        })
    }

    /// Returns the followers that are admitted as voters in a configuration.
    #[inline]
    pub(super) fn voters<'l>(
        &'l self,
        configuration: Configuration<'l>,
    ) -> impl Iterator<Item = (&'l NodeId, &'l Progress)> {
        self.followers
            .iter()
            .map(|(id, follower)| (id, &follower.progress))
            .filter(move |(id, progress)| configuration.is_admitted_voter(id, progress.incarnation))
    }
}
