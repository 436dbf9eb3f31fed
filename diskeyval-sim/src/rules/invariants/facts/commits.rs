//! Commits, and the match indexes that leaders have for their followers.

use diskeyval_core::{Event, RaftRole};
use diskeyval_proto::inspect::{Belief, Vitals};

use super::super::findings::Findings;
use super::super::tree::Place;
use super::Facts;
use crate::trace::notes::name;
use crate::trace::observe::Rule;

impl Facts {
    /// Checks an advance of a node's commit index.
    pub(super) fn commits(&mut self, at: usize, vitals: &Vitals, findings: &mut Findings) {
        let Some(place) = self.tree.at(self.nodes[at].now.last, vitals.commit.0) else { return };
        // A leader that commits its own removal is no longer the leader at the end of its turn.
        let before = self.nodes[at].vitals;
        let has_led =
            before.role == RaftRole::Leader && before.term == vitals.term && self.is_out(at);
        let leads = vitals.role == RaftRole::Leader || has_led;
        if leads {
            self.comparisons.commits += 1;
            self.check_majority(at, place, findings);
        }
        let (known, index) = (self.committed_up_to(), vitals.commit.0);
        if index > known {
            if leads {
                self.extend(at, place, vitals.term.0, findings);
            } else {
                self.check_first_follower(at, place, findings);
                self.extend(at, place, self.tree.entry(place).term, findings);
            }
        } else if index > 0 && self.committed_entry(index) != Some(place) {
            findings.broken(Rule::S7, || {
                format!(
                    "{} has committed another log up to entry {index} than the other nodes",
                    name(at)
                )
            });
        }
    }

    /// Checks that a leader commits by an entry of its own term that a majority of the members
    /// holds durably.
    fn check_majority(&self, at: usize, place: Place, findings: &mut Findings) {
        let now = self.nodes[at].now;
        let entry = self.tree.entry(place);
        if entry.term != now.term {
            findings.broken(Rule::S9, || {
                let (node, term) = (name(at), now.term);
                format!(
                    "{node} leads term {term}, but commits by counting copies of entry {}@{}, \
                     which is of an earlier term",
                    entry.index, entry.term
                )
            });
        }
        let configuration = self.tree.entry(now.last).configuration;
        // The majority may have been counted before the leader proposed another membership in the
        // same turn.
        let held = self.majority_holds(configuration, place)
            || (configuration != self.configuration_before
                && self.majority_holds(self.configuration_before, place));
        if !held {
            findings.broken(Rule::S9, || {
                let node = name(at);
                format!(
                    "{node} commits entry {}@{}, which is not durable on a majority",
                    entry.index, entry.term
                )
            });
        }
    }

    /// Handles that a node is the first to commit up to here.
    fn extend(&mut self, at: usize, place: Place, term: u64, findings: &mut Findings) {
        let known = self.committed_up_to();
        let mut fresh = Vec::new();
        let mut next = place;
        while self.tree.index(next) > known {
            fresh.push((next, term));
            next = self.tree.parent(next);
        }
        if let Some((last, _)) = self.committed.last()
            && *last != next
        {
            return findings.broken(Rule::S7, || {
                let index = self.tree.index(place);
                format!(
                    "{} commits up to {index}, but its log differs from the one that is committed \
                     up to {known}",
                    name(at)
                )
            });
        }
        self.committed.extend(fresh.into_iter().rev());
    }

    /// Checks the match index of a leader for its `nth` follower, if it has changed. `events` are
    /// those of the turn.
    pub(crate) fn check_match_index(
        &mut self,
        at: usize,
        nth: usize,
        belief: &Belief<'_>,
        events: &[Event],
        findings: &mut Findings,
    ) {
        let seen = (belief.incarnation, belief.matched.0);
        let node = &mut self.nodes[at];
        if node.beliefs.get(nth) == Some(&seen) && belief.next > belief.matched {
            return;
        }
        if belief.next <= belief.matched {
            findings.broken(Rule::S10, || {
                let (leader, peer, next, matched) =
                    (name(at), belief.peer, belief.next, belief.matched);
                format!(
                    "{leader} would send entry {next} to {peer}, which has acknowledged up to \
                     {matched}"
                )
            });
        }
        let former =
            node.beliefs.iter().find(|(incarnation, _)| *incarnation == belief.incarnation);
        // A leader forgets the match index when another incarnation connects, even if the former
        // one is back in the same turn.
        let is_link =
            |event: &&Event| matches!(event, Event::LinkUp { peer } if peer == belief.peer);
        let has_forgotten = || belief.matched.0 == 0 && events.iter().filter(is_link).count() > 1;
        if former.is_some_and(|(_, matched)| *matched > belief.matched.0) && !has_forgotten() {
            findings.broken(Rule::S10, || {
                format!(
                    "{} lowers the match index of {} to {}",
                    name(at),
                    belief.peer,
                    belief.matched
                )
            });
        }
        let now = node.now;
        self.comparisons.beliefs += 1;
        // An incarnation that no node ever had belongs to a Byzantine peer, and counts for nothing.
        if self.storage_of(belief.incarnation).is_some()
            && !self
                .copies_of(belief.incarnation)
                .any(|copy| self.has_agreed(copy, now.term, now.last, belief.matched.0))
        {
            findings.broken(Rule::S10, || {
                let (leader, peer, matched) = (name(at), belief.peer, belief.matched);
                format!(
                    "{leader} has the match index {matched} for {peer}, which is not durable there"
                )
            });
        }
    }

    /// Remembers the match indexes, to compare them with the next ones.
    pub(crate) fn remember(
        &mut self,
        at: usize,
        told: impl Iterator<Item = (diskeyval_core::Incarnation, u64)>,
    ) {
        let beliefs = &mut self.nodes[at].beliefs;
        beliefs.clear();
        beliefs.extend(told);
    }

    /// Returns whether a durable log equals another up to an index, or did so when its node left
    /// that term: an acknowledgement may arrive late.
    pub(super) fn has_agreed(&self, storage: usize, term: u64, log: Place, matched: u64) -> bool {
        let storage = &self.storages[storage];
        let durable = if storage.durable.term > term {
            storage.left.get(&term).copied()
        } else {
            Some(storage.durable.last)
        };
        match (durable, self.tree.at(log, matched)) {
            (_, Some(place)) if self.tree.index(place) == 0 => true,
            (Some(durable), Some(place)) => self.tree.holds(durable, place),
            (None, _) | (_, None) => false,
        }
    }
}
