//! A node that misbehaves is found by its full recording.

use core::assert_matches;
use std::process::Command;

use super::*;
use crate::mutants::{Mutant, arm};

/// Each mutant with the rule that n1 breaks, and how it comes to that.
const CASES: &[(&str, &str, &str)] = &[
    ("vote-before-durable", "S4", "transfer n2 n3"),
    ("ack-before-durable", "S4", "set n2 k v"),
    ("step-down-forgets-vote", "S2", "transfer n2 n3"),
    ("counts-own-volatile", "S9", "transfer n2 n1\nhold-disk n1 n3\nset n1 k v"),
];

#[test]
fn the_replay_names_the_rule_and_its_script_fails() {
    // A mutant acts in all threads, so this test has a process of its own.
    if std::env::var_os("ARMED").is_none() {
        let name = "record::tests::mutants::the_replay_names_the_rule_and_its_script_fails";
        let mut alone = Command::new(std::env::current_exe().expect("this program"));
        let done = alone.args(["--exact", name]).env("ARMED", "each").output().expect("it runs");
        let said = String::from_utf8_lossy(&done.stdout);
        return assert!(said.contains("1 passed"), "{said}");
    }
    for (name, rule, commands) in CASES {
        let mutant = Mutant::from_name(name).expect(name);
        arm(Some(mutant));
        let file = played(&format!("cluster 3\ndisk\nstart\nelect n2\n{commands}")).recording("n1");
        let mut replay = open(&file).expect("a recording");
        let broken = loop {
            let is_member = replay.engine().is_member();
            match replay.step().expect("a recording") {
                // No script begins before the bootstrap.
                Step::Broken(broken) if is_member => break broken,
                Step::Broken(_) | Step::Matches => {}
                other => panic!("{name} breaks no rule: {other:?}"),
            }
        };
        assert_eq!(broken.rule, *rule, "{name}: {broken}");
        let script = to_script(open(&file).expect("a recording"), replay.turns(), 30).expect(name);
        let failure = std::panic::catch_unwind(|| drop(played(&script))).expect_err(&script);
        assert!(
            failure
                .downcast_ref::<String>()
                .is_some_and(|why| why.contains(&format!("breaks rule {rule} "))),
            "{name}"
        );

        arm(None);
        played(&script);
        // The correct engine does something else with the same inputs.
        assert_matches!(replayed(&file), Ok((Step::Differs(_) | Step::Over { .. }, _)), "{name}");
    }
}
