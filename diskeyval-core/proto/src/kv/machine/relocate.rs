//! Copies keys and values to new memory. The state stays the same.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Machine, copy_pair};
use crate::kv::map::Slot;
use crate::types::{Versioned, compact, state_bytes};

impl Machine {
    /// Copies about `max_bytes`, from a key on. Returns the bytes copied, and the next key if there
    /// is one.
    pub(crate) fn relocate(&mut self, from: &[u8], max_bytes: usize) -> (usize, Option<Bytes>) {
        let mut pairs = self.map.range(from, None);
        let mut copies = Vec::new();
        let mut bytes = 0;
        let mut last = None;
        while bytes < max_bytes
            && let Some(pair) = pairs.next()
        {
            bytes += state_bytes::of_pair(pair.key().len(), pair.found().value.len());
            if let Slot::Loose { key, value } = pair.slot() {
                copies.push((copy_pair(key, &value.value), value.revision));
            }
            last = Some(pair.key());
        }
        let next = pairs.next().map(|pair| compact(&pair.key().parts()));
        if let Some(last) = last.map(|key| key.to_bytes()) {
            self.map.copy_leaves(from, &last);
            self.expiries_mut().copy_leaves(from, &last);
        }
        for ((key, value), revision) in copies {
            self.map.set(&key, &Versioned { value, revision });
        }
        self.replaced += bytes as u64;
        (bytes, next)
    }
}
