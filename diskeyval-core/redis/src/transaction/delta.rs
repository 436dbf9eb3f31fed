//! Edits of large values. A commit logs a patch with the bytes that have changed, and each node copies the rest in memory.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use diskeyval_proto::internal::{Kept, Patch};

/// A shorter value is logged as a whole. That costs little, and needs no level 3.
const MIN_PATCHED: usize = 1024;

/// The runs of bytes that a new value has kept of a former one.
#[derive(Clone, Debug)]
pub(crate) struct Delta {
    kept: Arc<[Kept]>,
    /// Whether the new value is known to equal the former one.
    keeps_all: bool,
}

impl Delta {
    /// Returns the delta of a value that stays as it is.
    pub(super) fn whole(len: usize) -> Delta {
        Delta { kept: [Kept { from: 0, to: 0, len }].into(), keeps_all: true }
    }

    pub(super) fn keeps_all(&self) -> bool {
        self.keeps_all
    }

    /// Returns the delta of this edit followed by another: the runs that both have kept.
    pub(super) fn then(&self, next: &Delta) -> Delta {
        let (mut firsts, mut seconds) = (&self.kept[..], &next.kept[..]);
        let mut kept = Vec::with_capacity(firsts.len() + seconds.len());
        while let ([first, later_firsts @ ..], [second, later_seconds @ ..]) = (firsts, seconds) {
            // Places in the value between the two edits.
            let (first_end, second_end) = (first.to + first.len, second.from + second.len);
            let (start, end) = (first.to.max(second.from), first_end.min(second_end));
            if start < end {
                let (from, to) = (first.from + start - first.to, second.to + start - second.from);
                kept.push(Kept { from, to, len: end - start });
            }
            if first_end <= second_end {
                firsts = later_firsts;
            } else {
                seconds = later_seconds;
            }
        }
        Delta { kept: kept.into(), keeps_all: self.keeps_all && next.keeps_all }
    }

    /// Returns the patch that makes the new value, if that saves enough.
    pub(super) fn patch(&self, value: &[u8]) -> Option<Patch> {
        (value.len() >= MIN_PATCHED)
            .then(|| Patch::new(value, &self.kept))
            .filter(|patch| patch.size() < value.len() / 2)
    }
}

/// A new value, with its delta if it was made from the former one.
pub(crate) struct Edited {
    pub(crate) value: Bytes,
    pub(crate) delta: Option<Delta>,
}

/// Makes a new value from parts of a former one, which it reads once from its start.
pub(crate) struct Editor<'f> {
    former: &'f [u8],
    value: Vec<u8>,
    kept: Vec<Kept>,
}

impl<'f> Editor<'f> {
    /// `growth` is about how many bytes will be inserted.
    pub(crate) fn new(former: &'f [u8], growth: usize) -> Editor<'f> {
        Editor { former, value: Vec::with_capacity(former.len() + growth), kept: Vec::new() }
    }

    /// Appends a range of the former value. It lies after all ranges before it.
    pub(crate) fn keep(&mut self, range: Range<usize>) {
        if !range.is_empty() {
            self.kept.push(Kept { from: range.start, to: self.value.len(), len: range.len() });
            self.value.extend_from_slice(&self.former[range]);
        }
    }

    pub(crate) fn insert(&mut self, bytes: &[u8]) {
        self.value.extend_from_slice(bytes);
    }

    /// Returns the length of the new value so far.
    pub(crate) fn len(&self) -> usize {
        self.value.len()
    }

    pub(crate) fn finish(self) -> Edited {
        Edited { value: self.value.into(), delta: Some(Delta { kept: self.kept.into(), keeps_all: false }) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_delta_of_several_edits_has_the_bytes_that_all_have_kept(
            edits in prop::collection::vec((0..120_usize, 0..20_usize, 0..20_usize), 1..8),
        ) {
            const NEW: u8 = u8::MAX;
            let first: Vec<u8> = (0..100).collect();
            let (mut value, mut all) = (Bytes::from(first.clone()), Delta::whole(100));
            for (at, removed, inserted) in edits {
                let mut editor = Editor::new(&value, inserted);
                editor.keep(0..at.min(value.len()));
                editor.insert(&alloc::vec![NEW; inserted]);
                editor.keep(at + removed..value.len());
                let edited = editor.finish();
                (value, all) = (edited.value, all.then(&edited.delta.expect("it was edited")));
            }
            for Kept { from, to, len } in all.kept.iter().copied() {
                prop_assert_eq!(&first[from..from + len], &value[to..to + len]);
            }
            let kept: usize = all.kept.iter().map(|run| run.len).sum();
            prop_assert_eq!(kept, value.iter().filter(|byte| **byte != NEW).count());
        }
    }
}
