//! The operations of a batch, as a log entry has them.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::types::{
    Action, Batch, Condition, Expect, Expiry, KeyRange, LeaseAction, LeaseId, prefix_of_appended,
};

/// An operation of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The key.
    pub key: Bytes,
    /// What it does to the key.
    pub effect: Effect,
    /// What the key has to be like.
    pub needs: Needs,
}

/// What an operation does to its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing: only its condition counts.
    Check,
    /// It checks that no key begins with this one.
    CheckNone,
    /// It sets the key to this value, and lets it expire.
    Set(Bytes, Expiry),
    /// It changes when the key expires.
    Expire(Expiry),
    /// It deletes the key.
    Delete,
    /// It grants a lease for this time. There is no key.
    Grant(Duration),
    /// It renews a lease. There is no key.
    Renew(LeaseId),
    /// It ends a lease. There is no key.
    Revoke(LeaseId),
    /// It adds to the number in the key, if the sum lies within these bounds.
    Add {
        /// What is added.
        by: i64,
        /// The bounds, which are included.
        within: (i64, i64),
        /// The expiry that the key gets if it has none.
        expiry: Expiry,
    },
    /// It checks the number of keys in the range that starts with the key.
    CheckCount {
        /// The first key after the range, if it has an upper bound.
        end: Option<Bytes>,
        /// The bounds of the number, which are included.
        within: (u64, u64),
        /// The length of the prefix, if the range is a part of a feed.
        feed: Option<u32>,
    },
    /// It sets a new key to this value, and lets it expire. The key of the operation is the prefix
    /// of the new one.
    Append(Bytes, Expiry),
    /// It reports the key as the batch leaves it.
    Get,
    /// It deletes the range that starts with the key.
    DeleteRange {
        /// The first key after the range, if it has an upper bound.
        end: Option<Bytes>,
        /// The length of the prefix, if the range is a part of a feed.
        feed: Option<u32>,
    },
    /// It reports the time. There is no key.
    Now {
        /// The time may go back.
        resets: bool,
    },
}

impl Effect {
    /// Returns `true` if it changes nothing, and ends its batch unless it matches.
    pub fn is_check(&self) -> bool {
        matches!(self, Effect::Check | Effect::CheckNone | Effect::CheckCount { .. })
    }
}

/// The condition of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Needs {
    /// The key may be like anything.
    Nothing,
    /// The key exists.
    Existence,
    /// The key is like this.
    Like(Expect),
}

/// What an operation of level 3 has besides its [`Operation`].
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LevelThree {
    /// The steps that make the value from the former one: how many bytes to skip, how many to keep,
    /// and what to insert.
    pub patch: Option<Vec<(usize, usize, Bytes)>>,
    /// The revision since which the key has to be absent.
    pub absent_since: Option<u64>,
}

/// Returns for each operation of a batch what [`operations`] leaves out.
#[doc(hidden)]
pub fn level_three(batch: &Batch) -> impl Iterator<Item = LevelThree> {
    batch.operations().map(|op| LevelThree {
        patch: match &op.action {
            Action::Patch(patch, _) => Some(
                patch
                    .steps()
                    .map(|(skip, keep, new)| (skip, keep, Bytes::copy_from_slice(new)))
                    .collect(),
            ),
            _ => None,
        },
        absent_since: if let Some(Condition::AbsentSince(since)) = op.condition {
            Some(since)
        } else {
            None
        },
    })
}

/// Returns the level of a batch, as its writer sends it.
#[doc(hidden)]
pub fn level_of(batch: &Batch) -> u16 {
    batch.level().number()
}

/// Returns `true` if a batch is a chained update with a predecessor: it expects revision 0, which
/// the leader may replace.
#[doc(hidden)]
pub fn has_predecessor(batch: &Batch) -> bool {
    batch.link().is_some_and(|link| link.position > 0)
}

/// Returns the operations of a batch, in order. A patch of a Redis client appears as
/// [`Effect::Set`] of an empty value.
pub fn operations(batch: &Batch) -> impl Iterator<Item = Operation> {
    batch.operations().map(|op| Operation {
        key: if let Action::Append(..) = op.action {
            op.key.slice_ref(prefix_of_appended(&op.key))
        } else {
            op.key.clone()
        },
        effect: match op.action {
            Action::Check => Effect::Check,
            Action::CheckNone => Effect::CheckNone,
            Action::Set(value, expiry) => Effect::Set(value, expiry),
            Action::Patch(_, expiry) => Effect::Set(Bytes::new(), expiry),
            Action::Expire(expiry) => Effect::Expire(expiry),
            Action::Lease(LeaseAction::Grant(ttl)) => Effect::Grant(ttl),
            Action::Lease(LeaseAction::Renew(lease)) => Effect::Renew(lease),
            Action::Lease(LeaseAction::Revoke(lease)) => Effect::Revoke(lease),
            Action::CheckCount { end, within } => {
                let feed = KeyRange::new(op.key.clone(), end.clone()).mark();
                Effect::CheckCount { end, within, feed }
            }
            Action::Append(value, expiry) => Effect::Append(value, expiry),
            Action::Delete => Effect::Delete,
            Action::Add { by, within, expiry } => {
                Effect::Add { by, within: within.unwrap_or((i64::MIN, i64::MAX)), expiry }
            }
            Action::Get => Effect::Get,
            Action::DeleteRange { end, feed } => Effect::DeleteRange { end, feed },
            Action::Now { resets } => Effect::Now { resets },
        },
        needs: match op.condition {
            None => Needs::Nothing,
            Some(Condition::Exists) => Needs::Existence,
            Some(Condition::AbsentSince(_)) => Needs::Like(Expect::Absent),
            Some(Condition::Is(expect)) => Needs::Like(expect),
        },
    })
}
