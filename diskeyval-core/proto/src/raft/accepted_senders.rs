//! Which nodes a node accepts consensus messages from: the members that it knows, and without a
//! leader also nodes that may have replaced them.

use super::common::Common;
use crate::mutants::mutate;
use crate::types::{Configuration, EntryId, Fault, Incarnation, Instant, NodeId};

impl Common {
    /// Returns `true` if a leader had contact with this node within an election timeout. That
    /// leader may rely on it, so this node votes for nobody else, whatever the current term is.
    /// After a restart it assumes such a contact.
    pub(super) fn had_recent_leader_contact(&self) -> bool {
        let within = |at: Instant| self.now.since(at) < self.settings.election_timeout;
        self.election.leader_contact.is_some_and(within)
    }

    /// Returns `true` if this node follows a leader and had contact with it within an election
    /// timeout (leader stickiness).
    pub(super) fn follows_a_living_leader(&self) -> bool {
        self.leader.is_some()
            && self
                .election
                .leader_contact
                .is_some_and(|at| self.now.since(at) < self.settings.election_timeout)
    }

    /// Returns `true` if this node leads, or follows a leader with recent contact. A leader that
    /// was removed without noticing first loses its quorum.
    pub(super) fn has_living_leader(&self) -> bool {
        let leads = self.leader.as_ref() == Some(&self.id);
        mutate!(leads, LeaderHearsGuests => false);
        leads || self.follows_a_living_leader()
    }

    /// Returns `true` if this node accepts messages from a sender. It does if the sender is a
    /// member in the latest committed configuration or in a later one of the log, or if there is no
    /// leader and the sender's own configuration is newer: then it may have replaced the members
    /// that this node knows.
    pub(super) fn accepts_from(
        &self,
        from: &NodeId,
        incarnation: Incarnation,
        sender_configuration: EntryId,
    ) -> bool {
        // Of two configurations, the one with the later term is newer, as for logs.
        let recency = |entry: EntryId| (entry.term, entry.index);
        let committed = self.possible_configurations().next().map_or_default(Configuration::entry);
        let is_newer = recency(sender_configuration) > recency(committed);
        self.possible_configurations().any(|members| members.is_admitted_voter(from, incarnation))
            || (is_newer && !self.has_living_leader())
    }

    /// Halts a sole voter if a leader of a later term has later members. That shows that this node
    /// runs from an old copy, since no other node can be elected without its vote. It does not
    /// follow that leader, whose claim it cannot check. Any node certificate is enough for the
    /// claim, so it counts only from a node that the options name.
    #[cold]
    pub(super) fn halt_if_outgrown(&mut self, from: &NodeId, leader_configuration: EntryId) {
        let is_credible = self.known.listed.iter().any(|(id, _)| id == from);
        let own = self.configuration().entry();
        let is_outgrown = self.is_sole_voter() && leader_configuration.index > own.index;
        mutate!(is_outgrown, SoleVoterStaysLeader => false);
        if is_outgrown && is_credible && self.leader.as_ref() == Some(&self.id) {
            self.fault.get_or_insert(Fault::CommittedOverwritten { at: self.commit() });
        }
    }
}
