//! When a follower or candidate begins an election: at the end of a random timeout (Raft, 5.2), or
//! in its turn after the link to its leader has broken (`liveness/failover.rs`).
//!
//! The timeout grows with the patience (`liveness/patience.rs`), and for a node that should not
//! lead (`repair/room.rs`).

use core::debug_assert_matches;

use crate::mutants::{Mutant, is};
use crate::raft::candidate::Candidate;
use crate::raft::common::Common;
use crate::raft::liveness::failover::Rank;
use crate::raft::message::VoteRequest;
use crate::raft::repair::room;
use crate::raft::{Raft, Role, Transition};
#[cfg(any(test, feature = "inspect"))]
use crate::types::Instant;
use crate::types::{Incarnation, NodeId, Term};

impl Common {
    /// Restarts the election timer.
    pub(super) fn reset_election_timer(&mut self) {
        let timeout = self.settings.election_timeout;
        self.election.election_at = if self.is_alone() {
            // The only voter of a cluster starts at once, unless it recently had contact with a
            // leader: that leader may be leaving the cluster and still rely on a lease.
            let lease_may_last_until =
                self.election.leader_contact.map_or(self.now, |contact| contact + timeout);
            self.now.max(lease_may_last_until)
        } else {
            let wait = self.patience.election_wait(&mut self.prng);
            self.now + (wait + timeout * self.extra_election_timeouts())
        };
    }

    /// Returns by how many election timeouts this node delays its elections.
    #[inline]
    pub(super) fn extra_election_timeouts(&self) -> u32 {
        room::extra_election_timeouts(self.election.steps_aside, self.shortage())
    }

    /// Records a message of the leader, which renews this node's loyalty.
    #[inline]
    pub(super) fn record_leader_contact(&mut self, leader: &NodeId) {
        let growth = self.patience.on_leader_contact(self.now);
        self.prolong_election_timer(growth);
        self.election.leader_contact = Some(self.now);
        let has_declared = self.peers.without_lease_reads.contains(leader);
        self.election.failover.on_leader_contact(self.now, has_declared);
    }

    fn rank<'i>(&self, id: &'i NodeId) -> Rank<'i> {
        Rank::new(id, self.priority_of(id))
    }

    /// Returns the leader priority of a node; zero if it is not known.
    pub(super) fn priority_of(&self, id: &NodeId) -> u8 {
        if *id == self.id {
            self.preference.own_priority
        } else {
            self.preference.priorities.get(id).copied().unwrap_or_default()
        }
    }
}

impl Raft {
    /// Starts a pre-vote, or postpones it while the disk lags.
    pub(super) fn on_election_timeout(&mut self) -> Option<Transition> {
        let common = &mut self.common;
        if !common.is_hard_state_durable() || common.is_disk_stalled() {
            // If the term increased again, no vote might ever become durable before its term is
            // over.
            common.election.election_at = common.now + common.settings.heartbeat;
            self.failover_turns = None;
            return None;
        }
        if is(Mutant::NoPreVote) {
            return Some(Transition::Campaign(false));
        }
        if common.leader.as_ref().is_some_and(|leader| common.peers.links.contains_key(leader)) {
            common.record_lost_term();
        }
        Some(Transition::PreCampaign)
    }

    /// Returns `true` if the election timer is not due, but would be without its fixed jitter.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn may_time_out(&self, now: Instant) -> bool {
        let Common { prng, settings, election, .. } = &self.common;
        let Some(jitter) = prng.fixed_jitter(settings.election_timeout) else { return false };
        let is_early = (election.election_at - jitter..election.election_at).contains(&now);
        is_early && !self.is_leader() && !self.common.is_alone()
    }

    /// Makes the election timer due.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn time_out(&mut self, now: Instant) {
        self.common.election.election_at = now;
    }

    /// Shortens the election timer to that of a node without delays. A follower calls this when it
    /// has lost its leader for certain, or abandons a slow one.
    pub(crate) fn hurry_election(&mut self) {
        let common = &mut self.common;
        // With a raised patience, this node would campaign later than that slow leader, which would
        // be elected again.
        if let Some(wait) = common.patience.hurried_wait(&mut common.prng) {
            let wait = wait + common.settings.election_timeout * common.extra_election_timeouts();
            common.election.election_at = common.election.election_at.min(common.now + wait);
        }
    }

    /// Handles a link that has broken, or whose peer has stopped, after [`Raft::link_down`].
    pub(crate) fn link_broke(&mut self, peer: &NodeId) {
        let common = &mut self.common;
        if common.leader.as_ref() != Some(peer) {
            return;
        }
        let Some(earliest) = common.election.failover.on_link_broke(common.now, &common.settings)
        else {
            return;
        };
        // A node that should not lead takes no turns, and leaves the election to the others.
        if !common.is_voter() || common.extra_election_timeouts() > 0 {
            self.hurry_election();
            return;
        }
        let others = common.configuration().names().filter(|id| *id != peer && **id != common.id);
        self.failover_turns = Some(common.election.failover.plan_turns(
            earliest,
            &common.rank(&common.id),
            others.map(|id| common.rank(id)),
            &common.settings,
        ));
    }

    /// Asks for pre-votes if it is the turn of this node.
    pub(super) fn take_failover_turn(&mut self) -> Option<Transition> {
        let common = &mut self.common;
        let turns = self.failover_turns.as_mut()?;
        if !turns.take_turn(common.now) {
            return None;
        }
        debug_assert_matches!(self.role, Role::Follower, "each change of role ends the turns");
        debug_assert!(
            common.election.failover.is_free(common.now, &common.settings),
            "no promise binds a follower that takes turns"
        );
        // Its vote for itself could not become durable in time.
        if !common.is_hard_state_durable() || common.is_disk_stalled() {
            return None;
        }
        turns.pre_vote_or(|| Candidate::for_pre_vote(common)).ask_for_pre_votes(common)
    }

    /// Counts a pre-vote for a turn.
    pub(super) fn count_pre_vote(
        &mut self,
        from: &NodeId,
        incarnation: Incarnation,
        term: Term,
    ) -> Option<Transition> {
        let pre_vote = self.failover_turns.as_mut()?.pre_vote()?;
        pre_vote.count_vote(&self.common, from, incarnation, term, true)
    }

    /// Leaves time for the election of a node that has got this node's pre-vote.
    pub(super) fn give_way(&mut self, to: &NodeId, request: &VoteRequest) {
        let Some(turns) = &mut self.failover_turns else { return };
        let common = &self.common;
        let has_same_log = request.last == common.log.last();
        let own = common.rank(&common.id);
        turns.give_way(&own, &common.rank(to), has_same_log, common.now, &common.settings);
    }
}
