//! A valid command, from a line or from separate words.

use super::expiry::protect_lock;
use super::row::{Action, Group};
use super::syntax::{self, Reading};
use super::{Arguments, CallerCommand, Command, Mistake, Operate, Response, answer, error_reply, text};
use crate::disk::text_files::describe_lookalike;

/// A valid command.
#[derive(Clone, Debug)]
pub struct Call {
    /// Its row, and its arguments.
    pub given: Arguments,
    /// Why this is probably not the command that was meant.
    pub warning: Option<String>,
    /// What a node carries out, unless only the caller can.
    pub for_node: Option<Command>,
    /// What `ctl` and `client` carry out themselves.
    pub for_caller: Option<CallerCommand>,
}

impl Call {
    /// Parses a line. Returns `None` for a blank line, and for a comment.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Call>, Mistake> {
        let call = syntax::read_line(line).and_then(|read| read.map(Call::new).transpose());
        call.map_err(|mistake| with_lookalike(mistake, line))
    }

    /// Reads the arguments of a process. A single one may be a whole line.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn of_words(words: &[&[u8]]) -> Result<Call, Mistake> {
        syntax::read_words(words)
            .and_then(Call::new)
            .map_err(|mistake| with_lookalike(mistake, &words.join(&b' ')))
    }

    /// Makes a command of its name and its flags, and of arguments that are taken as they are.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn of(command: &str, arguments: &[&[u8]]) -> Result<Call, Mistake> {
        let words: Vec<&[u8]> =
            command.split(' ').chain((!arguments.is_empty()).then_some("--")).map(str::as_bytes).collect();
        Call::new((syntax::read_list(&[&words, arguments].concat())?, None))
    }

    fn new((given, warning): Reading) -> Result<Call, Mistake> {
        if given.row.group == Group::Keys && !given.row.only_reads() {
            given.typed().filter(|(kind, _)| kind.is_key()).try_for_each(|(_, key)| protect_lock(key))?;
        }
        let (for_node, mut for_caller) = match given.row.action {
            Action::Run(_) => (Some(Command::Run(given.clone())), None),
            Action::Command(make) => (Some(make(&given)?), None),
            Action::Caller(make) => (None, Some(make(&given))),
        };
        if let Some(Command::Backup { file }) = &for_node {
            for_caller = Some(CallerCommand::Backup { file: file.clone() });
        }
        Ok(Call { given, warning, for_node, for_caller })
    }

    /// Returns the same command with `--dry-run`, if it can have that flag and lacks it.
    pub fn as_dry_run(&self) -> Option<Call> {
        let Arguments { row, mut flags, values } = self.given.clone();
        flags.push(row.flag(b"--dry-run").filter(|flag| !self.given.has(flag))?);
        Call::new((Arguments::new(row, flags, values).ok()?, None)).ok()
    }

    /// Returns a line that a node reads as exactly this command.
    pub fn line(&self) -> Vec<u8> {
        syntax::write_line(&self.given, |_| true)
    }

    /// Returns such a line that a person can read and type.
    pub fn typed_line(&self) -> String {
        let is_plain = |line: &[u8]| str::from_utf8(line).is_ok_and(|line| text::one_line(line) == line);
        String::from_utf8_lossy(&syntax::write_line(&self.given, is_plain)).into_owned()
    }

    /// Carries out the command at a node or client of this process.
    pub fn answer(&self, node: &dyn Operate) -> Response {
        self.clone()
            .into_command()
            .map_or_else(|why| error_reply(&why).into(), |command| answer(node, command, &|| true))
    }

    pub(super) fn into_command(self) -> Result<Command, String> {
        self.for_node
            .ok_or_else(|| "this command works with `diskeyval ctl` and `client`, and at a terminal".into())
    }
}

/// Adds the first character that only looks like a space, a quotation mark or a hyphen.
pub(super) fn with_lookalike(mut mistake: Mistake, line: &[u8]) -> Mistake {
    let text = String::from_utf8_lossy(line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line));
    if let Some((column, what)) =
        (1..).zip(text.chars()).find_map(|(column, char)| Some((column, describe_lookalike(char)?)))
    {
        mistake.why += &format!("; column {column} has {what}");
    }
    mistake
}
