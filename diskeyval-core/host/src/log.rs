//! The log: its targets, and macros that keep a panic of the program's subscriber away from the
//! node.
//!
//! Programs filter by the targets, so these keep their released names wherever the code is.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};

pub(crate) const CONNECTIONS: &str = "diskeyval_core::host::connections";
pub(crate) const DISK_WORKER: &str = "diskeyval_core::host::worker";
pub(crate) const EVENTS: &str = "diskeyval_core::host::journal";
pub(crate) const FILES: &str = "diskeyval_core::host::files";
pub(crate) const HANDLE: &str = "diskeyval_core::host::handle";
pub(crate) const INBOUND: &str = "diskeyval_core::host::visitors";
pub(crate) const LOOPBACK: &str = "diskeyval_core::host::loopback";
pub(crate) const RECORDERS: &str = "diskeyval_core::host::recorders";
pub(crate) const REDIS: &str = "diskeyval_core::host::redis";
pub(crate) const SIGNALS: &str = "diskeyval_core::host::signals";
pub(crate) const START: &str = "diskeyval_core::host::start";
pub(crate) const TURNS: &str = "diskeyval_core::host::turns";

/// How many threads of this process are passing an event of ours to the subscriber.
static IN_SUBSCRIBER: AtomicUsize = AtomicUsize::new(0);

/// Runs a log macro of `tracing`. If the subscriber panics, only the event is lost.
/// `tracing-subscriber` does so when stderr fails.
pub fn log_guarded(event: impl FnOnce()) {
    IN_SUBSCRIBER.fetch_add(1, Ordering::Relaxed);
    _ = catch_unwind(AssertUnwindSafe(event));
    IN_SUBSCRIBER.fetch_sub(1, Ordering::Relaxed);
}

/// Returns `true` if a thread is in the subscriber.
pub(crate) fn is_writing() -> bool {
    IN_SUBSCRIBER.load(Ordering::Relaxed) > 0
}

macro_rules! guarded_debug {
    ($($event:tt)*) => { $crate::log::log_guarded(|| tracing::debug! { $($event)* }) };
}

macro_rules! guarded_info {
    ($($event:tt)*) => { $crate::log::log_guarded(|| tracing::info! { $($event)* }) };
}

macro_rules! guarded_warn {
    ($($event:tt)*) => { $crate::log::log_guarded(|| tracing::warn! { $($event)* }) };
}

macro_rules! guarded_error {
    ($($event:tt)*) => { $crate::log::log_guarded(|| tracing::error! { $($event)* }) };
}

pub(crate) use {
    guarded_debug as debug, guarded_error as error, guarded_info as info, guarded_warn as warn,
};
