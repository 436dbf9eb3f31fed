//! A map of limited size that all clients share. When it is full, the client with the most entries
//! loses its oldest.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::ClientId;

const MAX_BYTES: usize = 16 << 20;

/// The memory of an entry besides its content.
const OVERHEAD: usize = 256;

/// The owner of the entries of closed connections. A pool may go on with them on another
/// connection.
const NOBODY: ClientId = ClientId(u64::MAX);

/// So many of the latest entries of a closed connection are evicted last.
const KEPT_AFTER_CLOSE: usize = 16;

#[derive(Clone, Debug)]
pub(crate) struct Cache<K, V> {
    entries: BTreeMap<K, V>,
    owners: BTreeMap<ClientId, Owned<K>>,
    /// The owners by their bytes.
    by_bytes: BTreeSet<(usize, ClientId)>,
    bytes: usize,
}

/// The keys of one owner with their sizes, the oldest first, and the sum of the sizes.
type Owned<K> = (VecDeque<(K, usize)>, usize);

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Cache {
            entries: BTreeMap::new(),
            owners: BTreeMap::new(),
            by_bytes: BTreeSet::new(),
            bytes: 0,
        }
    }
}

impl<K: Ord + Clone, V> Cache<K, V> {
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key)
    }

    /// Puts an entry of so many bytes. One that is there already keeps its owner and its age.
    pub(crate) fn put(&mut self, owner: ClientId, key: K, value: V, bytes: usize) {
        if self.entries.insert(key.clone(), value).is_some() {
            return;
        }
        let (mut keys, sum) = self.take(owner);
        keys.push_back((key, OVERHEAD + bytes));
        self.give(owner, (keys, sum + OVERHEAD + bytes));
        while self.bytes > MAX_BYTES
            && let Some((_, largest)) = self.by_bytes.last().copied()
        {
            let (mut keys, sum) = self.take(largest);
            let Some((oldest, bytes)) = keys.pop_front() else { continue };
            self.entries.remove(&oldest);
            self.give(largest, (keys, sum - bytes));
        }
    }

    pub(crate) fn has_entries_of(&self, owner: ClientId) -> bool {
        self.owners.contains_key(&owner)
    }

    /// Passes the entries of a closed connection on to [`NOBODY`].
    pub(crate) fn disown(&mut self, owner: ClientId) {
        let ((mut keys, bytes), (mut all, sum)) = (self.take(owner), self.take(NOBODY));
        all.extend(keys.split_off(keys.len().saturating_sub(KEPT_AFTER_CLOSE)));
        keys.into_iter().rev().for_each(|key| all.push_front(key));
        self.give(NOBODY, (all, sum + bytes));
    }

    fn take(&mut self, owner: ClientId) -> Owned<K> {
        let (keys, bytes) = self.owners.remove(&owner).unwrap_or_default();
        self.by_bytes.remove(&(bytes, owner));
        self.bytes -= bytes;
        (keys, bytes)
    }

    fn give(&mut self, owner: ClientId, (keys, bytes): Owned<K>) {
        if !keys.is_empty() {
            self.owners.insert(owner, (keys, bytes));
            self.by_bytes.insert((bytes, owner));
            self.bytes += bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_evicts_only_its_own_entries() {
        let mut cache = Cache::default();
        cache.put(ClientId(1), 1, (), 1000);
        cache.put(ClientId(2), 2, (), 1000);
        cache.disown(ClientId(2));
        (10..100).for_each(|key| cache.put(ClientId(3), key, (), MAX_BYTES / 20));
        cache.disown(ClientId(3));
        (100..200).for_each(|key| cache.put(ClientId(4), key, (), MAX_BYTES / 200));
        assert_eq!(
            [1, 10, 99, 199].map(|key| cache.get(&key).is_some()),
            [true, false, true, true]
        );
        assert!(cache.bytes <= MAX_BYTES);
    }
}
