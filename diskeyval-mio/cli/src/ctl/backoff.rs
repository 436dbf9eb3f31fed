//! The pauses of a caller that a full control socket has turned away.

use std::thread;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use diskeyval_core::Instant;
use diskeyval_host::Clock;

/// The jitter, up to as much again, keeps callers from displacing each other.
const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(10))
    .with_max_delay(Duration::from_millis(400))
    .with_jitter()
    .without_max_times();

pub(super) struct Backoff {
    clock: Clock,
    timeout: Duration,
    /// The timeout counts from the first pause.
    end: Option<Instant>,
    pauses: ExponentialBackoff,
}

impl Backoff {
    pub(super) fn within(timeout: Duration) -> Backoff {
        Backoff { clock: Clock::new(), timeout, end: None, pauses: PAUSES.build() }
    }

    /// Sleeps before the next attempt. Returns `false` at once if the time is over.
    pub(super) fn pause(&mut self) -> bool {
        let left = self.clock.until(*self.end.get_or_insert(self.clock.now() + self.timeout));
        thread::sleep(self.pauses.next().map_or(left, |pause| pause.min(left)));
        !left.is_zero()
    }
}
