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
use crate::raft::latency::pacing::Pace;
use crate::raft::latency::quickness::Quickness;
use crate::raft::latency::shared_commit::SentStored;
use crate::raft::latency::waiting_followers::CommitView;
use crate::raft::leader::Leader;
use crate::raft::leader::transfer::TransferError;
use crate::raft::liveness::lag::Lag;
use crate::raft::liveness::narrow_links::{Traffic, is_traffic_contact};
use crate::raft::progress::{Progress, Replication};
use crate::raft::snapshot::SnapshotMessage;
use crate::types::{Configuration, EntryId, Incarnation, Index, NodeId};

/// The leader's record of one incarnation of a member, admitted or not.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct Follower {
    /// Whether the link is up. The record outlasts the link.
    pub(in crate::raft) linked: bool,
    pub(in crate::raft) progress: Progress,

    // What the additions keep for each follower. All of it begins anew with each link.
    pub(super) commit_view: CommitView,
    pub(super) sent_stored: SentStored,
    pub(super) pace: Pace,
    pub(super) quickness: Quickness,
    pub(super) lag: Lag,
    pub(super) traffic: Traffic,
}

impl Follower {
    fn new(linked: bool, progress: Progress) -> Follower {
        Follower {
            linked,
            progress,
            commit_view: CommitView::default(),
            sent_stored: SentStored::default(),
            pace: Pace::default(),
            quickness: Quickness::default(),
            lag: Lag::default(),
            traffic: Traffic::default(),
        }
    }
}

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
    pub(in crate::raft) fn link_up(
        &mut self,
        common: &Common,
        peer: &NodeId,
        incarnation: Incarnation,
    ) {
        self.seats.check_again();
        if self.shared_commit.is_ahead_of(common.commit()) && is(Mutant::RelinkForgetsVouched) {
            self.shared_commit.forget_vouched();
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
                self.seats.on_incarnation_gone(peer, previous.last_contact);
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
        self.followers.insert(peer.clone(), Follower::new(true, progress));
        self.restart_stability_if_preferred(common, peer);
    }

    /// Stops replication to a peer, and drops its open requests.
    pub(in crate::raft) fn link_down(&mut self, common: &mut Common, peer: &NodeId) {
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
    fn remove_follower(&mut self, peer: &NodeId) -> Option<Follower> {
        self.forget_quorum();
        self.followers.remove(peer)
    }

    /// Stops replication to a damaged member. It may have lost what it had acknowledged.
    pub(in crate::raft) fn stop_replicating_to(&mut self, common: &Common, peer: &NodeId) {
        let Some(Follower { progress, .. }) = self.remove_follower(peer) else { return };
        if common.configuration().is_admitted_voter(peer, progress.incarnation) {
            self.seats.on_incarnation_gone(peer, progress.last_contact);
        }
    }

    /// Stops counting a follower that no longer has all entries up to `acknowledged`.
    pub(super) fn on_entries_lost(
        &mut self,
        id: &NodeId,
        incarnation: Incarnation,
        acknowledged: Index,
    ) {
        self.remove_follower(id);
        self.lost_entries.record(id, incarnation, acknowledged);
    }

    /// Returns `true` if the linked incarnation of a member has lost entries.
    pub(in crate::raft) fn has_lost_entries(&self, common: &Common, id: &NodeId) -> bool {
        common.peers.links.get(id).is_some_and(|linked| self.lost_entries.contains(id, *linked))
    }

    /// Expects of a new process of a member the entries that the previous process lacked.
    pub(in crate::raft) fn on_peer_restarted(&mut self, id: &NodeId) {
        if let Some((incarnation, acknowledged)) = self.lost_entries.on_restart(id)
            && self.follower(id).is_none()
        {
            // Its link comes up next, and continues from this record.
            let progress = Progress::new(incarnation, acknowledged, self.first_index);
            self.followers.insert(id.clone(), Follower::new(false, progress));
        }
    }

    /// Drops what this leader knows about the nodes that `common` has forgotten.
    pub(in crate::raft) fn forget_former_members(&mut self, common: &Common) {
        self.seats.forget_former_members(|id| common.peers.versions.contains_key(id));
    }

    /// Counts the bytes of forwarded writes as contact with a follower.
    pub(in crate::raft) fn on_traffic(&mut self, common: &Common, from: &NodeId) {
        if let Some(Follower { linked: true, progress, traffic, .. }) = self.followers.get_mut(from)
            && is_traffic_contact(progress.last_contact, common.now, common.settings.heartbeat)
        {
            if traffic.on_forwarded_write() {
                self.headway.record(common.now);
            }
            progress.last_contact = Some(common.now);
        }
    }

    /// Returns the linked followers that need a snapshot, and the last entry of the one that is
    /// being sent (zero: none yet).
    #[inline]
    pub(in crate::raft) fn followers_needing_snapshot(
        &self,
    ) -> impl Iterator<Item = (&NodeId, Incarnation, EntryId)> {
        self.followers.iter().filter(|(_, follower)| follower.linked).filter_map(
            |(id, follower)| match follower.progress.replication {
                Replication::Snapshot { last } => Some((id, follower.progress.incarnation, last)),
                Replication::Probe { .. } | Replication::Stream { .. } => None,
            },
        )
    }

    /// Sets the snapshot that is being sent to a follower. Zero means none: the transfer has to
    /// begin again.
    pub(in crate::raft) fn set_snapshot_in_transfer(&mut self, peer: &NodeId, entry: EntryId) {
        if let Some(Replication::Snapshot { last }) =
            self.followers.get_mut(peer).map(|follower| &mut follower.progress.replication)
        {
            *last = entry;
        }
    }

    /// Records that a follower has `offset` bytes of the snapshot `last`, and passes that on to the
    /// engine.
    pub(super) fn on_snapshot_progress(
        &mut self,
        common: &mut Common,
        from: &NodeId,
        transfer_id: u64,
        last: EntryId,
        offset: u64,
    ) {
        let Some(follower) = self.followers.get_mut(from) else { return };
        if follower.progress.received != Some((last, offset)) {
            follower.progress.received = Some((last, offset));
            self.headway.record(common.now);
        }
        common.outbox.snapshots.push(SnapshotMessage::Received {
            from: from.clone(),
            transfer_id,
            last,
            offset,
        });
    }

    /// Records a follower's report that it is writing a snapshot to its disk.
    pub(in crate::raft) fn on_snapshot_report(&mut self, from: &NodeId) {
        if let Some(follower) = self.followers.get_mut(from) {
            follower.progress.count_receiving_report();
        }
    }

    /// Returns `true` if a follower holds what was committed at the last heartbeat, or keeps up
    /// from afar.
    pub(super) fn has_caught_up(&self, follower: &Follower) -> bool {
        self.catch_up.has_caught_up(follower.progress.matched, &follower.lag)
    }

    /// Returns `true` if the status shows no lag for a follower.
    pub(in crate::raft) fn keeps_up(&self, follower: &Follower) -> bool {
        self.catch_up.keeps_up(follower.progress.matched, &follower.lag)
    }

    #[inline]
    pub(in crate::raft) fn progress(&self, peer: &NodeId) -> Option<&Progress> {
        self.followers.get(peer).map(|follower| &follower.progress)
    }

    #[inline]
    pub(in crate::raft) fn follower(&self, peer: &NodeId) -> Option<&Follower> {
        self.followers.get(peer)
    }

    #[inline]
    pub(in crate::raft) fn followers(&self) -> impl Iterator<Item = (&NodeId, &Follower)> {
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
