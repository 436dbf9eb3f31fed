//! The bootstrap, and changes of the members.

use super::*;

#[test]
fn s12_a_genesis_names_all_and_binds_a_majority() {
    for bad in [[Some(1), None, None], [None, Some(2), Some(3)], [Some(1), Some(7), None]] {
        Script::new().next_breaks("S12", |script| script.elect(0, 1, &[1], &genesis(1, 9, bad)));
    }
    Script::new().next_breaks("S12", |script| script.elect(0, 1, &[1], &noop(1)));
}

#[test]
fn s12_only_a_copy_follows_an_uncommitted_genesis() {
    let mut script = Script::new();
    script.elect(0, 1, &[1], &genesis(1, 9, ALL));
    script.next_breaks("S12", |script| script.keep(0, &[entry(2, &noop(1))]));
    let mut script = Script::new();
    script.elect(0, 1, &[1], &genesis(1, 9, ALL));
    script.elect(0, 2, &[1], &genesis(2, 9, ALL));
    script.next_breaks("S12", |script| script.elect(0, 3, &[1], &genesis(3, 8, ALL)));
}

/// `n3` is not bound yet.
fn with_an_empty_seat() -> Script {
    let mut script = Script::new();
    let some = [Some(1), Some(2), None];
    script.elect(0, 1, &[1], &genesis(1, 9, some));
    script.keep(1, &[entry(1, &genesis(1, 9, some))]);
    script.commit(0, 1);
    script.keep(0, &[entry(2, &noop(1))]);
    script.keep(1, &[entry(2, &noop(1))]);
    script.commit(0, 2);
    script.legal()
}

#[test]
fn s12_a_member_slot_is_bound_to_an_incarnation_of_its_node() {
    let mut script = with_an_empty_seat();
    script.keep(0, &[entry(3, &members(1, ALL))]);
    script = script.legal();
    // Another proposal is still uncommitted.
    script.keep(0, &[entry(4, &members(1, ALL))]);
    script.breaks("S12");
    for bad in [[Some(1), Some(2), Some(2)], [Some(1), None, Some(3)], [Some(1), Some(3), None]] {
        with_an_empty_seat()
            .next_breaks("S12", |script| script.keep(0, &[entry(3, &members(1, bad))]));
    }
}

const BEFORE: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2)), ("n3", None)];

/// The steps of a change of the voters, and steps that are not allowed.
#[test]
fn s12_the_voters_change_by_a_joint_configuration() {
    let begin: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2))];
    let mut script = with_an_empty_seat();
    script.keep(0, &[entry(3, &changed(1, [begin, BEFORE, &[]]))]);
    script = script.legal();
    script.keep(1, &[entry(3, &changed(1, [begin, BEFORE, &[]]))]);
    script.commit(0, 3);
    script.keep(0, &[entry(4, &changed(1, [begin, &[], &[]]))]);
    script = script.legal();
    script.keep(1, &[entry(4, &changed(1, [begin, &[], &[]]))]);
    script.commit(0, 4);
    script.legal();

    // In one step; with outgoing voters that were none; with a new voter that was no learner.
    let stranger: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n4", Some(4))];
    for bad in [[begin, &[], &[]], [begin, begin, &[]], [stranger, BEFORE, &[]]] {
        with_an_empty_seat()
            .next_breaks("S12", |script| script.keep(0, &[entry(3, &changed(1, bad))]));
    }
}

#[test]
fn s12_only_its_own_leader_rolls_back_a_change_of_the_voters() {
    let begin: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2))];
    let begun = || {
        let mut script = with_an_empty_seat();
        script.keep(0, &[entry(3, &changed(1, [begin, BEFORE, &[]]))]);
        script.keep(1, &[entry(3, &changed(1, [begin, BEFORE, &[]]))]);
        script.legal()
    };
    let mut script = begun();
    script.keep(0, &[entry(4, &changed(1, [BEFORE, &[], &[]]))]);
    script.legal();
    // The change ends before its beginning is committed.
    begun()
        .next_breaks("S12", |script| script.keep(0, &[entry(4, &changed(1, [begin, &[], &[]]))]));
    // Another leader rolls it back.
    let mut script = begun();
    script.elect(1, 2, &[0], &noop(2));
    script
        .next_breaks("S12", |script| script.keep(1, &[entry(5, &changed(2, [BEFORE, &[], &[]]))]));
}

#[test]
fn s9_a_joint_configuration_needs_both_majorities() {
    let begin: &[(&str, Option<u8>)] = &[("n1", Some(1))];
    let mut script = with_an_empty_seat();
    script.keep(0, &[entry(3, &changed(1, [begin, BEFORE, &[]]))]);
    script.next_breaks("S9", |script| script.commit(0, 3));
}

/// Learners are added, bound and removed, and count for no majority.
#[test]
fn s12_learners_come_and_go() {
    let learns: &[(&str, Option<u8>)] = &[("n3", None)];
    let voters: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2))];
    let mut script = with_an_empty_seat();
    script.keep(0, &[entry(3, &changed(1, [BEFORE, &[], &[("n4", None)]]))]);
    script.legal();
    for bad in [[BEFORE, &[], &[("n4", Some(3))][..]], [voters, &[], learns]] {
        with_an_empty_seat()
            .next_breaks("S12", |script| script.keep(0, &[entry(3, &changed(1, bad))]));
    }
}

/// Two voters are a majority by themselves, whatever happens to the disk of a learner.
#[test]
fn d3_two_voters_permit_a_learner_to_reset() {
    let voters: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2))];
    let mut script = with_an_empty_seat();
    let steps = [[voters, BEFORE, &[]], [voters, &[], &[]], [voters, &[], &[("n3", None)]]];
    for (index, step) in (3..).zip(steps) {
        script.keep(0, &[entry(index, &changed(1, step))]);
        script.keep(1, &[entry(index, &changed(1, step))]);
        script.commit(0, index);
    }
    script.say(0, 2, offer(1));
    script.next_breaks("D3", |script| script.say(0, 1, offer(1)));
}

/// The incoming voters get everything before they decide alone, since they have to commit the
/// change.
#[test]
fn d3_a_permission_may_precede_a_change_in_the_same_turn() {
    let all = named(ALL);
    let mut script = Script::founded();
    script.keep(0, &[entry(3, &changed(1, [&[all[0], all[2]], &all, &[]]))]);
    script.say(0, 2, offer(1));
    script.turn(0, &[]);
    script.next_breaks("D3", |script| script.say(0, 2, offer(1)));
}

/// A leader must commit an entry of its own term first: the bug that Ongaro reported in 2015.
#[test]
fn s12_members_are_proposed_after_a_commit_of_the_own_term() {
    let mut script = with_an_empty_seat();
    script.elect(0, 2, &[1], &noop(2));
    script.next_breaks("S12", |script| script.keep(0, &[entry(4, &members(2, ALL))]));
}

#[test]
fn s12_there_is_one_cluster() {
    let mut script = Script::founded();
    // Two disks are lost, and their nodes bootstrap again.
    for node in 1..3 {
        script.facts.crashed(node, true);
        script.open(node, &[Record::Incarnation(Incarnation(20 + node as u128))]);
        (script.numbers[node], script.commits[node]) = (0, 0);
    }
    let anew = genesis(1, 8, [None, Some(21), Some(22)]);
    script.leads[0] = false;
    script.keep(1, &[ballot(1, Some(1))]);
    script.keep(2, &[ballot(1, Some(1))]);
    script.leads[1] = true;
    script.keep(1, &[entry(1, &anew)]);
    script.next_breaks("S12", |script| script.keep(1, &[entry(2, &noop(1))]));
}

#[test]
fn an_uncommitted_genesis_is_discarded() {
    let mut script = Script::new();
    script.elect(0, 1, &[1], &genesis(1, 9, ALL));
    script.keep(0, &[truncate(0)]);
    script.leads[0] = false;
    script.elect(1, 2, &[2], &genesis(2, 8, ALL));
    script.keep(0, &[ballot(2, None), entry(1, &genesis(2, 8, ALL))]);
    script.legal();
}

/// The members in a snapshot are those of the entry that set them.
#[test]
fn s12_a_node_uses_the_members_in_its_log() {
    let half: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2))];
    let known = |bound: &[(&str, Option<u8>)]| -> Vec<(NodeId, Option<Incarnation>)> {
        let seat = |(name, bound): &(&str, Option<u8>)| {
            (NodeId::new(name).expect("a good name"), bound.map(|bound| Incarnation(bound.into())))
        };
        bound.iter().map(seat).collect()
    };
    let goes_by = |outgoing: &[(&str, Option<u8>)]| inspect::Members {
        seats: known(half),
        outgoing: known(outgoing),
        learners: Vec::new(),
    };
    let begun = || {
        let mut script = with_an_empty_seat();
        script.keep(0, &[entry(3, &changed(1, [half, BEFORE, &[]]))]);
        script.legal()
    };
    let at = EntryId { index: Index(3), term: Term(1) };
    let mut script = begun();
    script.facts.goes_by(0, at, || Some(goes_by(BEFORE)), &mut script.findings);
    // Nothing has changed, so it is not checked again.
    script.facts.goes_by(0, at, || None, &mut script.findings);
    script.legal();
    let mut script = begun();
    script.facts.goes_by(0, at, || Some(goes_by(&[])), &mut script.findings);
    script.breaks("S12");
}

/// A learner neither leads nor starts a pre-vote.
#[test]
fn s1_a_learner_does_not_start_an_election() {
    let voters: &[(&str, Option<u8>)] = &[("n1", Some(1)), ("n2", Some(2))];
    let request = |pre, last| {
        let last = EntryId { index: Index(last), term: Term(1) };
        Claim::VoteRequest { term: Term(2), pre, last, handed_over: false }
    };
    for pre in [true, false] {
        let mut script = with_an_empty_seat();
        let entries = [
            entry(3, &changed(1, [voters, BEFORE, &[]])),
            entry(4, &changed(1, [voters, &[], &[]])),
            entry(5, &changed(1, [voters, &[], &[("n3", Some(3))]])),
        ];
        for (index, step) in (3..).zip(&entries) {
            script.keep(0, core::slice::from_ref(step));
            script.keep(1, core::slice::from_ref(step));
            script.commit(0, index);
        }
        script = script.legal();
        let founding = [entry(1, &genesis(1, 9, [Some(1), Some(2), None])), entry(2, &noop(1))];
        script.keep(2, &[ballot(1, None)]);
        script.keep(2, &founding);
        script.keep(2, &entries);
        script.keep(2, &[ballot(2, Some(2))]);
        // It did not know that it was a learner when it asked.
        script.say(2, 0, request(pre, 2));
        script.next_breaks("S1", |script| script.say(2, 0, request(pre, 5)));
    }
}
