//! Recovers everything that can be verified from damaged storage, and writes a new state in its
//! place, to force a new cluster from one node.
//!
//! ```text
//! list files -> superblock -> segments -> snapshot                   (nothing is written so far)
//!      -> write and sync a new snapshot -> void mark with that snapshot in both slots
//! ```
//!
//! 1. The superblock identifies the node and contains the seed of all checksums. Without it,
//!    nothing can be verified.
//! 2. If a node could start from the log, all of it counts, up to the last entry. If the log is
//!    damaged, its beginning counts, up to the first damage (`prefix.rs`).
//! 3. A segment that the superblock does not name, but with a later generation, was named before.
//!    It counts, and the lost superblock is reported.
//! 4. Until a slot names the new snapshot, everything stays as it was. After that, the next opening
//!    quarantines the former files (`opening/reset.rs`). None of them is deleted.

mod prefix;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;

use super::directory::Directory;
use super::fold::Fold;
use super::format::{FlushNumber, Salt, Written};
use super::opening::unreferenced::{generation_of, outdated_superblock};
use super::opening::{Opening, Origin, damage};
use super::ops::tell;
use super::snapshot::{self, Writer};
use super::superblock::{self, Mark, Named, NamedSnapshot, Names};
use super::verdict::{Flush, Scanned, Stop, find_chain};
use crate::io::{DiskDone, DiskError, DiskOp};
use crate::types::FileName;
use crate::types::{
    ClusterId, Damage, EntryId, Incarnation, Index, NodeId, OpId, StorageFault, Term,
};
use prefix::{Prefix, runs_from};

/// The verified content of the storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Verified {
    pub(crate) node: NodeId,
    pub(crate) term: Term,
    /// The last entry in the snapshot; zero if there is no valid one.
    pub(crate) base: EntryId,
    /// The entries after it.
    pub(crate) entries: Vec<Bytes>,
    /// The damage, which is left out.
    pub(crate) left_out: Vec<Damage>,
    /// The end of the log as far as it is visible, including what is left out.
    pub(crate) seen: Index,
}

/// Why nothing can be verified, or no new state can be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unverified {
    /// There are no files.
    Empty,
    /// The storage was replaced before, and the next opening completes that.
    GivenUp,
    /// There is no space for the new snapshot. Its file was removed.
    Full,
    Storage(StorageFault),
}

impl From<StorageFault> for Unverified {
    fn from(fault: StorageFault) -> Unverified {
        Unverified::Storage(fault)
    }
}

/// The identity of the new storage.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct NextIncarnation {
    pub(crate) incarnation: Incarnation,
    pub(crate) cluster: ClusterId,
    pub(crate) salt: u64,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Salvage {
    directory: Directory,
    step: Step,
    scanned: Vec<Scanned>,
    /// All runs of complete flushes, including those after damage.
    runs: Vec<Scanned>,
    /// The flushes that count, to find the file of an entry.
    flushes: Vec<Flush>,
    /// The superblock is older than some segments.
    is_outdated: bool,
    left_out: Vec<Damage>,
    /// The last entry in a snapshot that is left out.
    lost: Index,
    /// Writes the new snapshot.
    writer: Option<Writer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    List,
    Superblock,
    Segment(usize),
    /// Reading a segment that the superblock does not name, with its number and size.
    Stray(u64, u64),
    Snapshot,
    Read,
    /// The new snapshot is being written.
    Writing,
    /// There is no space for the new snapshot: its file is removed.
    Full,
    /// This slot is being written with the new snapshot.
    Void(u64),
    Done,
}

impl Salvage {
    /// Begins to read. Operations are numbered from `next` on.
    pub(crate) fn new(next: u64) -> Salvage {
        Salvage {
            directory: Directory::new(next),
            step: Step::List,
            scanned: Vec::new(),
            runs: Vec::new(),
            flushes: Vec::new(),
            is_outdated: false,
            left_out: Vec::new(),
            lost: Index(0),
            writer: None,
        }
    }

    pub(crate) fn take_ops(&mut self) -> Vec<(OpId, DiskOp)> {
        self.directory.ops.take()
    }

    /// Returns the decoded chunks of the snapshot, in order.
    pub(crate) fn take_pieces(&mut self) -> Vec<Bytes> {
        self.directory.take_pieces()
    }

    /// Returns whether everything was read.
    pub(crate) fn has_read(&self) -> bool {
        self.step == Step::Read
    }

    /// Returns the last entry in the snapshot, if there is one and it is known.
    pub(crate) fn snapshot_end(&self) -> Option<EntryId> {
        self.directory.names.as_ref().and_then(|names| names.snapshot).map(|snapshot| snapshot.last)
    }

    /// Returns whether both slots name the new snapshot.
    pub(crate) fn is_done(&self) -> bool {
        self.step == Step::Done
    }

    /// Returns the opening that completes the recovery, with this segment size.
    pub(crate) fn into_opening(self, segment_bytes: u64) -> Option<Opening> {
        let names = self.directory.names?;
        let origin = Origin {
            node: names.node,
            cluster_name: names.cluster_name,
            incarnation: names.incarnation,
            salt: names.salt,
            segment_bytes,
        };
        Some(Opening::resumed(origin, self.directory.ops.next()))
    }

    /// Receives the result of an operation.
    pub(crate) fn done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Result<(), Unverified> {
        if self.directory.ops.done(op).is_none() {
            return Ok(());
        }
        if self.step == Step::Writing
            && matches!(result, Err(DiskError::Full | DiskError::TooManyOpen))
        {
            self.no_room();
            return Ok(());
        }
        let done = match result {
            Ok(done) => done,
            // The file could not be created or extended.
            Err(_) if self.step == Step::Full && !self.directory.ops.is_idle() => return Ok(()),
            Err(DiskError::Failed(why)) if self.leaves_out(&why) => return Ok(()),
            Err(error) => return Err(self.failed(&error).into()),
        };
        match (self.step, done) {
            (Step::List, DiskDone::Listed(files)) => {
                self.directory.files = files.into_iter().collect();
                self.listed()
            }
            (Step::Superblock, DiskDone::Read(bytes)) => self.read_superblock(&bytes),
            (Step::Segment(place), DiskDone::Read(bytes)) => {
                self.read_segment(place, &bytes);
                self.read_next_segment(place + 1);
                Ok(())
            }
            (Step::Stray(number, size), DiskDone::Read(bytes)) => {
                self.read_unnamed(number, size, &bytes);
                self.read_next_unnamed(Some(number));
                Ok(())
            }
            (Step::Snapshot, DiskDone::Read(bytes)) => {
                self.read_snapshot(bytes);
                Ok(())
            }
            (Step::Writing, _) if self.has_ended() && self.directory.ops.is_idle() => {
                self.name(0);
                Ok(())
            }
            (Step::Full, _) if self.directory.ops.is_idle() => Err(Unverified::Full),
            (Step::Void(0), _) if self.directory.ops.is_idle() => {
                self.name(1);
                Ok(())
            }
            (Step::Void(_), _) if self.directory.ops.is_idle() => {
                self.step = Step::Done;
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Leaves out a file that cannot be read, like a missing one. Returns whether it was a part of
    /// the log or the snapshot.
    fn leaves_out(&mut self, why: &str) -> bool {
        let what = format!("it cannot be read: {why}");
        match self.step {
            Step::Segment(place) => {
                self.lacks_segment(place, what);
                self.read_next_segment(place + 1);
            }
            Step::Stray(number, _) => {
                self.left_out.push(damage_at(FileName::Segment(number), 0, what));
                self.read_next_unnamed(Some(number));
            }
            Step::Snapshot => self.snapshot_is_wrong(0, &what),
            Step::List
            | Step::Superblock
            | Step::Read
            | Step::Writing
            | Step::Full
            | Step::Void(_)
            | Step::Done => return false,
        }
        true
    }

    fn lacks_segment(&mut self, place: usize, what: String) {
        let Some(named) =
            self.directory.names.as_ref().and_then(|names| names.segments.get(place)).copied()
        else {
            return;
        };
        self.left_out.push(damage_at(FileName::Segment(named.number), 0, what));
        self.scanned.push(Scanned { named, flushes: Vec::new(), stop: Stop::Blank { at: 0 } });
    }

    fn failed(&self, error: &DiskError) -> StorageFault {
        let what = match self.step {
            Step::List => "the reading of the directory",
            Step::Superblock => "the reading of the superblock",
            Step::Segment(_) | Step::Snapshot => "the reading of a file that is named",
            Step::Stray(..) => "the reading of a file that nobody names",
            Step::Writing => "the writing of a snapshot",
            Step::Full => "the removal of a snapshot for which there is no room",
            Step::Void(_) => "the writing of the superblock",
            Step::Read | Step::Done => "an operation that nobody has asked for",
        };
        StorageFault::Failed { what: what.into(), why: tell(error) }
    }

    // Reading.

    fn listed(&mut self) -> Result<(), Unverified> {
        if !self.directory.files.contains_key(&FileName::Superblock) {
            let is_empty = self.directory.files.is_empty();
            return Err(if is_empty { Unverified::Empty } else { nothing("there is none").into() });
        }
        self.step = Step::Superblock;
        self.directory.read(FileName::Superblock, 0, superblock::SIZE);
        Ok(())
    }

    fn read_superblock(&mut self, bytes: &[u8]) -> Result<(), Unverified> {
        let names = self
            .directory
            .take_slots(bytes)?
            .into_iter()
            .flatten()
            .max_by_key(|names| names.generation);
        let names = names
            .ok_or_else(|| nothing("neither slot can be read, and so nothing can be verified"))?;
        if names.mark == Mark::Void {
            return Err(Unverified::GivenUp);
        }
        self.directory.names = Some(names);
        self.read_next_segment(0);
        Ok(())
    }

    fn read_next_segment(&mut self, from: usize) {
        let Some(names) = &self.directory.names else { return };
        let Some(named) = names.segments.get(from).copied() else {
            return self.read_next_unnamed(None);
        };
        let file = FileName::Segment(named.number);
        match self.directory.files.get(&file).copied() {
            Some(size) => {
                if size != named.size {
                    let what = format!("{size} bytes, where {} were", named.size);
                    self.left_out.push(damage_at(file, size.min(named.size), what));
                }
                self.step = Step::Segment(from);
                self.directory.read(file, 0, named.size);
            }
            None => {
                self.lacks_segment(from, "it is not there, and the superblock names it".into());
                self.read_next_segment(from + 1);
            }
        }
    }

    fn read_segment(&mut self, place: usize, bytes: &[u8]) {
        let Some(names) = &self.directory.names else { return };
        let Some(named) = names.segments.get(place).copied() else { return };
        let (salt, incarnation) = (Salt(names.salt), names.incarnation);
        let Some(scanned) = self.directory.scan(named, bytes) else { return };
        self.scanned.push(scanned.clone());
        self.take_runs(scanned, bytes, salt, incarnation);
    }

    fn take_runs(&mut self, scanned: Scanned, bytes: &[u8], salt: Salt, incarnation: Incarnation) {
        let (named, stop) = (scanned.named, scanned.stop.clone());
        self.runs.push(scanned);
        if let Stop::Torn { later: Some(later), .. } = stop {
            self.runs.extend(runs_from(named, bytes, later, salt, incarnation));
        }
    }

    fn read_next_unnamed(&mut self, after: Option<u64>) {
        let Some(names) = &self.directory.names else { return };
        let is_named = |number: u64| names.segments.iter().any(|named| named.number == number);
        let stray = self.directory.files.iter().find_map(|(file, size)| match file {
            FileName::Segment(number) if Some(*number) > after && !is_named(*number) => {
                Some((*number, *size))
            }
            FileName::Segment(_) | FileName::Snapshot(_) | FileName::Superblock => None,
        });
        let Some((number, size)) = stray else { return self.begin_snapshot() };
        self.step = Step::Stray(number, size);
        self.directory.read(FileName::Segment(number), 0, size);
    }

    fn read_unnamed(&mut self, number: u64, size: u64, bytes: &[u8]) {
        let Some(names) = &self.directory.names else { return };
        let (own, salt, incarnation) = (names.generation, Salt(names.salt), names.incarnation);
        let generation = generation_of(number, bytes, salt, incarnation);
        let Some(generation) = generation.filter(|generation| *generation > own) else { return };
        if !self.is_outdated {
            self.is_outdated = true;
            self.left_out.push(outdated_superblock(own, number, generation));
        }
        let named = Named { number, size, after: FlushNumber::default() };
        let Some(scanned) = self.directory.scan(named, bytes) else { return };
        self.take_runs(scanned, bytes, salt, incarnation);
    }

    fn begin_snapshot(&mut self) {
        let Some(named) = self.directory.names.as_ref().and_then(|names| names.snapshot) else {
            self.step = Step::Read;
            return;
        };
        self.step = Step::Snapshot;
        if self.directory.files.contains_key(&FileName::Snapshot(named.number)) {
            self.read_more();
        } else {
            self.snapshot_is_wrong(0, "it is not there, and the superblock names it");
        }
    }

    fn read_more(&mut self) {
        if !self.directory.read_snapshot() {
            self.step = Step::Read;
        }
    }

    fn read_snapshot(&mut self, bytes: Bytes) {
        match self.directory.take_snapshot(bytes) {
            Ok(()) => self.read_more(),
            Err((at, what)) => self.snapshot_is_wrong(at, &what),
        }
    }

    /// Ignores a snapshot with impossible content.
    pub(crate) fn snapshot_is_wrong(&mut self, at: u64, what: &str) {
        if let Some(named) = self.directory.names.as_mut().and_then(|names| names.snapshot.take()) {
            self.left_out.push(damage_at(FileName::Snapshot(named.number), at, what));
            self.lost = named.last.index;
        }
        self.directory.forget_snapshot();
        self.step = Step::Read;
    }

    /// Returns everything that was verified; `None` before everything was read.
    pub(crate) fn verified(&mut self) -> Option<Verified> {
        let names = self.directory.names.as_ref().filter(|_| self.step == Step::Read)?;
        let base = names.snapshot.map_or_default(|snapshot| snapshot.last);
        let oldest = names.segments.first().copied();
        let mut fold = Fold::new(base, oldest);
        let runs = core::mem::take(&mut self.runs);
        self.flushes = match find_chain(core::mem::take(&mut self.scanned)) {
            Ok(chain) if !self.is_outdated => chain.flushes,
            judged => {
                let Prefix { flushes, begins_after, damages, lost } =
                    Prefix::select(runs, base, oldest);
                self.lost = self.lost.max(lost);
                let is_told = |damage: &Damage| {
                    damages.iter().any(|told| (told.file, told.at) == (damage.file, damage.at))
                };
                self.left_out.extend(judged.err().filter(|damage| !is_told(damage)));
                self.left_out.extend(damages);
                fold.begin_after(begins_after);
                flushes
            }
        };
        let wrong = self
            .flushes
            .iter()
            .enumerate()
            .find_map(|(at, flush)| Some((at, fold.take(flush).err()?)));
        if let Some((at, damage)) = wrong {
            self.lost = self.lost.max(highest_index(&self.flushes[at..]));
            self.left_out.push(damage);
        }
        let entries = fold.take_entries_after_base().unwrap_or_default();
        // Entries that were removed in normal operation do not count as lost.
        let seen = fold.log_end.max(self.lost);
        Some(Verified {
            node: names.node.clone(),
            term: fold.term.max(base.term),
            base,
            entries,
            left_out: core::mem::take(&mut self.left_out),
            seen: seen.max(base.index),
        })
    }

    /// Returns the damage for an entry with impossible content.
    pub(crate) fn entry_is_wrong(&self, at: Index, what: &str) -> Damage {
        let holds =
            |record: &Written| matches!(record, Written::Entry { index, .. } if *index == at);
        let flush = self.flushes.iter().rfind(|flush| flush.records.iter().any(holds));
        let number = flush.map_or_default(|flush| flush.header.number);
        let place = flush.map_or(0, |flush| flush.header.at);
        damage_at(FileName::Segment(number.segment()), place, format!("entry {at}: it {what}"))
    }

    // Writing the new state.

    /// Begins a new snapshot of the state after this entry.
    pub(crate) fn begin(&mut self, last: EntryId, next: NextIncarnation) {
        let number = self.directory.next_number();
        let Some(names) = &mut self.directory.names else { return };
        *names = Names {
            generation: self.directory.renamed,
            node: names.node.clone(),
            cluster_name: names.cluster_name.clone(),
            incarnation: next.incarnation,
            salt: next.salt,
            cluster: Some(next.cluster),
            segments: Vec::new(),
            snapshot: Some(NamedSnapshot { number, last, size: 0 }),
            mark: Mark::Void,
            // What was verified in these files is in the new snapshot.
            format: names.format,
        };
        let head = snapshot::Head {
            node: names.node.clone(),
            incarnation: next.incarnation,
            cluster: names.cluster,
            last,
        };
        let mut writer = Writer::new(Salt(names.salt), number);
        self.step = Step::Writing;
        self.directory.ops.ask(DiskOp::Create { file: FileName::Snapshot(number), size: 0 }, ());
        self.directory.ops.ask(writer.begin(&head), ());
        self.writer = Some(writer);
    }

    /// Returns how many bytes of it can be accepted now.
    pub(crate) fn room(&self) -> usize {
        let has_room =
            self.step == Step::Writing && !self.has_ended() && self.directory.ops.is_idle();
        if has_room { snapshot::MAX_CHUNK } else { 0 }
    }

    pub(crate) fn push(&mut self, piece: Bytes) {
        self.write_chunk(piece, false);
    }

    /// Completes the snapshot.
    pub(crate) fn end(&mut self) {
        self.write_chunk(Bytes::new(), true);
    }

    fn has_ended(&self) -> bool {
        self.writer.as_ref().is_some_and(Writer::has_ended)
    }

    fn write_chunk(&mut self, body: Bytes, is_last: bool) {
        let Some(writer) = &mut self.writer else { return };
        self.directory.ops.ask(writer.write(body, is_last), ());
        if is_last {
            self.directory.ops.ask(DiskOp::Sync { file: writer.file() }, ());
        }
        let named = self.directory.names.as_mut().and_then(|names| names.snapshot.as_mut());
        if let Some(named) = named {
            named.size = writer.len();
        }
    }

    /// Removes the incomplete snapshot, which frees its space. The superblock does not name it yet.
    fn no_room(&mut self) {
        self.step = Step::Full;
        if let Some(named) = self.directory.names.as_ref().and_then(|names| names.snapshot) {
            self.directory.ops.ask(DiskOp::Remove { file: FileName::Snapshot(named.number) }, ());
        }
    }

    fn name(&mut self, place: u64) {
        self.step = Step::Void(place);
        self.directory.name(place);
    }
}

/// Returns the highest index in some flushes.
fn highest_index(flushes: &[Flush]) -> Index {
    let records = flushes.iter().flat_map(|flush| &flush.records);
    let entries = records.filter_map(|record| match record {
        Written::Entry { index, .. } => Some(*index),
        _ => None,
    });
    entries.max().unwrap_or(Index(0))
}

fn damage_at(file: FileName, at: u64, what: impl Into<String>) -> Damage {
    Damage { file, at, what: what.into() }
}

/// Returns the fault for storage of which nothing can be verified.
fn nothing(what: &str) -> StorageFault {
    damage(FileName::Superblock, 0, what.to_string())
}
