//! The form of a key in the queue of a lock: `lock/LENGTH/NAME/LEASE`.
//!
//! A queue has every key that begins with `lock/LENGTH/NAME/`. One with another end is a *stray
//! key*: no process has it, and it blocks the lock. Only earlier releases could write one.

use alloc::format;

use bytes::Bytes;

use super::LeaseId;

pub(crate) const PREFIX: &[u8] = b"lock/";

/// Returns `true` if a key is that of a holder or waiter of a lock: `lock/LENGTH/NAME/LEASE`.
///
/// Writes of such a key are refused, so leave it out when you delete or copy many keys.
#[inline(always)]
pub fn is_lock_key(key: &[u8]) -> bool {
    key.first() == PREFIX.first() && matches!(parse_queue_key(key), Some((_, Some(_))))
}

/// Returns `true` for the key of a holder or waiter, and for a stray key.
#[inline(always)]
pub fn is_in_queue(key: &[u8]) -> bool {
    key.first() == PREFIX.first() && parse_queue_key(key).is_some()
}

/// Returns the name of the lock whose queue has a key, and the lease that the key names. A stray
/// key names none.
#[cold]
pub fn parse_queue_key(key: &[u8]) -> Option<(&[u8], Option<LeaseId>)> {
    let mut parts = key.strip_prefix(PREFIX)?.splitn(2, |byte| *byte == b'/');
    // No queue has a sign or a leading zero in its length.
    let digits = parts.next().filter(|digits| matches!(digits, [b'0'] | [b'1'..=b'9', ..]))?;
    let (name, rest) =
        parts.next()?.split_at_checked(str::from_utf8(digits).ok()?.parse().ok()?)?;
    Some((name, parse_lease(rest.strip_prefix(b"/")?)))
}

fn parse_lease(digits: &[u8]) -> Option<LeaseId> {
    let add = |id: u64, digit: &u8| match digit {
        b'0'..=b'9' => Some(id << 4 | u64::from(digit - b'0')),
        b'a'..=b'f' => Some(id << 4 | u64::from(digit - b'a' + 10)),
        _ => None,
    };
    digits.as_array::<16>()?.iter().try_fold(0, add).map(LeaseId)
}

/// Returns the key that the process with a lease has in the queue of a lock.
pub fn key_in_queue(queue: &[u8], lease: LeaseId) -> Bytes {
    [queue, format!("{:016x}", lease.0).as_bytes()].concat().into()
}
