//! The events of a run, for traces and pictures.

use core::fmt;

use diskeyval_core::{RaftRole, Term};

use crate::time::Time;

/// An event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// When it happened.
    pub at: Time,
    /// What happened.
    pub what: What,
}

/// What happened. Nodes are numbered from 0; people see them as `n1`, `n2`, …
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // The fields are explained with each kind.
pub enum What {
    /// A node starts, for the first time or again (`life` counts from 1).
    Start { node: usize, life: u32 },
    /// A node crashes. `wiped`: its disk is lost, too.
    Crash { node: usize, wiped: bool },
    /// The process of a node is paused: it takes no turns.
    Freeze { node: usize },
    /// The process continues.
    Thaw { node: usize },
    /// Nothing passes from one node to another; messages in transit wait.
    Block { from: usize, to: usize },
    /// Messages pass again.
    Unblock { from: usize, to: usize },
    /// The connections between two nodes break; messages in transit are lost.
    Cut { one: usize, other: usize },
    /// Any other fault: slow connections, slow disks, clocks that jump, Byzantine peers.
    Disturb { nodes: Vec<usize>, text: String },
    /// A node changes its role or its term.
    Role { node: usize, role: RaftRole, term: Term },
    /// A node sends a message to another. `word` is the number of the message in the run.
    Send { word: u64, from: usize, to: usize, kind: &'static str, routine: bool, text: String },
    /// A message has arrived.
    Arrive { word: u64 },
    /// A message is lost.
    Lose { word: u64 },
    /// A node requests an operation of its disk, or gets the result.
    Disk { node: usize, text: String },
    /// A node writes records, up to the one of this number.
    Store { node: usize, record: u64, text: String },
    /// A node has learned that everything up to this record is durable.
    Durable { node: usize, record: u64 },
    /// The commit index of a node advances.
    Commit { node: usize, index: u64 },
    /// A client sends a request to a node.
    Ask { client: u64, ticket: u64, node: usize, text: String },
    /// The node answers.
    Answer { ticket: u64, node: usize, text: String },
    /// A client outside the cluster gets a request, answers one, or is paused.
    Client { client: u64, text: String },
    /// A node reports an event to its program.
    Event { node: usize, text: String },
    /// A node halts.
    Halt { node: usize, text: String },
    /// Another phase of the run begins.
    Phase { text: String },
    /// A rule was violated.
    Violation { node: Option<usize>, rule: String, text: String },
}

/// Returns the name of a node, as people see it.
pub fn name(node: usize) -> String {
    format!("n{}", node + 1)
}

/// Formats one line of a trace; `docs/internals/simulator.md` explains the symbols.
impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, &name)
    }
}

impl Note {
    /// Writes its line, with other names of the nodes.
    pub(crate) fn write(
        &self,
        f: &mut dyn fmt::Write,
        name: &dyn Fn(usize) -> String,
    ) -> fmt::Result {
        write!(f, "{:>12} ", self.at.to_string())?;
        match &self.what {
            What::Start { node, life } => write!(f, "{}    starts (run {life})", name(*node)),
            What::Crash { node, wiped } => {
                write!(
                    f,
                    "{}    crashes{}",
                    name(*node),
                    if *wiped { ", and loses its disk" } else { "" }
                )
            }
            What::Freeze { node } => write!(f, "{}    is paused", name(*node)),
            What::Thaw { node } => write!(f, "{}    continues", name(*node)),
            What::Block { from, to } => write!(f, "{}-|{} nothing passes", name(*from), name(*to)),
            What::Unblock { from, to } => write!(f, "{}->{} passes again", name(*from), name(*to)),
            What::Cut { one, other } => {
                write!(f, "{}-x-{} connections break", name(*one), name(*other))
            }
            What::Disturb { text, .. } => write!(f, "**    {text}"),
            What::Role { node, role, term } => write!(f, "{}    is {role} t{term}", name(*node)),
            What::Send { word, from, to, text, .. } => {
                write!(f, "{}->{} {text} (w{word})", name(*from), name(*to))
            }
            What::Arrive { word } => write!(f, "      w{word} arrives"),
            What::Lose { word } => write!(f, "      w{word} is lost"),
            What::Disk { node, text } => write!(f, "{}    {text}", name(*node)),
            What::Store { node, record, text } => {
                write!(f, "{}    writes {text} (r{record})", name(*node))
            }
            What::Durable { node, record } => {
                write!(f, "{}    has synced up to r{record}", name(*node))
            }
            What::Commit { node, index } => write!(f, "{}    commits {index}", name(*node)),
            What::Ask { client, ticket, node, text } => {
                write!(f, "c{client}->{} {text} (#{ticket})", name(*node))
            }
            What::Answer { ticket, node, text } => {
                write!(f, "{}    answers #{ticket}: {text}", name(*node))
            }
            What::Client { client, text } => write!(f, "c{client} {text}"),
            What::Event { node, text } => write!(f, "{}    {text}", name(*node)),
            What::Halt { node, text } => write!(f, "{}    halts: {text}", name(*node)),
            What::Phase { text } => write!(f, "==    {text}"),
            What::Violation { rule, text, .. } => {
                write!(f, "!!    {rule}: {}", text.replace('\n', " "))
            }
        }
    }
}
