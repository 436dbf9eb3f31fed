//! The types that parameters of faults and settings can have.

use core::ops::RangeInclusive;
use core::time::Duration;

use crate::schedule::plan::text::{number, parse_span, read_node, write_span};
use crate::schedule::plan::{Target, Victim};

/// A value that fits into one word of a schedule.
pub(crate) trait Parameter: Copy {
    fn parse(word: &str) -> Result<Self, String>;
    fn text(self) -> String;

    fn as_victim(&mut self) -> Option<&mut Victim> {
        None
    }

    /// Checks that the parameter `name` is within its range.
    fn check(self, name: &str, range: &RangeInclusive<Self>) -> Result<(), String>
    where
        Self: PartialOrd,
    {
        if range.contains(&self) {
            return Ok(());
        }
        Err(format!(
            "`{name}` is {} to {}, not {}",
            range.start().text(),
            range.end().text(),
            self.text()
        ))
    }
}

impl Parameter for u32 {
    fn parse(word: &str) -> Result<u32, String> {
        number(word)
    }

    fn text(self) -> String {
        self.to_string()
    }
}

impl Parameter for u64 {
    fn parse(word: &str) -> Result<u64, String> {
        number(word)
    }

    fn text(self) -> String {
        self.to_string()
    }
}

impl Parameter for bool {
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
    fn parse(word: &str) -> Result<Duration, String> {
        let span = parse_span(word)?;
        let fits =
            span.subsec_nanos().is_multiple_of(1_000) && u32::try_from(span.as_micros()).is_ok();
        fits.then_some(span)
            .ok_or_else(|| format!("{word:?} does not fit: say whole microseconds, up to an hour"))
    }

    fn text(self) -> String {
        write_span(self)
    }
}

/// A set of nodes, as bits. The lowest stands for the first node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct Group(pub u32);

impl Group {
    pub(crate) fn contains(self, node: usize) -> bool {
        node < 32 && self.0 & (1 << node) != 0
    }
}

impl Parameter for Group {
    fn parse(word: &str) -> Result<Group, String> {
        u32::from_str_radix(word, 2).map(Group).map_err(|_| format!("{word:?} is no set of bits"))
    }

    fn text(self) -> String {
        format!("{:b}", self.0)
    }
}

/// A node, by its number from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct Place(pub(crate) usize);

impl Parameter for Place {
    fn parse(word: &str) -> Result<Place, String> {
        read_node(word).map(Place)
    }

    fn text(self) -> String {
        Target::Node(self.0).to_string()
    }
}

/// `n2`, `leader`, or `leader/n3` with the node that is taken while there is no leader.
impl Parameter for Victim {
    fn parse(word: &str) -> Result<Victim, String> {
        let (target, fallback) = word.split_once('/').unwrap_or((word, "n1"));
        Ok(Target::parse(target)?.or(read_node(fallback)?))
    }

    fn text(self) -> String {
        match self.fallback {
            0 => self.target.to_string(),
            place => format!("{}/{}", self.target, Target::Node(place)),
        }
    }

    fn as_victim(&mut self) -> Option<&mut Victim> {
        Some(self)
    }
}
