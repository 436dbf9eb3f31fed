//! Checks linearizability: whether there is an order of the operations, each taking effect between
//! its call and its return, that explains all answers.
//!
//! Linearizability is local: since every operation concerns one key, a history is linearizable if
//! it is so for each key. So each key is checked by itself, as a register that is absent at first.
//! An operation with an unknown outcome may take effect at any time after its call, or never. A
//! refused one has no effect.

use crate::history::Operation;

mod search;
mod step;
mod window;
mod zones;

pub(crate) use step::{Step, Values};

use search::Found;

/// Limits the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The number of search steps for each key. A million take less than a second and about 50
    /// megabytes.
    pub steps: u64,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { steps: 2_000_000 }
    }
}

/// The result for one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Some order explains all answers.
    Linearizable,
    /// No order does.
    Violated(Window),
    /// The budget was used up before the result was known.
    Undecided,
}

/// A small set of operations that cannot be explained together. Irrelevant ones are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The operations, as indexes in ascending order.
    pub operations: Vec<usize>,
    /// The operation whose answer made the set inexplicable.
    pub culprit: usize,
    /// The number of operations that had been answered before it; they can be explained together.
    pub explained: usize,
}

/// Checks operations on one key.
pub fn check<'h>(operations: impl IntoIterator<Item = &'h Operation>, budget: Budget) -> Verdict {
    let mut values = Values::default();
    let steps: Vec<(usize, Step)> = operations
        .into_iter()
        .enumerate()
        .filter_map(|(at, operation)| Some((at, Step::of(operation, &mut values)?)))
        .collect();
    check_steps(&steps, budget)
}

/// Checks steps, each with the index that the result uses for it.
pub(crate) fn check_steps(steps: &[(usize, Step)], budget: Budget) -> Verdict {
    let bare: Vec<Step> = steps.iter().map(|&(_, step)| step).collect();
    match search::search(&bare, &mut budget.steps.clone()) {
        Found::Order => Verdict::Linearizable,
        Found::Nothing => Verdict::Undecided,
        Found::None => Verdict::Violated(window::narrow(steps, budget.steps)),
    }
}
