//! A command as a line of bytes.
//!
//! Keys and expected values are words without spaces and tabs. A value is the rest of the line
//! after one space or tab, unchanged; it may be empty. A carriage return at the end belongs to the
//! line break, and a byte order mark at the beginning is ignored. After `quoted`, a key is a JSON
//! string, as `state` prints it.

use serde::de::IgnoredAny;

use super::{
    Origin, check_options, ends_like_redis_set, is_blank, looks_like_option, options_of_redis,
    or_help, read_list, rows_for, unknown_option,
};
use crate::command::locks::LOCK_NEEDS_COMMAND;
use crate::command::row::{Kind, Row};
use crate::command::{Arguments, Mistake, text};

pub(in crate::command) const QUOTED: &str = "the form of this command is `quoted COMMAND \"K\" \
                                             ...`, with K in quotation marks as `state` shows it";

/// Only so many bytes at the end of a line are searched for a flag.
const LONGER_THAN_FLAGS: usize = 64;

/// What is left of a line after a space or tab; `None` at its end.
type Rest<'l> = Option<&'l [u8]>;

/// Returns `None` for a blank line, and for a comment.
pub(in crate::command) fn read_line(
    line: &[u8],
    origin: Origin,
) -> Result<Option<Arguments>, Mistake> {
    let Some(line) = content(line) else { return Ok(None) };
    if line.starts_with(b"[") {
        return read_json_list(line, origin).map(Some);
    }
    let mut rest = Some(line);
    let name = take_word(&mut rest);
    or_help(name, words(rest.unwrap_or_default()), read(line, origin)).map(Some)
}

fn read_json_list(line: &[u8], origin: Origin) -> Result<Arguments, Mistake> {
    let strings: Vec<String> = serde_json::from_slice(line).map_err(|_| {
        r#"a line that begins with `[` is a JSON list of strings, such as ["get","a key"]"#
            .to_owned()
    })?;
    let bytes = |word: &String| {
        text::printed(word).filter(|_| origin == Origin::Ctl || !text::has_escape(word))
    };
    let words: Vec<Vec<u8>> =
        strings.iter().map(bytes).collect::<Option<_>>().ok_or_else(|| {
            "a string has `\\x`, which may be text or an escape: give it as an argument, in a \
             plain line, or as `hex` of `batch`"
                .to_owned()
        })?;
    read_list(&words.iter().map(Vec::as_slice).collect::<Vec<_>>())
}

fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(is_blank).filter(|word| !word.is_empty())
}

fn content(line: &[u8]) -> Option<&[u8]> {
    let line = line.trim_suffix(b"\r");
    // Files that were saved on Windows begin with a byte order mark, and may have been joined.
    let line = skip_blanks(line.trim_prefix(b"\xef\xbb\xbf"));
    (!matches!(line, [] | [b'#', ..])).then_some(line)
}

fn read(line: &[u8], origin: Origin) -> Result<Arguments, Mistake> {
    let mut rest = Some(line);
    let first = take_word(&mut rest);
    let is_quoted = first == b"quoted";
    let name = if is_quoted { take_word(&mut rest) } else { first };
    let rows = rows_for(name, words(rest.filter(|_| begins_with_dash(rest)).unwrap_or_default()))
        .map_err(|why| if is_quoted { QUOTED.to_owned().into() } else { why })?;
    let has_key = |row: &Row| row.parameters().any(|(kind, _)| kind.is_key());
    for row in rows.iter().filter(|row| !is_quoted || has_key(row)) {
        let mut rest = rest;
        let mut flags = take_leading_flags(row, &mut rest);
        // `ctl` writes the key `--` as it is.
        let is_exact = origin == Origin::User && take_dashes(&mut rest);
        if !is_exact {
            take_trailing_flags(row, &mut rest, &mut flags);
        }
        let Some(values) = split(row, rest, is_quoted) else { continue };
        let given = Arguments::new(row, flags, values)?;
        if is_exact {
            return Ok(given);
        } else if !is_quoted && given.values == [b"--help"] {
            return Err(unknown_option(row, b"--help"));
        }
        check_options(&given)?;
        return if origin == Origin::User {
            check_text(&given, line).map(|()| given)
        } else {
            Ok(given)
        };
    }
    if name == b"lock" && !is_quoted {
        return Err(rows[0].mistake(LOCK_NEEDS_COMMAND.to_owned()));
    }
    let spaces =
        if rows[0].has_bare_keys { "; in a line, a key with spaces needs `quoted`" } else { "" };
    Err(rows[0].mistake(if is_quoted { QUOTED.into() } else { rows[0].wrong_form() + spaces }))
}

/// Tells whether the next word can be a flag, without a search for its end: it may be a value of
/// megabytes.
fn begins_with_dash(rest: Rest<'_>) -> bool {
    skip_blanks(rest.unwrap_or_default()).starts_with(b"-")
}

fn take_leading_flags(row: &Row, rest: &mut Rest<'_>) -> Vec<&'static str> {
    let (mut flags, mut ahead) = (Vec::new(), *rest);
    while begins_with_dash(ahead)
        && let Some(flag) = row.flag(take_word(&mut ahead)).filter(|flag| !flags.contains(flag))
    {
        flags.push(flag);
        *rest = ahead;
    }
    flags
}

/// Takes a `--` that arguments follow.
fn take_dashes(rest: &mut Rest<'_>) -> bool {
    let mut ahead = *rest;
    let is_there =
        take_word(&mut ahead) == b"--" && !skip_blanks(ahead.unwrap_or_default()).is_empty();
    if is_there {
        *rest = ahead;
    }
    is_there
}

fn take_trailing_flags(row: &Row, rest: &mut Rest<'_>, flags: &mut Vec<&'static str>) {
    while let Some(line) = rest.map(<[u8]>::trim_ascii_end)
        && let Some(flag) = line
            .rchunks(LONGER_THAN_FLAGS)
            .next()
            .and_then(|end| end.rsplit(is_blank).next())
            .and_then(|last| row.flag(last))
            .filter(|flag| !flags.contains(flag))
    {
        flags.push(flag);
        *rest = line.strip_suffix(flag.as_bytes());
    }
}

/// Returns the arguments, if they fit the row.
fn split(row: &Row, mut rest: Rest<'_>, is_quoted: bool) -> Option<Vec<Vec<u8>>> {
    let mut values = Vec::new();
    for (kind, _) in row.parameters() {
        let next = skip_blanks(rest.unwrap_or_default());
        values.push(match kind {
            Kind::Value => rest.take()?.into(),
            _ if next.is_empty() => break,
            Kind::File | Kind::List => rest.take()?.into(),
            Kind::Key | Kind::Prefix
                if is_quoted || !row.has_bare_keys && next.starts_with(b"\"") =>
            {
                take_string(&mut rest)?
            }
            _ => match take_word(&mut rest) {
                br#""""# if kind == Kind::Prefix => Vec::new(),
                word => word.into(),
            },
        });
    }
    (row.takes(values.len()) && take_word(&mut rest).is_empty()).then_some(values)
}

/// Takes the next word, and the space or tab that ends it.
fn take_word<'l>(rest: &mut Rest<'l>) -> &'l [u8] {
    let mut parts = skip_blanks(rest.unwrap_or_default()).splitn(2, is_blank);
    let word = parts.next().unwrap_or_default();
    *rest = parts.next();
    word
}

/// Takes a JSON string, as `state` prints it.
fn take_string(rest: &mut Rest<'_>) -> Option<Vec<u8>> {
    let line = rest.take()?;
    let mut strings = serde_json::Deserializer::from_slice(line).into_iter::<String>();
    let key = text::printed(&strings.next()?.ok()?)?;
    *rest = line.get(strings.byte_offset() + 1..);
    line.get(strings.byte_offset()).is_none_or(is_blank).then_some(key)
}

fn skip_blanks(line: &[u8]) -> &[u8] {
    &line[line.iter().take_while(|byte| is_blank(byte)).count()..]
}

/// Refuses a key or value that was written as for a shell, or for another program.
fn check_text(given: &Arguments, line: &[u8]) -> Result<(), Mistake> {
    let row = given.row;
    for (kind, value) in given.typed() {
        // Otherwise it was a JSON string, which is exact.
        let is_bare = || words(line).any(|word| word == value);
        match kind {
            Kind::Key | Kind::Prefix | Kind::Expected if looks_like_option(value) && is_bare() => {
                return Err(unknown_option(row, value));
            }
            Kind::Key | Kind::Prefix if matches!(value, [b'"' | b'\'', ..]) && is_bare() => {
                return Err(row.mistake(format!(
                    "the quotation mark would be a part of the key, which ends at the first \
                     space: begin the line with `quoted {0}` for a key in \"\", or put `--` after \
                     `{0}`",
                    row.name()
                )));
            }
            // Within a whole JSON document, such words are in quotation marks.
            Kind::Value
                if row.name() != "batch"
                    && serde_json::from_slice::<IgnoredAny>(value).is_err() =>
            {
                let words: Vec<&[u8]> = words(value).collect();
                if let Some(option) = words.iter().find(|word| is_whole_option(word)) {
                    return Err(unknown_option(row, option));
                } else if ends_like_redis_set(&words) {
                    return Err(options_of_redis(row));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns `true` for `--name` and `--name=VALUE`, but not for the end of a string in JSON, such as
/// `--name"}`.
fn is_whole_option(word: &[u8]) -> bool {
    let mut name = word.iter().take_while(|byte| **byte != b'=');
    looks_like_option(word) && name.all(|byte| byte.is_ascii_alphanumeric() || *byte == b'-')
}

/// Returns a line that is read as exactly these arguments if it comes from this origin. A line for
/// a user is plain text.
pub(in crate::command) fn write_line(given: &Arguments, origin: Origin) -> Vec<u8> {
    let is_plain =
        |line: &[u8]| str::from_utf8(line).is_ok_and(|line| text::one_line(line) == line);
    let head = || [given.row.name()].into_iter().chain(given.row.required_flag()).map(Vec::from);
    let flags = || given.flags.iter().copied().map(Vec::from);
    let written = |quotes_keys: bool| {
        let value = |(kind, value): (Kind, &[u8])| match kind.is_key()
            && (quotes_keys || value.is_empty())
        {
            true => text::quoted(value).into_bytes(),
            false => value.into(),
        };
        let quoted = (quotes_keys && given.row.has_bare_keys).then(|| "quoted".into());
        quoted
            .into_iter()
            .chain(head())
            .chain(given.typed().map(value))
            .chain(flags())
            .collect::<Vec<_>>()
            .join(&b' ')
    };
    let is_exact = |line: &Vec<u8>| {
        (origin == Origin::Ctl || is_plain(line))
            && !line.contains(&b'\n')
            && matches!(read_line(line, origin), Ok(Some(read)) if read == *given)
    };
    [false, true].into_iter().map(written).find(is_exact).unwrap_or_else(|| {
        let words = head().chain(flags()).chain(["--".into()]).chain(given.values.iter().cloned());
        format!("[{}]", words.map(|word| text::quoted(&word)).collect::<Vec<_>>().join(","))
            .into_bytes()
    })
}
