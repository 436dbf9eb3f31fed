//! One simulated process: its tasks, and what a driver would do for its handle.

use core::future::Future;
use core::task::{Context, Waker};
use core::time::Duration;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Wake;

use diskeyval_core::host::{Handle, Link, NodeInfo, Promise, Requester, TimeSource};
use diskeyval_core::{Answer, Instant, Limits, NodeId, Request, Ticket};
use diskeyval_host::{DroppedWrites, simulation};

use super::timers::{Simulated, Timers};
use super::{Executor, Place, Task, is_write};
use crate::trace::observe::Time;
use crate::workload::program::{BUDGET, Hands, Wish};

/// The longest time limit of a request. A run expects that each is answered in time.
const LONGEST: Duration = Duration::from_secs(5);

/// The shortest pause.
const TICK: Duration = Duration::from_millis(1);

/// The pause before postponed requests are sent.
const POSTPONED: Duration = Duration::from_millis(100);

/// The tasks in one process.
pub(crate) struct Process {
    place: Place,
    pub(crate) handle: Handle,
    executor: Rc<Executor>,
    clock: TimeSource,
    /// What the clock shows, in nanoseconds.
    time: Arc<AtomicU64>,
    tasks: Vec<(Task, Arc<Flag>)>,
    timers: Timers,
    /// For when the last timer was set.
    wakes_at: Option<Instant>,
    /// It goes on at once, or as soon as it is no longer paused.
    is_scheduled: bool,
    resume_at: Option<Instant>,
    promises: BTreeMap<Ticket, (Promise, Request)>,
    dropped_writes: DroppedWrites,
    /// The time to live of each lease, and how many steps the program has taken with it.
    leases: BTreeMap<u64, (Duration, u32)>,
}

impl Process {
    pub(super) fn new(place: Place, executor: Rc<Executor>) -> Process {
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
        Process {
            place,
            handle: Handle::new(Arc::new(link), BUDGET),
            executor,
            clock,
            time,
            tasks: Vec::new(),
            timers,
            wakes_at: None,
            is_scheduled: false,
            resume_at: None,
            promises: BTreeMap::new(),
            dropped_writes: DroppedWrites::default(),
            leases: BTreeMap::new(),
        }
    }

    pub(crate) fn spawn(&mut self, future: impl Future<Output = ()> + 'static) {
        self.tasks.push((Box::pin(future), Arc::new(Flag(AtomicBool::new(true)))));
    }

    pub(super) fn has_woken_tasks(&self) -> bool {
        self.tasks.iter().any(|(_, is_woken)| is_woken.0.load(Ordering::Relaxed))
    }

    /// Returns the requests that have no answer yet.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &Request> {
        self.promises.values().map(|(_, request)| request)
    }

    pub(super) fn lease(&mut self, number: u64, valid_until: Option<Duration>) {
        self.handle.link().lease(number, valid_until.map(|at| Instant::ZERO + at));
        if valid_until.is_none() {
            self.leases.remove(&number);
        }
    }

    /// Sets the clock of the process. Returns `false` if the process is paused.
    pub(super) fn set_clock(&self, hands: &Hands<'_, '_>) -> bool {
        let (now, is_paused) = match self.place {
            // The simulator keeps back what happens in the process of a node that is paused.
            Place::Node(node) => (hands.clock(node), false),
            Place::Client(client) => hands.client_clock(client),
            Place::Outside => (hands.now.since(Time(0)), false),
        };
        self.time.store((Instant::ZERO + now).as_nanos(), Ordering::Relaxed);
        !is_paused
    }

    /// Publishes the state of the node or client.
    pub(crate) fn publish(&self, hands: &Hands<'_, '_>) {
        match self.place {
            Place::Node(node) => {
                hands
                    .machines
                    .engine(node)
                    .into_iter()
                    .for_each(|engine| simulation::publish_node(&self.handle, engine));
            }
            Place::Client(number) => {
                let is_connected = hands.machines.is_connected(number);
                simulation::publish_client(&self.handle, is_connected);
            }
            Place::Outside => {}
        }
    }

    /// Polls all tasks that were woken, and sends their requests.
    pub(super) fn run(&mut self, hands: &mut Hands<'_, '_>) {
        let now = self.clock.now();
        self.publish(hands);
        if self.resume_at.take_if(|at| *at <= now).is_some() {
            simulation::resume(&self.handle);
        }
        self.executor.place.set(self.place);
        let mut has_stepped = false;
        loop {
            self.timers.wake(now);
            let has_polled = self.poll();
            self.send_requests(hands);
            if !has_polled {
                break;
            }
            has_stepped = true;
        }
        if has_stepped {
            self.report_holding(hands);
        }
        if simulation::has_postponed(&self.handle) {
            self.resume_at.get_or_insert(now + POSTPONED);
        }
        let due = self.timers.first().into_iter().chain(self.resume_at).min();
        if let Some(at) = due.filter(|_| due != self.wakes_at) {
            self.wakes_at = due;
            self.wake_in(hands, at.since(now).max(TICK));
        }
    }

    /// Polls each task that was woken once. Returns `false` if there is none.
    fn poll(&mut self) -> bool {
        let mut has_polled = false;
        self.tasks.retain_mut(|(future, is_woken)| {
            if !is_woken.0.swap(false, Ordering::Relaxed) {
                return true;
            }
            has_polled = true;
            future.as_mut().poll(&mut Context::from_waker(&Waker::from(is_woken.clone()))).is_pending()
        });
        self.executor.spawned.take().into_iter().for_each(|task| self.spawn(task));
        has_polled
    }

    fn send_requests(&mut self, hands: &mut Hands<'_, '_>) {
        let dropped = self.dropped_writes.take();
        hands.wishes.extend(dropped.into_iter().map(|ticket| Wish::Dropped(self.place, ticket)));
        for (request, budget, mut promise) in self.handle.link().take_requests() {
            // A program that is at rest gets no more answers.
            let budget = budget.min(LONGEST);
            let ticket = match (self.place, &request) {
                (Place::Node(node), Request::Stop) => {
                    hands.wishes.push(Wish::Stop(node));
                    None
                }
                (Place::Node(node), _) => hands.ask(node as u64 + 1, node, request.clone(), budget),
                (Place::Client(client), _) => hands.ask_client(client, request.clone(), budget),
                (Place::Outside, _) => None,
            };
            let Some(ticket) = ticket else { continue };
            if is_write(&request) && promise.report_drop(ticket, &self.dropped_writes) {
                hands.wishes.push(Wish::Dropped(self.place, ticket));
            }
            if let Request::Lease { handle, ttl } = request {
                self.leases.insert(handle, (ttl, 0));
            }
            if let Some(log) = &self.executor.log {
                log.borrow_mut().asked(hands.now, self.place, ticket, &request);
            }
            self.promises.insert(ticket, (promise, request));
        }
    }

    /// Counts a step with each lease and lock of the program, and lets a fault aim at the youngest one.
    fn report_holding(&mut self, hands: &mut Hands<'_, '_>) {
        let held = simulation::held_leases(&self.handle);
        let held = self.leases.iter_mut().filter(|(number, _)| held.contains(number));
        let steps = held.map(|(_, (ttl, steps))| (core::mem::replace(steps, steps.saturating_add(1)), *ttl));
        if let Some((step, ttl)) = steps.min().filter(|_| hands.has_aims) {
            hands.wishes.push(Wish::Holds { place: self.place, ttl, step });
        }
    }

    /// Lets the process go on soon, unless that is planned already.
    pub(super) fn schedule(&mut self, hands: &mut Hands<'_, '_>, after: Duration) {
        if !core::mem::replace(&mut self.is_scheduled, true) {
            self.wake_in(hands, after);
        }
    }

    fn wake_in(&self, hands: &mut Hands<'_, '_>, after: Duration) {
        match self.place {
            Place::Node(node) => hands.wake_node_in(node, after, 0),
            Place::Client(client) => hands.wake_in(after, client),
            Place::Outside => hands.wake_in(after, 0),
        }
    }

    /// A timer has fired. The clock of the process may be slower than that.
    pub(super) fn is_due(&mut self) {
        (self.wakes_at, self.is_scheduled) = (None, false);
    }

    /// Takes an answer. Returns whether this process has asked for it.
    pub(super) fn answered(&mut self, hands: &Hands<'_, '_>, ticket: Ticket, answer: &Answer) -> bool {
        let Some((promise, _)) = self.promises.remove(&ticket) else { return false };
        if let Some(log) = &self.executor.log {
            log.borrow_mut().answered(hands.now, ticket, answer);
        }
        // A mirror reads the clock when it gets its answer.
        self.set_clock(hands);
        promise.keep(Ok(answer.clone()));
        true
    }
}

struct Flag(AtomicBool);

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}
