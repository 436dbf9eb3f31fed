//! The data that the driver shares with the task of a connection.

use std::collections::VecDeque;
use std::mem;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::task::{Context, Waker};

use bytes::Bytes;
use diskeyval_core::Input;
use rustls::pki_types::CertificateDer;

use crate::lock;
use crate::waker::DriverWaker;

/// The largest number of received bytes of one connection that wait for the driver. Its socket is not read
/// before the driver has taken them, so that a busy connection neither delays the others nor fills the
/// memory.
pub(super) const MAX_UNTAKEN: usize = 256 << 10;

/// A message from a task to the driver.
pub(super) enum News {
    /// The peer's certificates of a connection that the engine does not know yet.
    Shown(u64, Vec<CertificateDer<'static>>),
    /// An input from the connection with this number.
    Of(u64, Input),
    /// A failed dial.
    Failed(Input),
    /// The task with this number has ended.
    Ended(u64),
}

/// The queue from all tasks to the driver.
pub(super) struct Mail {
    news: Mutex<Vec<News>>,
    waker: Arc<DriverWaker>,
}

impl Mail {
    pub(super) fn new(waker: Arc<DriverWaker>) -> Mail {
        Mail { news: Mutex::default(), waker }
    }

    pub(super) fn post(&self, news: News) {
        self.post_for_later(news);
        self.waker.wake();
    }

    /// Adds a message that can wait for the next turn.
    pub(super) fn post_for_later(&self, news: News) {
        lock(&self.news).push(news);
    }

    pub(super) fn take(&self) -> Vec<News> {
        mem::take(&mut lock(&self.news))
    }
}

/// The queue from the driver to the task of one connection. The engine limits its size: it sends no more
/// than its limits allow before earlier bytes are reported as sent.
#[derive(Default)]
pub(super) struct ConnectionQueue {
    orders: Mutex<Orders>,
    /// The peer of an inbound connection has sent a whole TLS hello.
    pub(super) has_sent_hello: AtomicBool,
}

#[derive(Default)]
struct Orders {
    outgoing: VecDeque<Bytes>,
    close: bool,
    /// There is something new for which the task was not woken yet.
    fresh: bool,
    /// Received bytes that the driver has not taken yet.
    untaken: usize,
    task: Option<Waker>,
}

impl ConnectionQueue {
    /// Adds bytes to the send queue. The next [`flush`](ConnectionQueue::flush) wakes the task.
    pub(super) fn send(&self, bytes: Bytes) {
        let mut orders = lock(&self.orders);
        orders.outgoing.push_back(bytes);
        orders.fresh = true;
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
        if mem::take(&mut orders.fresh) {
            wake(orders.task.take());
        }
    }

    /// Notes that the driver has taken received bytes.
    pub(super) fn taken(&self, bytes: usize) {
        let mut orders = lock(&self.orders);
        let was_too_much = orders.untaken >= MAX_UNTAKEN;
        orders.untaken = orders.untaken.saturating_sub(bytes);
        if was_too_much && orders.untaken < MAX_UNTAKEN {
            wake(orders.task.take());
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

    /// Notes received bytes. Returns `true` if the task can continue to read.
    pub(super) fn received(&self, bytes: usize) -> bool {
        let mut orders = lock(&self.orders);
        orders.untaken += bytes;
        orders.untaken < MAX_UNTAKEN
    }
}

fn wake(task: Option<Waker>) {
    if let Some(task) = task {
        task.wake();
    }
}
