//! Handles the results of the disk operations that the log has requested.

use core::time::Duration;

use bytes::Bytes;

use super::{Purpose, Segment, Wal, Worth};
use crate::io::{DiskDone, DiskError, DiskOp};
use crate::mutants::{Mutant, is, mutate};
use crate::store::format::Written;
use crate::store::ops::{naming, tell};
use crate::types::{FileName, Index, OpId, StorageFault};

impl Wal {
    /// Returns how long records have waited, if this operation ends their flush, or is one that
    /// they have waited for.
    pub(in crate::store) fn done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Option<Duration> {
        let purpose = self.ops.done(op)?;
        let began = self.flight.as_ref().map(|flight| flight.since);
        // Nobody waits for a seal.
        let is_seal = match &self.flight {
            Some(flight) => flight.is_seal,
            None => matches!(self.queue.fresh.front(), Some(Written::Seal)),
        };
        let busy_since = self.busy_since().filter(|_| !is_seal);
        self.take_result(purpose, result);
        let has_advanced = self.advanced_at == self.now;
        mutate!(has_advanced, WaitForASnapshotIsForgotten => false);
        let since =
            began.filter(|_| self.flight.is_none()).or(busy_since.filter(|_| has_advanced))?;
        Some(self.now.since(since))
    }

    fn take_result(&mut self, purpose: Purpose, result: Result<DiskDone, DiskError>) {
        let of_snapshot = match purpose {
            Purpose::SnapshotPiece(number) | Purpose::SnapshotEnd(number) => Some(number),
            _ => None,
        };
        self.snapshot.snapshot_busy -= u32::from(of_snapshot.is_some());
        let writing = self.snapshot.writing.as_ref().map(|writing| writing.writer.number);
        let is_cancelled = of_snapshot.is_some() && of_snapshot != writing;
        // The scrub may read a file that a snapshot has just removed. It counts real corruption
        // itself.
        if result.is_err()
            && !is_cancelled
            && !matches!(purpose, Purpose::Scrub | Purpose::DirectoryCheck | Purpose::CommitMark)
        {
            self.metrics.persistence_save_failures += 1;
        }
        if self.fault.is_some() {
            // A completed sync says nothing about an earlier write that failed.
            return;
        }
        if result.is_err() && matches!(purpose, Purpose::FlushSync) && is(Mutant::FailedSyncRetried)
        {
            // The second sync succeeds, and data that the first has lost counts as durable.
            if let Some(segment) = self.segments.back() {
                let file = FileName::Segment(segment.named.number);
                self.ops.ask(DiskOp::Sync { file }, Purpose::FlushSync);
            }
            return;
        }
        match (result, &purpose) {
            // If the superblock is missing or unreadable, the next pass repairs it.
            (_, Purpose::DirectoryCheck) => self.look_later(),
            // Nothing was promised by the mark, and a full disk may have no block for it.
            (_, Purpose::CommitMark) => self.is_marking = false,
            (Ok(done), Purpose::Scrub) => self.look_at(done),
            // The file cannot be opened now, since there are too many open files. That says nothing
            // about its content.
            (Err(DiskError::Full | DiskError::TooManyOpen), Purpose::Scrub) => self.look_later(),
            // The file may have been removed meanwhile, and is then no longer named. If it is still
            // named, it counts as empty. A file that cannot be read is corrupted.
            (Err(_), Purpose::Scrub) => self.look_at(DiskDone::Read(Bytes::new())),
            (Ok(_), _) => self.succeeded(purpose),
            (
                Err(DiskError::Full | DiskError::TooManyOpen),
                Purpose::Spare(number) | Purpose::SpareZeros(number),
            ) => {
                self.refuse_spare(*number);
            }
            (Err(DiskError::Full | DiskError::TooManyOpen), Purpose::Reserve) => {
                self.room.reserve_is_refused = true
            }
            (Err(_), _) if is_cancelled => {}
            (Err(DiskError::Full | DiskError::TooManyOpen), _) if of_snapshot.is_some() => {
                self.abort_snapshot()
            }
            (Err(error), _) => {
                let (what, why) = (describe(&purpose), tell(&error));
                self.fault.get_or_insert(StorageFault::Failed { what: what.into(), why });
            }
        }
    }

    fn succeeded(&mut self, purpose: Purpose) {
        // On a full disk, attempts that succeed in part bring no flush nearer.
        let is_long = matches!(
            purpose,
            Purpose::Spare(_) | Purpose::SnapshotPiece(_) | Purpose::SnapshotEnd(_)
        );
        if is_long && !self.room.has_no_room {
            self.advanced_at = self.now;
        }
        if matches!(purpose, Purpose::FlushWrite) && is(Mutant::WriteIsDurable) {
            self.flush_is_durable();
        }
        match purpose {
            Purpose::FlushWrite | Purpose::SpareZeros(_) | Purpose::Reserve | Purpose::Slot => {}
            Purpose::FlushSync => self.flush_is_durable(),
            Purpose::FirstSlot => self.name_again(),
            Purpose::Spare(number) => self.fill_spare(number),
            Purpose::LastSlot => self.named(),
            Purpose::SnapshotEnd(ended) => self.snapshot_is_durable(ended),
            Purpose::TakenAway => self.removal.is_taking_away = false,
            Purpose::SnapshotPiece(_)
            | Purpose::Removal
            | Purpose::CommitMark
            | Purpose::Scrub
            | Purpose::DirectoryCheck => {}
        }
    }

    fn flush_is_durable(&mut self) {
        let Some(flight) = self.flight.take() else { return };
        self.metrics.persistence_saves += 1;
        self.last = flight.number;
        self.floor = flight.number;
        self.head = flight.end;
        if let Some(segment) = self.segments.back_mut() {
            segment.end = flight.end;
        }
        self.queue.durable = self.queue.durable.max(flight.up_to);
        self.seal.idle_since = self.now;
        self.room.is_crowded = false;
        self.seal.sealed = flight.is_seal;
        self.seal.wants_seal &= !flight.is_seal;
    }

    /// Writes the second slot after the first.
    fn name_again(&mut self) {
        let Some(names) = &self.superblock.naming else { return };
        let [write, sync] = naming(names, 1);
        if is(Mutant::OneSlotNamed) {
            self.ops.ask(sync, Purpose::LastSlot);
            return;
        }
        self.ops.ask(write, Purpose::Slot);
        self.ops.ask(sync, Purpose::LastSlot);
    }

    /// Handles that both slots have the same content again.
    fn named(&mut self) {
        let Some(names) = self.superblock.naming.take() else { return };
        self.superblock.rotten_slot = None;
        let former = core::mem::replace(&mut self.superblock.names, names);
        for named in &self.superblock.names.segments {
            if !former.segments.contains(named) {
                self.segments.push_back(Segment {
                    named: *named,
                    highest: Index(0),
                    end: 0,
                    worth: Worth::Counts,
                });
                self.head = 0;
            }
        }
        for gone in &former.segments {
            if self.superblock.names.segments.contains(gone) {
                continue;
            }
            self.segments.retain(|segment| segment.named.number != gone.number);
            self.take_away(FileName::Segment(gone.number));
        }
        if self.superblock.names.snapshot != former.snapshot {
            let named = self.superblock.names.snapshot.map(|snapshot| snapshot.number);
            self.snapshot.writing.take_if(|writing| Some(writing.writer.number) == named);
            if let Some(snapshot) = former.snapshot {
                self.take_away(FileName::Snapshot(snapshot.number));
            }
        }
    }
}

fn describe(purpose: &Purpose) -> &'static str {
    match purpose {
        Purpose::FlushWrite => "a write to the log",
        Purpose::FlushSync => "a sync of the log",
        Purpose::Spare(_) | Purpose::SpareZeros(_) | Purpose::Reserve => "the making of a segment",
        Purpose::Slot | Purpose::FirstSlot | Purpose::LastSlot | Purpose::CommitMark => {
            "a write to the superblock"
        }
        Purpose::SnapshotPiece(_) | Purpose::SnapshotEnd(_) => "a write to a snapshot",
        Purpose::Removal | Purpose::TakenAway => "the removal of a file",
        Purpose::Scrub | Purpose::DirectoryCheck => "the reading of a file",
    }
}
