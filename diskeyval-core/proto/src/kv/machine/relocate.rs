//! Copies keys and values to new memory. The state stays the same.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Machine, apart};
use crate::types::{Versioned, compact, state_bytes};

impl Machine {
    /// Copies about `most` bytes, from a key on. Returns the bytes, and the next key if there is one.
    pub(crate) fn relocate(&mut self, from: &[u8], most: usize) -> (usize, Option<Bytes>) {
        let (mut pairs, mut copies, mut bytes) = (self.map.range_from(from), Vec::new(), 0);
        while bytes < most
            && let Some((key, found)) = pairs.next()
        {
            bytes += state_bytes::of_pair(key.len(), found.value.len());
            copies.push((apart(key, &found.value), found.revision));
        }
        let next = pairs.next().map(|(key, _)| compact(&[key]));
        for ((key, value), revision) in copies {
            self.map.insert(key, Versioned { value, revision });
        }
        self.replaced += bytes as u64;
        (bytes, next)
    }
}
