//! Prefetching: loads the memory of several keys into the CPU cache at once, before they are
//! written one after the other.

use core::hint::black_box;

use super::{Kind, Map, Value};
use crate::types::PREFETCH_BATCH;

impl<V: Value, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Loads what the next write to one key will read into the CPU cache.
    pub(crate) fn prefetch_one(&self, key: &[u8]) {
        black_box(
            self.root.leaf_for(key).guess(key).map(|pair| (pair.prefetch(), pair.prefetch_loose())),
        );
    }

    /// Loads what the next writes to these keys will read into the CPU cache, for at most
    /// [`PREFETCH_BATCH`] keys.
    ///
    /// A map of many keys is mostly outside of the caches. A write waits for its leaf, then for its
    /// pair, then for a loose value. Here the processor waits for all keys at the same time. Each
    /// loop waits for one kind of memory, and is short, so that the processor sees all of its reads
    /// at once.
    pub(crate) fn prefetch<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        // For each key, the node that its search has reached.
        let mut cursors = [(&self.root, &[][..]); PREFETCH_BATCH];
        let mut count = 0;
        for (cursor, key) in cursors.iter_mut().zip(keys) {
            cursor.1 = key;
            count += 1;
        }
        if count < 2 {
            return;
        }
        let cursors = &mut cursors[..count];
        while matches!(cursors[0].0.kind, Kind::Inner(_)) {
            for (node, key) in &mut *cursors {
                if let Kind::Inner(inner) = &node.kind {
                    *node = &inner.children[inner.separators.child_for(key)];
                }
            }
            black_box(
                cursors.iter().filter(|(node, _)| matches!(node.kind, Kind::Leaf(_))).count(),
            );
            for (node, _) in &*cursors {
                match &node.kind {
                    Kind::Inner(inner) => black_box(inner.separators.heads.prefetch()),
                    Kind::Leaf(leaf) => black_box(leaf.prefetch()),
                };
            }
        }
        let mut found = [None; PREFETCH_BATCH];
        for (found, (node, key)) in found.iter_mut().zip(&*cursors) {
            if let Kind::Leaf(leaf) = &node.kind {
                *found = leaf.guess(key);
            }
        }
        black_box(found.iter().flatten().fold(0, |sum, pair| sum ^ pair.prefetch()));
        black_box(found.iter().flatten().fold(0, |sum, pair| sum ^ pair.prefetch_loose()));
    }
}
