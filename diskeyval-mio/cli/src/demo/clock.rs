//! The clock that all processes of a run share.

use std::time::Duration;

/// Returns the nanoseconds of `CLOCK_MONOTONIC`, which is the same for all processes of a machine.
#[cfg(unix)]
pub fn now() -> u64 {
    use rustix::time::{ClockId, clock_gettime};

    let reading = clock_gettime(ClockId::Monotonic);
    let seconds = u64::try_from(reading.tv_sec).unwrap_or(0);
    let nanos = u64::try_from(reading.tv_nsec).unwrap_or(0);
    seconds.saturating_mul(1_000_000_000).saturating_add(nanos)
}

/// Returns the nanoseconds since 1970, and never less than before. If the system clock is set back
/// during a run, the check may report a violation that did not happen.
#[cfg(not(unix))]
pub fn now() -> u64 {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::SystemTime;

    static LATEST: AtomicU64 = AtomicU64::new(0);
    #[expect(
        clippy::disallowed_methods,
        reason = "an `Instant` cannot be compared with those of other processes"
    )]
    let now = nanos(SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default());
    LATEST.fetch_max(now, Ordering::Relaxed).max(now)
}

/// Returns a duration in nanoseconds.
pub fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

/// Converts nanoseconds to milliseconds for output.
pub fn millis(nanos: u64) -> f64 {
    Duration::from_nanos(nanos).as_secs_f64() * 1e3
}
