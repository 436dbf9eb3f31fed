//! The clock of a node, and the delays that it observes: late turns, silent peers and a slow disk.
//!
//! They raise its patience (`liveness/patience.rs`), and decide for how long it has been out of
//! contact (`liveness/contact.rs`).

use alloc::string::String;
use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::liveness::patience::Growth;
use crate::raft::{Raft, Role};
use crate::types::Instant;

impl Common {
    /// Lets a running election timer grow with the patience.
    #[inline]
    pub(super) fn prolong_election_timer(&mut self, Growth(growth): Growth) {
        // The only voter waits for no leader.
        if let Some(growth) = growth
            && !self.is_alone()
        {
            self.election.election_at = self.election.election_at + growth;
        }
    }

    /// Returns `true` if there was no contact yet, or none for as long as the patience.
    pub(super) fn has_timed_out(&self, last_contact: Option<Instant>) -> bool {
        self.patience.has_timed_out(last_contact, self.now)
    }

    /// Returns `true` if the disk has finished nothing for as long as the patience. The node can
    /// make no vote or entry durable then.
    pub(super) fn is_disk_stalled(&self) -> bool {
        self.patience.is_disk_stalled(self.busy_since(), self.now)
    }

    /// Returns `true` if this follower has entries of its leader, and knows none to be committed.
    /// That lasts if the leader does not hear it.
    fn awaits_first_commit(&self) -> bool {
        self.log.last().term == self.term() && self.log.term(self.commit()) != Some(self.term())
    }

    /// Records for the status that the leader of the current term is given up.
    pub(super) fn record_lost_term(&mut self) {
        if self.is_bootstrapped() {
            self.patience.on_term_lost(self.term(), self.now);
        }
    }
}

impl Raft {
    /// Returns how long this node waits for a silent peer or disk.
    pub(crate) fn patience(&self) -> Duration {
        self.common.patience.timeout()
    }

    /// Returns by when a follower or candidate asks to be woken: within two heartbeats, only to
    /// measure how late it is woken.
    #[inline]
    pub(super) fn next_turn_due_at(&self) -> Option<Instant> {
        let Common { patience, leader, now, settings, .. } = &self.common;
        // A non-voter without a leader has no timeout to adapt.
        let measures = patience.measures_delays() && (leader.is_some() || self.common.is_voter());
        measures.then(|| *now + settings.two_heartbeats)
    }

    /// Sets the time of a new turn, and adapts the patience: to the lateness of this turn, and to
    /// the half-life.
    #[inline]
    pub(super) fn advance_clock(&mut self, now: Instant) {
        // `common.now` is still the time of the previous turn, so this is the deadline that that
        // turn has set.
        let due = match &self.role {
            Role::Leader(leader) => Some(leader.heartbeat_at()),
            Role::Follower | Role::Candidate(_) => self.next_turn_due_at(),
        };
        self.common.now = now;
        if let Some(due) = due
            && due < now
        {
            self.record_late_turn(now.since(due));
        }
        if self.common.patience.halve_if_due(now)
            && let Role::Leader(leader) = &mut self.role
        {
            // The cached end of the quorum was computed with the longer patience.
            leader.forget_quorum();
        }
    }

    #[cold]
    fn record_late_turn(&mut self, delay: Duration) {
        let common = &mut self.common;
        let growth = common.patience.on_late_turn(delay, common.now);
        common.prolong_election_timer(growth);
        // This node could not receive while it stood still, so the delay must not count as a lack
        // of contact.
        common.contact.excuse_late_turn(delay, common.now);
    }

    /// Raises the patience for the time that records have waited for the disk.
    pub(crate) fn record_disk_delay(&mut self, delay: Duration) {
        let growth = self.common.patience.on_delay(delay, self.common.now);
        self.common.prolong_election_timer(growth);
    }

    /// Records that a snapshot transfer advances, or is about to begin.
    pub(crate) fn expect_snapshot_transfer(&mut self) {
        self.common.patience.on_snapshot_transfer(self.common.now);
    }

    /// Ends the silence of the previous leader, and raises the patience if this node had stepped
    /// down too early.
    pub(super) fn on_election_won(&mut self) {
        let common = &mut self.common;
        let growth = common.patience.end_silence_of_leader(common.now);
        common.prolong_election_timer(growth);
        let growth = common.patience.on_election_won(common.now);
        common.prolong_election_timer(growth);
    }

    /// Returns the time since the last contact, or zero if that was within a heartbeat interval.
    #[inline]
    pub(crate) fn time_out_of_contact(&mut self) -> Duration {
        if self.common.contact.is_recent(self.common.now) {
            Duration::ZERO
        } else {
            self.look_up_contact()
        }
    }

    #[inline(never)]
    fn look_up_contact(&mut self) -> Duration {
        let common = &self.common;
        // A leader is in contact through a majority, and any other node through a leader.
        let last_contact = match &self.role {
            Role::Leader(leader) => leader.quorum_last_contact(common),
            Role::Follower | Role::Candidate(_) => common.contact.last_useful(
                common.election.leader_contact.filter(|_| !common.awaits_first_commit()),
                common.is_hard_state_durable() || common.serves_from_memory(),
                common.log.last().index,
            ),
        };
        mutate!(last_contact, PatienceKeepsClients => common.leader.as_ref().map(|_| common.now));
        mutate!(last_contact, CutOffLeaderKeepsClients => {
            if self.is_leader() { Some(common.now) } else { last_contact }
        });
        self.common.contact.time_since(last_contact, self.common.now)
    }

    /// Returns `true` if a majority has begun an election that may still be going on.
    pub(crate) fn is_majority_electing(&self) -> bool {
        let Common { election, now, settings, .. } = &self.common;
        election.voted_at.is_some_and(|at| now.since(at) < settings.election_timeout * 2)
    }

    /// Returns `true` if this node does not lead, and has heard no leader for its patience.
    pub(crate) fn is_leader_silent(&self) -> bool {
        !self.is_leader() && self.common.has_timed_out(self.common.election.leader_contact)
    }

    pub(crate) fn is_disk_stalled(&self) -> bool {
        self.common.is_disk_stalled()
    }

    /// Describes the shortage of processor time, while turns keep coming late.
    pub(crate) fn cpu_starvation(&self) -> Option<String> {
        self.common.patience.cpu_starvation(self.common.now)
    }

    /// Describes a series of leaders that were lost to timeouts, while it lasts.
    pub(crate) fn election_storm(&self) -> Option<String> {
        self.common.patience.election_storm(self.common.now)
    }
}
