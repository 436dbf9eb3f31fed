//! When keys expire.

use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{LeaseId, Timestamp};

/// When a key expires.
///
/// A key never expires early. It is gone soon after its time, as long as there is a leader. Keys
/// also age while the cluster is stopped. Leases do not, so that an outage ends none.
#[doc(alias = "ttl")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Expiry {
    /// Never.
    #[default]
    Never,
    /// As before: a key keeps the time that it has.
    Keep,
    /// After this time, counted from when the write was requested: 10 ms to 10 years.
    After(Duration),
    /// When this lease ends.
    Lease(LeaseId),
    /// At this date of the cluster's time. A date in the past lets the key expire at once.
    At(Timestamp),
}

impl From<Duration> for Expiry {
    fn from(ttl: Duration) -> Expiry {
        Expiry::After(ttl)
    }
}

impl From<Timestamp> for Expiry {
    fn from(date: Timestamp) -> Expiry {
        Expiry::At(date)
    }
}

impl From<LeaseId> for Expiry {
    fn from(lease: LeaseId) -> Expiry {
        Expiry::Lease(lease)
    }
}

/// The shortest and the longest time to live.
pub const TTLS: [Duration; 2] =
    [Duration::from_millis(10), Duration::from_secs(10 * 365 * 24 * 3600)];

/// Returns a time in milliseconds.
pub fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Returns a time to live in whole milliseconds, rounded up; `None` if it is too short or too long.
pub fn whole(ttl: Duration) -> Option<Duration> {
    let [least, most] = TTLS;
    let millis = ttl.as_nanos().div_ceil(1_000_000);
    (least..=most)
        .contains(&ttl)
        .then(|| u64::try_from(millis).ok().map(Duration::from_millis))
        .flatten()
}

impl Expiry {
    /// Returns the same expiry in whole milliseconds, or else what is wrong with it.
    pub(crate) fn checked(self) -> Result<Expiry, &'static str> {
        match self {
            Expiry::After(ttl) => whole(ttl).map(Expiry::After).ok_or(WRONG_TTL),
            Expiry::Never | Expiry::Keep | Expiry::Lease(_) | Expiry::At(_) => Ok(self),
        }
    }

    /// Returns `true` if this gives a key an end.
    pub(crate) fn is_end(self) -> bool {
        !matches!(self, Expiry::Never | Expiry::Keep)
    }
}

/// The end of the sentence that begins with "the write" or "operation 2".
pub(crate) const WRONG_TTL: &str = "has a time to live that is not between 10 ms and 10 years";

/// An expiry in a log entry.
#[derive(Serialize, Deserialize)]
pub(super) enum Encoded {
    Never,
    Keep,
    /// In milliseconds.
    After(u64),
    Lease(LeaseId),
    /// Level 5.
    At(Timestamp),
}

impl From<Expiry> for Encoded {
    fn from(expiry: Expiry) -> Encoded {
        match expiry {
            Expiry::Never => Encoded::Never,
            Expiry::Keep => Encoded::Keep,
            Expiry::After(ttl) => Encoded::After(millis(ttl)),
            Expiry::Lease(lease) => Encoded::Lease(lease),
            Expiry::At(date) => Encoded::At(date),
        }
    }
}

impl From<Encoded> for Expiry {
    fn from(encoded: Encoded) -> Expiry {
        match encoded {
            Encoded::Never => Expiry::Never,
            Encoded::Keep => Expiry::Keep,
            Encoded::After(millis) => Expiry::After(Duration::from_millis(millis)),
            Encoded::Lease(lease) => Expiry::Lease(lease),
            Encoded::At(date) => Expiry::At(date),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_to_live_are_rounded_up_and_bounded() {
        let after = |nanos| Expiry::After(Duration::from_nanos(nanos)).checked();
        assert_eq!(after(10_000_001), Ok(Expiry::After(Duration::from_millis(11))));
        assert_eq!(after(9_999_999), Err(WRONG_TTL));
        assert_eq!(Expiry::After(TTLS[1]).checked(), Ok(Expiry::After(TTLS[1])));
        for wrong in [Duration::ZERO, TTLS[1] + Duration::from_nanos(1), Duration::MAX] {
            assert_eq!(Expiry::After(wrong).checked(), Err(WRONG_TTL), "{wrong:?}");
        }
    }
}
