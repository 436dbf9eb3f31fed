//! Wakes the thread that serves the clients.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::Wake;

use super::credentials::Credentials;
use crate::error::io_error_text;
use crate::log::{self, warn};
use crate::sync::lock;

/// Wakes the thread when the node has answered, when there are other credentials, or when it is to
/// end.
pub(super) struct Wakeup {
    waker: mio::Waker,
    /// Coalesces wake-ups for answers only. A close and new credentials always wake the thread.
    is_notified: AtomicBool,
    is_closed: AtomicBool,
    /// New credentials. The thread applies them before it reads from any client.
    credentials: Mutex<Option<Credentials>>,
}

impl Wakeup {
    pub(super) fn new(waker: mio::Waker) -> Wakeup {
        Wakeup {
            waker,
            is_notified: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
            credentials: Mutex::default(),
        }
    }

    /// Returns whether there may be answers. An answer that arrives after this call wakes the
    /// thread again.
    pub(super) fn take_notification(&self) -> bool {
        self.is_notified.swap(false, Ordering::AcqRel)
    }

    pub(super) fn take_credentials(&self) -> Option<Credentials> {
        lock(&self.credentials).take()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// Reports an answer. One wake-up serves all answers that arrive until the thread polls for
    /// them.
    pub(super) fn notify(&self) {
        if !self.is_notified.swap(true, Ordering::AcqRel) {
            self.wake_thread();
        }
    }

    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
        self.wake_thread();
    }

    pub(super) fn renew(&self, credentials: Credentials) {
        *lock(&self.credentials) = Some(credentials);
        self.wake_thread();
    }

    fn wake_thread(&self) {
        if let Err(error) = self.waker.wake() {
            warn!(target: log::REDIS, "a Redis client waits longer than necessary: \
                {}", io_error_text(&error));
        }
    }
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.notify();
    }
}
