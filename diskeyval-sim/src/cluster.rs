//! Runs real engines in a simulated environment: time, network, disks and processes.
//!
//! There is one thread and one event queue. All randomness comes from one source, so the same plan always
//! gives the same events.

mod aims;
mod byzantine;
mod clients;
mod deeds;
pub(crate) mod disks;
mod far;
mod load;
mod members;
mod net;
mod options;
mod process_runs;
mod programs;
mod quorums;
mod recoveries;
mod saved;
mod steps;
mod turn;
mod wires;

use core::cmp::Ordering;
use core::time::Duration;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use diskeyval_core::inspect::Vitals;
use diskeyval_core::{
    Answer, DialId, Engine, EntryId, Incarnation, Input, Instant, NodeId, Request, RoleName, Settings,
    Standing, Term, Ticket,
};
use xxhash_rust::xxh3::Xxh3;

use crate::env::clock::Clock;
use crate::env::disk::Disk;
use crate::scenario::recordings::Recorders;
use crate::schedule::choice::Choices;
use crate::schedule::plan::extra::ExtraSetting;
use crate::schedule::plan::{Deed, Plan, Setting};
use crate::trace::coverage::Coverage;
use crate::trace::notes::{Note, What};
use crate::trace::observe::{Checker, Time, Violation};
use crate::workload::program::{Program, Wish};
use aims::Aim;
use byzantine::ByzantinePeer;
use clients::ClientDue;
pub(crate) use clients::{CLIENTS_OF_TESTS, Client};
use disks::Log;
use load::Load;
pub(crate) use load::{KEYS_OF_A_BATCH, LOAD_PREFIX};
use net::{Conn, Routes, node_id};
pub(crate) use options::{DRIFT, applies_later, limits, priority_of};
use options::{host_of, settings};
use process_runs::Wakes;
pub(crate) use saved::Saved;
pub(crate) use steps::Upcoming;

/// What observes a world while it runs.
pub(crate) struct Watchers<'w> {
    pub(crate) checkers: Vec<&'w mut dyn Checker>,
    /// Receives a trace of the events, if one is wanted.
    pub(crate) notes: Option<crate::scenario::run::Tell<'w>>,
    /// The current time. It is valid even if the run ends in a panic.
    pub(crate) now: Time,
    pub(crate) recorders: Option<&'w mut Recorders>,
}

impl<'w> Watchers<'w> {
    pub(crate) fn new(
        checkers: Vec<&'w mut dyn Checker>,
        notes: Option<crate::scenario::run::Tell<'w>>,
    ) -> Watchers<'w> {
        Watchers { checkers, notes, now: Time(0), recorders: None }
    }

    /// Adds to the trace, if one is wanted.
    pub(crate) fn tell(&mut self, what: What) {
        if let Some(tell) = &mut self.notes {
            tell(Note { at: self.now, what });
        }
    }
}

/// A cluster with its simulated environment.
pub(crate) struct World<'w, 'k, 'c> {
    pub(crate) setting: Setting,
    pub(crate) now: Time,
    pub(crate) coverage: Coverage,
    noise: Choices<'c>,
    queue: BinaryHeap<Entry>,
    order: u64,
    nodes: Vec<Node>,
    names: Vec<NodeId>,
    /// Where each node listens.
    hosts: Vec<String>,
    up: Vec<bool>,
    conns: Vec<Option<Conn>>,
    routes: Routes,
    byzantine_peers: Vec<ByzantinePeer>,
    /// The clients outside the cluster.
    clients: Vec<Client>,
    deeds: Vec<Deed>,
    aims: Vec<Aim>,
    /// Rises when the recovery phase begins. Ends of faults that were scheduled in an earlier phase are
    /// ignored.
    phase: u32,
    /// Nodes with inputs to handle, as bits.
    ready: u64,
    program: &'w mut dyn Program,
    /// The program is done: its timers no longer fire, and its requests are dropped.
    program_has_ended: bool,
    wishes: Vec<Wish>,
    /// The sets of voters that were requested, and until when each may still be put in force.
    asked_for: Vec<(Time, Vec<NodeId>)>,
    next_ticket: u64,
    watchers: &'w mut Watchers<'k>,
    words: u64,
    violation: Option<Violation>,
    hash: Xxh3,
    scratch: turn::Scratch,
    /// The requests that the run itself has sent, with their answers.
    own_answers: BTreeMap<Ticket, Option<Answer>>,
    /// Whether there was a request that needs a new kind of log entry.
    asked_for_batches: bool,
    /// The highest term of a process that has ended. Its messages may arrive later.
    former_term: Term,
    /// A node has lost what it had promised, and cannot detect that. No rule can hold then, so only panics count.
    has_forgotten: bool,
}

/// Tickets from here on belong to requests of the run itself, not of clients.
const OWN_TICKETS: u64 = 1_000_000_000;

/// A node: its process, which may be down, its disk and its clock.
#[derive(Clone, Hash)]
pub(crate) struct Node {
    engine: Option<Engine>,
    settings: Settings,
    life: u32,
    disk: Disk,
    log: Log,
    /// It has recovered its state from the disk, and takes part.
    opened: bool,
    /// The end of its last write was lost.
    was_torn: bool,
    clock: Clock,
    frozen: bool,
    /// When it was last paused or resumed.
    thawed_at: Time,
    /// The whole machine is down, not only the process: a dial times out instead of being refused.
    silent: bool,
    /// Its disk was damaged, so nothing is expected of its state. A node that detects the damage resets.
    has_damaged_disk: bool,
    /// It was asked to force a new cluster. It may or may not have done so.
    forces_new_cluster: bool,
    /// It has lost its disk or quarantined damaged files, and must be admitted under a new incarnation.
    was_reset: bool,
    /// It has quarantined damaged files and is not admitted yet.
    was_damaged: bool,
    /// The process run in which it last found damage.
    damage_found_in: u32,
    /// Until then, it is started with the program of the release before.
    old_until: Time,
    /// It runs that program.
    is_old: bool,
    /// Since when that is so, if it is.
    old_since: Time,
    /// It was asked to stop.
    stopping: bool,
    /// It has stopped, but its process still runs.
    stopped: bool,
    asked_to_stop_at: Instant,
    /// Since when, by its own clock, it has been handing over leadership, and the number of that transfer.
    hands_over: Option<(Instant, u64)>,
    /// Its recent dials, by its own clock.
    dials: VecDeque<(Instant, usize)>,
    /// Nodes from which something has arrived that it has not handled yet, as bits.
    arrived: u64,
    /// Since when it has been the leader, by its own clock.
    leads_since: Option<Instant>,
    /// When it last handled something from each node, by its own clock.
    last_contact: Vec<Option<Instant>>,
    /// It was admitted by a committed entry, and that is durable in this incarnation.
    was_member: bool,
    /// The members according to its log, the entry that says so, and the incarnation that reported it.
    members: Option<diskeyval_core::inspect::Members>,
    members_at: EntryId,
    incarnation: Option<Incarnation>,
    /// Which of its incarnations last asked for votes, and in which term.
    campaigned: Option<(Incarnation, Term)>,
    /// The number of requests that it has not answered.
    waiting: usize,
    inbox: Vec<Input>,
    /// The time of its next scheduled wake-up.
    wakes_at: Option<Time>,
    woken: Wakes,
    /// How many times its disk was recently too full in this process run, and since when.
    refused: (Time, u32),
    last: Option<Vitals>,
    /// The number of the last record of this process run that it has reported as durable.
    durable: u64,
    /// Its open connections.
    conns: Vec<usize>,
}

impl Node {
    /// Returns whether it is an admitted member and has lost no state.
    fn is_whole(&self) -> bool {
        self.was_member && !self.has_damaged_disk && !self.forces_new_cluster
    }
}

/// An event in the queue.
#[derive(Clone)]
struct Entry {
    at: Time,
    order: u64,
    due: Due,
}

#[derive(Clone, Hash)]
enum Due {
    /// The engine's deadline has passed.
    Wake(usize),
    /// Bytes that this side has sent arrive.
    Arrive {
        conn: usize,
        side: usize,
    },
    /// This side notices that the connection broke.
    Broken {
        conn: usize,
        side: usize,
    },
    Dialled {
        node: usize,
        life: u32,
        dial: DialId,
        to: usize,
    },
    DialSilent {
        node: usize,
        life: u32,
        dial: DialId,
    },
    Disk {
        node: usize,
        life: u32,
    },
    Deed(usize),
    Load(Load),
    Undo(u32, Undo),
    ByzantineStep(usize),
    Client(usize, ClientDue),
    Program(u64),
    /// A timer of the program fires, if the process that set it still runs.
    ProgramOf {
        node: usize,
        life: u32,
        tag: u64,
    },
}

/// What happens when a fault ends.
#[derive(Clone, Hash)]
enum Undo {
    Restart(usize),
    Thaw(usize),
    Unblock(Vec<(usize, usize)>),
    LinkSpeed(usize, usize),
    FarLink(usize),
    DiskSpeed(usize),
    DiskRoom(usize),
    ClockRate(usize),
    Cut(usize, usize),
    /// The first node loses a connection, unless it leads by now: all writes pass through the leader.
    Flap(usize, usize),
    /// A node that runs the release before is restarted with the present one.
    Upgrade(usize),
    /// A node crashes while it is resetting.
    Interrupt {
        node: usize,
        life: u32,
        lasting: Duration,
    },
    /// A node that was asked to stop must have stopped by now.
    MustHaveStopped(usize),
    /// The process of a node that was asked to stop ends now, whether the node has stopped or not.
    Exit {
        node: usize,
        life: u32,
        lasting: Duration,
    },
}

impl PartialEq for Entry {
    fn eq(&self, other: &Entry) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Entry {}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Entry) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The earliest event is the greatest. At equal times, it is the one that was scheduled first.
impl Ord for Entry {
    fn cmp(&self, other: &Entry) -> Ordering {
        (other.at, other.order).cmp(&(self.at, self.order))
    }
}

impl<'w, 'k, 'c> World<'w, 'k, 'c> {
    /// Creates a world in which nothing has happened yet. `setting` was checked.
    pub(crate) fn new(
        setting: Setting,
        deeds: Vec<Deed>,
        mut noise: Choices<'c>,
        program: &'w mut dyn Program,
        watchers: &'w mut Watchers<'k>,
    ) -> World<'w, 'k, 'c> {
        let nodes = setting.nodes;
        let outside = Plan::outside_clients(&deeds);
        let hosts: Vec<String> = (0..nodes).map(host_of).collect();
        let clock = |noise: &mut Choices<'_>| {
            let mut clock = Clock::new(noise.below(1 << 42));
            if setting.lease {
                // Leases tolerate the difference between the fastest and the slowest clock.
                clock.set_rate(Time(0), noise.between(960, 1040));
            }
            clock
        };
        let node = |node| Node {
            engine: None,
            settings: settings(&setting, node, &hosts, &deeds),
            life: 0,
            disk: Disk::default(),
            log: Log::default(),
            opened: false,
            was_torn: false,
            clock: clock(&mut noise),
            frozen: false,
            thawed_at: Time(0),
            silent: false,
            has_damaged_disk: false,
            forces_new_cluster: false,
            was_reset: false,
            was_damaged: false,
            damage_found_in: 0,
            old_until: Time(0),
            is_old: false,
            old_since: Time(0),
            stopping: false,
            stopped: false,
            asked_to_stop_at: Instant::ZERO,
            hands_over: None,
            dials: VecDeque::new(),
            arrived: 0,
            leads_since: None,
            last_contact: vec![None; nodes],
            was_member: false,
            members: None,
            members_at: EntryId::default(),
            incarnation: None,
            campaigned: None,
            waiting: 0,
            inbox: Vec::new(),
            wakes_at: None,
            woken: Wakes::default(),
            refused: (Time(0), 0),
            last: None,
            durable: 0,
            conns: Vec::new(),
        };
        let nodes: Vec<Node> = (0..nodes).map(node).collect();
        World {
            clients: outside
                .iter()
                .map(|client| Client::new(*client, &hosts, &setting, &mut noise))
                .collect(),
            hosts,
            names: (0..nodes.len()).map(|node| node_id(setting.namesake(node))).collect(),
            up: vec![false; nodes.len()],
            routes: Routes::new(nodes.len()),
            nodes,
            setting,
            now: Time(0),
            coverage: Coverage::default(),
            noise,
            queue: BinaryHeap::new(),
            order: 0,
            conns: Vec::new(),
            byzantine_peers: Vec::new(),
            deeds,
            aims: Vec::new(),
            phase: 0,
            ready: 0,
            program,
            program_has_ended: false,
            wishes: Vec::new(),
            asked_for: Vec::new(),
            next_ticket: 0,
            watchers,
            words: 0,
            violation: None,
            hash: Xxh3::new(),
            scratch: turn::Scratch::default(),
            own_answers: BTreeMap::new(),
            asked_for_batches: false,
            former_term: Term(0),
            has_forgotten: false,
        }
    }

    /// Starts the nodes and schedules everything in the plan.
    pub(crate) fn begin(&mut self) {
        for deed in 0..self.deeds.len() {
            let at = Time(0) + self.deeds[deed].at;
            self.schedule(at, Due::Deed(deed));
        }
        self.with_program(|program, hands| program.begin(hands));
        for node in 0..self.nodes.len() {
            match self.setting.late.iter().find(|(late, _)| *late == node) {
                Some((_, at)) => self.schedule(Time(0) + *at, Due::Undo(0, Undo::Restart(node))),
                None => self.start(node),
            }
        }
    }

    /// Runs until a time, or until a goal is reached. Returns whether the goal was reached.
    ///
    /// # Errors
    /// The rule that was violated.
    pub(crate) fn run(
        &mut self,
        until: Time,
        mut goal: impl FnMut(&World<'w, 'k, 'c>) -> bool,
    ) -> Result<bool, Violation> {
        loop {
            if let Some(violation) = self.violation.take() {
                return Err(violation);
            }
            if goal(self) {
                return Ok(true);
            }
            let Some(next) = self.queue.peek().map(|entry| entry.at).filter(|at| *at <= until) else {
                self.now = until;
                return Ok(false);
            };
            self.now = next;
            self.watchers.now = next;
            while self.queue.peek().is_some_and(|entry| entry.at == next) {
                let Some(entry) = self.queue.pop() else { break };
                self.happen(entry.due);
            }
            let ready = core::mem::take(&mut self.ready);
            for node in (0..self.nodes.len()).filter(|node| ready & (1 << node) != 0) {
                self.take_turn(node);
            }
            self.take_client_turns();
            self.carry_out_requests();
            if let Err(violation) = self.program.check() {
                self.blame(violation);
            }
        }
    }

    fn happen(&mut self, due: Due) {
        match due {
            Due::Wake(node) => self.wake(node),
            Due::Arrive { conn, side } => self.arrive(conn, side),
            Due::Broken { conn, side } => self.notify_broken(conn, side),
            Due::Dialled { node, life, dial, to } => self.dialled(node, life, dial, to),
            Due::DialSilent { node, life, dial } => self.dial_silent(node, life, dial),
            Due::Disk { node, life } => self.disk_completes(node, life),
            Due::Deed(deed) => self.start_planned(deed),
            Due::Load(load) => self.go_on_with(load),
            Due::Undo(phase, undo) if phase == self.phase => self.undo(undo),
            Due::Undo(..) => {}
            Due::ByzantineStep(peer) => self.step_byzantine_peer(peer),
            Due::Client(client, due) => self.client_is_due(client, due),
            Due::Program(..) | Due::ProgramOf { .. } if self.program_has_ended => {}
            Due::Program(tag) => self.with_program(|program, hands| program.wake(hands, tag)),
            Due::ProgramOf { node, life, tag } => self.wake_program(node, life, tag),
        }
    }

    fn schedule(&mut self, at: Time, due: Due) {
        self.order += 1;
        self.queue.push(Entry { at, order: self.order, due });
    }

    fn schedule_in(&mut self, after: Duration, due: Due) {
        self.schedule(self.now + after, due);
    }

    fn draw_span(&mut self, (from, to): (Duration, Duration)) -> Duration {
        let nanos = |span: Duration| u64::try_from(span.as_nanos()).expect("a setting that was checked");
        Duration::from_nanos(self.noise.between(nanos(from), nanos(to)))
    }

    /// Ends the run, after which these nodes were undisturbed.
    ///
    /// # Errors
    /// A rule that must hold in the end and does not.
    pub(crate) fn finish(&mut self, core: &[usize]) -> Result<(), Violation> {
        let alive: Vec<(usize, &Engine)> =
            core.iter().filter_map(|node| Some((*node, self.nodes[*node].engine.as_ref()?))).collect();
        for checker in &mut self.watchers.checkers {
            checker.finished(self.now, &alive)?;
        }
        self.program.finish()
    }

    // Queries.

    /// Returns the live leader of the highest term. A leader that forced a new cluster does not count.
    pub(crate) fn leader(&self) -> Option<(usize, Term)> {
        let leads = |(node, this): (usize, &Node)| {
            let vitals = this.engine.as_ref()?.vitals();
            (!self.has_own_cluster(node) && vitals.role == RoleName::Leader).then_some((node, vitals.term))
        };
        self.nodes.iter().enumerate().filter_map(leads).max_by_key(|(_, term)| *term)
    }

    /// Returns the further settings of the plan.
    pub(crate) fn extra_settings(&self) -> Vec<ExtraSetting> {
        ExtraSetting::all_of(&self.deeds).collect()
    }

    /// Returns the quota of a node.
    pub(crate) fn quota(&self, node: usize) -> Option<usize> {
        self.nodes[node].settings.limits().state_bytes
    }

    /// Returns whether any node has a quota.
    pub(crate) fn has_quota(&self) -> bool {
        (0..self.nodes.len()).any(|node| self.quota(node).is_some())
    }

    /// Returns whether a node runs the program of the release before.
    pub(crate) fn has_old_programs(&self) -> bool {
        self.nodes.iter().any(|node| node.is_old)
    }

    /// Returns the name of a node.
    pub(crate) fn id(&self, node: usize) -> NodeId {
        self.names[node].clone()
    }

    pub(crate) fn engine(&self, node: usize) -> Option<&Engine> {
        self.nodes[node].engine.as_ref()
    }

    /// Returns whether these nodes have answered all requests.
    pub(crate) fn has_answered(&self, nodes: &[usize]) -> bool {
        nodes.iter().all(|node| self.nodes[*node].waiting == 0)
    }

    /// Returns how many processes a node has had.
    pub(crate) fn process_run(&self, node: usize) -> u32 {
        self.nodes[node].life
    }

    /// Returns whether a node was admitted.
    pub(crate) fn was_member(&self, node: usize) -> bool {
        self.nodes[node].was_member
    }

    /// Returns whether all nodes are admitted, except those whose damaged disk makes that impossible.
    pub(crate) fn all_are_admitted(&self) -> bool {
        let mut others = self.nodes.iter().filter(|node| !node.forces_new_cluster);
        others.all(|node| match &node.engine {
            None => node.has_damaged_disk,
            Some(engine) => {
                let is_over = || matches!(engine.status().standing, Standing::Halted(_) | Standing::Stopping);
                engine.is_member() || (node.has_damaged_disk && is_over())
            }
        })
    }

    /// Sends a request of the run itself to a node.
    pub(crate) fn ask(&mut self, node: usize, request: Request, budget: Duration) -> Ticket {
        let ticket = self.own_ticket();
        self.wishes.push(Wish::Ask { client: 0, node, ticket, request, budget });
        self.carry_out_requests();
        ticket
    }

    fn own_ticket(&mut self) -> Ticket {
        let ticket = Ticket(OWN_TICKETS + self.own_answers.len() as u64);
        self.own_answers.insert(ticket, None);
        ticket
    }

    /// Returns the answer to such a request, if there is one.
    pub(crate) fn own_answer(&self, ticket: Ticket) -> Option<&Answer> {
        self.own_answers.get(&ticket)?.as_ref()
    }

    pub(crate) fn vitals(&self, node: usize) -> Option<Vitals> {
        self.engine(node).map(Engine::vitals)
    }

    /// Returns the hash of all events of the run.
    pub(crate) fn digest(&self) -> u128 {
        self.hash.digest128()
    }

    pub(crate) fn blame(&mut self, violation: Violation) {
        if !self.has_forgotten {
            self.violation.get_or_insert(violation);
        }
    }

    pub(crate) fn check(&mut self, mut call: impl FnMut(&mut dyn Checker) -> Result<(), Violation>) {
        for checker in &mut self.watchers.checkers {
            if let Err(violation) = call(&mut **checker) {
                self.violation.get_or_insert(violation);
            }
        }
    }

    /// Adds to the trace, if one is wanted. Building `what` must be cheap; otherwise check first whether
    /// there is a trace.
    pub(crate) fn note(&mut self, what: What) {
        self.watchers.now = self.now;
        self.watchers.tell(what);
    }

    fn hash_event(&mut self, kind: u64, one: u64, other: u64) {
        let mut bytes = [0; 32];
        for (chunk, word) in bytes.chunks_exact_mut(8).zip([self.now.0, kind, one, other]) {
            chunk.copy_from_slice(&word.to_le_bytes());
        }
        self.hash.update(&bytes);
    }
}
