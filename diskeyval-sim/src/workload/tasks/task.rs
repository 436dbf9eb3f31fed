//! A task that the simulator polls itself, and its waker.

use core::any::Any;
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::Wake;

use super::blocking;

/// A future that has not started yet.
pub(crate) struct Task {
    future: Pin<Box<dyn Future<Output = ()>>>,
    pub(crate) role: Role,
    /// Is dropped when the task ends or dies, even if its future is not.
    pub(crate) guard: Option<Box<dyn Any>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Plain,
    /// Its process exits when it returns.
    Main,
    /// It stands for a thread of the library, so it does not hang or end with the program.
    Library,
}

impl Task {
    pub(crate) fn new(role: Role, future: impl Future<Output = ()> + 'static) -> Task {
        Task { future: Box::pin(future), role, guard: None }
    }
}

/// A task in its process.
pub(super) struct Running {
    pub(super) task: Task,
    flag: Arc<Flag>,
}

impl Running {
    pub(super) fn new(task: Task, of_process: Arc<AtomicBool>) -> Running {
        let flag = Flag {
            of_task: true.into(),
            of_process,
            home: AtomicUsize::default(),
            is_from_outside: false.into(),
        };
        Running { task, flag: Arc::new(flag) }
    }

    pub(super) fn is_woken(&self) -> bool {
        self.flag.of_task.load(Ordering::Acquire)
    }

    /// Returns `true` if a thread that is not simulated has woken the task.
    pub(super) fn has_escaped(&self) -> bool {
        self.flag.is_from_outside.load(Ordering::Relaxed)
    }

    /// Returns a function that counts the wakers of the task, and the task itself while it exists.
    pub(super) fn count_wakers(&self) -> impl Fn() -> usize + use<> {
        let flag = Arc::downgrade(&self.flag);
        move || flag.strong_count()
    }

    pub(super) fn poll(&mut self) -> Poll<()> {
        self.flag.of_task.store(false, Ordering::Relaxed);
        // The test itself is made before the thread of its run.
        self.flag.home.store(this_thread(), Ordering::Relaxed);
        self.task.future.as_mut().poll(&mut Context::from_waker(&Waker::from(self.flag.clone())))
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
    home: AtomicUsize,
    is_from_outside: AtomicBool,
}

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        if this_thread() != self.home.load(Ordering::Relaxed) && !blocking::is_this_thread() {
            self.is_from_outside.store(true, Ordering::Relaxed);
        }
        self.of_task.store(true, Ordering::Release);
        self.of_process.store(true, Ordering::Relaxed);
    }
}
