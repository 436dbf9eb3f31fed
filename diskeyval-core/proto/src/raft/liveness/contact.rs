//! For how long a node has been out of contact with its cluster: a follower with a leader, and a
//! leader with a majority.
//!
//! The engine sends remote clients to other nodes by this time. Patience (`patience.rs`) has no
//! part in it: the cluster may well be alive, but a client loses nothing by asking elsewhere. The
//! time for which this process has stood still does not count, or every stall would send all
//! clients away.
//!
//! Hearing a leader counts only for a follower that can serve. It cannot while it waits for its
//! disk to store the term, nor while it is *starved*: the leader has committed entries that this
//! follower does not get, since its disk is full or its window is used up.

use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::{Raft, Role};
use crate::types::{Index, Instant};

impl Common {
    /// Returns the last contact with a leader at which this node could serve.
    fn useful_leader_contact(&self) -> Option<Instant> {
        let has_stored_term = self.is_hard_state_durable();
        mutate!(has_stored_term, UnstoredTermKeepsClients => true);
        let contact = self.election.leader_contact.filter(|_| has_stored_term)?;
        let starved = self.election.starved.filter(|(_, last)| *last == self.log.last().index);
        mutate!(starved, StarvedFollowerKeepsClients => None);
        Some(starved.map_or(contact, |(since, _)| since.min(contact)))
    }

    /// Records after an append whether the log lacks entries that the leader has committed.
    #[inline]
    pub(in crate::raft) fn note_leader_commit(&mut self, commit: Index) {
        let last = self.log.last().index;
        // A log that has grown since is catching up.
        let earlier = self.election.starved.filter(|(_, earlier_last)| *earlier_last == last);
        self.election.starved = (commit > last).then(|| earlier.unwrap_or((self.now, last)));
    }
}

impl Raft {
    /// Returns the time since the last contact, or zero if that was within a heartbeat interval.
    #[inline]
    pub(crate) fn time_out_of_contact(&mut self) -> Duration {
        if self.common.now < self.contact_due_at { Duration::ZERO } else { self.look_up_contact() }
    }

    #[inline(never)]
    fn look_up_contact(&mut self) -> Duration {
        let common = &self.common;
        let last_contact = match &self.role {
            Role::Leader(leader) => leader.quorum_last_contact(common),
            Role::Follower | Role::Candidate(_) => common.useful_leader_contact(),
        };
        mutate!(last_contact, PatienceKeepsClients => common.leader.as_ref().map(|_| common.now));
        mutate!(last_contact, CutOffLeaderKeepsClients => if self.is_leader() { Some(common.now) } else { last_contact });
        let heartbeat = common.settings.heartbeat;
        if let Some(last_contact) = last_contact {
            self.contact_due_at = self.contact_due_at.max(last_contact + heartbeat);
        }
        if common.now < self.contact_due_at {
            return Duration::ZERO;
        }
        common.now.since(self.contact_due_at) + heartbeat
    }

    /// Postpones the next contact by the time for which this process has stood still.
    pub(in crate::raft) fn excuse_late_turn(&mut self, lateness: Duration) {
        if is(Mutant::StallSendsClientsAway) {
            return;
        }
        let latest = self.common.now + self.common.settings.heartbeat;
        self.contact_due_at = latest.min(self.contact_due_at + lateness);
    }
}
