//! The ordered map that holds all keys: a B+tree whose nodes are shared until they are changed.
//!
//! A clone copies one pointer. A change copies the nodes on the way from the root to its leaf, and
//! only those that a clone still holds, so a clone never sees it. That is what makes snapshots and
//! views free to take while writes go on.
//!
//! The caller decides whether a new pair is packed into its leaf, or loose ([`Slot`]).

mod ascending;
#[cfg(any(test, feature = "inspect"))]
mod check;
mod counts;
mod emptied;
mod heads;
mod key;
mod leaf;
mod node;
mod prefetch;
mod prefix;
mod range;
mod separators;

use core::fmt;

use crate::types::Versioned;
pub(crate) use ascending::Ascending;
pub(crate) use emptied::Emptied;
pub use key::Key;
use leaf::Leaf;
pub(crate) use leaf::{Pair, Slot, is_small};
use node::{Kind, Node, Split};
pub(crate) use range::Range;

/// The number of pairs at which a leaf is split. The first write to a leaf after a clone copies the
/// whole leaf, and an insertion moves half of it. Wider leaves would take a little less memory.
pub(crate) const LEAF_WIDTH: usize = 24;
/// The maximum number of children of an inner node. With 64, maps of 100,000 and of 10 million keys
/// would be one level deeper.
const INNER_WIDTH: usize = 128;

/// A map whose values have times. Its inner nodes are narrower, because finding the earliest time
/// reads all children of each node on the path.
pub(crate) type TimedMap<V> = Map<V, LEAF_WIDTH, TIMED_WIDTH>;
pub(crate) type TimedAscending<V> = Ascending<V, LEAF_WIDTH, TIMED_WIDTH>;
pub(crate) type TimedEmptied<V> = Emptied<V, LEAF_WIDTH, TIMED_WIDTH>;
const TIMED_WIDTH: usize = 32;

/// What a map needs to know of its values.
pub(crate) trait Value: Clone {
    /// Whether [`time`](Value::time) ever returns a time.
    const HAS_TIME: bool = false;

    /// Rebuilds a value from the fields of a [`Slot::Packed`].
    fn unpack(_number: u64, _bytes: &[u8]) -> Self {
        unreachable!("nobody packs such a value")
    }

    /// Returns the time by which [`Map::first_due`] finds the value.
    #[inline(always)]
    fn time(&self) -> Option<u64> {
        None
    }

    /// Loads the part of a loose value that lies in its leaf into the CPU cache. The result means
    /// nothing.
    fn prefetch_inline(&self) -> usize {
        0
    }

    /// Loads the memory that a loose value points to into the CPU cache. The result means nothing.
    fn prefetch(&self) -> u8 {
        0
    }
}

impl Value for () {
    fn unpack(_: u64, _: &[u8]) {}
}

impl<V: Value> Slot<'_, V> {
    #[inline(always)]
    fn time(self) -> Option<u64> {
        if !V::HAS_TIME {
            return None;
        }
        match self {
            Slot::Packed { number, bytes } => V::unpack(number, bytes).time(),
            Slot::Loose { value, .. } => value.time(),
        }
    }
}

/// Keys with their values, in the order of the keys' bytes.
///
/// Invariants, all checked by `check`:
///
/// 1. The keys of a leaf ascend strictly, and so do the separators of an inner node.
/// 2. An inner node has one separator less than children. All keys below `children[i]` are less
///    than `separators[i]`, and no key below `children[i + 1]` is.
/// 3. All leaves are equally deep.
/// 4. A leaf has fewer than `LEAF` pairs, and at least a quarter of `LEAF`. An inner node has at
///    most `INNER` children, and at least a quarter of `INNER`. The root alone may have fewer, and
///    if it is an inner node it has at least two.
/// 5. Each node knows the number of pairs below it, and their earliest time.
#[derive(Clone, Hash)]
pub(crate) struct Map<
    V = Versioned,
    const LEAF: usize = LEAF_WIDTH,
    const INNER: usize = INNER_WIDTH,
> {
    root: Node<V, LEAF, INNER>,
    /// The sum, over all insertions and removals, of the size of the changed leaf.
    max_copied_bytes: u64,
}

impl<V: Value, const LEAF: usize, const INNER: usize> Default for Map<V, LEAF, INNER> {
    fn default() -> Self {
        Self { root: Node::leaf(Leaf::default()), max_copied_bytes: 0 }
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Returns how many keys there are.
    pub(crate) fn len(&self) -> usize {
        self.root.len
    }

    /// Returns `true` if there is no key.
    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns an upper bound of the bytes of leaves that were copied on write. Each change counts
    /// as if a clone had shared its leaf, so the result does not depend on clones.
    pub(crate) fn max_copied_bytes(&self) -> u64 {
        self.max_copied_bytes
    }

    /// Returns the pair of a key.
    pub(crate) fn get(&self, key: &[u8]) -> Option<Pair<'_, V, LEAF>> {
        let leaf = self.root.leaf_for(key);
        leaf.find(key).ok().map(|index| leaf.pair(index))
    }

    /// Returns the earliest time of a value, or `u64::MAX` if no value has one.
    pub(crate) fn earliest(&self) -> u64 {
        self.root.earliest
    }

    /// Returns the pair with the earliest time. Among equal times, the smallest key wins.
    pub(crate) fn first_due(&self) -> Option<Pair<'_, V, LEAF>> {
        self.root.first_at(self.earliest())
    }

    /// Sets the value of a key, and returns the previous value.
    pub(crate) fn insert(&mut self, key: &[u8], slot: Slot<'_, V>) -> Option<V> {
        self.insert_with(key, slot, V::unpack)
    }

    /// Works like [`insert`](Self::insert), but `unpack` rebuilds a previous value that was packed.
    pub(crate) fn insert_with(
        &mut self,
        key: &[u8],
        slot: Slot<'_, V>,
        unpack: impl FnOnce(u64, &[u8]) -> V,
    ) -> Option<V> {
        let (leaf, path) = self.root.leaf_mut(key);
        self.max_copied_bytes += leaf.memory_bytes() as u64;
        let (index, previous) = match leaf.find(key) {
            Ok(index) => (index, Some(leaf.replace(index, key, slot, unpack))),
            Err(index) => {
                leaf.insert(index, key, slot);
                (index, None)
            }
        };
        // Most writes replace a value without a time, which changes nothing above the leaf.
        let changes_ancestors = previous.is_none() || V::HAS_TIME;
        if changes_ancestors
            && let Some(Split { separator, right }) =
                self.root.record_insertion(path, index, previous.as_ref(), slot.time())
        {
            self.root = Node::inner([separator].into(), [self.root.clone(), right].into());
        }
        previous
    }

    /// Removes a key, and returns the value that it had.
    pub(crate) fn remove(&mut self, key: &[u8]) -> Option<V> {
        let (removed, leaf_bytes) = self.root.remove(key)?;
        self.max_copied_bytes += leaf_bytes as u64;
        if let Kind::Inner(inner) = &self.root.kind
            && let [only] = &inner.children[..]
        {
            self.root = only.clone();
        }
        Some(removed)
    }

    /// Copies the leaves of the keys from `first` to `last` to new memory.
    pub(crate) fn copy_leaves(&mut self, first: &[u8], last: &[u8]) {
        self.root.copy_leaves(first, last);
    }

    /// Returns all pairs in the order of the keys.
    pub(crate) fn iter(&self) -> Range<'_, V, LEAF, INNER> {
        self.range(&[], None)
    }

    /// Returns the pairs whose keys are not less than `lower`, and less than `upper` if there is
    /// one.
    pub(crate) fn range(&self, lower: &[u8], upper: Option<&[u8]>) -> Range<'_, V, LEAF, INNER> {
        Range::new(&self.root, lower, upper)
    }

    /// Returns the pairs whose keys start with a prefix.
    pub(crate) fn with_prefix(&self, prefix: &[u8]) -> Range<'_, V, LEAF, INNER> {
        let upper = prefix.iter().rposition(|byte| *byte < u8::MAX).map(|last| {
            let mut upper = prefix[..=last].to_vec();
            upper[last] += 1;
            upper
        });
        self.range(prefix, upper.as_deref())
    }
}

/// Prints only the number of keys: the map may be huge, and its values are confidential.
impl<V, const LEAF: usize, const INNER: usize> fmt::Debug for Map<V, LEAF, INNER> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Map").field("len", &self.root.len).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
