//! By how much a write grows the state, for the quota.
//!
//! Deletions in the same write do not count: another write may delete the same key first.

use super::Expiries;
use super::map::Map;
use crate::types::{Action, Expiry, Op, state_bytes};

/// The most bytes that a write adds to a given state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Growth {
    /// By new keys and longer values.
    pub(crate) pairs: usize,
    /// By keys that begin to expire.
    pub(crate) expiries: usize,
}

impl Growth {
    pub(super) fn of_op(op: &Op, map: &Map, expiries: &Expiries) -> Growth {
        let (value, expiry) = match &op.action {
            Action::Set(value, expiry) => (Some(value.len()), *expiry),
            Action::Patch(patch, expiry) => (Some(patch.value_len()), *expiry),
            Action::Add { .. } => (Some(0), Expiry::Keep),
            Action::Expire(expiry) => (None, *expiry),
            Action::Check | Action::CheckNone | Action::Delete | Action::Lease(_) => {
                return Growth::default();
            }
        };
        let pair = |value| state_bytes::of_pair(op.key.len(), value);
        let present = map.get(&op.key).map_or(0, |found| pair(found.value.len()));
        let begins_to_expire =
            matches!(expiry, Expiry::After(_) | Expiry::Lease(_)) && expiries.get(&op.key).is_none();
        Growth {
            pairs: value.map_or(0, |value| pair(value).saturating_sub(present)),
            expiries: if begins_to_expire { state_bytes::of_expiry(op.key.len()) } else { 0 },
        }
    }

    pub(super) fn plus(self, other: Growth) -> Growth {
        Growth { pairs: self.pairs + other.pairs, expiries: self.expiries + other.expiries }
    }
}
