//! The log. A subscriber of the program that panics must not end the port.

extern crate std;

use std::panic::{AssertUnwindSafe, catch_unwind};

/// The target of all log events. Programs filter by this path, which the server has in
/// `diskeyval-core`.
pub(crate) const TARGET: &str = "diskeyval_core::host::redis";

pub(crate) fn guarded(event: impl FnOnce()) {
    _ = catch_unwind(AssertUnwindSafe(event));
}

/// Logs an event by the macro of `tracing` with this name.
macro_rules! log {
    ($level:ident, $($event:tt)*) => {
        $crate::log::guarded(|| tracing::$level!(target: $crate::log::TARGET, $($event)*))
    };
}

pub(crate) use log;
