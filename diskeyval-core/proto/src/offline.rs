//! Describes and recovers a directory whose node does not run. Programs know this module as
//! `storage`. A running node uses `store/`.

mod recover;

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;

use crate::io::{DiskDone, DiskError, DiskOp};
use crate::kv::{NotASnapshot, Skimmer};
use crate::store::{Opening, ReadFiles, Remark};
use crate::types::{Damage, FileName, StorageFault};
pub use recover::{NoRecovery, Recoverer};

/// The content of a directory.
#[derive(Clone, Debug)]
pub struct Description {
    /// Descriptions of what each file contains, in order.
    pub lines: Vec<(FileName, String)>,
    /// Why a node could not start from it; `None` if it could.
    pub fault: Option<StorageFault>,
}

/// A [`Description`] whose lines are not made yet.
#[derive(Debug)]
pub struct Examination {
    /// What each file contains, in order.
    pub remarks: Vec<(FileName, Remark)>,
    /// Why a node could not start from the files. [`StorageFault::Failed`] means that they could
    /// not be read.
    pub fault: Option<StorageFault>,
}

/// Examines all files of a directory, exactly as a starting node would. Writes nothing.
pub fn describe(files: &[(FileName, Bytes)]) -> Description {
    let Examination { remarks, fault } = examine(&files);
    // Bytes in memory are the same at each reading, so no line fails.
    let lines = remarks
        .iter()
        .flat_map(|(file, remark)| remark.lines(&files).flatten().map(|line| (*file, line)));
    Description { lines: lines.collect(), fault }
}

/// Works like [`describe`], but holds only one segment at a time, and none of the keys.
pub fn examine(files: &dyn ReadFiles) -> Examination {
    let mut opening = Opening::examining();
    let fault = check(&mut opening, files).err();
    Examination { remarks: opening.take_descriptions(), fault }
}

fn check(opening: &mut Opening, files: &dyn ReadFiles) -> Result<(), StorageFault> {
    let wrong = |opening: &Opening, why: NotASnapshot| opening.snapshot_is_wrong(&why.to_string());
    let (mut skimmer, mut recalled) = (None, None);
    while let ops @ [_, ..] = &opening.take_ops()[..] {
        for (op, what) in ops {
            opening.done(*op, perform(files, what))?;
            if opening.has_read_snapshot() {
                recalled = opening.recall(files)?;
            }
            for piece in opening.take_pieces() {
                let skimmer = skimmer.get_or_insert_with(|| Skimmer::new(None));
                skimmer.push(&piece).map_err(|why| wrong(opening, why))?;
            }
        }
    }
    let snapshot = skimmer.map(Skimmer::finish).transpose().map_err(|why| wrong(opening, why))?;
    if let Some(read) = &snapshot {
        opening.describe_snapshot(alloc::format!("{} keys, up to {}", read.keys, read.last));
    }
    let Some(mut recalled) = recalled else { return Ok(()) };
    let after = snapshot.map(|snapshot| (snapshot.last, snapshot.cluster));
    let mut log = recalled.take_log(after).map_err(|what| opening.log_is_wrong(what))?;
    log.try_for_each(|entry| entry.map(drop))
        .map_err(|what| opening.log_is_wrong(&alloc::format!("an entry that {what}")))
}

impl Description {
    /// Returns the damaged file, if there is one.
    pub fn damage(&self) -> Option<&Damage> {
        match &self.fault {
            Some(StorageFault::Damaged(damage)) => Some(damage),
            Some(_) | None => None,
        }
    }
}

fn perform(files: &dyn ReadFiles, op: &DiskOp) -> Result<DiskDone, DiskError> {
    match op {
        DiskOp::List => Ok(DiskDone::Listed(files.list())),
        DiskOp::Read { file, at, len } => files.read(*file, *at, *len).map(DiskDone::Read),
        // An examination requests nothing else.
        _ => Err(DiskError::Failed("nothing is written here".into())),
    }
}

impl ReadFiles for &[(FileName, Bytes)] {
    fn list(&self) -> Vec<(FileName, u64)> {
        self.iter().map(|(file, bytes)| (*file, bytes.len() as u64)).collect()
    }

    fn read(&self, file: FileName, at: u64, len: usize) -> Result<Bytes, DiskError> {
        let (_, bytes) = self.iter().find(|(name, _)| *name == file).ok_or(DiskError::Missing)?;
        let from = usize::try_from(at).unwrap_or(usize::MAX).min(bytes.len());
        Ok(bytes.slice(from..from.saturating_add(len).min(bytes.len())))
    }
}
