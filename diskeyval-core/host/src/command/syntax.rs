//! The three ways to write a command, all read by the table:
//!
//! - a line, in which spaces separate the arguments, and a value is the rest;
//! - the arguments of a process, each of which is one argument of the command;
//! - a line with a JSON list of strings, `["set","--","a key","a value"]`, which can say all that
//!   those arguments can.

mod lines;
#[cfg(test)]
mod tests;
mod words;

use super::row::{Kind, Row};
use super::table::TABLE;
use super::{Arguments, Mistake};
pub(super) use lines::{QUOTED, read_line, write_line};
pub(super) use words::{read_list, read_words};

/// Who has written a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// A person or a script. What can be meant in two ways is refused.
    User,
    /// `ctl`, which has checked the command of its user already, and writes any bytes as `state`
    /// shows them.
    Ctl,
}

/// Returns the rows that a name and the flags right after it can stand for. There is at least one.
fn rows_for<'w>(
    name: &[u8],
    rest: impl Iterator<Item = &'w [u8]>,
) -> Result<Vec<&'static Row>, Mistake> {
    let named: Vec<&Row> = TABLE.iter().filter(|row| row.name().as_bytes() == name).collect();
    let Some(first) = named.first() else { return Err(no_command(name).into()) };
    let mut flags = rest.map_while(|word| named.iter().find_map(|row| row.flag(word)));
    let flag = flags.find(|flag| named.iter().any(|row| row.required_flag() == Some(flag)));
    let rows: Vec<&Row> = named.iter().copied().filter(|row| row.required_flag() == flag).collect();
    if rows.is_empty() { Err(first.wrong_form().into()) } else { Ok(rows) }
}

/// By the beginning of this text, `ctl` knows that a node lacks a command.
pub(super) fn no_command(name: &[u8]) -> String {
    let shown: String = String::from_utf8_lossy(name).chars().take(40).collect();
    format!("{shown:?} is no command: `help` lists them")
}

fn is_blank(byte: &u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

fn is_help(word: &[u8]) -> bool {
    matches!(word, b"--help" | b"-h")
}

fn looks_like_option(word: &[u8]) -> bool {
    matches!(word, [b'-', b'-', letter, ..] if letter.is_ascii_alphabetic())
}

/// Returns `true` if the words of a value end with an option of the `SET` of Redis.
fn ends_like_redis_set(words: &[&[u8]]) -> bool {
    match words {
        [_, .., b"NX" | b"KEEPTTL"] => true,
        // By themselves, these are ordinary words.
        [before @ .., b"GET" | b"XX"] => {
            ends_like_redis_set(&before[before.len().saturating_sub(4)..])
        }
        [_, .., unit, time] => {
            matches!(*unit, b"EX" | b"PX" | b"EXAT" | b"PXAT" | b"ex" | b"px")
                && !time.is_empty()
                && time.iter().all(u8::is_ascii_digit)
        }
        _ => false,
    }
}

fn options_of_redis(row: &Row) -> Mistake {
    row.mistake(format!(
        "the value ends with an option of Redis: `setex SECONDS K V` gives a TTL, and `cas K - V` \
         sets only a new key; if it is text, put `--` after `{}`",
        row.name()
    ))
}

/// Returns the name of an option for a message. What follows `=` may be a secret.
fn option_name(word: &[u8]) -> String {
    String::from_utf8_lossy(word)
        .chars()
        .take_while(|char| char.is_ascii_alphabetic() || *char == '-')
        .take(24)
        .collect()
}

fn unknown_option(row: &Row, word: &[u8]) -> Mistake {
    let (name, option) = (row.name(), option_name(word));
    let takes_text = row.parameters().any(|(kind, _)| kind.takes_any_bytes());
    let as_text = if takes_text {
        format!("; if it is text, put `--` after `{name}`")
    } else {
        String::new()
    };
    row.mistake(format!(
        "`{name}` has no option {option} here, and those of `ctl` and `client` stand before the \
         command{as_text}; {}",
        row.wrong_form()
    ))
}

/// Refuses an option in the place of a file, an id or a number.
fn check_options(given: &Arguments) -> Result<(), Mistake> {
    let mut words = given
        .typed()
        .filter(|(kind, _)| !kind.takes_any_bytes())
        .flat_map(|(_, value)| value.split(is_blank));
    words
        .find(|word| looks_like_option(word) || is_help(word))
        .map_or(Ok(()), |word| Err(unknown_option(given.row, word)))
}

/// Returns `help NAME` in place of a mistake, if the words after the name ask for it. The help
/// succeeds, so a word that may be a part of a value does not count.
fn or_help<'w>(
    name: &[u8],
    words: impl Iterator<Item = &'w [u8]>,
    read: Result<Arguments, Mistake>,
) -> Result<Arguments, Mistake> {
    read.or_else(|mistake| {
        let Some(row) = TABLE.iter().find(|row| row.name().as_bytes() == name) else {
            return Err(mistake);
        };
        let takes_value = row.parameters().any(|(kind, _)| kind == Kind::Value);
        let mut words =
            words.take_while(|word| *word != b"--").take(if takes_value { 1 } else { usize::MAX });
        if words.any(is_help) { read_list(&[b"help", name]) } else { Err(mistake) }
    })
}
