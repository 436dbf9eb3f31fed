//! The copies of packed pairs that a view has lent to a program. They are freed with the view.

use alloc::boxed::Box;
use core::fmt;
use core::hash::{Hash, Hasher};

use bytes::Bytes;
use once_cell::race::OnceBox;

use crate::kv::map::{LEAF_WIDTH, Pair, Slot};
use crate::types::Versioned;

/// The bits of the hash of a leaf that one level of the trie uses.
const BITS_PER_LEVEL: u32 = 3;

/// The lent pairs. They only grow, so threads share them without a lock.
#[derive(Default)]
pub(in crate::kv) struct Lent(OnceBox<First>);

/// The first pair that was lent. Many views lend only one pair, which needs no trie.
struct First {
    /// The [`Pair::location`] of `pair`.
    location: (usize, usize),
    pair: (Bytes, Versioned),
    others: Trie,
}

/// A trie of the leaves from which a pair was lent. Its size does not depend on that of the store.
#[derive(Default)]
struct Trie(OnceBox<OfLeaf>);

/// A node of the trie: the lent pairs of one leaf of the map.
#[derive(Default)]
struct OfLeaf {
    /// The address of the leaf.
    leaf: usize,
    /// The copies, by their index in the leaf.
    pairs: [OnceBox<(Bytes, Versioned)>; LEAF_WIDTH],
    below: [Trie; 1 << BITS_PER_LEVEL],
}

impl Lent {
    /// Returns references to a pair of the view's map.
    #[inline]
    pub(super) fn lend<'a>(&'a self, pair: Pair<'a, Versioned>) -> (&'a Bytes, &'a Versioned) {
        match pair.slot() {
            Slot::Loose { key, value } => (key, value),
            Slot::Packed { .. } => {
                let location @ (leaf, index) = pair.location();
                let first = self.0.get_or_init(|| {
                    Box::new(First { location, pair: pair.to_owned(), others: Trie::default() })
                });
                let (key, value) = if first.location == location {
                    &first.pair
                } else {
                    first.others.of_leaf(leaf).pairs[index]
                        .get_or_init(|| Box::new(pair.to_owned()))
                };
                (key, value)
            }
        }
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.0.get().is_none()
    }
}

impl Trie {
    /// Returns the node for the address of a leaf, and creates it if necessary.
    fn of_leaf(&self, leaf: usize) -> &OfLeaf {
        let mut cell = self;
        // An odd factor gives different leaves different hashes.
        let mut hash = (leaf as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        loop {
            let found = cell.0.get_or_init(|| Box::new(OfLeaf { leaf, ..OfLeaf::default() }));
            if found.leaf == leaf {
                return found;
            }
            hash = hash.rotate_left(BITS_PER_LEVEL);
            cell = &found.below[usize::from(hash.to_le_bytes()[0]) % (1 << BITS_PER_LEVEL)];
        }
    }
}

/// A clone of a view has lent nothing.
impl Clone for Lent {
    fn clone(&self) -> Lent {
        Lent::default()
    }
}

/// The copies are no part of what a view shows.
impl Hash for Lent {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for Lent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lent").finish_non_exhaustive()
    }
}
