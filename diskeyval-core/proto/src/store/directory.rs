//! Reads a directory: which files it has, what is known of them, and the operations in progress.
//! Its users decide what to do with the data: an opening needs all of it (`opening.rs`), a salvage
//! takes what can be verified (`salvage.rs`).

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::format::Salt;
use super::ops::{Ops, naming, renamed};
use super::snapshot::Reader;
use super::superblock::{Named, Names, NoSlot};
use super::verdict::{Scanned, scan};
use crate::io::DiskOp;
use crate::mutants::{Mutant, is};
use crate::types::{FileName, StorageFault};

#[derive(Clone, Debug, Hash)]
pub(super) struct Directory {
    pub(super) ops: Ops<()>,
    /// The files with their sizes.
    pub(super) files: BTreeMap<FileName, u64>,
    /// The content of the superblock.
    pub(super) names: Option<Names>,
    /// The generation with which both slots have to be written again.
    pub(super) renamed: u64,
    snapshot: Option<Reader>,
    /// Chunks of the snapshot that were not taken yet.
    pieces: Vec<Bytes>,
}

impl Directory {
    /// Lists the files. Operations are numbered from `next` on.
    pub(super) fn new(next: u64) -> Directory {
        let mut ops = Ops::from(next);
        ops.ask(DiskOp::List, ());
        Directory {
            ops,
            files: BTreeMap::new(),
            names: None,
            renamed: 1,
            snapshot: None,
            pieces: Vec::new(),
        }
    }

    pub(super) fn read(&mut self, file: FileName, at: u64, len: u64) {
        let len = usize::try_from(len).unwrap_or(usize::MAX);
        self.ops.ask(DiskOp::Read { file, at, len }, ());
    }

    /// Decodes both slots of the superblock.
    pub(super) fn take_slots(
        &mut self,
        bytes: &[u8],
    ) -> Result<[Result<Names, NoSlot>; 2], StorageFault> {
        let mut slots = Names::decode_both(bytes);
        if is(Mutant::OneSlotTrusted) {
            slots[1] = slots[0].clone();
        }
        for slot in &slots {
            if let Err(NoSlot::Newer(format)) = slot {
                return Err(StorageFault::Newer { file: FileName::Superblock, format: *format });
            }
        }
        let generation =
            |slot: &Result<Names, NoSlot>| slot.as_ref().ok().map(|names| names.generation);
        self.renamed = renamed([generation(&slots[0]), generation(&slots[1])]);
        Ok(slots)
    }

    /// Writes one slot of the superblock.
    pub(super) fn name(&mut self, place: u64) {
        let names = self.names.iter();
        names.flat_map(|names| naming(names, place)).for_each(|op| self.ops.ask(op, ()));
    }

    /// Scans a segment of this node.
    pub(super) fn scan(&self, named: Named, bytes: &[u8]) -> Option<Scanned> {
        let names = self.names.as_ref()?;
        Some(scan(named, bytes, Salt(names.salt), names.incarnation))
    }

    /// Returns the current snapshot, or the file that would be it.
    pub(super) fn snapshot_file(&self) -> FileName {
        let named = self.names.as_ref().and_then(|names| names.snapshot);
        FileName::Snapshot(named.map_or(0, |named| named.number))
    }

    /// Reads the next bytes of the current snapshot, starting at its beginning. Returns whether
    /// there are more.
    pub(super) fn read_snapshot(&mut self) -> bool {
        let named = self.names.as_ref().and_then(|names| Some((names.snapshot?, Salt(names.salt))));
        let Some((named, salt)) = named else { return false };
        let reader = self.snapshot.get_or_insert_with(|| Reader::new(named, salt));
        let wanted = reader.wants();
        if let Some((at, len)) = wanted {
            self.read(FileName::Snapshot(named.number), at, len as u64);
        }
        wanted.is_some()
    }

    /// Decodes these bytes. An error has the offset in the file, and what is wrong there.
    pub(super) fn take_snapshot(&mut self, bytes: Bytes) -> Result<(), (u64, String)> {
        if let Some(reader) = &mut self.snapshot {
            self.pieces.extend(reader.take(bytes)?);
        }
        Ok(())
    }

    /// Ignores the snapshot.
    pub(super) fn forget_snapshot(&mut self) {
        self.snapshot = None;
        self.pieces.clear();
    }

    /// Returns the decoded chunks of the snapshot, in order.
    pub(super) fn take_pieces(&mut self) -> Vec<Bytes> {
        core::mem::take(&mut self.pieces)
    }

    /// Returns a number that no file uses.
    pub(super) fn next_number(&self) -> u64 {
        let numbers = self.files.keys().map(|file| match file {
            FileName::Superblock => 0,
            FileName::Segment(number) | FileName::Snapshot(number) => *number,
        });
        numbers.max().unwrap_or(0).saturating_add(1)
    }
}
