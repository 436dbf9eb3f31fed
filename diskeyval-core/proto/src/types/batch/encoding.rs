//! Encoding of the operations of a batch, in a log entry and before.
//!
//! ```text
//! operations = (head key (value | patch | end of a range)? expected?)*
//! head       = postcard(action and condition, with the lengths of their bytes, length of the key)
//! ```

use alloc::boxed::Box;
use core::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::append::{DIGITS, appended_key, prefix_of_appended};
use super::{Action, ClientWrite, Condition, LeaseAction, MAX_OPERATIONS, Op, Patch};
use crate::types::entry::write_head;
use crate::types::expiry::Encoded;
use crate::types::{Command, Expect, Expiry, LeaseId, Level, is_in_queue, millis};

/// The operations of a batch, encoded one after the other.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Operations {
    /// Those that do not match are left out. Otherwise nothing is changed if one does not match.
    pub(crate) independent: bool,
    pub(crate) count: u32,
    /// The highest level of an operation.
    pub(crate) level: Level,
    /// An operation names a key in the queue of a lock. Other batches need not be decoded for
    /// `requests/lock_keys.rs`.
    pub(crate) names_queue: bool,
    /// The time in milliseconds by the clock of the leader that has appended the batch. Before
    /// that, it is 0, or names a placeholder (`placeholder.rs`).
    pub(crate) time: u64,
    /// The client that has sent the batch, if it was none of the node's program.
    pub(crate) client: Option<Box<ClientWrite>>,
    pub(crate) bytes: Bytes,
}

#[derive(Serialize, Deserialize)]
struct Head {
    action: ActionHead,
    condition: ConditionHead,
    key_len: u32,
}

#[derive(Serialize, Deserialize)]
enum ActionHead {
    Check,
    Set {
        value_len: u32,
        expiry: Encoded,
    },
    Delete,
    Add {
        by: i64,
        within: Option<(i64, i64)>,
    },
    CheckNone,
    Expire(Encoded),
    /// For so many milliseconds.
    Grant(u64),
    Renew(LeaseId),
    Revoke(LeaseId),
    /// Level 3.
    Patch {
        patch_len: u32,
        expiry: Encoded,
    },
    /// Level 4.
    CheckCount {
        end_len: Option<u32>,
        within: (u64, u64),
    },
    /// Level 4.
    Append {
        value_len: u32,
        expiry: Encoded,
    },
    /// Level 5, like all below.
    AddExpiring {
        by: i64,
        within: Option<(i64, i64)>,
        expiry: Encoded,
    },
    Get,
    DeleteRange {
        end_len: Option<u32>,
        feed: Option<u32>,
    },
    Now {
        resets: bool,
    },
}

#[derive(Serialize, Deserialize)]
enum ConditionHead {
    None,
    Absent,
    Exists,
    Value {
        len: u32,
    },
    Revision(u64),
    /// Level 3.
    AbsentSince(u64),
}

impl Head {
    fn level(&self) -> Level {
        match (&self.action, &self.condition) {
            (
                ActionHead::AddExpiring { .. }
                | ActionHead::Get
                | ActionHead::DeleteRange { .. }
                | ActionHead::Now { .. }
                | ActionHead::Set { expiry: Encoded::At(_), .. }
                | ActionHead::Patch { expiry: Encoded::At(_), .. }
                | ActionHead::Append { expiry: Encoded::At(_), .. }
                | ActionHead::Expire(Encoded::At(_)),
                _,
            ) => Level::Five,
            (ActionHead::CheckCount { .. } | ActionHead::Append { .. }, _) => Level::Four,
            (ActionHead::Patch { .. }, _) | (_, ConditionHead::AbsentSince(_)) => Level::Three,
            _ => Level::Two,
        }
    }

    /// Returns `false` for an operation that no program writes, and that has no meaning.
    fn is_valid(&self) -> bool {
        let is_unconditional = matches!(self.condition, ConditionHead::None);
        match self.action {
            ActionHead::CheckCount { .. } | ActionHead::DeleteRange { .. } | ActionHead::Get => {
                is_unconditional
            }
            ActionHead::Now { .. } => is_unconditional && self.key_len == 0,
            ActionHead::AddExpiring { expiry: Encoded::Never | Encoded::Keep, .. } => false,
            ActionHead::Append { .. } => is_unconditional && self.key_len as usize >= DIGITS,
            _ => true,
        }
    }
}

pub(super) fn encode(ops: &[Op]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(ops.iter().map(size).sum());
    ops.iter().for_each(|op| write(op, &mut bytes));
    bytes.freeze()
}

/// Returns about how many bytes an operation takes.
fn size(op: &Op) -> usize {
    24 + op.key.len()
        + if let Action::Set(value, _) | Action::Append(value, _) = &op.action {
            value.len()
        } else {
            0
        }
}

fn write(op: &Op, out: &mut BytesMut) {
    let length = |bytes: &Bytes| u32::try_from(bytes.len()).unwrap_or(u32::MAX);
    let (action, value) = match &op.action {
        Action::Check => (ActionHead::Check, None),
        Action::CheckNone => (ActionHead::CheckNone, None),
        Action::Set(value, expiry) => {
            (ActionHead::Set { value_len: length(value), expiry: (*expiry).into() }, Some(value))
        }
        Action::Patch(Patch(patch), expiry) => {
            (ActionHead::Patch { patch_len: length(patch), expiry: (*expiry).into() }, Some(patch))
        }
        Action::CheckCount { end, within } => (
            ActionHead::CheckCount { end_len: end.as_ref().map(length), within: *within },
            end.as_ref(),
        ),
        Action::Append(value, expiry) => {
            (ActionHead::Append { value_len: length(value), expiry: (*expiry).into() }, Some(value))
        }
        Action::Delete => (ActionHead::Delete, None),
        Action::Expire(expiry) => (ActionHead::Expire((*expiry).into()), None),
        &Action::Add { by, within, expiry } if expiry.is_end() => {
            (ActionHead::AddExpiring { by, within, expiry: expiry.into() }, None)
        }
        &Action::Add { by, within, .. } => (ActionHead::Add { by, within }, None),
        Action::Get => (ActionHead::Get, None),
        Action::DeleteRange { end, feed } => (
            ActionHead::DeleteRange { end_len: end.as_ref().map(length), feed: *feed },
            end.as_ref(),
        ),
        &Action::Now { resets } => (ActionHead::Now { resets }, None),
        Action::Lease(LeaseAction::Grant(ttl)) => (ActionHead::Grant(millis(*ttl)), None),
        Action::Lease(LeaseAction::Renew(lease)) => (ActionHead::Renew(*lease), None),
        Action::Lease(LeaseAction::Revoke(lease)) => (ActionHead::Revoke(*lease), None),
    };
    let (condition, expected) = match &op.condition {
        None => (ConditionHead::None, None),
        Some(Condition::Exists) => (ConditionHead::Exists, None),
        Some(Condition::AbsentSince(revision)) => (ConditionHead::AbsentSince(*revision), None),
        Some(Condition::Is(Expect::Absent)) => (ConditionHead::Absent, None),
        Some(Condition::Is(Expect::Revision(revision))) => {
            (ConditionHead::Revision(*revision), None)
        }
        Some(Condition::Is(Expect::Value(expected))) => {
            (ConditionHead::Value { len: length(expected) }, Some(expected))
        }
    };
    write_head(out, &Head { action, condition, key_len: length(&op.key) });
    out.put_slice(&op.key);
    value.into_iter().chain(expected).for_each(|part| out.put_slice(part));
}

/// Takes the first operation from the bytes; `None` if there is no valid one. Its parts are slices
/// of them.
fn take(bytes: &mut Bytes) -> Option<Op> {
    let (head, rest): (Head, _) = postcard::take_from_bytes(bytes).ok()?;
    let head_len = bytes.len() - rest.len();
    bytes.advance(head_len);
    let mut part = |len: u32| {
        let len = usize::try_from(len).ok().filter(|len| *len <= bytes.len())?;
        Some(bytes.split_to(len))
    };
    let key = part(head.key_len)?;
    let action = match head.action {
        ActionHead::Check => Action::Check,
        ActionHead::CheckNone => Action::CheckNone,
        ActionHead::Set { value_len, expiry } => Action::Set(part(value_len)?, expiry.into()),
        ActionHead::Patch { patch_len, expiry } => {
            Action::Patch(Patch(part(patch_len)?), expiry.into())
        }
        ActionHead::CheckCount { end_len: None, within } => {
            Action::CheckCount { end: None, within }
        }
        ActionHead::CheckCount { end_len: Some(len), within } => {
            Action::CheckCount { end: Some(part(len)?), within }
        }
        ActionHead::Append { value_len, expiry } => Action::Append(part(value_len)?, expiry.into()),
        ActionHead::Delete => Action::Delete,
        ActionHead::Expire(expiry) => Action::Expire(expiry.into()),
        ActionHead::Add { by, within } => Action::Add { by, within, expiry: Expiry::Keep },
        ActionHead::AddExpiring { by, within, expiry } => {
            Action::Add { by, within, expiry: expiry.into() }
        }
        ActionHead::Get => Action::Get,
        ActionHead::DeleteRange { end_len: None, feed } => Action::DeleteRange { end: None, feed },
        ActionHead::DeleteRange { end_len: Some(len), feed } => {
            Action::DeleteRange { end: Some(part(len)?), feed }
        }
        ActionHead::Now { resets } => Action::Now { resets },
        ActionHead::Grant(millis) => {
            Action::Lease(LeaseAction::Grant(Duration::from_millis(millis)))
        }
        ActionHead::Renew(lease) => Action::Lease(LeaseAction::Renew(lease)),
        ActionHead::Revoke(lease) => Action::Lease(LeaseAction::Revoke(lease)),
    };
    let condition = match head.condition {
        ConditionHead::None => None,
        ConditionHead::Absent => Some(Condition::Is(Expect::Absent)),
        ConditionHead::Exists => Some(Condition::Exists),
        ConditionHead::AbsentSince(revision) => Some(Condition::AbsentSince(revision)),
        ConditionHead::Value { len } => Some(Condition::Is(Expect::Value(part(len)?))),
        ConditionHead::Revision(revision) => Some(Condition::Is(Expect::Revision(revision))),
    };
    Some(Op { key, action, condition, mistake: None, why_lasting: None })
}

/// Returns the head and the key of the first operation, and the bytes after it. Nothing is shared,
/// so this is cheaper than [`take`].
fn peek(bytes: &[u8]) -> Option<(Head, &[u8], &[u8])> {
    let (head, rest): (Head, _) = postcard::take_from_bytes(bytes).ok()?;
    let value = match head.action {
        ActionHead::Set { value_len: len, .. }
        | ActionHead::Patch { patch_len: len, .. }
        | ActionHead::Append { value_len: len, .. }
        | ActionHead::DeleteRange { end_len: Some(len), .. }
        | ActionHead::CheckCount { end_len: Some(len), .. } => len,
        _ => 0,
    };
    let expected = if let ConditionHead::Value { len } = head.condition { len } else { 0 };
    let (key, rest) = rest.split_at_checked(head.key_len as usize)?;
    Some((head, key, rest.get(value as usize..)?.get(expected as usize..)?))
}

impl Operations {
    pub(crate) fn first_key(&self) -> &[u8] {
        peek(&self.bytes).map_or(&[], |(_, key, _)| key)
    }

    /// Returns the key if there is only one operation.
    pub(crate) fn only_key(&self) -> Option<&[u8]> {
        (self.count == 1).then(|| peek(&self.bytes))?.map(|(_, key, _)| key)
    }

    /// Returns the command that does the same, if this only sets or appends one key that does not
    /// expire. `may_append` says whether nothing is in the way of an appended key.
    pub(crate) fn plain_set(
        &self,
        revision: u64,
        may_append: impl FnOnce(&Bytes) -> bool,
    ) -> Option<Command> {
        let (head, key, _) = (self.count == 1).then(|| peek(&self.bytes))??;
        let is_append = matches!(head.action, ActionHead::Append { .. });
        let (ActionHead::Set { value_len, expiry } | ActionHead::Append { value_len, expiry }) =
            head.action
        else {
            return None;
        };
        if !matches!(head.condition, ConditionHead::None) || Expiry::from(expiry) != Expiry::Never {
            return None;
        }
        let key = if is_append {
            Some(appended_key(prefix_of_appended(key), revision, 0)).filter(may_append)?
        } else {
            self.bytes.slice_ref(key)
        };
        Some(Command::Set { key, value: self.bytes.slice(self.bytes.len() - value_len as usize..) })
    }

    /// Returns the operations in these bytes. `None` if they are not exactly so many valid ones.
    pub(crate) fn parse(
        independent: bool,
        count: u32,
        time: u64,
        bytes: Bytes,
    ) -> Option<Operations> {
        let mut names_queue = false;
        let (rest, level) = (0..count).try_fold((&bytes[..], Level::Two), |(rest, level), _| {
            let (head, key, rest) = peek(rest)?;
            names_queue |= is_in_queue(key);
            head.is_valid().then(|| (rest, level.max(head.level())))
        })?;
        let is_whole = rest.is_empty();
        let operations =
            Operations { independent, count, level, names_queue, time, client: None, bytes };
        ((1..=MAX_OPERATIONS).contains(&operations.len()) && is_whole).then_some(operations)
    }

    pub(crate) fn len(&self) -> usize {
        usize::try_from(self.count).unwrap_or(usize::MAX)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Op> + use<> {
        let mut rest = self.bytes.clone();
        core::iter::from_fn(move || take(&mut rest))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::types::{Batch, KeyRange, Timestamp};

    fn every_kind() -> Vec<Op> {
        alloc::vec![
            Op::check("a", Expect::Absent),
            Op::check("b", Expect::value("old")),
            Op::set("key", "value").only_if(Expect::Revision(u64::MAX)),
            Op::set("", "").only_if_exists(),
            Op::delete("key").only_if(Expect::value("")),
            Op::add("n", i64::MIN).within(-3..=i64::MAX),
            Op::add("n", 5),
            Op::check_none("lock/4/jobs/"),
            Op::set("k", "v").expires(Duration::from_secs(7)),
            Op::set("k", "v").expires(Expiry::Keep),
            Op::expire("k", Expiry::Never),
            Op::expire("k", LeaseId(u64::MAX)),
            Op::lease(LeaseAction::Grant(Duration::from_millis(u64::MAX))),
            Op::lease(LeaseAction::Renew(LeaseId(3))),
            Op::lease(LeaseAction::Revoke(LeaseId(3))),
            Op::new("k", Action::Patch(Patch::new(b"new", &[]), Expiry::Keep))
                .only_if(Expect::Revision(4)),
            Op::delete("k").with_condition(Condition::AbsentSince(9)),
            Op::check_count(KeyRange::prefix("seats/"), 0..=9),
            Op::check_count(KeyRange::all(), 1..=u64::MAX),
            Op::append("feed/", "v").expires(Duration::from_secs(7)),
            Op::add("n", 1).within(0..=9).expires(Timestamp::from_millis(u64::MAX)),
            Op::delete_range(KeyRange::feed("feed/")),
            Op::delete_range(KeyRange::all()),
            Op::get("k"),
            Op::now(),
        ]
    }

    #[test]
    fn encoding_and_decoding_preserve_everything() {
        let ops = every_kind();
        let operations =
            Batch::from(ops.clone()).independent().into_operations().expect("no mistake");
        assert!(operations.iter().eq(ops));
        let Operations { independent, count, time, bytes, .. } = operations.clone();
        assert_eq!(Operations::parse(independent, count, time, bytes), Some(operations));
    }

    #[test]
    fn an_append_without_its_digits_is_refused_and_so_is_a_condition() {
        for op in [
            Op::new([b'0'; DIGITS - 1], Action::Append("v".into(), Expiry::Never)),
            Op::append("feed/", "v").only_if_exists(),
            Op::check_count(KeyRange::all(), 0..=1).only_if_exists(),
        ] {
            assert_eq!(Operations::parse(false, 1, 0, encode(&[op])), None);
        }
    }

    #[test]
    fn any_other_number_of_operations_is_refused() {
        let Operations { count, bytes, .. } =
            Batch::from(every_kind()).into_operations().expect("no mistake");
        assert_eq!(count, 25);
        for (count, bytes) in [
            (24, bytes.clone()),
            (26, bytes.clone()),
            (25, bytes.slice(..bytes.len() - 1)),
            (0, Bytes::new()),
            (u32::MAX, bytes),
        ] {
            assert_eq!(Operations::parse(false, count, 0, bytes), None, "{count}");
        }
    }
}
