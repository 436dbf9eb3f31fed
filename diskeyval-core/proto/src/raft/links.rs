//! The links to other members: they come up and go down, and peers report on them.

use alloc::vec::Vec;

use crate::raft::liveness::narrow_links::{is_traffic_contact, receiving_report};
use crate::raft::{Raft, Role};
use crate::types::{Address, Incarnation, NodeId};

impl Raft {
    /// Stores the leader priority of a peer whose link is about to come up.
    pub(crate) fn set_peer_priority(&mut self, peer: &NodeId, priority: u8) {
        self.common.preference.priorities.insert(peer.clone(), priority);
    }

    /// Stores the address that a peer reports. Its link is about to come up.
    pub(crate) fn set_peer_address(&mut self, peer: &NodeId, address: Option<Address>) {
        match address {
            Some(address) => self.common.known.announced.insert(peer.clone(), address),
            None => self.common.known.announced.remove(peer),
        };
    }

    /// Drops what this node knows about former members. Call this when a membership is applied.
    pub(crate) fn forget_former_members(&mut self) {
        self.common.forget_former_members();
        if let Role::Leader(leader) = &mut self.role {
            leader.forget_former_members(&self.common);
        }
    }

    /// Handles a new link to a member.
    pub(crate) fn link_up(&mut self, peer: &NodeId, incarnation: Incarnation) {
        self.common.set_peer_incarnation(peer, incarnation);
        self.common.note_link_while_fresh(peer);
        self.common.peers.without_lease_reads.remove(peer);
        // The first report of a snapshot transfer comes seconds after the link to its receiver.
        if self.configuration().has_learners()
            && !self.configuration().is_admitted_voter(peer, incarnation)
        {
            self.expect_snapshot_transfer();
        }
        match &mut self.role {
            Role::Follower => {}
            Role::Candidate(candidate) => candidate.ask(&mut self.common, peer),
            Role::Leader(leader) => leader.link_up(&self.common, peer, incarnation),
        }
    }

    /// Handles the end of the link to a member, and drops its open requests.
    pub(crate) fn link_down(&mut self, peer: &NodeId) {
        self.common.peers.on_link_down(peer);
        self.common.count_fresh_wait();
        if self.common.log.genesis().is_none() && !self.common.may_campaign() {
            // The member that starts a cluster closes its links. Until then no leader was due.
            self.common.election.found_no_leader = false;
            self.common.reset_election_timer();
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.link_down(&mut self.common, peer);
        }
        self.common.answers.reads.retain(|(requester, _)| !requester.is_peer(peer));
        self.common.answers.failed_transfers.retain(|(requester, _)| !requester.is_peer(peer));
        self.common.answers.changes.retain(|(requester, _)| !requester.is_peer(peer));
    }

    /// Handles a new link to a member with damaged files.
    pub(crate) fn link_up_damaged(&mut self, peer: &NodeId) {
        self.common.peers.links.remove(peer);
        self.common.peers.damaged.insert(peer.clone());
        if let Role::Leader(leader) = &mut self.role {
            leader.stop_replicating_to(&self.common, peer);
        }
    }

    /// Lets a new process of a member show that it has the entries that the previous process lacked
    /// (`repair/lost_entries.rs`).
    pub(crate) fn on_peer_restarted(&mut self, id: &NodeId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_peer_restarted(id);
        }
    }

    /// Records whether the application on a linked peer watches for changes.
    pub(crate) fn set_peer_watching(&mut self, peer: &NodeId, is_watching: bool) {
        if is_watching && self.common.peers.links.contains_key(peer) {
            self.common.peers.watching.insert(peer.clone());
        } else {
            self.common.peers.watching.remove(peer);
        }
    }

    /// Records whether a peer uses lease reads, for as long as its link lasts.
    pub(crate) fn set_peer_lease_reads(&mut self, peer: &NodeId, uses_lease_reads: bool) {
        if !uses_lease_reads && self.common.peers.links.contains_key(peer) {
            self.common.peers.without_lease_reads.insert(peer.clone());
        }
    }

    /// Records that the disk of a member is full, or has room again.
    pub(crate) fn set_peer_disk_full(&mut self, peer: &NodeId, is_full: bool) {
        if is_full && self.common.peers.links.contains_key(peer) {
            self.common.peers.full.insert(peer.clone());
        } else {
            self.common.peers.full.remove(peer);
        }
    }

    /// Counts bytes from a peer as contact, since they may delay its heartbeats or answers
    /// (`liveness/narrow_links.rs`).
    pub(crate) fn record_traffic(&mut self, from: &NodeId) {
        let common = &mut self.common;
        match &mut self.role {
            Role::Follower
                if common.leader.as_ref() == Some(from)
                    && is_traffic_contact(
                        common.election.leader_contact,
                        common.now,
                        common.settings.heartbeat,
                    ) =>
            {
                self.failover_turns = None;
                common.record_leader_contact(from);
                common.reset_election_timer();
                common.send_durable_message(from, receiving_report(common.term()));
            }
            Role::Leader(leader) => leader.on_traffic(common, from),
            Role::Follower | Role::Candidate(_) => {}
        }
    }

    /// Returns the linked members with damaged files.
    pub(crate) fn damaged(&self) -> Vec<NodeId> {
        self.common.peers.damaged.iter().cloned().collect()
    }

    /// Returns the nodes with full disks, including this one, as far as it knows.
    pub(crate) fn full_disks(&self) -> Vec<NodeId> {
        let own = self.common.is_full().then_some(&self.common.id);
        self.common.peers.full.iter().chain(own).cloned().collect()
    }

    /// Returns `true` if the disk of a node is full, as far as this one knows.
    pub(crate) fn is_disk_full(&self, id: &NodeId) -> bool {
        if *id == self.common.id {
            self.common.is_full()
        } else {
            self.common.peers.full.contains(id)
        }
    }

    /// Returns `true` if enough voters have room to commit a write.
    pub(crate) fn majority_has_room(&self) -> bool {
        self.common.shortage().is_none_or(|shortage| shortage.majority_has_room())
    }
}
