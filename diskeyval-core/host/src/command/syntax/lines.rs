//! A command as a line of bytes.

use super::{Reading, check_options, is_blank, or_help, read_list, rows_for};
use crate::command::row::{Kind, Row};
use crate::command::{Arguments, Mistake, text};

pub(in crate::command) const QUOTED: &str =
    "the form of this command is `quoted COMMAND \"K\" ...`, with K in quotation marks as `state` shows it";

/// What is left of a line after a space or tab; `None` at its end.
type Rest<'l> = Option<&'l [u8]>;

/// Returns `None` for a blank line, and for a comment.
pub(in crate::command) fn read_line(line: &[u8]) -> Result<Option<Reading>, Mistake> {
    let Some(line) = content(line) else { return Ok(None) };
    if line.starts_with(b"[") {
        let strings = serde_json::from_slice::<Vec<String>>(line).ok();
        let words: Option<Vec<Vec<u8>>> =
            strings.and_then(|strings| strings.iter().map(|word| text::named(word)).collect());
        let words = words.ok_or_else(|| {
            r#"a line that begins with `[` is a JSON list of strings, such as ["get","a key"]"#.to_owned()
        })?;
        return Ok(Some((read_list(&words.iter().map(Vec::as_slice).collect::<Vec<_>>())?, None)));
    }
    let name = take_word(&mut Some(line));
    let checked = read(line).and_then(|given| {
        let warning = check_options(&given)?.or_else(|| doubt(&given));
        Ok((given, warning.filter(|_| name != b"quoted")))
    });
    or_help(name, line.split(is_blank), checked).map(Some)
}

fn content(line: &[u8]) -> Option<&[u8]> {
    let line = line.strip_suffix(b"\r").unwrap_or(line);
    // Files that were saved on Windows begin with a byte order mark, and may have been joined.
    let line = skip_blanks(line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line));
    (!matches!(line, [] | [b'#', ..])).then_some(line)
}

fn read(line: &[u8]) -> Result<Arguments, Mistake> {
    let mut rest = Some(line);
    let first = take_word(&mut rest);
    let is_quoted = first == b"quoted";
    let name = if is_quoted { take_word(&mut rest) } else { first };
    let words = rest.unwrap_or_default().split(is_blank).filter(|word| !word.is_empty());
    let rows = rows_for(name, words)
        .map_err(|why| if is_quoted { QUOTED.to_owned().into() } else { why })?;
    let has_key = |row: &Row| row.parameters().any(|(kind, _)| kind.is_key());
    for row in rows.iter().filter(|row| !is_quoted || has_key(row)) {
        let mut rest = rest;
        let flags = take_flags(row, &mut rest);
        if let Some(values) = split(row, rest, is_quoted) {
            return Arguments::new(row, flags, values);
        }
    }
    let spaces = if rows[0].has_bare_keys {
        "; in a line, a key with spaces needs `quoted`"
    } else {
        ""
    };
    Err(rows[0].mistake(if is_quoted { QUOTED.into() } else { rows[0].wrong_form() + spaces }))
}

/// Removes the flags of a row from both ends.
fn take_flags(row: &Row, rest: &mut Rest<'_>) -> Vec<&'static str> {
    let (mut flags, mut ahead) = (Vec::new(), *rest);
    if !row.form.contains("--") {
        return flags;
    }
    while let Some(flag) = row.flag(take_word(&mut ahead)).filter(|flag| !flags.contains(flag)) {
        flags.push(flag);
        *rest = ahead;
    }
    while let Some(line) = rest.map(<[u8]>::trim_ascii_end)
        && let Some(flag) =
            line.rsplit(is_blank).next().and_then(|last| row.flag(last)).filter(|flag| !flags.contains(flag))
    {
        flags.push(flag);
        *rest = line.strip_suffix(flag.as_bytes());
    }
    flags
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
            Kind::Key | Kind::Prefix if is_quoted || !row.has_bare_keys && next.starts_with(b"\"") => {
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
    let key = text::named(&strings.next()?.ok()?)?;
    *rest = line.get(strings.byte_offset() + 1..);
    line.get(strings.byte_offset()).is_none_or(is_blank).then_some(key)
}

fn skip_blanks(line: &[u8]) -> &[u8] {
    &line[line.iter().take_while(|byte| is_blank(byte)).count()..]
}

/// Returns a warning for a line that was written as for a shell.
fn doubt(given: &Arguments) -> Option<String> {
    let mut values = given.typed().filter(|_| given.row.has_bare_keys);
    values.find_map(|(kind, value)| match (kind, value) {
        (Kind::Key | Kind::Prefix, [b'"' | b'\'', ..]) => Some(format!(
            "the quotation mark is a part of the key, which ends at the first space: begin the line with `quoted {}` for a key in \"\"",
            given.row.name()
        )),
        (Kind::Value, _) if value.rsplit(is_blank).nth(1) == Some(b"--ttl") => Some("--ttl is a part of the value: `setex SECONDS K V` gives a TTL".into()),
        _ => None,
    })
}

/// Returns a line that is read as exactly these arguments. Where it can, it has a form that older nodes know.
pub(in crate::command) fn write_line(given: &Arguments, is_wanted: fn(&[u8]) -> bool) -> Vec<u8> {
    let head = || [given.row.name()].into_iter().chain(given.row.required_flag()).map(Vec::from);
    let flags = || given.flags.iter().copied().map(Vec::from);
    let written = |quotes_keys: bool| {
        let value = |(kind, value): (Kind, &[u8])| match kind.is_key() && (quotes_keys || value.is_empty()) {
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
        is_wanted(line)
            && !line.contains(&b'\n')
            && matches!(read_line(line), Ok(Some((read, _))) if read == *given)
    };
    [false, true].into_iter().map(written).find(is_exact).unwrap_or_else(|| {
        let words = head().chain(flags()).chain(["--".into()]).chain(given.values.iter().cloned());
        format!("[{}]", words.map(|word| text::quoted(&word)).collect::<Vec<_>>().join(",")).into_bytes()
    })
}
