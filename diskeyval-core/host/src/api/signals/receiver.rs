//! Decides who ends a process after a signal, in real and in simulated processes.
//!
//! 1. The program does, if it waits for the signal.
//! 2. If it has waited before, it may be between two waits, as in a loop with `select!`. So the
//!    signal is kept for a while.
//! 3. Otherwise the library does.

use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use event_listener::Event;

use crate::api::handle::{Runtime, within};
use crate::log::{self, warn};
use crate::sync::lock;

/// How long a signal is kept for the next wait. Docker kills a process after 10 s.
const KEPT_FOR: Duration = Duration::from_secs(5);

/// Receives the first signal of a process.
#[derive(Debug, Default)]
pub(crate) struct Receiver {
    state: Mutex<State>,
    decided: Event,
}

#[derive(Debug, Default)]
struct State {
    /// The number of places at which the program waits for the signal. `None` before its first
    /// wait.
    waiters: Option<usize>,
    has_signal: bool,
    ended_by: Option<EndedBy>,
}

/// Who ends the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EndedBy {
    Library,
    Program,
}

impl Receiver {
    /// Notes a signal. Returns who ends the process, unless the signal is kept.
    pub(crate) fn receive(&self) -> Option<EndedBy> {
        self.change(|state| state.has_signal = true)
    }

    /// Returns who ends the process after a signal, as soon as that is decided.
    pub(crate) async fn ended_by(&self, runtime: &dyn Runtime) -> EndedBy {
        if within(runtime, KEPT_FOR, self.decided()).await.is_none()
            && self.stop_keeping() == Some(EndedBy::Library)
        {
            warn!(
                target: log::SIGNALS,
                "the program has not called `wait` again within {KEPT_FOR:?} of the signal, so the \
                 library ends it: to finish longer work, keep one future of `wait`"
            );
        }
        self.decided().await
    }

    /// Gives a signal that is kept to the library. Returns who ends the process, or `None` if there
    /// was no signal.
    pub(super) fn stop_keeping(&self) -> Option<EndedBy> {
        self.change(|state| {
            state.ended_by = state.ended_by.or(state.has_signal.then_some(EndedBy::Library))
        })
    }

    /// Completes at the signal. The program counts as waiting while the future exists.
    pub(super) fn wait(self: Arc<Self>) -> impl Future<Output = ()> {
        self.change(|state| *state.waiters.get_or_insert(0) += 1);
        let waiter = Waiter(self);
        async move { _ = waiter.0.decided().await }
    }

    /// Changes the state, and returns who ends the process.
    fn change(&self, change: impl FnOnce(&mut State)) -> Option<EndedBy> {
        let mut state = lock(&self.state);
        change(&mut state);
        if state.has_signal && state.ended_by.is_none() {
            state.ended_by = match state.waiters {
                None => Some(EndedBy::Library),
                Some(0) => None,
                Some(_) => Some(EndedBy::Program),
            };
        }
        let ended_by = state.ended_by?;
        drop(state);
        self.decided.notify(usize::MAX);
        Some(ended_by)
    }

    async fn decided(&self) -> EndedBy {
        loop {
            let decided = self.decided.listen();
            if let Some(ended_by) = lock(&self.state).ended_by {
                return ended_by;
            }
            decided.await;
        }
    }
}

/// Counts in [`State::waiters`].
struct Waiter(Arc<Receiver>);

impl Drop for Waiter {
    fn drop(&mut self) {
        self.0.change(|state| state.waiters = state.waiters.map(|waiters| waiters - 1));
    }
}
