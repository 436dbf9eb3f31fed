//! The journal: every operation that has taken effect, for the one reader of a node that asks for them.
//!
//! A watch reports one update for each key of a batch, with its values, from a history that all keys share. Redis clients need an
//! event for each command, and must not lose their messages to an import. So while they subscribe, the Redis port reads this
//! journal. It has a step for each operation, without the values, and drops the steps of other keys before those of messages.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Applied, Decision};
use crate::types::{
    Action, Cause, Expiry, Index, LeaseAction, Op, OpResult, Operations, Update, WriteResult, compact,
};

/// How much of a value is kept if its key is no message. The first bytes show the type of a value.
const VALUE_PREFIX_BYTES: usize = 16;

/// Which steps a reader wants.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct JournalScope {
    /// Keys with this prefix are messages: their steps have the whole value.
    pub messages: Bytes,
    /// Whether the steps of all other keys are wanted, too.
    pub other_keys: bool,
}

/// An operation of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Step {
    /// The revision of the entry.
    pub revision: u64,
    /// The key of the operation.
    pub key: Bytes,
    /// The value of a message, or the start of another value that was set.
    pub value: Bytes,
    /// What the operation has done.
    pub kind: StepKind,
}

/// What an operation has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StepKind {
    /// The key is a note to the readers of the journal: a check without a condition, at the start of its batch.
    Note,
    /// Nothing has changed. Only batches with a note have such steps, so that the note can name each
    /// operation by its position.
    Nothing,
    /// The key was set, with a time to live or without a new one.
    Set {
        /// Whether the key has got a time to live.
        expires: bool,
    },
    /// A number was added.
    Added,
    /// The key has got a time to live, or lost it.
    Expiry {
        /// Whether the key expires now.
        expires: bool,
    },
    /// The key was deleted.
    Deleted,
    /// The time of the key was over.
    Expired,
}

/// The steps since the last page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct JournalPage {
    /// The steps, in the order of the log.
    pub steps: Vec<Step>,
    /// Messages up to this revision may be missing; 0 if none are.
    pub messages_lost: u64,
    /// Steps of other keys up to this revision may be missing; 0 if none are.
    pub others_lost: u64,
}

/// The steps that the reader has not taken yet.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Journal {
    pub(crate) scope: JournalScope,
    /// The next page for the reader.
    page: JournalPage,
    /// The memory of the steps in `page`.
    bytes: usize,
    /// The limit of `bytes`, above which steps are dropped.
    max_bytes: usize,
    /// The last entry that the journal reflects.
    applied: Index,
}

impl Step {
    fn size(&self) -> usize {
        size_of::<Step>() + self.key.len() + self.value.len()
    }
}

impl JournalPage {
    fn is_empty(&self) -> bool {
        *self == JournalPage::default()
    }
}

impl Journal {
    pub(crate) fn new(scope: JournalScope, applied: Index, max_bytes: usize) -> Journal {
        Journal { scope, page: JournalPage::default(), bytes: 0, max_bytes, applied }
    }

    /// Records that the state is at this index. If it has not got there entry by entry, the steps between are
    /// lost.
    pub(crate) fn follow(&mut self, applied: Index) {
        if self.applied != applied {
            let lost = applied.max(self.applied).0;
            self.applied = applied;
            self.page.messages_lost = lost;
            self.page.others_lost = lost;
        }
    }

    /// Adds the steps of an entry that was just applied. `operations` are those of its batch.
    pub(crate) fn record(&mut self, index: Index, operations: Option<&Operations>, applied: &Applied) {
        self.follow(Index(index.0 - 1));
        self.applied = index;
        match (applied, operations) {
            (Applied::Batch { decision: Decision::First(WriteResult::Batch(result)), updates, .. }, Some(operations))
                // A repeated write of a client has the result of the first.
                if result.revision == index.0 && (result.applied || operations.independent) =>
            {
                self.record_batch(operations, &result.results, updates);
            }
            (Applied::Batch { decision: Decision::First(WriteResult::OneSet(revision)), .. }, Some(operations))
                if *revision == index.0 =>
            {
                self.record_batch(operations, &[OpResult::Set], &[]);
            }
            (Applied::Write { update: Some(update), .. }, _) => self.record_update(update),
            (Applied::Expired { updates }, _) => {
                for update in updates {
                    self.record_update(update);
                }
            }
            _ => {}
        }
        if self.bytes > self.max_bytes {
            self.shrink();
        }
    }

    fn record_batch(&mut self, operations: &Operations, results: &[OpResult], updates: &[Update]) {
        let is_note = |op: &Op| op.action == Action::Check && op.condition.is_none();
        let notes = operations.iter().take_while(is_note).count();
        let expires = |expiry| matches!(expiry, Expiry::After(_) | Expiry::Lease(_));
        let mut has_revoked = false;
        for (position, (op, result)) in operations.iter().zip(results).enumerate() {
            has_revoked |= matches!(op.action, Action::Lease(LeaseAction::Revoke(_)));
            let kind = match (&op.action, result) {
                _ if position < notes => StepKind::Note,
                (Action::Set(_, expiry) | Action::Patch(_, expiry), OpResult::Set) => {
                    StepKind::Set { expires: expires(*expiry) }
                }
                (Action::Add { .. }, OpResult::Value(_)) => StepKind::Added,
                (Action::Expire(expiry), OpResult::Expires { found: true }) => {
                    StepKind::Expiry { expires: expires(*expiry) }
                }
                (Action::Delete, OpResult::Deleted { found: true }) => StepKind::Deleted,
                _ if notes > 0 => StepKind::Nothing,
                _ => continue,
            };
            self.push(&op.key, if let Action::Set(value, _) = &op.action { value } else { &[] }, kind);
        }
        // No operation names the keys of a lease. Nodes write no other deletion beside its end.
        if has_revoked {
            for update in updates.iter().filter(|update| update.value.is_none()) {
                self.record_update(update);
            }
        }
    }

    fn record_update(&mut self, update: &Update) {
        let kind = match update.cause {
            Cause::Deleted => StepKind::Deleted,
            Cause::Expired => StepKind::Expired,
            Cause::Set | Cause::Added | Cause::Expiry => StepKind::Set { expires: false },
        };
        self.push(&update.key, update.value.as_deref().unwrap_or_default(), kind);
    }

    fn push(&mut self, key: &[u8], value: &[u8], kind: StepKind) {
        let is_message = key.starts_with(&self.scope.messages);
        if !is_message && !self.scope.other_keys {
            return;
        }
        // Copies: the key of a batch would hold the memory of all its values.
        let mut both =
            compact(&[key, if is_message { value } else { &value[..value.len().min(VALUE_PREFIX_BYTES)] }]);
        let value = both.split_off(key.len());
        let step = Step { revision: self.applied.0, key: both, value, kind };
        self.bytes += step.size();
        self.page.steps.push(step);
    }

    /// Drops the steps of other keys, and the messages as well if they take half of the room.
    #[cold]
    fn shrink(&mut self) {
        self.page.steps.retain(|step| step.key.starts_with(&self.scope.messages));
        self.page.others_lost = self.applied.0;
        self.bytes = self.page.steps.iter().map(Step::size).sum();
        if self.bytes > self.max_bytes / 2 {
            self.page.steps = Vec::new();
            self.page.messages_lost = self.applied.0;
            self.bytes = 0;
        }
    }

    /// Removes and returns the steps so far, unless there is nothing to report.
    pub(crate) fn take(&mut self) -> Option<JournalPage> {
        self.bytes = 0;
        let page = core::mem::take(&mut self.page);
        if page.is_empty() { None } else { Some(page) }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;
    use crate::internal::fixtures::state;
    use crate::kv::Machine;
    use crate::types::{Batch, Content, Expect, Payload, Write};

    fn journal(max_bytes: usize) -> (Machine, Journal) {
        let machine = state([]).machine;
        let scope = JournalScope { messages: "message/".into(), other_keys: true };
        let journal = Journal::new(scope, machine.applied(), max_bytes);
        (machine, journal)
    }

    fn apply((machine, journal): &mut (Machine, Journal), batch: impl Into<Batch>) {
        let (index, operations) =
            (machine.applied().next(), batch.into().into_operations().expect("a batch"));
        let write = Write { session: 2, seq: index.0, floor: 1, content: Content::Batch(operations.clone()) };
        journal.record(index, Some(&operations), &machine.apply(index, Payload::Write(write)));
    }

    fn kinds(journal: &mut Journal) -> Vec<StepKind> {
        journal.take().into_iter().flat_map(|page| page.steps).map(|step| step.kind).collect()
    }

    #[test]
    fn each_operation_with_an_effect_is_a_step() {
        let mut both = journal(usize::MAX);
        apply(&mut both, Op::set("k", "1").expires(Duration::from_secs(1)));
        apply(&mut both, [Op::add("k", 1), Op::delete("none"), Op::delete("k")]);
        apply(&mut both, [Op::set("k", "1"), Op::check("k", Expect::Absent)]);
        assert_eq!(kinds(&mut both.1), [StepKind::Set { expires: true }, StepKind::Added, StepKind::Deleted]);
        apply(&mut both, [Op::read_back("note"), Op::delete("none")]);
        assert_eq!(kinds(&mut both.1), [StepKind::Note, StepKind::Nothing]);
    }

    #[test]
    fn other_keys_are_dropped_before_messages() {
        let mut both = journal(10_000);
        apply(&mut both, Op::set("message/1", "x".repeat(1000)));
        apply(&mut both, alloc::vec![Op::set("k", "x".repeat(1000)); 200]);
        let page = both.1.take().expect("a page");
        assert_eq!(
            (page.steps.len(), page.steps[0].value.len(), page.messages_lost, page.others_lost),
            (1, 1000, 0, 4)
        );
        both.1.follow(Index(9));
        assert_eq!(both.1.take().map(|page| page.messages_lost), Some(9));
    }
}
