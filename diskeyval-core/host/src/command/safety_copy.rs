//! The file in which `delete --prefix` saves keys before it deletes them. It is an export, with [`Mark`]s as comments.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, ErrorKind, Write};
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::Status;
use diskeyval_proto::internal::{Lifetime, StatusExt, millis};
use serde::{Deserialize, Serialize};

use super::answer::json;
use super::stream::export_line;
use super::{from_hex, to_hex};
use crate::disk::deleted::Deleted;
use crate::disk::permissions;
use crate::driver::clock::since_1970;
use crate::io_error_text;

const VERSION: u32 = 1;

/// The free space that a copy leaves for the log, beside that for a snapshot.
const RESERVE: u64 = 16 << 20;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
enum Mark {
    /// The first line.
    Copy { version: u32, cluster: String, prefix_hex: String, after: u64 },
    /// The next keys existed at this revision. Their TTLs count from this date.
    Page { revision: u64, unix_ms: u64 },
    /// The revision that has deleted them. It is missing after an interruption.
    Deleted(u64),
}

/// A key with its value and its TTL.
pub(super) type Pair<'p> = (&'p Bytes, &'p Bytes, Option<Duration>);

/// Returns `None` for a key that never comes back.
pub(super) fn pair<'p>(key: &'p Bytes, value: &'p Bytes, lifetime: Lifetime) -> Option<Pair<'p>> {
    match lifetime {
        Lifetime::Unlimited => Some((key, value, None)),
        Lifetime::Left(ttl) => Some((key, value, Some(ttl))),
        Lifetime::Leased | Lifetime::Over => None,
    }
}

fn cluster_of(status: &Status) -> String {
    status.cluster_id.map(|id| id.to_string()).unwrap_or_default()
}

/// Returns the directory for a copy of these keys, or why there can be none.
pub(super) fn find_room<'p>(
    status: &Status,
    pairs: impl Iterator<Item = Pair<'p>>,
) -> Result<Deleted, String> {
    let deleted = Deleted::within(status.activity().directory.as_ref().ok_or("this node has no directory")?);
    let escaped = |byte: &u8| match byte {
        ..32 => 6,
        b'"' | b'\\' => 2,
        _ => 1,
    };
    let size = |bytes: &[u8]| {
        if str::from_utf8(bytes).is_ok() { bytes.iter().map(escaped).sum() } else { 2 * bytes.len() as u64 }
    };
    let needed = pairs.map(|(key, value, _)| size(key) + size(value) + 48).sum::<u64>()
        + status.state_bytes as u64
        + RESERVE;
    match deleted.free_bytes().filter(|free| *free < needed) {
        Some(free) => Err(format!(
            "the disk has {} MiB free, and needs {} for a copy and a snapshot",
            free >> 20,
            (needed >> 20) + 1
        )),
        None => Ok(deleted),
    }
}

/// Appends to a copy. The file is closed between pages, so that its removal frees the space.
pub(super) struct Writer(pub(super) PathBuf);

impl Writer {
    pub(super) fn create(
        deleted: &Deleted,
        status: &Status,
        prefix: &[u8],
        after: u64,
    ) -> Result<Writer, String> {
        deleted.prune(status.quota().map_or(u64::MAX, |(quota, _)| quota as u64));
        let writer = Writer(deleted.new_path(after));
        let mark =
            Mark::Copy { version: VERSION, cluster: cluster_of(status), prefix_hex: to_hex(prefix), after };
        let create = || {
            crate::disk::directory::create_durably(&deleted.0, permissions::create_dir)?;
            writeln!(permissions::file().create_new(true).open(&writer.0)?, "# {}", json(&mark))?;
            if cfg!(unix) { File::open(&deleted.0)?.sync_all() } else { Ok(()) }
        };
        create().map_err(|error| writer.failed(&error)).map(|()| writer)
    }

    /// Saves pages durably, each with the revision at which its keys existed.
    pub(super) fn save<'p>(
        &self,
        pages: impl IntoIterator<Item = (u64, impl Iterator<Item = Pair<'p>>)>,
    ) -> Result<(), String> {
        let save = || {
            let mut file = BufWriter::with_capacity(64 << 10, File::options().append(true).open(&self.0)?);
            for (revision, mut pairs) in pages {
                writeln!(file, "# {}", json(&Mark::Page { revision, unix_ms: millis(since_1970()) }))?;
                pairs.try_for_each(|(key, value, ttl)| writeln!(file, "{}", export_line(key, value, ttl)))?;
            }
            file.flush().and_then(|()| file.get_ref().sync_data())
        };
        save().map_err(|error| self.failed(&error))
    }

    pub(super) fn note_deletion(&self, revision: u64) -> Result<(), String> {
        let line = format!("# {}\n", json(&Mark::Deleted(revision)));
        File::options()
            .append(true)
            .open(&self.0)
            .and_then(|mut file| file.write_all(line.as_bytes()))
            .map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &io::Error) -> String {
        format!("cannot write {}: {}", self.0.display(), io_error_text(error))
    }
}

/// Keys that one write has deleted.
pub(super) struct Page {
    pub(super) revision: u64,
    /// Each with the offset of its line: the values of a page may not fit into memory.
    pub(super) pairs: Vec<(Bytes, u64, Lifetime)>,
}

pub(super) struct Reader {
    pub(super) path: PathBuf,
    pub(super) prefix: Vec<u8>,
    /// The revision before the deletion.
    pub(super) after: u64,
    input: BufReader<File>,
    /// The offset of the next byte of the input, and that of the rest of the next page.
    at: u64,
    resume_at: u64,
    /// The revision and the date of the next page.
    next: Option<(u64, u64)>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Line {
    key: Option<String>,
    key_hex: Option<String>,
    value: Option<String>,
    value_hex: Option<String>,
    seconds: Option<f64>,
}

impl Reader {
    /// Opens the copies of this cluster one by one, the newest first.
    pub(super) fn all(status: &Status) -> impl Iterator<Item = Reader> {
        let paths =
            status.activity().directory.iter().flat_map(|directory| Deleted::within(directory).list());
        paths.filter_map(|path| Reader::open(path, &cluster_of(status)))
    }

    fn open(path: PathBuf, own: &str) -> Option<Reader> {
        let (mut input, mut line) = (BufReader::new(File::open(&path).ok()?), String::new());
        input.read_line(&mut line).ok()?;
        let Ok(Mark::Copy { version: VERSION, cluster, prefix_hex, after }) =
            serde_json::from_str(line.strip_prefix('#')?)
        else {
            return None;
        };
        (cluster == own).then_some(Reader {
            path,
            prefix: from_hex(prefix_hex.as_bytes())?,
            after,
            input,
            at: line.len() as u64,
            resume_at: line.len() as u64,
            next: None,
        })
    }

    /// Returns `None` at the end. A line that a crash has cut short belongs to a page that was not deleted.
    fn line_at(&mut self, offset: u64) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        self.input.seek_relative(offset.cast_signed() - self.at.cast_signed())?;
        self.at = offset + self.input.read_until(b'\n', &mut line)? as u64;
        Ok(line.ends_with(b"\n").then_some(line))
    }

    pub(super) fn value_at(&mut self, offset: u64) -> io::Result<Bytes> {
        let Line { value, value_hex, .. } =
            serde_json::from_slice(&self.line_at(offset)?.unwrap_or_default()).map_err(|_| damaged())?;
        field(value, value_hex)
    }

    /// Returns the next page, with the TTLs that are left at a date.
    pub(super) fn next_page(&mut self, now: Duration) -> io::Result<Option<Page>> {
        let (mut pairs, mut head) = (Vec::new(), self.next.take());
        while self.next.is_none()
            && let Some(line) = self.line_at(self.resume_at)?
        {
            let offset = std::mem::replace(&mut self.resume_at, self.at);
            match (line.strip_prefix(b"#").map(serde_json::from_slice), &mut head) {
                (Some(Ok(Mark::Page { revision, unix_ms })), head) => {
                    *(if head.is_none() { head } else { &mut self.next }) =
                        Some((revision.saturating_add(1), unix_ms));
                }
                (Some(Ok(Mark::Deleted(at))), Some((revision, _))) => *revision = at,
                (None, Some((_, unix_ms))) => {
                    let Line { key, key_hex, seconds, .. } =
                        serde_json::from_slice(&line).map_err(|_| damaged())?;
                    let passed = now.saturating_sub(Duration::from_millis(*unix_ms));
                    let ttl = seconds.map(Duration::try_from_secs_f64).transpose().map_err(|_| damaged())?;
                    let lifetime = ttl.map_or(Lifetime::Unlimited, |ttl| {
                        ttl.checked_sub(passed).map_or(Lifetime::Over, Lifetime::Left)
                    });
                    pairs.push((field(key, key_hex)?, offset, lifetime));
                }
                _ => return Err(damaged()),
            }
        }
        Ok(head.map(|(revision, _)| Page { revision, pairs }))
    }
}

fn field(text: Option<String>, hex: Option<String>) -> io::Result<Bytes> {
    text.map(Vec::from).or_else(|| from_hex(hex?.as_bytes())).map(Bytes::from).ok_or_else(damaged)
}

fn damaged() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "a line is damaged")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_of_version_1_is_read_whole() {
        let path = PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/safety-copy-1.jsonl"));
        assert!(Reader::open(path.clone(), "other").is_none());
        let mut reader = Reader::open(path, "05").expect("a copy");
        assert_eq!((&reader.prefix[..], reader.after), (&b"p/"[..], 7));
        let mut read = Vec::new();
        while let Some(Page { revision, pairs }) = reader.next_page(Duration::from_secs(110)).expect("whole")
        {
            for (key, offset, lifetime) in pairs {
                read.push(format!(
                    "{revision} {key:?} {:?} {lifetime:?}",
                    reader.value_at(offset).expect("a value")
                ));
            }
        }
        assert_eq!(
            read,
            [r#"9 b"p/a" b"1" Unlimited"#, r#"9 b"p/b" b"\xff" Left(50s)"#, r#"12 b"p/c" b"" Over"#]
        );
    }
}
