//! Time, as the driver passes it in. The core reads no clock.

use core::fmt;
use core::ops::{Add, Sub};
use core::time::Duration;

/// Reading of the driver's clock, in nanoseconds since a zero that the driver chooses.
///
/// Use a monotonic clock that also counts the time in which the machine is suspended
/// (`CLOCK_BOOTTIME` on Linux). The engine uses the highest reading so far, so time stands still
/// for it while the clock is set back.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Instant(u64);

impl Instant {
    /// Zero of the clock.
    pub const ZERO: Instant = Instant(0);

    /// A moment that never comes.
    pub(crate) const MAX: Instant = Instant(u64::MAX);

    /// Creates an instant from nanoseconds since zero.
    pub const fn from_nanos(nanos: u64) -> Instant {
        Instant(nanos)
    }

    /// Returns the nanoseconds since zero.
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the time from `earlier` to `self`, or zero if `earlier` is later.
    pub fn since(self, earlier: Instant) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }

    /// Returns a time less than `slack` earlier that other timers share: a multiple of the largest
    /// power of two of milliseconds that fits.
    pub(crate) fn coalesced(self, slack: Duration) -> Instant {
        let step = slack.as_millis().checked_ilog2().map_or(1, |power| 1_000_000 << power.min(32));
        Instant(self.0 - self.0 % step)
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;

    /// Saturates at the end of the clock, about 584 years after zero.
    fn add(self, span: Duration) -> Instant {
        Instant(self.0.saturating_add(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)))
    }
}

impl Sub<Duration> for Instant {
    type Output = Instant;

    /// Saturates at zero.
    fn sub(self, span: Duration) -> Instant {
        Instant(self.0.saturating_sub(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)))
    }
}

impl fmt::Debug for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:06}s", self.0 / 1_000_000_000, self.0 / 1_000 % 1_000_000)
    }
}

/// Time of the engine's next turn if nothing arrives earlier, and the reason for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Deadline {
    /// Time of the turn.
    pub at: Instant,
    /// The timer that fires then.
    pub why: Timer,
}

impl Deadline {
    /// Returns the earlier one of this and another timer, if that runs.
    #[inline]
    pub(crate) fn or(self, at: Option<Instant>, why: Timer) -> Deadline {
        match at {
            Some(at) if at < self.at || at == self.at && why < self.why => Deadline { at, why },
            _ => self,
        }
    }

    /// The same for a deadline.
    #[inline]
    pub(crate) fn or_other(self, other: Option<Deadline>) -> Deadline {
        other.map_or(self, |other| self.or(Some(other.at), other.why))
    }
}

/// Returns the earlier of two times, as far as there are any.
#[inline]
pub(crate) fn earlier(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    one.map_or(other, |one| Some(other.map_or(one, |other| one.min(other))))
}

/// Timer of the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Timer {
    /// Starts a pre-vote: there was no contact with a leader for an election timeout.
    Election,
    /// Sends the heartbeats of a leader.
    Heartbeat,
    /// Tells the followers what is committed, if no entries follow that would tell them, or sends
    /// entries that were held.
    Commit,
    /// Checks whether a majority still answers this leader.
    CheckQuorum,
    /// Ends a leadership transfer that takes too long.
    Transfer,
    /// Dials a peer.
    Dial,
    /// Sends a ping on a connection, or closes a silent one.
    Link,
    /// Ends a request that has reached its time limit.
    Request,
    /// Seals an idle log, tries a full disk again, or detects a stalled one.
    Disk,
    /// Writes the next chunk of a snapshot.
    Snapshot,
    /// Lets keys expire, or tells the followers the time by which they do.
    Expiry,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_saturates_at_both_ends() {
        let end = Instant::from_nanos(u64::MAX);
        assert_eq!(end + Duration::MAX, end);
        assert_eq!(Instant::ZERO - Duration::from_secs(1), Instant::ZERO);
        assert_eq!(Instant::ZERO.since(end), Duration::ZERO);
        assert_eq!((Instant::ZERO + Duration::from_millis(3)).as_nanos(), 3_000_000);
    }
}
