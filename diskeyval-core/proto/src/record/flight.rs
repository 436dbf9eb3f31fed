//! The flight recorder: what a node did lately, without keys and values.
//!
//! It has two rings. One gets every message, request and disk operation, and covers seconds under full load. The other gets what
//! is rare: roles, votes, links, statuses, and whatever was slow. It covers about an hour.
//!
//! No note has a hash of keys or values either, not even a salted one: a reader could test guesses against it. XXH3 hides no salt
//! from a reader who knows one key, and equal hashes would show which requests have that key.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use xxhash_rust::xxh3::xxh3_128;

use super::recording::{FlightRecording, Run};
use super::requests::{Begun, DiskClock, Open, verdict};
use super::ring::Ring;
use super::streams::{Seen, Streams, Way};
use super::{Message, Note, Recorder, RequestKind, StatusNote, Verdict, micros};
use crate::engine::Engine;
use crate::identity::Identity;
use crate::io::{Answer, Effect, Event, Input};
use crate::prng::Seed;
use crate::raft::{Directive, Pledge, Received};
use crate::transport::{ClientMessage, Failure, Frame};
use crate::types::{Instant, NodeId, RoleName, Settings, Status, Term};

/// Microseconds between two statuses, and at least between two after a change.
const STATUS_EVERY: u64 = 1_000_000;
const STATUS_PAUSE: u64 = 20_000;

/// From so many microseconds on, a request or disk operation is slow.
const SLOW: u64 = 50_000;

/// A write that takes longer raises an alarm.
const SLOW_WRITE: u64 = 1_000_000;

/// So many election timeouts without a leader raise an alarm.
const LEADERLESS: u64 = 5;

/// How many pending writes of one client are followed.
const MOST_OF_CLIENT: usize = 4096;

/// The first bytes of a client's write, and of the answers to it.
pub(super) const CLIENT_WRITE: [u8; 2] = [9, 3];
pub(super) const CLIENT_ANSWERS: [[u8; 2]; 2] = [[9, 7], [9, 10]];

/// Why a recording should be kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Alarm {
    /// The node has halted, or its driver has crashed.
    Halted,
    /// It had a leader, and has had none for five election timeouts.
    NoLeader,
    /// A write has taken more than a second.
    SlowWrite,
}

impl fmt::Display for Alarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            ["the node has halted", "the node has no leader", "a write took over a second"][*self as usize],
        )
    }
}

/// Keeps the latest turns of a node in bounded memory. Its driver takes a turn at [`deadline`](FlightRecorder::deadline) at the
/// latest.
#[derive(Clone, Debug)]
pub struct FlightRecorder {
    run: Run,
    peers: Vec<NodeId>,
    streams: Streams<Party>,
    log: Log,
    open: Open,
    /// How long the first request of this turn has waited for it.
    queued: u64,
    /// Role, term and leader as they were last noted.
    role: Option<(RoleName, Term, Option<NodeId>)>,
    commit: u64,
    /// When the node lost its leader, until that raises an alarm.
    leaderless_since: Option<u64>,
    /// When the status was noted, and when it is due again.
    status_at: u64,
    status_due: u64,
    /// The time in turns since then.
    busy: u64,
    has_ended: bool,
}

/// The other end of a connection.
#[derive(Clone, Debug)]
enum Party {
    Node(u8),
    /// With its pending writes. They are answered in their order, unless one is refused.
    Client(VecDeque<Begun>),
}

/// The rings, and what decides which of them gets a note.
#[derive(Clone, Debug)]
struct Log {
    now: u64,
    detail: Ring,
    history: Ring,
    disk: DiskClock,
    /// Answers of this turn that are not noted yet.
    answered: Option<(Begun, Verdict, u32)>,
    /// For requests and for the disk: when a slow one was last put into the history, and how long it took.
    slowest: [(u64, u64); 2],
    alarm: Option<Alarm>,
}

impl FlightRecorder {
    /// Creates the recorder of a node, or `None` if its limits allow none. `seed` is that of the engine.
    pub fn new(settings: &Settings, seed: &Seed, now: Instant) -> Option<FlightRecorder> {
        let limit = Some(settings.limits.flight_bytes).filter(|limit| *limit > 0)?;
        let (now, [id @ .., _, _, _, _, _, _, _, _]) =
            (now.as_nanos() / 1000, xxh3_128(&seed.0).to_le_bytes());
        let run = Run {
            node: settings.node_id.clone(),
            id: u64::from_le_bytes(id),
            program: env!("CARGO_PKG_VERSION").into(),
            started: now,
            election_timeout: micros(settings.election_timeout),
            heartbeat: micros(settings.heartbeat),
        };
        let (detail, history) = (Ring::new(limit - limit / 4), Ring::new(limit / 4));
        Some(FlightRecorder {
            run,
            peers: Vec::new(),
            streams: Streams::new(),
            log: Log {
                now,
                detail,
                history,
                disk: DiskClock::default(),
                answered: None,
                slowest: [(0, 0); 2],
                alarm: None,
            },
            open: Open::default(),
            queued: 0,
            role: None,
            commit: 0,
            leaderless_since: None,
            status_at: now,
            status_due: now,
            busy: 0,
            has_ended: false,
        })
    }

    /// Returns when the next turn is due: after two heartbeat intervals, which a healthy node never waits. A turn that comes much
    /// later shows that the process could not run.
    pub fn deadline(&self) -> Instant {
        Instant::from_nanos((self.log.now + 2 * self.run.heartbeat).saturating_mul(1000))
    }

    /// Notes for how long the first request of this turn has waited for it.
    pub fn queued(&mut self, span: Duration) {
        self.queued = micros(span);
    }

    /// Notes how long a turn took, with its effects.
    pub fn worked(&mut self, span: Duration) {
        self.busy += micros(span);
    }

    /// Notes that the node has ended: with a fault, or because it was stopped. Only the first end counts.
    pub fn ended(&mut self, fault: Option<String>) {
        if !core::mem::replace(&mut self.has_ended, true) {
            self.log.alarm = fault.as_ref().map(|_| Alarm::Halted).or(self.log.alarm);
            self.log.rare(&Note::Ended(fault));
        }
    }

    /// Returns why a recording should be kept now, if there is a new reason.
    pub fn take_alarm(&mut self) -> Option<Alarm> {
        self.log.alarm.take()
    }

    /// Returns what it has. This copies little. `since_1970` is the time of day at `now`.
    pub fn recording(&self, why: &str, now: Instant, since_1970: Duration) -> FlightRecording {
        let (Log { detail, history, disk, .. }, at) = (&self.log, self.log.now.max(now.as_nanos() / 1000));
        let requests = self.open.waiting(disk, at).map(Note::Requests);
        let waiting = requests.into_iter().chain(disk.waiting(at).map(Note::Disk));
        FlightRecording {
            run: self.run.clone(),
            why: why.into(),
            at,
            since_1970: micros(since_1970),
            peers: self.peers.clone(),
            detail: detail.chunks().collect(),
            history: history.chunks().collect(),
            waiting: waiting.filter(|_| !self.has_ended).collect(),
        }
    }

    fn opened(&mut self, who: &Identity) -> Option<Party> {
        let Identity::Node(node) = who else { return Some(Party::Client(VecDeque::new())) };
        let known = self.peers.iter().position(|peer| peer == node);
        let place = u8::try_from(known.unwrap_or(self.peers.len())).ok()?;
        if known.is_none() {
            self.peers.push(node.clone());
        }
        Some(Party::Node(place))
    }

    fn event(&mut self, event: &Event) {
        let note = match event {
            Event::LinkUp { peer } => Note::LinkUp(peer.clone()),
            Event::LinkDown { peer: Identity::Node(peer), why } => {
                Note::LinkDown(peer.clone(), why.to_string())
            }
            // Any number of clients can cause these.
            Event::LinkDown { peer, why } => {
                return self.log.detail.push(self.log.now, &Note::Event(format!("has lost {peer}: {why}")));
            }
            Event::Unreachable { peer, why } => Note::Event(format!("cannot reach {peer}: {why}")),
            Event::Rotten(damage) => Note::Event(format!("repairs a file: {damage}")),
            Event::Damaged(damage) => Note::Event(format!("is damaged: {damage}")),
            Event::PeerDamaged { peer } => Note::Event(format!("learns that {peer} is damaged")),
            Event::DiskFull { node, is_full: true } => {
                Note::Event(format!("learns that the disk of {node} is full"))
            }
            Event::DiskFull { node, is_full: false } => {
                Note::Event(format!("learns that the disk of {node} has room"))
            }
            Event::QuotaRaised { quota, .. } => Note::Event(format!("raises its quota to {quota} bytes")),
            Event::BegunAnew { .. } => Note::Event("is reset".into()),
            Event::Resync { revision } => Note::Event(format!("goes on at revision {revision}")),
            Event::CertsRenewed => Note::Event("has new certificates".into()),
            Event::Admitted => Note::Event("is admitted".into()),
            Event::Removed => Note::Event("is removed".into()),
            Event::NotAdmitted { why } => Note::Event(format!("is not admitted: {why}")),
            Event::Change(_)
            | Event::Leader { .. }
            | Event::CertsRefused { .. }
            | Event::CertExpires { .. } => return,
        };
        self.changed(&note);
    }

    /// Notes something that changes the status.
    fn changed(&mut self, note: &Note) {
        self.log.rare(note);
        self.status_due = self.status_due.min(self.status_at + STATUS_PAUSE);
    }

    #[cold]
    fn role_changed(&mut self, role: RoleName, term: Term, leader: Option<NodeId>) {
        let former = self.role.replace((role, term, leader.clone()));
        if leader.is_some() {
            self.leaderless_since = None;
        } else if former.is_some_and(|(.., leader)| leader.is_some()) {
            self.leaderless_since = Some(self.log.now);
        }
        self.changed(&Note::Role { role, term, leader });
    }

    #[cold]
    fn note_status(&mut self, engine: &Engine) {
        let now = self.log.now;
        let (period, busy) = (now - self.status_at, core::mem::take(&mut self.busy));
        // The difference of two hashes of the state is the hash of what has changed.
        let status = Status { state_hash: 0, ..engine.status() };
        self.log.rare(&Note::Status(Box::new(StatusNote { status, period, busy })));
        (self.status_at, self.status_due) = (now, now + STATUS_EVERY);
    }
}

impl Recorder for FlightRecorder {
    fn begin(&mut self, now: Instant) {
        let passed = (now.as_nanos() / 1000).saturating_sub(self.log.now);
        self.log.now += passed;
        self.queued = 0;
        if passed > (2 * self.run.heartbeat + SLOW).max(3 * self.run.heartbeat) && !self.has_ended {
            self.log.rare(&Note::Stalled(passed));
        }
    }

    #[inline]
    fn input(&mut self, input: &Input) {
        let log = &mut self.log;
        match input {
            Input::Ask { ticket, request, .. } => {
                self.open.ask(ticket.0, request, self.queued, &log.disk, log.now)
            }
            Input::Disk { op, result } => {
                if let Some(done) = log.disk.end(*op, result.is_ok(), log.now) {
                    log.timed(1, done.took, &Note::Disk(done));
                }
            }
            Input::Opened { conn, who, .. } => {
                if let Some(party) = self.opened(who) {
                    self.streams.open(*conn, party);
                }
            }
            _ => self.streams.input(input, |party, seen| log.message(party, Way::In, &seen)),
        }
    }

    #[inline]
    fn effect(&mut self, effect: &Effect) {
        let log = &mut self.log;
        match effect {
            Effect::Answer { answer: Answer::Stopped, .. } => self.ended(None),
            Effect::Answer { ticket, answer } => {
                if let Some(begun) = self.open.answered(ticket.0) {
                    log.answer(begun, verdict(answer));
                }
            }
            Effect::Disk { op, what } => log.disk.begin(*op, what, log.now),
            Effect::Event(Event::Change(_)) => {}
            Effect::Event(event) => self.event(event),
            Effect::Halt { fault } => self.ended(Some(fault.to_string())),
            _ => self.streams.effect(effect, |party, seen| log.message(party, Way::Out, &seen)),
        }
    }

    fn end(&mut self, engine: &Engine) {
        self.log.note_answers();
        let now = self.log.now;
        if let Some((raft, _)) = engine.consensus() {
            let noted = self.role.as_ref().map(|(role, term, leader)| (*role, *term, leader.as_ref()));
            if noted != Some((raft.role(), raft.term(), raft.leader())) {
                self.role_changed(raft.role(), raft.term(), raft.leader().cloned());
            }
            if core::mem::replace(&mut self.commit, raft.commit().0) != self.commit {
                self.log.detail.push(now, &Note::Commit(self.commit));
            }
        }
        if self
            .leaderless_since
            .take_if(|since| now - *since > LEADERLESS * self.run.election_timeout)
            .is_some()
        {
            self.log.alarm.get_or_insert(Alarm::NoLeader);
        }
        if self.status_due <= now {
            self.note_status(engine);
        }
    }
}

impl Log {
    fn rare(&mut self, note: &Note) {
        self.history.push(self.now, note);
    }

    /// Notes something that takes time. Of many slow things in a second, the history gets those that are much slower than the
    /// one before.
    fn timed(&mut self, kind: usize, took: u64, note: &Note) {
        let (at, slowest) = self.slowest[kind];
        if took >= SLOW && (took > slowest + slowest / 4 || self.now - at >= STATUS_EVERY) {
            self.slowest[kind] = (self.now, took);
            self.rare(note);
        } else {
            self.detail.push(self.now, note);
        }
    }

    fn message(&mut self, party: &mut Party, way: Way, seen: &Seen<'_>) {
        let peer = match party {
            Party::Node(peer) => *peer,
            Party::Client(writes) => return self.client_message(writes, way, seen),
        };
        let Some(frame) = Frame::parse_head(seen.head) else { return };
        let message = Message::of(peer, &frame, seen);
        let note = if way == Way::In { Note::Received(message) } else { Note::Sent(message) };
        match frame {
            Frame::Raft(
                Received::Pledge(Pledge::VoteRequest(_) | Pledge::VoteReply { .. })
                | Received::Directive(Directive::TimeoutNow { .. }, _),
            ) => self.rare(&note),
            _ => self.detail.push(self.now, &note),
        }
    }

    fn client_message(&mut self, writes: &mut VecDeque<Begun>, way: Way, seen: &Seen<'_>) {
        let Some(tags) = seen.head.first_chunk() else { return };
        if way == Way::In && *tags == CLIENT_WRITE && writes.len() < MOST_OF_CLIENT {
            writes.push_back(Begun::of_client(seen.size, &self.disk, self.now));
        } else if way == Way::Out
            && CLIENT_ANSWERS.contains(tags)
            && let Some(begun) = writes.pop_front()
        {
            let verdict = match Frame::parse_head(seen.head) {
                Some(Frame::Client(ClientMessage::Written { result: Err(Failure::Unknown), .. })) => {
                    Verdict::Unknown
                }
                Some(Frame::Client(ClientMessage::Written { result: Err(_), .. })) => Verdict::Refused,
                _ => Verdict::Ok,
            };
            self.answer(begun, verdict);
        }
    }

    #[inline]
    fn answer(&mut self, begun: Begun, verdict: Verdict) {
        match &mut self.answered {
            Some((other, same, count)) if other.is_like(&begun) && *same == verdict => *count += 1,
            _ => {
                self.note_answers();
                self.answered = Some((begun, verdict, 1));
            }
        }
    }

    fn note_answers(&mut self) {
        let Some((begun, verdict, count)) = self.answered.take() else { return };
        let requests = begun.end(count, verdict, &self.disk, self.now);
        if requests.took() > SLOW_WRITE && requests.kind != RequestKind::Read {
            self.alarm.get_or_insert(Alarm::SlowWrite);
        }
        self.timed(0, requests.took(), &Note::Requests(requests));
    }
}
