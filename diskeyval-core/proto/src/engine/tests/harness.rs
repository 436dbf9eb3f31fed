//! A node with a directory in memory, for tests. It can be restarted, and can crash at any disk
//! operation.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use crate::config::Settings;
use crate::engine::Engine;
use crate::io::{Answer, DiskError, DiskOp, Effect, Event, Input, Request};
use crate::prng::Seed;
use crate::store::folder::Folder;
use crate::types::{Command, DialError, Error, Fault, Instant, Ticket};

/// An engine, its directory, and its output.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) engine: Engine,
    pub(crate) folder: Folder,
    settings: Settings,
    run: u64,
    now: Instant,
    tickets: u64,
    /// The input of the next turn.
    pub(crate) inputs: Vec<Input>,
    /// Returns the error of a disk operation that is to fail.
    pub(crate) refuses: fn(&DiskOp) -> Option<DiskError>,
    /// The process crashes before the first operation that matches, and performs none from then on.
    pub(crate) dies_at: fn(&DiskOp) -> bool,
    /// The process crashes after this number of operations.
    pub(crate) left: usize,
    /// The operations that were performed.
    pub(crate) ops: Vec<DiskOp>,
    pub(crate) answers: Vec<Answer>,
    pub(crate) events: Vec<Event>,
    pub(crate) halted: Option<Fault>,
    /// The effects for connections.
    pub(crate) links: Vec<Effect>,
}

/// Lets every disk operation succeed.
pub(crate) fn nothing(_: &DiskOp) -> Option<DiskError> {
    None
}

impl Node {
    /// Creates a node without running a turn. The seed is the number of the process run.
    pub(crate) fn new(settings: Settings, folder: Folder, run: u64) -> Node {
        Node {
            engine: Engine::open(settings.clone(), Seed::from_u64(run)),
            folder,
            settings,
            run,
            now: Instant::ZERO,
            tickets: 0,
            inputs: alloc::vec![Input::Listen { changes: true }],
            refuses: nothing,
            dies_at: |_| false,
            left: usize::MAX,
            ops: Vec::new(),
            answers: Vec::new(),
            events: Vec::new(),
            halted: None,
            links: Vec::new(),
        }
    }

    /// Starts a node and runs it until it is idle.
    pub(crate) fn start(settings: Settings, folder: Folder, run: u64) -> Node {
        let mut node = Node::new(settings, folder, run);
        node.settle();
        node
    }

    /// Restarts the node after a crash. All operations that it has requested are performed.
    pub(crate) fn restart(self) -> Node {
        Node::start(self.settings, self.folder, self.run + 1)
    }

    pub(crate) fn turn(&mut self) {
        let mut turn = self.engine.turn(self.now);
        for input in self.inputs.drain(..) {
            turn.input(input);
        }
        let effects: Vec<Effect> = turn.end().collect();
        for effect in effects {
            match effect {
                Effect::Disk { op, what } => {
                    if (self.dies_at)(&what) {
                        self.left = 0;
                    }
                    if self.left == 0 {
                        continue;
                    }
                    self.left -= 1;
                    let result = match (self.refuses)(&what) {
                        Some(error) => Err(error),
                        None => self.folder.perform(&what),
                    };
                    self.ops.push(what);
                    self.inputs.push(Input::Disk { op, result });
                }
                Effect::Answer { answer, .. } => self.answers.push(answer),
                Effect::Event(event) => self.events.push(event),
                Effect::Halt { fault } => self.halted = Some(fault),
                link_effect => self.links.push(link_effect),
            }
        }
    }

    /// Runs turns until nothing more is due now.
    pub(crate) fn settle(&mut self) {
        self.turn();
        while !self.inputs.is_empty()
            || self.engine.deadline().is_some_and(|due| due.at <= self.now)
        {
            self.turn();
        }
    }

    /// Runs the next turn, as soon as there is an input or a timer is due.
    pub(crate) fn step(&mut self) {
        let due = self.engine.deadline().filter(|_| self.inputs.is_empty());
        self.now = due.map_or(self.now, |due| due.at.max(self.now));
        self.turn();
    }

    pub(crate) fn advance(&mut self, span: Duration) {
        let end = self.now + span;
        while let Some(due) = self.engine.deadline().filter(|due| due.at <= end) {
            self.now = self.now.max(due.at);
            self.settle();
        }
        self.now = end;
        self.settle();
    }

    /// Refuses all dials so far, as the machines of dead peers do.
    pub(crate) fn refuse_dials(&mut self) {
        for effect in self.links.extract_if(.., |effect| matches!(effect, Effect::Dial { .. })) {
            if let Effect::Dial { dial, .. } = effect {
                self.inputs.push(Input::DialFailed { dial, why: DialError::Refused });
            }
        }
        self.settle();
    }

    /// Sends a request with a timeout of one second.
    pub(crate) fn ask(&mut self, request: Request) {
        self.ask_within(Duration::from_secs(1), request);
    }

    pub(crate) fn ask_within(&mut self, budget: Duration, request: Request) {
        self.tickets += 1;
        self.inputs.push(Input::Ask { ticket: Ticket(self.tickets), request, budget });
        self.settle();
    }

    /// Writes a value of this size.
    pub(crate) fn set(&mut self, key: &str, size: usize) -> Result<(), Error> {
        let value = alloc::vec![b'x'; size].into();
        self.ask(Request::Write(Command::Set { key: key.to_string().into(), value }));
        match self.answers.pop() {
            Some(Answer::Written(result)) => result.map(drop),
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn keys(&self) -> usize {
        self.engine.status().keys
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.events.iter().any(|event| matches!(event, Event::Damaged(_)))
    }
}
