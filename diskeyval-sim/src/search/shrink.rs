//! Makes a failing plan as small as possible, as long as it violates the same rule.

mod smaller;

use crate::scenario::run::Ran;
#[cfg(feature = "simulator")]
use crate::scenario::run::{Wanted, has_models, invariants, run_watched, run_without};
use crate::schedule::plan::Plan;
use crate::trace::observe::Time;
use crate::trace::observe::Violation;
use crate::workload::story::Story;
pub(crate) use smaller::Smaller;

/// The result of shrinking.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The smallest plan that was found.
    pub plan: Plan,
    /// The violation that it leads to.
    pub violation: Violation,
    /// The number of plans that were tried.
    pub tried: u64,
}

/// Shrinks a plan with the standard clients; `None` if it does not fail. Calls `go_on` before each
/// attempt with the number of attempts so far; `false` ends the search.
#[cfg(feature = "simulator")]
pub fn shrink(plan: &Plan, off: &[&str], go_on: &mut dyn FnMut(u64) -> bool) -> Option<Shrunk> {
    let shrunk = shrink_by(plan, &mut |plan| run_without(plan, Wanted::default(), off), go_on)?;
    let (mut rules, mut story) = (invariants(&shrunk.plan).without(off), Story::default());
    let rules = has_models(&shrunk.plan).then_some(&mut rules as _);
    let ran = run_watched(
        &shrunk.plan,
        rules.into_iter().chain([&mut story as _]).collect(),
        Wanted::default(),
    );
    Some(Shrunk {
        violation: story.explain(shrunk.violation, Time(0) + ran.simulated, true),
        ..shrunk
    })
}

/// Shrinks a plan that fails when `run` runs it; `None` if it does not fail.
pub fn shrink_by(
    plan: &Plan,
    run: &mut dyn FnMut(&Plan) -> Ran,
    go_on: &mut dyn FnMut(u64) -> bool,
) -> Option<Shrunk> {
    let first = run(plan);
    let mut violation = first.violation?;
    let mut smaller = Smaller::than(plan.clone());
    // If it fails in the fault phase, nothing that is planned later matters.
    if first.simulated < plan.setting.hostile {
        smaller = smaller.ending(first.simulated);
    }
    let mut tried = 0;
    while let Some(candidate) = smaller.next().filter(|_| go_on(tried)) {
        tried += 1;
        let found = run(candidate).violation.filter(|found| found.rule == violation.rule);
        smaller.judge(found.is_some());
        if let Some(found) = found {
            violation = found;
        }
    }
    Some(Shrunk { plan: smaller.best().clone(), violation, tried })
}
