//! `backup export`: writes keys of a backup as lines, without building its state.
//!
//! No line leaves before the checksum at the end of the backup has matched, since an `import` may
//! be reading them. So a file is read twice, and the lines from a pipe are held back.

use std::io::{self, Read, Seek};
use std::path::Path;
use std::time::Duration;

use diskeyval_host::command::{Piece, Reply, write_export_line};
use diskeyval_host::{io_error_text, verify_backup};
use diskeyval_mio::{BackupError, Bytes, KeyRange};
use diskeyval_proto::internal::{BackupPair, BackupPairs};

use super::spool::Spool;
use super::{Input, failed_check, since_1970};
use crate::commands::save_stream;
use crate::exit::Failure;
use crate::log;
use crate::table::count;

/// How many bytes are read at once.
const CHUNK_BYTES: usize = 256 << 10;

/// Exports the keys with a prefix, and says how many of them an export cannot have.
pub(super) fn run(path: &Path, prefix: &[u8], to: &str) -> Result<(), Failure> {
    let input = Input::open(path).map_err(failed_check)?;
    let date = since_1970();
    let pairs = BackupPairs::new(KeyRange::prefix(prefix), date);
    let mut export = Export { input, path, pairs, date, written: 0, expired: 0, leased: 0 };
    let mut held = export.check().map_err(failed_check)?;
    let next_piece = || {
        let chunk = match &mut held {
            Some(lines) => read_chunk(lines).map_err(|error| {
                Failure::failed(format!("cannot read a temporary file: {}", io_error_text(&error)))
            })?,
            None => export.next_lines().map_err(failed_check)?,
        };
        Ok(chunk.map_or_else(|| Piece::End(Ok(Reply::Sent(export.written as u64))), Piece::Chunk))
    };
    save_stream(next_piece, to)?;
    for (keys, why) in
        [(export.expired, "expired since the backup"), (export.leased, "held by a lease or lock")]
    {
        if keys > 0 {
            log::notice(&format!("{} left out: {why}", count(keys as u64, "key is", "keys are")));
        }
    }
    Ok(())
}

struct Export<'p> {
    input: Input,
    path: &'p Path,
    pairs: BackupPairs,
    /// The time since 1970 from which all times to live count.
    date: Duration,
    written: usize,
    expired: usize,
    leased: usize,
}

impl Export<'_> {
    /// Reads the whole backup. Returns all lines if it cannot be read again.
    fn check(&mut self) -> Result<Option<impl Read + use<>>, BackupError> {
        let _progress = self.input.progress();
        if self.input.size().is_some() {
            verify_backup(&mut self.input, self.path)?;
            self.input
                .file
                .iter_mut()
                .try_for_each(Seek::rewind)
                .map_err(|source| self.unreadable(source))?;
            return Ok(None);
        }
        let mut spool = Spool::default();
        while let Some(lines) = self.next_lines()? {
            spool.push(&lines);
        }
        spool.into_reader().map(Some).map_err(|source| self.unreadable(source))
    }

    /// Returns the lines of the next part of the backup, or `None` at its end.
    fn next_lines(&mut self) -> Result<Option<Bytes>, BackupError> {
        let damaged = |source| BackupError::Damaged { path: self.path.into(), source };
        let Some(chunk) = read_chunk(&mut self.input).map_err(|source| self.unreadable(source))?
        else {
            self.expired = self.pairs.finish().map_err(damaged)?;
            return Ok(None);
        };
        let mut lines = String::new();
        for BackupPair { key, value, ttl, has_lease } in self.pairs.push(&chunk).map_err(damaged)? {
            // A lease cannot be carried to another cluster.
            self.leased += usize::from(has_lease);
            self.written += usize::from(
                !has_lease
                    && write_export_line(&mut lines, &key, &value, ttl.map(|ttl| (ttl, self.date))),
            );
        }
        Ok(Some(lines.into()))
    }

    fn unreadable(&self, source: io::Error) -> BackupError {
        BackupError::File { path: self.path.into(), source }
    }
}

/// Returns the next bytes, or `None` at the end.
fn read_chunk(input: &mut impl Read) -> io::Result<Option<Bytes>> {
    let mut chunk = Vec::with_capacity(CHUNK_BYTES);
    let len = input.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
    Ok((len > 0).then(|| chunk.into()))
}
