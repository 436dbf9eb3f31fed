//! Dates, as the cluster counts them.

use core::ops::{Add, Sub};
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::millis;

/// A date: the milliseconds since 1970 (UTC).
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use core::time::Duration;
/// use diskeyval_core::Timestamp;
///
/// let noon = Timestamp::from_millis(1_800_014_400_000);
/// assert_eq!((noon + Duration::from_secs(90)).since(noon), Duration::from_secs(90));
/// ```
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Timestamp(u64);

impl Timestamp {
    /// Creates a date from the milliseconds since 1970.
    pub const fn from_millis(millis: u64) -> Timestamp {
        Timestamp(millis)
    }

    /// Returns the milliseconds since 1970.
    pub const fn as_millis(self) -> u64 {
        self.0
    }

    /// Returns the time from `earlier` to `self`, or zero if `earlier` is later.
    pub const fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Timestamp {
    type Output = Timestamp;

    /// Rounds up, so that nothing happens early, and saturates.
    fn add(self, span: Duration) -> Timestamp {
        let span = u64::try_from(span.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
        Timestamp(self.0.saturating_add(span))
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Timestamp;

    /// Saturates at 1970.
    fn sub(self, span: Duration) -> Timestamp {
        Timestamp(self.0.saturating_sub(millis(span)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_round_up_and_saturate() {
        let date = Timestamp::from_millis(5);
        assert_eq!((date + Duration::from_nanos(1)).as_millis(), 6);
        assert_eq!((date + Duration::MAX).as_millis(), u64::MAX);
        assert_eq!((date - Duration::MAX).as_millis(), 0);
        assert_eq!(date.since(date + Duration::from_secs(1)), Duration::ZERO);
    }
}
