//! Keeps what the check reads from a pipe, so that it can be read again for the writes.

use std::io::{self, Cursor, ErrorKind, Read, Seek, Write};

use diskeyval_host::io_error_text;

use super::MIB;
use super::temporary::Temporary;

/// A pipe with up to so many bytes is kept in memory.
const KEPT_IN_MEMORY: usize = 8 * MIB;

pub(super) struct Pipe {
    /// `None` after its end: a terminal would be read again.
    input: Option<Box<dyn Read>>,
    start: Vec<u8>,
    /// Takes the place of `start` once that is full.
    file: Option<Temporary>,
    create: fn() -> io::Result<Temporary>,
    /// Why there is no file. The check was broken off then, and the rest of the pipe is unread.
    pub(super) lacks_file: Option<io::Error>,
}

impl Pipe {
    pub(super) fn new(input: Box<dyn Read>, create: fn() -> io::Result<Temporary>) -> Pipe {
        Pipe { input: Some(input), start: Vec::new(), file: None, create, lacks_file: None }
    }

    /// Returns the pipe from its beginning.
    pub(super) fn rewound(self) -> io::Result<Box<dyn Read>> {
        let rest = self.input.unwrap_or_else(|| Box::new(io::empty()));
        Ok(match self.file {
            Some(Temporary { mut file, .. }) => Box::new(file.rewind().map(|()| file.chain(rest))?),
            None => Box::new(Cursor::new(self.start).chain(rest)),
        })
    }

    fn keep(&mut self, bytes: &[u8]) -> io::Result<()> {
        if let Some(file) = &mut self.file {
            return file.write_all(bytes);
        }
        self.start.extend_from_slice(bytes);
        if self.start.len() <= KEPT_IN_MEMORY {
            return Ok(());
        }
        match (self.create)() {
            Ok(file) => self.file.insert(file).write_all(&std::mem::take(&mut self.start)),
            Err(error) => Err(self.lacks_file.insert(error).kind().into()),
        }
    }
}

impl Read for Pipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Some(error) = &self.lacks_file {
            return Err(error.kind().into());
        }
        let Some(input) = self.input.as_mut().filter(|_| !buffer.is_empty()) else { return Ok(0) };
        let read = input.read(buffer)?;
        if read == 0 {
            self.input = None;
        }
        self.keep(&buffer[..read]).map(|()| read).map_err(|error| {
            let why = format!(
                "its copy in TMPDIR has failed: {}; import a regular file, or the pipe in parts",
                io_error_text(&error)
            );
            io::Error::new(ErrorKind::InvalidData, why)
        })
    }
}
