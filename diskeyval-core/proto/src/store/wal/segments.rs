//! Manages segments: one is written to, one is preallocated, and those that a snapshot covers are
//! removed.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::{FULL_PAUSE, MAX_FLUSH, Purpose, Spare, Wal, Worth};
use crate::io::DiskOp;
use crate::mutants::{Mutant, is, mutate};
use crate::store::format::{ZEROS, blocks};
use crate::store::superblock::{MANY_SEGMENTS, MAX_SEGMENTS, Named};
use crate::types::{FileName, Index};

/// How much of a preallocated segment is written at once, unless the log grows faster.
const PIECE: u64 = 256 << 10;

/// The size of the segment of a node without a log. Dozens of replicas may start on one disk at
/// once.
const DORMANT: u64 = 1 << 20;

/// With more segments than this, a snapshot should be written, however small the log is. Each start
/// creates a segment.
const SOME_SEGMENTS: usize = 12;

/// The number of segments in the superblock that are reserved for openings and repairs.
const LEFT: usize = 8;

impl Wal {
    /// Returns whether there are so many segments that a snapshot should release some. `worth` is
    /// the log size in bytes that justifies one. On the disk, the log may take three times as much,
    /// since a flush takes whole blocks.
    pub(in crate::store) fn wants_snapshot(&self, worth: u64) -> bool {
        let allowed = usize::try_from(worth.saturating_mul(3) / self.room.segment_bytes)
            .unwrap_or(usize::MAX);
        self.superblock.names.segments.len() > allowed.clamp(SOME_SEGMENTS, MANY_SEGMENTS)
    }

    /// Returns whether an entry of this size would take space that is reserved for the protocol: on
    /// a full disk, the second half of the last segment. Pending entries count, since they are
    /// written before a later vote.
    pub(in crate::store) fn needs_reserve(&self, size: usize) -> bool {
        if !self.is_full() {
            return false;
        }
        let half = self.segments.back().map_or(0, |segment| segment.named.size) / 2;
        if is(Mutant::BurstTakesReserve) {
            return self.head >= half;
        }
        let written = self.flight.as_ref().map_or(self.head, |flight| flight.end);
        written.saturating_add((self.queue.entry_bytes + size) as u64) > half
    }

    /// Returns whether there is no space for client writes.
    pub(in crate::store) fn is_full(&self) -> bool {
        self.room.has_no_room || self.superblock.names.segments.len() + LEFT > MAX_SEGMENTS
    }

    /// Adds a new segment to the superblock, once it exists, because the last one has no space for
    /// the next flush.
    pub(super) fn rotate(&mut self, wanted: u64) {
        // A segment is already being added, or there are too many.
        let left = if self.queue.is_opening { 1 } else { LEFT };
        if self.is_rotating() || self.superblock.target.segments.len() + left > MAX_SEGMENTS {
            return;
        }
        if (self.is_writing_snapshot() || self.is_releasing()) && self.has_to_leave_room() {
            return;
        }
        if let Some((number, size)) = self.spare_for(wanted) {
            let named = Named { number, size, after: self.floor };
            self.room.spare = Spare::None;
            self.head = u64::MAX;
            self.superblock.target.segments.push(named);
        }
    }

    /// Returns number and size of the preallocated segment, if it is ready and has this much space.
    /// Otherwise creates one.
    pub(super) fn spare_for(&mut self, wanted: u64) -> Option<(u64, u64)> {
        match self.room.spare {
            Spare::Ready { number, size } if size >= wanted => return Some((number, size)),
            Spare::Ready { number, .. } => {
                // It is too small.
                let file = FileName::Segment(number);
                self.ops.ask(DiskOp::Remove { file }, Purpose::Removal);
                self.make_spare(wanted);
            }
            Spare::None => self.make_spare(wanted),
            Spare::Refused { again_at } if self.now >= again_at => self.make_spare(wanted),
            Spare::Refused { .. } | Spare::Asked { .. } => {}
        }
        None
    }

    /// Preallocates the next segment. It is the space that is left when the disk is full.
    pub(super) fn keep_spare(&mut self) {
        // An opening must not wait for this. A dormant log tries again after a full disk, since its
        // deadline says so.
        let is_refused = matches!(self.room.spare, Spare::Refused { .. });
        if self.queue.durable == 0 || self.room.is_dormant && !is_refused {
            return;
        }
        self.keep_reserve();
        self.room.leaves_room = self.has_to_leave_room();
        match self.room.spare {
            Spare::Refused { again_at } if self.now < again_at => {}
            Spare::None | Spare::Refused { .. } if self.room.leaves_room => {
                self.room.spare = Spare::None
            }
            Spare::Ready { number, .. } if self.room.leaves_room && self.is_writing_snapshot() => {
                self.ops.ask(DiskOp::Remove { file: FileName::Segment(number) }, Purpose::Removal);
                self.room.spare = Spare::None;
            }
            Spare::None | Spare::Refused { .. } => self.make_spare(0),
            Spare::Asked { .. } | Spare::Ready { .. } => {}
        }
    }

    pub(super) fn has_spare(&self) -> bool {
        matches!(self.room.spare, Spare::Asked { .. } | Spare::Ready { .. })
    }

    /// Creates a file that is never named, so that the next opening removes it. This guarantees
    /// space for its new segment, however full the disk is.
    fn keep_reserve(&mut self) {
        if !self.room.has_reserve {
            self.room.has_reserve = true;
            let file = FileName::Segment(self.next_number());
            self.ops.ask(DiskOp::Create { file, size: self.small_segment() }, Purpose::Reserve);
        }
    }

    /// Returns the size of the first segment if there is no space for one of normal size.
    pub(super) fn small_segment(&self) -> u64 {
        blocks(self.room.segment_bytes / 2)
    }

    /// Creates a segment. If a flush of `wanted` bytes waits for it, it is created at once.
    /// Otherwise it is created in pieces, and flushes go on in between: filling it takes as long as
    /// dozens of them.
    fn make_spare(&mut self, wanted: u64) {
        let size =
            if self.room.is_crowded { self.small_segment() } else { self.room.segment_bytes };
        let size = if self.room.is_dormant { size.min(DORMANT) } else { size }.max(wanted);
        let number = self.next_number();
        let file = FileName::Segment(number);
        let filled = if wanted > 0 { size } else { size.min(PIECE) };
        self.room.spare = Spare::Asked { number, size, filled };
        self.ops.ask(DiskOp::Create { file, size: filled }, Purpose::Spare(number));
    }

    /// Returns how much of the segment that is written to is used, or about to be.
    pub(super) fn used_bytes(&self) -> u64 {
        let head = self.flight.as_ref().map_or(self.head, |flight| flight.end);
        if self.is_rotating() || head == u64::MAX { 0 } else { head }
    }

    /// Continues to fill the preallocated segment.
    pub(super) fn fill_spare(&mut self, of: u64) {
        let Spare::Asked { number, size, filled: at } = self.room.spare else { return };
        if number != of {
            return;
        }
        if at == size {
            self.room.spare = Spare::Ready { number, size };
            self.room.has_no_room = false;
            self.room.has_reserve &= !self.room.reserve_is_refused;
            self.room.reserve_is_refused = false;
            return;
        }
        // The segment has to be ready before the last one is full. But no flush waits for more
        // zeros than it can have bytes.
        let used = if self.stuck_since.is_some() && !self.is_rotating() {
            size
        } else {
            self.used_bytes()
        };
        let filled = size.min((used + used / 2).clamp(at + PIECE, at + MAX_FLUSH));
        self.room.spare = Spare::Asked { number, size, filled };
        let file = FileName::Segment(number);
        let mut parts = Vec::new();
        let mut left = usize::try_from(filled - at).unwrap_or(0);
        while left > 0 {
            let len = left.min(ZEROS.len());
            parts.push(Bytes::from_static(&ZEROS[..len]));
            left -= len;
        }
        self.ops.ask(DiskOp::Write { file, at, parts }, Purpose::SpareZeros(number));
        self.ops.ask(DiskOp::Sync { file }, Purpose::Spare(number));
    }

    /// Removes an incomplete segment for which there is no space.
    pub(super) fn refuse_spare(&mut self, of: u64) {
        let Spare::Asked { number, size, filled } = self.room.spare else { return };
        if number != of {
            return;
        }
        // An opening first tries a smaller segment, for which space was reserved, before it waits.
        let is_first = self.queue.durable == 0 && !self.room.is_crowded;
        self.room.is_crowded = self.queue.durable == 0;
        let pause = if is_first { Duration::ZERO } else { FULL_PAUSE };
        self.room.spare = Spare::Refused { again_at: self.now + pause };
        self.room.has_no_room = true;
        self.heal_later();
        let is_there = filled > size.min(PIECE);
        if is_there {
            self.ops.ask(DiskOp::Remove { file: FileName::Segment(number) }, Purpose::Removal);
        }
    }

    /// Returns whether there is no space for the next segment, and it is not time for a new
    /// attempt.
    pub(in crate::store) fn waits_for_room(&self) -> bool {
        matches!(self.room.spare, Spare::Refused { again_at } if again_at > self.now)
    }

    /// Returns whether there was no space at the last attempt, also while the next one is in
    /// progress.
    pub(in crate::store) fn lacks_room(&self) -> bool {
        self.room.has_no_room
    }

    pub(super) fn next_number(&mut self) -> u64 {
        self.room.next_number += 1;
        self.room.next_number - 1
    }

    /// Returns whether a new segment is being added to the superblock.
    pub(super) fn is_rotating(&self) -> bool {
        let last = self.segments.back().map(|segment| segment.named);
        self.superblock.target.segments.last().copied() != last
    }

    /// Removes all segments that a durable snapshot covers, except for the last one, from the
    /// superblock.
    pub(super) fn give_up_segments(&mut self) {
        let covered =
            self.superblock.names.snapshot.map_or(Index(0), |snapshot| snapshot.last.index);
        let is_open = self.head != u64::MAX;
        let is_written = is_open && self.head > 0;
        let others = self.segments.len().saturating_sub(usize::from(is_open));
        // A segment in the middle can be removed only if it is never read again.
        let mut is_oldest = true;
        for segment in self.segments.iter().take(others) {
            let is_obsolete = segment.highest <= covered || segment.worth != Worth::Counts;
            mutate!(is_obsolete, SegmentGivenUpEarly => is_obsolete || is_written);
            is_oldest &= is_obsolete;
            let gone = match segment.worth {
                // What was written after it may have been read from a cache that never reached the
                // disk.
                Worth::Nothing | Worth::Repeated => is_written,
                Worth::Counts => is_written && is_oldest,
            };
            if gone {
                self.superblock
                    .target
                    .segments
                    .retain(|named| named.number != segment.named.number);
            }
        }
    }
}
