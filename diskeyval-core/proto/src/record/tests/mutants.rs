//! A node that misbehaves is found by its full recording.

use core::assert_matches;
use std::process::Command;

use super::*;
use crate::mutants::{Mutant, arm};

/// Mutants, each with the commands that make n1 misbehave.
const CASES: &[(&str, &str)] = &[
    ("vote-before-durable", "transfer n2 n3"),
    ("ack-before-durable", "set n2 k v"),
    ("counts-own-volatile", "transfer n2 n1\nhold-disk n1 n3\nset n1 k v"),
];

#[test]
fn a_correct_engine_differs_from_the_recorded_mutant() {
    // A mutant acts in all threads, so this test has a process of its own.
    if std::env::var_os("ARMED").is_none() {
        let name = "record::tests::mutants::a_correct_engine_differs_from_the_recorded_mutant";
        let mut alone = Command::new(std::env::current_exe().expect("this program"));
        let done = alone.args(["--exact", name]).env("ARMED", "each").output().expect("it runs");
        let said = String::from_utf8_lossy(&done.stdout);
        return assert!(said.contains("1 passed"), "{said}");
    }
    for (name, commands) in CASES {
        let mutant = Mutant::from_name(name).expect(name);
        arm(Some(mutant));
        let file = played(&format!("cluster 3\ndisk\nstart\nelect n2\n{commands}")).recording("n1");
        assert_matches!(replayed(&file), Ok((Step::Over { .. }, _)), "{name}");
        arm(None);
        assert_matches!(replayed(&file), Ok((Step::Differs(_), _)), "{name}");
    }
}
