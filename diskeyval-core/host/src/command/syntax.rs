//! The three ways to write a command, all read by the table:
//!
//! - a line, in which spaces separate the arguments, and a value is the rest;
//! - the arguments of a process, each of which is one argument of the command;
//! - a line with a JSON list of strings, `["set","--","a key","a value"]`, which can say all that those arguments can.

mod lines;
#[cfg(test)]
mod tests;
mod words;

use super::row::Row;
use super::table::TABLE;
use super::{Arguments, Mistake};
pub(super) use lines::{QUOTED, read_line, write_line};
pub(super) use words::{read_list, read_words};

/// A command, and why it is probably not the one that was meant.
pub(super) type Reading = (Arguments, Option<String>);

/// Returns the rows that a name and the flags right after it can stand for. There is at least one.
fn rows_for<'w>(
    name: &[u8],
    rest: impl Iterator<Item = &'w [u8]>,
) -> Result<Vec<&'static Row>, Mistake> {
    let named: Vec<&Row> =
        TABLE.iter().filter(|row| row.name().as_bytes() == name).collect();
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
    row.mistake(format!(
        "`{name}` has no option {option} here, and those of `ctl` and `client` stand before the command; {}",
        row.wrong_form()
    ))
}

/// Refuses an option in the place of a file, an id or a number. Returns a warning for one in the place of a key.
fn check_options(given: &Arguments) -> Result<Option<String>, Mistake> {
    let mut words = given
        .typed()
        .filter(|(kind, _)| !kind.takes_any_bytes())
        .flat_map(|(_, value)| value.split(is_blank));
    if let Some(word) = words.find(|word| looks_like_option(word) || is_help(word)) {
        return Err(unknown_option(given.row, word));
    }
    let key = given.typed().find(|(kind, key)| kind.is_key() && looks_like_option(key));
    Ok(key.map(|(_, key)| {
        format!("{} is taken for a key, since `{}` has no such option", option_name(key), given.row.name())
    }))
}

/// Returns `help NAME` if the words ask for it, and otherwise what was read. A value can be `--help`, and a key `-h`.
fn or_help<'w>(
    name: &[u8],
    mut words: impl Iterator<Item = &'w [u8]> + Clone,
    read: Result<Reading, Mistake>,
) -> Result<Reading, Mistake> {
    let is_asked = match &read {
        Ok((given, warning)) => {
            given.values == [b"--help"]
                && (warning.is_some()
                    || words.all(|word| word != b"--") && given.typed().all(|(kind, _)| !kind.is_key()))
        }
        Err(_) => words.any(is_help) && TABLE.iter().any(|row| row.name().as_bytes() == name),
    };
    if is_asked { Ok((read_list(&[b"help", name])?, None)) } else { read }
}
