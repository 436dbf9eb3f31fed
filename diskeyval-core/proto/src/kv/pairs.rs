//! Keys with their versioned values in the map: small pairs are packed, with the revision as their
//! number.

use alloc::vec::Vec;

use bytes::Bytes;

use super::map::{Key, Map, Pair, Slot, Value, is_small};
use crate::types::{Found, Update, Versioned, compact};

/// The size of a cache line. Processors load the rest of a long value by themselves, after its
/// first lines.
const CACHE_LINE_BYTES: usize = 64;

impl Value for Versioned {
    /// Copies the bytes. Most such values are never cloned, and then a plain copy is the cheapest.
    #[inline(always)]
    fn unpack(revision: u64, value: &[u8]) -> Versioned {
        Versioned { value: Bytes::copy_from_slice(value), revision }
    }

    #[inline]
    fn prefetch_inline(&self) -> usize {
        usize::from(self.revision == 0) ^ self.value.len()
    }

    #[inline]
    fn prefetch(&self) -> u8 {
        let byte_at = |offset: usize| self.value.get(offset).unwrap_or(&0);
        byte_at(0)
            ^ byte_at(CACHE_LINE_BYTES)
            ^ byte_at(2 * CACHE_LINE_BYTES)
            ^ byte_at(self.value.len().wrapping_sub(1))
    }
}

impl Map {
    #[inline]
    pub(crate) fn find(&self, key: &[u8]) -> Option<Found<'_>> {
        self.get(key).map(Pair::found)
    }

    /// Sets the value of a key, and returns the previous value. A small pair is copied, and a large
    /// pair is shared.
    pub(crate) fn set(&mut self, key: &Bytes, value: &Versioned) -> Option<Versioned> {
        self.insert(key, slot(key, value))
    }

    /// Works like [`set`](Self::set), but copies the bytes of a packed previous value into
    /// `buffer`, and returns that value empty.
    #[inline(always)]
    pub(super) fn set_with(
        &mut self,
        key: &Bytes,
        value: &Versioned,
        buffer: &mut PreviousValue,
    ) -> Option<Versioned> {
        self.insert_with(key, slot(key, value), |revision, bytes| {
            buffer.0.extend_from_slice(bytes);
            Versioned { value: Bytes::new(), revision }
        })
    }
}

#[inline(always)]
fn slot<'a>(key: &'a Bytes, value: &'a Versioned) -> Slot<'a, Versioned> {
    if is_small(key.len(), value.value.len()) {
        Slot::Packed { number: value.revision, bytes: &value.value }
    } else {
        Slot::Loose { key, value }
    }
}

/// The packed value that a write of one key has replaced, on its way from the leaf to the history.
/// An allocation for each would cost a twentieth of a write. While the buffer is not empty, its
/// bytes stand for the empty previous value of that write's update.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct PreviousValue(Vec<u8>);

impl PreviousValue {
    /// Returns the bytes of an update's previous value.
    #[inline(always)]
    pub(super) fn of<'a>(&'a self, previous: &'a Versioned) -> &'a [u8] {
        if self.0.is_empty() { &previous.value } else { &self.0 }
    }

    /// Gives an update its previous value, and empties the buffer.
    pub(super) fn move_into(&mut self, update: &mut Update) {
        if let Some(previous) = &mut update.previous
            && !self.0.is_empty()
        {
            previous.value = Bytes::copy_from_slice(&self.0);
        }
        self.clear();
    }

    #[inline(always)]
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

impl<'a, const N: usize> Pair<'a, Versioned, N> {
    #[inline(always)]
    pub(crate) fn found(self) -> Found<'a> {
        match self.slot() {
            Slot::Packed { number, bytes } => Found::borrowed(bytes, number),
            Slot::Loose { value, .. } => value.into(),
        }
    }

    /// Returns key and value in memory that keeps no leaf alive.
    #[inline]
    pub(crate) fn to_owned(self) -> (Bytes, Versioned) {
        owned(self.key(), self.found())
    }
}

/// Returns a key and its value in memory that keeps no leaf alive. Copies of both share one
/// allocation.
#[inline]
pub fn owned(key: Key<'_>, found: Found<'_>) -> (Bytes, Versioned) {
    if found.is_shared() {
        return (key.to_bytes(), found.to_versioned());
    }
    let [prefix, suffix] = key.parts();
    let mut value = compact(&[prefix, suffix, found.value]);
    (value.split_to(key.len()), Versioned { value, revision: found.revision })
}

/// Copies of many pairs, in memory that keeps no leaf alive. Packed pairs in a row share one
/// allocation.
#[derive(Default)]
pub(super) struct Copies {
    /// The finished copies.
    pairs: Vec<(Bytes, Versioned)>,
    /// The keys and values of the packed pairs that follow `pairs`.
    block: Vec<u8>,
    /// The length of the key, the length of the value and the revision of each pair in `block`.
    in_block: Vec<(usize, usize, u64)>,
}

impl Copies {
    /// The size at which a block ends. A program that keeps one pair keeps its whole block alive.
    const BLOCK_BYTES: usize = 2048;

    /// Adds a pair, with an empty value unless it is wanted. Returns the size of what was added.
    #[inline]
    pub(super) fn push(&mut self, key: Key<'_>, found: Found<'_>, wants_value: bool) -> usize {
        let value = if wants_value { found.value } else { &[] };
        if found.is_shared() {
            self.end_block();
            let empty = || Versioned { value: Bytes::new(), revision: found.revision };
            self.pairs
                .push((key.to_bytes(), if wants_value { found.to_versioned() } else { empty() }));
        } else {
            let [prefix, suffix] = key.parts();
            self.block.extend_from_slice(prefix);
            self.block.extend_from_slice(suffix);
            self.block.extend_from_slice(value);
            self.in_block.push((key.len(), value.len(), found.revision));
            if self.block.len() >= Self::BLOCK_BYTES {
                self.end_block();
            }
        }
        key.len() + value.len()
    }

    pub(super) fn finish(mut self) -> Vec<(Bytes, Versioned)> {
        self.end_block();
        self.pairs
    }

    /// Copies `block` into one allocation, and adds its pairs to `pairs`.
    fn end_block(&mut self) {
        if self.in_block.is_empty() {
            return;
        }
        let mut bytes = Bytes::copy_from_slice(&self.block);
        self.block.clear();
        let cut = |(key, value, revision)| {
            (bytes.split_to(key), Versioned { value: bytes.split_to(value), revision })
        };
        self.pairs.extend(self.in_block.drain(..).map(cut));
    }
}
