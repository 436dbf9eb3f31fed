//! Checks that names are unique, and that there are enough valid and invalid certificates.

use std::collections::BTreeSet;

use super::cases::Verdict;
use super::{HANDSHAKES, cases};

#[test]
fn there_are_enough_of_both_kinds() {
    let names: BTreeSet<&str> = cases::all()
        .map(|case| case.name)
        .chain(HANDSHAKES.iter().copied().flatten().map(|meeting| meeting.name))
        .collect();
    let handshakes: usize = HANDSHAKES.iter().map(|handshakes| handshakes.len()).sum();
    assert_eq!(names.len(), cases::all().count() + handshakes, "no two have one name");
    let is_good =
        |case: &&cases::Case| (case.dials, case.dialled) == (Verdict::Linked, Verdict::Linked);
    let good = cases::all().filter(is_good).count();
    assert!(good >= 8 && cases::all().count() - good >= 60, "{good} are let in");
}
