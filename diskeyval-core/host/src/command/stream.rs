//! The answer to a command, piece by piece: chunks, and then a reply. So no answer needs memory of
//! its own size.
//!
//! An export marks binary data in each line, and has no header, so `grep`, `sed` and `cat` keep it
//! valid.

use std::fmt::{self, Write};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, ViewExt};
use diskeyval_proto::{BackupStream, Error, KeyRange, Read, Scan, View, is_lock_key};

use super::text::{self, json};
use super::{Answer, Failed, Operator, Reply};
use crate::api::handle::{Pinned, wait};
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

/// A part of an answer.
#[derive(Debug)]
pub enum Piece {
    /// The next bytes.
    Chunk(Bytes),
    /// The end. After a failure, the chunks are incomplete.
    End(Answer),
}

/// An answer. All of it is of one revision.
pub struct Stream {
    /// Returns the next piece, and counts the keys that it leaves out.
    next: Box<dyn FnMut(&mut u64) -> Piece + Send>,
    spared: u64,
}

impl fmt::Debug for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stream").finish_non_exhaustive()
    }
}

impl From<Reply> for Stream {
    fn from(reply: Reply) -> Stream {
        Stream::of(Ok(reply))
    }
}

impl Stream {
    /// Returns the next piece. Do not call it after the end.
    pub(super) fn next_piece(&mut self) -> Piece {
        (self.next)(&mut self.spared)
    }

    /// Returns how many locks and leased keys an export has left out so far.
    pub(super) fn spared(&self) -> u64 {
        self.spared
    }

    pub(super) fn new(next: impl FnMut(&mut u64) -> Piece + Send + 'static) -> Stream {
        Stream { next: Box::new(next), spared: 0 }
    }

    pub(super) fn of(answer: Answer) -> Stream {
        Stream::new(move |_| Piece::End(answer.clone()))
    }

    pub(super) fn json(what: &impl serde::Serialize) -> Stream {
        Stream::of_json([json(what)].into_iter())
    }

    /// Returns the JSON document that consists of these parts.
    pub(super) fn of_json(parts: impl Iterator<Item = String> + Send + 'static) -> Stream {
        Stream::new(pieces_of_json(parts))
    }

    pub(super) fn of_pinned(
        pieces: Pinned<impl FnMut(&mut u64) -> Piece + Send + 'static>,
    ) -> Stream {
        Stream::new(move |spared| {
            pieces.read(|next| next(spared)).unwrap_or_else(|| Piece::End(Err(Failed::cut_off())))
        })
    }

    pub(super) fn keys(node: &Operator, prefix: Bytes) -> Result<Stream, Error> {
        if !node.is_client() {
            return Ok(Stream::of_view(
                node,
                node.view_with(Read::Linearizable)?,
                prefix,
                Form::Keys,
            ));
        }
        let (client, mut count) = (node.clone(), 0);
        let mut next = Some(Scan::from(KeyRange::prefix(prefix)).keys_only());
        Ok(Stream::new(move |_| match next.take().map(|scan| client.scan(scan)) {
            None => Piece::End(Ok(Reply::Sent(count))),
            Some(Err(error)) => Piece::End(Err(error.into())),
            Some(Ok(page)) => {
                let mut lines = String::new();
                for (key, found) in &page.pairs {
                    count += u64::from(Form::Keys.write(&mut lines, key, &found.value, None));
                }
                next = page.next;
                Piece::Chunk(lines.into())
            }
        }))
    }

    pub(super) fn export(node: &Operator, prefix: Bytes, read: Read) -> Result<Stream, Error> {
        Ok(Stream::of_view(node, node.view_with(read)?, prefix, Form::Export))
    }

    /// Begins a JSON object with all keys.
    pub(super) fn state(node: &Operator) -> Result<Stream, Error> {
        let mut members = Stream::of_view(node, node.view()?, Bytes::new(), Form::State);
        let (mut is_open, mut is_closed) = (false, false);
        Ok(Stream::new(move |_| match (is_closed, std::mem::replace(&mut is_open, true)) {
            (true, _) => Piece::End(Ok(Reply::Json)),
            (false, was_open) => match members.next_piece() {
                Piece::Chunk(chunk) if was_open => Piece::Chunk(chunk),
                // Each member follows a comma.
                Piece::Chunk(chunk) => Piece::Chunk([b"{", &chunk[1..]].concat().into()),
                Piece::End(Ok(_)) => {
                    is_closed = true;
                    Piece::Chunk(if was_open { "}" } else { "{}" }.into())
                }
                failed @ Piece::End(Err(_)) => failed,
            },
        }))
    }

    pub(super) fn backup(node: &Operator) -> Result<Stream, Error> {
        let backup = wait(node.handle.uncounted_backup(Read::Linearizable))?;
        Ok(Stream::of_pinned(node.pins().backup(pieces_of_backup(backup))))
    }

    pub(super) fn recording(node: &Operator) -> Result<Stream, Failed> {
        let why = "this node has no flight recorder: `limits.flightBytes` is 0";
        let bytes = node.handle.record().ok_or_else(|| Failed::refused(why))?.to_bytes();
        let (length, mut bytes) = (bytes.len() as u64, Some(Bytes::from(bytes)));
        Ok(Stream::new(move |_| {
            bytes.take().map_or(Piece::End(Ok(Reply::Sent(length))), Piece::Chunk)
        }))
    }

    fn of_view(node: &Operator, view: View, prefix: Bytes, form: Form) -> Stream {
        Stream::of_pinned(node.pins().view(pieces_of_view(view, KeyRange::prefix(prefix), form)))
    }
}

/// Returns the parts of a JSON list, between a head and a tail.
pub(super) fn list(
    head: String,
    items: impl Iterator<Item = String>,
    tail: &str,
) -> impl Iterator<Item = String> {
    let items =
        items.enumerate().map(|(nth, item)| if nth == 0 { item } else { format!(",{item}") });
    [head].into_iter().chain(items).chain([tail.to_owned()])
}

pub(super) fn pieces_of_json(
    mut parts: impl Iterator<Item = String>,
) -> impl FnMut(&mut u64) -> Piece {
    move |_| {
        let Some(mut chunk) = parts.next() else { return Piece::End(Ok(Reply::Json)) };
        while chunk.len() < CHUNK_BYTES
            && let Some(part) = parts.next()
        {
            chunk += &part;
        }
        Piece::Chunk(chunk.into())
    }
}

fn pieces_of_backup(mut backup: BackupStream) -> impl FnMut(&mut u64) -> Piece {
    move |_| match backup.next() {
        Some(Ok(bytes)) => Piece::Chunk(bytes),
        Some(Err(fault)) => Piece::End(Err(Failed::refused(BackupError::Memory(fault)))),
        None => Piece::End(Ok(Reply::Revision(backup.revision()))),
    }
}

fn pieces_of_view(view: View, mut range: KeyRange, form: Form) -> impl FnMut(&mut u64) -> Piece {
    let (mut count, date) = (0, since_1970());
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
        let Some(last) = last else { return Piece::End(Ok(Reply::Sent(count))) };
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
            Form::Export => export_line(key, value, ttl.map(|(left, date)| (left, Some(date)))),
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

/// Returns the line of a key in an export. A time to live may come with the time since 1970 at
/// which it was read.
pub(super) fn export_line(
    key: &[u8],
    value: &[u8],
    ttl: Option<(Duration, Option<Duration>)>,
) -> String {
    let expiry = ttl.map(|(left, date)| {
        let (seconds, end) = expiry_fields(left, date.unwrap_or_default());
        (seconds, date.map(|_| end))
    });
    format!("{{{}}}", export_fields(key, (value, false), expiry))
}

/// Returns `seconds` and `expiresAt` for a time to live that was read at this time since 1970.
pub(super) fn expiry_fields(left: Duration, date: Duration) -> (f64, u64) {
    let end = u64::try_from((date + left).as_millis()).unwrap_or(u64::MAX);
    (left.as_millis().max(10) as f64 / 1000.0, end)
}

/// Returns the fields of a key in an export, with `seconds` and `expiresAt` if it expires.
pub fn export_fields(
    key: &[u8],
    (value, is_hex): (&[u8], bool),
    expiry: Option<(f64, Option<u64>)>,
) -> String {
    let expiry = expiry.map_or_default(|(seconds, end)| {
        let end = end.map_or_default(|end| format!(r#","expiresAt":{end}"#));
        format!(r#","seconds":{}{end}"#, json(&seconds))
    });
    format!("{},{}{expiry}", export_field("key", key, false), export_field("value", value, is_hex))
}

/// Returns a field of an export. A text has one meaning only if it lacks `\x`, by which the first
/// format has marked escapes.
pub fn export_field(name: &str, bytes: &[u8], is_hex: bool) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !is_hex && !text::has_escape(text) => format!(r#""{name}":{}"#, json(&text)),
        _ => format!(r#""{name}Hex":"{}""#, hex::encode(bytes)),
    }
}
