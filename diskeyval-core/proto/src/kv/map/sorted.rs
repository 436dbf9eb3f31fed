//! Items in the order of their keys, searched without following a pointer to each key.

use alloc::vec::Vec;

use super::prefix::Prefix;

/// Something with a key of its own.
pub(super) trait Keyed {
    fn key(&self) -> &[u8];
}

/// At most `N` items whose keys ascend strictly.
///
/// A search compares the heads, which lie side by side, and reads a key only where its head equals that of the
/// key it looks for: each key is memory of its own, and is seldom in a cache.
///
/// Invariants, checked by `check` in the tests:
///
/// 1. The keys ascend strictly.
/// 2. All keys start with `prefix`. They may have more in common.
/// 3. `heads[i]` is the head of what follows the prefix in the key of `items[i]`. The rest of `heads` is
///    `u64::MAX`.
#[derive(Clone, Hash)]
pub(super) struct Sorted<T, const N: usize> {
    prefix: Prefix,
    heads: [u64; N],
    items: Vec<T>,
}

impl<T: Keyed, const N: usize> Sorted<T, N> {
    /// For how many more items memory is reserved at once. Doubling it would leave a third of it unused.
    const ROOM: usize = 4;

    /// Takes at most `N` items, which must be sorted.
    pub(super) fn new(mut items: Vec<T>) -> Self {
        items.shrink_to_fit();
        let common = match &items[..] {
            [first, .., last] => common(first.key(), last.key()),
            [only] => only.key().len(),
            [] => 0,
        };
        let prefix = Prefix::from(items.first().map_or(&[][..], |first| &first.key()[..common]));
        let mut heads = [u64::MAX; N];
        for (place, item) in heads.iter_mut().zip(&items) {
            *place = head(item.key(), common);
        }
        Self { prefix, heads, items }
    }

    pub(super) fn items(&self) -> &[T] {
        &self.items
    }

    pub(super) fn into_items(self) -> Vec<T> {
        self.items
    }

    pub(super) fn is_full(&self) -> bool {
        self.items.len() == N
    }

    /// Returns where the key is, or else where it belongs.
    #[inline(always)]
    pub(super) fn find(&self, key: &[u8]) -> Result<usize, usize> {
        let Some(common) = self.prefix.length_in(key) else {
            return Err(if *key < *self.prefix { 0 } else { self.items.len() });
        };
        let head = head(key, common);
        let less = self.heads.partition_point(|other| *other < head);
        if self.heads.get(less) == Some(&head) { self.find_among_equals(key, less) } else { Err(less) }
    }

    /// Returns where the key is, or else where it belongs, if `first` is the first item with its head.
    fn find_among_equals(&self, key: &[u8], first: usize) -> Result<usize, usize> {
        let head = self.heads[first];
        let equal = self.heads[first..self.items.len()].iter().take_while(|other| **other == head).count();
        // If the head is all of the rest, the length tells the keys apart.
        let is_whole = key.len() - self.prefix.len() <= HEAD;
        if equal == 1 && is_whole && self.items[first].key().len() == key.len() {
            return Ok(first);
        }
        let found = self.items[first..first + equal].binary_search_by(|item| item.key().cmp(key));
        found.map(|at| first + at).map_err(|at| first + at)
    }

    /// Reads some of the heads and what stands beside them, so that all of it is loaded.
    pub(super) fn touch(&self) -> u64 {
        let beside = (self.prefix.len() ^ self.items.len()) as u64;
        self.heads.iter().step_by(8).chain(self.heads.last()).fold(beside, |sum, head| sum ^ head)
    }

    /// Returns the first item whose head equals that of the key, without a look at its key.
    pub(super) fn first_candidate(&self, key: &[u8]) -> Option<&T> {
        let head = (key.len() >= self.prefix.len()).then(|| head(key, self.prefix.len()))?;
        self.items.get(self.heads.partition_point(|other| *other < head))
    }

    /// Inserts an item where [`find`](Self::find) said that its key belongs.
    pub(super) fn insert(&mut self, at: usize, item: T) {
        let len = self.items.len();
        if len == self.items.capacity() {
            self.items.reserve_exact(Self::ROOM);
        }
        let key = item.key();
        let head = key.starts_with(&self.prefix).then(|| head(key, self.prefix.len()));
        self.items.insert(at, item);
        match head {
            Some(head) => {
                self.heads.copy_within(at..len, at + 1);
                self.heads[at] = head;
            }
            None => *self = Self::new(core::mem::take(&mut self.items)),
        }
    }

    /// Replaces an item by one with an equal key.
    pub(super) fn replace(&mut self, at: usize, item: T) -> T {
        core::mem::replace(&mut self.items[at], item)
    }

    pub(super) fn remove(&mut self, at: usize) -> T {
        let len = self.items.len();
        self.heads.copy_within(at + 1..len, at);
        self.heads[len - 1] = u64::MAX;
        self.items.remove(at)
    }

    /// Keeps the first `at` items, and returns the others.
    pub(super) fn split_off(&mut self, at: usize) -> Self {
        let right = self.items.split_off(at);
        let left = core::mem::take(&mut self.items);
        let right = self.part(at, right);
        *self = self.part(0, left);
        right
    }

    /// Makes a node of some of the items, the first of which was at `from`. If they have no more in common than
    /// before, their heads are known, and their keys need not be read.
    fn part(&self, from: usize, mut items: Vec<T>) -> Self {
        if let [first, .., last] = &items[..]
            && common(first.key(), last.key()) == self.prefix.len()
        {
            items.shrink_to_fit();
            let mut heads = [u64::MAX; N];
            heads[..items.len()].copy_from_slice(&self.heads[from..from + items.len()]);
            return Self { prefix: self.prefix.clone(), heads, items };
        }
        Self::new(items)
    }
}

impl<T: Keyed, const N: usize> Default for Sorted<T, N> {
    fn default() -> Self {
        Self::new(Vec::new())
    }
}

/// Returns how many bytes two keys have in common at their start.
pub(super) fn common(left: &[u8], right: &[u8]) -> usize {
    left.iter().zip(right).take_while(|(left, right)| left == right).count()
}

/// How many bytes a head has.
const HEAD: usize = 8;

/// Returns the eight bytes of a key from `from` on as a number that is ordered as they are. Missing bytes count as zeros, so
/// different keys can have equal heads, and only their full keys tell them apart.
fn head(key: &[u8], from: usize) -> u64 {
    let rest = &key[from..];
    if let Some(bytes) = rest.first_chunk::<HEAD>() {
        return u64::from_be_bytes(*bytes);
    }
    // All bytes at once, if there are as many with those before `from`.
    let bytes = match key.last_chunk::<HEAD>() {
        Some(bytes) => u64::from_be_bytes(*bytes),
        None => rest.iter().fold(0, |bytes, byte| bytes << 8 | u64::from(*byte)),
    };
    match rest.len() {
        0 => 0,
        len => bytes << (8 * (HEAD - len)),
    }
}

#[cfg(test)]
impl<T: Keyed, const N: usize> Sorted<T, N> {
    /// Checks the invariants of the type; the numbers are those of its documentation.
    pub(super) fn check(&self) {
        assert!(self.items.is_sorted_by(|left, right| left.key() < right.key()), "1");
        let (heads, rest) = self.heads.split_at(self.items.len());
        for (item, found) in self.items.iter().zip(heads) {
            assert!(item.key().starts_with(&self.prefix), "2");
            assert_eq!(head(item.key(), self.prefix.len()), *found, "3");
        }
        assert!(rest.iter().all(|head| *head == u64::MAX), "3");
    }
}
