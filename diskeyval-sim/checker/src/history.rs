//! What clients did and what nodes reported: the input of the checker.
//!
//! A history is a list of [`Record`]s. As text it is one JSON object a line;
//! [`lines`](crate::lines) reads and writes that form.

use core::fmt;

/// One line of a history.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Record {
    /// A client request and its answer.
    Operation(Operation),
    /// An event that a node reported.
    Event(Event),
}

/// A client request and its answer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Operation {
    /// The client. Only for people to read: no check uses it.
    pub client: u64,
    /// The key.
    pub key: String,
    /// The request, and its outcome.
    pub action: Action,
    /// When the request was sent, in nanoseconds.
    pub call: u64,
    /// When the answer arrived, or the client gave up, on the clock of `call`. It is required for
    /// [`Outcome::Ok`]. An operation without it is treated as if it never ended, which only weakens
    /// checks.
    pub returned: Option<u64>,
    /// For a write that took effect: the revision that it was given. For a read that found a value:
    /// the revision of the write of that value. Ignored for everything else.
    pub revision: Option<u64>,
}

/// The request, and its outcome.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Set the key to a value.
    Set {
        /// The value, which no other operation writes.
        value: String,
        /// The outcome.
        outcome: Outcome<()>,
    },
    /// Read the key.
    Get {
        /// The outcome; `None` means that the key was absent.
        outcome: Outcome<Option<String>>,
    },
    /// Delete the key.
    Delete {
        /// The outcome: whether the key existed.
        outcome: Outcome<bool>,
    },
    /// Set the key to a value if its current value is the expected one.
    CompareAndSet {
        /// The expected value; `None` means absent.
        expect: Option<String>,
        /// The value, which no other operation writes; `None` deletes the key.
        value: Option<String>,
        /// The outcome: whether the key had the expected value, and so was changed.
        outcome: Outcome<bool>,
    },
}

/// The outcome of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Outcome<T> {
    /// It was answered.
    Ok(T),
    /// It has no effect, neither before nor after the answer (`"fail"` in a line).
    Refused,
    /// It takes effect once, at any time after its call, or never.
    Unknown,
}

/// A change of the store, as one node reported it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Event {
    /// The node, or more exactly the stream: the events of one name are one unbroken stream, in the
    /// order of the history. It may begin late and end early. A node that restarts, or reports that
    /// it skipped events, begins a new stream, which needs its own name (`"n1#2"`, for example).
    pub node: String,
    /// The key.
    pub key: String,
    /// The new value; `None` means that the key was deleted.
    pub value: Option<String>,
    /// The revision of the change: its position in the total order of all changes.
    pub revision: u64,
    /// When it was reported, in nanoseconds. Only for people to read.
    pub at: u64,
}

/// Everything that was recorded of one run of a store, from its beginning: every key is absent at
/// first, and every write is recorded. The order of the operations does not matter; that of one
/// node's events does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    operations: Vec<Numbered<Operation>>,
    events: Vec<Numbered<Event>>,
    last_line: u64,
}

/// A record and its line number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Numbered<T> {
    /// The number of the line that it was read from, counted from 1; otherwise its position in the
    /// history.
    pub line: u64,
    /// The record.
    pub record: T,
}

impl History {
    /// Creates an empty history.
    pub fn new() -> History {
        History::default()
    }

    /// Adds a record as the next line.
    pub fn push(&mut self, record: Record) {
        self.push_at(self.last_line + 1, record);
    }

    /// Adds a record with its line number.
    pub(crate) fn push_at(&mut self, line: u64, record: Record) {
        self.last_line = line;
        match record {
            Record::Operation(record) => self.operations.push(Numbered { line, record }),
            Record::Event(record) => self.events.push(Numbered { line, record }),
        }
    }

    /// Returns the client operations, ordered by line.
    pub fn operations(&self) -> &[Numbered<Operation>] {
        &self.operations
    }

    /// Returns the events of the nodes, ordered by line.
    pub fn events(&self) -> &[Numbered<Event>] {
        &self.events
    }
}

impl History {
    /// Returns all records, ordered by line.
    pub fn records(&self) -> impl Iterator<Item = Record> + '_ {
        let operations =
            self.operations.iter().map(|op| (op.line, Record::Operation(op.record.clone())));
        let events =
            self.events.iter().map(|event| (event.line, Record::Event(event.record.clone())));
        let mut all: Vec<(u64, Record)> = operations.chain(events).collect();
        all.sort_by_key(|(line, _)| *line);
        all.into_iter().map(|(_, record)| record)
    }
}

impl FromIterator<Record> for History {
    fn from_iter<I: IntoIterator<Item = Record>>(records: I) -> History {
        let mut history = History::new();
        records.into_iter().for_each(|record| history.push(record));
        history
    }
}

/// Whether an operation changes the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It did.
    Certain,
    /// It may have, or may still do so.
    Possible,
    /// It did not, and will not.
    None,
}

impl Operation {
    /// Returns the value that it sets its key to, unless it deletes the key.
    pub(crate) fn writes(&self) -> Option<&str> {
        match &self.action {
            Action::Set { value, .. } => Some(value),
            Action::CompareAndSet { value, .. } => value.as_deref(),
            Action::Get { .. } | Action::Delete { .. } => None,
        }
    }

    /// Returns the value that its key certainly had at some time between call and return.
    pub(crate) fn observed(&self) -> Option<&str> {
        match &self.action {
            Action::Get { outcome: Outcome::Ok(read) } => read.as_deref(),
            Action::CompareAndSet { expect, outcome: Outcome::Ok(true), .. } => expect.as_deref(),
            _ => None,
        }
    }

    /// Returns whether it changes the store.
    pub(crate) fn effect(&self) -> Effect {
        let of_answer = |changed: &Outcome<bool>| match changed {
            Outcome::Ok(true) => Effect::Certain,
            Outcome::Ok(false) | Outcome::Refused => Effect::None,
            Outcome::Unknown => Effect::Possible,
        };
        match &self.action {
            Action::Set { outcome: Outcome::Ok(()), .. } => Effect::Certain,
            Action::Set { outcome: Outcome::Refused, .. } | Action::Get { .. } => Effect::None,
            Action::Set { outcome: Outcome::Unknown, .. } => Effect::Possible,
            Action::Delete { outcome } | Action::CompareAndSet { outcome, .. } => {
                of_answer(outcome)
            }
        }
    }

    /// Returns its outcome without the answer.
    #[doc(hidden)]
    pub fn outcome(&self) -> Outcome<()> {
        fn bare<T>(outcome: &Outcome<T>) -> Outcome<()> {
            match outcome {
                Outcome::Ok(_) => Outcome::Ok(()),
                Outcome::Refused => Outcome::Refused,
                Outcome::Unknown => Outcome::Unknown,
            }
        }
        match &self.action {
            Action::Set { outcome, .. } => *outcome,
            Action::Get { outcome } => bare(outcome),
            Action::Delete { outcome } | Action::CompareAndSet { outcome, .. } => bare(outcome),
        }
    }

    /// Returns the revision of this write, if it took effect.
    pub(crate) fn revision_written(&self) -> Option<u64> {
        self.revision.filter(|_| self.effect() == Effect::Certain)
    }

    /// Returns the revision of the value that this read found.
    pub(crate) fn revision_read(&self) -> Option<u64> {
        self.revision
            .filter(|_| matches!(self.action, Action::Get { outcome: Outcome::Ok(Some(_)) }))
    }
}

/// Formats one line for people to read.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{} .. ", Seconds(self.call))?;
        match self.returned {
            Some(returned) => write!(f, "{}] ", Seconds(returned))?,
            None => f.write_str("...] ")?,
        }
        write!(f, "client {}: ", self.client)?;
        match &self.action {
            Action::Set { value, outcome } => {
                write!(f, "set {} = {} -> ", Quoted(&self.key), Quoted(value))?;
                tell(f, outcome, |f, ()| f.write_str("ok"))?;
            }
            Action::Get { outcome } => {
                write!(f, "get {} -> ", Quoted(&self.key))?;
                tell(f, outcome, |f, read| write!(f, "{}", OrAbsent(read.as_deref())))?;
            }
            Action::Delete { outcome } => {
                write!(f, "delete {} -> ", Quoted(&self.key))?;
                tell(f, outcome, |f, found| {
                    f.write_str(if *found { "found" } else { "not found" })
                })?;
            }
            Action::CompareAndSet { expect, value, outcome } => {
                let (expect, value) = (OrAbsent(expect.as_deref()), OrAbsent(value.as_deref()));
                write!(f, "cas {} from {expect} to {value} -> ", Quoted(&self.key))?;
                tell(f, outcome, |f, swapped| {
                    f.write_str(if *swapped { "swapped" } else { "not swapped" })
                })?;
            }
        }
        match self.revision {
            Some(revision) => write!(f, " (revision {revision})"),
            None => Ok(()),
        }
    }
}

fn tell<T>(
    f: &mut fmt::Formatter<'_>,
    outcome: &Outcome<T>,
    answer: impl FnOnce(&mut fmt::Formatter<'_>, &T) -> fmt::Result,
) -> fmt::Result {
    match outcome {
        Outcome::Ok(told) => answer(f, told),
        Outcome::Refused => f.write_str("refused"),
        Outcome::Unknown => f.write_str("unknown"),
    }
}

/// Formats one line for people to read.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (key, value) = (Quoted(&self.key), OrAbsent(self.value.as_deref()));
        let (at, revision) = (Seconds(self.at), self.revision);
        write!(f, "[{at}] node {}: {key} = {value} (revision {revision})", Quoted(&self.node))
    }
}

/// Formats one line for people to read.
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Record::Operation(operation) => operation.fmt(f),
            Record::Event(event) => event.fmt(f),
        }
    }
}

/// Formats nanoseconds as seconds.
struct Seconds(u64);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:09}", self.0 / 1_000_000_000, self.0 % 1_000_000_000)
    }
}

/// Formats a key or a value in quotes, and truncates it if it is long.
pub(crate) struct Quoted<'a>(pub(crate) &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const LONGEST: usize = 60;
        match self.0.char_indices().nth(LONGEST) {
            Some((end, _)) => write!(f, "{:?}...", &self.0[..end]),
            None => write!(f, "{:?}", self.0),
        }
    }
}

/// Formats a value in quotes, or the word for an absent key.
pub(crate) struct OrAbsent<'a>(pub(crate) Option<&'a str>);

impl fmt::Display for OrAbsent<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(value) => Quoted(value).fmt(f),
            None => f.write_str("absent"),
        }
    }
}
