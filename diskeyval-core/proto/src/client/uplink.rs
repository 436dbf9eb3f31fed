//! The way of a client or an observer into the cluster: a connection to one member at a time, and
//! the session of its writes.
//!
//! 1. Writes are numbered, and sent again under the same number to the next node. The cluster
//!    applies each once.
//! 2. The numbers belong to a session, which is a lease. A write that was sent never moves to
//!    another session: if its session ends before there is an answer, its outcome is unknown.
//! 3. Doubt in a node (`connection.rs`) opens a second connection, and only a welcome ends the
//!    first. So a stall of all nodes costs no client its connection.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use super::PAUSE;
use super::connection::{Connection, Expectation, Open, Service};
use super::nodes::Nodes;
use super::trouble::{Obstacles, Trouble};
use crate::identity::Identity;
use crate::io::{Effect, Event, Input, Origin};
use crate::kv::Decision;
use crate::mutants::{Mutant, is, mutate};
use crate::prng::Prng;
use crate::requests::{PendingRequests, Route};
use crate::transport::{ClientMessage, ClientReply, Failure, Release, WriteRejection};
use crate::types::{
    Address, BatchResult, CloseReason, ConnId, Content, Deadline, Entry, FINISH_UPGRADE, Instant,
    LeaseId, Level, Member, NodeId, Payload, Refusal, Term, Timer, Write, WriteResult, earlier,
    millis,
};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Uplink {
    pub(super) now: Instant,
    pub(super) prng: Prng,
    pub(super) nodes: Nodes,
    connection: Connection,
    /// How many nodes have said welcome.
    pub(super) connections: u64,
    /// How often it has left a node in doubt since one has served.
    moves: u32,
    /// It acts as a client of the release before.
    #[cfg(feature = "inspect")]
    pub(super) never_doubts: bool,
    /// The election timeout of an observer. A client knows none, and has fixed time limits.
    election_timeout: Option<Duration>,
    pub(super) session_ttl: Duration,
    pub(super) session: Session,
    /// The latest revision that it has seen.
    pub(super) seen: u64,
    pub(crate) effects: VecDeque<Effect>,
}

/// The session in which writes are numbered.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct Session {
    pub(super) open: Option<OpenSession>,
    /// When it was last requested or renewed, if there is no answer yet.
    asked: Option<Instant>,
    /// Whether there were writes since. Otherwise it may end.
    is_used: bool,
}

#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct OpenSession {
    pub(super) id: LeaseId,
    pub(super) renew_at: Instant,
    /// The cluster has it until then at least, even if clocks differ. After that, nothing is sent
    /// in it before it is renewed.
    valid_until: Instant,
}

impl Uplink {
    /// Creates an uplink whose dials have numbers above `dials`.
    pub(crate) fn new(
        addresses: Vec<Address>,
        dials: u64,
        session_ttl: Duration,
        prng: Prng,
    ) -> Uplink {
        Uplink {
            now: Instant::ZERO,
            prng,
            nodes: Nodes::new(addresses).numbered_from(dials),
            connection: Connection::None,
            connections: 0,
            moves: 0,
            #[cfg(feature = "inspect")]
            never_doubts: false,
            election_timeout: None,
            session_ttl,
            session: Session::default(),
            seen: 0,
            effects: VecDeque::new(),
        }
    }

    /// Lets the patience follow an election timeout, and the attempts to connect slow down further.
    /// A whole fleet makes them.
    pub(crate) fn of_observer(self, election_timeout: Duration) -> Uplink {
        Uplink { election_timeout: Some(election_timeout), nodes: self.nodes.of_fleet(), ..self }
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        self.now = self.now.max(now);
    }

    /// Replaces the addresses that are tried besides those of the known members.
    pub(crate) fn set_addresses(&mut self, addresses: Vec<Address>) {
        self.nodes.give(addresses);
    }

    /// Returns when something is due for the session, and for the connection.
    pub(crate) fn deadline(
        &self,
        expectation: Expectation,
        requests: &PendingRequests,
    ) -> Option<Deadline> {
        let session =
            self.session.open.filter(|_| self.is_renewable(requests)).map(|open| open.renew_at);
        let link = match &self.connection {
            Connection::Open(open) => {
                let search = match self.doubt_at(expectation) {
                    Some(at) if at <= self.now => self.nodes.deadline(Some(open)),
                    later => later,
                };
                earlier(Some(open.deadline(expectation, self.election_timeout)), search)
            }
            Connection::None => self.nodes.deadline(None),
        };
        let deadlines = [(session, Timer::Request), (link, Timer::Link)];
        deadlines.into_iter().filter_map(|(at, why)| Some(Deadline { at: at?, why })).min()
    }

    /// Returns from when the client looks for another node than its present one.
    fn doubt_at(&self, expectation: Expectation) -> Option<Instant> {
        let Connection::Open(open) = &self.connection else { return None };
        let at = open.doubt_at(expectation);
        #[cfg(feature = "inspect")]
        let at = at.filter(|_| !self.never_doubts);
        mutate!(at, ClientNeverDoubts => None);
        at
    }

    /// Returns the node that has said welcome.
    pub(crate) fn node(&self) -> Option<&NodeId> {
        if let Connection::Open(open) = &self.connection { Some(&open.node) } else { None }
    }

    /// Returns the release of the node.
    pub(crate) fn release(&self) -> Option<Release> {
        if let Connection::Open(open) = &self.connection { Some(open.release) } else { None }
    }

    pub(crate) fn conn(&self) -> Option<ConnId> {
        if let Connection::Open(open) = &self.connection { Some(open.conn) } else { None }
    }

    /// Returns the way of requests. Each connection counts as another leader: what was sent before
    /// is in doubt.
    pub(crate) fn route(&self) -> Option<Route> {
        Some(Route::There(self.node()?.clone(), Term(self.connections)))
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.node().is_some()
    }

    /// Returns `true` for the connection to the node that has said welcome.
    pub(crate) fn is_up(&mut self, conn: ConnId) -> bool {
        self.connection.open(conn).is_some()
    }

    /// Returns `true` for that connection, and for those of attempts.
    pub(crate) fn owns(&mut self, conn: ConnId) -> bool {
        self.open_connection(conn).is_some()
    }

    pub(crate) fn has_credit(&self) -> bool {
        self.connection.has_credit()
    }

    pub(crate) fn session(&self) -> Option<LeaseId> {
        self.session.open.map(|open| open.id)
    }

    pub(crate) fn session_ttl(&self) -> Duration {
        self.session_ttl
    }

    /// Says why there is no progress.
    pub(crate) fn obstacles(&self) -> Obstacles<'_> {
        let present = match &self.connection {
            Connection::Open(open) => open.trouble.as_ref().map(|why| (&open.address, why)),
            Connection::None => None,
        };
        self.nodes.obstacles(self.now, present)
    }

    pub(crate) fn record_progress(&mut self) {
        self.record(Service::Call);
    }

    fn record(&mut self, service: Service) {
        if let Connection::Open(open) = &mut self.connection {
            open.has_served(service, self.now);
            self.moves = 0;
        }
    }

    /// Ends the attempts whose hello names a place in the feed that the observer has now passed.
    pub(crate) fn end_outdated_attempts(&mut self) {
        self.effects.extend(self.nodes.end_open_attempts());
    }

    /// Notes what the node cannot do.
    fn note(&mut self, why: Refusal) {
        if let Connection::Open(open) = &mut self.connection {
            open.trouble = Some(Trouble::Unable(why));
        }
    }

    fn is_renewable(&self, requests: &PendingRequests) -> bool {
        let is_needed = self.session.is_used || requests.has_writes();
        is_needed && self.session.asked.is_none() && self.is_connected()
    }

    /// Closes all connections. Others follow, unless the uplink is dropped.
    pub(crate) fn close(&mut self, why: &CloseReason) {
        if let Connection::Open(open) = &mut mem::replace(&mut self.connection, Connection::None) {
            self.effects.extend(open.close(why.clone()));
        }
        self.effects.extend(self.nodes.end_attempts(why));
    }

    /// Ends the session, without waiting for that.
    pub(crate) fn end_session(&mut self) {
        if let Some(open) = self.session.open.take() {
            self.send(ClientMessage::EndSession { session: open.id });
        }
    }

    /// Lets the session end with its time to live.
    pub(crate) fn abandon_session(&mut self) {
        self.session = Session::default();
    }

    /// Connects again, with other certificates.
    pub(crate) fn renew(&mut self, requests: &mut PendingRequests) {
        if let Connection::Open(open) = &self.connection {
            self.disconnect(open.conn, CloseReason::Renewed, requests);
        }
        self.effects.extend(self.nodes.end_attempts(&CloseReason::Renewed));
    }

    // Messages of the node.

    /// Handles a message about members, the session or a write.
    pub(crate) fn receive(
        &mut self,
        conn: ConnId,
        message: ClientMessage,
        requests: &mut PendingRequests,
    ) -> Result<(), CloseReason> {
        match message {
            // A replica that is no member names the members in place of a welcome.
            ClientMessage::Members(members) => {
                self.nodes
                    .open(conn)
                    .into_iter()
                    .for_each(|open| open.trouble = Some(Trouble::IsObserver));
                self.nodes.learn(members);
            }
            ClientMessage::Contact { is_lost } => {
                let now = self.now;
                self.open_connection(conn).into_iter().for_each(|it| it.set_contact(is_lost, now));
            }
            _ if !self.is_up(conn) => return Err(CloseReason::OutOfPlace),
            ClientMessage::Session(result) => self.session_answered(result, requests),
            ClientMessage::Written { seq, attempt, result } => {
                self.written(seq, attempt, result, requests)
            }
            ClientMessage::ReadBack { seq, attempt, result, value } => {
                self.written(
                    seq,
                    attempt,
                    Ok(BatchResult { value: Some(value), ..result }),
                    requests,
                );
            }
            ClientMessage::PreviousOutOfMemory(message) => {
                return self.receive(conn, message.into_written(), requests);
            }
            ClientMessage::PreviousRejected(message) => {
                return self.receive(conn, message.into_written(requests.log_limit()), requests);
            }
            _ => return Err(CloseReason::OutOfPlace),
        }
        Ok(())
    }

    /// Notes what the answer to a question says about the node.
    pub(crate) fn record_answer(&mut self, applied: u64, answer: &Result<ClientReply, Failure>) {
        match answer {
            Ok(ClientReply::Updates { .. }) => self.record(Service::Watch),
            Ok(_) => self.record_progress(),
            Err(Failure::Unable(why)) => self.note(why.clone()),
            Err(Failure::Unknown | Failure::Refused(_)) => {}
        }
        self.seen = self.seen.max(applied);
    }

    /// A node serves the client. The other attempts to connect end.
    pub(crate) fn connected(
        &mut self,
        conn: ConnId,
        version: u16,
        members: Vec<Member>,
        requests: &mut PendingRequests,
    ) {
        if let (Some(former), Some(_)) = (self.conn(), self.nodes.open(conn)) {
            self.disconnect(former, CloseReason::NotServing, requests);
            self.moves = self.moves.saturating_add(1);
        }
        let Some(mut open) = self.nodes.succeeded(conn) else { return };
        open.begin_service(self.moves, self.now, &mut self.prng);
        self.effects.extend(self.nodes.end_attempts(&CloseReason::Replaced));
        self.nodes.learn(members);
        open.release = Release::of_client(version);
        self.connections += 1;
        let node = open.node.clone();
        self.connection = Connection::Open(open);
        requests.set_route(self.route());
        self.session.asked = None;
        self.effects.push_back(Effect::Event(Event::LinkUp { peer: node }));
    }

    pub(super) fn written(
        &mut self,
        seq: u64,
        attempt: u32,
        result: Result<BatchResult, Failure>,
        requests: &mut PendingRequests,
    ) {
        match result {
            Ok(result) if result.results.is_empty() => {
                // This attempt had no effect, but others may have had one before the session ended.
                // If the client itself has ended the write, that is the reason, and the session
                // goes on.
                requests.end_if_skipped(seq);
                let is_pending = requests.refused_with(seq, attempt, None);
                mutate!(is_pending, EndedNumberEndsSession => true);
                if is_pending {
                    self.lose_session(requests);
                }
            }
            Ok(result) => {
                self.record_progress();
                self.seen = self.seen.max(result.revision);
                let session = self.session.open.map_or(0, |open| open.id.0);
                let result = WriteResult::from(result);
                requests.decided(session, seq, Decision::First(result));
            }
            Err(Failure::Unknown) => requests.doubted(seq, attempt),
            Err(Failure::Unable(why)) => {
                self.note(why);
                requests.refused_with(seq, attempt, None);
            }
            Err(Failure::Refused(why)) => {
                requests.refused_with(seq, attempt, Some(why));
            }
        }
    }

    // The session.

    fn session_answered(
        &mut self,
        result: Result<Option<LeaseId>, Failure>,
        requests: &mut PendingRequests,
    ) {
        let Some(asked) = self.session.asked.take() else { return };
        match result {
            Ok(Some(id)) => {
                let ttl = self.session_ttl;
                let open = OpenSession {
                    id,
                    renew_at: asked + ttl / 3,
                    valid_until: asked + (ttl - ttl / 10),
                };
                self.session.open = Some(open);
                requests.session_opened(Some(id.0));
            }
            Ok(None) => self.lose_session(requests),
            Err(_) if self.session.open.is_some() => {
                self.session.open.iter_mut().for_each(|open| open.renew_at = self.now + PAUSE);
            }
            Err(Failure::Unknown) => requests.session_rejected(WriteRejection::NotLeader),
            Err(Failure::Unable(why)) => {
                self.note(why);
                requests.session_rejected(WriteRejection::NotLeader);
            }
            Err(Failure::Refused(why)) => requests.session_refused(&why),
        }
    }

    pub(crate) fn lose_session(&mut self, requests: &mut PendingRequests) {
        self.session = Session::default();
        requests.session_lost();
    }

    /// Requests a session if there is something to write, and renews it as long as there is.
    fn keep_session(&mut self, requests: &mut PendingRequests) {
        if !self.is_connected() {
            return;
        }
        let ttl = millis(self.session_ttl);
        match self.session.open {
            None if requests.has_writes() => {
                requests.want_session();
                if requests.take_session_request() {
                    self.session.asked = Some(self.now);
                    self.send(ClientMessage::OpenSession { session: None, ttl });
                }
            }
            Some(open) if open.renew_at <= self.now && self.is_renewable(requests) => {
                self.session.asked = Some(self.now);
                self.session.is_used = requests.has_writes();
                self.send(ClientMessage::OpenSession { session: Some(open.id), ttl });
            }
            _ => {}
        }
    }

    // What the node gets.

    pub(crate) fn send_writes(&mut self, requests: &mut PendingRequests) {
        self.keep_session(requests);
        let is_valid = self.session.open.is_some_and(|open| self.now < open.valid_until);
        while is_valid
            && self.connection.has_credit()
            && let Some((write, attempt)) = requests.next_to_send()
        {
            if self.release() == Some(Release::Previous) && write.content.level() > Level::SHARED {
                let node = self.node().map_or("", NodeId::as_str);
                requests.was_too_new(format!("{node} runs an older version; {FINISH_UPGRADE}"));
                continue;
            }
            let deadline = requests.deadline_of(write.seq).unwrap_or(self.now);
            let Write { session, seq, floor, content } = write;
            requests.was_sent();
            let Some(operations) = content.into_operations() else { continue };
            let content = Content::Batch(operations);
            let entry =
                Entry::new(Term(0), Payload::Write(Write { session, seq, floor, content })).bytes;
            self.session.is_used = true;
            let within = millis(deadline.since(self.now));
            self.send(ClientMessage::Write { attempt, within, entry });
        }
    }

    pub(crate) fn send(&mut self, message: ClientMessage) {
        if let Connection::Open(open) = &mut self.connection {
            open.send(message, self.now);
        }
    }

    // The connection.

    /// Takes news of a connection. Returns the connection if messages may have arrived on it.
    pub(crate) fn take_input(
        &mut self,
        input: Input,
        hello: impl FnOnce() -> ClientMessage,
        requests: &mut PendingRequests,
    ) -> Option<ConnId> {
        let now = self.now;
        match input {
            Input::Opened { conn, who, origin } => self.opened(conn, who, origin, hello()),
            Input::DialFailed { dial, why } => {
                self.nodes.dial_failed(dial, Trouble::Dial(why), now, &mut self.prng)
            }
            Input::Received { conn, bytes } => {
                self.open_connection(conn)?.received(bytes, now);
                return Some(conn);
            }
            Input::Drained { conn, bytes } => self.open_connection(conn)?.drained(bytes),
            Input::Closed { conn, why } => self.find_another(conn, Trouble::Closed(why), requests),
            _ => {}
        }
        None
    }

    /// Returns the next message on a connection. The message before may have ended the connection.
    pub(crate) fn next_message(
        &mut self,
        conn: ConnId,
    ) -> Option<Result<ClientMessage, CloseReason>> {
        self.open_connection(conn)?.next_message().transpose()
    }

    /// Returns the connection with this id: the one that serves the client, or an attempt.
    fn open_connection(&mut self, conn: ConnId) -> Option<&mut Open> {
        self.connection.open(conn).or_else(|| self.nodes.open(conn))
    }

    fn opened(&mut self, conn: ConnId, who: Identity, origin: Origin, hello: ClientMessage) {
        let open = match (who, origin) {
            (Identity::Node(node), Origin::Dialled(dial)) => {
                self.nodes.opened(dial, conn, node, self.now)
            }
            _ => None,
        };
        match open {
            Some(open) => open.send(hello, self.now),
            None => self.effects.push_back(Effect::Close { conn, why: CloseReason::Replaced }),
        }
    }

    /// Closes a connection, and looks for another node.
    pub(crate) fn disconnect(
        &mut self,
        conn: ConnId,
        why: CloseReason,
        requests: &mut PendingRequests,
    ) {
        let Some(open) = self.open_connection(conn) else { return };
        let trouble = Trouble::of_close(why.clone(), open.trouble.as_ref());
        let closing = open.close(why);
        self.effects.extend(closing);
        self.find_another(conn, trouble, requests);
    }

    /// A connection has ended. What was sent over it is in doubt, and is sent to the next node.
    fn find_another(&mut self, conn: ConnId, why: Trouble, requests: &mut PendingRequests) {
        if self.connection.open(conn).is_none() {
            return self.nodes.attempt_failed(conn, why, self.now, &mut self.prng);
        }
        if let Connection::Open(open) = mem::replace(&mut self.connection, Connection::None) {
            requests.set_route(None);
            self.nodes.dial_last(&open.node, &open.address);
            self.nodes.failed(&open.address, why.clone(), self.now, &mut self.prng);
            self.report_link_down(open.node, why.into_close_reason());
        }
    }

    pub(super) fn report_link_down(&mut self, node: NodeId, why: CloseReason) {
        self.effects.push_back(Effect::Event(Event::LinkDown { peer: Identity::Node(node), why }));
    }

    pub(crate) fn keep_connected(
        &mut self,
        expectation: Expectation,
        requests: &mut PendingRequests,
    ) {
        if let Connection::Open(open) = &mut self.connection
            && let Err(why) = open.tick(expectation, self.election_timeout, self.now)
        {
            let conn = open.conn;
            self.disconnect(conn, why, requests);
        }
        let doubts = self.doubt_at(expectation).is_some_and(|at| at <= self.now);
        if let Some(conn) = self.conn() {
            if !doubts {
                return self.effects.extend(self.nodes.end_search());
            }
            if is(Mutant::DoubtCloses) {
                self.disconnect(conn, CloseReason::Silent, requests);
            }
        }
        while let Some(conn) = self.nodes.overdue(self.now) {
            self.disconnect(conn, CloseReason::Silent, requests);
        }
        let beside =
            if let Connection::Open(open) = &self.connection { Some(&**open) } else { None };
        self.effects.extend(self.nodes.dial(beside, self.now, &mut self.prng));
    }

    /// Moves the bytes to send into the effects.
    pub(crate) fn flush(&mut self) {
        if let Connection::Open(open) = &mut self.connection {
            self.effects.extend(open.flush());
        }
        self.effects.extend(self.nodes.flush());
    }
}
