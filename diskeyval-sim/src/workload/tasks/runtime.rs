//! The tokio runtime of a simulated process.
//!
//! 1. With the feature `tokio`, its clock is paused, and follows that of the process. It runs until
//!    no task has work.
//! 2. Tokio does not say when its next timer ends. So the process looks each millisecond after it
//!    had work, and then less often.
//! 3. Inside another runtime, tasks and timers would go to that one, and never run. There, this
//!    runtime only catches them.

use core::time::Duration;
#[cfg(feature = "tokio")]
use std::sync::Arc;

use diskeyval_core::Instant;
use tokio::runtime::{Builder, Handle};

use super::blocking::BlockingThread;

/// What to do if tokio is used and not simulated.
pub(crate) const TOKIO_REMEDY: &str = "Tasks and timers of tokio are simulated with the feature \
                                       `tokio` of diskeyval-sim, in a plain `#[test]`, not in a \
                                       `#[tokio::test]`. Sockets, other timers, and threads but \
                                       that of `spawn_blocking` are never simulated";

/// The shortest and the longest time between two looks at the timers.
const LOOKS: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(10));

/// In real time.
const LONGEST_CLOSURE: Duration = Duration::from_secs(20);

pub(super) struct Runtime {
    /// `None` only while this is dropped.
    runtime: Option<tokio::runtime::Runtime>,
    is_nested: bool,
    blocking: BlockingThread,
    is_blocked: bool,
    #[cfg(feature = "tokio")]
    idle: Arc<tokio::sync::Notify>,
    /// The time that tokio has reached, and when the process last had work.
    ran_at: Instant,
    pub(super) worked_at: Instant,
}

impl Runtime {
    /// Returns `None` if each use of tokio panics anyway.
    pub(super) fn new(now: Instant, seed: u128) -> Option<Runtime> {
        let is_nested = Handle::try_current().is_ok();
        if !is_nested && !cfg!(feature = "tokio") {
            return None;
        }
        let mut builder = Builder::new_current_thread();
        let blocking = BlockingThread::install(&mut builder);
        // Whether a task that the store has woken runs before one that a task has woken.
        builder.global_queue_interval([1, 2, 31][(seed % 3) as usize]);
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
        #[cfg(feature = "tokio")]
        let idle = Arc::<tokio::sync::Notify>::default();
        #[cfg(feature = "tokio")]
        if !is_nested {
            let idle = idle.clone();
            // With a task woken, tokio does not advance its clock by itself.
            builder.enable_time().start_paused(true).on_thread_park(move || idle.notify_waiters());
        }
        Some(Runtime {
            runtime: Some(builder.build().expect("it needs nothing of the operating system")),
            is_nested,
            blocking,
            is_blocked: false,
            #[cfg(feature = "tokio")]
            idle,
            ran_at: now,
            worked_at: now,
        })
    }

    fn get(&self) -> &tokio::runtime::Runtime {
        self.runtime.as_ref().expect("it is not dropped")
    }

    /// Drops all tasks. Returns a handle that takes no new ones.
    pub(super) fn shut_down(self) -> Handle {
        self.get().handle().clone()
    }

    /// Runs the closures of `spawn_blocking`. Returns `false` if there are none.
    pub(super) fn run_blocking(&mut self) -> bool {
        let has_work = self.blocking.has_work();
        self.is_blocked |= has_work && !self.blocking.run(LONGEST_CLOSURE);
        has_work
    }

    /// Advances to a time, calls a function that polls other tasks, and runs those of tokio until
    /// none has work.
    pub(super) fn run(&mut self, now: Instant, poll: impl FnOnce()) {
        #[cfg(feature = "tokio")]
        if !self.is_nested {
            self.get().block_on(async {
                if now > self.ran_at {
                    tokio::time::advance(now.since(self.ran_at)).await;
                }
                poll();
                self.idle.notified().await;
            });
            return self.ran_at = self.ran_at.max(now);
        }
        self.ran_at = now;
        let _entered = self.get().enter();
        poll();
    }

    /// Returns `true` if a task was woken since the last run.
    pub(super) fn has_woken_tasks(&self) -> bool {
        !self.is_nested && self.get().metrics().global_queue_depth() > 0
    }

    pub(super) fn next_look(&self) -> Option<Instant> {
        (!self.is_nested)
            .then(|| self.ran_at + (self.ran_at.since(self.worked_at) / 4).clamp(LOOKS.0, LOOKS.1))
    }

    /// Returns what the process has used that is not simulated.
    pub(super) fn escape(&self) -> Option<&'static str> {
        if self.is_blocked {
            return Some(
                "a closure of `spawn_blocking` that takes over 20 s, or waits for the store or a \
                 task",
            );
        }
        (self.is_nested && self.get().metrics().num_alive_tasks() > 0)
            .then_some("`tokio::spawn` inside another runtime")
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        // A plain drop would panic inside another runtime.
        self.runtime.take().into_iter().for_each(tokio::runtime::Runtime::shutdown_background);
    }
}
