//! The keys in the queues of locks: `lock/LENGTH/NAME/LEASE`. The quota has a reserve for them.

use bytes::Bytes;

use super::map::Map;
use crate::types::lock_key::{PREFIX, is_lock_key};
use crate::types::state_bytes;

/// Returns what a key takes of the reserve for locks, given the length of its value.
pub(super) fn bytes_of(key: &[u8], value_len: usize) -> usize {
    state_bytes::of_pair(key.len(), value_len) + state_bytes::of_expiry(key.len())
}

/// Returns the keys of a map that are in the queues of locks.
pub(super) fn keys_in(map: &Map) -> impl Iterator<Item = Bytes> {
    map.with_prefix(PREFIX).map(|pair| pair.key().to_bytes()).filter(|key| is_lock_key(key))
}

/// Returns what all keys of a map take of the reserve for locks.
pub(super) fn bytes_in(map: &Map) -> usize {
    let queues =
        map.with_prefix(PREFIX).map(|pair| (pair.key().to_bytes(), pair.found().value.len()));
    queues
        .filter(|(key, _)| is_lock_key(key))
        .map(|(key, value_len)| bytes_of(&key, value_len))
        .sum()
}
