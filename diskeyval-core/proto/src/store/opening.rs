//! Opens the storage of a node, or creates it. Everything is read and checked before the node sends
//! or writes anything.
//!
//! ```text
//! list files -> superblock -> files that it does not name -> segments -> check the log
//!      -> snapshot -> new segment -> open
//! ```
//!
//! An old segment is never written to again. The data that was read may be only in a cache, so a
//! new segment begins with a flush that repeats the last complete one, and nothing is promised
//! before that is durable.
//!
//! `unreferenced.rs` checks files that the superblock does not name. `reset.rs` replaces damaged
//! storage by new storage. `examine.rs` examines a directory without writing.
//!
//! A sync of the old segment would prove nothing if an earlier one has failed, and a torn write in
//! place would destroy that flush. Segments and snapshots share one counter, so a snapshot can be
//! written again while its corrupted copy is still named.

mod examine;
mod reset;
pub(super) mod unreferenced;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;

use super::directory::Directory;
use super::fold::Fold;
use super::format::{Salt, Written};
use super::ops::tell;
use super::repeat::{first_to_repeat, worth_of};
use super::superblock::{self, Mark, Names};
use super::verdict::{Chain, Scanned, find_chain};
use super::wal::{Found, Wal};
use super::{commit_mark, describe};
use crate::io::{DiskDone, DiskError, DiskOp};
use crate::mutants::{Mutant, is, mutate};
use crate::types::FileName;
use crate::types::{
    ClusterId, Damage, EntryId, Incarnation, Index, Instant, NodeId, OpId, StorageFault, Term,
};
pub use examine::{ReadFiles, Remark};
use reset::CompletedReset;

/// The identity of a node, and new random values.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Origin {
    pub(crate) node: NodeId,
    pub(crate) cluster_name: String,
    /// A new random incarnation, which is used if the storage is created now.
    pub(crate) incarnation: Incarnation,
    pub(crate) salt: u64,
    pub(crate) segment_bytes: u64,
}

/// Storage that is being opened.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Opening {
    origin: Origin,
    directory: Directory,
    step: Step,
    scanned: Vec<Scanned>,
    strays: Vec<FileName>,
    snapshot_is_read: bool,
    /// The entry in the commit mark; zero without one.
    committed: EntryId,
    chain: Option<Chain>,
    wal: Option<Wal>,
    recalled: Option<Recalled>,
    now: Instant,
    reads: u64,
    /// Whether to reset, whatever is found.
    resets: bool,
    /// The node may never get a log.
    may_stay_empty: bool,
    /// A completed reset that was not reported yet.
    begun: Option<CompletedReset>,
    /// Descriptions of what was found. If this is set, nothing is written.
    descriptions: Option<Vec<(FileName, Remark)>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    List,
    Superblock,
    /// First start: creates the first files, and writes this slot of the superblock.
    Found(u64),
    /// Reset: writes a void mark to this slot.
    Void(u64),
    /// Quarantines the files.
    Aside,
    Stray(usize),
    Segment(usize),
    Snapshot,
    /// Both slots are written again as they were read; now this one.
    Naming(u64),
    /// Removes files that are not named.
    Tidy,
    /// The first flush of a new segment is being written.
    Writing,
    Open,
}

/// The recovered state of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Recalled {
    pub(crate) incarnation: Incarnation,
    pub(crate) term: Term,
    pub(crate) vote: Option<NodeId>,
    /// The log begins after this entry, the last one in the snapshot; zero if there is none.
    pub(crate) base: EntryId,
    /// The entries after it.
    pub(crate) entries: Vec<Bytes>,
    /// An entry that was known to be committed, or zero. The log may end before it.
    pub(crate) committed: EntryId,
    /// Whether the storage was created now.
    pub(crate) is_new: bool,
    /// Whether the storage replaces damaged storage.
    pub(crate) is_reset: bool,
}

impl Opening {
    pub(crate) fn new(origin: Origin) -> Opening {
        Opening {
            origin,
            directory: Directory::new(0),
            step: Step::List,
            scanned: Vec::new(),
            strays: Vec::new(),
            snapshot_is_read: false,
            committed: EntryId::default(),
            chain: None,
            wal: None,
            recalled: None,
            now: Instant::ZERO,
            reads: 0,
            resets: false,
            may_stay_empty: false,
            begun: None,
            descriptions: None,
        }
    }

    /// Makes the storage take little space while it has no log, if the node may never become a
    /// member.
    pub(crate) fn may_stay_empty(self, may_stay_empty: bool) -> Opening {
        Opening { may_stay_empty, ..self }
    }

    /// Returns the incarnation of the storage, if it is known.
    pub(crate) fn incarnation(&self) -> Option<Incarnation> {
        self.directory.names.as_ref().map(|names| names.incarnation)
    }

    /// Returns the cluster of the storage, if it is known.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.directory.names.as_ref().and_then(|names| names.cluster)
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        self.now = now;
        if let Some(wal) = &mut self.wal {
            wal.wake(now);
        }
    }

    pub(crate) fn take_ops(&mut self) -> Vec<(OpId, DiskOp)> {
        match &mut self.wal {
            // The log is not idle yet.
            Some(wal) => wal.take_ops(core::time::Duration::MAX),
            None => self.directory.ops.take(),
        }
    }

    /// Returns the decoded chunks of the snapshot, in order.
    pub(crate) fn take_pieces(&mut self) -> Vec<Bytes> {
        self.directory.take_pieces()
    }

    /// Returns the recovered state once the first flush of this process is durable. The storage can
    /// then be written to.
    pub(super) fn take_open(&mut self) -> Option<(Wal, Recalled)> {
        if self.step != Step::Open {
            return None;
        }
        self.wal.take().zip(self.recalled.take())
    }

    pub(crate) fn is_open(&self) -> bool {
        self.step == Step::Open
    }

    /// Returns whether only the first segment is missing, for which there is no space.
    pub(crate) fn waits_for_room(&self) -> bool {
        self.wal.as_ref().is_some_and(Wal::waits_for_room)
    }

    /// The same, also during a new attempt.
    pub(crate) fn lacks_room(&self) -> bool {
        self.wal.as_ref().is_some_and(Wal::lacks_room)
    }

    /// Receives the result of an operation.
    pub(crate) fn done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Result<(), StorageFault> {
        if let Some(wal) = &mut self.wal {
            wal.done(op, result);
            if let Some(fault) = wal.fault() {
                return Err(fault.clone());
            }
            if wal.durable() > 0 {
                self.step = Step::Open;
            }
            return Ok(());
        }
        if self.directory.ops.done(op).is_none() {
            return Ok(());
        }
        let done = result.map_err(|error| self.failed(&error))?;
        match (self.step, done) {
            (Step::List, DiskDone::Listed(files)) => {
                self.directory.files = files.into_iter().collect();
                self.listed()
            }
            (Step::Superblock, DiskDone::Read(bytes)) => self.read_superblock(&bytes),
            (Step::Found(0), _) if self.directory.ops.is_idle() => {
                self.step = Step::Found(1);
                self.directory.name(1);
                Ok(())
            }
            (Step::Naming(0), _) if self.directory.ops.is_idle() => {
                self.step = Step::Naming(1);
                self.directory.name(1);
                Ok(())
            }
            (Step::Void(0), _) if self.directory.ops.is_idle() => {
                self.step = Step::Void(1);
                self.directory.name(1);
                Ok(())
            }
            (Step::Void(_), _) if self.directory.ops.is_idle() => self.set_files_aside(),
            (Step::Aside, _) if self.directory.ops.is_idle() => self.begin_after(),
            (Step::Found(_), _) if self.directory.ops.is_idle() => {
                self.chain = Some(Chain { flushes: Vec::new(), cut: None });
                self.write()
            }
            (Step::Stray(place), DiskDone::Read(bytes)) => self.read_unnamed(place, &bytes),
            (Step::Segment(place), DiskDone::Read(bytes)) => self.read_segment(place, &bytes),
            (Step::Snapshot, DiskDone::Read(bytes)) => self.read_snapshot(bytes),
            (Step::Naming(_), _) if self.directory.ops.is_idle() && self.strays.is_empty() => {
                self.write()
            }
            (Step::Naming(_), _) if self.directory.ops.is_idle() => {
                self.step = Step::Tidy;
                for file in self.strays.clone() {
                    self.directory.ops.ask(DiskOp::Remove { file }, ());
                }
                Ok(())
            }
            (Step::Tidy, _) if self.directory.ops.is_idle() => self.write(),
            _ => Ok(()),
        }
    }

    fn failed(&self, error: &DiskError) -> StorageFault {
        let what = match self.step {
            Step::List => "the reading of the directory".to_string(),
            Step::Superblock => format!("the reading of {}", FileName::Superblock),
            Step::Found(_) => "the making of the first files".to_string(),
            Step::Stray(place) => format!("the reading of {}", self.strays[place]),
            Step::Segment(_) | Step::Snapshot => "the reading of a file that is named".to_string(),
            Step::Naming(_) | Step::Void(_) => format!("the writing of {}", FileName::Superblock),
            Step::Aside => "the moving of a file of the former incarnation".to_string(),
            Step::Tidy => "the removal of a file that nobody names".to_string(),
            Step::Writing | Step::Open => "the writing of a new segment".to_string(),
        };
        StorageFault::Failed { what, why: tell(error) }
    }

    fn listed(&mut self) -> Result<(), StorageFault> {
        if !self.directory.files.contains_key(&FileName::Superblock) {
            if self.resets {
                self.directory
                    .ops
                    .ask(DiskOp::Create { file: FileName::Superblock, size: superblock::SIZE }, ());
                self.make_void();
                return Ok(());
            }
            return self.nothing("there is none, and there are other files");
        }
        self.step = Step::Superblock;
        self.directory.read(FileName::Superblock, 0, commit_mark::END);
        Ok(())
    }

    /// Handles that no slot is valid: this is the first start, if there are no other files.
    fn nothing(&mut self, what: &str) -> Result<(), StorageFault> {
        let has_other_files = self.directory.files.keys().any(|file| *file != FileName::Superblock);
        mutate!(has_other_files, DamageStartsAnew => false);
        if has_other_files {
            return Err(damage(FileName::Superblock, 0, what));
        }
        if self.descriptions.is_some() {
            self.tell(FileName::Superblock, || {
                alloc::vec!["a first start that was not finished".into()]
            });
            return Ok(());
        }
        let names = Names::first(&self.origin);
        for file in self.directory.files.keys() {
            self.directory.ops.ask(DiskOp::Remove { file: *file }, ());
        }
        self.directory
            .ops
            .ask(DiskOp::Create { file: FileName::Superblock, size: superblock::SIZE }, ());
        self.directory.names = Some(names);
        self.directory.name(0);
        self.step = Step::Found(0);
        Ok(())
    }

    fn read_superblock(&mut self, bytes: &[u8]) -> Result<(), StorageFault> {
        self.reads += 1;
        let size = self
            .directory
            .files
            .get(&FileName::Superblock)
            .map_or(0, |size| superblock::SIZE.min(*size));
        if (bytes.len() as u64) < size {
            return Err(short_read(FileName::Superblock, bytes.len(), size));
        }
        let slots = self.directory.take_slots(bytes)?;
        self.tell(FileName::Superblock, || describe::slots(&slots));
        if self.resets {
            self.make_void();
            return Ok(());
        }
        let Some(names) = slots.into_iter().flatten().max_by_key(|names| names.generation) else {
            return self.nothing("neither slot can be read, and there are other files");
        };
        if self.descriptions.is_some() {
            self.origin.node = names.node.clone();
            self.origin.cluster_name.clone_from(&names.cluster_name);
        }
        if names.node != self.origin.node {
            return Err(StorageFault::OtherNode {
                ours: self.origin.node.clone(),
                theirs: names.node,
            });
        }
        if names.cluster_name != self.origin.cluster_name {
            let ours = self.origin.cluster_name.clone();
            return Err(StorageFault::OtherCluster { ours, theirs: names.cluster_name });
        }
        if names.mark == Mark::Void {
            return self.resume_reset(names);
        }
        self.check_files(&names)?;
        self.committed = commit_mark::decode(bytes, Salt(names.salt)).unwrap_or_default();
        self.directory.names = Some(names);
        self.read_next_unnamed(0)
    }

    /// Checks that all named files exist and have the right size.
    fn check_files(&mut self, names: &Names) -> Result<(), StorageFault> {
        let mut named: Vec<(FileName, u64)> = names
            .segments
            .iter()
            .map(|segment| (FileName::Segment(segment.number), segment.size))
            .collect();
        named.extend(
            names
                .snapshot
                .iter()
                .map(|snapshot| (FileName::Snapshot(snapshot.number), snapshot.size)),
        );
        for (file, size) in &named {
            match self.directory.files.get(file) {
                Some(found) if found == size => {}
                Some(found) => {
                    let at = (*found).min(*size);
                    return Err(damage(*file, at, format!("{found} bytes, where {size} were")));
                }
                None => {
                    return Err(damage(*file, 0, "it is not there, and the superblock names it"));
                }
            }
        }
        let is_named = |file: &FileName| named.iter().any(|(named, _)| named == file);
        self.strays = self
            .directory
            .files
            .keys()
            .copied()
            .filter(|file| *file != FileName::Superblock && !is_named(file))
            .collect();
        Ok(())
    }

    fn read_next_segment(&mut self, place: usize) -> Result<(), StorageFault> {
        let Some(names) = &self.directory.names else { return Ok(()) };
        match names.segments.get(place) {
            Some(named) => {
                self.step = Step::Segment(place);
                self.directory.read(FileName::Segment(named.number), 0, named.size);
                Ok(())
            }
            None => self.check_segments(),
        }
    }

    fn read_segment(&mut self, place: usize, bytes: &[u8]) -> Result<(), StorageFault> {
        self.reads += 1;
        let Some(names) = &self.directory.names else { return Ok(()) };
        let named = names.segments[place];
        if (bytes.len() as u64) < named.size {
            return Err(short_read(FileName::Segment(named.number), bytes.len(), named.size));
        }
        let scanned = match self.descriptions {
            Some(_) => self.examine_segment(named, bytes),
            None => self.directory.scan(named, bytes),
        };
        let Some(scanned) = scanned else { return Ok(()) };
        self.scanned.push(scanned);
        self.read_next_segment(place + 1)
    }

    /// Checks the segments, and begins with the snapshot.
    fn check_segments(&mut self) -> Result<(), StorageFault> {
        let chain =
            find_chain(core::mem::take(&mut self.scanned)).map_err(StorageFault::Damaged)?;
        if let Some((segment, at, what)) = &chain.cut {
            let line = format!("from byte {at} on: {what}; it was never promised, and is left out");
            self.tell(FileName::Segment(*segment), || alloc::vec![line]);
        }
        self.chain = Some(chain);
        self.read_more_of_snapshot()
    }

    fn read_more_of_snapshot(&mut self) -> Result<(), StorageFault> {
        self.step = Step::Snapshot;
        if self.directory.read_snapshot() {
            return Ok(());
        }
        self.snapshot_is_read = true;
        self.tidy()
    }

    fn read_snapshot(&mut self, bytes: Bytes) -> Result<(), StorageFault> {
        self.reads += 1;
        let taken = self.directory.take_snapshot(bytes);
        taken.map_err(|(at, what)| damage(self.directory.snapshot_file(), at, what))?;
        self.read_more_of_snapshot()
    }

    /// Returns whether every chunk of the snapshot was returned, or is about to be.
    pub(crate) fn has_read_snapshot(&self) -> bool {
        self.snapshot_is_read
    }

    /// Returns the fault for a snapshot with impossible content.
    pub(crate) fn snapshot_is_wrong(&self, what: &str) -> StorageFault {
        damage(self.directory.snapshot_file(), 0, what)
    }

    /// Returns the fault for a log with impossible content.
    pub(crate) fn log_is_wrong(&self, what: &str) -> StorageFault {
        let named = self.directory.names.as_ref().and_then(|names| names.segments.first());
        let segment = self.wal.as_ref().map(Wal::first_segment).or(named.map(|named| named.number));
        damage(FileName::Segment(segment.unwrap_or(0)), 0, what)
    }

    /// Returns the next time at which to try a full disk again.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.wal.as_ref()?.deadline(core::time::Duration::MAX)
    }

    fn tidy(&mut self) -> Result<(), StorageFault> {
        if self.descriptions.is_some() {
            self.step = Step::Tidy;
            for file in self.strays.clone() {
                self.tell(file, || alloc::vec!["nobody names it: it promised nothing".into()]);
            }
            return Ok(());
        }
        // The data that was read may be only in a cache, and the disk may still have another
        // superblock, or none. So the superblock is made durable before any file is created or
        // removed.
        if let Some(names) = &mut self.directory.names {
            names.generation = self.directory.renamed;
        }
        self.directory.name(0);
        self.step = Step::Naming(0);
        Ok(())
    }

    /// Starts a new segment that continues the log.
    fn write(&mut self) -> Result<(), StorageFault> {
        let (Some(names), Some(chain)) = (self.directory.names.take(), self.chain.take()) else {
            return Ok(());
        };
        let base = names.snapshot.map_or_default(|snapshot| snapshot.last);
        let mut fold = Fold::new(base, names.segments.first().copied());
        let mut repeat = Vec::new();
        let mut after = names.segments.last().map_or_default(|last| last.after);
        let mut floor = names.segments.iter().map(|named| named.after).max().unwrap_or_default();
        let mut log_end = Index(0);
        let (before, repeated) =
            chain.flushes.split_at(first_to_repeat(&chain.flushes, names.segments.len()));
        for flush in before {
            fold.take(flush).map_err(StorageFault::Damaged)?;
        }
        if let (Some(first), Some(last)) = (repeated.first(), repeated.last()) {
            // The flush before the last one was durable when the last one began.
            floor = floor.max(last.header.previous);
            after = first.header.previous;
            log_end = fold.end_before(first);
            for flush in repeated {
                fold.take(flush).map_err(StorageFault::Damaged)?;
            }
            let records = repeated.iter().flat_map(|flush| &flush.records);
            repeat.extend(records.filter(|record| !matches!(record, Written::Head(_))).cloned());
            if is(Mutant::LastFlushNotRepeated) {
                repeat.clear();
                after = last.header.number;
                log_end = fold.log_end;
            }
        }
        if fold.term < base.term {
            // A leader's snapshot replaced another log, and nothing was written after it yet.
            (fold.term, fold.vote) = (base.term, None);
        }
        let entries = fold.take_entries_after_base();
        if fold.log_end < base.index || entries.is_none() {
            // The snapshot is installed, but the log does not refer to it yet.
            repeat.push(Written::Base { last: base });
        }
        // Everything before the first repeated flush is still needed.
        let segments =
            names.segments.iter().map(|named| worth_of(*named, &chain.flushes, after)).collect();
        let next_number = self.directory.next_number();
        self.recalled = Some(Recalled {
            incarnation: names.incarnation,
            term: fold.term,
            vote: fold.vote.clone(),
            base,
            entries: entries.unwrap_or_default(),
            committed: self.committed,
            is_new: names.segments.is_empty(),
            is_reset: names.mark == Mark::Anew,
        });
        let is_dormant =
            self.may_stay_empty && fold.log_end == Index(0) && names.snapshot.is_none();
        let ballot = (fold.term, fold.vote);
        let found = Found {
            names,
            segments,
            after,
            log_end,
            repeat,
            ballot,
            next_number,
            floor,
            reads: self.reads,
            is_dormant,
        };
        self.step = Step::Writing;
        self.wal = Some(Wal::new(found, self.origin.segment_bytes, &self.directory.ops, self.now));
        Ok(())
    }
}

/// Returns the fault for a short read. The disk has failed, whatever the file contains.
fn short_read(file: FileName, len: usize, size: u64) -> StorageFault {
    let (what, why) = (format!("the reading of {file}"), format!("{len} of {size} bytes came"));
    StorageFault::Failed { what, why }
}

pub(super) fn damage(file: FileName, at: u64, what: impl Into<String>) -> StorageFault {
    StorageFault::Damaged(Damage { file, at, what: what.into() })
}
