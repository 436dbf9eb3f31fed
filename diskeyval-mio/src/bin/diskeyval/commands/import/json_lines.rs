//! Reads an export: a line of JSON for each key.
//!
//! In format 1, a text with `\x` has the escapes of `get`, which other programs do not know. Format 2 has no such text, but
//! `keyHex` and `valueHex`.

use std::io::BufRead;

use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::{from_hex, text};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::{Item, Pair, Sink};
use crate::commands::files::unreadable;
use crate::exit::Failure;

/// The line of the largest value, with each byte escaped.
const LONGEST: usize = 100 << 20;

pub(super) const FORM: &str = r#"a line is {"key": "K", "value": "V"}, with "seconds" if the key expires"#;

const LITERAL: &str = "with --literal, texts are taken as they are";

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
    is_literal: bool,
    sink: Sink<'_>,
) -> Result<(), Failure> {
    let mut has_warned = false;
    for number in 1_u64.. {
        let wrong = |why| Failure::input(format!("{name}, line {number}: {why}; {FORM}"));
        let line = match read_line(&mut input, LONGEST).map_err(|error| unreadable(name, &error))? {
            Line::End => break,
            Line::TooLong => return Err(wrong(format!("it is longer than {LONGEST} bytes"))),
            Line::Whole(line) => line,
        };
        let (pair, is_unescaped) = match line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&line).trim_ascii() {
            [] | [b'#', ..] => continue,
            line => parse(line, is_literal).map_err(wrong)?,
        };
        if is_unescaped && !std::mem::replace(&mut has_warned, true) {
            sink(Item::Warning(format!(
                r"{name}, from line {number} on: in texts with \x, escapes are replaced, which is right for exports of 0.1.3; {LITERAL}"
            )))?;
        }
        sink(Item::Pair(pair))?;
    }
    Ok(())
}

/// Returns the pair, and whether unescaping has changed it.
fn parse(line: &[u8], is_literal: bool) -> Result<(Pair, bool), String> {
    let fields: Fields = serde_json::from_slice(line).map_err(|error| super::documents::describe(&error))?;
    let mut is_unescaped = false;
    let mut bytes = |name: &str, given: Option<Value>, hex: Option<Value>| match (given, hex) {
        (Some(Value::String(given)), None) if is_literal => Ok(given.into_bytes()),
        (Some(Value::String(given)), None) => {
            let bytes = text::named(&given)
                .ok_or_else(|| format!(r"`{name}` has a `\` that is no escape ({LITERAL})"))?;
            is_unescaped |= bytes != given.as_bytes();
            Ok(bytes)
        }
        (None, Some(hex)) => hex
            .as_str()
            .and_then(|hex| from_hex(hex.as_bytes()))
            .ok_or_else(|| format!("`{name}Hex` takes two hexadecimal digits for each byte")),
        (Some(_), Some(_)) => Err(format!("`{name}Hex` takes the place of `{name}`")),
        (_, None) => Err(format!("`{name}` has to be a text in quotation marks")),
    };
    let (key, value) =
        (bytes("key", fields.key, fields.key_hex)?, bytes("value", fields.value, fields.value_hex)?);
    let seconds = |given: Value| {
        given.as_f64().filter(|seconds| *seconds >= 0.01).ok_or("`seconds` is a number from 0.01 on")
    };
    Ok((Pair { key, value, seconds: fields.seconds.map(seconds).transpose()? }, is_unescaped))
}
