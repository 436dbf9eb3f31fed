//! A map that is read once, from its first key to its last, and dropped on the way.
//!
//! Leaves that no clone shares are freed one by one, not all at once at the end. And a leaf that
//! was read is no longer shared, so the thread that changes the original map need not copy it.

use alloc::sync::Arc;
use alloc::vec::{self, Vec};

use super::{INNER_WIDTH, Kind, LEAF_WIDTH, Leaf, Map, Node, Pair, Value, Versioned};

/// The part of a map that was not read yet.
#[derive(Clone)]
pub(crate) struct Emptied<
    V = Versioned,
    const LEAF: usize = LEAF_WIDTH,
    const INNER: usize = INNER_WIDTH,
> {
    /// For each inner node on the way to the leaf, the children that are still to come.
    ahead: Vec<vec::IntoIter<Node<V, LEAF, INNER>>>,
    /// The leaf that is being read.
    leaf: Arc<Leaf<V, LEAF>>,
    /// The number of pairs of `leaf` that were returned.
    read_count: usize,
}

impl<V: Value, const LEAF: usize, const INNER: usize> Emptied<V, LEAF, INNER> {
    pub(crate) fn new(map: Map<V, LEAF, INNER>) -> Self {
        let ahead = alloc::vec![alloc::vec![map.root].into_iter()];
        Self { ahead, leaf: Arc::default(), read_count: 0 }
    }

    /// Returns the next pair in the order of the keys.
    pub(crate) fn next(&mut self) -> Option<Pair<'_, V, LEAF>> {
        while self.read_count == self.leaf.len() {
            self.free_next_leaf()?;
        }
        self.read_count += 1;
        Some(self.leaf.pair(self.read_count - 1))
    }

    /// Drops the current leaf, and moves to the next. Returns `None` if there is no next leaf.
    pub(crate) fn free_next_leaf(&mut self) -> Option<()> {
        loop {
            match self.ahead.last_mut()?.next().map(|node| node.kind) {
                Some(Kind::Leaf(leaf)) => {
                    self.leaf = leaf;
                    self.read_count = 0;
                    return Some(());
                }
                Some(Kind::Inner(inner)) => {
                    self.ahead.push(Arc::unwrap_or_clone(inner.children).into_iter())
                }
                None => _ = self.ahead.pop(),
            }
        }
    }
}
