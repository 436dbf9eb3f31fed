//! A command as separate words. A word is never split, and after `--` none is a flag.

use super::{
    Reading, check_options, is_blank, looks_like_option, no_command, option_name, or_help, read_line,
    rows_for, unknown_option,
};
use crate::command::row::{Kind, Row};
use crate::command::{Arguments, Mistake};

/// The words after the name of a command.
struct Sorted<'w> {
    rows: Vec<&'static Row>,
    flags: Vec<&'static str>,
    values: Vec<&'w [u8]>,
    /// `--` stands before the values.
    is_exact: bool,
}

impl<'w> Sorted<'w> {
    fn of(name: &[u8], words: &[&'w [u8]]) -> Result<Sorted<'w>, Mistake> {
        let rows = rows_for(name, words.iter().copied())?;
        let (mut flags, mut values, mut is_exact) = (Vec::new(), Vec::new(), false);
        for (place, word) in words.iter().enumerate() {
            let after = words.len() - place - 1;
            match rows[0].flag(word) {
                _ if is_exact => values.push(*word),
                Some(flag) if !flags.contains(&flag) => flags.push(flag),
                // In `set -- v`, the dashes are the key. In `add -- 1`, too: the other reading would add a member.
                _ if *word == b"--" && values.is_empty() && after > 0 && rows[0].takes(after) => {
                    is_exact = true
                }
                _ => values.push(*word),
            }
        }
        Ok(Sorted { rows, flags, values, is_exact })
    }

    fn into_arguments(self) -> Result<Arguments, Mistake> {
        let Sorted { rows, flags, values, .. } = self;
        match (
            rows.iter().find(|row| row.takes(values.len())),
            values.iter().find(|word| looks_like_option(word)),
        ) {
            (Some(row), _) => Arguments::new(row, flags, values.into_iter().map(Vec::from).collect()),
            (None, Some(option)) => Err(unknown_option(rows[0], option)),
            (None, None) => Err(rows[0].mistake(rows[0].wrong_form())),
        }
    }
}

/// Reads words that a program has made, without any guess.
pub(in crate::command) fn read_list(words: &[&[u8]]) -> Result<Arguments, Mistake> {
    let (name, rest) = words.split_first().ok_or_else(|| no_command(b""))?;
    Sorted::of(name, rest)?.into_arguments()
}

/// Reads the arguments of a process.
pub(in crate::command) fn read_words(words: &[&[u8]]) -> Result<Reading, Mistake> {
    let mut words = words.to_vec();
    // The script has the line ends of Windows.
    words.last_mut().into_iter().for_each(|last| *last = last.strip_suffix(b"\r").unwrap_or(last));
    let has_blank = |word: &[u8]| word.trim_ascii().iter().any(is_blank);
    match words[..] {
        [] => Err(no_command(b"").into()),
        [name, ..] if name == b"quoted" || name.iter().any(is_blank) => as_line(&words),
        // Scripts may rely on this, since these three have always been read as a line.
        [b"add" | b"range" | b"setex", rest] if has_blank(rest) => Ok((
            as_line(&words)?.0,
            Some("the only argument is split at its spaces: give each part as an argument of its own".into()),
        )),
        [name, ref rest @ ..] => {
            or_help(name, rest.iter().copied(), Sorted::of(name, rest).and_then(as_typed))
        }
    }
}

/// Reads arguments whose first one shows that they are a line.
fn as_line(words: &[&[u8]]) -> Result<Reading, Mistake> {
    let line = words.join(&b' ');
    if line.contains(&b'\n') {
        return Err(
            "a line cannot hold a line break: give the command, the key and the value as separate arguments"
                .to_owned()
                .into(),
        );
    }
    read_line(&line)?.ok_or_else(|| no_command(&line).into())
}

/// Allows for what people type: a value of several words, and `'""'` for all keys. Looks for options among the arguments.
fn as_typed(mut sorted: Sorted<'_>) -> Result<Reading, Mistake> {
    if sorted.is_exact {
        return Ok((sorted.into_arguments()?, None));
    }
    let (row, values) = (sorted.rows[0], &mut sorted.values);
    let kinds: Vec<Kind> = row.parameters().map(|(kind, _)| kind).collect();
    if let (Some(Kind::Prefix), Some(prefix @ &mut br#""""#)) = (kinds.first(), values.first_mut()) {
        *prefix = b"";
    }
    let last = kinds.last().copied().filter(|kind| kind.takes_the_rest());
    // A variable for a limit is not set. Elsewhere, leaving an argument out would change what happens.
    while row.only_reads()
        && last.is_none()
        && values.last().is_some_and(|word| word.is_empty())
        && row.takes(values.len() - 1)
    {
        values.pop();
    }
    let rest = if last.is_some() && values.len() >= kinds.len() {
        values.split_off(kinds.len() - 1)
    } else {
        Vec::new()
    };
    let option = rest.iter().find(|word| looks_like_option(word));
    if let [_, .., help @ b"--help"] = rest[..] {
        return Err(unknown_option(row, help));
    }
    let lacks_a_word = last != Some(Kind::Value) && rest.iter().any(|word| word.trim_ascii().is_empty());
    let joined = if lacks_a_word { Vec::new() } else { rest.join(&b' ') };
    let values = values.iter().copied().chain((!rest.is_empty()).then_some(&joined[..])).collect();
    let given =
        Sorted { values, rows: sorted.rows, flags: sorted.flags, is_exact: false }.into_arguments()?;
    let in_value = option.map(|option| {
        let (option, name) = (option_name(option), row.name());
        format!("{option} is taken for a part of the value, since `{name}` has no such option: those of `ctl` and `client` stand before the command")
    });
    let warning = check_options(&given)?.or(in_value);
    Ok((given, warning))
}
