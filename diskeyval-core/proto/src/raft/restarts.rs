//! How a node that has restarted takes part in elections, until it has caught up with a leader
//! (`repair/fresh.rs`).

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::message::VoteRequest;
use crate::raft::repair::fresh::Verdict;
use crate::raft::{Raft, Transition};
use crate::types::{Configuration, EntryId, Index, NodeId, Term};

impl Common {
    /// Counts the wait of a fresh node up to now.
    pub(super) fn count_fresh_wait(&mut self) {
        if self.fresh.is_none() {
            return;
        }
        let is_linked = |id: &NodeId| *id == self.id || self.peers.links.contains_key(id);
        let has_majority = self.configuration().is_majority(is_linked);
        let has_leader = self.has_living_leader();
        if let Some(fresh) = &mut self.fresh {
            fresh.count(self.now, has_leader, has_majority);
            fresh.forget_unlinked(|id| self.peers.links.contains_key(id));
        }
    }

    /// Counts the wait of a fresh node, which has a new link.
    pub(super) fn note_link_while_fresh(&mut self, peer: &NodeId) {
        self.count_fresh_wait();
        if self.fresh.is_some() && self.configuration().names().any(|voter| voter == peer) {
            self.fresh.iter_mut().for_each(|fresh| fresh.on_voter_linked(peer));
        }
    }

    fn has_heard_voters(&self) -> bool {
        let others = self.configuration().names().filter(|id| **id != self.id);
        self.fresh.as_ref().is_none_or(|fresh| fresh.has_heard(others))
    }

    /// Decides about a candidate for a term, whose log ends at `last`.
    pub(super) fn judge_while_fresh(&self, term: Term, last: EntryId) -> Verdict {
        let Some(fresh) = &self.fresh else { return Verdict::Proceed };
        fresh.judge(self.has_heard_voters(), term, last)
    }

    /// Notes a vote request, and decides about it.
    pub(super) fn screen_while_fresh(&mut self, from: &NodeId, request: &VoteRequest) -> Verdict {
        self.count_fresh_wait();
        let had_heard = self.has_heard_voters();
        let Some(mut fresh) = self.fresh.take() else { return Verdict::Proceed };
        fresh.on_request(from, request, self.configuration());
        let last = self.log.last();
        let is_better = last != request.last && fresh.is_best(&self.id, last);
        self.fresh = Some(fresh);
        self.count_fresh_wait();
        // All voters refuse the last one that asks. The one that they can elect need not wait for
        // its timer, only for the promise of its restart.
        if !had_heard && self.has_heard_voters() && is_better && self.extra_election_timeouts() == 0
        {
            self.hasten_election();
        }
        match self.judge_while_fresh(request.term, request.last) {
            _ if request.handed_over => Verdict::Proceed,
            verdict => verdict,
        }
    }

    /// Makes the election timer due as soon as no promise to a leader binds this node.
    pub(super) fn hasten_election(&mut self) {
        let timeout = self.settings.election_timeout;
        let free_at = self.election.leader_contact.map_or(self.now, |contact| contact + timeout);
        self.election.election_at = self.election.election_at.min(free_at.max(self.now));
    }

    /// Notes a commit index of the leader. A node whose log has reached it, in the leader's term,
    /// has all that it may have forgotten.
    #[cold]
    pub(super) fn note_leader_commit(&mut self, commit: Index) {
        let Some(committed) = self.fresh.as_mut().map(|fresh| fresh.on_leader(commit)) else {
            return;
        };
        let has_reached = committed > Index(0) && self.commit() >= committed;
        if has_reached && self.log.term(self.commit()) == Some(self.term()) {
            self.fresh = None;
        }
    }

    pub(super) fn is_sole_voter(&self) -> bool {
        let configuration = self.configuration();
        matches!(configuration, Configuration::Seats(..))
            && configuration.is_majority(|id| *id == self.id)
    }

    /// Returns `true` if this node has to leap before it campaigns. A sole voter hears nobody, and
    /// voters that its copy has forgotten may have led the next terms.
    pub(super) fn must_leap(&self) -> bool {
        let is_alone =
            self.fresh.as_ref().is_some_and(|fresh| !fresh.has_leaped()) && self.is_sole_voter();
        mutate!(is_alone, SoleVoterDoesNotLeap => false);
        is_alone || self.judge_while_fresh(self.term().next(), self.log.last()) == Verdict::Leap
    }

    /// Ends the wait of a fresh node, and returns the term to which it leaps.
    pub(super) fn end_fresh_wait(&mut self) -> Term {
        let term = self.term();
        let term = self.fresh.as_mut().map_or(term, |fresh| fresh.leap(term, &mut self.prng));

        self.count_fresh_wait();
        term
    }
}

impl Raft {
    /// Leaps to a later term because another node asks for votes, and then asks for them itself.
    /// Each voter has to leap, so they would otherwise wait for a timeout one after the other.
    pub(super) fn leap_and_campaign(&mut self) {
        let term = self.common.end_fresh_wait();
        self.follow_up(Some(Transition::Follow(term, None)));
        if self.common.extra_election_timeouts() == 0 {
            self.common.hasten_election();
        }
    }

    /// Returns `true` if this node needs no vote but its own.
    pub(crate) fn is_sole_voter(&self) -> bool {
        self.common.is_sole_voter()
    }

    /// Records that a node says that it still loads its data.
    pub(crate) fn on_peer_starting(&mut self, peer: &NodeId) {
        let common = &mut self.common;
        if common.configuration().names().any(|voter| voter == peer) {
            common.count_fresh_wait();
            common.fresh.iter_mut().for_each(|fresh| fresh.on_voter_starting());
        }
    }

    /// Returns `true` if this node has restarted, and has not caught up with a leader since.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn is_fresh(&self) -> bool {
        self.common.fresh.is_some()
    }
}
