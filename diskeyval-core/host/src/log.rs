//! The log: its targets, and macros that keep a panic of the program's subscriber away from the
//! node.
//!
//! Programs filter by the targets, so these keep their released names wherever the code is.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};

use tracing::field::Empty;
use tracing::level_filters::LevelFilter;
use tracing::{Level, Span};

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

/// The `debug` span of a request. A subscriber that panics loses only the span.
pub(crate) struct GuardedSpan(Option<Span>);

impl GuardedSpan {
    #[inline]
    pub(crate) fn may_be_wanted() -> bool {
        LevelFilter::current() >= Level::DEBUG
    }

    pub(crate) fn open(verb: &'static str) -> GuardedSpan {
        let mut span = None;
        log_guarded(|| {
            span = Some(tracing::debug_span!(
                target: HANDLE, "diskeyval", verb, outcome = Empty, revision = Empty
            ));
        });
        GuardedSpan(span)
    }

    pub(crate) fn record(&self, outcome: &'static str, revision: Option<u64>) {
        if let Some(span) = &self.0 {
            log_guarded(|| _ = span.record("outcome", outcome).record("revision", revision));
        }
    }
}

impl Drop for GuardedSpan {
    fn drop(&mut self) {
        log_guarded(|| self.0 = None);
    }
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
