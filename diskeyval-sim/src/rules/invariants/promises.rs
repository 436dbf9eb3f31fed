//! S16: the condition for leases. A node that has confirmed a round of a leader votes for no other
//! node as long as that round may justify a lease.
//!
//! The time counts from when the leader began the round. The follower heard of it later, and waits
//! longer. This requires even clock rates, so it is checked only where leases are in use.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use diskeyval_proto::inspect::Claim;
use diskeyval_proto::internal::SmallSet;

use super::findings::Findings;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Time, Turn};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Promises {
    lease: Duration,
    /// The nodes that use no lease reads.
    pub(super) without_leases: SmallSet<usize>,
    /// When a leader first sent a round of its term.
    asked: BTreeMap<(usize, u64, u64), Time>,
    /// Candidates that were told by their leader to start an election in this term. For them, no
    /// node has to wait.
    handed_over: BTreeSet<(usize, u64)>,
    /// For each node: when the last round began that it has confirmed in this process run, and the
    /// term of that round.
    promised: Vec<Option<(Time, u64)>>,
}

impl Promises {
    pub(crate) fn new(nodes: usize, lease: Duration) -> Promises {
        Promises {
            lease,
            without_leases: SmallSet::new(),
            asked: BTreeMap::new(),
            handed_over: BTreeSet::new(),
            promised: vec![None; nodes],
        }
    }

    pub(super) fn add_node(&mut self) {
        self.promised.push(None);
    }

    pub(crate) fn check(&mut self, turn: &Turn<'_>, findings: &mut Findings) {
        for (to, word) in turn.words {
            self.says(turn.at, turn.node, *to, &word.claim(), findings);
        }
    }

    fn says(&mut self, at: Time, node: usize, to: usize, claim: &Claim, findings: &mut Findings) {
        match *claim {
            Claim::Heartbeat { term, round, .. }
                if round > 0 && !self.without_leases.contains(&node) =>
            {
                self.asked.entry((node, term.0, round)).or_insert(at);
            }
            Claim::Confirmed { term, round } => {
                let asked = self.asked.get(&(to, term.0, round)).copied();
                self.promised[node] = self.promised[node].max(asked.map(|asked| (asked, term.0)));
            }
            Claim::VoteRequest { term, pre: false, handed_over: true, .. } => {
                self.handed_over.insert((node, term.0));
            }
            Claim::VoteReply { term, pre: false, granted: true } => {
                // A vote of an earlier term was waiting for the disk. It cannot elect a rival of
                // that leader.
                let Some((asked, _)) = self.promised[node].filter(|(_, of)| *of < term.0) else {
                    return;
                };
                if at.since(asked) < self.lease && !self.handed_over.contains(&(to, term.0)) {
                    findings.broken(Rule::S16, || {
                        let (node, to, lease) = (name(node), name(to), self.lease);
                        format!(
                            "{node} votes for {to} in term {term}, although it has confirmed a \
                             lease of {lease:?} at {asked}"
                        )
                    });
                }
            }
            _ => {}
        }
    }

    /// Forgets the promises of a process run that has ended.
    pub(crate) fn forget(&mut self, node: usize) {
        self.promised[node] = None;
    }
}

#[cfg(test)]
mod tests {
    use diskeyval_core::{EntryId, Index, Term};

    use super::*;

    const LEASE: Duration = Duration::from_millis(270);

    /// Returns whether it is found that `n2` confirms a round of `n1`, and later votes for `n3`.
    fn votes(asked: u64, heard: u64, voted: u64, handed_over: bool) -> bool {
        let (mut promises, mut findings) = (Promises::new(3, LEASE), Findings::default());
        let at = |millis| Time(0) + Duration::from_millis(millis);
        let (term, next) = (Term(1), Term(2));
        let heartbeat = Claim::Heartbeat { term, commit: Index(0), round: 5 };
        let request =
            Claim::VoteRequest { term: next, pre: false, last: EntryId::default(), handed_over };
        let reply = Claim::VoteReply { term: next, pre: false, granted: true };
        promises.says(at(asked), 0, 1, &heartbeat, &mut findings);
        promises.says(at(heard), 0, 1, &heartbeat, &mut findings);
        promises.says(at(heard), 1, 0, &Claim::Confirmed { term, round: 5 }, &mut findings);
        promises.says(at(voted), 2, 1, &request, &mut findings);
        promises.says(at(voted), 1, 2, &reply, &mut findings);
        findings.take().is_err()
    }

    #[test]
    fn s16_a_node_that_confirmed_a_round_does_not_vote_during_the_lease() {
        assert!(votes(100, 120, 369, false));
        // The time counts from the start of the round.
        assert!(!votes(100, 120, 370, false));
        assert!(!votes(100, 120, 200, true), "it was told to stand for election");
    }

    #[test]
    fn s16_a_restarted_node_has_no_promises() {
        let (mut promises, mut findings) = (Promises::new(2, LEASE), Findings::default());
        let (term, round) = (Term(1), 1);
        promises.says(
            Time(0),
            0,
            1,
            &Claim::Heartbeat { term, commit: Index(0), round },
            &mut findings,
        );
        promises.says(Time(0), 1, 0, &Claim::Confirmed { term, round }, &mut findings);
        promises.forget(1);
        let reply = Claim::VoteReply { term: Term(2), pre: false, granted: true };
        promises.says(Time(0), 1, 0, &reply, &mut findings);
        assert!(findings.take().is_ok());
    }
}
