//! Completes the verbs and flags of the prompt. Keys are left out.

use clap::Command;
use rustyline::completion::Completer;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::validate::Validator;
use rustyline::{Context, Helper};

pub(super) struct Verbs(pub(super) Command);

impl Verbs {
    /// Returns where the last word of a line begins, and what it can become.
    fn candidates(&self, line: &str) -> (usize, Vec<String>) {
        let start = line.rfind(' ').map_or(0, |blank| blank + 1);
        let words: Vec<String> = match line[..start].split_whitespace().next() {
            None | Some("help") => {
                let names = self.0.get_subcommands().map(Command::get_name).chain(["help"]);
                names.map(String::from).collect()
            }
            Some(verb) if line[start..].starts_with('-') => {
                let options =
                    self.0.find_subcommand(verb).into_iter().flat_map(Command::get_arguments);
                options.filter_map(|arg| Some(format!("--{}", arg.get_long()?))).collect()
            }
            Some(_) => Vec::new(),
        };
        (start, words.into_iter().filter(|word| word.starts_with(&line[start..])).collect())
    }
}

impl Completer for Verbs {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        at: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        Ok(self.candidates(&line[..at]))
    }
}

impl Hinter for Verbs {
    type Hint = String;
}

impl Highlighter for Verbs {}
impl Validator for Verbs {}
impl Helper for Verbs {}
