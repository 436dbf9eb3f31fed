//! The disk of a node. It performs the disk operations of the engine, on smol's threads that may block.
//!
//! ```text
//! driver: orders of a turn ──▶ queue ──▶ a thread, while there are orders ──▶ reports ──▶ driver
//! ```
//!
//! Operations are performed and reported in order, and there is never more than one batch at a time. What
//! each one does, and what a failure means, is defined in the core.

#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::mem;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use diskeyval_core::{DiskOp, Input, NodeId, OpId};
use diskeyval_host::{DiskBackend, DiskReport, DiskWorker, within};
use smol::channel::{Receiver, Sender, bounded};
use smol::unblock;

use crate::lock;
use crate::timer::Timers;
use crate::waker::DriverWaker;

/// The driver's side. Dropping it discards the operations that have not begun.
pub(crate) struct Disk {
    shared: Arc<Shared>,
    /// The operations of this turn.
    turn: Vec<Order>,
    in_use: InUse,
}

/// Whether a thread still uses the directory. No message arrives; the channel is closed when the directory is free.
pub(crate) type InUse = Receiver<Infallible>;

type Order = (OpId, DiskOp);

/// Performs a batch, and owns the directory.
type Work = Box<dyn FnMut(Vec<Order>, &Shared) + Send>;

/// The fields are dropped in this order.
struct Worker {
    work: Work,
    _in_use: Sender<Infallible>,
}

/// The data that the driver shares with the threads.
struct Shared {
    orders: Mutex<Orders>,
    reports: Mutex<Vec<DiskReport>>,
    waker: Arc<DriverWaker>,
}

struct Orders {
    waiting: Vec<Order>,
    closed: bool,
    /// `None` while a thread has the worker.
    idle: Option<Worker>,
}

impl Disk {
    pub(crate) fn start(node: NodeId, backend: impl DiskBackend, waker: Arc<DriverWaker>) -> Disk {
        let mut worker = DiskWorker::new(node, backend);
        let work: Work = Box::new(move |batch, shared| worker.work(batch, |done| shared.report(done)));
        let (user, in_use) = bounded(1);
        let orders =
            Orders { waiting: Vec::new(), closed: false, idle: Some(Worker { work, _in_use: user }) };
        let shared = Arc::new(Shared { orders: Mutex::new(orders), reports: Mutex::default(), waker });
        Disk { shared, turn: Vec::new(), in_use }
    }

    pub(crate) fn in_use(&self) -> InUse {
        self.in_use.clone()
    }

    /// Adds an operation. The next [`send`](Disk::send) passes it to a thread.
    pub(crate) fn order(&mut self, op: OpId, what: DiskOp) {
        self.turn.push((op, what));
    }

    /// Passes the operations of this turn to a thread. One turn is one batch, which is reported together.
    pub(crate) fn send(&mut self) {
        if !self.turn.is_empty() {
            self.shared.change(|orders| orders.waiting.append(&mut self.turn));
        }
    }

    /// Collects the reports since the last call.
    pub(crate) fn take(&self, inputs: &mut Vec<Input>) {
        let reports = mem::take(&mut *lock(&self.shared.reports));
        inputs.extend(reports.into_iter().map(|(op, result)| Input::Disk { op, result }));
    }

    /// Finishes the operations, and waits for that for `span` at most. If an operation hangs
    /// for longer, this returns `false`, and its thread keeps the directory until the operation returns.
    pub(crate) async fn finish(mut self, span: Duration) -> bool {
        self.send();
        self.shared.change(|orders| orders.closed = true);
        within(&Timers, span, self.in_use.recv()).await.is_some()
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let mut orders = lock(&self.shared.orders);
        (orders.waiting, orders.closed, orders.idle) = (Vec::new(), true, None);
    }
}

impl Shared {
    /// Changes the orders, and makes sure that a thread sees the change.
    fn change(self: &Arc<Shared>, change: impl FnOnce(&mut Orders)) {
        let mut orders = lock(&self.orders);
        change(&mut orders);
        let Some(worker) = orders.idle.take() else { return };
        drop(orders);
        let shared = self.clone();
        // No task awaits the thread: that would wake the executor a second time for each batch.
        unblock(move || shared.serve(worker)).detach();
    }

    /// Works until there are no more orders. After the last ones, this closes the files, which may block.
    fn serve(&self, mut worker: Worker) {
        loop {
            let mut orders = lock(&self.orders);
            let batch = mem::take(&mut orders.waiting);
            if batch.is_empty() {
                if !orders.closed {
                    orders.idle = Some(worker);
                }
                return;
            }
            drop(orders);
            (worker.work)(batch, self);
        }
    }

    fn report(&self, done: &mut Vec<DiskReport>) {
        lock(&self.reports).append(done);
        self.waker.wake();
    }
}
