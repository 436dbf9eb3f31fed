//! Describes and recovers a directory whose node does not run. Programs know this module as `storage`. A running node uses `store/`.

mod recover;

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;

use crate::io::{DiskDone, DiskError, DiskOp};
use crate::kv::Decoder;
use crate::store::Opening;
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

/// Examines all files of a directory, exactly as a starting node would. Writes nothing.
pub fn describe(files: &[(FileName, Bytes)]) -> Description {
    let mut opening = Opening::examining();
    let mut decoder = Decoder::default();
    let mut fault = None;
    let mut snapshot = false;
    loop {
        let ops = opening.take_ops();
        if ops.is_empty() || fault.is_some() {
            break;
        }
        for (op, what) in ops {
            fault = fault.or_else(|| opening.done(op, read(files, &what)).err());
            for piece in opening.take_pieces() {
                snapshot = true;
                if let Err(why) = decoder.push(&piece) {
                    fault.get_or_insert_with(|| opening.snapshot_is_wrong(&why.to_string()));
                }
            }
        }
    }
    if fault.is_none() {
        fault = check_state(&mut opening, snapshot.then_some(decoder)).err();
    }
    Description { lines: opening.take_descriptions(), fault }
}

/// Checks the snapshot and the log once everything was read.
fn check_state(opening: &mut Opening, decoder: Option<Decoder>) -> Result<(), StorageFault> {
    let snapshot = decoder.map(Decoder::finish).transpose();
    let snapshot = snapshot.map_err(|why| opening.snapshot_is_wrong(&why.to_string()))?;
    if let Some(read) = &snapshot {
        opening.describe_snapshot(alloc::format!("{} keys, up to {}", read.machine.keys(), read.last));
    }
    let Some(mut kept) = opening.take_recalled() else { return Ok(()) };
    let after = snapshot.map(|snapshot| (snapshot.last, snapshot.genesis.cluster));
    let mut log = kept.take_log(after).map_err(|what| opening.log_is_wrong(what))?;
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

fn read(files: &[(FileName, Bytes)], op: &DiskOp) -> Result<DiskDone, DiskError> {
    match op {
        DiskOp::List => {
            Ok(DiskDone::Listed(files.iter().map(|(file, bytes)| (*file, bytes.len() as u64)).collect()))
        }
        DiskOp::Read { file, at, len } => {
            let (_, bytes) = files.iter().find(|(name, _)| name == file).ok_or(DiskError::Missing)?;
            let from = usize::try_from(*at).unwrap_or(usize::MAX).min(bytes.len());
            Ok(DiskDone::Read(bytes.slice(from..from.saturating_add(*len).min(bytes.len()))))
        }
        // An examination requests nothing else.
        _ => Err(DiskError::Failed("nothing is written here".into())),
    }
}
