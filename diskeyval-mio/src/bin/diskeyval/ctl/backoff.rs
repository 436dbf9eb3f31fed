//! The pauses of a caller that a full control socket has turned away.

use std::hash::{BuildHasher, RandomState};
use std::thread;
use std::time::Duration;

use diskeyval_core::Instant;
use diskeyval_host::Clock;

const FIRST: Duration = Duration::from_millis(20);
const LONGEST: Duration = Duration::from_secs(1);

pub(super) struct Backoff {
    clock: Clock,
    timeout: Duration,
    /// The timeout counts from the first pause.
    end: Option<Instant>,
    limit: Duration,
}

impl Backoff {
    pub(super) fn within(timeout: Duration) -> Backoff {
        Backoff { clock: Clock::new(), timeout, end: None, limit: FIRST }
    }

    /// Sleeps for a random time, so that callers do not keep displacing each other. Returns `false` at once if the time is over.
    pub(super) fn pause(&mut self) -> bool {
        let left = self.clock.until(*self.end.get_or_insert(self.clock.now() + self.timeout));
        let [share, ..] = RandomState::new().hash_one(self.limit).to_le_bytes();
        thread::sleep(left.min(self.limit * share.into() / 255));
        self.limit = LONGEST.min(self.limit * 2);
        !left.is_zero()
    }
}
