//! Results of batches, and of all writes as a session stores them.

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::{Buf, BufMut, Bytes};
use serde::{Deserialize, Serialize};

use super::{MAX_OPERATIONS, appended_key};
use crate::bounded::bounded;
use crate::types::{Doubt, Error, IntoBytes, Outcome, Refusal, Timestamp, Versioned};

/// The result of a committed batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
#[must_use = "a condition may have failed: check `applied`"]
pub struct BatchResult {
    /// Log index of the batch. All keys that it has changed have this revision.
    pub revision: u64,
    /// Whether every operation took effect. If not, an all-or-nothing batch has changed nothing.
    pub applied: bool,
    /// The result of each operation, in order.
    #[serde(deserialize_with = "bounded::<MAX_OPERATIONS, _, _>")]
    pub results: Vec<OpResult>,
    /// The value that was read back, if the node that answers still has it, or the values of all
    /// `get` operations ([`pack_value`]). It is no part of the replicated state.
    #[serde(skip)]
    pub(crate) value: Option<Bytes>,
    /// The batch has entered the queue of a lock, and the node that answers has no other key in it.
    /// Not replicated either.
    #[serde(skip)]
    pub(crate) holds_lock: bool,
    /// For so many milliseconds, further updates of the changed keys should give way to a far
    /// member. Not replicated either.
    #[serde(skip)]
    pub(crate) pause_ms: u32,
}

/// Stands for the length of a value that the answer lacks.
const LEFT_OUT: u32 = u32::MAX;

/// Adds the value of the next `get` that has found its key: its length, and its bytes.
pub(crate) fn pack_value(values: &mut Vec<u8>, value: Option<&[u8]>) {
    values.put_u32_le(value.and_then(|value| value.len().try_into().ok()).unwrap_or(LEFT_OUT));
    values.put_slice(value.unwrap_or_default());
}

impl BatchResult {
    /// Returns the value that the [`get`](super::Op::get) at this place of the batch has read,
    /// counted from 0. Returns `None` if there is no such key.
    ///
    /// # Errors
    /// - [`Doubt::NoResult`]: the values of the batch have more than 64 KiB in all, or the answer
    ///   was repeated after the key had changed. Read the key by another call. If the batch has
    ///   had no effect, the error is [`Refusal::NotApplied`].
    /// - [`Refusal::BadBatch`]: the operation at that place is no `get`.
    pub fn got(&self, place: usize) -> Result<Option<Versioned>, Error> {
        let Some(&OpResult::Found { revision }) = self.results.get(place) else {
            let why = format!("the batch has no `get` at place {place}, counted from 0");
            return Err(Refusal::BadBatch { why }.into());
        };
        let Some(revision) = revision else { return Ok(None) };
        let has_value =
            |result: &&OpResult| matches!(result, OpResult::Found { revision: Some(_) });
        let value = self.nth_value(self.results[..place].iter().filter(has_value).count());
        let why = "the value is too large for the answer, or has changed since: read it by `get`";
        let value = value.ok_or_else(|| match self.applied {
            true => Error::Unknown(Doubt::NoResult { why: why.into() }),
            false => Refusal::NotApplied { why: why.into() }.into(),
        })?;
        Ok(Some(Versioned { value, revision }))
    }

    fn nth_value(&self, nth: usize) -> Option<Bytes> {
        let mut rest = self.value.clone()?;
        let mut values = core::iter::from_fn(|| match rest.try_get_u32_le().ok()? {
            LEFT_OUT => Some(None),
            len => (len as usize <= rest.len()).then(|| Some(rest.split_to(len as usize))),
        });
        values.nth(nth)?
    }

    /// Returns the place and the result of the first operation that did not match, if there is one.
    pub fn failed(&self) -> Option<(usize, OpResult)> {
        let mut results = self.results.iter().copied().enumerate();
        results.find(|(_, result)| !result.is_applied() && *result != OpResult::Skipped)
    }

    /// Returns the time that a [`now`](super::Op::now) has read, if the batch has one.
    pub fn time(&self) -> Option<Timestamp> {
        self.results.iter().find_map(|result| match result {
            OpResult::Time(time) => Some(*time),
            _ => None,
        })
    }

    /// Returns the key of an [`append`](super::Op::append) with this prefix. `nth` counts all
    /// appends of the batch, from 0.
    pub fn appended(&self, prefix: impl IntoBytes, nth: u16) -> Bytes {
        appended_key(&prefix.into_bytes(), self.revision, nth)
    }

    pub(crate) fn new(revision: u64, applied: bool, results: Vec<OpResult>) -> BatchResult {
        BatchResult { revision, applied, results, value: None, holds_lock: false, pause_ms: 0 }
    }
}

/// The result of one operation of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum OpResult {
    /// A check matched, or a lease was granted or renewed.
    Matched,
    /// The key was set, or appended.
    Set,
    /// The key does not exist any more.
    Deleted {
        /// `true` if the key existed.
        found: bool,
    },
    /// The new value of a counter.
    Value(i64),
    /// The key was not as expected. The operation had no effect.
    Mismatch {
        /// Revision of the key at that time, or `None` if it did not exist.
        actual: Option<u64>,
    },
    /// The value is no number that can be a counter. The operation had no effect.
    NotANumber,
    /// The sum would lie outside of the bounds, or of what a counter can be; or the number of keys
    /// in a range lies outside of its bounds, or is too large to delete. The operation had no
    /// effect.
    OutOfRange {
        /// The value of the counter, which stays, or the number of keys.
        value: i64,
    },
    /// The key expires at another time now, or never.
    Expires {
        /// `true` if the key exists. Otherwise nothing was changed.
        found: bool,
    },
    /// The lease has ended. The operation had no effect.
    NoSuchLease,
    /// The lease has 4096 keys already, or the cluster has 65,536 leases. The operation had no
    /// effect.
    LeaseFull,
    /// The operation had no effect, because another one of the batch did not match.
    Skipped,
    /// A `get` has read its key. [`BatchResult::got`] returns the value.
    Found {
        /// Revision of the key after the batch, or `None` if it does not exist.
        revision: Option<u64>,
    },
    /// A range was deleted.
    DeletedRange {
        /// The number of keys that were deleted.
        keys: u32,
    },
    /// The time of the cluster.
    Time(Timestamp),
}

impl OpResult {
    /// Returns `true` if the operation matched and took effect.
    pub fn is_applied(&self) -> bool {
        match self {
            OpResult::Matched
            | OpResult::Set
            | OpResult::Deleted { .. }
            | OpResult::Value(_)
            | OpResult::Found { .. }
            | OpResult::DeletedRange { .. }
            | OpResult::Time(_)
            | OpResult::Expires { .. } => true,
            OpResult::Mismatch { .. }
            | OpResult::NotANumber
            | OpResult::OutOfRange { .. }
            | OpResult::NoSuchLease
            | OpResult::LeaseFull
            | OpResult::Skipped => false,
        }
    }
}

/// The result of a write, as its session stores it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub(crate) enum WriteResult {
    Command(Outcome),
    Batch(Box<BatchResult>),
    /// The revision of a batch that has set one key. Most writes from outside are, and this needs
    /// no memory of its own.
    OneSet(u64),
}

impl From<BatchResult> for WriteResult {
    fn from(result: BatchResult) -> WriteResult {
        match result.results[..] {
            [OpResult::Set] if result.applied => WriteResult::OneSet(result.revision),
            _ => WriteResult::Batch(Box::new(result)),
        }
    }
}

impl WriteResult {
    /// Adds the advice to leave the keys of a batch alone for a while.
    pub(crate) fn advise_pause(&mut self, pause: Duration) {
        if let Ok(result) = self.clone().into_batch() {
            let pause_ms = u32::try_from(pause.as_millis()).unwrap_or(u32::MAX);
            *self = WriteResult::Batch(Box::new(BatchResult { pause_ms, ..result }));
        }
    }

    /// Returns the result of a batch, or else the outcome of a command.
    pub(crate) fn into_batch(self) -> Result<BatchResult, Outcome> {
        match self {
            WriteResult::Command(outcome) => Err(outcome),
            WriteResult::Batch(result) => Ok(*result),
            WriteResult::OneSet(revision) => {
                Ok(BatchResult::new(revision, true, alloc::vec![OpResult::Set]))
            }
        }
    }
}

/// The stored form. The results of commands are encoded as they were before there were batches.
#[derive(Serialize, Deserialize)]
enum Stored {
    Set { revision: u64 },
    Deleted { revision: u64, found: bool },
    Swapped { revision: u64 },
    Mismatch { revision: u64, actual: u64 },
    Batch(BatchResult),
}

impl From<Stored> for WriteResult {
    fn from(stored: Stored) -> WriteResult {
        WriteResult::Command(match stored {
            Stored::Set { revision } => Outcome::Set { revision },
            Stored::Deleted { revision, found } => Outcome::Deleted { revision, found },
            Stored::Swapped { revision } => Outcome::Swapped { revision },
            Stored::Mismatch { revision, actual } => Outcome::Mismatch { revision, actual },
            Stored::Batch(result) => return result.into(),
        })
    }
}

impl From<WriteResult> for Stored {
    fn from(result: WriteResult) -> Stored {
        match result.into_batch() {
            Err(Outcome::Set { revision }) => Stored::Set { revision },
            Err(Outcome::Deleted { revision, found }) => Stored::Deleted { revision, found },
            Err(Outcome::Swapped { revision }) => Stored::Swapped { revision },
            Err(Outcome::Mismatch { revision, actual }) => Stored::Mismatch { revision, actual },
            Ok(result) => Stored::Batch(result),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_of_commands_are_stored_as_before() {
        for outcome in [
            Outcome::Set { revision: 300 },
            Outcome::Deleted { revision: 1, found: true },
            Outcome::Swapped { revision: 2 },
            Outcome::Mismatch { revision: 3, actual: 9 },
        ] {
            let before = postcard::to_vec(&outcome).expect("bytes");
            let stored = postcard::to_vec(&WriteResult::Command(outcome)).expect("bytes");
            assert_eq!(stored, before);
            assert_eq!(postcard::from_bytes(&before), Ok(WriteResult::Command(outcome)));
        }
    }
}
