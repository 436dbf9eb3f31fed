//! Files in the temporary directory, which may be memory, or share a disk with a node.

use std::fs::File;
use std::io::{self, Write};

use crate::table::size;

/// The most bytes of a file, however much room there is.
const LARGEST: u64 = 64 << 30;

/// A file without a name, which takes at most half of the free space.
pub(super) struct Temporary {
    pub(super) file: File,
    pub(super) length: u64,
    limit: u64,
}

impl Temporary {
    pub(super) fn new() -> io::Result<Temporary> {
        let file = tempfile::tempfile()?;
        let limit = free_bytes(&file).map_or(LARGEST, |free| LARGEST.min(free / 2));
        Ok(Temporary { file, length: 0, limit })
    }

    #[cfg(test)]
    pub(super) fn with_limit(limit: u64) -> io::Result<Temporary> {
        Ok(Temporary { limit, ..Temporary::new()? })
    }
}

impl Write for Temporary {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.length + bytes.len() as u64 > self.limit {
            return Err(io::Error::other(format!(
                "it needs more than {} (the limit is half of the free space, and at most {})",
                size(self.limit),
                size(LARGEST)
            )));
        }
        self.file.write(bytes).inspect(|written| self.length += *written as u64)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(unix)]
fn free_bytes(file: &File) -> Option<u64> {
    // Some file systems have no size.
    let found = rustix::fs::fstatvfs(file).ok().filter(|found| found.f_blocks > 0)?;
    Some(found.f_bavail.saturating_mul(found.f_frsize))
}

#[cfg(not(unix))]
fn free_bytes(_: &File) -> Option<u64> {
    None
}
