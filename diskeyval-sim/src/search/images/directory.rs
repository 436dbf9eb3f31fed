//! A node's directory on a simulated disk without faults, and everything that a power loss may
//! leave of it.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use diskeyval_core::{DiskDone, DiskError, DiskOp, FileName};
use xxhash_rust::xxh3::{xxh3_128, xxh3_128_with_seed};

use crate::env::disk::Disk;
use crate::env::disk::file::File;

/// A directory.
#[derive(Clone, Debug, Default)]
pub(super) struct Directory {
    disk: Disk,
    /// The hashes of each file: of what reads return, and of the medium. Copies share them.
    sums: BTreeMap<FileName, Arc<OnceLock<[u128; 2]>>>,
    /// The number of quarantined files.
    aside: usize,
}

/// The smallest unit that survives a crash or does not.
#[derive(Clone, Debug)]
pub(super) enum Unit {
    /// A part of a sector that was written. An empty one is the new size of the file.
    MemberRole(FileName, u64, Bytes),
    /// The directory entry of a file.
    Entry(FileName),
}

impl Directory {
    /// Creates a directory with these files, all of them durable.
    pub(super) fn holding(files: impl IntoIterator<Item = (FileName, Vec<u8>)>) -> Directory {
        let mut directory = Directory::default();
        files.into_iter().for_each(|(name, bytes)| directory.replace(name, Some(bytes)));
        directory
    }

    /// Carries out an operation.
    pub(super) fn perform(&mut self, op: &DiskOp) -> Result<DiskDone, DiskError> {
        if let DiskOp::Create { file, .. } | DiskOp::Write { file, .. } | DiskOp::Sync { file } = op
        {
            self.sums.insert(*file, Arc::default());
        }
        match op {
            DiskOp::Write { file, at, parts } => {
                // It may be torn anywhere, so where its parts end does not matter.
                let parts = vec![join(parts)];
                return self.disk.perform(&DiskOp::Write { file: *file, at: *at, parts });
            }
            DiskOp::SetAside { file, .. } => {
                self.aside += usize::from(self.disk.files.contains_key(file))
            }
            _ => {}
        }
        let done = self.disk.perform(op)?;
        if let DiskOp::Create { file, .. } = op {
            let created = self.disk.files.get_mut(file).expect("it was created");
            created.is_entered = !super::entries_are_lost();
        }
        Ok(done)
    }

    /// Returns the content of all files, as reads return it.
    pub(super) fn contents(&self) -> Vec<(FileName, Vec<u8>)> {
        self.disk.files.iter().map(|(name, file)| (*name, file.read(0, usize::MAX))).collect()
    }

    /// Returns the content of a file, as reads return it.
    pub(super) fn content(&self, file: FileName) -> Option<Vec<u8>> {
        self.disk.files.get(&file).map(|file| file.read(0, usize::MAX))
    }

    /// Returns the number of quarantined files.
    pub(super) fn set_aside(&self) -> usize {
        self.aside
    }

    /// Replaces the content of a file, or deletes the file.
    pub(super) fn replace(&mut self, name: FileName, bytes: Option<Vec<u8>>) {
        self.disk.files.remove(&name);
        if let Some(bytes) = bytes {
            let mut file = File::new(0);
            file.write(0, &[bytes.into()]);
            file.sync();
            self.disk.files.insert(name, file);
            self.sums.insert(name, Arc::default());
        }
    }

    /// Overwrites a part of a file on the medium.
    pub(super) fn damage(&mut self, file: FileName, at: usize, with: &[u8]) {
        self.sums.insert(file, Arc::default());
        self.disk.files.get_mut(&file).into_iter().for_each(|file| file.damage(at as u64, with));
    }

    /// Changes a byte on the medium. Returns whether the byte exists.
    pub(super) fn flip(&mut self, name: FileName, at: usize, with: u8) -> bool {
        let file = self.disk.files.get(&name).filter(|file| (at as u64) < file.size());
        let byte = file.map(|file| file.on_medium(at as u64, 1)[0] ^ with);
        byte.iter().for_each(|byte| self.damage(name, at, &[*byte]));
        byte.is_some()
    }

    /// Returns whether everything is durable.
    pub(super) fn is_synced(&self) -> bool {
        self.disk.files.values().all(File::is_synced)
    }

    /// Returns the units that a crash may lose, file by file in the order of writing.
    pub(super) fn units(&self) -> Vec<Unit> {
        let of = |(name, file): (&FileName, &File)| {
            let (name, entry) = (*name, (!file.is_entered).then_some(Unit::Entry(*name)));
            let parts = file.unsynced().map(move |(at, bytes)| Unit::MemberRole(name, at, bytes));
            entry.into_iter().chain(parts).collect::<Vec<_>>()
        };
        self.disk.files.iter().flat_map(of).collect()
    }

    /// Returns the directory after a power loss in which only these units of the unsynced data
    /// survive.
    pub(super) fn with_units<'u>(
        &self,
        survive: impl Iterator<Item = &'u Unit> + Clone,
    ) -> Directory {
        let mut after = self.clone();
        after.disk.files.retain(|name, file| {
            if !file.is_synced() {
                after.sums.insert(*name, Arc::default());
            }
            let is_own = |unit: &Unit| matches!(unit, Unit::Entry(entered) if entered == name);
            file.is_entered |= survive.clone().any(is_own);
            file.lose_all_but(survive.clone().filter_map(|unit| match unit {
                Unit::MemberRole(of, at, part) if of == name => Some((*at, &part[..])),
                Unit::MemberRole(..) | Unit::Entry(_) => None,
            }));
            file.is_entered
        });
        after
    }

    /// Applies a power loss in which no unsynced data survives.
    pub(super) fn lose_power(&mut self) {
        *self = self.with_units([].iter());
    }

    /// Returns a hash of the content, and of which parts are not synced.
    pub(super) fn sum(&self) -> u128 {
        let mut sum = self.aside as u128;
        for (name, file) in &self.disk.files {
            let [cache, medium] = self.sums[name].get_or_init(|| {
                let cache = xxh3_128(&file.read(0, usize::MAX));
                [cache, if file.is_synced() { cache } else { xxh3_128(&file.durable()) }]
            });
            let mut line = Vec::with_capacity(64);
            line.extend_from_slice(&sum.to_le_bytes());
            line.extend_from_slice(name.to_string().as_bytes());
            line.extend_from_slice(&cache.to_le_bytes());
            line.extend_from_slice(&medium.to_le_bytes());
            line.push(u8::from(file.is_entered));
            sum = xxh3_128_with_seed(&line, 7);
        }
        sum
    }
}

/// Joins the parts of a write.
pub(super) fn join(parts: &[Bytes]) -> Bytes {
    match parts {
        [one] => one.clone(),
        parts => Bytes::from(parts.concat()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: FileName = FileName::Segment(1);

    fn write(at: u64, byte: u8, len: usize) -> DiskOp {
        DiskOp::Write { file: LOG, at, parts: vec![Bytes::from(vec![byte; len])] }
    }

    #[test]
    fn only_unsynced_sectors_can_be_lost() {
        let mut directory = Directory::default();
        directory.perform(&DiskOp::Create { file: LOG, size: 1024 }).expect("it is new");
        directory.perform(&write(0, 1, 512)).expect("it is there");
        directory.perform(&DiskOp::Sync { file: LOG }).expect("it is there");
        directory.perform(&write(512, 2, 1024)).expect("it is there");
        let units = directory.units();
        assert_eq!(units.len(), 3, "two sectors, and that the file has grown");
        let of = |mask: u32| {
            let survive = units.iter().enumerate().filter(|(place, _)| mask >> place & 1 == 1);
            let after =
                directory.with_units(survive.map(|(_, unit)| unit).collect::<Vec<_>>().into_iter());
            let bytes = after.content(LOG).expect("it is there").to_vec();
            bytes.chunks(512).map(|sector| sector[0]).collect::<Vec<_>>()
        };
        assert_eq!(of(0), [1, 0]);
        assert_eq!(of(1), [1, 2]);
        assert_eq!(of(2), [1, 0, 2]);
        assert_eq!(of(4), [1, 0, 0]);
        assert_ne!(directory.sum(), directory.with_units([].iter()).sum());
    }
}
