//! Three nodes in lock-step. In each step of a millisecond, every disk carries out one operation,
//! messages of the previous step arrive, and every node with something to do takes a turn. Nothing
//! is random.

use core::time::Duration;
use std::assert_matches;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use diskeyval_core::{
    Answer, Command, Config, DialError, DiskOp, Effect, Engine, Event, Fault, Input, Instant,
    NodeId, OpId, Persistence, Request, Seed, Settings,
};
use diskeyval_proto::Record;
use diskeyval_proto::testkit::{self, World};

use super::directory::Directory;

/// The number of nodes.
pub(super) const NODES: usize = 3;

/// The smallest value that is allowed: segments have 16 KiB.
const COMPACT_EVERY: u64 = 64 << 10;

/// Observes the nodes.
pub(super) trait Witness {
    /// A node is about to carry out an operation.
    fn op(&mut self, node: usize, op: &DiskOp);
    /// A node has taken a turn.
    fn turn(&mut self, node: usize, engine: &Engine);
}

pub(super) struct Trio<W> {
    pub(super) witness: W,
    pub(super) nodes: Vec<Node>,
    /// The engines, and the messages in transit.
    world: World,
    now: u64,
    seed: u64,
}

#[derive(Default)]
pub(super) struct Node {
    pub(super) directory: Directory,
    pub(super) answers: BTreeMap<u64, Answer>,
    pub(super) events: Vec<Event>,
    pub(super) halted: Option<Fault>,
    queue: VecDeque<(OpId, DiskOp)>,
    began: u64,
    is_cut: bool,
}

impl Node {
    /// Returns whether it takes no part: it has halted, or is damaged and has not reset.
    pub(super) fn is_out(&self) -> bool {
        self.halted.is_some() || (self.was_damaged() && !self.has_reset())
    }

    /// Returns whether it has found damage in this process run.
    pub(super) fn was_damaged(&self) -> bool {
        self.events.iter().any(|event| matches!(event, Event::Damaged(_)))
    }

    /// Returns whether it has quarantined the damaged files and reset.
    pub(super) fn has_reset(&self) -> bool {
        self.events.iter().any(|event| matches!(event, Event::BegunAnew { .. }))
    }
}

/// Returns the settings of a node.
pub(super) fn settings(node: usize) -> Settings {
    let name = |node: usize| format!("n{}", node + 1);
    let mut config =
        Config::new(&name(node)).expect("a good name").listen(&name(node), 1).bootstrap();
    for peer in (0..NODES).filter(|peer| *peer != node) {
        config = config.peer(&name(peer), &name(peer), 1).expect("a good name");
    }
    // Segments have room for two of the largest entries.
    (config.limits.max_key, config.limits.max_value) = (64, 4_000);
    config.founding_grace = Duration::from_millis(200);
    let mut persistence = Persistence::in_dir("disk");
    persistence.compact_every = COMPACT_EVERY;
    config.persistence = Some(persistence);
    config.validate().expect("a good configuration")
}

impl<W: Witness> Trio<W> {
    /// Each start of a node uses the next seed after this one.
    pub(super) fn new(witness: W, seed: u64) -> Trio<W> {
        let id = |node: usize| NodeId::new(&format!("n{}", node + 1)).expect("a good name");
        let mut world = World::default();
        world.nodes.extend((0..NODES).map(|node| testkit::Node::new(id(node))));
        let nodes = (0..NODES).map(|_| Node::default()).collect();
        Trio { witness, nodes, world, now: 0, seed }
    }

    // Process runs.

    pub(super) fn start(&mut self, node: usize) {
        self.seed += 1;
        self.world.nodes[node].engine =
            Some(Engine::open(settings(node), Seed::from_u64(self.seed)));
        let this = &mut self.nodes[node];
        this.began = self.now;
        this.halted = None;
        this.events.clear();
    }

    /// Kills its process. What it has written stays in the cache of the machine; queued operations
    /// are lost.
    pub(super) fn kill(&mut self, node: usize) {
        self.nodes[node].queue.clear();
        self.nodes[node].answers.clear();
        self.world.nodes[node].engine = None;
        for (conn, _) in self.world.conns(node) {
            self.world.close(conn, "reset");
        }
        self.world.nodes[node].inbox.clear();
    }

    /// Disconnects a node from the others, or connects it again.
    pub(super) fn cut(&mut self, node: usize, is_cut: bool) {
        self.nodes[node].is_cut = is_cut;
        if is_cut {
            for (conn, _) in self.world.conns(node) {
                self.world.cut(conn, "reset");
            }
        }
    }

    // Time.

    pub(super) fn run(&mut self, steps: u64) {
        (0..steps).for_each(|_| self.step());
    }

    /// Runs until a condition holds. Panics if it does not within this many steps.
    pub(super) fn until(&mut self, what: &str, steps: u64, holds: impl Fn(&Trio<W>) -> bool) {
        for _ in 0..steps {
            if holds(self) {
                return;
            }
            self.step();
        }
        panic!("in {steps} ms it has not come about that {what}");
    }

    pub(super) fn step(&mut self) {
        self.now += 1;
        self.world.deliver_all();
        for node in 0..NODES {
            let this = &mut self.nodes[node];
            if let Some((op, what)) = this.queue.pop_front() {
                self.witness.op(node, &what);
                let result = this.directory.perform(&what);
                self.world.nodes[node].inbox.push(Input::Disk { op, result });
            }
            self.turn(node);
        }
    }

    fn turn(&mut self, node: usize) {
        // The clock of a process starts with it.
        self.world.now = Instant::from_nanos((self.now - self.nodes[node].began) * 1_000_000);
        let testkit::Node { engine: Some(engine), inbox, .. } = &self.world.nodes[node] else {
            return;
        };
        if inbox.is_empty() && engine.deadline().is_none_or(|deadline| deadline.at > self.world.now)
        {
            return;
        }
        let effects = self.world.turn(node);
        let engine = self.world.nodes[node].engine.as_ref().expect("it has taken a turn");
        self.witness.turn(node, engine);
        for effect in effects {
            self.perform(node, effect);
        }
    }

    fn perform(&mut self, node: usize, effect: Effect) {
        if let Effect::Dial { dial, peer, .. } = &effect
            && self.is_cut(node, peer)
        {
            let failed = Input::DialFailed { dial: *dial, why: DialError::Refused };
            return self.world.nodes[node].inbox.push(failed);
        }
        let this = &mut self.nodes[node];
        match self.world.perform(node, effect) {
            None => {}
            Some(Effect::Disk { op, what }) => this.queue.push_back((op, what)),
            Some(Effect::Answer { ticket, answer }) => _ = this.answers.insert(ticket.0, answer),
            Some(Effect::Event(event)) => this.events.push(event),
            Some(Effect::Halt { fault }) => this.halted = Some(fault),
            Some(_) => unreachable!("an effect that this driver does not know"),
        }
    }

    /// Returns whether a node cannot reach another, because one of them is disconnected.
    fn is_cut(&self, node: usize, peer: &NodeId) -> bool {
        let is_peer = |other: usize| self.world.nodes[other].id == *peer;
        (0..NODES).any(|other| self.nodes[other].is_cut && (other == node || is_peer(other)))
    }

    // Requests.

    pub(super) fn ask(&mut self, node: usize, request: Request) -> u64 {
        self.world.ask(node, request, Duration::from_millis(2_000)).0
    }

    /// Requests a write of a value of this size, with varying bytes.
    pub(super) fn set(&mut self, node: usize, key: u64, len: usize) -> u64 {
        let mut state = key.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        let value: Vec<u8> = (0..len)
            .map(|_| {
                state ^= state << 13;
                state ^= state >> 7;
                state ^= state << 17;
                state.to_le_bytes()[3] | 1
            })
            .collect();
        let key = format!("key-{:02}", key % 40).into_bytes().into();
        self.ask(node, Request::Write(Command::Set { key, value: value.into() }))
    }

    /// Writes a value, and waits for the answer.
    pub(super) fn write(&mut self, node: usize, key: u64, len: usize) {
        let ticket = self.set(node, key, len);
        self.until("a write is done", 3_000, |trio| trio.nodes[node].answers.contains_key(&ticket));
        let answer = self.nodes[node].answers.remove(&ticket);
        assert_matches!(answer, Some(Answer::Written(Ok(_))), "a write comes to {answer:?}");
    }

    pub(super) fn engine(&self, node: usize) -> Option<&Engine> {
        self.world.nodes[node].engine.as_ref()
    }

    pub(super) fn leads(&self, node: usize) -> bool {
        self.engine(node).is_some_and(Engine::is_leader)
    }

    pub(super) fn is_member(&self, node: usize) -> bool {
        self.engine(node).is_some_and(Engine::is_member)
    }

    /// Returns the last index that a node has applied.
    pub(super) fn applied(&self, node: usize) -> u64 {
        self.engine(node).map_or_default(|engine| engine.vitals().applied.0)
    }

    /// Waits until a node leads. Disconnects other leaders for a while, as often as necessary.
    pub(super) fn have_lead(&mut self, node: usize) {
        for _ in 0..200 {
            let Some(leader) = (0..NODES).find(|leader| self.leads(*leader)) else {
                self.run(20);
                continue;
            };
            if leader == node {
                return self.run(100);
            }
            self.cut(leader, true);
            self.run(900);
            self.cut(leader, false);
            self.run(300);
        }
        panic!("n{} never comes to lead", node + 1);
    }

    /// Waits until all nodes that are up have applied the same entries.
    pub(super) fn settle(&mut self) {
        self.until("all are equally far", 20_000, |trio| {
            let ups = || (0..NODES).filter(|node| trio.engine(*node).is_some());
            let most = ups().map(|node| trio.applied(node)).max();
            ups().any(|node| trio.leads(node))
                && ups().all(|node| Some(trio.applied(node)) == most && trio.is_member(node))
        });
        self.run(50);
    }
}

/// Returns the entry of a record, with its index.
pub(super) fn entry_of(record: &Record) -> Option<(u64, &Bytes)> {
    match record {
        Record::Entry { index, bytes } => Some((index.0, bytes)),
        _ => None,
    }
}
