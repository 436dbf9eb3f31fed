//! Backups and recordings, which come through the connection.

use std::fs;
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::PermissionsExt;

use diskeyval_host::save_chunks;
use diskeyval_mio::{BackupError, Bytes};

use super::Connection;
use crate::commands::print;
use crate::exit::Failure;

/// What a node of an older version answers to commands with the word `attached` before them.
pub(super) const IS_OLDER: &[u8] = br#"error: "attached" is no command"#;

impl Connection<'_> {
    /// Writes a backup to a new file here. The node may see other files.
    pub(super) fn backup(&mut self, file: &str) -> Result<(), Failure> {
        refuse_existing(file)?;
        let first = self.request(format!("attached backup {file}").as_bytes())?;
        if first.starts_with(IS_OLDER) {
            return self.backup_by_node(file);
        }
        self.save(first, file)
    }

    /// Writes the flight recording of the node to a new file here.
    pub(super) fn record(&mut self, file: &[u8]) -> Result<(), Failure> {
        let file = str::from_utf8(file).ok().filter(|file| !file.is_empty());
        let file =
            file.ok_or_else(|| Failure::input("the command is `record FILE`, with a name in UTF-8"))?;
        refuse_existing(file)?;
        let first = self.request(b"attached record")?;
        if first.starts_with(IS_OLDER) || first.starts_with(br#"error: "record" is no command"#) {
            return Err(Failure::failed(
                "the node is of an older version, which has no flight recorder: update it",
            ));
        }
        self.save(first, file)
    }

    /// Writes the chunks that follow the line `first` to a file, and prints the answer after them.
    fn save(&mut self, first: Vec<u8>, file: &str) -> Result<(), Failure> {
        let mut chunks = Chunks { node: self, line: first };
        if chunks.length().is_some() {
            let saved = save_chunks(&mut chunks, file);
            // What comes next is the answer to the next command.
            while let Some(Ok(_)) = chunks.next() {}
            saved?;
        }
        print(&chunks.line)
    }

    /// Has a node of an older version write the file. It does so as it sees the file system.
    fn backup_by_node(&mut self, file: &str) -> Result<(), Failure> {
        let path = std::path::absolute(file).map_err(Failure::failed)?;
        let shown = path.display().to_string();
        if shown.contains('\n') {
            return Err(Failure::input("a node of an older version takes no file name with a line break"));
        }
        let answer = self.request(format!("backup {shown}").as_bytes())?;
        if answer.starts_with(b"ok ") {
            // The file belongs to the user of the node.
            let secured = fs::set_permissions(&path, fs::Permissions::from_mode(0o600));
            if secured.is_err_and(|error| error.kind() == ErrorKind::NotFound) {
                return Err(Failure::failed(format!(
                    "the node has written {shown} where this command does not see it, as in a container or in a service with PrivateTmp: update the node, or name a directory that both see"
                )));
            }
        }
        print(&answer)
    }
}

fn refuse_existing(file: &str) -> Result<(), Failure> {
    match fs::symlink_metadata(file) {
        Ok(_) => Err(BackupError::File { path: file.into(), source: ErrorKind::AlreadyExists.into() }.into()),
        Err(_) => Ok(()),
    }
}

/// The chunks of a backup, each after a line with its length.
struct Chunks<'c, 'a> {
    node: &'c mut Connection<'a>,
    /// The line before the next chunk, or the answer after the last one.
    line: Vec<u8>,
}

impl Chunks<'_, '_> {
    fn length(&self) -> Option<usize> {
        str::from_utf8(&self.line).ok()?.trim_end().parse().ok()
    }

    fn read(&mut self, length: usize) -> Result<Bytes, Failure> {
        let mut chunk = vec![0; length];
        self.node.answers.read_exact(&mut chunk).map_err(ended)?;
        self.line = self.node.answer()?;
        Ok(chunk.into())
    }
}

impl Iterator for Chunks<'_, '_> {
    type Item = Result<Bytes, Failure>;

    fn next(&mut self) -> Option<Result<Bytes, Failure>> {
        match self.length() {
            Some(length) => Some(self.read(length)),
            None if self.line.starts_with(b"ok ") => None,
            None => Some(Err(Failure::failed(String::from_utf8_lossy(&self.line).trim_end()))),
        }
    }
}

fn ended(error: io::Error) -> Failure {
    Failure::failed(format!("the node ended before the file was complete, so there is none: {error}"))
}
