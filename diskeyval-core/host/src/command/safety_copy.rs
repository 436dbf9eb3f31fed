//! The file in which `delete --prefix` saves keys before it deletes them. It is an export, with
//! [`Mark`]s as comments.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, ErrorKind, Write};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::Status;
use diskeyval_proto::internal::{Lifetime, millis};
use serde::{Deserialize, Serialize};

use super::Operator;
use super::stream::export_line;
use super::text::json;
use crate::clock::since_1970;
use crate::disk::deleted::{CopyFile, SafetyCopies};
use crate::disk::open_directory::Access;
use crate::error::io_error_text;

const VERSION: u32 = 1;

/// The free space that a copy leaves for the log, beside that for a snapshot.
const RESERVE: u64 = 16 << 20;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
enum Mark {
    /// The first line.
    Copy { version: u32, cluster: String, prefix_hex: String, after: u64 },
    /// The next keys existed at this revision. Their TTLs count from this date.
    Page {
        revision: u64,
        unix_ms: u64,
        /// The keys may have had later values when they were deleted.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        doubtful: bool,
        /// Further keys, which had a lease. Their values are not saved.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        leased_hex: Vec<String>,
    },
    /// The revision that has deleted them. It is missing after an interruption.
    Deleted(u64),
}

/// A key with its value, and what is left of its life.
pub(super) type Pair<'p> = (&'p [u8], &'p [u8], Lifetime);

/// Keys that one write is going to delete, or has deleted.
pub(super) struct NewPage<'p> {
    /// The revision at which the keys existed.
    pub(super) revision: u64,
    /// The revision that has deleted them, if that has happened.
    pub(super) deleted_at: Option<u64>,
    pub(super) is_doubtful: bool,
    pub(super) pairs: Vec<Pair<'p>>,
}

impl NewPage<'_> {
    /// Returns the page of keys that a write has deleted with exactly these values.
    pub(super) fn deleted(revision: u64, pairs: Vec<Pair<'_>>) -> NewPage<'_> {
        NewPage { revision: revision - 1, deleted_at: Some(revision), is_doubtful: false, pairs }
    }

    fn write_to(&self, file: &mut impl Write) -> io::Result<()> {
        let leased = self.pairs.iter().filter(|(.., lifetime)| *lifetime == Lifetime::Leased);
        let mark = Mark::Page {
            revision: self.revision,
            unix_ms: millis(since_1970()),
            doubtful: self.is_doubtful,
            leased_hex: leased.map(|(key, ..)| hex::encode(key)).collect(),
        };
        writeln!(file, "# {}", json(&mark))?;
        for (key, value, lifetime) in &self.pairs {
            match *lifetime {
                Lifetime::Unlimited => writeln!(file, "{}", export_line(key, value, None))?,
                Lifetime::Left(ttl) => {
                    writeln!(file, "{}", export_line(key, value, Some((ttl, None))))?
                }
                Lifetime::Leased | Lifetime::Over => {}
            }
        }
        self.deleted_at
            .map_or(Ok(()), |revision| writeln!(file, "# {}", json(&Mark::Deleted(revision))))
    }
}

fn cluster_of(status: &Status) -> String {
    status.cluster_id.map_or_default(|id| id.to_string())
}

/// Returns the directory for a copy of these keys, or why there can be none.
pub(super) fn find_room<'p>(
    node: &Operator,
    status: &Status,
    pairs: impl Iterator<Item = (Bytes, &'p [u8])>,
) -> Result<SafetyCopies, String> {
    let deleted = node.safety_copies().ok_or("this node has no directory")?;
    let escaped = |byte: &u8| match byte {
        ..32 => 6,
        b'"' | b'\\' => 2,
        _ => 1,
    };
    let size = |bytes: &[u8]| {
        if str::from_utf8(bytes).is_ok() {
            bytes.iter().map(escaped).sum()
        } else {
            2 * bytes.len() as u64
        }
    };
    let needed = pairs.map(|(key, value)| size(&key) + size(value) + 48).sum::<u64>()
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
pub(super) struct Writer(pub(super) CopyFile);

impl Writer {
    pub(super) fn create(
        deleted: &SafetyCopies,
        status: &Status,
        prefix: &[u8],
        after: u64,
    ) -> Result<Writer, String> {
        deleted.prune(status.quota().map_or(u64::MAX, |(quota, _)| quota as u64));
        let writer = Writer(deleted.new_file(after));
        let mark = Mark::Copy {
            version: VERSION,
            cluster: cluster_of(status),
            prefix_hex: hex::encode(prefix),
            after,
        };
        let created = writer.0.create().and_then(|mut file| writeln!(file, "# {}", json(&mark)));
        created.map_err(|error| writer.failed(&error)).map(|()| writer)
    }

    /// Saves pages durably.
    pub(super) fn save(&self, pages: &[NewPage<'_>]) -> Result<(), String> {
        let save = || {
            let mut file = BufWriter::with_capacity(64 << 10, self.0.open(Access::Append)?);
            pages.iter().try_for_each(|page| page.write_to(&mut file))?;
            file.flush().and_then(|()| file.get_ref().sync_data())
        };
        save().map_err(|error| self.failed(&error))
    }

    /// Notes the revision that has deleted the keys of the last page.
    pub(super) fn note_deletion(&self, revision: u64) -> Result<(), String> {
        let line = format!("# {}\n", json(&Mark::Deleted(revision)));
        let noted =
            self.0.open(Access::Append).and_then(|mut file| file.write_all(line.as_bytes()));
        noted.map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &io::Error) -> String {
        format!("cannot write {}: {}", self.0.path().display(), io_error_text(error))
    }
}

/// Keys that one write has deleted.
pub(super) struct Page {
    /// The revision of that write, or the earliest that it can have.
    pub(super) revision: u64,
    /// The deletion was interrupted before it could note that revision.
    pub(super) is_open: bool,
    pub(super) is_doubtful: bool,
    /// Each with the offset of its line: the values of a page may not fit into memory. A leased key
    /// has no line.
    pub(super) pairs: Vec<(Bytes, Option<u64>, Lifetime)>,
    /// When the page was saved, since 1970.
    date: Duration,
}

pub(super) struct Reader {
    /// For messages.
    pub(super) path: String,
    pub(super) prefix: Vec<u8>,
    /// The revision before the deletion.
    pub(super) after: u64,
    input: BufReader<File>,
    /// The offset of the next byte of the input, and that of the rest of the next page.
    at: u64,
    resume_at: u64,
    /// The next page, as far as its mark describes it.
    next: Option<Page>,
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
    pub(super) fn all(node: &Operator, status: &Status) -> impl Iterator<Item = Reader> {
        let copies = node.safety_copies().into_iter().flat_map(|deleted| deleted.list());
        copies.filter_map(|copy| {
            Reader::new(
                copy.open(Access::Read).ok()?,
                copy.path().display().to_string(),
                &cluster_of(status),
            )
        })
    }

    fn new(file: File, path: String, own: &str) -> Option<Reader> {
        let (mut input, mut line) = (BufReader::new(file), String::new());
        input.read_line(&mut line).ok()?;
        let Ok(Mark::Copy { version: VERSION, cluster, prefix_hex, after }) =
            serde_json::from_str(line.strip_prefix('#')?)
        else {
            return None;
        };
        (cluster == own).then_some(Reader {
            path,
            prefix: hex::decode(prefix_hex).ok()?,
            after,
            input,
            at: line.len() as u64,
            resume_at: line.len() as u64,
            next: None,
        })
    }

    /// Returns `None` at the end. A line that a crash has cut short belongs to a page that was not
    /// deleted.
    fn line_at(&mut self, offset: u64) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        self.input.seek_relative(offset.cast_signed() - self.at.cast_signed())?;
        self.at = offset + self.input.read_until(b'\n', &mut line)? as u64;
        Ok(line.ends_with(b"\n").then_some(line))
    }

    pub(super) fn value_at(&mut self, offset: u64) -> io::Result<Bytes> {
        let Line { value, value_hex, .. } =
            serde_json::from_slice(&self.line_at(offset)?.unwrap_or_default())
                .map_err(|_| damaged())?;
        field(value, value_hex)
    }

    /// Reads the pages, and returns the last revision up to a limit, with whether its page is open.
    pub(super) fn last_revision(&mut self, limit: u64) -> Option<(u64, bool)> {
        let pages = std::iter::from_fn(|| self.next_page(Duration::ZERO).ok().flatten());
        pages
            .map(|page| (page.revision, page.is_open))
            .filter(|(revision, _)| *revision <= limit)
            .max()
    }

    /// Returns the next page, with the TTLs that are left at a date.
    pub(super) fn next_page(&mut self, now: Duration) -> io::Result<Option<Page>> {
        let mut page = self.next.take();
        while self.next.is_none()
            && let Some(line) = self.line_at(self.resume_at)?
        {
            let offset = std::mem::replace(&mut self.resume_at, self.at);
            match (line.strip_prefix(b"#").map(serde_json::from_slice), &mut page) {
                (Some(Ok(Mark::Page { revision, unix_ms, doubtful, leased_hex })), page) => {
                    let leased = |key| Ok((field(None, Some(key))?, None, Lifetime::Leased));
                    *(if page.is_none() { page } else { &mut self.next }) = Some(Page {
                        revision: revision.saturating_add(1),
                        is_open: true,
                        is_doubtful: doubtful,
                        pairs: leased_hex.into_iter().map(leased).collect::<io::Result<_>>()?,
                        date: Duration::from_millis(unix_ms),
                    });
                }
                (Some(Ok(Mark::Deleted(at))), Some(page)) => {
                    (page.revision, page.is_open) = (at, false)
                }
                (None, Some(page)) => {
                    let Line { key, key_hex, seconds, .. } =
                        serde_json::from_slice(&line).map_err(|_| damaged())?;
                    let ttl = seconds
                        .map(Duration::try_from_secs_f64)
                        .transpose()
                        .map_err(|_| damaged())?;
                    let lifetime = ttl.map_or(Lifetime::Unlimited, |ttl| {
                        ttl.checked_sub(now.saturating_sub(page.date))
                            .map_or(Lifetime::Over, Lifetime::Left)
                    });
                    page.pairs.push((field(key, key_hex)?, Some(offset), lifetime));
                }
                _ => return Err(damaged()),
            }
        }
        Ok(page)
    }
}

fn field(text: Option<String>, hex: Option<String>) -> io::Result<Bytes> {
    text.map(Vec::from).or_else(|| hex::decode(hex?).ok()).map(Bytes::from).ok_or_else(damaged)
}

fn damaged() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "a line is damaged")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(name: &str, cluster: &str) -> Option<Reader> {
        let path = format!("{}/tests/{name}", env!("CARGO_MANIFEST_DIR"));
        Reader::new(File::open(&path).expect("a file"), path, cluster)
    }

    fn pairs_of(name: &str) -> Vec<String> {
        let mut reader = open(name, "05").expect("a copy");
        assert_eq!((&reader.prefix[..], reader.after), (&b"p/"[..], 7));
        let mut read = Vec::new();
        while let Some(page) = reader.next_page(Duration::from_secs(110)).expect("whole") {
            let doubt = if page.is_doubtful { " doubtful" } else { "" };
            for (key, offset, lifetime) in page.pairs {
                let value =
                    offset.map_or_default(|offset| reader.value_at(offset).expect("a value"));
                read.push(format!("{} {key:?} {value:?} {lifetime:?}{doubt}", page.revision));
            }
        }
        read
    }

    #[test]
    fn a_copy_of_version_1_is_read_whole() {
        assert!(open("safety-copy-1.jsonl", "other").is_none());
        assert_eq!(
            pairs_of("safety-copy-1.jsonl"),
            [
                r#"9 b"p/a" b"1" Unlimited"#,
                r#"9 b"p/b" b"\xff" Left(50s)"#,
                r#"12 b"p/c" b"" Over"#
            ]
        );
    }

    #[test]
    fn a_page_can_be_doubtful_and_name_leased_keys() {
        assert_eq!(
            pairs_of("safety-copy-1-doubtful.jsonl"),
            [
                r#"9 b"p/b" b"" Leased"#,
                r#"9 b"p/a" b"1" Unlimited"#,
                r#"11 b"p/a" b"2" Unlimited doubtful"#
            ]
        );
    }
}
