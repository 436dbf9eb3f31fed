//! Each fault that is aimed at programs reveals its bug. `.ci/release examples` also tries the
//! cures with many seeds.

#[path = "../../examples/aimed_faults/programs.rs"]
mod programs;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::Test;

#[test]
fn each_bug_is_found_by_default_and_needs_its_fault() {
    let sim = Sim::builder().build().expect("possible");
    for (fault, symptom) in programs::FAULTS {
        let test = |has_bug| Test::new(move |cluster| programs::test(cluster, fault, has_bug));
        let mut failure = sim.hunt(0..100, || test(true)).expect("seeds").failure.expect(fault);
        assert!(failure.to_string().contains(symptom), "{failure}");
        if fault == "crash-writer" {
            assert!(failure.to_string().contains(", after its write of `paid/8`"), "{failure}");
        }
        let cured = sim.run_plan(&failure.plan, &mut test(false)).expect("possible");
        assert!(cured.passed(), "the cure for {fault}: {cured}");
        // A rollout with discovery also sends signals and deploys.
        let is_of_rollout = ["terminate", "deploy"].contains(&fault);
        let is_cause =
            |line: String| line.contains(fault) || is_of_rollout && line.contains("discovery");
        failure.plan.steps.retain(|step| !is_cause(step.to_string()));
        let without = sim.run_plan(&failure.plan, &mut test(true)).expect("possible");
        assert!(without.passed(), "without {fault}: {without}");
    }
}
