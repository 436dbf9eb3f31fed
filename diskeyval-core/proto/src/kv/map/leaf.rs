//! A leaf of the B+tree that holds the keys.
//!
//! A *pair* is a key with its value. A small pair may be *packed*: it is a *record* in the one
//! buffer of its leaf. Any other pair is *loose*: it keeps its own allocations, and its record is
//! empty.
//!
//! ```text
//! records = record*                             in the order of the keys
//! record  = header, suffix, bytes
//! header  = u8 length of suffix, u64 number     little endian
//! ```
//!
//! The *suffix* is the key without the prefix that all keys of the leaf share. `number` and `bytes`
//! are the value ([`Slot::Packed`]): for the keys of programs, the revision and the bytes that were
//! written.
//!
//! Packing halves the memory of a small pair. In return, a write beside a frozen state copies its
//! whole leaf.

use alloc::vec::Vec;
use core::{mem, ptr};

use bytes::Bytes;

use super::heads::{Heads, Suffixes};
use super::{Key, LEAF_WIDTH, Value};

/// The maximum size of a packed pair: key and value together.
const MAX_PACKED_BYTES: usize = 255;

/// The size of the header of a record: the length of the suffix, and the number.
const HEADER_BYTES: usize = 1 + 8;

/// The number of pairs by which a full [`Leaf::loose`] grows.
const LOOSE_GROWTH: usize = 4;

/// Returns `true` if a pair can be packed, given the lengths of its key and value in bytes.
#[inline(always)]
pub(crate) fn is_small(key_len: usize, value_len: usize) -> bool {
    key_len + value_len <= MAX_PACKED_BYTES
}

/// A value in the form in which a leaf stores it. Writers choose the form, and readers get it back.
pub(crate) enum Slot<'a, V> {
    /// Copied into the buffer of the leaf. [`Value::unpack`] rebuilds the value from `number` and
    /// `bytes`. The pair must be small ([`is_small`]).
    Packed { number: u64, bytes: &'a [u8] },
    /// Cloned into the leaf, together with its whole key.
    Loose { key: &'a Bytes, value: &'a V },
}

/// A reference to a key and its value in a leaf.
pub(crate) struct Pair<'a, V, const N: usize = LEAF_WIDTH> {
    leaf: &'a Leaf<V, N>,
    index: usize,
}

/// At most `N` pairs whose keys ascend strictly.
///
/// Invariants, checked by `check`:
///
/// 1. The record of pair `i` lies between `ends[i - 1]` (0 for the first) and `ends[i]`, and the
///    last one ends with the buffer.
/// 2. A pair is loose exactly if its bit is set, and then its record is empty. `loose` has these
///    pairs in order.
/// 3. Neither vector keeps much more memory than it uses.
#[derive(Clone, Hash)]
pub(super) struct Leaf<V, const N: usize> {
    /// The common prefix of the keys, and the next four bytes of each key. Searches compare these
    /// first.
    heads: Heads<u32, N>,
    /// For each pair, the offset in `records` at which its record ends.
    ends: [u16; N],
    /// The number of pairs, packed and loose.
    len: u8,
    /// Bit `i` is set if pair `i` is loose.
    loose_bits: u32,
    /// The records of the packed pairs, without gaps.
    records: Vec<u8>,
    /// The loose pairs, with their whole keys.
    loose: Vec<(Bytes, V)>,
}

impl<V: Value, const N: usize> Default for Leaf<V, N> {
    fn default() -> Self {
        Self::with_prefix(&[])
    }
}

impl<V: Value, const N: usize> Leaf<V, N> {
    /// Creates an empty leaf for keys that start with `prefix`.
    fn with_prefix(prefix: &[u8]) -> Self {
        // `loose_bits` has a bit for each pair, and each offset fits `u16`.
        const {
            assert!(
                N < u32::BITS as usize
                    && N * (HEADER_BYTES + MAX_PACKED_BYTES) <= u16::MAX as usize
            )
        };
        Self {
            heads: Heads::new(prefix),
            ends: [0; N],
            len: 0,
            loose_bits: 0,
            records: Vec::new(),
            loose: Vec::new(),
        }
    }

    /// Creates a leaf from pairs in ascending order, with the longest prefix that their keys share.
    pub(super) fn from_pairs(pairs: &[Pair<'_, V, N>]) -> Self {
        let (Some(first), Some(last)) = (pairs.first(), pairs.last()) else {
            return Self::default();
        };
        let prefix: Vec<u8> =
            first.key().bytes().take(first.key().common_prefix_len(last.key())).collect();
        Self::from_pairs_with_prefix(pairs, &prefix)
    }

    /// Creates a leaf from pairs in ascending order, whose keys all start with `prefix`.
    fn from_pairs_with_prefix(pairs: &[Pair<'_, V, N>], prefix: &[u8]) -> Self {
        let mut leaf = Self::with_prefix(prefix);
        let mut record_bytes = 0;
        let mut loose_count = 0;
        for pair in pairs {
            match pair.leaf.record(pair.index).len() {
                0 => loose_count += 1,
                // The suffix grows by as much as the prefix shrinks.
                len => record_bytes += len + pair.leaf.heads.prefix().len() - prefix.len(),
            }
        }
        leaf.records.reserve_exact(size_class(record_bytes));
        leaf.loose.reserve_exact(loose_count);
        for pair in pairs {
            leaf.push(pair.key(), pair.slot());
        }
        leaf
    }

    /// Appends a pair. Its key must start with the prefix, and be greater than all other keys.
    pub(super) fn push(&mut self, key: Key<'_>, slot: Slot<'_, V>) {
        let len = self.len();
        let prefix_len = self.heads.prefix().len();
        match slot {
            Slot::Packed { number, bytes } => {
                let suffix_start = self.records.len() + HEADER_BYTES;
                let suffix_len = key.len() - prefix_len;
                self.records.extend_from_slice(&header(suffix_len, number));
                let parts = key.parts_after(prefix_len).into_iter().chain([bytes]);
                for part in parts.filter(|part| !part.is_empty()) {
                    self.records.extend_from_slice(part);
                }
                self.heads.push(len, &self.records[suffix_start..suffix_start + suffix_len]);
            }
            Slot::Loose { key, value } => {
                self.heads.push(len, &key[prefix_len..]);
                self.loose.push((key.clone(), value.clone()));
                self.loose_bits |= 1 << len;
            }
        }
        self.ends[len] = to_offset(self.records.len());
        self.len += 1;
    }

    /// Removes all pairs, and keeps the memory. Invariant 3 does not hold until the leaf is filled
    /// again.
    pub(super) fn clear(&mut self) {
        self.records.clear();
        self.loose.clear();
        self.heads = Heads::new(&[]);
        self.len = 0;
        self.loose_bits = 0;
    }

    #[inline(always)]
    pub(super) fn len(&self) -> usize {
        self.len.into()
    }

    /// Returns the memory that a clone of the leaf takes.
    #[inline(always)]
    pub(super) fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.records.len() + size_of_val(&self.loose[..])
    }

    #[inline(always)]
    pub(super) fn pair(&self, index: usize) -> Pair<'_, V, N> {
        Pair { leaf: self, index }
    }

    pub(super) fn pairs(&self) -> impl Iterator<Item = Pair<'_, V, N>> {
        (0..self.len()).map(|index| self.pair(index))
    }

    /// Returns `Ok` with the index of the key, or `Err` with the index at which to insert it.
    #[inline(always)]
    pub(super) fn find(&self, key: &[u8]) -> Result<usize, usize> {
        self.heads.find(key, self.len(), self)
    }

    /// Inserts a pair at the index that [`find`](Self::find) returned for its key.
    pub(super) fn insert(&mut self, index: usize, key: &[u8], slot: Slot<'_, V>) {
        if !key.starts_with(self.heads.prefix()) {
            // Rebuild the leaf with the shorter prefix that the new key shares.
            let prefix = &key[..Key::from(key).common_prefix_len(self.heads.prefix().into())];
            *self = Self::from_pairs_with_prefix(&self.pairs().collect::<Vec<_>>(), prefix);
        }
        let len = self.len();
        let start = self.record_start(index);
        let lower_bits = (1 << index) - 1;
        self.heads.insert(index, len, &key[self.heads.prefix().len()..]);
        self.ends.copy_within(index..len, index + 1);
        self.ends[index] = to_offset(start);
        // The bits of the later pairs move up by one.
        self.loose_bits = (self.loose_bits & lower_bits) | ((self.loose_bits & !lower_bits) << 1);
        self.len += 1;
        self.store(index, key, slot);
    }

    /// Replaces a pair by one with an equal key, and returns the previous value. If that value was
    /// packed, `unpack` rebuilds it.
    #[inline(always)]
    pub(super) fn replace(
        &mut self,
        index: usize,
        key: &[u8],
        slot: Slot<'_, V>,
        unpack: impl FnOnce(u64, &[u8]) -> V,
    ) -> V {
        let start = self.record_start(index);
        match (slot, &mut self.records[start..self.ends[index].into()]) {
            // Loose replaces loose (an empty record). The key is replaced too, though it is equal:
            // key and value are slices of one allocation, so the old key would keep the memory of
            // the old value.
            (Slot::Loose { key, value }, []) => {
                let loose_index = self.count_loose_before(index);
                let (_, previous) =
                    mem::replace(&mut self.loose[loose_index], (key.clone(), value.clone()));
                return previous;
            }
            // Packed replaces packed of the same length: overwrite the record in place.
            (Slot::Packed { number, bytes }, record) => {
                if let Some(([suffix_len, stored_number @ ..], rest)) =
                    record.split_first_chunk_mut::<HEADER_BYTES>()
                    && let Some(stored_bytes) = rest.get_mut(usize::from(*suffix_len)..)
                    && stored_bytes.len() == bytes.len()
                {
                    let previous = unpack(u64::from_le_bytes(*stored_number), stored_bytes);
                    *stored_number = number.to_le_bytes();
                    stored_bytes.copy_from_slice(bytes);
                    return previous;
                }
            }
            (Slot::Loose { .. }, _) => {}
        }
        // The form or the length changes.
        let previous = self.take_value(index, unpack);
        self.store(index, key, slot);
        previous
    }

    /// Removes a pair, and returns its value.
    pub(super) fn remove(&mut self, index: usize) -> V {
        let len = self.len();
        let lower_bits = (1 << index) - 1;
        let value = self.take_value(index, V::unpack);
        self.resize_record(index, 0);
        self.heads.remove(index, len);
        self.ends.copy_within(index + 1..len, index);
        // The bits of the later pairs move down by one.
        self.loose_bits = (self.loose_bits & lower_bits) | ((self.loose_bits >> 1) & !lower_bits);
        self.len -= 1;
        value
    }

    /// Returns the value of a pair. A loose pair is removed from `loose`; a packed pair keeps its
    /// record. The caller then stores another value at this index, or removes the index.
    fn take_value(&mut self, index: usize, unpack: impl FnOnce(u64, &[u8]) -> V) -> V {
        if let Some((_, number, bytes)) = parse_record(self.record(index)) {
            return unpack(number, bytes);
        }
        self.loose_bits &= !(1 << index);
        let (_, value) = self.loose.remove(self.count_loose_before(index));
        if self.loose.capacity() > 2 * self.loose.len() + LOOSE_GROWTH || self.loose.is_empty() {
            self.loose.shrink_to_fit();
        }
        value
    }

    /// Stores a pair at an index. The key must already be in `heads`, and the index must have no
    /// loose pair.
    fn store(&mut self, index: usize, key: &[u8], slot: Slot<'_, V>) {
        match slot {
            Slot::Packed { number, bytes } => {
                assert!(is_small(key.len(), bytes.len()), "only small pairs are packed");
                let suffix = &key[self.heads.prefix().len()..];
                let record = self.resize_record(index, HEADER_BYTES + suffix.len() + bytes.len());
                let (stored_header, rest) = record.split_at_mut(HEADER_BYTES);
                let (stored_suffix, stored_bytes) = rest.split_at_mut(suffix.len());
                stored_header.copy_from_slice(&header(suffix.len(), number));
                stored_suffix.copy_from_slice(suffix);
                stored_bytes.copy_from_slice(bytes);
            }
            Slot::Loose { key, value } => {
                self.resize_record(index, 0);
                if self.loose.len() == self.loose.capacity() {
                    self.loose.reserve_exact(LOOSE_GROWTH);
                }
                self.loose.insert(self.count_loose_before(index), (key.clone(), value.clone()));
                self.loose_bits |= 1 << index;
            }
        }
    }

    /// Changes the length of a record, and returns the record for the caller to overwrite.
    fn resize_record(&mut self, index: usize, len: usize) -> &mut [u8] {
        let start = self.record_start(index);
        let end = usize::from(self.ends[index]);
        let old_total = self.records.len();
        let new_total = old_total - (end - start) + len;
        if new_total > self.records.capacity() || is_wasteful(self.records.capacity(), new_total) {
            // Copy to a new buffer, since `realloc` may keep the larger block.
            let mut records = Vec::with_capacity(size_class(new_total));
            records.extend_from_slice(&self.records[..start]);
            records.resize(start + len, 0);
            records.extend_from_slice(&self.records[end..]);
            self.records = records;
        } else if new_total != old_total {
            // Move the later records within the buffer.
            self.records.resize(new_total.max(old_total), 0);
            self.records.copy_within(end..old_total, start + len);
            self.records.truncate(new_total);
        }
        // If the record shrinks, the difference wraps around, and adding it subtracts.
        let growth = to_offset(new_total).wrapping_sub(to_offset(old_total));
        for end in &mut self.ends[index..self.len.into()] {
            *end = end.wrapping_add(growth);
        }
        &mut self.records[start..start + len]
    }

    /// Returns the offset in `records` at which the record of a pair begins.
    #[inline(always)]
    fn record_start(&self, index: usize) -> usize {
        index.checked_sub(1).map_or(0, |previous| self.ends[previous].into())
    }

    /// Returns the record of a pair, which is empty if the pair is loose.
    #[inline(always)]
    fn record(&self, index: usize) -> &[u8] {
        &self.records[self.record_start(index)..self.ends[index].into()]
    }

    /// Returns the number of loose pairs before a pair. For a loose pair, this is its index in
    /// `loose`.
    fn count_loose_before(&self, index: usize) -> usize {
        (self.loose_bits & ((1 << index) - 1)).count_ones() as usize
    }

    /// Loads the leaf into the CPU cache, without its records and loose pairs. The result means
    /// nothing: the caller passes it to `black_box`, so that the compiler keeps the reads.
    #[inline(always)]
    pub(super) fn prefetch(&self) -> u64 {
        self.heads.prefetch()
            ^ u64::from(self.ends[0] ^ self.ends[N - 1])
            ^ self.records.len() as u64
    }

    /// Loads all records into the CPU cache, whose lines have 64 bytes. The result means nothing.
    #[inline(always)]
    pub(super) fn prefetch_records(&self) -> u8 {
        self.records.iter().step_by(64).fold(0, |sum, byte| sum ^ byte)
    }

    /// Returns the pair that probably has this key. Reads only `heads`, and no pair.
    #[inline(always)]
    pub(super) fn guess(&self, key: &[u8]) -> Option<Pair<'_, V, N>> {
        let index = self.heads.guess(key);
        (index < self.len()).then(|| self.pair(index))
    }

    /// Checks the invariants of the type; the numbers are those of its documentation.
    #[cfg(any(test, feature = "inspect"))]
    pub(super) fn check(&self) {
        self.heads.check(&self.pairs().map(|pair| pair.key().to_bytes()).collect::<Vec<_>>());
        assert_eq!(self.record_start(self.len()), self.records.len(), "1");
        for index in 0..self.len() {
            assert_eq!((self.loose_bits >> index) & 1 == 1, self.record(index).is_empty(), "2");
        }
        assert_eq!(
            (self.loose_bits >> self.len, self.count_loose_before(self.len())),
            (0, self.loose.len()),
            "2"
        );
        assert!(!is_wasteful(self.records.capacity(), self.records.len()), "3");
        assert!(self.loose.capacity() <= 2 * self.loose.len() + LOOSE_GROWTH, "3");
    }
}

impl<V: Value, const N: usize> Suffixes for Leaf<V, N> {
    #[inline(always)]
    fn suffix(&self, index: usize) -> &[u8] {
        match parse_record(self.record(index)) {
            Some((suffix, ..)) => suffix,
            None => &self.pair(index).loose_entry().0[self.heads.prefix().len()..],
        }
    }
}

impl<'a, V: Value, const N: usize> Pair<'a, V, N> {
    #[inline(always)]
    pub(crate) fn key(self) -> Key<'a> {
        match parse_record(self.leaf.record(self.index)) {
            Some((suffix, ..)) => Key::packed(self.leaf.heads.prefix(), suffix),
            None => Key::from(&self.loose_entry().0),
        }
    }

    #[inline(always)]
    pub(crate) fn slot(self) -> Slot<'a, V> {
        match parse_record(self.leaf.record(self.index)) {
            Some((_, number, bytes)) => Slot::Packed { number, bytes },
            None => {
                let (key, value) = self.loose_entry();
                Slot::Loose { key, value }
            }
        }
    }

    /// Returns a copy of the value.
    #[inline(always)]
    pub(crate) fn value(self) -> V {
        match self.slot() {
            Slot::Packed { number, bytes } => V::unpack(number, bytes),
            Slot::Loose { value, .. } => value.clone(),
        }
    }

    /// Returns the address of the leaf and the index in it, which together identify the pair in its
    /// map.
    pub(crate) fn location(self) -> (usize, usize) {
        (ptr::from_ref(self.leaf).addr(), self.index)
    }

    /// Loads the record, or the entry in [`Leaf::loose`], into the CPU cache. The result means
    /// nothing.
    #[inline(always)]
    pub(super) fn prefetch(self) -> usize {
        match self.leaf.record(self.index) {
            // A record may span several cache lines of 64 bytes.
            record @ [first, .., last] => usize::from(first ^ last ^ record.get(64).unwrap_or(&0)),
            _ => {
                let (key, value) = self.loose_entry();
                key.len() ^ value.prefetch_inline()
            }
        }
    }

    /// Loads the allocations of a loose pair into the CPU cache. The result means nothing.
    #[inline(always)]
    pub(super) fn prefetch_loose(self) -> u8 {
        let is_packed = (self.leaf.loose_bits >> self.index) & 1 == 0;
        if is_packed {
            return 0;
        }
        let (key, value) = self.loose_entry();
        key.first().unwrap_or(&0) ^ value.prefetch()
    }

    /// Returns the key and the value of this pair, which must be loose.
    fn loose_entry(self) -> &'a (Bytes, V) {
        &self.leaf.loose[self.leaf.count_loose_before(self.index)]
    }
}

// Not derived: that would require `V: Copy`, although only references are copied.
impl<V> Clone for Slot<'_, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for Slot<'_, V> {}

impl<V, const N: usize> Clone for Pair<'_, V, N> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V, const N: usize> Copy for Pair<'_, V, N> {}

/// Returns the suffix, the number and the bytes of a record, or `None` for the empty record of a
/// loose pair.
#[inline(always)]
fn parse_record(record: &[u8]) -> Option<(&[u8], u64, &[u8])> {
    let (&[suffix_len, number @ ..], rest) = record.split_first_chunk::<HEADER_BYTES>()?;
    let (suffix, bytes) = rest.split_at(suffix_len.into());
    Some((suffix, u64::from_le_bytes(number), bytes))
}

/// Encodes the header of a record.
#[inline(always)]
fn header(suffix_len: usize, number: u64) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    // Only short keys are packed, so the length fits one byte.
    header[0] = suffix_len.to_le_bytes()[0];
    header[1..].copy_from_slice(&number.to_le_bytes());
    header
}

/// Converts an offset in [`Leaf::records`] to the type in which [`Leaf::ends`] stores it.
#[inline(always)]
#[expect(
    clippy::cast_possible_truncation,
    reason = "`with_prefix` asserts that a full buffer fits"
)]
fn to_offset(bytes: usize) -> u16 {
    bytes as u16
}

/// Rounds the size of a buffer up as allocators do: to one of four sizes for each power of two.
fn size_class(bytes: usize) -> usize {
    // `| 64` makes the smallest step 16 bytes.
    let step = 1 << ((bytes | 64).ilog2() - 2);
    (bytes + step - 1) & !(step - 1)
}

/// Returns `true` if a buffer should shrink. Without the margin of an eighth, a leaf at the
/// boundary of two size classes would be copied by each write.
fn is_wasteful(capacity: usize, used: usize) -> bool {
    capacity > size_class(used + used / 8)
}
