//! Counts keys, and finds them by their position, without walking over them. Each node knows how
//! many pairs are below it.

use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::sync::atomic::{AtomicU64, Ordering};

use super::{Kind, Map, Node, Pair, Value};
use crate::types::is_appended;

/// The number of entries of a feed below a node, if they were counted since its keys last changed.
/// So a count looks only at the leaves that have changed, and a write at no key.
///
/// The high half is the length of the feed's prefix plus 1, and the low half is the number. It only
/// saves time, so it is no part of the state.
#[derive(Default)]
pub(super) struct EntryCount(AtomicU64);

impl EntryCount {
    fn get_or_count(&self, prefix_len: u32, count: impl FnOnce() -> usize) -> usize {
        let (known, tag) = (self.0.load(Ordering::Relaxed), u64::from(prefix_len) + 1);
        if known >> 32 == tag
            && let Ok(count) = usize::try_from(known & u64::from(u32::MAX))
        {
            return count;
        }
        let count = count();
        if let Ok(small) = u32::try_from(count) {
            self.0.store(tag << 32 | u64::from(small), Ordering::Relaxed);
        }
        count
    }
}

impl Clone for EntryCount {
    fn clone(&self) -> EntryCount {
        EntryCount(self.0.load(Ordering::Relaxed).into())
    }
}

impl Hash for EntryCount {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<V: Value, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Returns the number of keys that are not less than `lower`, and less than `upper` if there is
    /// one.
    pub(crate) fn count(&self, lower: &[u8], upper: Option<&[u8]>) -> usize {
        upper
            .map_or(self.len(), |upper| self.root.count_below(upper))
            .saturating_sub(self.root.count_below(lower))
    }

    /// Works like [`count`](Self::count), but only for the keys that have the form of an entry of a
    /// feed whose prefix has this length.
    pub(crate) fn count_entries(
        &self,
        lower: &[u8],
        upper: Option<&[u8]>,
        prefix_len: u32,
    ) -> usize {
        if upper.is_some_and(|upper| upper <= lower) {
            return 0;
        }
        self.root.count_entries(Some(lower), upper, prefix_len, &mut Vec::new())
    }

    /// Returns the pair at a position in the order of the keys, counted from 0.
    pub(crate) fn nth(&self, mut position: usize) -> Option<Pair<'_, V, LEAF>> {
        let mut node = &self.root;
        loop {
            match &node.kind {
                Kind::Leaf(leaf) => return (position < leaf.len()).then(|| leaf.pair(position)),
                Kind::Inner(inner) => {
                    let mut children = inner.children.iter();
                    node = children.next()?;
                    while position >= node.len {
                        position -= node.len;
                        node = children.next()?;
                    }
                }
            }
        }
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> Node<V, LEAF, INNER> {
    /// A bound is `None` if all keys below the node are within it.
    fn count_entries(
        &self,
        lower: Option<&[u8]>,
        upper: Option<&[u8]>,
        prefix_len: u32,
        buffer: &mut Vec<u8>,
    ) -> usize {
        let mut count = || match &self.kind {
            Kind::Leaf(leaf) => {
                let first = lower.map_or(0, |lower| self.count_below(lower));
                let end = upper.map_or(self.len, |upper| self.count_below(upper));
                let is_entry = |index: &usize| {
                    is_appended(leaf.pair(*index).key().join(buffer), prefix_len as usize)
                };
                (first..end).filter(is_entry).count()
            }
            Kind::Inner(inner) => {
                let child_for = |key| inner.separators.child_for(key);
                let first = lower.map_or(0, child_for);
                let last = upper.map_or(inner.children.len() - 1, child_for);
                let in_child = |index: usize| {
                    let lower = lower.filter(|_| index == first);
                    let upper = upper.filter(|_| index == last);
                    inner.children[index].count_entries(lower, upper, prefix_len, buffer)
                };
                (first..=last).map(in_child).sum()
            }
        };
        match (lower, upper) {
            (None, None) => self.entries.get_or_count(prefix_len, count),
            _ => count(),
        }
    }

    /// Returns the number of keys that are less than `key`.
    fn count_below(&self, key: &[u8]) -> usize {
        match &self.kind {
            Kind::Leaf(leaf) => leaf.find(key).unwrap_or_else(|index| index),
            Kind::Inner(inner) => {
                let (before, rest) = inner.children.split_at(inner.separators.child_for(key));
                before.iter().map(|child| child.len).sum::<usize>() + rest[0].count_below(key)
            }
        }
    }
}
