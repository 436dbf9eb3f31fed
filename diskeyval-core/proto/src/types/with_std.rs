//! Conversions to and from the types of the standard library.

#![expect(clippy::disallowed_types, reason = "a conversion reads no clock")]

extern crate std;

use core::time::Duration;
use std::io;
use std::time::{SystemTime, UNIX_EPOCH};

use super::{Error, Expiry, Refusal, Timestamp};

/// A time before 1970 counts as 1970.
impl From<SystemTime> for Timestamp {
    fn from(time: SystemTime) -> Timestamp {
        Timestamp::default() + time.duration_since(UNIX_EPOCH).unwrap_or_default()
    }
}

impl From<Timestamp> for SystemTime {
    fn from(date: Timestamp) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(date.as_millis())
    }
}

impl From<SystemTime> for Expiry {
    fn from(time: SystemTime) -> Expiry {
        Expiry::At(time.into())
    }
}

/// The error stays inside: `io::Error::downcast` returns it.
impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        let kind = match &error {
            Error::Refused(Refusal::AccessDenied { .. }) => io::ErrorKind::PermissionDenied,
            Error::Refused(Refusal::Codec { .. }) => io::ErrorKind::InvalidData,
            Error::Refused(
                Refusal::BadBatch { .. }
                | Refusal::BadTtl { .. }
                | Refusal::TooLarge { .. }
                | Refusal::ReversedRange,
            ) => io::ErrorKind::InvalidInput,
            Error::Refused(_) | Error::Unknown(_) => io::ErrorKind::Other,
        };
        io::Error::new(kind, error)
    }
}
