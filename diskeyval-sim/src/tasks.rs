//! Runs async functions on simulated time, with the handle of a node.

use core::fmt;
use core::future::Future;
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Wake;

use diskeyval_core::host::{Handle, Link, NodeInfo, Promise, Runtime, Sleep, TimeSource};
use diskeyval_core::{Answer, Instant, Limits, NodeId, Ticket};

use crate::notes::name;
use crate::observe::Time;
use crate::program::Hands;

/// The longest time limit of a request. A run expects that each is answered in time.
const LONGEST: Duration = Duration::from_secs(5);

/// The shortest pause.
const TICK: Duration = Duration::from_millis(1);

/// The time limit of a request, if it does not say another.
const BUDGET: Duration = Duration::from_secs(2);

/// Where a process runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    Node(usize),
    /// A client outside the cluster.
    Client(u64),
    /// The test itself, which no fault touches. It has the true time, and no node.
    Outside,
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

/// The tasks in one process.
pub(crate) struct Process {
    place: Place,
    pub(crate) handle: Handle,
    clock: TimeSource,
    /// What the clock shows, in nanoseconds.
    time: Arc<AtomicU64>,
    tasks: Vec<Task>,
    timers: Timers,
    /// For when the last timer was set.
    wakes_at: Option<Instant>,
    promises: BTreeMap<Ticket, Promise>,
}

struct Task {
    future: Pin<Box<dyn Future<Output = ()>>>,
    is_woken: Arc<Flag>,
}

impl Process {
    pub(crate) fn new(place: Place) -> Process {
        let time = Arc::<AtomicU64>::default();
        let clock = TimeSource::Simulated(time.clone());
        let timers = Timers::default();
        let about = NodeInfo {
            id: NodeId::new(&place.to_string()).expect("a good name"),
            is_client: matches!(place, Place::Client(_)),
            joins: false,
            peers: Vec::new(),
            has_disk: false,
        };
        let runtime = Simulated { clock: clock.clone(), timers: timers.clone() };
        // Requests are taken after each poll.
        let link = Link::new(about, &Limits::default(), None, runtime, || ());
        let handle = Handle::new(Arc::new(link), BUDGET);
        Process {
            place,
            handle,
            clock,
            time,
            tasks: Vec::new(),
            timers,
            wakes_at: None,
            promises: BTreeMap::new(),
        }
    }

    pub(crate) fn spawn(&mut self, future: impl Future<Output = ()> + 'static) {
        self.tasks.push(Task { future: Box::pin(future), is_woken: Arc::new(Flag(AtomicBool::new(true))) });
    }

    /// Returns whether all tasks have ended.
    pub(crate) fn is_done(&self) -> bool {
        self.tasks.is_empty()
    }

    /// Notes until when a lease is valid, by the clock of the process; `None` if it has ended.
    pub(crate) fn lease(&self, number: u64, valid_until: Option<Duration>) {
        self.handle.link().lease(number, valid_until.map(|at| Instant::ZERO + at));
    }

    /// Sets the clock of the process. Returns `false` if the process is paused.
    pub(crate) fn set_clock(&self, hands: &Hands<'_, '_>) -> bool {
        let (now, is_paused) = match self.place {
            // The simulator keeps back what happens in the process of a node that is paused.
            Place::Node(node) => (hands.clock(node), false),
            Place::Client(client) => hands.client_clock(client),
            Place::Outside => (hands.now.since(Time(0)), false),
        };
        self.time.store((Instant::ZERO + now).as_nanos(), Ordering::Relaxed);
        !is_paused
    }

    /// Polls all tasks that were woken, and sends their requests.
    pub(crate) fn run(&mut self, hands: &mut Hands<'_, '_>) {
        loop {
            self.timers.wake(self.clock.now());
            let mut is_idle = true;
            self.tasks.retain_mut(|task| {
                if !task.is_woken.0.swap(false, Ordering::Relaxed) {
                    return true;
                }
                is_idle = false;
                let waker = Waker::from(task.is_woken.clone());
                task.future.as_mut().poll(&mut Context::from_waker(&waker)).is_pending()
            });
            for (request, budget, promise) in self.handle.link().take_requests() {
                // A program that is at rest gets no more answers.
                let budget = budget.min(LONGEST);
                let ticket = match self.place {
                    Place::Node(node) => hands.ask(node as u64 + 1, node, request, budget),
                    Place::Client(client) => hands.ask_client(client, request, budget),
                    Place::Outside => None,
                };
                if let Some(ticket) = ticket {
                    self.promises.insert(ticket, promise);
                }
            }
            if is_idle {
                break;
            }
        }
        let due = self.timers.first();
        if due.is_some() && due != self.wakes_at {
            self.wakes_at = due;
            let after = due.map_or(Duration::ZERO, |due| due.since(self.clock.now()));
            self.wake_in(hands, after.max(TICK));
        }
    }

    /// Lets the process go on after a while.
    pub(crate) fn wake_in(&self, hands: &mut Hands<'_, '_>, after: Duration) {
        match self.place {
            Place::Node(node) => hands.wake_node_in(node, after, 0),
            Place::Client(client) => hands.wake_in(after, client),
            Place::Outside => hands.wake_in(after, 0),
        }
    }

    /// A timer has fired. The clock of the process may be slower than that.
    pub(crate) fn is_due(&mut self) {
        self.wakes_at = None;
    }

    /// Takes an answer. Returns whether this process has asked for it.
    pub(crate) fn answered(&mut self, ticket: Ticket, answer: &Answer) -> bool {
        let promise = self.promises.remove(&ticket);
        let is_for_it = promise.is_some();
        promise.into_iter().for_each(|promise| promise.keep(Ok(answer.clone())));
        is_for_it
    }
}

struct Flag(AtomicBool);

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Clock and timers of a process.
struct Simulated {
    clock: TimeSource,
    timers: Timers,
}

impl Runtime for Simulated {
    fn sleep(&self, span: Duration) -> Sleep {
        let (clock, timers, due) = (self.clock.clone(), self.timers.clone(), self.clock.now() + span);
        Box::pin(core::future::poll_fn(move |context| {
            if due <= clock.now() {
                return Poll::Ready(());
            }
            timers.add(due, context.waker());
            Poll::Pending
        }))
    }

    fn clock(&self) -> TimeSource {
        self.clock.clone()
    }
}

/// Pauses that have not ended. Futures of the store can be sent to other threads, so this could be, too.
#[derive(Clone, Default)]
struct Timers(Arc<Mutex<Vec<(Instant, Waker)>>>);

impl Timers {
    fn with<T>(&self, change: impl FnOnce(&mut Vec<(Instant, Waker)>) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn add(&self, due: Instant, waker: &Waker) {
        self.with(|timers| {
            timers.retain(|(other, same)| *other != due || !same.will_wake(waker));
            timers.push((due, waker.clone()));
        });
    }

    fn wake(&self, now: Instant) {
        self.with(|timers| {
            timers.iter().filter(|(due, _)| *due <= now).for_each(|(_, waker)| waker.wake_by_ref());
            timers.retain(|(due, _)| *due > now);
        });
    }

    fn first(&self) -> Option<Instant> {
        self.with(|timers| timers.iter().map(|(due, _)| *due).min())
    }
}
