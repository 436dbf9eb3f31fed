//! Searches small clusters exhaustively, up to a bound.
//!
//! A [`Scope`] is an [exact](crate::plan::Setting::exact) run: real engines, the rules of the
//! simulator, and nothing left to chance. Before each of its steps the explorer tries every *move*
//! that changes the step: a message is late or lost, a disk or a timer is late, an election starts
//! early, a node crashes with some of its unsynced data. It visits all runs with no move, then all
//! with one, then with two, so a violation is found with the fewest. This is delay-bounded search.
//!
//! Moves are faults of a [`Plan`], so a violation is an ordinary schedule.
//!
//! ```
//! use diskeyval_sim::internal::explore::{Bounds, End, Scope, explore};
//!
//! let scope = Scope::named("election").expect("a ready-made scope");
//! let explored = explore(&scope, &Bounds { moves: 0, ..Bounds::default() }, &|_| true);
//! assert!(matches!(explored.end, End::Finished));
//! ```

mod moves;
mod scopes;
mod search;
mod state;

pub use moves::Move;
pub use scopes::Scope;
pub use search::explore;

use crate::schedule::plan::Plan;
use crate::trace::observe::Violation;

/// How far a search goes.
#[derive(Clone, Debug)]
pub struct Bounds {
    /// The most moves in one run.
    pub moves: u32,
    /// Runs with at most this many moves have a recovery phase, which checks progress and takes
    /// most of their time.
    pub recovering: u32,
    /// The search gives up after about this many states.
    pub states: u64,
    /// It gives up if the hashes of the states take about this many bytes.
    pub memory: u64,
    /// The number of threads.
    pub jobs: usize,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds { moves: 1, recovering: 1, states: u64::MAX, memory: 1 << 30, jobs: 1 }
    }
}

/// How much a search has done. The counts of a finished one do not depend on the number of threads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counts {
    /// The number of moves in the runs that it visits now, or has visited last.
    pub moves: u32,
    /// The runs that were begun.
    pub runs: u64,
    /// Those of them that were left at a state that another run had reached.
    pub merged: u64,
    /// The states that were checked in the fault phase: one after each step in which a node took a
    /// turn.
    pub states: u64,
}

/// The result of a search.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Explored {
    /// Why it has ended.
    pub end: End,
    /// How much it has done.
    pub counts: Counts,
}

/// Why a search has ended.
#[derive(Clone, Debug)]
pub enum End {
    /// No run within the bound of moves violates a rule.
    Finished,
    /// This plan violates a rule.
    Violated(Box<Plan>, Violation),
    /// [`Bounds::states`] was reached.
    OutOfStates,
    /// [`Bounds::memory`] was reached.
    OutOfMemory,
    /// The caller has ended it.
    Cancelled,
}
