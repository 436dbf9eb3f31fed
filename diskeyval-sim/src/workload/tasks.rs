//! Runs async functions on simulated time, in the processes of nodes and clients.

mod process;
mod timers;

use core::fmt;
use core::future::Future;
use core::pin::Pin;
use core::time::Duration;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::{Answer, Request, Ticket};

use crate::trace::notes::name;
use crate::trace::observe::Time;
use crate::workload::program::Hands;
pub(crate) use process::Process;

/// A process that is paused is tried again after this time.
const PAUSED: Duration = Duration::from_millis(5);

pub(crate) type Task = Pin<Box<dyn Future<Output = ()>>>;

/// Where a process runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    Node(usize),
    /// A client outside the cluster.
    Client(u64),
    /// The test itself, which no fault touches. It has the true time, and no node.
    #[default]
    Outside,
}

impl Place {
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
}

/// The processes that are up.
#[derive(Default)]
pub(crate) struct Processes {
    all: BTreeMap<Place, Process>,
    executor: Rc<Executor>,
}

impl Processes {
    pub(crate) fn new(executor: Rc<Executor>) -> Processes {
        Processes { all: BTreeMap::new(), executor }
    }

    /// Starts a process without tasks, in the place of the former one.
    pub(crate) fn begin(&mut self, place: Place) -> &mut Process {
        self.all.insert(place, Process::new(place, self.executor.clone()));
        self.all.get_mut(&place).expect("it was inserted")
    }

    /// Drops a process with its tasks.
    pub(crate) fn end(&mut self, place: Place) {
        self.all.remove(&place);
    }

    pub(crate) fn get(&mut self, place: Place) -> Option<&mut Process> {
        self.all.get_mut(&place)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Place, &Process)> {
        self.all.iter()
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

    /// Schedules the processes whose tasks were woken from elsewhere. Those processes may be paused.
    pub(crate) fn schedule_woken(&mut self, hands: &mut Hands<'_, '_>) {
        let woken = self.all.values_mut().filter(|process| process.has_woken_tasks());
        woken.for_each(|process| process.schedule(hands, Duration::ZERO));
    }

    /// A timer of a process has fired.
    pub(crate) fn is_due(&mut self, hands: &mut Hands<'_, '_>, place: Place) {
        self.all.get_mut(&place).into_iter().for_each(Process::is_due);
        self.run(hands, place);
    }

    /// Notes until when a lease is valid, by the clock of its process; `None` if it has ended.
    pub(crate) fn lease(
        &mut self,
        hands: &mut Hands<'_, '_>,
        place: Place,
        number: u64,
        valid_until: Option<Duration>,
    ) {
        self.all.get_mut(&place).into_iter().for_each(|process| process.lease(number, valid_until));
        self.schedule_woken(hands);
    }

    pub(crate) fn answered(
        &mut self,
        hands: &mut Hands<'_, '_>,
        node: usize,
        ticket: Ticket,
        answer: &Answer,
    ) {
        let place = Place::Node(node);
        if self.all.get_mut(&place).is_some_and(|process| process.answered(hands, ticket, answer)) {
            self.run(hands, place);
        }
    }

    pub(crate) fn client_answered(&mut self, hands: &mut Hands<'_, '_>, ticket: Ticket, answer: &Answer) {
        for (_, process) in self.all.iter_mut().filter(|(place, _)| matches!(place, Place::Client(_))) {
            if process.answered(hands, ticket, answer) {
                // The client reports its leases after its answers.
                return process.schedule(hands, Duration::ZERO);
            }
        }
    }
}
