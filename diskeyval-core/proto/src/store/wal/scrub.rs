//! Scrubbing: reads all files again and again, slowly, and repairs corruption from memory.
//!
//! Whatever is corrupted, the node still has the state, and the entries that it has not applied, in
//! memory. So it writes a new snapshot, and a new segment with all entries after that. The
//! superblock then no longer names the former files, and the corrupted one is quarantined. The
//! superblock itself is repaired in place.
//!
//! These reads have a second job: at each one, the host checks its directory, and writes back the
//! files that were removed. So there is a read in every second. While the scrub rests or waits for
//! a repair, that read is empty, and does not reach the device.

use alloc::string::String;
use core::time::Duration;

use bytes::Bytes;

use super::{BEGINNING, Purpose, Segment, Wal, Worth};
use crate::io::{DiskDone, DiskOp};
use crate::mutants::{Mutant, is};
use crate::store::format::{FlushNumber, HEADER, Header, Written, blocks};
use crate::store::snapshot::Reader;
use crate::store::superblock::{self, Names};
use crate::store::verdict::read_flush;
use crate::types::{Damage, FileName, Index, Instant};

/// The pause between two reads.
const PAUSE: Duration = Duration::from_secs(1);

/// The least time from the beginning of one pass over all files to that of the next.
const PASS_INTERVAL: Duration = Duration::from_secs(60);

/// How long to wait with the repair if there is no space for it. An attempt briefly uses up all
/// free space.
const HEAL_PAUSE: Duration = Duration::from_secs(60);

/// The size of a read, unless a single flush is larger.
const WINDOW: u64 = 256 << 10;

/// The progress of the scrub.
#[derive(Clone, Debug, Hash)]
pub(super) struct Scrub {
    place: Place,
    next_at: Instant,
    /// When the next pass may begin.
    next_pass_at: Instant,
    asked: bool,
    /// The corruption of a segment or snapshot that is not repaired yet. The scrub pauses
    /// meanwhile.
    rot: Option<Damage>,
    /// The last corruption of any file, until the engine takes it for its event.
    unreported: Option<Damage>,
    heal_at: Instant,
}

#[derive(Clone, Debug, Hash)]
enum Place {
    Superblock,
    /// The flush at this offset of a segment, and its size.
    Segment {
        number: u64,
        at: u64,
        len: u64,
    },
    Snapshot(u64, Reader),
}

impl Scrub {
    pub(super) fn new(now: Instant) -> Scrub {
        Scrub {
            place: Place::Superblock,
            next_at: now + PAUSE,
            next_pass_at: now,
            asked: false,
            rot: None,
            unreported: None,
            heal_at: now,
        }
    }
}

impl Wal {
    /// Returns when to read the next piece.
    pub(super) fn scrub_deadline(&self) -> Option<Instant> {
        (!self.scrub.asked && self.queue.durable > 0).then_some(self.scrub.next_at)
    }

    /// Reads the next piece, if it is time.
    pub(super) fn read_on(&mut self) {
        if self.scrub_deadline().is_none_or(|at| self.now < at) {
            return;
        }
        if is(Mutant::NeverScrubs) {
            return;
        }
        let is_resting =
            matches!(self.scrub.place, Place::Superblock) && self.now < self.scrub.next_pass_at;
        if is_resting || self.scrub.rot.is_some() {
            self.scrub.asked = true;
            self.ops.ask(
                DiskOp::Read { file: FileName::Superblock, at: 0, len: 0 },
                Purpose::DirectoryCheck,
            );
            return;
        }
        let (file, at, len) = match &self.scrub.place {
            Place::Superblock => (FileName::Superblock, 0, superblock::SIZE),
            Place::Segment { number, at, len } => (FileName::Segment(*number), *at, *len),
            Place::Snapshot(number, reader) => match reader.wants() {
                Some((at, len)) => (FileName::Snapshot(*number), at, len as u64),
                None => return,
            },
        };
        self.scrub.asked = true;
        let len = usize::try_from(len).unwrap_or(usize::MAX);
        self.ops.ask(DiskOp::Read { file, at, len }, Purpose::Scrub);
    }

    /// Continues later at the same place.
    pub(super) fn look_later(&mut self) {
        self.scrub.asked = false;
        self.scrub.next_at = self.now + PAUSE;
    }

    /// Checks a piece that was read.
    pub(super) fn look_at(&mut self, done: DiskDone) {
        self.look_later();
        let DiskDone::Read(bytes) = done else { return };
        let place = core::mem::replace(&mut self.scrub.place, Place::Superblock);
        let next = match place {
            Place::Superblock => {
                self.scrub.next_pass_at = self.now + PASS_INTERVAL;
                Ok(self.look_at_slots(&bytes))
            }
            Place::Segment { number, at, len } => self.look_at_segment(number, at, len, &bytes),
            Place::Snapshot(number, reader) => self.look_at_snapshot(number, reader, bytes),
        };
        match next {
            Ok(place) => self.scrub.place = place,
            Err(damage) => {
                self.scrub.rot = Some(damage.clone());
                // This pass has not seen all files, so the next one begins right after the repair.
                self.scrub.next_pass_at = self.now;
                self.report_corruption(damage);
            }
        }
    }

    fn report_corruption(&mut self, damage: Damage) {
        self.metrics.persistence_load_failures += 1;
        self.scrub.unreported = Some(damage);
    }

    fn look_at_slots(&mut self, bytes: &[u8]) -> Place {
        let slots = Names::decode_both(bytes);
        if self.superblock.naming.is_none()
            && let Some(wrong) =
                slots.iter().position(|slot| slot.as_ref() != Ok(&self.superblock.names))
        {
            // The next change of the superblock writes both slots.
            self.superblock.rotten_slot = Some(wrong as u64);
            self.superblock.rename = true;
            // A slot that is valid, but older, is no corruption.
            if let Some(invalid) = slots.iter().position(Result::is_err) {
                let at = (invalid * superblock::SLOT) as u64;
                let what = String::from("this slot is not valid");
                self.report_corruption(Damage { file: FileName::Superblock, at, what });
            }
        }
        self.first_segment_from(0)
    }

    /// Returns the first named segment with this number or a higher one; after the last one comes
    /// the snapshot.
    fn first_segment_from(&self, number: u64) -> Place {
        let next =
            self.segments.iter().find(|segment| segment.named.number >= number && segment.end > 0);
        match (next, self.superblock.names.snapshot) {
            (Some(segment), _) => {
                Place::Segment { number: segment.named.number, at: 0, len: WINDOW.min(segment.end) }
            }
            (None, Some(named)) => Place::Snapshot(named.number, Reader::new(named, self.salt)),
            (None, None) => Place::Superblock,
        }
    }

    fn look_at_segment(
        &self,
        number: u64,
        from: u64,
        len: u64,
        bytes: &[u8],
    ) -> Result<Place, Damage> {
        // A segment that is no longer named does not matter.
        let Some(segment) = self.segments.iter().find(|segment| segment.named.number == number)
        else {
            return Ok(self.first_segment_from(number));
        };
        let file = FileName::Segment(number);
        let incarnation = self.superblock.names.incarnation;
        let mut at = from;
        while at < segment.end && at - from < bytes.len() as u64 {
            let rest = usize::try_from(at - from).map_or(&[][..], |from| &bytes[from..]);
            if let Ok(header) = Header::decode(rest, self.salt, incarnation, number, at)
                && header.end() - from > len
                && header.end() <= segment.end
            {
                // The rest of this flush was not read.
                return Ok(Place::Segment {
                    number,
                    at,
                    len: WINDOW.min(segment.end - at).max(header.end() - at),
                });
            }
            if rest.len() < HEADER {
                break;
            }
            match read_flush(number, rest, at, self.salt, incarnation) {
                Ok(flush) => at = flush.header.end(),
                Err(no) => return Err(Damage { file, at, what: no.what }),
            }
        }
        if at == from && at < segment.end {
            return Err(Damage { file, at, what: String::from("the file ends") });
        }
        match segment.end - at {
            0 => Ok(self.first_segment_from(number + 1)),
            left => Ok(Place::Segment { number, at, len: WINDOW.min(left) }),
        }
    }

    fn look_at_snapshot(
        &self,
        number: u64,
        mut reader: Reader,
        bytes: Bytes,
    ) -> Result<Place, Damage> {
        if self.superblock.names.snapshot.is_none_or(|named| named.number != number) {
            return Ok(Place::Superblock);
        }
        let file = FileName::Snapshot(number);
        reader.take(bytes).map_err(|(at, what)| Damage { file, at, what })?;
        Ok(if reader.wants().is_some() {
            Place::Snapshot(number, reader)
        } else {
            Place::Superblock
        })
    }

    // Repair.

    /// Returns corruption that was not reported yet.
    pub(in crate::store) fn take_corruption(&mut self) -> Option<Damage> {
        self.scrub.unreported.take()
    }

    /// Returns whether a segment or the snapshot is corrupted, and not replaced yet.
    pub(in crate::store) fn is_repairing(&self) -> bool {
        self.scrub.rot.is_some()
    }

    /// Returns whether the snapshot is corrupted, so that a new one is needed.
    pub(in crate::store) fn needs_snapshot(&self) -> bool {
        let named = self.superblock.names.snapshot.map(|named| FileName::Snapshot(named.number));
        self.scrub.rot.as_ref().is_some_and(|rot| Some(rot.file) == named)
    }

    /// Returns whether a segment is corrupted, and the new segment is ready, so that all entries
    /// after the snapshot (at most `bytes`) have to be written again now. Until then, the node
    /// continues in the last segment.
    pub(in crate::store) fn needs_rewriting(&mut self, bytes: u64) -> bool {
        let rotten = |segment: &Segment| {
            let file = FileName::Segment(segment.named.number);
            segment.worth == Worth::Counts
                && self.scrub.rot.as_ref().is_some_and(|rot| rot.file == file)
        };
        let idle = self.flight.is_none() && self.superblock.naming.is_none() && !self.is_rotating();
        let is_due = idle && self.head != u64::MAX && self.now >= self.scrub.heal_at;
        is_due
            && self.segments.iter().any(rotten)
            && self.spare_for(blocks(bytes + 4 * BEGINNING)).is_some()
    }

    /// Delays the repair, because the disk is full.
    pub(super) fn heal_later(&mut self) {
        self.scrub.heal_at = self.now + HEAL_PAUSE;
    }

    /// Writes all entries after the durable snapshot to a new segment, and drops all others. The
    /// pending records are included, since they are entries, or the current term and vote.
    pub(in crate::store) fn rewrite(&mut self, entries: impl Iterator<Item = Bytes>) {
        let base = self.durable_snapshot().index;
        let entry = |(index, bytes)| Written::Entry { index: Index(index), bytes };
        self.queue.fresh = (base.0 + 1..).zip(entries).map(entry).collect();
        self.queue.entry_bytes = self.queue.fresh.iter().map(Written::entry_size).sum();
        self.queue.log_end = base;
        // A pending vote is not among the entries, but may be acknowledged with the first flush.
        self.queue.ballot_before = self.queue.ballot.clone();
        self.last = FlushNumber::default();
        self.queue.whole = self.queue.fresh.len();
        self.queue.is_opening = true;
        self.head = u64::MAX;
        for segment in &mut self.segments {
            segment.worth = Worth::Repeated;
        }
    }

    /// Removes a file that is no longer named, or quarantines it if it is corrupted.
    pub(super) fn take_away(&mut self, file: FileName) {
        let rotten = self.scrub.rot.take_if(|rot| rot.file == file);
        let op = match rotten {
            Some(_) => DiskOp::SetAside { file, under: self.superblock.names.generation },
            None => DiskOp::Remove { file },
        };
        self.removal.leaving.push_back(op);
    }

    /// Removes the next file, if no removal is in progress. A snapshot releases many files at once,
    /// and removing one takes at least as long as a flush, so flushes go on in between.
    pub(super) fn take_next_away(&mut self) {
        if !self.removal.is_taking_away
            && let Some(op) = self.removal.leaving.pop_front()
        {
            self.removal.is_taking_away = true;
            self.ops.ask(op, Purpose::TakenAway);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::DiskError;
    use crate::store::folder::Folder;
    use crate::store::{Opening, Origin, Recalled, Record, Storage};
    use crate::testkit::id;
    use crate::types::{Incarnation, StorageKind, Term};

    /// The log must not ask again and again to be sealed, at a time that has passed, while it waits
    /// for the new segment.
    #[test]
    fn a_log_that_waits_for_a_new_segment_requests_no_seal() {
        let mut folder = Folder::default();
        let mut store = folder.open(Origin::of("n", Incarnation(1)), Duration::from_millis(300));
        let _ = store.record(|| Record::Ballot { term: Term(1), vote: None });
        folder.settle(&mut store);
        store.rewrite(core::iter::empty());
        assert!(!store.take_ops().is_empty(), "a segment is asked for");
        store.wake(Instant::ZERO + Duration::from_secs(9));
        store.take_ops();
        let wanted = store.deadline();
        assert!(wanted.is_none_or(|at| at > Instant::ZERO + Duration::from_secs(9)), "{wanted:?}");
    }

    /// If the current segments were dropped before the new one exists, the node could write
    /// nothing.
    #[test]
    fn a_corrupted_log_is_rewritten_once_there_is_space() {
        let (mut folder, mut now) = (Folder::default(), Instant::ZERO);
        let mut store = folder.open(Origin::of("n", Incarnation(1)), Duration::MAX);
        let _ = store.record(|| Record::Ballot { term: Term(1), vote: None });
        folder.settle(&mut store);
        for (file, bytes) in &mut folder.files {
            if matches!(file, FileName::Segment(_)) {
                bytes[HEADER + 1] ^= 1;
            }
        }
        // More than the preallocated segment has space for.
        let log = 1 << 20;
        let mut is_due = |store: &mut Storage, seconds: usize, has_room: bool| {
            (0..seconds).any(|_| {
                now = now + PAUSE;
                store.wake(now);
                let is_due = store.needs_rewriting(log);
                for (op, what) in store.take_ops() {
                    let is_refused = matches!(what, DiskOp::Create { .. }) && !has_room;
                    store.done(
                        op,
                        if is_refused { Err(DiskError::Full) } else { folder.perform(&what) },
                    );
                }
                is_due
            })
        };
        assert!(!is_due(&mut store, 300, false));
        assert!(store.take_corruption().is_some());
        assert!(is_due(&mut store, 300, true));
    }

    /// A vote that is acknowledged with the first flush must be in it, even if newer records are
    /// not.
    #[test]
    fn a_pending_vote_is_included_in_a_rewritten_log() {
        let mut folder = Folder::default();
        let origin = || Origin::of("n", Incarnation(1));
        let mut store = folder.open(origin(), Duration::MAX);
        let _ = store.record(|| Record::Ballot { term: Term(1), vote: None });
        folder.settle(&mut store);
        let vote = store.record(|| Record::Ballot { term: Term(2), vote: Some(id("m")) });
        let entry = crate::types::Entry::new(Term(1), crate::types::Payload::Noop).bytes;
        store.rewrite(core::iter::repeat_n(entry, 2000));
        let _ = store.record(|| Record::Ballot { term: Term(3), vote: None });
        while !store.durable().covers(&vote) {
            for (op, what) in store.take_ops() {
                store.done(op, folder.perform(&what));
            }
        }
        let (mut opening, mut store) =
            (Opening::new(origin()), Storage::new(StorageKind::Disk, Duration::MAX));
        let found = loop {
            if let Some(found) = store.open(&mut opening) {
                break found;
            }
            for (op, what) in opening.take_ops() {
                opening.done(op, folder.perform(&what)).expect("a good directory");
            }
        };
        let Recalled { term, vote, .. } = found;
        assert!(term > Term(2) || vote == Some(id("m")), "{vote:?} in {term:?}");
    }
}
