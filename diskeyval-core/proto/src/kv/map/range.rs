//! Pairs of a map between two bounds, forwards and backwards.

use alloc::vec::Vec;
use core::hint::black_box;
use core::ops::ControlFlow;
use core::{mem, ptr};

use super::{INNER_WIDTH, Kind, LEAF_WIDTH, Leaf, Node, Pair, Value, Versioned};

/// The number of leaves that [`Range::walk`] prefetches together.
const WALK_BATCH: usize = 8;

/// What is left of the pairs between two bounds, in the order of the keys.
#[derive(Clone)]
pub(crate) struct Range<
    'a,
    V = Versioned,
    const LEAF: usize = LEAF_WIDTH,
    const INNER: usize = INNER_WIDTH,
> {
    front: Position<'a, V, LEAF, INNER>,
    back: Position<'a, V, LEAF, INNER>,
}

impl<'a, V: Value, const LEAF: usize, const INNER: usize> Range<'a, V, LEAF, INNER> {
    pub(super) fn new(root: &'a Node<V, LEAF, INNER>, lower: &[u8], upper: Option<&[u8]>) -> Self {
        // The front must never be after the back: it would not meet it.
        let lower = upper.map_or(lower, |upper| lower.min(upper));
        Self { front: Position::before(root, Some(lower)), back: Position::before(root, upper) }
    }

    /// Returns `true` if both ends are in the same leaf.
    fn in_one_leaf(&self) -> bool {
        ptr::eq(self.front.leaf, self.back.leaf)
    }

    /// Calls `each` with one pair after the other, until it breaks. This is quicker than the
    /// iterator: [`WALK_BATCH`] leaves are prefetched together, so the processor waits for all of
    /// their memory at the same time.
    #[inline]
    pub(crate) fn walk(mut self, mut each: impl FnMut(Pair<'a, V, LEAF>) -> ControlFlow<()>) {
        let mut batch = Vec::with_capacity(WALK_BATCH);
        let mut is_at_end = false;
        while !is_at_end {
            while !is_at_end && batch.len() < WALK_BATCH {
                batch.push((self.front.leaf, self.front.index));
                is_at_end = self.in_one_leaf() || self.front.next_leaf().is_none();
            }
            black_box(batch.iter().fold(0, |sum, (leaf, _)| sum ^ leaf.prefetch()));
            black_box(batch.iter().fold(0, |sum, (leaf, _)| sum ^ leaf.prefetch_records()));
            for (leaf, start) in batch.drain(..) {
                let end = if ptr::eq(leaf, self.back.leaf) { self.back.index } else { leaf.len() };
                if (start..end).try_for_each(|index| each(leaf.pair(index))).is_break() {
                    return;
                }
            }
        }
    }
}

impl<'a, V: Value, const LEAF: usize, const INNER: usize> Iterator for Range<'a, V, LEAF, INNER> {
    type Item = Pair<'a, V, LEAF>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let last = self.in_one_leaf();
            let end = if last { self.back.index } else { self.front.leaf.len() };
            if self.front.index < end {
                self.front.index += 1;
                return Some(self.front.leaf.pair(self.front.index - 1));
            }
            if last {
                return None;
            }
            self.front.next_leaf()?;
        }
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> DoubleEndedIterator
    for Range<'_, V, LEAF, INNER>
{
    fn next_back(&mut self) -> Option<Self::Item> {
        loop {
            let last = self.in_one_leaf();
            let start = if last { self.front.index } else { 0 };
            if start < self.back.index {
                self.back.index -= 1;
                return Some(self.back.leaf.pair(self.back.index));
            }
            if last {
                return None;
            }
            self.back.previous_leaf()?;
        }
    }
}

/// For each inner node on the way to a leaf, its children, and which of them is on the way.
type Path<'a, V, const LEAF: usize, const INNER: usize> = Vec<(&'a [Node<V, LEAF, INNER>], usize)>;

/// A cursor between two pairs of a map.
#[derive(Clone)]
struct Position<'a, V, const LEAF: usize, const INNER: usize> {
    path: Path<'a, V, LEAF, INNER>,
    leaf: &'a Leaf<V, LEAF>,
    /// The index in `leaf` of the pair after the cursor.
    index: usize,
}

impl<'a, V: Value, const LEAF: usize, const INNER: usize> Position<'a, V, LEAF, INNER> {
    /// Returns the position before the first key that is not less than `key`. `None` means after
    /// all keys.
    fn before(root: &'a Node<V, LEAF, INNER>, key: Option<&[u8]>) -> Self {
        Self::below(Vec::new(), root, key)
    }

    /// Works like [`before`](Self::before), within the node to which `path` leads.
    fn below(
        mut path: Path<'a, V, LEAF, INNER>,
        mut node: &'a Node<V, LEAF, INNER>,
        key: Option<&[u8]>,
    ) -> Self {
        loop {
            match &node.kind {
                Kind::Inner(inner) => {
                    let index =
                        key.map_or(inner.children.len() - 1, |key| inner.separators.child_for(key));
                    path.push((&inner.children, index));
                    node = &inner.children[index];
                }
                Kind::Leaf(leaf) => {
                    let index = match key {
                        None => leaf.len(),
                        Some([]) => 0,
                        Some(key) => leaf.find(key).unwrap_or_else(|index| index),
                    };
                    return Self { path, leaf, index };
                }
            }
        }
    }

    /// Goes to the start of the next leaf. Returns `None` if this is the last one.
    fn next_leaf(&mut self) -> Option<()> {
        loop {
            let (children, index) = self.path.pop()?;
            if let Some(child) = children.get(index + 1) {
                self.path.push((children, index + 1));
                *self = Self::below(mem::take(&mut self.path), child, Some(&[]));
                return Some(());
            }
        }
    }

    /// Goes to the end of the leaf before. Returns `None` if this is the first one.
    fn previous_leaf(&mut self) -> Option<()> {
        loop {
            let (children, index) = self.path.pop()?;
            if index > 0 {
                self.path.push((children, index - 1));
                *self = Self::below(mem::take(&mut self.path), &children[index - 1], None);
                return Some(());
            }
        }
    }
}
