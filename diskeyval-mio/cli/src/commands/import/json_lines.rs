//! Reads an export: a line of JSON for each key.
//!
//! In format 1, a text with `\x` has the escapes of `get`, which other programs do not know. Format
//! 2 has no such text, but `keyHex` and `valueHex`. No line shows its format, so the user has to
//! say what such a text means. Format 3 adds `expiresAt`, the end of a key in milliseconds
//! since 1970.

use std::cell::Cell;
use std::io::{self, BufRead, Read};

use crate::verbs::ImportFlags;
use diskeyval_host::command::{Shallow, text};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::documents::describe;
use super::{Item, MIB, Pair, Sink, bounded};
use crate::backup::since_1970;
use crate::commands::files::unreadable;
use crate::exit::Failure;

/// A longer line is parsed while it is read. That is slower, but needs no copy of it, and stops at
/// its first mistake.
const LONGEST_KEPT: u64 = 4 * MIB as u64;

/// A date in seconds lies below this, and would end every key without a word.
const EARLIEST_END: f64 = 1e11;

pub(super) const FORM: &str =
    r#"a line is {"key": "K", "value": "V"}, with "seconds" if the key expires"#;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Fields {
    key: Option<Shallow>,
    key_hex: Option<Shallow>,
    value: Option<Shallow>,
    value_hex: Option<Shallow>,
    seconds: Option<Shallow>,
    expires_at: Option<Shallow>,
    /// As `scan` and `watch` print it.
    #[serde(default, rename = "revision")]
    _revision: Option<IgnoredAny>,
}

/// Skips blank lines and comments.
pub(super) fn read(
    mut input: impl BufRead,
    name: &str,
    flags: ImportFlags,
    sink: Sink<'_>,
) -> Result<(), Failure> {
    let mut start = Vec::new();
    for number in 1_u64.. {
        let wrong = |why| Failure::input(format!("{name}, line {number}: {why}; {FORM}"));
        let failed = |error| unreadable(&format!("{name}, line {number}"), &error);
        start.clear();
        let length =
            input.by_ref().take(LONGEST_KEPT).read_until(b'\n', &mut start).map_err(failed)?;
        if length == 0 {
            break;
        }
        let is_whole = (length as u64) < LONGEST_KEPT || start.ends_with(b"\n");
        let mut rest = RestOfLine { input: &mut input, is_over: is_whole };
        let fields = match start.trim_prefix(b"\xef\xbb\xbf").trim_ascii_start() {
            [] if is_whole => continue,
            [b'#', ..] => {
                let allowed = (bounded::LONGEST - length) as u64;
                match io::copy(&mut rest.by_ref().take(allowed + 1), &mut io::sink())
                    .map_err(failed)?
                {
                    skipped if skipped > allowed => return Err(failed(bounded::too_long())),
                    _ => continue,
                }
            }
            line if is_whole => serde_json::from_slice(line.trim_ascii_end()),
            line => serde_json::from_reader(bounded::json(line.chain(rest), &Cell::new(0))),
        };
        let fields = fields.map_err(|error| {
            if error.is_io() { failed(error.into()) } else { wrong(describe(&error)) }
        })?;
        sink(item(fields, flags).map_err(wrong)?)?;
    }
    Ok(())
}

/// Reads up to the next line feed, which it drops.
struct RestOfLine<R> {
    input: R,
    is_over: bool,
}

impl<R: BufRead> Read for RestOfLine<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.is_over {
            return Ok(0);
        }
        let mut part = Vec::with_capacity(buffer.len());
        self.input.by_ref().take(buffer.len() as u64).read_until(b'\n', &mut part)?;
        self.is_over = part.pop_if(|last| *last == b'\n').is_some();
        part.as_slice().read(buffer)
    }
}

fn item(fields: Fields, flags: ImportFlags) -> Result<Item, String> {
    let bytes = |name: &str, given: Option<Shallow>, hex: Option<Shallow>| match (
        given.map(|given| given.0),
        hex,
    ) {
        (Some(Value::String(given)), None) if flags.is_literal || !text::has_escape(&given) => {
            Ok(given.into_bytes())
        }
        (Some(Value::String(given)), None) if flags.is_escaped => text::unescape(&given)
            .ok_or_else(|| {
                format!(r"`{name}` has a `\` that is no escape: --literal takes texts as they are")
            }),
        (Some(Value::String(_)), None) => Err(format!(
            "`{name}` has `\\x`, which may be text or an escape: add --literal to keep the text, \
             or --escaped for an export of format 1, and for lines of `scan` or `watch`"
        )),
        (None, Some(Shallow(hex))) => hex
            .as_str()
            .and_then(|digits| hex::decode(digits).ok())
            .ok_or_else(|| format!("`{name}Hex` takes two hexadecimal digits for each byte")),
        (Some(_), Some(_)) => Err(format!("`{name}Hex` takes the place of `{name}`")),
        (_, None) => Err(format!("`{name}` has to be a text in quotation marks")),
    };
    let (key, value) = (
        bytes("key", fields.key, fields.key_hex)?,
        bytes("value", fields.value, fields.value_hex)?,
    );
    let seconds = |Shallow(given)| {
        given
            .as_f64()
            .filter(|seconds| *seconds >= 0.01)
            .ok_or("`seconds` is a number from 0.01 on")
    };
    let left = |Shallow(given)| {
        let end = given.as_f64().filter(|end| *end >= EARLIEST_END);
        let end = end.ok_or("`expiresAt` is a date in milliseconds since 1970, not in seconds")?;
        Ok::<_, &str>(end / 1000.0 - since_1970().as_secs_f64())
    };
    let ends = [fields.seconds.map(seconds).transpose()?, fields.expires_at.map(left).transpose()?];
    Ok(match ends.into_iter().flatten().reduce(f64::min) {
        Some(..0.01) => Item::Ended,
        seconds => Item::Pair(Pair { key, value, seconds }),
    })
}
