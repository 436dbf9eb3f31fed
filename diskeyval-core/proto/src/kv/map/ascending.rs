//! A map that is built of keys that come in ascending order, as from a snapshot: leaf by leaf, without a way down
//! for each key.

use alloc::vec::Vec;
use core::{fmt, mem, slice};

use bytes::Bytes;

use super::{Entry, INNER_WIDTH, LEAF_WIDTH, Map, Node, Separator, Sorted, Versioned, min, separator};

/// A map that is being built.
#[derive(Clone)]
pub(crate) struct Ascending<V = Versioned, const LEAF: usize = LEAF_WIDTH, const INNER: usize = INNER_WIDTH> {
    leaves: Vec<Node<V, LEAF, INNER>>,
    /// What stands between each leaf and the next.
    separators: Vec<Separator>,
    /// The entries of the leaf that is being filled.
    entries: Vec<Entry<V>>,
    len: usize,
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Default for Ascending<V, LEAF, INNER> {
    fn default() -> Self {
        Self { leaves: Vec::new(), separators: Vec::new(), entries: Vec::new(), len: 0 }
    }
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Ascending<V, LEAF, INNER> {
    /// Puts a pair at the end. Returns `false`, and does nothing, if its key is not greater than all before.
    #[must_use]
    pub(crate) fn push(&mut self, key: Bytes, value: V) -> bool {
        if self.entries.last().is_some_and(|(last, _)| *last >= key) {
            return false;
        }
        let entry = (key, value);
        // The last entry stays until its leaf is closed, so there always is one to compare with.
        if self.entries.len() == fill(LEAF) {
            self.separators.push(separator(&self.entries, slice::from_ref(&entry)));
            self.close_leaf();
        }
        if self.entries.capacity() == 0 {
            self.entries.reserve_exact(fill(LEAF));
        }
        self.entries.push(entry);
        self.len += 1;
        true
    }

    fn close_leaf(&mut self) {
        let entries = mem::take(&mut self.entries);
        self.leaves.push(Node::leaf(Sorted::new(entries)));
    }

    /// Returns the map of all pairs.
    pub(crate) fn finish(mut self) -> Map<V, LEAF, INNER> {
        self.close_leaf();
        let (mut nodes, mut separators) = (self.leaves, self.separators);
        loop {
            join_last(&mut nodes, &mut separators);
            if nodes.len() == 1 {
                break;
            }
            (nodes, separators) = level_above(nodes, separators);
        }
        nodes.pop().map_or_else(Map::default, |root| Map { root, len: self.len })
    }
}

/// Returns how many items a node gets of which `full` are too many: as many as one keeps that grows at its end.
const fn fill(full: usize) -> usize {
    full - min(full)
}

/// Joins the last node of a level with the one before, if it has too few items.
fn join_last<V: Clone, const LEAF: usize, const INNER: usize>(
    nodes: &mut Vec<Node<V, LEAF, INNER>>,
    separators: &mut Vec<Separator>,
) {
    if nodes.last().is_some_and(Node::has_too_few)
        && let Some(between) = separators.pop()
        && let Some(last) = nodes.pop()
        && let Some(before) = nodes.last_mut()
        && let Some(split) = before.join(between, last)
    {
        separators.push(split.separator);
        nodes.push(split.right);
    }
}

/// Returns the inner nodes above a level, and what stands between them.
fn level_above<V: Clone, const LEAF: usize, const INNER: usize>(
    nodes: Vec<Node<V, LEAF, INNER>>,
    separators: Vec<Separator>,
) -> (Vec<Node<V, LEAF, INNER>>, Vec<Separator>) {
    let (mut above, mut between) = (Vec::new(), Vec::new());
    let (mut nodes, mut separators) = (nodes.into_iter(), separators.into_iter());
    while nodes.len() > 0 {
        let children: Vec<_> = nodes.by_ref().take(fill(INNER)).collect();
        let inside = separators.by_ref().take(children.len() - 1).collect();
        above.push(Node::inner(Sorted::new(inside), children));
        between.extend(separators.next());
    }
    (above, between)
}

/// Says how large it is, as a map does.
impl<V: Clone, const LEAF: usize, const INNER: usize> fmt::Debug for Ascending<V, LEAF, INNER> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ascending").field("len", &self.len).finish_non_exhaustive()
    }
}
