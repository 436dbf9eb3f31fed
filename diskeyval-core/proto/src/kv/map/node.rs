//! The nodes of the tree, and how they are split and joined.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::counts::EntryCount;
use super::leaf::Leaf;
use super::separators::{Separator, Separators, separator};
use super::{Pair, Slot, Value};

/// A node of the tree, with the totals that its parent needs without following the pointer.
#[derive(Clone, Hash)]
pub(super) struct Node<V, const LEAF: usize, const INNER: usize> {
    pub(super) kind: Kind<V, LEAF, INNER>,
    /// The number of pairs below the node.
    pub(super) len: usize,
    /// The earliest [`Value::time`] below the node, or `u64::MAX`.
    pub(super) earliest: u64,
    pub(super) entries: EntryCount,
}

#[derive(Clone, Hash)]
pub(super) enum Kind<V, const LEAF: usize, const INNER: usize> {
    Leaf(Arc<Leaf<V, LEAF>>),
    Inner(Inner<V, LEAF, INNER>),
}

/// An inner node. Its two parts are shared separately: only a split or a join of children changes
/// the separators, so most writes after a clone need not copy them.
#[derive(Clone, Hash)]
pub(super) struct Inner<V, const LEAF: usize, const INNER: usize> {
    pub(super) separators: Arc<Separators<INNER>>,
    pub(super) children: Arc<Vec<Node<V, LEAF, INNER>>>,
}

/// The right part of a node that had too many items.
pub(super) struct Split<V, const LEAF: usize, const INNER: usize> {
    pub(super) separator: Separator,
    pub(super) right: Node<V, LEAF, INNER>,
}

/// The way from the root to a leaf. The bits suffice for more pairs than any memory holds.
#[derive(Clone, Copy, Default)]
pub(super) struct Path {
    /// The index of the child at each level, that of the root in the highest used bits.
    children: u64,
    /// The number of bits of `children` that lead from the current node to the leaf.
    bits: u32,
}

impl<V: Value, const LEAF: usize, const INNER: usize> Node<V, LEAF, INNER> {
    /// The size of the index of one child in a [`Path`].
    const BITS_PER_LEVEL: u32 = INNER.next_power_of_two().ilog2();

    pub(super) fn leaf(leaf: Leaf<V, LEAF>) -> Self {
        Self::new(leaf.len(), Kind::Leaf(Arc::new(leaf)))
    }

    pub(super) fn inner(separators: Vec<Separator>, mut children: Vec<Self>) -> Self {
        children.shrink_to_fit();
        let len = children.iter().map(|child| child.len).sum();
        let separators = Arc::new(Separators::new(separators));
        let children = Arc::new(children);
        Self::new(len, Kind::Inner(Inner { separators, children }))
    }

    fn new(len: usize, kind: Kind<V, LEAF, INNER>) -> Self {
        Node { len, earliest: kind.earliest(), entries: EntryCount::default(), kind }
    }

    /// Returns the leaf in which the key is or belongs.
    #[inline(always)]
    pub(super) fn leaf_for(&self, key: &[u8]) -> &Leaf<V, LEAF> {
        let mut node = self;
        loop {
            match &node.kind {
                Kind::Inner(inner) => node = &inner.children[inner.separators.child_for(key)],
                Kind::Leaf(leaf) => return leaf,
            }
        }
    }

    /// Returns the leaf of a key for a change, and the path to it. Copies the nodes on the path
    /// that a clone shares.
    #[inline(always)]
    pub(super) fn leaf_mut(&mut self, key: &[u8]) -> (&mut Leaf<V, LEAF>, Path) {
        let mut node = self;
        let mut path = Path::default();
        loop {
            match &mut node.kind {
                Kind::Inner(inner) => {
                    let index = inner.separators.child_for(key);
                    path = Path {
                        children: (path.children << Self::BITS_PER_LEVEL) | index as u64,
                        bits: path.bits + Self::BITS_PER_LEVEL,
                    };
                    node = &mut make_unique(&mut inner.children)[index];
                }
                Kind::Leaf(leaf) => return (make_unique(leaf), path),
            }
        }
    }

    /// Updates the totals along a path, after the pair at `index` of its leaf was inserted or
    /// replaced. Splits the nodes that are full now, and returns what was split off this node.
    ///
    /// `previous` is the replaced value, and `time` is the time of the new value.
    pub(super) fn record_insertion(
        &mut self,
        path: Path,
        index: usize,
        previous: Option<&V>,
        time: Option<u64>,
    ) -> Option<Split<V, LEAF, INNER>> {
        self.len += usize::from(previous.is_none());
        self.entries = EntryCount::default();
        match &mut self.kind {
            Kind::Leaf(leaf) if self.len == LEAF => {
                let (left, split) =
                    Self::split_pairs(&leaf.pairs().collect::<Vec<_>>(), split_point(index, LEAF));
                *self = left;
                return split;
            }
            Kind::Leaf(_) => {}
            Kind::Inner(inner) => {
                let path = Path { bits: path.bits - Self::BITS_PER_LEVEL, ..path };
                let child = usize::try_from(
                    (path.children >> path.bits) & ((1 << Self::BITS_PER_LEVEL) - 1),
                )
                .ok()?;
                let children = Arc::make_mut(&mut inner.children);
                if let Some(split) = children[child].record_insertion(path, index, previous, time) {
                    inner.insert_child(child, split);
                }
                if inner.children.len() > INNER {
                    let separators = inner.separators.keys().to_vec();
                    let children = inner.children.to_vec();
                    let (left, split) =
                        Self::split_children(separators, children, split_point(child, INNER));
                    *self = left;
                    return split;
                }
            }
        }
        self.update_earliest(previous.and_then(V::time), time);
        None
    }

    /// Updates `earliest` after a time below this node was removed, or added, or both.
    #[inline(always)]
    fn update_earliest(&mut self, removed: Option<u64>, new: Option<u64>) {
        match new {
            Some(new) if new <= self.earliest => self.earliest = new,
            _ if removed == Some(self.earliest) => self.earliest = self.kind.earliest(),
            _ => {}
        }
    }

    /// Removes a key. Returns its value, and the size that its leaf had in bytes.
    pub(super) fn remove(&mut self, key: &[u8]) -> Option<(V, usize)> {
        let removed = match &mut self.kind {
            Kind::Leaf(leaf) => {
                let index = leaf.find(key).ok()?;
                let memory_bytes = leaf.memory_bytes();
                (Arc::make_mut(leaf).remove(index), memory_bytes)
            }
            Kind::Inner(inner) => {
                let index = inner.separators.child_for(key);
                // A key that is not there must not cost the copy of a path that a clone holds.
                if Arc::strong_count(&inner.children) > 1 {
                    inner.children[index].leaf_for(key).find(key).ok()?;
                }
                let child = &mut Arc::make_mut(&mut inner.children)[index];
                let removed = child.remove(key)?;
                if child.is_underfull() {
                    inner.refill(index);
                }
                removed
            }
        };
        self.len -= 1;
        self.entries = EntryCount::default();
        self.update_earliest(removed.0.time(), None);
        Some(removed)
    }

    /// Returns the first pair with this time, which is the earliest one below the node.
    pub(super) fn first_at(&self, time: u64) -> Option<Pair<'_, V, LEAF>> {
        match &self.kind {
            Kind::Leaf(leaf) => leaf.pairs().find(|pair| pair.slot().time() == Some(time)),
            Kind::Inner(inner) => inner
                .children
                .iter()
                .filter(|child| child.earliest == time)
                .find_map(|child| child.first_at(time)),
        }
    }

    /// Copies the leaves of the keys from `first` to `last` to new memory.
    pub(super) fn copy_leaves(&mut self, first: &[u8], last: &[u8]) {
        match &mut self.kind {
            Kind::Leaf(leaf) => *leaf = Arc::new(Leaf::clone(leaf)),
            Kind::Inner(Inner { separators, children }) => {
                for child in &mut Arc::make_mut(children)
                    [separators.child_for(first)..=separators.child_for(last)]
                {
                    child.copy_leaves(first, last);
                }
            }
        }
    }

    /// Returns `true` if a node other than the root has fewer items than it may.
    ///
    /// The limit is a quarter and not a half: two halves that were just split need not be merged
    /// again by the next few removals, and a node that grows at its end can be split unevenly.
    pub(super) fn is_underfull(&self) -> bool {
        match &self.kind {
            Kind::Leaf(_) => self.len < min_items(LEAF),
            Kind::Inner(inner) => inner.children.len() < min_items(INNER),
        }
    }

    /// Adds all items of the next node to this node. If they are too many, splits off half of them.
    pub(super) fn join(
        &mut self,
        between: Separator,
        next: &Self,
    ) -> Option<Split<V, LEAF, INNER>> {
        let (joined, split) = match (&self.kind, &next.kind) {
            (Kind::Leaf(left), Kind::Leaf(right)) => {
                let pairs: Vec<_> = left.pairs().chain(right.pairs()).collect();
                Self::split_pairs(
                    &pairs,
                    if pairs.len() < LEAF { pairs.len() } else { pairs.len() / 2 },
                )
            }
            (Kind::Inner(left), Kind::Inner(right)) => {
                let separators =
                    [left.separators.keys(), &[between], right.separators.keys()].concat();
                let children = [&left.children[..], &right.children[..]].concat();
                let left_len =
                    if children.len() <= INNER { children.len() } else { children.len() / 2 };
                Self::split_children(separators, children, left_len)
            }
            _ => unreachable!("neighbours are equally deep"),
        };
        *self = joined;
        split
    }

    /// Creates a leaf from the first `left_len` pairs, and a second leaf from the rest, if there is
    /// any.
    fn split_pairs(
        pairs: &[Pair<'_, V, LEAF>],
        left_len: usize,
    ) -> (Self, Option<Split<V, LEAF, INNER>>) {
        let (left, right) = pairs.split_at(left_len);
        let split = left.last().zip(right.first()).map(|(before, after)| Split {
            separator: separator(before.key(), after.key()),
            right: Node::leaf(Leaf::from_pairs(right)),
        });
        (Node::leaf(Leaf::from_pairs(left)), split)
    }

    /// Creates an inner node from the first `left_len` children, and a second node from the rest,
    /// if there is any.
    fn split_children(
        mut separators: Vec<Separator>,
        mut children: Vec<Self>,
        left_len: usize,
    ) -> (Self, Option<Split<V, LEAF, INNER>>) {
        let split = (left_len < children.len()).then(|| {
            let right = Node::inner(separators.split_off(left_len), children.split_off(left_len));
            Split { separator: separators.remove(left_len - 1), right }
        });
        (Node::inner(separators, children), split)
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> Kind<V, LEAF, INNER> {
    /// Finds the earliest time below the node.
    pub(super) fn earliest(&self) -> u64 {
        if !V::HAS_TIME {
            return u64::MAX;
        }
        match self {
            Kind::Leaf(leaf) => {
                leaf.pairs().map(Pair::slot).filter_map(Slot::time).fold(u64::MAX, u64::min)
            }
            Kind::Inner(inner) => {
                inner.children.iter().map(|child| child.earliest).fold(u64::MAX, u64::min)
            }
        }
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> Inner<V, LEAF, INNER> {
    /// Inserts the node that was split off the child at `index`.
    fn insert_child(&mut self, index: usize, Split { separator, right }: Split<V, LEAF, INNER>) {
        Arc::make_mut(&mut self.separators).insert(index, separator);
        Arc::make_mut(&mut self.children).insert(index + 1, right);
    }

    /// Joins the child at `index`, which has too few items, with a neighbour. If they have too many
    /// for one node, both get half of them.
    fn refill(&mut self, index: usize) {
        let left = index.saturating_sub(1);
        let between = Arc::make_mut(&mut self.separators).remove(left);
        let children = Arc::make_mut(&mut self.children);
        let right = children.remove(left + 1);
        if let Some(split) = children[left].join(between, &right) {
            self.insert_child(left, split);
        }
    }
}

/// Does what `Arc::make_mut` does, in a third of the instructions if nothing is shared.
#[inline(always)]
fn make_unique<T: Clone>(part: &mut Arc<T>) -> &mut T {
    #[cold]
    #[inline(never)]
    fn copy<T: Clone>(part: &mut Arc<T>) -> &mut T {
        Arc::make_mut(part)
    }
    if Arc::strong_count(part) == 1 {
        Arc::get_mut(part).expect("the map has no weak pointers")
    } else {
        copy(part)
    }
}

/// Returns the minimum number of items of a node other than the root, given its width. It is at
/// least two, as an inner node needs.
pub(super) const fn min_items(full: usize) -> usize {
    assert!(full >= 8);
    full / 4
}

/// Returns how many items a full node keeps when an insertion at `index` splits it.
///
/// That is usually half of them. But keys that come in ascending order only ever go to the end, and
/// would leave all nodes half empty.
const fn split_point(index: usize, full: usize) -> usize {
    if index + 1 == full { full - min_items(full) } else { full / 2 }
}
