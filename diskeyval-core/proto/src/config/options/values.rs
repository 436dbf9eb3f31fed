//! The values of options, as people and platforms write them.

use alloc::string::String;
use core::str::FromStr;
use core::time::Duration;

use crate::config::Peer;
use crate::types::{Address, ConfigError, NodeId};

/// Parses `true` or `false`, in any case, and the usual other words for them.
///
/// # Errors
/// What to give instead.
pub fn switch(text: &str) -> Result<bool, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "1" | "yes" | "on" => Ok(true),
        "false" | "0" | "no" | "off" => Ok(false),
        _ => Err("give `true` or `false`"),
    }
}

/// Returns the items of a list, which has commas, spaces or line breaks between them.
pub fn items(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', ' ', '\t', '\r', '\n']).filter(|item| !item.is_empty())
}

/// Parses `ID=HOST:PORT`.
///
/// # Errors
/// What is wrong with it.
pub fn peer(given: &str) -> Result<Peer, ConfigError> {
    if given.is_empty() {
        let why = "a comma stands between two nodes, without a space, and not after the last";
        return Err(ConfigError::BadAddress { given: String::new(), why });
    }
    let Some((id, address)) = given.split_once('=') else {
        return Err(ConfigError::BadAddress {
            given: given.chars().take(80).collect(),
            why: "a node is given as ID=HOST:PORT",
        });
    };
    let node_id = NodeId::new(id)?;
    let address: Address = address.parse()?;
    Ok(Peer { node_id, host: address.host().into(), port: address.port() })
}

pub(super) fn number<T: FromStr>(text: &str) -> Result<T, &'static str> {
    text.parse().map_err(|_| "give a whole number in the range of this option")
}

/// Parses a number of bytes. `K`, `M`, `G` and `T` are powers of 1000, and with an `i` of 1024. A
/// `B` may follow.
pub(super) fn bytes<T: TryFrom<u64>>(text: &str) -> Result<T, &'static str> {
    let unit = |unit: &str| {
        let unit = unit.trim_suffix('b');
        let (letter, base) = unit
            .strip_suffix('i')
            .filter(|letter| !letter.is_empty())
            .map_or((unit, 1000_u64), |letter| (letter, 1024));
        (0..)
            .zip(["", "k", "m", "g", "t"])
            .find(|(_, other)| *other == letter)
            .map(|(power, _)| base.pow(power))
    };
    scaled(text, unit)
        .and_then(|bytes| bytes.try_into().ok())
        .ok_or("give a number of bytes, or a size such as 512Mi or 2GB")
}

/// Parses a time. A number without a unit has milliseconds.
///
/// # Errors
/// What to give instead.
pub fn time(text: &str) -> Result<Duration, &'static str> {
    let unit = |unit: &str| match unit {
        "" | "ms" => Some(1),
        "s" => Some(1000),
        "m" | "min" => Some(60_000),
        "h" => Some(3_600_000),
        _ => None,
    };
    scaled(text, unit)
        .map(Duration::from_millis)
        .ok_or("give a number of milliseconds, or a time such as 250ms, 10s or 2m")
}

/// Returns a number times its unit. The smallest unit has no fractions: `1.5` is more likely meant
/// as seconds or gigabytes.
fn scaled(text: &str, unit: impl Fn(&str) -> Option<u64>) -> Option<u64> {
    let (number, name) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let (number, unit) = (number.trim(), unit(&name.to_ascii_lowercase())?);
    let (whole, fraction) = number.split_once('.').filter(|_| unit > 1).unwrap_or((number, ""));
    let digits: u64 = [whole, fraction].concat().parse().ok()?;
    let divisor = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    (u128::from(digits) * u128::from(unit) / divisor).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_times_have_units() {
        let sizes = ["1000", "512Mi", "512 MiB", "1.5Gi", "2GB", "64k"].map(bytes::<u64>);
        assert_eq!(sizes, [1000, 512 << 20, 512 << 20, 3 << 29, 2_000_000_000, 64_000].map(Ok));
        let times = ["250", "250ms", "10s", "0.5s", "2m", "1h"].map(time);
        assert_eq!(
            times,
            [250, 250, 10_000, 500, 120_000, 3_600_000].map(Duration::from_millis).map(Ok)
        );
        for wrong in
            ["", "m", "-1", "1.5", "1,5m", "1i", "1e3", "1m30s", "1.2.3m", "18446744073709551615m"]
        {
            assert!(bytes::<u64>(wrong).is_err() && time(wrong).is_err(), "{wrong}");
        }
    }
}
