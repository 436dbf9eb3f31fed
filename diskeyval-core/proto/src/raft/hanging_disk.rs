//! A follower whose disk hangs serves from memory.
//!
//! It applies what the others commit, so only flow control stops it: the probe of a new leader and
//! the window both wait for durable replies. So it says what it *holds*, without its disk.
//!
//! 1. The leader then streams from that entry on, and frees its window up to there.
//! 2. The report promises nothing. It changes neither the match index, nor contact, rounds or
//!    leases. The follower learns of commits only by appends whose `prev` it has checked.
//! 3. The reports end when `maxUncommitted` bytes wait for the disk.
//!
//! A disk that is merely slow causes no report: its queue would grow, and delay its next vote.

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::types::{Index, NodeId};

/// The first protocol version whose leaders take the reports.
const SINCE_VERSION: u16 = 8;

impl Common {
    /// Returns the leader, if it would send further entries for a report, and there is room.
    fn leader_for_reports(&self) -> Option<&NodeId> {
        let has_room = self.queued_bytes() < self.settings.max_queued;
        mutate!(has_room, HoldsHasNoBound => true);
        let understands = |id: &&NodeId| self.peers.versions.get(*id) >= Some(&SINCE_VERSION);
        self.leader.as_ref().filter(understands).filter(|_| has_room && !self.is_full())
    }

    /// Returns `true` if this follower gets the entries of its leader, whatever its disk does.
    pub(super) fn serves_from_memory(&self) -> bool {
        self.log.last().term == self.term() && self.leader_for_reports().is_some()
    }

    /// Returns the leader that needs a report now, and an entry that both logs surely have.
    pub(super) fn held_in_memory(&self) -> Option<(&NodeId, Index)> {
        let leader = self.leader_for_reports().filter(|_| self.is_disk_stalled());
        mutate!(leader, HoldsIsNotSent => None);
        // Only the leader has entries of its term, and every leader has the committed ones.
        let last = self.log.last();
        Some((leader?, if last.term == self.term() { last.index } else { self.commit() }))
    }
}
