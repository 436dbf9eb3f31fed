//! The real time that the search for one mutant may take.

use std::time::{Duration, Instant};

/// A limit of time that began when it was created.
#[derive(Clone, Copy)]
pub(super) struct TimeLimit {
    began: Instant,
    span: Duration,
}

impl TimeLimit {
    /// Starts a limit. `None` never ends.
    pub(super) fn start(span: Option<Duration>) -> TimeLimit {
        TimeLimit { began: Instant::now(), span: span.unwrap_or(Duration::MAX) }
    }

    pub(super) fn has_time(self) -> bool {
        self.began.elapsed() < self.span
    }
}
