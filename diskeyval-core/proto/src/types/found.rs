//! A value that is read without a copy.

use bytes::Bytes;

use super::Versioned;

/// A borrowed [`Versioned`]. A packed value lies in its leaf, where no `Bytes` points to it.
#[derive(Clone, Copy, Debug)]
pub struct Found<'a> {
    /// The value.
    pub value: &'a [u8],
    /// The revision of its last change.
    pub revision: u64,
    shared: Option<&'a Bytes>,
}

impl<'a> Found<'a> {
    #[inline(always)]
    pub(crate) fn borrowed(value: &'a [u8], revision: u64) -> Found<'a> {
        Found { value, revision, shared: None }
    }

    #[inline(always)]
    pub(crate) fn is_shared(self) -> bool {
        self.shared.is_some()
    }

    /// Returns the value. Only a packed one is copied.
    #[inline]
    pub fn to_bytes(self) -> Bytes {
        self.shared.map_or_else(|| Bytes::copy_from_slice(self.value), Bytes::clone)
    }

    /// Returns the same with the revision.
    #[inline]
    pub fn to_versioned(self) -> Versioned {
        Versioned { value: self.to_bytes(), revision: self.revision }
    }
}

impl<'a> From<&'a Versioned> for Found<'a> {
    #[inline(always)]
    fn from(Versioned { value, revision }: &'a Versioned) -> Found<'a> {
        Found { value, revision: *revision, shared: Some(value) }
    }
}
