//! Keys with their versioned values in the map: small pairs are packed, with the revision as their number.

use bytes::Bytes;

use super::map::{Key, Map, Pair, Slot, Value, is_small};
use crate::types::{Found, Versioned, compact};

/// The size of a cache line. Processors load the rest of a long value by themselves, after its first lines.
const LINE: usize = 64;

impl Value for Versioned {
    /// Most such values are never cloned, and then a plain copy is the cheapest.
    #[inline(always)]
    fn unpack(revision: u64, value: &[u8]) -> Versioned {
        Versioned { value: Bytes::copy_from_slice(value), revision }
    }

    #[inline]
    fn touch_fields(&self) -> usize {
        usize::from(self.revision == 0) ^ self.value.len()
    }

    #[inline]
    fn touch(&self) -> u8 {
        let at = |place: usize| self.value.get(place).unwrap_or(&0);
        at(0) ^ at(LINE) ^ at(2 * LINE) ^ at(self.value.len().wrapping_sub(1))
    }
}

impl Map {
    #[inline]
    pub(crate) fn find(&self, key: &[u8]) -> Option<Found<'_>> {
        self.get(key).map(Pair::found)
    }

    /// Gives a key a value, and returns the one that it had. A small pair is copied, and any other one is shared.
    #[inline(always)]
    pub(crate) fn set(&mut self, key: &Bytes, value: &Versioned) -> Option<Versioned> {
        let slot = match is_small(key.len(), value.value.len()) {
            true => Slot::Packed { number: value.revision, bytes: &value.value },
            false => Slot::Loose { key, value },
        };
        self.insert(key, slot)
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

/// Returns a key and its value in memory that keeps no leaf alive. Copies of both share one allocation.
#[inline]
pub fn owned(key: Key<'_>, found: Found<'_>) -> (Bytes, Versioned) {
    if found.is_shared() {
        return (key.to_bytes(), found.to_versioned());
    }
    let [prefix, suffix] = key.parts();
    let mut value = compact(&[prefix, suffix, found.value]);
    (value.split_to(key.len()), Versioned { value, revision: found.revision })
}
