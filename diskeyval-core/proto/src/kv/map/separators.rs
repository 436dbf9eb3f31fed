//! The keys that stand between the children of an inner node.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Key;
use super::heads::{Heads, Suffixes};

/// The start of a key, just long enough to distinguish two neighbours. It is a copy: a slice of the
/// key would keep the key's allocation, and the value in it, alive after the pair is gone.
pub(super) type Separator = Arc<[u8]>;

/// Returns the shortest key that is greater than `before` and not greater than `after`.
pub(super) fn separator(before: Key<'_>, after: Key<'_>) -> Separator {
    after.bytes().take(before.common_prefix_len(after) + 1).collect()
}

/// At most `N` separators that ascend strictly.
#[derive(Clone, Hash)]
pub(super) struct Separators<const N: usize> {
    pub(super) heads: Heads<u64, N>,
    keys: Vec<Separator>,
}

impl<const N: usize> Separators<N> {
    /// The number of separators by which a full vector grows. Doubling would leave a third of it
    /// unused.
    const GROWTH: usize = 4;

    pub(super) fn new(mut keys: Vec<Separator>) -> Self {
        keys.shrink_to_fit();
        let prefix = match (keys.first(), keys.last()) {
            (Some(first), Some(last)) => {
                &first[..Key::from(&first[..]).common_prefix_len(last[..].into())]
            }
            _ => &[],
        };
        let mut heads = Heads::new(prefix);
        for (index, key) in keys.iter().enumerate() {
            heads.insert(index, index, &key[prefix.len()..]);
        }
        Self { heads, keys }
    }

    pub(super) fn keys(&self) -> &[Separator] {
        &self.keys
    }

    /// Returns the index of the child below which the key is or would be.
    #[inline(always)]
    pub(super) fn child_for(&self, key: &[u8]) -> usize {
        match self.heads.find(key, self.keys.len(), self) {
            Ok(index) => index + 1,
            Err(index) => index,
        }
    }

    pub(super) fn insert(&mut self, index: usize, key: Separator) {
        let len = self.keys.len();
        if len == self.keys.capacity() {
            self.keys.reserve_exact(Self::GROWTH);
        }
        self.keys.insert(index, key);
        match self.keys[index].strip_prefix(self.heads.prefix()) {
            Some(suffix) => self.heads.insert(index, len, suffix),
            None => *self = Self::new(core::mem::take(&mut self.keys)),
        }
    }

    pub(super) fn remove(&mut self, index: usize) -> Separator {
        self.heads.remove(index, self.keys.len());
        self.keys.remove(index)
    }
}

impl<const N: usize> Suffixes for Separators<N> {
    #[inline(always)]
    fn suffix(&self, index: usize) -> &[u8] {
        &self.keys[index][self.heads.prefix().len()..]
    }
}
