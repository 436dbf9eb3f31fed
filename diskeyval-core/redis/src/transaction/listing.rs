//! Counts and lists the keys of a transaction.

use alloc::vec::Vec;

use bytes::{Buf, Bytes};
use diskeyval_proto::KeyRange;
use diskeyval_proto::internal::{Change, KeyRangeExt, ViewExt};

use super::{Entry, Keyspace, Transaction, locate};

/// Returns the name of a key of the store in its database.
fn name(mut key: Bytes) -> Bytes {
    key.advance(locate(&key).map_or(0, |(_, name)| key.len() - name.len()));
    key
}

/// The number of keys that a connection sees in a database, with the changes of its transaction.
pub(super) struct Count {
    database: u8,
    ranges: Vec<KeyRange>,
    keys: usize,
}

impl Transaction<'_> {
    /// Returns the number of keys that a connection sees. The time does not depend on that number.
    pub(crate) fn count(&mut self, keyspace: &Keyspace) -> usize {
        self.listings += 1;
        if let Some(count) = self.count.as_ref().filter(|count| count.database == keyspace.database)
        {
            return count.keys;
        }
        let count = |range: &KeyRange| {
            let changed = self.entries_in(range.clone()).filter(|(_, entry)| entry.has_change());
            changed.fold(self.view.count(range), |count, (key, entry)| {
                count + usize::from(self.exists(key, Some(entry)))
                    - usize::from(self.exists(key, None))
            })
        };
        let ranges = keyspace.ranges(b"", false);
        let keys = ranges.iter().map(count).sum();
        self.count.insert(Count { database: keyspace.database, ranges, keys }).keys
    }

    /// Keeps the number of keys right while a key gets another entry.
    pub(super) fn recount(&mut self, key: &[u8], next: Option<&Entry>) {
        let (before, after) = (self.exists(key, self.set.entries.get(key)), self.exists(key, next));
        if let Some(count) = &mut self.count
            && count.ranges.iter().any(|range| range.contains(key))
        {
            count.keys = count.keys + usize::from(after) - usize::from(before);
        }
    }

    /// Returns whether a key exists if it has this entry.
    fn exists(&self, key: &[u8], entry: Option<&Entry>) -> bool {
        match entry.and_then(|entry| entry.access.change.as_ref()) {
            Some(change) => matches!(change, Change::Set(..)),
            None => self.view.find(key).is_some(),
        }
    }

    fn entries_in(&self, range: KeyRange) -> impl Iterator<Item = (&Bytes, &Entry)> {
        self.set
            .entries
            .range(range.start().clone()..)
            .take_while(move |(key, _)| range.contains(key))
    }

    /// Returns the name of any key that a connection sees, chosen by a random number.
    pub(crate) fn random_name(&mut self, keyspace: &Keyspace, random: usize) -> Option<Bytes> {
        let mut place = random.checked_rem(self.count(keyspace))?;
        for range in keyspace.ranges(b"", false) {
            match self.view.nth(&range, place) {
                Some(key) if !matches!(self.change_of(&key), Some(Change::Deleted)) => {
                    return Some(name(key));
                }
                Some(_) => break,
                None => place -= self.view.count(&range),
            }
        }
        // The place is that of an own change.
        self.list(keyspace, b"", None).next().map(|(name, _)| name)
    }

    /// Returns the names with a prefix that a connection sees after a name, sorted, with their
    /// values.
    pub(crate) fn list(
        &mut self,
        keyspace: &Keyspace,
        prefix: &[u8],
        after: Option<Bytes>,
    ) -> impl Iterator<Item = (Bytes, &[u8])> {
        self.listings += 1;
        let (this, after) = (&*self, after.map(|after| keyspace.stored(&after)));
        let ranges =
            keyspace.ranges(prefix, false).into_iter().filter_map(move |range| match &after {
                Some(after) if after >= range.start() => {
                    range.contains(after).then(|| range.rest(after, false))
                }
                _ => Some(range),
            });
        ranges.flat_map(|range| this.range(range)).map(|(key, value)| (name(key), value))
    }

    /// Returns the keys of a range of the store, sorted, with their values.
    pub(crate) fn range(&self, range: KeyRange) -> impl Iterator<Item = (Bytes, &[u8])> {
        let stored = self.view.pairs(&range).map(|(key, found)| (key.to_bytes(), found.value));
        let mut stored = stored.filter(|(key, _)| self.change_of(key).is_none()).peekable();
        let set = self.entries_in(range).filter_map(|(key, entry)| match &entry.access.change {
            Some(Change::Set(value, _)) => Some((key.clone(), &value[..])),
            _ => None,
        });
        let mut set = set.peekable();
        core::iter::from_fn(move || match (set.peek(), stored.peek()) {
            (Some(new), Some(old)) if new > old => stored.next(),
            (Some(_), _) => set.next(),
            (None, _) => stored.next(),
        })
    }
}
