//! The keys in the queues of locks: `lock/LENGTH/NAME/LEASE`. The quota has a reserve for them.

use super::map::Map;
use crate::types::state_bytes;

const PREFIX: &[u8] = b"lock/";

/// Returns `true` if a key has the form of a place in the queue of a lock.
#[inline(always)]
pub fn is_lock_key(key: &[u8]) -> bool {
    key.first() == PREFIX.first() && lease_in(key).is_some()
}

#[cold]
fn lease_in(key: &[u8]) -> Option<&[u8]> {
    let mut parts = key.strip_prefix(PREFIX)?.splitn(2, |byte| *byte == b'/');
    let name_len: usize = str::from_utf8(parts.next()?).ok()?.parse().ok()?;
    parts
        .next()?
        .get(name_len..)?
        .strip_prefix(b"/")
        .filter(|id| id.len() == 16 && id.iter().all(u8::is_ascii_hexdigit))
}

/// Returns what such a key takes of the reserve for locks, given the length of its value.
pub(super) fn bytes_of(key: &[u8], value: usize) -> usize {
    state_bytes::of_pair(key.len(), value) + state_bytes::of_expiry(key.len())
}

/// Returns the same for all keys.
pub(super) fn bytes_in(map: &Map) -> usize {
    let queues = map.range_from(PREFIX).take_while(|(key, _)| key.starts_with(PREFIX));
    queues.filter(|(key, _)| is_lock_key(key)).map(|(key, found)| bytes_of(key, found.value.len())).sum()
}
