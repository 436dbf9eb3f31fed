//! Directories, and what they preserve across restarts of a node.

use std::assert_matches;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use diskeyval_core::host::{Notice, RecoverError, Recoverable, StartError};
use diskeyval_core::storage::NoRecovery;
use diskeyval_core::{Error, Fault, MemberChange, MemberRole, Read, Refusal, Standing};

use super::super::fixture::{
    Fixture, NAMES, at, each, end_all, id, knowing, part, peer, refused, standing, until,
    until_cut_off, value,
};
use super::super::{LONG_TIMEOUT, Node};
use crate::conformance::damage::damage_a_flush;

/// Old writes must not be reported again after a restart.
pub(super) async fn restarted_as_a_whole(fixture: &Fixture<'_>) {
    const WRITES: usize = 100;
    let first = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    let ports = [0, 1, 2].map(|which: usize| first[which].local_addr().port());
    let mut last = 0;
    for number in 0..WRITES {
        let commit = first[number % 3].set(format!("k{}", number % 50), format!("v{number}")).await;
        last = commit.expect("committed").revision;
    }
    assert!(first[1].snapshot().await.expect("durable") > 50);
    first[0].delete("k49").await.expect("committed");
    let before = first[0].view().await.expect("it runs");
    let lives: Vec<_> =
        each(&first, async |node| node.status().await.expect("it runs").incarnation).await;
    end_all(&first).await;

    let again = |which: usize| {
        let others = (0..3).filter(|other| *other != which);
        let config = others.fold(fixture.durable(NAMES[which]), |config, other| {
            peer(config, NAMES[other], ports[other])
        });
        fixture.start(config.listen("127.0.0.1", ports[which]))
    };
    let second = [0, 1, 2].map(again);
    let mut streams = second.each_ref().map(|node| node.events().expect("room for a reader"));
    for (node, life) in second.iter().zip(lives) {
        node.wait_ready(LONG_TIMEOUT).await.expect("it is admitted");
        assert_eq!(node.status().await.expect("it runs").incarnation, life);
        for (key, versioned) in before.iter() {
            let found = node.get_with(key.clone(), Read::Linearizable).await.expect("read");
            assert_eq!(found.as_ref(), Some(versioned), "{key:?}");
        }
        assert_eq!(node.get("k49").await, Ok(None));
        assert_eq!(node.view().await.expect("it runs").len(), before.len());
    }
    let new = second[1].set("new", "one").await.expect("committed").revision;
    assert!(new > last);
    for events in &mut streams {
        let mut resyncs = 0;
        loop {
            match events.next_timeout(LONG_TIMEOUT).await.expect("the new write is told") {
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
    end_all(&second).await;
}

/// After a restart, the members are those of the log, and not those of the options, even before the
/// log was replayed.
pub(super) async fn the_members_of_the_log(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    let n4 = fixture.start(fixture.durable_joiner("n4", &nodes[0]));
    nodes[0].add_learner(at(&n4)).await.expect("announced");
    n4.promote(&id("n4")).await.expect("promoted");
    nodes[0].remove(&id("n3")).await.expect("removed");
    until("it knows it", async || !nodes[2].ready()).await;
    nodes[2].end().await;
    nodes[0].end().await;
    // Its options name n3, but not n4.
    let options = peer(fixture.durable("n1"), "n2", nodes[1].local_addr().port());
    let n1 = fixture.start(peer(options, "n3", 1));
    n1.wait_ready(LONG_TIMEOUT).await.expect("admitted");
    let parts = each(["n1", "n2", "n3", "n4"], async |name| part(&n1, name).await).await;
    assert_eq!(
        parts,
        [Some(MemberRole::Voter), Some(MemberRole::Voter), None, Some(MemberRole::Voter)]
    );
    end_all(&[n1, nodes[1].clone(), n4]).await;
}

/// Returns all files of a directory, by name.
fn contents(dir: &str) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths =
        fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path());
    paths.map(|path| (path.clone(), fs::read(path).expect("a file"))).collect()
}

pub(super) async fn a_damaged_file(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.durable("n1")).await;
    for number in 0..20 {
        node.set(format!("k{number}"), "v".repeat(1000)).await.expect("committed");
    }
    node.end().await;
    let is_log = |path: &PathBuf| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("wal-"))
    };
    let (path, mut bytes) =
        contents(&fixture.dir("n1")).into_iter().find(|(path, _)| is_log(path)).expect("a log");
    damage_a_flush(&mut bytes);
    fs::write(&path, bytes).expect("written");
    let name = path.file_name().expect("it has one").to_str().expect("text").to_owned();

    let node = fixture.start(fixture.durable("n1"));
    let is_named = |why: &str| why.contains(&name);
    assert_matches!(standing(&node).await, Standing::Damaged(why) if is_named(&why));
    let soon = node.with_timeout(Duration::from_millis(100));
    for why in [
        refused(soon.set("k", "v").await),
        refused(soon.get("k1").await),
        refused(soon.get_with("k1", Read::Local).await),
    ] {
        assert_matches!(&why, Refusal::Damaged(damage) if is_named(&damage.to_string()));
    }
    assert!(!node.ready() && node.fault().is_none());
    let why = refused(soon.wait_ready(Duration::ZERO).await);
    assert_matches!(&why, Refusal::NotAdmitted { why } if is_named(why));

    // No other node can admit it again, so an operator has to decide.
    let done = node
        .recover_accepting_data_loss(LONG_TIMEOUT)
        .await
        .expect("it goes on from what can be verified");
    assert!(
        done.node == id("n1") && !done.left_out.is_empty() && done.seen >= done.kept,
        "{done:?}"
    );
    node.wait_ready(LONG_TIMEOUT).await.expect("it serves");
    assert!(value(&node, "k0").await.is_some() && value(&node, "k19").await.is_none());
    node.set("k19", "again").await.expect("committed");
    node.end().await;
    assert!(
        contents(&fixture.dir("n1"))
            .keys()
            .any(|path| path.to_string_lossy().ends_with(&format!("-{name}")))
    );
}

pub(super) async fn another_life_in_its_seat(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    nodes[0].set("k", "v").await.expect("committed");
    nodes[2].end().await;
    fs::rename(fixture.dir("n3"), fixture.dir("former")).expect("moved");
    let told = || nodes[..2].iter().fold(fixture.config("n3"), knowing);
    let anew = fixture.start(told().persist(&fixture.dir("n3")));
    anew.wait_ready(LONG_TIMEOUT).await.expect("it is taken in");
    assert_eq!(value(&anew, "k").await.as_deref(), Some("v"));

    anew.end().await;
    let former = fixture.start(told().persist(&fixture.dir("former")));
    let mut events = former.events().expect("room for a reader");
    until("it halts", async || former.fault() == Some(Fault::Superseded)).await;
    let halted = Refusal::Halted(Fault::Superseded);
    assert_eq!(refused(former.set("k", "w").await), halted);
    assert_eq!(refused(former.get_with("k", Read::Local).await), halted);
    assert_eq!(refused(former.status().await), halted);
    assert_eq!(refused(former.wait_leader(LONG_TIMEOUT).await), halted);
    assert_eq!(refused(former.wait_ready(LONG_TIMEOUT).await), halted);
    assert!(!former.ready() && !former.is_leader());
    assert!(Error::Refused(halted).to_string().contains("stop the other process"));
    while events.next().await.is_some() {}
    assert!(events.is_over());
    former.end().await;
    let anew = fixture.start(told().persist(&fixture.dir("n3")));
    anew.wait_ready(LONG_TIMEOUT).await.expect("admitted");
    end_all(&[anew, nodes[0].clone(), nodes[1].clone()]).await;
}

async fn nothing_to_recover(node: &Node) -> String {
    match refused(node.recover_accepting_data_loss(LONG_TIMEOUT).await) {
        Refusal::NothingToRecover { why } => why,
        other => panic!("it has a reason: {other:?}"),
    }
}

pub(super) async fn a_quorum_lost_for_good(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let survivor = &nodes[0];
    survivor.set("k", "v").await.expect("committed");
    nodes[1].wait_leader(LONG_TIMEOUT).await.expect("a leader");
    assert!(nothing_to_recover(&nodes[1]).await.contains("leads"));
    let joiner = fixture.start(fixture.joiner("n4", survivor));
    assert!(nothing_to_recover(&joiner).await.contains("holds nothing"));
    joiner.end().await;

    let mut events = survivor.events().expect("room for a reader");
    survivor.status().await.expect("it listens now");
    end_all(&nodes[1..]).await;
    until_cut_off(survivor).await;
    let change = survivor.submit_change(MemberChange::Remove { node: id("n2") });
    let former = survivor.status().await.expect("it runs").cluster_id;
    let done =
        survivor.recover_accepting_data_loss(LONG_TIMEOUT).await.expect("a new cluster is forced");
    assert_eq!((&done.node, Some(done.former)), (&id("n1"), former));
    assert!(done.kept >= done.committed && done.left_out.is_empty(), "{done:?}");
    let why = refused(change.await);
    assert_matches!(&why, Refusal::NoQuorum { why } if why.contains("recovered alone"));
    survivor.wait_ready(LONG_TIMEOUT).await.expect("it serves");
    assert_eq!(survivor.status().await.expect("it runs").cluster_id, Some(done.cluster));
    assert_eq!(value(survivor, "k").await.as_deref(), Some("v"));
    assert!(survivor.set("k", "alone").await.expect("committed").revision > done.revision);
    let revision = loop {
        if let Notice::Resync { revision } =
            events.next_timeout(LONG_TIMEOUT).await.expect("the reader has to read the keys again")
        {
            break revision;
        }
    };
    assert_eq!(revision, done.revision);
    assert!(nothing_to_recover(survivor).await.contains("only voter"));

    // Other nodes can join as in any cluster.
    let n4 = fixture.start(fixture.joiner("n4", survivor));
    survivor.add_learner(at(&n4)).await.expect("announced");
    n4.wait_ready(LONG_TIMEOUT).await.expect("taken in");
    assert_eq!(value(&n4, "k").await.as_deref(), Some("alone"));
    end_all(&[n4, survivor.clone()]).await;
}

pub(super) async fn a_directory_that_is_left(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name)).await;
    for number in 0..10 {
        nodes[0].set(format!("k{number}"), "v").await.expect("committed");
    }
    let revision =
        nodes[0].get_with("k9", Read::Local).await.expect("read").expect("its own write").revision;
    let dir = fixture.dir("n1");
    let used = Recoverable::open(&dir).map(|_| ()).expect_err("a node is at work there");
    assert_matches!(used, RecoverError::Directory(StartError::DirectoryInUse { .. }));
    end_all(&nodes).await;

    // Opening the directory changes nothing.
    let before = contents(&dir);
    let found = Recoverable::open(&dir).expect("it can go on");
    assert_eq!(found.report().node, id("n1"));
    assert!(
        found.report().kept.0 >= revision && found.report().left_out.is_empty(),
        "{:?}",
        found.report()
    );
    let held = fixture.refusal(fixture.durable("n1"));
    assert_matches!(held, StartError::DirectoryInUse { .. });
    drop(found);
    assert_eq!(contents(&dir), before);

    let done = Recoverable::open(&dir).expect("it is free").accept_data_loss().expect("done");
    let aside =
        contents(&dir).keys().filter(|path| path.to_string_lossy().contains(&done.prefix)).count();
    assert!(aside > 0 && aside == done.set_aside, "{aside}: {done:?}");
    let alone = fixture.alone(fixture.durable("n1")).await;
    assert_eq!(value(&alone, "k9").await.as_deref(), Some("v"));
    assert_eq!(alone.status().await.expect("it runs").cluster_id, Some(done.report.cluster));
    assert!(alone.set("k", "alone").await.expect("it leads alone").revision > done.report.revision);
    alone.end().await;

    let again = Recoverable::open(&dir).map(|_| ()).expect_err("it was done");
    let is_alone = |why: &str| why.contains("only voter");
    assert_matches!(
        &again,
        RecoverError::Recovery(NoRecovery::Nothing { why, .. }) if is_alone(why)
    );
    let nowhere = fixture.dir("nowhere");
    let missing = Recoverable::open(&nowhere).map(|_| ()).expect_err("there is none");
    assert_matches!(missing, RecoverError::Directory(StartError::Directory { .. }));
    assert!(!fixture.is_there("nowhere"));
    fs::create_dir(&nowhere).expect("made");
    let empty = Recoverable::open(&nowhere).map(|_| ()).expect_err("there is nothing");
    assert_matches!(&empty, RecoverError::Recovery(NoRecovery::Nothing { .. }));
}
