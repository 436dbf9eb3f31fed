//! The form of a key in the queue of a lock: `lock/LENGTH/NAME/LEASE`.

use alloc::format;

use bytes::Bytes;

use super::LeaseId;

pub(crate) const PREFIX: &[u8] = b"lock/";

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

/// Returns the key that the process with a lease has in the queue of a lock.
pub fn key_in_queue(queue: &[u8], lease: LeaseId) -> Bytes {
    [queue, format!("{:016x}", lease.0).as_bytes()].concat().into()
}
