//! The operations of a batch that look at a range of keys.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Machine;
use super::batch::Changes;
use crate::kv::{MAX_EXPIRED_PER_TICK, is_lock_key};
use crate::mutants::mutate;
use crate::types::{KeyRange, Level, OpResult, appended_from, prefix_of_appended};

/// The most keys that the deleted ranges of one batch span, and the most bytes of those keys with
/// their values. All nodes must use the same limits.
const MAX_SPANNED_KEYS: usize = MAX_EXPIRED_PER_TICK;
const MAX_SPANNED_BYTES: usize = 64 << 20;

/// An append looks at so many keys after its own for an entry of its feed.
const MAX_PASSED_KEYS: usize = 64;

impl Machine {
    /// Returns the revision of the first key with a prefix.
    pub(super) fn first_revision_with_prefix(&self, prefix: &[u8]) -> Option<u64> {
        self.map.with_prefix(prefix).next().map(|pair| pair.found().revision)
    }

    /// Returns the revision of a stored entry that an appended key would not sort after.
    ///
    /// Revisions start again in a cluster that has imported the keys of another. A cursor would
    /// miss a key that sorts before those. Below level 5, any key counts as an entry.
    pub(super) fn revision_in_the_way(&self, appended: &Bytes) -> Option<u64> {
        let later = appended_from(appended.clone());
        let mut later = self.map.range(appended, later.end().map(|end| &end[..])).peekable();
        let first = later.peek()?.found().revision;
        let knows_entries = self.level >= Level::Five;
        mutate!(knows_entries, NewGuardAtLevelFour => true);
        if !knows_entries {
            return Some(first);
        }
        let feed = KeyRange::feed(appended.slice_ref(prefix_of_appended(appended)));
        let entry = later.take(MAX_PASSED_KEYS).find(|pair| feed.contains(&pair.key().to_bytes()));
        entry.map(|pair| pair.found().revision)
    }

    /// Deletes all keys of a range, or none if they are too many.
    pub(super) fn delete_range(
        &mut self,
        revision: u64,
        range: &KeyRange,
        changes: &mut Changes,
    ) -> OpResult {
        let (start, end) = (range.start(), range.end().map(|end| &end[..]));
        let count = self.map.count(start, end);
        let too_many = OpResult::OutOfRange { value: i64::try_from(count).unwrap_or(i64::MAX) };
        let (spanned_keys, spanned_bytes) = &mut changes.spanned;
        if *spanned_keys + count > MAX_SPANNED_KEYS {
            return too_many;
        }
        // They count even if their bytes are too many: that bounds the time of a batch.
        *spanned_keys += count;
        let (mut keys, mut bytes) = (Vec::with_capacity(count), *spanned_bytes);
        for pair in self.map.range(start, end) {
            let key = pair.key().to_bytes();
            let is_of_lock = is_lock_key(&key);
            mutate!(is_of_lock, RangeTakesLocks => false);
            if range.selects(&key) && !is_of_lock {
                bytes += key.len() + pair.found().value.len();
                keys.push(key);
            }
        }
        if bytes > MAX_SPANNED_BYTES {
            return too_many;
        }
        *spanned_bytes = bytes;
        let deleted = u32::try_from(keys.len()).unwrap_or(u32::MAX);
        for key in keys {
            let previous_expiry = self.expiries.get(&key);
            if let Some(update) = self.delete(key, revision) {
                changes.record(update, previous_expiry);
            }
        }
        OpResult::DeletedRange { keys: deleted }
    }
}
