//! Answers that come in chunks through the connection, each chunk after a line with its length.

use std::io::{self, Read};

use diskeyval_host::command::{Call, CallerCommand, Piece};

use super::Connection;
use crate::exit::Failure;

impl Connection<'_> {
    /// Sends a command, and returns the first piece of its answer.
    pub(super) fn attach(&mut self, command: &CallerCommand) -> Result<Piece, Failure> {
        let call = match command {
            CallerCommand::Keys { prefix } => Call::of("keys", &[prefix]),
            CallerCommand::Export { prefix, is_local, .. } => {
                Call::of(if *is_local { "export --local" } else { "export" }, &[prefix])
            }
            CallerCommand::Backup { file } => Call::of("backup", &[file.as_bytes()]),
            _ => Call::of("record", &[b"-"]),
        }?;
        let first = self.exchange(&[b"attached ", &call.line()[..]].concat());
        self.piece(first)
    }

    /// Returns the chunk that a line announces, or else the line as the answer.
    pub(super) fn piece(&mut self, line: io::Result<Vec<u8>>) -> Result<Piece, Failure> {
        let piece = line.and_then(|line| {
            let line = String::from_utf8_lossy(line.trim_ascii_end());
            let Ok(length) = line.parse() else { return Ok(Piece::Answer(line.into_owned())) };
            let mut chunk = vec![0; length];
            self.answers.read_exact(&mut chunk).map(|()| Piece::Chunk(chunk.into()))
        });
        piece.map_err(|error| {
            Failure::failed(format!("{}: the output is incomplete, so no file is left", self.lose(&error)))
        })
    }
}
