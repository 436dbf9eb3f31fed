//! The simulator finds the bugs of the example with its default settings. `.ci/release examples`
//! tries more seeds.

#[path = "../../examples/five_bugs/service.rs"]
mod service;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::Test;
use service::{BUGS, Bug};

#[test]
fn each_bug_is_found_and_the_failure_lists_what_has_caused_it() {
    let sim = Sim::builder().build().expect("possible");
    for (bug, symptom) in BUGS {
        let hunted = sim.hunt(0..100, || Test::new(|cluster| service::test(cluster, Some(bug))));
        let failure = hunted.expect("there are seeds").failure.expect(symptom).to_string();
        let cause = match bug {
            Bug::RepeatsUnknown => "got `Unknown` for its write of `charges/",
            Bug::IgnoresToken => "lost the lock `ledger`",
            Bug::LeaderAsLock | Bug::ReadsThenWrites | Bug::IgnoresGap => "",
        };
        assert!(failure.contains(symptom) && failure.contains(cause), "{bug:?}: {failure}");
    }
}

#[test]
fn the_correct_service_passes() {
    Sim::builder()
        .build()
        .expect("possible")
        .assert_clean(0..3, || Test::new(|cluster| service::test(cluster, None)));
}

/// As the fuzz target in the manual.
#[test]
fn the_correct_service_passes_with_the_bytes_of_a_fuzzer() {
    let sim =
        Sim::builder().nodes(3).time(std::time::Duration::from_secs(5)).build().expect("possible");
    for bytes in [Vec::new(), (0..=255).cycle().step_by(37).take(20_000).collect()] {
        let outcome = sim.run_plan(
            &sim.plan_of_bytes(&bytes),
            &mut Test::new(|cluster| service::test(cluster, None)),
        );
        let outcome = outcome.expect("a possible plan");
        assert!(outcome.passed(), "{outcome}");
    }
}
