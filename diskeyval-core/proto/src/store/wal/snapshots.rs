//! Writes a snapshot: in pieces between the flushes, and synced at intervals.

use bytes::Bytes;

use super::{Purpose, SYNC_SNAPSHOT_EVERY, Snapshot, Wal};
use crate::io::DiskOp;
use crate::mutants::{Mutant, is};
use crate::store::snapshot::{self, Writer};
use crate::store::superblock::{NamedSnapshot, Names};
use crate::types::{EntryId, FileName};

impl Wal {
    /// Begins a snapshot. Replaces one that is in progress.
    pub(in crate::store) fn begin_snapshot(&mut self, last: EntryId) {
        self.abort_snapshot();
        let number = self.next_number();
        let file = FileName::Snapshot(number);
        self.ask_for_snapshot(DiskOp::Create { file, size: 0 }, Purpose::SnapshotPiece(number));
        let head = snapshot::Head {
            node: self.superblock.names.node.clone(),
            incarnation: self.superblock.names.incarnation,
            cluster: self.superblock.target.cluster,
            last,
        };
        let mut writer = Writer::new(self.salt, number);
        let first = writer.begin(&head);
        self.metrics.persistence_bytes_written += writer.len();
        self.snapshot.writing = Some(Snapshot { unsynced: writer.len(), writer, last });
        self.ask_for_snapshot(first, Purpose::SnapshotPiece(number));
    }

    /// Returns whether a snapshot is being written, or added to the superblock.
    pub(in crate::store) fn is_writing_snapshot(&self) -> bool {
        self.snapshot.writing.is_some()
    }

    /// Returns how many bytes can be accepted now.
    pub(in crate::store) fn snapshot_room(&self) -> usize {
        match &self.snapshot.writing {
            Some(snapshot)
                if self.snapshot.snapshot_busy == 0
                    && !snapshot.writer.has_ended()
                    && self.has_its_format() =>
            {
                snapshot::MAX_CHUNK
            }
            Some(_) | None => 0,
        }
    }

    pub(in crate::store) fn push_snapshot(&mut self, piece: Bytes) {
        self.write_chunk(piece, false);
    }

    pub(in crate::store) fn end_snapshot(&mut self) {
        self.write_chunk(Bytes::new(), true);
    }

    fn write_chunk(&mut self, body: Bytes, is_last: bool) {
        let Some(snapshot) = &mut self.snapshot.writing else { return };
        let (number, file) = (snapshot.writer.number, snapshot.writer.file());
        let before = snapshot.writer.len();
        let chunk = snapshot.writer.write(body, is_last);
        let len = snapshot.writer.len() - before;
        snapshot.unsynced += len;
        let sync = snapshot.unsynced >= SYNC_SNAPSHOT_EVERY;
        if sync {
            snapshot.unsynced = 0;
        }
        self.metrics.persistence_bytes_written += len;
        self.ask_for_snapshot(chunk, Purpose::SnapshotPiece(number));
        if is_last && is(Mutant::SnapshotNotSynced) {
            self.ask_for_snapshot(
                DiskOp::Read { file, at: 0, len: 0 },
                Purpose::SnapshotEnd(number),
            );
            return;
        }
        if is_last {
            self.ask_for_snapshot(DiskOp::Sync { file }, Purpose::SnapshotEnd(number));
        } else if sync {
            self.ask_for_snapshot(DiskOp::Sync { file }, Purpose::SnapshotPiece(number));
        }
    }

    fn ask_for_snapshot(&mut self, op: DiskOp, purpose: Purpose) {
        self.snapshot.snapshot_busy += 1;
        self.ops.ask(op, purpose);
    }

    /// Cancels a snapshot, for lack of space or because there is a newer one. If it is already
    /// being added to the superblock, that continues, since a slot may name it already.
    pub(super) fn abort_snapshot(&mut self) {
        let is_to_be_named = |number| {
            self.superblock.target.snapshot.is_some_and(|snapshot| snapshot.number == number)
        };
        if let Some(snapshot) =
            self.snapshot.writing.take().filter(|snapshot| !is_to_be_named(snapshot.writer.number))
        {
            self.remove_snapshot(snapshot.writer.number);
        }
    }

    /// Adds a complete and durable snapshot to the superblock.
    pub(super) fn snapshot_is_durable(&mut self, ended: u64) {
        let Some(Snapshot { writer, last, .. }) = &self.snapshot.writing else { return };
        if writer.number != ended {
            return;
        }
        let named = NamedSnapshot { number: writer.number, last: *last, size: writer.len() };
        let former = self.superblock.target.snapshot.replace(named);
        // Check that no slot names the previous one, or is about to.
        let is_named = |names: &Names| names.snapshot == former;
        if let Some(former) = former.filter(|_| {
            !is_named(&self.superblock.names)
                && !self.superblock.naming.as_ref().is_some_and(is_named)
        }) {
            self.remove_snapshot(former.number);
        }
    }

    fn remove_snapshot(&mut self, number: u64) {
        let file = FileName::Snapshot(number);
        self.ops.ask(DiskOp::Remove { file }, Purpose::Removal);
    }

    /// Returns the last entry in the newest durable snapshot.
    pub(in crate::store) fn durable_snapshot(&self) -> EntryId {
        self.superblock.names.snapshot.map_or_default(|snapshot| snapshot.last)
    }

    /// Returns its size in bytes.
    pub(in crate::store) fn snapshot_bytes(&self) -> u64 {
        self.superblock.names.snapshot.map_or(0, |snapshot| snapshot.size)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;
    use core::time::Duration;

    use super::*;
    use crate::kv::{Encoder, Machine, Snapshot as State};
    use crate::store::folder::Folder;
    use crate::store::{Opening, Origin, Record, Storage};
    use crate::types::{
        ClusterId, Entry, Genesis, Incarnation, Index, Membership, NodeId, Payload, Seat,
        StorageKind, Term,
    };

    fn genesis() -> Genesis {
        let id = NodeId::new("n").expect("a good name");
        let members =
            Membership::of(alloc::vec![Seat { id, bound: Some(Incarnation(1)), address: None }]);
        Genesis { cluster: ClusterId(9), storage: StorageKind::Disk, members }
    }

    /// Returns a snapshot of the state after this many entries.
    fn state(entries: u64) -> Encoder {
        let mut machine = Machine::default();
        machine.apply(Index(1), Payload::Genesis(genesis()));
        for index in 2..=entries {
            machine.apply(Index(index), Payload::Noop);
        }
        let (last, configuration) = (EntryId::new(entries, 1), EntryId::new(1, 1));
        Encoder::new(State { last, genesis: genesis(), configuration, machine })
    }

    /// Carries out one operation. The directory must be valid after each of them.
    fn step(
        store: &mut Storage,
        folder: &mut Folder,
        ops: &mut Vec<(crate::types::OpId, DiskOp)>,
    ) -> bool {
        ops.extend(store.take_ops());
        if ops.is_empty() {
            return false;
        }
        let (op, what) = ops.remove(0);
        store.done(op, folder.perform(&what));
        assert_eq!(store.fault(), None);
        let mut copy = folder.clone();
        let mut opening = Opening::new(origin());
        while !opening.has_read_snapshot() && opening.take_open().is_none() {
            let ops = opening.take_ops();
            if ops.is_empty() {
                break;
            }
            for (op, what) in ops {
                let done = opening.done(op, copy.perform(&what));
                assert_eq!(done, Ok(()), "after {what:?}");
            }
            opening.take_pieces();
        }
        true
    }

    fn origin() -> Origin {
        Origin::of("n", Incarnation(1))
    }

    /// A new snapshot begins while the former one is being added to the superblock, at any step. A
    /// file that one slot already names must not be removed.
    #[test]
    fn a_snapshot_stays_until_no_slot_names_it() {
        for steps in 0..40 {
            let mut folder = Folder::of(
                "n",
                Incarnation(1),
                (1..=9).map(|index| {
                    let payload =
                        if index == 1 { Payload::Genesis(genesis()) } else { Payload::Noop };
                    Record::Entry { index: Index(index), bytes: Entry::new(Term(1), payload).bytes }
                }),
            );
            let mut store = folder.open(origin(), Duration::MAX);
            store.set_cluster(genesis().cluster);
            let mut ops = Vec::new();
            while step(&mut store, &mut folder, &mut ops) {}
            for (entries, most) in [(5, steps), (7, usize::MAX)] {
                let mut encoder = state(entries);
                store.begin_snapshot(encoder.last());
                let mut taken = 0;
                let mut ended = false;
                while taken < most {
                    if !ended && store.snapshot_room() > 0 {
                        if encoder.is_done() {
                            store.end_snapshot();
                            ended = true;
                        } else {
                            store
                                .push_snapshot(encoder.next(64).expect("nothing is wrong with it"));
                        }
                    }
                    if !step(&mut store, &mut folder, &mut ops) && ended {
                        break;
                    }
                    taken += 1;
                }
            }
            assert_eq!(store.durable_snapshot(), EntryId::new(7, 1), "begun after {steps} steps");
            let snapshots =
                folder.files.keys().filter(|file| matches!(file, FileName::Snapshot(_))).count();
            assert_eq!(snapshots, 1, "begun after {steps} steps: {:?}", folder.files.keys());
        }
    }
}
