//! Checks elections: who leads, by whose votes, and with which log.

use diskeyval_core::{Incarnation, NodeId};

use super::super::findings::Findings;
use super::super::tree::Place;
use super::{EMPTY, Facts};
use crate::trace::notes::name;
use crate::trace::observe::Rule;

/// The leadership of a node in one term.
#[derive(Clone, Debug, Hash)]
pub(super) struct Leadership {
    pub(super) node: usize,
    pub(super) storage: usize,
    /// The index of its first own entry.
    pub(super) first: u64,
    /// The end of its log, which it never truncates.
    pub(super) last: Place,
    /// The highest index that it has vouched for (`shared_commits.rs`).
    pub(super) vouched: u64,
    /// It was elected by node names, to bootstrap a cluster.
    by_name: bool,
}

impl Facts {
    /// Returns the leadership of a storage in a term.
    pub(super) fn leadership(&self, term: u64, storage: Option<usize>) -> Option<&Leadership> {
        self.leaderships.get(&term)?.iter().find(|leadership| Some(leadership.storage) == storage)
    }

    pub(super) fn leadership_mut(
        &mut self,
        term: u64,
        storage: Option<usize>,
    ) -> Option<&mut Leadership> {
        self.leaderships
            .get_mut(&term)?
            .iter_mut()
            .find(|leadership| Some(leadership.storage) == storage)
    }

    /// Returns the leaderships of a term.
    pub(super) fn leaderships_of(&self, term: u64) -> impl Iterator<Item = &Leadership> {
        self.leaderships.get(&term).into_iter().flatten()
    }

    /// Returns whether this incarnation of the node leads its current term, or has led it.
    pub(super) fn has_led_term(&self, at: usize) -> bool {
        self.leadership(self.nodes[at].now.term, self.nodes[at].storage).is_some()
    }

    /// Handles that a node reports to lead its current term.
    pub(super) fn leads(&mut self, at: usize, findings: &mut Findings) {
        if !self.has_led_term(at) {
            self.becomes_leader(at, findings);
        }
    }

    /// Checks a node that becomes the leader of its current term. It has appended nothing yet.
    pub(super) fn becomes_leader(&mut self, at: usize, findings: &mut Findings) {
        let now = self.nodes[at].now;
        let Some(storage) = self.nodes[at].storage else {
            return findings.broken(Rule::S1, || {
                format!("{} leads term {} without an incarnation", name(at), now.term)
            });
        };
        self.comparisons.elections += 1;
        let by_name = self.tree.entry(now.last).configuration == EMPTY;
        self.check_only_leader(at, now.term, by_name, findings);
        self.check_no_learner(at, findings);
        self.check_elected(at, findings);
        self.check_complete(at, findings);
        let first = self.tree.index(now.last) + 1;
        let leadership =
            Leadership { node: at, storage, first, last: now.last, vouched: 0, by_name };
        self.leaderships.entry(now.term).or_default().push(leadership);
    }

    /// Checks that a term has one leader. The exception is a bootstrap: a node that loses its disk
    /// before that is complete may vote again, by its name, so that two nodes may be elected to
    /// bootstrap. Their two clusters never mix (see S12). The same holds for a bootstrapping node
    /// that has died with its genesis.
    fn check_only_leader(&self, at: usize, term: u64, by_name: bool, findings: &mut Findings) {
        let others = self.leaderships.get(&term).map_or(&[][..], Vec::as_slice);
        let wiped = self.storages.iter().any(|storage| {
            self.nodes[storage.node]
                .storage
                .is_none_or(|of| self.storages[of].incarnation != storage.incarnation)
        });
        for other in others {
            if !(by_name && other.by_name && wiped || self.founds_again(at, other.node, other.last))
            {
                findings.broken(Rule::S1, || {
                    format!("{} and {} both lead term {term}", name(other.node), name(at))
                });
            }
        }
    }

    /// Checks that no learner leads, unless it was a voter before the last change in its log: its
    /// vote may still be needed.
    fn check_no_learner(&self, at: usize, findings: &mut Findings) {
        let configuration = self.tree.entry(self.nodes[at].now.last).configuration;
        let before = self.tree.entry(self.tree.parent(configuration)).configuration;
        let is_it = |(id, _): &(NodeId, Option<Incarnation>)| *id == self.names[at];
        let votes = |place| {
            let members = self.members(place);
            members.is_some_and(|members| members.halves().flatten().any(is_it))
        };
        let learns =
            self.members(configuration).is_some_and(|members| members.learners().iter().any(is_it));
        if learns && !votes(configuration) && !votes(before) {
            findings.broken(Rule::S1, || {
                let (node, term) = (name(at), self.nodes[at].now.term);
                format!("{node} leads term {term}, although its own log lists it as a learner")
            });
        }
    }

    /// Checks that a majority of its own configuration has voted for it, durably, in this term.
    fn check_elected(&self, at: usize, findings: &mut Findings) {
        let now = self.nodes[at].now;
        let candidate = self.namesake(at);
        let voted = |storage: usize| self.votes.get(&(storage, now.term)) == Some(&candidate);
        let configuration = self.tree.entry(now.last).configuration;
        let is_elected = if configuration == EMPTY {
            let has_voted = |node: &usize| {
                (0..self.storages.len()).any(|of| self.storages[of].node == *node && voted(of))
            };
            (0..self.founders).filter(has_voted).count() > self.founders / 2
        } else {
            self.majority(configuration, voted)
        };
        if !is_elected {
            findings.broken(Rule::S1, || {
                format!(
                    "{} leads term {} without the durable votes of a majority",
                    name(at),
                    now.term
                )
            });
        }
    }

    /// Checks that it has everything that was committed in earlier terms.
    fn check_complete(&self, at: usize, findings: &mut Findings) {
        let now = self.nodes[at].now;
        // A leader that was elected late may lack what a later leader has committed meanwhile.
        let earlier = match self.committed.last() {
            Some((_, term)) if *term < now.term => self.committed.len(),
            _ => self.committed.partition_point(|(_, term)| *term < now.term),
        };
        let Some((place, _)) = earlier.checked_sub(1).and_then(|at| self.committed.get(at)) else {
            return;
        };
        if !self.tree.holds(now.last, *place) {
            findings.broken(Rule::S8, || {
                let (node, term, index) = (name(at), now.term, self.tree.index(*place));
                format!(
                    "{node} leads term {term}, but its log lacks committed entries up to {index}"
                )
            });
        }
    }
}
