//! Updates of keys as watches report them, and positions in their order.

use alloc::string::String;
use core::fmt;
use core::str::FromStr;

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
    /// The key was deleted.
    Deleted,
    /// The time of the key was over, or its lease has ended.
    Expired,
}

/// A position in the updates of a cluster: after a certain revision.
///
/// Programs can store it as text and continue a watch there later, at any node. It names the cluster, because revisions of a
/// new cluster start again: a position of another cluster is a gap, not silence.
///
/// ```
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
                u128::from_str_radix(cluster, 16).ok().map(ClusterId).map(Some).zip(digits(revision))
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
