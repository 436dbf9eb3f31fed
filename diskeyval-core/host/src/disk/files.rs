//! Carries out disk operations on real files.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{DiskDone, DiskError, DiskOp, FileName, Instant};

use crate::clock::Clock;
use crate::disk::data_directory::Location;
use crate::disk::deferred_close::DeferredClose;
use crate::disk::directory::{Directory, quarantine_name, unfinished_name};
use crate::disk::open_directory::{Access, OpenDirectory};
use crate::error::too_many_open;
use crate::log::{self, warn};

/// Carries out disk operations.
pub trait DiskBackend: Send + 'static {
    /// Carries out one operation. May block.
    ///
    /// # Errors
    /// Why the operation failed, or was only done in part.
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError>;
}

/// The number of files that stay open, however low the limit of the process is.
#[cfg(any(unix, test))]
const MIN_OPEN: usize = 8;

/// How much of a new file is filled at a time, and the largest size of combined writes.
const CHUNK: usize = 1 << 20;

/// The least time between two checks of the directory. The engine asks for a read in every second,
/// so that no check is later.
const MEASURE_INTERVAL: Duration = Duration::from_millis(500);

const QUOTA_ADVICE: &str = "a disk quota is exceeded, and a node cannot see a quota in advance: \
                            raise the quota to five times the size of the data, and set \
                            `compactEvery` to an eighth of the quota";

/// The files of a directory.
#[derive(Debug)]
pub struct Files {
    directory: Directory,
    open: BTreeMap<FileName, OpenFile>,
    /// The number of files that stay open, unless more have data that is not durable yet. Only an
    /// open file survives a removal.
    max_open: usize,
    uses: u64,
    /// A buffer to combine writes to adjacent places.
    write_buffer: Vec<u8>,
    removed: DeferredClose,
    clock: Clock,
    /// When to measure the volume again.
    measure_at: Instant,
    has_met_quota: bool,
}

/// An open file.
#[derive(Debug)]
struct OpenFile {
    file: File,
    /// Whether there is written data that is not durable yet. Then the file must stay open: the
    /// system may report a write error only to those who had the file open at that time.
    dirty: bool,
    used: u64,
}

impl DiskBackend for Files {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        let description = describe_disk_op(&what);
        if matches!(what, DiskOp::Create { .. } | DiskOp::Read { .. }) {
            self.check_directory();
        }
        let done = match what {
            DiskOp::List => self.list().map(DiskDone::Listed),
            DiskOp::Create { file, size } => self.create(file, size).map(|()| DiskDone::Done),
            DiskOp::Write { file, at, parts } => {
                self.with_room(|files| files.write(file, at, &parts)).map(|()| DiskDone::Done)
            }
            DiskOp::Sync { file } => self.sync(file).map(|()| DiskDone::Done),
            DiskOp::Read { file, at, len } => self.read(file, at, len).map(DiskDone::Read),
            DiskOp::Remove { file } => self.remove(file).map(|()| DiskDone::Done),
            DiskOp::SetAside { file, under } => {
                self.set_aside(file, under).map(|()| DiskDone::Done)
            }
        };
        if done.as_ref().is_err_and(|error| error.kind() == ErrorKind::QuotaExceeded)
            && !std::mem::replace(&mut self.has_met_quota, true)
        {
            warn!(target: log::FILES, "{QUOTA_ADVICE}");
        }
        done.map_err(|error| match error.kind() {
            _ if is_full(&error) => DiskError::Full,
            _ if too_many_open(&error).is_some() => DiskError::TooManyOpen,
            ErrorKind::NotFound => DiskError::Missing,
            _ => DiskError::Failed(format!("{description}: {error}")),
        })
    }
}

impl Drop for Files {
    /// Closing a removed file would lose its content.
    fn drop(&mut self) {
        self.restore_removed();
    }
}

impl Files {
    /// Carries out operations in this directory.
    pub fn new(directory: Directory) -> Files {
        let (open, removed) = (BTreeMap::new(), DeferredClose::default());
        Files {
            directory,
            open,
            max_open: max_open_files(),
            uses: 0,
            write_buffer: Vec::new(),
            removed,
            clock: Clock::new(),
            measure_at: Instant::ZERO,
            has_met_quota: false,
        }
    }

    #[cfg(test)]
    fn open_files(&self) -> usize {
        self.open.len()
    }

    /// Writes back removed files, and measures the volume.
    fn check_directory(&mut self) {
        let now = self.clock.now();
        if now < self.measure_at {
            return;
        }
        self.restore_removed();
        // A removed file that is still open is neither listed nor free.
        if self.removed.is_idle() {
            self.measure_at = now + MEASURE_INTERVAL;
            let copies = self.directory.deleted().prune(u64::MAX);
            if let (Some(free), Ok(files)) = (self.directory.files().free_bytes(), self.list()) {
                self.directory.shared().volume.set(
                    files
                        .iter()
                        .map(|(_, size)| *size)
                        .chain([copies])
                        .fold(free, u64::saturating_add),
                );
            }
        }
    }

    /// Repeats an operation that lacks room: once removed files are closed, then with fewer open
    /// files, or without the copies of deleted keys.
    fn with_room<T>(
        &mut self,
        mut operation: impl FnMut(&mut Files) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut done = operation(self);
        if done.as_ref().is_err_and(lacks_space_or_descriptors) && self.removed.wait() {
            done = operation(self);
        }
        if done.as_ref().is_err_and(|error| too_many_open(error).is_some()) && self.close_one() {
            done = operation(self);
        }
        if done.as_ref().is_err_and(is_full) && self.directory.deleted().make_room() {
            done = operation(self);
        }
        done
    }

    fn list(&self) -> io::Result<Vec<(FileName, u64)>> {
        let mut files = Vec::new();
        for name in self.directory.files().names()? {
            let Some(file) = FileName::parse(&name) else { continue };
            let found = self.directory.files().entry(&name)?.ok_or(ErrorKind::NotFound)?;
            if !found.is_file {
                return Err(io::Error::other(format!("{file} is there, and is no file")));
            }
            files.push((file, found.size));
        }
        Ok(files)
    }

    /// Creates a file of zeros. It gets its name when it is complete and durable, so a crash leaves
    /// either the whole file or none.
    fn create(&mut self, file: FileName, size: u64) -> io::Result<()> {
        if self.restore_removed() == Location::Removed {
            // After any other error the node halts, and closes the last copy of its files. After
            // this one, it tries again.
            return Err(ErrorKind::StorageFull.into());
        }
        let (name, unfinished) = (file.to_string(), unfinished_name(file));
        if self.directory.files().entry(&name)?.is_some() {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let filled =
            self.with_room(|files| create_zeroed(files.directory.files(), &unfinished, size));
        let directory = self.directory.files();
        let created = filled.and_then(|created| {
            directory.rename(&unfinished, &name)?;
            directory.sync().map(|()| created)
        });
        match created {
            Ok(created) => {
                self.cache_open(file, created);
                Ok(())
            }
            Err(error) => {
                // Either file may exist.
                let _ = directory.remove(&unfinished);
                let _ = directory.remove(&name);
                let _ = directory.sync();
                Err(error)
            }
        }
    }

    fn write(&mut self, file: FileName, mut at: u64, parts: &[Bytes]) -> io::Result<()> {
        let mut write_buffer = std::mem::take(&mut self.write_buffer);
        let open = self.find(file)?;
        open.dirty = true;
        let mut put = |bytes: &[u8]| {
            let here = at;
            at += bytes.len() as u64;
            write_all_at(&open.file, bytes, here)
        };
        let mut write = || {
            for part in parts {
                if !write_buffer.is_empty() && write_buffer.len() + part.len() > CHUNK {
                    put(&write_buffer)?;
                    write_buffer.clear();
                }
                // Large parts, and single ones, are written without copying.
                if parts.len() == 1 || part.len() >= CHUNK {
                    put(part)?;
                } else {
                    write_buffer.extend_from_slice(part);
                }
            }
            if write_buffer.is_empty() { Ok(()) } else { put(&write_buffer) }
        };
        let written = write();
        write_buffer.clear();
        self.write_buffer = write_buffer;
        written
    }

    fn sync(&mut self, file: FileName) -> io::Result<()> {
        let open = self.find(file)?;
        open.file.sync_data()?;
        open.dirty = false;
        Ok(())
    }

    fn read(&mut self, file: FileName, at: u64, len: usize) -> io::Result<Bytes> {
        let found = self.find(file)?.file.metadata()?;
        if is_deleted(&found) {
            self.restore_removed();
        }
        let open = self.find(file)?;
        // Allocate no more than the file contains.
        let available = found.len().saturating_sub(at);
        let len = usize::try_from(available).map_or(len, |available| len.min(available));
        let mut bytes = vec![0; len];
        let mut filled = 0;
        while filled < len {
            match read_at(&open.file, &mut bytes[filled..], at + filled as u64) {
                Ok(0) => break,
                Ok(more) => filled += more,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        bytes.truncate(filled);
        evict_from_cache(&open.file, at + filled as u64, found.len());
        Ok(bytes.into())
    }

    /// Writes back all open files that another program has removed, before their content is lost.
    /// The scrub finds that other files are missing, and the node writes those again from memory.
    fn restore_removed(&mut self) -> Location {
        let location = self.directory.check();
        if location == Location::Removed {
            return location;
        }
        let removed = self
            .open
            .iter()
            .filter(|(_, open)| open.file.metadata().is_ok_and(|found| is_deleted(&found)));
        for file in removed.map(|(file, _)| *file).collect::<Vec<_>>() {
            if let Err(error) = self.restore_file(file) {
                warn!(
                    target: log::FILES, %file, %error,
                    "this file was removed by another process while it is in use, and cannot be \
                     restored"
                );
                // The file can still be read. An incomplete copy only takes space.
                let _ = self.directory.files().remove(&unfinished_name(file));
            }
        }
        location
    }

    fn restore_file(&mut self, file: FileName) -> io::Result<()> {
        let unfinished = unfinished_name(file);
        let mut copy = self.directory.files().file(&unfinished, Access::Replace)?;
        let mut bytes = vec![0; CHUNK];
        let (mut at, open) = (0, self.find(file)?);
        loop {
            let more = read_at(&open.file, &mut bytes, at)?;
            if more == 0 {
                break;
            }
            copy.write_all(&bytes[..more])?;
            at += more as u64;
        }
        copy.sync_all()?;
        self.directory.files().rename(&unfinished, &file.to_string())?;
        self.directory.files().sync()?;
        warn!(
            target: log::FILES, %file,
            "this file was removed by another process while it is in use; it is restored"
        );
        // Everything in the copy is durable.
        self.open.insert(file, OpenFile { file: copy, dirty: false, used: self.uses });
        Ok(())
    }

    fn remove(&mut self, file: FileName) -> io::Result<()> {
        let (directory, name) = (self.directory.files(), file.to_string());
        let open = self.open.remove(&file).map(|open| open.file);
        let open = open.or_else(|| directory.file(&name, Access::Read).ok());
        match directory.remove(&name) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            removed => removed?,
        }
        if let Some(open) = open {
            self.removed.close(open);
        }
        // This is needed even if the file was missing: its removal may not be durable yet.
        self.directory.files().sync()
    }

    fn set_aside(&mut self, file: FileName, under: u64) -> io::Result<()> {
        self.open.remove(&file);
        let (directory, name, aside) =
            (self.directory.files(), file.to_string(), quarantine_name(file, under));
        // A quarantined file is never overwritten.
        if directory.entry(&name)?.is_some() {
            if directory.entry(&aside)?.is_some() {
                return Err(ErrorKind::AlreadyExists.into());
            }
            directory.rename(&name, &aside)?;
        }
        self.directory.files().sync()
    }

    /// Returns an open file, and opens it if necessary.
    fn find(&mut self, file: FileName) -> io::Result<&mut OpenFile> {
        if !self.open.contains_key(&file) {
            let open =
                |files: &Files| files.directory.files().file(&file.to_string(), Access::Write);
            let opened = match open(self) {
                // Another file can be closed and opened again later.
                Err(error)
                    if too_many_open(&error).is_some()
                        && (self.close_one() || self.removed.wait()) =>
                {
                    open(self)
                }
                opened => opened,
            }?;
            self.cache_open(file, opened);
        }
        self.uses += 1;
        let open = self.open.get_mut(&file).ok_or(ErrorKind::NotFound)?;
        open.used = self.uses;
        Ok(open)
    }

    fn cache_open(&mut self, name: FileName, file: File) {
        while self.open.len() >= self.max_open && self.close_one() {}
        self.uses += 1;
        self.open.insert(name, OpenFile { file, dirty: false, used: self.uses });
    }

    /// Closes the file that was not used for the longest time. Returns `false` if all are needed.
    fn close_one(&mut self) -> bool {
        // The superblock, the current segment and the next one must stay open, since there may be
        // no descriptor left later. Between these two segments there may be the file that only
        // reserves space.
        let newest = self.open.keys().filter_map(segment).rev().nth(2);
        let is_needed = |name: &FileName| match segment(name) {
            Some(number) => newest.is_none_or(|newest| number >= newest),
            None => *name == FileName::Superblock,
        };
        let clean = self.open.iter().filter(|(name, open)| !open.dirty && !is_needed(name));
        let oldest = clean.min_by_key(|(_, open)| open.used).map(|(name, _)| *name);
        oldest.is_some_and(|oldest| self.open.remove(&oldest).is_some())
    }
}

fn segment(name: &FileName) -> Option<u64> {
    if let FileName::Segment(number) = name { Some(*number) } else { None }
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

/// Returns a sixteenth of the file descriptors of this process. With the usual 1024, that covers
/// the files of nearly every node.
fn max_open_files() -> usize {
    #[cfg(unix)]
    if let Some(limit) = rustix::process::getrlimit(rustix::process::Resource::Nofile).current {
        return usize::try_from(limit / 16).unwrap_or(usize::MAX).max(MIN_OPEN);
    }
    usize::MAX
}

/// Returns whether the disk is full, or too many files are open.
fn lacks_space_or_descriptors(error: &io::Error) -> bool {
    is_full(error) || too_many_open(error).is_some()
}

/// Returns whether a file was removed from its directory.
#[cfg(unix)]
fn is_deleted(found: &fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::nlink(found) == 0
}

/// On other systems, an open file cannot be removed.
#[cfg(not(unix))]
fn is_deleted(_: &fs::Metadata) -> bool {
    false
}

/// Drops a file up to the end of a read from the cache of the operating system, so that the next
/// read shows what the disk holds. Written data that is not durable yet stays in the cache.
#[cfg(target_os = "linux")]
fn evict_from_cache(file: &File, end: u64, size: u64) {
    // Linux drops the pieces of its cache only as a whole, and they can be larger than a read. So
    // this begins at the start of the file. Without a length it goes to the end.
    let len = std::num::NonZeroU64::new(end).filter(|_| end < size);
    // Without this, corruption is only found later.
    let _ = rustix::fs::fadvise(file, 0, len, rustix::fs::Advice::DontNeed);
}

#[cfg(not(target_os = "linux"))]
fn evict_from_cache(_: &File, _: u64, _: u64) {}

/// Creates a file with all its blocks. They are written, not only reserved: later writes then
/// change only data and no metadata, which makes each sync a third faster (ext4: 80 µs instead of
/// 130 µs).
fn create_zeroed(directory: &OpenDirectory, name: &str, size: u64) -> io::Result<File> {
    let file = directory.file(name, Access::Replace)?;
    let zeros = vec![0; usize::try_from(size).map_or(CHUNK, |size| size.min(CHUNK))];
    let mut at = 0;
    while at < size {
        let len = usize::try_from(size - at).map_or(CHUNK, |left| left.min(CHUNK));
        write_all_at(&file, &zeros[..len], at)?;
        at += len as u64;
    }
    file.sync_all()?;
    Ok(file)
}

fn write_all_at(file: &File, bytes: &[u8], at: u64) -> io::Result<()> {
    cfg_select! {
        unix => std::os::unix::fs::FileExt::write_all_at(file, bytes, at),
        _ => positioned(file, at)?.write_all(bytes),
    }
}

fn read_at(file: &File, bytes: &mut [u8], at: u64) -> io::Result<usize> {
    cfg_select! {
        unix => std::os::unix::fs::FileExt::read_at(file, bytes, at),
        _ => io::Read::read(&mut positioned(file, at)?, bytes),
    }
}

/// Only one thread uses the file, so its position stays until the next call.
#[cfg(not(unix))]
fn positioned(mut file: &File, at: u64) -> io::Result<&File> {
    io::Seek::seek(&mut file, io::SeekFrom::Start(at)).map(|_| file)
}

/// Returns `true` if the result of `what` can be reported together with that of `next`: both write
/// the same file.
pub fn completes_with(what: &DiskOp, next: &DiskOp) -> bool {
    match (what, next) {
        (
            DiskOp::Write { file, .. },
            DiskOp::Write { file: next, .. } | DiskOp::Sync { file: next },
        ) => file == next,
        _ => false,
    }
}

/// Describes an operation for error messages.
pub fn describe_disk_op(what: &DiskOp) -> String {
    match what {
        DiskOp::List => "listing the directory".to_owned(),
        DiskOp::Create { file, size } => format!("making {file} with {size} bytes"),
        DiskOp::Write { file, at, parts } => {
            let bytes: usize = parts.iter().map(|part| part.len()).sum();
            format!("writing {bytes} bytes to {file} at {at}")
        }
        DiskOp::Sync { file } => format!("making {file} durable"),
        DiskOp::Read { file, at, len } => format!("reading {len} bytes of {file} at {at}"),
        DiskOp::Remove { file } => format!("removing {file}"),
        DiskOp::SetAside { file, .. } => format!("setting {file} aside"),
    }
}

#[cfg(test)]
mod tests;
