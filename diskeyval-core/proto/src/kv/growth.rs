//! By how much a write grows the state, for the quota.

use alloc::collections::BTreeMap;

use super::map::Map;
use super::{Expiries, is_lock_key};
use crate::types::{Action, Expiry, Op, Operations, state_bytes};

/// An upper bound of the bytes that a write adds to a given state. Its deletions do not count:
/// another write may delete the same keys first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Growth {
    /// The bytes of new keys and longer values.
    pub(crate) pairs: usize,
    /// The bytes of the expiry of keys that had none.
    pub(crate) expiries: usize,
    /// The part of `pairs` and `expiries` that enters the queues of locks.
    pub(crate) locks: usize,
}

impl Growth {
    pub(super) fn of_op(op: &Op, map: &Map, expiries: &Expiries) -> Growth {
        let (value, expiry) = match &op.action {
            Action::Set(value, expiry) | Action::Append(value, expiry) => {
                (Some(value.len()), *expiry)
            }
            Action::Patch(patch, expiry) => (Some(patch.value_len()), *expiry),
            Action::Add { expiry, .. } => (Some(0), *expiry),
            Action::Expire(expiry) => (None, *expiry),
            Action::Check
            | Action::CheckNone
            | Action::CheckCount { .. }
            | Action::DeleteRange { .. }
            | Action::Get
            | Action::Now { .. }
            | Action::Delete
            | Action::Lease(_) => {
                return Growth::default();
            }
        };
        let pair = |value| state_bytes::of_pair(op.key.len(), value);
        let present = map.find(&op.key).map_or(0, |found| pair(found.value.len()));
        let begins_to_expire = expiry.is_end() && expiries.get(&op.key).is_none();
        let pairs = value.map_or(0, |value| pair(value).saturating_sub(present));
        let expiries = if begins_to_expire { state_bytes::of_expiry(op.key.len()) } else { 0 };
        let is_lock = matches!(expiry, Expiry::Lease(_)) && is_lock_key(&op.key);
        Growth { pairs, expiries, locks: if is_lock { pairs + expiries } else { 0 } }
    }

    pub(super) fn plus(self, other: Growth) -> Growth {
        Growth {
            pairs: self.pairs + other.pairs,
            expiries: self.expiries + other.expiries,
            locks: self.locks + other.locks,
        }
    }
}

/// Returns `true` if a batch frees at least as much of a state as it adds.
pub(super) fn is_balanced(operations: &Operations, map: &Map, expiries: &Expiries) -> bool {
    // The length of the value of a key, and whether the key expires.
    let present =
        |key: &[u8]| map.find(key).map(|found| (found.value.len(), expiries.get(key).is_some()));
    let mut keys = BTreeMap::new();
    for op in operations.iter_at(u64::MAX) {
        // In an independent batch, the operation that frees memory could be left out while the
        // others take effect.
        let may_fail =
            || op.condition.is_some() || op.action.is_check() || op.named_lease().is_some();
        if operations.independent && may_fail() {
            return false;
        }
        let key = keys.entry(op.key.clone()).or_insert_with(|| present(&op.key));
        let expires = |expiry| match expiry {
            Expiry::Keep => key.is_some_and(|(_, expires)| expires),
            Expiry::Never => false,
            Expiry::After(_) | Expiry::At(_) | Expiry::Lease(_) => true,
        };
        *key = match op.action {
            Action::Set(value, expiry) | Action::Append(value, expiry) => {
                Some((value.len(), expires(expiry)))
            }
            Action::Patch(patch, expiry) => Some((patch.value_len(), expires(expiry))),
            Action::Add { expiry, .. } => {
                Some((key.map_or(0, |(len, _)| len), expires(Expiry::Keep) || expiry.is_end()))
            }
            Action::Expire(expiry) => key.map(|(len, _)| (len, expires(expiry))),
            Action::Delete => None,
            // What a range frees does not count.
            Action::DeleteRange { .. }
            | Action::Get
            | Action::Now { .. }
            | Action::Check
            | Action::CheckNone
            | Action::CheckCount { .. }
            | Action::Lease(_) => *key,
        };
    }
    let bytes = |key: &[u8], state: Option<(usize, bool)>| {
        state.map_or(0, |(len, expires)| {
            state_bytes::of_pair(key.len(), len)
                + usize::from(expires) * state_bytes::of_expiry(key.len())
        })
    };
    let after: usize = keys.iter().map(|(key, state)| bytes(key, *state)).sum();
    after <= keys.keys().map(|key| bytes(key, present(key))).sum()
}
