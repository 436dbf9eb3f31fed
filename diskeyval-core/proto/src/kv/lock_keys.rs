//! The keys in the queues of locks: `lock/LENGTH/NAME/LEASE`. The quota has a reserve for them.

use super::map::Map;
use crate::types::state_bytes;

const PREFIX: &[u8] = b"lock/";

/// Returns `true` if a key has the form of a place in the queue of a lock.
#[inline]
pub fn is_lock_key(key: &[u8]) -> bool {
    key.strip_prefix(PREFIX)
        .and_then(lease_in)
        .is_some_and(|id| id.len() == 16 && id.iter().all(u8::is_ascii_hexdigit))
}

#[inline(never)]
fn lease_in(rest: &[u8]) -> Option<&[u8]> {
    let mut parts = rest.splitn(2, |byte| *byte == b'/');
    let name_len: usize = str::from_utf8(parts.next()?).ok()?.parse().ok()?;
    parts.next()?.get(name_len..)?.strip_prefix(b"/")
}

/// Returns what a key takes of the reserve for locks, given the length of its value.
#[inline]
pub(super) fn bytes_of(key: &[u8], value: usize) -> usize {
    if is_lock_key(key) {
        state_bytes::of_pair(key.len(), value) + state_bytes::of_expiry(key.len())
    } else {
        0
    }
}

/// Returns the same for all keys.
pub(super) fn bytes_in(map: &Map) -> usize {
    let queues = map.range_from(PREFIX).take_while(|(key, _)| key.starts_with(PREFIX));
    queues.map(|(key, found)| bytes_of(key, found.value.len())).sum()
}
