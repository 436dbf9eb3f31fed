//! Counts how the calls of a program have ended.

use core::fmt;

use diskeyval_core::{Answer, Error, Refusal};

use super::observe::{Rule, Time, Violation};

/// How the reads, writes and leases of a program have ended. A transaction or a lock makes several.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Calls {
    /// Those that returned `Ok`.
    pub accepted: u64,
    /// Those that had no effect.
    pub refused: u64,
    /// Those whose outcome is unknown.
    pub unknown: u64,
    /// The runs that ended before the program was done, since the faults had destroyed a majority.
    pub unfinished_runs: u64,

    /// The long sleeps of a test that have ended.
    pub(crate) slept: core::time::Duration,
    /// The refusals that no state of the store can mend, and the reason of the first one.
    pub(crate) mistakes: u64,
    pub(crate) first_mistake: Option<String>,
}

impl Calls {
    pub(crate) fn count(&mut self, at: Time, answer: &Answer) {
        let error = match answer {
            Answer::Written(result) => result.as_ref().err(),
            Answer::Batched(result) => result.as_ref().err(),
            Answer::Leased(result) => result.as_ref().err(),
            Answer::Read(result) => result.as_ref().err(),
            Answer::Viewed(result) => result.as_ref().err(),
            Answer::Scanned(result) => result.as_ref().err(),
            Answer::Watched(Err(error)) => Some(error),
            _ => return,
        };

        match error {
            None => self.accepted += 1,
            Some(Error::Unknown(_)) => self.unknown += 1,
            Some(Error::Refused(why)) => {
                self.refused += 1;
                if let Some(variant) = mistake(why) {
                    self.mistakes += 1;
                    self.first_mistake.get_or_insert_with(|| {
                        format!("`{variant}` at {:.3?}: {why}", at.since(Time(0)))
                    });
                }
            }
        }
    }

    /// Checks that the program has made no invalid call.
    pub(crate) fn check(&self) -> Result<(), Violation> {
        let Some(first) = &self.first_mistake else { return Ok(()) };
        let what = format!(
            "the program has made an invalid call, which no retry can mend: {first}. Invalid \
             calls: {}. If the test means to make them, allow that with \
             `Builder::without([\"P3\"])`",
            self.mistakes
        );
        Err(Violation::new(Rule::P3, what))
    }

    pub(crate) fn add(&mut self, other: &Calls) {
        self.accepted += other.accepted;
        self.refused += other.refused;
        self.unknown += other.unknown;
        self.unfinished_runs += other.unfinished_runs;

        self.mistakes += other.mistakes;
        self.first_mistake = self.first_mistake.take().or_else(|| other.first_mistake.clone());
    }
}

/// Returns the name of a refusal that the call itself has caused.
fn mistake(why: &Refusal) -> Option<&'static str> {
    match why {
        Refusal::TooLarge { .. } => Some("TooLarge"),
        Refusal::BadBatch { .. } => Some("BadBatch"),
        Refusal::BadTtl { .. } => Some("BadTtl"),
        Refusal::ReversedRange => Some("ReversedRange"),
        _ => None,
    }
}

impl fmt::Display for Calls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} calls were accepted, {} refused, {} unknown",
            self.accepted, self.refused, self.unknown
        )?;
        if self.unfinished_runs > 0 {
            write!(
                f,
                "; runs that lost their majority for good before the program was done: {}",
                self.unfinished_runs
            )?;
        }
        self.first_mistake
            .iter()
            .try_for_each(|why| write!(f, "; {} were invalid, the first: {why}", self.mistakes))
    }
}
