//! Reads words as a verb, and says what is wrong with them. No message repeats a value.

use std::error::Error as _;
use std::ffi::OsString;
use std::fmt::Write;

use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, ArgMatches, Command, FromArgMatches, Subcommand};
use diskeyval_host::describe_lookalike;

use super::line::{self, Quoting};
use super::{Action, Verb, habits};

/// Why words are no command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mistake {
    /// What is wrong, and what to do.
    pub(crate) why: String,
    /// The command prints data, so its errors must not go to the same output.
    pub(crate) prints_data: bool,
}

impl From<String> for Mistake {
    fn from(why: String) -> Mistake {
        Mistake { why, prints_data: false }
    }
}

impl Mistake {
    /// Returns the mistake in words that begin with their verb.
    pub(crate) fn in_words(mut why: String, words: &[OsString]) -> Mistake {
        let is_data = |verb: &OsString| {
            ["keys", "ls", "setfile", "export", "import", "backup", "record", "init"]
                .iter()
                .any(|it| verb == it)
        };
        let mut chars = words.iter().flat_map(|word| word.to_str().unwrap_or_default().chars());
        if let Some(what) = chars.find_map(describe_lookalike) {
            _ = write!(why, "; there is {what}");
        }
        let is_raw = words.iter().any(|word| word == "--raw");
        Mistake { why, prints_data: words.first().is_some_and(is_data) || is_raw }
    }
}

/// Returns a command that has all verbs.
pub(crate) fn all() -> Command {
    Verb::augment_subcommands(Command::new("diskeyval").bin_name("diskeyval"))
        .about(None)
        .long_about(None)
        .max_term_width(100)
}

/// Reads the lines of a prompt or file.
pub(crate) struct Grammar(Command);

impl Grammar {
    pub(crate) fn new() -> Grammar {
        Grammar(all().no_binary_name(true).subcommand_required(true))
    }

    pub(crate) fn verbs(&self) -> &Command {
        &self.0
    }

    /// Returns `None` for a blank line, and for a comment.
    pub(crate) fn read_line(
        &mut self,
        line: &[u8],
        quoting: Quoting,
    ) -> Result<Option<Action>, Mistake> {
        let mut words = line::words(&self.0, line, quoting)?;
        let Some(verb) = words.first_mut() else { return Ok(None) };
        if self.0.find_subcommand(verb.to_ascii_lowercase()).is_some() {
            verb.make_ascii_lowercase();
        }
        parse_verb(&mut self.0, &words).map(|(action, _)| Some(action))
    }
}

/// Reads words that begin with their verb. Also returns what they say of the verb's options.
pub(crate) fn parse_verb(
    verbs: &mut Command,
    words: &[OsString],
) -> Result<(Action, ArgMatches), Mistake> {
    // A verb with a value has no flag for help, since `set K "$V"` must not succeed by that.
    let help;
    let are_options = |verb, words: &[OsString]| {
        let options = Vec::from_iter(
            verbs.find_subcommand(verb).into_iter().flat_map(Command::get_arguments),
        );
        let bytes = words.iter().map(|word| word.as_encoded_bytes());
        !words.iter().any(|word| word == "--") && positionals(bytes, &options).next().is_none()
    };
    let words = match words {
        [verb, others @ .., flag]
            if (flag == "--help" || flag == "-h") && are_options(verb, others) =>
        {
            help = ["help".into(), verb.clone()];
            &help[..]
        }
        _ => words,
    };
    let mistake = |why| Mistake::in_words(why, words);
    let mut matches = match verbs.try_get_matches_from_mut(words) {
        Ok(matches) => matches,
        Err(help) if help.kind() == ErrorKind::DisplayHelp => {
            return Ok((Action::Help(help.render().to_string()), ArgMatches::default()));
        }
        Err(error) => return Err(mistake(explain(&error, verbs, words))),
    };
    let verb =
        Verb::from_arg_matches(&matches).map_err(|error| mistake(error.kind().to_string()))?;
    let mut before_dashes = words.iter().take_while(|word| *word != "--");
    if before_dashes.any(|word| {
        is_option(word.as_encoded_bytes())
            && verb.values().iter().any(|value| **value == word.as_encoded_bytes())
    }) {
        return Err(mistake(no_such_option(verbs, words)));
    }
    let action = verb.action(words).map_err(mistake)?;
    Ok((action, matches.remove_subcommand().map(|(_, given)| given).unwrap_or_default()))
}

/// Returns `true` for a word that begins with `--` and a letter.
pub(super) fn is_option(word: &[u8]) -> bool {
    matches!(word, [b'-', b'-', letter, ..] if letter.is_ascii_alphabetic())
}

/// Returns the places of the words that are neither options nor their values.
pub(crate) fn positionals<'w>(
    words: impl IntoIterator<Item = &'w [u8]>,
    options: &[&Arg],
) -> impl Iterator<Item = usize> {
    let (mut skipped, mut is_after_dashes) = (0, false);
    words.into_iter().enumerate().filter_map(move |(place, word)| {
        if skipped > 0 {
            skipped -= 1;
        } else if is_after_dashes || !(word == b"--" || is_option(word)) {
            return Some(place);
        } else {
            is_after_dashes = word == b"--";
            let is_it = |arg: &&Arg| {
                let mut names = arg.get_all_aliases().into_iter().flatten().chain(arg.get_long());
                names.any(|name| name.as_bytes() == &word[2..])
            };
            let takes = |arg: &Arg| arg.get_num_args().map_or(1, |range| range.min_values());
            skipped = options
                .iter()
                .copied()
                .find(is_it)
                .filter(|arg| arg.get_action().takes_values())
                .map_or(0, takes);
        }
        None
    })
}

/// Returns the form of a verb, with the options of its own.
fn form(verb: &Command) -> String {
    let arguments = verb.get_positionals().map(|arg| {
        let name = arg.get_value_names().and_then(|names| names.first()).map(ToString::to_string);
        let name = name.unwrap_or_else(|| arg.get_id().as_str().to_uppercase());
        if arg.is_required_set() { format!(" {name}") } else { format!(" [{name}]") }
    });
    let options = verb.get_arguments().filter(|arg| arg.get_help_heading().is_none());
    let options = options.filter(|arg| !arg.is_positional() && arg.get_id() != "help");
    let options = options
        .map(|arg| if arg.is_required_set() { format!(" {arg}") } else { format!(" [{arg}]") });
    let words: String = arguments.chain(options).collect();
    format!("the form is `{}{}`", verb.get_name(), words.replace(['<', '>'], ""))
}

fn no_such_option(verbs: &Command, words: &[OsString]) -> String {
    let verb = verbs.find_subcommand(&words[0]).unwrap_or(verbs);
    format!(
        "`{}` has no such option: put `--` before a key that begins with `-`, and before a value \
         that begins with `--`; {}",
        verb.get_name(),
        form(verb)
    )
}

/// Says in one line what clap has found wrong with words that begin with their verb.
fn explain(error: &clap::Error, verbs: &Command, words: &[OsString]) -> String {
    let named = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let Some(verb) = words
        .first()
        .and_then(|verb| verbs.find_subcommand(verb))
        .filter(|_| error.kind() != ErrorKind::InvalidSubcommand)
    else {
        let name = Some(named(ContextKind::InvalidSubcommand)).filter(|name| !name.is_empty());
        let name = name.or_else(|| Some(words.first()?.to_string_lossy().into_owned()));
        // More than its first word may be a whole command, with its value.
        let name = name.unwrap_or_default();
        let (first, rest) = name.split_once([' ', '\t']).unwrap_or((&name, ""));
        let first: String = first.chars().take(40).collect();
        return match &first[..] {
            _ if !rest.is_empty() => {
                "the command is one word with spaces: give each word as an argument of its own"
                    .into()
            }
            "quoted" => "`quoted` is not needed: a key in a line may have quotation marks".into(),
            _ => {
                format!(
                    "{first:?} is no command: {}",
                    habits::hint(&first).unwrap_or("`help` lists them")
                )
            }
        };
    };
    let (name, argument) = (verb.get_name(), named(ContextKind::InvalidArg));
    let has_value = verb.is_disable_help_flag_set();
    let why = match error.kind() {
        ErrorKind::UnknownArgument if argument.starts_with('-') && has_value => {
            return no_such_option(verbs, words);
        }
        ErrorKind::UnknownArgument if argument.starts_with('-') => {
            let option: String =
                argument.chars().take_while(|char| *char != '=').take(24).collect();
            format!("`{name}` has no option {option}: put `--` before a key that begins with `-`")
        }
        ErrorKind::UnknownArgument if has_value => format!(
            "`{name}` has too many arguments: a value is one word, so give one with spaces in \
             quotation marks, or in a file as a JSON list such as [\"set\",\"k\",\"two words\"]"
        ),
        ErrorKind::UnknownArgument => format!("`{name}` has too many arguments"),
        ErrorKind::MissingRequiredArgument if name == "unlock" && argument.contains("--force") => {
            "a lock is released when its program ends, and only --force takes it away".into()
        }
        ErrorKind::MissingRequiredArgument if name == "set" => {
            format!(
                "`set` lacks {argument}: `setfile KEY FILE` reads a value from a file, or with - \
                 from stdin"
            )
        }
        ErrorKind::MissingRequiredArgument => format!("`{name}` lacks {argument}"),
        ErrorKind::ArgumentConflict if named(ContextKind::PriorArg) == argument => {
            format!("{argument} is given twice")
        }
        ErrorKind::ArgumentConflict => {
            format!("{argument} and {} exclude each other", named(ContextKind::PriorArg))
        }
        ErrorKind::ValueValidation if let Some(why) = error.source() => {
            format!("{} is invalid: {why}", argument.replace(['[', ']'], ""))
        }
        ErrorKind::InvalidValue if named(ContextKind::ValidValue).is_empty() => {
            format!("{argument} has no value: is a variable not set?")
        }
        ErrorKind::InvalidValue => {
            format!("{argument} is one of {}", named(ContextKind::ValidValue))
        }
        other => format!("{argument}: {other}"),
    };
    let hint = habits::hint(name).filter(|_| error.kind() == ErrorKind::UnknownArgument);
    let hint = hint.map_or_default(|hint| format!("; {hint}"));
    format!("{}{hint}; {}", why.trim_prefix(": ").replace(['<', '>'], ""), form(verb))
}
