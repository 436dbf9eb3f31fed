//! A durable node releases from memory the entries that all members hold, and promises no less for
//! that.

use alloc::format;
use alloc::string::ToString;
use core::assert_matches;
use core::time::Duration;

use crate::config::Config;
use crate::engine::Engine;
use crate::engine::tests::disk::start;
use crate::engine::tests::harness::{Node, nothing};
use crate::io::{Answer, DiskError, DiskOp, Event, Request};
use crate::script::{World, run_command};
use crate::store::folder::Folder;
use crate::types::{Command, Error, FileName, Refusal};

const MIB: usize = 1 << 20;
/// A quarter of `compactEvery`.
const TAIL: usize = 16 * MIB;
const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// Returns three durable nodes with the default `compactEvery`, of which n2 leads.
fn cluster() -> World {
    let mut world = World::default();
    run(
        &mut world,
        &["cluster 3", &format!("option compact_every {}", 64 * MIB), "disk", "start", "elect n2"],
    );
    world
}

fn run(world: &mut World, commands: &[&str]) {
    for command in commands {
        run_command(world, command);
    }
}

/// Overwrites one key, so that the log grows by this many MiB.
fn write(world: &mut World, leader: &str, mebibytes: usize) {
    for _ in 0..4 * mebibytes {
        run(world, &[&format!("setbig {leader} k {}", MIB / 4), "advance 60ms"]);
    }
}

fn engine<'w>(world: &'w World, node: &str) -> &'w Engine {
    world.engine(node).expect("it runs")
}

#[test]
fn only_the_memory_of_the_log_shrinks() {
    let mut world = cluster();
    write(&mut world, "n2", 21);
    for node in NODES {
        let (engine, status) = (engine(&world, node), engine(&world, node).status());
        assert!((TAIL - MIB..TAIL + 3 * MIB).contains(&engine.raft.log().bytes()), "{node}");
        assert!(status.log_bytes > 21 * MIB, "{node}");
        assert_eq!((status.released_index.0, engine.metrics().snapshots_taken), (0, 0));
    }
    let history_after = engine(&world, "n1").status().history_after;
    run(&mut world, &["crash", "restart", "advance 3s"]);
    for node in NODES {
        let status = engine(&world, node).status();
        assert_eq!(
            (status.keys, status.history_after),
            (1, history_after),
            "{node} has its whole history again"
        );
    }
}

/// Returns how many snapshots n3 is sent, if it was no member while so many MiB were written.
fn snapshots_after_a_removal(mebibytes: usize) -> u64 {
    let mut world = cluster();
    write(&mut world, "n2", 1);
    run(&mut world, &["crash n3", "change n2 remove n3", "advance 500ms"]);
    write(&mut world, "n2", mebibytes);
    run(&mut world, &["change n2 add n3", "advance 500ms", "restart n3", "advance 5s"]);
    let returned = engine(&world, "n3");
    assert_eq!(returned.status().last_applied, engine(&world, "n2").status().last_applied);
    returned.metrics().snapshots_installed
}

#[test]
fn a_removed_member_that_returns_gets_the_log_as_far_as_the_tail_reaches() {
    assert_eq!([15, 19].map(snapshots_after_a_removal), [0, 1]);
}

#[test]
fn a_member_that_was_away_gets_the_log_also_from_another_leader() {
    let mut world = cluster();
    write(&mut world, "n2", 1);
    run(&mut world, &["crash n3"]);
    write(&mut world, "n2", 10);
    run(&mut world, &["transfer n2 n1", "advance 500ms"]);
    write(&mut world, "n1", 9);
    assert!(engine(&world, "n1").raft.log().bytes() > 19 * MIB);
    run(&mut world, &["restart n3", "advance 5s"]);
    let returned = engine(&world, "n3");
    assert_eq!(returned.status().last_applied, engine(&world, "n1").status().last_applied);
    assert_eq!(returned.metrics().snapshots_installed, 0);
    write(&mut world, "n1", 3);
    assert!(NODES.iter().all(|node| engine(&world, node).raft.log().bytes() < TAIL + 3 * MIB));
}

#[test]
fn entries_that_the_disk_of_the_leader_lacks_stay_at_the_followers() {
    let mut world = cluster();
    run(&mut world, &["hold-disk n2"]);
    for _ in 0..3 {
        run(&mut world, &["setbig n2 k 1000000"]);
    }
    run(&mut world, &["advance 60ms"]);
    assert!(engine(&world, "n1").raft.log().total_taken_bytes() >= 3_000_000);
    run(&mut world, &["crash n2", "advance 3s", "restart n2", "advance 5s"]);
    let returned = engine(&world, "n2");
    assert_eq!((returned.status().keys, returned.metrics().snapshots_installed), (1, 0));
}

#[test]
fn a_quiet_store_gives_a_new_member_its_whole_history() {
    let mut world = cluster();
    write(&mut world, "n2", 1);
    run(&mut world, &["crash n3", "wipe n3", "restart n3", "advance 5s"]);
    let status = engine(&world, "n3").status();
    assert_eq!((status.keys, status.history_after), (1, 0));
}

fn no_room_for_snapshots(op: &DiskOp) -> Option<DiskError> {
    matches!(op, DiskOp::Create { file: FileName::Snapshot(_), .. }).then_some(DiskError::Full)
}

/// Returns a node with 40 keys, some of which only its corrupted log has.
fn corrupted_after_a_release() -> Node {
    let mut node = start(Folder::default(), 1);
    for key in 0..40 {
        node.set(&key.to_string(), 1000).expect("a write");
    }
    assert!(!node.engine.raft.can_rewrite_log());
    let segment =
        node.folder.files.iter_mut().find(|(file, _)| matches!(file, FileName::Segment(_)));
    segment.expect("a segment").1[30] ^= 4;
    node
}

fn has_found_corruption(node: &Node) -> bool {
    node.events.iter().any(|event| matches!(event, Event::Rotten(_)))
}

#[test]
fn a_corrupted_log_is_repaired_whole_after_a_release() {
    let mut node = corrupted_after_a_release();
    node.advance(Duration::from_secs(70));
    assert!(has_found_corruption(&node) && node.folder.aside.len() == 1);
    let mut node = node.restart();
    node.advance(Duration::from_secs(1));
    assert_eq!((node.is_damaged(), node.keys()), (false, 40));
}

#[test]
fn a_repair_waits_for_its_snapshot_and_releases_nothing_meanwhile() {
    let mut node = corrupted_after_a_release();
    node.refuses = no_room_for_snapshots;
    node.advance(Duration::from_secs(70));
    let base = node.engine.raft.log().base();
    for key in 40..70 {
        node.set(&key.to_string(), 1000).expect("a write");
    }
    assert!(has_found_corruption(&node) && node.folder.aside.is_empty());
    assert_eq!(node.engine.raft.log().base(), base);

    node.refuses = nothing;
    node.advance(Duration::from_secs(70));
    for key in 70..110 {
        node.set(&key.to_string(), 1000).expect("a write");
    }
    assert!(!node.engine.raft.can_rewrite_log(), "the node releases entries again");
    let mut node = node.restart();
    node.advance(Duration::from_secs(1));
    assert_eq!((node.is_damaged(), node.keys()), (false, 110));
}

/// A restart loads them.
#[test]
fn released_entries_count_against_the_limit_of_the_log() {
    let mut config = Config::new("n1").expect("a name").persist("its disk").bootstrap();
    config.limits.log_bytes = 200_000;
    let mut node =
        Node::start(config.validate().expect("valid").with_small_segments(), Folder::default(), 1);
    node.refuses = no_room_for_snapshots;
    for _ in 0..19 {
        node.set("k", 10_000).expect("a write");
    }
    assert!(node.engine.raft.log().bytes() < 50_000);
    node.ask(Request::Write(Command::set("k", alloc::vec![0; 10_000])));
    node.advance(Duration::from_secs(1));
    let refused = Error::Refused(Refusal::LogFull { limit: 200_000 });
    assert_matches!(node.answers.pop(), Some(Answer::Written(Err(error))) if error == refused);

    node.refuses = nothing;
    node.advance(Duration::from_secs(2));
    node.set("k", 10_000).expect("a snapshot has made room");
}
