//! Backups: all keys at one revision, as a stream of bytes.
//!
//! The format is that of a snapshot (`snapshot.rs`), so every later release can read it.

use alloc::boxed::Box;
use alloc::string::{String, ToString};
use core::fmt;

use bytes::Bytes;

use super::{Decoder, Encoder, Snapshot, View};
use crate::types::{ClusterId, Fault, Position};

/// The size of the chunks of a backup in bytes. Only the last one is smaller.
const PIECE: usize = 256 << 10;

/// A backup in the making: an iterator of its bytes. The state is frozen at one revision, while writes continue.
#[doc(alias = "snapshot")]
#[must_use = "a backup is made while its chunks are taken"]
#[derive(Clone, Debug, Hash)]
pub struct BackupStream {
    /// In a box, because every answer of a node is as large as the largest.
    encoder: Box<Encoder>,
    is_over: bool,
}

impl BackupStream {
    pub(crate) fn new(snapshot: Snapshot) -> BackupStream {
        BackupStream { encoder: Box::new(Encoder::new(snapshot)), is_over: false }
    }

    /// Returns the revision of the backup.
    pub fn revision(&self) -> u64 {
        self.encoder.last().index.0
    }
}

impl Iterator for BackupStream {
    /// A chunk, or the fault that makes the backup useless: the memory of this node is corrupted.
    type Item = Result<Bytes, Fault>;

    fn next(&mut self) -> Option<Result<Bytes, Fault>> {
        if self.is_over || self.encoder.is_done() {
            return None;
        }
        let at = self.encoder.last().index;
        let piece = self.encoder.next(PIECE).map_err(|_| Fault::Corrupted { at });
        self.is_over = piece.is_err();
        Some(piece)
    }
}

/// A backup that was read and verified.
#[derive(Clone, Debug, Hash)]
pub struct Backup {
    snapshot: Snapshot,
}

impl Backup {
    /// Returns all keys of the backup.
    pub fn view(&self) -> View {
        self.snapshot.machine.view()
    }

    /// Returns the revision of the backup.
    pub fn revision(&self) -> u64 {
        self.snapshot.last.index.0
    }

    /// Returns the cluster that was backed up.
    pub fn cluster(&self) -> ClusterId {
        self.snapshot.genesis.cluster
    }

    /// Returns the position of the backup in the updates of its cluster.
    pub fn position(&self) -> Position {
        Position::new(Some(self.cluster()), self.revision())
    }

    pub(crate) fn into_snapshot(self) -> Snapshot {
        self.snapshot
    }
}

/// Reads a backup from its bytes, in chunks of any size.
#[derive(Clone, Debug, Default)]
pub struct BackupReader {
    decoder: Decoder,
}

/// Bytes are not a backup, or not a whole one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadBackup {
    /// Offset of the first byte that cannot be used.
    pub at: u64,
    /// What is wrong there.
    pub why: String,
}

impl fmt::Display for BadBackup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the backup cannot be used from byte {} on: {}", self.at, self.why)
    }
}

impl core::error::Error for BadBackup {}

impl BackupReader {
    /// Takes the next bytes.
    ///
    /// # Errors
    /// They cannot belong to a backup.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), BadBackup> {
        let pushed = self.decoder.push(bytes);
        pushed.map_err(|why| BadBackup { at: self.decoder.read_bytes(), why: why.to_string() })
    }

    /// Returns the backup.
    ///
    /// # Errors
    /// Bytes are missing at the end.
    pub fn finish(self) -> Result<Backup, BadBackup> {
        let at = self.decoder.read_bytes();
        let snapshot = self.decoder.finish();
        let snapshot = snapshot.map_err(|_| BadBackup { at, why: "the rest is missing".into() })?;
        Ok(Backup { snapshot })
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::kv::Machine;
    use crate::types::{
        EntryId, Genesis, Incarnation, Index, Membership, NodeId, Payload, Seat, StorageKind,
    };

    /// A backup without keys, as bytes.
    fn bytes() -> Vec<u8> {
        let id = NodeId::new("n1").expect("a name");
        let seat = Seat { id, bound: Some(Incarnation(1)), address: None };
        let members = Membership::of(alloc::vec![seat]);
        let genesis = Genesis { cluster: ClusterId(7), storage: StorageKind::Disk, members };
        let mut machine = Machine::default();
        machine.apply(Index(1), Payload::Genesis(genesis.clone()));
        let last = EntryId::new(1, 1);
        let stream = BackupStream::new(Snapshot { last, genesis, configuration: last, machine });
        assert_eq!(stream.revision(), 1);
        stream.flat_map(|piece| piece.expect("memory is good")).collect()
    }

    fn read(bytes: &[u8]) -> Result<Backup, BadBackup> {
        let mut reader = BackupReader::default();
        reader.push(bytes)?;
        reader.finish()
    }

    #[test]
    fn a_backup_is_read_again() {
        let backup = read(&bytes()).expect("a backup");
        assert_eq!((backup.revision(), backup.cluster(), backup.view().len()), (1, ClusterId(7), 0));
    }

    #[test]
    fn the_error_names_the_byte() {
        let whole = bytes();
        let of = |bytes: &[u8]| read(bytes).expect_err("it is no backup");
        assert_eq!(of(b"hello, world").at, 0);
        assert_eq!(of(&[]).at, 0);
        let cut = of(&whole[..whole.len() - 1]);
        assert_eq!((cut.at, cut.why.contains("missing")), (whole.len() as u64 - 16, true), "{cut}");
        let mut longer = whole.clone();
        longer.push(0);
        assert_eq!(of(&longer).at, whole.len() as u64);
        let mut changed = whole.clone();
        changed[whole.len() - 1] ^= 1;
        assert!(of(&changed).why.contains("checksum"));
        // The error may come later: some bytes are only known to be wrong by the checksum at the end.
        for at in 0..whole.len() {
            let mut wrong = whole.clone();
            wrong[at] ^= 1;
            assert!(read(&wrong).is_err(), "byte {at}");
        }
    }
}
