//! Counts keys, and finds them by their place, without walking over them. Each inner node knows how many entries are below it.

use alloc::sync::Arc;

use bytes::Bytes;

use super::{Map, Node};

/// The children on the way from the root to a leaf, a byte for each. Eight levels hold more entries than any memory does.
#[derive(Clone, Copy)]
pub(super) struct Path {
    children: u64,
    depth: u32,
}

impl Path {
    pub(super) const ROOT: Path = Path { children: 0, depth: 0 };

    #[inline(always)]
    pub(super) fn push(&mut self, child: usize) {
        self.children = self.children << 8 | child as u64;
        self.depth += 1;
    }
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Returns the number of keys that are not less than `lower`, and less than `upper` if there is one.
    pub(crate) fn count(&self, lower: &[u8], upper: Option<&[u8]>) -> usize {
        upper
            .map_or(self.len, |upper| self.root.count_below(upper))
            .saturating_sub(self.root.count_below(lower))
    }

    /// Returns the key that has so many keys before it.
    pub(crate) fn nth(&self, mut place: usize) -> Option<&Bytes> {
        let mut node = &self.root;
        loop {
            match node {
                Node::Leaf(leaf) => return leaf.items().get(place).map(|(key, _)| key),
                Node::Inner(inner) => {
                    let mut children = inner.children.iter();
                    node = children
                        .find(|child| place.checked_sub(child.len()).map(|rest| place = rest).is_none())?;
                }
            }
        }
    }
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Node<V, LEAF, INNER> {
    /// Returns the number of entries below this node.
    pub(super) fn len(&self) -> usize {
        match self {
            Node::Leaf(leaf) => leaf.items().len(),
            Node::Inner(inner) => inner.len,
        }
    }

    /// Counts an entry that was inserted at the end of a path. Most writes replace one, and need not do this.
    #[inline(always)]
    pub(super) fn count_new_entry(&mut self, Path { children, mut depth }: Path) {
        const { assert!(INNER <= 256) };
        let mut node = self;
        while let Node::Inner(inner) = node {
            inner.len += 1;
            depth -= 1;
            if depth == 0 {
                return;
            }
            let [child, ..] = (children >> (8 * depth)).to_le_bytes();
            node = &mut Arc::make_mut(&mut inner.children)[usize::from(child)];
        }
    }

    /// Returns the number of keys that are less than this one.
    fn count_below(&self, key: &[u8]) -> usize {
        match self {
            Node::Leaf(leaf) => leaf.find(key).unwrap_or_else(|at| at),
            Node::Inner(inner) => {
                let (before, rest) = inner.children.split_at(inner.child_for(key));
                before.iter().map(Node::len).sum::<usize>() + rest[0].count_below(key)
            }
        }
    }
}
