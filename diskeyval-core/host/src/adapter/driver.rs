//! The driver: the engine, the table of connections and the disk, from the first turn to the end.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{
    Address, CertificateStatus, Certificates, CloseReason, ConnId, DialId, DiskOp, Event, Fault,
    Input, Instant, Metrics, NodeId, OpId,
};

use crate::api::handle::{NodeShared, Promise, Watchdog, note_driver_thread};
use crate::disk::thread::DiskThread;
use crate::disk::worker::panic_message;
use crate::driver::inbox::Inbox;
use crate::driver::node_state::{NodeState, StopReason};
use crate::driver::turns::{Adapter, Answered, Turns};
use crate::error::StartError;
use crate::log::{self, debug, error, warn};
use crate::net::connections::Connections;
use crate::net::io::Io;
use crate::net::loopback::Loopback;
use crate::ports::remote::RemoteCallers;
use crate::threads::spawn_thread;
use diskeyval_proto::internal::RemoteCommand;

/// How long pending disk operations may take when the node ends.
const LAST_OPERATIONS: Duration = Duration::from_secs(5);

/// Takes the events of a turn, and calls the function that hands out its answers.
type Deliver = dyn Fn(&[Event], &mut dyn FnMut()) + Send + Sync;

/// Runs a node or client on the sockets of an adapter. One thread or task owns it, and repeats:
///
/// 1. [`turn`](Driver::turn), until that returns why the node has ended;
/// 2. wait for a socket or for `wake`, for [`max_wait`](Driver::max_wait) at most.
///
/// Then drop the sockets, and call [`finish`](Driver::finish).
///
/// Dropping the driver before ends the node as [`StopReason::Crashed`], without notice to its
/// peers. A disk operation under way keeps the directory locked until it is done.
#[must_use = "the node runs only while this takes turns"]
pub struct Driver {
    turns: Turns<Promise>,
    connections: Connections,
    disk: Option<DiskThread>,
    pub(super) deliver: Box<Deliver>,
    file_check: Option<FileCheck>,
    /// `None` at a client.
    pub(super) remote_callers: Option<RemoteCallers>,
    /// Why the engine takes no more turns.
    end: Option<StopReason>,
    _watchdog: Arc<Watchdog>,
    /// This field is dropped last.
    ending: Ending,
}

/// The periodic check for new certificate files. Reading files may block, so each check has a
/// thread.
struct FileCheck {
    interval: Duration,
    due_at: Instant,
    thread: Option<JoinHandle<()>>,
}

/// Publishes the end when it is dropped, even by a panic, so that no caller waits for ever.
struct Ending {
    shared: Arc<NodeShared>,
    /// `None` until the driver has finished.
    reason: Option<StopReason>,
}

impl Driver {
    pub(super) fn new(
        shared: Arc<NodeShared>,
        turns: Turns<Promise>,
        connections: Connections,
        disk: Option<DiskThread>,
    ) -> Result<Driver, StartError> {
        let now = turns.clock().now();
        Ok(Driver {
            _watchdog: Watchdog::watch(&shared)
                .map_err(|source| StartError::io("start a thread", source))?,
            turns,
            connections,
            disk,
            deliver: Box::new(|_, answer| answer()),
            file_check: shared.look_every().map(|interval| FileCheck {
                interval,
                due_at: now + interval,
                thread: None,
            }),
            remote_callers: None,
            end: None,
            ending: Ending { shared, reason: None },
        })
    }

    /// Returns how long the adapter may wait. Call this before each wait: only afterwards does a
    /// request call `wake`.
    pub fn max_wait(&self) -> Duration {
        let deadline = self.connections.deadline();
        if self.end.is_some() {
            return deadline.map_or(Duration::ZERO, |deadline| self.turns.clock().until(deadline));
        }
        if !(self.ending.shared.inbox.may_wait()
            && self.disk.as_ref().is_none_or(DiskThread::may_wait))
        {
            return Duration::ZERO;
        }
        self.turns.max_wait(
            deadline.into_iter().chain(self.file_check.as_ref().map(|check| check.due_at)).min(),
        )
    }

    /// Handles what has arrived, without blocking. Returns why the node has ended, once it has and
    /// all its connections are closed. A panic halts the node with [`Fault::Crashed`], and does not
    /// reach the caller.
    pub fn turn(&mut self, io: &mut dyn Io) -> Option<StopReason> {
        note_driver_thread();
        match catch_unwind(AssertUnwindSafe(|| self.step(io))) {
            Ok(None) => {}
            Ok(Some(end)) => self.begin_end(io, end),
            Err(panic) => {
                let (node, what) = (&self.ending.shared.about.id, panic_message(&*panic));
                error!(
                    target: log::TURNS, %node, what,
                    "the driver has panicked, which is a bug: the node stops"
                );
                let crash = StopReason::Halted(Fault::Crashed { why: format!("a panic: {what}") });
                // Closing the connections may panic again and again. An earlier fault is the better
                // reason.
                if self.end.is_some() {
                    self.end.take_if(|end| !matches!(end, StopReason::Halted(_)));
                    return Some(self.end.get_or_insert(crash).clone());
                }
                self.begin_end(io, crash);
            }
        }
        self.end.as_ref().filter(|_| self.connections.count() == 0).cloned()
    }

    /// Waits for the last disk operations, releases the directory, and tells the handles that the
    /// node has ended. If the disk does not answer, this blocks for 5 s.
    pub fn finish(mut self) {
        let Some(end) = self.end.take() else { return };
        let recordings = self.turns.finish_recordings(&end);
        let node = &self.ending.shared.about.id;
        if let connections @ 1.. = self.connections.cut_off {
            warn!(
                target: log::CONNECTIONS, %node, connections,
                "cut off while closing: the other ends did not close in time"
            );
        }
        if self.disk.as_mut().is_some_and(|disk| !disk.finish(LAST_OPERATIONS)) {
            warn!(
                target: log::TURNS, %node,
                "the disk does not answer: its directory stays in use until it does"
            );
        }
        recordings.wait();
        debug!(target: log::TURNS, %node, ?end, "the node has ended");
        self.ending.reason = Some(end);
    }

    fn step(&mut self, io: &mut dyn Io) -> Option<StopReason> {
        self.ending.shared.timed_calls.note_turn();
        self.connections.collect(io);
        if self.end.is_some() {
            self.connections.advance(io, self.turns.clock().now());
            io.flush();
            return None;
        }
        if let Some(disk) = &self.disk {
            disk.take(&mut self.connections.inputs);
        }
        let (turns, mut effects) = self.split(io);
        turns.turn(&mut effects)
    }

    /// Answers the outstanding requests, and begins to close the connections.
    #[cold]
    pub(super) fn begin_end(&mut self, io: &mut dyn Io, end: StopReason) {
        if self.end.is_none() {
            let (turns, mut effects) = self.split(io);
            turns.finish(&mut effects, &end);
            self.end = Some(end);
            self.connections.close_all(io, self.turns.clock().now());
            io.flush();
        }
    }

    fn split<'d>(&'d mut self, io: &'d mut dyn Io) -> (&'d mut Turns<Promise>, Effects<'d>) {
        let Driver {
            turns, connections, disk, deliver, file_check, remote_callers, ending, ..
        } = self;
        (
            turns,
            Effects {
                io,
                connections,
                disk,
                deliver: &**deliver,
                file_check,
                remote_callers,
                shared: &ending.shared,
            },
        )
    }
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").field("connections", &self.connections).finish_non_exhaustive()
    }
}

impl Drop for Ending {
    fn drop(&mut self) {
        self.shared.end(&self.reason.take().unwrap_or_else(StopReason::of_drop));
    }
}

impl FileCheck {
    #[cold]
    fn start(&mut self, shared: &Arc<NodeShared>, now: Instant) {
        self.due_at = now + self.interval;
        if self.thread.as_ref().is_none_or(JoinHandle::is_finished) {
            let (shared, budget) = (shared.clone(), self.interval);
            let name = format!("dkv-{}-certs", shared.about.id);
            // Without a thread, the next check tries again.
            self.thread = spawn_thread(&name, move || shared.look_at_files(budget)).ok();
        }
    }
}

/// Carries out the effects of a turn.
struct Effects<'d> {
    io: &'d mut dyn Io,
    connections: &'d mut Connections,
    disk: &'d mut Option<DiskThread>,
    deliver: &'d Deliver,
    file_check: &'d mut Option<FileCheck>,
    remote_callers: &'d mut Option<RemoteCallers>,
    shared: &'d Arc<NodeShared>,
}

impl Adapter for Effects<'_> {
    type Reply = Promise;

    fn inbox(&self) -> &Inbox<Promise> {
        &self.shared.inbox
    }

    fn inputs(&mut self) -> &mut Vec<Input> {
        &mut self.connections.inputs
    }

    fn expire(&mut self, now: Instant) {
        self.connections.advance(self.io, now);
        if let Some(check) = self.file_check.as_mut().filter(|check| check.due_at <= now) {
            check.start(self.shared, now);
        }
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration, _: Instant) {
        self.connections.dial(self.io, dial, &peer, address, within);
    }

    fn send(&mut self, to: ConnId, bytes: Bytes) {
        self.io.send(to, bytes);
    }

    fn close(&mut self, which: ConnId, why: &CloseReason) {
        self.connections.close(self.io, which, why);
    }

    fn disk(&mut self, op: OpId, what: DiskOp) {
        self.disk
            .as_mut()
            .expect("only a node with a directory has disk operations")
            .order(op, what);
    }

    fn flush(&mut self) {
        if let Some(disk) = self.disk {
            disk.send();
        }
        self.io.flush();
    }

    fn renew(&mut self, policy: &Policy) {
        self.connections.renew(self.io, policy);
    }

    fn certificates(&self) -> Certificates {
        self.connections.certificates()
    }

    fn client_certificates(&self) -> Vec<CertificateStatus> {
        self.connections.client_certificates()
    }

    fn loopback(&self) -> Option<&Loopback> {
        Some(&self.connections.loopback)
    }

    fn add_to(&self, metrics: &mut Metrics) {
        self.connections.add_to(metrics);
        self.shared.subscribers.add_to(metrics);
    }

    fn command(&mut self, conn: ConnId, command: Option<Box<RemoteCommand>>) {
        if let Some(callers) = self.remote_callers {
            callers.take(conn, command);
        }
    }

    fn publish(&self, change: impl FnOnce(&mut NodeState) -> bool) {
        self.shared.published.change(change);
    }

    fn deliver(&mut self, events: &[Event], answers: &mut Vec<Answered<Promise>>) {
        if !(events.is_empty() && answers.is_empty()) {
            self.shared.subscribers.publish(events);
            (self.deliver)(events, &mut || {
                answers.drain(..).for_each(|(promise, answer)| promise.answer(answer))
            });
        }
    }
}
