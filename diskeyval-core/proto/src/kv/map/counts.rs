//! Counts keys, and finds them by their position, without walking over them. Each node knows how
//! many pairs are below it.

use super::{Kind, Map, Node, Pair, Value};

impl<V: Value, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Returns the number of keys that are not less than `lower`, and less than `upper` if there is
    /// one.
    pub(crate) fn count(&self, lower: &[u8], upper: Option<&[u8]>) -> usize {
        upper
            .map_or(self.len(), |upper| self.root.count_below(upper))
            .saturating_sub(self.root.count_below(lower))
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
