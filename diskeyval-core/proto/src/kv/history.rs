//! The latest updates, for watches.

mod packed;

use alloc::boxed::Box;
use alloc::collections::VecDeque;

use super::pairs::PreviousValue;
use crate::mutants::{Mutant, is};
use crate::types::{Index, Update};
use packed::{Chunks, Packed};

/// The memory of one update besides its key and values, in bytes.
const OVERHEAD_BYTES: usize = 128;

/// The latest updates of all keys, in order, without a gap.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct History {
    updates: VecDeque<Kept>,
    /// The keys and values of the small updates.
    chunks: Chunks,
    /// The previous value of the next update. `Machine::apply_with` fills it, and [`History::push`] empties
    /// it.
    pub(crate) previous: PreviousValue,
    /// Every update after this revision is here.
    complete_after: u64,
    /// The last entry that the history reflects.
    applied: Index,
    /// The memory of `updates`.
    bytes: usize,
    /// The limit of `bytes`, above which the oldest updates are removed.
    max_bytes: usize,
}

/// An update in the history.
#[derive(Clone, Debug, Hash)]
enum Kept {
    Small(Packed),
    Large(Box<Update>),
}

impl Kept {
    fn revision(&self) -> u64 {
        match self {
            Kept::Small(packed) => packed.revision,
            Kept::Large(update) => update.revision,
        }
    }

    fn size(&self) -> usize {
        match self {
            Kept::Small(packed) => OVERHEAD_BYTES + packed.len(),
            Kept::Large(update) => size(update),
        }
    }
}

impl History {
    pub(crate) fn new(max_bytes: usize) -> History {
        History { max_bytes, ..History::default() }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Changes the limit, and removes the oldest updates if all take more.
    pub(crate) fn set_max_bytes(&mut self, max_bytes: usize) {
        self.max_bytes = max_bytes;
        if self.bytes > max_bytes {
            self.trim();
            self.updates.shrink_to_fit();
        }
    }

    /// Records that the entry at this index is being applied.
    pub(crate) fn begin_entry(&mut self, index: Index) {
        self.follow(Index(index.0.saturating_sub(1)));
        self.applied = index;
    }

    /// Adds an update of the current entry, and removes the oldest updates if all take too much memory. The
    /// updates of the last entry stay until [`History::drop_oversized`].
    pub(crate) fn push(&mut self, mut update: Update) {
        let previous = update.previous.as_ref().map(|previous| self.previous.of(previous));
        let kept = match self.chunks.pack(&update, previous) {
            Some(packed) => Kept::Small(packed),
            None => {
                self.previous.move_into(&mut update);
                Kept::Large(Box::new(update))
            }
        };
        self.previous.clear();
        self.bytes += kept.size();
        self.updates.push_back(kept);
        if self.bytes > self.max_bytes {
            self.trim();
        }
    }

    /// Removes the oldest updates, some more than necessary: it is cheaper to do that for many at once.
    #[cold]
    fn trim(&mut self) {
        let kept = self.max_bytes - self.max_bytes / 64;
        let last = self.updates.back().map(Kept::revision);
        let mut count = 0;
        let mut last_small = None;
        for oldest in &self.updates {
            if self.bytes <= kept || Some(oldest.revision()) == last {
                break;
            }
            if let Kept::Small(packed) = oldest {
                last_small = Some(packed);
            }
            self.bytes -= oldest.size();
            count += 1;
            if is(Mutant::HistoryForgetsSilently) {
                continue;
            }
            self.complete_after = oldest.revision();
        }
        if let Some(packed) = last_small {
            self.chunks.free_before(packed);
        }
        self.updates.drain(..count);
    }

    /// Removes the updates of the last entry if they alone take more than the limit, and more than `allowed`. One entry can delete
    /// thousands of large values.
    pub(crate) fn drop_oversized(&mut self, allowed: usize) {
        if self.bytes > self.max_bytes.max(allowed) {
            self.complete_after = self.updates.back().map_or(self.complete_after, Kept::revision);
            self.clear();
        }
    }

    /// Removes all updates, and frees their memory.
    fn clear(&mut self) {
        self.updates = VecDeque::new();
        self.chunks = Chunks::default();
        self.bytes = 0;
    }

    /// Records that the state is at this index. If it did not get there entry by entry, but by a snapshot for
    /// example, the earlier updates are unknown.
    pub(crate) fn follow(&mut self, applied: Index) {
        if self.applied == applied {
            return;
        }
        self.applied = applied;
        if is(Mutant::HistoryOutlivesInstall) {
            return;
        }
        self.clear();
        self.complete_after = applied.0;
    }

    /// Returns the revision after which every update is here.
    pub(crate) fn complete_after(&self) -> u64 {
        self.complete_after
    }

    /// Returns `true` if every update after a revision is here.
    pub(crate) fn reaches_back_to(&self, revision: u64) -> bool {
        revision >= self.complete_after
    }

    fn after(&self, revision: u64) -> impl Iterator<Item = &Kept> {
        let first = self.updates.partition_point(|kept| kept.revision() <= revision);
        self.updates.range(first..)
    }

    fn key<'h>(&'h self, kept: &'h Kept) -> &'h [u8] {
        match kept {
            Kept::Small(packed) => self.chunks.key(packed),
            Kept::Large(update) => &update.key,
        }
    }

    /// Returns the revision and the key of each update after a revision, with a function that reads the whole update.
    pub(crate) fn updates_after(
        &self,
        revision: u64,
    ) -> impl Iterator<Item = (u64, &[u8], impl Fn() -> Update)> {
        self.after(revision).map(move |kept| {
            let read = move || match kept {
                Kept::Small(packed) => self.chunks.unpack(packed),
                Kept::Large(update) => Update::clone(update),
            };
            (kept.revision(), self.key(kept), read)
        })
    }
}

/// Returns the memory of an update.
pub(crate) fn size(update: &Update) -> usize {
    let previous = update.previous.as_ref().map_or(0, |previous| previous.value.len());
    OVERHEAD_BYTES + update.key.len() + update.value.as_ref().map_or(0, |value| value.len()) + previous
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Cause;

    fn push(history: &mut History, key: &'static str, revision: u64, size: usize) {
        let update = Update::new(key.into(), Some(alloc::vec![0; size].into()), revision, None, Cause::Set);
        history.begin_entry(Index(revision));
        history.push(update);
    }

    #[test]
    fn the_oldest_updates_go_first_and_leave_a_gap() {
        let mut history = History::new(3 * (OVERHEAD_BYTES + 101));
        for revision in 1..=5 {
            push(&mut history, "k", revision, 100);
        }
        assert!(history.reaches_back_to(2) && !history.reaches_back_to(1));
        assert!(history.after(3).map(Kept::revision).eq([4, 5]));
        push(&mut history, "k", 6, 10_000);
        assert!(
            history.reaches_back_to(5) && !history.reaches_back_to(4),
            "the last one stays, however large"
        );
        history.begin_entry(Index(7));
        assert!(history.reaches_back_to(5), "entries without an update are no gap");
        history.follow(Index(9));
        assert!(
            history.reaches_back_to(9) && !history.reaches_back_to(8) && history.after(0).next().is_none()
        );
    }

    #[test]
    fn an_entry_with_many_large_updates_leaves_a_gap_in_the_end() {
        let mut history = History::new(1000);
        push(&mut history, "k", 1, 10_000);
        history.drop_oversized(20_000);
        assert!(history.reaches_back_to(0));
        let update = Update { revision: 2, ..history.updates_after(0).next().expect("an update").2() };
        history.begin_entry(Index(2));
        (0..3).for_each(|_| history.push(update.clone()));
        assert_eq!(history.after(1).count(), 3, "watches that wait get all of them");
        history.drop_oversized(20_000);
        assert!(
            history.after(0).next().is_none() && history.reaches_back_to(2) && !history.reaches_back_to(1)
        );
    }
}
