//! Operations relative to the descriptor of a directory.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rustix::fs::{
    AtFlags, Dir, FileType, Mode, OFlags, accessat, fstatvfs, mkdirat, openat, renameat, statat,
    unlinkat,
};
use rustix::io::Errno;

use super::{Access, Entry};
use crate::sync::lock;

/// An open directory. A name may lead into a subdirectory.
#[derive(Debug)]
pub(crate) struct OpenDirectory {
    path: PathBuf,
    descriptor: Mutex<Arc<File>>,
}

impl OpenDirectory {
    pub(crate) fn open(path: &Path) -> io::Result<OpenDirectory> {
        Ok(OpenDirectory { path: path.into(), descriptor: Mutex::new(File::open(path)?.into()) })
    }

    pub(crate) fn subdirectory(&self, name: &str) -> io::Result<OpenDirectory> {
        let descriptor = Mutex::new(self.file(name, Access::Read)?.into());
        Ok(OpenDirectory { path: self.path.join(name), descriptor })
    }

    /// Directs all later operations to another directory, which was opened at the same path.
    pub(crate) fn replace_by(&self, other: OpenDirectory) {
        *lock(&self.descriptor) = other.descriptor();
    }

    fn descriptor(&self) -> Arc<File> {
        lock(&self.descriptor).clone()
    }

    /// Returns the path at which this directory was opened. It is for messages.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns `false` if the path now leads to another directory, or to none.
    pub(crate) fn is_at_its_path(&self) -> bool {
        match (self.descriptor().metadata(), fs::metadata(&self.path)) {
            (Ok(own), Ok(found)) => (own.dev(), own.ino()) == (found.dev(), found.ino()),
            (_, Err(error)) => error.kind() != ErrorKind::NotFound,
            (Err(_), _) => true,
        }
    }

    /// Locks the directory until the result is dropped. Returns `None` if its file system cannot do
    /// that.
    ///
    /// # Errors
    /// [`ErrorKind::WouldBlock`] if the directory is locked already.
    pub(crate) fn try_lock(&self) -> io::Result<Option<File>> {
        // A clone of the descriptor would share the lock, and so keep it.
        let lock = self.file(".", Access::Read)?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(lock)),
            Err(TryLockError::WouldBlock) => Err(ErrorKind::WouldBlock.into()),
            Err(TryLockError::Error(_)) => Ok(None),
        }
    }

    pub(crate) fn check_writable(&self) -> io::Result<()> {
        Ok(accessat(self.descriptor(), ".", rustix::fs::Access::WRITE_OK, AtFlags::empty())?)
    }

    pub(crate) fn file(&self, name: &str, access: Access) -> io::Result<File> {
        let flags = match access {
            Access::Read => OFlags::RDONLY,
            Access::Write => OFlags::RDWR,
            Access::Append => OFlags::WRONLY | OFlags::APPEND,
            Access::WriteOrCreate => OFlags::RDWR | OFlags::CREATE,
            Access::Replace => OFlags::RDWR | OFlags::CREATE | OFlags::TRUNC,
            Access::CreateNew => OFlags::RDWR | OFlags::CREATE | OFlags::EXCL,
        };
        let open =
            || openat(self.descriptor(), name, flags | OFlags::CLOEXEC, Mode::RUSR | Mode::WUSR);
        Ok(rustix::io::retry_on_intr(open)?.into())
    }

    /// Creates a subdirectory that only its owner can use, unless it exists, and makes it durable.
    pub(crate) fn create_subdirectory(&self, name: &str) -> io::Result<()> {
        match mkdirat(self.descriptor(), name, Mode::RWXU) {
            Ok(()) => self.sync(),
            Err(Errno::EXIST) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the names of the entries, without those that are no text.
    pub(crate) fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in Dir::new(self.file(".", Access::Read)?)? {
            let entry = entry?;
            let name = entry.file_name().to_str().ok().filter(|name| !matches!(*name, "." | ".."));
            names.extend(name.map(String::from));
        }
        Ok(names)
    }

    /// Returns `None` if there is no such entry. Follows a symbolic link.
    pub(crate) fn entry(&self, name: &str) -> io::Result<Option<Entry>> {
        let found = match statat(self.descriptor(), name, AtFlags::empty()) {
            Err(Errno::NOENT) => return Ok(None),
            found => found?,
        };
        Ok(Some(Entry {
            is_file: FileType::from_raw_mode(found.st_mode).is_file(),
            size: u64::try_from(i128::from(found.st_size)).unwrap_or_default(),
            written_at: u64::try_from(i128::from(found.st_mtime)).ok().map(Duration::from_secs),
        }))
    }

    pub(crate) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let directory = self.descriptor();
        Ok(renameat(&directory, from, &directory, to)?)
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        Ok(unlinkat(self.descriptor(), name, AtFlags::empty())?)
    }

    /// Makes the creation and removal of files durable. Some file systems (shared folders of
    /// virtual machines, and some in user space) do not support that, and their error does not
    /// mention it.
    pub(crate) fn sync(&self) -> io::Result<()> {
        self.descriptor().sync_all().map_err(|error| match error.kind() {
            ErrorKind::InvalidInput | ErrorKind::Unsupported => {
                let why = format!(
                    "this file system cannot fsync a directory, so a crash could lose files \
                     ({error})"
                );
                io::Error::new(ErrorKind::Unsupported, why)
            }
            _ => error,
        })
    }

    /// Returns the bytes that this user can still write, if the system tells.
    pub(crate) fn free_bytes(&self) -> Option<u64> {
        // Some file systems in user space report only zeros.
        let found = fstatvfs(self.descriptor()).ok().filter(|found| found.f_blocks > 0)?;
        Some(found.f_bavail.saturating_mul(found.f_frsize))
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use crate::error::StartError;

    #[test]
    fn an_error_explains_that_a_directory_cannot_be_synced() {
        let sync = |path: &str| OpenDirectory::open(path.as_ref()).expect("it is there").sync();
        sync("/").expect("it can be synced");
        // This directory exists everywhere.
        let refused = sync("/proc").expect_err("nothing there is kept");
        let error = StartError::Directory { path: "data".into(), source: refused }.to_string();
        assert!(error.contains("cannot fsync a directory") && error.contains("ext4"), "{error}");
    }
}
