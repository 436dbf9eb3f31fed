//! The keys of appends: a prefix, the revision of the batch in 16 hexadecimal digits, and the
//! number of the append in 4.
//!
//! Until a batch is applied, the key has zeros in the place of these digits. So every limit counts
//! its full length.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Action, Op, Operations};
use crate::mutants::mutate;
use crate::types::KeyRange;

/// The number of digits after the prefix.
pub(super) const DIGITS: usize = 20;

/// Returns the key of the append with the number `nth`, counted from 0, in the batch with this
/// revision.
pub fn appended_key(prefix: &[u8], revision: u64, nth: u16) -> Bytes {
    let number = u128::from(revision) << 16 | u128::from(nth);
    let digit = |place: usize| b"0123456789abcdef"[(number >> (4 * place)) as usize & 0xf];
    let mut key = Vec::with_capacity(prefix.len() + DIGITS);
    key.extend_from_slice(prefix);
    key.extend((0..DIGITS).rev().map(digit));
    key.into()
}

/// Returns the prefix of the key of an append.
pub fn prefix_of_appended(key: &[u8]) -> &[u8] {
    &key[..key.len().saturating_sub(DIGITS)]
}

/// Returns `true` if a key has the form of an entry of a feed whose prefix has this length.
pub(crate) fn is_appended(key: &[u8], prefix_len: usize) -> bool {
    let is_digit = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    key.get(prefix_len..).is_some_and(|rest| rest.len() == DIGITS && rest.iter().all(is_digit))
}

/// Returns the range from the key of an append on, in which the keys of later appends with its
/// prefix lie.
///
/// It ends where the first digit changes, which takes 2^60 revisions. So other keys with the
/// prefix, such as `feed/cursor`, are not in it.
pub fn appended_from(key: Bytes) -> KeyRange {
    let through_first_digit = key.len().min(prefix_of_appended(&key).len() + 1);
    let end = KeyRange::prefix(key.slice(..through_first_digit)).end().cloned();
    KeyRange::new(key, end)
}

impl Operations {
    /// Returns the operations as the entry with this revision carries them out: each append has its
    /// key.
    pub(crate) fn iter_at(&self, revision: u64) -> impl Iterator<Item = Op> + use<> {
        let mut appends = 0;
        self.iter().map(move |mut op| {
            if matches!(op.action, Action::Append(..)) {
                let nth = appends;
                mutate!(nth, AppendsShareNumber => 0);
                op.key = appended_key(prefix_of_appended(&op.key), revision, nth);
                appends += 1;
            }
            op
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_names_its_revision_and_its_number() {
        assert_eq!(appended_key(b"feed/", 0x2a, 0x3ff), "feed/000000000000002a03ff");
        assert_eq!(appended_key(b"", u64::MAX, 0), "ffffffffffffffff0000");
    }

    #[test]
    fn the_range_of_later_appends_has_no_earlier_one_and_no_other_name() {
        for revision in [7, 1 << 62] {
            let key = |revision, nth| appended_key(b"feed/", revision, nth);
            let later = appended_from(key(revision, 1));
            assert!(
                later.contains(&key(revision, 1)) && later.contains(&key(revision + (1 << 59), 0))
            );
            assert!(!later.contains(&key(revision, 0)) && !later.contains(b"feed/cursor"));
        }
    }
}
