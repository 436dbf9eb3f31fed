//! Fast failover: a crashed leader is replaced when its connections close, without an election
//! timeout.
//!
//! A follower is *loyal*: it refuses other candidates for an election timeout after a contact with
//! its leader. Only lease reads rely on that for safety (`lease.rs`). For all else, loyalty only
//! prevents needless elections.
//!
//! 1. A node that uses no lease reads declares that on each new link. A leader's message over a
//!    link without that declaration *binds* the follower for an election timeout, and so does a
//!    restart. Nothing shortens that promise.
//! 2. A follower is *released* when the link to its leader breaks and no promise binds it, until a
//!    leader contacts it again.
//! 3. A released node grants pre-votes and votes although its last contact with a leader is recent.
//! 4. Released voters ask for pre-votes in turn, again and again: others may see the close later,
//!    or have longer logs. A new term or the election timer ends the turns. Granting a pre-vote
//!    pauses them, and so does a pre-vote that came just before the release.
//! 5. A bound voter begins its turns when its promise ends. It does not wait for its election
//!    timer, which patience may have made long.
//!
//! A released node stays a follower of its leader until a majority is released, too. So a single
//! broken link changes nothing else.
//!
//! Forgetting the leader instead would also relax the rules for accepted senders, and would report
//! a lost leader for each broken connection.

use core::cmp::Reverse;
use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::candidate::Candidate;
use crate::raft::common::Common;
use crate::raft::message::VoteRequest;
use crate::raft::{Raft, Role, Transition};
use crate::types::{Incarnation, Instant, NodeId, Term};

/// The time between the turns of two voters is a heartbeat divided by this.
const TURNS_PER_HEARTBEAT: u32 = 10;

/// Whether a follower has to stay loyal to a leader that it has lost.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Failover {
    /// The last contact on which a lease may rely.
    pub(in crate::raft) promised_at: Option<Instant>,
    /// Set when the link to the leader breaks and no promise binds this node (rule 2). Any contact
    /// with a leader clears it.
    pub(in crate::raft) is_released: bool,
    /// When loyalty alone last made this node refuse a pre-vote. The other node may win without it,
    /// or asks again.
    pub(in crate::raft) refused_at: Option<Instant>,
}

/// The times at which a voter that has lost its leader asks for pre-votes. The voters take turns,
/// so that they do not split the vote.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct FailoverTurns {
    /// When this node asks for pre-votes next.
    pub(in crate::raft) next_at: Instant,
    /// The time in which all voters have had a turn.
    period: Duration,
    /// The pre-vote of the last turn.
    pre_vote: Option<Candidate>,
}

impl Common {
    /// Records a message of the leader, which renews this node's loyalty.
    #[inline]
    pub(in crate::raft) fn record_leader_contact(&mut self, leader: &NodeId) {
        self.measure_leader_silence();
        self.election.leader_contact = Some(self.now);
        self.election.failover.is_released = false;
        let has_declared = self.peers.without_lease_reads.contains(leader);
        if !has_declared {
            self.election.failover.promised_at = Some(self.now);
        }
    }

    /// Returns how long a voter leaves the election to another node. The vote request of that node
    /// takes a round trip. Only the election timeout is known to be longer than that.
    fn pause_for_other(&self) -> Duration {
        self.settings.election_timeout / 3
    }

    /// Returns the turns of this voter, which share the time from `earliest` on with those of the
    /// other voters.
    fn plan_turns(&self, lost_leader: &NodeId, earliest: Instant) -> FailoverTurns {
        let own_rank = self.rank(&self.id);
        let others =
            self.configuration().names().filter(|id| *id != lost_leader && **id != self.id);
        let mut voters_before = 0;
        let mut voters = 1;
        for id in others {
            voters_before += u32::from(self.rank(id) < own_rank);
            voters += 1;
        }
        let turn = self.settings.heartbeat / TURNS_PER_HEARTBEAT;
        let refused_at = self.election.failover.refused_at;
        mutate!(refused_at, LateVoterCompetes => None);
        let begin = refused_at.map_or(earliest, |at| earliest.max(at + self.pause_for_other()));
        FailoverTurns {
            next_at: begin + turn * voters_before,
            period: turn * voters,
            pre_vote: None,
        }
    }

    /// Returns the position of a voter in the order of turns: preferred leaders come first.
    fn rank<'i>(&self, id: &'i NodeId) -> (Reverse<u8>, &'i NodeId) {
        (Reverse(self.priority_of(id)), id)
    }

    /// Returns the leader priority of a node; zero if it is not known.
    pub(in crate::raft) fn priority_of(&self, id: &NodeId) -> u8 {
        if *id == self.id {
            self.preference.own_priority
        } else {
            self.preference.priorities.get(id).copied().unwrap_or_default()
        }
    }
}

impl Raft {
    /// Returns `true` if this node answers reads by a lease while it leads.
    pub(crate) fn uses_lease_reads(&self) -> bool {
        self.common.settings.lease.is_some()
    }

    /// Returns `true` if a broken link has released this node from its loyalty.
    #[cfg(any(test, feature = "record"))]
    pub(crate) fn is_released(&self) -> bool {
        self.common.election.failover.is_released
    }

    /// Records whether a peer uses lease reads, for as long as its link lasts.
    pub(crate) fn set_peer_lease_reads(&mut self, peer: &NodeId, uses_lease_reads: bool) {
        if !uses_lease_reads && self.common.peers.links.contains_key(peer) {
            self.common.peers.without_lease_reads.insert(peer.clone());
        }
    }

    /// Handles a link that has broken, or whose peer has stopped, after [`Raft::link_down`].
    pub(crate) fn link_broke(&mut self, peer: &NodeId) {
        let common = &mut self.common;
        if common.leader.as_ref() != Some(peer) {
            return;
        }
        if is(Mutant::NeverReleased) {
            return;
        }
        let promised_until =
            common.election.failover.promised_at.map(|at| at + common.settings.election_timeout);
        let bound_until = promised_until.filter(|until| common.now < *until);
        mutate!(bound_until, ReleasedDespitePromise => None);
        if bound_until.is_none() {
            common.election.failover.is_released = true;
        }
        if bound_until.is_some() && is(Mutant::CrashedLeaderIsWaitedFor) {
            return;
        }
        if common.is_voter() && common.extra_election_timeouts() == 0 {
            self.failover_turns = Some(common.plan_turns(peer, bound_until.unwrap_or(common.now)));
        } else {
            self.hurry_election();
        }
    }

    /// Asks for pre-votes if it is the turn of this node.
    pub(in crate::raft) fn take_failover_turn(&mut self) -> Option<Transition> {
        let common = &mut self.common;
        let turns = self.failover_turns.as_mut().filter(|turns| common.now >= turns.next_at)?;
        debug_assert!(matches!(self.role, Role::Follower), "each change of role ends the turns");
        debug_assert!(
            common.election.failover.is_released
                || common
                    .election
                    .failover
                    .promised_at
                    .is_some_and(|at| common.now >= at + common.settings.election_timeout),
            "no promise binds a follower that takes turns"
        );
        turns.next_at = common.now + turns.period;
        if !common.is_hard_state_durable() || common.is_disk_stalled() {
            return None;
        }
        // Turns are shorter than some round trips, so the grants of earlier turns still count.
        let pre_vote = turns.pre_vote.get_or_insert_with(|| Candidate::for_pre_vote(common));
        pre_vote.ask_for_pre_votes(common)
    }

    /// Counts a pre-vote for a turn.
    pub(in crate::raft) fn count_pre_vote(
        &mut self,
        from: &NodeId,
        incarnation: Incarnation,
        term: Term,
    ) -> Option<Transition> {
        self.failover_turns.as_mut()?.pre_vote.as_mut()?.count_vote(
            &self.common,
            from,
            incarnation,
            term,
            true,
        )
    }

    /// Leaves time for the election of a node that has got this node's pre-vote. If two nodes grant
    /// each other's pre-votes, only the first in the order of turns goes on, since both would split
    /// the vote.
    pub(in crate::raft) fn give_way(&mut self, to: &NodeId, request: &VoteRequest) {
        let Some(turns) = &mut self.failover_turns else { return };
        let common = &self.common;
        if request.last != common.log.last() || common.rank(to) < common.rank(&common.id) {
            turns.pre_vote = None;
        }
        let pause = if turns.pre_vote.is_some() {
            common.settings.heartbeat
        } else {
            common.pause_for_other()
        };
        mutate!(pause, GivesWayForAHeartbeat => common.settings.heartbeat);
        turns.next_at = common.now + pause;
    }
}
