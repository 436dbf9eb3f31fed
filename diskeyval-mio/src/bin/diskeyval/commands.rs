//! A command from the arguments of a process, and its answer with an exit code.

use std::ffi::OsString;
use std::io::{self, Write};

use diskeyval_host::command::{all_commands, text};

use crate::exit::{Answered, Failure};

/// Prints an answer, and returns its exit code.
pub(crate) fn print(answer: &[u8]) -> Result<(), Failure> {
    // The exit code is right even if stdout is closed.
    let _ = io::stdout().write_all(answer);
    let failed = match answer.split(|byte| matches!(byte, b' ' | b'\n')).next() {
        Some(b"refused:") => Answered::Refused,
        Some(b"error:") => Answered::Mistake,
        Some(b"unknown:") => Answered::Unknown,
        Some(b"absent" | b"mismatch") => Answered::NotSo,
        _ => return Ok(()),
    };
    Err(Failure::answered(failed))
}

/// Returns a table of all commands, with their answers.
pub(crate) fn list() -> String {
    let mut table = String::new();
    for [form, does, answers] in all_commands() {
        table += format!("  {form:<29} {does:<52} {answers}").trim_end();
        table.push('\n');
    }
    table
}

/// Returns the arguments as one line. A single argument may be a whole line; among several, the key may
/// contain any characters.
pub(crate) fn line_of(words: &[OsString]) -> Result<Vec<u8>, Failure> {
    let words: Vec<&[u8]> = words.iter().map(|word| word.as_encoded_bytes()).collect();
    let line = join(&words)?;
    match line.contains(&b'\n') {
        true => Err(Failure::input("a command is one line, so a value cannot hold a line break")),
        false => Ok(line),
    }
}

fn join(words: &[&[u8]]) -> Result<Vec<u8>, Failure> {
    // A shell passes `""` as an empty argument.
    if let [name @ (b"scan" | b"count" | b"changes" | b"watch"), b"", rest @ ..] = words {
        return Ok([&[*name, br#""""#], rest].concat().join(&b' '));
    }
    let [
        name @ (b"set" | b"get" | b"getlocal" | b"delete" | b"cas" | b"scan" | b"count" | b"changes"
        | b"watch" | b"expire" | b"ttl" | b"lock" | b"unlock"),
        key,
        rest @ ..,
    ] = words
    else {
        return Ok(words.join(&b' '));
    };
    let is_word = |word: &[u8]| !word.is_empty() && !word.iter().any(|byte| b" \t\r\n".contains(byte));
    if *name == b"cas" && rest.len() > 1 && !is_word(rest[0]) {
        return Err(Failure::input("the expected value of a `cas` cannot be empty or hold spaces"));
    }
    if is_word(key) {
        return Ok(words.join(&b' '));
    }
    let key = serde_json::to_vec(&text::name(key)).map_err(Failure::input)?;
    Ok([&[b"quoted", *name, &key], rest].concat().join(&b' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(words: &[&str]) -> String {
        let words: Vec<OsString> = words.iter().map(OsString::from).collect();
        line_of(&words).map_or_else(|_| "wrong".into(), |line| String::from_utf8_lossy(&line).into_owned())
    }

    #[test]
    fn words_are_a_line_and_a_key_may_hold_anything() {
        for (words, expected) in [
            (&["status"][..], "status"),
            (&["set k two  words"], "set k two  words"),
            (&["set", "k", "two  words"], "set k two  words"),
            (&["set", "k", ""], "set k "),
            (&["set", "a key", "v"], r#"quoted set "a key" v"#),
            (&["scan", "", "5"], r#"scan "" 5"#),
            (&["watch", "a key"], r#"quoted watch "a key""#),
            (&["get", "a\nb\"\\"], r#"quoted get "a\nb\"\\""#),
            (&["delete", ""], r#"quoted delete """#),
            (&["lock", "a key", "5"], r#"quoted lock "a key" 5"#),
            (&["cas", "a key", "-", "new value"], r#"quoted cas "a key" - new value"#),
            (&["cas", "k", "old value", "new"], "wrong"),
            (&["set", "k", "a\nb"], "wrong"),
            (&["status\nquit"], "wrong"),
            (&["recover", "--accept-data-loss"], "recover --accept-data-loss"),
        ] {
            assert_eq!(line(words), expected, "{words:?}");
        }
    }
}
