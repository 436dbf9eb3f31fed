//! Messages between nodes besides consensus ([`Service`]): the writes, sessions and reads that a
//! node sends to its leader, the member list, and reports of full disks. A `question` is the number
//! by which a node matches an answer to its request.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use bytes::Bytes;

use crate::engine::Engine;
use crate::engine::parts::parts;
use crate::engine::peers::surveys::Neighbour;
use crate::engine::state::State;
use crate::engine::state::quota::OverQuota;
use crate::engine::state::room::{check_reserve, check_room};
use crate::io::{Effect, Event};
use crate::kv::is_lock_key;
use crate::mutants::{Mutant, is, is_armed, mutate};
use crate::raft::{LevelError, ReconfigureError, Requester, TransferError};
use crate::requests::{AdminAction, AdminError, PendingRequests, Route, check_size, check_voters};
use crate::transport::{Service, Transport, WriteRejection};
use crate::types::{
    Action, CloseReason, Command, Configuration, Content, Entry, Expiry, FINISH_UPGRADE, Index,
    Level, MAX_LEARNERS, MemberChange, NodeId, Operations, Owner, Payload, Refusal, StorageKind,
    Term, Write,
};

/// The longest reason that a leader can give, in characters.
const MAX_REASON_CHARS: usize = 2000;

/// Why a leader has not appended a write.
enum NotAppended {
    Rejected(WriteRejection),
    NotYet(NotYet),
    OverQuota(OverQuota),
}

impl From<WriteRejection> for NotAppended {
    fn from(why: WriteRejection) -> NotAppended {
        NotAppended::Rejected(why)
    }
}

/// Why the cluster does not take a kind of write yet. A *level* is a feature version of the log.
enum NotYet {
    /// The leader cannot confirm that all members support the level.
    Members(LevelError),
    /// The leader does not support the level.
    Leader(NodeId),
    /// The write enters the queue of a lock, and the pause after a restore has this long to go.
    LockPause(Duration),
    /// The write needs the date, and most voters have none.
    NoDate,
}

impl fmt::Display for NotYet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NotYet::Members(why) => write!(f, "{why}; {FINISH_UPGRADE}"),
            NotYet::Leader(leader) => {
                write!(f, "{leader}, the leader, runs an older version; {FINISH_UPGRADE}")
            }
            NotYet::LockPause(left) => write!(
                f,
                "it was restored or recovered, and grants no lock for another {} s, since the \
                 former cluster may have promised it",
                left.as_secs() + 1
            ),
            NotYet::NoDate => f.write_str(
                "most voters do not know the date: their drivers have to pass `Input::Date`",
            ),
        }
    }
}

/// Returns `true` if a batch puts a key into the queue of a lock, or appends one with a lease, as
/// the queue of a semaphore has them.
#[cold]
fn enters_a_queue(operations: &Operations) -> bool {
    operations.iter().any(|op| match op.action {
        Action::Set(..) => is_lock_key(&op.key),
        Action::Append(_, Expiry::Lease(_)) => true,
        _ => false,
    })
}

/// Passes a read index on, or a refusal. Returns `true` if this node has asked for it.
#[inline]
fn answer_read(
    requester: Requester,
    index: Option<Index>,
    requests: &mut PendingRequests,
    transport: &mut Transport,
) -> bool {
    match requester {
        Requester::Own(question) => {
            requests.question_answered(question, index);
            true
        }
        Requester::Peer(peer, question) => {
            let answer = match index {
                Some(index) => Service::ReadAt { question, index },
                None => Service::ReadRefused { question },
            };
            transport.send_service(&peer, answer, &[]);
            false
        }
    }
}

/// The longest time that a peer may request for a membership change.
const MAX_CHANGE_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

impl Engine {
    /// Handles a message of a peer that is not part of consensus. Only a write has a `payload`.
    pub(in crate::engine) fn serve(&mut self, from: &NodeId, service: Service, payload: Bytes) {
        // A provisional peer may only exchange consensus messages. A leader, which could grant any
        // of these requests, knows all members and needs no provisional link.
        let is_forbidden = service.is_asked_of_a_leader() && self.transport.is_provisional(from);
        mutate!(is_forbidden, GuestsAreServed => false);
        if is_forbidden {
            return;
        }
        if let Service::ReadAt { question, index } = service
            && is_armed(Mutant::AnyAnswerToAnyQuestion)
        {
            return self.requests.question_answered(question, Some(index));
        }
        if let Service::ReadAt { question, index } = service
            && self.raft.leader() != Some(from)
            && is(Mutant::QuestionOfLaterTermCounts)
        {
            return self.requests.question_answered(question, Some(index));
        }
        match service {
            Service::OpenSession => {
                let boot = self.transport.boot_of(from).ok_or(WriteRejection::NotLeader);
                if let Err(why) = boot.and_then(|boot| self.open_session(from.clone(), boot)) {
                    self.transport.send_service(
                        from,
                        Service::Refused { seq: 0, attempt: 0, why },
                        &[],
                    );
                }
            }
            Service::Write { seq, attempt } => {
                if self.raft.is_leader() {
                    self.raft.record_traffic(from);
                }
                let appended = match Entry::parse(payload).map(|entry| entry.payload) {
                    Ok(Payload::Write(write)) if write.seq == seq => self.append_write(from, write),
                    Ok(_) | Err(_) => {
                        return self
                            .transport
                            .close_after_bad_message(from, CloseReason::Malformed);
                    }
                };
                let refused = match appended {
                    Ok(()) => return self.raft.mark_last_entry_awaited_by(from),
                    Err(NotAppended::Rejected(why)) => Service::Refused { seq, attempt, why },
                    Err(NotAppended::NotYet(why)) => {
                        Service::TooNew { seq, attempt, why: why.to_string() }
                    }
                    Err(NotAppended::OverQuota(OverQuota { used, quota, member })) => {
                        Service::OutOfMemory { seq, attempt, used, quota, member }
                    }
                };
                self.transport.send_service(from, refused, &[]);
            }
            // Only the node that was asked may answer.
            Service::Refused { .. }
            | Service::TooNew { .. }
            | Service::OutOfMemory { .. }
            | Service::ReadAt { .. }
            | Service::ReadRefused { .. }
                if !self.sends_requests_to(from) => {}
            Service::Refused { seq: 0, why, .. } => self.requests.session_rejected(why),
            Service::Refused { seq, attempt, why: WriteRejection::LogFull } => {
                let limit =
                    self.state.quota.log_bytes_of(from).unwrap_or(self.settings.limits.log_bytes);
                self.requests.refused_with(seq, attempt, Some(Refusal::LogFull { limit }));
            }
            Service::OutOfMemory { seq, attempt, used, quota, member } => {
                self.requests.refused_with(
                    seq,
                    attempt,
                    Some(Refusal::OutOfMemory { used, quota, member }),
                );
            }
            Service::Refused { seq, attempt, why } => self.requests.refused(seq, attempt, why),
            Service::TooNew { seq, attempt, why } => {
                // An honest reason only names members, so it is short.
                let why = why.chars().take(MAX_REASON_CHARS).collect();
                self.requests.refused_with(seq, attempt, Some(Refusal::NotYet { why }));
            }
            Service::Read { question, by_lease } => {
                if self.raft.ask_read(Requester::Peer(from.clone(), question), by_lease).is_err() {
                    self.transport.send_service(from, Service::ReadRefused { question }, &[]);
                }
            }
            Service::ReadAt { question, index } => {
                self.requests.question_answered(question, Some(index))
            }
            Service::ReadRefused { question } => self.requests.question_answered(question, None),
            Service::Transfer { question, to } => {
                let requester = Requester::Peer(from.clone(), question);
                if let Err(why) = self.raft.transfer_leadership_to(requester, to.as_ref()) {
                    self.transport.send_service(
                        from,
                        Service::NotTransferred { question, why },
                        &[],
                    );
                }
            }
            // A node that has a log takes the members from it.
            Service::Members { known } => {
                if matches!(self.raft.configuration(), Configuration::ByName(_)) {
                    self.transport.add_reported_members(known);
                }
            }
            Service::Ending { leaves } => self.autopilot.on_peer_ending(parts!(self), from, leaves),
            Service::Introduction(introduction) => {
                self.autopilot.record_introduction(parts!(self), from, introduction)
            }
            Service::HostName(name) => self.autopilot.record_host_name(from, name),
            Service::Placement(placement) => self.autopilot.record_placement(from, placement),
            Service::Overdue => self.autopilot.on_peer_overdue(from),
            Service::Progress => {
                if self.raft.leader() == Some(from) {
                    self.slow_leaders.on_snapshot_transfer_progress(parts!(self));
                }
                self.autopilot.on_progress(parts!(self), from);
            }
            Service::Roster(roster) => self.rosters.record_roster(from, roster),
            Service::Init(intent) => self.on_peer_intent(from, intent),
            Service::Survey(message) => {
                if let Some(boot) =
                    self.transport.boot_of(from).filter(|_| self.transport.is_peer(from))
                {
                    self.on_survey_message(Neighbour::Peer(from.clone(), boot), message);
                }
            }
            Service::DateRequest { question, wrong } => {
                if self.raft.leader() == Some(from) {
                    self.state.dates.on_request(wrong);
                }
                let date = self.state.dates.own(self.now);
                self.transport.send_service(from, Service::Date { question, date }, &[]);
            }
            Service::Date { question, date } => {
                self.state.dates.on_answer(from, question, date, self.now)
            }
            Service::Holds { term, index } => self.raft.on_held(from, term, index),
            Service::Unreachable { voters } => {
                self.broken_links.on_report(parts!(self), from, &voters)
            }
            Service::Unused => {}
            Service::EchoRequest => _ = self.transport.send_service(from, Service::Echo, &[]),
            Service::Echo => {
                self.broken_links.on_echo(from, self.now);
                if let Some(round_trip) = self.slow_leaders.on_echo(from, self.now) {
                    self.distances.record(from, round_trip);
                }
            }
            Service::Complaint(complaint) => {
                self.slow_leaders.on_complaint(parts!(self), from, complaint)
            }
            Service::Program { version, uses_lease_reads } => {
                self.peer_facts.record_version(from, version);
                self.raft.set_peer_lease_reads(from, uses_lease_reads);
            }
            Service::Lags { lags } if self.raft.leader() == Some(from) => {
                self.peer_facts.record_lags(lags, &self.raft)
            }
            Service::Replicated { up_to } if self.raft.leader() == Some(from) => {
                self.shorten_log(up_to)
            }
            Service::Replicated { .. } | Service::Lags { .. } => {}
            Service::Room { is_full } => self.set_peer_disk_full(from, is_full),
            Service::Limits { quota, log_bytes } => {
                self.state.quota.receive(from, quota, log_bytes);
                self.state.quota.refresh(&self.own.id, self.now, &self.raft, &self.transport);
            }
            Service::Watching { is_watching } => self.raft.set_peer_watching(from, is_watching),
            Service::ChangeMembers { question, change, within } => {
                let requester = Requester::Peer(from.clone(), question);
                if let Err(why) = self.change_members_for(requester, change, within) {
                    self.refuse_change(from, question, why);
                }
            }
            // Only the node that was asked may answer.
            Service::NotTransferred { question, .. }
            | Service::Changed { question, .. }
            | Service::NotReconfigured { question, .. }
                if !self.admin.is_with(question, from) => {}
            Service::NotTransferred { question, why } => {
                self.admin_request_failed(question, AdminError::Transfer(why));
            }
            Service::Changed { question, at } => self.admin.members_changed(question, at),
            Service::NotReconfigured { question, why, detail } => {
                self.admin_request_failed(question, AdminError::Reconfigure(why, detail));
            }
        }
    }

    /// Returns `true` if the requests of this node go to this peer as the leader. An observer sends
    /// them through its member instead.
    #[inline]
    pub(super) fn sends_requests_to(&self, peer: &NodeId) -> bool {
        self.observer.uplink().is_none()
            && matches!(self.requests.route(), Some(Route::There(leader, _)) if leader == peer)
    }

    /// Starts a membership change for a peer.
    fn change_members_for(
        &mut self,
        requester: Requester,
        change: MemberChange,
        within: u64,
    ) -> Result<(), ReconfigureError> {
        if let MemberChange::Reconfigure { members } = &change
            && check_voters(members).is_err()
        {
            return Err(ReconfigureError::NobodyLeft);
        }
        let within = Duration::from_millis(within).min(MAX_CHANGE_TIMEOUT);
        self.raft.change_members(requester, change, self.now + within)
    }

    /// Sends a peer the reason why its membership change failed.
    fn refuse_change(&mut self, to: &NodeId, question: u64, why: ReconfigureError) {
        let detail = self.transport.in_the_way(&why);
        self.transport.send_service(to, Service::NotReconfigured { question, why, detail }, &[]);
    }

    /// Proposes a session for a linked member or for this node.
    fn open_session(&mut self, node: NodeId, boot: u128) -> Result<(), WriteRejection> {
        let incarnation = if node == self.own.id {
            Some(self.own.incarnation)
        } else {
            self.raft.linked_incarnation(&node)
        };
        let incarnation = incarnation.ok_or(WriteRejection::NotLeader)?;
        check_room(&self.raft, &self.settings.limits, node.as_str().len())?;
        let opening = Payload::OpenSession(Owner { node, incarnation, boot });
        self.raft.propose(opening).map(drop).map_err(|_| WriteRejection::NotLeader)
    }

    /// Appends a write as the leader. A write that is refused here is in no log and never will be.
    fn append_write(&mut self, from: &NodeId, mut write: Write) -> Result<(), NotAppended> {
        if !self.raft.accepts_proposals() {
            return Err(WriteRejection::NotLeader.into());
        }
        let is_foreign_session = match self.state.kv.sessions().owner(write.session) {
            Some(owner) => owner.node != *from,
            // The entry that opens this session may be in the log but not applied yet.
            None if !self.raft.is_established() => return Err(WriteRejection::NotLeader.into()),
            None => false,
        };
        if is_foreign_session || check_size(&write.content, &self.settings.limits).is_err() {
            return Err(WriteRejection::Invalid.into());
        }
        let mut placeholder = None;
        if let Content::Batch(operations) = &write.content {
            placeholder = operations.placeholder();
            let time = self
                .state
                .clock
                .stamp(&self.raft, &self.state.kv)
                .ok_or(WriteRejection::NotLeader)?;
            if let Some(ends_at) = self.state.kv.expiries().lock_pause_ends_at()
                && enters_a_queue(operations)
            {
                let left = Duration::from_millis(ends_at.saturating_sub(time));
                return Err(NotAppended::NotYet(NotYet::LockPause(left)));
            }
        }
        let limits = &self.settings.limits;
        let payload_bytes = write.content.payload();
        match check_room(&self.raft, limits, payload_bytes) {
            // Renewals may use the reserve of the log. They are small, each node sends one at a
            // time, and its leases depend on them.
            Err(_) if write.content.renews_leases() => {
                check_reserve(&self.raft, limits, payload_bytes)?
            }
            checked => checked?,
        }
        self.state
            .quota
            .check(&write.content, &self.raft, &self.state.kv)
            .map_err(NotAppended::OverQuota)?;
        // This comes last: a write that is refused for another reason must not upgrade the cluster.
        let level = write.content.level();
        if self.transport.highest_version() < level.protocol() {
            return Err(NotAppended::NotYet(NotYet::Leader(self.own.id.clone())));
        }
        self.raft.check_level(level).map_err(|why| NotAppended::NotYet(NotYet::Members(why)))?;
        if let Content::Batch(operations) = &mut write.content {
            operations.time = self.stamp(operations)?;
        } else if matches!(write.content, Content::Command(Command::CompareAndSet { .. }))
            && !self.calendar_allows_batch()
        {
            return Err(WriteRejection::NotLeader.into());
        }
        self.state.clock.on_write(&write.content);
        if let (Some(placeholder), Content::Batch(operations)) = (placeholder, &mut write.content) {
            self.raft.fill_in(placeholder, write.session, operations);
        }
        self.raft
            .propose(Payload::Write(write))
            .map(drop)
            .map_err(|_| WriteRejection::NotLeader.into())
    }

    /// Returns the time for a batch that has passed all other checks. The first one of level 5
    /// begins the calendar.
    #[inline]
    fn stamp(&mut self, operations: &Operations) -> Result<u64, NotAppended> {
        let is_new = operations.level >= Level::Five;
        if is_new && !self.state.dates.has_calendar(&self.state.kv) {
            let (dates, mut node) = self.dates();
            dates.keep(&mut node, true);
            dates.take_up(&mut node);
        }
        if !self.calendar_allows_batch() {
            return Err(WriteRejection::NotLeader.into());
        }
        let State { dates, clock, kv, .. } = &self.state;
        if is_new && !dates.has_calendar(kv) && operations.iter().any(|op| op.needs_date()) {
            return Err(NotAppended::NotYet(NotYet::NoDate));
        }
        Ok(clock.stamp(&self.raft, kv).ok_or(WriteRejection::NotLeader)?)
    }

    /// Tells consensus whether [`Engine::append_write`] would take the largest write before any
    /// further entry is applied.
    #[inline]
    pub(in crate::engine) fn update_headroom(&mut self) {
        let limits = &self.settings.limits;
        let largest = limits.largest_write();
        let has_headroom = self.raft.log().untaken_bytes() + largest <= limits.max_uncommitted
            && self.state.quota.has_headroom(largest, &self.raft, &self.state.kv);
        self.raft.set_headroom(has_headroom);
    }

    /// Sends the pending requests to the leader, or appends them to the log if this node leads.
    pub(in crate::engine) fn send_requests(&mut self) {
        if self.observer.is_active() {
            self.observer.follow_member(parts!(self));
            if self.observer.uplink().is_some() {
                return;
            }
        }
        self.update_route();
        if self.requests.has_nothing_to_send() {
            return;
        }
        let Some(route) = self.requests.route().cloned() else { return };
        if self.requests.take_session_request() {
            self.request_session(&route);
        }
        self.send_writes(&route);
        self.requests.refuse_late_writes();
        if let Some((question, by_lease)) = self.requests.take_read_index_request() {
            self.request_read_index(&route, question, by_lease);
        }
    }

    /// Routes requests to the present leader, or nowhere while no leader can take them.
    #[inline(always)]
    fn update_route(&mut self) {
        let term = self.raft.term();
        match self.raft.leader() {
            Some(leader) if *leader == self.own.id => {
                self.requests.set_route(self.raft.accepts_proposals().then_some(Route::Here(term)));
            }
            Some(leader) if self.transport.is_linked(leader) => {
                // A clone of the id costs two atomic operations.
                if !matches!(self.requests.route(), Some(Route::There(to, route_term))
                    if to == leader && *route_term == term)
                {
                    self.requests.set_route(Some(Route::There(leader.clone(), term)));
                }
            }
            Some(_) | None => self.requests.set_route(None),
        }
    }

    /// Asks the leader for the session that the writes of this process need.
    fn request_session(&mut self, route: &Route) {
        let asked = match route {
            Route::Here(_) => self.open_session(self.own.id.clone(), self.own.boot),
            Route::There(leader, _) => {
                let is_sent = self.transport.send_service(leader, Service::OpenSession, &[]);
                if is_sent { Ok(()) } else { Err(WriteRejection::NotLeader) }
            }
        };
        if let Err(why) = asked {
            self.requests.session_rejected(why);
        }
    }

    /// Appends the waiting writes to the log, or forwards them to the leader while the link has
    /// room.
    #[inline(always)]
    fn send_writes(&mut self, route: &Route) {
        while let Some((write, attempt)) = self.requests.next_to_send() {
            match route {
                Route::Here(_) => {
                    let own_id = self.own.id.clone();
                    match self.append_write(&own_id, write) {
                        Ok(()) => self.requests.was_sent(),
                        Err(NotAppended::Rejected(why)) => self.requests.was_rejected(why),
                        Err(NotAppended::NotYet(why)) => self.requests.was_too_new(why.to_string()),
                        Err(NotAppended::OverQuota(over)) => self.requests.was_refused(over.into()),
                    }
                }
                Route::There(leader, _)
                    if self.transport.version_of(leader) < write.content.level().protocol() =>
                {
                    let why = NotYet::Leader(leader.clone());
                    self.requests.was_too_new(why.to_string());
                }
                Route::There(leader, _) => {
                    if !self.transport.has_credit(leader) {
                        break;
                    }
                    let service = Service::Write { seq: write.seq, attempt };
                    let payload = Entry::new(Term(0), Payload::Write(write)).bytes;
                    self.transport.send_service(leader, service, &payload);
                    self.requests.was_sent();
                }
            }
        }
    }

    /// Asks the leader for the index that waiting reads have to apply first (ReadIndex, section 6.4
    /// of the Raft thesis).
    #[inline(always)]
    fn request_read_index(&mut self, route: &Route, question: u64, by_lease: bool) {
        let asked = match route {
            Route::Here(_) => self.raft.ask_read(Requester::Own(question), by_lease).is_ok(),
            Route::There(leader, _) => {
                let read = Service::Read { question, by_lease };
                if is_armed(Mutant::QuestionOfLaterTermCounts) {
                    let members =
                        self.state.kv.members().into_iter().flat_map(|members| members.members());
                    for other in members.filter(|seat| seat.id != *leader) {
                        self.transport.send_service(&other.id, read.clone(), &[]);
                    }
                }
                // Only the leader of the present term may be asked: it may take the question as a
                // confirmation.
                self.transport.send_service(leader, read, &[])
            }
        };
        if !asked {
            self.requests.question_answered(question, None);
        }
    }

    /// Sends leadership transfers and membership changes to the leader, or starts them if this node
    /// leads.
    pub(in crate::engine) fn forward_admin_requests(&mut self) {
        if self.admin.is_empty() {
            return;
        }
        self.answer_admin_requests();
        let Engine { own, now, raft, transport, admin, .. } = self;
        let Some(leader) = raft.leader().cloned() else { return };
        let failed = admin.forward(&leader, raft.term(), *now, |question, action, within| {
            if leader != own.id {
                return Ok(transport.send_service(
                    &leader,
                    action.into_service(question, within),
                    &[],
                ));
            }
            let requester = Requester::Own(question);
            match action {
                AdminAction::TransferLeadership(to) => {
                    raft.transfer_leadership_to(requester, to.as_ref())
                        .map_err(AdminError::Transfer)?;
                }
                AdminAction::ChangeMembers(change) => {
                    raft.change_members(requester, change, *now + within).map_err(|why| {
                        let detail = transport.in_the_way(&why);
                        AdminError::Reconfigure(why, detail)
                    })?;
                }
            }
            Ok(true)
        });
        if let Some((question, why)) = failed {
            self.admin_request_failed(question, why);
        }
    }

    /// Notifies the members of what has changed at this node.
    pub(in crate::engine) fn announce(&mut self) {
        let is_full = self.raft.store().is_full();
        if self.announced.report_room(is_full, &mut self.transport) {
            self.report_disk_full(self.own.id.clone(), is_full);
        }
        let has_watches = self.reported.listening
            || self.state.is_watched()
            || self.transport.clients.has_observers();
        self.announced.report_watching(
            has_watches,
            self.now,
            self.settings.election_timeout,
            &mut self.transport,
        );
        self.rosters.report(self.now, &self.own, &mut self.transport);
        if self.peer_facts.take_due_check(self.now) {
            self.peer_facts.report_lags(&self.raft, &mut self.transport);
            self.report_snapshot_transfers();
            self.measure_distances();
        }
        let applied = self.state.kv.applied();
        // What a node applies before the first entry of the present leader was written earlier.
        if self.revision_ages.is_due(applied, self.now)
            && self.leader().is_some()
            && self.raft.log().term(applied) == Some(self.raft.term())
        {
            self.revision_ages.add(applied, self.now);
        }
        if self.announced.take_due_check(&self.raft)
            && !self.may_observer_return()
            && let Some(up_to) = self.announced.report_replicated(&self.raft, &mut self.transport)
        {
            self.shorten_log(up_to);
        }
    }

    /// Begins round trips to the linked members, if they are due or a link has had none yet.
    #[cold]
    fn measure_distances(&mut self) {
        let is_due = self.distances.take_due_measurement(self.now, self.transport.traffic);
        let members = self
            .transport
            .peers()
            .map(|peer| peer.id)
            .filter(|id| self.raft.configuration().has_member(id));
        let timed: Vec<NodeId> = members
            .filter(|id| is_due || self.distances.round_trip_to(id).is_none())
            .cloned()
            .collect();
        for id in &timed {
            self.slow_leaders.request_echo(&mut self.transport, id, self.now);
        }
    }

    /// Notifies the members that a snapshot transfer of this leader advances. The same message
    /// prolongs the handover of a member that ends, so such a member gets it only by the stricter
    /// rule of `fleet/handover/progress.rs`.
    #[cold]
    fn report_snapshot_transfers(&mut self) {
        if self.slow_leaders.renew_snapshot_excuse(parts!(self), self.feeds.chunks) {
            let peers = self.transport.peers().map(|peer| peer.id.clone());
            let staying: Vec<NodeId> =
                peers.filter(|id| self.autopilot.notice_of(self.facts(), id).is_none()).collect();
            for id in &staying {
                self.transport.send_service(id, Service::Progress, &[]);
            }
        }
    }

    /// Releases the entries that all members hold, unless there may be observers: an observer that
    /// moves to this node needs the end of the log.
    fn shorten_log(&mut self, up_to: Index) {
        let may_have_observers = self
            .transport
            .discovery()
            .is_some_and(|replicas| replicas.targets.len() > replicas.member_addresses().count());
        if !may_have_observers && !self.may_observer_return() {
            self.snapshots.shorten_log(up_to, &self.raft);
        }
    }

    /// Returns `true` if an observer with a disk may be away, and need the log when it returns.
    /// Discovery may not list it meanwhile. Any full cluster may have one that this node has never
    /// heard of, for example from before its restart.
    fn may_observer_return(&self) -> bool {
        let is_full = self.transport.discovery().is_some()
            && self.facts().members().is_some_and(|members| members.learners.len() >= MAX_LEARNERS);
        self.settings.storage == StorageKind::Disk
            && (is_full || self.rosters.had_observers_lately(self.now))
    }

    /// Records whether the disk of a peer is full, and reports a change.
    fn set_peer_disk_full(&mut self, from: &NodeId, is_full: bool) {
        let is_news = self.raft.is_disk_full(from) != is_full;
        self.raft.set_peer_disk_full(from, is_full);
        if is_news {
            self.report_disk_full(from.clone(), is_full);
        }
    }

    /// Handles a leadership transfer or membership change that failed. A retry waits for one
    /// heartbeat interval.
    fn admin_request_failed(&mut self, question: u64, why: AdminError) {
        self.admin.failed(question, why, self.now + self.settings.heartbeat, &mut self.requests);
    }

    /// Answers the leadership transfers and membership changes that have taken effect.
    #[inline(always)]
    pub(in crate::engine) fn answer_admin_requests(&mut self) {
        if self.admin.is_empty() {
            return;
        }
        let is_removed = self.admission.removed_by.is_some();
        self.admin.note_done(
            self.raft.leader(),
            self.state.kv.applied(),
            is_removed,
            &mut self.requests,
        );
    }

    /// Sends the messages and answers of consensus. Returns `true` if that answered a read request
    /// of this node, so that the next one can be sent.
    pub(in crate::engine) fn send_outgoing(&mut self) -> bool {
        while let Some((to, message)) = self.raft.next_outgoing() {
            self.disk.times.sent(&to, &message, self.now);
            let entries = self.raft.entries_of(&message);
            self.transport.send_raft(&to, message, entries);
        }
        if !self.raft.has_answers() && !self.state.dates.has_held_reads() {
            return false;
        }
        let mut answered = false;
        while let Some((requester, index)) = self.state.dates.release(self.now, &self.raft) {
            answered |= answer_read(requester, index, &mut self.requests, &mut self.transport);
        }

        let failed_transfers: Vec<(Requester, TransferError)> =
            self.raft.take_failed_transfers().collect();
        for (requester, why) in failed_transfers {
            match requester {
                Requester::Own(question) => {
                    self.admin_request_failed(question, AdminError::Transfer(why));
                }
                Requester::Peer(peer, question) => {
                    self.transport.send_service(
                        &peer,
                        Service::NotTransferred { question, why },
                        &[],
                    );
                }
            }
        }
        let changed: Vec<(Requester, Result<Index, ReconfigureError>)> =
            self.raft.take_changed().collect();
        for (requester, result) in changed {
            match (requester, result) {
                (Requester::Own(question), Ok(at)) => self.admin.members_changed(question, at),
                (Requester::Own(question), Err(why)) => {
                    let detail = self.transport.in_the_way(&why);
                    self.admin_request_failed(question, AdminError::Reconfigure(why, detail));
                }
                (Requester::Peer(peer, question), Ok(at)) => {
                    self.transport.send_service(&peer, Service::Changed { question, at }, &[]);
                }
                (Requester::Peer(peer, question), Err(why)) => {
                    self.refuse_change(&peer, question, why)
                }
            }
        }
        let holds_reads = self.state.dates.holds_reads(self.now, &self.raft);
        for (requester, index) in self.raft.take_reads() {
            match index {
                Some(index) if holds_reads => self.state.dates.hold(requester, index),
                _ => {
                    let index = index.map(|index| self.state.dates.after_ageing(index));
                    answered |=
                        answer_read(requester, index, &mut self.requests, &mut self.transport)
                }
            }
        }
        answered
    }

    /// Sends the member list to a peer. A node that is not admitted yet may know only one member,
    /// and has to find the leader.
    pub(in crate::engine) fn introduce_to(&mut self, peer: &NodeId) {
        if let Some(members) = self.state.kv.members()
            && self.admission.admitted
        {
            self.transport.introduce(peer, members);
        }
    }

    /// Sends the member list to a damaged node, which cannot read it from its files and would
    /// reject messages of a leader it does not know.
    ///
    /// A removed node sends the list from its log, too. It may be the only contact of the damaged
    /// node, and its log names the members that replaced it.
    pub(in crate::engine) fn introduce_to_damaged(&mut self, peer: &NodeId) {
        let Configuration::Seats(_, members) = self.raft.configuration() else { return };
        if is(Mutant::DamagedIsNotIntroduced) {
            return;
        }
        self.transport.introduce(peer, members);
    }

    /// Reports to pending requests and to the program that the disk of a node has become full, or
    /// has room again.
    fn report_disk_full(&mut self, node: NodeId, is_full: bool) {
        self.requests.set_full_disks(self.raft.full_disks());
        self.effects.push_back(Effect::Event(Event::DiskFull { node, is_full }));
    }
}
