//! Simulated time, and timed waits: those of shuttle never time out.
//!
//! A thread advances the time to the next timeout. The scheduler runs it when all other threads are
//! blocked, and sometimes earlier.

use std::cell::RefCell;
use std::ops::{Add, Deref};
use std::sync::{Arc, LockResult};
use std::time::Duration;

// The inbox names this type.
pub(crate) use diskeyval_host::Clock;
use shuttle::sync::{Mutex, MutexGuard, WaitTimeoutResult};
use shuttle::thread::{self, Thread, ThreadId};

use crate::scheduler::{join, spawn};
use crate::sync::lock;

thread_local! {
    static CLOCK: RefCell<State> = RefCell::default();
}

#[derive(Default)]
struct State {
    now: Instant,
    timers: Vec<Timer>,
    /// The thread of the clock, until the scenario has ended.
    thread: Option<Thread>,
}

#[derive(Clone)]
struct Timer {
    at: Instant,
    waiter: ThreadId,
    condvar: Arc<shuttle::sync::Condvar>,
}

/// Runs the clock while a scenario runs.
pub(crate) fn during(scenario: fn()) {
    CLOCK.set(State::default());
    let clock = spawn("clock", || {
        thread::park();
        while CLOCK.with_borrow(|clock| clock.thread.is_some()) {
            tick();
        }
    });
    CLOCK.with_borrow_mut(|state| state.thread = Some(clock.thread().clone()));
    scenario();
    CLOCK.take().thread.expect("it was set above").unpark();
    join(clock);
}

/// Expires the next timer. That stays until its waiter has woken, so a notification that comes too
/// early is repeated.
fn tick() {
    let next = CLOCK.with_borrow(|clock| clock.timers.iter().min_by_key(|timer| timer.at).cloned());
    let Some(timer) = next else { return thread::park() };
    timer.condvar.notify_all();
    CLOCK.with_borrow_mut(|clock| clock.now = clock.now.max(timer.at));
}

/// Blocks for a span of simulated time.
pub(crate) fn pause(span: Duration) {
    let mutex = Mutex::new(());
    drop(Condvar::new().wait_until(lock(&mutex), Some(span), |()| false));
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Instant(Duration);

impl Instant {
    pub(crate) fn now() -> Instant {
        CLOCK.with_borrow(|clock| clock.now)
    }

    pub(crate) fn elapsed(self) -> Duration {
        Instant::now().duration_since(self)
    }

    pub(crate) fn duration_since(self, earlier: Instant) -> Duration {
        self.saturating_duration_since(earlier)
    }

    pub(crate) fn saturating_duration_since(self, earlier: Instant) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;

    fn add(self, span: Duration) -> Instant {
        Instant(self.0 + span)
    }
}

/// The condition variable of shuttle, with timed waits that end.
#[derive(Default)]
pub(crate) struct Condvar(Arc<shuttle::sync::Condvar>);

impl Condvar {
    pub(crate) fn new() -> Condvar {
        Condvar::default()
    }

    /// Waits for a notification or for the timeout. The result does not say which: the caller reads
    /// the clock.
    pub(crate) fn wait_timeout<'a, T>(
        &self,
        guard: MutexGuard<'a, T>,
        span: Duration,
    ) -> LockResult<(MutexGuard<'a, T>, WaitTimeoutResult)> {
        let waiter = thread::current().id();
        let clock = CLOCK.with_borrow_mut(|clock| {
            clock.timers.push(Timer { at: clock.now + span, waiter, condvar: self.0.clone() });
            clock.thread.clone()
        });
        clock.expect("a scenario joins its threads").unpark();
        let woken = self.0.wait_timeout(guard, span);
        CLOCK.with_borrow_mut(|clock| clock.timers.retain(|timer| timer.waiter != waiter));
        woken
    }

    /// Waits until a condition holds, for `span` at most.
    pub(crate) fn wait_until<'a, T>(
        &self,
        mut guard: MutexGuard<'a, T>,
        span: Option<Duration>,
        holds: impl Fn(&T) -> bool,
    ) -> MutexGuard<'a, T> {
        let deadline = span.map(|span| Instant::now() + span);
        while !holds(&guard) {
            guard = match deadline.map(|deadline| deadline.duration_since(Instant::now())) {
                Some(Duration::ZERO) => break,
                Some(left) => self.wait_timeout(guard, left).expect("a panic ends the process").0,
                None => self.wait(guard).expect("a panic ends the process"),
            };
        }
        guard
    }
}

impl Deref for Condvar {
    type Target = shuttle::sync::Condvar;

    fn deref(&self) -> &shuttle::sync::Condvar {
        &self.0
    }
}
