//! A leaf of the map. Small pairs are packed into one buffer, and the others are loose: they keep their own allocations.
//!
//! ```text
//! records = record*                                   in the order of the keys; a loose pair has none
//! record  = u8 length of suffix, u64 number, suffix, bytes
//! ```
//!
//! The suffix is the key without the prefix that all keys of the leaf share.

use alloc::vec::Vec;
use core::{mem, ptr};

use bytes::Bytes;

use super::heads::{Heads, Suffixes};
use super::{Key, LEAF_WIDTH, Value};

/// The most bytes that key and value of a packed pair have together.
const MOST_PACKED: usize = 255;

/// The bytes of a record before the suffix.
const FIELDS: usize = 1 + 8;

/// For how many more loose pairs memory is reserved at once.
const ROOM: usize = 4;

/// Returns `true` if a pair with these lengths can be packed.
#[inline(always)]
pub(crate) fn is_small(key: usize, bytes: usize) -> bool {
    key + bytes <= MOST_PACKED
}

/// A value in the form in which a leaf holds it, or is to hold it.
pub(crate) enum Slot<'a, V> {
    /// [`Value::unpack`] makes the value of these two. The pair [`is_small`].
    Packed {
        number: u64,
        bytes: &'a [u8],
    },
    Loose {
        key: &'a Bytes,
        value: &'a V,
    },
}

/// A pair in its leaf.
pub(crate) struct Pair<'a, V, const N: usize = LEAF_WIDTH> {
    leaf: &'a Leaf<V, N>,
    at: usize,
}

/// At most `N` pairs whose keys ascend strictly.
///
/// Invariants, checked by `check`:
///
/// 1. The record of pair `i` lies between `ends[i - 1]` and `ends[i]`, and the last one ends with the buffer.
/// 2. A pair is loose exactly if its bit is set, and then its record is empty. `loose` has these pairs in order.
/// 3. Neither vector keeps much more memory than it uses.
#[derive(Clone, Hash)]
pub(super) struct Leaf<V, const N: usize> {
    heads: Heads<u32, N>,
    ends: [u16; N],
    len: u8,
    loose_bits: u32,
    records: Vec<u8>,
    loose: Vec<(Bytes, V)>,
}

impl<V: Value, const N: usize> Default for Leaf<V, N> {
    fn default() -> Self {
        Self::with_prefix(&[])
    }
}

impl<V: Value, const N: usize> Leaf<V, N> {
    fn with_prefix(prefix: &[u8]) -> Self {
        const { assert!(N < u32::BITS as usize && N * (FIELDS + MOST_PACKED) <= u16::MAX as usize) };
        Self {
            heads: Heads::new(prefix),
            ends: [0; N],
            len: 0,
            loose_bits: 0,
            records: Vec::new(),
            loose: Vec::new(),
        }
    }

    /// Creates a leaf of pairs that ascend, with the longest possible prefix.
    pub(super) fn of(pairs: &[Pair<'_, V, N>]) -> Self {
        let (Some(first), Some(last)) = (pairs.first(), pairs.last()) else { return Self::default() };
        let prefix: Vec<u8> = first.key().bytes().take(first.key().common(last.key())).collect();
        Self::of_with_prefix(pairs, &prefix)
    }

    fn of_with_prefix(pairs: &[Pair<'_, V, N>], prefix: &[u8]) -> Self {
        let mut leaf = Self::with_prefix(prefix);
        let mut record_bytes = 0;
        let mut loose_count = 0;
        for pair in pairs {
            match pair.leaf.record(pair.at).len() {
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

    /// Adds a pair after all others. Its key has the prefix.
    pub(super) fn push(&mut self, key: Key<'_>, slot: Slot<'_, V>) {
        let at = self.len();
        let common = self.heads.prefix().len();
        match slot {
            Slot::Packed { number, bytes } => {
                let suffix_start = self.records.len() + FIELDS;
                let suffix_len = key.len() - common;
                self.records.extend_from_slice(&fields(suffix_len, number));
                let parts = key.parts_after(common).into_iter().chain([bytes]);
                for part in parts.filter(|part| !part.is_empty()) {
                    self.records.extend_from_slice(part);
                }
                self.heads.insert(at, at, &self.records[suffix_start..suffix_start + suffix_len]);
            }
            Slot::Loose { key, value } => {
                self.heads.insert(at, at, &key[common..]);
                self.loose.push((key.clone(), value.clone()));
                self.loose_bits |= 1 << at;
            }
        }
        self.ends[at] = offset(self.records.len());
        self.len += 1;
    }

    /// Removes all pairs, and keeps the memory.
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

    /// Returns the memory that a copy of the leaf takes.
    #[inline(always)]
    pub(super) fn memory(&self) -> usize {
        size_of::<Self>() + self.records.len() + size_of_val(&self.loose[..])
    }

    #[inline(always)]
    pub(super) fn pair(&self, at: usize) -> Pair<'_, V, N> {
        Pair { leaf: self, at }
    }

    pub(super) fn pairs(&self) -> impl Iterator<Item = Pair<'_, V, N>> {
        (0..self.len()).map(|at| self.pair(at))
    }

    /// Returns where the key is, or else where it belongs.
    #[inline(always)]
    pub(super) fn find(&self, key: &[u8]) -> Result<usize, usize> {
        self.heads.find(key, self.len(), self)
    }

    /// Inserts a pair where [`find`](Self::find) said that its key belongs.
    pub(super) fn insert(&mut self, at: usize, key: &[u8], slot: Slot<'_, V>) {
        if !key.starts_with(self.heads.prefix()) {
            let prefix = &key[..Key::from(key).common(self.heads.prefix().into())];
            *self = Self::of_with_prefix(&self.pairs().collect::<Vec<_>>(), prefix);
        }
        let len = self.len();
        let start = self.start(at);
        let lower_bits = (1 << at) - 1;
        self.heads.insert(at, len, &key[self.heads.prefix().len()..]);
        self.ends.copy_within(at..len, at + 1);
        self.ends[at] = offset(start);
        // The bits of the later pairs move up by one.
        self.loose_bits = (self.loose_bits & lower_bits) | ((self.loose_bits & !lower_bits) << 1);
        self.len += 1;
        self.fill(at, key, slot);
    }

    /// Replaces a pair by one with an equal key, and returns the former value. `unpack` makes that of a packed pair.
    #[inline(always)]
    pub(super) fn replace(
        &mut self,
        at: usize,
        key: &[u8],
        slot: Slot<'_, V>,
        unpack: impl FnOnce(u64, &[u8]) -> V,
    ) -> V {
        let start = self.start(at);
        match (slot, &mut self.records[start..self.ends[at].into()]) {
            // The key too, though it is equal: key and value are slices of one allocation, and the old key would keep the old
            // value's memory.
            (Slot::Loose { key, value }, []) => {
                let place = self.loose_before(at);
                let (_, former) = mem::replace(&mut self.loose[place], (key.clone(), value.clone()));
                return former;
            }
            (Slot::Packed { number, bytes }, record) => {
                if let Some(([suffix, own_number @ ..], rest)) = record.split_first_chunk_mut::<FIELDS>()
                    && let Some(own) = rest.get_mut(usize::from(*suffix)..)
                    && own.len() == bytes.len()
                {
                    let former = unpack(u64::from_le_bytes(*own_number), own);
                    *own_number = number.to_le_bytes();
                    own.copy_from_slice(bytes);
                    return former;
                }
            }
            (Slot::Loose { .. }, _) => {}
        }
        let former = self.take(at, unpack);
        self.fill(at, key, slot);
        former
    }

    /// Removes a pair, and returns its value.
    pub(super) fn remove(&mut self, at: usize) -> V {
        let len = self.len();
        let lower_bits = (1 << at) - 1;
        let value = self.take(at, V::unpack);
        self.resize(at, 0);
        self.heads.remove(at, len);
        self.ends.copy_within(at + 1..len, at);
        // The bits of the later pairs move down by one.
        self.loose_bits = (self.loose_bits & lower_bits) | ((self.loose_bits >> 1) & !lower_bits);
        self.len -= 1;
        value
    }

    /// Returns the value of a pair, which is no longer loose afterwards. Its record stays.
    fn take(&mut self, at: usize, unpack: impl FnOnce(u64, &[u8]) -> V) -> V {
        if let Some((_, number, bytes)) = parse(self.record(at)) {
            return unpack(number, bytes);
        }
        self.loose_bits &= !(1 << at);
        let (_, value) = self.loose.remove(self.loose_before(at));
        if self.loose.capacity() > 2 * self.loose.len() + ROOM || self.loose.is_empty() {
            self.loose.shrink_to_fit();
        }
        value
    }

    /// Stores a pair at a place that has its head, and no loose pair.
    fn fill(&mut self, at: usize, key: &[u8], slot: Slot<'_, V>) {
        match slot {
            Slot::Packed { number, bytes } => {
                assert!(is_small(key.len(), bytes.len()), "only small pairs are packed");
                let suffix = &key[self.heads.prefix().len()..];
                let record = self.resize(at, FIELDS + suffix.len() + bytes.len());
                let (own_fields, rest) = record.split_at_mut(FIELDS);
                let (own_suffix, own_bytes) = rest.split_at_mut(suffix.len());
                own_fields.copy_from_slice(&fields(suffix.len(), number));
                own_suffix.copy_from_slice(suffix);
                own_bytes.copy_from_slice(bytes);
            }
            Slot::Loose { key, value } => {
                self.resize(at, 0);
                if self.loose.len() == self.loose.capacity() {
                    self.loose.reserve_exact(ROOM);
                }
                self.loose.insert(self.loose_before(at), (key.clone(), value.clone()));
                self.loose_bits |= 1 << at;
            }
        }
    }

    /// Gives the record of a pair another length, and returns it with any content.
    fn resize(&mut self, at: usize, len: usize) -> &mut [u8] {
        let start = self.start(at);
        let end = usize::from(self.ends[at]);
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
        let growth = offset(new_total).wrapping_sub(offset(old_total));
        for end in &mut self.ends[at..self.len.into()] {
            *end = end.wrapping_add(growth);
        }
        &mut self.records[start..start + len]
    }

    #[inline(always)]
    fn start(&self, at: usize) -> usize {
        at.checked_sub(1).map_or(0, |before| self.ends[before].into())
    }

    #[inline(always)]
    fn record(&self, at: usize) -> &[u8] {
        &self.records[self.start(at)..self.ends[at].into()]
    }

    /// Returns how many loose pairs precede a pair.
    fn loose_before(&self, at: usize) -> usize {
        (self.loose_bits & ((1 << at) - 1)).count_ones() as usize
    }

    /// Reads all memory of the leaf itself.
    #[inline(always)]
    pub(super) fn touch(&self) -> u64 {
        self.heads.touch() ^ u64::from(self.ends[0] ^ self.ends[N - 1]) ^ self.records.len() as u64
    }

    /// Returns the pair that probably has this key, without a look at any pair.
    #[inline(always)]
    pub(super) fn guess(&self, key: &[u8]) -> Option<Pair<'_, V, N>> {
        let at = self.heads.guess(key);
        (at < self.len()).then(|| self.pair(at))
    }

    /// Checks the invariants of the type; the numbers are those of its documentation.
    #[cfg(any(test, feature = "inspect"))]
    pub(super) fn check(&self) {
        self.heads.check(&self.pairs().map(|pair| pair.key().to_bytes()).collect::<Vec<_>>());
        assert_eq!(self.start(self.len()), self.records.len(), "1");
        for at in 0..self.len() {
            assert_eq!((self.loose_bits >> at) & 1 == 1, self.record(at).is_empty(), "2");
        }
        assert_eq!((self.loose_bits >> self.len, self.loose_before(self.len())), (0, self.loose.len()), "2");
        assert!(!is_wasteful(self.records.capacity(), self.records.len()), "3");
        assert!(self.loose.capacity() <= 2 * self.loose.len() + ROOM, "3");
    }
}

impl<V: Value, const N: usize> Suffixes for Leaf<V, N> {
    #[inline(always)]
    fn suffix(&self, at: usize) -> &[u8] {
        match parse(self.record(at)) {
            Some((suffix, ..)) => suffix,
            None => &self.pair(at).loose().0[self.heads.prefix().len()..],
        }
    }
}

impl<'a, V: Value, const N: usize> Pair<'a, V, N> {
    #[inline(always)]
    pub(crate) fn key(self) -> Key<'a> {
        match parse(self.leaf.record(self.at)) {
            Some((suffix, ..)) => Key::packed(self.leaf.heads.prefix(), suffix),
            None => Key::from(&self.loose().0),
        }
    }

    #[inline(always)]
    pub(crate) fn slot(self) -> Slot<'a, V> {
        match parse(self.leaf.record(self.at)) {
            Some((_, number, bytes)) => Slot::Packed { number, bytes },
            None => {
                let (key, value) = self.loose();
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

    /// Returns a number that no other leaf of the map has, and the place of the pair in its leaf.
    pub(crate) fn place(self) -> (usize, usize) {
        (ptr::from_ref(self.leaf).addr(), self.at)
    }

    /// Reads the record, or the fields of a loose pair.
    #[inline(always)]
    pub(super) fn touch(self) -> usize {
        match self.leaf.record(self.at) {
            record @ [first, .., last] => usize::from(first ^ last ^ record.get(64).unwrap_or(&0)),
            _ => {
                let (key, value) = self.loose();
                key.len() ^ value.touch_fields()
            }
        }
    }

    /// Reads what a loose pair points to.
    #[inline(always)]
    pub(super) fn touch_loose(self) -> u8 {
        let is_packed = (self.leaf.loose_bits >> self.at) & 1 == 0;
        if is_packed {
            return 0;
        }
        let (key, value) = self.loose();
        key.first().unwrap_or(&0) ^ value.touch()
    }

    fn loose(self) -> &'a (Bytes, V) {
        &self.leaf.loose[self.leaf.loose_before(self.at)]
    }
}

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

/// Returns suffix, number and bytes of a record, or `None` if it is empty.
#[inline(always)]
fn parse(record: &[u8]) -> Option<(&[u8], u64, &[u8])> {
    let (&[suffix, number @ ..], rest) = record.split_first_chunk::<FIELDS>()?;
    let (suffix, bytes) = rest.split_at(suffix.into());
    Some((suffix, u64::from_le_bytes(number), bytes))
}

#[inline(always)]
fn fields(suffix: usize, number: u64) -> [u8; FIELDS] {
    let mut fields = [suffix.to_le_bytes()[0]; FIELDS];
    fields[1..].copy_from_slice(&number.to_le_bytes());
    fields
}

#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "`with_prefix` asserts that a full buffer fits")]
fn offset(bytes: usize) -> u16 {
    bytes as u16
}

/// Rounds the size of a buffer up to one of four steps for each doubling, as allocators do.
fn size_class(bytes: usize) -> usize {
    let step = 1 << ((bytes | 64).ilog2() - 2);
    (bytes + step - 1) & !(step - 1)
}

/// Returns `true` if a buffer should shrink. The margin keeps a leaf at the end of a step from being copied by each write.
fn is_wasteful(capacity: usize, used: usize) -> bool {
    capacity > size_class(used + used / 8)
}
