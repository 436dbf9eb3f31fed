//! Followers that commit before their leader, and the message `Stored` by which the leader
//! *vouches* for its entries.
//!
//! A wrong `Stored` loses data only if several faults follow it, and few runs have those. So each
//! message is judged when it is sent.

use diskeyval_core::NodeId;

use super::super::findings::Findings;
use super::super::tree::Place;
use super::{Facts, Image};
use crate::trace::notes::name;
use crate::trace::observe::Rule;

impl Facts {
    /// Checks that a leader vouches only for durable entries of its own term, and only to a node
    /// with which it is a majority.
    pub(super) fn vouches(
        &mut self,
        at: usize,
        to: usize,
        durable: &Image,
        term: u64,
        index: u64,
        findings: &mut Findings,
    ) {
        self.comparisons.promises += 1;
        let Some(leadership) = self.leadership_mut(term, self.nodes[at].storage) else { return };
        leadership.vouched = leadership.vouched.max(index);
        let (first, log) = (leadership.first, leadership.last);
        let entry = self.tree.at(log, index).filter(|entry| self.tree.holds(durable.last, *entry));
        // The message may have left before the leader proposed another membership in the same turn.
        let configurations = [self.tree.entry(log).configuration, self.configuration_before];
        let wrong = if entry.is_none() {
            "before that is durable"
        } else if self.nodes[at].vitals.commit.0 < first {
            "before an entry of its own term is committed"
        } else if !configurations.into_iter().any(|members| self.are_two_of_three(members, at, to))
        {
            "although they are not two of three voters in a committed membership"
        } else {
            return;
        };
        findings.broken(Rule::S4, || {
            format!("{} vouches to {} for entry {index} {wrong}", name(at), name(to))
        });
    }

    /// Returns whether the leader has committed a configuration with three seats, of which it and
    /// the follower have one each.
    fn are_two_of_three(&self, configuration: Place, leader: usize, follower: usize) -> bool {
        let Some(members) = self.members(configuration) else { return false };
        let is_seated = |node: usize| {
            members.seats.iter().any(|(id, bound)| *id == self.names[node] && bound.is_some())
        };
        self.tree.index(configuration) <= self.nodes[leader].vitals.commit.0
            && members.halves().count() == 1
            && members.seats.len() == 3
            && is_seated(leader)
            && is_seated(follower)
    }

    /// Checks a follower that commits an entry before any other node has.
    pub(super) fn check_first_follower(&self, at: usize, place: Place, findings: &mut Findings) {
        let entry = self.tree.entry(place);
        let (node, index, term) = (|| name(at), entry.index, entry.term);
        if !self.leaderships_of(term).any(|leadership| leadership.vouched >= index) {
            findings.broken(Rule::S7, || {
                format!(
                    "{} commits entry {index}@{term}, which no leader has committed or vouched for",
                    node()
                )
            });
        }
        // The node may have entered a later term in this turn, after the commit.
        let own_term = self.nodes[at].vitals.term.0;
        if term < own_term {
            findings.broken(Rule::S9, || {
                format!(
                    "{} is in term {own_term}, but is the first to commit entry {index}@{term}",
                    node()
                )
            });
        }
        if !self.majority_holds(entry.configuration, place) {
            findings.broken(Rule::S9, || {
                format!(
                    "{} commits entry {index}@{term}, which is not durable on a majority",
                    node()
                )
            });
        }
    }

    /// Checks that a read waits only for an entry that the leader of its node has. A former leader
    /// may have vouched for entries that are lost.
    pub(crate) fn check_awaited_read(
        &self,
        at: usize,
        leader: &NodeId,
        index: u64,
        findings: &mut Findings,
    ) {
        // The leader may have been elected again. It then answers from its later log, before the
        // reader has learned of that term.
        let own_term = self.nodes[at].now.term;
        let leadership = self
            .leaderships
            .iter()
            .filter(|(term, _)| **term >= own_term)
            .flat_map(|(_, leaderships)| leaderships)
            .filter(|leadership| self.names[leadership.node] == *leader)
            .max_by_key(|leadership| leadership.first);
        if leadership.is_some_and(|leadership| self.tree.index(leadership.last) < index) {
            findings.broken(Rule::V2, || {
                format!(
                    "a read of {} waits for entry {index}, which its leader {leader} lacks",
                    name(at)
                )
            });
        }
    }
}
