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
use crate::raft::settings::RaftSettings;
use crate::types::{Instant, NodeId};

/// The time between the turns of two voters is a heartbeat divided by this.
const TURNS_PER_HEARTBEAT: u32 = 10;

/// Whether a follower has to stay loyal to a leader that it has lost.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Failover {
    /// The last contact on which a lease may rely.
    promised_at: Option<Instant>,
    /// Set when the link to the leader breaks and no promise binds this node (rule 2). Any contact
    /// with a leader clears it.
    is_released: bool,
    /// When loyalty alone last made this node refuse a pre-vote. The other node may win without it,
    /// or asks again.
    refused_at: Option<Instant>,
}

/// The times at which a voter that has lost its leader asks for pre-votes. The voters take turns,
/// so that they do not split the vote.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct FailoverTurns<PreVote> {
    /// When this node asks for pre-votes next.
    next_at: Instant,
    /// The time in which all voters have had a turn.
    period: Duration,
    /// The pre-vote of the last turn.
    pre_vote: Option<PreVote>,
}

/// The position of a voter in the order of turns: preferred leaders come first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::raft) struct Rank<'i>(Reverse<u8>, &'i NodeId);

impl Rank<'_> {
    pub(in crate::raft) fn new(id: &NodeId, priority: u8) -> Rank<'_> {
        Rank(Reverse(priority), id)
    }
}

impl Failover {
    /// Returns `true` if a broken link has released this node from its loyalty.
    pub(in crate::raft) fn is_released(&self) -> bool {
        self.is_released
    }

    /// Returns `true` if this node is released, or its promise has ended.
    pub(in crate::raft) fn is_free(&self, now: Instant, settings: &RaftSettings) -> bool {
        self.is_released || self.promised_at.is_some_and(|at| now >= at + settings.election_timeout)
    }

    /// Binds a node that has restarted, since it does not know what it has promised before.
    pub(in crate::raft) fn on_restart(&mut self, now: Instant) {
        self.promised_at = Some(now);
    }

    /// Renews the loyalty. `has_declared` says that the leader uses no lease reads (rule 1).
    #[inline]
    pub(in crate::raft) fn on_leader_contact(&mut self, now: Instant, has_declared: bool) {
        self.is_released = false;
        if !has_declared {
            self.promised_at = Some(now);
        }
    }

    /// Records that loyalty alone has made this node refuse a pre-vote.
    pub(in crate::raft) fn on_pre_vote_refused(&mut self, now: Instant) {
        self.refused_at = Some(now);
    }

    /// Handles the loss of the link to the leader. Returns the time from which this node may try to
    /// replace it.
    pub(in crate::raft) fn on_link_broke(
        &mut self,
        now: Instant,
        settings: &RaftSettings,
    ) -> Option<Instant> {
        if is(Mutant::NeverReleased) {
            return None;
        }
        // A broken link does not prove a crash: the leader may still answer reads by its lease.
        let promised_until = self.promised_at.map(|at| at + settings.election_timeout);
        let bound_until = promised_until.filter(|until| now < *until);
        mutate!(bound_until, ReleasedDespitePromise => None);
        if bound_until.is_none() {
            self.is_released = true;
        }
        if bound_until.is_some() && is(Mutant::CrashedLeaderIsWaitedFor) {
            return None;
        }
        Some(bound_until.unwrap_or(now))
    }

    /// Returns the turns of this voter, which share the time from `earliest` on with those of the
    /// `others`: the voters besides this one and the lost leader.
    pub(in crate::raft) fn plan_turns<'i, PreVote>(
        &self,
        earliest: Instant,
        own: &Rank<'i>,
        others: impl Iterator<Item = Rank<'i>>,
        settings: &RaftSettings,
    ) -> FailoverTurns<PreVote> {
        let mut voters_before = 0;
        let mut voters = 1;
        for other in others {
            voters_before += u32::from(other < *own);
            voters += 1;
        }
        let turn = settings.heartbeat / TURNS_PER_HEARTBEAT;
        // A node that saw the close first may be winning already, and is not disturbed (rule 4).
        let refused_at = self.refused_at;
        mutate!(refused_at, LateVoterCompetes => None);
        let begin = refused_at.map_or(earliest, |at| earliest.max(at + pause_for_other(settings)));
        FailoverTurns {
            next_at: begin + turn * voters_before,
            period: turn * voters,
            pre_vote: None,
        }
    }
}

impl<PreVote> FailoverTurns<PreVote> {
    /// Returns when this node asks for pre-votes next.
    pub(in crate::raft) fn next_at(&self) -> Instant {
        self.next_at
    }

    /// Returns `true` if it is the turn of this node, and then plans the next one.
    pub(in crate::raft) fn take_turn(&mut self, now: Instant) -> bool {
        let is_due = now >= self.next_at;
        if is_due {
            self.next_at = now + self.period;
        }
        is_due
    }

    /// Returns the pre-vote for a turn. `begin` creates one if none is open.
    pub(in crate::raft) fn pre_vote_or(&mut self, begin: impl FnOnce() -> PreVote) -> &mut PreVote {
        // Turns are shorter than some round trips, so the grants of earlier turns still count.
        self.pre_vote.get_or_insert_with(begin)
    }

    /// Returns the open pre-vote.
    pub(in crate::raft) fn pre_vote(&mut self) -> Option<&mut PreVote> {
        self.pre_vote.as_mut()
    }

    /// Leaves time for the election of another node, which has got this node's pre-vote.
    /// `has_same_log` says that both logs end with the same entry.
    pub(in crate::raft) fn give_way(
        &mut self,
        own: &Rank<'_>,
        other: &Rank<'_>,
        has_same_log: bool,
        now: Instant,
        settings: &RaftSettings,
    ) {
        // If two nodes grant each other's pre-votes, only the first in the order of turns goes on,
        // since both would split the vote.
        if !has_same_log || other < own {
            self.pre_vote = None;
        }
        let pause =
            if self.pre_vote.is_some() { settings.heartbeat } else { pause_for_other(settings) };
        mutate!(pause, GivesWayForAHeartbeat => settings.heartbeat);
        self.next_at = now + pause;
    }
}

/// Returns how long a voter leaves the election to another node.
fn pause_for_other(settings: &RaftSettings) -> Duration {
    // The vote request of that node takes a round trip. Only the election timeout is known to be
    // longer than that.
    settings.election_timeout / 3
}
