//! Builds a map from keys in ascending order, as a snapshot has them: leaf by leaf, without a
//! search from the root for each key.

use alloc::vec::Vec;
use core::fmt;

use super::node::min_items;
use super::separators::{Separator, separator};
use super::{INNER_WIDTH, LEAF_WIDTH, Leaf, Map, Node, Slot, Value, Versioned};

/// A map that is being built.
#[derive(Clone)]
pub(crate) struct Ascending<
    V = Versioned,
    const LEAF: usize = LEAF_WIDTH,
    const INNER: usize = INNER_WIDTH,
> {
    /// The finished leaves.
    leaves: Vec<Node<V, LEAF, INNER>>,
    /// The separator between each finished leaf and the next leaf.
    separators: Vec<Separator>,
    /// The pairs of the next leaf, with their whole keys.
    open: Leaf<V, LEAF>,
}

impl<V: Value, const LEAF: usize, const INNER: usize> Default for Ascending<V, LEAF, INNER> {
    fn default() -> Self {
        Self { leaves: Vec::new(), separators: Vec::new(), open: Leaf::default() }
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> Ascending<V, LEAF, INNER> {
    /// Appends a pair. Returns `false`, and does nothing, unless its key is greater than all
    /// earlier keys.
    #[must_use]
    pub(crate) fn push(&mut self, key: &[u8], slot: Slot<'_, V>) -> bool {
        // A leaf is closed only by the next pair, so there always is one to compare with.
        if let Some(last) = self.open.len().checked_sub(1).map(|last| self.open.pair(last).key()) {
            let [_, whole] = last.parts();
            if whole >= key {
                return false;
            }
            // Full leaves take the least memory.
            if self.open.len() + 1 == LEAF {
                self.separators.push(separator(last, key.into()));
                self.close_leaf();
            }
        }
        self.open.push(key.into(), slot);
        true
    }

    /// Moves the pairs of `open` to a finished leaf.
    fn close_leaf(&mut self) {
        self.leaves.push(Node::leaf(Leaf::from_pairs(&self.open.pairs().collect::<Vec<_>>())));
        self.open.clear();
    }

    /// Returns the map of all pairs.
    pub(crate) fn finish(mut self) -> Map<V, LEAF, INNER> {
        self.close_leaf();
        let mut nodes = self.leaves;
        let mut separators = self.separators;
        loop {
            join_last(&mut nodes, &mut separators);
            if nodes.len() == 1 {
                break;
            }
            (nodes, separators) = level_above(nodes, separators);
        }
        nodes.pop().map_or_else(Map::default, |root| Map { root, max_copied_bytes: 0 })
    }
}

/// Joins the last node of a level with its left neighbour, if it has too few items.
fn join_last<V: Value, const LEAF: usize, const INNER: usize>(
    nodes: &mut Vec<Node<V, LEAF, INNER>>,
    separators: &mut Vec<Separator>,
) {
    if nodes.last().is_some_and(Node::is_underfull)
        && let Some(between) = separators.pop()
        && let Some(last) = nodes.pop()
        && let Some(before) = nodes.last_mut()
        && let Some(split) = before.join(between, &last)
    {
        separators.push(split.separator);
        nodes.push(split.right);
    }
}

/// Returns the parents of the nodes of a level, and the separators between the parents.
fn level_above<V: Value, const LEAF: usize, const INNER: usize>(
    nodes: Vec<Node<V, LEAF, INNER>>,
    separators: Vec<Separator>,
) -> (Vec<Node<V, LEAF, INNER>>, Vec<Separator>) {
    let mut above = Vec::new();
    let mut between = Vec::new();
    let mut nodes = nodes.into_iter();
    let mut separators = separators.into_iter();
    while nodes.len() > 0 {
        let children: Vec<_> = nodes.by_ref().take(INNER - min_items(INNER)).collect();
        let inside = separators.by_ref().take(children.len() - 1).collect();
        above.push(Node::inner(inside, children));
        between.extend(separators.next());
    }
    (above, between)
}

/// Prints only the number of leaves.
impl<V, const LEAF: usize, const INNER: usize> fmt::Debug for Ascending<V, LEAF, INNER> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ascending").field("leaves", &self.leaves.len()).finish_non_exhaustive()
    }
}
