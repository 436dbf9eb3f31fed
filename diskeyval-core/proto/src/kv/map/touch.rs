//! Reads the memory of several keys at once, before they are written one after the other.

use core::hint::black_box;

use super::{Map, Node};
use crate::types::{TOUCHED, Versioned};

/// The size of a cache line, and how many of a value are read. Processors load the rest of a long one by themselves.
const LINE: usize = 64;
const READ_AHEAD: usize = 4;

/// A value of which a write may read memory of its own.
pub(crate) trait Touch: Clone {
    fn touch(&self) -> u8 {
        0
    }
}

impl Touch for Versioned {
    fn touch(&self) -> u8 {
        let lines = self.value.iter().step_by(LINE).take(READ_AHEAD);
        lines.chain(self.value.last()).fold(0, |sum, byte| sum ^ byte)
    }
}

impl<V: Touch, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Reads what the next writes to these keys will read: at most [`TOUCHED`] keys.
    ///
    /// A map of many keys is mostly outside of the caches. A write waits for its leaf, then for its key, then for its
    /// old value. Here the processor waits for all keys at the same time.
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
        let mut sum = 0u8;
        for (key, value) in found.iter().flatten() {
            sum ^= key.first().unwrap_or(&0) ^ value.touch();
        }
        black_box(sum);
    }
}
