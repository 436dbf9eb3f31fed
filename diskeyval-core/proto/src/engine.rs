//! The type that drivers, the simulator and the fuzz targets call. It connects the parts, and fixes
//! the order of the steps of a turn. The rules themselves are in the parts and in `engine/wiring/`.

// Each part may name only those before it. `tests/tidy/dependencies.rs` checks this order: disk,
// own, clients, state, parts, peers, observer, autopilot, wiring.
mod autopilot;
mod clients;
mod disk;
mod observer;
mod own;
mod parts;
mod peers;
mod state;
#[cfg(test)]
pub(crate) mod tests;
mod wiring;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;

use bytes::Bytes;

use crate::bootstrap::Bootstrap;
use crate::io::{Answer, Effect, Input};
use crate::raft::Raft;
use crate::requests::{AdminRequests, PendingRequests};
use crate::snapshot::Snapshots;
use crate::transport::Transport;
use crate::turn::{TakeTurns, Turn};
use crate::types::{
    Asker, Configuration, Deadline, Decision, Instant, Metrics, NodeId, Status, StepDown, Term,
    Ticket, Timer, earlier,
};
use autopilot::Autopilot;
pub use autopilot::HANDOVER_LIMIT;
use clients::{Clients, Server};
use disk::Disk;
use own::{Admission, EngineSettings, Own, Phase};
use parts::parts;
use peers::announced::Announced;
use peers::{
    broken_links, distances, far_updates, peer_facts, rosters, silent_links, slow_leaders, surveys,
};
use state::State;
use state::applying::Applying;
use state::reported::Reported;
use wiring::committed::Advance;
use wiring::init::Inits;
pub use wiring::local_reads::{LocalState, Reader};
use wiring::recovery::Recovery;
use wiring::standing::{self, refusal};

/// One node: consensus, key/value state, links and pending requests, without any I/O.
///
/// The caller works in turns. A second turn while the first is open, or while the effects of the
/// last turn are still being performed, does not compile:
///
/// ```compile_fail,E0499
/// # use diskeyval_proto as diskeyval_core;
/// # use diskeyval_core::{Config, Engine, Instant, Seed};
/// # let settings = Config::new("node-1").unwrap().validate().unwrap();
/// # let mut engine = Engine::open(settings, Seed::from_u64(1));
/// let one = engine.turn(Instant::ZERO);
/// let two = engine.turn(Instant::ZERO);
/// let effects = one.end();
/// ```
///
/// ```compile_fail,E0499
/// # use diskeyval_proto as diskeyval_core;
/// # use diskeyval_core::{Config, Engine, Instant, Seed};
/// # let settings = Config::new("node-1").unwrap().validate().unwrap();
/// # let mut engine = Engine::open(settings, Seed::from_u64(1));
/// for effect in engine.turn(Instant::ZERO).end() {
///     engine.turn(Instant::ZERO);
/// }
/// ```
///
/// A single-node cluster, driven by hand:
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use core::time::Duration;
/// use diskeyval_core::*;
///
/// let settings = Config::new("node-1")?.validate()?;
/// let mut engine = Engine::open(settings, Seed::from_u64(1));
/// let mut turn = engine.turn(Instant::ZERO);
/// let command = Command::Set { key: "k".into(), value: "v".into() };
/// let (request, budget) = (Request::Write(command), Duration::from_secs(1));
/// turn.input(Input::Ask { ticket: Ticket(1), request, budget });
/// let answered = turn
///     .end()
///     .any(|effect| matches!(effect, Effect::Answer { answer: Answer::Written(Ok(_)), .. }));
/// assert!(answered);
/// # Ok::<(), ConfigError>(())
/// ```
#[derive(Clone, Debug, Hash)]
pub struct Engine {
    /// The identity of this node.
    own: Own,
    settings: EngineSettings,
    /// The time of the latest turn. It never goes back.
    now: Instant,
    /// `false` until the first turn, which is due at once.
    has_begun: bool,
    raft: Raft,
    /// The connections to peers, clients and observers.
    transport: Transport,
    /// The replicated keys, with their expiry, watches and quota.
    state: State,
    /// Decides how many committed entries a turn applies.
    applying: Applying,
    /// The reads and writes that wait for the cluster, and the answers that are ready.
    requests: PendingRequests,
    /// The queues of locks that pending requests of the program enter.
    lock_queues: BTreeMap<Ticket, Bytes>,
    /// Decides when fixed members may create a cluster.
    bootstrap: Bootstrap,
    /// The pending calls of `init`.
    inits: Inits,
    /// Manages the members under discovery, and the handover of this node.
    autopilot: Autopilot,
    /// Follows a member while this replica is no member itself.
    observer: observer::Observer,
    /// The latest decisions of the autopilot and the observer, for the status.
    decisions: VecDeque<String>,
    /// What this member sends to its observers.
    feeds: observer::Feeds,
    snapshots: Snapshots,
    /// The pending leadership transfers and membership changes.
    admin: AdminRequests,
    /// The pending requests of remote clients.
    clients: Clients,
    /// The single-node recovery or restore in progress.
    recovery: Recovery,
    /// Whether this node is admitted as a member.
    admission: Admission,
    /// What was last reported to the program.
    reported: Reported,
    /// What was last announced to the peers.
    announced: Announced,
    /// The versions and lags of the members.
    peer_facts: peer_facts::PeerFacts,
    /// The observers and secrets that the members report.
    rosters: rosters::Rosters,
    /// The questions of Redis servers whose replies pass through this node.
    surveys: surveys::Surveys,
    /// Measures round trips, to replace a slow leader.
    slow_leaders: slow_leaders::SlowLeaders,
    silent_links: silent_links::SilentLinks,
    broken_links: broken_links::BrokenLinks,
    /// When [`Engine::check_routes`] is due.
    check_routes_at: Instant,
    /// How far away the other members are.
    distances: distances::Distances,
    /// The keys for which far members keep losing the race.
    far_updates: far_updates::FarUpdates,
    /// When recent revisions were applied, for the status.
    revision_ages: crate::types::RevisionAges,
    disk: Disk,
    phase: Phase,
    /// What the driver has to do after this turn.
    effects: VecDeque<Effect>,
}

/// The result of a pass over requests, consensus and state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pass {
    /// There was nothing to do.
    Idle,
    /// Writes were replicated, acknowledged or applied. None of that gives another pass anything to
    /// do.
    Complete,
    /// Something changed that earlier steps depend on, so another pass may find more to do.
    Partial,
}

impl TakeTurns for Engine {
    fn take(&mut self, input: Input) {
        self.take_input(input);
    }

    fn finish_turn(&mut self) -> &mut VecDeque<Effect> {
        self.finish();
        &mut self.effects
    }
}

impl Engine {
    /// Opens a turn. Read `now` from the clock only after the last input of the turn has arrived:
    /// answers of this turn are valid at that time.
    pub fn turn(&mut self, now: Instant) -> Turn<'_> {
        self.now = self.now.max(now);
        self.transport.wake(self.now);
        self.requests.wake(self.now);
        self.admin.wake(self.now);
        self.snapshots.wake(self.now);
        if self.observer.is_active() {
            self.observer.wake(parts!(self));
        }
        // This turn has not raised the patience yet, so the first sleep of a machine counts for one
        // election timeout.
        let (patience, expiries) = (self.raft.patience(), self.state.kv.expiries());
        if let Some(dropped) = self.state.clock.advance(self.now, patience, expiries) {
            self.state.dates.on_dropped(dropped, self.now);
        }
        if let Phase::Opening(opener) = &mut self.phase {
            self.has_begun = true;
            opener.opening.wake(self.now);
            return Turn::of(self);
        }
        if !self.has_begun {
            self.start_timers();
        }
        // Consensus has to check its timers before it handles messages that arrived while this
        // process may have been suspended.
        if let Some(why) = self.raft.wake(self.now) {
            self.report_step_down(why);
        }
        self.applying.begin_turn(&self.raft, &self.state.kv, self.snapshots.staggered_at_bytes());
        self.transport.set_leader(self.raft.has_living_leader(), self.raft.is_leader());
        Turn::of(self)
    }

    #[cold]
    fn report_step_down(&mut self, why: StepDown) {
        // A node that has stopped or halted can still get turns, in which it only answers requests.
        if !self.is_over() {
            parts!(self).report_decision(Decision::StepsDown(why));
        }
    }

    /// Returns when the next turn is due if no input arrives, and why. `None` means never.
    pub fn deadline(&self) -> Option<Deadline> {
        if self.is_over() {
            return None;
        }
        if !self.has_begun {
            return Some(Deadline { at: Instant::ZERO, why: Timer::Dial });
        }
        if self.phase.is_damaged() {
            return [
                self.transport.deadline(),
                self.recovery.deadline(),
                self.observer.deadline(self.facts()),
            ]
            .into_iter()
            .flatten()
            .min();
        }
        let of_operators =
            earlier(earlier(self.admin.deadline(), self.inits.deadline()), self.surveys.deadline());
        let request =
            earlier(earlier(self.requests.deadline(), of_operators), self.state.deadline());
        if let Phase::Opening(opener) = &self.phase {
            let request = request.map(|at| Deadline { at, why: Timer::Request });
            let disk = opener.opening.deadline().map(|at| Deadline { at, why: Timer::Disk });
            return [disk, request, self.recovery.deadline()].into_iter().flatten().min();
        }
        let stop = if let Phase::Stopping { give_up_at, .. } = self.phase {
            Some(give_up_at)
        } else {
            self.phase.handover().and(self.autopilot.check_at)
        };
        let tick = self.state.clock.tick_at(self.now, &self.raft, &self.state.kv);
        let mut earliest = self
            .raft
            .deadline()
            .or(request, Timer::Request)
            .or(stop, Timer::Disk)
            .or(tick, Timer::Expiry)
            .or(self.applying.deadline(self.now), Timer::Commit)
            .or(self.slow_leaders.deadline(), Timer::Link)
            .or(self.broken_links.deadline(), Timer::Link)
            .or(self.feeds.allowance.deadline(self.now), Timer::Snapshot)
            .or(self.state.memory.deadline(), Timer::Snapshot)
            .or_other(self.transport.deadline())
            .or_other(self.recovery.deadline());
        if self.observer.is_active() {
            earliest = earliest.or_other(self.observer.deadline(self.facts()));
        }
        Some(earliest.or_other(self.snapshots.deadline(&self.raft)))
    }

    /// Returns `true` if the node has stopped or halted. From then on it only answers requests.
    pub(crate) fn is_over(&self) -> bool {
        matches!(self.phase, Phase::Stopped | Phase::Halted(_))
    }

    /// Returns the leader, if this node knows one.
    pub fn leader(&self) -> Option<&NodeId> {
        self.leader_and_term().0
    }

    /// Returns the leader and the term. An observer has them from its member.
    #[inline]
    fn leader_and_term(&self) -> (Option<&NodeId>, Term) {
        self.observer
            .observed_leader(self.facts())
            .unwrap_or((self.raft.leader(), self.raft.term()))
    }

    /// Returns `true` if this node is the leader, as far as it knows. Another node may have
    /// replaced it already.
    pub fn is_leader(&self) -> bool {
        self.raft.is_leader()
    }

    /// Returns `true` if a committed entry admits this node's incarnation as a voter or learner,
    /// and the node knows of no removal since. Only then does the node serve requests.
    pub fn is_member(&self) -> bool {
        self.admission.is_member(self.state.kv.applied())
    }

    /// Returns `true` if this node is admitted and no membership change is in progress. Then a
    /// rolling restart can continue with the next node.
    ///
    /// With discovery, the replica must have been a voter or have seen all voters running, and may
    /// be an observer. Changes that mend the cluster do not count.
    pub fn is_ready(&self) -> bool {
        standing::is_ready(self)
    }

    /// Returns what this node knows about itself and its peers.
    pub fn status(&self) -> Status {
        standing::status(self)
    }

    /// Returns the counters.
    pub fn metrics(&self) -> Metrics {
        let disk = self.raft.store().metrics();
        self.raft.metrics().plus(self.transport.metrics).plus(self.requests.metrics).plus(disk)
    }

    /// Returns consensus and the last applied entry, while the node takes part.
    #[cfg(any(test, feature = "record"))]
    pub(crate) fn consensus(&self) -> Option<(&Raft, crate::types::Index)> {
        let takes_part = self.has_begun
            && !self.phase.is_opening()
            && !self.phase.is_damaged()
            && !self.is_over();
        takes_part.then(|| (&self.raft, self.state.kv.applied()))
    }

    /// Returns the bytes of the answers that clients have not read.
    #[cfg(test)]
    pub(crate) fn unread_by_clients(&self) -> usize {
        self.transport.clients.unread_bytes()
    }

    /// Returns the bytes of the results that are stored for clients.
    #[cfg(test)]
    pub(crate) fn client_result_bytes(&self) -> usize {
        self.state.kv.client_result_bytes()
    }

    /// Passes an input to the part that handles it.
    fn take_input(&mut self, input: Input) {
        if self.is_over() {
            // A stopped node has no connections, no disk and no changes. It only answers requests.
            if let Input::Ask { ticket, request, budget } = input {
                self.ask(ticket.into(), request, budget);
            }
            return;
        }
        if self.observer.is_active() && self.observer.claims_input(parts!(self), &input) {
            self.pass_to_observer(input);
            return;
        }
        let is_damaged = self.phase.is_damaged();
        match input {
            Input::Ask { ticket, request, budget } => self.ask(ticket.into(), request, budget),
            Input::Listen { changes } => self.reported.listening = changes,
            Input::Dropped { ticket } => {
                self.requests.dropped(ticket);
                self.inits.withdraw(ticket.into(), self.now);
            }
            Input::Memory(usage) => self.on_memory_report(usage),
            Input::MemoryLimit(bytes) => self.on_memory_limit(bytes),
            Input::Volume(bytes) => self.disk.volume = Some(bytes),
            Input::Date(date) => {
                self.recovery.date = Some(date);
                self.state.dates.set_own(date, self.now);
            }
            Input::Secrets(secrets) => self.own.description.secrets = secrets,
            Input::Disk { op, result } if is_damaged => self.disk_done_while_damaged(op, result),
            Input::Disk { op, result } => self.disk_done(op, result),
            Input::Opened { conn, who, origin } => self.transport.opened(conn, who, origin),
            Input::DialFailed { dial, why } => self.transport.dial_failed(dial, why),
            Input::Received { conn, bytes } => self.transport.received(conn, bytes),
            Input::Drained { conn, bytes } => self.transport.drained(conn, bytes),
            Input::Closed { conn, why } => self.transport.closed(conn, why),
        }
        if is_damaged {
            self.reset_if_permitted();
        } else {
            self.deliver_all();
        }
    }

    /// Handles all messages and link events that the transport has ready.
    #[inline]
    fn deliver_all(&mut self) {
        while let Some(delivery) = self.transport.next_delivery() {
            self.deliver(delivery);
        }
    }

    /// Borrows the parts that the autopilot and the observer read.
    #[inline(always)]
    fn facts(&self) -> parts::Facts<'_> {
        let Engine {
            now,
            phase,
            own,
            settings,
            admission,
            snapshots,
            raft,
            transport,
            requests,
            state,
            ..
        } = self;
        parts::Facts {
            now: *now,
            phase,
            own,
            settings,
            admission,
            snapshots,
            raft,
            transport,
            requests,
            state,
        }
    }

    /// Returns `false` while a rollout must not go on: this replica has neither been a voter, nor
    /// been linked to all voters.
    pub(crate) fn has_settled(&self) -> bool {
        self.autopilot.has_settled
    }

    /// Returns `true` if this node may yet start a cluster, whose revisions follow from the date.
    #[inline]
    pub(crate) fn needs_date(&self) -> bool {
        !self.raft.is_bootstrapped()
    }

    /// Returns how often a key was compared with the range of a watch.
    pub(crate) fn watch_steps(&self) -> u64 {
        self.state.watches.steps
    }

    /// Returns the bytes of entries that wait for observers.
    pub(crate) fn queued_for_observers(&self) -> usize {
        self.transport.clients.queued_for_observers()
    }

    /// Returns the work of applying so far, in bytes.
    pub(crate) fn touched(&self) -> u64 {
        self.state.kv.touched()
    }

    pub(crate) fn is_handing_over(&self) -> bool {
        self.phase.handover().is_some()
    }

    /// Returns the requests of clients, and the parts of this node that serve them.
    fn clients(&mut self) -> (&mut Clients, Server<'_>) {
        let is_loading = self.is_loading();
        let Engine { now, settings, transport, state, requests, clients, .. } = self;
        (
            clients,
            Server {
                now: *now,
                is_loading,
                limits: &settings.limits,
                kv: &state.kv,
                transport,
                requests,
            },
        )
    }

    /// Passes an answer on to the program, or to the client that has asked.
    #[inline(always)]
    fn route_answer(&mut self, asker: Asker, mut answer: Answer) {
        match asker {
            Asker::Program(ticket) => {
                if !self.lock_queues.is_empty() {
                    self.report_free_lock(ticket, &mut answer);
                }
                self.effects.push_back(Effect::Answer { ticket, answer });
            }
            Asker::Watches => self.state.end_position_check(&answer, &mut self.requests),
            Asker::Client(number) => {
                let (clients, mut server) = self.clients();
                clients.answer(number, answer, &mut server);
            }
        }
    }

    /// Ends a turn: runs the steps of the present phase, and then turns answers and messages into
    /// effects.
    fn finish(&mut self) {
        if self.observer.must_reset(self.facts()) {
            self.reset_outsider();
        }
        self.admit_clients();
        if self.phase.is_opening() {
            self.finish_while_opening();
        } else if self.phase.is_damaged() {
            self.finish_while_damaged();
        } else if !self.is_over() {
            self.finish_while_running();
        }
        if self.requests.has_lease_reports() {
            for (handle, valid_until) in self.requests.take_lease_reports() {
                self.effects.push_back(Effect::Lease { handle, valid_until });
            }
        }
        while let Some((asker, answer)) = self.requests.next_answer() {
            self.route_answer(asker, answer);
        }
        self.transport.flush(&mut self.effects);
        if self.observer.is_active() {
            self.observer.flush(parts!(self));
        }
    }

    /// Runs the steps of a node that still reads its directory. Requests only wait or expire.
    fn finish_while_opening(&mut self) {
        self.advance_surveys();
        self.state.answer_watches(self.now, &mut self.requests);
        self.answer_inits();
        self.expire();
        self.take_disk_ops();
    }

    /// Runs the steps of a node with damaged files. It takes no part in consensus, but may observe
    /// or recover.
    fn finish_while_damaged(&mut self) {
        self.transport.tick();
        // A tick brings up no link, so these are not messages.
        while self.transport.next_delivery().is_some() {}
        let may_observe = !self.recovery.is_under_way();
        self.observer.start_observing_if_needed(parts!(self), may_observe);
        self.observer.follow_member(parts!(self));
        self.advance_surveys();
        self.recovery.expire(self.now, &mut self.requests);
        self.take_disk_ops();
    }

    /// Runs the steps of a node that serves, hands over or stops.
    #[inline(always)]
    fn finish_while_running(&mut self) {
        self.check_inits();
        self.bootstrap_if_permitted();
        self.finish_recovery_before_election();
        // Timers.
        if self.slow_leaders.deadline().is_some_and(|at| at <= self.now) {
            self.slow_leaders.measure_round_trips(parts!(self));
        }
        if self.check_routes_at <= self.now {
            self.check_routes();
        }
        self.state.check_positions(self.now, &mut self.requests);
        self.raft.tick();
        self.transport.tick();
        self.deliver_all();
        if self.autopilot.check_at.is_some_and(|at| at <= self.now) {
            self.check_autopilot();
        }
        self.state.clock.tick(self.now, &self.settings, &mut self.raft, &self.state.kv);
        if self.raft.is_leader() {
            self.update_headroom();
        }

        // Requests, consensus and state, until none of them has anything left to do.
        let last = loop {
            match self.pass() {
                Pass::Partial => {}
                last => break last,
            }
        };
        debug_assert!(
            last == Pass::Idle || !self.another_pass_does_work(),
            "another pass finds something to do"
        );

        // Observers get their entries before `write_snapshots` releases them from the log.
        if self.transport.clients.has_observers() {
            let frozen = &mut self.snapshots.frozen;
            let limits = &self.settings.limits;
            self.feeds.send(frozen, &self.raft, &self.state.kv, &mut self.transport, limits);
        }
        self.write_snapshots();
        self.state.memory.tick(self.now, &mut self.state.kv);
        self.announce();
        // The recovered state may have become durable in this turn.
        self.finish_recovery();

        // Answers and events.
        if self.requests.has_granted_reads() {
            self.answer_reads();
        }
        self.advance_surveys();
        self.state.answer_watches(self.now, &mut self.requests);
        self.answer_admin_requests();
        self.answer_inits();
        self.expire();
        if let Some(next) = self.reported.unreported_leader(self.leader_and_term()) {
            self.effects.push_back(Effect::Event(self.reported.report_leader(next)));
            self.slow_leaders.on_leader_known(parts!(self));
        }
        self.check_admission();

        self.finish_stop();
        self.halt_on_fault();
        self.take_disk_ops();
    }

    /// Runs requests, consensus and state once. Each of them can give the next one something to do.
    fn pass(&mut self) -> Pass {
        self.send_requests();
        self.forward_admin_requests();
        self.state.clock.pass_time_on(&self.settings, &mut self.raft, &self.state.kv);
        let before = self.raft.position();
        let moved = self.raft.settle();
        let mut applied = self.apply_committed();
        if self.keep_calendar() {
            applied = Advance::Other;
        }
        self.snapshots.send(&mut self.raft, &self.state.kv);
        let answered = self.send_outgoing()
            || (self.observer.is_active() && self.observer.feed_can_advance(self.facts()));
        // Removed members have been notified by now. Members in the log are linked before their
        // entry is committed, because they may have to elect a leader.
        if let Configuration::Seats(entry, members) = self.raft.configuration() {
            self.transport.set_latest_members(entry, members);
        }
        if !moved && applied == Advance::None && !answered {
            return Pass::Idle;
        }
        // Sent messages and applied writes do not unblock any earlier step, unless the end of a
        // write makes room for another.
        let is_complete = applied != Advance::Other
            && self.requests.has_nothing_to_send()
            && !answered
            && before == self.raft.position()
            && self.raft.is_at_rest()
            && self.admin.is_empty();
        if is_complete { Pass::Complete } else { Pass::Partial }
    }

    /// Runs another pass, for an assertion. Returns `true` if it did anything.
    fn another_pass_does_work(&mut self) -> bool {
        let queued = self.transport.queued();
        let before =
            (self.raft.position(), self.raft.commit(), self.state.kv.applied(), self.effects.len());
        self.pass();
        let after =
            (self.raft.position(), self.raft.commit(), self.state.kv.applied(), self.effects.len());
        before != after || queued != self.transport.queued()
    }

    /// Answers the requests whose deadline has passed.
    #[inline]
    fn expire(&mut self) {
        if self.requests.has_expired() || self.admin.has_expired(self.now) {
            self.expire_requests();
        }
        if self.recovery.is_under_way() {
            self.recovery.expire(self.now, &mut self.requests);
        }
    }

    #[cold]
    fn expire_requests(&mut self) {
        let refusal = refusal(self);
        self.requests.expire(&refusal);
        self.admin.expire(self.now, &refusal, &mut self.requests);
    }
}
