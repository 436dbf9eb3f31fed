//! The kinds of arguments. No error repeats what was given: it may be a value in the wrong place.

use std::ffi::OsString;
use std::time::{Duration, UNIX_EPOCH};

use clap::builder::{OsStringValueParser, TypedValueParser};
use diskeyval_mio::{Address, Bytes, Expiry, Timestamp};
use diskeyval_proto::internal::whole;

/// The port of a host that is given without one.
const PORT: u16 = 8050;

/// Takes any bytes.
pub(super) fn bytes() -> impl TypedValueParser<Value = Bytes> {
    OsStringValueParser::new().map(|word: OsString| word.into_encoded_bytes().into())
}

pub(super) fn file(text: &str) -> Result<String, &'static str> {
    match text {
        "" => Err("it is empty: is a variable not set?"),
        _ => Ok(text.into()),
    }
}

/// Reads a number of seconds, or a time with its unit.
pub(crate) fn time(text: &str) -> Result<Duration, &'static str> {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let time = match is_number {
        true => text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()),
        // `10M` would be ten months.
        false => humantime::parse_duration(text).ok().filter(|_| !text.contains('M')),
    };
    time.ok_or("give a number of seconds, or a time such as 250ms, 10m, 2h or 7d")
}

pub(super) fn ttl(text: &str) -> Result<Duration, &'static str> {
    whole(time(text)?).ok_or("give a time between 10ms and 10 years")
}

pub(super) fn date(text: &str) -> Result<Timestamp, &'static str> {
    let date = humantime::parse_rfc3339(text);
    match date.map_err(|_| "give a date in UTC, such as 2027-03-01T00:00:00Z")? {
        // A mistyped year would delete the key.
        date if date < UNIX_EPOCH + crate::backup::since_1970() => {
            Err("this date has passed: `delete` deletes a key")
        }
        date => Ok(date.into()),
    }
}

pub(super) fn expiry(text: &str) -> Result<Expiry, &'static str> {
    match text {
        "never" => Ok(Expiry::Never),
        _ if text.contains('-') && !text.starts_with('-') => date(text).map(Expiry::from),
        _ => ttl(text).map(Expiry::from),
    }
}

pub(crate) fn address(text: &str) -> Result<Address, diskeyval_mio::ConfigError> {
    let has_port = text.contains(':') && !text.ends_with(']');
    if has_port { text.parse() } else { format!("{text}:{PORT}").parse() }
}
