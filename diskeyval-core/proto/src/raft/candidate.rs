//! Pre-votes and elections.

use super::Transition;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::message::{DurableMessage, VoteRequest};
use crate::raft::repair::fresh::Verdict;
use crate::small::SmallSet;
use crate::types::{Configuration, Incarnation, NodeId, Term};

/// A pre-vote or an election in progress.
#[derive(Clone, Debug, Hash)]
pub(super) struct Candidate {
    /// The term of the election; for a pre-vote, the term that it would have.
    term: Term,
    /// Whether this is a pre-vote, which changes no term and no vote (dissertation, 9.6).
    pre: bool,
    /// Whether the leader requested this election with `TimeoutNow`.
    handed_over: bool,
    /// The voters that have granted their votes, including this node once its own vote counts.
    granted: SmallSet<NodeId>,
}

impl Candidate {
    /// Starts a pre-vote. It changes no state, so nothing has to be durable first.
    pub(super) fn pre_campaign(common: &mut Common) -> (Candidate, Option<Transition>) {
        common.enter_term(common.term(), None);
        let mut candidate = Candidate::for_pre_vote(common);
        let next = candidate.ask_for_pre_votes(common);
        // A single-node cluster would otherwise ask itself again at once if something keeps it from
        // leading.
        common.election.election_at =
            common.election.election_at.max(common.now + common.settings.heartbeat);
        (candidate, next)
    }

    /// Creates a pre-vote for which no node was asked yet.
    pub(super) fn for_pre_vote(common: &mut Common) -> Candidate {
        common.metrics.pre_votes_started += 1;
        Candidate {
            term: common.term().next(),
            pre: true,
            handed_over: false,
            granted: SmallSet::new(),
        }
    }

    /// Asks the other members, and counts this node's own pre-vote.
    pub(super) fn ask_for_pre_votes(&mut self, common: &mut Common) -> Option<Transition> {
        debug_assert!(self.pre, "only a pre-vote counts the own vote before it is durable");
        common.count_fresh_wait();
        self.ask_all(common);
        self.count_vote(common, &common.id, common.incarnation(), self.term, true)
    }

    /// Starts an election: enters the next term and votes for itself. That vote counts once it is
    /// durable.
    pub(super) fn campaign(common: &mut Common, handed_over: bool) -> Candidate {
        common.metrics.elections_started += 1;
        common.enter_next_term_as_candidate();
        debug_assert!(common.has_voted_for_itself(), "a candidate votes for itself");
        common.election.election_at =
            common.election.election_at.max(common.now + common.settings.heartbeat);
        let mut candidate =
            Candidate { term: common.term(), pre: false, handed_over, granted: SmallSet::new() };
        candidate.ask_all(common);
        candidate
    }

    pub(super) fn is_pre(&self) -> bool {
        self.pre
    }

    /// Returns `true` if the previous leader has asked this node to campaign.
    pub(super) fn is_successor(&self) -> bool {
        self.handed_over
    }

    /// Requests the votes of all other voters.
    fn ask_all(&mut self, common: &mut Common) {
        let others: alloc::vec::Vec<NodeId> =
            common.configuration().names().filter(|name| **name != common.id).cloned().collect();
        for peer in others {
            self.ask(common, &peer);
        }
    }

    /// Requests the vote of a peer, if it is a linked voter.
    pub(super) fn ask(&mut self, common: &mut Common, peer: &NodeId) {
        if !common.configuration().names().any(|name| name == peer) {
            return;
        }
        if !common.peers.links.contains_key(peer) {
            common.metrics.request_vote_failed += 1;
            return;
        }
        common.metrics.request_vote_sent += 1;
        let request = VoteRequest {
            term: self.term,
            pre: self.pre,
            last: common.log.last(),
            handed_over: self.handed_over,
            configuration: common.configuration().entry(),
        };
        common.send_durable_message(peer, DurableMessage::VoteRequest(request));
    }

    /// Counts a granted vote, and returns the next role if that makes a majority. The vote must
    /// belong to this election, come from a voter, and counts only once.
    pub(super) fn count_vote(
        &mut self,
        common: &Common,
        from: &NodeId,
        incarnation: Incarnation,
        term: Term,
        pre: bool,
    ) -> Option<Transition> {
        debug_assert_eq!(
            self.term,
            if self.pre { common.term().next() } else { common.term() },
            "a change of term ends each election"
        );
        let is_current = term == self.term && pre == self.pre;
        mutate!(is_current, PreGrantsCountAsVotes => term == self.term && (pre || !self.pre));
        mutate!(is_current, CountsGrantsOfOtherTerms => pre == self.pre);
        let understands = *from == common.id || common.peer_understands_log(from);
        mutate!(understands, OldPeersElect => true);
        if !is_current || !understands || !common.electorate().is_admitted_voter(from, incarnation)
        {
            return None;
        }
        let on_victory = if self.pre { Transition::Campaign(false) } else { Transition::Lead };
        if self.granted.contains(from) && is(Mutant::CountsGrantTwice) {
            return common
                .electorate()
                .is_majority_with(1, |id| self.has_vote_of(common, id))
                .then_some(on_victory);
        }
        self.granted.insert(from.clone());
        let has_majority = common.electorate().is_majority(|id| self.has_vote_of(common, id));
        let is_refused =
            self.pre && common.judge_while_fresh(self.term, common.log.last()) == Verdict::Refuse;
        (has_majority && !is_refused).then_some(on_victory)
    }

    /// Returns `true` if a voter has granted its vote, and that vote still counts.
    fn has_vote_of(&self, common: &Common, voter: &NodeId) -> bool {
        if !self.granted.contains(voter) {
            return false;
        }
        match common.electorate() {
            // The genesis admits the members that are linked, so they must be a majority. A member
            // that links again is asked again.
            Configuration::ByName(_) => {
                *voter == common.id || common.peers.links.contains_key(voter)
            }
            Configuration::Seats(..) => true,
        }
    }
}
