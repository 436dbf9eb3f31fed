//! The operations of `by_descriptor.rs`, for systems on which a directory cannot be opened.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use super::{Access, Entry};
use crate::disk::permissions;

#[derive(Debug)]
pub(crate) struct OpenDirectory {
    path: PathBuf,
}

impl OpenDirectory {
    pub(crate) fn open(path: &Path) -> io::Result<OpenDirectory> {
        fs::metadata(path).map(|_| OpenDirectory { path: path.into() })
    }

    pub(crate) fn subdirectory(&self, name: &str) -> io::Result<OpenDirectory> {
        OpenDirectory::open(&self.path.join(name))
    }

    /// Does nothing: the path leads to the other directory already.
    pub(crate) fn replace_by(&self, _: OpenDirectory) {}

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn is_at_its_path(&self) -> bool {
        true
    }

    pub(crate) fn try_lock(&self) -> io::Result<Option<File>> {
        Ok(None)
    }

    pub(crate) fn check_writable(&self) -> io::Result<()> {
        Ok(())
    }

    pub(crate) fn file(&self, name: &str, access: Access) -> io::Result<File> {
        let mut options = permissions::file();
        match access {
            Access::Read => options.write(false),
            Access::Write => &mut options,
            Access::Append => options.append(true),
            Access::WriteOrCreate => options.create(true).truncate(false),
            Access::Replace => options.create(true).truncate(true),
            Access::CreateNew => options.create_new(true),
        }
        .open(self.path.join(name))
    }

    pub(crate) fn create_subdirectory(&self, name: &str) -> io::Result<()> {
        match permissions::create_dir(&self.path.join(name)) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
            created => created,
        }
    }

    pub(crate) fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            names.extend(entry?.file_name().into_string().ok());
        }
        Ok(names)
    }

    pub(crate) fn entry(&self, name: &str) -> io::Result<Option<Entry>> {
        let found = match fs::metadata(self.path.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            found => found?,
        };
        let written_at =
            found.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        Ok(Some(Entry { is_file: found.is_file(), size: found.len(), written_at }))
    }

    pub(crate) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path.join(name))
    }

    /// Does nothing: the entries of a directory are durable together with its files.
    pub(crate) fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    pub(crate) fn free_bytes(&self) -> Option<u64> {
        None
    }
}
