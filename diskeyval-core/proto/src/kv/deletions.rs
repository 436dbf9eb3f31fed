//! The latest deletions. An absent key has no revision, so only they show whether it was there
//! meanwhile.
//!
//! Every node keeps them from its start, for its views. From the first entry of level 3 on, they
//! are part of the replicated state: snapshots have them, and
//! [`Condition::AbsentSince`](crate::types::Condition) depends on them.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::bounded::bounded;

/// The number of latest deletions that count. The result of a condition depends on it, so it never
/// changes.
const REMEMBERED: usize = 1 << 16;

/// The size of the parts that views share. The first deletion after a view copies the last chunk.
const DELETIONS_PER_CHUNK: usize = 256;

/// The revision of a deletion, and the hash of its key.
type Deletion = (u64, u64);

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Deletions {
    /// The deletions, the oldest first. All chunks but the last are full.
    chunks: Arc<Vec<Arc<Vec<Deletion>>>>,
    /// This node has seen every deletion after this revision.
    seen_after: u64,
    /// The revision of the first entry of level 3. All nodes have the deletions after it.
    replicated_after: Option<u64>,
}

/// The replicated deletions, as a snapshot has them.
#[derive(PartialEq, Serialize, Deserialize)]
pub(super) struct StoredDeletions {
    after: u64,
    #[serde(deserialize_with = "bounded::<REMEMBERED, _, _>")]
    deletions: Vec<Deletion>,
}

impl Deletions {
    /// Begins at the revision of a snapshot.
    pub(super) fn restored(revision: u64, stored: Option<StoredDeletions>) -> Deletions {
        let Some(StoredDeletions { after, deletions }) = stored else {
            return Deletions { seen_after: revision, ..Deletions::default() };
        };
        let chunks =
            deletions.chunks(DELETIONS_PER_CHUNK).map(|chunk| Arc::new(chunk.to_vec())).collect();
        Deletions { chunks: Arc::new(chunks), seen_after: after, replicated_after: Some(after) }
    }

    /// Returns what a snapshot of level 3 contains.
    pub(super) fn stored(&self) -> Option<StoredDeletions> {
        let after = self.replicated_after?;
        let mut deletions: Vec<Deletion> =
            self.latest().take_while(|(revision, _)| *revision > after).collect();
        deletions.reverse();
        Some(StoredDeletions { after, deletions })
    }

    #[cfg(test)]
    pub(super) fn are_replicated(&self) -> bool {
        self.replicated_after.is_some()
    }

    pub(super) fn begin_replicating(&mut self, revision: u64) {
        self.replicated_after = Some(revision);
    }

    /// Records the deletion of a key, and forgets the oldest chunk once it no longer counts.
    pub(super) fn push(&mut self, revision: u64, key: &[u8]) {
        let chunks = Arc::make_mut(&mut self.chunks);
        let deletion = (revision, xxh3_64(key));
        match chunks.last_mut().filter(|last| last.len() < DELETIONS_PER_CHUNK) {
            Some(last) => Arc::make_mut(last).push(deletion),
            None => {
                if chunks.len() > REMEMBERED / DELETIONS_PER_CHUNK {
                    chunks.remove(0);
                }
                chunks.push(Arc::new(alloc::vec![deletion]));
            }
        }
    }

    /// Returns the deletions that count, the latest first.
    fn latest(&self) -> impl Iterator<Item = Deletion> {
        self.chunks.iter().rev().flat_map(|chunk| chunk.iter().rev().copied()).take(REMEMBERED)
    }

    /// Returns `true` if this node knows that no entry after a revision has deleted the key.
    pub(super) fn excludes(&self, key: &[u8], since: u64) -> bool {
        if since < self.seen_after {
            return false;
        }
        let hash = xxh3_64(key);
        let mut count = 0;
        for (_, deleted) in self.latest().take_while(|(revision, _)| *revision > since) {
            if deleted == hash {
                return false;
            }
            count += 1;
        }
        // Otherwise a deletion after `since` may have been forgotten.
        count < REMEMBERED
    }

    /// Returns `true` if this node remembers every deletion after a revision.
    pub(super) fn is_complete_since(&self, since: u64) -> bool {
        since >= self.seen_after
            && self.latest().nth(REMEMBERED - 1).is_none_or(|(oldest, _)| oldest <= since)
    }

    /// Returns `true` if this node remembers a deletion after one revision, up to another.
    pub(super) fn has_any(&self, after: u64, until: u64) -> bool {
        self.latest()
            .take_while(|(revision, _)| *revision > after)
            .any(|(revision, _)| revision <= until)
    }

    /// Returns for each key how many of its deletions after a revision this node remembers.
    pub(super) fn count_since(&self, keys: &[&[u8]], since: u64) -> Vec<usize> {
        let mut counts = BTreeMap::new();
        for key in keys {
            counts.insert(xxh3_64(key), 0);
        }
        for (_, hash) in self.latest().take_while(|(revision, _)| *revision > since) {
            if let Some(count) = counts.get_mut(&hash) {
                *count += 1;
            }
        }
        keys.iter().map(|key| counts.get(&xxh3_64(key)).copied().unwrap_or_default()).collect()
    }

    /// Works like [`excludes`](Deletions::excludes), with the same result on all nodes.
    pub(super) fn excludes_on_all_nodes(&self, key: &[u8], since: u64) -> bool {
        self.replicated_after.is_some_and(|after| since >= after) && self.excludes(key, since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_excluded_until_it_is_deleted_or_too_many_others_are() {
        let mut deletions = Deletions::default();
        deletions.push(5, b"k");
        assert_eq!([4, 5].map(|since| deletions.excludes(b"k", since)), [false, true]);
        (1..REMEMBERED).for_each(|_| deletions.push(6, b"other"));
        assert!(deletions.excludes(b"k", 5));
        deletions.push(7, b"other");
        assert_eq!([5, 6].map(|since| deletions.excludes(b"k", since)), [false, true]);
    }

    /// One node has seen many deletions before level 3, and the other has a snapshot.
    #[test]
    fn nodes_decide_alike_whatever_they_have_seen_before() {
        let mut old = Deletions::default();
        (0..1000).for_each(|_| old.push(3, b"before"));
        old.begin_replicating(4);
        old.push(5, b"k");
        let mut new = Deletions::restored(5, old.stored());
        for revision in 6..2 * REMEMBERED as u64 {
            old.push(revision, b"other");
            new.push(revision, b"other");
            if revision % 9973 == 6 {
                for since in [3, 4, 5, revision.saturating_sub(REMEMBERED as u64), revision - 1] {
                    assert_eq!(
                        old.excludes_on_all_nodes(b"k", since),
                        new.excludes_on_all_nodes(b"k", since)
                    );
                }
            }
        }
        assert!(old.chunks.len() <= REMEMBERED / DELETIONS_PER_CHUNK + 1);
        assert_eq!(
            old.stored().map(|stored| stored.deletions),
            new.stored().map(|stored| stored.deletions)
        );
    }
}
