//! The directory of a node. It is created if necessary, and used by one process at a time.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process;

use diskeyval_proto::FileName;

use crate::StartError;
use crate::disk::permissions::{self, cannot_use};
use crate::takeover::take_over;

/// The name of the lock file. Only its lock matters; the file itself always stays. It is a file because not
/// every system can lock a directory.
const LOCK: &str = "lock";

/// The prefix of files that are not complete yet.
const UNFINISHED: &str = "new-";

/// The prefix of quarantined files.
const QUARANTINED: &str = "aside-";

/// The name of the file that marks a directory while a backup is restored into it.
const RESTORING: &str = "restoring";

#[cfg(unix)]
pub(super) fn free_bytes(directory: &File) -> Option<u64> {
    // Some file systems in user space report only zeros.
    let found = rustix::fs::fstatvfs(directory).ok().filter(|found| found.f_blocks > 0)?;
    Some(found.f_bavail.saturating_mul(found.f_frsize))
}

#[cfg(not(unix))]
pub(super) fn free_bytes(_: &File) -> Option<u64> {
    None
}

/// A directory that this process has locked. Dropping this value releases it.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    /// Holds the lock until it is dropped.
    _lock: File,
    pub(super) volume: crate::VolumeGauge,
    #[cfg(unix)]
    handle: File,
}

impl Directory {
    /// Opens a directory, and creates it if it is missing. Waits up to half a second for another process to
    /// release it.
    ///
    /// # Errors
    /// Why the directory cannot be used, or which process uses it. A backup may not have been restored to its end there.
    pub fn open(path: &str) -> Result<Directory, StartError> {
        let directory = Directory::lock(path)?;
        match is_half_restored(&directory.path) {
            Ok(false) => Ok(directory),
            Ok(true) => Err(StartError::HalfRestored { path: directory.path }),
            Err(source) => Err(StartError::Directory { path: directory.path, source }),
        }
    }

    /// Opens an empty directory for a restore, and creates it if it is missing. Until [`end_restore`], [`open`](Directory::open)
    /// refuses it: a node that found a part of its files would begin with an empty store.
    pub(crate) fn begin_restore(path: &str) -> Result<Directory, StartError> {
        let failed = |source| StartError::Directory { path: path.into(), source };
        let absolute = std::path::absolute(path).map_err(failed)?;
        create_durably(&absolute, permissions::create_dir).map_err(failed)?;
        let mark = absolute.join(RESTORING);
        permissions::file().create_new(true).open(&mark).map_err(failed)?;
        // This makes the mark durable as well.
        Directory::lock(path).inspect_err(|_| {
            // Another process was faster. An error of this removal would hide that.
            let _ = fs::remove_file(&mark);
        })
    }

    fn lock(path: &str) -> Result<Directory, StartError> {
        // The path stays valid if the working directory changes later.
        let path = std::path::absolute(path)
            .map_err(|source| StartError::Directory { path: path.into(), source })?;
        let failed = |source| cannot_use(&path, None, source);
        // A directory that exists keeps its mode, which its owner may have chosen: the files have modes of their own.
        create_durably(&path, permissions::create_dir).map_err(failed)?;
        let lock_file = path.join(LOCK);
        let lock = lock_file_at(&lock_file).map_err(|refusal| match refusal {
            LockError::Held { holder } => StartError::DirectoryInUse { path: path.clone(), holder },
            LockError::Failed(source) => cannot_use(&path, Some(&lock_file), source),
        })?;
        check_files(&path)?;
        // Otherwise the node would halt as soon as it creates a file.
        #[cfg(unix)]
        rustix::fs::access(&path, rustix::fs::Access::WRITE_OK).map_err(|error| failed(error.into()))?;
        let directory = Directory {
            _lock: lock,
            volume: Default::default(),
            #[cfg(unix)]
            handle: File::open(&path).map_err(failed)?,
            path: path.clone(),
        };
        // Makes the directory entry of the lock durable, and the removal of files.
        directory.sync().map_err(failed)?;
        Ok(directory)
    }

    /// Returns the path of a file.
    pub(crate) fn path_of(&self, file: FileName) -> PathBuf {
        self.path.join(file.to_string())
    }

    /// Returns the path of a file that is not complete yet.
    pub(crate) fn unfinished_path(&self, file: FileName) -> PathBuf {
        self.path.join(format!("{UNFINISHED}{file}"))
    }

    /// Returns the path of a quarantined file.
    pub(crate) fn quarantine_path(&self, file: FileName, under: u64) -> PathBuf {
        self.path.join(format!("{QUARANTINED}{under:016x}-{file}"))
    }

    pub(crate) fn entries(&self) -> io::Result<fs::ReadDir> {
        fs::read_dir(&self.path)
    }

    /// Returns the bytes that this user can still write, if the system tells.
    pub(crate) fn free_bytes(&self) -> Option<u64> {
        #[cfg(unix)]
        return free_bytes(&self.handle);
        #[cfg(not(unix))]
        None
    }

    pub(crate) fn deleted(&self) -> super::deleted::Deleted {
        super::deleted::Deleted::within(&self.path)
    }

    /// Makes the creation and removal of files durable.
    pub(crate) fn sync(&self) -> io::Result<()> {
        #[cfg(unix)]
        sync(&self.handle)?;
        // On other systems a directory cannot be opened, and its entries are durable together with the files.
        Ok(())
    }
}

/// Lets nodes start in a directory whose files are complete and durable.
pub(crate) fn end_restore(path: &Path) -> io::Result<()> {
    fs::remove_file(path.join(RESTORING))?;
    #[cfg(unix)]
    sync(&File::open(path)?)?;
    Ok(())
}

/// Returns whether a restore into this directory has begun, and not ended.
pub(crate) fn is_half_restored(path: &Path) -> io::Result<bool> {
    fs::exists(path.join(RESTORING))
}

/// Creates a directory with its parents, and makes each durable.
pub(crate) fn create_durably(path: &Path, create: fn(&Path) -> io::Result<()>) -> io::Result<()> {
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
    #[cfg(unix)]
    sync(&File::open(parent)?)?;
    Ok(())
}

/// Makes the entries of a directory durable. Some file systems (shared folders of virtual machines, and some
/// in user space) do not support that, and their error does not mention it.
#[cfg(unix)]
fn sync(directory: &File) -> io::Result<()> {
    directory.sync_all().map_err(|error| match error.kind() {
        ErrorKind::InvalidInput | ErrorKind::Unsupported => {
            let why =
                format!("this file system cannot fsync a directory, so a crash could lose files ({error})");
            io::Error::new(ErrorKind::Unsupported, why)
        }
        _ => error,
    })
}

enum LockError {
    Held { holder: Option<u32> },
    Failed(io::Error),
}

fn lock_file_at(path: &Path) -> Result<File, LockError> {
    let lock = permissions::file().create(true).truncate(false).open(path).map_err(LockError::Failed)?;
    take_over(ErrorKind::WouldBlock, || Ok(lock.try_lock()?)).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => LockError::Held {
            holder: fs::read_to_string(path).ok().and_then(|text| text.trim().parse().ok()),
        },
        _ => LockError::Failed(error),
    })?;
    // The process id is shown to people, and in the error of the next process. A full disk must not prevent
    // the start.
    let _ = lock
        .set_len(0)
        .and_then(|()| io::Write::write_all(&mut &lock, format!("{}\n", process::id()).as_bytes()));
    Ok(lock)
}

/// Checks that this process can use the files of the node, and removes those that a killed process has left incomplete.
fn check_files(path: &Path) -> Result<(), StartError> {
    for entry in fs::read_dir(path).map_err(|source| cannot_use(path, None, source))? {
        let name = entry.map_err(|source| cannot_use(path, None, source))?.file_name();
        let (file, Some(name)) = (path.join(&name), name.to_str()) else { continue };
        let is_unfinished = name.strip_prefix(UNFINISHED).and_then(FileName::parse).is_some();
        let checked = if is_unfinished {
            fs::remove_file(&file)
        } else if FileName::parse(name).is_some() {
            permissions::secure(&file)
        } else if name.starts_with(QUARANTINED) {
            // The node does not need it.
            let _ = permissions::secure(&file);
            Ok(())
        } else {
            Ok(())
        };
        checked.map_err(|source| cannot_use(path, Some(&file), source))?;
    }
    Ok(())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn an_error_explains_that_a_directory_cannot_be_synced() {
        sync(&File::open("/").expect("it is there")).expect("it can be synced");
        // This directory exists everywhere.
        let refused = sync(&File::open("/proc").expect("it is there")).expect_err("nothing there is kept");
        let error = StartError::Directory { path: "data".into(), source: refused }.to_string();
        assert!(error.contains("cannot fsync a directory") && error.contains("ext4"), "{error}");
    }
}
