//! New clusters that were forced from one node.

use super::*;

fn base(kept: u64) -> EntryId {
    EntryId { index: Index(kept + LEAP), term: Term(1) }
}

#[test]
fn s12_a_new_cluster_from_a_running_node_has_its_whole_log() {
    let mut script = Script::founded();
    script.turn(0, &[entry(3, &set(1, 7))]);
    let held = script.facts.held(0, base(3), &mut script.findings);
    assert_eq!(script.facts.log(held).len(), 3, "durable or not");
    script.next_breaks("S12", |script| script.facts.held(0, base(2), &mut script.findings));
}

#[test]
fn s12_a_new_cluster_from_a_directory_has_everything_durable() {
    let mut script = Script::founded();
    script.turn(0, &[entry(3, &set(1, 7))]);
    script.facts.crashed(0, false);
    for kept in [2, 3] {
        script.facts.held(0, base(kept), &mut script.findings);
    }
    script.next_breaks("S12", |script| script.facts.held(0, base(1), &mut script.findings));
    // After damage, the log is the beginning of one that the node had, with the last entry that was
    // found.
    script.facts.damaged(0);
    script.facts.recovers_from(0, EntryId { index: Index(1), term: Term(1) });
    script.facts.held(0, base(1), &mut script.findings);
    script.next_breaks("S12", |script| script.facts.held(0, base(4), &mut script.findings));
    script.facts.recovers_from(0, EntryId { index: Index(1), term: Term(2) });
    script.facts.held(0, base(1), &mut script.findings);
    script.breaks("S12");
}

#[test]
fn a_forced_new_cluster_obeys_the_rules() {
    let new_cluster = || {
        let mut script = Script::founded();
        script.facts = script.facts.new_cluster(0, base(2), incarnation(0));
        script.commits[0] = 2 + LEAP;
        script.leads = [false; 3];
        assert!(!script.facts.has_durable_cluster(0), "it is not durable yet");
        script.keep(0, &[Record::Base { last: base(2) }]);
        assert!(script.facts.has_durable_cluster(0));
        script.elect(0, 2, &[], &noop(2));
        script.commit(0, 3 + LEAP);
        script.legal()
    };
    let mut script = new_cluster();
    assert_eq!(script.facts.committed_up_to(), 3 + LEAP);
    // An entry of the former cluster does not belong to the new one.
    script.keep(0, &[entry(3, &set(2, 7))]);
    script.breaks("S6");
    new_cluster().next_breaks("S12", |script| script.facts.held(0, base(3), &mut script.findings));
}
