//! Updates of keys as watches report them, and positions in their order.

use alloc::string::String;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::str::FromStr;
use core::time::Duration;

use bytes::Bytes;

use super::{ClusterId, Versioned};

/// A committed update of one key, as a watch reports it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Update {
    /// The key.
    pub key: Bytes,
    /// The new value, or `None` if the key was deleted.
    pub value: Option<Bytes>,
    /// Revision of the update.
    pub revision: u64,
    /// The value before, with its revision, or `None` if the key did not exist.
    pub previous: Option<Versioned>,
    /// What has caused the update.
    pub cause: Cause,
    pub(crate) previous_end: PreviousEnd,
}

/// When the previous value of an update would have expired, in seconds of the cluster's clock. Only
/// the node that has applied an update knows that, so comparisons ignore it. It fits into the
/// padding of an update.
#[derive(Clone, Copy, Debug, Eq)]
pub(crate) struct PreviousEnd(u32);

/// What is left of the life of an earlier value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifetime {
    /// The value had no time to live.
    Unlimited,
    /// The value belonged to a lease.
    Leased,
    /// The value would live for so long.
    Left(Duration),
    /// The value would have expired by now.
    Over,
}

impl PreviousEnd {
    pub(crate) const NEVER: PreviousEnd = PreviousEnd(u32::MAX);
    pub(crate) const WITH_LEASE: PreviousEnd = PreviousEnd(u32::MAX - 1);
    pub(crate) const PAST: PreviousEnd = PreviousEnd(0);
    const LATEST: u32 = u32::MAX - 2;

    /// Rounds a time in milliseconds down.
    pub(crate) fn at(time: u64) -> PreviousEnd {
        PreviousEnd(u32::try_from(time / 1000).unwrap_or(u32::MAX).min(Self::LATEST))
    }

    /// Returns what is left at a time in milliseconds.
    pub(crate) fn left(self, time: u64) -> Lifetime {
        match (u64::from(self.0) * 1000).saturating_sub(time) {
            _ if self.0 == Self::NEVER.0 => Lifetime::Unlimited,
            _ if self.0 == Self::WITH_LEASE.0 => Lifetime::Leased,
            0 => Lifetime::Over,
            left => Lifetime::Left(Duration::from_millis(left)),
        }
    }
}

impl PartialEq for PreviousEnd {
    fn eq(&self, _: &PreviousEnd) -> bool {
        true
    }
}

impl Hash for PreviousEnd {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Update {
    /// Creates the update of a key whose previous value did not expire.
    #[inline(always)]
    pub(crate) fn new(
        key: Bytes,
        value: Option<Bytes>,
        revision: u64,
        previous: Option<Versioned>,
        cause: Cause,
    ) -> Update {
        Update { key, value, revision, previous, cause, previous_end: PreviousEnd::NEVER }
    }
}

/// What has caused an [`Update`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Cause {
    /// The key was set to a value.
    Set,
    /// A number was added to the key.
    Added,
    /// The time at which the key expires was changed.
    Expiry,
    /// The key was deleted, or its lease was revoked.
    Deleted,
    /// The time to live of the key, or of its lease, was over.
    Expired,
}

/// A position in the updates of a cluster: after a certain revision.
///
/// Programs can store it as text and continue a watch there later, at any node. It names the
/// cluster, because revisions of a new cluster start again: a position of another cluster is a gap,
/// not silence.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::Position;
///
/// let stored = "0000000000000000000000000000002a-17";
/// let position: Position = stored.parse()?;
/// assert_eq!((position.revision(), position.to_string()), (17, stored.to_string()));
/// # Ok::<(), diskeyval_core::BadPosition>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Position {
    cluster: Option<ClusterId>,
    revision: u64,
}

impl Position {
    pub(crate) fn new(cluster: Option<ClusterId>, revision: u64) -> Position {
        Position { cluster, revision }
    }

    #[cfg(any(test, feature = "record"))]
    pub(crate) fn parts(self) -> (Option<ClusterId>, u64) {
        (self.cluster, self.revision)
    }

    /// Returns the revision. Updates up to it, and itself, lie before the position.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the id of the cluster, or `None` if the position was made from a revision alone.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.cluster
    }
}

/// The position after a revision of the present cluster, whichever that is.
impl From<u64> for Position {
    fn from(revision: u64) -> Position {
        Position { cluster: None, revision }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.cluster {
            Some(cluster) => write!(f, "{cluster}-{}", self.revision),
            None => write!(f, "{}", self.revision),
        }
    }
}

/// A text is not a [`Position`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadPosition {
    given: String,
}

impl fmt::Display for BadPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} is not a position: use one that a watch or scan has returned, or a revision",
            self.given
        )
    }
}

impl core::error::Error for BadPosition {}

impl FromStr for Position {
    type Err = BadPosition;

    fn from_str(given: &str) -> Result<Position, BadPosition> {
        let parsed = match given.split_once('-') {
            Some((cluster, revision))
                if cluster.len() == 32 && cluster.bytes().all(|byte| byte.is_ascii_hexdigit()) =>
            {
                u128::from_str_radix(cluster, 16)
                    .ok()
                    .map(ClusterId)
                    .map(Some)
                    .zip(digits(revision))
            }
            Some(_) => None,
            None => Some(None).zip(digits(given)),
        };
        let (cluster, revision) =
            parsed.ok_or_else(|| BadPosition { given: given.chars().take(80).collect() })?;
        Ok(Position { cluster, revision })
    }
}

/// A number without a sign, which `parse` would accept.
fn digits(text: &str) -> Option<u64> {
    text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())?
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;

    #[test]
    fn a_position_survives_as_text() {
        for position in [
            Position::new(Some(ClusterId(u128::MAX)), u64::MAX),
            Position::new(Some(ClusterId(0)), 0),
            7.into(),
        ] {
            assert_eq!(position.to_string().parse(), Ok(position));
        }
    }

    #[test]
    fn other_texts_are_refused() {
        let id = "0".repeat(32);
        for text in ["", "-", "x", "+1", "-1", "1-1", " 1", "99999999999999999999"] {
            assert!(text.parse::<Position>().is_err(), "{text}");
        }
        for text in [
            alloc::format!("{id}-"),
            alloc::format!("{id}-+1"),
            id.clone() + "-1-2",
            "+".to_string() + &id[1..] + "-1",
        ] {
            assert!(text.parse::<Position>().is_err(), "{text}");
        }
        assert!(id.parse::<Position>().is_ok(), "32 digits are a revision: {id}");
    }
}
