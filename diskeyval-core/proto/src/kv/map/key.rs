//! A key as a leaf holds it.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::types::compact;

/// A borrowed key. The key of a packed pair has two parts, since its leaf stores the common prefix
/// once.
#[derive(Clone, Copy, Debug)]
pub struct Key<'a> {
    prefix: &'a [u8],
    suffix: &'a [u8],
    /// The whole key, if its pair is loose.
    shared: Option<&'a Bytes>,
}

impl<'a> Key<'a> {
    #[inline]
    pub(super) fn packed(prefix: &'a [u8], suffix: &'a [u8]) -> Key<'a> {
        Key { prefix, suffix, shared: None }
    }

    /// Returns the length in bytes.
    #[inline]
    pub fn len(self) -> usize {
        self.prefix.len() + self.suffix.len()
    }

    /// Returns `true` if this is the empty key.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// Returns the key in memory that keeps no leaf alive.
    #[inline]
    pub fn to_bytes(self) -> Bytes {
        self.shared.map_or_else(|| compact(&self.parts()), Bytes::clone)
    }

    /// Returns the whole key. A key that has two parts is copied into the buffer.
    #[inline]
    pub fn join<'b>(self, buffer: &'b mut Vec<u8>) -> &'b [u8]
    where
        'a: 'b,
    {
        if self.prefix.is_empty() {
            return self.suffix;
        }
        buffer.clear();
        buffer.extend_from_slice(self.prefix);
        buffer.extend_from_slice(self.suffix);
        buffer
    }

    /// Returns the two parts of the key.
    #[inline]
    pub(crate) fn parts(self) -> [&'a [u8]; 2] {
        [self.prefix, self.suffix]
    }

    /// Returns the parts without the first `count` bytes of the key.
    pub(super) fn parts_after(self, count: usize) -> [&'a [u8]; 2] {
        match self.prefix.get(count..) {
            Some(rest) => [rest, self.suffix],
            None => [&[], &self.suffix[count - self.prefix.len()..]],
        }
    }

    /// Returns the bytes, one after the other.
    pub(super) fn bytes(self) -> impl Iterator<Item = u8> {
        self.prefix.iter().chain(self.suffix).copied()
    }

    /// Returns how many bytes two keys have in common at their start.
    pub(super) fn common_prefix_len(self, other: Key<'_>) -> usize {
        self.bytes().zip(other.bytes()).take_while(|(left, right)| left == right).count()
    }
}

impl<'a> From<&'a [u8]> for Key<'a> {
    #[inline]
    fn from(key: &'a [u8]) -> Key<'a> {
        Key::packed(&[], key)
    }
}

impl<'a> From<&'a Bytes> for Key<'a> {
    #[inline]
    fn from(key: &'a Bytes) -> Key<'a> {
        Key { prefix: &[], suffix: key, shared: Some(key) }
    }
}
