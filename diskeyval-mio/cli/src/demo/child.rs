//! The process of a node, and the records of its output.

use std::collections::BTreeMap;
use std::env;
use std::io;
use std::process::Command;
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, PoisonError};

use diskeyval_checker::history::{Operation, Record};
use diskeyval_checker::lines;
use diskeyval_processes::Child;

use super::messages::{Message, Setup};
use super::report::{answered, write_answered};

#[cfg(windows)]
const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;

/// The history from the processes of one node, and the data for the progress line.
#[derive(Default)]
pub struct Notes {
    /// The records, in order.
    pub(super) records: Vec<Record>,
    /// The number of answered operations.
    pub answered: usize,
    /// The time of the last answer to a write.
    pub(super) last_write: Option<u64>,
    /// The open operation of each client.
    begun: BTreeMap<u64, Operation>,
}

impl Notes {
    fn add(&mut self, record: Record) {
        if let Record::Operation(operation) = &record {
            if operation.returned.is_none() {
                self.begun.insert(operation.client, operation.clone());
                return;
            }
            self.begun.remove(&operation.client);
            self.answered += usize::from(answered(operation).is_some());
            self.last_write = self.last_write.max(write_answered(operation));
        }
        self.records.push(record);
    }

    /// The process has ended, so the results of open operations are unknown.
    pub(super) fn settle(&mut self) {
        let begun = std::mem::take(&mut self.begun);
        self.records.extend(begun.into_values().map(Record::Operation));
    }
}

/// Starts the process of a node. Its reports go to `inbox` with its number,
/// and `None` when it has ended.
pub(super) fn start(
    number: usize,
    setup: &Setup,
    notes: &Arc<Mutex<Notes>>,
    inbox: &Sender<(usize, Option<Message>)>,
) -> io::Result<Child> {
    let notes = notes.clone();
    let inbox = inbox.clone();
    let heard = move |told: Option<Message>| {
        let told = match told {
            Some(Message::Wrote(line)) => match lines::parse_line(line.as_bytes()) {
                Ok(record) => {
                    return notes.lock().unwrap_or_else(PoisonError::into_inner).add(record);
                }
                Err(why) => {
                    Some(Message::Trouble(format!("it reported an invalid history record: {why}")))
                }
            },
            told => told,
        };
        // At the end, the receiver may be gone.
        let _ = inbox.send((number, told));
    };
    let mut program = Command::new(env::current_exe()?);
    // Warnings of the node are left out: the demo causes them on purpose.
    program.args(["--log", "error", "demo-node"]);
    // An interrupt from the terminal is for the parent, which then stops its children in order.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut program, 0);
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(&mut program, CREATE_NEW_PROCESS_GROUP);
    Child::start(&mut program, setup, heard)
}
