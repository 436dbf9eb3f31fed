//! A row of the table of commands. The form in the help is also the syntax:
//! `undo PREFIX REVISION [UNTIL] [--dry-run]`.

use diskeyval_proto::Error;

use super::{Arguments, Awaited, CallerCommand, Command, Operate, Response};

/// A command.
#[derive(Debug)]
pub struct Row {
    /// The name, then flags and parameters. Those in brackets are optional.
    pub form: &'static str,
    pub(super) does: &'static str,
    pub(super) answers: &'static str,
    /// What `--help` says beyond that, and an error about the form.
    pub(super) notes: &'static str,
    /// In a line, quotation marks are a part of a key, unless the line begins with `quoted`.
    pub(super) has_bare_keys: bool,
    /// The answer can have keys or values of the store.
    pub shows_data: bool,
    pub(super) group: Group,
    pub(super) access: Access,
    pub(super) action: Action,
}

/// A heading of the help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Group {
    Node,
    Keys,
    Prefixes,
    Locks,
    Moving,
    Members,
}

/// Who may call a command, and whether it changes anything. Those of an operator need the control
/// socket or the prompt of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    AnyReads,
    AnyWrites,
    OperatorReads,
    OperatorWrites,
}

/// Carries out a command at a node.
pub(super) type Run = fn(&dyn Operate, &Arguments, Awaited<'_>) -> Result<Response, Error>;

/// The function of a command.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// Answers with one line. New commands are of this kind.
    Run(Run),
    /// Reads the arguments at once, so that `ctl` finds a mistake without a node.
    Command(fn(&Arguments) -> Result<Command, String>),
    /// The command needs the files or the output of its caller.
    Caller(fn(&Arguments) -> CallerCommand),
}

/// What a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Any bytes.
    Key,
    /// Any bytes; `""` stands for none.
    Prefix,
    /// Any bytes; in a line, one word.
    Expected,
    /// Any bytes; in a line, all of the rest.
    Value,
    /// A path; in a line, the rest without spaces around it.
    File,
    /// Words, as many as there are.
    List,
    Number,
    Word,
}

impl Kind {
    pub(super) fn is_key(self) -> bool {
        matches!(self, Kind::Key | Kind::Prefix)
    }

    pub(super) fn takes_any_bytes(self) -> bool {
        matches!(self, Kind::Key | Kind::Prefix | Kind::Expected | Kind::Value)
    }

    pub(super) fn takes_the_rest(self) -> bool {
        matches!(self, Kind::Value | Kind::File | Kind::List)
    }
}

impl PartialEq for Row {
    fn eq(&self, other: &Row) -> bool {
        self.form == other.form
    }
}

impl Eq for Row {}

impl Row {
    pub(super) const fn notes(self, notes: &'static str) -> Row {
        Row { notes, ..self }
    }

    pub(super) const fn with_bare_keys(self) -> Row {
        Row { has_bare_keys: true, ..self }
    }

    pub(super) const fn with_data(self) -> Row {
        Row { shows_data: true, ..self }
    }

    /// Returns the first word. Several rows can share it.
    pub fn name(&self) -> &'static str {
        self.form.split(' ').next().unwrap_or_default()
    }

    /// Returns `true` if the command changes nothing in the cluster.
    pub fn only_reads(&self) -> bool {
        matches!(self.access, Access::AnyReads | Access::OperatorReads)
    }

    /// Returns `true` if a remote client can call the command.
    pub fn is_for_clients(&self) -> bool {
        matches!(self.access, Access::AnyReads | Access::AnyWrites)
    }

    /// Returns the flag that tells this row from others of its name.
    pub(super) fn required_flag(&self) -> Option<&'static str> {
        self.form.split(' ').find(|word| word.starts_with("--"))
    }

    /// Returns this word if it is one of the flags.
    pub(super) fn flag(&self, word: &[u8]) -> Option<&'static str> {
        let mut words = self.form.split([' ', '[', '|', ']']);
        words.find(|flag| flag.starts_with("--") && flag.as_bytes() == word)
    }

    /// Returns the parameters, each with whether it is optional.
    pub(super) fn parameters(&self) -> impl Iterator<Item = (Kind, bool)> + use<> {
        self.form.split(' ').skip(1).filter(|word| !word.contains("--")).map(|word| {
            let kind = match word.trim_matches(['[', ']']) {
                "K" | "FROM" | "TO" => Kind::Key,
                "PREFIX" => Kind::Prefix,
                "OLD" => Kind::Expected,
                "V" | "NEW" | "JSON" => Kind::Value,
                "FILE" => Kind::File,
                "LIMIT" | "TOKEN" | "REVISION" | "UNTIL" | "WAIT" => Kind::Number,
                list if list.ends_with("...") => Kind::List,
                _ => Kind::Word,
            };
            (kind, word.starts_with('['))
        })
    }

    /// Returns `true` if the command takes so many arguments.
    pub(super) fn takes(&self, count: usize) -> bool {
        let required = self.parameters().filter(|(_, is_optional)| !is_optional).count();
        (required..=self.parameters().count()).contains(&count)
    }
}
