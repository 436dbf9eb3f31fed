//! Ends the calls of a node whose thread does not run.
//!
//! The engine ends a call that is late, but only in a turn, and the program can keep turns from
//! happening: its log subscriber or an inline callback blocks, or its loop stands still. A timer
//! for each call would slow every write, so one thread checks all nodes of the process.
//!
//! That thread counts its own ticks, and reads no clock. So after a pause of the whole process, the
//! driver has time to hand out the answers that have arrived.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use diskeyval_proto::internal::RequestExt;
use diskeyval_proto::{Doubt, Error, Refusal, Request};

use super::pending::WeakPromise;
use super::{NodeShared, Promise};
use crate::driver::inbox::Requester;
use crate::fork::ForkGuard;
use crate::log;
use crate::sync::lock;
use crate::threads::spawn_thread;

const TICK: Duration = Duration::from_millis(500);

/// A driver counts as blocked if it takes no turn for so many ticks after it was woken.
const SILENT_TICKS: u8 = 2;

const BY_THE_LOG: &str = "it waits for the `tracing` subscriber of this program; give that a \
                          writer that never blocks, such as `tracing_appender::non_blocking`";

const BY_THE_PROGRAM: &str = "it takes no turns; a callback of `on_complete_inline` must not \
                              block, and a driver of `with_driver` must keep running";

/// Keeps the thread running. Each driver has one.
#[derive(Debug)]
pub(crate) struct Watchdog {
    nodes: Sender<Weak<NodeShared>>,
    process: ForkGuard,
}

impl Watchdog {
    /// Watches a node until it is dropped. Starts the thread, unless this process has one.
    pub(crate) fn watch(shared: &Arc<NodeShared>) -> io::Result<Arc<Watchdog>> {
        static RUNNING: Mutex<Weak<Watchdog>> = Mutex::new(Weak::new());
        let mut running = lock(&RUNNING);
        let watchdog = match running.upgrade().filter(|running| !running.process.has_forked()) {
            Some(watchdog) => watchdog,
            None => {
                let (nodes, added) = mpsc::channel();
                spawn_thread("dkv-watchdog", move || run(&added))?;
                Arc::new(Watchdog { nodes, process: ForkGuard::default() })
            }
        };
        *running = Arc::downgrade(&watchdog);
        watchdog.nodes.send(Arc::downgrade(shared)).map_err(io::Error::other)?;
        Ok(watchdog)
    }
}

fn run(added: &Receiver<Weak<NodeShared>>) {
    let (mut nodes, mut due_at) = (Vec::new(), Instant::now() + TICK);
    loop {
        match added.recv_timeout(due_at.saturating_duration_since(Instant::now())) {
            Ok(shared) => nodes.push((shared, 0)),
            Err(RecvTimeoutError::Disconnected) => return,
            Err(RecvTimeoutError::Timeout) => {
                nodes.retain_mut(|(shared, silent_ticks)| {
                    shared.upgrade().map(|shared| tick(&shared, silent_ticks)).is_some()
                });
                due_at = Instant::now() + TICK;
            }
        }
    }
}

/// The calls of one node that have a time limit.
#[derive(Default)]
pub(crate) struct TimedCalls {
    /// It also has calls that have ended: removing each at its end would cost the driver a lock.
    calls: Mutex<Vec<Call>>,
    has_turned: AtomicBool,
}

struct Call {
    promise: WeakPromise,
    /// `None` once the time limit has passed.
    left: Option<Duration>,
    has_effect: bool,
}

impl TimedCalls {
    #[inline]
    pub(super) fn add(&self, request: &Request, budget: Duration, promise: &Promise) {
        // A watch waits without limit, by one request after the other. So does a command.
        if matches!(request, Request::Watch { .. } | Request::Journal(_) | Request::Command(_)) {
            return;
        }
        let call = Call {
            promise: promise.downgrade(),
            left: Some(budget),
            has_effect: request.has_effect(),
        };
        let mut calls = lock(&self.calls);
        if calls.len() == calls.capacity() {
            calls.retain(|call| call.promise.is_in_use());
            // With this much room, each call is looked at twice on average.
            let room = calls.len();
            calls.reserve(room);
        }
        calls.push(call);
    }

    /// Notes that the driver runs.
    #[inline]
    pub(crate) fn note_turn(&self) {
        // Most turns only read, and so leave the cache line to the callers.
        if !self.has_turned.load(Ordering::Relaxed) {
            self.has_turned.store(true, Ordering::Relaxed);
        }
    }
}

fn tick(shared: &NodeShared, silent_ticks: &mut u8) {
    let mut calls = lock(&shared.timed_calls.calls);
    calls.retain(|call| call.promise.is_open());
    calls.iter_mut().for_each(|call| call.left = call.left.and_then(|left| left.checked_sub(TICK)));
    if calls.iter().all(|call| call.left.is_some()) {
        return;
    }
    if shared.timed_calls.has_turned.swap(false, Ordering::Relaxed) {
        drop(calls);
        *silent_ticks = 0;
        // A driver that only sleeps shows by a turn that it runs.
        return shared.inbox.waker()();
    }
    *silent_ticks = silent_ticks.saturating_add(1);
    if *silent_ticks >= SILENT_TICKS {
        let late = calls.extract_if(.., |call| call.left.is_none()).collect();
        drop(calls);
        give_up(shared, late);
    }
}

fn give_up(shared: &NodeShared, late: Vec<Call>) {
    let why = Refusal::Blocked { why: if log::is_writing() { BY_THE_LOG } else { BY_THE_PROGRAM } };
    let promises: BTreeSet<_> = late.iter().map(|call| call.promise.id()).collect();
    // The engine never sees these, so they have no effect, and do not pile up.
    let withdrawn = shared.inbox.withdraw(|request, promise| {
        may_be_withdrawn(request) && promises.contains(&promise.downgrade().id())
    });
    withdrawn.into_iter().for_each(|promise| promise.refuse(why.clone()));
    for Call { promise, has_effect, .. } in late {
        promise.give_up(match has_effect {
            true => Error::Unknown(Doubt::Deadline { why: why.to_string() }),
            false => why.clone().into(),
        });
    }
}

/// Returns `false` for what the engine must learn however late, such as the end of a lease.
fn may_be_withdrawn(request: &Request) -> bool {
    matches!(
        request,
        Request::Write(_)
            | Request::Batch(_)
            | Request::Lease { .. }
            | Request::Lock(_)
            | Request::Get { .. }
            | Request::LookUp(..)
            | Request::View
            | Request::ViewWith { .. }
            | Request::ViewOf { .. }
            | Request::Scan { .. }
            | Request::Status
    )
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use diskeyval_proto::testkit::id;
    use diskeyval_proto::{Answer, Command, Limits, Ticket};

    use super::*;
    use crate::api::handle::{Blocking, Handle, NodeInfo};
    use crate::driver::dropped_writes::DroppedWrites;

    fn without_driver() -> Handle {
        let shared =
            NodeShared::new(NodeInfo::client(id("c")), &Limits::default(), None, Blocking, || ());
        shared.timed_calls.note_turn();
        Handle::new(shared.into(), 4 * TICK)
    }

    fn ticks(handle: &Handle, silent_ticks: &mut u8, count: u8) {
        (0..count).for_each(|_| tick(handle.shared(), silent_ticks));
    }

    #[test]
    fn late_calls_end_by_what_the_engine_has_seen_of_them() {
        let (handle, mut silent, dropped) = (without_driver(), 0, DroppedWrites::default());
        let (mut seen, mut read) = (handle.set("seen", "v"), handle.get("k"));
        let mut taken = handle.shared().take_requests();
        assert!(!taken[0].2.report_drop(Ticket(7), &dropped));
        let (mut unseen, mut patient) =
            (handle.set("unseen", "v"), handle.with_timeout(99 * TICK).get("k"));
        let mut watch = handle.watched(diskeyval_proto::KeyRange::all(), 0.into());
        let mut released = handle.end_lease(1);
        ticks(&handle, &mut silent, 4 + SILENT_TICKS);
        assert!(seen.try_take().is_none() && unseen.try_take().is_none(), "too early");
        ticks(&handle, &mut silent, 1);
        assert_matches!(seen.try_take(), Some(Err(Error::Unknown(Doubt::Deadline { .. }))));
        assert_eq!(dropped.take(), [Ticket(7)], "the next acknowledged write settles it");
        assert_matches!(read.try_take(), Some(Err(Error::Refused(Refusal::Blocked { .. }))));
        assert_matches!(unseen.try_take(), Some(Err(Error::Refused(Refusal::Blocked { .. }))));
        assert_matches!(released.try_take(), Some(Err(Error::Unknown(_))));
        assert!(patient.try_take().is_none() && watch.try_take().is_none());
        let left = handle.shared().take_requests();
        assert_matches!(
            left[..],
            [
                (Request::Get { .. }, ..),
                (Request::Watch { .. }, ..),
                (Request::EndLease { .. }, ..)
            ]
        );
    }

    #[test]
    fn a_driver_that_takes_turns_answers_however_late() {
        let (handle, mut silent) = (without_driver(), 0);
        let mut snapshot = handle.with_timeout(TICK).snapshot();
        for _ in 0..20 {
            ticks(&handle, &mut silent, SILENT_TICKS);
            handle.shared().timed_calls.note_turn();
        }
        handle.shared().take_requests().remove(0).2.answer(Ok(Answer::Snapshot(Ok(7))));
        assert_eq!(snapshot.try_take(), Some(Ok(7)));
    }

    #[test]
    fn calls_that_have_ended_take_no_room() {
        let handle = without_driver();
        let _open = handle.get("k");
        for _ in 0..1000 {
            drop(handle.submit(Command::set("k", "v")));
            drop(handle.shared().take_requests());
        }
        assert!(lock(&handle.shared().timed_calls.calls).capacity() <= 8);
    }
}
