//! Real engines in a simple test network: correct behaviour violates no rule, and falsified
//! behaviour is found.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::{
    Answer, Command, Config, Effect, Event, Expect, Index, Input, Instant, Outcome, Read, Seed,
    Term,
};
use diskeyval_proto::inspect::{Ear, Vitals, Word, forge};
use diskeyval_proto::testkit;

use super::*;
use crate::env::disk::Disk;
use crate::schedule::choice::Choices;

/// What a checker sees of one turn.
struct Shown {
    vitals: Vitals,
    records: Vec<Record>,
    recorded: u64,
    words: Vec<(usize, Word)>,
    answers: Vec<(Ticket, Answer)>,
    events: Vec<Event>,
}

struct World {
    invariants: Invariants,
    engines: testkit::World,
    nodes: Vec<Node>,
    starts: u64,
    /// Nodes whose disks currently complete nothing.
    slow: Vec<usize>,
    /// A node whose messages, in both directions, are currently held back.
    held: Option<usize>,
    found: Option<Violation>,
    answers: BTreeMap<Ticket, Answer>,
}

#[derive(Default)]
struct Node {
    disk: Disk,
    opened: bool,
    durable: u64,
}

impl World {
    fn new(nodes: usize, seed: u64) -> World {
        let names: Vec<NodeId> =
            (0..nodes).map(|node| NodeId::new(&name(node)).expect("a good name")).collect();
        let mut engines = testkit::World::default();
        engines.nodes.extend(names.iter().cloned().map(testkit::Node::new));
        World {
            invariants: Invariants::new(&names, names.len(), Limits::default()),
            nodes: names.iter().map(|_| Node::default()).collect(),
            engines,
            starts: seed * 1_000,
            slow: Vec::new(),
            held: None,
            found: None,
            answers: BTreeMap::new(),
        }
    }

    /// Returns a cluster that has bootstrapped, and in which all nodes have opened their sessions.
    fn founded(nodes: usize, seed: u64) -> World {
        let mut world = World::new(nodes, seed);
        (0..nodes).for_each(|node| world.start(node));
        world.advance(4_000);
        assert!((0..nodes).all(|node| world.engine(node).is_some_and(Engine::is_member)));
        world
    }

    fn note(&mut self, result: Result<(), Violation>) {
        if let (Err(violation), None) = (result, &self.found) {
            self.found = Some(violation);
        }
    }

    fn start(&mut self, at: usize) {
        self.starts += 1;
        let own = &self.engines.nodes[at].id;
        let mut config = Config::new(own.as_str()).expect("a good name").bootstrap();
        for peer in self.engines.nodes.iter().map(|node| &node.id).filter(|peer| *peer != own) {
            config = config.peer(peer.as_str(), peer.as_str(), 1).expect("a good name");
        }
        let settings = config.persist("disk").validate().expect("a good configuration");
        (self.nodes[at].opened, self.nodes[at].durable) = (false, 0);
        let process = &mut self.engines.nodes[at];
        process.engine = Some(Engine::open(settings, Seed::from_u64(self.starts)));
        process.inbox.push(Input::Listen { changes: true });
        self.turn(at);
    }

    /// Crashes a node. Unsynced data is lost, or a part of it.
    fn crash(&mut self, at: usize, luck: u64) {
        self.end(at, luck, false);
    }

    fn wipe(&mut self, at: usize) {
        self.end(at, 0, true);
        self.nodes[at].disk.wipe();
    }

    fn end(&mut self, at: usize, luck: u64, wiped: bool) {
        self.engines.nodes[at].engine = None;
        self.engines.nodes[at].inbox.clear();
        self.nodes[at].opened = false;
        self.nodes[at].disk.crash(Time::default(), true, &mut Choices::from_seed(luck));
        self.cut(at);
        let result = self.invariants.crashed(Time::default(), at, wiped);
        self.note(result);
    }

    fn cut(&mut self, at: usize) {
        for (conn, _) in self.engines.conns(at) {
            self.engines.cut(conn, "reset");
        }
    }

    fn ask(&mut self, at: usize, request: Request) -> Ticket {
        let ticket = self.engines.ask(at, request.clone(), Duration::from_secs(2));
        let result = self.invariants.asked(Time::default(), at, ticket, &request);
        self.note(result);
        ticket
    }

    fn set(&mut self, at: usize, key: &str, value: &str) -> Ticket {
        let (key, value) = (key.to_owned().into(), value.to_owned().into());
        self.ask(at, Request::Write(Command::Set { key, value }))
    }

    fn get(&mut self, at: usize, key: &str, read: Read) -> Ticket {
        self.ask(at, Request::Get { key: key.to_owned().into(), read })
    }

    fn turn(&mut self, at: usize) {
        self.turn_shown(at, |_| {});
    }

    /// Takes a turn, but shows the checkers a falsified version of it.
    fn turn_shown(&mut self, at: usize, falsify: impl FnOnce(&mut Shown)) {
        let effects = self.engines.turn(at);
        let Some(engine) = self.engine(at) else { return };
        let vitals = engine.vitals();
        let (records, recorded) = (engine.journal().0.to_vec(), engine.journal().1);
        let mut shown =
            Shown { vitals, records, recorded, words: vec![], answers: vec![], events: vec![] };
        self.see_what_is_durable(at);
        for effect in effects {
            self.perform(at, effect, &mut shown);
        }
        falsify(&mut shown);
        let turn = Turn {
            at: Time::default(),
            node: at,
            clock: Instant::ZERO,
            engine: self.engines.nodes[at].engine.as_ref().expect("it has just taken a turn"),
            vitals: shown.vitals,
            records: &shown.records,
            recorded: shown.recorded,
            words: &shown.words,
            answers: &shown.answers,
            events: &shown.events,
            leases: &[],
            halted: None,
        };
        let result = self.invariants.turn(&turn);
        self.note(result);
        self.answers.extend(shown.answers);
        if !self.slow.contains(&at) {
            self.store(at);
        }
    }

    fn see_what_is_durable(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let engine = self.engines.nodes[at].engine.as_ref().expect("it has just taken a turn");
        let durable = engine.journal_durable();
        let result = if !node.opened {
            let Some(kept) = engine.found().map(<[Record]>::to_vec) else { return };
            (node.opened, node.durable) = (true, durable);
            self.invariants.started(Time::default(), at, &kept)
        } else if core::mem::replace(&mut node.durable, durable) < durable {
            self.invariants.stored(Time::default(), at, durable)
        } else {
            return;
        };
        self.note(result);
    }

    fn store(&mut self, at: usize) {
        for completed in self.nodes[at].disk.complete(Time(u64::MAX), &mut Choices::from_seed(0)) {
            let (op, result) = (completed.op, completed.result);
            self.engines.nodes[at].inbox.push(Input::Disk { op, result });
        }
    }

    fn perform(&mut self, at: usize, effect: Effect, shown: &mut Shown) {
        if let Effect::Send { conn, bytes } = &effect
            && let Some((_, to)) = self.engines.conns(at).into_iter().find(|(open, _)| open == conn)
        {
            shown.words.extend(words(bytes.clone()).map(|word| (to, word)));
        }
        match self.engines.perform(at, effect) {
            None => {}
            Some(Effect::Disk { op, what }) => {
                self.nodes[at].disk.ask(Time::default(), Duration::ZERO, op, what);
            }
            Some(Effect::Answer { ticket, answer }) => shown.answers.push((ticket, answer)),
            Some(Effect::Event(event)) => shown.events.push(event),
            Some(other) => panic!("{}: {other:?}", name(at)),
        }
    }

    fn deliver(&mut self, at: usize) {
        for (conn, to) in self.engines.conns(at) {
            if ![Some(at), Some(to)].contains(&self.held) {
                while self.engines.deliver(conn).is_some() {}
            }
        }
    }

    /// Delivers messages and takes turns until nothing is in transit.
    fn run(&mut self) {
        while self.engines.nodes.iter().any(|node| !node.inbox.is_empty()) {
            for at in 0..self.nodes.len() {
                if !self.engines.nodes[at].inbox.is_empty() {
                    self.turn(at);
                }
                self.deliver(at);
            }
        }
    }

    fn advance(&mut self, millis: u64) {
        for _ in 0..millis / 10 {
            self.run();
            self.engines.now = self.engines.now + Duration::from_millis(10);
            for at in 0..self.nodes.len() {
                let deadline = self.engine(at).and_then(Engine::deadline);
                if deadline.is_some_and(|deadline| deadline.at <= self.engines.now) {
                    self.turn(at);
                    self.deliver(at);
                }
            }
        }
        self.run();
    }

    fn engine(&self, at: usize) -> Option<&Engine> {
        self.engines.nodes[at].engine.as_ref()
    }

    fn leading(&self) -> Option<usize> {
        (0..self.nodes.len()).find(|at| self.engine(*at).is_some_and(Engine::is_leader))
    }

    fn leader(&self) -> usize {
        self.leading().expect("somebody leads")
    }

    fn finish(&mut self) {
        let alive = self.engines.nodes.iter().enumerate();
        let alive: Vec<(usize, &Engine)> =
            alive.filter_map(|(at, node)| Some((at, node.engine.as_ref()?))).collect();
        let result = self.invariants.finished(Time::default(), &alive);
        self.note(result);
    }

    /// Returns the first rule that was violated.
    fn rule(&self) -> &'static str {
        self.found.as_ref().map_or("none", |violation| violation.rule)
    }
}

#[test]
fn bootstrap_writes_and_reads_violate_nothing() {
    let mut world = World::founded(3, 1);
    for round in 0..20 {
        for node in 0..3 {
            world.set(node, &format!("k{}", round % 3), &format!("v{round}.{node}"));
            world.get(node, "k1", Read::Linearizable);
            world.get(node, "k2", Read::Local);
            let delete = Command::Delete { key: "k2".into() };
            world.ask(node, Request::Write(delete));
            let swap = Command::CompareAndSet {
                key: "k1".into(),
                expect: Expect::Absent,
                value: format!("s{round}.{node}").into(),
            };
            world.ask(node, Request::Write(swap));
            world.ask(node, Request::View);
        }
        world.advance(20);
    }
    world.advance(1_000);
    world.finish();
    assert_eq!(world.found, None);
    let Comparisons {
        hashes, elections, commits, promises, beliefs, writes, reads, events, ..
    } = world.invariants.comparisons();
    assert!(
        [hashes, elections, commits, promises, beliefs, writes, reads, events]
            .iter()
            .all(|n| *n > 0)
    );
    assert!(world.invariants.committed() > 180);
}

/// Runs with crashes at every moment, lost unsynced records, restarts, slow disks and broken
/// connections.
fn disturbed(nodes: usize, seed: u64, rounds: u64) -> World {
    let mut world = World::founded(nodes, seed);
    let mut chance = seed;
    for round in 0..rounds {
        chance =
            chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let draw = |bits: u32, below: u64| (chance >> bits) % below;
        let node = usize::try_from(draw(20, nodes as u64)).expect("small");
        for at in 0..nodes {
            world.set(at, &format!("k{}", round % 4), &format!("v{round}.{at}"));
            world.get(at, &format!("k{}", round % 4), Read::Linearizable);
        }
        match draw(30, 10) {
            0 | 1 => {
                let at = world.leading().unwrap_or(node);
                world.turn(at);
                world.crash(at, draw(40, 5));
                world.advance(draw(45, 1_200));
                world.start(at);
            }
            2 => world.slow = vec![node],
            3 => world.slow = world.leading().into_iter().collect(),
            4 => world.cut(node),
            5 => {
                world.crash(node, 0);
                world.advance(30);
                world.start(node);
            }
            6 => world.held = Some(node),
            7 => world.held = world.leading(),
            _ => {
                world.held = None;
                for at in core::mem::take(&mut world.slow) {
                    world.store(at);
                }
            }
        }
        world.advance(draw(50, 700));
        assert_eq!(world.found, None, "seed {seed}, round {round}");
    }
    world.held = None;
    for at in core::mem::take(&mut world.slow) {
        world.store(at);
    }
    world.advance(8_000);
    world.finish();
    assert_eq!(world.found, None, "seed {seed}");
    world
}

#[test]
fn crashes_and_elections_violate_nothing() {
    for seed in 1..12 {
        let world = disturbed(3, seed, 40);
        let Comparisons { recoveries, elections, .. } = world.invariants.comparisons();
        assert!(recoveries > 0 && elections > 1);
    }
    disturbed(5, 1, 40);
}

#[test]
fn a_wiped_node_violates_nothing_and_does_not_count_before_it_is_admitted() {
    let mut world = World::founded(3, 7);
    let follower = (world.leader() + 1) % 3;
    world.set(follower, "k", "v1");
    world.advance(100);
    world.wipe(follower);
    world.advance(100);
    world.start(follower);
    for round in 0..5 {
        world.set(world.leader(), "k", &format!("w{round}"));
        world.advance(300);
    }
    world.advance(3_000);
    world.finish();
    assert_eq!(world.found, None);
}

/// Returns the rule that is violated when the checkers are shown a falsified turn, of the leader or
/// of a follower.
fn falsified(of_leader: bool, falsify: impl FnOnce(&mut Shown)) -> &'static str {
    let mut world = World::founded(3, 3);
    let at = if of_leader { world.leader() } else { (world.leader() + 1) % 3 };
    world.set(at, "k", "v");
    world.get(at, "k", Read::Local);
    world.turn_shown(at, falsify);
    world.rule()
}

/// Returns the messages that were sent together. No frame is split.
fn words(bytes: Bytes) -> impl Iterator<Item = Word> {
    let mut ear = Ear::default();
    ear.push(bytes);
    core::iter::from_fn(move || ear.next_word())
}

fn word(bytes: Bytes) -> Word {
    words(bytes).next().expect("a whole word")
}

#[test]
fn falsified_behaviour_is_found() {
    assert_eq!(falsified(true, |_| {}), "none");
    assert_eq!(falsified(false, |_| {}), "none");
    assert_eq!(falsified(false, |shown| shown.vitals.role = RaftRole::Leader), "S1");
    assert_eq!(
        falsified(false, |shown| shown.words.push((0, word(forge::vote(Term(9), false))))),
        "S2"
    );
    assert_eq!(
        falsified(false, |shown| shown.words.push((0, word(forge::vote(Term(9), true))))),
        "none"
    );
    assert_eq!(
        falsified(false, |shown| shown.words.push((0, word(forge::heartbeat(Term(1), 1))))),
        "S1"
    );
    let claim = |term, matched| word(forge::appended(Term(term), Index(matched)));
    assert_eq!(falsified(false, |shown| shown.words.push((0, claim(1, 99)))), "S10");
    assert_eq!(falsified(false, |shown| shown.words.push((0, claim(9, 1)))), "S4");
    assert_eq!(falsified(true, |shown| shown.vitals.commit = Index(1)), "S3");
    assert_eq!(falsified(true, |shown| shown.vitals.commit = shown.vitals.last.index), "S9");
    assert_eq!(falsified(true, |shown| shown.records.clear()), "S4");
    assert_eq!(falsified(true, |shown| shown.vitals.applied = Index(99)), "S13");
    let early = |shown: &mut Shown| {
        shown.answers.push((Ticket(1), Answer::Written(Ok(Outcome::Set { revision: 99 }))));
    };
    assert_eq!(falsified(true, early), "E3");
    assert_eq!(
        falsified(true, |shown| shown.answers.push((Ticket(9), Answer::Read(Ok(None))))),
        "V2"
    );
}

#[test]
fn a_disabled_rule_reports_nothing_and_the_others_still_do() {
    let look = |off: &[&str]| {
        let mut world = World::founded(3, 3);
        let follower = (world.leader() + 1) % 3;
        world.invariants = world.invariants.clone().without(off);
        world.set(follower, "k", "v");
        world.turn_shown(follower, |shown| {
            shown.words.push((0, word(forge::vote(Term(9), false))));
            shown.answers.push((Ticket(9), Answer::Read(Ok(None))));
        });
        world.rule()
    };
    assert_eq!(look(&[]), "S2");
    assert_eq!(look(&["S2"]), "V2");
    assert_eq!(look(&["S2", "V2", "no such rule"]), "none");
}

#[test]
fn e4_all_members_have_all_entries_in_the_end() {
    let mut world = World::founded(3, 5);
    let leader = world.leader();
    let follower = (leader + 1) % 3;
    world.cut(follower);
    world.engines.nodes[follower].inbox.clear();
    world.set(leader, "k", "v");
    for _ in 0..6 {
        for at in [leader, (leader + 2) % 3] {
            world.turn(at);
            world.deliver(at);
        }
    }
    assert_eq!(world.found, None);
    world.finish();
    assert_eq!(world.rule(), "E4");
}

/// All names of rules are unique, and every reported violation uses one of them.
#[test]
fn rule_names_are_unique() {
    for (place, (rule, what)) in RULES.iter().enumerate() {
        assert!(
            !what.is_empty() && !RULES[..place].iter().any(|(other, _)| other == rule),
            "{rule}"
        );
    }
}
