//! The loop body of every adapter: one turn of the engine, and its effects. A thread, a task or a
//! loop of the program runs it.
//!
//! ```text
//! adapter: wait, collect what has arrived
//!    ──▶ read the clock ──▶ one turn of the engine
//!    ──▶ adapter: perform its effects
//! ```

mod driven;
#[cfg(feature = "inspect")]
mod simulated;
mod tickets;

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_proto::internal::{
    AnswerExt, Begun, Caller, EngineExt, Latencies, Measured, RequestExt, SettingsExt, StatusExt,
    Tally,
};
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{
    Address, Answer, CertificateStatus, Certificates, CloseReason, ConnId, DialId, DiskOp, Effect,
    Error, Event, Input, Instant, Metrics, NodeId, OpId, Request, Standing, Status, Ticket,
};

use diskeyval_proto::internal::RemoteCommand;

pub use self::driven::Driven;
pub use self::tickets::Tickets;
use crate::clock::{Clock, TimeSource};
use crate::disk::data_directory::DataDirectory;
use crate::disk::recover::warn_if_ahead;
use crate::driver::dropped_writes::DroppedWrites;
use crate::driver::event_log::EventLog;
use crate::driver::inbox::{Inbox, InboxMessage, Requester};
use crate::driver::memory::MemoryGauge;
use crate::driver::node_state::{NodeState, StopReason};
use crate::driver::problem_log;
use crate::driver::recorders::{FlightHandle, PendingRecordings, Recorders};
use crate::log::{self, debug, error, warn};
use crate::net::discovery::Resolver;
use crate::net::loopback::Loopback;
use crate::net::renewal::{ExpiryWarnings, expired};
use crate::troubles::Trouble;

/// The longest time between two checks whether a certificate expires soon. Each check of problems
/// includes one.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(3600);

/// For how long an engine counts on from the date that it was told.
const DATE_INTERVAL: Duration = Duration::from_secs(1);

/// The pause before postponed requests are sent.
const POSTPONE_PAUSE: Duration = Duration::from_millis(100);

/// The services of an adapter for its engine: sockets, disk, and answers to the program.
pub trait Adapter {
    /// Receives the answer to a request of the program.
    type Reply: Requester;

    /// The requests of the program.
    fn inbox(&self) -> &Inbox<Self::Reply>;

    /// The inputs for the next turn, in the order of their arrival.
    fn inputs(&mut self) -> &mut Vec<Input>;

    /// Closes the connections that have timed out at `now`. Must not receive anything, since that
    /// input would be newer than `now`.
    fn expire(&mut self, now: Instant) {
        let _ = now;
    }

    /// Has a command of a remote client carried out, or ends those of a client that has left.
    fn command(&mut self, conn: ConnId, command: Option<Box<RemoteCommand>>) {
        let _ = (conn, command);
    }

    /// Performs an [`Effect::Dial`].
    fn dial(
        &mut self,
        dial: DialId,
        peer: NodeId,
        address: Address,
        within: Duration,
        now: Instant,
    );

    /// Performs an [`Effect::Send`].
    fn send(&mut self, to: ConnId, bytes: bytes::Bytes);

    /// Performs an [`Effect::Close`].
    fn close(&mut self, which: ConnId, why: &CloseReason);

    /// Performs an [`Effect::Disk`].
    fn disk(&mut self, op: OpId, what: DiskOp);

    /// Ends the effects of a turn: buffered disk operations and messages leave now, the disk first,
    /// since it takes longest.
    fn flush(&mut self);

    /// Uses other certificates from now on. Connections that close for this reason are reported as
    /// more [`inputs`](Adapter::inputs).
    fn renew(&mut self, policy: &Policy);

    /// Returns the expiry dates of the certificates in use.
    fn certificates(&self) -> Certificates;

    /// Returns the expiry dates of the certificates of the connected remote clients.
    fn client_certificates(&self) -> Vec<CertificateStatus> {
        Vec::new()
    }

    /// Whether the node can connect to its own advertised address, if the adapter checks that.
    fn loopback(&self) -> Option<&Loopback>;

    /// Adds the adapter's own counters.
    fn add_to(&self, metrics: &mut Metrics);

    /// Changes the published state, and wakes waiting threads or tasks if `change` returns true.
    fn publish(&self, change: impl FnOnce(&mut NodeState) -> bool);

    /// Delivers events, then answers, to the program: after an answer, its events are always there.
    fn deliver(&mut self, events: &[Event], answers: &mut Vec<Answered<Self::Reply>>);
}

/// Sees what goes in and out of an engine.
pub(crate) trait Witness {
    fn input(&mut self, _: &Input) {}

    fn effect(&mut self, _: &Effect) {}
}

impl Witness for () {}

/// An answer and its receiver.
pub type Answered<R> = (R, Result<Answer, Error>);

/// An engine, with the requests that it has not answered yet.
#[derive(Debug)]
pub struct Turns<R> {
    node: NodeId,
    engine: Driven,
    opening: Opening,
    time: TimeSource,
    messages: Vec<InboxMessage<R>>,
    tickets: Tickets<Outstanding<R>>,
    /// The requests of this process, without those of its Redis clients.
    own: Tally,
    directory: Option<Arc<DataDirectory>>,
    /// The time of day of the first turn of a node. `None` at a remote client.
    started_at: Option<Duration>,
    /// The fingerprints of secrets that the engine has.
    secrets: Vec<String>,
    dropped_writes: DroppedWrites,
    /// The fsyncs in progress.
    syncs: Vec<(OpId, Begun)>,
    latencies: Latencies,
    /// The requests that this turn has answered. They are counted after the program has its
    /// answers.
    ended: Vec<Begun>,
    /// How long the engine may take to stop.
    stop_timeout: Duration,
    stop_by: Option<Instant>,
    /// When to send the postponed requests of the inbox.
    resume_at: Option<Instant>,
    /// Results of the last turn for the program.
    events: Vec<Event>,
    answers: Vec<Answered<R>>,
    event_log: EventLog,
    expiry_warnings: ExpiryWarnings,
    /// When to check next whether a certificate expires soon.
    check_expiry_at: Instant,
    /// From when until when the engine needs no new date.
    date_valid: [Instant; 2],
    /// The date of a simulated machine.
    simulated_date: Option<Duration>,
    /// When to check next which problems have begun or ended.
    check_problems_at: Instant,
    recorders: Recorders,
    memory: Option<MemoryGauge>,
    /// `None` without discovery, and once the program resolves the names by itself.
    resolver: Option<Resolver>,
}

/// A request that the engine has not answered yet.
#[derive(Debug)]
struct Outstanding<R> {
    reply: R,
    /// Whether the request can change anything.
    has_effect: bool,
    begun: Option<Begun>,
}

/// Whether the engine is still reading its directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Opening {
    /// The engine was still reading at the last check.
    Reading,
    /// The engine just got a result of the disk, and may have finished.
    MayBeDone,
    Done,
}

impl<R: Requester> Turns<R> {
    /// The ticket of the driver's own requests.
    const OWN: Ticket = Tickets::<(R, bool)>::OWN;

    /// Wraps an engine. `has_disk` says whether it reads a directory first.
    pub fn new(
        node: NodeId,
        engine: impl Into<Driven>,
        has_disk: bool,
        election_timeout: Duration,
    ) -> Turns<R> {
        let engine = engine.into();
        let recorders = Recorders::none(node.clone());
        Turns {
            memory: engine.as_node().and_then(|node| {
                MemoryGauge::new(node.memory_bytes()?, node.is_memory_configured())
            }),
            event_log: EventLog::new(node.clone()),
            resolver: None,
            time: TimeSource::System(recorders.clock().clone()),
            recorders,
            node,
            engine,
            opening: if has_disk { Opening::MayBeDone } else { Opening::Done },
            messages: Vec::new(),
            tickets: Tickets::default(),
            own: Tally::default(),
            directory: None,
            started_at: None,
            secrets: Vec::new(),
            dropped_writes: DroppedWrites::default(),
            syncs: Vec::new(),
            latencies: Latencies::default(),
            ended: Vec::new(),
            // The engine stops within an election timeout, which is at most twice the configured
            // one, after its handover.
            stop_timeout: diskeyval_proto::internal::HANDOVER_LIMIT
                + election_timeout * 2
                + Duration::from_secs(1),
            stop_by: None,
            resume_at: None,
            events: Vec::new(),
            answers: Vec::new(),
            expiry_warnings: ExpiryWarnings::default(),
            check_expiry_at: Instant::ZERO,
            date_valid: [Instant::ZERO; 2],
            simulated_date: None,
            check_problems_at: Instant::ZERO,
        }
    }

    /// Shows every turn to the recorders of a node, and watches its directory and the size of its
    /// volume. Call this before the first turn.
    #[must_use]
    pub fn recorded_by(self, recorders: Recorders) -> Turns<R> {
        Turns {
            time: TimeSource::System(recorders.clock().clone()),
            directory: recorders.directory(),
            recorders,
            ..self
        }
    }

    /// Returns the flight recorder, for
    /// [`NodeShared::with_flight`](crate::NodeShared::with_flight).
    pub fn flight(&self) -> Option<FlightHandle> {
        self.recorders.flight()
    }

    /// Returns the clock of the engine.
    pub fn clock(&self) -> &Clock {
        self.recorders.clock()
    }

    /// Returns how long the adapter may wait for something to arrive. `own` is its own next
    /// deadline.
    pub fn max_wait(&self, own: Option<Instant>) -> Duration {
        // Heartbeats usually cause enough turns for the check of problems.
        let check = self.engine.as_node().map(|_| self.check_problems_at + problem_log::INTERVAL);
        check.into_iter().fold(self.next_turn(own), Instant::min).since(self.time.now())
    }

    pub(crate) fn next_turn(&self, own: Option<Instant>) -> Instant {
        if self.opening == Opening::MayBeDone {
            return Instant::ZERO;
        }
        let engine = self.engine.deadline();
        let others =
            engine.into_iter().chain(own).chain(self.stop_by).chain(self.recorders.deadline());
        others.chain(self.resume_at).fold(self.check_expiry_at, Instant::min)
    }

    /// Runs one turn of the engine and performs its effects. The adapter has collected everything
    /// that arrived. Returns why the node has ended, once it has.
    pub fn turn(&mut self, adapter: &mut impl Adapter<Reply = R>) -> Option<StopReason> {
        self.observed_turn(adapter, &mut ())
    }

    #[inline]
    pub(crate) fn observed_turn(
        &mut self,
        adapter: &mut impl Adapter<Reply = R>,
        witness: &mut impl Witness,
    ) -> Option<StopReason> {
        let first_request_at = adapter.inbox().take(&mut self.messages);
        // Everything of this turn has been received by now. This is the one place where the
        // engine's time is taken: a reading from before the reception could make an old lease look
        // young.
        let now = self.time.now();
        adapter.expire(now);
        let is_node = self.engine.as_node().is_some();
        let is_date_due = !(self.date_valid[0]..self.date_valid[1]).contains(&now);
        let needs_date = self.engine.as_node().is_some_and(|node| is_date_due || node.needs_date());
        if is_node && self.started_at.is_none() {
            self.begin_duties(adapter.inbox(), now);
        }
        let mut recording = self.recorders.begin(now, first_request_at);
        adapter.inbox().local_reads.withdraw();
        let mut turn = self.engine.turn(now);
        let mut feed = |input: Input| {
            recording.input(&input);
            witness.input(&input);
            turn.input(input);
        };
        if needs_date {
            self.date_valid = [now, now + DATE_INTERVAL];
            feed(Input::Date(self.simulated_date.unwrap_or_else(|| self.time.date_of(now))));
        }
        let mut disk_answered = false;
        for input in adapter.inputs().drain(..) {
            if let Input::Disk { op, .. } = &input {
                disk_answered = true;
                self.syncs.extract_if(.., |(other, _)| other == op).for_each(|(_, begun)| {
                    self.latencies.end(&begun, 1, now, &mut Tally::default(), String::new)
                });
            }
            feed(input);
        }
        if let Some((new_limit, usage)) = self.memory.as_mut().and_then(|gauge| gauge.poll(now)) {
            if let Some(bytes) = new_limit {
                feed(Input::MemoryLimit(bytes));
            }
            feed(Input::Memory(usage));
        }
        if let Some(bytes) = self.directory.as_ref().and_then(|directory| directory.volume.take()) {
            feed(Input::Volume(bytes));
        }
        if let Some(requests) = self.resolver.as_ref().and_then(Resolver::take) {
            for request in requests {
                feed(Input::Ask { ticket: Self::OWN, request, budget: Duration::ZERO });
            }
        }
        if !self.messages.is_empty() {
            self.dropped_writes
                .take()
                .into_iter()
                .for_each(|ticket| feed(Input::Dropped { ticket }));
        }
        for ask in self.messages.drain(..) {
            let input = match ask {
                InboxMessage::Certificates { policy } => {
                    adapter.renew(&policy);
                    self.check_expiry_at = now;
                    adapter.inputs().drain(..).for_each(&mut feed);
                    continue;
                }
                InboxMessage::Tell { event } => {
                    self.events.push(event);
                    continue;
                }
                InboxMessage::Retire => {
                    // Writes get their answers within their time limits.
                    let reads = self.tickets.extract_if(|outstanding| !outstanding.has_effect);
                    self.answers.extend(
                        reads.map(|read| (read.reply, Err(StopReason::Stopped.refusal().into()))),
                    );
                    continue;
                }
                InboxMessage::Listen { changes } => Input::Listen { changes },
                InboxMessage::Request { request, budget, mut reply } => {
                    if matches!(request, Request::Stop | Request::Leave) {
                        self.stop_by.get_or_insert(now + self.stop_timeout);
                    } else if matches!(request, Request::Recover) {
                        feed(Input::Date(
                            self.simulated_date.unwrap_or_else(|| self.time.date_of(now)),
                        ));
                    } else if matches!(request, Request::Discovered { .. }) {
                        self.resolver = None;
                    }
                    let has_effect = request.has_effect();
                    if has_effect {
                        reply.doubtful();
                    }
                    let is_dropped = matches!(
                        request,
                        Request::Write(_)
                            | Request::Batch(_)
                            | Request::Init
                            | Request::InitFrom { .. }
                    ) && reply
                        .report_drop(self.tickets.next(), &self.dropped_writes);
                    let begun = if reply.is_measured() {
                        request.begin(first_request_at.unwrap_or(now))
                    } else {
                        None
                    };
                    if let (Some(begun), Some(bytes)) = (&begun, request.write_bytes()) {
                        self.own.note_write(begun.key(), bytes);
                    }
                    let ticket = self.tickets.issue(Outstanding { reply, has_effect, begun });
                    feed(Input::Ask { ticket, request, budget });
                    if !is_dropped {
                        continue;
                    }
                    Input::Dropped { ticket }
                }
            };
            feed(input);
        }
        if self.check_expiry_at <= now {
            let secrets = crate::net::secret::fingerprints(&adapter.certificates());
            if mem::replace(&mut self.secrets, secrets.clone()) != secrets {
                feed(Input::Secrets(secrets));
            }
        }
        if self.opening != Opening::Done {
            self.opening = if disk_answered { Opening::MayBeDone } else { Opening::Reading };
            feed(Input::Ask {
                ticket: Self::OWN,
                request: Request::Status,
                budget: Duration::ZERO,
            });
        }
        let mut end = None;
        let mut has_watches = false;
        for effect in turn.end() {
            recording.effect(&effect);
            witness.effect(&effect);
            #[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
            match effect {
                Effect::Send { conn, bytes } => adapter.send(conn, bytes),
                Effect::Dial { dial, peer, address, within } => {
                    adapter.dial(dial, peer, address, within, now)
                }
                Effect::Close { conn, why } => adapter.close(conn, &why),
                Effect::Disk { op, what } => {
                    if matches!(what, DiskOp::Sync { .. }) {
                        self.syncs.push((op, Measured::Fsync.begin("", b"", now)));
                    }
                    adapter.disk(op, what);
                }
                Effect::Answer { ticket, answer } if ticket == Self::OWN => {
                    // A node that has halted reports its end instead.
                    let is_open = |standing: &Standing| {
                        !matches!(standing, Standing::Opening | Standing::Halted(_))
                    };
                    if matches!(&answer, Answer::Status(status) if is_open(&status.standing)) {
                        self.opening = Opening::Done;
                        adapter.publish(NodeState::open);
                    }
                }
                Effect::Answer { ticket, mut answer } => {
                    if let Answer::Status(status) = &mut answer {
                        status.certificates = Some(adapter.certificates());
                        status.client_certificates = adapter.client_certificates();
                        status.activity_mut().started_at = self.started_at;
                        let redis = adapter.inbox().redis_files.get();
                        status.redis_certificates =
                            redis.map(|files| files.certificates()).unwrap_or_default();
                        status.latencies_mut().add(&mut self.latencies, now);
                        let (name, tally) = (self.node.to_string(), self.own);
                        let (of_redis, connections) =
                            &mut *crate::sync::lock(&adapter.inbox().redis_load);
                        status.latencies_mut().add(of_redis, now);
                        status.activity_mut().connections[2] = *connections;
                        if let Some(directory) = &self.directory {
                            status.activity_mut().directory =
                                directory.files.path().to_str().map(String::from);
                        }
                        // A remote client gets the status of its node.
                        if is_node {
                            add_troubles(status, adapter, self.directory.as_deref());
                        } else if let Some(expired) = status.certificates.as_ref().and_then(expired)
                        {
                            status.add_trouble(&expired);
                        }
                        status.callers_mut().push(Caller { kind: "local", name, tally });
                    }
                    if let Answer::Backup(Ok(backup)) = &mut answer {
                        backup.set_date(self.time.date_of(now));
                    }
                    if let Answer::Recovered(Ok(report)) = &answer {
                        warn_if_ahead(report, self.time.date_of(now));
                    }
                    if let Some(loopback) = adapter.loopback() {
                        loopback.add_to(&mut answer);
                    }
                    if matches!(answer, Answer::Stopped) {
                        end.get_or_insert(StopReason::Stopped);
                    }
                    if let Some(Outstanding { reply, begun, .. }) = self.tickets.redeem(ticket) {
                        if let Answer::Written(Err(Error::Refused(_)))
                        | Answer::Batched(Err(Error::Refused(_))) = answer
                        {
                            self.own.refusals += u64::from(begun.is_some());
                        }
                        self.own.read_bytes += answer.read_bytes();
                        self.ended.extend(begun);
                        has_watches |= matches!(answer, Answer::Watched(_));
                        self.answers.push((reply, Ok(answer)));
                    }
                }
                Effect::Event(event) => self.events.push(event),
                Effect::Command { conn, command } => adapter.command(conn, command),
                Effect::Lease { handle, valid_until } => {
                    adapter.publish(|state| state.lease(handle, valid_until, &self.time));
                }
                Effect::Halt { fault } => {
                    if self.opening == Opening::Done {
                        error!(target: log::TURNS, node = %self.node, %fault, "the node halts");
                    } else {
                        // The start fails with this fault.
                        debug!(
                            target: log::TURNS, node = %self.node, %fault,
                            "the node cannot be opened"
                        );
                    }
                    end = Some(StopReason::Halted(fault));
                }
                _ => unreachable!("the engine has exactly the version of this crate"),
            }
        }
        // Messages first: peers, and so the program, wait for them.
        adapter.flush();
        if let Some(engine) = self.engine.as_node().filter(|_| !self.events.is_empty()) {
            recording.note_state(engine);
        }
        drop(recording);
        adapter.inbox().local_reads.publish(|| self.engine.as_node()?.reader());
        if self.check_expiry_at <= now || self.check_problems_at <= now {
            self.check_expiry(adapter, now);
        }
        if has_watches {
            // When the deletion of a lock's key returns, a holder in the same process knows of the
            // loss already.
            let is_watch = |(_, answer): &mut Answered<R>| matches!(answer, Ok(Answer::Watched(_)));
            let watches: Vec<_> = self.answers.extract_if(.., is_watch).collect();
            self.answers.splice(..0, watches);
        }
        if self.check_problems_at <= now {
            self.check_problems(adapter, now);
        }
        self.report(adapter);
        if !self.ended.is_empty() {
            let now = self.time.now();
            self.ended
                .drain(..)
                .for_each(|begun| self.latencies.end(&begun, 1, now, &mut self.own, String::new));
        }
        if self.resume_at.take_if(|at| *at <= now).is_some() {
            adapter.inbox().resume();
        } else if self.resume_at.is_none() && adapter.inbox().has_postponed() {
            self.resume_at = Some(now + POSTPONE_PAUSE);
        }
        if let Some(engine) = self.engine.as_node() {
            engine.prepare_apply();
            if let Some(stop_by) = self.stop_by.as_mut().filter(|_| engine.is_handing_over()) {
                *stop_by = now + self.stop_timeout;
            }
            self.recorders.after_turn(engine, self.opening == Opening::Done);
        }
        if end.is_none() && self.stop_by.is_some_and(|at| at <= now) {
            warn!(
                target: log::TURNS, node = %self.node,
                "the engine did not stop in time: closing all the same"
            );
            end = Some(StopReason::Stopped);
        }
        end
    }

    /// Begins what a node does beside its engine, in its first turn. Only settings from
    /// [`prepare`](crate::prepare) have a listener, so a simulated node resolves no names.
    #[cold]
    fn begin_duties(&mut self, inbox: &Inbox<R>, now: Instant) {
        self.started_at = Some(self.time.date_of(now));
        let node = &self.node;
        if let Some(settings) = self.engine.as_node().and_then(EngineExt::replica_settings)
            && let Some((discovery, (own, advertised))) =
                settings.discovery().zip(settings.listener().cloned())
        {
            inbox.handover.get_or_init(|| discovery.handover);
            match Resolver::start(node, discovery.names.clone(), own, advertised, inbox.waker()) {
                Ok(resolver) => self.resolver = Some(resolver),
                Err(error) => {
                    error!(
                        target: log::TURNS, %node, %error,
                        "cannot start a thread, so this node finds no replicas: restart it"
                    );
                }
            }
        }
    }

    #[cold]
    fn check_expiry(&mut self, adapter: &impl Adapter<Reply = R>, now: Instant) {
        if self.check_expiry_at <= now {
            self.check_expiry_at = now + EXPIRY_INTERVAL;
        }
        self.events.extend(
            self.expiry_warnings.due(&adapter.certificates(), &adapter.client_certificates()),
        );
    }

    #[cold]
    fn check_problems(&mut self, adapter: &impl Adapter<Reply = R>, now: Instant) {
        self.check_problems_at = now + problem_log::INTERVAL;
        if let Some(engine) = self.engine.as_node() {
            let mut status = engine.status();
            add_troubles(&mut status, adapter, self.directory.as_deref());
            self.event_log.check(&status, now);
        }
    }

    /// Reports to the program: first the published state, then events, then answers, so that a
    /// program that has an answer also sees the rest.
    fn report(&mut self, adapter: &mut impl Adapter<Reply = R>) {
        let engine = &self.engine;
        let mut metrics = engine.metrics();
        adapter.add_to(&mut metrics);
        adapter.inbox().add_to(&mut metrics);
        adapter.inbox().troubles.add_to_metrics(&mut metrics);
        adapter.publish(|state| engine.update(state, metrics));
        for event in &self.events {
            self.event_log.note(event);
        }
        let node = engine.as_node().filter(|_| !self.answers.is_empty());
        let _delivering =
            node.map(|node| adapter.inbox().local_reads.begin_delivery(node.local_state()));
        adapter.deliver(&self.events, &mut self.answers);
        self.events.clear();
    }

    /// Answers every outstanding request with an error, and refuses later ones.
    pub fn finish(&mut self, adapter: &mut impl Adapter<Reply = R>, end: &StopReason) {
        self.resolver = None;
        // Answers of the last turn go first, if a panic has cut it short.
        let mut answers = mem::take(&mut self.answers);
        for ask in adapter.inbox().close(end.clone()).into_iter().chain(self.messages.drain(..)) {
            if let InboxMessage::Request { reply, .. } = ask {
                answers.push((reply, Err(Error::Refused(end.refusal()))));
            }
        }
        for Outstanding { reply, has_effect, .. } in self.tickets.all() {
            let error = if has_effect {
                Error::Unknown(end.doubt())
            } else {
                Error::Refused(end.refusal())
            };
            answers.push((reply, Err(error)));
        }
        adapter.deliver(&self.events, &mut answers);
    }

    /// Ends the recordings of a node that has ended.
    pub fn finish_recordings(&mut self, end: &StopReason) -> PendingRecordings {
        self.recorders.finish(end, self.opening == Opening::Done)
    }
}

/// Adds the troubles that the engine does not see to its status. The log and `health` both use
/// this, so they agree.
fn add_troubles(status: &mut Status, adapter: &impl Adapter, directory: Option<&DataDirectory>) {
    if let Some(loopback) = adapter.loopback() {
        loopback.add_to_status(status);
    }
    let Inbox { troubles, redis_files, .. } = adapter.inbox();
    troubles.set(Trouble::Directory, directory.and_then(DataDirectory::problem));
    troubles.set(Trouble::ExpiredCertificate, expired(&adapter.certificates()));
    troubles.set(Trouble::RedisFiles, redis_files.get().and_then(|files| files.problem()));
    troubles.add_to_status(status);
}
