//! One simulated process: its tasks, and their requests.

use core::future::Future;
use core::time::Duration;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Instant, Refusal, Request, Ticket};
use diskeyval_host::simulation::{Admission, Call, Context};
use diskeyval_proto::internal::{SmallMap, SmallSort};

use super::rare::{self, Failure};
use super::runtime::Runtime;
use super::task::Running;
use super::{Executor, Place, RESTART_DELAY, Remains, Role, Task, is_write};
use crate::trace::observe::Time;
use crate::workload::libraries::{self, Clocks};
use crate::workload::program::{Hands, Instruction};
use crate::workload::story::failed_call;

/// The longest time limit of a watch, and of all requests of the built-in programs. A run expects
/// that each is answered in time.
const LONGEST: Duration = Duration::from_secs(5);

/// A node that was asked to stop is gone after this time.
const LONGEST_HANDOVER: Duration = Duration::from_secs(60);

/// The shortest pause.
const TICK: Duration = Duration::from_millis(1);

/// The tasks in one process.
pub(crate) struct Process {
    place: Place,
    pub(crate) handle: Handle,
    context: Context,
    is_woken: Arc<AtomicBool>,
    executor: Rc<Executor>,
    tasks: Vec<Running>,
    /// How many of the services of a test have started here.
    pub(crate) services: usize,
    /// No task of the program runs before this time: the program hangs, computes, or has yet to
    /// start again.
    busy_until: Time,
    is_ended_by_library: bool,
    /// Made when the process first runs.
    tokio: Option<Runtime>,
    has_run: bool,
    /// What libraries see. Unlike the clock of the process, their `Instant` never steps back.
    clocks: Clocks,
    /// For when the last timer was set, by the clock of the process, and when it fires.
    wakes_at: Option<(Instant, Time)>,
    /// It goes on at once, or as soon as it is no longer paused.
    is_scheduled: bool,
    /// The requests without an answer, and whether each is a write that a task waits for.
    calls: BTreeMap<Ticket, (Call, bool)>,
    /// The time to live of each lease, and how many steps the program has taken with it.
    leases: SmallMap<u64, (Duration, u32)>,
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
            services: 0,
            busy_until: Time(0),
            is_ended_by_library: false,
            tokio: None,
            has_run: false,
            clocks: Clocks::default(),
            wakes_at: None,
            is_scheduled: false,
            calls: BTreeMap::new(),
            leases: SmallMap::new(),
        }
    }

    pub(crate) fn spawn(&mut self, future: impl Future<Output = ()> + 'static) {
        self.start(Task::new(Role::Plain, future));
    }

    pub(crate) fn start(&mut self, task: Task) {
        self.tasks.push(Running::new(task, self.is_woken.clone()));
    }

    fn has(&self, role: Role) -> bool {
        self.tasks.iter().any(|running| running.task.role == role)
    }

    pub(super) fn is_supervised(&self) -> bool {
        self.has(Role::Main)
    }

    pub(crate) fn has_running_main(&self, now: Time) -> bool {
        self.is_supervised() && now >= self.busy_until
    }

    /// Ends the process, and runs no destructor of its program.
    pub(super) fn kill(&mut self) -> Remains {
        self.tasks.iter_mut().for_each(|running| running.task.guard = None);
        Remains {
            tasks: core::mem::take(&mut self.tasks),
            tokio: self.tokio.take(),
            clocks: self.clocks,
            executor: self.executor.clone(),
        }
    }

    /// Drops the tasks of a program whose `main` has returned.
    fn exit(&mut self, hands: &mut Hands<'_, '_>) {
        let tasks =
            self.tasks.extract_if(.., |running| running.task.role != Role::Library).collect();
        Remains {
            tasks,
            tokio: self.tokio.take(),
            clocks: self.clocks,
            executor: self.executor.clone(),
        }
        .clear(drop);
        self.start_ending();
        // After a signal, the guard keeps a real process alive until its node has ended.
        let waits_for_node = self.has(Role::Library);
        let delay = if waits_for_node { LONGEST_HANDOVER } else { RESTART_DELAY };
        (self.has_run, self.services, self.busy_until) = (false, 0, hands.now + delay);
        hands
            .instructions
            .push(Instruction::Narrate(self.place, "returned from its function".into()));
        hands.instructions.push(Instruction::Exit { place: self.place, waits_for_node });
    }

    fn start_ending(&mut self) {
        // Every other program of the simulator calls `end()` beside its holders.
        let calls_end = !self.executor.is_of_user && self.place.number() % 2 == 1;
        if let Some((ending, is_asked)) = self.context.take_ending(calls_end) {
            self.is_ended_by_library |= !is_asked;
            self.start(Task::new(Role::Library, ending));
        }
    }

    pub(crate) fn has_woken_tasks(&self) -> bool {
        self.tasks.iter().any(Running::is_woken)
            || self.tokio.as_ref().is_some_and(Runtime::has_woken_tasks)
    }

    /// Returns `true` if a task of another process has set a timer here that needs an earlier
    /// wake-up.
    pub(crate) fn has_new_timer(&self) -> bool {
        self.context.next_timer().is_some_and(|at| self.wakes_at.is_none_or(|set| at < set.0))
    }

    /// Returns `false` if nothing can wake any task.
    pub(crate) fn can_be_woken(&self) -> bool {
        self.tasks.iter().any(|running| running.count_wakers()() > 1)
    }

    /// Returns a function that says whether a waker of the present tasks exists after the tasks are
    /// dropped.
    pub(super) fn watch_wakers(&self) -> impl Fn() -> bool + use<> {
        let counts: Vec<_> = self.tasks.iter().map(Running::count_wakers).collect();
        move || counts.iter().any(|count| count() > 0)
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
        system.time_of_day = conditions.time_of_day(self.place, now);
        let monotonic = Duration::from_nanos(self.handle.now().as_nanos());
        self.clocks.monotonic = self.clocks.monotonic.max(monotonic);
        self.clocks.date = system.time_of_day;
        libraries::set_clocks(self.clocks);
        if !core::mem::replace(&mut self.has_run, true) {
            system.random = u128::from(conditions.seed) << 64
                ^ u128::from(self.place.number()) << 48
                ^ u128::from(now.0);
            self.tokio = Runtime::new(self.handle.now(), system.random());
        }

        system.rare.clear();
        system
            .rare
            .extend(conditions.rare.iter().filter(|(_, end)| now < **end).map(|(rare, _)| *rare));
        system.longest_delay = conditions.longest_delay(now);
        if !system.longest_delay.is_zero() && self.place != Place::Outside {
            self.tasks.small_sort_by_cached_key(|_| system.random());
        }
        let is_dropping = conditions.drops_requests.is_some_and(|end| now < end);
        self.executor.dropping.replace(is_dropping.then(|| self.context.clone()));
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
        self.busy_until = self
            .busy_until
            .max(hands.conditions.hangs.get(&self.place).copied().unwrap_or_default());
        loop {
            self.context.fire_timers();
            let has_polled = self.poll(hands);
            self.start_ending();
            self.report_calls(hands);
            if !has_polled && !self.can_go_on(hands.now) {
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
        let look = match self.busy_until.since(hands.now) {
            Duration::ZERO => self.tokio.as_ref().and_then(Runtime::next_look),
            left => Some(self.handle.now() + left),
        };
        let first = [self.context.next_timer(), look].into_iter().flatten().min();
        // The timer of a program of the simulator is always exact. That of a user may fire early,
        // which saves setting it again.
        let is_set = |at: &Instant| {
            self.wakes_at.is_some_and(|set| set.0 == *at || self.executor.is_of_user && set.0 < *at)
        };
        if let Some(at) = first.filter(|at| !is_set(at)) {
            let after = at.since(self.handle.now()).max(TICK);
            self.wakes_at = Some((at, hands.now + after));
            self.wake_in(hands, after);
        }
    }

    /// Returns `true` if a task was woken that may run now.
    pub(super) fn can_go_on(&self, now: Time) -> bool {
        match now < self.busy_until {
            true => self
                .tasks
                .iter()
                .any(|running| running.task.role == Role::Library && running.is_woken()),
            false => self.has_woken_tasks(),
        }
    }

    /// Polls each task that was woken once. Returns `false` if there is none.
    fn poll(&mut self, hands: &mut Hands<'_, '_>) -> bool {
        let (mut has_polled, now) = (self.can_go_on(hands.now), self.handle.now());
        let (is_busy, mut has_returned) = (hands.now < self.busy_until, false);
        if !has_polled && self.tokio.as_ref().and_then(Runtime::next_look).is_none_or(|at| at > now)
        {
            return false;
        }
        let mut poll = || {
            self.tasks.retain_mut(|running| {
                if !running.is_woken()
                    || (is_busy || has_returned) && running.task.role != Role::Library
                {
                    return true;
                }
                if running.has_escaped() {
                    self.executor.escape.set(Some((self.place, "a real timer, socket or thread")));
                    return false;
                }
                has_polled = true;
                let is_pending = running.poll().is_pending();
                has_returned |= !is_pending && running.task.role == Role::Main;
                is_pending
            });
        };
        match self.tokio.as_mut().filter(|_| !is_busy) {
            Some(tokio) => tokio.run(now, poll),
            None => poll(),
        }
        if self.tokio.as_mut().is_some_and(Runtime::run_blocking) {
            self.busy_until = hands.now + TICK;
        }
        self.executor.spawned.take().into_iter().for_each(|task| self.start(task));
        if has_returned {
            self.exit(hands);
        }
        has_polled
    }

    /// Tells the world what the tasks have done with their handle.
    fn report_calls(&mut self, hands: &mut Hands<'_, '_>) {
        let place = self.place;
        for (ticket, (call, is_awaited)) in &mut self.calls {
            if *is_awaited && call.is_dropped() {
                *is_awaited = false;
                hands.instructions.push(Instruction::Dropped(place, *ticket));
            }
        }
        for (key, read, found) in self.context.local_reads() {
            let (ticket, request) = (hands.ticket(), Request::Get { key, read });
            let answer = Answer::Read(Ok(found));
            if let Some(log) = &self.executor.log {
                log.borrow_mut().asked(hands.now, place, ticket, &request);
                log.borrow_mut().answered(hands.now, ticket, &answer);
            }
            hands.instructions.push(Instruction::HasRead { place, ticket, request, answer });
        }
        let calls = self.context.new_calls(|request, budget, is_awaited| {
            self.admit(hands, request, budget, is_awaited)
        });
        calls.into_iter().for_each(|call| self.report_call(hands, call));
        if self.executor.is_of_user {
            let mut system = self.context.system();
            let outcomes = system.rare_outcomes.drain(..);
            hands.instructions.extend(outcomes.map(|what| Instruction::Narrate(place, what)));
            let invalid = system.invalid_call.take().map(|why| Answer::Read(Err(why.into())));
            hands.instructions.extend(invalid.map(Instruction::Count));
        }
    }

    fn admit(
        &self,
        hands: &mut Hands<'_, '_>,
        request: &Request,
        budget: &mut Duration,
        is_awaited: bool,
    ) -> Admission {
        if !self.executor.is_of_user || matches!(request, Request::Watch { .. }) {
            *budget = LONGEST.min(*budget);
        }
        if let (Place::Node(node), Request::Stop) = (self.place, request) {
            hands.instructions.push(Instruction::Stop {
                node,
                by_main: self.is_supervised() && !self.is_ended_by_library,
            });
            return Admission::Fail(Refusal::Stopped.into());
        }
        // A program that is at rest gets no more answers.
        if self.place == Place::Outside || hands.at_rest {
            return Admission::Fail(Refusal::Stopped.into());
        }
        let (ticket, mut system) = (hands.ticket(), self.context.system());
        match is_awaited
            .then(|| rare::draw(&mut system, hands, self.place, request, *budget))
            .flatten()
        {
            Some(Failure::Before(error)) => {
                system.rare_outcomes.push(failed_call(request, &error));
                hands.instructions.push(Instruction::Count(Answer::Written(Err(error.clone()))));
                return Admission::Fail(error);
            }
            Some(Failure::After(doubt)) => _ = system.doubts.insert(ticket, doubt),
            None => {}
        }
        Admission::Send(ticket)
    }

    fn report_call(&mut self, hands: &mut Hands<'_, '_>, call: Call) {
        let (place, ticket, request) = (self.place, call.ticket, call.request.clone());
        match request {
            Request::Lease { handle, ttl } => _ = self.leases.insert(handle, (ttl, 0)),
            Request::Lock(ref entry) => _ = self.leases.insert(entry.handle, (entry.ttl, 0)),
            Request::EndLease { handle } | Request::Unlock(handle, ..) => {
                _ = self.leases.remove(&handle)
            }
            _ => {}
        }
        if let Some(log) = &self.executor.log {
            log.borrow_mut().asked(hands.now, place, ticket, &request);
        }
        self.executor.holders.borrow_mut().see_request(place, &self.context, &request);
        let (is_write, is_dropped) = (is_write(&request), call.is_dropped());
        hands.instructions.push(Instruction::HasSent {
            place,
            ticket,
            request,
            budget: call.budget,
        });
        if is_write && is_dropped {
            hands.instructions.push(Instruction::Dropped(place, ticket));
        }
        self.calls.insert(ticket, (call, is_write && !is_dropped));
    }

    /// Counts a step with each lease and lock of the program, and lets a fault aim at the youngest
    /// one.
    fn report_holding(&mut self, hands: &mut Hands<'_, '_>) {
        let held = self.context.held_leases();
        let held = self.leases.iter_mut().filter(|(number, _)| held.contains(number));
        let steps = held
            .map(|(_, (ttl, steps))| (core::mem::replace(steps, steps.saturating_add(1)), *ttl));
        if let Some((step, ttl)) = steps.min().filter(|_| hands.has_aims) {
            hands.instructions.push(Instruction::Holds { place: self.place, ttl, step });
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

    /// Notes an answer that the driver has delivered. Returns whether this process has asked for
    /// it.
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
        drop(self.kill());
    }
}
