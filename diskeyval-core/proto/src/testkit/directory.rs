//! A directory in memory. It carries out every operation at once, and loses nothing.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::io::{DiskDone, DiskError, DiskOp};
use crate::types::FileName;

/// The files of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Directory {
    /// The content of each file.
    pub files: BTreeMap<FileName, Vec<u8>>,
    /// The quarantined files, in order.
    pub aside: Vec<(FileName, Vec<u8>)>,
}

impl Directory {
    /// Carries out an operation.
    pub fn perform(&mut self, op: &DiskOp) -> Result<DiskDone, DiskError> {
        let place = |at: u64| usize::try_from(at).expect("a small file");
        match op {
            DiskOp::List => {
                let size = |(file, bytes): (&FileName, &Vec<u8>)| (*file, bytes.len() as u64);
                return Ok(DiskDone::Listed(self.files.iter().map(size).collect()));
            }
            DiskOp::Create { file, .. } if self.files.contains_key(file) => {
                return Err(DiskError::Failed(format!("{file} is there already")));
            }
            DiskOp::Create { file, size } => _ = self.files.insert(*file, vec![0; place(*size)]),
            DiskOp::Write { file, at, parts } => {
                let bytes = self.files.get_mut(file).ok_or(DiskError::Missing)?;
                let mut at = place(*at);
                for part in parts {
                    let end = at + part.len();
                    bytes.resize(bytes.len().max(end), 0);
                    bytes[at..end].copy_from_slice(part);
                    at = end;
                }
            }
            DiskOp::Sync { file } => {
                self.files.get(file).ok_or(DiskError::Missing)?;
            }
            DiskOp::Read { file, at, len } => {
                let bytes = self.files.get(file).ok_or(DiskError::Missing)?;
                let from = place(*at).min(bytes.len());
                let to = from.saturating_add(*len).min(bytes.len());
                return Ok(DiskDone::Read(Bytes::copy_from_slice(&bytes[from..to])));
            }
            DiskOp::Remove { file } => _ = self.files.remove(file),
            DiskOp::SetAside { file, .. } => {
                self.aside.extend(self.files.remove_entry(file));
            }
        }
        Ok(DiskDone::Done)
    }
}
