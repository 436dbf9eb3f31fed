//! Runs one engine, and checks the contract: which effects are allowed, in which order, and how
//! much the engine may hold.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use diskeyval_core::identity::Identity;
use diskeyval_core::{
    Answer, CloseReason, Config, ConnId, DialError, DialId, DiskDone, DiskError, DiskOp, Effect,
    Engine, Input, Instant, Limits, NodeId, OpId, Origin, Persistence, Request, Seed, Settings,
    Ticket,
};
use diskeyval_proto::inspect::decode::{Format, Frames};
use diskeyval_proto::inspect::forge;
use diskeyval_proto::testkit::Directory;

use super::said::Said;

/// The overhead of entries, and the size of those that are accepted beyond the limits.
const BESIDE: usize = 64 << 10;

/// The largest frame that a member may send.
const MAX_FRAME: usize = 33_886_208;

/// The number of messages without an answer that a peer remembers.
const REMEMBERED: usize = 8;

/// The largest number of turns in a row that the engine may request without a pause.
const MOST_TURNS: usize = 200;

pub(super) struct Driver {
    settings: Settings,
    /// The number of starts.
    starts: u64,
    engine: Engine,
    own: NodeId,
    is_on_disk: bool,
    directory: Directory,
    now: Instant,
    /// The inputs since the last turn.
    inputs: Vec<Input>,
    /// Effects that were not carried out yet.
    dials: Vec<(DialId, NodeId)>,
    ops: VecDeque<(OpId, DiskOp)>,
    /// The open connections, with the bytes that were sent on each and have not left.
    conns: BTreeMap<ConnId, Wire>,
    /// Connections that were closed in this turn. Effects for them are ignored.
    gone: BTreeSet<ConnId>,
    unanswered: BTreeMap<Ticket, &'static str>,
    next_conn: u64,
    next_ticket: u64,
    next_op: Option<u64>,
    last_dial: Option<DialId>,
    has_halted: bool,
    /// The engine has halted or stopped in an earlier turn.
    is_over: bool,
}

struct Wire {
    unsent: usize,
    heard: Frames,
    /// The last messages on it that need an answer.
    said: VecDeque<Said>,
}

fn limits() -> Limits {
    let mut limits = Limits::default();
    (limits.max_key, limits.max_value) = (64, 1024);
    (limits.max_writes, limits.max_write_bytes, limits.max_reads) = (8, 8 << 10, 8);
    (limits.max_uncommitted, limits.append_window) = (16 << 10, 8 << 10);
    (limits.send_buffer, limits.max_strangers, limits.log_bytes) = (64 << 10, 4, 64 << 10);
    limits
}

impl Driver {
    /// Creates a node with the first name, and the others as its peers. They are its initial
    /// members, or those of the cluster that it joins.
    pub(super) fn new(names: &[&str], is_on_disk: bool, joins: bool) -> Driver {
        let own = names.first().expect("a name");
        let mut config = Config::new(own).expect("a good name").listen("own", 1).bootstrap();
        for (port, peer) in (1..).zip(&names[1..]) {
            config = config.peer(peer, "host", port).expect("a good name");
        }
        if is_on_disk {
            let mut persistence = Persistence::in_dir("data");
            persistence.compact_every = 64 << 10;
            config.persistence = Some(persistence);
        }
        config.join = joins && names.len() > 1;
        config.max_clock_drift = Some(100);
        config.limits = limits();
        let settings = config.validate().expect("a good configuration");
        let mut driver = Driver {
            engine: Engine::open(settings.clone(), Seed::from_u64(1)),
            settings,
            starts: 1,
            own: config.node_id,
            is_on_disk,
            directory: Directory::default(),
            now: Instant::ZERO,
            inputs: Vec::new(),
            dials: Vec::new(),
            ops: VecDeque::new(),
            conns: BTreeMap::new(),
            gone: BTreeSet::new(),
            unanswered: BTreeMap::new(),
            next_conn: 1,
            next_ticket: 1,
            next_op: None,
            last_dial: None,
            has_halted: false,
            is_over: false,
        };
        driver.settle();
        driver
    }

    /// Carries out all disk operations.
    pub(super) fn settle(&mut self) {
        self.turn();
        while !self.ops.is_empty() {
            self.work();
            self.turn();
        }
    }

    /// Restarts the node after some changes to its files.
    pub(super) fn restart(&mut self, tamper: impl FnOnce(&mut Directory)) {
        tamper(&mut self.directory);
        self.starts += 1;
        self.engine = Engine::open(self.settings.clone(), Seed::from_u64(self.starts));
        self.inputs.clear();
        self.dials.clear();
        self.ops.clear();
        self.conns.clear();
        self.unanswered.clear();
        (self.next_op, self.last_dial) = (None, None);
        (self.has_halted, self.is_over) = (false, false);
        self.settle();
    }

    pub(super) fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Returns the hash of the initial members that a correct peer sends.
    pub(super) fn initial_members(&self) -> Option<u64> {
        forge::initial_members(&self.settings)
    }

    pub(super) fn is_on_disk(&self) -> bool {
        self.is_on_disk
    }

    pub(super) fn dials(&self) -> &[(DialId, NodeId)] {
        &self.dials
    }

    /// Returns one of the open connections.
    pub(super) fn conn(&self, at: usize) -> Option<ConnId> {
        let count = self.conns.len().max(1);
        self.conns.keys().nth(at % count).copied()
    }

    /// Removes and returns a message of the engine that was not answered. Zero is the last one.
    pub(super) fn take_said(&mut self, conn: ConnId, at: usize) -> Option<Said> {
        let said = &mut self.conns.get_mut(&conn)?.said;
        said.remove(at % said.len().max(1))
    }

    pub(super) fn conns(&self) -> Vec<ConnId> {
        self.conns.keys().copied().collect()
    }

    pub(super) fn give(&mut self, input: Input) {
        self.inputs.push(input);
    }

    pub(super) fn open(&mut self, who: Identity, origin: Origin) -> ConnId {
        let conn = ConnId(self.next_conn);
        self.next_conn += 1;
        if let Origin::Dialled(dial) = origin {
            self.dials.retain(|(open, _)| *open != dial);
        }
        self.conns.insert(
            conn,
            Wire { unsent: 0, heard: Frames::up_to(MAX_FRAME), said: VecDeque::new() },
        );
        self.give(Input::Opened { conn, who, origin });
        conn
    }

    pub(super) fn fail_dial(&mut self, dial: DialId, why: DialError) {
        self.dials.retain(|(open, _)| *open != dial);
        self.give(Input::DialFailed { dial, why });
    }

    pub(super) fn close(&mut self, conn: ConnId, why: CloseReason) {
        self.conns.remove(&conn);
        self.gone.insert(conn);
        self.give(Input::Closed { conn, why });
    }

    /// Some of the bytes that were sent, or all of them, have left.
    pub(super) fn drain(&mut self, at: usize, all: bool) {
        let Some(conn) = self.conn(at) else { return };
        let Some(wire) = self.conns.get_mut(&conn) else { return };
        let bytes = if all { wire.unsent } else { wire.unsent / 2 };
        wire.unsent -= bytes;
        self.give(Input::Drained { conn, bytes });
    }

    pub(super) fn ask(&mut self, request: Request, budget: Duration) {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        self.unanswered.insert(ticket, kind_of(&request));
        self.give(Input::Ask { ticket, request, budget });
    }

    /// Carries out the next disk operation.
    pub(super) fn work(&mut self) {
        if let Some((op, what)) = self.ops.pop_front() {
            let result = self.directory.perform(&what);
            self.give(Input::Disk { op, result });
        }
    }

    /// Reports a given result for the next disk operation, without carrying it out.
    pub(super) fn lie_about_disk(&mut self, result: Result<DiskDone, DiskError>) {
        if let Some((op, _)) = self.ops.pop_front() {
            self.give(Input::Disk { op, result });
        }
    }

    pub(super) fn pass(&mut self, span: Duration) {
        self.now = self.now + span;
    }

    /// Lets time pass until the deadline of the engine, like a driver.
    pub(super) fn wake(&mut self) {
        if let Some(deadline) = self.engine.deadline() {
            self.now = self.now.max(deadline.at);
        }
        self.turn();
        let mut turns = 0;
        while self.inputs.is_empty() && self.engine.deadline().is_some_and(|due| due.at <= self.now)
        {
            turns += 1;
            let due = self.engine.deadline();
            assert!(turns < MOST_TURNS, "it wants to be woken at once, again and again: {due:?}");
            self.turn();
        }
    }

    pub(super) fn turn(&mut self) {
        let inputs = std::mem::take(&mut self.inputs);
        let mut turn = self.engine.turn(self.now);
        inputs.into_iter().for_each(|input| turn.input(input));
        let effects: Vec<Effect> = turn.end().collect();
        effects.into_iter().for_each(|effect| self.take(effect));
        self.is_over = self.has_halted;
        self.gone.clear();
        self.check_words();
        self.check_burden();
    }

    fn take(&mut self, effect: Effect) {
        // Effects of the same turn may still follow.
        assert!(
            !self.is_over || matches!(effect, Effect::Answer { .. }),
            "it goes on although it has halted: {effect:?}"
        );
        match effect {
            Effect::Dial { dial, peer, within, .. } => {
                assert!(self.last_dial.is_none_or(|last| last < dial), "dial {dial} comes twice");
                assert!(peer != self.own && !within.is_zero());
                self.last_dial = Some(dial);
                self.dials.push((dial, peer));
            }
            Effect::Send { conn, .. } | Effect::Close { conn, .. } if self.gone.contains(&conn) => {
            }
            Effect::Send { conn, bytes } => {
                let wire =
                    self.conns.get_mut(&conn).unwrap_or_else(|| panic!("{conn} does not stand"));
                wire.unsent += bytes.len();
                wire.heard.push(bytes);
                while let Some(frame) = wire.heard.next_frame().expect("no frame is too large") {
                    assert!(
                        Format::Frame.decode(&frame).is_some(),
                        "nobody understands {frame:x?}"
                    );
                    if let Some(said) = Said::parse(&frame) {
                        wire.said.push_front(said);
                    }
                    wire.said.truncate(REMEMBERED);
                }
                assert_eq!(wire.heard.unread(), 0, "a part of a frame is sent");
            }
            Effect::Close { conn, .. } => {
                assert!(
                    self.conns.remove(&conn).is_some(),
                    "{conn} does not stand, and is to be closed"
                );
            }
            Effect::Disk { op, what } => {
                assert!(self.is_on_disk, "it has no disk: {what:?}");
                assert!(
                    self.next_op.is_none_or(|next| op.0 == next),
                    "{op}, and {:?} is next",
                    self.next_op
                );
                self.next_op = Some(op.0 + 1);
                self.ops.push_back((op, what));
            }
            Effect::Answer { ticket, answer } => {
                let asked = self.unanswered.remove(&ticket);
                let asked = asked.unwrap_or_else(|| panic!("nobody asked {ticket}: {answer:?}"));
                assert_eq!(kind_of_answer(&answer), asked, "{answer:?}");
            }
            Effect::Halt { .. } => self.has_halted = true,
            // Events only have to be printable.
            other => drop(format!("{other:?}")),
        }
    }

    /// Checks that the reported state is consistent.
    fn check_words(&self) {
        let (engine, own) = (&self.engine, &self.own);
        assert_eq!(
            engine.is_leader(),
            engine.leader() == Some(own),
            "it leads, and {:?} does",
            engine.leader()
        );
        assert!(engine.is_member() || !engine.is_ready(), "it is ready, and no member");
        let metrics = engine.metrics();
        assert!(metrics.leaderships_won <= metrics.elections_started, "{metrics:?}");
    }

    fn check_burden(&self) {
        let (held, limits) = (self.engine.burden(), limits());
        let unread = MAX_FRAME + (1 << 20);
        // A request that was answered does not count, even if the log still contains it.
        for (what, held, limit) in [
            ("bytes of log", held.log, 2 * limits.log_bytes + BESIDE),
            ("bytes unsent", held.unsent, limits.send_buffer),
            ("bytes unread", held.unread, unread),
            ("strangers", held.strangers, limits.max_strangers),
            ("writes", held.writes, limits.max_writes),
            ("bytes of writes", held.write_bytes, limits.max_write_bytes),
            ("reads", held.reads, limits.max_reads),
        ] {
            assert!(held <= limit, "it holds {held} {what}, and {limit} are allowed");
        }
    }

    /// The disk carries out everything, and time passes: every request must be answered, whatever
    /// the peers have sent.
    pub(super) fn end(&mut self) {
        self.turn();
        for _ in 0..400 {
            (0..self.ops.len()).for_each(|_| self.work());
            self.pass(Duration::from_millis(50));
            self.turn();
            if self.unanswered.is_empty() && self.ops.is_empty() {
                break;
            }
        }
        let open: BTreeSet<&str> = self.unanswered.values().copied().collect();
        let standing = self.engine.status().standing;
        assert!(open.is_empty(), "these are never answered: {open:?}, and it is {standing:?}");
        self.wake();
    }
}

fn kind_of(request: &Request) -> &'static str {
    match request {
        Request::Write(_) | Request::Batch(_) => "write",
        Request::Get { .. } => "read",
        Request::View => "view",
        Request::Status => "status",
        Request::Snapshot => "snapshot",
        Request::TransferLeadership { .. } => "transfer",
        Request::ChangeMembers { .. } => "change",
        Request::Recover => "recover",
        Request::Stop => "stop",
        _ => "another",
    }
}

fn kind_of_answer(answer: &Answer) -> &'static str {
    match answer {
        Answer::Written(_) | Answer::Batched(_) => "write",
        Answer::Read(_) => "read",
        Answer::View(_) => "view",
        Answer::Status(_) => "status",
        Answer::Snapshot(_) => "snapshot",
        Answer::Transferred(_) => "transfer",
        Answer::MembersChanged(_) => "change",
        Answer::Recovered(_) => "recover",
        Answer::Stopped => "stop",
        _ => "another",
    }
}
