//! Stores the term, the vote and the log of a node. Each write returns a receipt, and is encoded
//! for the disk if there is one.
//!
//! In memory mode, a write is durable at once, until the process ends. A node has a new incarnation
//! at every start, so no peer relies on promises of a former process. On a disk, a write is durable
//! when its flush is synced ([`wal`]). After a restart, [`opening`] recovers the data.

mod commit_mark;
#[cfg(any(test, feature = "inspect"))]
pub(crate) mod decode;
mod describe;
mod directory;
mod fold;
#[cfg(test)]
pub(crate) mod folder;
mod format;
pub mod gate;
#[cfg(test)]
mod golden;
#[cfg(test)]
mod level_tests;
mod opening;
mod ops;
mod repeat;
mod replay;
mod salvage;
mod snapshot;
pub(crate) mod superblock;
mod verdict;
mod wal;

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::io::{DiskDone, DiskError, DiskOp};
use crate::mutants::{Mutant, is};
use crate::types::{
    ClusterId, Damage, EntryId, Incarnation, Index, Instant, Level, Metrics, NodeId, OpId,
    StorageFault, StorageKind, Term,
};
use format::Written;
use gate::{Durable, Ledger, Receipt};
pub(crate) use opening::{Opening, Origin, Recalled};
pub use opening::{ReadFiles, Remark};
pub(crate) use replay::Replay;
pub(crate) use salvage::{NextIncarnation, Salvage, Unverified, Verified};
use wal::Wal;

/// A record that a node must preserve across restarts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Record {
    /// Its incarnation, which is always the first record.
    Incarnation(Incarnation),
    /// Its term, and the node for which it has voted in this term.
    Ballot {
        /// The term.
        term: Term,
        /// The vote.
        vote: Option<NodeId>,
    },
    /// An entry at the end of its log.
    Entry {
        /// The index of the entry.
        index: Index,
        /// Its bytes.
        bytes: Bytes,
    },
    /// All entries after this one are removed from the log.
    Truncate {
        /// The last remaining entry.
        behind: Index,
    },
    /// A durable snapshot replaces the whole log, which continues after this entry.
    Base {
        /// The last entry that the snapshot includes.
        last: EntryId,
    },
}

/// The storage of a node.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Storage {
    ledger: Ledger,
    /// `None` in memory mode, and before the directory is open.
    wal: Option<alloc::boxed::Box<Wal>>,
    kind: StorageKind,
    /// The log is sealed after this time without a write.
    idle: Duration,
    /// In memory, the state itself serves as the snapshot.
    snapshot: EntryId,
    writing: Option<EntryId>,
    #[cfg(any(test, feature = "inspect"))]
    journal: Vec<Record>,
}

impl Storage {
    pub(crate) fn new(kind: StorageKind, idle: Duration) -> Storage {
        Storage {
            ledger: Ledger::default(),
            wal: None,
            kind,
            idle,
            snapshot: EntryId::default(),
            writing: None,
            #[cfg(any(test, feature = "inspect"))]
            journal: Vec::new(),
        }
    }

    /// Uses the opened directory for all further records. Returns `None` if it is not open yet.
    pub(crate) fn open(&mut self, opening: &mut Opening) -> Option<Recalled> {
        let (wal, recalled) = opening.take_open()?;
        self.wal = Some(alloc::boxed::Box::new(wal));
        // The first record is the incarnation, which is in the superblock.
        let _ = self.ledger.record();
        #[cfg(any(test, feature = "inspect"))]
        if recalled.is_new {
            self.journal.push(Record::Incarnation(recalled.incarnation));
        }
        Some(recalled)
    }

    /// Returns the kind of storage, which peers compare.
    pub(crate) fn kind(&self) -> StorageKind {
        self.kind
    }

    /// Returns the receipt for everything that was durable when the store was opened.
    pub(crate) fn opened(&self) -> Receipt {
        self.ledger.opened()
    }

    /// Records a write.
    pub(crate) fn record(&mut self, write: impl FnOnce() -> Record) -> Receipt {
        let receipt = self.ledger.record();
        if self.kind == StorageKind::Disk || cfg!(feature = "inspect") {
            let record = write();
            #[cfg(any(test, feature = "inspect"))]
            self.journal.push(record.clone());
            if let (Some(wal), Some(written)) = (&mut self.wal, Written::of(record)) {
                wal.record(self.ledger.last(), written);
            }
        }
        receipt
    }

    /// Prepares for entries or a state of this level. On a disk, nothing more is written before the
    /// directory has the format that tells older programs to leave it alone.
    pub(crate) fn require_format_for(&mut self, level: Level) {
        if let Some(wal) = &mut self.wal {
            wal.require_format(level.disk_format());
        }
    }

    /// Sets the current time.
    pub(crate) fn wake(&mut self, now: Instant) {
        if let Some(wal) = &mut self.wal {
            wal.wake(now);
        }
        #[cfg(any(test, feature = "inspect"))]
        self.journal.clear();
    }

    /// Returns the next time at which [`wake`](Storage::wake) is needed.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.wal.as_ref()?.deadline(self.idle)
    }

    /// Returns the next operations on the directory.
    pub(crate) fn take_ops(&mut self) -> Vec<(OpId, DiskOp)> {
        self.wal.as_mut().map_or_else(Vec::new, |wal| wal.take_ops(self.idle))
    }

    /// Receives the result of an operation. Returns how long records have waited for that
    /// operation, if any have.
    pub(crate) fn done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Option<Duration> {
        self.wal.as_mut()?.done(op, result)
    }

    /// Returns the fault that has stopped the store, if any.
    pub(crate) fn fault(&self) -> Option<&StorageFault> {
        self.wal.as_ref()?.fault()
    }

    /// Records the cluster of the node.
    pub(crate) fn set_cluster(&mut self, cluster: ClusterId) {
        if let Some(wal) = &mut self.wal {
            wal.set_cluster(cluster);
        }
    }

    /// Notes in the superblock that this node has met a cluster, and must never bootstrap another
    /// one.
    pub(crate) fn forbid_bootstrap(&mut self) {
        self.wal.iter_mut().for_each(|wal| wal.forbid_bootstrap());
    }

    /// Stores the last committed entry, without a sync.
    pub(crate) fn mark_committed(&mut self, entry: EntryId) {
        self.wal.iter_mut().for_each(|wal| wal.mark_committed(entry));
    }

    /// Returns since when data has waited for a disk that finishes nothing.
    pub(crate) fn busy_since(&self) -> Option<Instant> {
        self.wal.as_ref()?.busy_since()
    }

    /// Returns the size of the entries that wait for the disk. They stay in memory even if the log
    /// has released them.
    pub(crate) fn queued_bytes(&self) -> usize {
        self.wal.as_ref().map_or(0, |wal| wal.queued_bytes())
    }

    /// Returns whether the disk is full, so that no new client write may begin.
    pub(crate) fn is_full(&self) -> bool {
        self.wal.as_ref().is_some_and(|wal| wal.is_full())
    }

    /// Returns whether an entry of this size would take space that is reserved for the protocol.
    pub(crate) fn needs_reserve(&self, size: usize) -> bool {
        self.wal.as_ref().is_some_and(|wal| wal.needs_reserve(size))
    }

    /// Requests a seal at the end of the log: the node is about to stop.
    pub(crate) fn seal(&mut self) {
        if let Some(wal) = &mut self.wal {
            wal.seal();
        }
    }

    /// Returns whether everything is durable and sealed. This is always so in memory.
    pub(crate) fn is_sealed(&self) -> bool {
        self.wal.as_ref().is_none_or(|wal| wal.is_sealed())
    }

    pub(crate) fn metrics(&self) -> Metrics {
        self.wal.as_ref().map_or_else(Metrics::default, |wal| wal.metrics)
    }

    /// Returns whether the log takes so much disk space that a snapshot should be written. `worth`
    /// is the log size in bytes that justifies one.
    pub(crate) fn wants_snapshot(&self, worth: u64, applied: Index) -> bool {
        self.wal
            .as_ref()
            .is_some_and(|wal| wal.wants_snapshot(worth) || wal.is_short_of_room(applied))
    }

    /// Sets the bytes that the files can take, and about the size of the next snapshot.
    pub(crate) fn set_volume(&mut self, bytes: u64, snapshot: u64) {
        self.wal.iter_mut().for_each(|wal| wal.set_volume(bytes, snapshot));
    }

    /// Returns a description, if the volume is too small for the data.
    pub(crate) fn volume_trouble(&self) -> Option<alloc::string::String> {
        self.wal.as_ref()?.volume_trouble()
    }

    // Repair of corrupted files.

    /// Returns corruption that was found and not reported yet.
    pub(crate) fn take_corruption(&mut self) -> Option<Damage> {
        self.wal.as_mut()?.take_corruption()
    }

    /// Returns whether a segment or the snapshot is corrupted, and not replaced yet.
    pub(crate) fn is_repairing(&self) -> bool {
        self.wal.as_ref().is_some_and(|wal| wal.is_repairing())
    }

    /// Returns whether a snapshot has to be written again, even of the same state.
    pub(crate) fn needs_snapshot(&self) -> bool {
        self.wal.as_ref().is_some_and(|wal| wal.needs_snapshot())
    }

    /// Returns whether all entries after the durable snapshot have to be written again now. `bytes`
    /// is their maximum size.
    pub(crate) fn needs_rewriting(&mut self, bytes: usize) -> bool {
        self.wal.as_mut().is_some_and(|wal| wal.needs_rewriting(bytes as u64))
    }

    /// Writes all entries after the durable snapshot again.
    pub(crate) fn rewrite(&mut self, entries: impl Iterator<Item = Bytes>) {
        if let Some(wal) = &mut self.wal {
            wal.rewrite(entries);
        }
    }

    // Snapshots, which the caller encodes.

    /// Begins a snapshot of the state after an entry. Replaces one that is in progress.
    pub(crate) fn begin_snapshot(&mut self, last: EntryId) {
        match &mut self.wal {
            Some(wal) => wal.begin_snapshot(last),
            None => self.writing = Some(last),
        }
    }

    /// Returns whether a snapshot is being written, or is not in use yet.
    pub(crate) fn is_writing_snapshot(&self) -> bool {
        self.wal.as_ref().map_or(self.writing.is_some(), |wal| wal.is_writing_snapshot())
    }

    /// Returns how many bytes of the snapshot can be accepted now.
    pub(crate) fn snapshot_room(&self) -> usize {
        match &self.wal {
            Some(wal) => wal.snapshot_room(),
            None if self.writing.is_some() => usize::MAX,
            None => 0,
        }
    }

    /// Writes the next piece of the snapshot, which must not be larger than
    /// [`snapshot_room`](Storage::snapshot_room).
    pub(crate) fn push_snapshot(&mut self, piece: Bytes) {
        if let Some(wal) = &mut self.wal {
            wal.push_snapshot(piece);
        }
    }

    /// Completes the snapshot.
    pub(crate) fn end_snapshot(&mut self) {
        match &mut self.wal {
            Some(wal) => wal.end_snapshot(),
            None => self.snapshot = self.writing.take().unwrap_or(self.snapshot),
        }
    }

    /// Returns the last entry in the newest durable snapshot; zero if there is none.
    pub(crate) fn durable_snapshot(&self) -> EntryId {
        self.wal.as_ref().map_or(self.snapshot, |wal| wal.durable_snapshot())
    }

    /// Returns the size of that snapshot in bytes; zero in memory.
    pub(crate) fn snapshot_bytes(&self) -> u64 {
        self.wal.as_ref().map_or(0, |wal| wal.snapshot_bytes())
    }

    /// Returns the witness for everything that is durable by now. In memory, that is everything.
    pub(crate) fn durable(&self) -> Durable {
        if let Some(wal) = &self.wal
            && (1..self.ledger.last()).contains(&wal.durable())
            && is(Mutant::AnySyncReleasesAll)
        {
            return self.ledger.synced(self.ledger.last());
        }
        match &self.wal {
            Some(wal) => self.ledger.synced(wal.durable()),
            None => self.ledger.synced(self.ledger.last()),
        }
    }
}

/// Access for simulators.
#[cfg(any(test, feature = "inspect"))]
impl Storage {
    /// Returns the records of this turn.
    pub(crate) fn journal(&self) -> &[Record] {
        &self.journal
    }

    /// Returns the numbers of the last record and of the last durable one.
    pub(crate) fn journal_numbers(&self) -> (u64, u64) {
        let in_memory = if self.kind == StorageKind::Memory { self.ledger.last() } else { 0 };
        (self.ledger.last(), self.wal.as_ref().map_or(in_memory, |wal| wal.durable()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gate::Gate;

    #[test]
    fn in_memory_a_write_is_durable_at_once() {
        let mut store = Storage::new(StorageKind::Memory, Duration::ZERO);
        let mut gate = Gate::default();
        let mut copied = false;
        let receipt = store.record(|| {
            copied = true;
            Record::Truncate { behind: Index(0) }
        });
        assert_eq!(
            copied,
            cfg!(feature = "inspect"),
            "nothing is copied for a disk that is not there"
        );
        gate.hold(receipt.promise("at once"));
        assert_eq!(gate.release(&store.durable()), ["at once"]);
        assert!(store.take_ops().is_empty());
    }

    /// The node takes such a wait for a delay of its disk, and grows more patient. Nobody waits for
    /// a seal.
    #[test]
    fn the_wait_of_a_record_for_a_snapshot_is_reported_but_not_that_of_a_seal() {
        let delay = Duration::from_millis(100);
        for is_seal in [false, true] {
            let mut folder = folder::Folder::default();
            let mut store =
                folder.open(Origin::of("n", crate::types::Incarnation(1)), Duration::MAX);
            let _ = store.record(|| Record::Ballot { term: Term(1), vote: None });
            folder.settle(&mut store);
            store.begin_snapshot(EntryId::default());
            let (op, create_snapshot) = store.take_ops().remove(0);
            if is_seal {
                store.seal();
            } else {
                let _ = store.record(|| Record::Ballot { term: Term(2), vote: None });
            }
            assert!(
                !store.take_ops().is_empty() && store.busy_since().is_some(),
                "a flush is on its way"
            );
            store.wake(Instant::ZERO + delay);
            let waited = store.done(op, folder.perform(&create_snapshot));
            assert_eq!(waited, if is_seal { None } else { Some(delay) });
        }
    }
}
