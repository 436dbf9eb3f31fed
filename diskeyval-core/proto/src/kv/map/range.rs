//! Entries of a map between two bounds, forwards and backwards.

use alloc::vec::Vec;
use core::ptr;

use bytes::Bytes;

use super::{Entry, INNER_WIDTH, LEAF_WIDTH, Node, Versioned};

/// What is left of the entries between two bounds, in the order of the keys.
#[derive(Clone)]
pub(crate) struct Range<'a, V = Versioned, const LEAF: usize = LEAF_WIDTH, const INNER: usize = INNER_WIDTH> {
    front: Position<'a, V, LEAF, INNER>,
    back: Position<'a, V, LEAF, INNER>,
}

impl<'a, V: Clone, const LEAF: usize, const INNER: usize> Range<'a, V, LEAF, INNER> {
    pub(super) fn new(root: &'a Node<V, LEAF, INNER>, lower: &[u8], upper: Option<&[u8]>) -> Self {
        // The front must never be after the back: it would not meet it.
        let lower = upper.map_or(lower, |upper| lower.min(upper));
        Self { front: Position::before(root, Some(lower)), back: Position::before(root, upper) }
    }

    /// Whether both ends are in the same leaf.
    fn in_one_leaf(&self) -> bool {
        ptr::eq(self.front.entries, self.back.entries)
    }
}

impl<'a, V: Clone, const LEAF: usize, const INNER: usize> Iterator for Range<'a, V, LEAF, INNER> {
    type Item = (&'a Bytes, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let last = self.in_one_leaf();
            let end = if last { self.back.at } else { self.front.entries.len() };
            if self.front.at < end {
                let (key, value) = &self.front.entries[self.front.at];
                self.front.at += 1;
                return Some((key, value));
            }
            if last {
                return None;
            }
            self.front.next_leaf()?;
        }
    }
}

impl<V: Clone, const LEAF: usize, const INNER: usize> DoubleEndedIterator for Range<'_, V, LEAF, INNER> {
    fn next_back(&mut self) -> Option<Self::Item> {
        loop {
            let last = self.in_one_leaf();
            let start = if last { self.front.at } else { 0 };
            if start < self.back.at {
                self.back.at -= 1;
                let (key, value) = &self.back.entries[self.back.at];
                return Some((key, value));
            }
            if last {
                return None;
            }
            self.back.previous_leaf()?;
        }
    }
}

/// A place between two entries of a map.
#[derive(Clone)]
struct Position<'a, V, const LEAF: usize, const INNER: usize> {
    /// For each inner node on the way to the leaf, its children, and which of them is on the way.
    path: Vec<(&'a [Node<V, LEAF, INNER>], usize)>,
    entries: &'a [Entry<V>],
    at: usize,
}

impl<'a, V: Clone, const LEAF: usize, const INNER: usize> Position<'a, V, LEAF, INNER> {
    /// Returns the place before the first key that is not less than the given one, or after all keys.
    fn before(root: &'a Node<V, LEAF, INNER>, key: Option<&[u8]>) -> Self {
        let mut position = Self { path: Vec::new(), entries: &[], at: 0 };
        position.descend(root, key);
        position
    }

    fn descend(&mut self, mut node: &'a Node<V, LEAF, INNER>, key: Option<&[u8]>) {
        loop {
            match node {
                Node::Inner(inner) => {
                    let at = key.map_or(inner.children.len() - 1, |key| inner.child_for(key));
                    self.path.push((&inner.children, at));
                    node = &inner.children[at];
                }
                Node::Leaf(leaf) => {
                    self.entries = leaf.items();
                    self.at = key.map_or(self.entries.len(), |key| leaf.find(key).unwrap_or_else(|at| at));
                    return;
                }
            }
        }
    }

    /// Goes to the start of the next leaf. Returns `None` if this is the last one.
    fn next_leaf(&mut self) -> Option<()> {
        loop {
            let (children, at) = self.path.pop()?;
            if let Some(child) = children.get(at + 1) {
                self.path.push((children, at + 1));
                self.descend(child, Some(&[]));
                return Some(());
            }
        }
    }

    /// Goes to the end of the leaf before. Returns `None` if this is the first one.
    fn previous_leaf(&mut self) -> Option<()> {
        loop {
            let (children, at) = self.path.pop()?;
            if at > 0 {
                self.path.push((children, at - 1));
                self.descend(&children[at - 1], None);
                return Some(());
            }
        }
    }
}
