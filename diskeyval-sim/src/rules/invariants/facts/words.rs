//! Checks the messages between nodes: they contain nothing false, and no promise that is not
//! durable yet.

use diskeyval_core::EntryId;
use diskeyval_proto::inspect::Claim;

use super::super::findings::Findings;
use super::super::tree::Place;
use super::seats::Seats;
use super::{Facts, Image, voted};
use crate::trace::notes::name;
use crate::trace::observe::Rule;

impl Facts {
    /// Checks a message from one node to another. All records of the turn were made before it.
    pub(crate) fn says(&mut self, at: usize, to: usize, claim: &Claim, findings: &mut Findings) {
        let durable = match self.nodes[at].storage {
            Some(storage) if self.storages[storage].durable.is_named => {
                self.storages[storage].durable
            }
            _ => {
                return findings.broken(Rule::S4, || {
                    format!("{} sends messages before its incarnation is durable", name(at))
                });
            }
        };
        match *claim {
            Claim::VoteRequest { term, pre, last, .. } => {
                self.asks_for_votes(at, last, findings);
                if !pre {
                    self.promises_vote(at, at, term.0, findings);
                }
            }
            Claim::VoteReply { term, pre: false, granted: true } => {
                self.promises_vote(at, to, term.0, findings);
            }
            Claim::VoteReply { term, pre: false, granted: false }
            | Claim::Confirmed { term, .. } => {
                self.promises_term(at, &durable, term.0, findings);
            }
            Claim::Appended { term, matched } => {
                self.promises_term(at, &durable, term.0, findings);
                self.promises_log(at, term.0, matched.0, findings);
            }
            Claim::Conflict { term, probed } => {
                self.promises_term(at, &durable, term.0, findings);
                self.denies(at, term.0, probed.0, findings);
            }
            Claim::Append { term, commit, .. }
            | Claim::Commit { term, commit }
            | Claim::Heartbeat { term, commit, .. } => self.directs(at, term.0, commit.0, findings),
            Claim::Stored { term, index } => {
                self.directs(at, term.0, 0, findings);
                self.vouches(at, to, &durable, term.0, index.0, findings);
            }
            Claim::Snapshot { term, last, .. } => {
                self.directs(at, term.0, last.index.0, findings);
                self.sends_state(at, last, findings);
            }
            Claim::Received { term, .. } => self.promises_term(at, &durable, term.0, findings),
            Claim::TimeoutNow { term } => self.directs(at, term.0, 0, findings),
            Claim::Offer { term } => {
                self.directs(at, term.0, 0, findings);
                self.check_reset_permission(at, to, findings);
            }
            // A leader sends a snapshot of what it has applied, so it regards that as committed. A
            // pre-vote promises nothing, and client requests are checked by what clients see.
            Claim::VoteReply { pre: true, .. }
            | Claim::Write { .. }
            | Claim::Refused { .. }
            | Claim::Read { .. }
            | Claim::ReadAt { .. }
            | Claim::Other => {}
        }
    }

    /// Checks that a candidate is a voter by the log that it had then, or was one before the last
    /// change of members: it may be the only node with the newest log.
    fn asks_for_votes(&self, at: usize, last: EntryId, findings: &mut Findings) {
        let then = self.tree.at(self.nodes[at].now.last, last.index.0);
        let Some(then) = then.filter(|place| self.tree.entry(*place).term == last.term.0) else {
            return;
        };
        let configuration = self.tree.entry(then).configuration;
        let before = self.tree.entry(self.tree.parent(configuration)).configuration;
        let is_among = |seats: &Seats| seats.iter().any(|(id, _)| *id == self.names[at]);
        let learns =
            self.members(configuration).is_some_and(|members| is_among(members.learners()));
        let voted = self.members(before).is_some_and(|members| members.halves().any(is_among));
        if learns && !voted {
            findings
                .broken(Rule::S1, || format!("{} is a learner, but starts an election", name(at)));
        }
    }

    /// Checks that a snapshot from a leader is the state after a committed entry.
    fn sends_state(&self, at: usize, last: EntryId, findings: &mut Findings) {
        if self.committed_at(last).is_none() {
            findings.broken(Rule::S13, || {
                format!("{} sends a snapshot up to {last}, which is not committed", name(at))
            });
        }
    }

    /// Checks that the vote of a node is durable.
    fn promises_vote(&mut self, at: usize, candidate: usize, term: u64, findings: &mut Findings) {
        self.comparisons.promises += 1;
        let storage = self.nodes[at].storage.expect("who speaks has a storage");
        let now = self.nodes[at].now;
        if let Some(life) = self.nodes[candidate].storage {
            let first = *self.granted.entry((storage, term)).or_insert(life);
            if first != life {
                findings.broken(Rule::S2, || {
                    format!(
                        "{} votes for two incarnations of {} in term {term}",
                        name(at),
                        name(candidate)
                    )
                });
            }
        }
        let candidate = self.namesake(candidate);
        match self.votes.get(&(storage, term)) {
            Some(vote) if *vote == candidate => {}
            None if (now.term, now.vote) == (term, Some(candidate)) => {
                findings.broken(Rule::S4, || {
                    let (node, candidate) = (name(at), name(candidate));
                    format!(
                        "{node} sends its vote for {candidate} in term {term} before that is \
                         durable"
                    )
                })
            }
            vote => findings.broken(Rule::S2, || {
                let (node, candidate, vote) = (name(at), name(candidate), voted(vote.copied()));
                format!(
                    "{node} votes for {candidate} in term {term}, but has already voted for {vote}"
                )
            }),
        }
    }

    /// Checks that this term, or a later one, is durable.
    fn promises_term(&mut self, at: usize, durable: &Image, term: u64, findings: &mut Findings) {
        self.comparisons.promises += 1;
        if durable.term < term {
            findings.broken(Rule::S4, || {
                format!(
                    "{} sends a message of term {term}, but only term {} is durable",
                    name(at),
                    durable.term
                )
            });
        }
    }

    /// Checks that the log equals that of the leader of a term.
    fn promises_log(&mut self, at: usize, term: u64, matched: u64, findings: &mut Findings) {
        let storage = self.nodes[at].storage.expect("who speaks has a storage");
        if matched == 0
            || self.leaders_logs(term).any(|log| self.has_agreed(storage, term, log, matched))
        {
            return;
        }
        let agrees = |log: Place| {
            self.tree
                .at(log, matched)
                .is_some_and(|place| self.tree.holds(self.nodes[at].now.last, place))
        };
        if self.leaders_logs(term).any(agrees) {
            findings.broken(Rule::S4, || {
                format!(
                    "{} acknowledges up to {matched} in term {term} before that is durable",
                    name(at)
                )
            });
        } else {
            findings.broken(Rule::S10, || {
                format!(
                    "{} acknowledges entries of the leader of term {term} up to {matched}, but \
                     its log differs",
                    name(at)
                )
            });
        }
    }

    /// Checks that the log really lacks the leader's entry at an index.
    fn denies(&self, at: usize, term: u64, probed: u64, findings: &mut Findings) {
        let now = self.nodes[at].now;
        if now.term != term || probed == 0 {
            // A message that waited for the disk may refer to an earlier state.
            return;
        }
        // The reply may have waited for the term to become durable, and the entry arrived
        // meanwhile.
        let entered = self.nodes[at].entered;
        let holds = |log: Place| {
            let place = self.tree.at(log, probed);
            place.is_some_and(|place| {
                self.tree.holds(now.last, place) && self.tree.holds(entered, place)
            })
        };
        if self.leaders_logs(term).any(holds) {
            findings.broken(Rule::S10, || {
                format!(
                    "{} reports entry {probed} of the leader of term {term} as missing, but has it",
                    name(at)
                )
            });
        }
    }

    fn leaders_logs(&self, term: u64) -> impl Iterator<Item = Place> {
        self.leaderships_of(term).map(|leadership| leadership.last)
    }

    /// Checks that only a leader sends these messages, and that it has committed what it calls
    /// committed.
    fn directs(&self, at: usize, term: u64, commit: u64, findings: &mut Findings) {
        if self.leadership(term, self.nodes[at].storage).is_none() {
            findings.broken(Rule::S1, || {
                format!(
                    "{} sends messages as the leader of term {term}, but does not lead it",
                    name(at)
                )
            });
        }
        if commit > self.nodes[at].vitals.commit.0 {
            findings.broken(Rule::S7, || {
                format!(
                    "{} reports the commit index {commit}, but has committed only up to {}",
                    name(at),
                    self.nodes[at].vitals.commit
                )
            });
        }
    }
}
