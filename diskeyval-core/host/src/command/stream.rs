//! Answers that come in chunks: backups, flight recordings, lists of keys, exports, and `state`.
//!
//! An export marks binary data in each line, and has no header, so `grep`, `sed` and `cat` keep it
//! valid.

use std::fmt::Write;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, ViewExt};
use diskeyval_proto::{BackupStream, Error, KeyRange, Read, Scan, View, is_lock_key};

use super::for_callers::CallerCommand;
use super::operate::{Operate, error_reply, json, not_for_clients};
use super::text;
use crate::api::handle::Pinned;
use crate::clock::since_1970;
use crate::disk::backup::BackupError;

/// A chunk of lines ends at this size, or after this many keys.
const CHUNK_BYTES: usize = 256 << 10;
const CHUNK_KEYS: usize = 4096;

/// Ends a long answer whose state the node has given up.
pub const CUT_OFF: &str = "refused: the answer is incomplete: slow readers kept more old values \
                           in memory than the quota allows, so the node has cut this one off; \
                           repeat the command with a file as its output, or end other exports and \
                           backups";

/// A part of a long answer.
#[derive(Debug)]
pub enum Piece {
    /// The next bytes.
    Chunk(Bytes),
    /// The line after the last chunk. Unless it begins with `ok`, the chunks are incomplete.
    Answer(String),
}

/// A long answer. All of it is of one revision.
pub struct Stream<'n> {
    /// Returns the next piece, and counts the keys that it leaves out.
    next: Box<dyn FnMut(&mut usize) -> Piece + 'n>,
    spared: usize,
}

impl<'n> Stream<'n> {
    /// Begins the answer of a node, which may end meanwhile.
    pub fn of_node(node: &dyn Operate, command: &CallerCommand) -> Stream<'n> {
        let list = |prefix: &[u8], form, is_local| {
            node.view_with(if is_local { Read::Local } else { Read::Linearizable })
                .map(|view| Stream::of_view(node, view, prefix, form))
        };
        let begun = match command {
            CallerCommand::Keys { prefix } => list(prefix, Form::Keys, false),
            CallerCommand::Export { prefix, is_local, .. } => list(prefix, Form::Export, *is_local),
            CallerCommand::Backup { .. } => return Stream::of_backup(node),
            CallerCommand::Record { .. } => Ok(match node.record() {
                Some(recording) => Stream::of_bytes(recording.to_bytes().into()),
                None => Stream::of_line(
                    "refused: this node has no flight recorder: `limits.flightBytes` is 0".into(),
                ),
            }),
            CallerCommand::GetRaw { .. }
            | CallerCommand::SetFile { .. }
            | CallerCommand::InitFrom { .. }
            | CallerCommand::Import { .. }
            | CallerCommand::ImportBetween { .. } => {
                Ok(Stream::of_line(error_reply("this command has no long answer")))
            }
        };
        begun.unwrap_or_else(|error| Stream::of_line(failed(&error)))
    }

    /// Begins the answer of a client, which reads page by page.
    pub fn of_client(client: &'n dyn Operate, command: &CallerCommand) -> Stream<'n> {
        let first = match command {
            CallerCommand::Keys { prefix } => Scan::from(KeyRange::prefix(&prefix[..])).keys_only(),
            CallerCommand::Export { .. } => {
                return Stream::of_line(
                    "refused: a client cannot read TTLs, so no exported key would expire: use \
                     `diskeyval ctl export`"
                        .into(),
                );
            }
            _ => return Stream::of_line(failed(&not_for_clients())),
        };
        let (mut next, mut count) = (Some(first), 0_usize);
        Stream::new(move |_| match next.take().map(|scan| client.scan(scan)) {
            None => Piece::Answer(format!("ok {count}")),
            Some(Err(error)) => Piece::Answer(failed(&error)),
            Some(Ok(page)) => {
                let mut lines = String::new();
                for (key, found) in &page.pairs {
                    count += usize::from(Form::Keys.write(&mut lines, key, &found.value, None));
                }
                next = page.next;
                Piece::Chunk(lines.into())
            }
        })
    }

    /// Begins the members of a JSON object with all keys, each after a comma.
    pub(super) fn state(node: &dyn Operate, view: View) -> Stream<'n> {
        Stream::of_view(node, view, b"", Form::State)
    }

    /// Returns the next piece. Do not call it after the answer.
    pub fn next_piece(&mut self) -> Piece {
        (self.next)(&mut self.spared)
    }

    /// Returns how many locks and leased keys an export has left out so far.
    pub fn spared(&self) -> usize {
        self.spared
    }

    fn new(next: impl FnMut(&mut usize) -> Piece + 'n) -> Stream<'n> {
        Stream { next: Box::new(next), spared: 0 }
    }

    fn of_line(line: String) -> Stream<'n> {
        Stream::new(move |_| Piece::Answer(line.clone()))
    }

    fn of_bytes(bytes: Bytes) -> Stream<'n> {
        let (length, mut bytes) = (bytes.len(), Some(bytes));
        Stream::new(move |_| {
            bytes.take().map_or_else(|| Piece::Answer(format!("ok {length}")), Piece::Chunk)
        })
    }

    pub(super) fn of_pinned(pieces: Pinned<impl FnMut(&mut usize) -> Piece + 'n>) -> Stream<'n> {
        Stream::new(move |spared| {
            pieces.read(|next| next(spared)).unwrap_or_else(|| Piece::Answer(CUT_OFF.into()))
        })
    }

    pub(super) fn of_backup(node: &dyn Operate) -> Stream<'n> {
        match node.backup() {
            Ok(backup) => Stream::of_pinned(node.pins().backup(pieces_of_backup(backup))),
            Err(error) => Stream::of_line(failed(&error)),
        }
    }

    fn of_view(node: &dyn Operate, view: View, prefix: &[u8], form: Form) -> Stream<'n> {
        Stream::of_pinned(node.pins().view(pieces_of_view(view, KeyRange::prefix(prefix), form)))
    }
}

fn pieces_of_backup(mut backup: BackupStream) -> impl FnMut(&mut usize) -> Piece {
    move |_| match backup.next() {
        Some(Ok(bytes)) => Piece::Chunk(bytes),
        Some(Err(fault)) => {
            Piece::Answer(text::one_line(&format!("refused: {}", BackupError::Memory(fault))))
        }
        None => Piece::Answer(format!("ok {}", backup.revision())),
    }
}

fn pieces_of_view(view: View, mut range: KeyRange, form: Form) -> impl FnMut(&mut usize) -> Piece {
    let (mut count, date) = (0_usize, since_1970());
    move |spared| {
        let (mut lines, mut last, mut buffer) = (String::new(), None, Vec::new());
        for (key, found) in view.pairs(&range).take(CHUNK_KEYS) {
            last = Some(key);
            let key = key.join(&mut buffer);
            let is_written = match form {
                // A lease cannot be carried to another cluster.
                Form::Export => {
                    !view.has_lease(key)
                        && form.write(
                            &mut lines,
                            key,
                            found.value,
                            view.expires_in(key).map(|ttl| (ttl, date)),
                        )
                }
                Form::Keys | Form::State => form.write(&mut lines, key, found.value, None),
            };
            *if is_written { &mut count } else { &mut *spared } += 1;
            if lines.len() >= CHUNK_BYTES {
                break;
            }
        }
        let Some(last) = last else { return Piece::Answer(format!("ok {count}")) };
        range = range.rest(&last.to_bytes(), false);
        Piece::Chunk(lines.into())
    }
}

/// How a key is written.
#[derive(Clone, Copy)]
enum Form {
    Keys,
    Export,
    State,
}

impl Form {
    /// Appends the line of a key. Returns `false` if this form leaves the key out. A time to live
    /// comes with the time since 1970 at which it was read.
    fn write(
        self,
        lines: &mut String,
        key: &[u8],
        value: &[u8],
        ttl: Option<(Duration, Duration)>,
    ) -> bool {
        let line = match self {
            Form::Keys => text::escape(key),
            // Without its lease, the lock would be held for ever.
            Form::Export if is_lock_key(key) => return false,
            Form::Export => export_line(key, value, ttl.map(|(ttl, date)| (ttl, Some(date + ttl)))),
            Form::State => {
                return write!(lines, ",{}:{}", json(&text::name(key)), json(&text::name(value)))
                    .is_ok();
            }
        };
        writeln!(lines, "{line}").is_ok()
    }
}

/// Appends the line of a key without a lease to an export. Returns `false` if exports leave the key
/// out. A time to live comes with the time since 1970 at which it was read.
pub fn write_export_line(
    lines: &mut String,
    key: &[u8],
    value: &[u8],
    ttl: Option<(Duration, Duration)>,
) -> bool {
    Form::Export.write(lines, key, value, ttl)
}

/// Returns the line of a key in an export. A time to live may come with its end, as the time since
/// 1970.
pub(super) fn export_line(
    key: &[u8],
    value: &[u8],
    ttl: Option<(Duration, Option<Duration>)>,
) -> String {
    let expiry = ttl.map_or_default(|(left, end)| {
        let seconds = json(&(left.as_millis().max(10) as f64 / 1000.0));
        let end = end.map_or_default(|end| format!(r#","expiresAt":{}"#, end.as_millis()));
        format!(r#","seconds":{seconds}{end}"#)
    });
    format!("{{{},{}{expiry}}}", field("key", key), field("value", value))
}

/// Returns a field of an export. A text has one meaning only if it lacks `\x`, by which the first
/// format has marked escapes.
fn field(name: &str, bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !text::has_escape(text) => format!(r#""{name}":{}"#, json(&text)),
        _ => format!(r#""{name}Hex":"{}""#, hex::encode(bytes)),
    }
}

fn failed(error: &Error) -> String {
    text::one_line(&error.to_string())
}
