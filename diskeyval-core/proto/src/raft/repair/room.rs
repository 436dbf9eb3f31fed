//! Full disks.
//!
//! 1. A leader with a full disk transfers leadership to a voter that has room
//!    (`leader/transfer.rs`). Until it has room again, it starts elections later than the others,
//!    and nobody transfers leadership to it by preference.
//! 2. Followers without room reject writes that are already in the leader's log. Then no later
//!    entry can be committed, not even the first entry of a term, so reads stop as well. If there
//!    is a majority without the leader, the leader steps down and starts elections last, as do the
//!    voters with room that hold those writes. The others continue with a log that ends before
//!    those writes.

use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::peers::LinkedPeers;
use crate::types::{Configuration, Instant, NodeId};

/// A leader steps down if no follower has stored anything for this many election timeouts.
const STUCK_TIMEOUTS: u32 = 10;

/// The number of election timeouts by which a node without room delays its elections, if others
/// have room.
const DELAY_WITHOUT_ROOM: u32 = 2;

/// The number of election timeouts by which a node delays its elections if a majority could not
/// store its log.
const DELAY_AFTER_STUCK: u32 = 4;

/// Returns by how many election timeouts a node delays its elections. `steps_aside` says that it
/// has given up its leadership for another node.
#[inline(always)]
pub(in crate::raft) fn extra_election_timeouts(
    steps_aside: bool,
    shortage: Option<Shortage<'_>>,
) -> u32 {
    match shortage {
        _ if steps_aside => DELAY_AFTER_STUCK,
        None => 0,
        Some(shortage) if shortage.may_hold_rejected_writes() => DELAY_AFTER_STUCK,
        Some(shortage) if shortage.is_full && shortage.has_room_elsewhere() => DELAY_WITHOUT_ROOM,
        Some(_) => 0,
    }
}

/// What a node knows while its own disk is full, or that of a linked member.
pub(in crate::raft) struct Shortage<'f> {
    pub(in crate::raft) own_id: &'f NodeId,
    /// The disk of this node is full.
    pub(in crate::raft) is_full: bool,
    /// The log of this node has entries that are not known to be committed.
    pub(in crate::raft) has_uncommitted: bool,
    pub(in crate::raft) configuration: Configuration<'f>,
    pub(in crate::raft) peers: &'f LinkedPeers,
}

impl Shortage<'_> {
    /// Returns `true` if enough voters have room to commit a write. Nodes that have reported
    /// nothing count as having room.
    pub(in crate::raft) fn majority_has_room(&self) -> bool {
        let has_room = |id: &NodeId| {
            if id == self.own_id { !self.is_full } else { !self.peers.full.contains(id) }
        };
        self.configuration.is_majority(has_room)
    }

    /// Returns `true` if another linked voter can store writes, as far as it has reported.
    fn has_room_elsewhere(&self) -> bool {
        self.configuration.names().any(|id| {
            id != self.own_id && self.peers.links.contains_key(id) && !self.peers.full.contains(id)
        })
    }

    /// Returns `true` if this node may have stored writes for which no majority has room.
    fn may_hold_rejected_writes(&self) -> bool {
        // As leader, this node would have to commit those writes before anything else (rule 2).
        let may_hold = !self.majority_has_room() && !self.is_full && self.has_uncommitted;
        mutate!(may_hold, RejectedLogIsElected => false);
        may_hold
    }
}

/// Whether the followers of a leader store what it sends (rule 2).
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct Headway {
    /// The last time that a follower stored something new, or that nothing was left to commit.
    last_at: Instant,
}

impl Headway {
    pub(in crate::raft) fn new(now: Instant) -> Headway {
        Headway { last_at: now }
    }

    /// Records that a follower has stored or is receiving something, or that all is committed.
    #[inline(always)]
    pub(in crate::raft) fn record(&mut self, now: Instant) {
        self.last_at = now;
    }

    /// Returns `true` if there was no headway for a long time.
    #[inline]
    pub(in crate::raft) fn has_stopped(&self, now: Instant, patience: Duration) -> bool {
        now.since(self.last_at) >= patience * STUCK_TIMEOUTS
    }
}
