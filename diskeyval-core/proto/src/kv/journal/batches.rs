//! The steps that a batch adds to the journal: one for each operation that has had an effect.
//!
//! # Notes
//!
//! Operations do not show their Redis command: `SET` and `APPEND` both just write a key. So the
//! Redis server begins a batch with a *note*: checks without a condition, which change nothing, and
//! whose keys list the keyspace events. A transaction that reads `a` and appends to `b` becomes:
//!
//! | Position | Operation                                          | Step      |
//! |----------|----------------------------------------------------|-----------|
//! |          | check the key "position 1 is an `append`", encoded | `Note`    |
//! | 0        | check that `a` is unchanged                        | `Nothing` |
//! | 1        | write `b`                                          | `Set`     |
//!
//! The reader finds `b` by its position among the steps. So after a note, an operation without an
//! effect gets a step, too.

use alloc::collections::BTreeMap;

use super::{Journal, StepKind};
use crate::kv::Decision;
use crate::types::{Action, Index, LeaseAction, Op, OpResult, Operations, Update, WriteResult};

impl Journal {
    /// Adds the steps of the batch in the last entry. `updates` has one update for each key that it
    /// has changed.
    pub(super) fn record_batch(
        &mut self,
        operations: &Operations,
        decision: &Decision,
        updates: &[Update],
    ) {
        let Some(results) = results_if_executed_at(self.last_index, operations, decision) else {
            return;
        };
        let notes = operations.iter().take_while(is_note).count();
        let mut has_unnamed_keys = false;
        for (position, (op, result)) in
            operations.iter_at(self.last_index.0).zip(results).enumerate()
        {
            has_unnamed_keys |= matches!(
                op.action,
                Action::Lease(LeaseAction::Revoke(_)) | Action::DeleteRange { .. }
            );
            let kind = match effect(&op.action, result) {
                _ if position < notes => StepKind::Note,
                Some(kind) => kind,
                None if notes > 0 => StepKind::Nothing,
                None => continue,
            };
            self.push(
                &op.key,
                if let Action::Set(value, _) | Action::Append(value, _) = &op.action {
                    value
                } else {
                    &[]
                },
                kind,
            );
        }
        if has_unnamed_keys {
            self.record_unnamed_keys(operations, results, updates);
        }
    }

    /// Adds a step for each key that went with a revoked lease or a range. Only the updates name
    /// these keys, among those that a `Delete` has removed.
    fn record_unnamed_keys(
        &mut self,
        operations: &Operations,
        results: &[OpResult],
        updates: &[Update],
    ) {
        let mut last_steps = BTreeMap::new();
        for (op, result) in operations.iter_at(self.last_index.0).zip(results) {
            if let Some(kind) = effect(&op.action, result) {
                last_steps.insert(op.key, kind);
            }
        }
        for update in updates {
            if update.value.is_none() && last_steps.get(&update.key) != Some(&StepKind::Deleted) {
                self.record_update(update);
            }
        }
    }
}

/// Returns the result of each operation, if the entry at `index` has executed the batch, and has
/// not undone it.
///
/// A retry executes nothing. If entry 10 has executed a batch, its retry in entry 12 comes in one
/// of two forms:
///
/// - Through the same node, it is not `Decision::First`.
/// - From a remote client through another node, it is `Decision::First`, since it is new to that
///   node's session. But its result has the revision 10.
fn results_if_executed_at<'d>(
    index: Index,
    operations: &Operations,
    decision: &'d Decision,
) -> Option<&'d [OpResult]> {
    let Decision::First(result) = decision else { return None };
    match result {
        WriteResult::Batch(batch) if batch.revision == index.0 => {
            // A batch is all or nothing, unless its operations are independent.
            let may_have_effect = batch.applied || operations.independent;
            may_have_effect.then_some(&batch.results[..])
        }
        // The short form of the result of a batch with one `Set`.
        WriteResult::OneSet(revision) if *revision == index.0 => Some(&[OpResult::Set]),
        _ => None,
    }
}

fn is_note(op: &Op) -> bool {
    op.action == Action::Check && op.condition.is_none()
}

/// Returns what an operation has done to its key, or `None` if it has had no effect on it.
fn effect(action: &Action, result: &OpResult) -> Option<StepKind> {
    match (action, result) {
        (
            Action::Set(_, expiry) | Action::Patch(_, expiry) | Action::Append(_, expiry),
            OpResult::Set,
        ) => Some(StepKind::Set { expires: expiry.is_end() }),
        (Action::Add { .. }, OpResult::Value(_)) => Some(StepKind::Incremented),
        (Action::Expire(expiry), OpResult::Expires { found: true }) => {
            Some(StepKind::Expiry { expires: expiry.is_end() })
        }
        (Action::Delete, OpResult::Deleted { found: true }) => Some(StepKind::Deleted),
        _ => None,
    }
}
