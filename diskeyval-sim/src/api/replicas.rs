//! Runs with discovery by their seeds, and their scopes by name. They are plans and scopes like any other.

use core::ops::Range;

use crate::scenario::run::{Ran, Tell, Wanted};
use crate::schedule::draw::{WITH_DISCOVERY, Wishes, replicas_of};
use crate::search::explore::{Bounds, End, Scope};
use crate::trace::observe::Violation;

/// The first seed of these runs.
pub const FIRST: u64 = WITH_DISCOVERY.start;

/// Their seeds. The next 2^60 are runs under pressure, and the rest ordinary ones.
pub const SEEDS: Range<u64> = WITH_DISCOVERY;

/// The names of the scopes.
pub const SCOPES: [&str; 2] = ["discovery-founding", "discovery-replacing"];

/// Receives a line for every event.
pub type Trace<'t> = Option<&'t mut dyn FnMut(String)>;

/// Draws a plan with discovery from a seed, runs it, and checks its rules.
pub fn run(seed: u64, trace: Trace<'_>) -> Ran {
    let notes =
        trace.map(|trace| Box::new(|note: crate::trace::notes::Note| trace(note.to_string())) as Tell<'_>);
    crate::scenario::run::run(&replicas_of(seed, &Wishes::default()), Wanted { notes, history: false })
}

/// Visits all runs of one of the [`SCOPES`] with at most so many moves, and returns their number.
///
/// # Errors
/// The first violation, with its schedule.
pub fn explore(scope: &str, moves: u32, jobs: usize) -> Result<u64, Violation> {
    let scope = Scope::named(SCOPES[usize::from(scope != SCOPES[0])]).expect("a ready-made scope");
    let bounds = Bounds { moves, recovering: moves, memory: u64::MAX, jobs, ..Bounds::default() };
    let explored = crate::search::explore::explore(&scope, &bounds, &|_| true);
    match explored.end {
        End::Violated(plan, Violation { rule, what }) => {
            Err(Violation { rule, what: format!("{what}\n{plan}") })
        }
        _ => Ok(explored.counts.runs),
    }
}
