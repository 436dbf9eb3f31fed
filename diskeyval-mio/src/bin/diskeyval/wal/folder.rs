//! Reads the directory of a node without changing it.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::Path;

use bytes::Bytes;
use diskeyval_mio::FileName;
use diskeyval_proto::internal::SmallSort;

/// The file that a running node locks.
const LOCK: &str = "lock";

/// The content of the directory.
#[derive(Debug)]
pub(super) struct Folder {
    /// The files, sorted by name.
    pub(super) files: Vec<(FileName, Bytes)>,
    /// The number of quarantined files.
    pub(super) aside: usize,
    /// A node is running in this directory.
    pub(super) is_held: bool,
    /// The superblock has changed during the reading, so the files may be of different moments.
    pub(super) has_changed: bool,
}

impl Folder {
    pub(super) fn read(dir: &Path) -> Result<Folder, String> {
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
        let mut folder = Folder { files: Vec::new(), aside: 0, is_held, has_changed: false };
        // The loop reports a superblock that cannot be read.
        let read_superblock = || fs::read(dir.join(FileName::Superblock.to_string())).ok();
        let first_superblock = read_superblock();
        for entry in fs::read_dir(dir).map_err(|error| cannot(dir, &error))? {
            let entry = entry.map_err(|error| cannot(dir, &error))?;
            let name = entry.file_name();
            let Some(name) = name.to_str() else { continue };
            if let Some(file) = FileName::parse(name) {
                match fs::read(entry.path()) {
                    Ok(bytes) => folder.files.push((file, bytes.into())),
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
        folder.has_changed = read_superblock() != first_superblock;
        folder.files.small_sort();
        Ok(folder)
    }
}

/// Returns `true` if the lock is taken. The only way to find out is to take it, and to release it at once.
/// A node that starts at that moment waits for longer than that.
fn is_held(lock: &Path) -> bool {
    File::open(lock).is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

#[cfg(test)]
mod tests {
    use std::env;

    use super::*;

    #[test]
    fn a_directory_is_read_without_what_is_not_of_a_node() {
        let dir = env::temp_dir().join(format!("diskeyval-folder-{}", std::process::id()));
        fs::create_dir_all(&dir).expect("a directory");
        assert!(Folder::read(&dir).expect_err("empty").contains("no files of a node"));
        for name in ["superblock", "wal-0000000000000002", "aside-1-superblock", "notes", "lock"] {
            fs::write(dir.join(name), name).expect("a file");
        }
        let found = Folder::read(&dir).expect("it can be read");
        let names: Vec<_> = found.files.iter().map(|(file, _)| *file).collect();
        assert_eq!(names, [FileName::Superblock, FileName::Segment(2)]);
        assert_eq!(found.files[0].1, "superblock");
        assert_eq!((found.aside, found.is_held, found.has_changed), (1, false, false));
        let lock = File::open(dir.join(LOCK)).expect("a file");
        lock.lock().expect("free");
        assert!(Folder::read(&dir).expect("it can be read").is_held);
        fs::remove_dir_all(&dir).expect("ours");
        assert!(Folder::read(&dir).expect_err("gone").contains("--data"));
    }
}
