//! The disk of a node in a script: its directory, delayed operations, and the records of the node.

use std::collections::VecDeque;
use std::format;
use std::string::{String, ToString};
use std::vec::Vec;

use crate::inspect::Said;
use crate::io::{DiskError, DiskOp, Input};
use crate::store::Record;
use crate::testkit::Directory;
use crate::types::{FileName, OpId};

#[derive(Default)]
pub(super) struct Disk {
    directory: Directory,
    /// A snapshot of the volume.
    copy: Directory,
    waiting: VecDeque<(OpId, DiskOp)>,
    /// The records of this process run, by number.
    recorded: Vec<(u64, Record)>,
    held: bool,
    full: bool,
}

impl Disk {
    /// Adds an operation. Returns the results, unless operations are delayed.
    pub(super) fn ask(&mut self, op: OpId, what: DiskOp) -> Vec<Input> {
        self.waiting.push_back((op, what));
        if self.held { Vec::new() } else { self.perform() }
    }

    fn perform(&mut self) -> Vec<Input> {
        let Disk { directory, waiting, full, .. } = self;
        let mut perform = |op, what: DiskOp| {
            let makes = matches!(what, DiskOp::Create { .. });
            let result =
                if makes && *full { Err(DiskError::Full) } else { directory.perform(&what) };
            Input::Disk { op, result }
        };
        waiting.drain(..).map(|(op, what)| perform(op, what)).collect()
    }

    pub(super) fn keep_copy(&mut self) {
        self.copy = self.directory.clone();
    }

    pub(super) fn put_back(&mut self) {
        self.directory = self.copy.clone();
    }

    pub(super) fn set_full(&mut self, full: bool) {
        self.full = full;
    }

    pub(super) fn spoil(&mut self, file: &str, at: usize) {
        let name = FileName::parse(file).expect("the name of a file");
        let bytes = self.directory.files.get_mut(&name).expect("a file that is there");
        bytes[at] ^= 1;
    }

    /// Adds the records of a turn; `last` is the number of the last one.
    pub(super) fn note(&mut self, records: &[Record], last: u64) {
        let first = last + 1 - records.len() as u64;
        self.recorded.extend((first..).zip(records.iter().cloned()));
    }

    pub(super) fn hold(&mut self) {
        self.held = true;
    }

    /// Performs the delayed operations. Returns their results and the records that this makes
    /// durable.
    pub(super) fn release(&mut self, durable: u64) -> (String, Vec<Input>) {
        self.held = false;
        (self.names_after(durable), self.perform())
    }

    /// Drops the delayed operations because the node has crashed. Returns the lost records, if
    /// there are any.
    pub(super) fn crash(&mut self, durable: u64) -> Option<String> {
        let lost = self.names_after(durable);
        self.held = false;
        self.waiting.clear();
        self.recorded.clear();
        (lost != NOTHING).then_some(lost)
    }

    fn names_after(&self, durable: u64) -> String {
        let records = self.recorded.iter().filter(|(number, _)| *number > durable);
        let names: Vec<String> = records.map(|(_, record)| name(record)).collect();
        if names.is_empty() { NOTHING.to_string() } else { names.join(", ") }
    }
}

const NOTHING: &str = "nothing";

fn name(record: &Record) -> String {
    match record {
        Record::Incarnation(_) => "incarnation".into(),
        Record::Ballot { term, vote: None } => format!("ballot t{term}"),
        Record::Ballot { term, vote: Some(vote) } => format!("ballot t{term} for {vote}"),
        Record::Entry { index, bytes } => {
            let said = Said::parse(bytes.clone()).map_or("?".into(), |said| said.to_string());
            format!("{index}{said}")
        }
        Record::Truncate { behind } => format!("truncated after {behind}"),
        Record::Base { last } => format!("log starts after {last}"),
    }
}
