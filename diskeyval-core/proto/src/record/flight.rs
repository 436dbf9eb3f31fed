//! The flight recorder: what a node did lately, without keys and values.
//!
//! It has two rings. The detail ring gets every message, request and disk operation, and covers
//! seconds under full load. The history ring gets rare events: roles, votes, links, statuses, and
//! slow operations. It covers about an hour.
//!
//! A note names the other node of a message by one byte. After 256 nodes, a new one takes the
//! number of the node that has been gone for longest, and the rings drop what is as old as the last
//! message of that node.
//!
//! No note has a hash of keys or values either, not even a salted one: a reader could test guesses
//! against it. XXH3 hides no salt from a reader who knows one key, and equal hashes would show
//! which requests have that key.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use xxhash_rust::xxh3::xxh3_128;

use super::frames::{Direction, FrameHead, Streams};
use super::recording::{FlightRecording, RUNS_ON, Run};
use super::ring::Ring;
use super::timing::{DiskTimer, PendingRequests, RequestStart, verdict};
use super::{Message, Micros, Note, Recorder, RequestKind, StatusNote, Verdict, micros};
use crate::config::Settings;
use crate::engine::Engine;
use crate::identity::Identity;
use crate::io::{Answer, Effect, Event, Input};
use crate::prng::Seed;
use crate::raft::{DurableMessage, LeaderMessage, Received};
use crate::small::SmallMap;
use crate::transport::{ClientTag, Frame, WrittenTag};
use crate::types::{Instant, NodeId, RaftRole, Status, Term};

/// The time between two statuses, and the minimum after a change.
const STATUS_INTERVAL: Micros = 1_000_000;
const MIN_STATUS_INTERVAL: Micros = 20_000;

/// A request or disk operation that takes this long is slow.
const SLOW: Micros = 50_000;

/// A write that takes longer raises an alarm.
const SLOW_WRITE: Micros = 1_000_000;

/// So many election timeouts without a leader raise an alarm.
const LEADERLESS_TIMEOUTS: u64 = 5;

/// The largest number of pending writes of one client that are measured.
const MAX_CLIENT_WRITES: usize = 4096;

/// Why a recording should be kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Alarm {
    /// The node has halted, or its driver has crashed.
    Halted,
    /// The node had a leader, and has had none for five election timeouts.
    NoLeader,
    /// A write has taken more than a second.
    SlowWrite,
}

impl fmt::Display for Alarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            ["the node has halted", "the node has no leader", "a write took over a second"]
                [*self as usize],
        )
    }
}

/// Keeps the latest turns of a node in bounded memory. Its driver takes a turn at
/// [`deadline`](FlightRecorder::deadline) at the latest.
#[derive(Clone, Debug)]
pub struct FlightRecorder {
    run: Run,
    peers: Vec<NodeId>,
    /// The hosts of this node and of `peers`.
    hosts: SmallMap<NodeId, String>,
    streams: Streams<Remote>,
    rings: Rings,
    pending: PendingRequests,
    /// How long the first request of this turn has waited for it.
    queued: Micros,
    /// Role, term and leader as they were last noted.
    role: Option<(RaftRole, Term, Option<NodeId>)>,
    commit: u64,
    /// When the node lost its leader, until that raises an alarm.
    leaderless_since: Option<Micros>,
    /// When the status was noted, and when it is due again.
    status_at: Micros,
    status_due: Micros,
    /// The time spent in turns since the last status.
    busy: Micros,
    has_ended: bool,
}

/// The other end of a connection.
#[derive(Clone, Debug)]
enum Remote {
    /// A node, by its index in `peers`.
    Node(u8),
    /// A client with its pending writes. They are answered in order, unless one is refused.
    Client(VecDeque<RequestStart>),
}

/// What is measured, as an index of `Rings::slowest`.
#[derive(Clone, Copy)]
enum Timed {
    Requests,
    Disk,
}

/// The two rings, and the state that decides which ring gets a note.
#[derive(Clone, Debug)]
struct Rings {
    now: Micros,
    detail: Ring,
    history: Ring,
    /// For each index in `peers`: when a note has last named it, or a connection to that node has
    /// opened.
    peer_used_at: Vec<Micros>,
    disk: DiskTimer,
    /// Answers of this turn that are not noted yet.
    answered: Option<(RequestStart, Verdict, u32)>,
    /// For each [`Timed`]: when a slow operation was last put into the history, and how long it
    /// took.
    slowest: [(Micros, Micros); 2],
    alarm: Option<Alarm>,
}

impl FlightRecorder {
    /// Creates the recorder of a node, or `None` if its limits allow none. `seed` is that of the
    /// engine.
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
            hosts: Default::default(),
            streams: Streams::new(),
            rings: Rings {
                now,
                detail,
                history,
                peer_used_at: Vec::new(),
                disk: DiskTimer::default(),
                answered: None,
                slowest: [(0, 0); 2],
                alarm: None,
            },
            pending: PendingRequests::default(),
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

    /// Returns when the next turn is due: after two heartbeat intervals, which a healthy node never
    /// waits. A turn that comes much later shows that the process could not run.
    pub fn deadline(&self) -> Instant {
        Instant::from_nanos((self.rings.now + 2 * self.run.heartbeat).saturating_mul(1000))
    }

    /// Notes for how long the first request of this turn has waited for it.
    pub fn queued(&mut self, span: Duration) {
        self.queued = micros(span);
    }

    /// Notes how long a turn took, with its effects.
    pub fn worked(&mut self, span: Duration) {
        self.busy += micros(span);
    }

    /// Notes that the node has ended: with a fault, or because it was stopped. Only the first end
    /// counts.
    pub fn ended(&mut self, fault: Option<String>) {
        if !core::mem::replace(&mut self.has_ended, true) {
            self.rings.alarm = fault.as_ref().map(|_| Alarm::Halted).or(self.rings.alarm);
            self.rings.push_history(&Note::Ended(fault));
        }
    }

    /// Notes the answers of this turn before its end.
    #[cfg(feature = "record")]
    pub(crate) fn note_answers(&mut self) {
        self.rings.note_answers();
    }

    /// Returns why a recording should be kept now, if there is a new reason.
    pub fn take_alarm(&mut self) -> Option<Alarm> {
        self.rings.alarm.take()
    }

    /// Returns a cheap snapshot of both rings. `since_1970` is the time of day at `now`.
    pub fn recording(&self, why: &str, now: Instant, since_1970: Duration) -> FlightRecording {
        let (Rings { detail, history, disk, .. }, at) =
            (&self.rings, self.rings.now.max(now.as_nanos() / 1000));
        let requests = self.pending.waiting(disk, at).map(Note::Requests);
        let waiting = requests.into_iter().chain(disk.waiting(at).map(Note::Disk));
        let hosts = self.hosts.iter().map(|(id, host)| Note::Event(format!("{id}{RUNS_ON}{host}")));
        FlightRecording {
            run: self.run.clone(),
            why: why.into(),
            at,
            since_1970: micros(since_1970),
            peers: self.peers.clone(),
            detail: detail.chunks().collect(),
            history: history.chunks().collect(),
            waiting: waiting.filter(|_| !self.has_ended).chain(hosts).collect(),
        }
    }

    fn opened(&mut self, who: &Identity) -> Option<Remote> {
        let Identity::Node(node) = who else { return Some(Remote::Client(VecDeque::new())) };
        let index = match self.peers.iter().position(|peer| peer == node) {
            Some(known) => known,
            None if self.peers.len() <= usize::from(u8::MAX) => {
                self.peers.push(node.clone());
                self.rings.peer_used_at.push(0);
                self.peers.len() - 1
            }
            None => self.replace_oldest_peer(node)?,
        };
        self.rings.peer_used_at[index] = self.rings.now;
        u8::try_from(index).ok().map(Remote::Node)
    }

    /// Gives a node the index of the peer that has been gone for longest. Returns `None` if all
    /// peers are connected.
    #[cold]
    fn replace_oldest_peer(&mut self, node: &NodeId) -> Option<usize> {
        let mut is_connected = alloc::vec![false; self.peers.len()];
        for remote in self.streams.all() {
            if let Remote::Node(index) = remote {
                is_connected[usize::from(*index)] = true;
            }
        }
        let Rings { peer_used_at, detail, history, .. } = &mut self.rings;
        let unused = (0..self.peers.len()).filter(|index| !is_connected[*index]);
        let oldest = unused.min_by_key(|index| peer_used_at[*index])?;
        detail.drop_until(peer_used_at[oldest]);
        history.drop_until(peer_used_at[oldest]);
        let former = core::mem::replace(&mut self.peers[oldest], node.clone());
        self.hosts.remove(&former);
        Some(oldest)
    }

    fn event(&mut self, event: &Event) {
        let note = match event {
            Event::LinkUp { peer } => Note::LinkUp(peer.clone()),
            Event::LinkDown { peer: Identity::Node(peer), why } => {
                Note::LinkDown(peer.clone(), why.to_string())
            }
            // Any number of clients can cause these.
            Event::LinkDown { peer, why } => {
                return self
                    .rings
                    .detail
                    .push(self.rings.now, &Note::Event(format!("has lost {peer}: {why}")));
            }
            Event::Unreachable { peer, why } => Note::Event(format!("cannot reach {peer}: {why}")),
            Event::Rotten(damage) => Note::Event(format!("repairs a file: {damage}")),
            Event::Damaged(damage) => Note::Event(format!("is damaged: {damage}")),
            Event::PeerDamaged { peer } => Note::Event(format!("learns that {peer} is damaged")),
            Event::DiskFull { node, is_full: true } => Note::Event(format!(
                "learns that the disk of {node} is full, or that too many files are open there"
            )),
            Event::DiskFull { node, is_full: false } => {
                Note::Event(format!("learns that the disk of {node} has room"))
            }
            Event::QuotaRaised { quota, .. } => {
                Note::Event(format!("raises its quota to {quota} bytes"))
            }
            Event::BegunAnew { .. } => Note::Event("is reset".into()),
            Event::Resync { revision } => Note::Event(format!("goes on at revision {revision}")),
            Event::CertsRenewed => Note::Event("has new certificates".into()),
            Event::Admitted => Note::Event("is admitted".into()),
            Event::Removed => Note::Event("is removed".into()),
            Event::NotAdmitted { why } => Note::Event(format!("is not admitted: {why}")),
            Event::Decision { what, .. } => Note::Event(what.clone()),
            Event::Obstacle { why } => Note::Event(format!("is hindered: {why}")),
            Event::Change(_)
            | Event::Leader { .. }
            | Event::CertsRefused { .. }
            | Event::CertExpires { .. } => return,
        };
        self.push_change(&note);
    }

    /// Notes an event that changes the status.
    fn push_change(&mut self, note: &Note) {
        self.rings.push_history(note);
        self.status_due = self.status_due.min(self.status_at + MIN_STATUS_INTERVAL);
    }

    #[cold]
    fn role_changed(&mut self, role: RaftRole, term: Term, leader: Option<NodeId>) {
        let former = self.role.replace((role, term, leader.clone()));
        if leader.is_some() {
            self.leaderless_since = None;
        } else if former.is_some_and(|(.., leader)| leader.is_some()) {
            self.leaderless_since = Some(self.rings.now);
        }
        self.push_change(&Note::Role { role, term, leader });
    }

    #[cold]
    fn note_status(&mut self, engine: &Engine) {
        let now = self.rings.now;
        let (period, busy) = (now - self.status_at, core::mem::take(&mut self.busy));
        // The difference of two hashes of the state is the hash of what has changed.
        let mut status = Status { state_hash: 0, ..engine.status() };
        for one in status.members.iter().chain(&status.observers) {
            if let Some(host) = one
                .host_name
                .as_ref()
                .filter(|_| one.node_id == self.run.node || self.peers.contains(&one.node_id))
            {
                self.hosts.entry(one.node_id.clone()).or_default().clone_from(host);
            }
        }
        if status.standing == crate::types::Standing::Observer {
            // The format has no such standing.
            status.standing = crate::types::Standing::Learner;
        }
        self.rings.push_history(&Note::Status(Box::new(StatusNote { status, period, busy })));
        (self.status_at, self.status_due) = (now, now + STATUS_INTERVAL);
    }
}

impl Recorder for FlightRecorder {
    fn begin(&mut self, now: Instant) {
        let passed = (now.as_nanos() / 1000).saturating_sub(self.rings.now);
        self.rings.now += passed;
        self.queued = 0;
        if passed > (2 * self.run.heartbeat + SLOW).max(3 * self.run.heartbeat) && !self.has_ended {
            self.rings.push_history(&Note::Stalled(passed));
        }
    }

    #[inline]
    fn input(&mut self, input: &Input) {
        let rings = &mut self.rings;
        match input {
            Input::Ask { ticket, request, .. } => {
                self.pending.ask(*ticket, request, self.queued, &rings.disk, rings.now)
            }
            Input::Disk { op, result } => {
                if let Some(done) = rings.disk.end(*op, result.is_ok(), rings.now) {
                    rings.push_timed(Timed::Disk, done.took, &Note::Disk(done));
                }
            }
            Input::Opened { conn, who, .. } => {
                if let Some(remote) = self.opened(who) {
                    self.streams.open(*conn, remote);
                }
            }
            _ => self.streams.input(input, |remote, frame_head| {
                rings.message(remote, Direction::In, &frame_head)
            }),
        }
    }

    #[inline]
    fn effect(&mut self, effect: &Effect) {
        let rings = &mut self.rings;
        match effect {
            Effect::Answer { answer: Answer::Stopped, .. } => self.ended(None),
            Effect::Answer { ticket, answer } => {
                if let Some(start) = self.pending.answered(*ticket) {
                    rings.answer(start, verdict(answer));
                }
            }
            Effect::Disk { op, what } => rings.disk.begin(*op, what, rings.now),
            Effect::Event(Event::Change(_)) => {}
            Effect::Event(event) => self.event(event),
            Effect::Halt { fault } => self.ended(Some(fault.to_string())),
            _ => self.streams.effect(effect, |remote, frame_head| {
                rings.message(remote, Direction::Out, &frame_head)
            }),
        }
    }

    fn end(&mut self, engine: &Engine) {
        self.rings.note_answers();
        let now = self.rings.now;
        if let Some((raft, _)) = engine.consensus() {
            let noted =
                self.role.as_ref().map(|(role, term, leader)| (*role, *term, leader.as_ref()));
            if noted != Some((raft.role(), raft.term(), raft.leader())) {
                self.role_changed(raft.role(), raft.term(), raft.leader().cloned());
            }
            if core::mem::replace(&mut self.commit, raft.commit().0) != self.commit {
                self.rings.detail.push(now, &Note::Commit(self.commit));
            }
        }
        if self
            .leaderless_since
            .take_if(|since| now - *since > LEADERLESS_TIMEOUTS * self.run.election_timeout)
            .is_some()
        {
            self.rings.alarm.get_or_insert(Alarm::NoLeader);
        }
        if self.status_due <= now {
            self.note_status(engine);
        }
    }
}

impl Rings {
    fn push_history(&mut self, note: &Note) {
        self.history.push(self.now, note);
    }

    /// Notes an operation that took time. Of several slow operations in one second, the history
    /// gets only those that are much slower than the previous one.
    fn push_timed(&mut self, kind: Timed, took: Micros, note: &Note) {
        let (at, slowest) = self.slowest[kind as usize];
        if took >= SLOW && (took > slowest + slowest / 4 || self.now - at >= STATUS_INTERVAL) {
            self.slowest[kind as usize] = (self.now, took);
            self.push_history(note);
        } else {
            self.detail.push(self.now, note);
        }
    }

    fn message(&mut self, remote: &mut Remote, direction: Direction, frame_head: &FrameHead<'_>) {
        let peer = match remote {
            Remote::Node(peer) => *peer,
            Remote::Client(writes) => return self.client_message(writes, direction, frame_head),
        };
        let Some(frame) = Frame::parse_head(frame_head.head) else { return };
        self.peer_used_at[usize::from(peer)] = self.now;
        let message = Message::of(peer, &frame, frame_head);
        let note =
            if direction == Direction::In { Note::Received(message) } else { Note::Sent(message) };
        match frame {
            Frame::Raft(
                Received::DurableMessage(
                    DurableMessage::VoteRequest(_) | DurableMessage::VoteReply { .. },
                )
                | Received::LeaderMessage(LeaderMessage::TimeoutNow { .. }, _),
            ) => self.push_history(&note),
            _ => self.detail.push(self.now, &note),
        }
    }

    fn client_message(
        &mut self,
        writes: &mut VecDeque<RequestStart>,
        direction: Direction,
        frame_head: &FrameHead<'_>,
    ) {
        let verdict = match (direction, ClientTag::of_head(frame_head.head)) {
            (Direction::In, Some(ClientTag::Write)) if writes.len() < MAX_CLIENT_WRITES => {
                return writes.push_back(RequestStart::of_client(
                    frame_head.size,
                    &self.disk,
                    self.now,
                ));
            }
            (Direction::Out, Some(ClientTag::Written)) => {
                match WrittenTag::of_head(frame_head.head) {
                    Some(WrittenTag::Unknown) => Verdict::Unknown,
                    Some(WrittenTag::Refused) => Verdict::Refused,
                    Some(WrittenTag::Ok) | None => Verdict::Ok,
                }
            }
            (Direction::Out, Some(ClientTag::ReadBack)) => Verdict::Ok,
            (
                Direction::Out,
                Some(ClientTag::PreviousOutOfMemory | ClientTag::PreviousRejected),
            ) => Verdict::Refused,
            _ => return,
        };
        if let Some(start) = writes.pop_front() {
            self.answer(start, verdict);
        }
    }

    #[inline]
    fn answer(&mut self, start: RequestStart, verdict: Verdict) {
        match &mut self.answered {
            Some((other, same, count)) if other.is_same_group(&start) && *same == verdict => {
                *count += 1
            }
            _ => {
                self.note_answers();
                self.answered = Some((start, verdict, 1));
            }
        }
    }

    fn note_answers(&mut self) {
        let Some((start, verdict, count)) = self.answered.take() else { return };
        let requests = start.end(count, verdict, &self.disk, self.now);
        if requests.took() > SLOW_WRITE && requests.kind != RequestKind::Read {
            self.alarm.get_or_insert(Alarm::SlowWrite);
        }
        self.push_timed(Timed::Requests, requests.took(), &Note::Requests(requests));
    }
}
