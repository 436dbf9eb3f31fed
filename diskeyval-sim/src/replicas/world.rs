//! Processes, their connections and disks, and the queue of events.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use diskeyval_core::identity::Identity;
use diskeyval_core::{
    Address, Answer, CloseReason, ConnId, DialError, DialId, DiskOp, Effect, Engine, Event, Input, Instant,
    NodeId, OpId, Origin, Request, Ticket,
};
use xxhash_rust::xxh3::Xxh3;

use super::Trace;
use super::explore::Move;
use super::platform::{Listing, Replica};
use super::rules::Book;
use crate::schedule::choice::Choices;
use crate::trace::observe::Violation;

pub(super) const MS: Duration = Duration::from_millis(1);
pub(super) const SECOND: Duration = Duration::from_secs(1);

/// The ticket of requests whose answers do not matter.
const UNANSWERED: Ticket = Ticket(0);

#[derive(Clone, Debug)]
pub(super) struct Options {
    pub(super) is_durable: bool,
    /// The longest delay of a message, and of a disk operation.
    pub(super) delay: Duration,
    /// The default times of founding, replacing and silent connections are divided by this.
    pub(super) haste: u32,
}

impl Options {
    pub(super) fn draw(choices: &mut Choices<'_>) -> Options {
        Options {
            is_durable: choices.chance(1, 2),
            delay: MS * *choices.pick(&[1, 3, 15]),
            haste: *choices.pick(&[1, 3, 3]),
        }
    }

    /// Returns both the grace period of a founding and the time after which a silent member is replaced.
    pub(super) fn patience(&self) -> Duration {
        SECOND * 10 / self.haste
    }
}

/// A process of a replica.
pub(super) struct Process {
    pub(super) replica: usize,
    pub(super) id: NodeId,
    /// `None` once the process has ended.
    pub(super) engine: Option<Box<Engine>>,
    pub(super) is_ending: bool,
    pub(super) frozen_until: Duration,
    inbox: Vec<Input>,
    turn_at: Option<Duration>,
    disk_ops: VecDeque<(OpId, DiskOp)>,
    /// What the name has given last.
    resolved: Option<Request>,
}

/// One end of a connection. The numbers of both ends differ in the lowest bit.
struct End {
    process: usize,
    /// When the last bytes arrive there.
    last_arrival: Duration,
}

enum Step {
    Turn(usize),
    Input(usize, Input),
    Disk(usize),
    Resolve(usize),
    /// A client writes, and the rules look at all processes.
    Tick,
}

pub(super) struct World<'t> {
    pub(super) options: Options,
    pub(super) choices: Choices<'static>,
    pub(super) now: Duration,
    pub(super) replicas: Vec<Replica>,
    pub(super) processes: Vec<Process>,
    pub(super) listing: Listing,
    /// How long the name takes to list a new replica, and to drop a deleted one.
    pub(super) listing_lag: Duration,
    pub(super) book: Book,
    pub(super) digest: Xxh3,
    /// The number of turns since the explorer has begun to count.
    pub(super) turns: Option<u64>,
    /// Their number when it has stopped counting.
    pub(super) counted: u64,
    /// What the explorer does before which of these turns.
    pub(super) moves: Vec<(u64, Move)>,
    ends: BTreeMap<u64, End>,
    steps: BTreeMap<(Duration, u64), Step>,
    numbers: u64,
    trace: Trace<'t>,
}

impl<'t> World<'t> {
    pub(super) fn new(options: Options, choices: Choices<'static>, trace: Trace<'t>) -> World<'t> {
        World {
            options,
            choices,
            now: Duration::ZERO,
            replicas: Vec::new(),
            processes: Vec::new(),
            listing: Listing::Complete,
            listing_lag: Duration::ZERO,
            book: Book::default(),
            digest: Xxh3::new(),
            turns: None,
            counted: 0,
            moves: Vec::new(),
            ends: BTreeMap::new(),
            steps: BTreeMap::from([((Duration::ZERO, 0), Step::Tick)]),
            numbers: 0,
            trace,
        }
    }

    pub(super) fn note(&mut self, text: impl FnOnce(&World<'t>) -> String) {
        if self.trace.is_some() {
            let line = format!("{:5}.{:06} {}", self.now.as_secs(), self.now.subsec_micros(), text(self));
            self.trace.iter_mut().for_each(|trace| trace(line.clone()));
        }
    }

    /// Returns a time of at most `longest`.
    pub(super) fn span(&mut self, longest: Duration) -> Duration {
        Duration::from_micros(self.choices.between(0, u64::try_from(longest.as_micros()).unwrap_or(u64::MAX)))
    }

    pub(super) fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    fn at(&mut self, at: Duration, step: Step) {
        let number = self.number();
        self.steps.insert((at, number), step);
    }

    /// Runs until a condition holds. Returns `false` if the time is over before.
    pub(super) fn run_until(
        &mut self,
        limit: Duration,
        mut holds: impl FnMut(&World<'t>) -> bool,
    ) -> Result<bool, Violation> {
        let end = self.now + limit;
        while !holds(self) {
            self.book.verdict()?;
            let Some(next) = self.steps.first_entry().filter(|next| next.key().0 <= end) else {
                self.now = end;
                return Ok(false);
            };
            self.now = next.key().0;
            match next.remove() {
                Step::Turn(process) => self.turn(process),
                Step::Input(process, input) => self.give(process, input),
                Step::Disk(process) => self.complete_disk_op(process),
                Step::Resolve(process) => self.resolve(process),
                Step::Tick => {
                    self.write_and_look();
                    self.at(self.now + MS * 200, Step::Tick);
                }
            }
        }
        self.book.verdict().map(|()| true)
    }

    pub(super) fn run_for(&mut self, span: Duration) -> Result<(), Violation> {
        self.run_until(span, |_| false).map(drop)
    }

    pub(super) fn spawn(&mut self, replica: usize, id: NodeId, engine: Engine) -> usize {
        let process = self.processes.len();
        self.processes.push(Process {
            replica,
            id,
            engine: Some(Box::new(engine)),
            is_ending: false,
            frozen_until: Duration::ZERO,
            inbox: Vec::new(),
            turn_at: None,
            disk_ops: VecDeque::new(),
            resolved: None,
        });
        self.resolve(process);
        process
    }

    /// Ends a process. Its machine closes the connections, unless it is cut off.
    pub(super) fn exit(&mut self, process: usize) {
        self.look_at(process);
        let Process { engine, disk_ops, inbox, replica, .. } = &mut self.processes[process];
        (*engine, *disk_ops, *inbox) = Default::default();
        self.replicas[*replica].process = None;
        self.close_all(process);
    }

    /// Breaks all connections of a process.
    pub(super) fn close_all(&mut self, process: usize) {
        let own: Vec<u64> =
            self.ends.iter().filter(|(_, end)| end.process == process).map(|(conn, _)| *conn).collect();
        for conn in own {
            self.close(conn);
            self.give(process, broken(conn));
        }
    }

    pub(super) fn ask(&mut self, process: usize, ticket: Ticket, request: Request) {
        self.give(process, Input::Ask { ticket, request, budget: SECOND * 2 });
    }

    pub(super) fn tell(&mut self, process: usize, request: Request) {
        self.ask(process, UNANSWERED, request);
    }

    fn give(&mut self, process: usize, input: Input) {
        if self.processes[process].engine.is_some() {
            self.processes[process].inbox.push(input);
            self.wake(process, self.now);
        }
    }

    fn wake(&mut self, process: usize, at: Duration) {
        let at = at.max(self.processes[process].frozen_until);
        if self.processes[process].turn_at.is_none_or(|planned| at < planned) {
            self.processes[process].turn_at = Some(at);
            self.at(at, Step::Turn(process));
        }
    }

    fn turn(&mut self, process: usize) {
        if self.processes[process].turn_at.take_if(|at| *at == self.now).is_none() {
            return;
        }
        self.make_moves(process);
        if self.processes[process].frozen_until > self.now {
            return self.wake(process, self.now);
        }
        let Process { engine: Some(engine), inbox, .. } = &mut self.processes[process] else { return };
        let mut turn = engine.turn(Instant::ZERO + self.now);
        inbox.drain(..).for_each(|input| turn.input(input));
        let effects: Vec<Effect> = turn.end().collect();
        let deadline = engine.deadline().map(|deadline| deadline.at.since(Instant::ZERO));
        self.digest.update(&(self.now.as_nanos() + (effects.len() + (process << 16)) as u128).to_le_bytes());
        let mut has_ended = false;
        for effect in effects {
            has_ended |=
                matches!(effect, Effect::Halt { .. } | Effect::Answer { answer: Answer::Stopped, .. });
            self.perform(process, effect);
        }
        match deadline {
            _ if has_ended => self.exit(process),
            // Every turn takes some time.
            Some(at) => self.wake(process, at.max(self.now + Duration::from_micros(20))),
            None => {}
        }
    }

    fn perform(&mut self, process: usize, effect: Effect) {
        match effect {
            Effect::Dial { dial, address, within, .. } => self.dial(process, dial, &address, within),
            Effect::Send { conn, bytes } => {
                // It needs no turn of its own.
                self.processes[process].inbox.push(Input::Drained { conn, bytes: bytes.len() });
                self.send(conn.0, Input::Received { conn: ConnId(conn.0 ^ 1), bytes });
            }
            Effect::Close { conn, .. } => self.close(conn.0),
            Effect::Disk { op, what } => {
                self.processes[process].disk_ops.push_back((op, what));
                let takes = self.span(self.options.delay);
                self.at(self.now + takes, Step::Disk(process));
            }
            Effect::Answer { ticket, answer } if ticket != UNANSWERED => self.answered(ticket, answer),
            Effect::Halt { fault } => {
                self.book.blame("A6", format!("{} halts: {fault}", self.processes[process].id))
            }
            Effect::Event(event) => {
                if let Event::Decision { what, .. } = &event {
                    self.book.decisions.push((self.processes[process].replica, what.clone()));
                }
                self.note(|world| format!("{} {event:?}", world.processes[process].id));
            }
            _ => {}
        }
    }

    fn complete_disk_op(&mut self, process: usize) {
        let Some((op, what)) = self.processes[process].disk_ops.pop_front() else { return };
        let result = self.replicas[self.processes[process].replica].disk.perform(&what);
        self.give(process, Input::Disk { op, result });
    }

    fn resolve(&mut self, process: usize) {
        if self.processes[process].engine.is_none() {
            return;
        }
        let (addresses, trouble) = self.listed_for(self.processes[process].replica);
        let is_known = matches!(&self.processes[process].resolved,
            Some(Request::Discovered { addresses: known, trouble: former }) if (known, former) == (&addresses, &trouble));
        if !is_known {
            let request = Request::Discovered { addresses, trouble };
            self.processes[process].resolved = Some(request.clone());
            self.tell(process, request);
        }
        self.at(self.now + SECOND / self.options.haste, Step::Resolve(process));
    }

    /// Returns when a message between two processes would arrive.
    fn arrival(&mut self, one: usize, other: usize) -> Duration {
        let cut_until = |process: usize| self.replicas[self.processes[process].replica].cut_until;
        let open = if one == other { self.now } else { self.now.max(cut_until(one)).max(cut_until(other)) };
        open + self.span(self.options.delay)
    }

    fn send(&mut self, from: u64, input: Input) {
        let (Some(sender), Some(receiver)) = (self.ends.get(&from), self.ends.get(&(from ^ 1))) else {
            return;
        };
        let (sender, receiver, last) = (sender.process, receiver.process, receiver.last_arrival);
        let at = self.arrival(sender, receiver).max(last);
        self.ends.insert(from ^ 1, End { process: receiver, last_arrival: at });
        self.at(at, Step::Input(receiver, input));
    }

    fn close(&mut self, conn: u64) {
        self.send(conn, broken(conn ^ 1));
        self.ends.remove(&conn);
        self.ends.remove(&(conn ^ 1));
    }

    fn dial(&mut self, from: usize, dial: DialId, address: &Address, within: Duration) {
        let failed = |why| Step::Input(from, Input::DialFailed { dial, why });
        let (end, own) = (self.now + within, self.processes[from].replica);
        let Some(replica) = self.reached_at(address) else { return self.at(end, failed(DialError::Silent)) };
        let Some(to) = self.replicas[replica].process else {
            let is_cut = self.replicas[own].cut_until.max(self.replicas[replica].cut_until) > self.now;
            return if is_cut {
                self.at(end, failed(DialError::Silent))
            } else {
                self.at(self.now + MS, failed(DialError::Refused))
            };
        };
        let at = self.arrival(from, to).max(self.processes[to].frozen_until) + self.options.delay;
        if at > end {
            return self.at(end, failed(DialError::Silent));
        }
        if self.replicas[own].secret != self.replicas[replica].secret {
            return self.at(at, failed(DialError::Other("another secret".into())));
        }
        let conn = self.number() * 2;
        for (conn, process, peer, origin) in
            [(conn, from, to, Origin::Dialled(dial)), (conn + 1, to, from, Origin::Accepted)]
        {
            self.ends.insert(conn, End { process, last_arrival: at });
            let who = Identity::Node(self.processes[peer].id.clone());
            self.at(at, Step::Input(process, Input::Opened { conn: ConnId(conn), who, origin }));
        }
    }
}

fn broken(conn: u64) -> Input {
    Input::Closed { conn: ConnId(conn), why: CloseReason::Broken("reset by the peer".into()) }
}
