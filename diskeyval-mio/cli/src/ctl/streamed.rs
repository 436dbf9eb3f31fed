//! Answers that are too long for a line, such as a backup.
//!
//! The node sends them in chunks, each after a line with its length. A line that is no number ends
//! the stream, and is the answer.

use std::io::{self, Read};

use diskeyval_host::command::{Call, CallerCommand, Piece};

use super::Connection;
use crate::exit::Failure;

impl Connection<'_> {
    /// Sends a command whose answer is streamed, and returns the first piece of that answer.
    pub(super) fn open_stream(&mut self, command: &CallerCommand) -> Result<Piece, Failure> {
        let call = match command {
            CallerCommand::Keys { prefix } => Call::of("keys", &[prefix]),
            CallerCommand::Export { prefix, is_local: true, .. } => {
                Call::of("export --local", &[prefix])
            }
            CallerCommand::Export { prefix, is_local: false, .. } => Call::of("export", &[prefix]),
            CallerCommand::Backup { file } => Call::of("backup", &[file.as_bytes()]),
            // The only other command with such an answer.
            _ => Call::of("record", &[b"-"]),
        }?;
        // This process writes the file, since the node may see another file system, or run as
        // another user. `attached` asks the node to send the content through the connection.
        let request = [b"attached ", &call.line()[..]].concat();
        let piece = self.exchange(&request).and_then(|line| self.read_announced(&line));
        piece.map_err(|error| self.incomplete(&error))
    }

    /// Returns the next piece of the stream.
    pub(super) fn continue_stream(&mut self) -> Result<Piece, Failure> {
        let piece = self.read_line().and_then(|line| self.read_announced(&line));
        piece.map_err(|error| self.incomplete(&error))
    }

    /// Reads the chunk that a line announces. Any other line is the answer.
    fn read_announced(&mut self, line: &[u8]) -> io::Result<Piece> {
        let line = String::from_utf8_lossy(line.trim_ascii_end());
        let Ok(length) = line.parse() else {
            return Ok(Piece::Answer(line.into_owned()));
        };
        let mut chunk = vec![0; length];
        self.answers.read_exact(&mut chunk)?;
        Ok(Piece::Chunk(chunk.into()))
    }

    /// Returns the failure for a stream that has broken off.
    fn incomplete(&mut self, error: &io::Error) -> Failure {
        // The rest of a chunk could still arrive, and would be taken for the answer to the next
        // command.
        let why = self.give_up(error);
        Failure::failed(format!("{why}: the output is incomplete, so no file is left"))
    }
}
