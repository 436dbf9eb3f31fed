//! The disk thread of a node. It performs the disk operations of the engine, so that the driver
//! never waits for them.
//!
//! ```text
//! driver: orders of a turn ──▶ queue ──▶ thread dkv-<id>-disk ──▶ reports ──▶ driver
//! ```
//!
//! Operations are performed and reported in order. What each one does, and what a failure means, is
//! defined in the core.

use std::io;
use std::mem;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use diskeyval_proto::{DiskOp, Input, NodeId, OpId};

use super::files::DiskBackend;
use super::worker::{DiskReport, DiskWorker};
use crate::sync::lock;
use crate::threads::spawn_thread;

/// The driver's side. Dropping it before [`finish`](DiskThread::finish) discards the operations
/// that have not begun.
pub struct DiskThread {
    shared: Arc<Shared>,
    /// The operations of this turn.
    turn: Vec<Order>,
    /// `None` after the thread was joined.
    thread: Option<JoinHandle<()>>,
}

type Order = (OpId, DiskOp);

/// The data that both threads share.
struct Shared {
    orders: Mutex<Orders>,
    ordered: Condvar,
    reports: Mutex<Reports>,
    ended: Condvar,
    wake: Arc<dyn Fn() + Send + Sync>,
}

#[derive(Default)]
struct Orders {
    waiting: Vec<Order>,
    closed: bool,
}

#[derive(Default)]
struct Reports {
    waiting: Vec<DiskReport>,
    /// The driver may be waiting for the operating system. Only then does it need a system call to
    /// wake it.
    asleep: bool,
    /// The thread has finished, and has released the directory.
    ended: bool,
}

impl DiskThread {
    /// Starts the thread. `wake` ends the wait of the driver.
    ///
    /// # Errors
    /// The operating system cannot create a thread.
    pub fn start(
        node: &NodeId,
        backend: impl DiskBackend,
        wake: Arc<dyn Fn() + Send + Sync>,
    ) -> io::Result<DiskThread> {
        let shared = Arc::new(Shared {
            orders: Mutex::default(),
            ordered: Condvar::new(),
            reports: Mutex::default(),
            ended: Condvar::new(),
            wake,
        });
        let (serving, worker) = (shared.clone(), DiskWorker::new(node.clone(), backend));
        let name = format!("dkv-{node}-disk");
        let thread = spawn_thread(&name, move || serve(&serving, worker))?;
        Ok(DiskThread { shared, turn: Vec::new(), thread: Some(thread) })
    }

    /// Adds an operation. The next [`send`](DiskThread::send) passes it to the thread.
    pub fn order(&mut self, op: OpId, what: DiskOp) {
        self.turn.push((op, what));
    }

    /// Passes the operations of this turn to the thread. One turn is one batch, which is reported
    /// together.
    pub fn send(&mut self) {
        if self.turn.is_empty() {
            return;
        }
        let mut orders = lock(&self.shared.orders);
        orders.waiting.append(&mut self.turn);
        drop(orders);
        self.shared.ordered.notify_one();
    }

    /// Returns `true` if the driver can wait, because no report is pending.
    pub fn may_wait(&self) -> bool {
        let mut reports = lock(&self.shared.reports);
        reports.asleep = reports.waiting.is_empty();
        reports.asleep
    }

    /// Collects the reports since the last call.
    pub fn take(&self, inputs: &mut Vec<Input>) {
        let mut reports = lock(&self.shared.reports);
        reports.asleep = false;
        let waiting = mem::take(&mut reports.waiting);
        drop(reports);
        inputs.extend(waiting.into_iter().map(|(op, result)| Input::Disk { op, result }));
    }

    /// Lets the thread finish its operations, and waits until it has ended, for `span` at most. If
    /// an operation hangs for longer, this returns `false`, and the thread keeps the directory
    /// until the operation returns.
    pub fn finish(&mut self, span: Duration) -> bool {
        self.send();
        lock(&self.shared.orders).closed = true;
        self.shared.ordered.notify_one();
        let reports = lock(&self.shared.reports);
        let waited = self.shared.ended.wait_timeout_while(reports, span, |reports| !reports.ended);
        let has_ended = waited.unwrap_or_else(PoisonError::into_inner).0.ended;
        if has_ended && let Some(thread) = self.thread.take() {
            // The thread catches its own panics.
            let _ = thread.join();
        }
        has_ended
    }
}

impl Drop for DiskThread {
    fn drop(&mut self) {
        let mut orders = lock(&self.shared.orders);
        if !mem::replace(&mut orders.closed, true) {
            orders.waiting.clear();
        }
        drop(orders);
        self.shared.ordered.notify_one();
    }
}

impl std::fmt::Debug for DiskThread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskThread").finish_non_exhaustive()
    }
}

impl Shared {
    /// Returns the next operations; `None` after the last ones.
    fn next_batch(&self) -> Option<Vec<Order>> {
        let mut orders = lock(&self.orders);
        while orders.waiting.is_empty() {
            if orders.closed {
                return None;
            }
            orders = self.ordered.wait(orders).unwrap_or_else(PoisonError::into_inner);
        }
        Some(mem::take(&mut orders.waiting))
    }

    fn report(&self, done: &mut Vec<DiskReport>) {
        let mut reports = lock(&self.reports);
        reports.waiting.append(done);
        let asleep = mem::take(&mut reports.asleep);
        drop(reports);
        if asleep {
            (self.wake)();
        }
    }
}

/// The main loop of the disk thread.
fn serve(shared: &Shared, mut worker: DiskWorker<impl DiskBackend>) {
    while let Some(batch) = shared.next_batch() {
        worker.work(batch, |done| shared.report(done));
    }
    // The directory is released before the end is published.
    drop(worker);
    lock(&shared.reports).ended = true;
    shared.ended.notify_all();
}
