//! The largest keys, values and writes.
//!
//! Sizes are checked before a write enters the log, and never when it is applied: the limits are
//! options of each node, and all nodes have to apply an entry alike.

use bytes::Bytes;

use crate::config::Limits;
use crate::types::{Action, Command, Condition, Content, Expect, Level, Refusal};

/// Returns an error if a key, a value or the whole write is too large.
pub(crate) fn check_size(content: &Content, limits: &Limits) -> Result<(), Refusal> {
    // An expected value travels in the log entry, like the new one.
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
    // No key or value is longer than the batch that contains it, so a small batch need not be
    // decoded. That does not hold from level three on: a patch of a few bytes can describe a large
    // value.
    if operations.bytes.len() <= limits.max_key.min(limits.max_value)
        && operations.level < Level::Three
    {
        return Ok(());
    }
    // As large as the largest compare-and-set, for which every buffer has room.
    check_part("batch", operations.bytes.len(), limits.max_key + 2 * limits.max_value)?;
    for op in operations.iter() {
        if let Action::CheckCount { end, .. } | Action::DeleteRange { end, .. } = &op.action {
            check_bounds(&op.key, end.as_ref(), limits)?;
            continue;
        }
        check_part("key", op.key.len(), limits.max_key)?;
        match &op.action {
            Action::Set(value, _) | Action::Append(value, _) => {
                check_part("value", value.len(), limits.max_value)?
            }
            // What counts is the value after the patch.
            Action::Patch(patch, _) => check_part("value", patch.value_len(), limits.max_value)?,
            _ => {}
        }
        if let Some(Condition::Is(expect)) = &op.condition {
            expected(expect)?;
        }
    }
    Ok(())
}

/// Returns an error if a bound of a range is too long. The longest one that is useful comes right
/// after the longest key.
pub(crate) fn check_bounds(
    start: &Bytes,
    end: Option<&Bytes>,
    limits: &Limits,
) -> Result<(), Refusal> {
    check_part("bound of a range", start.len().max(end.map_or(0, Bytes::len)), limits.max_key + 1)
}

/// Returns an error that names `what` if it has more than `limit` bytes.
pub(crate) fn check_part(what: &'static str, size: usize, limit: usize) -> Result<(), Refusal> {
    if size > limit { Err(Refusal::TooLarge { what, size, limit }) } else { Ok(()) }
}
