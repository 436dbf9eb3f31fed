//! Answers that come in chunks through the connection, each chunk after a line with its length.

use std::io::{self, Read};
use std::path::Path;

use diskeyval_host::command::{Call, CallerCommand, Piece};

use super::Connection;
use crate::commands::Target;
use crate::exit::Failure;
use crate::paths;

/// What a node of an older version answers to commands with the word `attached` before them.
pub(super) const IS_OLDER: &[u8] = br#"error: "attached" is no command"#;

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
        let name = call.given.row.name();
        // Older nodes know `record` only without a file.
        let line = if name == "record" { name.into() } else { call.line() };
        let first = self.exchange(&[b"attached ", &line[..]].concat());
        let unknown = format!(r#"error: "{name}" is no command"#);
        let is_older = first
            .as_ref()
            .is_ok_and(|line| line.starts_with(IS_OLDER) || line.starts_with(unknown.as_bytes()));
        match command {
            _ if !is_older => self.piece(first),
            CallerCommand::Backup { file } => self.backup_by_node(file),
            CallerCommand::Record { .. } => Err(Failure::failed(
                "the node is of an older version, which has no flight recorder: update it",
            )),
            _ => Err(Failure::failed(format!(
                "the node is older than 0.1.3, and has no `{name}`: update it, or use `scan`"
            ))),
        }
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

    /// Has a node of an older version write the file. It does so as it sees the file system.
    fn backup_by_node(&mut self, file: &str) -> Result<Piece, Failure> {
        let file = paths::expand(file.as_ref()).map_err(Failure::input)?;
        if file == Path::new("-") {
            return Err(Failure::failed(
                "the node is of an older version, which writes backups only to files: name one",
            ));
        }
        let path = std::path::absolute(file).map_err(Failure::failed)?;
        let shown = path.display().to_string();
        let answer = self.request(&Call::of("backup", &[shown.as_bytes()])?)?;
        #[cfg(unix)]
        if answer.starts_with(b"ok ") {
            // The file belongs to the user of the node.
            let secured =
                std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o600));
            if secured.is_err_and(|error| error.kind() == io::ErrorKind::NotFound) {
                return Err(Failure::failed(format!(
                    "the node has written {shown} where this command does not see it, as in a container or in a service with PrivateTmp: update the node, or name a directory that both see"
                )));
            }
        }
        self.piece(Ok(answer))
    }
}
