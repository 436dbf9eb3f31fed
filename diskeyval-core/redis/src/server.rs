//! Carries out the requests of all clients of a node.
//!
//! ```text
//!                   ┌─▶ blind write ───────────────────────────▶ batch ──▶ reply
//! bytes ─▶ dispatch ┼─▶ queue ─▶ view ─▶ pipeline ─▶ group ───▶ commit ─▶ reply
//!                   │     ▲                 │          │          │
//!                   │     └── retry ◀── long request, blocked, conflict
//!                   └─▶ reply of the connection itself
//! ```
//!
//! A client has one thing in flight, so its requests are carried out in their order. While a batch
//! or a view is in flight, the clients for the next one are gathered: the more clients there are,
//! the less each request costs.

mod blind_writes;
mod callers;
mod clients;
mod commits;
mod connection;
mod dispatch;
mod errors;
mod jobs;
mod listings;
mod lookahead;
mod majority;
mod pipeline;
mod reservations;
mod sentinel;
mod separation;
mod session;
mod subscriptions;
mod surveys;
mod timings;
mod views;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use diskeyval_proto::internal::{BuildIdHasher, Callers, JournalPage, JournalScope, millis};
use diskeyval_proto::{Batch, BatchResult, Error, Instant, NodeId, Position, Read, View, Watched};
use hashbrown::HashMap;

use crate::commands::{Flush, Settings, Shared};
use crate::log::log;
use crate::protocol::{Reply, Unwritten};
use crate::users::Users;
use crate::{ClientId, RequestId};
use blind_writes::{BlindWrites, WriteBatch};
use commits::{Commit, Commits};
use connection::{Activity, Connection, SHARE};
pub use jobs::{Job, JobResult};
use majority::Majority;
use reservations::Reservations;
use sentinel::Sentinel;
pub use session::Endpoints;
use session::Session;
use subscriptions::Deliveries;
use surveys::{OpenSurvey, Surveys};
use views::{Queue, Queues};

/// A client waits at most so long for the batch or view in flight. Then the next one is sent beside
/// it, so that a far majority costs one round trip. Times are whole milliseconds, so this is at
/// least one.
const MAX_GATHERING: Duration = Duration::from_millis(2);

/// For how long a client that sends and does not read may hold as much as is kept for it. Also for
/// how long a silent client may hold memory that others lack.
const MAX_BLOCKED: Duration = Duration::from_secs(30);

/// The refusal of a large request while the buffers are full.
const BUFFERS_FULL: &str =
    "TRYAGAIN the clients of this node have sent too much at once (limit `bufferBytes`)";

/// A request to the node, or to another thread.
#[derive(Debug)]
pub enum Ask {
    /// Reads all keys with this consistency.
    View(Read),
    /// Commits a batch.
    Batch(Batch),
    /// Commits batches as the links of a chain: in each, the expected revision 0 stands for the
    /// revision of the one before.
    Chain(Vec<Batch>),
    /// Returns the updates of all keys after a position, without waiting for any.
    Updates(Position),
    /// Waits for the next page of the journal, or ends the journal.
    Journal(Option<JournalScope>),
    /// Finds out to which members the node is connected.
    Members,
    /// Asks the Redis servers of the other nodes a question.
    Survey(Bytes),
    /// Replies to the question with this number in a page of the journal.
    ReplyToSurvey(u64, Bytes),
    /// Runs a long request on another thread.
    Run(Box<Job>),
}

/// The answer of the node.
#[derive(Debug)]
pub enum Answer {
    /// The answer to [`Ask::View`].
    Viewed(Result<View, Error>),
    /// The answer to [`Ask::Batch`].
    Batched(Result<BatchResult, Error>),
    /// The answer to [`Ask::Chain`]: the result of each link.
    Chained(Vec<Result<BatchResult, Error>>),
    /// The answer to [`Ask::Updates`].
    Updates(Result<Watched, Error>),
    /// The answer to [`Ask::Journal`].
    Journal(Result<Box<JournalPage>, Error>),
    /// The answer to [`Ask::Members`]: each other member, and whether there is a connection to it.
    Members(Result<BTreeMap<NodeId, bool>, Error>),
    /// The answer to [`Ask::Survey`]: the reply of each node that has subscribers. Without replies,
    /// also that to [`Ask::ReplyToSurvey`].
    Surveyed(Result<Vec<Bytes>, Error>),
    /// The answer to [`Ask::Run`]. `None`: no thread could run the request.
    Ran(Option<Box<JobResult>>),
}

/// What the answer to a request is for.
#[derive(Debug)]
enum InFlight {
    Writes(WriteBatch),
    /// The writes are committed, and a counter has refused its value. A view shows whether that is
    /// a hash.
    Types(WriteBatch),
    /// The writes were refused for the quota. A view shows which of them do not grow the state.
    OverQuota(WriteBatch, Error),
    /// A view, and the clients that wait for it.
    View(Queue, Vec<ClientId>),
    Commit(Commit),
    /// The updates between the view and the commit of a block that lists keys.
    Listings(pipeline::Attempt),
    /// The batch that makes the reservation of this node.
    Reservation,
    /// A view that shows whose turn it is.
    Turn,
    Flush(ClientId, Flush),
    Job(ClientId),
    /// A job that lists the keys of a committed block again.
    Relisting(pipeline::Attempt),
    Journal,
    /// A view that only shows that there is a majority.
    Probe,
    Members,
    Survey(OpenSurvey),
    ReplyToSurvey,
}

/// The state of all Redis clients of one node.
#[derive(Debug)]
pub struct Server {
    shared: Shared,
    /// The monotonic time, in whole milliseconds.
    now: Instant,
    /// For how long a request is retried.
    timeout: Duration,
    connections: HashMap<ClientId, Connection, BuildIdHasher>,
    /// The clients whose next request can perhaps be carried out.
    ready: VecDeque<ClientId>,
    /// The clients that have something to read.
    answered: Vec<ClientId>,
    /// The clients for which nothing can be done until they read, and since when.
    blocked: BTreeMap<ClientId, Instant>,
    /// The stalled clients whose sockets are tried once more, before they are disconnected.
    suspects: Vec<ClientId>,
    /// The memory of all connections, in bytes.
    buffered: usize,
    last_request: RequestId,
    asks: Vec<(RequestId, Ask)>,
    in_flight: BTreeMap<RequestId, InFlight>,
    /// Whether something has happened that makes no client ready, but may let a queue go on.
    has_changed: bool,
    writes: BlindWrites,
    queues: Queues,
    /// Committed blocks whose lists wait for the thread of long requests.
    relistings: VecDeque<pipeline::Attempt>,
    commits: Commits,
    reservations: Reservations,
    deliveries: Deliveries,
    surveys: Surveys,
    majority: Majority,
    sentinel: Sentinel,
    /// What closed connections have done.
    former_callers: Callers,
    stopwatch: Option<timings::Stopwatch>,
}

impl Server {
    /// Creates a server without clients. `timeout` is the time limit of a request, and `random` any
    /// number.
    pub fn new(settings: Settings, timeout: Duration, since_1970: Duration, random: u64) -> Server {
        Server {
            reservations: Reservations::new(&settings.node, timeout),
            shared: Shared::new(settings, millis(since_1970), random),
            now: Instant::ZERO,
            timeout,
            connections: HashMap::default(),
            ready: VecDeque::new(),
            answered: Vec::new(),
            blocked: BTreeMap::new(),
            suspects: Vec::new(),
            buffered: 0,
            last_request: RequestId::default(),
            asks: Vec::new(),
            in_flight: BTreeMap::new(),
            has_changed: false,
            writes: BlindWrites::default(),
            queues: Queues::default(),
            relistings: VecDeque::new(),
            commits: Commits::default(),
            deliveries: Deliveries::default(),
            surveys: Surveys::default(),
            majority: Majority::default(),
            sentinel: Sentinel::default(),
            former_callers: Callers::default(),
            stopwatch: None,
        }
    }

    /// Sets the monotonic time and the time of day. Both count in whole milliseconds.
    pub fn set_time(&mut self, now: Instant, since_1970: Duration) {
        self.stopwatch.iter_mut().for_each(|stopwatch| stopwatch.begin_turn(now));
        let now = Instant::ZERO + Duration::from_millis(millis(now.since(Instant::ZERO)));
        self.has_changed |= now != self.now;
        (self.now, self.shared.unix_ms) = (now, millis(since_1970));
        let late: Vec<ClientId> = self
            .blocked
            .iter()
            .filter(|(_, since)| **since + MAX_BLOCKED <= now)
            .map(|(id, _)| *id)
            .collect();
        late.into_iter().for_each(|id| self.give_up(id, "does not read what it has asked for"));
    }

    /// Returns when [`set_time`](Server::set_time) and [`work`](Server::work) have to be called at
    /// the latest.
    pub fn wakes_at(&self) -> Option<Instant> {
        let blocked = self.blocked.values().min().map(|since| *since + MAX_BLOCKED);
        let times = [
            blocked,
            self.writes.due_at(),
            self.queues.due_at(),
            self.reservations.due_at(),
            self.majority_due_at(),
        ];
        times.into_iter().flatten().min()
    }

    /// Adds a client.
    pub fn connect(&mut self, id: ClientId, endpoints: Endpoints) {
        self.connections.insert(id, Connection::new(Session::new(id, endpoints, &self.shared)));
        self.shared.clients = self.connections.len();
    }

    /// Notes the name by which a client has asked for this server in its TLS handshake.
    pub fn set_server_name(&mut self, id: ClientId, name: String) {
        self.connections
            .get_mut(&id)
            .into_iter()
            .for_each(|connection| connection.session.server_name = Some(name.clone()));
    }

    /// Removes a client. Its requests that have not begun are dropped.
    pub fn disconnect(&mut self, id: ClientId) {
        self.unsubscribe_departed(id);
        self.end_priority(id);
        if let Some(connection) = self.connections.remove(&id) {
            self.buffered -= connection.memory;
            self.keep_tally(&connection);
        }
        self.blocked.remove(&id);
        self.shared.disown(id);
        self.shared.clients = self.connections.len();
        self.has_changed = true;
    }

    /// Returns whether a client is to be read.
    pub fn wants_input(&self, id: ClientId) -> bool {
        self.connections
            .get(&id)
            .is_some_and(|connection| connection.wants_input(!self.are_buffers_full()))
    }

    /// Takes bytes that a client has sent.
    pub fn receive(&mut self, id: ClientId, bytes: &[u8]) {
        let is_full = self.are_buffers_full();
        let Some(connection) = self.connections.get_mut(&id) else { return };
        if is_full && connection.parser.len() > SHARE && connection.parser.lacks_bytes() {
            connection.parser.refuse(BUFFERS_FULL.into());
            self.shared.has_lacked_room = true;
        }
        if connection.unread.len() <= SHARE {
            connection.stalled_since = None;
        }
        connection.parser.push(bytes);
        connection.received += bytes.len() as u64;
        self.stopwatch.iter().for_each(|stopwatch| {
            connection.timings.note_arrival(connection.received, stopwatch.arrival)
        });
        self.ready.push_back(id);
    }

    /// A client has closed its side. Its complete requests are carried out and answered, and then
    /// the connection ends.
    pub fn end_input(&mut self, id: ClientId) {
        self.connections
            .get_mut(&id)
            .into_iter()
            .for_each(|connection| connection.has_input_ended = true);
        self.ready.push_back(id);
    }

    /// Returns the clients that have something to read since the last call. Some may be gone.
    pub fn take_answered(&mut self) -> Vec<ClientId> {
        core::mem::take(&mut self.answered)
    }

    /// Returns what a client is to read.
    pub fn unread(&self, id: ClientId) -> &[u8] {
        self.connections.get(&id).map_or(&[], |connection| &connection.unread)
    }

    /// A client has taken so many bytes.
    pub fn sent(&mut self, id: ClientId, bytes: usize) {
        if let Some(connection) = self.connections.get_mut(&id) {
            if connection.must_read_first() {
                connection.timings.restart(self.now);
            }
            connection.unread.advance(bytes);
            connection.stalled_since = None;
            if connection.unread.is_empty() && connection.unread.capacity() > SHARE {
                connection.unread = BytesMut::new();
            }
            self.blocked.remove(&id);
            self.ready.push_back(id);
        }
    }

    /// Returns whether the connection of a client ends now.
    pub fn has_ended(&self, id: ClientId) -> bool {
        self.connections
            .get(&id)
            .is_none_or(|connection| connection.is_closing && connection.unread.is_empty())
    }

    /// Returns `true` if the connection of a client ends without its unread replies.
    pub fn was_aborted(&self, id: ClientId) -> bool {
        self.connections.get(&id).is_some_and(|connection| connection.was_aborted)
    }

    /// Uses other users from now on. Connected clients get their new rights, or are disconnected if
    /// their user is gone.
    pub fn set_users(&mut self, users: Users) {
        self.send_away(|session| {
            let Some(user) = &mut session.caller.keyspace.user else { return false };
            users.get(&user.name).map(|found| user.clone_from(found)).is_none()
        });
        self.shared.settings.users = users;
    }

    /// Returns whether [`work`](Server::work) has something to do.
    pub fn has_work(&self) -> bool {
        self.has_changed
            || !self.ready.is_empty()
            || !self.asks.is_empty()
            || self.deliveries.has_work()
    }

    /// Gives each client a turn, and returns the requests to the node.
    pub fn work(&mut self) -> Vec<(RequestId, Ask)> {
        self.has_changed = false;
        self.finish_commits(u64::MAX);
        self.check_majority();
        self.deliver();
        let mut unfinished = Vec::new();
        while let Some(id) = self.ready.pop_front() {
            if !unfinished.contains(&id) && !self.take_turn(id) {
                unfinished.push(id);
            }
            self.measure(id);
        }
        self.ready.extend(unfinished);
        if !self.suspects.is_empty() {
            self.give_up_suspects();
        }
        if core::mem::take(&mut self.shared.has_lacked_room) {
            self.find_suspects();
        }
        self.send_due_writes();
        self.reserve();
        self.start_relisting();
        self.ask_views();
        self.ask_journal();
        self.ask_surveys();
        core::mem::take(&mut self.asks)
    }

    /// Takes an answer of the node.
    pub fn answered(&mut self, request: RequestId, answer: Answer) {
        self.has_changed = true;
        match &answer {
            Answer::Viewed(Err(error)) => self.note_error(error),
            Answer::Batched(result) => self.note_result(result),
            Answer::Chained(results) => results.iter().for_each(|result| self.note_result(result)),
            _ => {}
        }
        match (self.in_flight.remove(&request), answer) {
            (Some(InFlight::Writes(batch)), Answer::Batched(result)) => {
                self.on_writes(batch, [result])
            }
            (Some(InFlight::Writes(batch)), Answer::Chained(results)) => {
                self.on_writes(batch, results)
            }
            (Some(InFlight::Types(batch)), Answer::Viewed(view)) => {
                self.reply_to_writes(batch, view.ok())
            }
            (Some(InFlight::OverQuota(batch, error)), Answer::Viewed(view)) => {
                self.send_what_fits(batch, error, view.ok())
            }
            (Some(InFlight::View(queue, ids)), Answer::Viewed(view)) => {
                self.on_view(queue, ids, view)
            }
            (Some(InFlight::Commit(commit)), Answer::Batched(result)) => {
                self.commits.finished.push_back((commit, alloc::vec![result]))
            }
            (Some(InFlight::Commit(commit)), Answer::Chained(results)) => {
                self.commits.finished.push_back((commit, results))
            }
            (Some(InFlight::Listings(attempt)), Answer::Updates(watched)) => {
                self.on_updates(attempt, watched)
            }
            (Some(InFlight::Reservation), Answer::Batched(_)) => {
                self.reservations.is_asking = false
            }
            (Some(InFlight::Turn), Answer::Viewed(view)) => self.on_turn(view.ok()),
            (Some(InFlight::Flush(id, flush)), Answer::Batched(result)) => {
                self.on_flush(id, flush, result)
            }
            (Some(InFlight::Job(id)), Answer::Ran(result)) => self.on_job(id, result),
            (Some(InFlight::Relisting(attempt)), Answer::Ran(result)) => {
                self.on_relisting(attempt, result)
            }
            (Some(InFlight::Journal), Answer::Journal(page)) => {
                self.deliveries.add_page(request, page)
            }
            (Some(InFlight::Probe), Answer::Viewed(view)) => self.on_probe(view.is_ok()),
            (Some(InFlight::Members), Answer::Members(members)) => {
                members.into_iter().for_each(|members| self.sentinel.compare(members))
            }
            (Some(InFlight::Survey(open)), Answer::Surveyed(replies)) => {
                self.on_survey(open, replies)
            }
            (Some(InFlight::ReplyToSurvey), Answer::Surveyed(_)) => {}
            (in_flight, answer) => {
                log!(error, ?in_flight, ?answer, "an answer does not fit its request");
            }
        }
    }

    fn note_result(&mut self, result: &Result<BatchResult, Error>) {
        match result {
            Ok(_) => self.majority.confirm(),
            Err(error) => self.note_error(error),
        }
    }

    fn ask_chain(&mut self, links: Vec<Batch>, purpose: InFlight) {
        self.ask(
            <[Batch; 1]>::try_from(links).map_or_else(Ask::Chain, |[batch]| Ask::Batch(batch)),
            purpose,
        );
    }

    fn ask(&mut self, ask: Ask, purpose: InFlight) -> RequestId {
        let request = self.last_request.advance();
        self.asks.push((request, ask));
        self.in_flight.insert(request, purpose);
        request
    }

    /// Replies to the request that a client has in flight.
    fn finish(&mut self, id: ClientId, reply: &Reply) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.reply(reply);
            self.shared.requests += 1;
            self.set_idle(id);
        }
    }

    /// Lets a client read its replies, and go on with its next request.
    fn set_idle(&mut self, id: ClientId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.activity = Activity::Idle;
            self.answered.push(id);
            self.ready.push_back(id);
        }
    }

    /// Ends some connections, each after the reply to what it has in flight.
    fn send_away(&mut self, mut has_to_leave: impl FnMut(&mut Session) -> bool) {
        for (id, connection) in &mut self.connections {
            if has_to_leave(&mut connection.session) {
                connection.has_to_leave = true;
                self.ready.push_back(*id);
            }
        }
    }

    /// Ends a connection at once, and drops what its client has not read.
    fn abort(&mut self, id: ClientId) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        (connection.unread, connection.is_closing, connection.was_aborted) =
            (BytesMut::new(), true, true);
        (connection.unwritten, connection.changes) = (Unwritten::default(), None);
        self.answered.push(id);
        self.measure(id);
    }

    /// Aborts the connection of a client that takes too much memory.
    fn give_up(&mut self, id: ClientId, why: &str) {
        let Some(connection) = self.connections.get(&id) else { return };
        let (waiting, unread, address) = (
            connection.parser.len(),
            connection.unread.len(),
            &connection.session.endpoints.client,
        );
        log!(
            warn,
            "the Redis client at {address} is disconnected: it {why} ({waiting} bytes of requests \
             wait, and {unread} of answers)"
        );
        self.abort(id);
    }

    /// Begins to make room after a refusal. A socket reports room only when much of its buffer is
    /// free, so a slow reader can seem stalled. A write to each socket tells the two apart.
    #[cold]
    fn find_suspects(&mut self) {
        for (id, connection) in
            self.connections.iter().filter(|(_, connection)| connection.stalled_since.is_some())
        {
            self.answered.push(*id);
            if connection.is_stalled(self.now) {
                self.suspects.push(*id);
                self.has_changed = true;
            }
        }
    }

    /// Aborts the connections of the suspects whose sockets have taken nothing.
    #[cold]
    fn give_up_suspects(&mut self) {
        for id in core::mem::take(&mut self.suspects) {
            if self.connections.get(&id).is_some_and(|connection| connection.is_stalled(self.now)) {
                self.give_up(
                    id,
                    "holds memory that others lack, and for 30 s has neither read nor finished \
                     its request or MULTI",
                );
            }
        }
    }

    /// Notes how much memory a client takes, and whether it has to read before anything else can
    /// happen.
    fn measure(&mut self, id: ClientId) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let memory = connection.bytes();
        self.buffered = self.buffered + memory - core::mem::replace(&mut connection.memory, memory);
        let since = connection.stalled_since.unwrap_or(self.now);
        connection.stalled_since = connection.waits_for_client().then_some(since);
        let has_room = self.buffered <= self.shared.settings.buffer_bytes();
        let goes_on = !connection.is_closing
            && (!connection.must_read_first() || connection.wants_input(has_room));
        if goes_on || connection.unread.is_empty() {
            self.blocked.remove(&id);
        } else {
            self.blocked.entry(id).or_insert(self.now);
        }
    }

    fn are_buffers_full(&self) -> bool {
        self.buffered > self.shared.settings.buffer_bytes()
    }

    /// Returns the bytes that are left for replies.
    fn room(&self) -> usize {
        self.shared.settings.buffer_bytes().saturating_sub(self.buffered)
    }
}
