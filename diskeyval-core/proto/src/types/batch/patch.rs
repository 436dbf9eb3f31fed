//! Patches: a new value, given as the parts of the former value that it keeps and the bytes between
//! them.
//!
//! ```text
//! patch = postcard(bytes to skip, bytes to keep, bytes to insert)*
//! ```
//!
//! A patch reads the former value once, from its start. So a value grows by no more than the size
//! of its patch.

use alloc::vec::Vec;

use bytes::Bytes;

/// An encoded patch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch(pub(super) Bytes);

/// A run of bytes that a new value has in common with the former one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kept {
    /// Where the run begins in the former value.
    pub from: usize,
    /// Where it begins in the new value.
    pub to: usize,
    /// Its length.
    pub len: usize,
}

impl Patch {
    /// Returns the patch that makes `value`. The runs ascend in both values, and do not overlap.
    pub fn new(value: &[u8], kept: &[Kept]) -> Patch {
        let first = [Kept { from: 0, to: 0, len: 0 }];
        let ends = kept.iter().map(|run| run.to).chain([value.len()]);
        let (mut patch, mut read) = (Vec::new(), 0);
        for (run, end) in first.iter().chain(kept).zip(ends) {
            let step = (run.from - read, run.len, &value[run.to + run.len..end]);
            read = run.from + run.len;
            if step != (0, 0, &[][..]) {
                postcard::serialize_with_flavor(&step, &mut patch)
                    .expect("memory is the only limit");
            }
        }
        Patch(patch.into())
    }

    /// Returns the size of the encoded patch in bytes.
    pub fn size(&self) -> usize {
        self.0.len()
    }

    /// Returns the steps: how many bytes to skip, how many to keep, and what to insert. Bytes that
    /// are no step end the patch.
    pub fn steps(&self) -> impl Iterator<Item = (usize, usize, &[u8])> {
        let mut rest = &self.0[..];
        core::iter::from_fn(move || {
            // With 32 bits, every machine reads the same steps.
            let ((skip, keep, inserted), after): ((u32, u32, _), _) =
                postcard::take_from_bytes(rest).ok()?;
            rest = after;
            Some((skip as usize, keep as usize, inserted))
        })
    }

    /// Returns the length of the new value.
    pub(crate) fn value_len(&self) -> usize {
        self.steps().fold(0, |len, (_, keep, inserted)| {
            len.saturating_add(keep).saturating_add(inserted.len())
        })
    }

    /// Returns the new value, or `None` if the former one is too short.
    pub(crate) fn apply(&self, mut former: &[u8]) -> Option<Vec<u8>> {
        let mut value = Vec::with_capacity(self.value_len().min(former.len() + self.size()));
        for (skip, keep, inserted) in self.steps() {
            let (kept, rest) = former.get(skip..)?.split_at_checked(keep)?;
            value.extend_from_slice(kept);
            value.extend_from_slice(inserted);
            former = rest;
        }
        Some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_keeps_runs_and_has_only_the_other_bytes() {
        let kept = [Kept { from: 0, to: 1, len: 2 }, Kept { from: 4, to: 5, len: 1 }];
        let patch = Patch::new(b"<abXYe>", &kept);
        assert_eq!(patch.apply(b"abcdef").as_deref(), Some(&b"<abXYe>"[..]));
        assert_eq!((patch.value_len(), patch.size()), (7, 3 * 3 + 4));
        assert_eq!(patch.apply(b"abcd"), None);
    }

    #[test]
    fn a_patch_that_keeps_more_than_there_is_takes_no_memory() {
        let patch = Patch(postcard::to_vec(&(0_u32, u32::MAX, &b""[..])).expect("bytes").into());
        assert_eq!(patch.apply(b"short"), None);
    }
}
