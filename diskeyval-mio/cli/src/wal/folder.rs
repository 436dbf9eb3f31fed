//! Reads the directory of a node without changing it.
//!
//! All files are opened first. A running node may then delete them: they stay readable, and so
//! belong to one moment.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use diskeyval_core::DiskError;
use diskeyval_mio::FileName;
use diskeyval_proto::internal::{ReadFiles, SUPERBLOCK_BYTES};

/// The file that a running node locks.
const LOCK: &str = "lock";

/// The open files of a directory.
#[derive(Debug, Default)]
pub(super) struct Folder {
    dir: PathBuf,
    /// Each with its size when it was opened.
    files: BTreeMap<FileName, (File, u64)>,
    /// The superblock before the files were listed. A node overwrites it in place.
    superblock: Option<Bytes>,
    /// The number of quarantined files.
    pub(super) aside: usize,
    /// A node is running in this directory.
    pub(super) is_held: bool,
}

impl Folder {
    pub(super) fn open(dir: &Path) -> Result<Folder, String> {
        let cannot = |path: &Path, error: &io::Error| {
            let remedy = match error.kind() {
                ErrorKind::NotFound | ErrorKind::NotADirectory => {
                    "; DIR is what a node was given as `--data`"
                }
                ErrorKind::PermissionDenied => "; let this user read it",
                _ => "",
            };
            format!("cannot read {}: {error}{remedy}", path.display())
        };
        let is_held = is_held(&dir.join(LOCK));
        let mut folder = Folder {
            dir: dir.into(),
            is_held,
            superblock: read_superblock(dir),
            ..Folder::default()
        };
        for entry in fs::read_dir(dir).map_err(|error| cannot(dir, &error))? {
            let entry = entry.map_err(|error| cannot(dir, &error))?;
            let name = entry.file_name();
            let Some(name) = name.to_str() else { continue };
            if let Some(file) = FileName::parse(name) {
                match open_regular(&entry.path()) {
                    Ok(opened) => _ = folder.files.insert(file, opened),
                    // The running node has just deleted the file.
                    Err(error) if error.kind() == ErrorKind::NotFound => {}
                    Err(error) => return Err(cannot(&entry.path(), &error)),
                }
            }
            folder.aside += usize::from(name.starts_with("aside-"));
        }
        if folder.files.is_empty() {
            return Err(format!(
                "{} holds no files of a node; DIR is what one was given as `--data`",
                dir.display()
            ));
        }
        Ok(folder)
    }

    /// Returns `true` if the superblock has changed since the opening, so that the files may be of
    /// different moments.
    pub(super) fn has_changed(&self) -> bool {
        read_superblock(&self.dir) != self.superblock
    }
}

impl ReadFiles for Folder {
    fn list(&self) -> Vec<(FileName, u64)> {
        let size = |file, size: u64| match (file, &self.superblock) {
            // A starting node has extended it since.
            (FileName::Superblock, Some(bytes)) if (bytes.len() as u64) < SUPERBLOCK_BYTES => {
                bytes.len() as u64
            }
            _ => size,
        };
        self.files.iter().map(|(file, opened)| (*file, size(*file, opened.1))).collect()
    }

    fn read(&self, file: FileName, at: u64, len: usize) -> Result<Bytes, DiskError> {
        if let (FileName::Superblock, 0, Some(bytes)) = (file, at, &self.superblock) {
            return Ok(bytes.slice(..len.min(bytes.len())));
        }
        let (opened, size) = self.files.get(&file).ok_or(DiskError::Missing)?;
        read_at(opened, at, size.saturating_sub(at).min(len as u64))
            .map_err(|error| DiskError::Failed(format!("{file}: {error}")))
    }
}

/// Opens a file, and returns it with its size. A pipe or a device might never end.
fn open_regular(path: &Path) -> io::Result<(File, u64)> {
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other(
            "it is no regular file, as those of a node are; move it away",
        ));
    }
    let file = File::open(path)?;
    let size = file.metadata()?.len();
    Ok((file, size))
}

fn read_at(mut file: &File, at: u64, len: u64) -> io::Result<Bytes> {
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(usize::try_from(len).unwrap_or(usize::MAX))?;
    file.seek(SeekFrom::Start(at))?;
    file.take(len).read_to_end(&mut bytes)?;
    Ok(bytes.into())
}

/// Returns `None` if the superblock cannot be read. The examination then reports why.
fn read_superblock(dir: &Path) -> Option<Bytes> {
    let (file, _) = open_regular(&dir.join(FileName::Superblock.to_string())).ok()?;
    read_at(&file, 0, SUPERBLOCK_BYTES).ok()
}

/// Returns `true` if the lock is taken. The only way to find out is to take it, and to release it
/// at once. A node that starts at that moment waits for longer than that.
fn is_held(lock: &Path) -> bool {
    File::open(lock)
        .is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_read_without_what_is_not_of_a_node() {
        let temporary = tempfile::tempdir().expect("a directory");
        let dir = temporary.path();
        assert!(Folder::open(dir).expect_err("empty").contains("no files of a node"));
        for name in ["superblock", "wal-0000000000000002", "aside-1-superblock", "notes", "lock"] {
            fs::write(dir.join(name), name).expect("a file");
        }
        let found = Folder::open(dir).expect("it can be read");
        assert_eq!(found.list(), [(FileName::Superblock, 10), (FileName::Segment(2), 20)]);
        assert_eq!((found.aside, found.is_held, found.has_changed()), (1, false, false));
        let lock = File::open(dir.join(LOCK)).expect("a file");
        lock.lock().expect("free");
        assert!(Folder::open(dir).expect("it can be read").is_held);
        fs::create_dir(dir.join("wal-0000000000000003")).expect("a directory");
        assert!(Folder::open(dir).expect_err("no file").contains("no regular file"));
        assert!(Folder::open(&dir.join("gone")).expect_err("gone").contains("--data"));
    }

    #[test]
    fn files_stay_as_they_were_when_a_node_replaces_them() {
        let dir = tempfile::tempdir().expect("a directory");
        let [superblock, segment] =
            ["superblock", "wal-0000000000000002"].map(|name| dir.path().join(name));
        fs::write(&superblock, "first")
            .and_then(|()| fs::write(&segment, "records"))
            .expect("files");
        let found = Folder::open(dir.path()).expect("it can be read");
        fs::write(superblock, "later").and_then(|()| fs::remove_file(segment)).expect("files");
        assert_eq!(found.read(FileName::Superblock, 0, 100), Ok("first".into()));
        assert_eq!(found.read(FileName::Segment(2), 2, 100), Ok("cords".into()));
        assert!(found.has_changed());
    }
}
