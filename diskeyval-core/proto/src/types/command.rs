//! Commands that change the store, and their results.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{BatchResult, Found, IntoBytes, Op, OpResult};

/// A write: one change of the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Command {
    /// Sets a key to a value, whether or not it exists.
    #[doc(alias = "put")]
    Set {
        /// The key.
        key: Bytes,
        /// The value.
        value: Bytes,
    },
    /// Deletes a key.
    Delete {
        /// The key.
        key: Bytes,
    },
    /// Sets a key to a value if the key is as expected. Otherwise changes nothing.
    #[doc(alias = "cas")]
    CompareAndSet {
        /// The key.
        key: Bytes,
        /// The expected state of the key.
        expect: Expect,
        /// The new value.
        value: Bytes,
    },
}

/// The state of a key that a compare-and-set expects.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Expect {
    /// The key does not exist.
    Absent,
    /// The key has this value.
    Value(Bytes),
    /// The last change of the key has this revision.
    Revision(u64),
}

impl Expect {
    /// Expects that the key has this value ([`Expect::Value`]).
    pub fn value(value: impl IntoBytes) -> Expect {
        Expect::Value(value.into_bytes())
    }

    /// Returns whether a key is as expected.
    pub(crate) fn fits(&self, current: Option<Found<'_>>) -> bool {
        match (self, current) {
            (Expect::Absent, None) => true,
            (Expect::Value(expected), Some(current)) => *expected == current.value,
            (Expect::Revision(expected), Some(current)) => *expected == current.revision,
            (Expect::Absent, Some(_)) | (Expect::Value(_) | Expect::Revision(_), None) => false,
        }
    }

    /// Returns whether no key can be as both expect it.
    pub(crate) fn excludes(&self, other: &Expect) -> bool {
        match (self, other) {
            (Expect::Absent, Expect::Absent)
            | (Expect::Value(_), Expect::Revision(_))
            | (Expect::Revision(_), Expect::Value(_)) => false,
            (Expect::Value(one), Expect::Value(other)) => one != other,
            (Expect::Revision(one), Expect::Revision(other)) => one != other,
            (Expect::Absent, _) | (_, Expect::Absent) => true,
        }
    }
}

/// The result of a write. Each variant is final: the command was committed and applied exactly
/// once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Outcome {
    /// The key was set.
    Set {
        /// Log index of the write.
        revision: u64,
    },
    /// The key does not exist any more.
    Deleted {
        /// Log index of the write.
        revision: u64,
        /// `true` if the key existed.
        found: bool,
    },
    /// The compare-and-set matched, and the key has the new value.
    Swapped {
        /// Log index of the write.
        revision: u64,
    },
    /// The compare-and-set did not match. Nothing was changed.
    Mismatch {
        /// Log index of the write.
        revision: u64,
        /// Revision of the key at that time, or 0 if it did not exist.
        actual: u64,
    },
}

impl Outcome {
    /// Returns the log index of the write. Revisions grow with every write and have gaps; use them
    /// as fencing tokens.
    pub fn revision(&self) -> u64 {
        match *self {
            Outcome::Set { revision }
            | Outcome::Deleted { revision, .. }
            | Outcome::Swapped { revision }
            | Outcome::Mismatch { revision, .. } => revision,
        }
    }
}

/// A value and the revision of its last change. The value is bytes, or the type that a typed read
/// decodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Versioned<T = Bytes> {
    /// The value.
    pub value: T,
    /// Log index of the write that set the value.
    pub revision: u64,
}

impl Command {
    /// Creates a write that sets a key to a value ([`Command::Set`]).
    pub fn set(key: impl IntoBytes, value: impl IntoBytes) -> Command {
        Command::Set { key: key.into_bytes(), value: value.into_bytes() }
    }

    /// Creates a write that deletes a key ([`Command::Delete`]).
    pub fn delete(key: impl IntoBytes) -> Command {
        Command::Delete { key: key.into_bytes() }
    }

    /// Creates a write that sets a key to a value if the key is as expected
    /// ([`Command::CompareAndSet`]).
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::{Command, Expect};
    ///
    /// let lock = Command::compare_and_set("lock", Expect::Absent, "node-1");
    /// assert_eq!(lock.key(), "lock");
    /// ```
    pub fn compare_and_set(key: impl IntoBytes, expect: Expect, value: impl IntoBytes) -> Command {
        Command::CompareAndSet { key: key.into_bytes(), expect, value: value.into_bytes() }
    }

    /// Returns the key.
    pub fn key(&self) -> &Bytes {
        match self {
            Command::Set { key, .. }
            | Command::Delete { key }
            | Command::CompareAndSet { key, .. } => key,
        }
    }

    /// Returns the same as an operation of a batch.
    pub(crate) fn operation(self) -> Op {
        match self {
            Command::Set { key, value } => Op::set(key, value),
            Command::Delete { key } => Op::delete(key),
            Command::CompareAndSet { key, expect, value } => Op::set(key, value).only_if(expect),
        }
    }

    /// Returns the outcome of the command if a batch has carried it out. `None`: that was another
    /// batch.
    pub(crate) fn outcome(&self, result: &BatchResult) -> Option<Outcome> {
        let revision = result.revision;
        match (self, &result.results[..]) {
            (Command::Set { .. }, [OpResult::Set]) => Some(Outcome::Set { revision }),
            (Command::Delete { .. }, [OpResult::Deleted { found }]) => {
                Some(Outcome::Deleted { revision, found: *found })
            }
            (Command::CompareAndSet { .. }, [OpResult::Set]) => Some(Outcome::Swapped { revision }),
            (Command::CompareAndSet { .. }, [OpResult::Mismatch { actual }]) => {
                Some(Outcome::Mismatch { revision, actual: actual.unwrap_or_default() })
            }
            _ => None,
        }
    }

    /// Returns the size of the key and all values in bytes, as it counts for
    /// [`Limits`](crate::Limits).
    pub fn payload(&self) -> usize {
        match self {
            Command::Set { key, value } => key.len() + value.len(),
            Command::Delete { key } => key.len(),
            Command::CompareAndSet { key, expect, value } => {
                let expected =
                    if let Expect::Value(expected) = expect { expected.len() } else { 0 };
                key.len() + value.len() + expected
            }
        }
    }
}

/// Returns the number in a value, if it is one that a counter can have: decimal, without leading
/// zeros or a plus sign.
pub fn counter(value: &[u8]) -> Option<i64> {
    let text = core::str::from_utf8(value).ok()?;
    let digits = text.trim_prefix('-');
    let is_plain = digits.bytes().all(|byte| byte.is_ascii_digit())
        && (!digits.starts_with('0') || text == "0");
    text.parse().ok().filter(|_| is_plain)
}
