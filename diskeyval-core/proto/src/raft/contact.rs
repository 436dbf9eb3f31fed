//! For how long a node has been out of contact with its cluster: a follower with a leader, and a leader with a majority.
//!
//! The engine sends remote clients to other nodes by this time. Patience (`patience.rs`) has no part in it: the cluster may well be
//! alive, but a client loses nothing by asking elsewhere. The time for which this process has stood still does not count, or every
//! stall would send all clients away.

use core::time::Duration;

use super::{Raft, Role};
use crate::mutants::{Mutant, is, mutate};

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
            Role::Follower | Role::Candidate(_) => common.election.leader_contact,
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
    pub(super) fn excuse_late_turn(&mut self, lateness: Duration) {
        if is(Mutant::StallSendsClientsAway) {
            return;
        }
        let latest = self.common.now + self.common.settings.heartbeat;
        self.contact_due_at = latest.min(self.contact_due_at + lateness);
    }
}
