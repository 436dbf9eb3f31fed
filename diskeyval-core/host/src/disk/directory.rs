//! The directory of a node. It is created if necessary, and used by one process at a time.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::process;
use std::sync::Arc;

use diskeyval_proto::FileName;

use super::data_directory::{DataDirectory, Location};
use super::deleted::SafetyCopies;
use super::open_directory::{Access, OpenDirectory};
use super::permissions::{self, cannot_use};
use crate::error::StartError;
use crate::log::{self, warn};
use crate::takeover::take_over;

/// The name of the lock file, which always stays. Not every system can lock a directory, and the
/// first releases lock only this file.
const LOCK: &str = "lock";

/// The prefix of files that are not complete yet.
const UNFINISHED: &str = "new-";

/// The prefix of quarantined files.
const QUARANTINED: &str = "aside-";

/// The name of the file that marks a directory while a backup is restored into it.
const RESTORING: &str = "restoring";

/// A directory that this process has locked. Dropping this value releases it.
#[derive(Debug)]
pub struct Directory {
    shared: Arc<DataDirectory>,
    /// These two hold their locks until they are dropped.
    _directory_lock: Option<File>,
    lock_file: File,
}

impl Directory {
    /// Opens a directory, and creates it if it is missing. Waits up to half a second for another
    /// process to release it.
    ///
    /// # Errors
    /// Why the directory cannot be used, or which process uses it. A backup may not have been
    /// restored to its end there.
    pub fn open(path: &str) -> Result<Directory, StartError> {
        let directory = Directory::lock(open_or_create(path)?)?;
        let path = directory.files().path().to_path_buf();
        match is_half_restored(directory.files()) {
            Ok(false) => Ok(directory),
            Ok(true) => Err(StartError::HalfRestored { path }),
            Err(source) => Err(StartError::Directory { path, source }),
        }
    }

    /// Opens an empty directory for a restore, and creates it if it is missing. Until
    /// [`end_restore`], [`open`](Directory::open) refuses it: a node that found a part of its files
    /// would begin with an empty store.
    pub(crate) fn begin_restore(path: &str) -> Result<Directory, StartError> {
        let failed = |source| StartError::Directory { path: path.into(), source };
        let files = open_or_create(path)?;
        let same = files.subdirectory(".").map_err(failed)?;
        files.file(RESTORING, Access::CreateNew).map_err(failed)?;
        // This makes the mark durable as well.
        Directory::lock(files).inspect_err(|_| {
            // Another process was faster. An error of this removal would hide that.
            let _ = same.remove(RESTORING);
        })
    }

    fn lock(files: OpenDirectory) -> Result<Directory, StartError> {
        let path = files.path();
        let refusal = |file: Option<&Path>, source: io::Error| match source.kind() {
            ErrorKind::WouldBlock => {
                StartError::DirectoryInUse { path: path.into(), holder: holder(&files) }
            }
            _ => cannot_use(path, file, source),
        };
        let failed = |source| refusal(None, source);
        let _directory_lock =
            take_over(ErrorKind::WouldBlock, || files.try_lock()).map_err(failed)?;
        let lock_file =
            lock_file(&files).map_err(|source| refusal(Some(&path.join(LOCK)), source))?;
        check_files(&files)?;
        // Otherwise the node would halt as soon as it creates a file.
        files.check_writable().map_err(failed)?;
        // Makes the directory entry of the lock durable, and the removal of files.
        files.sync().map_err(failed)?;
        Ok(Directory { shared: Arc::new(DataDirectory::new(files)), _directory_lock, lock_file })
    }

    /// Restores the locks after a removal, and checks whether the path still leads to this
    /// directory. May block.
    pub(super) fn check(&mut self) -> Location {
        // No file can be created in a removed directory. After any failure, the next call tries
        // again.
        let is_removed =
            self.restore_lock_file().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        let location = if is_removed && self.adopt_path().is_err() {
            Location::Removed
        } else if self.files().is_at_its_path() {
            Location::AtItsPath
        } else {
            Location::Displaced
        };
        self.shared().set_location(location);
        location
    }

    /// Creates the lock file again if it was removed, since only that file keeps an older release
    /// out.
    fn restore_lock_file(&mut self) -> io::Result<()> {
        if self.files().entry(LOCK)?.is_none() {
            self.lock_file = lock_file(self.files())?;
        }
        Ok(())
    }

    /// Locks the directory that is now at the path, and uses it in place of the removed one, unless
    /// it has the files of a node.
    fn adopt_path(&mut self) -> io::Result<()> {
        let found = OpenDirectory::open(self.files().path())?;
        // Checked before locking, to leave a directory with data untouched, and again since a node
        // may have run there meanwhile.
        check_unused(&found)?;
        let locks = (found.try_lock()?, lock_file(&found)?);
        check_unused(&found)?;
        found.sync()?;
        (self._directory_lock, self.lock_file) = locks;
        self.files().replace_by(found);
        let path = self.files().path().display();
        warn!(
            target: log::FILES,
            "the directory {path} was removed and created again; this node writes its files back"
        );
        Ok(())
    }

    pub(crate) fn shared(&self) -> &Arc<DataDirectory> {
        &self.shared
    }

    pub(crate) fn files(&self) -> &OpenDirectory {
        &self.shared().files
    }

    pub(crate) fn deleted(&self) -> SafetyCopies {
        SafetyCopies::within(self.shared().clone())
    }
}

/// Returns the name of a file that is not complete yet.
pub(super) fn unfinished_name(file: FileName) -> String {
    format!("{UNFINISHED}{file}")
}

/// Returns the name of a quarantined file.
pub(super) fn quarantine_name(file: FileName, under: u64) -> String {
    format!("{QUARANTINED}{under:016x}-{file}")
}

/// Lets nodes start in a directory whose files are complete and durable.
pub(crate) fn end_restore(files: &OpenDirectory) -> io::Result<()> {
    files.remove(RESTORING).and_then(|()| files.sync())
}

/// Returns whether a restore into this directory has begun, and not ended.
pub(crate) fn is_half_restored(files: &OpenDirectory) -> io::Result<bool> {
    Ok(files.entry(RESTORING)?.is_some())
}

/// Fails if a directory has files of a node, or a restore has begun there.
fn check_unused(files: &OpenDirectory) -> io::Result<()> {
    let is_used =
        files.names()?.iter().any(|name| name == RESTORING || FileName::parse(name).is_some());
    if is_used { Err(ErrorKind::DirectoryNotEmpty.into()) } else { Ok(()) }
}

fn open_or_create(path: &str) -> Result<OpenDirectory, StartError> {
    // The path stays valid if the working directory changes later.
    let path = std::path::absolute(path)
        .map_err(|source| StartError::Directory { path: path.into(), source })?;
    // A directory that exists keeps its mode, which its owner may have chosen: the files have modes
    // of their own.
    create_durably(&path, permissions::create_dir)
        .and_then(|()| OpenDirectory::open(&path))
        .map_err(|source| cannot_use(&path, None, source))
}

/// Creates a directory with its parents, and makes each durable.
fn create_durably(path: &Path, create: fn(&Path) -> io::Result<()>) -> io::Result<()> {
    match fs::metadata(path) {
        Ok(found) if found.is_dir() => return Ok(()),
        Ok(_) => return Err(ErrorKind::NotADirectory.into()),
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    let Some(parent) = path.parent() else { return Err(ErrorKind::NotFound.into()) };
    // Other users may have directories there as well.
    create_durably(parent, |path| fs::create_dir(path))?;
    match create(path) {
        // Another process has created it.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
        created => created?,
    }
    OpenDirectory::open(parent)?.sync()
}

fn lock_file(files: &OpenDirectory) -> io::Result<File> {
    let mut lock = files.file(LOCK, Access::WriteOrCreate)?;
    take_over(ErrorKind::WouldBlock, || Ok(lock.try_lock()?))?;
    // The process id is shown to people, and in the error of the next process. A full disk must not
    // prevent the start.
    let _ =
        lock.set_len(0).and_then(|()| lock.write_all(format!("{}\n", process::id()).as_bytes()));
    Ok(lock)
}

/// Returns the id of the process that has locked a directory, if its lock file is there.
fn holder(files: &OpenDirectory) -> Option<u32> {
    files.file(LOCK, Access::Read).and_then(io::read_to_string).ok()?.trim().parse().ok()
}

/// Checks that this process can use the files of the node, and removes those that a killed process
/// has left incomplete.
fn check_files(files: &OpenDirectory) -> Result<(), StartError> {
    let path = files.path();
    for name in files.names().map_err(|source| cannot_use(path, None, source))? {
        let secure = || permissions::restrict_to_owner(&files.file(&name, Access::Write)?);
        let is_unfinished = name.strip_prefix(UNFINISHED).and_then(FileName::parse).is_some();
        let checked = if is_unfinished {
            files.remove(&name)
        } else if FileName::parse(&name).is_some() {
            secure()
        } else if name.starts_with(QUARANTINED) {
            // The node does not need it.
            let _ = secure();
            Ok(())
        } else {
            Ok(())
        };
        checked.map_err(|source| cannot_use(path, Some(&path.join(&name)), source))?;
    }
    Ok(())
}
