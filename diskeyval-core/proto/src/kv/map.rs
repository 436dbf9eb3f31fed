//! The ordered map that holds all keys: a B+tree whose nodes are shared until they are changed.
//!
//! A clone copies one pointer. A change copies the nodes on the way from the root to its leaf, and only those
//! that a clone still holds, so a clone never sees it. That is what makes snapshots and views free to take
//! while writes go on.

mod ascending;
mod counts;
mod emptied;
mod prefix;
mod range;
mod sorted;
mod touch;

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::{fmt, mem};

use bytes::Bytes;

use crate::types::Versioned;
pub(crate) use ascending::Ascending;
use counts::Path;
pub(crate) use emptied::Emptied;
pub(crate) use range::Range;
use sorted::{Keyed, Sorted, common};
pub(crate) use touch::Touch;

/// The first write to a leaf after a clone copies all its entries, and reads memory of each. From 16 to 32, leaves are
/// searched as fast; wider ones take a little less memory, and narrower ones are copied faster.
const LEAF_WIDTH: usize = 24;
/// With 64 children, maps of 100,000 and of 10 million keys would be one level deeper.
const INNER_WIDTH: usize = 128;

/// Keys with their versioned values, in the order of the keys' bytes.
///
/// A leaf has fewer than `LEAF` entries, and an inner node at most `INNER` children.
///
/// Invariants, all checked by `check` in the tests:
///
/// 1. The keys of a leaf ascend strictly, and so do the separators of an inner node.
/// 2. An inner node has one separator less than children. All keys below `children[i]` are less than
///    `separators[i]`, and no key below `children[i + 1]` is.
/// 3. All leaves are equally deep.
/// 4. A leaf has fewer than `LEAF` entries, and at least a quarter of `LEAF`. An inner node has at most `INNER`
///    children, and at least a quarter of `INNER`. The root alone may have fewer, and if it is an inner node it
///    has at least two.
/// 5. `len` is the number of entries, and that of an inner node the number of entries below it.
#[derive(Clone, Hash)]
pub(crate) struct Map<V = Versioned, const LEAF: usize = LEAF_WIDTH, const INNER: usize = INNER_WIDTH> {
    root: Node<V, LEAF, INNER>,
    len: usize,
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Default for Map<V, LEAF, INNER> {
    fn default() -> Self {
        Self { root: Node::leaf(Leaf::default()), len: 0 }
    }
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Returns how many keys there are.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns `true` if there is no key.
    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &[u8]) -> Option<&V> {
        self.root.get(key)
    }

    /// Returns the entry with the least key.
    pub(crate) fn first(&self) -> Option<(&Bytes, &V)> {
        let mut node = &self.root;
        loop {
            match node {
                Node::Inner(inner) => node = &inner.children[0],
                Node::Leaf(leaf) => return leaf.items().first().map(|(key, value)| (key, value)),
            }
        }
    }

    /// Gives a key a value, and returns the one that it had.
    pub(crate) fn insert(&mut self, key: Bytes, value: V) -> Option<V> {
        let (leaf, path) = self.root.leaf_for(&key);
        match leaf.find(&key) {
            // The key too, though it is equal: key and value are slices of one allocation, and the old key would keep
            // the old value's memory.
            Ok(at) => return Some(leaf.replace(at, (key, value)).1),
            Err(at) if leaf.items().len() + 1 < LEAF => {
                leaf.insert(at, (key, value));
                self.root.count_new_entry(path);
            }
            Err(_) => {
                if let Some(Split { separator, right }) = self.root.insert_into_full(key, value) {
                    let children = [self.root.clone(), right].into();
                    self.root = Node::inner(Sorted::new([separator].into()), children);
                }
            }
        }
        self.len += 1;
        None
    }

    /// Removes a key, and returns the value that it had.
    pub(crate) fn remove(&mut self, key: &[u8]) -> Option<V> {
        self.take(Some(key)).map(|(_, value)| value)
    }

    /// Removes the entry with the least key, and returns it.
    pub(crate) fn pop_first(&mut self) -> Option<(Bytes, V)> {
        self.take(None)
    }

    /// Removes the entry with this key, or with the least one.
    fn take(&mut self, key: Option<&[u8]>) -> Option<Entry<V>> {
        let removed = self.root.remove(key)?;
        self.len -= 1;
        if let Node::Inner(inner) = &self.root
            && let [only] = &inner.children[..]
        {
            self.root = only.clone();
        }
        Some(removed)
    }

    /// Returns all entries in the order of the keys.
    pub(crate) fn iter(&self) -> Range<'_, V, LEAF, INNER> {
        self.range_from(&[])
    }

    /// Returns the entries from the first key on that is not less than the given one.
    pub(crate) fn range_from(&self, key: &[u8]) -> Range<'_, V, LEAF, INNER> {
        self.range(key, None)
    }

    /// Returns the entries whose keys are not less than `lower`, and less than `upper` if there is one.
    pub(crate) fn range(&self, lower: &[u8], upper: Option<&[u8]>) -> Range<'_, V, LEAF, INNER> {
        Range::new(&self.root, lower, upper)
    }
}

/// Says how large the map is, not what is in it: it may be huge, and its values are nobody's business.
impl<V: Clone, const LEAF: usize, const INNER: usize> fmt::Debug for Map<V, LEAF, INNER> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Map").field("len", &self.len).finish_non_exhaustive()
    }
}

type Entry<V> = (Bytes, V);

impl<V> Keyed for Entry<V> {
    fn key(&self) -> &[u8] {
        &self.0
    }
}

/// As much of a key as tells two neighbours apart: a copy, never a slice of the key, which would keep the key's
/// allocation, and the value in it, alive after the entry is gone.
type Separator = Arc<[u8]>;

impl Keyed for Separator {
    fn key(&self) -> &[u8] {
        self
    }
}

/// Returns the shortest key that is greater than all keys of `left` and not greater than any of `right`.
fn separator<V>(left: &[Entry<V>], right: &[Entry<V>]) -> Separator {
    let (before, after) = (&left[left.len() - 1].0, &right[0].0);
    Arc::from(&after[..=common(before, after)])
}

#[derive(Clone, Hash)]
enum Node<V, const LEAF: usize, const INNER: usize> {
    Leaf(Arc<Leaf<V, LEAF>>),
    Inner(Inner<V, LEAF, INNER>),
}

type Leaf<V, const LEAF: usize> = Sorted<Entry<V>, LEAF>;

/// Both parts are shared by themselves: only a split or a join of children changes the separators, so most writes
/// after a clone need not copy them.
#[derive(Clone, Hash)]
struct Inner<V, const LEAF: usize, const INNER: usize> {
    separators: Arc<Sorted<Separator, INNER>>,
    children: Arc<Vec<Node<V, LEAF, INNER>>>,
    len: usize,
}

/// The right part of a node that had too many items.
struct Split<V, const LEAF: usize, const INNER: usize> {
    separator: Separator,
    right: Node<V, LEAF, INNER>,
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Node<V, LEAF, INNER> {
    fn leaf(leaf: Leaf<V, LEAF>) -> Self {
        Node::Leaf(Arc::new(leaf))
    }

    fn inner(separators: Sorted<Separator, INNER>, children: Vec<Self>) -> Self {
        let len = children.iter().map(Node::len).sum();
        Node::Inner(Inner { separators: Arc::new(separators), children: Arc::new(children), len })
    }

    /// Returns the leaf in which the key is or belongs, to change it, and the path to it.
    fn leaf_for(&mut self, key: &[u8]) -> (&mut Leaf<V, LEAF>, Path) {
        let (mut node, mut path) = (self, Path::ROOT);
        loop {
            match node {
                Node::Inner(inner) => {
                    let at = inner.child_for(key);
                    path.push(at);
                    node = &mut Arc::make_mut(&mut inner.children)[at];
                }
                Node::Leaf(leaf) => return (Arc::make_mut(leaf), path),
            }
        }
    }

    /// Inserts a new key, for which its leaf has no room. Returns what was split off this node, if that became full, too.
    fn insert_into_full(&mut self, key: Bytes, value: V) -> Option<Split<V, LEAF, INNER>> {
        match self {
            Node::Leaf(leaf) => {
                let leaf = Arc::make_mut(leaf);
                let (Ok(at) | Err(at)) = leaf.find(&key);
                leaf.insert(at, (key, value));
                let right = leaf.split_off(kept(at, LEAF));
                let separator = separator(leaf.items(), right.items());
                Some(Split { separator, right: Node::leaf(right) })
            }
            Node::Inner(inner) => {
                let at = inner.child_for(&key);
                inner.len += 1;
                let split = Arc::make_mut(&mut inner.children)[at].insert_into_full(key, value)?;
                inner.insert_child(at, split);
                inner.split(at)
            }
        }
    }

    fn get(&self, key: &[u8]) -> Option<&V> {
        let mut node = self;
        loop {
            match node {
                Node::Inner(inner) => node = &inner.children[inner.child_for(key)],
                Node::Leaf(leaf) => return leaf.find(key).ok().map(|at| &leaf.items()[at].1),
            }
        }
    }

    /// Removes the entry with this key, or with the least one.
    fn remove(&mut self, key: Option<&[u8]>) -> Option<Entry<V>> {
        match self {
            Node::Leaf(leaf) => {
                let at = match key {
                    Some(key) => leaf.find(key).ok()?,
                    None if leaf.items().is_empty() => return None,
                    None => 0,
                };
                Some(Arc::make_mut(leaf).remove(at))
            }
            Node::Inner(inner) => {
                let at = key.map_or(0, |key| inner.child_for(key));
                // A key that is not there must not cost the copy of a path that a clone holds.
                let is_shared = Arc::strong_count(&inner.children) > 1;
                if is_shared && key.is_some_and(|key| inner.children[at].get(key).is_none()) {
                    return None;
                }
                let child = &mut Arc::make_mut(&mut inner.children)[at];
                let removed = child.remove(key);
                if child.has_too_few() {
                    inner.refill(at);
                }
                inner.len -= usize::from(removed.is_some());
                removed
            }
        }
    }

    /// Whether a node other than the root has fewer items than it may.
    ///
    /// The limit is a quarter and not a half: two halves that were just split need not be merged again by the
    /// next few removals, and a node that grows at its end can be split unevenly.
    fn has_too_few(&self) -> bool {
        match self {
            Node::Leaf(leaf) => leaf.items().len() < min(LEAF),
            Node::Inner(inner) => inner.children.len() < min(INNER),
        }
    }

    /// Adds all items of the next node to this one. If they are too many, returns half of them.
    fn join(&mut self, between: Separator, next: Self) -> Option<Split<V, LEAF, INNER>> {
        match (self, next) {
            (Node::Leaf(left), Node::Leaf(right)) => {
                let mut entries = mem::take(Arc::make_mut(left)).into_items();
                entries.extend(Arc::unwrap_or_clone(right).into_items());
                let right = (entries.len() >= LEAF).then(|| entries.split_off(entries.len() / 2));
                let split = right.map(|right| Split {
                    separator: separator(&entries, &right),
                    right: Node::leaf(Sorted::new(right)),
                });
                *left = Arc::new(Sorted::new(entries));
                split
            }
            (Node::Inner(left), Node::Inner(right)) => {
                let children = Arc::make_mut(&mut left.children);
                children.extend(Arc::unwrap_or_clone(right.children));
                let mut separators = mem::take(Arc::make_mut(&mut left.separators)).into_items();
                separators.push(between);
                separators.extend(Arc::unwrap_or_clone(right.separators).into_items());
                let split = (separators.len() >= INNER).then(|| {
                    let half = separators.len() / 2;
                    let right = Sorted::new(separators.split_off(half + 1));
                    let separator = separators.remove(half);
                    Split { separator, right: Node::inner(right, children.split_off(half + 1)) }
                });
                left.separators = Arc::new(Sorted::new(separators));
                left.len = left.len + right.len - split.as_ref().map_or(0, |split| split.right.len());
                split
            }
            _ => unreachable!("neighbours are equally deep"),
        }
    }
}

/// Returns the fewest items of a node other than the root, if `full` are too many. At least two, for an inner
/// node.
const fn min(full: usize) -> usize {
    assert!(full >= 8);
    full / 4
}

/// Returns how many items a full node keeps when it is split because one was inserted at `at`.
///
/// Half of them; but keys that come in ascending order, as from a snapshot, only ever go to the end, and would
/// leave all nodes half empty.
const fn kept(at: usize, full: usize) -> usize {
    if at + 1 == full { full - min(full) } else { full / 2 }
}

impl<V: Clone, const LEAF: usize, const INNER: usize> Inner<V, LEAF, INNER> {
    /// Returns the child below which the key is or would be.
    fn child_for(&self, key: &[u8]) -> usize {
        match self.separators.find(key) {
            Ok(at) => at + 1,
            Err(at) => at,
        }
    }

    /// Inserts what was split off the child at `at`.
    fn insert_child(&mut self, at: usize, Split { separator, right }: Split<V, LEAF, INNER>) {
        Arc::make_mut(&mut self.separators).insert(at, separator);
        Arc::make_mut(&mut self.children).insert(at + 1, right);
    }

    /// Splits the node if the separator that was inserted at `at` made it full.
    fn split(&mut self, at: usize) -> Option<Split<V, LEAF, INNER>> {
        if !self.separators.is_full() {
            return None;
        }
        let kept = kept(at, INNER);
        let separators = Arc::make_mut(&mut self.separators);
        let right = separators.split_off(kept);
        let separator = separators.remove(kept - 1);
        let children = Arc::make_mut(&mut self.children).split_off(kept);
        let right = Node::inner(right, children);
        self.len -= right.len();
        Some(Split { separator, right })
    }

    /// Joins the child at `at`, which has too few items, with a neighbour. If they have too many for one node,
    /// both get half of them.
    fn refill(&mut self, at: usize) {
        let left = at.saturating_sub(1);
        let between = Arc::make_mut(&mut self.separators).remove(left);
        let children = Arc::make_mut(&mut self.children);
        let right = children.remove(left + 1);
        if let Some(split) = children[left].join(between, right) {
            self.insert_child(left, split);
        }
    }
}

#[cfg(test)]
mod tests;
