//! A client: a program that uses the store and is no member.
//!
//! It has a connection to one node at a time. That node does what its own program could ask for. If the node is gone, or
//! cannot serve, the client goes on with another one.
//!
//! 1. Writes are numbered, and sent again under the same number to the next node. The cluster applies each once.
//! 2. The numbers belong to a session, which is a lease. A write that was sent never moves to another session: if its session
//!    ends before there is an answer, its outcome is unknown.
//! 3. Reads are asked again. The client names the latest revision that it has seen, so it is never led back.

mod connection;
mod nodes;
mod questions;

use alloc::collections::VecDeque;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use bytes::Bytes;

use crate::identity::Identity;
use crate::io::{Answer, Effect, Event, Input, Origin, Request};
use crate::kv::{CLIENT_WINDOW, Decision};
use crate::mutants::{Mutant, is};
use crate::prng::{Prng, Seed};
use crate::requests::{FOR_LEASES, PendingRequests, Route};
use crate::transport::client_wire::{CLIENT_VERSIONS, INSTANCES};
use crate::transport::{ClientMessage, Failure, WriteRejection};
use crate::turn::{TakeTurns, Turn};
use crate::types::{
    Asker, Batch, BatchResult, ClientKey, ClientSettings, CloseReason, ClusterId, ConnId, Content, Deadline,
    Entry, Instant, LeaseId, Limits, Member, Metrics, Payload, Refusal, Term, Ticket, Timer, Write,
    WriteResult, millis,
};
use connection::{Connection, Open, Waiting};
use nodes::Nodes;
use questions::Questions;

/// The pause before something that a node could not do is sent again.
const PAUSE: Duration = Duration::from_millis(50);

/// How long a client that stops waits for the end of its leases.
const STOPS_WITHIN: Duration = Duration::from_millis(500);

/// The largest number of writes under way. The window of numbers is four times as large, and leases need some.
const MOST_WRITES: usize = 2000;
const _: () = assert!((4 * MOST_WRITES + FOR_LEASES) as u64 <= CLIENT_WINDOW);

/// A client, without any I/O. It takes the same inputs and has the same effects as an [`Engine`](crate::Engine).
///
/// It answers the requests of a program that uses keys, and [`Request::Status`] with the status of its node. It refuses others.
#[derive(Clone, Debug, Hash)]
pub struct ClientEngine {
    now: Instant,
    prng: Prng,
    key: ClientKey,
    /// Its key names an instance. A node of an earlier release does not know what that means.
    is_instance: bool,
    /// Writes and leases.
    requests: PendingRequests,
    /// Reads, scans and watches.
    questions: Questions,
    nodes: Nodes,
    connection: Connection,
    /// The number of the next connection.
    connections: u64,
    session_ttl: Duration,
    session: Session,
    cluster: Option<ClusterId>,
    /// The clusters that it has left. It does not go back to one.
    left: Vec<ClusterId>,
    /// The latest revision that it has seen.
    seen: u64,
    /// The requests to stop, while leases are being ended.
    stopping: Vec<Ticket>,
    is_stopped: bool,
    effects: VecDeque<Effect>,
}

/// The session in which writes are numbered.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Session {
    open: Option<OpenSession>,
    /// When it was last requested or renewed, if there is no answer yet.
    asked: Option<Instant>,
    /// Whether there were writes since. Otherwise it may end.
    is_used: bool,
}

#[derive(Clone, Copy, Debug, Hash)]
struct OpenSession {
    id: LeaseId,
    renew_at: Instant,
    /// The cluster has it until then at least, even if clocks differ. After that, nothing is sent in it before it is renewed.
    valid_until: Instant,
}

impl ClientEngine {
    /// Creates a client. All its random numbers come from `seed`, and others must not know them.
    pub fn open(settings: ClientSettings, seed: Seed) -> ClientEngine {
        let mut prng = Prng::new(seed);
        let random = prng.next_u128().max(1);
        let key = match &settings.instance {
            Some(instance) => ClientKey::of_instance(random, settings.name.as_str(), instance),
            None => ClientKey(random),
        };
        ClientEngine {
            now: Instant::ZERO,
            key,
            is_instance: settings.instance.is_some(),
            requests: PendingRequests::with(limits(), PAUSE, settings.name),
            questions: Questions::new(key),
            nodes: Nodes::new(settings.nodes),
            prng,
            connection: Connection::None,
            connections: 0,
            session_ttl: settings.session_ttl,
            session: Session::default(),
            cluster: None,
            left: Vec::new(),
            seen: 0,
            stopping: Vec::new(),
            is_stopped: false,
            effects: VecDeque::new(),
        }
    }

    /// Opens a turn, as [`Engine::turn`](crate::Engine::turn) does.
    pub fn turn(&mut self, now: Instant) -> Turn<'_> {
        self.now = self.now.max(now);
        self.requests.wake(self.now);
        self.questions.wake(self.now);
        Turn::of(self)
    }

    /// Returns when the next turn is due if no input arrives, and why. `None` means never.
    pub fn deadline(&self) -> Option<Deadline> {
        if self.is_stopped {
            return None;
        }
        let session = self.session.open.filter(|_| self.is_renewable()).map(|open| open.renew_at);
        let request =
            [self.requests.deadline(), self.questions.deadline(), session].into_iter().flatten().min();
        let link = match &self.connection {
            Connection::Open(open) => Some(open.deadline(self.waiting())),
            Connection::None => self.nodes.deadline(),
        };
        let deadlines = [(request, Timer::Request), (link, Timer::Link)];
        deadlines.into_iter().filter_map(|(at, why)| Some(Deadline { at: at?, why })).min()
    }

    /// Returns `true` if a node serves this client.
    pub fn is_connected(&self) -> bool {
        matches!(&self.connection, Connection::Open(_))
    }

    /// Returns the session in which it writes, while it has one.
    #[cfg(feature = "inspect")]
    pub fn session(&self) -> Option<LeaseId> {
        self.session.open.map(|open| open.id)
    }

    /// Makes the client draw nothing: each time and each choice of a node lies at the same point of its range, in per mille.
    #[cfg(feature = "inspect")]
    pub fn fix_jitter(&mut self, per_mille: u16) {
        self.prng.fix(per_mille);
    }

    /// Returns the counters.
    pub fn metrics(&self) -> Metrics {
        self.requests.metrics
    }

    /// Returns what it expects from its node.
    fn waiting(&self) -> Waiting {
        match self.requests.has_writes() || self.questions.has_reads() {
            true => Waiting::ToBeServed { bytes: self.requests.oldest_write_bytes() },
            false if self.questions.is_empty() => Waiting::ForNothing,
            false => Waiting::ForNews,
        }
    }

    fn was_served(&mut self) {
        if let Connection::Open(open) = &mut self.connection {
            open.has_served(self.now);
        }
    }

    /// Notes what the node cannot do.
    fn note(&mut self, why: String) {
        if let Connection::Open(open) = &mut self.connection {
            open.trouble = Some(why);
        }
    }

    fn is_renewable(&self) -> bool {
        let is_needed = self.session.is_used || self.requests.has_writes();
        is_needed && self.session.asked.is_none() && self.is_connected()
    }

    // Requests of the program.

    fn ask(&mut self, ticket: Ticket, request: Request, budget: Duration) {
        let deadline = self.now + budget;
        if (self.is_stopped || !self.stopping.is_empty())
            && !matches!(request, Request::Stop | Request::Leave)
        {
            return self.requests.refuse(ticket, &request, Refusal::Stopped);
        }
        match request {
            Request::Write(command) => self.requests.write(ticket, command, deadline),
            Request::Batch(batch) => self.requests.batch(ticket, batch, deadline),
            Request::Lease { handle, ttl } => self.requests.lease(ticket, handle, ttl, deadline),
            Request::EndLease { handle } => self.requests.end_lease(ticket, handle, deadline),
            Request::RenewLinks => {
                if let Connection::Open(open) = &self.connection {
                    let conn = open.conn;
                    self.disconnect(conn, CloseReason::Renewed);
                }
                self.effects.extend(self.nodes.end_attempts(&CloseReason::Renewed));
                self.requests.answer(ticket, Answer::LinksRenewed);
            }
            Request::Stop | Request::Leave => self.stop(ticket),
            _ if self.questions.is_full() => {
                self.requests.refuse(ticket, &request, Refusal::Overloaded { limit: "maxReads" });
            }
            request => {
                if let Err(request) = self.questions.add(ticket, request, deadline, &mut self.requests) {
                    let why = "a client cannot do this: ask a node".into();
                    self.requests.refuse(ticket, &request, Refusal::ByNode { why, is_temporary: false });
                }
            }
        }
    }

    /// Begins to stop: ends the leases of the program.
    fn stop(&mut self, ticket: Ticket) {
        self.requests.end_leases(self.now + STOPS_WITHIN);
        self.stopping.push(ticket);
    }

    /// Stops once the leases have ended, or the time for that is over.
    fn finish_stop(&mut self) {
        if self.stopping.is_empty() || self.requests.are_leases_ending() {
            return;
        }
        if let (Some(open), true) = (self.session.open.take(), self.is_connected()) {
            self.send(ClientMessage::EndSession { session: open.id });
        }
        if let Connection::Open(open) = &mut self.connection {
            self.effects.extend(open.close(CloseReason::Stopping));
        }
        self.connection = Connection::None;
        self.effects.extend(self.nodes.end_attempts(&CloseReason::Stopping));
        self.requests.close(None);
        self.questions.close(&mut self.requests);
        for ticket in mem::take(&mut self.stopping) {
            self.requests.answer(ticket, Answer::Stopped);
        }
        self.is_stopped = true;
    }

    // Messages of the node.

    fn receive(&mut self, conn: ConnId, message: ClientMessage) -> Result<(), CloseReason> {
        let is_up = self.connection.open(conn).is_some();
        match message {
            ClientMessage::Welcome { version, cluster, members } if !is_up => {
                if self.is_instance && version < INSTANCES {
                    // Another member may run a later release.
                    self.nodes.learn(members);
                    return Err(CloseReason::NoInstances);
                }
                self.enter(cluster)?;
                self.connected(conn, version, members);
            }
            ClientMessage::Members(members) if is_up => self.nodes.learn(members),
            ClientMessage::Session(result) if is_up => self.session_answered(result),
            ClientMessage::Written { seq, attempt, result } if is_up => self.written(seq, attempt, result),
            ClientMessage::ReadBack { seq, attempt, result, value } if is_up => {
                self.written(seq, attempt, Ok(BatchResult { value: Some(value), ..result }));
            }
            ClientMessage::OutOfMemory { seq, attempt, used, quota, member } if is_up => {
                self.requests.refused_with(seq, attempt, Some(Refusal::OutOfMemory { used, quota, member }));
            }
            ClientMessage::Answer { question, applied, answer } if is_up => {
                match &answer {
                    Ok(_) => self.was_served(),
                    Err(Failure::Unable(why)) => self.note(why.clone()),
                    Err(Failure::Unknown | Failure::Refused(..)) => {}
                }
                self.seen = self.seen.max(applied);
                let cluster = self.cluster;
                self.questions.answered(question, answer, cluster, self.now + PAUSE, &mut self.requests);
            }
            _ => return Err(CloseReason::OutOfPlace),
        }
        Ok(())
    }

    /// The node belongs to this cluster. Revisions, sessions and leases of another one mean nothing there.
    fn enter(&mut self, cluster: ClusterId) -> Result<(), CloseReason> {
        let Some(former) = self.cluster.replace(cluster).filter(|former| *former != cluster) else {
            return Ok(());
        };
        if self.left.contains(&cluster) {
            self.cluster = Some(former);
            return Err(CloseReason::OtherCluster { theirs: cluster, ours: former });
        }
        self.left.push(former);
        self.seen = 0;
        self.lose_session();
        self.requests.leave_cluster();
        Ok(())
    }

    /// A node serves the client. The other attempts to connect end.
    fn connected(&mut self, conn: ConnId, version: u16, members: Vec<Member>) {
        let Some(open) = self.nodes.succeeded(conn) else { return };
        self.effects.extend(self.nodes.end_attempts(&CloseReason::Replaced));
        self.nodes.learn(members);
        // Each connection counts as another leader: what was sent before is in doubt.
        self.connections += 1;
        let node = open.node.clone();
        self.connection = Connection::Open(open);
        self.requests.set_route(Some(Route::There(node.clone(), Term(self.connections))));
        self.questions.repeat_all(version);
        self.session.asked = None;
        self.effects.push_back(Effect::Event(Event::LinkUp { peer: node }));
    }

    fn written(&mut self, seq: u64, attempt: u32, result: Result<BatchResult, Failure>) {
        match result {
            Ok(result) if result.results.is_empty() => {
                // This attempt had no effect, but others may have had one before the session ended. If the client itself has
                // ended the write, that is the reason, and the session goes on.
                self.requests.end_if_skipped(seq);
                let is_pending = self.requests.refused_with(seq, attempt, None);
                if is_pending || is(Mutant::EndedNumberEndsSession) {
                    self.lose_session();
                }
            }
            Ok(result) => {
                self.was_served();
                self.seen = self.seen.max(result.revision);
                let session = self.session.open.map_or(0, |open| open.id.0);
                let result = WriteResult::from(result);
                self.requests.decided(session, seq, Decision::First(result));
            }
            Err(Failure::Unknown) => self.requests.doubted(seq, attempt),
            Err(Failure::Unable(why)) => {
                self.note(why);
                self.requests.refused_with(seq, attempt, None);
            }
            Err(Failure::Refused(why, is_temporary)) => {
                self.requests.refused_with(seq, attempt, Some(Refusal::ByNode { why, is_temporary }));
            }
        }
    }

    // The session.

    fn session_answered(&mut self, result: Result<Option<LeaseId>, Failure>) {
        let Some(asked) = self.session.asked.take() else { return };
        match result {
            Ok(Some(id)) => {
                let ttl = self.session_ttl;
                let open =
                    OpenSession { id, renew_at: asked + ttl / 3, valid_until: asked + (ttl - ttl / 10) };
                self.session.open = Some(open);
                self.requests.session_opened(Some(id.0));
            }
            Ok(None) => self.lose_session(),
            Err(_) if self.session.open.is_some() => {
                self.session.open.iter_mut().for_each(|open| open.renew_at = self.now + PAUSE);
            }
            Err(Failure::Unknown) => self.requests.session_rejected(WriteRejection::NotLeader),
            Err(Failure::Unable(why)) => {
                self.note(why);
                self.requests.session_rejected(WriteRejection::NotLeader);
            }
            Err(Failure::Refused(why, is_temporary)) => {
                self.requests.session_refused(&Refusal::ByNode { why, is_temporary });
            }
        }
    }

    fn lose_session(&mut self) {
        self.session = Session::default();
        self.requests.session_lost();
    }

    /// Requests a session if there is something to write, and renews it as long as there is.
    fn keep_session(&mut self) {
        if !self.is_connected() {
            return;
        }
        let ttl = millis(self.session_ttl);
        match self.session.open {
            None if self.requests.has_writes() => {
                self.requests.want_session();
                if self.requests.take_session_request() {
                    self.session.asked = Some(self.now);
                    self.send(ClientMessage::OpenSession { session: None, ttl });
                }
            }
            Some(open) if open.renew_at <= self.now && self.is_renewable() => {
                self.session.asked = Some(self.now);
                self.session.is_used = self.requests.has_writes();
                self.send(ClientMessage::OpenSession { session: Some(open.id), ttl });
            }
            _ => {}
        }
    }

    // What the node gets.

    fn send_writes(&mut self) {
        let is_valid = self.session.open.is_some_and(|open| self.now < open.valid_until);
        while is_valid
            && self.connection.has_credit()
            && let Some((write, attempt)) = self.requests.next_to_send()
        {
            let deadline = self.requests.deadline_of(write.seq).unwrap_or(self.now);
            let Write { session, seq, floor, content } = write;
            let operations = match content {
                Content::Batch(operations) => Ok(operations),
                Content::Command(command) => Batch::from(command.operation()).into_operations(),
            };
            self.requests.was_sent();
            let Ok(operations) = operations else { continue };
            let content = Content::Batch(operations);
            let entry = Entry::new(Term(0), Payload::Write(Write { session, seq, floor, content })).bytes;
            self.session.is_used = true;
            let within = millis(deadline.since(self.now));
            self.send(ClientMessage::Write { attempt, within, entry });
        }
    }

    fn send_questions(&mut self) {
        while self.connection.has_credit()
            && let Some((question, within, what)) = self.questions.next_to_send(&mut self.requests)
        {
            self.send(ClientMessage::Ask { question, within, seen: self.seen, what });
        }
    }

    fn send(&mut self, message: ClientMessage) {
        if let Connection::Open(open) = &mut self.connection {
            open.send(message, self.now);
        }
    }

    /// Ends the requests whose time is over.
    fn expire(&mut self) {
        if self.requests.has_expired() || self.questions.has_expired() {
            let present = match &self.connection {
                Connection::Open(open) => open.trouble.as_deref().map(|why| (&open.address, why)),
                Connection::None => None,
            };
            let refusal = Refusal::NoQuorum { why: self.nodes.obstacles(self.now, present) };
            self.requests.expire(&refusal);
            self.questions.expire(&refusal, &mut self.requests);
        }
    }

    // The connection.

    fn take_link_input(&mut self, input: Input) {
        match input {
            Input::Opened { conn, who, origin } => self.opened(conn, who, origin),
            Input::DialFailed { dial, why } => {
                self.nodes.dial_failed(dial, why.to_string(), self.now, &mut self.prng);
            }
            Input::Received { conn, bytes } => self.received(conn, bytes),
            Input::Drained { conn, bytes } => {
                if let Some(open) = self.open_connection(conn) {
                    open.drained(bytes);
                }
            }
            Input::Closed { conn, why } => self.find_another(conn, why.to_string()),
            _ => {}
        }
    }

    /// Returns the connection with this id: the one that serves the client, or an attempt.
    fn open_connection(&mut self, conn: ConnId) -> Option<&mut Open> {
        self.connection.open(conn).or_else(|| self.nodes.open(conn))
    }

    fn opened(&mut self, conn: ConnId, who: Identity, origin: Origin) {
        let open = match (who, origin) {
            (Identity::Node(node), Origin::Dialled(dial)) => self.nodes.opened(dial, conn, node, self.now),
            _ => None,
        };
        match open {
            Some(open) => {
                open.send(ClientMessage::Hello { versions: CLIENT_VERSIONS, key: self.key }, self.now);
            }
            None => self.effects.push_back(Effect::Close { conn, why: CloseReason::Replaced }),
        }
    }

    fn received(&mut self, conn: ConnId, bytes: Bytes) {
        let now = self.now;
        if let Some(open) = self.open_connection(conn) {
            open.received(bytes, now);
        }
        // A message may end the connection.
        while let Some(open) = self.open_connection(conn) {
            let result = match open.next_message() {
                Ok(None) => return,
                Ok(Some(message)) => self.receive(conn, message),
                Err(why) => Err(why),
            };
            if let Err(why) = result {
                self.disconnect(conn, why);
            }
        }
    }

    /// Closes a connection, and looks for another node.
    fn disconnect(&mut self, conn: ConnId, why: CloseReason) {
        let Some(open) = self.open_connection(conn) else { return };
        let text = match &why {
            CloseReason::Goodbye(why) => why.clone(),
            why => why.to_string(),
        };
        let closing = open.close(why);
        self.effects.extend(closing);
        self.find_another(conn, text);
    }

    /// A connection has ended. What was sent over it is in doubt, and is sent to the next node.
    fn find_another(&mut self, conn: ConnId, why: String) {
        if self.connection.open(conn).is_none() {
            return self.nodes.attempt_failed(conn, why, self.now, &mut self.prng);
        }
        if let Connection::Open(open) = mem::replace(&mut self.connection, Connection::None) {
            self.requests.set_route(None);
            self.nodes.dial_last(&open.node, &open.address);
            self.nodes.failed(&open.address, why.clone(), self.now, &mut self.prng);
            let (peer, why) = (Identity::Node(open.node), CloseReason::Broken(why));
            self.effects.push_back(Effect::Event(Event::LinkDown { peer, why }));
        }
    }

    fn keep_connected(&mut self) {
        let waiting = self.waiting();
        if let Connection::Open(open) = &mut self.connection
            && let Err(why) = open.tick(waiting, self.now)
        {
            let conn = open.conn;
            self.disconnect(conn, why);
        }
        if !self.is_connected() {
            while let Some(conn) = self.nodes.overdue(self.now) {
                self.disconnect(conn, CloseReason::Silent);
            }
            self.effects.extend(self.nodes.dial(self.now, &mut self.prng));
        }
    }
}

impl TakeTurns for ClientEngine {
    fn take(&mut self, input: Input) {
        match input {
            Input::Ask { ticket, request, budget } => self.ask(ticket, request, budget),
            Input::Dropped { ticket } => self.requests.dropped(ticket),
            // It reports no changes, and has no directory and no keys.
            Input::Memory(_) | Input::Listen { .. } | Input::Disk { .. } => {}
            link_input => self.take_link_input(link_input),
        }
    }

    fn finish_turn(&mut self) -> &mut VecDeque<Effect> {
        if !self.is_stopped {
            self.keep_connected();
            self.keep_session();
            self.send_writes();
            self.send_questions();
            self.expire();
        }
        self.finish_stop();
        for (handle, valid_until) in self.requests.take_lease_reports() {
            self.effects.push_back(Effect::Lease { handle, valid_until });
        }
        while let Some((Asker::Program(ticket), answer)) = self.requests.next_answer() {
            self.effects.push_back(Effect::Answer { ticket, answer });
        }
        if let Connection::Open(open) = &mut self.connection {
            self.effects.extend(open.flush());
        }
        self.effects.extend(self.nodes.flush());
        &mut self.effects
    }
}

/// The limits of a client. Those of its node count for the size of keys and values.
fn limits() -> Limits {
    Limits { max_writes: MOST_WRITES, ..Limits::largest() }
}

#[cfg(test)]
mod tests;
