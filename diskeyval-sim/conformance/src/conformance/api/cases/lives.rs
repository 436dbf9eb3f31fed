//! Directories, and what they preserve across restarts of a node.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use diskeyval_core::host::{Notice, RecoverError, StartError};
use diskeyval_core::storage::NoRecovery;
use diskeyval_core::{Error, Fault, MemberChange, MemberRole, Read, Refusal, Standing};

use super::super::AGES;
use super::super::calls::Node;
use super::super::fixture::{
    Fixture, NAMES, at, end_all, id, knowing, part, peer, refused, standing, until, until_cut_off, value,
};
use crate::conformance::damage::damage_a_flush;

/// Old writes must not be reported again after a restart.
pub(super) fn restarted_as_a_whole(fixture: &Fixture<'_>) {
    const WRITES: usize = 100;
    let first = fixture.found(&NAMES, |name| fixture.durable(name));
    let ports = [0, 1, 2].map(|which: usize| first[which].local_addr().port());
    let mut last = 0;
    for number in 0..WRITES {
        let commit = first[number % 3].set(format!("k{}", number % 50), format!("v{number}"));
        last = commit.expect("committed").revision;
    }
    assert!(first[1].snapshot().expect("durable") > 50);
    first[0].delete("k49").expect("committed");
    let before = first[0].view().expect("it runs");
    let lives: Vec<_> = first.iter().map(|node| node.status().expect("it runs").incarnation).collect();
    end_all(&first);

    let again = |which: usize| {
        let others = (0..3).filter(|other| *other != which);
        let config = others
            .fold(fixture.durable(NAMES[which]), |config, other| peer(config, NAMES[other], ports[other]));
        fixture.start(config.listen("127.0.0.1", ports[which]))
    };
    let second = [0, 1, 2].map(again);
    let mut streams = second.each_ref().map(|node| node.events().expect("room for a reader"));
    for (node, life) in second.iter().zip(lives) {
        node.wait_ready(AGES).expect("it is admitted");
        assert_eq!(node.status().expect("it runs").incarnation, life);
        for (key, versioned) in before.iter() {
            let found = node.get_with(key.clone(), Read::Linearizable).expect("read");
            assert_eq!(found.as_ref(), Some(versioned), "{key:?}");
        }
        assert_eq!(node.get("k49"), Ok(None));
        assert_eq!(node.view().expect("it runs").len(), before.len());
    }
    let new = second[1].set("new", "one").expect("committed").revision;
    assert!(new > last);
    for events in &mut streams {
        let mut resyncs = 0;
        loop {
            match events.next_timeout(AGES).expect("the new write is told") {
                Notice::Resync { .. } => resyncs += 1,
                notice => {
                    let Some(change) = notice.change() else { continue };
                    assert_eq!(
                        (change.key.as_ref(), change.revision),
                        (&b"new"[..], new),
                        "nothing old is told"
                    );
                    break;
                }
            }
        }
        assert!(resyncs <= 1, "{resyncs}");
    }
    end_all(&second);
}

/// After a restart, the members are those of the log, and not those of the options, even before the log was
/// replayed.
pub(super) fn the_members_of_the_log(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name));
    let n4 = fixture.start(fixture.durable_joiner("n4", &nodes[0]));
    nodes[0].add_learner(at(&n4)).expect("announced");
    n4.promote(id("n4")).expect("promoted");
    nodes[0].remove(id("n3")).expect("removed");
    until("it knows it", || !nodes[2].ready());
    nodes[2].end();
    nodes[0].end();
    // Its options name n3, but not n4.
    let options = peer(fixture.durable("n1"), "n2", nodes[1].local_addr().port());
    let n1 = fixture.start(peer(options, "n3", 1));
    n1.wait_ready(AGES).expect("admitted");
    let parts = ["n1", "n2", "n3", "n4"].map(|name| part(&n1, name));
    assert_eq!(parts, [Some(MemberRole::Voter), Some(MemberRole::Voter), None, Some(MemberRole::Voter)]);
    end_all(&[n1, nodes[1].clone(), n4]);
}

/// Returns all files of a directory, by name.
fn contents(dir: &str) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path());
    paths.map(|path| (path.clone(), fs::read(path).expect("a file"))).collect()
}

pub(super) fn a_damaged_file(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.durable("n1"));
    for number in 0..20 {
        node.set(format!("k{number}"), "v".repeat(1000)).expect("committed");
    }
    node.end();
    let is_log =
        |path: &PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("wal-"));
    let (path, mut bytes) =
        contents(&fixture.dir("n1")).into_iter().find(|(path, _)| is_log(path)).expect("a log");
    damage_a_flush(&mut bytes);
    fs::write(&path, bytes).expect("written");
    let name = path.file_name().expect("it has one").to_str().expect("text").to_owned();

    let node = fixture.start(fixture.durable("n1"));
    let is_named = |why: &str| why.contains(&name);
    assert!(matches!(standing(&node), Standing::Damaged(why) if is_named(&why)));
    let soon = node.with_timeout(Duration::from_millis(100));
    for why in
        [refused(soon.set("k", "v")), refused(soon.get("k1")), refused(soon.get_with("k1", Read::Local))]
    {
        assert!(matches!(&why, Refusal::Damaged(damage) if is_named(&damage.to_string())), "{why:?}");
    }
    assert!(!node.ready() && node.fault().is_none());
    let why = refused(soon.wait_ready(Duration::ZERO));
    assert!(matches!(&why, Refusal::NotAdmitted { why } if is_named(why)), "{why:?}");

    // No other node can admit it again, so an operator has to decide.
    let done = node.recover(AGES).expect("it goes on from what can be verified");
    assert!(done.node == id("n1") && !done.left_out.is_empty() && done.seen >= done.kept, "{done:?}");
    node.wait_ready(AGES).expect("it serves");
    assert!(value(&node, "k0").is_some() && value(&node, "k19").is_none());
    node.set("k19", "again").expect("committed");
    node.end();
    assert!(
        contents(&fixture.dir("n1")).keys().any(|path| path.to_string_lossy().ends_with(&format!("-{name}")))
    );
}

pub(super) fn another_life_in_its_seat(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name));
    nodes[0].set("k", "v").expect("committed");
    nodes[2].end();
    fs::rename(fixture.dir("n3"), fixture.dir("former")).expect("moved");
    let told = || nodes[..2].iter().fold(fixture.config("n3"), knowing);
    let anew = fixture.start(told().persist(&fixture.dir("n3")));
    anew.wait_ready(AGES).expect("it is taken in");
    assert_eq!(value(&anew, "k").as_deref(), Some("v"));

    anew.end();
    let former = fixture.start(told().persist(&fixture.dir("former")));
    let mut events = former.events().expect("room for a reader");
    until("it halts", || former.fault() == Some(Fault::Superseded));
    let halted = Refusal::Halted(Fault::Superseded);
    assert_eq!(refused(former.set("k", "w")), halted);
    assert_eq!(refused(former.get_with("k", Read::Local)), halted);
    assert_eq!(refused(former.status()), halted);
    assert_eq!(refused(former.wait_leader(AGES)), halted);
    assert_eq!(refused(former.wait_ready(AGES)), halted);
    assert!(!former.ready() && !former.is_leader());
    assert!(Error::Refused(halted).to_string().contains("stop the other process"));
    while events.next().is_some() {}
    assert!(events.is_over());
    former.end();
    let anew = fixture.start(told().persist(&fixture.dir("n3")));
    anew.wait_ready(AGES).expect("admitted");
    end_all(&[anew, nodes[0].clone(), nodes[1].clone()]);
}

fn nothing_to_recover(node: &Node) -> String {
    match refused(node.recover(AGES)) {
        Refusal::NothingToRecover { why } => why,
        other => panic!("it has a reason: {other:?}"),
    }
}

pub(super) fn a_quorum_lost_for_good(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    let survivor = &nodes[0];
    survivor.set("k", "v").expect("committed");
    nodes[1].wait_leader(AGES).expect("a leader");
    assert!(nothing_to_recover(&nodes[1]).contains("leads"));
    let joiner = fixture.start(fixture.joiner("n4", survivor));
    assert!(nothing_to_recover(&joiner).contains("holds nothing"));
    joiner.end();

    let mut events = survivor.events().expect("room for a reader");
    survivor.status().expect("it listens now");
    end_all(&nodes[1..]);
    until_cut_off(survivor);
    let change = survivor.submit_change(MemberChange::Remove { node: id("n2") });
    let former = survivor.status().expect("it runs").cluster_id;
    let done = survivor.recover(AGES).expect("a new cluster is forced");
    assert_eq!((&done.node, Some(done.former)), (&id("n1"), former));
    assert!(done.kept >= done.committed && done.left_out.is_empty(), "{done:?}");
    let why = refused(change.wait());
    assert!(matches!(&why, Refusal::NoQuorum { why } if why.contains("recovered alone")), "{why:?}");
    survivor.wait_ready(AGES).expect("it serves");
    assert_eq!(survivor.status().expect("it runs").cluster_id, Some(done.cluster));
    assert_eq!(value(survivor, "k").as_deref(), Some("v"));
    assert!(survivor.set("k", "alone").expect("committed").revision > done.revision);
    let mut told = None;
    until("it is told to look at the state anew", || {
        told = told.take().or_else(|| match events.next_timeout(AGES) {
            Some(Notice::Resync { revision }) => Some(revision),
            _ => None,
        });
        told.is_some()
    });
    assert_eq!(told, Some(done.revision));
    assert!(nothing_to_recover(survivor).contains("only voter"));

    // Other nodes can join as in any cluster.
    let n4 = fixture.start(fixture.joiner("n4", survivor));
    survivor.add_learner(at(&n4)).expect("announced");
    n4.wait_ready(AGES).expect("taken in");
    assert_eq!(value(&n4, "k").as_deref(), Some("alone"));
    end_all(&[n4, survivor.clone()]);
}

pub(super) fn a_directory_that_is_left(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name));
    for number in 0..10 {
        nodes[0].set(format!("k{number}"), "v").expect("committed");
    }
    let revision = nodes[0].get_with("k9", Read::Local).expect("read").expect("its own write").revision;
    let dir = fixture.dir("n1");
    let used = fixture.recoverable(&dir).map(|_| ()).expect_err("a node is at work there");
    assert!(matches!(used, RecoverError::Directory(StartError::DirectoryInUse { .. })), "{used:?}");
    end_all(&nodes);

    // Opening the directory changes nothing.
    let before = contents(&dir);
    let found = fixture.recoverable(&dir).expect("it can go on");
    assert_eq!(found.report().node, id("n1"));
    assert!(found.report().kept.0 >= revision && found.report().left_out.is_empty(), "{:?}", found.report());
    let held = fixture.refusal(fixture.durable("n1"));
    assert!(matches!(held, StartError::DirectoryInUse { .. }), "{held:?}");
    drop(found);
    assert_eq!(contents(&dir), before);

    let done = fixture.recoverable(&dir).expect("it is free").accept_data_loss().expect("done");
    let aside = contents(&dir).keys().filter(|path| path.to_string_lossy().contains(&done.prefix)).count();
    assert!(aside > 0 && aside == done.set_aside, "{aside}: {done:?}");
    let alone = fixture.alone(fixture.durable("n1"));
    assert_eq!(value(&alone, "k9").as_deref(), Some("v"));
    assert_eq!(alone.status().expect("it runs").cluster_id, Some(done.report.cluster));
    assert!(alone.set("k", "alone").expect("it leads alone").revision > done.report.revision);
    alone.end();

    let again = fixture.recoverable(&dir).map(|_| ()).expect_err("it was done");
    let is_alone = |why: &str| why.contains("only voter");
    assert!(
        matches!(&again, RecoverError::Recovery(NoRecovery::Nothing { why, .. }) if is_alone(why)),
        "{again:?}"
    );
    let nowhere = fixture.dir("nowhere");
    let missing = fixture.recoverable(&nowhere).map(|_| ()).expect_err("there is none");
    assert!(matches!(missing, RecoverError::Directory(StartError::Directory { .. })), "{missing:?}");
    assert!(!fixture.is_there("nowhere"));
    fs::create_dir(&nowhere).expect("made");
    let empty = fixture.recoverable(&nowhere).map(|_| ()).expect_err("there is nothing");
    assert!(matches!(&empty, RecoverError::Recovery(NoRecovery::Nothing { .. })), "{empty:?}");
}
