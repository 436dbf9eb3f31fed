//! Finds mutants by crashes and corruption, instead of by seeds.

use diskeyval_sim::images::{self, rot};

use crate::images::on_all_cores;
use crate::rot::{default_wanted, rot_on_all_cores};

/// Used in place of a rule: while the run was recorded, a node did not recover from a crash.
const RUN: &str = "run";

/// A kind of numbered cases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    Images,
    Rot,
}

impl By {
    /// Checks all cases, or only one. Returns the number of the first that fails, and its rule.
    pub(super) fn first_violation(self, only: Option<u64>, jobs: usize) -> Option<(u64, String)> {
        match self {
            By::Images => by_images(only, jobs),
            By::Rot => by_rot(only, jobs),
        }
    }
}

fn by_images(only: Option<u64>, jobs: usize) -> Option<(u64, String)> {
    // With a mutant, the run itself may fail.
    let recording = match images::record() {
        Ok(recording) => recording,
        Err(_) => return Some((0, RUN.into())),
    };
    let tally = on_all_cores(&recording, jobs, 1, only, 1);
    tally.failed.first().map(|failed| (failed.image, rule(&failed.what)))
}

fn by_rot(only: Option<u64>, jobs: usize) -> Option<(u64, String)> {
    let beds = match rot::beds() {
        Ok(beds) => beds,
        Err(_) => return Some((0, RUN.into())),
    };
    // All cases take minutes, and most mutants fail at many neighbouring bytes.
    [101, 1].into_iter().find_map(|every| {
        let tally = rot_on_all_cores(&beds, jobs, &rot::Wanted { only, every, ..default_wanted() });
        tally.failed.first().map(|failed| (failed.case, rule(&failed.what)))
    })
}

/// Returns the name of the rule at the beginning of a message.
fn rule(what: &str) -> String {
    match what.split_once([':', ',']) {
        Some((rule, _)) if rule.len() <= 3 => rule.into(),
        _ => "R4".into(),
    }
}
