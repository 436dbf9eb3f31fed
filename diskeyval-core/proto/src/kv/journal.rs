//! The journal: a record of the operations that this node has applied, in the order of the log. The
//! node's Redis server turns them into Pub/Sub messages and keyspace events. A node keeps a journal
//! only while Redis clients subscribe, and that server is its only reader.
//!
//! A *step* is the record of one operation. There are two kinds of keys:
//!
//! - A key with a given prefix holds a *message*, which is how `PUBLISH` travels through the log.
//!   Its step has the whole value.
//! - The step of any *other key* has only the first bytes of the value. If the reader falls behind,
//!   these steps are dropped first, so that bulk writes do not push messages out.
//!
//! This file holds the steps within a limit of memory. Which steps a batch of operations adds is
//! decided in `journal/batches.rs`.
//!
//! Watches (`history.rs`) would not do: they merge the operations of a batch on one key, and treat
//! all keys alike.

mod batches;

use alloc::vec::Vec;

use bytes::Bytes;

use super::Applied;
use crate::types::{Cause, Index, Operations, Update, compact};

/// How much of a value is kept for keys other than messages. The Redis server reads the type of the
/// value from these bytes.
const VALUE_PREFIX_BYTES: usize = 16;

/// Which steps a reader wants.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct JournalScope {
    /// The prefix of the keys of messages.
    pub message_prefix: Bytes,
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
    /// The whole value of a message, or the first bytes of another value, if the operation sets
    /// one. Otherwise it is empty, also for a patch of a value.
    pub value: Bytes,
    /// What the operation has done.
    pub kind: StepKind,
}

/// What an operation has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StepKind {
    /// Metadata at the start of a batch. Its key says which Redis command has caused each of the
    /// following steps, such as "the second one is an `APPEND`".
    Note,
    /// The operation changed nothing. It gets a step only after a `Note`, so that "the second one"
    /// stays the second.
    Nothing,
    /// The key was set.
    Set {
        /// Whether this write gave the key a time to live.
        expires: bool,
    },
    /// The value was incremented.
    Incremented,
    /// The key has got a time to live, or lost it.
    Expiry {
        /// Whether the key has a time to live afterwards.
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
    /// The revision up to which messages may be missing; 0 if none are.
    pub messages_lost_up_to: u64,
    /// The revision up to which steps of other keys may be missing; 0 if none are.
    pub others_lost_up_to: u64,
    /// The questions of other nodes about the subscribers here, each with its number.
    pub questions: Vec<(u64, Bytes)>,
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
    last_index: Index,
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
    pub(crate) fn new(scope: JournalScope, last_index: Index, max_bytes: usize) -> Journal {
        Journal { scope, page: JournalPage::default(), bytes: 0, max_bytes, last_index }
    }

    /// Adds a question of another node to the next page.
    pub(crate) fn ask(&mut self, number: u64, question: Bytes) {
        self.page.questions.push((number, question));
    }

    /// Marks the skipped steps as lost, if the state has jumped to this index by a snapshot or a
    /// reset.
    pub(crate) fn mark_gap_up_to(&mut self, index: Index) {
        if self.last_index != index {
            // A reset moves the index back.
            let lost_up_to = index.max(self.last_index).0;
            self.last_index = index;
            self.page.messages_lost_up_to = lost_up_to;
            self.page.others_lost_up_to = lost_up_to;
        }
    }

    /// Adds the steps of an entry that was just applied. `operations` are those of its batch.
    pub(crate) fn record(
        &mut self,
        index: Index,
        operations: Option<&Operations>,
        outcome: &Applied,
    ) {
        self.mark_gap_up_to(Index(index.0 - 1));
        self.last_index = index;
        match (outcome, operations) {
            (Applied::Batch { decision, updates, .. }, Some(operations)) => {
                self.record_batch(operations, decision, updates);
            }
            // A single command, outside any batch.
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

    fn record_update(&mut self, update: &Update) {
        let kind = match update.cause {
            Cause::Deleted => StepKind::Deleted,
            Cause::Expired => StepKind::Expired,
            // Of these three, only `Set` can occur. `Added`, `Expiry` and times to live occur only
            // in batches, whose steps `record_batch` makes.
            Cause::Set | Cause::Added | Cause::Expiry => StepKind::Set { expires: false },
        };
        self.push(&update.key, update.value.as_deref().unwrap_or_default(), kind);
    }

    fn push(&mut self, key: &[u8], value: &[u8], kind: StepKind) {
        let is_message = key.starts_with(&self.scope.message_prefix);
        if !is_message && !self.scope.other_keys {
            return;
        }
        let kept_value =
            if is_message { value } else { &value[..value.len().min(VALUE_PREFIX_BYTES)] };
        // Copy, because a slice would keep the buffer of the whole batch alive.
        let mut key_and_value = compact(&[key, kept_value]);
        let value = key_and_value.split_off(key.len());
        let key = key_and_value;
        let step = Step { revision: self.last_index.0, key, value, kind };
        self.bytes += step.size();
        self.page.steps.push(step);
    }

    /// Drops the steps of other keys, and the messages as well if they take half of the room.
    #[cold]
    fn shrink(&mut self) {
        self.page.steps.retain(|step| step.key.starts_with(&self.scope.message_prefix));
        self.page.others_lost_up_to = self.last_index.0;
        self.bytes = self.page.steps.iter().map(Step::size).sum();
        if self.bytes > self.max_bytes / 2 {
            self.page.steps = Vec::new();
            self.page.messages_lost_up_to = self.last_index.0;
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
    use crate::types::{Batch, Content, Expect, LeaseAction, LeaseId, Op, Payload, Write};

    fn journal(max_bytes: usize) -> (Machine, Journal) {
        let machine = state([]).machine;
        let scope = JournalScope { message_prefix: "message/".into(), other_keys: true };
        let journal = Journal::new(scope, machine.applied(), max_bytes);
        (machine, journal)
    }

    fn apply((machine, journal): &mut (Machine, Journal), batch: impl Into<Batch>) {
        let (index, operations) =
            (machine.applied().next(), batch.into().into_operations().expect("a batch"));
        let write = Write {
            session: 2,
            seq: index.0,
            floor: 1,
            content: Content::Batch(operations.clone()),
        };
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
        assert_eq!(
            kinds(&mut both.1),
            [StepKind::Set { expires: true }, StepKind::Incremented, StepKind::Deleted]
        );
        apply(&mut both, [Op::read_back("note"), Op::delete("none")]);
        assert_eq!(kinds(&mut both.1), [StepKind::Note, StepKind::Nothing]);
    }

    #[test]
    fn a_batch_that_revokes_a_lease_reports_each_deletion_once() {
        let mut both = journal(usize::MAX);
        apply(&mut both, Op::lease(LeaseAction::Grant(Duration::from_secs(9))));
        let lease = LeaseId(both.0.applied().0);
        let set = |key| Op::set(key, "1").expires(lease);
        apply(&mut both, [set("leased"), set("set again"), Op::set("plain", "1")]);
        both.1.take();

        let revoke = Op::lease(LeaseAction::Revoke(lease));
        apply(&mut both, [Op::delete("set again"), set("set again"), revoke, Op::delete("plain")]);
        let steps = both.1.take().expect("a page").steps;
        let deletions = steps.iter().filter(|step| step.kind == StepKind::Deleted);
        let keys: Vec<&[u8]> = deletions.map(|step| &step.key[..]).collect();
        assert_eq!(keys, ["set again", "plain", "set again", "leased"].map(str::as_bytes));
    }

    #[test]
    fn other_keys_are_dropped_before_messages() {
        let mut both = journal(10_000);
        apply(&mut both, Op::set("message/1", "x".repeat(1000)));
        apply(&mut both, alloc::vec![Op::set("k", "x".repeat(1000)); 200]);
        let page = both.1.take().expect("a page");
        assert_eq!(
            (
                page.steps.len(),
                page.steps[0].value.len(),
                page.messages_lost_up_to,
                page.others_lost_up_to
            ),
            (1, 1000, 0, 4)
        );
        both.1.mark_gap_up_to(Index(9));
        assert_eq!(both.1.take().map(|page| page.messages_lost_up_to), Some(9));
    }
}
