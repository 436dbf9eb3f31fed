//! Checks that a write takes effect as often as its writer may believe, and gets the result of its
//! own entry.

use diskeyval_core::Error;
use diskeyval_proto::inspect::What;

use super::{Asked, Clients, Invocation, Pending, ProcessRun, rules};
use crate::rules::invariants::expiry::Counted;
use crate::rules::invariants::findings::Findings;
use crate::rules::invariants::store::{
    Expired, Sent, WriteId, WriteResult, id_of, is_without_effect,
};
use crate::trace::notes::name;

/// What has become of all requests for one write. Equal requests cannot be told apart in the log.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct WriteRecord {
    /// How often it was requested.
    pub(super) asked: u32,
    /// How often it was refused, or did not match.
    pub(super) without_effect: u32,
    /// How often the log has applied it.
    pub(super) took_effect: u32,
    /// It had not taken effect when its writer learned that it never will.
    pub(super) is_settled_without_effect: bool,
    /// It was written by a client outside the cluster.
    pub(super) is_from_outside: bool,
    /// What the clocks had counted when it was first requested. A later request may have no effect.
    counted: Option<Counted>,
}

impl Clients {
    /// Counts a request for a write.
    pub(super) fn asked_to_write(&mut self, sent: Sent) -> Asked {
        if let Some(id) = id_of(&sent) {
            let record = self.write_records.entry(id).or_default();
            record.asked += 1;
            record.is_settled_without_effect = false;
            record.counted = record.counted.or(self.counted);
        }
        Asked::Write(sent)
    }

    /// Applies the next committed entry.
    pub(crate) fn committed(&mut self, what: &What, findings: &mut Findings) {
        let took_effect = self.store.apply(what);
        self.check_ended(findings);
        self.check_times(findings);
        let Some(id) = took_effect else { return };
        let record = self.write_records.entry(id).or_default();
        record.took_effect += 1;
        let record = *record;
        self.check_effects(record, findings);
        if record.is_settled_without_effect {
            findings.broken(rules::UNKNOWN_IS_SETTLED, || {
                let index = self.store.applied();
                format!(
                    "entry {index} contains a write that was over when a later one of its node or \
                     client was answered"
                )
            });
        }
    }

    /// Checks the time of the last entry, and that nothing has expired before its own.
    fn check_times(&self, findings: &mut Findings) {
        let index = self.store.applied();
        if let Some(wrong) = self.store.wrong_time() {
            findings.broken(rules::MONOTONIC_TIME, || format!("at entry {index}, {wrong}"));
        }
        for Expired { key, index: set_at, ttl, has_aged } in self.store.expired() {
            let asked =
                self.store.write_at(*set_at).and_then(|id| self.write_records.get(&id)?.counted);
            let lived = self.counted.zip(asked).and_then(|(now, asked)| match has_aged {
                false => Some(now.by_clocks.saturating_sub(asked.by_clocks)),
                true => Some(now.with_outages?.saturating_sub(asked.with_outages?)),
            });
            if let Some(lived) = lived.filter(|lived| lived < ttl) {
                findings.broken(rules::NO_EARLY_EXPIRY, || {
                    format!(
                        "{key:?} expires at entry {index} after {lived:?}, but was to live for \
                         {ttl:?}"
                    )
                });
            }
        }
    }

    /// Returns `false` if there were equal requests, so that it is unknown whose entry the log has.
    fn is_unique(&self, id: &WriteId) -> bool {
        self.write_records.get(id).is_some_and(|record| record.asked == 1)
    }

    /// Checks that no writer has declared a write as ended that a client still waits for.
    fn check_ended(&self, findings: &mut Findings) {
        let Some(ended) = self.store.ended().filter(|id| self.is_unique(id)) else { return };
        let waits = |pending: &Pending| match &pending.asked {
            Asked::Write(sent) => id_of(sent).as_ref() == Some(ended),
            _ => false,
        };
        if let Some((ticket, pending)) =
            self.pending.iter().find(|(_, pending)| waits(pending) && !pending.is_dropped)
        {
            findings.broken(rules::OWN_RESULT, || {
                let (node, index) = (name(pending.node), self.store.applied());
                format!(
                    "{node} has not answered the write {ticket}, but marked it as ended before \
                     entry {index}"
                )
            });
        }
    }

    /// Checks that a write takes effect no more often than it was requested,
    /// and not at all if its writer was told that it has no effect, before or later.
    pub(super) fn check_effects(&self, record: WriteRecord, findings: &mut Findings) {
        let WriteRecord { asked, without_effect, took_effect, is_from_outside, .. } = record;
        let index = self.store.applied();
        let rule = |of_node| if is_from_outside { rules::CLIENT_AT_MOST_ONCE } else { of_node };
        if took_effect > asked {
            findings.broken(rule(rules::AT_MOST_ONCE), || {
                format!(
                    "a value that was written {asked} times has taken effect {took_effect} times \
                     at entry {index}"
                )
            });
        } else if took_effect + without_effect > asked {
            findings.broken(rule(rules::REFUSED_HAS_NO_EFFECT), || {
                format!("a write that was refused, or did not match, takes effect at entry {index}")
            });
        }
    }

    /// Checks the answer to a write at a node.
    pub(super) fn written(
        &mut self,
        node: usize,
        pending: &Pending,
        sent: &Sent,
        result: Result<WriteResult, Error>,
        findings: &mut Findings,
    ) {
        let is_without_effect = match &result {
            Ok(answered) => {
                self.check_outcome(node, pending.invocation, sent, answered, findings);
                self.seen = self.seen.max(answered.revision());
                is_without_effect(sent, answered)
            }
            Err(Error::Refused(_)) => true,
            Err(Error::Unknown(_)) => false,
        };
        self.note_effect(is_without_effect, sent, findings);
        match result {
            Ok(_) => self.settle(node, pending.oldest),
            Err(Error::Unknown(_)) => {
                let write = id_of(sent).map(|id| (pending.number, id));
                self.unknown_outcomes[node].extend(write);
            }
            Err(Error::Refused(_)) => {}
        }
    }

    /// Counts a write whose writer has learned that it has no effect.
    pub(super) fn note_effect(
        &mut self,
        is_without_effect: bool,
        sent: &Sent,
        findings: &mut Findings,
    ) {
        if is_without_effect && let Some(id) = id_of(sent) {
            let record = self.write_records.entry(id).or_default();
            record.without_effect += 1;
            let record = *record;
            self.check_effects(record, findings);
        }
    }

    /// Settles the writes with an unknown outcome that came before a write that was now answered:
    /// if they have not taken effect yet, they never will.
    fn settle(&mut self, node: usize, oldest: u64) {
        let later = self.unknown_outcomes[node].split_off(&oldest);
        let settled = core::mem::replace(&mut self.unknown_outcomes[node], later);
        self.mark_settled(settled.into_values());
    }

    pub(super) fn mark_settled(&mut self, writes: impl Iterator<Item = WriteId>) {
        for id in writes {
            let record = self.write_records.entry(id).or_default();
            // If there were equal requests, it is unknown which of them took effect.
            record.is_settled_without_effect = record.asked == 1 && record.took_effect == 0;
        }
    }

    /// Checks that the outcome is that of the entry that it names, and that this entry is the
    /// node's own write.
    fn check_outcome(
        &mut self,
        node: usize,
        invocation: Invocation,
        sent: &Sent,
        answered: &WriteResult,
        findings: &mut Findings,
    ) {
        let (revision, applied, committed) =
            (answered.revision(), self.process_runs[node].applied, self.store.applied());
        if revision > applied || revision > committed {
            return findings.broken(rules::OWN_RESULT, || {
                let node = name(node);
                format!(
                    "{node} answers a write with revision {revision}, but has applied only up to \
                     {applied}, and {committed} is committed"
                )
            });
        }
        let Invocation { seen, committed: before } = invocation;
        if revision <= seen {
            findings.broken(rules::LINEARIZABLE, || {
                format!(
                    "a write at {} got revision {revision}, but {seen} was visible before it \
                     started",
                    name(node)
                )
            });
        }
        let is_of_observer =
            self.process_runs[node].has_observed && self.is_write_of_observer(sent, answered);
        let owner = &self.names[node];
        let Some(decision) = self.store.decision(revision) else {
            return findings.broken(rules::OWN_RESULT, || {
                format!(
                    "{} answers a write with revision {revision}, which is no write",
                    name(node)
                )
            });
        };
        let is_own = sent.is_logged_as(&decision.sent)
            && decision.owner == *owner
            && decision.outcome.is(answered, revision);
        if !is_own && !is_of_observer {
            let rule = if matches!(sent, Sent::Batch { .. }) {
                rules::BATCH_RESULT
            } else {
                rules::OWN_RESULT
            };
            findings.broken(rule, || {
                let (node, expected) =
                    (name(node), (&decision.owner, &decision.sent, &decision.outcome));
                format!(
                    "{node} answers {sent:?} with {answered:?}, but the result of entry \
                     {revision} is {expected:?}"
                )
            });
        }
        if core::mem::replace(&mut decision.is_answered, true) {
            findings.broken(rules::OWN_RESULT, || {
                format!("{} answers two writes with entry {revision}", name(node))
            });
        }
        if revision <= before {
            findings.broken(rules::SEES_COMMITTED, || {
                let node = name(node);
                format!(
                    "{node} answers a write with revision {revision}, but {before} was committed \
                     before the request"
                )
            });
        }
    }

    /// Checks that a node has answered all writes that it has applied by the end of its turn.
    pub(crate) fn check_waiting(&self, node: usize, findings: &mut Findings) {
        let ProcessRun { before, applied, .. } = self.process_runs[node];
        if before == applied {
            return;
        }
        let waits = self.pending.iter().filter(|(_, pending)| pending.node == node);
        for (ticket, pending) in waits {
            let Asked::Write(sent) = &pending.asked else { continue };
            let Some(id) = id_of(sent).filter(|id| self.is_unique(id)) else { continue };
            if let Some(at) = self.store.decided_at(&id, before, applied) {
                findings.broken(rules::ONE_ANSWER, || {
                    format!(
                        "{} has applied {at}, for which the request {ticket} waits, but does not \
                         answer it",
                        name(node)
                    )
                });
            }
        }
    }
}
