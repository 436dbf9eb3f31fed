//! Finds the faults that the failure of a program needs.
//!
//! Any fault shifts the timing of all that follows, so a failure often disappears with a fault that
//! has not caused it. Therefore:
//!
//! 1. The plan is replaced by that of another seed which has no faults or few, and fails at the
//!    same assertion.
//! 2. The last faults are left out first, since they shift nothing before them.
//! 3. A plan without some kinds of faults gets several tries, with other noise.
//! 4. Ordinary shrinking follows, until it stalls.

use core::cell::Cell;
use core::time::Duration;

use diskeyval_proto::internal::SmallSet;

use super::{Calls, Outcome, Sim, progress};
use crate::rules::invariants::RULES;
use crate::scenario::run::Ran;
use crate::schedule::plan::{Action, Plan, Rest, Setting, Step};
use crate::schedule::variants::Discovery;
use crate::search::shrink::{Shrunk, shrink_by};
use crate::trace::observe::{Rule, Violation};
use crate::workload::program::Program;

/// The tries for each plan.
const NOISES: u64 = 3;

/// A try counts as one more for each such time that it simulates.
const USUAL_RUN: Duration = Duration::from_secs(120);

/// A plan with more faults is worth replacing.
const FEW_FAULTS: usize = 25;

/// A search ends after so many tries in vain.
const STALLED: u64 = 60;

fn tries_of(simulated: Duration) -> u64 {
    1 + simulated.as_secs() / USUAL_RUN.as_secs()
}

impl Sim {
    /// Returns the settings to repeat a failure with. Where a test was stuck, they do not wait
    /// again whether it only sleeps.
    pub(super) fn to_repeat(&self, violation: &Violation, calls: &Calls) -> Sim {
        let slept =
            u32::try_from(calls.slept.as_secs()).ok().filter(|_| violation.rule == Rule::P1);
        Sim {
            patience: (self.patience.0, slept.unwrap_or(u32::MAX).min(self.patience.1)),
            checks_store: RULES.iter().any(|(rule, _)| violation.rule == *rule),
            ..self.clone()
        }
    }

    /// Looks for a later seed that fails at the same assertion: without its faults, or else with
    /// few.
    pub(super) fn simpler_failure<P: Program>(
        &self,
        failure: &Outcome,
        mut fresh: impl FnMut() -> P,
    ) -> Option<Plan> {
        let violation = failure.violation.as_ref().filter(|it| it.rule == Rule::Assert)?;
        let tries = STALLED.min(self.tries) / tries_of(failure.simulated);
        let plans = |count| (1..=count).map(|nth| self.plan(failure.seed.wrapping_add(nth)));
        let without_faults = plans(tries / 3).map(|plan| Plan {
            steps: plan.steps.iter().filter(|step| kind_of(step).is_none()).cloned().collect(),
            setting: Setting { rest: Rest::Fine, reshape: None, late: Vec::new(), ..plan.setting },
        });
        let has_few = |plan: &Plan| plan.steps.len() <= FEW_FAULTS;
        without_faults
            .chain(plans(if has_few(&failure.plan) { 0 } else { tries }).filter(has_few))
            .find(|plan| {
                let found = self.ran(plan, &mut fresh(), Vec::new(), None).violation;
                found.is_some_and(|found| identity(&found) == identity(violation))
            })
    }
}

fn kind_of(step: &Step) -> Option<&'static str> {
    step.action().map(Action::kind)
}

fn kinds_of(plan: &Plan) -> Vec<&'static str> {
    Vec::from_iter(plan.steps.iter().filter_map(kind_of).collect::<SmallSet<_>>())
}

/// Returns the rule, and the place of a panic.
fn identity(violation: &Violation) -> (&'static str, Option<String>) {
    let place = violation.what.split(": ").next().filter(|_| violation.rule == Rule::Assert);
    (violation.rule, place.map(Into::into))
}

/// Shrinks a plan, of which `first` is a run.
pub(super) fn shrink(
    plan: &Plan,
    first: Ran,
    tries: u64,
    mut run: impl FnMut(&Plan) -> Ran,
) -> Option<Shrunk> {
    let wanted = identity(first.violation.as_ref()?);
    let (mut tried, spent, mut left, all) =
        (0_u64, Cell::new(0), plan.steps.len(), plan.steps.len());
    let stalls_at = Cell::new(STALLED);
    let mut run = |plan: &Plan| {
        let mut ran = run(plan);
        ran.violation.take_if(|found| identity(found) != wanted);
        if ran.violation.is_some() && plan.steps.len() < left {
            left = plan.steps.len();
            stalls_at.set(spent.get() + STALLED);
        }
        if tried.is_multiple_of(25) {
            progress::show(&format!(
                "shrinking a failure: {left} of {all} faults and requests are left after {tried} \
                 tries"
            ));
        }
        tried += 1;
        spent.update(|spent| spent + tries_of(ran.simulated));
        ran
    };
    // Keeps no fault at first, and then bisects.
    let (mut best, mut low, mut high) = ((plan.clone(), first), 0, plan.steps.len());
    while low < high && spent.get() < tries / 2 {
        let (middle, mut early) = (if low == 0 { 0 } else { low.midpoint(high) }, plan.clone());
        early.steps.extract_if(middle.., |step| kind_of(step).is_some()).for_each(drop);
        match run(&early) {
            ran if ran.violation.is_some() => (best, high) = ((early, ran), middle),
            _ => low = middle + 1,
        }
    }
    // Leaves out all kinds, then halves of them, and so on.
    let mut groups = vec![kinds_of(&best.0)];
    while let Some(mut kinds) = groups
        .pop()
        .filter(|kinds| !kinds.is_empty() && spent.get() < stalls_at.get().min(tries / 2))
    {
        let mut fewer = best.0.clone();
        fewer.steps.retain(|step| kind_of(step).is_none_or(|kind| !kinds.contains(&kind)));
        let failure = (0..NOISES).find_map(|nth| {
            if nth > 0 {
                fewer.setting.draw_noise(best.0.setting.noise ^ nth);
            }
            Some(run(&fewer)).filter(|ran| ran.violation.is_some())
        });
        match failure {
            Some(ran) => best = (fewer, ran),
            None if kinds.len() > 1 => groups.extend([kinds.split_off(kinds.len() / 2), kinds]),
            None => {}
        }
    }
    stalls_at.set(spent.get() + STALLED);
    let plain =
        Plan { setting: Setting { reshape: None, ..best.0.setting.clone() }, ..best.0.clone() };
    if plain != best.0
        && plain.check().is_ok()
        && !kinds_of(&plain).contains(&"reshape")
        && spent.get() < tries
    {
        best = Some(run(&plain))
            .filter(|ran| ran.violation.is_some())
            .map_or(best, |ran| (plain, ran));
    }
    let mut known = Some(best.1);
    let shrunk =
        shrink_by(&best.0, &mut |plan| known.take().unwrap_or_else(|| run(plan)), &mut |_| {
            spent.get() < stalls_at.get().min(tries)
        })?;
    Some(Shrunk { tried, ..shrunk })
}

/// Names the faults of a plan that was shrunk, in a sentence.
pub(super) fn describe(plan: &Plan, is_cut_short: bool) -> String {
    let mut needs: Vec<String> =
        kinds_of(plan).into_iter().map(|kind| format!("`{kind}`")).collect();
    let setting = &plan.setting;
    let others = [
        (Discovery::of(plan).is_some(), "a rollout with discovery"),
        (setting.founders() < setting.nodes, "a node that is no member"),
        (!setting.late.is_empty(), "a node that starts late"),
        (
            setting.rest != Rest::Fine && setting.core.len() < setting.nodes,
            "a node that does not recover",
        ),
    ];
    needs.extend(
        others.into_iter().filter(|(is_needed, _)| *is_needed).map(|(_, what)| what.into()),
    );
    let some = if needs.len() > 3 || is_cut_short && needs.len() > 1 { "some of " } else { "" };
    format!(
        "The failure needs {some}{}.",
        if needs.is_empty() { "no fault".into() } else { needs.join(", ") }
    )
}
