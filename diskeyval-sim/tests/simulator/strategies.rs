//! Whatever faults and requests there are, no rule is violated, and all answers can be explained.
//! proptest shrinks a plan that fails.
//!
//! `PROPTEST_RNG_SEED=$RANDOM PROPTEST_CASES=1000 cargo test --release -p diskeyval-sim --test
//! simulator strategies`

use core::time::Duration;

use diskeyval_sim::draw::Wishes;
use diskeyval_sim::plan::{Plan, Setting, What};
use diskeyval_sim::run::{Wanted, run};
use diskeyval_sim::strategies::{plans_with, steps};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{TestCaseResult, TestRunner};

/// Few cases, since each is a whole run, unless `PROPTEST_CASES` is set. The number of shrinking
/// steps is not limited.
fn config() -> ProptestConfig {
    let usual = ProptestConfig::default();
    let few = if crate::sample::is_sample() { 2 } else { 12 };
    let cases = if std::env::var_os("PROPTEST_CASES").is_some() { usual.cases } else { few };
    ProptestConfig { cases, max_shrink_iters: 5000, failure_persistence: None, ..usual }
}

fn short() -> Wishes {
    Wishes { hostile: Some(Duration::from_secs(6)), ..Wishes::default() }
}

fn is_linearizable(plan: &Plan) -> TestCaseResult {
    let ran = run(plan, Wanted { history: true, ..Wanted::default() });
    prop_assert_eq!(ran.violation, None, "by this schedule:\n{}", plan);
    // If nodes lose what they promised, no rule holds, and it is enough that nothing panicked. With
    // two clusters, there is no single history.
    if plan.forgets() || plan.parts() {
        return Ok(());
    }
    let history = ran.history.expect("it was wanted");
    let report = diskeyval_sim::check(&history);
    prop_assert!(report.is_clean(), "{}\nby this schedule:\n{}", report, plan);
    Ok(())
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn every_run_of_every_plan_is_linearizable(plan in plans_with(short())) {
        is_linearizable(&plan)?;
    }

    #[test]
    fn every_run_with_fixed_settings_is_linearizable(
        steps in steps(&Setting { hostile: Duration::from_secs(4), ..Setting::plain(3) })
    ) {
        let setting = Setting { hostile: Duration::from_secs(4), ..Setting::plain(3) };
        is_linearizable(&Plan { setting, steps })?;
    }
}

/// `.cargo/config.toml` sets the seed for all property tests of the workspace.
#[test]
fn property_tests_draw_the_same_cases_in_each_run() {
    let draw =
        || any::<[u64; 4]>().new_tree(&mut TestRunner::new(config())).expect("numbers").current();
    assert_eq!(draw(), draw(), "set PROPTEST_RNG_SEED");
}

/// Shrinking leaves only what is needed for the failure.
#[test]
fn proptest_shrinks_plans_to_what_matters() {
    let writes =
        |plan: &Plan| plan.steps.iter().filter(|step| matches!(step.what, What::Ask(_))).count();
    let mut runner = TestRunner::deterministic();
    let mut tree = any::<Plan>().new_tree(&mut runner).expect("a plan");
    assert!(writes(&tree.current()) > 50);
    // The plan fails if it has three requests: first as it was drawn, then each proposal.
    let mut more = tree.simplify();
    while more {
        more = if writes(&tree.current()) >= 3 { tree.simplify() } else { tree.complicate() };
    }
    let smallest = tree.current();
    assert_eq!((smallest.steps.len(), writes(&smallest)), (3, 3), "{smallest}");
    assert_eq!(
        (smallest.setting.noise, smallest.setting.torn, smallest.setting.steady),
        (0, 0, false)
    );
}
