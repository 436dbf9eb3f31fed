//! The subdirectory with the safety copies of deleted keys. The files of the node have precedence
//! over them.

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::data_directory::DataDirectory;
use super::open_directory::Access;
use crate::clock::since_1970;
use crate::log::{self, warn};

const NAME: &str = "deleted";
const KEPT: Duration = Duration::from_secs(24 * 3600);
const MAX_COPIES: usize = 256;

/// The safety copies of a node.
#[derive(Clone, Debug)]
pub(crate) struct SafetyCopies(Arc<DataDirectory>);

/// The file of one safety copy.
#[derive(Clone, Debug)]
pub(crate) struct CopyFile {
    directory: Arc<DataDirectory>,
    /// With the name of the subdirectory.
    name: String,
}

impl CopyFile {
    /// Returns the path, for messages.
    pub(crate) fn path(&self) -> PathBuf {
        self.directory.files.path().join(&self.name)
    }

    pub(crate) fn open(&self, access: Access) -> io::Result<File> {
        self.directory.files.file(&self.name, access)
    }

    /// Creates the file, and makes its name durable.
    pub(crate) fn create(&self) -> io::Result<File> {
        self.directory.files.create_subdirectory(NAME)?;
        let file = self.open(Access::CreateNew)?;
        self.directory.files.subdirectory(NAME)?.sync().map(|()| file)
    }

    /// Returns `false` if the file was not removed.
    pub(crate) fn remove(&self) -> bool {
        self.directory.files.remove(&self.name).is_ok()
    }
}

impl SafetyCopies {
    pub(crate) fn within(directory: Arc<DataDirectory>) -> SafetyCopies {
        SafetyCopies(directory)
    }

    /// Returns the path, for messages.
    pub(crate) fn path(&self) -> PathBuf {
        self.0.files.path().join(NAME)
    }

    fn file(&self, name: &str) -> CopyFile {
        CopyFile {
            directory: self.0.clone(),
            name: format!("{NAME}{}{name}", std::path::MAIN_SEPARATOR),
        }
    }

    /// Names a new copy. The names sort by revision.
    pub(crate) fn new_file(&self, revision: u64) -> CopyFile {
        self.file(&format!("{revision:020}-{}.jsonl", since_1970().as_micros()))
    }

    /// Returns the copies, the newest first.
    pub(crate) fn list(&self) -> Vec<CopyFile> {
        let mut names =
            self.0.files.subdirectory(NAME).and_then(|copies| copies.names()).unwrap_or_default();
        names.retain(|name| {
            name.ends_with(".jsonl") && name.bytes().take_while(u8::is_ascii_digit).count() == 20
        });
        names.small_sort();
        names.iter().rev().map(|name| self.file(name)).collect()
    }

    /// Removes the copies that are a day old, and those whose newer ones exceed a size or a number.
    /// Returns the size of the others.
    ///
    /// So no copy is removed early while an older one stays, which would restore older values.
    pub(crate) fn prune(&self, max_bytes: u64) -> u64 {
        let (mut count, mut bytes) = (0, 0);
        for copy in self.list() {
            let Ok(Some(found)) = self.0.files.entry(&copy.name) else { continue };
            // After a failed removal, the next call tries again.
            if found.written_at.is_some_and(|at| at.abs_diff(since_1970()) >= KEPT) {
                copy.remove();
            } else if count < MAX_COPIES && bytes <= max_bytes {
                (count, bytes) = (count + 1, bytes + found.size);
            } else if copy.remove() {
                warn!(
                    target: log::FILES,
                    "the copy of deleted keys {} was removed early, since the newer copies exceed \
                     the quota or number {MAX_COPIES}",
                    copy.path().display()
                );
            }
        }
        bytes
    }

    /// Removes all copies. Returns `false` if there was none.
    pub(crate) fn make_room(&self) -> bool {
        let removed = self.list().iter().filter(|copy| copy.remove()).count();
        if removed > 0 {
            warn!(target: log::FILES, "the disk is full, so the copies of deleted keys in {} were \
                removed", self.path().display());
        }
        removed > 0
    }

    /// Returns the free space, if the system tells.
    pub(crate) fn free_bytes(&self) -> Option<u64> {
        self.0.files.free_bytes()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::UNIX_EPOCH;

    use super::*;
    use crate::disk::directory::Directory;

    #[test]
    fn old_copies_go_first_and_other_files_stay() {
        let dir = tempfile::tempdir().expect("a directory");
        let deleted = Directory::open(dir.path().to_str().expect("text")).expect("free").deleted();
        let paths =
            [(10, 1, 100), (9, 2, 100), (8, 23, 1), (7, 25, 1)].map(|(revision, hours, size)| {
                let copy = deleted.new_file(revision);
                let file = copy.create().expect("a file");
                let written = UNIX_EPOCH + since_1970() - Duration::from_secs(hours * 3600);
                file.set_len(size).and_then(|()| file.set_modified(written)).expect("a time");
                copy.path()
            });
        let mine = deleted.path().join("mine.jsonl");
        fs::write(&mine, "").expect("a file");
        for (max_bytes, bytes, count) in [(200, 201, 3), (100, 200, 2), (0, 100, 1)] {
            assert_eq!(deleted.prune(max_bytes), bytes);
            assert_eq!(
                deleted.list().iter().map(CopyFile::path).collect::<Vec<_>>(),
                paths[..count]
            );
        }
        assert!(deleted.make_room() && !deleted.make_room() && mine.exists());
    }
}
