//! One simulated process: its tasks, and their requests.

use core::future::Future;
use core::task::Waker;
use core::time::Duration;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Wake;

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Instant, Request, Ticket};
use diskeyval_host::simulation::{Call, Context};

use super::runtime::Runtime;
use super::{Executor, Place, Task, is_write};
use crate::trace::observe::Time;
use crate::workload::program::{Hands, Wish};

/// The longest time limit of a watch, and of all requests of the built-in programs. A run expects that each is answered in time.
const LONGEST: Duration = Duration::from_secs(5);

/// The shortest pause.
const TICK: Duration = Duration::from_millis(1);

/// The tasks in one process.
pub(crate) struct Process {
    place: Place,
    pub(crate) handle: Handle,
    context: Context,
    is_woken: Arc<AtomicBool>,
    executor: Rc<Executor>,
    tasks: Vec<(Task, Arc<Flag>)>,
    /// Made when the process first runs.
    tokio: Option<Runtime>,
    has_run: bool,
    /// For when the last timer was set, by the clock of the process, and when it fires.
    wakes_at: Option<(Instant, Time)>,
    /// It goes on at once, or as soon as it is no longer paused.
    is_scheduled: bool,
    /// The requests without an answer, and whether each is a write that a task waits for.
    calls: BTreeMap<Ticket, (Call, bool)>,
    /// The time to live of each lease, and how many steps the program has taken with it.
    leases: BTreeMap<u64, (Duration, u32)>,
}

impl Process {
    pub(super) fn new(place: Place, context: Context, executor: Rc<Executor>) -> Process {
        context.system().runs_tasks = true;
        Process {
            place,
            handle: context.handle().clone(),
            is_woken: context.woken_flag(),
            context,
            executor,
            tasks: Vec::new(),
            tokio: None,
            has_run: false,
            wakes_at: None,
            is_scheduled: false,
            calls: BTreeMap::new(),
            leases: BTreeMap::new(),
        }
    }

    pub(crate) fn spawn(&mut self, future: impl Future<Output = ()> + 'static) {
        let flag = Flag {
            of_task: AtomicBool::new(true),
            of_process: self.is_woken.clone(),
            home: this_thread(),
            is_from_outside: AtomicBool::new(false),
        };
        self.tasks.push((Box::pin(future), Arc::new(flag)));
    }

    pub(super) fn has_woken_tasks(&self) -> bool {
        self.tasks.iter().any(|(_, is_woken)| is_woken.of_task.load(Ordering::Relaxed))
            || self.tokio.as_ref().is_some_and(Runtime::has_woken_tasks)
    }

    /// Returns a function that says whether a waker of the present tasks still exists.
    pub(super) fn watch_wakers(&self) -> impl Fn() -> bool + use<> {
        let flags: Vec<_> = self.tasks.iter().map(|(_, flag)| Arc::downgrade(flag)).collect();
        move || flags.iter().any(|flag| flag.strong_count() > 0)
    }

    /// Lets the process go on after the turn of its driver, if that has woken a task of tokio.
    pub(crate) fn look_at_tokio(&self) {
        if self.tokio.as_ref().is_some_and(Runtime::has_woken_tasks) {
            self.is_woken.store(true, Ordering::Relaxed);
        }
    }

    /// Applies the faults under which the tasks of a user run now.
    fn prepare(&mut self, hands: &Hands<'_, '_>) {
        let Hands { conditions, now, .. } = *hands;
        let mut system = self.context.system();
        if !core::mem::replace(&mut self.has_run, true) {
            system.random =
                u128::from(conditions.seed) << 64 ^ u128::from(self.place.number()) << 48 ^ u128::from(now.0);
            self.tokio = Runtime::new(self.handle.now(), system.random());
        }
        system.time_of_day = conditions.time_of_day(self.place, now);
        system.longest_delay = conditions.longest_delay(now);
        if !system.longest_delay.is_zero() && self.place != Place::Outside {
            self.tasks.sort_by_cached_key(|_| system.random());
        }
        let is_dropping = conditions.drops_requests.is_some_and(|end| now < end);
        self.executor.dropping.replace(is_dropping.then(|| self.context.clone()));
    }

    /// Returns the requests that have no answer yet.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &Request> {
        self.calls.values().map(|(call, _)| &call.request)
    }

    /// Sets the clock of the process. Returns `false` if the process is paused.
    pub(super) fn set_clock(&self, hands: &Hands<'_, '_>) -> bool {
        let (now, is_paused) = hands.machines.process_clock(self.place, hands.now);
        self.context.set_time(now);
        !is_paused
    }

    /// Polls all tasks that were woken, and reports their requests.
    pub(super) fn run(&mut self, hands: &mut Hands<'_, '_>) {
        self.executor.place.set(self.place);
        if self.executor.is_of_user {
            // After the end of a test, its tasks would take each call as refused.
            if hands.at_rest {
                return self.report_calls(hands);
            }
            self.prepare(hands);
        }
        let (mut has_stepped, calls) = (false, self.calls.len());
        loop {
            self.context.fire_timers();
            let has_polled = self.poll();
            self.context.take_ending().into_iter().for_each(|ending| self.spawn(ending));
            self.report_calls(hands);
            if !has_polled && !self.has_woken_tasks() {
                break;
            }
            has_stepped = true;
        }
        self.executor.dropping.take();
        if hands.conditions.has_even_clocks && !hands.at_rest {
            let clock = |place| hands.machines.process_clock(place, hands.now).0;
            self.executor.holders.borrow_mut().see_process(self.place, &self.context, clock);
        }
        if let Some(what) = self.tokio.as_ref().and_then(Runtime::escape) {
            self.executor.escape.set(Some((self.place, what)));
        }
        // Only a call shows that a timer of tokio has woken a task.
        if has_stepped || self.tokio.is_some() && self.calls.len() > calls {
            self.tokio.iter_mut().for_each(|tokio| tokio.worked_at = self.handle.now());
            self.report_holding(hands);
        }
        let timers = [self.context.next_timer(), self.tokio.as_ref().and_then(Runtime::next_look)];
        if let Some(at) =
            timers.into_iter().flatten().min().filter(|at| self.wakes_at.is_none_or(|set| set.0 != *at))
        {
            let after = at.since(self.handle.now()).max(TICK);
            self.wakes_at = Some((at, hands.now + after));
            self.wake_in(hands, after);
        }
    }

    /// Polls each task that was woken once. Returns `false` if there is none.
    fn poll(&mut self) -> bool {
        let (mut has_polled, now) = (self.has_woken_tasks(), self.handle.now());
        let is_due =
            has_polled || self.tokio.as_ref().and_then(Runtime::next_look).is_some_and(|at| at <= now);
        let mut poll = || {
            self.tasks.retain_mut(|(future, is_woken)| {
                if !is_woken.of_task.swap(false, Ordering::Acquire) {
                    return true;
                }
                if is_woken.is_from_outside.load(Ordering::Relaxed) {
                    self.executor.escape.set(Some((self.place, "a real timer, socket or thread")));
                    return false;
                }
                has_polled = true;
                let waker = Waker::from(is_woken.clone());
                future.as_mut().poll(&mut core::task::Context::from_waker(&waker)).is_pending()
            });
        };
        match &mut self.tokio {
            _ if !is_due => {}
            Some(tokio) => tokio.run(now, poll),
            None => poll(),
        }
        self.executor.spawned.take().into_iter().for_each(|task| self.spawn(task));
        has_polled
    }

    /// Tells the world what the tasks have done with their handle.
    fn report_calls(&mut self, hands: &mut Hands<'_, '_>) {
        let place = self.place;
        for (ticket, (call, is_awaited)) in &mut self.calls {
            if *is_awaited && call.is_dropped() {
                *is_awaited = false;
                hands.wishes.push(Wish::Dropped(place, *ticket));
            }
        }
        for (key, read, found) in self.context.local_reads() {
            let (ticket, request) = (hands.ticket(), Request::Get { key, read });
            let answer = Answer::Read(Ok(found));
            if let Some(log) = &self.executor.log {
                log.borrow_mut().asked(hands.now, place, ticket, &request);
                log.borrow_mut().answered(hands.now, ticket, &answer);
            }
            hands.wishes.push(Wish::HasRead { place, ticket, request, answer });
        }
        let calls = self.context.new_calls(|request, budget| {
            if !self.executor.is_of_user || matches!(request, Request::Watch { .. }) {
                *budget = LONGEST.min(*budget);
            }
            if let (Place::Node(node), Request::Stop) = (place, request) {
                hands.wishes.push(Wish::Stop(node));
                return None;
            }
            // A program that is at rest gets no more answers.
            (place != Place::Outside && !hands.at_rest).then(|| hands.ticket())
        });
        calls.into_iter().for_each(|call| self.report_call(hands, call));
    }

    fn report_call(&mut self, hands: &mut Hands<'_, '_>, call: Call) {
        let (place, ticket, request) = (self.place, call.ticket, call.request.clone());
        match request {
            Request::Lease { handle, ttl } => _ = self.leases.insert(handle, (ttl, 0)),
            Request::Lock(ref entry) => _ = self.leases.insert(entry.handle, (entry.ttl, 0)),
            Request::EndLease { handle } | Request::Unlock(handle, ..) => _ = self.leases.remove(&handle),
            _ => {}
        }
        if let Some(log) = &self.executor.log {
            log.borrow_mut().asked(hands.now, place, ticket, &request);
        }
        self.executor.holders.borrow_mut().see_request(&request);
        let (is_write, is_dropped) = (is_write(&request), call.is_dropped());
        hands.wishes.push(Wish::HasSent { place, ticket, request, budget: call.budget });
        if is_write && is_dropped {
            hands.wishes.push(Wish::Dropped(place, ticket));
        }
        self.calls.insert(ticket, (call, is_write && !is_dropped));
    }

    /// Counts a step with each lease and lock of the program, and lets a fault aim at the youngest one.
    fn report_holding(&mut self, hands: &mut Hands<'_, '_>) {
        let held = self.context.held_leases();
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

    /// The process goes on. If its timer has fired, its clock may be slower than that.
    pub(super) fn is_due(&mut self, now: Time) {
        self.wakes_at.take_if(|(_, fires)| *fires <= now);
        self.is_scheduled = false;
    }

    /// Notes an answer that the driver has delivered. Returns whether this process has asked for it.
    pub(super) fn answered(&mut self, at: Time, ticket: Ticket, answer: &Answer) -> bool {
        let has_asked = self.calls.remove(&ticket).is_some();
        if let Some(log) = self.executor.log.as_ref().filter(|_| has_asked) {
            log.borrow_mut().answered(at, ticket, answer);
        }
        self.look_at_tokio();
        has_asked
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.executor.holders.borrow_mut().forget(self.place);
        // A destructor may spawn a task.
        let _entered = self.tokio.as_ref().map(Runtime::enter);
        self.tasks.clear();
    }
}

/// Returns a number that no other running thread has.
fn this_thread() -> usize {
    thread_local!(static MARK: u8 = const { 0 });
    MARK.with(|mark| core::ptr::from_ref(mark).addr())
}

/// Says that a task was woken.
struct Flag {
    of_task: AtomicBool,
    of_process: Arc<AtomicBool>,
    /// The thread of the run, and whether another one has woken the task.
    home: usize,
    is_from_outside: AtomicBool,
}

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        if this_thread() != self.home {
            self.is_from_outside.store(true, Ordering::Relaxed);
        }
        self.of_task.store(true, Ordering::Release);
        self.of_process.store(true, Ordering::Relaxed);
    }
}
