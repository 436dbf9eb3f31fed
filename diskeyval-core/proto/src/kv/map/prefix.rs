//! What the keys of a node have in common at their start.

use alloc::sync::Arc;
use core::ops::Deref;

/// The length of the longest prefix that needs no allocation.
const MAX_INLINE_BYTES: usize = 22;

/// A byte string that needs no memory of its own if it is short. Every search compares it, and
/// another allocation would rarely be in a cache.
#[derive(Clone, Hash)]
pub(super) enum Prefix {
    /// The length, and the bytes.
    Short(u8, [u8; MAX_INLINE_BYTES]),
    Long(Arc<[u8]>),
}

impl From<&[u8]> for Prefix {
    fn from(bytes: &[u8]) -> Self {
        let mut inline = [0; MAX_INLINE_BYTES];
        match (inline.get_mut(..bytes.len()), u8::try_from(bytes.len())) {
            (Some(start), Ok(len)) => {
                start.copy_from_slice(bytes);
                Self::Short(len, inline)
            }
            _ => Self::Long(Arc::from(bytes)),
        }
    }
}

impl Prefix {
    /// Returns the length of the prefix if the key starts with it.
    #[inline]
    pub(super) fn length_in(&self, key: &[u8]) -> Option<usize> {
        let prefix = &**self;
        let start = key.get(..prefix.len())?;
        // Two words, which may overlap, take less than a call of `memcmp`.
        let is_same = match prefix.len() {
            4..8 => {
                start.first_chunk::<4>() == prefix.first_chunk()
                    && start.last_chunk::<4>() == prefix.last_chunk()
            }
            8..=16 => {
                start.first_chunk::<8>() == prefix.first_chunk()
                    && start.last_chunk::<8>() == prefix.last_chunk()
            }
            _ => start == prefix,
        };
        is_same.then_some(prefix.len())
    }
}

impl Deref for Prefix {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Short(len, inline) => &inline[..usize::from(*len)],
            Self::Long(bytes) => bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_is_kept() {
        let bytes: [u8; 40] = core::array::from_fn(|index| index.to_le_bytes()[0]);
        for len in 0..bytes.len() {
            assert_eq!(Prefix::from(&bytes[..len])[..], bytes[..len]);
        }
    }
}
