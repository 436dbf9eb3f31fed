//! V7: after every step, a node holds no more than its limits allow.

use diskeyval_core::{Limits, RaftRole};
use diskeyval_proto::Record;
use diskeyval_proto::inspect::{Belief, Burden, Said, Vitals, What};

use super::findings::Findings;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Turn};

/// The overhead of an entry in addition to its key and value, rounded up. The log's own limit
/// counts less of it.
const ENTRY: usize = 256;

/// The largest frame, unless a single entry is larger, with its header.
const FRAME: usize = (256 << 10) + (8 << 10);

#[derive(Clone, Debug, Hash)]
pub(crate) struct Caps {
    pub(crate) limits: Limits,
    /// The term that each node led in its last turn, if any.
    leaderships: Vec<Option<Leadership>>,
    /// Whether the disk of each node was full after its last turn.
    full: Vec<bool>,
}

/// What a leader may hold beyond the limits: its log may have been longer before it was elected.
#[derive(Clone, Copy, Debug, Hash)]
struct Leadership {
    term: u64,
    log: usize,
    uncommitted: usize,
}

impl Caps {
    pub(crate) fn new(nodes: usize, limits: Limits) -> Caps {
        Caps { limits, leaderships: vec![None; nodes], full: vec![false; nodes] }
    }

    pub(super) fn add_node(&mut self) {
        self.leaderships.push(None);
        self.full.push(false);
    }

    pub(crate) fn check(
        &mut self,
        node: usize,
        vitals: &Vitals,
        burden: &Burden,
        findings: &mut Findings,
    ) {
        let limits = &self.limits;
        // A full log does not prevent the first entry of a leader, a genesis, or entries about
        // members. And a leader accepts what its own log has space for, but the log of a follower
        // may reach back further, to its own last snapshot.
        let elections = usize::try_from(vitals.term.0).unwrap_or(usize::MAX);
        let beside = elections.saturating_add(16).saturating_mul(ENTRY);
        let log = limits.log_bytes.saturating_mul(2).saturating_add(beside);
        let unread = limits.max_key + 2 * limits.max_value + FRAME;
        // Writes that no client waits for take no space.
        let write_bytes = if burden.writes == 0 { 0 } else { limits.max_write_bytes };
        let mut check = |what, held, cap| {
            if held > cap {
                findings.broken(Rule::V7, || {
                    format!("{} has {held} {what}, but the limit is {cap}", name(node))
                });
            }
        };
        check("log bytes", burden.log, log);
        check("unsent bytes", burden.unsent, limits.send_buffer);
        check("unprocessed received bytes", burden.unread, unread);
        check("writes", burden.writes, limits.max_writes);
        check("bytes of writes", burden.write_bytes, write_bytes);
        check("reads", burden.reads, limits.max_reads);
        check("unauthenticated connections", burden.strangers, limits.max_strangers);
        check("connections from one node", burden.by_one, limits.max_per_identity);
        check("connections that send nothing", burden.stuck, 0);
        check("connections with outdated certificates", burden.outdated, 0);
        self.check_leader(node, vitals, burden, findings);
    }

    /// Checks that a leader sends entries without an acknowledgement only up to the size of the
    /// window.
    pub(crate) fn check_window(&self, node: usize, belief: &Belief<'_>, findings: &mut Findings) {
        let cap = self.limits.append_window;
        if belief.before_last_append >= cap {
            findings.broken(Rule::V7, || {
                let (sent, peer) = (belief.before_last_append, belief.peer);
                format!(
                    "{} sends entries to {peer} while {sent} bytes are not acknowledged, but the \
                     limit is {cap}",
                    name(node)
                )
            });
        }
    }

    /// Checks that a leader lets its log, and the uncommitted part of it, grow only up to the
    /// limits. Both may have been larger when it was elected. A follower may hold more, since it
    /// learns late what is committed, and accepts the whole log of the leader.
    fn check_leader(
        &mut self,
        node: usize,
        vitals: &Vitals,
        burden: &Burden,
        findings: &mut Findings,
    ) {
        let term = vitals.term.0;
        let present = Leadership { term, log: burden.log, uncommitted: burden.uncommitted };
        let former =
            self.leaderships[node].replace(present).filter(|leadership| leadership.term == term);
        if vitals.role != RaftRole::Leader {
            self.leaderships[node] = None;
        } else if let Some(former) = former {
            let held = [
                ("log bytes", burden.log, self.limits.log_bytes.max(former.log)),
                (
                    "uncommitted bytes",
                    burden.uncommitted,
                    self.limits.max_uncommitted.max(former.uncommitted),
                ),
            ];
            for (what, held, cap) in held {
                if held > cap.saturating_add(16 * ENTRY) {
                    findings.broken(Rule::V7, || {
                        format!(
                            "the leader {} has {held} {what}, but the limit is {cap}",
                            name(node)
                        )
                    });
                }
            }
        }
    }

    /// Checks that a leader refuses client writes while its disk has no space for them.
    pub(crate) fn check_disk(&mut self, turn: &Turn<'_>, full: bool, findings: &mut Findings) {
        let was_full = core::mem::replace(&mut self.full[turn.node], full);
        if !full || !was_full || turn.vitals.role != RaftRole::Leader {
            return;
        }
        let is_write = |record: &&Record| match record {
            Record::Entry { bytes, .. } => Said::parse(bytes.clone())
                .is_some_and(|said| matches!(said.what, What::Write { .. } | What::Batch { .. })),
            _ => false,
        };
        if let Some(Record::Entry { index, .. }) = turn.records.iter().find(is_write) {
            findings.broken(Rule::V7, || {
                format!(
                    "the leader {} accepts a write as entry {index} while its disk is full",
                    name(turn.node)
                )
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use diskeyval_core::{EntryId, Index, Term};

    fn broken(burden: Burden, role: RaftRole) -> bool {
        let mut limits = Limits::default();
        (limits.log_bytes, limits.max_writes, limits.max_reads) = (10_000, 4, 5);
        (limits.send_buffer, limits.max_value, limits.max_uncommitted) = (1_000, 10, 5_000);
        let mut caps = Caps::new(1, limits);
        let vitals = Vitals {
            role,
            term: Term(1),
            last: EntryId::default(),
            commit: Index(0),
            applied: Index(0),
            hands_over: false,
        };
        let mut findings = Findings::default();
        caps.check(0, &vitals, &Burden::default(), &mut findings);
        caps.check(0, &vitals, &burden, &mut findings);
        findings.take().is_err_and(|violation| violation.rule == "V7")
    }

    #[test]
    fn every_exceeded_limit_is_found() {
        let nothing = Burden::default();
        let role = RaftRole::Leader;
        assert!(!broken(
            Burden { log: 10_000, unsent: 1_000, writes: 4, reads: 5, ..nothing },
            role
        ));
        assert!(broken(Burden { log: 15_000, ..nothing }, role));
        assert!(!broken(Burden { log: 15_000, ..nothing }, RaftRole::Follower));
        assert!(broken(Burden { log: 30_000, ..nothing }, RaftRole::Follower));
        assert!(broken(Burden { unsent: 1_001, ..nothing }, role));
        assert!(broken(Burden { unread: 1 << 20, ..nothing }, role));
        assert!(broken(Burden { writes: 5, ..nothing }, role));
        assert!(broken(Burden { reads: 6, ..nothing }, role));
        assert!(broken(Burden { strangers: 65, ..nothing }, role));
        assert!(broken(Burden { by_one: 9, ..nothing }, role));
        assert!(broken(Burden { stuck: 1, ..nothing }, role));
        assert!(broken(Burden { outdated: 1, ..nothing }, role));
        assert!(broken(Burden { uncommitted: 10_000, ..nothing }, role));
        assert!(!broken(Burden { uncommitted: 10_000, ..nothing }, RaftRole::Follower));
    }
}
