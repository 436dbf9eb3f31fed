//! Counts how the calls of a program have ended.

use core::fmt;

use diskeyval_core::{Answer, Error, Refusal};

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
    pub(crate) accepted_writes: u64,
    /// The long sleeps of a test that have ended.
    pub(crate) slept: core::time::Duration,
    /// The refusals that no fault explains, and the reason of the first one.
    pub(crate) mistakes: u64,
    pub(crate) first_mistake: Option<String>,
}

impl Calls {
    pub(crate) fn count(&mut self, answer: &Answer) {
        let error = match answer {
            Answer::Written(result) => result.as_ref().err(),
            Answer::Batched(result) => result.as_ref().err(),
            Answer::Leased(result) => result.as_ref().err(),
            Answer::Read(result) => result.as_ref().err(),
            Answer::Viewed(result) => result.as_ref().err(),
            Answer::Scanned(result) => result.as_ref().err(),
            _ => return,
        };
        self.accepted_writes +=
            u64::from(matches!(answer, Answer::Written(Ok(_)) | Answer::Batched(Ok(_))));
        match error {
            None => self.accepted += 1,
            Some(Error::Unknown(_)) => self.unknown += 1,
            Some(Error::Refused(why)) => {
                self.refused += 1;
                if matches!(
                    why,
                    Refusal::TooLarge { .. }
                        | Refusal::BadBatch { .. }
                        | Refusal::NotApplied { .. }
                        | Refusal::BadTtl { .. }
                        | Refusal::ReversedRange
                ) {
                    self.mistakes += 1;
                    self.first_mistake.get_or_insert_with(|| why.to_string());
                }
            }
        }
    }

    pub(crate) fn add(&mut self, other: &Calls) {
        self.accepted += other.accepted;
        self.refused += other.refused;
        self.unknown += other.unknown;
        self.unfinished_runs += other.unfinished_runs;
        self.accepted_writes += other.accepted_writes;
        self.mistakes += other.mistakes;
        self.first_mistake = self.first_mistake.take().or_else(|| other.first_mistake.clone());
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
