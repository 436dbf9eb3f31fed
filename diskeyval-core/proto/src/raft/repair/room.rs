//! Full disks.
//!
//! 1. A leader with a full disk transfers leadership to a voter that has room. Until it has room
//!    again, it starts elections later than the others, and nobody transfers leadership to it by
//!    preference.
//! 2. Followers without room reject writes that are already in the leader's log. Then no later
//!    entry can be committed, not even the first entry of a term, so reads stop as well. If there
//!    is a majority without the leader, the leader steps down and starts elections last, as do the
//!    voters with room that hold those writes. The others continue with a log that ends before
//!    those writes.

use alloc::vec::Vec;

use crate::mutants::mutate;
use crate::raft::Raft;
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::types::NodeId;

/// A leader steps down if no follower has stored anything for this many election timeouts.
const STUCK_TIMEOUTS: u32 = 10;

/// The number of election timeouts by which a node without room delays its elections, if others
/// have room.
const DELAY_WITHOUT_ROOM: u32 = 2;

/// The number of election timeouts by which a node delays its elections if a majority could not
/// store its log.
const DELAY_AFTER_STUCK: u32 = 4;

impl Common {
    /// Returns `true` if a follower accepts client writes of this size. Its log may be longer than
    /// the leader's, because its last snapshot may be older, but at most twice as long.
    pub(in crate::raft) fn has_room(&self, size: usize) -> bool {
        let is_full = self.log.stored_bytes() + size > self.settings.log_bytes.saturating_mul(2);
        !is_full && !self.needs_reserve(size)
    }

    /// Returns `true` if another linked voter can store writes, as far as it has reported.
    fn has_room_elsewhere(&self) -> bool {
        let could_store = |id: &&NodeId| {
            **id != self.id && self.peers.links.contains_key(*id) && !self.peers.full.contains(*id)
        };
        self.configuration().names().any(|id| could_store(&id))
    }

    /// Returns `true` if this node may have stored writes for which no majority has room.
    fn may_hold_rejected_writes(&self) -> bool {
        let may_hold =
            !self.majority_has_room() && !self.is_full() && self.log.last().index > self.commit;
        mutate!(may_hold, RejectedLogIsElected => false);
        may_hold
    }

    /// Returns by how many election timeouts this node delays its elections.
    pub(in crate::raft) fn extra_election_timeouts(&self) -> u32 {
        if self.election.steps_aside || self.may_hold_rejected_writes() {
            DELAY_AFTER_STUCK
        } else if self.is_full() && self.has_room_elsewhere() {
            DELAY_WITHOUT_ROOM
        } else {
            0
        }
    }

    /// Returns `true` if enough voters have room to commit a write. Nodes that have reported
    /// nothing count as having room.
    #[inline(always)]
    fn majority_has_room(&self) -> bool {
        if self.peers.full.is_empty() && !self.is_full() {
            return true;
        }
        let has_room = |id: &NodeId| {
            if *id == self.id { !self.is_full() } else { !self.peers.full.contains(id) }
        };
        self.configuration().is_majority(has_room)
    }
}

impl Leader {
    /// Transfers leadership if the disk of this node is full and a voter has room. Called at every
    /// heartbeat. The pause grows with each failed attempt.
    pub(in crate::raft) fn transfer_if_disk_full(&mut self, common: &mut Common) {
        let is_pause_over = common.now.since(self.stable_since)
            >= common.preference.pause(common.settings.election_timeout);
        if !common.is_full()
            || !is_pause_over
            || self.transfer.is_some()
            || !common.log.has_non_genesis_entry()
        {
            return;
        }
        let linked = |follower: &&Follower| follower.linked;
        let successor = self
            .voters(common.configuration())
            .filter(|(id, _)| !common.peers.full.contains(*id))
            .filter_map(|(id, _)| Some((id, self.follower(id).filter(linked)?)))
            .max_by_key(|(id, follower)| {
                let priority = common.preference.priorities.get(*id).copied();
                (self.has_caught_up(follower), priority, follower.progress.matched)
            })
            .map(|(id, _)| id.clone());
        mutate!(successor, FullLeaderStays => None);
        if let Some(to) = successor {
            common.preference.record_attempt(&to);
            self.begin_transfer(common, to, Vec::new());
        }
    }

    /// Returns `true` if no follower has stored any uncommitted entry for a long time, although
    /// there is a majority without this node.
    pub(in crate::raft) fn is_stuck(&self, common: &Common) -> bool {
        let has_recent_contact = |id: &NodeId| {
            let last_contact = self.follower(id).filter(|follower| follower.linked);
            let last_contact = last_contact.and_then(|follower| follower.progress.last_contact);
            last_contact.is_some_and(|at| common.now.since(at) < common.settings.election_timeout)
        };
        common.log.last().index > common.commit
            && common.now.since(self.last_progress_at) >= common.patience.timeout * STUCK_TIMEOUTS
            && common.configuration().is_majority(|id| *id != common.id && has_recent_contact(id))
    }
}

impl Raft {
    /// Changes the limit `logBytes`.
    pub(crate) fn set_log_limit(&mut self, bytes: usize) {
        self.common.settings.log_bytes = bytes;
    }

    /// Records that the disk of a member is full, or has room again.
    pub(crate) fn set_peer_disk_full(&mut self, peer: &NodeId, is_full: bool) {
        if is_full && self.common.peers.links.contains_key(peer) {
            self.common.peers.full.insert(peer.clone());
        } else {
            self.common.peers.full.remove(peer);
        }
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

    pub(crate) fn majority_has_room(&self) -> bool {
        self.common.majority_has_room()
    }
}
