//! A command from the arguments of a process.

use std::ffi::OsString;

use diskeyval_host::command::text;

use crate::exit::Failure;

/// Returns the arguments as one line. A single argument may be a whole line; among several, the key may
/// contain any characters.
pub(crate) fn line_of(words: &[OsString]) -> Result<Vec<u8>, Failure> {
    let words: Vec<&[u8]> = words.iter().map(|word| word.as_encoded_bytes()).collect();
    if words.first().is_some_and(|name| name.trim_ascii().is_empty() || name.starts_with(b"#")) {
        return Err(Failure::input("the first argument is no command: `--help` lists them"));
    }
    let line = join(&words)?;
    match line.contains(&b'\n') {
        true => Err(Failure::input(
            "a command is one line, so a value cannot hold a line break: use `setfile K FILE`",
        )),
        false => Ok(line),
    }
}

fn join(words: &[&[u8]]) -> Result<Vec<u8>, Failure> {
    let is_word = |word: &[u8]| !word.is_empty() && !word.iter().any(|byte| b" \t\r\n".contains(byte));
    let quote = |key: &[u8]| serde_json::to_vec(&text::name(key)).map_err(Failure::input);
    // These take a quoted key as it is.
    let place = match words {
        [b"keys" | b"export" | b"setfile", ..] => Some(1),
        [b"get", b"--raw", ..] | [b"unlock", b"--force", ..] | [b"delete", b"--prefix", ..] => Some(2),
        _ => None,
    };
    if let Some((before, [key, rest @ ..])) = place.and_then(|place| words.split_at_checked(place)) {
        if rest.iter().any(|word| word.is_empty()) {
            return Err(Failure::input("an argument is empty: is a variable not set?"));
        }
        let is_plain = is_word(key) && (!key.starts_with(b"\"") || *key == br#""""#);
        let key = if is_plain { key.to_vec() } else { quote(key)? };
        return Ok([before, &[&key], rest].concat().join(&b' '));
    }
    // Without the empty word, these would be other commands.
    if let [b"add" | b"transfer" | b"reconfigure", rest @ ..] = words
        && rest.iter().any(|word| word.trim_ascii().is_empty())
    {
        return Err(Failure::input("an argument is empty: is a variable not set?"));
    }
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
    if *name == b"cas" && rest.len() > 1 && !is_word(rest[0]) {
        return Err(Failure::input("the expected value of a `cas` cannot be empty or hold spaces"));
    }
    if is_word(key) {
        return Ok(words.join(&b' '));
    }
    Ok([&[b"quoted", *name, &quote(key)?[..]], rest].concat().join(&b' '))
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
            (&["keys", ""], r#"keys """#),
            (&["get", "--raw", "\"a"], r#"get --raw "\"a""#),
            (&["unlock", "--force", "a key", "7"], r#"unlock --force "a key" 7"#),
            (&["setfile", "a key", "a file"], r#"setfile "a key" a file"#),
            (&["unlock", "--force", "k", ""], "wrong"),
            (&["add", "visits", ""], "wrong"),
            (&["transfer", ""], "wrong"),
            (&[""], "wrong"),
            (&["recover", "--accept-data-loss"], "recover --accept-data-loss"),
        ] {
            assert_eq!(line(words), expected, "{words:?}");
        }
    }
}
