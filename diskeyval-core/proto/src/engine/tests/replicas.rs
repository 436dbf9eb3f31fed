//! Replicas with discovery, of which the eleventh and later ones are observers.

#![cfg(feature = "long-tests")]

mod comparison;
mod directories;
mod endings;
mod footprint;
mod init;
mod machines;
mod names;
mod surveys;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::assert_matches;
use core::time::Duration;

use crate::client::Uplink;
use crate::config::Config;
use crate::engine::Engine;
use crate::engine::parts::parts;
use crate::io::{Answer, DiskError, DiskOp, Effect, Event, Input, Read, Request, Watched};
use crate::prng::Seed;
use crate::testkit::{Directory, Node, World, id};
use crate::types::{
    Address, Batch, Command, DialError, Error, Expiry, KeyRange, Op, OpId, OpResult, Position,
    Refusal, Standing, Status, Ticket,
};

const STEP: Duration = Duration::from_millis(2);
const BUDGET: Duration = Duration::from_secs(5);
const QUOTA: usize = 1 << 20;

#[derive(Default)]
struct Fleet {
    world: World,
    answers: BTreeMap<Ticket, Answer>,
    events: BTreeMap<usize, Vec<Event>>,
    dials: usize,
    /// What arrives from members at this node is lost.
    deaf: Option<usize>,
    frozen: Option<usize>,
    /// The machine of this node is gone, without closing its connections.
    vanished: Option<usize>,
    /// The name omits this node.
    unlisted: Option<usize>,
    stop_grace: Option<Duration>,
    has_disks: bool,
    needs_init: bool,
    /// The disks do not outlive their replicas.
    is_temporary: bool,
    /// The memory of each process, from which its quota follows. With `None`, the quota is
    /// [`QUOTA`].
    memory_bytes: Option<usize>,
    disks: Vec<Directory>,
    /// The node whose disk hangs, and the operations that wait there.
    hung: Option<(usize, Vec<(OpId, DiskOp)>)>,
    /// The node whose disk takes no more files.
    full: Option<usize>,
    /// This node runs the release before.
    old: Option<usize>,
    starts: u64,
    largest_send: usize,
}

impl Fleet {
    /// Returns ten members, followed by `observers` observers.
    fn with_observers(observers: usize) -> Fleet {
        Fleet::of(observers, false)
    }

    fn of(observers: usize, has_disks: bool) -> Fleet {
        let mut fleet = Fleet { has_disks, ..Fleet::default() };
        for count in [10, observers] {
            for _ in 0..count {
                fleet.start();
            }
            fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
        }
        assert!(
            (10..10 + observers)
                .all(|node| fleet.engine(node).status().standing == Standing::Observer)
        );
        fleet
    }

    fn start(&mut self) {
        let node = self.world.nodes.len();
        self.world.nodes.push(Node::new(id(&format!("n{node:02}"))));
        self.disks.push(Directory::default());
        self.run(node);
    }

    fn run(&mut self, node: usize) {
        let config = Config::discover("fleet:1").expect("a name");
        let mut config = if self.has_disks { config.persist("data") } else { config };
        config.node_id = self.world.nodes[node].id.clone();
        config.founding_grace = Duration::from_millis(100);
        config.bootstrap = !self.needs_init;
        let discovery = config.discovery.as_mut().expect("it discovers");
        discovery.stop_grace = self.stop_grace;
        discovery.temporary |= self.is_temporary;
        if let Some(persistence) = &mut config.persistence {
            persistence.compact_every = 1 << 20;
        }
        let limits = &mut config.limits;
        limits.max_value = 32 << 10;
        limits.state_bytes = self.memory_bytes.is_none().then_some(QUOTA);
        limits.append_window = 128 << 10;
        limits.max_uncommitted = 256 << 10;
        let given = limits.clone();
        limits.memory_bytes = self.memory_bytes;
        let mut settings = config.validate().expect("valid");
        settings.follow_memory_limit(&given);
        settings.highest_protocol = (self.old == Some(node)).then_some(7);
        let engine = Engine::open(settings, Seed::from_u64(self.starts));
        let inbox = alloc::vec![Input::Listen { changes: true }];
        self.world.nodes[node] = Node { id: config.node_id, engine: Some(engine), inbox };
        self.starts += 1;
        self.list();
    }

    fn running(&self) -> impl Iterator<Item = usize> + use<> {
        let runs = |node: &usize| self.world.nodes[*node].engine.is_some();
        (0..self.world.nodes.len()).filter(runs).collect::<Vec<_>>().into_iter()
    }

    fn list(&mut self) {
        let address = |host: String| Address::new(&host, 1).expect("an address");
        let addresses: Vec<Address> = self
            .running()
            .filter(|node| self.unlisted != Some(*node))
            .map(|node: usize| address(format!("h{node}")))
            .collect();
        for node in self.running() {
            self.world.ask(node, Request::OwnAddress(Some(address(format!("h{node}")))), BUDGET);
            self.world.ask(
                node,
                Request::Discovered { addresses: addresses.clone(), trouble: None },
                BUDGET,
            );
        }
    }

    fn kill(&mut self, node: usize) {
        for (conn, _) in self.world.conns(node) {
            self.world.close(conn, "reset");
        }
        self.world.nodes[node].engine = None;
        self.list();
    }

    fn engine(&self, node: usize) -> &Engine {
        self.world.nodes[node].engine.as_ref().expect("it runs")
    }

    fn step(&mut self) {
        self.world.now = self.world.now + STEP;
        for node in self.running() {
            if self.deaf == Some(node) {
                let Node { engine, inbox, .. } = &mut self.world.nodes[node];
                let engine = engine.as_mut().expect("it runs");
                inbox.retain(|input| {
                    !(matches!(input, Input::Received { .. })
                        && engine.observer.claims_input(parts!(engine), input))
                });
            }
            let is_due = self.engine(node).deadline().is_some_and(|due| due.at <= self.world.now);
            let is_awake = self.frozen != Some(node) && self.vanished != Some(node);
            if is_awake && (is_due || !self.world.nodes[node].inbox.is_empty()) {
                for effect in self.world.turn(node) {
                    self.perform(node, effect);
                }
            }
        }
        self.world.deliver_all();
    }

    fn perform(&mut self, node: usize, effect: Effect) {
        match effect {
            Effect::Dial { dial, address, .. } => {
                self.dials += 1;
                match address.host()[1..].parse() {
                    Ok(to) => self.world.dial(node, dial, to),
                    Err(_) => self.world.nodes[node]
                        .inbox
                        .push(Input::DialFailed { dial, why: DialError::Refused }),
                }
            }
            Effect::Close { conn, .. } => {
                while self.world.deliver(conn).is_some() {}
                self.world.close(conn, "closed");
            }
            Effect::Send { conn, bytes } => {
                self.largest_send = self.largest_send.max(bytes.len());
                self.world.send(conn, bytes);
            }
            Effect::Disk { op, what } => match self.hung.as_mut().filter(|(hung, _)| *hung == node)
            {
                Some((_, waiting)) => waiting.push((op, what)),
                None => {
                    let is_refused =
                        self.full == Some(node) && matches!(what, DiskOp::Create { .. });
                    let result = if is_refused {
                        Err(DiskError::Full)
                    } else {
                        self.disks[node].perform(&what)
                    };
                    self.world.nodes[node].inbox.push(Input::Disk { op, result });
                }
            },
            Effect::Answer { ticket, answer } => drop(self.answers.insert(ticket, answer)),
            Effect::Event(event) => self.events.entry(node).or_default().push(event),
            _ => {}
        }
    }

    #[track_caller]
    fn until(&mut self, holds: impl Fn(&Fleet) -> bool) {
        let end = self.world.now + Duration::from_secs(30);
        while !holds(self) {
            assert!(self.world.now < end, "it does not happen");
            self.step();
        }
    }

    fn pass(&mut self, span: Duration) {
        let end = self.world.now + span;
        self.until(|fleet| fleet.world.now >= end);
    }

    #[track_caller]
    fn answer(&mut self, ticket: Ticket) -> Answer {
        self.until(|fleet| fleet.answers.contains_key(&ticket));
        self.answers.remove(&ticket).expect("it has come")
    }

    #[track_caller]
    fn ask(&mut self, node: usize, request: Request) -> Answer {
        let ticket = self.world.ask(node, request, BUDGET);
        self.answer(ticket)
    }

    #[track_caller]
    fn set(&mut self, node: usize, value: &str) -> u64 {
        match self.ask(node, Request::Write(Command::set("k", value.to_string()))) {
            Answer::Written(Ok(outcome)) => outcome.revision(),
            other => panic!("{other:?}"),
        }
    }

    #[track_caller]
    fn get(&mut self, node: usize, key: &'static str, read: Read) -> Option<bytes::Bytes> {
        match self.ask(node, Request::Get { key: key.into(), read }) {
            Answer::Read(Ok(found)) => found.map(|found| found.value),
            other => panic!("{other:?}"),
        }
    }

    /// Returns the revisions of the changes that a node has reported, and 0 for each `Resync`.
    fn changes(&mut self, node: usize) -> Vec<u64> {
        let revision = |event| match event {
            Event::Change(change) => Some(change.revision),
            Event::Resync { .. } => Some(0),
            _ => None,
        };
        self.events.remove(&node).into_iter().flatten().filter_map(revision).collect()
    }

    fn member_of(&self, observer: usize) -> usize {
        let member = self
            .engine(observer)
            .observer
            .uplink()
            .and_then(Uplink::node)
            .expect("it is connected");
        member.as_str()[1..].parse().expect("a number")
    }

    /// Sets `keys` keys to values of 30 kB.
    fn fill(&mut self, keys: usize) {
        for key in 0..keys {
            let written = self.ask(
                0,
                Request::Write(Command::set(format!("large/{key}"), alloc::vec![7; 30_000])),
            );
            assert_matches!(written, Answer::Written(Ok(_)));
        }
    }

    #[track_caller]
    fn until_it_is(&mut self, node: usize, standing: &Standing) {
        self.until(|fleet| {
            fleet.engine(node).is_ready() && fleet.engine(node).status().standing == *standing
        });
    }

    /// Returns an observer whose member is a learner.
    fn observer_at_a_learner(&self) -> usize {
        (10..self.world.nodes.len()).find(|node| self.member_of(*node) > 2).expect("there is one")
    }

    /// Ends a learner that does not serve an observer.
    fn free_a_learner_slot(&mut self, observer: usize) {
        let learner = if self.member_of(observer) == 9 { 8 } else { 9 };
        self.ask(learner, Request::Stop);
        self.kill(learner);
    }
}

#[test]
fn an_observer_reads_writes_and_reports_changes_through_the_loss_of_its_member() {
    let mut fleet = Fleet::with_observers(2);
    assert_eq!(fleet.changes(10), [0]);
    let first = fleet.set(10, "1");
    assert_eq!(fleet.get(10, "k", Read::Local), Some("1".into()));
    assert_eq!(fleet.get(11, "k", Read::Linearizable), Some("1".into()));
    fleet.kill(fleet.member_of(10));
    let revisions = [first, fleet.set(11, "2"), fleet.set(10, "3")];
    assert_eq!(fleet.changes(10), revisions);
    assert!(fleet.engine(10).is_ready() && fleet.engine(10).leader().is_some());
    let refused = fleet.ask(10, Request::TransferLeadership { to: None });
    assert_matches!(refused, Answer::Transferred(Err(Error::Refused(Refusal::NotAdmitted { .. }))));
}

#[test]
fn an_observer_of_the_release_before_is_served_after_the_first_append() {
    let mut fleet = Fleet::with_observers(1);
    fleet.old = Some(11);
    fleet.start();
    fleet.until_it_is(11, &Standing::Observer);
    fleet.set(11, "1");
    let appended = fleet.ask(10, Request::Batch(Op::append("feed/", "a").into()));
    assert_matches!(&appended, Answer::Batched(Ok(result)) if result.applied);
    let after = fleet.set(10, "2");
    assert_eq!(fleet.get(11, "k", Read::Linearizable), Some("2".into()));
    assert_eq!(fleet.changes(11).last(), Some(&after));
}

#[test]
fn a_snapshot_has_the_sessions_of_observers() {
    let mut fleet = Fleet::with_observers(1);
    fleet.set(10, "v");
    fleet.start();
    assert_eq!(fleet.get(11, "k", Read::Linearizable), Some("v".into()));
    assert_eq!(
        fleet.engine(11).status().state_hash,
        fleet.engine(fleet.member_of(11)).status().state_hash
    );
}

#[test]
fn an_admitted_observer_keeps_its_leases_watches_and_events() {
    let mut fleet = Fleet::with_observers(1);
    let Answer::Leased(Ok(lease)) =
        fleet.ask(10, Request::Lease { handle: 1, ttl: Duration::from_secs(2) })
    else {
        panic!("a lease is granted")
    };
    fleet.ask(10, Request::Batch(Op::set("held", "v").expires(Expiry::Lease(lease)).into()));
    let after = Position::new(fleet.engine(0).status().cluster_id, fleet.set(10, "0"));
    let watch = Request::Watch { range: KeyRange::one("w"), after, with_keys: false };
    let watch = fleet.world.ask(10, watch, Duration::from_secs(60));
    fleet.changes(10);
    fleet.free_a_learner_slot(10);
    let mut revisions = Vec::new();
    while fleet.engine(10).observer.is_active() {
        revisions.push(fleet.set(10, "v"));
    }
    fleet.pass(Duration::from_secs(5));
    revisions.push(fleet.set(10, "v"));
    assert_eq!(
        (fleet.changes(10), fleet.engine(10).status().standing),
        (revisions, Standing::Learner)
    );
    assert_eq!(fleet.get(0, "held", Read::Linearizable), Some("v".into()));
    fleet.ask(0, Request::Write(Command::set("w", "v")));
    let seen = fleet.answer(watch);
    assert_matches!(
        &seen,
        Answer::Watched(Ok(Watched::Updates { updates, .. })) if updates.len() == 1
    );
}

#[test]
fn a_write_that_is_on_its_way_at_the_admission_is_applied_once() {
    let mut fleet = Fleet::with_observers(1);
    fleet.set(10, "v");
    fleet.deaf = Some(10);
    let add = fleet.world.ask(10, Request::Batch(Batch::from(Op::add("count", 1))), BUDGET);
    fleet.until(|fleet| fleet.engine(0).state.kv.get(b"count").is_some());
    fleet.free_a_learner_slot(10);
    let added = fleet.answer(add);
    assert!(fleet.engine(10).is_member());
    assert_matches!(&added, Answer::Batched(Ok(result)) if result.results == [OpResult::Value(1)]);
    fleet.set(10, "w");
    assert_eq!(fleet.get(0, "count", Read::Linearizable), Some("1".into()));
}

#[test]
fn observers_inherit_the_cluster_when_all_members_end() {
    let mut fleet = Fleet::with_observers(3);
    fleet.set(10, "v");
    let stops: Vec<Ticket> =
        (0..10).map(|node| fleet.world.ask(node, Request::Stop, BUDGET)).collect();
    while !stops.iter().all(|stop| fleet.answers.contains_key(stop)) {
        fleet.set(11, "w");
    }
    for node in 0..10 {
        fleet.kill(node);
    }
    fleet.until(|fleet| {
        (10..13).all(|node| fleet.engine(node).status().standing == Standing::Member)
    });
    assert_eq!(fleet.get(12, "k", Read::Linearizable), Some("w".into()));
}

#[test]
fn a_new_observer_is_ready_only_once_a_dead_voter_is_replaced() {
    let mut fleet = Fleet::with_observers(1);
    fleet.kill((0..3).find(|node| !fleet.engine(*node).is_leader()).expect("a follower"));
    fleet.start();
    assert_eq!(fleet.get(11, "k", Read::Linearizable), None);
    fleet.pass(Duration::from_secs(5));
    assert_eq!([10, 11].map(|node| fleet.engine(node).is_ready()), [true, false]);
    fleet.until(|fleet| fleet.engine(11).is_ready());
}

#[test]
fn the_probes_of_an_idle_fleet_grow_linearly() {
    let mut fleet = Fleet::with_observers(20);
    fleet.pass(Duration::from_secs(1));
    fleet.dials = 0;
    fleet.pass(Duration::from_secs(2));
    // The interval is 100 ms here.
    assert!((1..=30 * 11).contains(&fleet.dials), "{}", fleet.dials);
}

#[test]
fn answers_from_before_a_recovery_show_no_second_cluster() {
    let mut fleet = Fleet::default();
    let are_ready = |fleet: &Fleet| fleet.running().all(|node| fleet.engine(node).is_ready());
    for _ in 0..3 {
        fleet.start();
    }
    fleet.until(are_ready);
    for node in 1..3 {
        fleet.kill(node);
    }
    fleet.until(|fleet| fleet.engine(0).status().leader.is_none());
    // As after a restart, the survivor probes itself while it belongs to the former cluster.
    let addresses = alloc::vec![Address::new("h0", 2).expect("an address")];
    fleet.world.ask(0, Request::Discovered { addresses, trouble: None }, BUDGET);
    for _ in 0..2 {
        fleet.start();
    }
    fleet.pass(BUDGET);

    assert_matches!(fleet.ask(0, Request::Recover), Answer::Recovered(Ok(_)));
    fleet.until(are_ready);
    fleet.pass(BUDGET);
    for node in fleet.running() {
        assert_eq!(fleet.engine(node).status().discovery.expect("it has one").obstacles, [""; 0]);
    }
}

#[test]
fn a_frozen_member_costs_no_write_and_a_short_pause_moves_nobody() {
    let mut fleet = Fleet::with_observers(3);
    let observer = fleet.observer_at_a_learner();
    let member = fleet.member_of(observer);
    for (pause, moves) in [(500, false), (1500, true)] {
        fleet.frozen = Some(member);
        let write = fleet.world.ask(
            observer,
            Request::Write(Command::set("k", "v")),
            Duration::from_secs(1),
        );
        fleet.pass(Duration::from_millis(pause));
        fleet.frozen = None;
        assert_matches!(fleet.answer(write), Answer::Written(Ok(_)));
        assert_eq!(fleet.member_of(observer) != member, moves);
    }
}

#[test]
fn a_failover_moves_nobody() {
    for is_killed in [true, false] {
        let mut fleet = Fleet::with_observers(4);
        let leader = (0..3).find(|node| fleet.engine(*node).is_leader()).expect("a leader");
        let others: Vec<usize> = (10..14).filter(|node| fleet.member_of(*node) != leader).collect();
        let conns = |fleet: &Fleet| -> Vec<_> {
            others.iter().map(|node| fleet.engine(*node).observer.uplink()?.conn()).collect()
        };
        let before = conns(&fleet);
        if is_killed {
            fleet.kill(leader)
        } else {
            fleet.frozen = Some(leader)
        }
        fleet.set(others[0], "v");
        fleet.pass(Duration::from_secs(3));
        assert_eq!(conns(&fleet), before);
    }
}

#[test]
fn a_lease_and_a_pending_write_outlive_the_place_of_their_process() {
    let mut fleet = Fleet::with_observers(1);
    let Answer::Leased(Ok(lease)) =
        fleet.ask(9, Request::Lease { handle: 1, ttl: Duration::from_secs(20) })
    else {
        panic!("a lease is granted")
    };
    fleet.ask(9, Request::Batch(Op::set("held", "v").expires(Expiry::Lease(lease)).into()));
    let add =
        fleet.world.ask(9, Request::Batch(Op::add("count", 1).into()), Duration::from_secs(30));
    fleet.step();
    fleet.frozen = Some(9);
    fleet.until_it_is(10, &Standing::Learner);
    fleet.world.nodes[9].inbox.retain(|input| !matches!(input, Input::Received { .. }));
    fleet.frozen = None;
    let added = fleet.answer(add);
    assert_matches!(&added, Answer::Batched(Ok(result)) if result.results == [OpResult::Value(1)]);
    fleet.until_it_is(9, &Standing::Observer);
    fleet.pass(Duration::from_secs(12));
    assert_eq!(fleet.get(0, "held", Read::Linearizable), Some("v".into()));
    assert_matches!(fleet.ask(9, Request::EndLease { handle: 1 }), Answer::LeaseEnded(Ok(())));
    assert_eq!(fleet.get(0, "held", Read::Linearizable), None);
}
