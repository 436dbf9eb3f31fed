//! The log in memory.
//!
//! 1. Indexes are contiguous from the entry after `base` on, and terms never decrease. Entries up
//!    to `base` are compacted: they are applied, and a snapshot or the log on the disk contains
//!    them.
//! 2. The first entry is a genesis. Only repetitions of it can precede the first ordinary entry.
//! 3. `decoded` holds the decoded entries after `taken`, until they are applied.
//!    `base <= taken <= last`.
//! 4. Compacted entries have no term, except for `base` itself. So a missing entry never equals
//!    another one.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::mutants::{Mutant, is};
use crate::raft::segments::Segments;
use crate::types::entry::OVERHEAD;
use crate::types::{Entry, EntryId, Genesis, Index, Level, Payload, Term, prefetch, state_bytes};

/// The capacity, in entries, that `decoded` keeps while it is empty. After a restart, the whole log
/// is decoded.
const MAX_IDLE_CAPACITY: usize = 8192;

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Log {
    /// The last compacted entry; zero if there is none.
    base: EntryId,
    /// The last entry; zero if there is none.
    last: EntryId,
    /// The encoded entries after `base`.
    entries: Segments<Stored>,
    /// The payloads of the entries after `taken`.
    decoded: VecDeque<Payload>,
    /// The last entry that the engine has taken to apply it (`lastApplied` in the paper).
    taken: Index,
    /// The size of all entries in memory.
    bytes: usize,
    /// The size of the compacted entries that no snapshot contains yet. Only the disk has them, and
    /// a restart loads them.
    disk_only_bytes: usize,
    /// The part of `bytes` that belongs to taken entries.
    taken_bytes: usize,
    /// An upper bound of the bytes by which the entries after `taken` can grow the state.
    max_unapplied_growth: usize,
    /// The size of all entries that were ever taken to be applied, including compacted ones.
    total_taken_bytes: u64,
    /// The size of all entries that were ever appended, plus the overhead of one key of the state
    /// for each operation.
    total_weight: u64,
    /// The first entry of the cluster. It outlasts compaction.
    genesis: Option<Genesis>,
    /// The last index up to which all entries repeat the genesis; zero after a snapshot is
    /// installed.
    last_genesis: Index,
    /// Each level above the first that the log has reached, ascending, with its first entry. That
    /// is a later one if the first is compacted.
    levels: Vec<(Level, Index)>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Stored {
    term: Term,
    bytes: Bytes,
}

impl Stored {
    fn size(&self) -> usize {
        self.bytes.len() + OVERHEAD
    }
}

impl Log {
    /// Returns the last entry; zero if there is none.
    pub(crate) fn last(&self) -> EntryId {
        debug_assert_eq!(self.last, self.find_last(), "the log has changed at its end unnoticed");
        self.last
    }

    fn find_last(&self) -> EntryId {
        match self.entries.last() {
            Some(last) => EntryId {
                index: Index(self.base.index.0 + self.entries.len() as u64),
                term: last.term,
            },
            None => self.base,
        }
    }

    /// Asserts the invariants that each change of the log has to keep.
    #[inline(always)]
    fn assert_invariants(&self) {
        debug_assert!(self.base.index <= self.taken, "only applied entries are compacted");
        debug_assert!(self.taken <= self.last.index, "only entries of the log are applied");
        debug_assert_eq!(
            self.decoded.len() as u64,
            self.last.index.0 - self.taken.0,
            "each unapplied entry is decoded"
        );
        debug_assert!(self.taken_bytes <= self.bytes, "the taken bytes are a part of all bytes");
        debug_assert!(self.last_genesis <= self.last.index, "the last genesis is within the log");
        debug_assert!(
            self.last.index == Index(0) || self.genesis.is_some(),
            "a log with entries has a genesis"
        );
    }

    /// Returns the last compacted entry; zero if there is none.
    pub(crate) fn base(&self) -> EntryId {
        self.base
    }

    /// Returns the last entry that was taken to be applied.
    pub(super) fn taken(&self) -> Index {
        self.taken
    }

    /// Returns the position of an entry in `entries`.
    fn position(&self, index: Index) -> Option<usize> {
        usize::try_from(index.0.checked_sub(self.base.index.0)?.checked_sub(1)?).ok()
    }

    /// Returns the term of the entry at an index: zero for index zero, and `None` if there is no
    /// entry or it is compacted.
    pub(crate) fn term(&self, index: Index) -> Option<Term> {
        if index == self.last.index {
            return Some(self.last.term);
        }
        if index == self.base.index {
            return Some(self.base.term);
        }
        if index < self.base.index && is(Mutant::ReleasedIsTermZero) {
            return Some(Term(0));
        }
        self.entries.get(self.position(index)?).map(|entry| entry.term)
    }

    /// Returns `true` if the log has an entry with this index and term.
    pub(crate) fn holds(&self, entry: EntryId) -> bool {
        self.term(entry.index) == Some(entry.term)
    }

    /// Appends an entry.
    #[inline(always)]
    pub(crate) fn push(&mut self, entry: Entry) -> Index {
        let EntryId { index: last, term } = self.last();
        assert!(entry.term >= term, "terms never decrease");
        self.bytes += entry.size();
        let operations =
            if let Payload::Write(write) = &entry.payload { write.content.operations() } else { 0 };
        self.total_weight += (entry.bytes.len() + operations * state_bytes::OVERHEAD) as u64;
        match &entry.payload {
            Payload::Genesis(genesis) => {
                self.genesis.get_or_insert_with(|| genesis.clone());
                if self.last_genesis == last {
                    self.last_genesis = last.next();
                }
            }
            Payload::Noop
            | Payload::Members(_)
            | Payload::OpenSession(_)
            | Payload::Write(_)
            | Payload::Date(_)
            | Payload::Tick(_) => {
                assert!(self.genesis.is_some(), "the first entry is a genesis");
            }
        }
        if entry.payload.level() > self.level() {
            self.levels.push((entry.payload.level(), last.next()));
        }
        self.last = EntryId { index: last.next(), term: entry.term };
        self.entries.push(Stored { term: entry.term, bytes: entry.bytes });
        let payload = self.decoded.push_back_mut(entry.payload);
        self.max_unapplied_growth += payload.max_growth();
        self.assert_invariants();
        last.next()
    }

    /// Removes all entries after an index. None of them may have been taken.
    pub(crate) fn truncate_after(&mut self, index: Index) {
        assert!(index >= self.taken, "an applied entry is never given up");
        while self.last.index > index {
            if let Some(entry) = self.entries.pop() {
                self.bytes -= entry.size();
            }
            self.max_unapplied_growth -=
                self.decoded.pop_back().map_or(0, |payload| payload.max_growth());
            self.last = self.find_last();
        }
        self.levels.retain(|(_, first)| *first <= index);
        self.last_genesis = self.last_genesis.min(self.last().index);
        if self.last() == EntryId::default() {
            self.genesis = None;
        }
        self.assert_invariants();
    }

    /// Compacts the entries up to an index, as far as they were taken.
    #[inline(always)]
    pub(crate) fn release(&mut self, up_to: Index) {
        let up_to = up_to.min(self.taken);
        if up_to > self.base.index {
            self.release_taken(up_to);
        }
    }

    fn release_taken(&mut self, up_to: Index) {
        let Some(term) = self.term(up_to) else { return };
        let count = usize::try_from(up_to.0 - self.base.index.0).unwrap_or(usize::MAX);
        let bytes: usize = (0..count).filter_map(|at| self.entries.get(at)).map(Stored::size).sum();
        self.bytes -= bytes;
        self.taken_bytes = self.taken_bytes.saturating_sub(bytes);
        self.entries.release(count, |entries| prefetch(entries.iter().map(|entry| &entry.bytes)));
        self.base = EntryId { index: up_to, term };
        self.assert_invariants();
    }

    /// Compacts entries that no snapshot contains. They count in [`Log::stored_bytes`] until one
    /// does.
    pub(super) fn release_to_disk(&mut self, up_to: Index) {
        let before = self.bytes;
        self.release(up_to);
        self.disk_only_bytes += before - self.bytes;
    }

    /// Records that a durable snapshot contains the entries up to `last`.
    pub(super) fn on_snapshot_durable(&mut self, last: Index) {
        if last >= self.base.index {
            self.disk_only_bytes = 0;
        }
    }

    /// Replaces the whole log by a snapshot that ends with `base` and has this level. `genesis` is
    /// that of the snapshot's cluster.
    pub(crate) fn reset(&mut self, (base, level): (EntryId, Level), genesis: Genesis) {
        if self.last().index > base.index && is(Mutant::InstallKeepsLog) {
            self.reset_keeping_tail(base);
            return;
        }
        let total_taken_bytes = self.total_taken_bytes;
        *self = Log {
            base,
            last: base,
            taken: base.index,
            genesis: Some(genesis),
            levels: Vec::from_iter((level > Level::One).then_some((level, base.index))),
            total_taken_bytes,
            ..Log::default()
        };
        self.assert_invariants();
    }

    /// Only for a mutant: keeps the entries after `base`, even if they conflict with the snapshot.
    fn reset_keeping_tail(&mut self, base: EntryId) {
        while self.taken < base.index && self.take_next(base.index).is_some() {}
        self.release(base.index);
        self.base.term = base.term;
        self.last = self.find_last();
    }

    /// Takes the next entry to be applied, if its index is at most `up_to`.
    pub(crate) fn take_next(&mut self, up_to: Index) -> Option<(Index, Payload)> {
        let index = self.taken.next();
        if index > up_to {
            return None;
        }
        let payload = self.decoded.pop_front()?;
        self.max_unapplied_growth -= payload.max_growth();
        if self.decoded.is_empty() && self.decoded.capacity() > MAX_IDLE_CAPACITY {
            self.decoded.shrink_to(MAX_IDLE_CAPACITY);
        }

        let size = self.position(index).and_then(|at| self.entries.get(at)).map_or(0, Stored::size);
        self.taken_bytes += size;
        if index != up_to && is(Mutant::UncommittedBytesLeak) {
            self.taken_bytes -= size;
        }
        self.total_taken_bytes += size as u64;
        self.taken = index;
        self.assert_invariants();
        if matches!(payload, Payload::Write(_)) && up_to.0 > index.0 + 1 && is(Mutant::ApplySkips) {
            return Some((index, Payload::Noop));
        }
        Some((index, payload))
    }

    /// Returns the entries to be taken next, if their index is at most `up_to`.
    pub(crate) fn next_up_to(&self, up_to: Index) -> impl Iterator<Item = &Payload> {
        let count = usize::try_from(up_to.0.saturating_sub(self.taken.0)).unwrap_or(usize::MAX);
        self.decoded.iter().take(count)
    }

    /// Returns encoded entries from an index on: as many as fit, but at least one if there is one.
    pub(crate) fn batch(
        &self,
        from: Index,
        max_bytes: usize,
    ) -> impl Iterator<Item = &Bytes> + Clone {
        let mut size = 0;
        self.entries(from).take_while(move |entry| {
            let is_first = size == 0;
            size += entry.len() + 4;
            is_first || size <= max_bytes
        })
    }

    /// Returns the encoded entries from an index on.
    pub(crate) fn entries(&self, from: Index) -> impl Iterator<Item = &Bytes> + Clone {
        let start = self.position(from).unwrap_or(self.entries.len());
        self.entries.from(start).map(|entry| &entry.bytes)
    }

    /// Returns the last entry whose index is at most `hint.index` and whose term is at most
    /// `hint.term`; zero if there is none in memory. A log that ends with `hint` cannot match ours
    /// after that entry.
    pub(crate) fn last_possible_match(&self, hint: EntryId) -> EntryId {
        let not_above = self.entries.partition_point(|entry| entry.term <= hint.term) as u64;
        let index = hint.index.min(Index(self.base.index.0 + not_above));
        match self.term(index) {
            Some(term) if term <= hint.term => EntryId { index, term },
            Some(_) | None => EntryId::default(),
        }
    }

    /// Returns the index up to which the log can be compacted, so that at most `keep` bytes of
    /// entries remain before `last`.
    pub(crate) fn tail_of(&self, last: Index, keep: u64) -> Index {
        if self.bytes as u64 <= keep {
            return self.base.index;
        }
        if self.position(last).is_none() {
            return self.base.index;
        }
        // Counting from the start takes time only for the entries that are released, however long
        // the tail is.
        let mut kept = self.bytes - self.bytes_after(last);
        let released = self.entries.from(0).take_while(|entry| {
            let is_too_long = kept as u64 > keep;
            kept = kept.saturating_sub(entry.size());
            is_too_long
        });
        Index(self.base.index.0 + released.count() as u64)
    }

    /// Returns the size of all entries in memory, with overhead.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the size of the entries in memory, and of those that a restart would load again.
    /// `logBytes` limits this size.
    pub(crate) fn stored_bytes(&self) -> usize {
        self.bytes + self.disk_only_bytes
    }

    /// Returns the size of the entries that were not taken yet.
    pub(crate) fn untaken_bytes(&self) -> usize {
        self.bytes - self.taken_bytes
    }

    /// Returns an upper bound of the bytes by which the entries that were not taken yet can grow
    /// the state.
    pub(crate) fn max_unapplied_growth(&self) -> usize {
        self.max_unapplied_growth
    }

    /// Returns the size of the entries after an index. The time grows with their number.
    pub(crate) fn bytes_after(&self, index: Index) -> usize {
        self.bytes_between(index, self.last.index)
    }

    /// Returns the size of the entries after an index, up to another.
    pub(crate) fn bytes_between(&self, after: Index, up_to: Index) -> usize {
        let count = usize::try_from(up_to.0.saturating_sub(after.0)).unwrap_or(usize::MAX);
        self.entries(after.next()).take(count).map(|entry| entry.len() + OVERHEAD).sum()
    }

    /// Returns the weight of all entries that were ever appended.
    pub(crate) fn total_weight(&self) -> u64 {
        self.total_weight
    }

    /// Returns the size of all entries that were ever taken, including compacted ones.
    pub(crate) fn total_taken_bytes(&self) -> u64 {
        self.total_taken_bytes
    }

    /// Returns the highest level of an entry in the log, or in the snapshot before it.
    pub(crate) fn level(&self) -> Level {
        self.levels.last().map_or(Level::One, |(level, _)| *level)
    }

    pub(crate) fn genesis(&self) -> Option<&Genesis> {
        self.genesis.as_ref()
    }

    /// Returns `true` if the log contains, or contained, an entry other than the genesis.
    pub(crate) fn has_non_genesis_entry(&self) -> bool {
        self.last().index > self.last_genesis
    }

    /// Returns `true` if an entry other than the genesis was taken. Before that, there is no state
    /// to snapshot.
    pub(crate) fn has_state(&self) -> bool {
        self.taken > self.last_genesis
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{ClusterId, Incarnation, Membership, NodeId, Seat, StorageKind};

    fn genesis() -> Payload {
        let seat = Seat {
            id: NodeId::new("a").expect("a good name"),
            bound: Some(Incarnation(1)),
            address: None,
        };
        let members = Membership::of(alloc::vec![seat]);
        Payload::Genesis(Genesis { cluster: ClusterId(1), storage: StorageKind::Memory, members })
    }

    /// Returns a log with a genesis and one entry for each of these terms.
    fn log(terms: &[u64]) -> Log {
        let mut log = Log::default();
        log.push(Entry::new(Term(1), genesis()));
        for term in terms {
            log.push(Entry::new(Term(*term), Payload::Noop));
        }
        log
    }

    #[test]
    fn a_log_is_bootstrapped_by_any_entry_but_a_genesis() {
        let mut log = log(&[]);
        assert!(!log.has_non_genesis_entry());
        log.push(Entry::new(Term(2), genesis()));
        assert!(!log.has_non_genesis_entry(), "a later leader's copy");
        log.push(Entry::new(Term(2), Payload::Noop));
        assert!(log.has_non_genesis_entry());
        log.truncate_after(Index(2));
        assert!(!log.has_non_genesis_entry(), "truncation undoes it");
        log.truncate_after(Index(0));
        assert_eq!((log.genesis(), log.bytes(), log.last()), (None, 0, EntryId::default()));
    }

    #[test]
    fn each_entry_is_taken_once_and_in_order() {
        let mut log = log(&[1, 1]);
        assert_eq!(log.take_next(Index(0)), None);
        assert_eq!(log.take_next(Index(2)), Some((Index(1), genesis())));
        assert_eq!(log.take_next(Index(2)), Some((Index(2), Payload::Noop)));
        assert_eq!(log.take_next(Index(2)), None);
    }

    #[test]
    #[should_panic(expected = "an applied entry is never given up")]
    fn an_applied_entry_is_never_truncated() {
        let mut log = log(&[1, 1]);
        while log.take_next(Index(2)).is_some() {}
        log.truncate_after(Index(1));
    }

    #[test]
    fn a_batch_has_one_entry_at_least_and_no_more_than_fit() {
        let log = log(&[1, 1, 1]);
        let size: usize = log.batch(Index(2), 0).map(|entry| entry.len() + 4).sum();
        assert_eq!(log.batch(Index(2), 0).count(), 1);
        assert_eq!(log.batch(Index(2), 2 * size).count(), 2);
        assert_eq!(log.batch(Index(2), usize::MAX).count(), 3);
        assert_eq!(log.batch(Index(5), usize::MAX).count(), 0);
    }

    #[test]
    fn a_hint_skips_whole_terms() {
        let log = log(&[1, 2, 2, 2, 5, 5]);
        assert_eq!(log.last_possible_match(EntryId::new(7, 4)), EntryId::new(5, 2));
        assert_eq!(log.last_possible_match(EntryId::new(99, 5)), EntryId::new(7, 5));
        assert_eq!(log.last_possible_match(EntryId::new(4, 0)), EntryId::new(0, 0));
    }

    /// Returns `log(&[1, 2, 2, 5])` with all but the last entry applied, compacted up to `up_to`.
    fn released(up_to: u64) -> Log {
        let mut log = log(&[1, 2, 2, 5]);
        while log.take_next(Index(4)).is_some() {}
        log.release(Index(up_to));
        log
    }

    /// If a compacted entry had term zero, it could match an entry of another log.
    #[test]
    fn a_compacted_entry_has_no_term_and_matches_nothing() {
        let log = released(3);
        assert_eq!(log.base(), EntryId::new(3, 2));
        for below in 0..3 {
            assert_eq!(log.term(Index(below)), None);
            assert!(!log.holds(EntryId::new(below, 0)));
        }
        assert_eq!(
            [3, 4, 5].map(|index| log.term(Index(index))),
            [2, 2, 5].map(|term| Some(Term(term)))
        );
        assert_eq!(log.term(Index(6)), None);
    }

    #[test]
    fn only_applied_entries_are_compacted() {
        let mut log = released(9);
        assert_eq!((log.base(), log.last()), (EntryId::new(4, 2), EntryId::new(5, 5)));
        assert_eq!(log.bytes(), log.untaken_bytes());
        assert_eq!(log.batch(Index(5), 0).count(), 1);
        assert_eq!(
            log.batch(Index(4), 0).count(),
            0,
            "never another entry than the one that is asked for"
        );
        assert_eq!(log.take_next(Index(5)), Some((Index(5), Payload::Noop)));
        log.release(Index(5));
        assert_eq!((log.bytes(), log.untaken_bytes(), log.last()), (0, 0, EntryId::new(5, 5)));
        assert!(log.has_non_genesis_entry() && log.genesis().is_some(), "it is the same log");
        assert_eq!(log.push(Entry::new(Term(6), Payload::Noop)), Index(6));
        log.truncate_after(Index(5));
        assert_eq!(log.last(), EntryId::new(5, 5));
        assert!(log.has_non_genesis_entry() && log.genesis().is_some());
    }

    #[test]
    fn entries_that_only_the_disk_has_count_until_a_snapshot_contains_all_of_them() {
        let mut log = released(0);
        let whole = log.bytes();
        log.release_to_disk(Index(3));
        assert!(log.bytes() < whole);
        log.on_snapshot_durable(Index(2));
        assert_eq!(log.stored_bytes(), whole);
        log.on_snapshot_durable(Index(3));
        assert_eq!(log.stored_bytes(), log.bytes());
    }

    #[test]
    fn a_hint_below_the_base_matches_no_entry() {
        let log = released(3);
        assert_eq!(log.last_possible_match(EntryId::new(4, 2)), EntryId::new(4, 2));
        assert_eq!(log.last_possible_match(EntryId::new(3, 2)), EntryId::new(3, 2));
        assert_eq!(log.last_possible_match(EntryId::new(2, 9)), EntryId::default());
        assert_eq!(log.last_possible_match(EntryId::new(9, 1)), EntryId::default());
    }

    #[test]
    fn a_snapshot_replaces_the_log() {
        let mut log = log(&[1, 2, 2, 5]);
        let Payload::Genesis(genesis) = genesis() else { unreachable!() };
        log.reset((EntryId::new(3, 4), Level::One), genesis);
        assert_eq!(
            (log.base(), log.last(), log.bytes()),
            (EntryId::new(3, 4), EntryId::new(3, 4), 0)
        );
        assert!(log.has_non_genesis_entry());
        log.push(Entry::new(Term(4), Payload::Noop));
        assert_eq!(log.take_next(Index(9)), Some((Index(4), Payload::Noop)));
    }

    #[test]
    fn the_tail_of_the_log_is_limited_by_its_size() {
        let log = released(0);
        let size = log.entries.get(1).map_or(0, Stored::size) as u64;
        assert_eq!(log.tail_of(Index(4), 0), Index(4));
        assert_eq!(log.tail_of(Index(4), 2 * size), Index(2));
        assert_eq!(log.tail_of(Index(4), u64::MAX), Index(0));
        assert_eq!(released(3).tail_of(Index(4), u64::MAX), Index(3));
    }
}
