//! Checks what nodes append to their logs, and what they truncate.

use bytes::Bytes;
use diskeyval_proto::inspect::{Said, What};

use super::super::findings::Findings;
use super::super::tree::Place;
use super::Facts;
use crate::trace::notes::name;
use crate::trace::observe::Rule;

/// The record after a truncation, in the same turn.
pub(crate) enum Follows<'r> {
    /// An entry that replaces the first truncated one.
    Entry(&'r Bytes),
    Nothing,
}

impl Facts {
    /// Checks an entry that a node appends to its log.
    pub(super) fn appended(
        &mut self,
        at: usize,
        index: u64,
        bytes: &Bytes,
        findings: &mut Findings,
    ) {
        let now = self.nodes[at].now;
        let last = self.tree.index(now.last);
        if index != last + 1 {
            findings.broken(Rule::S6, || {
                format!("{} appends entry {index} after entry {last}", name(at))
            });
        }
        let place = match self.tree.find(now.last, bytes) {
            Some(place) => place,
            None => self.proposed_by(at, bytes, findings),
        };
        let term = self.tree.entry(place).term;
        if term > now.term || term < self.tree.entry(now.last).term {
            findings.broken(Rule::S5, || {
                let (node, former) = (name(at), self.tree.entry(now.last).term);
                format!(
                    "{node}, in term {}, appends entry {index}@{term} after one of term {former}",
                    now.term
                )
            });
        }
        if term != now.term && self.has_led_term(at) {
            findings.broken(Rule::S6, || {
                format!("{} leads term {}, but appends entry {index}@{term}", name(at), now.term)
            });
        }
        self.nodes[at].now.last = place;
    }

    /// Handles an entry that no node had before: only the leader of its term may propose it.
    fn proposed_by(&mut self, at: usize, bytes: &Bytes, findings: &mut Findings) -> Place {
        let now = self.nodes[at].now;
        let index = self.tree.index(now.last) + 1;
        let said = Said::parse(bytes.clone());
        if said.is_none() {
            findings
                .broken(Rule::S5, || format!("entry {index} of {} cannot be decoded", name(at)));
        }
        let said = said.unwrap_or(Said { term: diskeyval_core::Term(now.term), what: What::Noop });
        let term = said.term.0;
        if self.founds(at, &said) {
            let place = self.tree.grow(now.last, term, said.what, bytes.clone());
            self.check_proposal(at, place, findings);
            return place;
        }
        // A node that has voted for itself may have been elected in this turn. Its first entry
        // shows that.
        let leads =
            term == now.term && (self.has_led_term(at) || now.vote == Some(self.namesake(at)));
        if leads {
            self.leads(at, findings);
            self.check_own(at, index, findings);
        } else {
            self.check_foreign(at, index, term, findings);
        }
        let place = self.tree.grow(now.last, term, said.what, bytes.clone());
        if leads {
            if let Some(leadership) = self.leadership_mut(term, self.nodes[at].storage) {
                leadership.last = place;
            }
            self.check_proposal(at, place, findings);
        }
        place
    }

    /// Checks that a leader only appends, after its own last entry.
    fn check_own(&self, at: usize, index: u64, findings: &mut Findings) {
        let now = self.nodes[at].now;
        let Some(leadership) = self.leadership(now.term, self.nodes[at].storage) else { return };
        if leadership.last != now.last {
            findings.broken(Rule::S6, || {
                let last = self.tree.index(leadership.last);
                format!(
                    "{} leads term {} and has appended up to {last}, but appends entry {index} \
                     again",
                    name(at),
                    now.term
                )
            });
        }
    }

    fn check_foreign(&self, at: usize, index: u64, term: u64, findings: &mut Findings) {
        let leaderships = self.leaderships.get(&term).map_or(&[][..], Vec::as_slice);
        let proposed = leaderships.iter().find(|leadership| {
            self.tree.index(leadership.last) >= index && leadership.first <= index
        });
        match proposed {
            Some(leadership) => findings.broken(Rule::S5, || {
                let leader = name(leadership.node);
                format!(
                    "entry {index}@{term} of {} differs from the one that {leader} has proposed",
                    name(at)
                )
            }),
            None => findings.broken(Rule::S6, || {
                format!("{} appends entry {index}@{term}, which no leader has proposed", name(at))
            }),
        }
    }

    /// Checks that a node may truncate its log after an index.
    pub(super) fn truncated(
        &mut self,
        at: usize,
        after: u64,
        follows: Follows<'_>,
        findings: &mut Findings,
    ) {
        let (now, commit) = (self.nodes[at].now, self.nodes[at].vitals.commit.0);
        self.comparisons.conflicts += 1;
        if after < commit {
            findings.broken(Rule::S7, || {
                format!(
                    "{} truncates its log after {after}, but has committed up to {commit}",
                    name(at)
                )
            });
        }
        let Some(kept) = self.tree.at(now.last, after) else { return };
        // An uncommitted genesis may be discarded, even by its leader.
        let is_founding = after == 0 && commit == 0 && self.tree.entry(now.last).is_unfounded;
        if !is_founding {
            self.check_conflict(at, kept, follows, findings);
        }
        self.nodes[at].now.last = kept;
    }

    /// Checks that only a proven conflict truncates a log, and never that of a leader.
    fn check_conflict(
        &self,
        at: usize,
        kept: Place,
        follows: Follows<'_>,
        findings: &mut Findings,
    ) {
        let (now, after) = (self.nodes[at].now, self.tree.index(kept));
        if self.has_led_term(at) {
            findings.broken(Rule::S6, || {
                format!("{} leads term {}, but truncates its log after {after}", name(at), now.term)
            });
        }
        let given_up = self.tree.at(now.last, after + 1).map(|place| self.tree.entry(place));
        let replaced = match follows {
            Follows::Entry(bytes) => Said::parse(bytes.clone()),
            Follows::Nothing => None,
        };
        let (Some(given_up), Some(replaced)) = (given_up, &replaced) else {
            return findings.broken(Rule::S6, || {
                format!("{} truncates its log after {after} without a replacement", name(at))
            });
        };
        if given_up.term == replaced.term.0 && after > 0 {
            findings.broken(Rule::S6, || {
                let (index, term) = (given_up.index, given_up.term);
                format!("{} replaces entry {index}@{term} by one of the same term", name(at))
            });
        }
    }
}
