//! The results of a simulation.

use core::fmt;
use core::time::Duration;

use crate::schedule::plan::Plan;
use crate::trace::calls::Calls;
use crate::trace::coverage::Coverage;
use crate::trace::notes::Note;
use crate::trace::observe::Violation;
use crate::trace::picture::{self, Title, Verdict};

/// The result of one run.
#[derive(Clone, Debug)]
#[must_use = "it may tell of a violation"]
pub struct Outcome {
    /// The seed, or the `noise` of a plan that was not drawn from a seed.
    pub seed: u64,
    /// The plan that was run.
    pub plan: Plan,
    /// The rule that was violated, if any.
    pub violation: Option<Violation>,
    /// The length of the run, in simulated time.
    pub simulated: Duration,
    /// A hash of the whole run: two runs with the same digest had the same events.
    pub digest: u128,
    /// What happened in the run.
    pub coverage: Coverage,
    /// All events, in order. Empty if they were not recorded
    /// ([`Builder::trace`](super::Builder::trace)).
    pub notes: Vec<Note>,
}

/// The result of many runs.
#[derive(Clone, Debug, Default)]
#[must_use = "it may tell of a violation"]
pub struct Hunted {
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The total simulated time.
    pub simulated: Duration,
    /// What happened in all runs.
    pub coverage: Coverage,
    /// The first seed that failed, with its events.
    pub failure: Option<Outcome>,
    /// The program has made other calls when that seed was run again.
    pub(super) does_not_repeat: bool,
}

impl Hunted {
    /// Returns how the calls of the program have ended in all runs.
    pub fn calls(&self) -> &Calls {
        &self.coverage.calls
    }
}

impl Outcome {
    /// Returns how the calls of the program have ended.
    pub fn calls(&self) -> &Calls {
        &self.coverage.calls
    }

    /// Returns whether no rule was violated.
    pub fn passed(&self) -> bool {
        self.violation.is_none()
    }

    /// Returns all events, one a line. Empty if they were not recorded.
    pub fn trace(&self) -> String {
        self.notes.iter().map(|note| format!("{note}\n")).collect()
    }

    /// Returns the run as a self-contained HTML page. `command` is its heading: the command that
    /// runs it again. Returns `None` if the events were not recorded.
    pub fn html(&self, command: &str) -> Option<String> {
        let verdict = self.violation.as_ref();
        let title = Title {
            command: command.to_owned(),
            seed: self.seed,
            settings: self.plan.setting.to_string().lines().map(ToOwned::to_owned).collect(),
            verdict: verdict
                .map_or(Verdict::Passed, |violation| Verdict::Failed(violation.to_string())),
        };
        let nodes = self.plan.setting.nodes;
        (!self.notes.is_empty()).then(|| picture::draw(&title, nodes, &self.notes))
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}: ", self.seed)?;
        match &self.violation {
            Some(violation) => write!(f, "violated: {violation}"),
            None => write!(
                f,
                "no rule is violated, in {:.3?} of simulated time; {}",
                self.simulated,
                self.calls()
            ),
        }
    }
}

impl fmt::Display for Hunted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Hunted { seeds, simulated, failure, .. } = self;
        write!(f, "{seeds} seeds, {} simulated seconds: ", simulated.as_secs())?;
        match failure {
            Some(failure) => failure.fmt(f),
            None => write!(f, "no rule is violated; {}", self.calls()),
        }
    }
}
