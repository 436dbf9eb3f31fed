//! The subdirectory with the safety copies of deleted keys. The files of the node have precedence over them.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use diskeyval_proto::internal::SmallSort;

use crate::driver::clock::since_1970;

const KEPT: Duration = Duration::from_secs(24 * 3600);
const MAX_COPIES: usize = 256;

#[derive(Debug)]
pub(crate) struct Deleted(pub(crate) PathBuf);

impl Deleted {
    pub(crate) fn within(directory: impl AsRef<Path>) -> Deleted {
        Deleted(directory.as_ref().join("deleted"))
    }

    /// Returns the path of a new copy. The names sort by revision.
    pub(crate) fn new_path(&self, revision: u64) -> PathBuf {
        self.0.join(format!("{revision:020}-{}.jsonl", since_1970().as_micros()))
    }

    /// Returns the copies, the newest first.
    pub(crate) fn list(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let is_copy = |name: &str| {
            name.ends_with(".jsonl") && name.bytes().take_while(u8::is_ascii_digit).count() == 20
        };
        let mut paths: Vec<PathBuf> = entries
            .filter(|entry| entry.file_name().to_str().is_some_and(is_copy))
            .map(|entry| entry.path())
            .collect();
        paths.small_sort_by(|one, other| other.cmp(one));
        paths
    }

    /// Removes the copies that are a day old, and the oldest ones beyond a size. Returns the size of the others.
    pub(crate) fn prune(&self, max_bytes: u64) -> u64 {
        let mut bytes = 0;
        for (place, path) in self.list().into_iter().enumerate() {
            let Ok(found) = fs::metadata(&path) else { continue };
            let written = found.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
            if place < MAX_COPIES
                && bytes + found.len() <= max_bytes
                && written.is_none_or(|at| at.abs_diff(since_1970()) < KEPT)
            {
                bytes += found.len();
            } else {
                // The next call tries again.
                let _ = fs::remove_file(path);
            }
        }
        bytes
    }

    /// Removes all copies. Returns `false` if there was none.
    pub(crate) fn make_room(&self) -> bool {
        let removed = self.list().iter().filter(|path| fs::remove_file(path).is_ok()).count();
        if removed > 0 {
            tracing::warn!(target: crate::log::FILES, "the disk is full, so the copies of deleted keys in {} were removed", self.0.display());
        }
        removed > 0
    }

    /// Returns the free space, if the system tells.
    pub(crate) fn free_bytes(&self) -> Option<u64> {
        super::directory::free_bytes(&fs::File::open(self.0.parent()?).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_copies_go_first_and_other_files_stay() {
        let dir = tempfile::tempdir().expect("a directory");
        let deleted = Deleted(dir.path().into());
        let paths = [(10, 1), (9, 23), (8, 25)].map(|(revision, hours)| {
            let path = deleted.new_path(revision);
            let file = fs::File::create(&path).expect("a file");
            let written = UNIX_EPOCH + since_1970() - Duration::from_secs(hours * 3600);
            file.set_len(100).and_then(|()| file.set_modified(written)).expect("a time");
            path
        });
        fs::write(dir.path().join("mine.jsonl"), "").expect("a file");
        assert_eq!((deleted.prune(u64::MAX), &deleted.list()[..]), (200, &paths[..2]));
        assert_eq!((deleted.prune(199), &deleted.list()[..]), (100, &paths[..1]));
        assert!(deleted.make_room() && !deleted.make_room() && dir.path().join("mine.jsonl").exists());
    }
}
