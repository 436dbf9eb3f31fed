//! The queues of clients that wait for a view, and what happens when it arrives.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;

use diskeyval_proto::internal::{PREFETCH_BATCH, ViewExt};
use diskeyval_proto::{BatchResult, Error, Instant, Read, View};

use super::callers::log_flush;
use super::connection::Request;
use super::errors::reply_text;
use super::pipeline::{self, Attempt, Executed, Turn};
use super::{Ask, BUFFERS_FULL, InFlight, MAX_GATHERING, Server, sentinel};
use crate::ClientId;
use crate::commands::{Call, Flush, Postponed, Run, ServerCommand, table};
use crate::protocol::{Failure, Reply, Words};
use crate::transaction::{Group, Groups, Transaction};

/// The clients of a queue share a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Queue {
    /// Readers, by the consistency that they want.
    Linearizable,
    Lease,
    Local,
    /// Requests that read and write. Their view waits a little for the commits in flight, which it
    /// would not show.
    Update,
    /// Requests that have had a view of a majority, or need none. Any later view will do, so this
    /// one takes no round trip.
    Retry,
    /// Long requests, one at a time.
    Long,
}

impl Queue {
    const ALL: [Queue; 6] =
        [Queue::Retry, Queue::Long, Queue::Linearizable, Queue::Lease, Queue::Local, Queue::Update];

    pub(super) fn of_reads(read: Read) -> Queue {
        match read {
            Read::Lease => Queue::Lease,
            Read::Local => Queue::Local,
            _ => Queue::Linearizable,
        }
    }

    fn read(self) -> Read {
        match self {
            Queue::Linearizable | Queue::Update => Read::Linearizable,
            Queue::Lease => Read::Lease,
            Queue::Local | Queue::Retry | Queue::Long => Read::Local,
        }
    }

    fn is_for_retries(self) -> bool {
        matches!(self, Queue::Retry | Queue::Long)
    }
}

#[derive(Debug, Default)]
struct Waiting {
    clients: VecDeque<ClientId>,
    /// When the next view is asked for although others are in flight.
    due_at: Option<Instant>,
    /// The views in flight; of [`Queue::Long`], also the running job.
    in_flight: usize,
}

#[derive(Debug, Default)]
pub(super) struct Queues([Waiting; Queue::ALL.len()]);

impl Queues {
    pub(super) fn push(&mut self, queue: Queue, id: ClientId, now: Instant) {
        let waiting = &mut self.0[queue as usize];
        waiting.clients.push_back(id);
        if waiting.due_at.is_none() && !queue.is_for_retries() {
            waiting.due_at = Some(now + MAX_GATHERING);
        }
    }

    pub(super) fn push_first(&mut self, queue: Queue, id: ClientId) {
        self.0[queue as usize].clients.push_front(id);
    }

    pub(super) fn due_at(&self) -> Option<Instant> {
        self.0.iter().filter_map(|waiting| waiting.due_at).min()
    }

    /// Returns `true` if clients wait for a view of this queue.
    pub(super) fn is_used(&self, queue: Queue) -> bool {
        let waiting = &self.0[queue as usize];
        !waiting.clients.is_empty() || waiting.in_flight > 0
    }

    /// Returns `true` if no job runs, and none is about to.
    pub(super) fn is_thread_free(&self) -> bool {
        self.0[Queue::Long as usize].in_flight == 0
    }

    pub(super) fn set_job_runs(&mut self, runs: bool) {
        self.0[Queue::Long as usize].in_flight = usize::from(runs);
    }
}

impl Server {
    pub(super) fn ask_views(&mut self) {
        for queue in Queue::ALL {
            let waiting = &mut self.queues.0[queue as usize];
            let is_free =
                waiting.in_flight == 0 && (queue != Queue::Update || self.commits.in_flight == 0);
            if waiting.clients.is_empty()
                || !is_free && waiting.due_at.is_none_or(|due| self.now < due)
            {
                continue;
            }
            let count = if queue == Queue::Long { 1 } else { waiting.clients.len() };
            let ids: Vec<ClientId> = waiting.clients.drain(..count).collect();
            (waiting.due_at, waiting.in_flight) = (None, waiting.in_flight + 1);
            for id in ids.iter().filter(|_| !queue.is_for_retries()) {
                self.connections
                    .get_mut(id)
                    .into_iter()
                    .for_each(|connection| connection.confirmed = connection.received);
            }
            self.ask(Ask::View(queue.read()), InFlight::View(queue, ids));
        }
    }

    /// Asks for a view that no client waits for. It shows the reservations of other nodes.
    pub(super) fn ask_empty_view(&mut self) {
        self.queues.0[Queue::Local as usize].in_flight += 1;
        self.ask(Ask::View(Read::Local), InFlight::View(Queue::Local, Vec::new()));
    }

    /// Carries out the requests that have waited for a view.
    pub(super) fn on_view(
        &mut self,
        queue: Queue,
        mut ids: Vec<ClientId>,
        view: Result<View, Error>,
    ) {
        self.queues.0[queue as usize].in_flight -= 1;
        let view = match view {
            Ok(view) => view,
            Err(error) => {
                return ids
                    .into_iter()
                    .for_each(|id| self.refuse_waiting(id, queue, &reply_text(&error)));
            }
        };
        if queue.read() != Read::Local {
            self.majority.confirm();
        }
        self.finish_commits(view.revision());

        self.reservations.read(&view, self.now);
        self.shared.settings.quota = view.usage().quota;
        if let Some(bytes) = view.usage().new_buffer_bytes {
            self.shared.settings.buffer_bytes = Some(bytes.get() as usize);
        }
        ids.retain(|id| self.may_use(*id, queue, &view));
        if queue == Queue::Update && self.queues.is_used(Queue::Retry) {
            // New requests would overtake the retries, and block them again.
            return ids.into_iter().for_each(|id| self.queues.push(Queue::Retry, id, self.now));
        }
        if queue == Queue::Long {
            return ids.into_iter().for_each(|id| self.start_job(id, &view));
        }
        let (mut shared, mut first, mut last) = (Groups::default(), Vec::new(), Vec::new());
        for ids in ids.chunks(PREFETCH_BATCH) {
            view.prefetch(ids.iter().filter_map(|id| self.connections.get(id)?.next_key()));
            for id in ids {
                let commits_alone = self
                    .connections
                    .get(id)
                    .is_some_and(|connection| connection.retries.commits_alone);
                if commits_alone || !self.carry_out(*id, queue, &view, &mut shared) {
                    let mut own = Groups::default();
                    self.carry_out(*id, queue, &view, &mut own);
                    if commits_alone { &mut first } else { &mut last }.extend(own.finish());
                }
            }
        }
        for group in first.into_iter().chain(shared.finish()).chain(last) {
            self.submit(group, view.revision(), self.shared.unix_ms);
        }
        self.block_crowded_out();
    }

    /// Returns whether a client goes on with a view. After the node has lost its state, a retry
    /// needs a majority again. So does a local read that would take the missing keys of a loading
    /// node for absent.
    fn may_use(&mut self, id: ClientId, queue: Queue, view: &View) -> bool {
        let Some(connection) =
            self.connections.get_mut(&id).filter(|connection| !connection.is_closing)
        else {
            return false;
        };
        if queue == Queue::Local
            && view.usage().is_incomplete
            && !connection.reads_only_keys_of(view)
        {
            self.queues.push(Queue::Linearizable, id, self.now);
            return false;
        }
        let is_stale = queue.is_for_retries()
            && (view.revision() < connection.retries.revision || view.usage().is_incomplete);
        if is_stale {
            self.queues.push(Queue::Update, id, self.now);
        } else {
            connection.retries.revision = view.revision();
        }
        !is_stale
    }

    /// Carries out the next requests of a client. Returns `false` if they need a transaction
    /// without the changes of others.
    fn carry_out(
        &mut self,
        id: ClientId,
        queue: Queue,
        view: &View,
        groups: &mut Groups<Attempt>,
    ) -> bool {
        let Some(connection) = self.connections.get_mut(&id) else { return true };
        if let Some(key) =
            connection.retries.crowded_key.take().filter(|key| !groups.has_room_for(key))
        {
            self.commits.crowded_out.push((id, key));
            return true;
        }
        if let Some(Request::Command(words)) = connection.waiting.front()
            && let Ok(run @ (Run::Flush | Run::Server(_))) =
                table::of(words).map(|command| command.run)
            && let Some(Request::Command(words)) = connection.waiting.pop_front()
        {
            self.carry_out_alone(id, run, &words, view);
            return true;
        }
        let mut turn = Turn::default();
        loop {
            let follows_own = turn.uncommitted > 0;
            let Some(Executed { attempt, set, postponed, .. }) =
                self.execute(id, queue, view, groups, &mut turn)
            else {
                break;
            };
            match (set, postponed) {
                // Its lists would lack the changes of others in the same batch.
                (Some(set), _) if attempt.listings.is_some() => {
                    self.submit(
                        Group(alloc::vec![(attempt, set)]),
                        view.revision(),
                        self.shared.unix_ms,
                    );
                }
                (Some(set), _) => {
                    if let Err((attempt, key)) = groups.add(attempt, set, follows_own) {
                        self.put_back(attempt);
                        self.commits.crowded_out.extend((!follows_own).then_some((id, key)));
                        break;
                    }
                }
                (None, Some(Postponed::ChangesAgain)) => {}
                // The client goes on after the commit of its earlier requests.
                _ if follows_own => {}
                (None, Some(Postponed::NeedsOwnTransaction)) => return false,
                (None, Some(Postponed::NeedsThread)) => self.wait_for_thread(id, view.revision()),
                (None, Some(Postponed::NeedsSurvey)) => {
                    let topic = self.shared.effort.lacked_survey.take();
                    topic.into_iter().for_each(|topic| self.begin_survey(id, topic));
                }
                (None, None) => self.reply_to_attempt(attempt),
            }
            if postponed != Some(Postponed::ChangesAgain) {
                break;
            }
        }
        self.measure(id);
        true
    }

    /// Runs the next transaction of a client.
    fn execute(
        &mut self,
        id: ClientId,
        queue: Queue,
        view: &View,
        groups: &Groups<Attempt>,
        turn: &mut Turn,
    ) -> Option<Executed> {
        let (room, limits) = (self.room(), self.shared.settings.limits());
        let connection = self.connections.get_mut(&id)?;
        let first = connection.waiting.pop_front()?;
        let (keys, caller) = (
            Transaction::new(view, &groups.uncommitted, limits),
            connection.session.caller.clone(),
        );
        let began =
            self.stopwatch.as_ref().map(|stopwatch| (&stopwatch.clock, stopwatch.clock.now()));
        let call = Call::new(keys, &mut self.shared, caller, room);
        let executed = pipeline::execute(connection, first, call, queue != Queue::Local, turn);
        began
            .into_iter()
            .for_each(|(clock, began)| connection.note_execution(clock.now().since(began)));
        self.shared.requests += executed.answered;
        if executed.answered > 0 {
            self.end_retries(id);
            self.answered.push(id);
        }
        Some(executed)
    }

    /// Carries out a command that needs a view and no transaction.
    fn carry_out_alone(&mut self, id: ClientId, run: Run, words: &Words, view: &View) {
        let (limits, room) = (self.shared.settings.limits(), self.room());
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let session = &mut connection.session;
        let reply = match run {
            Run::Server(ServerCommand::Watch) => {
                session.watch(&words[1..], view, limits, room).unwrap_or_else(|why| {
                    self.shared.has_lacked_room |= why == BUFFERS_FULL;
                    session.note_refusal(table::of(words).ok(), &why);
                    Reply::Error(why)
                })
            }
            Run::Server(ServerCommand::Subscribe) => {
                return self.subscribe_confirmed(id, words, view.revision());
            }
            Run::Server(command) => self.server_command(id, command, words),
            _ => match Flush::new(&session.caller.keyspace, words, view, session.describe()) {
                Ok(flush) => return self.continue_flush(id, flush, None),
                Err(why) => Reply::Error(why),
            },
        };
        self.finish(id, &reply);
        self.measure(id);
    }

    /// Refuses all requests of a client that would have shared a view.
    fn refuse_waiting(&mut self, id: ClientId, queue: Queue, why: &Failure) {
        self.end_retries(id);
        self.deliveries.end_preparation(id);
        let limits = self.shared.settings.limits();
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let mut next = connection.waiting.pop_front();
        while let Some(request) = next.take() {
            let words = if let Request::Command(words) = &request { &words[..] } else { &[] };
            let command = words.first().and_then(|name| table::find(name));
            connection.session.note_refusal(command, why);
            connection.reply(&match command.map(|command| command.run) {
                Some(Run::Server(ServerCommand::Sentinel)) => {
                    sentinel::without_majority(words, why.clone())
                }
                _ => Reply::Error(why.clone()),
            });
            self.shared.requests += 1;
            let can_share = |session: &_, request: &_| {
                pipeline::can_share(session, request, queue != Queue::Local, limits)
            };
            if can_share(&connection.session, &request) && !connection.must_read_first() {
                next = connection.take_confirmed(limits.max_batch(), can_share);
            }
        }
        self.set_idle(id);
    }

    /// Deletes the next keys, or replies after the last. `last` is the revision of the batch
    /// before.
    fn continue_flush(&mut self, id: ClientId, mut flush: Flush, last: Option<u64>) {
        match flush.next(self.shared.settings.limits().max_batch()) {
            ops if ops.is_empty() => {
                if last.is_some() {
                    log_flush(&self.shared.settings.node, &flush.caller, flush.revision(), last);
                }
                self.finish(id, &Reply::OK);
            }
            ops => _ = self.ask(Ask::Batch(ops.into()), InFlight::Flush(id, flush)),
        }
    }

    pub(super) fn on_flush(
        &mut self,
        id: ClientId,
        flush: Flush,
        result: Result<BatchResult, Error>,
    ) {
        match result {
            Ok(done) => self.continue_flush(id, flush, Some(done.revision)),
            Err(error) => {
                log_flush(&self.shared.settings.node, &flush.caller, flush.revision(), None);
                self.finish(
                    id,
                    &Reply::Error(format!("UNKNOWN only some keys may be deleted: {error}").into()),
                );
            }
        }
    }
}
