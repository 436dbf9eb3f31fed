//! All timers of the process on one timerfd, which smol's reactor watches as it watches a socket.
//!
//! While the reactor has a timer of its own, each of its waits takes two more system calls on
//! Linux, and each new timer interrupts a wait. Here a timer costs a system call only if it is the
//! earliest.

use std::collections::BTreeMap;
use std::future::Future;
use std::os::fd::OwnedFd;
use std::pin::Pin;
use std::sync::{Arc, LazyLock, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};
use std::{io, mem};

use diskeyval_host::wake_task;
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use smol::Async;

use crate::lock;

static QUEUE: LazyLock<io::Result<Arc<Queue>>> = LazyLock::new(Queue::open);

/// The deadline of a timer, and a number that no other timer has.
type Key = (Instant, u64);

struct Queue {
    file: Async<OwnedFd>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    timers: BTreeMap<Key, Waker>,
    /// When the file becomes readable. That timer may have been dropped since.
    armed_for: Option<Instant>,
    last_number: u64,
}

impl Queue {
    fn open() -> io::Result<Arc<Queue>> {
        let file = Async::new(timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC)?)?;
        let queue = Arc::new(Queue { file, state: Mutex::default() });
        queue.watch();
        Ok(queue)
    }

    /// Lets the reactor wake this queue once. So no task has to run for the timers of the others.
    fn watch(self: &Arc<Queue>) {
        let waker = Waker::from(self.clone());
        while let Poll::Ready(Ok(())) = self.file.poll_readable(&mut Context::from_waker(&waker)) {}
    }

    /// Sets the file to the earliest timer. The file is no longer readable then.
    fn arm(&self, state: &mut State) {
        state.armed_for = state.timers.keys().next().map(|(at, _)| *at);
        // A time of zero turns the timer off.
        let left =
            |at: Instant| at.saturating_duration_since(Instant::now()).max(Duration::from_nanos(1));
        let it_value = state.armed_for.and_then(|at| left(at).try_into().ok()).unwrap_or_default();
        let setting = Itimerspec { it_interval: Timespec::default(), it_value };
        timerfd_settime(&self.file, TimerfdTimerFlags::empty(), &setting)
            .expect("the time is valid");
    }
}

impl Wake for Queue {
    fn wake(self: Arc<Queue>) {
        let mut state = lock(&self.state);
        let later = state.timers.split_off(&(Instant::now(), u64::MAX));
        let due = mem::replace(&mut state.timers, later);
        self.arm(&mut state);
        drop(state);
        self.watch();
        due.into_values().for_each(wake_task);
    }
}

/// Completes at its deadline.
pub(super) struct Timer {
    queue: &'static Queue,
    key: Key,
}

impl Timer {
    /// Returns `None` if the process could not create a timerfd.
    pub(super) fn at(at: Instant) -> Option<Timer> {
        let queue = QUEUE.as_deref().ok()?;
        let mut state = lock(&queue.state);
        state.last_number += 1;
        Some(Timer { queue, key: (at, state.last_number) })
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let (at, _) = self.key;
        if at <= Instant::now() {
            return Poll::Ready(());
        }
        let mut state = lock(&self.queue.state);
        let former = state.timers.insert(self.key, context.waker().clone());
        if state.armed_for.is_none_or(|armed_for| at < armed_for) {
            self.queue.arm(&mut state);
        }
        // In this order: dropping a waker may drop a task with timers.
        drop((state, former));
        Poll::Pending
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        let waker = lock(&self.queue.state).timers.remove(&self.key);
        drop(waker);
    }
}
