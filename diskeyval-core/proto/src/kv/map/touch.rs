//! Reads the memory of several keys at once, before they are written one after the other.

use core::hint::black_box;

use super::{Map, Node};
use crate::types::{TOUCHED, Versioned};

/// The size of a cache line. Processors load the rest of a long value by themselves, after its first lines.
const LINE: usize = 64;

/// A value of which a write may read memory of its own.
pub(crate) trait Touch: Clone {
    /// Reads the value as far as it lies in its leaf.
    fn touch_fields(&self) -> u64 {
        0
    }

    /// Reads the memory that the value points to.
    fn touch(&self) -> u8 {
        0
    }
}

impl Touch for Versioned {
    #[inline]
    fn touch_fields(&self) -> u64 {
        self.revision ^ self.value.len() as u64
    }

    #[inline]
    fn touch(&self) -> u8 {
        let at = |place: usize| self.value.get(place).unwrap_or(&0);
        at(0) ^ at(LINE) ^ at(2 * LINE) ^ at(self.value.len().wrapping_sub(1))
    }
}

impl<V: Touch, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Reads what the next writes to these keys will read: at most [`TOUCHED`] keys.
    ///
    /// A map of many keys is mostly outside of the caches. A write waits for its leaf, then for its key, then for its
    /// old value. Here the processor waits for all keys at the same time. Each loop waits for one kind of memory, and is short, so
    /// that the processor sees all of its reads at once.
    pub(crate) fn touch<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        let mut places = [(&self.root, &[][..]); TOUCHED];
        let mut count = 0;
        for (place, key) in places.iter_mut().zip(keys) {
            place.1 = key;
            count += 1;
        }
        if count < 2 {
            return;
        }
        let places = &mut places[..count];
        while matches!(places, [(Node::Inner(_), _), ..]) {
            for (node, key) in &mut *places {
                if let Node::Inner(inner) = node {
                    *node = &inner.children[inner.child_for(key)];
                }
            }
            black_box(places.iter().filter(|(node, _)| matches!(node, Node::Leaf(_))).count());
            for (node, _) in &*places {
                match node {
                    Node::Inner(inner) => black_box(inner.separators.touch()),
                    Node::Leaf(leaf) => black_box(leaf.touch()),
                };
            }
        }
        let mut found = [None; TOUCHED];
        for (found, (node, key)) in found.iter_mut().zip(&*places) {
            if let Node::Leaf(leaf) = node {
                *found = leaf.first_candidate(key);
            }
        }
        black_box(
            found.iter().flatten().fold(0, |sum, (key, value)| sum ^ key.len() as u64 ^ value.touch_fields()),
        );
        let mut sum = 0u8;
        for (key, value) in found.iter().flatten() {
            sum ^= key.first().unwrap_or(&0) ^ value.touch();
        }
        black_box(sum);
    }
}
