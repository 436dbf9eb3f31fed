//! Replaces damaged storage by new storage. The leader has given permission for that before.
//!
//! ```text
//! list files -> superblock -> void mark and new incarnation in both slots -> quarantine files
//!      -> new storage in both slots
//! ```
//!
//! 1. No file is moved before both slots are durably marked as void. So after a crash there is
//!    either the damaged storage as it was, or one that is marked for the reset, but never a part
//!    of it that looks intact.
//! 2. While the superblock is void, no new file is created. So all files that are found then still
//!    have to be moved. The next start continues with that, under the same number.
//! 3. No file is deleted, and the former incarnation is never used again: the first durable slot
//!    names the next one.
//! 4. A void superblock may name a snapshot that `salvage.rs` has written. Only that file stays,
//!    and the next incarnation starts from it instead of empty.

use alloc::vec::Vec;

use super::{Opening, Origin, Step, damage};
use crate::io::DiskOp;
use crate::store::directory::Directory;
use crate::store::superblock::{Mark, Names};
use crate::types::{FileName, StorageFault};

/// A completed reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CompletedReset {
    /// The number of files that this start has quarantined.
    pub(crate) set_aside: usize,
    /// The number in their new names.
    pub(crate) under: u64,
    /// Whether the new storage starts from a recovered state.
    pub(crate) goes_on: bool,
}

impl Opening {
    /// Resets the storage, and creates a new one with the identity `origin`. Operations are
    /// numbered from `next` on.
    pub(crate) fn reset(origin: Origin, next: u64) -> Opening {
        Opening { resets: true, ..Opening::resumed(origin, next) }
    }

    /// Opens the existing storage. Operations are numbered from `next` on.
    pub(crate) fn resumed(origin: Origin, next: u64) -> Opening {
        Opening { directory: Directory::new(next), ..Opening::new(origin) }
    }

    /// Returns a completed reset that was not reported yet.
    pub(crate) fn take_completed_reset(&mut self) -> Option<CompletedReset> {
        self.begun.take()
    }

    /// Marks both slots of the superblock as void.
    pub(super) fn make_void(&mut self) {
        self.directory.names = Some(Names {
            generation: self.directory.renamed,
            mark: Mark::Void,
            ..Names::first(&self.origin)
        });
        self.directory.name(0);
        self.step = Step::Void(0);
    }

    /// Continues the reset of a former start. Its superblock may be only in a cache, so both slots
    /// are written again before any file is moved.
    pub(super) fn resume_reset(&mut self, names: Names) -> Result<(), StorageFault> {
        if let Some(named) = names.snapshot {
            let file = FileName::Snapshot(named.number);
            if self.directory.files.get(&file) != Some(&named.size) {
                return Err(damage(
                    file,
                    0,
                    "it is not there as it was written, and all that counts is in it",
                ));
            }
        }
        self.directory.names = Some(names);
        if self.descriptions.is_some() {
            self.step = Step::Aside;
            for file in self.others() {
                self.tell(file, || alloc::vec!["it is to be quarantined".into()]);
            }
            let goes_on =
                self.directory.names.as_ref().is_some_and(|names| names.snapshot.is_some());
            return if goes_on { self.check_segments() } else { Ok(()) };
        }
        if let Some(names) = &mut self.directory.names {
            names.generation = self.directory.renamed;
        }
        self.directory.name(0);
        self.step = Step::Void(0);
        Ok(())
    }

    /// Quarantines all files except for the superblock and the snapshot that it names.
    pub(super) fn set_files_aside(&mut self) -> Result<(), StorageFault> {
        let files = self.others();
        let under = self.under();
        self.step = Step::Aside;
        for file in &files {
            self.directory.ops.ask(DiskOp::SetAside { file: *file, under }, ());
        }
        if files.is_empty() { self.begin_after() } else { Ok(()) }
    }

    /// Creates the new storage, now that no former file is left: empty, or from the recovered
    /// snapshot.
    pub(super) fn begin_after(&mut self) -> Result<(), StorageFault> {
        let others = self.others();
        let under = self.under();
        self.directory.files.retain(|file, _| !others.contains(file));
        let Some(names) = &mut self.directory.names else { return Ok(()) };
        names.generation += 1;
        let goes_on = names.snapshot.is_some();
        names.mark = if goes_on { Mark::None } else { Mark::Anew };
        self.directory.renamed = names.generation;
        self.begun = Some(CompletedReset { set_aside: others.len(), under, goes_on });
        if goes_on {
            return self.check_segments();
        }
        self.directory.name(0);
        self.step = Step::Found(0);
        Ok(())
    }

    /// Returns the number in the names of quarantined files: the first 16 digits of the next
    /// incarnation. Corrupted files are quarantined under generations, which never reach such
    /// numbers.
    fn under(&self) -> u64 {
        let next = self.incarnation().unwrap_or(self.origin.incarnation);
        u64::try_from(next.0 >> 64).unwrap_or(u64::MAX)
    }

    fn others(&self) -> Vec<FileName> {
        let named = self.directory.names.as_ref().and_then(|names| names.snapshot);
        let stays = named.map(|named| FileName::Snapshot(named.number));
        let is_other = |file: &FileName| *file != FileName::Superblock && Some(*file) != stays;
        self.directory.files.keys().copied().filter(is_other).collect()
    }
}

#[cfg(test)]
mod tests;
