//! The latest updates, for watches.
//!
//! A write of a few bytes can replace a large value, and the history holds each of its versions. So
//! that such *overwrites* do not push out everything else, they give up their values first once
//! they take most of the room. Only watches of their keys then have a gap.

mod packed;

use alloc::boxed::Box;
use alloc::collections::VecDeque;

use bytes::Bytes;

use super::pairs::PreviousValue;
use crate::mutants::{Mutant, is};
use crate::types::{Index, Update, Versioned, compact};
use packed::{Chunks, Packed};

/// The memory of one update besides its key and values, in bytes.
const OVERHEAD_BYTES: usize = 128;

/// A value counts as large if the history has no room for so many of its size.
const MIN_VALUES: usize = 1024;

/// The latest updates of all keys, in order.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct History {
    updates: VecDeque<Kept>,
    /// The keys and values of the small updates.
    chunks: Chunks,
    /// The previous value of the next update. `Machine::apply_with` fills it, and [`History::push`]
    /// empties it.
    pub(crate) previous: PreviousValue,
    /// Every update after this revision is here, at least with its key.
    complete_after: u64,
    /// The last entry that the history reflects.
    applied: Index,
    /// The memory of `updates`.
    bytes: usize,
    /// The limit of `bytes`, above which the oldest updates are removed.
    max_bytes: usize,
    /// The share of the overwrites in `bytes`.
    overwrite_bytes: usize,
    /// No overwrite lies before this place in `updates`.
    first_overwrite: usize,
}

/// An update in the history.
#[derive(Clone, Debug, Hash)]
enum Kept {
    Small(Packed),
    Large(Box<Update>),
    /// An update that replaces a large value, or changes when it expires. The number is the memory
    /// that it counts for.
    Overwrite(Box<(Update, usize)>),
    /// The revision and the key of an overwrite that has given up its values.
    Lost(Box<(u64, Bytes)>),
}

impl Kept {
    fn revision(&self) -> u64 {
        match self {
            Kept::Small(packed) => packed.revision,
            Kept::Large(update) => update.revision,
            Kept::Overwrite(overwrite) => overwrite.0.revision,
            Kept::Lost(lost) => lost.0,
        }
    }

    fn size(&self) -> usize {
        match self {
            Kept::Small(packed) => OVERHEAD_BYTES + packed.len(),
            Kept::Large(update) => size(update),
            Kept::Overwrite(overwrite) => overwrite.1,
            Kept::Lost(lost) => OVERHEAD_BYTES + lost.1.len(),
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

    /// Adds an update of the current entry, and removes the oldest updates if all take too much
    /// memory. The updates of the last entry stay until [`History::drop_oversized`].
    pub(crate) fn push(&mut self, mut update: Update) {
        let previous = update.previous.as_ref().map(|previous| self.previous.of(previous));
        let kept = match self.chunks.pack(&update, previous) {
            Some(packed) => Kept::Small(packed),
            None => {
                self.previous.move_into(&mut update);
                self.keep_unpacked(update)
            }
        };
        self.previous.clear();
        self.bytes += kept.size();
        self.updates.push_back(kept);
        if self.bytes > self.max_bytes {
            self.trim();
        }
    }

    /// Returns the form in which an update is kept that is too large to be packed.
    fn keep_unpacked(&mut self, update: Update) -> Kept {
        let is_large = |previous: &&Versioned| previous.value.len() >= self.max_bytes / MIN_VALUES;
        let Some(previous) =
            update.previous.as_ref().filter(is_large).filter(|_| update.value.is_some())
        else {
            return Kept::Large(Box::new(update));
        };
        self.take_over(&update.key, previous);
        let bytes =
            size(&update) - if holds(&update, &previous.value) { previous.value.len() } else { 0 };
        self.overwrite_bytes += bytes;
        Kept::Overwrite(Box::new((update, bytes)))
    }

    /// Stops counting a value for the overwrite that has set it. The overwrite that replaces it
    /// holds the same memory, and stays longer.
    fn take_over(&mut self, key: &[u8], previous: &Versioned) {
        let first = self.updates.partition_point(|kept| kept.revision() < previous.revision);
        for kept in
            self.updates.range_mut(first..).take_while(|kept| kept.revision() == previous.revision)
        {
            if let Kept::Overwrite(overwrite) = kept
                && overwrite.0.key == key
                && holds(&overwrite.0, &previous.value)
            {
                overwrite.1 -= previous.value.len();
                self.overwrite_bytes -= previous.value.len();
                self.bytes -= previous.value.len();
                return;
            }
        }
    }

    /// Takes the values from the oldest overwrites before a revision, until all updates fit or the
    /// others have a quarter of the room.
    fn drop_overwritten_values(&mut self, room: usize, last: Option<u64>) {
        for kept in self.updates.range_mut(self.first_overwrite..) {
            if self.bytes <= room
                || self.overwrite_bytes <= room - room / 4
                || Some(kept.revision()) == last
            {
                return;
            }
            self.first_overwrite += 1;
            if let Kept::Overwrite(overwrite) = kept {
                let (Update { revision, key, .. }, bytes) = &**overwrite;
                // The key shares the memory of the value.
                let lost = Kept::Lost(Box::new((*revision, compact(&[key]))));
                self.overwrite_bytes -= bytes;
                self.bytes = self.bytes + lost.size() - bytes;
                *kept = lost;
            }
        }
    }

    /// Removes the oldest updates, some more than necessary: it is cheaper to do that for many at
    /// once.
    #[inline(never)]
    fn trim(&mut self) {
        let kept = self.max_bytes - self.max_bytes / 64;
        let last = self.updates.back().map(Kept::revision);
        self.drop_overwritten_values(kept, last);
        let mut count = 0;
        let mut last_small = None;
        for oldest in &self.updates {
            let (revision, size) = (oldest.revision(), oldest.size());
            if self.bytes <= kept || Some(revision) == last {
                break;
            }
            match oldest {
                Kept::Small(packed) => last_small = Some(packed),
                Kept::Overwrite(_) => self.overwrite_bytes -= size,
                Kept::Large(_) | Kept::Lost(_) => {}
            }
            self.bytes -= size;
            count += 1;
            if is(Mutant::HistoryForgetsSilently) {
                continue;
            }
            self.complete_after = revision;
        }
        if let Some(packed) = last_small {
            self.chunks.free_before(packed);
        }
        self.updates.drain(..count);
        self.first_overwrite = self.first_overwrite.saturating_sub(count);
    }

    /// Removes the updates of the last entry if they alone take more than the limit, and more than
    /// `allowed`. One entry can delete thousands of large values.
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
        (self.bytes, self.overwrite_bytes, self.first_overwrite) = (0, 0, 0);
    }

    /// Records that the state is at this index. If it did not get there entry by entry, but by a
    /// snapshot for example, the earlier updates are unknown.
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
            Kept::Overwrite(overwrite) => &overwrite.0.key,
            Kept::Lost(lost) => &lost.1,
        }
    }

    /// Returns the revision and the key of each update after a revision, with a function that reads
    /// the whole update. It returns `None` if the update has given up its values.
    pub(crate) fn updates_after(
        &self,
        revision: u64,
    ) -> impl Iterator<Item = (u64, &[u8], impl Fn() -> Option<Update>)> {
        self.after(revision).map(move |kept| {
            let read = move || match kept {
                Kept::Small(packed) => Some(self.chunks.unpack(packed)),
                Kept::Large(update) => Some(Update::clone(update)),
                Kept::Overwrite(overwrite) => Some(overwrite.0.clone()),
                Kept::Lost(_) => None,
            };
            (kept.revision(), self.key(kept), read)
        })
    }
}

/// Returns `true` if the new value of an update is the same memory as a value. Equal bytes need not
/// be: a node moves its values at times.
fn holds(update: &Update, value: &[u8]) -> bool {
    update.value.as_ref().is_some_and(|own| core::ptr::eq(&own[..], value))
}

/// Returns the memory of an update.
pub(crate) fn size(update: &Update) -> usize {
    let previous = update.previous.as_ref().map_or(0, |previous| previous.value.len());
    OVERHEAD_BYTES
        + update.key.len()
        + update.value.as_ref().map_or(0, |value| value.len())
        + previous
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Cause;

    fn push(history: &mut History, key: &'static str, revision: u64, size: usize) {
        let update =
            Update::new(key.into(), Some(alloc::vec![0; size].into()), revision, None, Cause::Set);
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
            history.reaches_back_to(9)
                && !history.reaches_back_to(8)
                && history.after(0).next().is_none()
        );
    }

    /// Overwrites the key `large` at each of the revisions. Returns the memory of the distinct
    /// values that the history holds then.
    fn overwrite(
        history: &mut History,
        revisions: core::ops::Range<u64>,
        next: impl Fn(&Bytes) -> [Bytes; 2],
    ) -> usize {
        let mut live = Bytes::from(alloc::vec![0; 100_000]);
        for revision in revisions {
            let [value, new] = next(&live);
            let previous = Some(Versioned { value, revision: revision - 1 });
            history.begin_entry(Index(revision));
            history.push(Update::new(
                "large".into(),
                Some(new.clone()),
                revision,
                previous,
                Cause::Set,
            ));
            live = new;
        }
        let updates = history.updates_after(0).filter_map(|(.., read)| read());
        let values = updates
            .flat_map(|update| update.value.into_iter().chain(update.previous.map(|it| it.value)));
        let distinct: alloc::collections::BTreeMap<_, _> =
            values.map(|value| (value.as_ptr(), (value.len(), value))).collect();
        distinct.values().map(|(len, _)| len).sum()
    }

    #[test]
    fn large_overwrites_count_each_value_once_and_leave_room_for_other_keys() {
        const LIMIT: usize = 1_000_000;
        let refresh: fn(&Bytes) -> [Bytes; 2] = |live: &Bytes| [live.clone(), live.clone()];
        let edit = |live: &Bytes| [live.clone(), Bytes::copy_from_slice(live)];
        let move_and_refresh = |live: &Bytes| {
            let moved = Bytes::copy_from_slice(live);
            [moved.clone(), moved]
        };
        for (next, whole) in [(refresh, 100), (edit, 8), (move_and_refresh, 9)] {
            let mut history = History::new(LIMIT);
            push(&mut history, "small", 1, 10);
            let held = overwrite(&mut history, 2..102, next);
            assert!(
                held <= history.bytes() && history.bytes() <= LIMIT,
                "{held} of {}",
                history.bytes()
            );
            assert!(history.reaches_back_to(0));
            let are_whole: alloc::vec::Vec<bool> =
                history.updates_after(0).map(|(.., read)| read().is_some()).collect();
            assert!(are_whole[0] && are_whole[1..].is_sorted());
            assert_eq!(are_whole[1..].iter().filter(|is_whole| **is_whole).count(), whole);
        }
    }

    #[test]
    fn old_updates_of_other_keys_take_only_a_quarter_from_overwrites() {
        let mut history = History::new(1_000_000);
        (1..1000).for_each(|revision| push(&mut history, "small", revision, 800));
        let held = overwrite(&mut history, 1000..1100, |live| {
            [live.clone(), Bytes::copy_from_slice(live)]
        });
        assert!(held > 900_000 && history.bytes() <= 1_000_000 && !history.reaches_back_to(600));
        assert_eq!(history.updates_after(1000).filter_map(|(.., read)| read()).count(), 6);
        (1100..3000).for_each(|revision| push(&mut history, "small", revision, 800));
        assert_eq!(history.overwrite_bytes, 0);
    }

    #[test]
    fn an_entry_with_many_large_updates_leaves_a_gap_in_the_end() {
        let mut history = History::new(1000);
        push(&mut history, "k", 1, 10_000);
        history.drop_oversized(20_000);
        assert!(history.reaches_back_to(0));
        let update = Update {
            revision: 2,
            ..history.updates_after(0).find_map(|(.., read)| read()).expect("an update")
        };
        history.begin_entry(Index(2));
        (0..3).for_each(|_| history.push(update.clone()));
        assert_eq!(history.after(1).count(), 3, "watches that wait get all of them");
        history.drop_oversized(20_000);
        assert!(
            history.after(0).next().is_none()
                && history.reaches_back_to(2)
                && !history.reaches_back_to(1)
        );
    }
}
