//! What runs on top of the store in a simulation: the standard clients, or your own program.
//!
//! A [`Program`] is the logic that would run beside the store in every process. One value contains
//! the logic of all nodes. The simulator calls it when something happens, and it acts through its
//! [`Hands`]. Keep the memory of the processes in a map by node, and clear a node's part when that
//! node goes down:
//!
//! ```
//! use std::collections::BTreeMap;
//! use diskeyval_sim::program::{Hands, Program};
//!
//! #[derive(Default)]
//! struct Worker { /* the memory of one process */ }
//!
//! #[derive(Default)]
//! struct Workers {
//!     workers: BTreeMap<usize, Worker>,
//! }
//!
//! impl Program for Workers {
//!     fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
//!         self.workers.insert(node, Worker::default());
//!         // This fires only in this process run.
//!         hands.wake_node_in(node, std::time::Duration::from_millis(50), 0);
//!     }
//!
//!     fn down(&mut self, _: &mut Hands<'_, '_>, node: usize) {
//!         self.workers.remove(&node);
//!     }
//! }
//! ```
//!
//! State outside the cluster (mails that were sent, for example) is kept beside that map, and
//! survives.

use core::time::Duration;

use bytes::Bytes;
pub use diskeyval_core::{
    Answer, Change, Command, Doubt, Error, Event, Expect, Outcome, Read, Refusal, Request, Ticket,
    Versioned,
};
use diskeyval_core::{Engine, Instant};
use diskeyval_host::simulation::Context;

use crate::schedule::choice::Choices;
use crate::schedule::plan::{self, Ask};
use crate::trace::observe::{Time, Violation};
use crate::workload::tasks::{Conditions, Place, Sleeps};

/// A program that uses the store, on all nodes at once, with its own state beside it.
///
/// It must take time and randomness only from [`Hands`], and must not iterate over a `HashMap`.
/// Then the same seed gives the same run. Every method has a default that does nothing.
pub trait Program {
    /// The run begins. No node is up yet.
    fn begin(&mut self, hands: &mut Hands<'_, '_>) {
        let _ = hands;
    }

    /// A timer of [`Hands::wake_in`] has fired.
    fn wake(&mut self, hands: &mut Hands<'_, '_>, tag: u64) {
        let _ = (hands, tag);
    }

    /// A timer of [`Hands::wake_node_in`] has fired in the process of a node.
    fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, tag: u64) {
        let _ = (hands, node, tag);
    }

    /// The plan contains a client request. The standard clients send it. Other programs have their
    /// own requests, or use these as a workload that shrinks
    /// ([`Builder::planned_asks`](crate::builder::Builder::planned_asks)).
    fn planned(&mut self, hands: &mut Hands<'_, '_>, ask: &Ask) {
        let _ = (hands, ask);
    }

    /// A node has answered. Each ticket gets one answer, unless the node goes down before.
    fn answered(
        &mut self,
        hands: &mut Hands<'_, '_>,
        node: usize,
        ticket: Ticket,
        answer: &Answer,
    ) {
        let _ = (hands, node, ticket, answer);
    }

    /// A client outside the cluster has answered. Only requests of a plan have such clients.
    fn client_answered(&mut self, hands: &mut Hands<'_, '_>, ticket: Ticket, answer: &Answer) {
        let _ = (hands, ticket, answer);
    }

    /// As [`lease`](Program::lease), for a client outside the cluster.
    fn client_lease(
        &mut self,
        hands: &mut Hands<'_, '_>,
        client: u64,
        number: u64,
        valid_until: Option<Duration>,
    ) {
        let _ = (hands, client, number, valid_until);
    }

    /// The process of a client outside the cluster has died. The outcome of its unanswered requests
    /// is unknown.
    fn client_down(&mut self, hands: &mut Hands<'_, '_>, client: u64) {
        let _ = (hands, client);
    }

    /// A lease that was requested at a node is valid until this time by the clock of the node;
    /// `None` if it has ended. The number is that of the request.
    fn lease(
        &mut self,
        hands: &mut Hands<'_, '_>,
        node: usize,
        number: u64,
        valid_until: Option<Duration>,
    ) {
        let _ = (hands, node, number, valid_until);
    }

    /// A node reports an event. Changes of the store are reported if [`Program::listens`] returns
    /// `true`.
    fn event(&mut self, hands: &mut Hands<'_, '_>, node: usize, event: &Event) {
        let _ = (hands, node, event);
    }

    /// A node is up, for the first time or again. The former memory of its process is gone.
    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        let _ = (hands, node);
    }

    /// A node is down. The outcome of its unanswered requests is unknown.
    fn down(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        let _ = (hands, node);
    }

    /// From now on, a majority of the nodes is undisturbed. (The others may be down or
    /// disconnected.)
    fn calm(&mut self, hands: &mut Hands<'_, '_>) {
        let _ = hands;
    }

    /// The majority that is undisturbed has a leader, and each of its nodes has served a write and
    /// a read.
    fn recovered(&mut self, hands: &mut Hands<'_, '_>) {
        let _ = hands;
    }

    /// Returns whether nodes report every change of the store.
    fn listens(&self) -> bool {
        true
    }

    /// Checks the invariants of the program. It is called after every step, so it should be fast.
    ///
    /// # Errors
    /// The invariant that was violated.
    fn check(&self) -> Result<(), Violation> {
        Ok(())
    }

    /// Returns whether the program is done. In the recovery phase, the run waits for that for its
    /// [patience](crate::builder::Builder::patience), and then fails with the rule `P1`. After
    /// that, no timer fires and no requests can be sent. Earlier requests are still answered.
    fn done(&self) -> bool {
        true
    }

    /// Says what the program waits for, if it is not [`done`](Program::done) in time: "a reply of
    /// the mailer", for example.
    fn waits_for(&self) -> Option<String> {
        None
    }

    /// The run is over, and all nodes have the same state: checks what must hold in the end. (Not
    /// called if the cluster could not continue: some plans destroy the disks of a majority.)
    ///
    /// # Errors
    /// The condition that does not hold.
    fn finish(&mut self) -> Result<(), Violation> {
        Ok(())
    }

    /// Returns `true` if nodes may come and go, so that some seeds have
    /// [discovery](crate::builder::Builder::discovery) by default.
    fn works_with_discovery(&self) -> bool {
        false
    }

    /// The run has passed, and its nodes are gone.
    #[doc(hidden)]
    fn after_run(&mut self) -> Result<(), Violation> {
        Ok(())
    }
}

/// What a program can do.
///
/// Nodes are numbered from 0; traces call them `n1`, `n2`, ….
pub struct Hands<'h, 'c> {
    /// The simulated time. No process has access to it; use [`Hands::clock`] for what a process
    /// sees.
    pub now: Time,
    pub(crate) machines: &'h (dyn Machines + Sync),
    /// Whether the events are recorded.
    pub(crate) told: bool,
    /// Whether the program is done, and sends no more requests.
    pub(crate) at_rest: bool,
    /// Whether the world wants to know when a process holds a lease or a lock.
    pub(crate) has_aims: bool,
    pub(crate) conditions: &'h Conditions,
    pub(crate) choices: &'h mut Choices<'c>,
    pub(crate) next_ticket: &'h mut u64,
    pub(crate) instructions: &'h mut Vec<Instruction>,
}

/// The processes of a run, as far as a program sees them.
pub(crate) trait Machines {
    fn nodes(&self) -> usize;
    /// Returns the engine of a node that is up.
    fn engine(&self, node: usize) -> Option<&Engine>;
    fn clock(&self, node: usize, now: Time) -> Option<Instant>;
    /// Returns the time for the tasks of a process, and whether they must wait since it is paused.
    fn process_clock(&self, place: Place, now: Time) -> (Instant, bool);
    /// Returns what the tasks of a process use, while it runs.
    fn context(&self, place: Place) -> Option<Context>;
}

/// A request of the program to the simulator.
#[derive(Clone, Debug)]
pub(crate) enum Instruction {
    Ask {
        client: u64,
        node: usize,
        ticket: Ticket,
        request: Request,
        budget: Duration,
    },
    /// A request to a client outside the cluster.
    AskClient {
        client: u64,
        ticket: Ticket,
        request: Request,
        budget: Duration,
    },
    /// A task has sent a request by its handle.
    HasSent {
        place: Place,
        ticket: Ticket,
        request: Request,
        budget: Duration,
    },
    /// The handle of a task has answered a read by itself.
    HasRead {
        place: Place,
        ticket: Ticket,
        request: Request,
        answer: Answer,
    },
    /// Starts a client outside the cluster. A replica has its own rules.
    AddClient(u64, Vec<diskeyval_core::ClientAccess>),
    /// Starts a client again, with the address of one node.
    MoveClient {
        client: u64,
        node: usize,
    },
    /// The program has a second version, which may be deployed.
    HasVersions,
    /// Stops a node gracefully. A `main` that asks for this goes on afterwards.
    Stop {
        node: usize,
        by_main: bool,
    },
    /// The `main` of a process has returned.
    Exit {
        place: Place,
        waits_for_node: bool,
    },
    /// Adds what has happened to a process to the story and the trace.
    Narrate(Place, String),
    /// A call has got this answer without a request.
    Count(Answer),
    Sleeps(Sleeps),
    /// A transaction has succeeded.
    Sighted(Place, Box<crate::trace::sighting::Sighting>),
    /// A program has completed a round that the coverage counts by this name.
    Covered(&'static str),
    /// The program no longer waits for a write.
    Dropped(Place, Ticket),
    /// A process has taken a step with a lease or lock, which it got so many steps ago.
    Holds {
        place: Place,
        ttl: Duration,
        step: u32,
    },
    Wake {
        after: Duration,
        tag: u64,
    },
    WakeNode {
        node: usize,
        after: Duration,
        tag: u64,
    },
    Say {
        node: usize,
        text: String,
    },
}

/// Tickets from here on belong to requests of the run itself, not of its program.
pub(crate) const OWN_TICKETS: u64 = 1_000_000_000;

/// The timeout of [`Hands::get`], [`Hands::set`] and similar methods.
pub const BUDGET: Duration = plan::BUDGET;

/// Requests. Each method returns the ticket that the answer will have, or `None` if the node is
/// down. The answer comes in a later step, never during the call.
impl Hands<'_, '_> {
    /// Reads a key. The result reflects everything that was acknowledged before.
    pub fn get(&mut self, node: usize, key: impl AsRef<[u8]>) -> Option<Ticket> {
        self.ask_plainly(node, Request::Get { key: bytes(key), read: Read::Linearizable })
    }

    /// Reads a key from the state of one node, which may be stale.
    pub fn get_local(&mut self, node: usize, key: impl AsRef<[u8]>) -> Option<Ticket> {
        self.ask_plainly(node, Request::Get { key: bytes(key), read: Read::Local })
    }

    /// Sets a key, whatever value it had before.
    pub fn set(
        &mut self,
        node: usize,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
    ) -> Option<Ticket> {
        let command = Command::Set { key: bytes(key), value: bytes(value) };
        self.ask_plainly(node, Request::Write(command))
    }

    /// Sets a key if its current value is the expected one.
    pub fn compare_and_set(
        &mut self,
        node: usize,
        key: impl AsRef<[u8]>,
        expect: Expect,
        value: impl AsRef<[u8]>,
    ) -> Option<Ticket> {
        let command = Command::CompareAndSet { key: bytes(key), expect, value: bytes(value) };
        self.ask_plainly(node, Request::Write(command))
    }

    /// Deletes a key.
    pub fn delete(&mut self, node: usize, key: impl AsRef<[u8]>) -> Option<Ticket> {
        self.ask_plainly(node, Request::Write(Command::Delete { key: bytes(key) }))
    }

    /// Sends any request to a node, in the name of a client (which only the trace shows).
    /// `budget` is the timeout: at most 6 seconds, or the run
    /// may report that the request was never answered.
    pub fn ask(
        &mut self,
        client: u64,
        node: usize,
        request: Request,
        budget: Duration,
    ) -> Option<Ticket> {
        if !self.is_up(node) || self.at_rest {
            return None;
        }
        let ticket = self.ticket();
        self.instructions.push(Instruction::Ask { client, node, ticket, request, budget });
        Some(ticket)
    }

    /// Passes a request to a client outside the cluster.
    pub(crate) fn ask_client(
        &mut self,
        client: u64,
        request: Request,
        budget: Duration,
    ) -> Option<Ticket> {
        if self.at_rest {
            return None;
        }
        let ticket = self.ticket();
        self.instructions.push(Instruction::AskClient { client, ticket, request, budget });
        Some(ticket)
    }

    pub(crate) fn ticket(&mut self) -> Ticket {
        *self.next_ticket += 1;
        Ticket(*self.next_ticket)
    }

    fn ask_plainly(&mut self, node: usize, request: Request) -> Option<Ticket> {
        self.ask(node as u64 + 1, node, request, BUDGET)
    }
}

fn bytes(of: impl AsRef<[u8]>) -> Bytes {
    Bytes::copy_from_slice(of.as_ref())
}

/// Timers, state and randomness.
impl<'c> Hands<'_, 'c> {
    /// Calls [`Program::wake`] after this time, whatever happens to the nodes.
    pub fn wake_in(&mut self, after: Duration, tag: u64) {
        self.instructions.push(Instruction::Wake { after, tag });
    }

    /// Calls [`Program::wake_node`] after this time: a timer in the process of a node. It is lost
    /// if the process ends, and late if the process is paused. Does nothing if the node is down.
    pub fn wake_node_in(&mut self, node: usize, after: Duration, tag: u64) {
        if self.is_up(node) {
            self.instructions.push(Instruction::WakeNode { node, after, tag });
        }
    }

    /// Returns whether a node is up.
    pub fn is_up(&self, node: usize) -> bool {
        self.machines.engine(node).is_some()
    }

    /// Returns the number of nodes, up or down.
    pub fn nodes(&self) -> usize {
        self.machines.nodes()
    }

    /// Returns the leader of the highest term. No process can know that for certain; use it to
    /// choose a target.
    pub fn leader(&self) -> Option<usize> {
        let leads = |node| {
            let engine = self.machines.engine(node).filter(|engine| engine.is_leader())?;
            Some((engine.vitals().term, node))
        };
        let leaders = (0..self.nodes()).filter_map(leads);
        leaders.max_by_key(|(term, _)| *term).map(|(_, node)| node)
    }

    /// Returns what the clock of a node shows. It starts at any value, may be fast or slow, jump,
    /// or stop. Zero if there is no such node.
    pub fn clock(&self, node: usize) -> Duration {
        self.machines.clock(node, self.now).map_or_default(|clock| clock.since(Instant::ZERO))
    }

    /// Adds a line to the trace and the picture, as said by a node. The text is formatted only if
    /// it is used.
    pub fn say(&mut self, node: usize, text: impl FnOnce() -> String) {
        if self.told && node < self.nodes() {
            self.instructions.push(Instruction::Say { node, text: text() });
        }
    }

    /// Returns the source of randomness.
    pub fn choices(&mut self) -> &mut Choices<'c> {
        self.choices
    }
}
