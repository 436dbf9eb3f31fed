//! Reads an export: a line of JSON for each key.
//!
//! In format 1, a text with `\x` has the escapes of `get`, which other programs do not know. Format 2 has no such text, but
//! `keyHex` and `valueHex`. No line shows its format, so the user has to say what such a text means.

use std::io::BufRead;

use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::{ImportFlags, text};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::{Item, Pair, Sink};
use crate::commands::files::unreadable;
use crate::exit::Failure;

/// The line of the largest value, with each byte escaped.
const LONGEST: usize = 100 << 20;

pub(super) const FORM: &str = r#"a line is {"key": "K", "value": "V"}, with "seconds" if the key expires"#;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Fields {
    key: Option<Value>,
    key_hex: Option<Value>,
    value: Option<Value>,
    value_hex: Option<Value>,
    seconds: Option<Value>,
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
    for number in 1_u64.. {
        let wrong = |why| Failure::input(format!("{name}, line {number}: {why}; {FORM}"));
        let line = match read_line(&mut input, LONGEST).map_err(|error| unreadable(name, &error))? {
            Line::End => break,
            Line::TooLong => return Err(wrong(format!("it is longer than {LONGEST} bytes"))),
            Line::Whole(line) => line,
        };
        match line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&line).trim_ascii() {
            [] | [b'#', ..] => {}
            line => sink(Item::Pair(parse(line, flags).map_err(wrong)?))?,
        }
    }
    Ok(())
}

fn parse(line: &[u8], flags: ImportFlags) -> Result<Pair, String> {
    let fields: Fields = serde_json::from_slice(line).map_err(|error| super::documents::describe(&error))?;
    let bytes = |name: &str, given: Option<Value>, hex: Option<Value>| match (given, hex) {
        (Some(Value::String(given)), None) if flags.is_literal || !text::has_escape(&given) => {
            Ok(given.into_bytes())
        }
        (Some(Value::String(given)), None) if flags.is_escaped => text::unescape(&given).ok_or_else(|| {
            format!(r"`{name}` has a `\` that is no escape: --literal takes texts as they are")
        }),
        (Some(Value::String(_)), None) => Err(format!(
            "`{name}` has `\\x`, which may be text or an escape: add --literal to keep the text, or --escaped for an export of \
             format 1, and for lines of `scan` or `watch`"
        )),
        (None, Some(hex)) => hex
            .as_str()
            .and_then(|digits| hex::decode(digits).ok())
            .ok_or_else(|| format!("`{name}Hex` takes two hexadecimal digits for each byte")),
        (Some(_), Some(_)) => Err(format!("`{name}Hex` takes the place of `{name}`")),
        (_, None) => Err(format!("`{name}` has to be a text in quotation marks")),
    };
    let (key, value) =
        (bytes("key", fields.key, fields.key_hex)?, bytes("value", fields.value, fields.value_hex)?);
    let seconds = |given: Value| {
        given.as_f64().filter(|seconds| *seconds >= 0.01).ok_or("`seconds` is a number from 0.01 on")
    };
    Ok(Pair { key, value, seconds: fields.seconds.map(seconds).transpose()? })
}
