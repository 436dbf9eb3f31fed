//! The largest keys, values and writes.

use crate::types::{Action, Command, Condition, Content, Expect, Level, Limits, Refusal};

/// Returns an error if a key, a value or the whole write is too large.
pub(crate) fn check_size(content: &Content, limits: &Limits) -> Result<(), Refusal> {
    let expected = |expect: &Expect| match expect {
        Expect::Value(expected) => check_part("value", expected.len(), limits.max_value),
        Expect::Absent | Expect::Revision(_) => Ok(()),
    };
    let operations = match content {
        Content::Command(command) => {
            check_part("key", command.key().len(), limits.max_key)?;
            return match command {
                Command::Set { value, .. } => check_part("value", value.len(), limits.max_value),
                Command::Delete { .. } => Ok(()),
                Command::CompareAndSet { value, expect, .. } => {
                    expected(expect)?;
                    check_part("value", value.len(), limits.max_value)
                }
            };
        }
        Content::Batch(operations) => operations,
    };
    if operations.bytes.len() <= limits.max_key.min(limits.max_value) && operations.level < Level::Three {
        return Ok(());
    }
    // As large as the largest compare-and-set, for which every buffer has room.
    check_part("batch", operations.bytes.len(), limits.max_key + 2 * limits.max_value)?;
    for op in operations.iter() {
        check_part("key", op.key.len(), limits.max_key)?;
        match &op.action {
            Action::Set(value, _) => check_part("value", value.len(), limits.max_value)?,
            Action::Patch(patch, _) => check_part("value", patch.value_len(), limits.max_value)?,
            _ => {}
        }
        if let Some(Condition::Is(expect)) = &op.condition {
            expected(expect)?;
        }
    }
    Ok(())
}

pub(crate) fn check_part(what: &'static str, size: usize, limit: usize) -> Result<(), Refusal> {
    if size > limit { Err(Refusal::TooLarge { what, size, limit }) } else { Ok(()) }
}
