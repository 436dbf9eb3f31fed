//! Runs real engines in a simulated environment: time, network, disks and processes.
//!
//! There is one thread and one event queue. All randomness comes from one source, so the same plan
//! always gives the same events.

mod aims;
mod byzantine;
mod clients;
mod crowd;
mod cue;
mod disks;
mod events;
mod faults;
mod guests;
mod handovers;
mod healing;
mod inits;
mod inject;
mod load;
mod members;
mod node;
mod options;
mod pressure;
mod probes;
mod process_runs;
mod programs;
mod queries;
mod recoveries;
mod replicas;
mod reserve;
mod service_clients;
mod services;
mod steps;
mod turn;
mod unhashed;
mod wires;

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use diskeyval_core::{Answer, Engine, NodeId, Ticket};
use diskeyval_proto::inspect::Ear;
use xxhash_rust::xxh3::Xxh3;

use crate::env::clock::Clock;
use crate::env::network::{Links, Network};
use crate::env::queue::Queue;
use crate::rules::conduct::{Checked, Conduct};
use crate::schedule::choice::Choices;
use crate::schedule::plan::Step;
use crate::schedule::plan::{Plan, Setting};
use crate::schedule::variants::{Variants, active_steps};
use crate::trace::coverage::Coverage;
use crate::trace::notes::{Note, What};
use crate::trace::observe::{Checker, Time, Violation};
use crate::workload::program::Instruction;
use crate::workload::tasks::Conditions;
use aims::Aim;
use byzantine::ByzantinePeer;
pub(crate) use clients::CLIENTS_OF_TESTS;
use clients::Client;
use cue::Cue;
use events::{Due, Undo};
pub(crate) use guests::{Guests, Watchers};
pub(crate) use load::{KEYS_OF_A_BATCH, LOAD_PREFIX};
use node::Node;
pub(crate) use options::{DRIFT, limits, limits_of, node_id};
pub(crate) use replicas::{Environment, Fleet};
pub(crate) use steps::Upcoming;
use unhashed::Unhashed;

/// A cluster with its simulated environment, whatever its guests are.
pub(crate) type World<'w> = State<dyn Guests + 'w>;

/// All that a run consists of. If the guests can be copied and hashed, so can the state, between
/// two steps.
#[derive(Clone, Hash)]
pub(crate) struct State<G: ?Sized> {
    // The plan.
    pub(crate) setting: Unhashed<Setting>,
    pub(crate) variants: Unhashed<Variants>,
    steps: Unhashed<Vec<Step>>,
    noise: Unhashed<Choices<'static>>,

    // The environment.
    pub(crate) now: Time,
    queue: Queue<Due>,
    network: Network<Ear>,

    // The processes.
    nodes: Vec<Node>,
    names: Unhashed<Vec<NodeId>>,
    /// The replicas that the nodes are, in a run with discovery.
    pub(crate) fleet: Fleet,
    /// The nodes with inputs to handle, in order.
    ready: Vec<usize>,
    /// The clients outside the cluster.
    clients: Vec<Client>,
    byzantine_peers: Vec<ByzantinePeer>,

    // The faults.
    /// Rises when the recovery phase begins. Ends of faults that were scheduled in an earlier phase
    /// are ignored.
    phase: u32,
    cue: Cue,
    /// When the last fault that has begun ends.
    disturbed_until: Unhashed<Time>,
    aims: Vec<Aim>,
    /// The kinds of keys that the program writes, and whether with a time to live. Only kept while
    /// a plan aims at writers.
    kinds_of_keys: Option<Vec<(Vec<u8>, bool)>>,
    conditions: Conditions,
    /// The sets of voters that were requested, and until when each may still be put in force.
    asked_for: Vec<(Time, Vec<NodeId>)>,
    /// A node has lost what it had promised, and cannot detect that. No rule can hold then, so only
    /// panics count.
    has_forgotten: bool,

    // The requests.
    /// The program is done: its timers no longer fire, and its requests are dropped.
    program_has_ended: bool,
    instructions: Unhashed<Vec<Instruction>>,
    next_ticket: u64,
    /// The requests that the run itself has sent, with their answers.
    own_answers: BTreeMap<Ticket, Option<Answer>>,

    // The results.
    pub(crate) conduct: Conduct,
    violation: Option<Violation>,
    pub(crate) coverage: Unhashed<Coverage>,
    hash: Unhashed<Xxh3>,
    /// The terms in which any node was.
    pub(crate) terms: Unhashed<BTreeSet<u64>>,
    /// The number of messages so far.
    words: Unhashed<u64>,
    is_traced: bool,
    scratch: Unhashed<Option<Box<turn::Scratch>>>,

    guests: G,
}

impl<G: Guests> State<G> {
    /// Creates a world in which nothing has happened yet. The plan was checked.
    pub(crate) fn new(plan: &Plan, mut guests: G) -> State<G> {
        let Setting { delay, torn, buffer, election_timeout, .. } = plan.setting;
        let (variants, steps) = (Variants::of(plan), Vec::from_iter(active_steps(plan).cloned()));
        let mut conduct = Conduct::new(election_timeout, options::handover(&variants));
        if variants.is_new() {
            conduct.upgrades.begins_new();
        }
        let retransmits = variants.retransmits();
        State {
            conduct,
            setting: Unhashed(plan.setting.clone()),
            variants: Unhashed(variants),
            kinds_of_keys: steps.iter().any(aims::is_aimed_at_writer).then(Vec::new),
            steps: Unhashed(steps),
            noise: Unhashed(plan.setting.choices()),
            now: Time(0),
            queue: Queue::new(),
            network: Network::new(Links { delay, torn, buffer, retransmits }),
            nodes: Vec::new(),
            names: Unhashed::default(),
            fleet: Fleet::default(),
            ready: Vec::new(),
            clients: Vec::new(),
            byzantine_peers: Vec::new(),
            phase: 0,
            cue: Cue::NotYet,
            disturbed_until: Unhashed::default(),
            aims: Vec::new(),
            conditions: Conditions {
                seed: plan.setting.seed(),
                has_even_clocks: plan.has_even_clocks(),
                ..Conditions::default()
            },
            asked_for: Vec::new(),
            has_forgotten: false,
            program_has_ended: false,
            instructions: Unhashed::default(),
            next_ticket: 0,
            own_answers: BTreeMap::new(),
            violation: None,
            coverage: Unhashed::default(),
            hash: Unhashed(Xxh3::new()),
            terms: Unhashed::default(),
            words: Unhashed(0),
            is_traced: guests.trace().is_some(),
            scratch: Unhashed::default(),
            guests,
        }
    }
}

impl<'w> World<'w> {
    /// Starts the nodes and schedules everything in the plan.
    pub(crate) fn begin(&mut self) {
        let fixed = if self.variants.discovery.is_some() { 0 } else { self.setting.nodes };
        let hosts: Vec<String> = (0..fixed).map(options::host_of).collect();
        for (node, host) in hosts.iter().enumerate() {
            let options = options::of_member(&self.setting, &self.variants, node, &hosts);
            self.add_node(node_id(self.setting.namesake(node)), options, host.clone());
        }
        self.variants
            .outside_clients
            .clone()
            .into_iter()
            .for_each(|client| self.add_client(client, None));
        if fixed > 0 {
            self.begin_steps();
        }
        self.with_program(|program, hands| program.begin(hands));
        for node in 0..self.nodes.len() {
            match self.setting.late.iter().find(|(late, _)| *late == node) {
                Some((_, at)) => self.undo_in(*at, Undo::Restart(node)),
                None => self.start(node),
            }
        }
        self.variants.discovery.into_iter().for_each(|discovery| self.begin_replicas(discovery));
    }

    /// Adds a node with an empty disk, and does not start it. Returns its number.
    fn add_node(&mut self, id: NodeId, options: options::Options, host: String) -> usize {
        let mut clock = Clock::new(self.noise.below(1 << 42));
        if self.setting.lease {
            // Leases tolerate the difference between the fastest and the slowest clock.
            clock.set_rate(self.now, self.noise.between(960, 1040));
        }
        self.nodes.push(Node::new(options, host, clock));
        self.names.push(id);
        self.network.add_node();
        let added = self.nodes.len() - 1;
        for other in 0..added {
            self.network.set_distance(added, other, self.variants.round_trip(added, other));
        }
        self.conduct.add_node();
        self.nodes.len() - 1
    }

    /// Runs until a time, or until a goal is reached. Returns whether the goal was reached.
    ///
    /// # Errors
    /// The rule that was violated.
    pub(crate) fn run(
        &mut self,
        until: Time,
        mut goal: impl FnMut(&World<'w>) -> bool,
    ) -> Result<bool, Violation> {
        loop {
            if let Some(violation) = self.violation.take() {
                return Err(violation);
            }
            if goal(self) {
                return Ok(true);
            }
            let Some(next) = self.queue.next_time().filter(|at| *at <= until) else {
                self.now = until;
                return Ok(false);
            };
            self.step(next);
        }
    }

    /// Lets all events of a time happen, and then all processes that have inputs take a turn.
    fn step(&mut self, at: Time) {
        self.now = at;
        while let Some(due) = self.queue.pop_at(at) {
            self.happen(due);
        }
        let mut ready = core::mem::take(&mut self.ready);
        ready.drain(..).for_each(|node| self.take_turn(node));
        if self.ready.is_empty() {
            self.ready = ready;
        }
        self.take_client_turns();
        self.carry_out_requests();
        self.judge(self.guests.program().check());
    }

    fn schedule(&mut self, at: Time, due: Due) {
        self.queue.push(at, due);
    }

    fn schedule_in(&mut self, after: Duration, due: Due) {
        self.schedule(self.now + after, due);
    }

    /// Ends the run, after which these nodes were undisturbed.
    ///
    /// # Errors
    /// A rule that must hold in the end and does not.
    pub(crate) fn finish(&mut self, core: &[usize]) -> Checked {
        let alive: Vec<(usize, &Engine)> =
            core.iter().filter_map(|node| Some((*node, self.nodes[*node].engine()?))).collect();
        ask_checkers(&mut self.guests, |checker| checker.finished(self.now, &alive))?;
        self.guests.program_mut().finish()
    }

    /// Takes the result of a check of conduct.
    fn judge(&mut self, checked: Checked) {
        if let (Err(violation), false) = (checked, self.has_forgotten) {
            self.violation.get_or_insert(violation);
        }
    }

    /// Shows something to all checkers.
    fn check(&mut self, call: impl FnMut(&mut dyn Checker) -> Checked) {
        if let Err(violation) = ask_checkers(&mut self.guests, call) {
            self.violation.get_or_insert(violation);
        }
    }

    /// Adds to the trace, if one is wanted. Building `what` must be cheap; otherwise check first
    /// whether there is a trace.
    pub(crate) fn note(&mut self, what: What) {
        if let Some(tell) = self.guests.trace() {
            tell(Note { at: self.now, what });
        }
    }

    /// Adds a fault to the story of the run.
    fn narrate(&mut self, text: impl Fn() -> String) {
        self.guests.for_each_checker(&mut |checker| checker.disturbed(self.now, &text));
    }

    /// Adds a fault to the story, and to the trace if one is wanted.
    pub(crate) fn say(&mut self, nodes: &[usize], text: impl Fn() -> String) {
        self.narrate(&text);
        if self.is_traced {
            self.note(What::Disturb { nodes: nodes.to_vec(), text: text() });
        }
    }

    fn hash_event(&mut self, kind: u64, one: u64, other: u64) {
        let mut bytes = [0; 32];
        for (chunk, word) in bytes.as_chunks_mut().0.iter_mut().zip([self.now.0, kind, one, other])
        {
            *chunk = word.to_le_bytes();
        }
        self.hash.update(&bytes);
    }
}

/// Calls every checker, and returns the first violation.
fn ask_checkers(
    guests: &mut dyn Guests,
    mut call: impl FnMut(&mut dyn Checker) -> Checked,
) -> Checked {
    let mut first = Ok(());
    guests.for_each_checker(&mut |checker| {
        let checked = call(checker);
        if first.is_ok() {
            first = checked;
        }
    });
    first
}
