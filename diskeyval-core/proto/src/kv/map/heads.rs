//! The search structure of a node: the common prefix of its keys, and the *head* of each key, which
//! is its next few bytes.

use super::prefix::Prefix;

/// The first bytes of a byte string, as a number that is ordered as they are.
pub(super) trait Head: Copy + Ord + Into<u64> {
    const MAX: Self;

    /// Keeps as many of the most significant bytes as the type holds.
    fn of(bytes: u64) -> Self;
}

impl Head for u64 {
    const MAX: u64 = u64::MAX;

    fn of(bytes: u64) -> u64 {
        bytes
    }
}

impl Head for u32 {
    const MAX: u32 = u32::MAX;

    fn of(bytes: u64) -> u32 {
        (bytes >> 32) as u32
    }
}

/// The keys of a node.
pub(super) trait Suffixes {
    /// Returns a key without the prefix.
    fn suffix(&self, index: usize) -> &[u8];
}

/// The heads of at most `N` keys that ascend strictly.
///
/// A search compares the heads, which lie side by side. It reads a key only where the heads are
/// equal, since keys are seldom in a cache.
///
/// Invariants, checked by `check`:
///
/// 1. All keys start with `prefix`. They may have more in common.
/// 2. `heads[i]` is the head of what follows the prefix in key `i`. The rest of `heads` is
///    `H::MAX`.
#[derive(Clone, Hash)]
pub(super) struct Heads<H, const N: usize> {
    prefix: Prefix,
    heads: [H; N],
}

impl<H: Head, const N: usize> Heads<H, N> {
    pub(super) fn new(prefix: &[u8]) -> Self {
        Self { prefix: prefix.into(), heads: [H::MAX; N] }
    }

    pub(super) fn prefix(&self) -> &[u8] {
        &self.prefix
    }

    /// Searches `len` keys. Returns `Ok` with the index of the key, or `Err` with the index at
    /// which to insert it.
    #[inline(always)]
    pub(super) fn find(
        &self,
        key: &[u8],
        len: usize,
        keys: &impl Suffixes,
    ) -> Result<usize, usize> {
        let Some(prefix_len) = self.prefix.length_in(key) else {
            return Err(if *key < *self.prefix { 0 } else { len });
        };
        let head = H::of(head(key, prefix_len));
        let less = self.heads.partition_point(|other| *other < head);
        if self.heads.get(less) != Some(&head) {
            return Err(less);
        }
        // If the head is the whole suffix, the length distinguishes the keys.
        let wanted = &key[prefix_len..];
        if wanted.len() <= size_of::<H>() && less < len && keys.suffix(less).len() == wanted.len() {
            return Ok(less);
        }
        self.find_among_equals(wanted, less, len, keys)
    }

    /// Continues a search at the first key with an equal head.
    #[inline(never)]
    fn find_among_equals(
        &self,
        wanted: &[u8],
        mut first: usize,
        len: usize,
        keys: &impl Suffixes,
    ) -> Result<usize, usize> {
        let head = self.heads[first];
        let mut end =
            first + self.heads[first..len].iter().take_while(|other| **other == head).count();
        while first < end {
            let middle = first.midpoint(end);
            match keys.suffix(middle).cmp(wanted) {
                core::cmp::Ordering::Less => first = middle + 1,
                core::cmp::Ordering::Equal => return Ok(middle),
                core::cmp::Ordering::Greater => end = middle,
            }
        }
        Err(first)
    }

    /// Loads the prefix and all heads into the CPU cache, by one read of each cache line. The
    /// result means nothing.
    #[inline(always)]
    pub(super) fn prefetch(&self) -> u64 {
        let lines = (0..N).step_by(64 / size_of::<H>()).chain([N - 1]);
        lines.fold(u64::from(matches!(self.prefix, Prefix::Long(_))), |sum, index| {
            sum ^ self.heads[index].into()
        })
    }

    /// Returns the probable index of the key, without reading any stored key.
    #[inline(always)]
    pub(super) fn guess(&self, key: &[u8]) -> usize {
        let head = H::of(head(key, self.prefix.len().min(key.len())));
        self.heads.partition_point(|other| *other < head)
    }

    /// Appends the head of a key to `len` others, given the key without the prefix.
    #[inline]
    pub(super) fn push(&mut self, len: usize, suffix: &[u8]) {
        self.insert(len, len, suffix);
    }

    /// Inserts the head of a key among `len` others, given the key without the prefix.
    pub(super) fn insert(&mut self, index: usize, len: usize, suffix: &[u8]) {
        if index < len {
            self.heads.copy_within(index..len, index + 1);
        }
        self.heads[index] = H::of(head(suffix, 0));
    }

    /// Removes one of `len` heads.
    pub(super) fn remove(&mut self, index: usize, len: usize) {
        self.heads.copy_within(index + 1..len, index);
        self.heads[len - 1] = H::MAX;
    }

    /// Checks the invariants of the type, given all keys.
    #[cfg(any(test, feature = "inspect"))]
    pub(super) fn check(&self, keys: &[impl AsRef<[u8]>]) {
        assert!(keys.is_sorted_by(|left, right| left.as_ref() < right.as_ref()), "the keys ascend");
        let (heads, rest) = self.heads.split_at(keys.len());
        for (key, found) in keys.iter().zip(heads) {
            assert!(key.as_ref().starts_with(&self.prefix), "1");
            assert!(H::of(head(key.as_ref(), self.prefix.len())) == *found, "2");
        }
        assert!(rest.iter().all(|head| *head == H::MAX), "2");
    }
}

/// Returns the eight bytes of a key from `from` on as a number that is ordered as they are. Missing
/// bytes count as zeros, so different keys can have equal heads, and only the full keys distinguish
/// them.
fn head(key: &[u8], from: usize) -> u64 {
    const HEAD: usize = 8;
    let rest = &key[from..];
    if let Some(bytes) = rest.first_chunk::<HEAD>() {
        return u64::from_be_bytes(*bytes);
    }
    // If the whole key has eight bytes, read its last eight at once: the shift drops the bytes
    // before `from`.
    let bytes = match key.last_chunk::<HEAD>() {
        Some(bytes) => u64::from_be_bytes(*bytes),
        None => rest.iter().fold(0, |bytes, byte| bytes << 8 | u64::from(*byte)),
    };
    match rest.len() {
        0 => 0,
        len => bytes << (8 * (HEAD - len)),
    }
}
