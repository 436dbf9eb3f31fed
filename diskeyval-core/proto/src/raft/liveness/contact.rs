//! For how long a node has been out of contact with its cluster: a follower with a leader, and a
//! leader with a majority.
//!
//! The engine sends remote clients to other nodes by this time. Patience (`patience.rs`) has no
//! part in it: the cluster may well be alive, but a client loses nothing by asking elsewhere. The
//! time for which this process has stood still does not count, or every stall would send all
//! clients away.
//!
//! Hearing a leader counts only for a follower that can serve. It cannot while it waits for its
//! disk to store the term, unless it serves from memory (`hanging_disk.rs`). Nor can it while it is
//! *starved*: the leader has committed entries that this follower does not get, since its disk is
//! full or its window is used up. Nor can it before it has learned of a commit in this term.

use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::types::{Index, Instant};

/// The contact of a node with its cluster.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct Contact {
    /// The interval between heartbeats.
    heartbeat: Duration,
    /// When the next contact is due: a heartbeat interval after the last one.
    due_at: Instant,
    /// Since when the log has ended at this index, although the leader has committed more.
    starved: Option<(Instant, Index)>,
}

impl Contact {
    pub(in crate::raft) fn new(heartbeat: Duration) -> Contact {
        Contact { heartbeat, due_at: Instant::ZERO, starved: None }
    }

    /// Records after an append whether the log, which ends at `last`, lacks entries that the leader
    /// has committed.
    #[inline]
    pub(in crate::raft) fn on_append(&mut self, leader_commit: Index, last: Index, now: Instant) {
        // A log that has grown since is catching up.
        let earlier = self.starved.filter(|(_, earlier_last)| *earlier_last == last);
        self.starved = (leader_commit > last).then(|| earlier.unwrap_or((now, last)));
    }

    /// Returns the last contact with a leader at which this node could serve. Its log ends at
    /// `last`.
    pub(in crate::raft) fn last_useful(
        &self,
        leader_contact: Option<Instant>,
        has_stored_term: bool,
        last: Index,
    ) -> Option<Instant> {
        mutate!(has_stored_term, UnstoredTermKeepsClients => true);
        let contact = leader_contact.filter(|_| has_stored_term)?;
        let starved = self.starved.filter(|(_, starved_at)| *starved_at == last);
        mutate!(starved, StarvedFollowerKeepsClients => None);
        Some(starved.map_or(contact, |(since, _)| since.min(contact)))
    }

    /// Returns `true` if a contact within the last heartbeat interval is known.
    #[inline]
    pub(in crate::raft) fn is_recent(&self, now: Instant) -> bool {
        now < self.due_at
    }

    /// Returns the time since the last contact, or zero if that was within a heartbeat interval.
    pub(in crate::raft) fn time_since(
        &mut self,
        last_contact: Option<Instant>,
        now: Instant,
    ) -> Duration {
        // After a change of role there may be no contact yet, and the one before still counts.
        if let Some(last_contact) = last_contact {
            self.due_at = self.due_at.max(last_contact + self.heartbeat);
        }
        if self.is_recent(now) {
            return Duration::ZERO;
        }
        now.since(self.due_at) + self.heartbeat
    }

    /// Postpones the next contact by the time for which this process has stood still.
    pub(in crate::raft) fn excuse_late_turn(&mut self, lateness: Duration, now: Instant) {
        if is(Mutant::StallSendsClientsAway) {
            return;
        }
        // A stall excuses no more than a contact at this moment would.
        let latest = now + self.heartbeat;
        self.due_at = latest.min(self.due_at + lateness);
    }
}
