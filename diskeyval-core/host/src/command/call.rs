//! A valid command, from a line or from separate words.

use diskeyval_proto::{Member, MemberChange};

use super::row::Action;
use super::syntax::{self, Origin};
use super::{
    Arguments, CallerCommand, Command, Mistake, Operate, Response, answer, batch, error_reply,
};
use crate::disk::text_files::describe_lookalike;

/// The answer to `quit` where it could be taken for `shutdown`.
pub const QUIT_STOPS_NO_NODE: &str =
    "`quit` only ends a prompt or a file of commands: `ctl shutdown` stops the node";

/// A valid command.
#[derive(Clone, Debug)]
pub struct Call {
    /// Its row, and its arguments.
    pub given: Arguments,
    /// What a node carries out, unless only the caller can.
    pub for_node: Option<Command>,
    /// What `ctl` and `client` carry out themselves.
    pub for_caller: Option<CallerCommand>,
}

impl Call {
    /// Parses a line of a user. Returns `None` for a blank line, and for a comment.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<Call>, Mistake> {
        Call::parse_from(line, Origin::User)
    }

    /// Parses a line that `ctl` has sent.
    pub(crate) fn parse_sent(line: &[u8]) -> Result<Option<Call>, Mistake> {
        Call::parse_from(line, Origin::Ctl)
    }

    pub(super) fn parse_from(line: &[u8], origin: Origin) -> Result<Option<Call>, Mistake> {
        let call = syntax::read_line(line, origin)
            .and_then(|read| read.map(|given| Call::new(given, origin)).transpose());
        call.map_err(|mistake| with_lookalike(mistake, line))
    }

    /// Reads the arguments of a process. A single one may be a whole line.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn of_words(words: &[&[u8]]) -> Result<Call, Mistake> {
        syntax::read_words(words)
            .and_then(|given| Call::new(given, Origin::User))
            .map_err(|mistake| with_lookalike(mistake, &words.join(&b' ')))
    }

    /// Makes a command of its name and its flags, and of arguments that are taken as they are.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn of(command: &str, arguments: &[&[u8]]) -> Result<Call, Mistake> {
        let words: Vec<&[u8]> = command
            .split(' ')
            .chain((!arguments.is_empty()).then_some("--"))
            .map(str::as_bytes)
            .collect();
        Call::new(syntax::read_list(&[&words, arguments].concat())?, Origin::Ctl)
    }

    fn new(given: Arguments, origin: Origin) -> Result<Call, Mistake> {
        if origin == Origin::User && given.row.name() == "batch" {
            batch::refuse_escapes(&given.values[0])?;
        }
        if origin == Origin::Ctl && given.row.name() == "quit" {
            return Err(QUIT_STOPS_NO_NODE.to_owned().into());
        }
        let (for_node, mut for_caller) = match given.row.action {
            Action::Run(_) => (Some(Command::Run(given.clone())), None),
            Action::Command(make) => (Some(make(&given)?), None),
            Action::Caller(make) => (None, Some(make(&given))),
        };
        if let Some(Command::Backup { file }) = &for_node {
            for_caller = Some(CallerCommand::Backup { file: file.clone() });
        }
        if let Some(Command::Change(MemberChange::AddLearner {
            member: Member { node, address: None },
        })) = &for_node
            && origin == Origin::User
            && given.row.required_flag().is_none()
        {
            return Err(given.row.mistake(format!(
                "`add {node} 1` counts, and `add {node}=HOST:PORT` adds a member; for a member \
                 that connects by itself, type `add --no-address {node}`"
            )));
        }
        Ok(Call { given, for_node, for_caller })
    }

    /// Returns the same command with `--dry-run`, if it can have that flag and lacks it.
    pub fn as_dry_run(&self) -> Option<Call> {
        let Arguments { row, mut flags, values } = self.given.clone();
        flags.push(row.flag(b"--dry-run").filter(|flag| !self.given.has(flag))?);
        Call::new(Arguments::new(row, flags, values).ok()?, Origin::Ctl).ok()
    }

    /// Returns a line that a node reads as exactly this command.
    pub fn line(&self) -> Vec<u8> {
        syntax::write_line(&self.given, Origin::Ctl)
    }

    /// Returns such a line that a person can read and type.
    pub fn typed_line(&self) -> String {
        String::from_utf8_lossy_owned(syntax::write_line(&self.given, Origin::User))
    }

    /// Carries out the command at a node or client of this process.
    pub fn answer(&self, node: &dyn Operate) -> Response {
        self.clone()
            .into_command()
            .map_or_else(|why| error_reply(&why).into(), |command| answer(node, command, &|| true))
    }

    pub(super) fn into_command(self) -> Result<Command, String> {
        self.for_node.ok_or_else(|| {
            "this command works with `diskeyval ctl` and `client`, and at a terminal".into()
        })
    }
}

/// Adds the first character that only looks like a space, a quotation mark or a hyphen.
pub(super) fn with_lookalike(mut mistake: Mistake, line: &[u8]) -> Mistake {
    let text = String::from_utf8_lossy(line.trim_prefix(b"\xef\xbb\xbf"));
    if let Some((column, what)) =
        (1..).zip(text.chars()).find_map(|(column, char)| Some((column, describe_lookalike(char)?)))
    {
        mistake.why += &format!("; column {column} has {what}");
    }
    mistake
}
