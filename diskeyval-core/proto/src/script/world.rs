//! A few nodes, the links between them, and a simulated clock.

mod alone;
mod links;
mod process_runs;
mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::format;
use std::string::{String, ToString};
use std::vec::Vec;

use core::time::Duration;

use super::disk::Disk;
use super::print;
use crate::engine::Engine;
use crate::io::{Answer, Effect, Input};
use crate::kv::View;
use crate::record::{FullRecorder, Recorder};
use crate::testkit;
use crate::types::{DialError, DialId, Instant, NodeId, Timer};
pub(super) use requests::{compare_and_set, delete, set};

#[derive(Default)]
pub(crate) struct World {
    nodes: BTreeMap<String, Node>,
    /// The engines of the nodes, and the messages in transit.
    engines: testkit::World,
    options: Vec<(String, usize)>,
    /// Ordered pairs of nodes that cannot reach each other.
    cuts: BTreeSet<(String, String)>,
    held: BTreeSet<(String, String)>,
    /// Dials without an answer, and when they fail.
    silent: Vec<(Instant, String, DialId)>,
    /// The target and the timeout of those dials.
    dialled: BTreeMap<(String, DialId), (String, Duration)>,
    starts: u64,
    all: bool,
    lines: Vec<String>,
    /// The last view of its data that a node has returned.
    view: Option<View>,
    /// The node whose peers the script plays.
    alone: Option<String>,
}

#[derive(Default)]
struct Node {
    /// Its position among the engines.
    at: usize,
    members: Vec<String>,
    leader_priority: u8,
    joins: bool,
    /// The highest protocol version of its program; `None` for the present one.
    highest_protocol: Option<u16>,
    port: u16,
    frozen: bool,
    /// Whether the node stores its data on its disk, which remains after a crash.
    on_disk: bool,
    disk: Disk,
    /// Where in their range its random times lie, in per mille; `None` if they are drawn.
    jitter: Option<u16>,
    /// The recorder of its latest process run, and the beginning of the file.
    recorder: Option<(FullRecorder, Vec<u8>)>,
}

/// The suffix of the second process with the same node id.
const TWIN: char = '+';

/// Returns the node id of a process.
fn own_name(process: &str) -> &str {
    process.trim_end_matches(TWIN)
}

impl World {
    pub(super) fn cluster(&mut self, size: usize) {
        let names: Vec<String> = (1..=size).map(|n| format!("n{n}")).collect();
        for name in &names {
            self.add(name, Node { members: names.clone(), port: 1, ..Node::default() });
        }
    }

    pub(super) fn joins(&mut self, name: &str, members: &[&str]) {
        let members = members.iter().map(ToString::to_string).collect();
        self.add(name, Node { members, joins: true, port: 1, ..Node::default() });
    }

    fn add(&mut self, name: &str, node: Node) {
        let id = NodeId::new(own_name(name)).expect("a good name");
        let at = self.engines.nodes.len();
        self.engines.nodes.push(testkit::Node::new(id));
        let former = self.nodes.insert(name.into(), Node { at, ..node });
        assert!(former.is_none(), "{name} is there already");
    }

    pub(super) fn set_port(&mut self, node: &str, port: u16) {
        self.node(node).port = port;
    }

    pub(super) fn set_option(&mut self, name: &str, value: &str) {
        self.options.push((name.into(), value.parse().expect("a number")));
    }

    pub(super) fn set_members(&mut self, node: &str, members: &[&str]) {
        self.node(node).members = members.iter().map(ToString::to_string).collect();
    }

    pub(super) fn set_priority(&mut self, node: &str, priority: u8) {
        self.node(node).leader_priority = priority;
    }

    pub(super) fn set_protocol(&mut self, node: &str, highest: &str) {
        self.node(node).highest_protocol =
            (highest != "-").then(|| highest.parse().expect("a version"));
    }

    /// Adds another process with the node id of an existing one. It has no data, and other nodes do
    /// not dial it.
    pub(super) fn twin(&mut self, name: &str) {
        let twin = Node { members: self.node(name).members.clone(), port: 1, ..Node::default() };
        self.add(&format!("{name}{TWIN}"), twin);
    }

    pub(super) fn show_all(&mut self, all: bool) {
        self.all = all;
    }

    pub(super) fn take_lines(&mut self) -> Vec<String> {
        core::mem::take(&mut self.lines)
    }

    /// Calls a function for the named nodes, or for all.
    pub(super) fn each(&mut self, nodes: &[&str], mut what: impl FnMut(&mut World, &str)) {
        let nodes: Vec<String> = if nodes.is_empty() {
            self.nodes.keys().cloned().collect()
        } else {
            nodes.iter().map(ToString::to_string).collect()
        };
        for node in nodes {
            what(self, &node);
        }
    }

    pub(crate) fn engine(&self, name: &str) -> Option<&Engine> {
        self.engines.nodes[self.nodes.get(name)?.at].engine.as_ref()
    }

    fn node(&mut self, name: &str) -> &mut Node {
        self.nodes.get_mut(name).expect("a node of this name")
    }

    /// Returns the engine of a node with its next input.
    fn process(&mut self, name: &str) -> &mut testkit::Node {
        let at = self.node(name).at;
        &mut self.engines.nodes[at]
    }

    /// Returns when a node needs its next turn. A frozen node never does.
    fn deadline(&self, node: &Node) -> Option<Instant> {
        let engine = self.engines.nodes[node.at].engine.as_ref().filter(|_| !node.frozen)?;
        Some(engine.deadline()?.at)
    }

    fn say(&mut self, line: String) {
        self.lines.push(line);
    }

    pub(super) fn advance(&mut self, span: Duration) {
        let end = self.engines.now + span;
        loop {
            self.run();
            let deadlines = self.nodes.values().filter_map(|node| self.deadline(node));
            let next = deadlines.chain(self.silent.iter().map(|(at, _, _)| *at)).min();
            match next {
                Some(at) if at <= end => self.engines.now = self.engines.now.max(at),
                _ => break,
            }
            self.fail_silent_dials();
            let now = self.engines.now;
            let is_due = |node: &Node| self.deadline(node).is_some_and(|at| at <= now);
            let due = self.nodes.iter().filter(|(_, node)| is_due(node));
            let due: Vec<String> = due.map(|(name, _)| name.clone()).collect();
            for name in due {
                self.turn(&name);
            }
        }
        self.engines.now = end;
        self.run();
    }

    /// Lets time pass without output until `name` leads and all nodes follow it and are admitted.
    pub(super) fn elect(&mut self, name: &str) {
        let seen = self.lines.len();
        for _ in 0..2_000 {
            let leader = NodeId::new(name).expect("a good name");
            let follows = |node: &Node| match &self.engines.nodes[node.at].engine {
                Some(engine) if !node.frozen => {
                    engine.leader() == Some(&leader) && engine.is_member()
                }
                _ => true,
            };
            if self.nodes.values().all(follows) {
                self.lines.truncate(seen);
                return;
            }
            self.advance(Duration::from_millis(5));
        }
        panic!("{name} was not elected; choose another, or other seeds");
    }

    /// Delivers messages and runs turns until nothing more happens. The clock moves only as far as
    /// postponed commit messages require.
    pub(super) fn run(&mut self) {
        loop {
            self.exchange();
            let next = self.nodes.iter().find_map(|(name, node)| {
                let engine =
                    self.engines.nodes[node.at].engine.as_ref().filter(|_| !node.frozen)?;
                let deadline =
                    engine.deadline().filter(|deadline| deadline.why == Timer::Commit)?;
                Some((name.clone(), deadline.at))
            });
            let Some((name, at)) = next else { return };
            self.engines.now = self.engines.now.max(at);
            self.turn(&name);
        }
    }

    /// Delivers messages and runs turns until nothing more happens.
    fn exchange(&mut self) {
        loop {
            let names: Vec<String> = self.nodes.keys().cloned().collect();
            let mut moved = false;
            for name in names {
                moved |= self.deliver_from(&name);
                if !self.process(&name).inbox.is_empty() && !self.node(&name).frozen {
                    self.turn(&name);
                    moved = true;
                }
            }
            if !moved {
                return;
            }
        }
    }

    /// Delivers the messages in transit, then runs one turn of each node.
    pub(super) fn step(&mut self) {
        let names: Vec<String> = self.nodes.keys().cloned().collect();
        for name in &names {
            self.deliver_from(name);
        }
        for name in &names {
            if !self.node(name).frozen {
                self.turn(name);
            }
        }
    }

    /// Runs one turn of a node with everything that has arrived.
    fn turn(&mut self, name: &str) {
        let at = self.node(name).at;
        let inputs = self.engines.nodes[at].inbox.clone();
        let effects = self.engines.turn(at);
        if let Some(engine) = &self.engines.nodes[at].engine {
            let Node { disk, recorder, .. } =
                self.nodes.get_mut(name).expect("it has taken a turn");
            let (records, last) = engine.journal();
            disk.note(records, last);
            recorder.iter_mut().for_each(|(recorder, _)| {
                recorder.turn(self.engines.now, &inputs, &effects, engine)
            });
        }
        for effect in effects {
            self.perform(name, effect);
        }
    }

    fn perform(&mut self, name: &str, effect: Effect) {
        match effect {
            Effect::Dial { dial, peer, address, within }
                if self.node(peer.as_str()).port == address.port() =>
            {
                self.dial(name, dial, peer.as_str(), within);
            }
            Effect::Dial { dial, .. } => {
                let why = DialError::Refused;
                self.process(name).inbox.push(Input::DialFailed { dial, why });
            }
            Effect::Send { conn, bytes } => self.engines.send(conn, bytes),
            Effect::Close { conn, .. } => {
                // Bytes that were sent before still arrive.
                self.deliver_from(name);
                self.hang_up(name, conn);
            }
            Effect::Disk { op, what } => {
                let node = self.node(name);
                assert!(node.on_disk, "a memory-only node has nothing to keep");
                let inputs = node.disk.ask(op, what);
                self.process(name).inbox.extend(inputs);
            }
            Effect::Answer { answer: Answer::View(view), .. } => self.view = Some(view),
            Effect::Answer { answer: Answer::Status(_), .. } | Effect::Command { .. } => {}
            Effect::Answer { ticket, answer } => {
                self.say(format!("{name} answers {}: {}", ticket.0, print::answer(&answer)));
            }
            Effect::Lease { handle, valid_until } => self.say(match valid_until {
                Some(until) => format!("{name} holds lease {handle} until {until:?}"),
                None => format!("{name} has no lease {handle} any more"),
            }),
            Effect::Event(event) => {
                if let Some(line) = print::event(&event) {
                    self.say(format!("{name} {line}"));
                }
            }
            Effect::Halt { fault } => self.say(format!("{name} halts: {fault}")),
        }
    }
}
