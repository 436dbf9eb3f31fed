use alloc::vec;

use super::*;
use crate::fleet::replicas::ReplicaState;
use crate::fleet::replicas::tests::{MEMBER, address, answer_with, at, listing, probe};

/// Checks a process of the node `a`, which the log has at the first address.
fn check(replicas: &mut Replicas, boot: u128, second: u32) -> Authenticity {
    let (id, first) = (NodeId::new("a").expect("a name"), address(1));
    replicas.check_process(
        Process { id: &id, incarnation: Incarnation(1), boot, address: Some(&first) },
        at(second),
    )
}

#[test]
fn only_an_unlisted_replica_that_may_not_found_reports_its_address() {
    let mut replicas = listing(1);
    replicas.names.own_address = Some(address(9));
    answer_with(&mut replicas, 0, &[(1, "a", probe(1, MEMBER))]);
    let reports = |(boot, state)| {
        replicas.details(&probe(boot, state), at(0)).addresses.contains(&(address(9), 0))
    };
    assert_eq!(
        [(2, ReplicaState::Waiting), (2, MEMBER), (2, ReplicaState::Blank), (1, MEMBER)]
            .map(reports),
        [true, true, false, false]
    );
}

#[test]
fn a_stored_address_is_dialled_only_if_it_is_listed_or_no_listed_one_answers() {
    let mut replicas = listing(1);
    replicas.set_addresses_from_log(vec![address(1), address(2)], at(0));
    let dialled = |replicas: &Replicas, second| {
        [1, 2, 3].map(|nth| replicas.may_dial(&address(nth), at(second)))
    };
    assert_eq!([dialled(&replicas, 0), dialled(&replicas, 3)], [[true, false, true], [true; 3]]);
    answer_with(&mut replicas, 0, &[]);
    assert_eq!(dialled(&replicas, 0), [true; 3]);
    answer_with(&mut replicas, 1, &[(1, "a", probe(1, MEMBER))]);
    assert_eq!(dialled(&replicas, 60), [true, false, true]);
}

#[test]
fn a_process_beside_a_listed_rival_is_a_clone_until_it_is_listed() {
    let mut replicas = listing(2);
    assert_eq!(check(&mut replicas, 2, 0), Authenticity::Unknown);
    answer_with(&mut replicas, 0, &[(1, "a", probe(1, MEMBER))]);
    assert_eq!(
        [1, 2].map(|boot| check(&mut replicas, boot, 0)),
        [Authenticity::Original, Authenticity::Cloned(address(1))]
    );
    answer_with(&mut replicas, 1, &[]);
    assert_eq!(check(&mut replicas, 2, 1), Authenticity::Cloned(address(1)));
    answer_with(&mut replicas, 2, &[(2, "a", probe(2, MEMBER))]);
    assert_eq!(check(&mut replicas, 2, 2), Authenticity::Original);
}

#[test]
fn a_replica_that_has_moved_is_no_clone_of_its_previous_process() {
    let mut replicas = listing(1);
    answer_with(&mut replicas, 0, &[(1, "a", probe(1, MEMBER))]);
    assert_eq!(check(&mut replicas, 2, 1), Authenticity::Unknown);
    answer_with(&mut replicas, 1, &[]);
    assert_eq!(check(&mut replicas, 2, 1), Authenticity::Original);
}

#[test]
fn a_process_that_answers_before_its_address_is_listed_again_is_no_clone_of_itself() {
    let mut replicas = listing(1);
    answer_with(&mut replicas, 0, &[(1, "a", probe(1, MEMBER))]);
    replicas.list(vec![], None, at(1));
    assert_eq!(check(&mut replicas, 2, 1), Authenticity::Unknown);
    answer_with(&mut replicas, 1, &[(1, "a", probe(2, MEMBER))]);
    replicas.list(vec![address(1)], None, at(2));
    assert_eq!(check(&mut replicas, 2, 2), Authenticity::Original);
}
