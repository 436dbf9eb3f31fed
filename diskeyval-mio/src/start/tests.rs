//! Nodes with simulated disks.

use std::assert_matches;
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};

use diskeyval_core::{
    DiskDone, DiskError, DiskOp, FileName, RaftRole, Read, Standing, StorageFault,
};
use diskeyval_host::dev_cluster;
use tempfile::TempDir;

use super::*;
use crate::store::Node;
use crate::sync::lock;

/// A time that is never reached.
const AGES: Duration = Duration::from_secs(60);

/// Blocks every disk operation while a test requests that.
#[derive(Default)]
struct Stall {
    holds: Mutex<bool>,
    changed: Condvar,
}

impl Stall {
    fn set(&self, holds: bool) {
        *lock(&self.holds) = holds;
        self.changed.notify_all();
    }
}

/// A disk that can stall.
struct Stalling<P> {
    stall: Arc<Stall>,
    beneath: P,
}

impl<P: DiskBackend> DiskBackend for Stalling<P> {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        let holds = lock(&self.stall.holds);
        drop(self.stall.changed.wait_while(holds, |holds| *holds).expect("no panic"));
        self.beneath.perform(what)
    }
}

/// A disk on which every operation fails.
struct Failing(#[expect(dead_code, reason = "it holds the directory")] Directory);

impl DiskBackend for Failing {
    fn perform(&mut self, _: DiskOp) -> Result<DiskDone, DiskError> {
        Err(DiskError::Failed("the disk is made of cheese".to_owned()))
    }
}

/// A disk with room for the superblock, but for no segment.
struct Full<P>(P);

impl<P: DiskBackend> DiskBackend for Full<P> {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        match what {
            DiskOp::Create { file: FileName::Segment(_), size: 1.. } => Err(DiskError::Full),
            what => self.0.perform(what),
        }
    }
}

/// Three nodes with their disks.
struct Three {
    nodes: Vec<Node>,
    stalls: [Arc<Stall>; 3],
    _scratch: TempDir,
}

impl Three {
    fn new() -> Three {
        let scratch = TempDir::new().expect("a directory");
        let stalls: [Arc<Stall>; 3] = Default::default();
        let mut nodes = Vec::new();
        for ((listener, config), stall) in members(3, &scratch).into_iter().zip(stalls.clone()) {
            let on = |directory| Stalling { stall, beneath: Files::new(directory) };
            nodes.push(start_with(listener, config, on).expect("it starts"));
        }
        for node in &nodes {
            node.wait_ready(AGES).expect("it takes its seat");
        }
        Three { nodes, stalls, _scratch: scratch }
    }

    fn leader(&self) -> usize {
        let mut leader = None;
        until("one leads", || {
            leader = self.nodes.iter().position(Node::is_leader);
            leader.is_some()
        });
        leader.expect("just found")
    }

    fn end(self) {
        thread::scope(|scope| {
            for node in &self.nodes {
                scope.spawn(|| node.end());
            }
        });
    }
}

fn members(count: usize, scratch: &TempDir) -> Vec<(TcpListener, Config)> {
    let durable = |config: Config| {
        let dir = scratch.path().join(config.node_id.as_str());
        config.persist(dir.to_str().expect("text"))
    };
    dev_cluster(count, durable).expect("free ports")
}

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + AGES;
    while !holds() {
        assert!(Instant::now() < end, "in vain: {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

fn local(node: &Node, key: &'static str) -> Option<bytes::Bytes> {
    node.get_with(key, Read::Local).expect("it runs").map(|found| found.value)
}

#[test]
fn a_follower_whose_disk_stalls_holds_up_nobody() {
    // A busy machine can cause an election too, but not in every attempt.
    until("writes go on without an election", || {
        let three = Three::new();
        let leader = three.leader();
        let follower = (leader + 1) % 3;
        let term_at = |node: usize| three.nodes[node].status().expect("it answers").term;
        let term = term_at(leader);
        three.stalls[follower].set(true);
        let (begin, mut writes) = (Instant::now(), 0);
        let mut is_undisturbed = true;
        // Longer than an election timeout.
        while is_undisturbed && (writes < 20 || begin.elapsed() < Duration::from_secs(2)) {
            is_undisturbed = three.nodes[leader].set("k", "after").is_ok()
                && three.nodes[follower].status().expect("it answers").role == RaftRole::Follower
                && term_at(leader) == term;
            writes += 1;
        }
        three.stalls[follower].set(false);
        if is_undisturbed {
            until("it has caught up", || {
                local(&three.nodes[follower], "k").as_deref() == Some(b"after")
            });
        }
        three.end();
        is_undisturbed
    });
}

#[test]
fn a_leader_whose_disk_stalls_is_replaced_and_comes_back() {
    let three = Three::new();
    let old = three.leader();
    three.nodes[old].set("k", "before").expect("committed");
    three.stalls[old].set(true);
    let other = &three.nodes[(old + 1) % 3];
    // The others commit without it, and it notices that it has no contact.
    until("writes go on", || other.set("k", "between").is_ok());
    until("it steps down", || !three.nodes[old].is_leader());
    until("another is written to", || other.set("k", "after").is_ok());
    three.nodes[old].status().expect("it answers");
    three.stalls[old].set(false);
    until("it has caught up", || local(&three.nodes[old], "k").as_deref() == Some(b"after"));
    three.end();
}

#[test]
fn a_node_ends_although_its_disk_hangs() {
    let three = Three::new();
    let follower = (three.leader() + 1) % 3;
    three.stalls[follower].set(true);
    let begin = Instant::now();
    three.nodes[follower].end();
    assert!(begin.elapsed() < Duration::from_secs(20), "{:?}", begin.elapsed());
    // The directory is in use until the disk responds.
    three.stalls[follower].set(false);
    three.end();
}

#[test]
fn a_disk_that_fails_at_the_start_refuses_the_node() {
    let scratch = TempDir::new().expect("a directory");
    let (listener, config) = members(1, &scratch).remove(0);
    let refused = start_with(listener, config, Failing).map(|_| ()).expect_err("no disk");
    assert_matches!(
        &refused,
        StartError::Storage(StorageFault::Failed { why, .. }) if why.contains("cheese")
    );
    // The directory is free.
    drop(
        Directory::open(scratch.path().join("node-1").to_str().expect("text")).expect("it is free"),
    );
}

/// Without room, such a start never ends by itself.
#[test]
fn a_node_that_waits_for_room_can_be_stopped() {
    let scratch = TempDir::new().expect("a directory");
    for is_dropped in [false, true] {
        let (listener, config) = members(1, &scratch).remove(0);
        let (node, driving) = make_with(listener, config, |directory| Full(Files::new(directory)))
            .expect("it can be made");
        let driver = thread::spawn(move || crate::threads::run_node(driving));
        until("it says that it waits for room", || {
            let status = node.status().expect("it runs");
            assert_eq!(status.standing, Standing::Opening);
            status.trouble.is_some_and(|trouble| trouble.contains("no room on the disk"))
        });
        if is_dropped {
            drop(node);
        } else {
            let waiting = thread::spawn({
                let node = node.clone();
                move || node.wait_open()
            });
            node.stop();
            assert_eq!(waiting.join().expect("no panic"), Ok(()));
            node.end();
        }
        driver.join().expect("no panic");
        drop(
            Directory::open(scratch.path().join("node-1").to_str().expect("text"))
                .expect("it is free"),
        );
    }
}
