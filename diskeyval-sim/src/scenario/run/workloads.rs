//! Runs a plan with the store's own workloads: the standard clients, or the programs with locks.

use diskeyval_checker::history::History;

use super::{Ran, invariants, run_program};
use crate::cluster::Watchers;
use crate::schedule::plan::Plan;
use crate::schedule::variants::Variants;
use crate::trace::notes::Note;
use crate::trace::observe::{Checker, Rule, Violation};
use crate::workload::callers::Callers;
use crate::workload::clients::Clients;
use crate::workload::procedures::Procedures;

/// Receives every event.
pub type Tell<'w> = Box<dyn FnMut(Note) + 'w>;

/// What a run returns in addition to its result.
#[derive(Default)]
pub struct Wanted<'w> {
    /// Receives every event.
    pub notes: Option<Tell<'w>>,
    /// Whether to record the history, and to check it separately.
    pub history: bool,
}

/// Runs a plan with the standard clients, and checks all rules.
pub fn run(plan: &Plan, wanted: Wanted<'_>) -> Ran {
    run_without(plan, wanted, &[])
}

/// Runs a plan with the standard clients, and ignores violations of these rules.
pub fn run_without(plan: &Plan, wanted: Wanted<'_>, off: &[&str]) -> Ran {
    let mut invariants = invariants(plan).without(off);
    // With two clusters, the history would mix their answers; the checkers distinguish them.
    let (checkers, history) = match has_models(plan) {
        true => (vec![&mut invariants as &mut dyn Checker], wanted.history && !plan.parts()),
        false => (Vec::new(), false),
    };
    let mut ran = run_watched(plan, checkers, Wanted { history, ..wanted });
    ran.violation = ran.violation.filter(|violation| !off.contains(&violation.rule));
    ran
}

/// Returns `true` if the reference models can follow a plan. A node that may lose what it has
/// promised keeps none of their rules, and they do not know the keys of a backup.
pub(crate) fn has_models(plan: &Plan) -> bool {
    let variants = Variants::of(plan);
    !plan.forgets() && variants.init() != Some(true) && variants.returns.is_none()
}

/// Runs a plan with the standard clients, or with the programs that it says, observed by
/// `checkers`.
pub fn run_watched<'w>(plan: &Plan, checkers: Vec<&'w mut dyn Checker>, wanted: Wanted<'w>) -> Ran {
    run_observed(plan, Watchers::new(checkers, wanted.notes), wanted.history)
}

pub(crate) fn run_observed(plan: &Plan, watchers: Watchers<'_>, with_history: bool) -> Ran {
    if Variants::of(plan).has_callers() {
        return run_program(plan, &mut Callers::default(), watchers);
    }
    if plan.setting.programs {
        return run_program(plan, &mut Procedures::new(plan), watchers);
    }
    let mut clients = Clients::new(&Variants::of(plan));
    clients.history = with_history.then(Vec::new);
    let mut ran = run_program(plan, &mut clients, watchers);
    clients.close();
    ran.asked = clients.asked;
    ran.unknown = clients.unknown;
    ran.most_in_flight = clients.most_in_flight;
    ran.history = clients.history.map(History::from_iter);
    if let (None, Some(history)) = (&ran.violation, &ran.history) {
        let report = diskeyval_checker::report::check(history);
        let found = report.violations().next().map(|found| {
            format!("the history is not linearizable, or has another violation: {found}")
        });
        let undecided = report.undecided.first();
        let undecided =
            undecided.map(|key| format!("the check of the history gave up on the key {key:?}"));
        ran.violation = found.or(undecided).map(|what| Violation::new(Rule::E1, what));
    }
    ran
}
