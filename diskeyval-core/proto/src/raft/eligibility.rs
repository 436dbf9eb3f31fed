//! Whether a node may start an election, and whether it may vote. An empty log names no voters.

use super::common::Common;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::configurations::ByName;
use crate::types::{Configuration, EntryId, NodeId};

impl Common {
    /// Returns `true` if this node may start an election: it is a voter in its own configuration,
    /// or the log is empty and bootstrapping is allowed.
    pub(super) fn may_campaign(&self) -> bool {
        let configuration = self.configuration();
        if let Configuration::Seats(_, members) = configuration
            && !self.is_voter()
            && members.admits(&self.id, self.incarnation())
            && is(Mutant::LearnerCampaigns)
        {
            return true;
        }
        let is_voter = configuration.is_admitted_voter(&self.id, self.incarnation())
            || self.may_still_be_needed();
        is_voter && !self.election.is_held && self.may_vote_by_name(None)
    }

    /// Returns `true` if an entry that is not known to be committed removes this node. It may be
    /// the only node with that entry, and then the others can elect no other leader.
    pub(super) fn may_still_be_needed(&self) -> bool {
        let [.., (previous_entry, previous), (entry, members)] = &self.known.memberships[..] else {
            return false;
        };
        let is_removed = members.seat(&self.id).is_none();
        is_removed
            && entry.index > self.commit()
            && Configuration::Seats(*previous_entry, previous)
                .is_admitted_voter(&self.id, self.incarnation())
    }

    /// Returns `true` if this node may vote for a candidate, or else for itself. As long as the log
    /// is empty, members count by their node id alone, and only as far as a bootstrap is allowed.
    fn may_vote_by_name(&self, candidate: Option<&NodeId>) -> bool {
        let may_vote = !self.known.memberships.is_empty()
            || match self.known.by_name {
                ByName::Nobody => false,
                ByName::LowestId => candidate.is_some_and(|id| self.known.has_lowest_id(id)),
                ByName::Anybody => true,
            };
        mutate!(may_vote, VotesByNameUnasked => true);
        may_vote
    }

    /// Returns `true` if this node may vote for a candidate with this configuration. A candidate
    /// with a genesis counts the vote only if its log admits this very process, and an admitted
    /// node may be needed before it has received an entry.
    pub(super) fn may_vote_with(&self, candidate: &NodeId, configuration: EntryId) -> bool {
        let has_genesis = configuration != EntryId::default();
        mutate!(has_genesis, EmptyVoterAbstains => false);
        has_genesis || self.may_vote_by_name(Some(candidate))
    }
}
