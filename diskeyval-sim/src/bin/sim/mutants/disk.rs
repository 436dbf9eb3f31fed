//! Finds mutants by crashes and corruption, instead of by seeds.

use diskeyval_sim::internal::images::{self, rot};

use super::time_limit::TimeLimit;
use crate::hunt::in_parts;
use crate::rot::default_wanted;

/// Used in place of a rule: while the run was recorded, a node did not recover from a crash.
const RUN: &str = "run";

/// A search of all cases looks at the time this often.
const SLICES: u64 = 32;

/// A kind of numbered cases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    Images,
    Rot,
}

impl By {
    /// Checks one case. Returns its number and the rule if it fails.
    pub(super) fn check(self, number: u64) -> Option<(u64, String)> {
        self.first_violation(
            &[Slice { only: Some(number), every: 1, part: (0, 1) }],
            1,
            TimeLimit::start(None),
        )
    }

    /// Checks all cases until one fails. Returns its number and the rule.
    pub(super) fn search(self, jobs: usize, limit: TimeLimit) -> Option<(u64, String)> {
        // All cases take minutes, and most mutants fail at many neighbouring cases.
        let sample = Slice { only: None, every: 101, part: (0, 1) };
        let all = (0..SLICES).map(|slice| Slice { only: None, every: 1, part: (slice, SLICES) });
        self.first_violation(&Vec::from_iter([sample].into_iter().chain(all)), jobs, limit)
    }

    fn first_violation(
        self,
        slices: &[Slice],
        jobs: usize,
        limit: TimeLimit,
    ) -> Option<(u64, String)> {
        let search = |check: &(dyn Fn(Slice) -> Option<(u64, String)> + Sync)| {
            let mut slices = slices.iter().take_while(|_| limit.has_time());
            slices.find_map(|slice| {
                in_parts(jobs, |part| check(slice.divide(part))).into_iter().flatten().min()
            })
        };
        // With a mutant, the run itself may fail.
        match self {
            By::Images => {
                let Ok(recording) = images::record() else { return Some((0, RUN.into())) };
                search(&|Slice { only, every, part }| {
                    let tally = images::enumerate(
                        &recording,
                        images::Wanted { every, part, only, enough: 1 },
                    );
                    tally.failed.first().map(|failed| (failed.image, rule(&failed.what)))
                })
            }
            By::Rot => {
                let Ok(beds) = rot::beds() else { return Some((0, RUN.into())) };
                search(&|Slice { only, every, part }| {
                    let tally =
                        rot::rot(&beds, &rot::Wanted { only, every, part, ..default_wanted() });
                    tally.failed.first().map(|failed| (failed.case, rule(&failed.what)))
                })
            }
        }
    }
}

/// Cases that are checked without a look at the time.
#[derive(Clone, Copy)]
struct Slice {
    only: Option<u64>,
    every: u64,
    /// Its number, and the number of all parts.
    part: (u64, u64),
}

impl Slice {
    /// Returns the share of one thread.
    fn divide(self, (thread, threads): (u64, u64)) -> Slice {
        Slice { part: (self.part.0 * threads + thread, self.part.1 * threads), ..self }
    }
}

/// Returns the name of the rule at the beginning of a message.
fn rule(what: &str) -> String {
    match what.split_once([':', ',']) {
        Some((rule, _)) if rule.len() <= 3 => rule.into(),
        _ => "R4".into(),
    }
}
