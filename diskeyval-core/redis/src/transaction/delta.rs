//! Edits of large values. A commit logs a patch with the bytes that have changed, and each node
//! copies the rest in memory.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::{Bytes, BytesMut};
use diskeyval_proto::internal::{Kept, Patch};

/// A shorter value is logged as a whole. That costs little.
const MIN_PATCHED: usize = 1024;

/// So many runs are quicker to join than to keep apart.
const FEW_RUNS: usize = 16;

/// The runs of bytes that a new value has kept of a former one.
///
/// Joining each of many edits with all before it would take quadratic time. So the latest edits are
/// joined among themselves, until they have half as many runs as those before them.
#[derive(Clone, Debug)]
pub(crate) struct Delta {
    /// What the latest edits have kept.
    kept: Arc<[Kept]>,
    earlier: Option<Arc<Delta>>,
    /// Whether the new value is known to equal the former one.
    keeps_all: bool,
}

/// Returns the runs that two edits in a row have both kept.
fn join(mut firsts: &[Kept], mut seconds: &[Kept]) -> Arc<[Kept]> {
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
    kept.into()
}

impl Delta {
    /// Returns the delta of a value that stays as it is.
    pub(super) fn whole(len: usize) -> Delta {
        Delta { kept: [Kept { from: 0, to: 0, len }].into(), earlier: None, keeps_all: true }
    }

    pub(super) fn keeps_all(&self) -> bool {
        self.keeps_all
    }

    /// Returns the delta of these edits followed by others.
    pub(super) fn then(&self, next: &Delta) -> Delta {
        let (mut kept, mut earlier) = (next.runs(), Some(self));
        while let Some(last) = earlier.filter(|last| last.kept.len() <= 2 * kept.len() + FEW_RUNS) {
            (kept, earlier) = (join(&last.kept, &kept), last.earlier.as_deref());
        }
        Delta {
            kept,
            earlier: earlier.cloned().map(Arc::new),
            keeps_all: self.keeps_all && next.keeps_all,
        }
    }

    /// Returns the runs that all edits have kept.
    fn runs(&self) -> Arc<[Kept]> {
        core::iter::successors(self.earlier.as_deref(), |last| last.earlier.as_deref())
            .fold(self.kept.clone(), |kept, last| join(&last.kept, &kept))
    }

    /// Returns the patch that makes the new value, if that saves enough.
    pub(super) fn patch(&self, value: &[u8]) -> Option<Patch> {
        (value.len() >= MIN_PATCHED)
            .then(|| Patch::new(value, &self.runs()))
            .filter(|patch| patch.size() < value.len() / 2)
    }
}

/// Describes a new value by parts of a former one, which it reads once from its start, and the
/// bytes between them.
#[derive(Debug)]
pub(crate) struct Edit {
    kept: Vec<Kept>,
    inserted: Vec<u8>,
    len: usize,
}

impl Edit {
    /// Begins an edit with room for about so many runs and inserted bytes.
    pub(crate) fn new(runs: usize, inserted: usize) -> Edit {
        Edit { kept: Vec::with_capacity(runs), inserted: Vec::with_capacity(inserted), len: 0 }
    }

    /// Appends a range of the former value. It lies after all ranges before it.
    pub(crate) fn keep(&mut self, range: Range<usize>) {
        if !range.is_empty() {
            self.kept.push(Kept { from: range.start, to: self.len, len: range.len() });
            self.len += range.len();
        }
    }

    pub(crate) fn insert(&mut self, bytes: &[u8]) {
        self.inserted.extend_from_slice(bytes);
        self.len += bytes.len();
    }

    /// Returns the length of the new value so far.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn delta(&self) -> Delta {
        Delta { kept: self.kept[..].into(), earlier: None, keeps_all: false }
    }

    /// Returns each run with the bytes that are inserted before it. An empty run ends the value.
    fn steps(&self) -> impl Iterator<Item = (&[u8], Kept)> {
        let (mut rest, mut written) = (&self.inserted[..], 0);
        self.kept.iter().copied().chain([Kept { from: 0, to: self.len, len: 0 }]).map(move |run| {
            let inserted;
            ((inserted, rest), written) = (rest.split_at(run.to - written), run.to + run.len);
            (inserted, run)
        })
    }

    /// Returns the parts of the new value.
    pub(crate) fn parts<'e>(&'e self, former: &'e [u8]) -> impl Iterator<Item = &'e [u8]> {
        self.steps().flat_map(|(inserted, run)| [inserted, &former[run.from..run.from + run.len]])
    }

    /// Returns the new value.
    pub(crate) fn apply(&self, former: &[u8]) -> Bytes {
        let mut value = Vec::with_capacity(self.len);
        self.parts(former).for_each(|part| value.extend_from_slice(part));
        value.into()
    }

    /// Turns the former value into the new one. Returns how many bytes that has written.
    pub(super) fn apply_in_place(&self, value: &mut BytesMut) -> usize {
        value.resize(self.len.max(value.len()), 0);
        // In this order, no run is overwritten before it has moved.
        let backward = self.kept.iter().filter(|run| run.to < run.from);
        let forward = self.kept.iter().rev().filter(|run| run.to > run.from);
        let mut written = self.inserted.len();
        for run in backward.chain(forward) {
            value.copy_within(run.from..run.from + run.len, run.to);
            written += run.len;
        }
        for (inserted, run) in self.steps() {
            value[run.to - inserted.len()..run.to].copy_from_slice(inserted);
        }
        value.truncate(self.len);
        written
    }

    /// Returns the edit that turns the new value into the former one.
    pub(super) fn inverse(&self, former: &[u8]) -> Edit {
        let kept = self.len - self.inserted.len();
        let mut inverse = Edit::new(self.kept.len(), former.len() - kept);
        for run in &self.kept {
            inverse.insert(&former[inverse.len..run.from]);
            inverse.keep(run.to..run.to + run.len);
        }
        inverse.insert(&former[inverse.len..]);
        inverse
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NEW: u8 = u8::MAX;

    /// Each splice has the bytes that it keeps, removes and inserts.
    fn edit_of(splices: &[(usize, usize, usize)], len: usize) -> Edit {
        let (mut edit, mut read) = (Edit::new(0, 0), 0);
        for (kept, removed, inserted) in splices {
            edit.keep(read..len.min(read + kept));
            edit.insert(&alloc::vec![NEW; *inserted]);
            read += kept + removed;
        }
        edit.keep(read..len);
        edit
    }

    proptest! {
        #[test]
        fn the_delta_of_several_edits_has_the_bytes_that_all_have_kept(
            edits in prop::collection::vec(
                prop::collection::vec((0..120_usize, 0..4_usize, 0..4_usize), 0..4),
                1..60,
            ),
        ) {
            let first: Vec<u8> = (0..NEW).collect();
            let (mut value, mut all) = (Bytes::from(first.clone()), Delta::whole(first.len()));
            for splices in edits {
                let edit = edit_of(&splices, value.len());
                (value, all) = (edit.apply(&value), all.then(&edit.delta()));
            }
            for Kept { from, to, len } in all.runs().iter().copied() {
                prop_assert_eq!(&first[from..from + len], &value[to..to + len]);
            }
            let kept: usize = all.runs().iter().map(|run| run.len).sum();
            prop_assert_eq!(kept, value.iter().filter(|byte| **byte != NEW).count());
        }

        #[test]
        fn an_edit_in_place_makes_the_same_value_and_can_be_undone(
            splices in prop::collection::vec((0..30_usize, 0..30_usize, 0..30_usize), 0..8),
        ) {
            let former: Vec<u8> = (0..100).collect();
            let (edit, mut value) = (edit_of(&splices, former.len()), BytesMut::from(&former[..]));
            edit.apply_in_place(&mut value);
            prop_assert_eq!(&value, &edit.apply(&former));
            prop_assert_eq!(edit.inverse(&former).apply(&value), former);
        }
    }
}
