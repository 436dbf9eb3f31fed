//! A map that is read once, from its first key to its last, and let go on the way.
//!
//! What nobody else holds any more is given back leaf by leaf, not all at once at the end; and what was read already
//! need not be copied by the thread that changes the map that it was cloned from.

use alloc::sync::Arc;
use alloc::vec::{self, Vec};

use super::{INNER_WIDTH, Kind, LEAF_WIDTH, Leaf, Map, Node, Pair, Value, Versioned};

/// What is left of a map.
#[derive(Clone)]
pub(crate) struct Emptied<V = Versioned, const LEAF: usize = LEAF_WIDTH, const INNER: usize = INNER_WIDTH> {
    /// For each inner node on the way to the leaf, the children that are still to come.
    ahead: Vec<vec::IntoIter<Node<V, LEAF, INNER>>>,
    leaf: Arc<Leaf<V, LEAF>>,
    /// How many pairs of the leaf were read.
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
            self.next_leaf()?;
        }
        self.read_count += 1;
        Some(self.leaf.pair(self.read_count - 1))
    }

    /// Lets go of the present leaf. Returns `None` if it is the last one.
    pub(crate) fn next_leaf(&mut self) -> Option<()> {
        loop {
            match self.ahead.last_mut()?.next().map(|node| node.kind) {
                Some(Kind::Leaf(leaf)) => {
                    self.leaf = leaf;
                    self.read_count = 0;
                    return Some(());
                }
                Some(Kind::Inner(inner)) => self.ahead.push(Arc::unwrap_or_clone(inner.children).into_iter()),
                None => _ = self.ahead.pop(),
            }
        }
    }
}
