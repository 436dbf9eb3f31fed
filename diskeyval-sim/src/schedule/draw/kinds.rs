//! The names of the kinds of runs. Each kind has a range of seeds, so people write `discovery:7` in
//! place of a number of 19 digits.

use core::fmt;
use core::ops::Range;
use core::str::FromStr;

use super::{
    FIRST_UNDER_LOAD, FIRST_WITH_PROGRAMS, UNDER_PRESSURE, WITH_DISCOVERY, WITH_INIT, WITH_PARTS,
    WITH_RANGES, WITH_RETURNS, WITH_STOPS,
};

/// The name and the seeds of each kind of run.
pub const KINDS: [(&str, Range<u64>); 10] = [
    ("standard", 0..FIRST_UNDER_LOAD),
    ("load", FIRST_UNDER_LOAD..FIRST_WITH_PROGRAMS),
    ("programs", FIRST_WITH_PROGRAMS..WITH_DISCOVERY.start),
    ("discovery", WITH_DISCOVERY),
    ("pressure", UNDER_PRESSURE),
    ("stops", WITH_STOPS),
    ("init", WITH_INIT),
    ("ranges", WITH_RANGES),
    ("returns", WITH_RETURNS),
    ("parts", WITH_PARTS),
];

/// A seed in its written form: `7` for a standard run, and `KIND:7` for any other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seed(pub u64);

impl Seed {
    /// Returns the name of its kind, unless it is written as a plain number, and its number within
    /// that kind.
    pub fn split(self) -> (Option<&'static str>, u64) {
        let named = KINDS.into_iter().skip(1).find(|(_, seeds)| seeds.contains(&self.0));
        named.map_or((None, self.0), |(name, seeds)| (Some(name), self.0 - seeds.start))
    }
}

/// Splits `KIND:REST` into the seeds of that kind and the rest. Without a kind, numbers count from
/// 0 through all kinds.
///
/// # Errors
/// There is no such kind. The text lists those that exist.
pub fn split_kind(text: &str) -> Result<(Range<u64>, &str), String> {
    let Some((kind, rest)) = text.split_once(':') else { return Ok((0..u64::MAX, text)) };
    match KINDS.into_iter().find(|(name, _)| *name == kind) {
        Some((_, seeds)) => Ok((seeds, rest)),
        None => Err(format!(
            "{kind:?} is no kind of run: use {}",
            KINDS.map(|(name, _)| name).join(", ")
        )),
    }
}

impl FromStr for Seed {
    type Err = String;

    fn from_str(text: &str) -> Result<Seed, String> {
        if let Ok(seed) = text.parse() {
            return Ok(Seed(seed));
        }
        let (mut seeds, number) = split_kind(text)?;
        number.parse().ok().and_then(|number| seeds.nth(number)).map(Seed).ok_or_else(|| {
            let most = u64::MAX;
            format!(
                "{text:?} is not a seed: use a whole number from 0 to {most}, or for example \
                 discovery:7"
            )
        })
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.split() {
            (Some(kind), number) => write!(f, "{kind}:{number}"),
            (None, number) => write!(f, "{number}"),
        }
    }
}
