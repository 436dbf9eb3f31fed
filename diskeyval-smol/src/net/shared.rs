//! The data that the driver shares with the task of a connection.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Arc, Mutex};
use std::task::{Context, Waker};

use bytes::Bytes;
use diskeyval_core::host::adapter::Report;

use crate::lock;
use crate::waker::DriverWaker;

/// The queue from all tasks to the driver.
pub(super) struct Mail {
    posted: Mutex<Posted>,
    waker: Arc<DriverWaker>,
}

#[derive(Default)]
struct Posted {
    reports: Vec<Report>,
    /// How often the driver has collected the reports.
    collections: u64,
    /// The tasks that read no more before the next collection.
    paused: Vec<Waker>,
}

impl Mail {
    pub(super) fn new(waker: Arc<DriverWaker>) -> Mail {
        Mail { posted: Mutex::default(), waker }
    }

    /// Adds a report, and returns the number of the collection that takes it.
    pub(super) fn post(&self, report: Report) -> u64 {
        let collection = self.post_for_later(report);
        self.waker.notify();
        collection
    }

    /// The same, for a report that can wait for the next turn.
    pub(super) fn post_for_later(&self, report: Report) -> u64 {
        let mut posted = lock(&self.posted);
        posted.reports.push(report);
        posted.collections
    }

    /// Returns `true` if this collection is still to come. It then wakes the task.
    pub(super) fn waits_for(&self, collection: u64, task: &Waker) -> bool {
        let mut posted = lock(&self.posted);
        if posted.collections == collection {
            posted.paused.push(task.clone());
        }
        posted.collections == collection
    }

    pub(super) fn collect(&self, reports: &mut Vec<Report>) {
        let mut posted = lock(&self.posted);
        reports.append(&mut posted.reports);
        posted.collections += 1;
        posted.paused.drain(..).for_each(Waker::wake);
    }
}

/// The queue from the driver to the task of one connection. The engine limits its size: it sends no
/// more than its limits allow before earlier bytes are reported as sent.
#[derive(Default)]
pub(super) struct ConnectionQueue {
    orders: Mutex<Orders>,
}

#[derive(Default)]
struct Orders {
    outgoing: VecDeque<Bytes>,
    close: bool,
    /// There is something new for which the task was not woken yet.
    fresh: bool,
    task: Option<Waker>,
}

impl ConnectionQueue {
    /// Adds bytes to the send queue. The next [`flush`](ConnectionQueue::flush) wakes the task.
    pub(super) fn send(&self, bytes: Bytes) {
        let mut orders = lock(&self.orders);
        if !orders.close && !bytes.is_empty() {
            orders.outgoing.push_back(bytes);
            orders.fresh = true;
        }
    }

    /// Closes the connection after the queued bytes.
    pub(super) fn close(&self) {
        let mut orders = lock(&self.orders);
        orders.close = true;
        orders.fresh = true;
    }

    /// Wakes the task if there is something for it.
    pub(super) fn flush(&self) {
        let mut orders = lock(&self.orders);
        if mem::take(&mut orders.fresh)
            && let Some(task) = orders.task.take()
        {
            task.wake();
        }
    }

    /// Takes the queued bytes for the task, and wakes it when there are more. Returns `true` if the
    /// connection has to be closed afterwards.
    pub(super) fn look(&self, outgoing: &mut VecDeque<Bytes>, context: &Context<'_>) -> bool {
        let mut orders = lock(&self.orders);
        outgoing.append(&mut orders.outgoing);
        match &mut orders.task {
            Some(task) => task.clone_from(context.waker()),
            none => *none = Some(context.waker().clone()),
        }
        orders.close
    }
}
