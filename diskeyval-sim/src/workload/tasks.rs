//! Runs async functions on simulated time, in the processes of nodes and clients.

mod blocking;
mod conditions;
mod holders;
mod process;
mod rare;
mod remains;
mod runtime;
mod task;

use core::fmt;
use core::time::Duration;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use diskeyval_core::{Answer, Expiry, Request, Ticket};
use diskeyval_host::simulation::Context;
use diskeyval_proto::inspect::operation::{Effect, operations};
use diskeyval_proto::internal::SmallMap;

use crate::trace::notes::name;
use crate::trace::observe::{Time, Violation};
use crate::workload::program::Hands;
pub(crate) use conditions::{Conditions, Sleeps};
use holders::Holders;
pub(crate) use process::Process;
use remains::Remains;
pub use remains::has_crashed;
pub(crate) use runtime::TOKIO_REMEDY;
pub(crate) use task::{Role, Task};

/// A process that is paused is tried again after this time.
const PAUSED: Duration = Duration::from_millis(5);

/// A supervised program starts again after this time.
pub(crate) const RESTART_DELAY: Duration = Duration::from_secs(1);

/// Where a process runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Place {
    Node(usize),
    /// A client outside the cluster.
    Client(u64),
    /// The test itself, which no fault touches. It has the true time, and no node.
    #[default]
    Outside,
}

impl Place {
    /// Returns its number as a client, in traces and histories.
    pub(crate) fn number(self) -> u64 {
        match self {
            Place::Node(node) => node as u64 + 1,
            Place::Client(client) => client,
            Place::Outside => 0,
        }
    }

    pub(crate) fn node(self) -> Option<usize> {
        if let Place::Node(node) = self { Some(node) } else { None }
    }

    /// Returns the process that has set a timer of [`Hands::wake_in`].
    pub(crate) fn of_timer(tag: u64) -> Place {
        if tag == 0 { Place::Outside } else { Place::Client(tag) }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Node(node) => f.write_str(&name(*node)),
            Place::Client(client) => write!(f, "c{client}"),
            Place::Outside => f.write_str("test"),
        }
    }
}

pub(crate) fn is_write(request: &Request) -> bool {
    matches!(request, Request::Write(_) | Request::Batch(_))
}

/// Returns the keys that a request changes, each with its new time to live. That of a leased key is
/// `of_lease`.
pub(crate) fn changed_keys(
    request: &Request,
    of_lease: Option<Duration>,
) -> Vec<(Bytes, Option<Duration>)> {
    match request {
        Request::Write(command) => vec![(command.key().clone(), None)],
        Request::Batch(batch) => operations(batch)
            .filter_map(|op| match op.effect {
                Effect::Set(_, Expiry::After(ttl)) | Effect::Expire(Expiry::After(ttl)) => {
                    Some((op.key, Some(ttl)))
                }
                Effect::Set(_, Expiry::Lease(_)) => Some((op.key, of_lease)),
                effect if effect.is_check() => None,
                _ => Some((op.key, None)),
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// Sees the requests of all processes, and their answers.
pub(crate) trait CallLog {
    fn asked(&mut self, at: Time, place: Place, ticket: Ticket, request: &Request);
    fn answered(&mut self, at: Time, ticket: Ticket, answer: &Answer);
}

/// What tasks share with the processes that run them.
#[derive(Default)]
pub(crate) struct Executor {
    /// The process that runs.
    pub(crate) place: Cell<Place>,
    /// New tasks for that process.
    pub(crate) spawned: RefCell<Vec<Task>>,
    pub(crate) log: Option<Rc<RefCell<dyn CallLog>>>,
    /// The tasks are those of a user, and may use anything.
    pub(crate) is_of_user: bool,
    /// A process that has used something that is not simulated, and what that is.
    pub(crate) escape: Cell<Option<(Place, &'static str)>>,
    /// While the clients of the service leave, the context of the process that runs.
    pub(crate) dropping: RefCell<Option<Context>>,
    pub(crate) holders: RefCell<Holders>,
}

/// The processes that are up.
#[derive(Default)]
pub(crate) struct Processes {
    all: SmallMap<Place, Process>,
    executor: Rc<Executor>,
    /// What is left of supervised processes. No destructor of theirs runs before these are dropped.
    remains: Vec<Remains>,
}

impl Processes {
    pub(crate) fn new(executor: Rc<Executor>) -> Processes {
        Processes { all: SmallMap::new(), executor, remains: Vec::new() }
    }

    /// Starts a process without tasks, in the place of the former one.
    pub(crate) fn begin(&mut self, place: Place, context: Context) -> &mut Process {
        self.end(place);
        self.all.insert(place, Process::new(place, context, self.executor.clone()));
        self.all.get_mut(&place).expect("it was inserted")
    }

    /// Kills a process.
    pub(crate) fn end(&mut self, place: Place) {
        if let Some(mut process) = self.all.remove(&place).filter(Process::is_supervised) {
            self.remains.push(process.kill());
        }
    }

    /// Drops all processes, after their nodes. Returns one that had a task whose waker something
    /// outside the simulation still holds.
    pub(crate) fn end_all(&mut self) -> Option<Place> {
        let nodes: Vec<_> =
            self.all.values().map(|process| Arc::downgrade(process.handle.shared())).collect();
        let remains: Vec<_> =
            self.all.iter().map(|(place, process)| (*place, process.watch_wakers())).collect();
        self.all.clear();
        // A test may keep a node, whose timers then hold wakers, too.
        let are_nodes_gone = nodes.iter().all(|node| node.strong_count() == 0);
        remains.into_iter().find(|(_, is_held)| are_nodes_gone && is_held()).map(|(place, _)| place)
    }

    /// Checks that each lock has had one holder at a time.
    pub(crate) fn check(&self) -> Result<(), Violation> {
        self.executor.holders.borrow().check()
    }

    pub(crate) fn get(&mut self, place: Place) -> Option<&mut Process> {
        self.all.get_mut(&place)
    }

    /// Lets a process go on. A task may look at the locks of all processes, so all clocks are read.
    pub(crate) fn run(&mut self, hands: &mut Hands<'_, '_>, place: Place) {
        self.all.values().for_each(|process| _ = process.set_clock(hands));
        let Some(process) = self.all.get_mut(&place) else { return };
        match process.set_clock(hands) {
            true => process.run(hands),
            false => process.schedule(hands, PAUSED),
        }
    }

    /// Schedules the processes whose tasks were woken from elsewhere. Those processes may be
    /// paused.
    pub(crate) fn schedule_woken(&mut self, hands: &mut Hands<'_, '_>) {
        let now = hands.now;
        let woken = self.all.values_mut().filter(|process| process.can_go_on(now));
        woken.for_each(|process| process.schedule(hands, Duration::ZERO));
    }

    /// A timer of a process has fired, or its driver has woken a task.
    pub(crate) fn is_due(&mut self, hands: &mut Hands<'_, '_>, place: Place) {
        self.all.get_mut(&place).into_iter().for_each(|process| process.is_due(hands.now));
        self.run(hands, place);
    }

    /// Notes an answer that a driver has delivered.
    pub(crate) fn answered(&mut self, at: Time, ticket: Ticket, answer: &Answer) {
        self.all.values_mut().any(|process| process.answered(at, ticket, answer));
    }
}
