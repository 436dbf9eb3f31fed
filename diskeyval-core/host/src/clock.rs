//! The clock of a driver. It includes the time during which the machine was suspended: a node that
//! wakes up after an hour must know that its lease and its elections are an hour old.
//!
//! `Instant` of the standard library does not advance meanwhile on Linux and on Apple's systems.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use diskeyval_proto::Instant;

cfg_select! {
    any(target_os = "linux", target_os = "android", target_vendor = "apple") => {
        use rustix::time::{ClockId, clock_gettime};

        /// The clock of the operating system that includes suspension.
        #[derive(Clone, Debug)]
        struct Source;

        impl Source {
            fn new() -> Source {
                Source
            }

            fn nanos(&self) -> u64 {
                let reading = clock_gettime(cfg_select! {
                    // On Linux, the clock with this name does not include suspension.
                    target_vendor = "apple" => ClockId::Monotonic,
                    _ => ClockId::Boottime,
                });
                let seconds = u64::try_from(reading.tv_sec).unwrap_or(0);
                let nanos = u64::try_from(reading.tv_nsec).unwrap_or(0);
                seconds.saturating_mul(1_000_000_000).saturating_add(nanos)
            }
        }
    }
    _ => {
        /// The clock of the standard library, and its reading at the start.
        #[derive(Clone, Debug)]
        struct Source(std::time::Instant);

        impl Source {
            fn new() -> Source {
                Source(std::time::Instant::now())
            }

            fn nanos(&self) -> u64 {
                u64::try_from(self.0.elapsed().as_nanos()).unwrap_or(u64::MAX)
            }
        }
    }
}

/// A clock that includes suspension; where the system has none, the clock of the standard library.
#[derive(Clone, Debug)]
pub struct Clock {
    source: Source,
}

impl Default for Clock {
    fn default() -> Clock {
        Clock::new()
    }
}

impl Clock {
    /// Creates a clock. If the system has a clock that includes suspension, all clocks of a machine
    /// show the same time; otherwise each begins at zero.
    pub fn new() -> Clock {
        Clock { source: Source::new() }
    }

    /// Returns the current time for the engine. Call this once a turn, after the last input was
    /// received.
    pub fn now(&self) -> Instant {
        Instant::from_nanos(self.source.nanos())
    }

    /// Returns how long to wait until `at`; zero if that has passed.
    pub fn until(&self, at: Instant) -> Duration {
        at.since(self.now())
    }
}

/// Returns the time of day.
#[expect(
    clippy::disallowed_methods,
    reason = "Redis commands, backups and the names of recordings have the time of day"
)]
pub(crate) fn since_1970() -> Duration {
    std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
}

/// The clock that procedures read.
#[derive(Clone, Debug)]
pub enum TimeSource {
    /// The clock of the machine.
    System(Clock),
    /// A simulated clock. The number is the time in nanoseconds.
    Simulated(Arc<AtomicU64>),
}

impl Default for TimeSource {
    fn default() -> TimeSource {
        TimeSource::System(Clock::new())
    }
}

impl TimeSource {
    /// Returns the current time.
    pub fn now(&self) -> Instant {
        match self {
            TimeSource::System(clock) => clock.now(),
            TimeSource::Simulated(now) => Instant::from_nanos(now.load(Ordering::Relaxed)),
        }
    }

    /// Returns the time of day at which the clock has shown `at`.
    pub(crate) fn date_of(&self, at: Instant) -> Duration {
        match self {
            TimeSource::System(clock) => since_1970().saturating_sub(clock.now().since(at)),
            TimeSource::Simulated(_) => at.since(Instant::ZERO),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_never_goes_back() {
        let clock = Clock::new();
        let mut last = clock.now();
        for _ in 0..10_000 {
            let now = clock.now();
            assert!(now >= last);
            last = now;
        }
    }

    #[test]
    fn there_is_no_wait_for_a_time_that_has_passed() {
        let clock = Clock::new();
        assert_eq!(clock.until(Instant::ZERO), Duration::ZERO);
        let ahead = clock.now() + Duration::from_secs(60);
        assert!(clock.until(ahead) > Duration::from_secs(50));
    }
}
