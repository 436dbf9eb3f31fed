//! What the tasks of a simulated process use: a handle, a clock and timers.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Instant, Limits, Request, Ticket};

use super::timers::{Simulated, Timers};
use crate::api::handle::{
    DropWatch, Handle, NodeInfo, NodeShared, Promise, reset_budget, shut_down, stop_after_holders,
};
use crate::api::signals::EndedBy;
use crate::api::system::{Ending, LocalRead, Signalled, System};
use crate::clock::TimeSource;
use crate::driver::inbox::InboxMessage;
use crate::driver::turns::Answered;

/// The handle, the clock and the timers of one process.
#[derive(Clone)]
pub struct Context {
    handle: Handle,
    /// What the clock shows, in nanoseconds.
    time: Arc<AtomicU64>,
    timers: Timers,
    is_woken: Arc<AtomicBool>,
}

/// A request that a task has sent.
pub struct Call {
    /// The number by which the simulator knows the request.
    pub ticket: Ticket,
    /// The request.
    pub request: Request,
    /// Its time limit.
    pub budget: Duration,
    watch: DropWatch,
}

impl Call {
    /// Returns `true` if the task no longer waits for the answer.
    pub fn is_dropped(&self) -> bool {
        self.watch.is_dropped()
    }
}

/// What the simulator does with a request of a task.
pub enum Admission {
    /// The driver gets the request.
    Send(Ticket),
    /// The call ends at once, and has no effect.
    Fail(Error),
}

impl Context {
    /// Creates the context of a process. Its reads and writes take `budget` at most.
    pub fn new(about: NodeInfo, limits: &Limits, budget: Duration) -> Context {
        let (time, timers) = (Arc::<AtomicU64>::default(), Timers::default());
        let runtime =
            Simulated { clock: TimeSource::Simulated(time.clone()), timers: timers.clone() };
        // The simulator looks into the inbox.
        let shared = NodeShared::new(about, limits, None, runtime, || ()).in_simulation();
        Context {
            handle: Handle::new(Arc::new(shared), budget),
            time,
            timers,
            is_woken: Arc::default(),
        }
    }

    /// Returns the handle of the node or client.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }

    pub(super) fn clock(&self) -> TimeSource {
        TimeSource::Simulated(self.time.clone())
    }

    /// Returns the operating system of the process.
    pub fn system(&self) -> MutexGuard<'_, System> {
        self.handle.shared().simulated().expect("the link is simulated")
    }

    /// Sends SIGTERM to the process.
    pub fn signal(&self) -> Signalled {
        let Some(receiver) = self.system().signals.clone() else { return Signalled::Nobody };
        match receiver.receive() {
            Some(EndedBy::Library) => return Signalled::Library,
            Some(EndedBy::Program) => {}
            None => _ = self.system().ending.get_or_insert(Ending::KeepSignal(receiver)),
        }
        Signalled::Program
    }

    /// Returns `true` if the program has called `end_on_signals`.
    pub fn handles_signals(&self) -> bool {
        self.system().signals.is_some()
    }

    /// Takes the task by which the library ends the node, if one is due, and returns whether the
    /// program has asked for that end. With `calls_end`, the process takes a signal itself and
    /// calls `end()`, whatever its other tasks are doing.
    pub fn take_ending(&self, calls_end: bool) -> Option<(impl Future<Output = ()> + use<>, bool)> {
        let (ending, handle) = (self.system().ending.take()?, self.handle.clone());
        let is_asked = matches!(ending, Ending::StopAfterHolders);
        let task = async move {
            let shared = handle.shared().clone();
            match ending {
                Ending::KeepSignal(receiver)
                    if receiver.ended_by(&*shared.runtime).await == EndedBy::Program => {}
                Ending::ShutDown if calls_end => handle.release_and_stop(),
                Ending::KeepSignal(_) | Ending::ShutDown => shut_down(shared).await,
                Ending::StopAfterHolders => stop_after_holders(&shared, async {}).await,
            }
        };
        Some((task, is_asked))
    }

    /// Gives an answer to its task, now or after a delay.
    pub(super) fn deliver(&self, (promise, answer): Answered<Promise>) {
        let delay = self.system().draw_delay();
        let Some(delay) = delay.filter(|_| promise.is_awaited()) else {
            return promise.answer(answer);
        };
        self.system().delayed.push((self.handle.now() + delay, (promise, answer)));
        // The process has to set its timer.
        self.is_woken.store(true, Ordering::Relaxed);
    }

    /// Sets the clock.
    pub fn set_time(&self, now: Instant) {
        self.time.store(now.as_nanos(), Ordering::Relaxed);
    }

    /// Wakes the tasks whose timers have ended. Call this before tasks are polled.
    pub fn fire_timers(&self) {
        // A run must not depend on what its thread has run before.
        reset_budget();
        let now = self.handle.now();
        self.timers.wake(now);
        let due: Vec<_> = self.system().delayed.extract_if(.., |(at, _)| *at <= now).collect();
        due.into_iter().for_each(|(_, (promise, answer))| promise.answer(answer));
    }

    /// Returns when the first timer ends.
    pub fn next_timer(&self) -> Option<Instant> {
        self.system().delayed.iter().map(|(at, _)| *at).chain(self.timers.first()).min()
    }

    /// Returns the flag that the wakers of tasks set.
    pub fn woken_flag(&self) -> Arc<AtomicBool> {
        self.is_woken.clone()
    }

    /// Returns `true` if a task was woken since the last call, or if there are
    /// [new calls](Context::new_calls).
    pub fn needs_poll(&self) -> bool {
        let is_new = |message: &InboxMessage<_>| match message {
            InboxMessage::Request { reply, .. } => {
                crate::api::handle::Promise::ticket(reply).is_none()
            }
            _ => false,
        };
        // Only tasks share the flag.
        Arc::strong_count(&self.is_woken) > 1
            && self.is_woken.swap(false, Ordering::Relaxed)
                | self.handle.shared().inbox.edit(|messages| messages.iter().any(is_new))
    }

    /// Returns the requests in the inbox that have no ticket yet. `admit` decides on each, and may
    /// shorten its time limit. Its last argument says whether a task waits for the answer.
    pub fn new_calls(
        &self,
        mut admit: impl FnMut(&Request, &mut Duration, bool) -> Admission,
    ) -> Vec<Call> {
        let (mut calls, mut errors, mut stops_listening) = (Vec::new(), Vec::new(), false);
        let is_refused = |message: &mut InboxMessage<_>| match message {
            InboxMessage::Request { request, budget, reply }
                if crate::api::handle::Promise::ticket(reply).is_none() =>
            {
                let ticket = match admit(request, budget, reply.is_awaited()) {
                    Admission::Send(ticket) => ticket,
                    Admission::Fail(error) => {
                        errors.push(error);
                        return true;
                    }
                };
                let watch = reply.follow(ticket);
                calls.push(Call { ticket, request: request.clone(), budget: *budget, watch });
                false
            }
            InboxMessage::Listen { changes: false } => {
                stops_listening = true;
                false
            }
            _ => false,
        };
        let inbox = &self.handle.shared().inbox;
        // An answer may send another request, so the inbox must be unlocked by then.
        let refused =
            inbox.edit(|messages| messages.extract_if(.., is_refused).collect::<Vec<_>>());
        for (message, error) in refused.into_iter().zip(errors) {
            if let InboxMessage::Request { reply, .. } = message {
                reply.answer(Err(error));
            }
        }
        // The checkers expect every change after the first that a node has reported.
        if stops_listening {
            inbox.listen(true);
        }
        calls
    }

    /// Takes the reads that were answered without the driver.
    pub fn local_reads(&self) -> Vec<LocalRead> {
        std::mem::take(&mut self.system().local_reads)
    }

    /// Returns the numbers of the valid leases that the program has, by themselves or with a lock.
    pub fn held_leases(&self) -> Vec<u64> {
        let shared = self.handle.shared();
        let mut held = shared.held_leases.numbers();
        held.retain(|number| shared.published.read(|state| !state.lease_left(*number).is_zero()));
        held
    }

    /// Returns the leases whose time the program may count on, each with the time for which it is
    /// valid.
    pub fn spared_leases(&self) -> Vec<(u64, Duration)> {
        let shared = self.handle.shared();
        let spared = shared.held_leases.spared().into_iter();
        spared
            .map(|number| (number, shared.published.read(|state| state.lease_left(number))))
            .collect()
    }

    /// Returns the keys of the locks that the program has not dropped, each with its `remaining()`.
    pub fn held_locks(&self) -> Vec<(Bytes, Duration)> {
        let shared = self.handle.shared();
        let are_recalled = shared.held_leases.are_recalled();
        let remaining = |number| match are_recalled {
            true => Duration::ZERO,
            false => shared.published.read(|state| state.lease_left(number)),
        };
        shared
            .held_leases
            .locks()
            .into_iter()
            .map(|(number, key)| (key, remaining(number)))
            .collect()
    }
}
