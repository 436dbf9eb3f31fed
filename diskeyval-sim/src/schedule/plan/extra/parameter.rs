//! The types that parameters of faults and settings can have.

use core::ops::RangeInclusive;
use core::time::Duration;

use crate::schedule::plan::text::{number, parse_span, write_span};

/// A value that fits into 32 bits, and into one word of a schedule.
pub(super) trait Parameter: Copy + PartialOrd {
    fn to_bits(self) -> u32;
    fn from_bits(bits: u32) -> Self;
    fn parse(word: &str) -> Result<Self, String>;
    fn text(self) -> String;

    /// Checks that the parameter `name` is within its range.
    fn check(self, name: &str, range: &RangeInclusive<Self>) -> Result<(), String> {
        if range.contains(&self) {
            return Ok(());
        }
        Err(format!("`{name}` is {} to {}, not {}", range.start().text(), range.end().text(), self.text()))
    }
}

impl Parameter for u32 {
    fn to_bits(self) -> u32 {
        self
    }

    fn from_bits(bits: u32) -> u32 {
        bits
    }

    fn parse(word: &str) -> Result<u32, String> {
        number(word)
    }

    fn text(self) -> String {
        self.to_string()
    }
}

impl Parameter for bool {
    fn to_bits(self) -> u32 {
        self.into()
    }

    fn from_bits(bits: u32) -> bool {
        bits != 0
    }

    fn parse(word: &str) -> Result<bool, String> {
        match word {
            "yes" | "no" => Ok(word == "yes"),
            _ => Err(format!("{word:?} is not understood: say yes or no")),
        }
    }

    fn text(self) -> String {
        if self { "yes" } else { "no" }.into()
    }
}

/// In whole microseconds, up to 71 minutes.
impl Parameter for Duration {
    fn to_bits(self) -> u32 {
        u32::try_from(self.as_micros()).unwrap_or(u32::MAX)
    }

    fn from_bits(bits: u32) -> Duration {
        Duration::from_micros(bits.into())
    }

    fn parse(word: &str) -> Result<Duration, String> {
        let span = parse_span(word)?;
        let fits = Duration::from_bits(span.to_bits()) == span;
        fits.then_some(span)
            .ok_or_else(|| format!("{word:?} does not fit: say whole microseconds, up to an hour"))
    }

    fn text(self) -> String {
        write_span(self)
    }
}

/// A set of nodes, as bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub(crate) struct Group(pub(crate) u32);

impl Group {
    pub(crate) fn contains(self, node: usize) -> bool {
        node < 32 && self.0 & (1 << node) != 0
    }
}

impl Parameter for Group {
    fn to_bits(self) -> u32 {
        self.0
    }

    fn from_bits(bits: u32) -> Group {
        Group(bits)
    }

    fn parse(word: &str) -> Result<Group, String> {
        u32::from_str_radix(word, 2).map(Group).map_err(|_| format!("{word:?} is no set of bits"))
    }

    fn text(self) -> String {
        format!("{:b}", self.0)
    }
}
