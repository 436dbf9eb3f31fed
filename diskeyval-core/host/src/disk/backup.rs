//! Backups in files.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use diskeyval_proto::internal::{BYTES_FOLLOW_BACKUP, BackupSummary, BackupVerifier};
use diskeyval_proto::{Backup, BackupReader, BackupStream, BadBackup, Error, Fault};

use crate::error::StartError;

/// Why a backup was not written, read or restored.
#[derive(Debug)]
#[non_exhaustive]
pub enum BackupError {
    /// The file cannot be written or read.
    File {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The file is not a backup, or a part of it is damaged or missing.
    Damaged {
        /// The file.
        path: PathBuf,
        /// Where, and what is wrong.
        source: BadBackup,
    },
    /// The memory of the node is corrupted, so its keys cannot be backed up. Use another node.
    Memory(Fault),
    /// The directory cannot be used.
    Directory(StartError),
    /// The directory has files already.
    NotEmpty {
        /// The directory.
        path: PathBuf,
    },
    /// The backup was not restored.
    Refused(Error),
}

impl fmt::Display for BackupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BackupError::File { path, source } => {
                let path = path.display();
                let remedy = match source.kind() {
                    io::ErrorKind::AlreadyExists => {
                        return write!(f, "{path} exists already: choose another name");
                    }
                    io::ErrorKind::PermissionDenied => {
                        "let this user use the file, or choose another one"
                    }
                    io::ErrorKind::StorageFull
                    | io::ErrorKind::QuotaExceeded
                    | io::ErrorKind::FileTooLarge => "make room there",
                    _ => "check the path",
                };
                write!(f, "{path}: {source}; {remedy}")
            }
            BackupError::Damaged { path, source: BadBackup { at, why } }
                if why == BYTES_FOLLOW_BACKUP =>
            {
                write!(
                    f,
                    "{}: {why}, perhaps a message from stderr; the backup is the first {at} \
                     bytes, so copy them with `head -c {at}`",
                    path.display()
                )
            }
            BackupError::Damaged { path, source } => {
                write!(f, "{}: {source}; use another copy or an older backup", path.display())
            }
            BackupError::Memory(fault) => write!(f, "no backup was written: {fault}"),
            BackupError::Directory(error) => error.fmt(f),
            BackupError::NotEmpty { path } => {
                write!(f, "{} is not empty: restore into a new directory", path.display())
            }
            BackupError::Refused(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for BackupError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            BackupError::File { source, .. } => Some(source),
            BackupError::Damaged { source, .. } => Some(source),
            BackupError::Directory(error) => error.source(),
            BackupError::Memory(_) | BackupError::NotEmpty { .. } | BackupError::Refused(_) => None,
        }
    }
}

impl From<Error> for BackupError {
    fn from(error: Error) -> BackupError {
        BackupError::Refused(error)
    }
}

impl From<StartError> for BackupError {
    fn from(error: StartError) -> BackupError {
        BackupError::Directory(error)
    }
}

/// Writes a backup to a new file, and returns its revision when the file is durable. Only its owner
/// can read the file. One that exists is not overwritten.
///
/// # Errors
/// The file exists or cannot be written. Nothing of it is left then.
pub fn save_backup(backup: BackupStream, path: impl AsRef<Path>) -> Result<u64, BackupError> {
    let revision = backup.revision();
    save_chunks(backup.map(|chunk| chunk.map_err(BackupError::Memory)), path)?;
    Ok(revision)
}

/// Writes the chunks of a backup to a new file, as [`save_backup`] does. The file gets its name
/// when it is complete.
///
/// # Errors
/// As [`save_backup`], and the first one among the chunks.
pub fn save_chunks<E: From<BackupError>>(
    mut chunks: impl Iterator<Item = Result<Bytes, E>>,
    path: impl AsRef<Path>,
) -> Result<(), E> {
    let path = path.as_ref();
    let failed = |source| E::from(BackupError::File { path: path.to_path_buf(), source });
    // This is checked again at the end, but then the work is done.
    if fs::symlink_metadata(path).is_ok() {
        return Err(failed(io::ErrorKind::AlreadyExists.into()));
    }
    let directory = path
        .parent()
        .filter(|directory| !directory.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    let mut write = |mut file: &File| {
        chunks.try_for_each(|chunk| file.write_all(&chunk?).map_err(failed))?;
        file.sync_all().map_err(failed)
    };
    #[cfg(target_os = "linux")]
    if let Some((file, link)) = unnamed_file(directory) {
        use rustix::fs::{AtFlags, CWD, linkat};
        write(&file)?;
        linkat(CWD, link, CWD, path, AtFlags::SYMLINK_FOLLOW)
            .map_err(|error| failed(error.into()))?;
        return sync(directory).map_err(failed);
    }
    // A kill leaves this file. With the same extension, whatever prunes old backups removes it.
    let extension =
        path.extension().map_or_default(|extension| format!(".{}", extension.display()));
    let file = tempfile::Builder::new()
        .prefix(".incomplete-")
        .suffix(&extension)
        .tempfile_in(directory)
        .map_err(failed)?;
    write(file.as_file())?;
    file.persist_noclobber(path).map_err(|error| failed(error.error))?;
    sync(directory).map_err(failed)
}

/// Creates a file that vanishes with this process, and returns the path by which it can be given a
/// name. Not every file system can.
#[cfg(target_os = "linux")]
fn unnamed_file(directory: &Path) -> Option<(File, PathBuf)> {
    use rustix::fd::AsRawFd;
    use rustix::fs::{Mode, OFlags, open};

    let file = open(
        directory,
        OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC,
        Mode::RUSR | Mode::WUSR,
    )
    .ok()?;
    let link = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
    link.exists().then(|| (file.into(), link))
}

/// Makes the names in a directory durable, where the file system can do that.
fn sync(directory: &Path) -> io::Result<()> {
    #[cfg(unix)]
    match File::open(directory)?.sync_all() {
        Err(error)
            if !matches!(
                error.kind(),
                io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported
            ) =>
        {
            return Err(error);
        }
        Ok(()) | Err(_) => {}
    }
    #[cfg(not(unix))]
    let _ = directory;
    Ok(())
}

/// Reads and verifies a backup.
///
/// # Errors
/// The file cannot be read, or is not a whole backup. The error names the first byte that cannot be
/// used.
pub fn read_backup(path: impl AsRef<Path>) -> Result<Backup, BackupError> {
    let path = path.as_ref();
    read_backup_from(
        File::open(path)
            .map_err(|source| BackupError::File { path: path.to_path_buf(), source })?,
        path,
    )
}

/// Works like [`read_backup`] on any input. Errors call it `path`.
///
/// # Errors
/// As [`read_backup`].
pub fn read_backup_from(mut file: impl Read, path: &Path) -> Result<Backup, BackupError> {
    let mut reader = BackupReader::default();
    read_chunks(&mut file, path, &mut |chunk| reader.push(chunk))?;
    reader.finish().map_err(|source| BackupError::Damaged { path: path.to_path_buf(), source })
}

/// Works like [`read_backup_from`] in little memory, since it keeps no key.
///
/// # Errors
/// As [`read_backup`].
pub fn verify_backup(mut file: impl Read, path: &Path) -> Result<BackupSummary, BackupError> {
    let mut verifier = BackupVerifier::default();
    read_chunks(&mut file, path, &mut |chunk| verifier.push(chunk))?;
    verifier.finish().map_err(|source| BackupError::Damaged { path: path.to_path_buf(), source })
}

fn read_chunks(
    file: &mut dyn Read,
    path: &Path,
    take: &mut dyn FnMut(&[u8]) -> Result<(), BadBackup>,
) -> Result<(), BackupError> {
    let (path, mut buffer) = (|| path.to_path_buf(), vec![0; 1 << 20]);
    loop {
        match file.read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(read) => take(&buffer[..read])
                .map_err(|source| BackupError::Damaged { path: path(), source })?,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(source) => return Err(BackupError::File { path: path(), source }),
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn the_message_names_the_file_and_the_remedy() {
        let path = PathBuf::from("backup.dkv");
        let source = BadBackup { at: 7, why: "the rest is missing".to_string() };
        let damaged = BackupError::Damaged { path: path.clone(), source };
        assert_eq!(
            format!("{damaged}"),
            "backup.dkv: the backup cannot be used from byte 7 on: the rest is missing; use \
             another copy or an older backup"
        );
        let full =
            BackupError::File { path: path.clone(), source: io::ErrorKind::StorageFull.into() };
        assert_eq!(format!("{full}"), "backup.dkv: no storage space; make room there");
        assert!(format!("{}", BackupError::NotEmpty { path }).contains("new directory"));
    }
}
