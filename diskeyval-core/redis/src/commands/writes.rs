//! Blind writes: commands that become operations of the store without a read.

use alloc::string::ToString;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, Condition, OpExt};
use diskeyval_proto::{Expiry, Op, OpResult};

use super::call::Call;
use super::hash_encoding::is_hash;
use super::shared::Shared;
use super::table::OnKeys;
use crate::protocol::{Failure, NOT_AN_INTEGER, OVERFLOW, Outcome, Reply, WRONG_TYPE, integer};
use crate::transaction::{Event, Transaction};

/// Adds the operations of a command to a list. They are carried out independently of each other.
pub(crate) type Write = fn(&[Bytes], &mut Shared, &mut Vec<Op>) -> Result<WritePlan, Failure>;

/// How a command writes.
pub(crate) enum WritePlan {
    /// By its operations, without a read.
    Blind(ReplyFrom),
    /// With these options, the command has to read first.
    AfterReading(OnKeys),
}

/// A write that needs no read, as its operations.
#[derive(Clone, Debug)]
pub(crate) struct BlindWrite {
    pub(crate) reply: ReplyFrom,
    pub(crate) ops: Vec<Op>,
}

impl BlindWrite {
    /// Carries out the write as a part of a transaction.
    pub(super) fn apply(self, keys: &mut Transaction<'_>) -> Reply {
        let results: Vec<OpResult> = self.ops.into_iter().map(|op| apply(keys, op)).collect();
        self.reply.reply(&results, |key| keys.get(key).is_some_and(|value| is_hash(&value)))
    }

    /// Returns the bytes of its keys and values.
    pub(crate) fn size(&self) -> usize {
        let value = |op: &Op| if let Action::Set(value, _) = op.action() { value.len() } else { 0 };
        self.ops.iter().map(|op| op.key().len() + value(op)).sum()
    }
}

/// How the results of operations become a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReplyFrom {
    Ok,
    /// `OK`, or null if the key was not as expected.
    OkOrNull,
    /// The number of operations that have found their key, or have set it.
    Found,
    /// The new value of this counter.
    Counter(Bytes),
    /// This number, once the operations are committed.
    Count(usize),
    /// A constant reply, whatever becomes of the batch.
    Constant(Reply),
}

impl ReplyFrom {
    /// Returns the reply to operations with these results. `is_hash` is asked about a key that is
    /// no number.
    pub(crate) fn reply(
        self,
        results: &[OpResult],
        mut is_hash: impl FnMut(&Bytes) -> bool,
    ) -> Reply {
        match (self, results) {
            (ReplyFrom::Constant(reply), _) => reply,
            (ReplyFrom::Count(count), _) => Reply::count(count),
            (ReplyFrom::Counter(key), [OpResult::NotANumber]) if is_hash(&key) => {
                Reply::Error(WRONG_TYPE.into())
            }
            (ReplyFrom::Counter(_), [OpResult::Value(sum)]) => Reply::Integer(*sum),
            (ReplyFrom::Counter(_), [OpResult::OutOfRange { .. }]) => Reply::Error(OVERFLOW.into()),
            (ReplyFrom::Counter(_), _) => Reply::Error(NOT_AN_INTEGER.into()),
            (ReplyFrom::OkOrNull, [OpResult::Mismatch { .. }]) => Reply::Null,
            (ReplyFrom::Found, results) => {
                Reply::count(results.iter().filter(|result| has_found(result)).count())
            }
            (ReplyFrom::Ok | ReplyFrom::OkOrNull, _) => Reply::OK,
        }
    }
}

fn has_found(result: &OpResult) -> bool {
    matches!(
        result,
        OpResult::Set | OpResult::Deleted { found: true } | OpResult::Expires { found: true }
    )
}

/// Carries out a write as a part of a transaction.
pub(super) fn in_transaction(call: &mut Call<'_>, write: Write, words: &[Bytes]) -> Outcome {
    let mut ops = Vec::new();
    match write(words, call.shared, &mut ops)? {
        WritePlan::Blind(reply) => Ok(BlindWrite { reply, ops }.apply(&mut call.keys)),
        WritePlan::AfterReading(run) => run(call, words),
    }
}

/// Sets a string, with the events of `SET`.
pub(super) fn set(keys: &mut Transaction<'_>, key: &Bytes, value: Bytes, expiry: Expiry) {
    keys.set(key, value, expiry, Event::Set);
    if let Expiry::After(_) = expiry {
        keys.report(key, Event::Expire);
    }
}

/// Does to a transaction what the store would do with an operation.
fn apply(keys: &mut Transaction<'_>, op: Op) -> OpResult {
    let (key, action, condition) = op.into_parts();
    // Commands have no other condition than whether the key exists.
    let must_exist = condition.map(|condition| condition == Condition::Exists);
    if must_exist.is_some_and(|must_exist| must_exist != keys.get(&key).is_some()) {
        return OpResult::Mismatch { actual: None };
    }
    match action {
        Action::Set(value, expiry) => {
            set(keys, &key, value, expiry);
            OpResult::Set
        }
        Action::Delete => OpResult::Deleted { found: keys.delete(&key, Event::Del) },
        Action::Expire(expiry) => OpResult::Expires { found: keys.expire(&key, expiry) },
        Action::Add { by, .. } => {
            let Some(value) = keys.get(&key).map_or(Some(0), |value| integer(&value)) else {
                return OpResult::NotANumber;
            };
            let Some(sum) = value.checked_add(by) else { return OpResult::OutOfRange { value } };
            keys.set(&key, sum.to_string().into(), Expiry::Keep, Event::IncrBy);
            OpResult::Value(sum)
        }
        Action::Check
        | Action::CheckNone
        | Action::Lease(_)
        | Action::Patch(..)
        | Action::CheckCount { .. }
        | Action::Get
        | Action::DeleteRange { .. }
        | Action::Now { .. }
        | Action::Append(..) => OpResult::Skipped,
    }
}
