//! What the sender of a batch learns besides the result of each change: values, and the time.

use alloc::vec::Vec;

use super::Machine;
use crate::types::{
    Action, BatchResult, Content, Level, Op, OpResult, Operations, WriteResult, pack_value,
};

/// The most bytes of values that are returned with a result. Thousands of answers can wait at once.
const MAX_READ_BACK_BYTES: usize = 64 << 10;

impl Machine {
    /// Carries out each `get` and `now`, after all changes of the batch were made or undone.
    pub(super) fn fill_in_reports(&mut self, ops: &[Op], results: &mut [OpResult]) {
        for (op, result) in ops.iter().zip(results).filter(|(op, _)| op.action.is_report()) {
            *result = self.report(op);
        }
    }

    fn report(&mut self, op: &Op) -> OpResult {
        let Action::Now { resets } = op.action else {
            return OpResult::Found {
                revision: self.map.find(&op.key).map(|found| found.revision),
            };
        };
        if resets {
            self.expiries_mut().clear_floor();
        }
        OpResult::Time(self.expiries.date())
    }

    /// Returns the result of a write as its sender gets it. The stored result stays as it is: it
    /// has to be the same on all nodes, whatever version they run.
    pub(crate) fn for_sender(&self, content: &Content, mut result: WriteResult) -> WriteResult {
        let (Content::Batch(operations), WriteResult::Batch(batch)) = (content, &mut result) else {
            return result;
        };
        if operations.level >= Level::Five {
            self.add_values(operations, batch);
        }
        if let [_, OpResult::Matched] = batch.results[..]
            && batch.value.is_none()
            && let Some(Op { key, action: Action::Check, condition: None, .. }) =
                operations.iter().last()
            && let Some(found) = self.map.find(&key)
        {
            let is_wanted =
                found.revision == batch.revision && found.value.len() <= MAX_READ_BACK_BYTES;
            batch.value = is_wanted.then(|| found.to_bytes());
        }
        // An operation of a batch without effect may have found what an earlier one had set. No key
        // ever has that revision.
        if !batch.applied && !operations.independent {
            let own_revision = Some(batch.revision);
            for (op, result) in operations.iter().zip(&mut batch.results) {
                if let OpResult::Mismatch { actual } = result
                    && *actual == own_revision
                {
                    *actual = match op.action {
                        Action::CheckNone => self.first_revision_with_prefix(&op.key),
                        _ => self.map.find(&op.key).map(|found| found.revision),
                    };
                }
            }
        }
        result
    }

    /// Adds the values of the `get` operations, as far as the keys are unchanged and there is room.
    fn add_values(&self, operations: &Operations, batch: &mut BatchResult) {
        let (mut values, mut room) = (Vec::new(), MAX_READ_BACK_BYTES);
        for (op, result) in operations.iter().zip(&batch.results) {
            if let OpResult::Found { revision: Some(revision) } = *result {
                let found = self.map.find(&op.key).filter(|found| found.revision == revision);
                let value = found.map(|found| found.value).filter(|value| value.len() <= room);
                room -= value.map_or(0, <[u8]>::len);
                pack_value(&mut values, value);
            }
        }
        batch.value = (!values.is_empty()).then(|| values.into());
    }
}
