//! Writes the log: combines records to flushes, writes these to segments, and removes segments that
//! a snapshot covers.
//!
//! 1. One flush is in progress at a time. Records that arrive meanwhile are part of the next one.
//! 2. A segment is created, and named in both slots of the superblock, before anything in it counts
//!    as durable.
//! 3. A segment is removed only when a durable snapshot covers all its entries and a flush in a
//!    later segment is durable. First the superblock stops naming it, then the file is removed.
//! 4. After a failed operation the store stops, since it is unknown what has reached the disk. A
//!    full disk is no failure: the next segment is created before it is needed, so that there is
//!    space for what the protocol itself has to write.

mod results;
mod scrub;
mod segments;
mod snapshots;
mod volume;

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use super::commit_mark;
use super::format::{FlushNumber, HEADER, Head, Salt, Written, blocks, encode};
use super::ops::{Ops, first_slot, naming};
use super::snapshot::Writer;
use super::superblock::{Mark, Named, Names};
use crate::io::DiskOp;
use crate::mutants::{Mutant, is, mutate};
use crate::types::FileName;
use crate::types::{ClusterId, EntryId, Index, Instant, Metrics, NodeId, OpId, StorageFault, Term};
use scrub::Scrub;

/// The largest flush, unless a single record is larger.
const MAX_FLUSH: u64 = 4 << 20;

/// The largest size of the records at the beginning of a segment: its head, and the term and vote.
const BEGINNING: u64 = 512;

/// A snapshot is synced whenever this many bytes were written, so that the last sync is not slow.
const SYNC_SNAPSHOT_EVERY: u64 = 1 << 20;

/// How long to wait before a full disk is tried again.
const FULL_PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Hash)]
pub(super) struct Wal {
    ops: Ops<Purpose>,
    salt: Salt,
    superblock: Superblock,
    /// All named segments, the oldest first. The last one is written to.
    segments: VecDeque<Segment>,
    /// The offset of the next flush in the last segment.
    head: u64,
    /// The last durable flush, or the one that the next has to follow.
    last: FlushNumber,
    /// The last flush that is known to be durable.
    floor: FlushNumber,
    room: Room,
    queue: Queue,
    flight: Option<Flight>,
    seal: Seal,
    /// The entry that this process has last written as committed.
    marked: EntryId,
    /// That write is not complete yet.
    is_marking: bool,
    snapshot: SnapshotFile,
    /// Since when there is data that cannot be written.
    stuck_since: Option<Instant>,
    /// When the disk last finished something that a flush may have to wait for.
    advanced_at: Instant,
    scrub: Scrub,
    removal: Removal,
    now: Instant,
    fault: Option<StorageFault>,
    pub(super) metrics: Metrics,
}

/// The current superblock, and the next one.
#[derive(Clone, Debug, Hash)]
struct Superblock {
    /// The current content of both slots.
    names: Names,
    /// The content that they should have.
    target: Names,
    /// The content that is being written.
    naming: Option<Names>,
    /// Whether to write both slots again even if nothing has changed.
    rename: bool,
    /// The corrupted slot, if there is one. It is written first.
    rotten_slot: Option<u64>,
}

/// Records that are not durable yet, and the state of the log that includes them.
#[derive(Clone, Debug, Hash)]
struct Queue {
    fresh: VecDeque<Written>,
    /// The size of the entries in `fresh`.
    entry_bytes: usize,
    /// The number of all records so far.
    recorded: u64,
    durable: u64,
    /// The current term and vote.
    ballot: (Term, Option<NodeId>),
    /// The term and vote without the pending records.
    ballot_before: (Term, Option<NodeId>),
    /// The end of the log, without and with the pending records.
    log_end: Index,
    /// The number of pending records that must be in the next flush together.
    whole: usize,
    /// Whether to write a flush even without records.
    is_opening: bool,
}

/// Files that are created before they are needed, and whether the disk has space for them.
#[derive(Clone, Debug, Hash)]
struct Room {
    segment_bytes: u64,
    spare: Spare,
    /// Whether there is a file that reserves space for the next opening, or there was no space for
    /// it.
    has_reserve: bool,
    /// The node has no log yet, and may never get one. Its segment is small, and nothing is
    /// preallocated.
    is_dormant: bool,
    /// Whether there was no space for it. It is tried again when there is space for a segment.
    reserve_is_refused: bool,
    /// Whether the disk had no space for the next segment. This stays set during a new attempt.
    has_no_room: bool,
    /// Whether there was no space for a segment of normal size at the opening.
    is_crowded: bool,
    volume: Option<volume::Volume>,
    /// Whether the next segment waits, so that a snapshot has room.
    leaves_room: bool,
    /// The next unused file number.
    next_number: u64,
}

/// The seal at the end of an idle log.
#[derive(Clone, Debug, Hash)]
struct Seal {
    /// Whether nothing was written since the last seal.
    sealed: bool,
    wants_seal: bool,
    /// When the last flush became durable.
    idle_since: Instant,
}

/// The snapshot that is being written.
#[derive(Clone, Debug, Hash)]
struct SnapshotFile {
    writing: Option<Snapshot>,
    /// The number of pending operations for this snapshot, or for one that was cancelled.
    snapshot_busy: u32,
}

/// Files that the superblock no longer names.
#[derive(Clone, Debug, Hash)]
struct Removal {
    /// The operations that remove or quarantine them, one after the other.
    leaving: VecDeque<DiskOp>,
    is_taking_away: bool,
}

/// The purpose of an operation.
#[derive(Clone, Debug, Hash)]
enum Purpose {
    FlushWrite,
    FlushSync,
    /// With the number of the segment.
    Spare(u64),
    SpareZeros(u64),
    Reserve,
    Slot,
    FirstSlot,
    LastSlot,
    /// With the number of the snapshot.
    SnapshotPiece(u64),
    SnapshotEnd(u64),
    Removal,
    TakenAway,
    CommitMark,
    Scrub,
    /// An empty read, at which the host checks its directory.
    DirectoryCheck,
}

/// A named segment.
#[derive(Clone, Debug, Hash)]
pub(super) struct Segment {
    pub(super) named: Named,
    /// The highest index of its entries.
    pub(super) highest: Index,
    /// The end of the last valid flush.
    pub(super) end: u64,
    pub(super) worth: Worth,
}

/// What a segment is still needed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Worth {
    /// Its records count, until a snapshot covers them.
    Counts,
    /// Its content is repeated in the new segment, and no longer needed once that is durable.
    Repeated,
    /// It has no complete flush.
    Nothing,
}

#[derive(Clone, Debug, Hash)]
struct Flight {
    number: FlushNumber,
    end: u64,
    up_to: u64,
    since: Instant,
    is_seal: bool,
}

/// The preallocated segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Spare {
    None,
    /// It is filled with zeros up to `filled`, or is about to be.
    Asked {
        number: u64,
        size: u64,
        filled: u64,
    },
    Ready {
        number: u64,
        size: u64,
    },
    /// The disk was full.
    Refused {
        again_at: Instant,
    },
}

/// A snapshot that is being written.
#[derive(Clone, Debug, Hash)]
struct Snapshot {
    writer: Writer,
    last: EntryId,
    unsynced: u64,
}

/// The log that an opening has read.
pub(super) struct Found {
    pub(super) names: Names,
    /// All named segments.
    pub(super) segments: Vec<Segment>,
    /// The flush that the next one has to follow: the one before the last complete one.
    pub(super) after: FlushNumber,
    /// The end of the log at that flush.
    pub(super) log_end: Index,
    /// The records of the last complete flush, and others that have to be in the first new one.
    pub(super) repeat: Vec<Written>,
    pub(super) ballot: (Term, Option<NodeId>),
    pub(super) next_number: u64,
    /// The last flush that was certainly durable.
    pub(super) floor: FlushNumber,
    /// The number of reads.
    pub(super) reads: u64,
    /// The log is empty, and may stay so.
    pub(super) is_dormant: bool,
}

impl Wal {
    /// Continues the log in a new segment, and begins its first flush at once, since the opening
    /// waits for that.
    pub(super) fn new<U>(found: Found, segment_bytes: u64, former: &Ops<U>, now: Instant) -> Wal {
        let mut wal = Wal {
            ops: Ops::continuing(former),
            salt: Salt(found.names.salt),
            superblock: Superblock {
                target: found.names.clone(),
                names: found.names,
                naming: None,
                rename: false,
                rotten_slot: None,
            },
            segments: found.segments.into(),
            head: u64::MAX,
            last: found.after,
            floor: found.floor.max(found.after),
            room: Room {
                segment_bytes,
                spare: Spare::None,
                has_reserve: false,
                is_dormant: found.is_dormant,
                reserve_is_refused: false,
                has_no_room: false,
                is_crowded: false,
                volume: None,
                leaves_room: false,
                next_number: found.next_number,
            },
            queue: Queue {
                entry_bytes: found.repeat.iter().map(Written::entry_size).sum(),
                fresh: found.repeat.into(),
                recorded: 1,
                durable: 0,
                ballot_before: found.ballot.clone(),
                ballot: found.ballot,
                log_end: found.log_end,
                whole: 0,
                is_opening: true,
            },
            flight: None,
            seal: Seal { sealed: false, wants_seal: false, idle_since: now },
            marked: EntryId::default(),
            is_marking: false,
            snapshot: SnapshotFile { writing: None, snapshot_busy: 0 },
            stuck_since: None,
            advanced_at: now,
            scrub: Scrub::new(now),
            removal: Removal { leaving: VecDeque::new(), is_taking_away: false },
            now,
            fault: None,
            metrics: Metrics { persistence_loads: found.reads, ..Metrics::default() },
        };
        wal.queue.whole = wal.queue.fresh.len();
        wal.pump();
        wal
    }

    pub(super) fn wake(&mut self, now: Instant) {
        self.now = now;
    }

    /// Adds a record.
    pub(super) fn record(&mut self, number: u64, record: Written) {
        if let Written::Ballot { term, vote } = &record {
            self.queue.ballot = (*term, vote.clone());
        }
        self.queue.recorded = number;
        self.queue.entry_bytes += record.entry_size();
        self.queue.fresh.push_back(record);
    }

    /// Returns the size of the entries that wait for a flush.
    pub(super) fn queued_bytes(&self) -> usize {
        self.queue.entry_bytes
    }

    /// Returns the number of the last durable record.
    pub(super) fn durable(&self) -> u64 {
        self.queue.durable
    }

    /// Holds back everything that is not on its way yet until the superblock has this format.
    pub(super) fn require_format(&mut self, format: u16) {
        self.superblock.target.format = self.superblock.target.format.max(format);
    }

    /// Returns whether the superblock has the format that the pending data needs.
    fn has_its_format(&self) -> bool {
        let has_format = self.superblock.names.format >= self.superblock.target.format;
        mutate!(has_format, RecordBeforeFormat => true);
        has_format
    }

    pub(super) fn set_cluster(&mut self, cluster: ClusterId) {
        // This is written with the next change of the superblock.
        self.superblock.target.cluster = Some(cluster);
    }

    pub(super) fn forbid_bootstrap(&mut self) {
        self.superblock.target.mark = Mark::Anew;
    }

    /// Writes the commit mark, unless it is unchanged, or the disk still has the last one to write.
    pub(super) fn mark_committed(&mut self, entry: EntryId) {
        if entry == self.marked || self.is_marking || self.fault.is_some() {
            return;
        }
        (self.marked, self.is_marking) = (entry, true);
        let parts = alloc::vec![commit_mark::encode(entry, self.salt)];
        let write = DiskOp::Write { file: FileName::Superblock, at: commit_mark::START, parts };
        self.ops.ask(write, Purpose::CommitMark);
    }

    /// Returns since when a flush has been in progress, or could not be started, while the disk has
    /// finished nothing before it.
    pub(super) fn busy_since(&self) -> Option<Instant> {
        let since = self.flight.as_ref().map(|flight| flight.since).or(self.stuck_since)?;
        Some(since.max(self.advanced_at))
    }

    /// Returns the number of the oldest segment.
    pub(super) fn first_segment(&self) -> u64 {
        self.segments.front().map_or(0, |segment| segment.named.number)
    }

    pub(super) fn fault(&self) -> Option<&StorageFault> {
        self.fault.as_ref()
    }

    /// Returns whether everything is durable, and followed by a seal.
    pub(super) fn is_sealed(&self) -> bool {
        self.seal.sealed && self.queue.fresh.is_empty() && self.flight.is_none() && !self.is_marking
    }

    /// Requests a seal as soon as possible.
    pub(super) fn seal(&mut self) {
        self.seal.wants_seal = true;
    }

    /// Returns whether there is nothing to write except a seal.
    fn is_quiet(&self) -> bool {
        let is_idle =
            self.flight.is_none() && self.queue.fresh.is_empty() && !self.queue.is_opening;
        is_idle && !self.seal.sealed && self.queue.durable > 0 && self.has_its_format()
    }

    /// Returns the next time to wake: to seal an idle log, or to try a full disk again.
    pub(super) fn deadline(&self, idle: Duration) -> Option<Instant> {
        let seal = self.is_quiet().then(|| self.seal.idle_since + idle);
        let again = match self.room.spare {
            Spare::Refused { again_at } => Some(again_at),
            Spare::None | Spare::Asked { .. } | Spare::Ready { .. } => None,
        };
        [seal, again, self.scrub_deadline()].into_iter().flatten().min()
    }

    // Requesting operations.

    pub(super) fn take_ops(&mut self, idle: Duration) -> Vec<(OpId, DiskOp)> {
        let is_seal_due = self.is_quiet() && self.now.since(self.seal.idle_since) >= idle;
        mutate!(is_seal_due, NeverSeals => false);
        if is_seal_due {
            self.seal.wants_seal = true;
        }
        self.pump();
        self.ops.take()
    }

    /// Starts every operation that is possible now.
    fn pump(&mut self) {
        if self.fault.is_some() {
            return;
        }
        self.room.is_dormant &= self.queue.entry_bytes == 0 && self.snapshot.writing.is_none();
        self.give_up_segments();
        self.begin_naming();
        self.begin_flush();
        self.read_on();
        self.keep_spare();
        self.begin_naming();
        self.take_next_away();
        let stuck = self.flight.is_none() && !self.queue.fresh.is_empty();
        self.stuck_since = stuck.then(|| self.stuck_since.unwrap_or(self.now));
    }

    fn begin_flush(&mut self) {
        if self.flight.is_some() || !self.has_its_format() {
            return;
        }
        if self.queue.fresh.is_empty() && !self.queue.is_opening {
            if !self.seal.wants_seal || self.seal.sealed {
                return;
            }
            self.queue.fresh.push_back(Written::Seal);
        }
        let is_first = self.head == 0 || self.head == u64::MAX;
        let room =
            self.segments.back().map_or(0, |segment| segment.named.size).saturating_sub(self.head);
        // A preallocated segment may have space for only a part of the pending records.
        let most = MAX_FLUSH.min(self.room.segment_bytes - 2 * BEGINNING);
        let most = if self.head == 0 { room.min(most) } else { most };
        let mut count = 0;
        let mut size = HEADER as u64 + if is_first { BEGINNING } else { 0 };
        for record in &self.queue.fresh {
            let more = record.size();
            if count > 0 && count >= self.queue.whole && size + more > most {
                break;
            }
            size += more;
            count += 1;
        }
        if blocks(size) > room {
            return self.rotate(blocks(size + BEGINNING));
        }
        self.queue.whole = 0;
        self.queue.is_opening = false;
        self.write_flush(count);
    }

    /// Writes the first `count` pending records.
    fn write_flush(&mut self, count: usize) {
        let Some(segment) = self.segments.back_mut() else { return };
        let mut records: Vec<Written> = Vec::with_capacity(count + 2);
        let first = self.head == 0;
        if first {
            records.push(Written::Head(Head {
                node: self.superblock.names.node.clone(),
                incarnation: self.superblock.names.incarnation,
                generation: self.superblock.names.generation,
                log_end: self.queue.log_end,
            }));
        }
        records.extend(self.queue.fresh.drain(..count));
        for record in &records {
            match record {
                Written::Entry { index, .. } => {
                    self.queue.entry_bytes -= record.entry_size();
                    self.queue.log_end = *index;
                    segment.highest = segment.highest.max(*index);
                }
                Written::Truncate { after } => self.queue.log_end = *after,
                Written::Base { last } => self.queue.log_end = last.index,
                Written::Head(_) | Written::Ballot { .. } | Written::Seal => {}
            }
        }
        // A value that is still pending must not be repeated here: older ones in later flushes
        // would follow it.
        let ballot = |record: &Written| match record {
            Written::Ballot { term, vote } => Some((*term, vote.clone())),
            _ => None,
        };
        if !self.queue.fresh.iter().any(|record| ballot(record).is_some()) {
            self.queue.ballot_before = self.queue.ballot.clone();
        } else if let Some(last) = records.iter().rev().find_map(ballot) {
            self.queue.ballot_before = last;
        }
        if first {
            let (term, vote) = self.queue.ballot_before.clone();
            records.push(Written::Ballot { term, vote });
            if is(Mutant::BallotLostWithSegment) {
                records.pop();
            }
        }
        let number =
            if first { FlushNumber::first_of(segment.named.number) } else { self.last.next() };
        let file = FileName::Segment(segment.named.number);
        let (header, parts) = encode(
            self.salt,
            self.superblock.names.incarnation,
            (number, self.last),
            self.head,
            &records,
        );
        let end = header.end();
        self.metrics.persistence_bytes_written += header.end() - self.head;
        self.ops.ask(DiskOp::Write { file, at: self.head, parts }, Purpose::FlushWrite);
        self.ops.ask(DiskOp::Sync { file }, Purpose::FlushSync);
        let up_to = self.queue.recorded - self.queue.fresh.len() as u64;
        let is_seal = matches!(records.as_slice(), [Written::Seal]);
        self.flight = Some(Flight { number, end, up_to, since: self.now, is_seal });
    }

    fn begin_naming(&mut self) {
        self.superblock.target.generation = self.superblock.names.generation;
        if self.superblock.naming.is_some()
            || (self.superblock.target == self.superblock.names && !self.superblock.rename)
        {
            return;
        }
        self.superblock.rename = false;
        let mut names = self.superblock.target.clone();
        names.generation += 1;
        if self.superblock.rotten_slot.is_some_and(|rotten| first_slot(names.generation) != rotten)
        {
            names.generation += 1;
        }
        for (op, purpose) in naming(&names, 0).into_iter().zip([Purpose::Slot, Purpose::FirstSlot])
        {
            self.ops.ask(op, purpose);
        }
        self.superblock.naming = Some(names);
    }
}
