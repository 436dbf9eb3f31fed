//! The disk task of a node. It performs the disk operations of the engine, on threads that may block.
//!
//! ```text
//! driver: orders of a turn ──▶ queue ──▶ unblock(one after the other) ──▶ reports ──▶ driver
//! ```
//!
//! Operations are performed and reported in order, and there is never more than one batch at a time. What
//! each one does, and what a failure means, is defined in the core.

#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::future::poll_fn;
use std::mem;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::time::Duration;

use diskeyval_core::{DiskOp, Input, NodeId, OpId};
use diskeyval_host::{DiskBackend, DiskReport, DiskWorker};
use futures_lite::FutureExt;
use smol::channel::{Receiver, Sender, bounded};
use smol::{Executor, Task, Timer, unblock};

use crate::lock;
use crate::waker::DriverWaker;

/// The driver's side.
pub(crate) struct Disk {
    shared: Arc<Shared>,
    /// The operations of this turn.
    turn: Vec<Order>,
    task: Task<()>,
    in_use: InUse,
}

/// Whether a thread still uses the directory. No message arrives; the channel is closed when the directory is free.
pub(crate) type InUse = Receiver<Infallible>;

type Order = (OpId, DiskOp);

/// The data that the driver, the task and its threads share.
struct Shared {
    orders: Mutex<Orders>,
    reports: Mutex<Vec<DiskReport>>,
    waker: Arc<DriverWaker>,
}

#[derive(Default)]
struct Orders {
    waiting: Vec<Order>,
    closed: bool,
    task: Option<Waker>,
}

impl Disk {
    /// Starts the task.
    pub(crate) fn start(
        node: NodeId,
        performer: impl DiskBackend,
        waker: Arc<DriverWaker>,
        executor: &Executor<'static>,
    ) -> Disk {
        let shared = Arc::new(Shared { orders: Mutex::default(), reports: Mutex::default(), waker });
        let (user, in_use) = bounded(1);
        let task = executor.spawn(shared.clone().serve(DiskWorker::new(node, performer), user));
        Disk { shared, turn: Vec::new(), task, in_use }
    }

    pub(crate) fn in_use(&self) -> InUse {
        self.in_use.clone()
    }

    /// Adds an operation. The next [`send`](Disk::send) passes it to the task.
    pub(crate) fn order(&mut self, op: OpId, what: DiskOp) {
        self.turn.push((op, what));
    }

    /// Passes the operations of this turn to the task. One turn is one batch, which is reported together.
    pub(crate) fn send(&mut self) {
        if !self.turn.is_empty() {
            let turn = &mut self.turn;
            self.shared.change(|orders| orders.waiting.append(turn));
        }
    }

    /// Collects the reports since the last call.
    pub(crate) fn take(&self, inputs: &mut Vec<Input>) {
        let reports = mem::take(&mut *lock(&self.shared.reports));
        inputs.extend(reports.into_iter().map(|(op, result)| Input::Disk { op, result }));
    }

    /// Lets the task finish its operations, and waits for that for `span` at most. If an operation hangs
    /// for longer, this returns `false`, and its thread keeps the directory until the operation returns.
    pub(crate) async fn finish(mut self, span: Duration) -> bool {
        self.send();
        self.shared.change(|orders| orders.closed = true);
        let ended = async {
            self.task.await;
            true
        };
        let late = async {
            Timer::after(span).await;
            false
        };
        ended.or(late).await
    }
}

impl Shared {
    /// The main loop of the task.
    async fn serve(self: Arc<Shared>, worker: DiskWorker<impl DiskBackend>, user: Sender<Infallible>) {
        // They stay together if the task is cancelled. The worker is dropped first, which releases the directory.
        let mut worker = (worker, user);
        while let Some(batch) = self.next_batch().await {
            let shared = self.clone();
            // The worker moves to a thread with each batch, and returns with the result.
            worker = unblock(move || {
                worker.0.work(batch, |done| {
                    lock(&shared.reports).append(done);
                    shared.waker.wake();
                });
                worker
            })
            .await;
        }
        // Closing files may block. The directory is released before the end is published.
        unblock(move || drop(worker)).await;
    }

    /// Returns the next operations; `None` after the last ones.
    async fn next_batch(&self) -> Option<Vec<Order>> {
        poll_fn(|context| {
            let mut orders = lock(&self.orders);
            if !orders.waiting.is_empty() {
                return Poll::Ready(Some(mem::take(&mut orders.waiting)));
            }
            if orders.closed {
                return Poll::Ready(None);
            }
            orders.task = Some(context.waker().clone());
            Poll::Pending
        })
        .await
    }

    fn change(&self, change: impl FnOnce(&mut Orders)) {
        let mut orders = lock(&self.orders);
        change(&mut orders);
        let task = orders.task.take();
        drop(orders);
        if let Some(task) = task {
            task.wake();
        }
    }
}
