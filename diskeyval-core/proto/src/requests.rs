//! The requests of the embedding program that are not answered yet.
//!
//! A write gets its sequence number here and keeps it for every attempt, so that it is applied at
//! most once. It is answered after this node has applied it, so a local read then returns it. It is
//! reported as refused only if no attempt can still take effect.

mod admin;
mod clients;
mod ending;
mod kept_results;
mod leases;
mod lock_keys;
mod locks;
mod observers;
mod overload;
mod reads;
mod send_queue;
mod session;
mod settling;
mod sizes;
mod watches;

use alloc::boxed::Box;
use alloc::collections::{BTreeSet, VecDeque};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use crate::config::{Limits, Settings};
use crate::io::{Answer, Request};
use crate::kv::{Decision, Machine};
use crate::mutants::{Mutant, is, mutate};
use crate::transport::WriteRejection;
use crate::types::{
    Asker, Batch, Command, Content, Doubt, Error, Index, Instant, Metrics, NodeId, Owner, Refusal,
    SessionId, Term, Write, WriteResult, earlier,
};
pub(crate) use admin::{AdminAction, AdminError, AdminRequests, check_voters};
pub(crate) use kept_results::FOR_LEASES;
use kept_results::{KeptResults, window};
use leases::{LeaseWrite, Leases};
pub use lock_keys::check_lock_keys;
use overload::SendWindow;
pub(crate) use reads::Wanted;
use reads::{PendingRead, Reads};
use send_queue::SendQueue;
pub(crate) use sizes::{check_bounds, check_part, check_size};
pub(crate) use watches::{PendingWatch, Watches};

#[derive(Clone, Debug, Hash)]
pub(crate) struct PendingRequests {
    limits: Limits,
    route: Option<Route>,
    session: Session,
    former: Option<observers::FormerSession>,
    /// This node may go on as an observer.
    is_replica: bool,
    /// The largest distance between the numbers of pending writes.
    span: usize,
    /// Writes in the order of their numbers. The first one has the number `floor` and is pending.
    writes: VecDeque<Option<PendingWrite>>,
    floor: u64,
    /// The numbers of the program's writes, from `floor` on, that have ended as unknown or were
    /// dropped.
    unsettled: BTreeSet<u64>,
    /// No write was sent with a low-water mark above both this and `floor`.
    highest_mark: u64,
    kept_results: KeptResults,
    pending_writes: usize,
    pending_bytes: usize,
    /// While it pauses, no session is requested either.
    to_send: SendQueue,
    window: SendWindow,
    now: Instant,
    leases: Leases,
    reads: Reads,
    /// No request expires before this time.
    earliest: Option<Instant>,
    answers: VecDeque<(Asker, Answer)>,
    id: NodeId,
    /// The nodes whose disks are full, as far as this node knows.
    full_disks: Vec<NodeId>,
    pub(crate) metrics: Metrics,
    /// The writes that were refused as overloaded.
    pub(crate) overloads: u64,
}

/// The leader that requests are sent to. A new term or a new link counts as another route.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Route {
    /// This node is the leader.
    Here(Term),
    /// Another node is the leader, and there is a link to it.
    There(NodeId, Term),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Session {
    /// This node is not admitted yet.
    Closed,
    /// A session is needed. `asked`: it was requested on the current route.
    Wanted {
        asked: bool,
    },
    Open(SessionId),
}

#[derive(Clone, Debug, Hash)]
struct PendingWrite {
    purpose: Purpose,
    content: Content,
    deadline: Instant,
    asked: Instant,
    /// When the write was requested, or sent last.
    since: Instant,
    /// What was in flight once it was sent, as the window counts it.
    ahead: usize,
    attempt: u32,
    /// The current attempt was sent to a leader.
    sent: bool,
    /// An earlier attempt may still take effect.
    in_doubt: bool,
}

/// Why a write was sent, and who has to know its result.
#[derive(Clone, Debug, Hash)]
enum Purpose {
    /// The program has asked for it, or a client of this node.
    Asked(Asker),
    /// It grants a lease, or keeps leases alive.
    Lease(Box<LeaseWrite>),
}

impl Purpose {
    /// Returns `true` if the limits of the program count.
    fn is_limited(&self) -> bool {
        match self {
            Purpose::Asked(_) => true,
            Purpose::Lease(write) => {
                matches!(**write, LeaseWrite::Grant { .. } | LeaseWrite::Enter(_))
            }
        }
    }
}

/// Returns the pending write with a number, among the writes from `floor` on.
fn find(
    writes: &mut VecDeque<Option<PendingWrite>>,
    floor: u64,
    seq: u64,
) -> Option<&mut PendingWrite> {
    writes.get_mut(usize::try_from(seq.checked_sub(floor)?).ok()?)?.as_mut()
}

impl PendingRequests {
    pub(crate) fn new(settings: &Settings) -> PendingRequests {
        PendingRequests {
            window: SendWindow::new(&settings.limits, settings.election_timeout),
            is_replica: settings.discovery.is_some(),
            ..PendingRequests::with(
                settings.limits.clone(),
                settings.heartbeat,
                settings.node_id.clone(),
            )
        }
    }

    /// Creates the requests of a node or client. What was rejected is sent again after a pause.
    pub(crate) fn with(limits: Limits, pause: Duration, id: NodeId) -> PendingRequests {
        PendingRequests {
            span: window(&limits),
            former: None,
            is_replica: false,
            limits,
            route: None,
            session: Session::Closed,
            writes: VecDeque::new(),
            floor: 1,
            unsettled: BTreeSet::new(),
            highest_mark: 0,
            kept_results: KeptResults::default(),
            pending_writes: 0,
            pending_bytes: 0,
            to_send: SendQueue::new(pause),
            window: SendWindow::unlimited(),
            now: Instant::ZERO,
            leases: Leases::default(),
            reads: Reads::default(),
            earliest: None,
            answers: VecDeque::new(),
            id,
            full_disks: Vec::new(),
            metrics: Metrics::default(),
            overloads: 0,
        }
    }

    /// Takes the limits that follow from another amount of memory. Pending requests stay.
    pub(crate) fn set_limits(&mut self, limits: &Limits) {
        self.limits.clone_from(limits);
    }

    pub(crate) fn write(&mut self, ticket: impl Into<Asker>, command: Command, deadline: Instant) {
        self.add_write(Purpose::Asked(ticket.into()), command.into(), deadline);
    }

    pub(crate) fn batch(&mut self, ticket: impl Into<Asker>, batch: Batch, deadline: Instant) {
        match batch.into_operations() {
            Ok(operations) => {
                self.add_write(Purpose::Asked(ticket.into()), Content::Batch(operations), deadline)
            }
            Err(why) => {
                self.metrics.writes_refused += 1;
                self.answer(ticket, Answer::Batched(Err(Refusal::BadBatch { why }.into())));
            }
        }
    }

    fn add_write(&mut self, purpose: Purpose, content: Content, deadline: Instant) {
        self.metrics.proposals_received += 1;
        let seq = self.floor + self.writes.len() as u64;
        if purpose.is_limited() {
            if let Err(refusal) = self.admit(&content, deadline) {
                self.metrics.writes_refused += 1;
                self.overloads += u64::from(matches!(refusal, Refusal::Overloaded { .. }));
                return self.report_end(purpose, &content, Err(refusal.into()));
            }
            self.pending_writes += 1;
            self.pending_bytes += content.payload();
        }
        self.kept_results.add(seq, &content);
        self.note_deadline(deadline);
        let write = PendingWrite {
            purpose,
            content,
            deadline,
            asked: self.now,
            since: self.now,
            ahead: 0,
            attempt: 0,
            sent: false,
            in_doubt: false,
        };
        if let Some(write) = self.writes.push_back_mut(Some(write)) {
            self.to_send.insert(seq, write);
        }
    }

    fn admit(&self, content: &Content, deadline: Instant) -> Result<(), Refusal> {
        check_size(content, &self.limits)?;
        lock_keys::check_write(content)?;
        // The window of sequence numbers also includes completed writes after the first pending
        // one.
        let is_full = self.pending_writes >= self.limits.max_writes;
        mutate!(is_full, PendingUnbounded => false);
        if is_full || self.writes.len() >= self.span {
            return Err(Refusal::Overloaded { limit: "maxWrites" });
        }
        if !self.kept_results.have_room_for(content, &self.limits) {
            return Err(Refusal::Overloaded { limit: "maxOperations" });
        }
        if self.pending_bytes + content.payload() > self.limits.max_write_bytes {
            return Err(Refusal::Overloaded { limit: "maxWriteBytes" });
        }
        self.check_queue(content, deadline)
    }

    pub(crate) fn read(&mut self, ticket: Asker, what: Wanted, by_lease: bool, deadline: Instant) {
        self.metrics.read_barriers_requested += 1;
        if self.reads.len() >= self.limits.max_reads {
            self.metrics.read_barriers_failed += 1;
            let error = Error::Refused(Refusal::Overloaded { limit: "maxReads" });
            return self.answer(ticket, what.failed(error));
        }
        self.note_deadline(deadline);
        self.reads.push(PendingRead { ticket, what, by_lease, deadline });
    }

    fn note_deadline(&mut self, deadline: Instant) {
        self.earliest = Some(self.earliest.map_or(deadline, |earliest| earliest.min(deadline)));
    }

    /// Sets the leader that requests are sent to. Writes that were sent on the former route may or
    /// may not take effect.
    #[inline]
    pub(crate) fn set_route(&mut self, route: Option<Route>) {
        if self.route != route {
            self.change_route(route);
        }
    }

    #[cold]
    fn change_route(&mut self, route: Option<Route>) {
        self.route = route;
        self.to_send.clear();
        self.window.open(self.now);
        for (seq, write) in (self.floor..).zip(&mut self.writes) {
            if let Some(write) = write {
                let in_doubt = write.in_doubt || write.sent;
                mutate!(in_doubt, InDoubtForgotten => write.in_doubt);
                write.in_doubt = in_doubt;
                write.sent = false;
                self.to_send.insert(seq, write);
            }
        }
        if let Session::Wanted { asked } = &mut self.session {
            *asked = false;
        }
        self.reads.repeat_request();
        // Without a leader to ask, a read may still reach the index that it has.
        if self.route.is_some() {
            self.reads.repeat_granted();
        }
    }

    pub(crate) fn route(&self) -> Option<&Route> {
        self.route.as_ref()
    }

    /// Returns `true` if there is no write, read or session request to send to the leader now.
    pub(crate) fn has_nothing_to_send(&self) -> bool {
        self.to_send.first().is_none()
            && self.session != Session::Wanted { asked: false }
            && !self.reads.are_waiting()
    }

    /// Returns the next write to send to the leader, with the number of the attempt.
    #[inline]
    pub(crate) fn next_to_send(&mut self) -> Option<(Write, u32)> {
        let Session::Open(session) = self.session else { return None };
        loop {
            let seq = self.to_send.first()?;
            let floor = self.low_water_mark(seq)?;
            mutate!(floor, FloorTooHigh => floor.max(seq));
            let is_full = self.window.is_full();
            let Some(write) = self.pending(seq) else {
                self.to_send.pop();
                continue;
            };
            if is_full && !write.is_urgent() {
                return None;
            }
            let (write, attempt) =
                (Write { session, seq, floor, content: write.content.clone() }, write.attempt + 1);
            return Some((
                if self.former.is_some() { self.with_former_number(write) } else { write },
                attempt,
            ));
        }
    }

    /// Marks the write that `next_to_send` returned as sent.
    pub(crate) fn was_sent(&mut self) {
        let Some(seq) = self.to_send.pop() else { return };
        if let Some(write) = find(&mut self.writes, self.floor, seq) {
            if !write.sent {
                self.window.sent(write, self.now);
            }
            write.sent = true;
            write.attempt += 1;
            if write.attempt > 1 {
                self.metrics.write_retries += 1;
            }
        }
    }

    /// The write that `next_to_send` returned was rejected before it was in any log.
    pub(crate) fn was_rejected(&mut self, why: WriteRejection) {
        if let Some(seq) = self.to_send.pop() {
            self.reject(seq, why);
        }
    }

    /// The write that `next_to_send` returned is of a level that the cluster does not take yet.
    pub(crate) fn was_too_new(&mut self, why: String) {
        self.was_refused(Refusal::NotYet { why });
    }

    /// The write that `next_to_send` returned was refused before it was in any log.
    pub(crate) fn was_refused(&mut self, refusal: Refusal) {
        if let Some(seq) = self.to_send.pop() {
            self.reject_with(seq, Some(refusal));
        }
    }

    /// A leader reports that this attempt is in no log.
    pub(crate) fn refused(&mut self, seq: u64, attempt: u32, why: WriteRejection) {
        if self.is_current(seq, attempt) {
            self.reject(seq, why);
        }
    }

    /// This attempt is in no log. Without a refusal, the write is sent again after a pause. Returns
    /// `false` if the write has ended, or another attempt is under way.
    pub(crate) fn refused_with(
        &mut self,
        seq: u64,
        attempt: u32,
        refusal: Option<Refusal>,
    ) -> bool {
        let is_current = self.is_current(seq, attempt);
        if is_current {
            self.reject_with(seq, refusal);
        }
        is_current
    }

    /// Returns whether a reply belongs to the current attempt, which is over then. If it belongs to
    /// an earlier one, the current one may still take effect.
    fn is_current(&mut self, seq: u64, attempt: u32) -> bool {
        match find(&mut self.writes, self.floor, seq) {
            Some(write) if write.sent && write.attempt == attempt => {
                write.sent = false;
                self.window.rejected(write);
                true
            }
            Some(_) | None => false,
        }
    }

    pub(crate) fn set_full_disks(&mut self, full: Vec<NodeId>) {
        self.full_disks = full;
    }

    fn no_room(&self) -> Refusal {
        let leader = match &self.route {
            Some(Route::There(leader, _)) => leader,
            Some(Route::Here(_)) | None => &self.id,
        };
        match self.full_disks.contains(leader) || self.full_disks.is_empty() {
            true => Refusal::DiskFull,
            false => Refusal::NoRoom { full: self.full_disks.clone() },
        }
    }

    fn reject(&mut self, seq: u64, why: WriteRejection) {
        let limits = (self.limits.log_bytes, self.limits.max_value);
        let no_room = self.no_room();
        let Some(write) = self.pending(seq) else { return };
        let refusal = match why {
            // The write can go to the next leader.
            WriteRejection::NotLeader => None,
            WriteRejection::Overloaded => Some(Refusal::Overloaded { limit: "maxUncommitted" }),
            WriteRejection::DiskFull => Some(no_room),
            WriteRejection::LogFull => Some(Refusal::LogFull { limit: limits.0 }),
            WriteRejection::Invalid => {
                let size = write.content.payload();
                Some(Refusal::TooLarge { what: "write", size, limit: limits.1 })
            }
        };
        self.reject_with(seq, refusal);
    }

    /// This attempt is in no log. The write ends with the refusal. Without one, it is sent again
    /// after a pause, and also if an earlier attempt may take effect and the reason concerns all
    /// writes.
    fn reject_with(&mut self, seq: u64, refusal: Option<Refusal>) {
        let Some(write) = find(&mut self.writes, self.floor, seq) else { return };
        let is_refused_alone =
            write.in_doubt && refusal.as_ref().is_some_and(Refusal::concerns_one_write);
        mutate!(is_refused_alone, RefusedRetryWaits => false);
        let error = match refusal {
            Some(full @ Refusal::LogFull { .. })
                if write.may_wait_for_room(self.now + self.to_send.pause) =>
            {
                self.to_send.insert(seq, write);
                return self.wait_for_room(seq, &full);
            }
            Some(refusal) if !write.in_doubt => Error::Refused(refusal),
            // It must not wait while later writes are taken: they would run out of sequence
            // numbers.
            Some(refusal) if write.is_abandoned() || is_refused_alone => {
                Error::Unknown(Doubt::RetryRefused { why: refusal.to_string() })
            }
            refusal => {
                self.to_send.insert(seq, write);
                refusal
                    .into_iter()
                    .for_each(|refusal| self.refuse_writes_after(seq, &refusal, |_| true));
                return self.pause();
            }
        };
        self.end_write(seq, Err(error));
    }

    /// Advances the clock. Rejected writes are sent again after the pause.
    #[inline(always)]
    pub(crate) fn wake(&mut self, now: Instant) {
        self.now = now;
        self.reads.wake(now);
        self.keep_leases();
        self.resume();
    }

    /// The first entry of the leader's term was applied. The leader now takes what it has rejected
    /// before.
    pub(crate) fn leader_is_established(&mut self) {
        self.to_send.shorten_pause(self.now);
        self.resume();
    }

    fn resume(&mut self) {
        if self.to_send.resume(self.now)
            && let Session::Wanted { asked } = &mut self.session
        {
            *asked = false;
        }
    }

    /// The state was replaced by a snapshot. It contains the results of writes in our session that
    /// were applied; the others are still pending.
    pub(crate) fn absorbed(&mut self, kv: &Machine, own: &Owner) {
        let sessions = kv.sessions();
        match self.session {
            Session::Open(id) if sessions.owner(id) == Some(own) => {
                for seq in self.sequence_numbers() {
                    if let Some(write) = self.pending(seq)
                        && let Some(result) = sessions.answer(id, seq)
                    {
                        let result = kv.for_sender(&write.content, result);
                        self.end_with_result(seq, result);
                    } else if sessions.is_stale(id, seq) {
                        self.end_if_skipped(seq);
                    }
                }
            }
            Session::Open(_) => self.session_lost(),
            // The snapshot may include the entry that opens our session. Requesting it again
            // returns the same session.
            Session::Wanted { .. } => {
                self.session =
                    sessions.of(own).map_or(Session::Wanted { asked: false }, Session::Open);
                if let Session::Wanted { asked } = &mut self.session
                    && is(Mutant::AbsorbedOpeningForgotten)
                {
                    *asked = true;
                }
            }
            Session::Closed => {}
        }
    }

    /// A write of a session was applied, or found to be a duplicate.
    pub(crate) fn decided(&mut self, session: SessionId, seq: u64, decision: Decision) {
        if self.session != Session::Open(session) {
            return;
        }
        match decision {
            Decision::First(result) => self.end_with_result(seq, result),
            Decision::Repeated(result) => {
                self.metrics.duplicates_skipped += 1;
                self.end_with_result(seq, result);
            }
            Decision::Stale => {
                self.metrics.duplicates_skipped += 1;
                self.end_if_skipped(seq);
            }
            Decision::NoSession => {
                let Some(write) = self.pending(seq) else { return };
                let error = if write.in_doubt {
                    Error::Unknown(Doubt::SessionEnded)
                } else {
                    Error::Refused(Refusal::SessionEnded)
                };
                self.end_write(seq, Err(error));
            }
        }
    }

    fn sequence_numbers(&self) -> core::ops::Range<u64> {
        self.floor..self.floor + self.writes.len() as u64
    }

    fn pending(&mut self, seq: u64) -> Option<&mut PendingWrite> {
        find(&mut self.writes, self.floor, seq)
    }

    #[inline(always)]
    fn end_with_result(&mut self, seq: u64, result: WriteResult) {
        let result = if self.former.is_some() {
            self.without_former_session(seq, result)
        } else {
            Ok(result)
        };
        self.end_write(seq, result);
    }

    fn end_write(&mut self, seq: u64, result: Result<WriteResult, Error>) {
        let Some(place) = seq.checked_sub(self.floor).and_then(|place| usize::try_from(place).ok())
        else {
            return;
        };
        let Some(slot) = self.writes.get_mut(place) else { return };
        if let Some(write) = slot.as_ref().filter(|write| write.sent) {
            self.window.ended(write, self.now);
        }
        let Some(write) = slot.take() else { return };
        if write.purpose.is_limited() {
            self.pending_writes -= 1;
            self.pending_bytes -= write.content.payload();
            if result.is_err() && is(Mutant::PendingBytesLeak) {
                self.pending_bytes += write.content.payload();
            }
        }
        while let Some(None) = self.writes.front() {
            self.writes.pop_front();
            self.floor += 1;
        }
        self.note_end(seq, &write, &result);
        self.kept_results.end_below(self.floor);
        // Without a leader, nothing else removes completed writes from the queue.
        self.to_send.skip_below(self.floor);
        match &result {
            Ok(_) => {
                self.metrics.proposals_committed += 1;
                self.window.last_success = Some(self.now);
            }
            Err(Error::Refused(refusal)) => {
                self.metrics.writes_refused += 1;
                self.overloads += u64::from(matches!(refusal, Refusal::Overloaded { .. }));
            }
            Err(Error::Unknown(_)) => self.metrics.writes_unknown += 1,
        }
        self.report_end(write.purpose, &write.content, result);
    }

    /// Passes on the result of a write.
    fn report_end(
        &mut self,
        purpose: Purpose,
        content: &Content,
        result: Result<WriteResult, Error>,
    ) {
        let ticket = match purpose {
            Purpose::Asked(asker) => asker,
            Purpose::Lease(write) => return self.lease_write_ended(*write, result),
        };
        let answer = match result.map(WriteResult::into_batch) {
            Ok(Err(outcome)) => Answer::Written(Ok(outcome)),
            Ok(Ok(result)) => match content {
                Content::Batch(_) => Answer::Batched(Ok(result)),
                // A client sends a command as a batch.
                Content::Command(command) => {
                    Answer::Written(command.outcome(&result).ok_or_else(|| {
                        let why = "the answer does not fit the write".into();
                        Error::Unknown(Doubt::Deadline { why })
                    }))
                }
            },
            Err(error) => match content {
                Content::Command(_) => Answer::Written(Err(error)),
                Content::Batch(_) => Answer::Batched(Err(error)),
            },
        };
        self.answer(ticket, answer);
    }

    /// Returns the number of a read-index request that has to be sent to the leader now, for all
    /// waiting reads, and whether a lease is enough.
    #[inline]
    pub(crate) fn take_read_index_request(&mut self) -> Option<(u64, bool)> {
        self.route.as_ref()?;
        self.reads.take_read_index_request(self.now)
    }

    /// The leader has answered a read-index request. `None` means that it does not lead.
    pub(crate) fn question_answered(&mut self, question: u64, index: Option<Index>) {
        self.reads.answered(question, index, self.now + self.to_send.pause);
    }

    pub(crate) fn has_granted_reads(&self) -> bool {
        self.reads.are_granted()
    }

    /// Returns the reads that can be answered now that the entries up to `applied` are applied.
    pub(crate) fn take_granted(&mut self, applied: Index) -> Vec<(Asker, Wanted)> {
        self.reads.take_granted(applied)
    }

    /// Lets the backups that could be answered now wait for the entry after `applied`.
    pub(crate) fn hold_backups(&mut self, applied: Index) {
        self.reads.hold_backups(applied);
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        earlier(
            earlier(self.earliest, self.to_send.pause_until()),
            earlier(self.reads.again_at(), self.leases.deadline()),
        )
    }

    /// Returns the number of pending writes, their size in bytes, and the number of pending reads.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn burden(&self) -> (usize, usize, usize) {
        (self.pending_writes, self.pending_bytes, self.reads.len())
    }

    /// Returns the highest index that a read waits for.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn highest_read_index(&self) -> Option<Index> {
        self.reads.highest_granted()
    }

    /// Refuses a request before anything is done for it.
    pub(crate) fn refuse(
        &mut self,
        ticket: impl Into<Asker>,
        request: &Request,
        why: impl Into<Error>,
    ) {
        if matches!(request, Request::Write(_) | Request::Batch(_)) {
            self.metrics.writes_refused += 1;
        }
        self.answer(ticket, request.refused(why));
    }

    pub(crate) fn answer(&mut self, ticket: impl Into<Asker>, answer: Answer) {
        self.answers.push_back((ticket.into(), answer));
    }

    pub(crate) fn next_answer(&mut self) -> Option<(Asker, Answer)> {
        self.answers.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::types::Ticket;

    pub(super) fn at(seconds: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(seconds)
    }

    /// Returns the requests of a leader whose session is open.
    pub(super) fn requests() -> PendingRequests {
        let settings =
            Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
        let mut requests = PendingRequests::new(&settings);
        requests.set_route(Some(Route::Here(Term(1))));
        requests.want_session();
        assert!(requests.take_session_request());
        requests.session_opened(Some(1));
        requests
    }

    #[test]
    fn a_sent_write_outlives_late_requests_for_a_session() {
        let mut requests = requests();
        requests.write(Ticket(1), Command::delete("k"), at(1));
        requests.next_to_send().expect("it is sent");
        requests.was_sent();
        // A second request of this process is refused.
        requests.session_rejected(WriteRejection::LogFull);
        assert!(requests.next_answer().is_none());
        // One of a former process is granted.
        requests.session_replaced();
        assert!(requests.take_session_request());
        requests.session_opened(Some(2));
        assert_eq!(
            requests.next_to_send().map(|(write, _)| (write.session, write.seq)),
            Some((2, 1))
        );
    }

    /// Without a leader, the numbers of expired writes must not accumulate.
    #[test]
    fn expired_writes_are_removed_without_a_leader() {
        let settings =
            Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
        let mut requests = PendingRequests::new(&settings);
        for number in 1..1000 {
            let now = Instant::ZERO + Duration::from_millis(number);
            requests.write(Ticket(number), Command::Delete { key: "k".into() }, now);
            requests.wake(now);
            requests.expire(&Refusal::Stopped);
            assert!(requests.next_answer().is_some());
        }
        assert!(requests.to_send.first().is_none());
    }
}
