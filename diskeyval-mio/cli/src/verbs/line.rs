//! Splits a line into words.
//!
//! A word that begins with `"` is a JSON string, as `scan` prints keys, and one that begins with
//! `'` is literal up to the next. A whole JSON object or list is one word. Any other word ends at a
//! blank, so `C:\dir` and `it's` stay as they are. A line may also be a JSON list of its words.

use std::ffi::OsString;
use std::ops::Range;

use clap::Command;
use diskeyval_host::command::text;
use serde::de::IgnoredAny;

use super::grammar::{Mistake, is_option, positionals};

/// What quotation marks around a value mean.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Quoting {
    /// They are not stored, as in a shell.
    OfPrompt,
    /// The value is refused: in 0.2.0, the rest of such a line was stored as it is, and nobody
    /// watches a file or pipe.
    OfFile,
}

struct Word {
    bytes: Vec<u8>,
    /// Where it stands in its line.
    span: Range<usize>,
    is_quoted: bool,
}

const AS_LIST: &str = r#"write the line as a JSON list, such as ["set","k","two words"]"#;

/// Returns no words for a blank line, and for a comment.
pub(super) fn words(
    verbs: &Command,
    line: &[u8],
    quoting: Quoting,
) -> Result<Vec<OsString>, Mistake> {
    // Files that were saved on Windows begin with a byte order mark, and may have been joined.
    let line = skip_blanks(line.trim_suffix(b"\r").trim_prefix(b"\xef\xbb\xbf"));
    let words = match line {
        [] | [b'#', ..] => Vec::new(),
        [b'[', ..] => of_list(line)?,
        _ => {
            let mut words = split(line)?;
            let name = String::from_utf8_lossy(&words[0].bytes).to_ascii_lowercase();
            if let Some(verb) = verbs.find_subcommand(name) {
                check_comment(verb, &words)?;
                if quoting == Quoting::OfFile {
                    keep_meaning(verb, line, &mut words)?;
                }
            }
            protect_quoted(words)?
        }
    };
    words.into_iter().map(os_string).collect()
}

fn os_string(word: Vec<u8>) -> Result<OsString, Mistake> {
    cfg_select! {
        unix => Ok(std::os::unix::ffi::OsStringExt::from_vec(word)),
        _ => String::from_utf8(word).map(OsString::from).map_err(|_| {
            "on this system, a line has to be UTF-8: use `hex` of `batch`".to_owned().into()
        }),
    }
}

fn of_list(line: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    let strings = serde_json::from_slice::<Vec<String>>(line).ok().filter(|all| !all.is_empty());
    let strings = strings.ok_or(
        r#"a line that begins with `[` is a JSON list of strings, such as ["get","a key"]"#,
    )?;
    if strings.iter().any(|word| text::has_escape(word)) {
        return Err(
            "a string has `\\x`, which may be text or an escape: give it as an argument, in \
                    a plain line, or as `hex` of `batch`"
                .into(),
        );
    }
    Ok(strings.into_iter().map(String::into_bytes).collect())
}

fn is_blank(byte: &u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

fn skip_blanks(line: &[u8]) -> &[u8] {
    &line[line.iter().take_while(|byte| is_blank(byte)).count()..]
}

fn split(line: &[u8]) -> Result<Vec<Word>, String> {
    /// No verb takes more, and each costs memory.
    const MAX_WORDS: usize = 1030;

    let (mut words, mut rest) = (Vec::new(), line);
    while let Some(first) = rest.first() {
        let is_quoted = matches!(first, b'"' | b'\'');
        let ends_word = |length: &usize| rest.get(*length).is_none_or(is_blank);
        let (bytes, length) = match first {
            b'"' => text::first_string(rest),
            b'\'' => rest[1..]
                .iter()
                .position(|byte| byte == first)
                .map(|at| (rest[1..=at].into(), at + 2)),
            _ => {
                let length = length_of_document(rest).filter(ends_word);
                let length =
                    length.or_else(|| rest.iter().position(is_blank)).unwrap_or(rest.len());
                Some((rest[..length].into(), length))
            }
        }
        .filter(|(_, length)| ends_word(length))
        .ok_or_else(|| {
            format!(
                "word {} begins with a quotation mark, but is no whole JSON string or '…': \
                 {AS_LIST}",
                words.len() + 1
            )
        })?;
        let start = line.len() - rest.len();
        words.push(Word { bytes, span: start..start + length, is_quoted });
        rest = skip_blanks(&rest[length..]);
        if words.len() > MAX_WORDS {
            return Err(format!("the line has too many words: if they are a value, {AS_LIST}"));
        }
    }
    Ok(words)
}

/// Returns the length of the JSON object or list with which a text begins.
fn length_of_document(text: &[u8]) -> Option<usize> {
    let mut documents = serde_json::Deserializer::from_slice(text).into_iter::<IgnoredAny>();
    (matches!(text, [b'{' | b'[', ..]) && documents.next()?.is_ok())
        .then(|| documents.byte_offset())
}

/// Refuses a comment that `delete` would take for keys.
fn check_comment(verb: &Command, words: &[Word]) -> Result<(), String> {
    let is_comment = |word: &Word| !word.is_quoted && word.bytes.starts_with(b"#");
    if verb.get_name() == "delete"
        && words.iter().skip(2).any(is_comment)
        && words[1].bytes != b"--"
    {
        return Err("a comment needs a line of its own: put a key that begins with `#` in \
                    quotation marks"
            .into());
    }
    Ok(())
}

/// Refuses a line of a file with which 0.2.0 has stored other bytes, or used another key.
fn keep_meaning(verb: &Command, line: &[u8], words: &mut Vec<Word>) -> Result<(), String> {
    let refuse = |what: &str| Err(format!("{what}: {AS_LIST}"));
    let dashes = words.iter().position(|word| !word.is_quoted && word.bytes == b"--");
    if dashes.is_some_and(|dashes| words[dashes..].iter().any(|word| word.is_quoted)) {
        return refuse("after `--`, a quotation mark may be a part of its word");
    }
    // The places of the first and the last value among the arguments.
    let (first, last) = match verb.get_name() {
        "set" => (1, 1),
        "setex" => (2, 2),
        "cas" => (1, 2),
        _ => return Ok(()),
    };
    let text = words[1..].iter().map(|word| &line[word.span.clone()]);
    let options = Vec::from_iter(verb.get_arguments());
    let mut places = Vec::from_iter(positionals(text, &options).map(|place| place + 1));
    let end = words.last().map_or(0, |word| word.span.end);
    if places.len() == last && places.last() == Some(&(words.len() - 1)) && line.len() == end + 1 {
        places.push(words.len());
        words.push(Word { bytes: Vec::new(), span: line.len()..line.len(), is_quoted: false });
    }
    if places.iter().skip(first).any(|place| words[*place].is_quoted) {
        return refuse("in a file, a value cannot begin with a quotation mark");
    }
    if places.len() != last + 1 {
        return Ok(());
    }
    let (key, value) = (&words[places[first - 1]], places[last]);
    let has_option = words.iter().any(|word| !word.is_quoted && is_option(&word.bytes));
    if !key.is_quoted && key.bytes.iter().any(is_blank) || dashes > Some(1) && !has_option {
        return refuse("the value may have several words");
    }
    let has_blanks = words[value].span.start > words[value - 1].span.end + 1
        || value == words.len() - 1 && words[value].span.end < line.len();
    if has_blanks { refuse("the value has blanks at its ends") } else { Ok(()) }
}

/// Puts `--` before a quoted word that begins with `-`: it is no option.
fn protect_quoted(words: Vec<Word>) -> Result<Vec<Vec<u8>>, String> {
    let is_dashes = |word: &Word| !word.is_quoted && word.bytes == b"--";
    let looks_like_option = |word: &Word| word.is_quoted && matches!(word.bytes[..], [b'-', _, ..]);
    let place = words.iter().take_while(|word| !is_dashes(word)).position(looks_like_option);
    let later = &words[place.unwrap_or(words.len())..];
    if later.iter().any(|word| !word.is_quoted && word.bytes.starts_with(b"--")) {
        return Err("put the options before a quoted word that begins with `-`".into());
    }
    let mut words = Vec::from_iter(words.into_iter().map(|word| word.bytes));
    place.into_iter().for_each(|place| words.insert(place, b"--".into()));
    Ok(words)
}
