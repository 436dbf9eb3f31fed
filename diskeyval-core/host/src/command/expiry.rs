//! The commands about keys that expire.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{ViewExt, whole};
use diskeyval_proto::{Error, Expiry, Op, OpResult, Read};

use super::{Operator, Reply};
use crate::api::results::Commit;

/// Parses a number of seconds, which may have a fraction, as a time to live.
///
/// # Errors
/// What is wanted.
pub fn seconds(text: &[u8]) -> Result<Duration, String> {
    let is_plain = text.iter().all(|byte| byte.is_ascii_digit() || *byte == b'.');
    let seconds =
        std::str::from_utf8(text).ok().filter(|_| is_plain).and_then(|text| text.parse().ok());
    let ttl = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).and_then(whole);
    ttl.ok_or_else(|| "SECONDS is a number between 0.01 and 315360000 (10 years)".to_owned())
}

pub(super) fn set(
    node: &Operator,
    key: Bytes,
    value: Bytes,
    ttl: Duration,
) -> Result<Reply, Error> {
    let result = node.batch(Op::set(key, value).expires(ttl).into())?;
    Commit::try_from(result).map(|commit| Reply::Revision(commit.revision))
}

pub(super) fn expire(node: &Operator, key: Bytes, expiry: Expiry) -> Result<Reply, Error> {
    let result = node.batch(Op::expire(key, expiry).into())?;
    let found = result.results.first() == Some(&OpResult::Expires { found: true });
    Ok(Reply::Found(result.revision, found))
}

pub(super) fn ttl(node: &Operator, key: &[u8]) -> Result<Reply, Error> {
    let view = node.view_with(Read::Linearizable)?;
    Ok(view.find(key).map_or(Reply::Absent, |_| Reply::Ttl(view.expires_in(key))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_may_have_a_fraction() {
        assert_eq!(seconds(b"30"), Ok(Duration::from_secs(30)));
        assert_eq!(seconds(b"0.25"), Ok(Duration::from_millis(250)));
        for wrong in ["", "0", "-1", "+1", "1e3", "inf", "nan", "1 s", ".", "3153600000", "0.001"] {
            assert!(seconds(wrong.as_bytes()).is_err(), "{wrong}");
        }
    }
}
