//! Holds bytes back: in a temporary file if they are many.

use std::fs::File;
use std::io::{self, Cursor, Read, Seek, Write};

/// More bytes than these go to the file.
const KEPT_IN_MEMORY: usize = 1 << 20;

/// What the file cannot take stays in memory: a container may have no temporary directory, or a
/// small one.
#[derive(Default)]
pub(super) struct Spool {
    /// It has no name, and only its owner can read it.
    file: Option<File>,
    /// The bytes at the start of the file that were written without an error.
    stored: u64,
    has_failed: bool,
    /// The bytes after those in the file.
    rest: Vec<u8>,
}

impl Spool {
    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.rest.extend_from_slice(bytes);
        if self.rest.len() > KEPT_IN_MEMORY && !self.has_failed {
            self.has_failed = self.store().is_err();
        }
    }

    /// Returns all bytes.
    pub(super) fn into_reader(self) -> io::Result<impl Read> {
        let stored: Box<dyn Read> = match self.file {
            Some(mut file) => {
                file.rewind()?;
                Box::new(file.take(self.stored))
            }
            None => Box::new(io::empty()),
        };
        Ok(stored.chain(Cursor::new(self.rest)))
    }

    fn store(&mut self) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(tempfile::tempfile()?),
        };
        file.write_all(&self.rest)?;
        self.stored += self.rest.len() as u64;
        self.rest.clear();
        Ok(())
    }
}
