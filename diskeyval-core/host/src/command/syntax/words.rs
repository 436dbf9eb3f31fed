//! A command as separate words. A word is never split, and after `--` none is a flag.

use super::{
    Origin, check_options, ends_like_redis_set, is_blank, looks_like_option, no_command,
    options_of_redis, or_help, read_line, rows_for, unknown_option,
};
use crate::command::row::{Kind, Row};
use crate::command::{Arguments, Mistake};

/// The words after the name of a command.
struct Sorted<'w> {
    rows: Vec<&'static Row>,
    flags: Vec<&'static str>,
    values: Vec<&'w [u8]>,
    /// The place of the first value after `--`.
    exact_from: Option<usize>,
}

impl<'w> Sorted<'w> {
    fn of(name: &[u8], words: &[&'w [u8]]) -> Result<Sorted<'w>, Mistake> {
        let rows = rows_for(name, words.iter().copied())?;
        let (mut flags, mut values, mut exact_from) = (Vec::new(), Vec::new(), None);
        let parameters = rows[0].parameters().count();
        for (place, word) in words.iter().enumerate() {
            let (before, after) = (values.len(), words.len() - place - 1);
            // The dashes are an argument in `set k --`, `cas k -- new` and `set k a -- b`.
            let may_end_options =
                after > 0 && (before == 0 || before < parameters && before + after >= parameters);
            match rows[0].flag(word) {
                _ if exact_from.is_some() => values.push(*word),
                Some(flag) if !flags.contains(&flag) => flags.push(flag),
                _ if *word == b"--" && may_end_options => exact_from = Some(before),
                _ => values.push(*word),
            }
        }
        Ok(Sorted { rows, flags, values, exact_from })
    }

    fn into_arguments(self) -> Result<Arguments, Mistake> {
        let Sorted { rows, flags, values, .. } = self;
        match (
            rows.iter().find(|row| row.takes(values.len())),
            values.iter().find(|word| looks_like_option(word)),
        ) {
            (Some(row), _) => {
                Arguments::new(row, flags, values.into_iter().map(Vec::from).collect())
            }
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
pub(in crate::command) fn read_words(words: &[&[u8]]) -> Result<Arguments, Mistake> {
    let mut words = words.to_vec();
    // The script has the line ends of Windows.
    words.last_mut().into_iter().for_each(|last| *last = last.trim_suffix(b"\r"));
    match words[..] {
        [] => Err(no_command(b"").into()),
        [name, ..] if name == b"quoted" || name.iter().any(is_blank) => as_line(&words),
        [name, ref rest @ ..] => {
            or_help(name, rest.iter().copied(), Sorted::of(name, rest).and_then(as_typed))
        }
    }
}

/// Reads arguments whose first one shows that they are a line.
fn as_line(words: &[&[u8]]) -> Result<Arguments, Mistake> {
    let line = words.join(&b' ');
    if line.contains(&b'\n') {
        return Err("a line cannot hold a line break: give the command, the key and the value as \
                    separate arguments"
            .to_owned()
            .into());
    }
    read_line(&line, Origin::User)?.ok_or_else(|| no_command(&line).into())
}

/// Allows for what people type: a value of several words, and `'""'` for all keys. Refuses options
/// among the arguments.
fn as_typed(mut sorted: Sorted<'_>) -> Result<Arguments, Mistake> {
    let (row, is_exact, values) = (sorted.rows[0], sorted.exact_from.is_some(), &mut sorted.values);
    let kinds: Vec<Kind> = row.parameters().map(|(kind, _)| kind).collect();
    let last = kinds.last().copied();
    let is_joined = matches!(last, Some(Kind::Value | Kind::List)) && values.len() > kinds.len();
    // One argument for each parameter can begin with a dash, as a random token may.
    let is_short_option = |word: &[u8]| {
        is_joined && matches!(word, [b'-', letter, ..] if letter.is_ascii_alphabetic())
    };
    let mut checked = values.iter().take(sorted.exact_from.unwrap_or(usize::MAX));
    if let Some(option) = checked.find(|word| looks_like_option(word) || is_short_option(word)) {
        return Err(unknown_option(row, option));
    }
    // A shell splits an unquoted comment of SQL into such words.
    if is_joined && last == Some(Kind::Value) && sorted.exact_from.is_some_and(|place| place > 0) {
        return Err(row.mistake(format!(
            "the `--` may be a part of the value: give the value as one argument, or put `--` \
             after `{}`",
            row.name()
        )));
    }
    if !is_exact {
        if let (Some(Kind::Prefix), Some(prefix @ &mut br#""""#)) =
            (kinds.first(), values.first_mut())
        {
            *prefix = b"";
        }
        // A variable for a limit is not set. Elsewhere, leaving an argument out would change what
        // happens.
        while row.only_reads()
            && !last.is_some_and(Kind::takes_the_rest)
            && values.last().is_some_and(|word| word.is_empty())
            && row.takes(values.len() - 1)
        {
            values.pop();
        }
    }
    let rest = if is_joined { values.split_off(kinds.len() - 1) } else { Vec::new() };
    if !is_exact && last == Some(Kind::Value) && ends_like_redis_set(&rest) {
        return Err(options_of_redis(row));
    }
    let lacks_a_word =
        last == Some(Kind::List) && rest.iter().any(|word| word.trim_ascii().is_empty());
    let joined = if lacks_a_word { Vec::new() } else { rest.join(&b' ') };
    let values = values.iter().copied().chain(is_joined.then_some(&joined[..])).collect();
    let given = Sorted { values, rows: sorted.rows, flags: sorted.flags, exact_from: None }
        .into_arguments()?;
    if is_exact { Ok(given) } else { check_options(&given).map(|()| given) }
}
