//! Carries out the requests of all clients of a node.
//!
//! This part does no I/O. Bytes from clients and answers of the node go in; requests to the node, and bytes for clients, come
//! out.
//!
//! 1. A client has one thing under way, so its requests are carried out in their order. The others stay in its parser until
//!    there is room for their answers.
//! 2. Writes that need no read, of all clients, go to the node as one batch. All other requests wait for a view, which the
//!    clients share. While one of these is under way, the next is gathered: the more clients there are, the less each request
//!    costs.
//! 3. With a view, a client's next requests are carried out together (`portion.rs`). They commit what they change on condition
//!    that what they have read is still the same (`server/views.rs`).
//! 4. Each client gets one turn, and then the others get theirs.

mod quota;
mod views;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use diskeyval_proto::internal::{Action, BuildIdHasher, OpExt, millis};
use diskeyval_proto::{
    Batch, BatchResult, Error, Instant, MAX_OPERATIONS, OpResult, Position, Read, View, Watched,
};
use hashbrown::HashMap;

use super::claims::Claims;
use super::client::{Busy, Client, MOST_KEPT, MOST_UNREAD, Next, is_http};
use super::command::{self, Command, Run, Way};
use super::common::{Common, Settings};
use super::flush::Flush;
use super::hashes::is_hash;
use super::messages::Message;
use super::portion::{Done, Job};
use super::refusal::{in_words, is_cut_off, is_out_of_memory};
use super::reply::Reply;
use super::request::Words;
use super::round::{OPERATION, Shape, Writes};
use super::session::{self, Session};
use super::transaction::Failure;
use super::users::Users;
use crate::{ClientId, RequestId};
use views::{Commit, Lane};

/// For how long a client that sends and does not read may hold as much as is kept for it.
const PATIENCE: Duration = Duration::from_secs(30);

/// The refusal of a large request while the buffers are full.
const TOO_MUCH: &str = "TRYAGAIN the clients of this node have sent too much at once (limit `bufferBytes`)";

/// A request to the node, or to another thread.
#[derive(Debug)]
pub enum Ask {
    /// Reads all keys with this consistency.
    View(Read),
    /// Commits a batch.
    Batch(Batch),
    /// Waits for updates after a position.
    Watch(Position),
    /// Runs a long script on another thread.
    Run(Box<Job>),
}

/// The answer of the node.
#[derive(Debug)]
pub enum Answer {
    /// The answer to [`Ask::View`].
    Viewed(Result<View, Error>),
    /// The answer to [`Ask::Batch`].
    Batched(Result<BatchResult, Error>),
    /// The answer to [`Ask::Watch`].
    Watched(Result<Watched, Error>),
    /// The answer to [`Ask::Run`]. `None`: no thread could run the script.
    Done(Option<Box<Done>>),
}

/// The state of all Redis clients of one node.
#[derive(Debug)]
pub struct Server {
    common: Common,
    /// The monotonic time, in whole milliseconds.
    now: Instant,
    /// The time for a request.
    budget: Duration,
    clients: HashMap<ClientId, Client, BuildIdHasher>,
    /// The clients whose next request can perhaps be carried out.
    ready: VecDeque<ClientId>,
    /// The clients that have something to read.
    answered: Vec<ClientId>,
    gathered: Gathered,
    under_way: BTreeMap<RequestId, UnderWay>,
    asks: Vec<(RequestId, Ask)>,
    /// Whether the node is asked for updates. It is while there is a subscriber.
    is_watching: bool,
    claims: Claims,
    /// Whether the node has answered since the last turn. That can free a lane without making a client ready.
    has_heard: bool,
    /// How many bytes are here of all clients.
    held: usize,
    /// The clients for which nothing can be done until they read, and since when.
    blocked: BTreeMap<ClientId, Instant>,
    /// Until when refusals for the quota are expected.
    full_until: Instant,
}

/// What the next requests to the node will be.
#[derive(Debug, Default)]
struct Gathered {
    writes: Writes,
    /// The clients that wait for a view, by [`Lane`].
    lanes: [Vec<ClientId>; 5],
    last_number: RequestId,
}

impl Gathered {
    fn number(&mut self) -> RequestId {
        self.last_number.advance()
    }
}

#[derive(Debug)]
enum UnderWay {
    Writes(Writes),
    /// They are committed, and a counter has refused its value. The error depends on whether that is a hash.
    Types(Writes, BatchResult),
    /// They were refused for the quota. A view shows which of them do not grow the state.
    OverQuota(Writes, Error),
    /// A view, and who waits for it.
    View(Lane, Vec<ClientId>),
    Commit(Commit),
    Flush(ClientId, Flush),
    /// A long script of this client.
    Job(ClientId),
    Messages,
}

impl Server {
    /// Creates a server without clients. `budget` is the time limit of a request, and `random` any number.
    pub fn new(settings: Settings, budget: Duration, since_1970: Duration, random: u64) -> Server {
        let unix_ms = millis(since_1970);
        let mut gathered = Gathered::default();
        gathered.writes.number = gathered.number();
        Server {
            claims: Claims::new(&settings.node, budget),
            common: Common { settings, unix_ms, started: unix_ms, random, ..Common::default() },
            now: Instant::ZERO,
            budget,
            clients: HashMap::default(),
            ready: VecDeque::new(),
            answered: Vec::new(),
            gathered,
            under_way: BTreeMap::new(),
            asks: Vec::new(),
            is_watching: false,
            has_heard: false,
            held: 0,
            blocked: BTreeMap::new(),
            full_until: Instant::ZERO,
        }
    }

    /// Sets the monotonic time and the time of day. Both count in whole milliseconds.
    pub fn set_time(&mut self, now: Instant, since_1970: Duration) {
        let now = Instant::ZERO + Duration::from_millis(millis(now.since(Instant::ZERO)));
        (self.now, self.common.unix_ms) = (now, millis(since_1970));
        let is_late = |since: &Instant| *since + PATIENCE <= now;
        let late: Vec<ClientId> =
            self.blocked.iter().filter(|(_, since)| is_late(since)).map(|(id, _)| *id).collect();
        late.into_iter().for_each(|id| self.give_up(id, "does not read what it has asked for"));
    }

    /// Returns when [`set_time`](Server::set_time) has to be called at the latest.
    pub fn wakes_at(&self) -> Option<Instant> {
        let blocked = self.blocked.values().min().map(|since| *since + PATIENCE);
        blocked.into_iter().chain(Some(self.claims.again_at).filter(|at| *at > self.now)).min()
    }

    /// Ends the connection of a client, and drops what it has not read.
    fn give_up(&mut self, id: ClientId, why: &str) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        let (waiting, unread, address) = (client.parser.len(), client.unread.len(), &client.session.address);
        tracing::warn!(
            target: crate::LOG, "the Redis client at {address} is disconnected: it {why} ({waiting} bytes of requests wait, and {unread} of answers)"
        );
        (client.unread, client.is_closing, client.was_given_up) = (BytesMut::new(), true, true);
        self.answered.push(id);
        self.measure(id);
    }

    /// Notes how much memory a client takes, and whether it has to read before anything else can happen.
    fn measure(&mut self, id: ClientId) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        let memory = client.bytes();
        self.held = self.held + memory - core::mem::replace(&mut client.memory, memory);
        let may_keep = self.held <= self.common.settings.buffer_bytes();
        let goes_on = !client.is_closing && (!client.is_full() || client.wants_input(may_keep));
        if goes_on || client.unread.is_empty() {
            self.blocked.remove(&id);
        } else {
            self.blocked.entry(id).or_insert(self.now);
        }
    }

    fn are_buffers_full(&self) -> bool {
        self.held > self.common.settings.buffer_bytes()
    }

    /// Adds a client. `address` is its own address, and `local` the one that it has connected to.
    pub fn connect(&mut self, id: ClientId, address: String, local: String) {
        let session = Session::new(id, address, local, &self.common);
        self.clients.insert(id, Client::new(session));
        self.common.clients = self.clients.len();
    }

    /// A client has left. What it has asked for is carried out.
    pub fn disconnect(&mut self, id: ClientId) {
        let client = self.clients.remove(&id);
        client.iter().for_each(|client| client.session.leave(&mut self.common));
        self.held -= client.map_or(0, |client| client.memory);
        self.blocked.remove(&id);
        self.common.clients = self.clients.len();
    }

    /// Returns whether a client is to be read.
    pub fn wants_input(&self, id: ClientId) -> bool {
        self.clients.get(&id).is_some_and(|client| client.wants_input(!self.are_buffers_full()))
    }

    /// Takes bytes that a client has sent.
    pub fn receive(&mut self, id: ClientId, bytes: &[u8]) {
        let is_full = self.are_buffers_full();
        let Some(client) = self.clients.get_mut(&id) else { return };
        if is_full && client.parser.len() > MOST_UNREAD && client.parser.lacks_bytes() {
            client.parser.refuse(TOO_MUCH.into());
        }
        client.parser.push(bytes);
        self.ready.push_back(id);
    }

    /// Returns the clients that have something to read since the last call. Some may be gone.
    pub fn take_answered(&mut self) -> Vec<ClientId> {
        core::mem::take(&mut self.answered)
    }

    /// Returns what a client is to read.
    pub fn unread(&self, id: ClientId) -> &[u8] {
        self.clients.get(&id).map_or(&[], |client| &client.unread)
    }

    /// A client has taken so many bytes.
    pub fn sent(&mut self, id: ClientId, bytes: usize) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.unread.advance(bytes);
            if client.unread.is_empty() && client.unread.capacity() > MOST_UNREAD {
                client.unread = BytesMut::new();
            }
            self.blocked.remove(&id);
            self.ready.push_back(id);
        }
    }

    /// Returns whether the connection of a client ends now.
    pub fn has_ended(&self, id: ClientId) -> bool {
        self.clients.get(&id).is_none_or(|client| client.is_closing && client.unread.is_empty())
    }

    /// Returns `true` if the connection of a client ends without its unread replies.
    pub fn was_given_up(&self, id: ClientId) -> bool {
        self.clients.get(&id).is_some_and(|client| client.was_given_up)
    }

    /// Returns whether [`work`](Server::work) has something to do.
    pub fn has_work(&self) -> bool {
        self.has_heard || !self.ready.is_empty() || !self.asks.is_empty()
    }

    /// Gives each client a turn, and returns the requests to the node.
    pub fn work(&mut self) -> Vec<(RequestId, Ask)> {
        self.has_heard = false;
        while let Some(id) = self.ready.pop_front() {
            while self.serve(id) {}
            self.measure(id);
        }
        let is_writing = self.under_way.values().any(|under_way| matches!(under_way, UnderWay::Writes(_)));
        if !is_writing {
            self.send_writes();
        }
        self.ask_views();
        core::mem::take(&mut self.asks)
    }

    fn ask(&mut self, ask: Ask, under_way: UnderWay) {
        let number = self.gathered.number();
        self.asks.push((number, ask));
        self.under_way.insert(number, under_way);
    }

    fn send_writes(&mut self) {
        if self.gathered.writes.parts.is_empty() {
            return;
        }
        let next = Writes { number: self.gathered.number(), ..Writes::default() };
        let mut writes = core::mem::replace(&mut self.gathered.writes, next);
        let batch = Batch::from(core::mem::take(&mut writes.ops)).independent();
        self.ask(Ask::Batch(batch), UnderWay::Writes(writes));
        if self.claims.is_read_due(self.now) {
            self.ask(Ask::View(Read::Local), UnderWay::View(Lane::Local, Vec::new()));
        }
    }

    /// Begins with the next request of a client. Returns whether there may be another one.
    fn serve(&mut self, id: ClientId) -> bool {
        let Some(client) = self.clients.get_mut(&id) else { return false };
        if client.has_to_leave && client.is_free() && !client.is_closing {
            client.is_closing = true;
            self.answered.push(id);
        }
        if client.has_to_leave || client.is_closing || client.busy == Busy::Alone || client.is_full() {
            return false;
        }
        let Some(next) = client.take(self.common.settings.max_batch()) else { return false };
        let postponed = match next {
            Next::Request(words) if !is_http(&words[0]) => self.begin(id, words),
            next if !client.is_free() => Some(next),
            Next::Transaction(..) => {
                self.wait_for_view(id, Lane::Update);
                Some(next)
            }
            Next::Refused(why) => {
                client.refuse_request(why);
                self.has_answered(id);
                None
            }
            end => {
                if let Next::Mistake(mistake) = end {
                    client.refuse(format!("ERR Protocol error: {mistake}").into());
                }
                client.is_closing = true;
                self.answered.push(id);
                None
            }
        };
        let is_done = postponed.is_none();
        if let Some(client) = self.clients.get_mut(&id) {
            postponed.into_iter().for_each(|next| client.next.push_front(next));
        }
        is_done
    }

    /// Begins with a request. Returns what has to wait for a view, or until the request before is done.
    fn begin(&mut self, id: ClientId, words: Words) -> Option<Next> {
        let client = self.clients.get_mut(&id)?;
        let command =
            command::of(&words).and_then(|command| client.session.check(command, &words).map(|()| command));
        client.session.last = (command.as_ref().map_or("NULL", |command| command.name), self.common.unix_ms);
        // What can go with the last request of this client.
        if let (Ok(command @ Command { run: Run::Write(write), .. }), None) =
            (&command, &client.session.queue)
        {
            let resolved = client.session.space.resolve(command, &words);
            match self.write(id, &resolved, *write) {
                Written::Yes => return None,
                Written::Later => return Some(Next::Request(words)),
                Written::No => {}
            }
        }
        let client = self.clients.get_mut(&id)?;
        if !client.is_free() {
            return Some(Next::Request(words));
        }
        let read = client.session.read;
        let run = match command {
            Ok(command) => command.run,
            Err(why) => {
                client.refuse_request(why);
                self.has_answered(id);
                return None;
            }
        };
        match self.begin_alone(id, run, words) {
            Ok(Some(next)) => {
                self.wait_for_view(id, Lane::of(run, read));
                return Some(next);
            }
            Ok(None) => {}
            Err(why) => self.clients.get_mut(&id)?.refuse(why),
        }
        self.has_answered(id);
        None
    }

    /// A request is done.
    fn has_answered(&mut self, id: ClientId) {
        self.common.requests += 1;
        self.answered.push(id);
    }

    /// Answers a request that goes with no other one, or returns what needs a view.
    fn begin_alone(&mut self, id: ClientId, run: Run, words: Words) -> Result<Option<Next>, Failure> {
        let is_list = words[0].eq_ignore_ascii_case(b"client") && words[1].eq_ignore_ascii_case(b"list");
        let all = self.clients.values().map(|client| &client.session);
        let list = is_list.then(|| session::list(all, &words[2..], self.common.unix_ms));
        let is_full = self.are_buffers_full();
        let Some(client) = self.clients.get_mut(&id) else { return Ok(None) };
        let is_too_much =
            is_full && client.queued() + words.iter().map(Bytes::len).sum::<usize>() > MOST_UNREAD;
        let session = &mut client.session;
        let reply = match run {
            Run::Exec => {
                let queue = session.queue.take().ok_or("ERR EXEC without MULTI")?;
                let watched = core::mem::take(&mut session.watched);
                if queue.has_failed {
                    return Err("EXECABORT Transaction discarded because of previous errors.".into());
                }
                return Ok(Some(Next::Transaction(queue.requests, watched)));
            }
            Run::Quit => {
                client.is_closing = true;
                Reply::OK
            }
            Run::Session(run) if session.queue.is_none() || session.ends_queue(&words) => {
                list.unwrap_or_else(|| run(session, &mut self.common, &words))?
            }
            _ if session.queue.is_some() && is_too_much => {
                client.refuse_request(TOO_MUCH.into());
                return Ok(None);
            }
            _ if session.queue.is_some() => session.enqueue(words, self.common.settings.max_batch())?,
            _ => return Ok(Some(Next::Request(words))),
        };
        client.answer(&reply);
        Ok(None)
    }

    /// Adds a write to those of other clients, if it needs no read.
    fn write(&mut self, id: ClientId, words: &[Bytes], write: command::Write) -> Written {
        let Some(client) = self.clients.get_mut(&id) else { return Written::Yes };
        if !client.is_free() && client.busy != Busy::With(self.gathered.writes.number) {
            return Written::Later;
        }
        let most = self.common.settings.max_batch();
        let bytes = words.iter().map(|word| word.len() + OPERATION).sum::<usize>();
        // An operation has two words at most.
        if words.len() > 1 + 2 * MAX_OPERATIONS || bytes > most {
            return Written::No;
        }
        let mut ops = Vec::new();
        let checked = write(words, &mut self.common, &mut ops).and_then(|way| {
            for op in &ops {
                let value = if let Action::Set(value, _) = op.action() { value.len() } else { 0 };
                self.common.settings.check(op.key().len(), value)?;
            }
            Ok(way)
        });
        let shape = match checked {
            Ok(_) if self.claims.are_contested(ops.iter().map(|op| op.key()), self.now) => {
                return Written::No;
            }
            Ok(Way::Directly(shape)) if ops.len() <= MAX_OPERATIONS => shape,
            Ok(_) => return Written::No,
            Err(why) => {
                ops.clear();
                Shape::Is(Reply::Error(why))
            }
        };
        let writes = &self.gathered.writes;
        if writes.ops.len() + ops.len() > MAX_OPERATIONS || writes.bytes + bytes > most {
            let is_free = client.is_free();
            self.send_writes();
            if !is_free {
                return Written::Later;
            }
        }
        let is_memory_full = self.is_memory_full();
        let writes = &mut self.gathered.writes;
        let Some(client) = self.clients.get_mut(&id) else { return Written::Yes };
        match shape {
            Shape::Is(reply) if client.is_free() => {
                client.answer(&reply);
                self.has_answered(id);
            }
            shape => {
                client.busy = Busy::With(writes.number);
                writes.bytes += bytes;
                writes.add(id, shape, ops, is_memory_full);
            }
        }
        Written::Yes
    }

    /// Takes an answer of the node.
    pub fn answered(&mut self, number: RequestId, answer: Answer) {
        self.has_heard = true;
        if let Answer::Viewed(Err(error)) | Answer::Batched(Err(error)) = &answer
            && self.common.is_sentinel
            && is_cut_off(error)
        {
            // Libraries ask their sentinels again only when a connection ends.
            self.common.is_sentinel = false;
            self.send_away(|_| true);
        }
        match (self.under_way.remove(&number), answer) {
            (Some(UnderWay::Writes(writes)), Answer::Batched(Ok(result)))
                if result.results.contains(&OpResult::NotANumber) =>
            {
                self.ask(Ask::View(Read::Local), UnderWay::Types(writes, result));
            }
            (Some(UnderWay::Writes(writes)), Answer::Batched(Err(error))) if is_out_of_memory(&error) => {
                self.over_quota(writes, error);
            }
            (Some(UnderWay::OverQuota(writes, error)), Answer::Viewed(view)) => {
                self.send_what_fits(writes, &error, view.ok());
            }
            (Some(UnderWay::Writes(writes)), Answer::Batched(result)) => self.written(writes, result, None),
            (Some(UnderWay::Types(writes, result)), Answer::Viewed(view)) => {
                self.written(writes, Ok(result), view.ok())
            }
            (Some(UnderWay::View(lane, clients)), Answer::Viewed(view)) => self.viewed(lane, clients, view),
            (Some(UnderWay::Commit(commit)), Answer::Batched(result)) => self.committed(commit, &result),
            (Some(UnderWay::Flush(id, flush)), Answer::Batched(Ok(_))) => self.flush(id, flush),
            (Some(UnderWay::Flush(id, _)), Answer::Batched(Err(error))) => {
                self.finish(
                    id,
                    &Reply::Error(format!("UNKNOWN only some keys may be deleted: {error}").into()),
                );
            }
            (Some(UnderWay::Job(id)), Answer::Done(done)) => self.job_done(id, done),
            (Some(UnderWay::Messages), Answer::Watched(watched)) => self.deliver(watched),
            (under_way, answer) => {
                tracing::error!(target: crate::LOG, ?under_way, ?answer, "an answer does not fit its request")
            }
        }
    }

    fn written(&mut self, writes: Writes, result: Result<BatchResult, Error>, view: Option<View>) {
        let holds_hash = |key: &Bytes| {
            view.as_ref().and_then(|view| view.get(key)).is_some_and(|found| is_hash(&found.value))
        };
        let results = result.map(|result| result.results);
        let mut rest = results.as_ref().map_or(&[][..], |results| &results[..]);
        for (id, shape, ops) in writes.parts {
            let (own, others) = rest.split_at(ops.min(rest.len()));
            rest = others;
            let reply = match (shape, &results) {
                (Shape::Is(reply), _) => reply,
                (shape, Ok(_)) => shape.reply(own, holds_hash),
                (_, Err(error)) => Reply::Error(in_words(error)),
            };
            self.finish(id, &reply);
        }
    }

    /// Answers the request that a client has under way.
    fn finish(&mut self, id: ClientId, reply: &Reply) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.answer(reply);
            client.busy = Busy::No;
            self.has_answered(id);
            self.ready.push_back(id);
        }
    }

    /// Passes updates on to the clients that have subscribed to them.
    fn deliver(&mut self, watched: Result<Watched, Error>) {
        let subscribers = self.common.subscribers.clone();
        let (Ok(Watched::Updates { updates, position }), false) = (watched, subscribers.is_empty()) else {
            // They have missed something, and find out by this.
            self.send_away(|session| session.is_subscribed());
            self.is_watching = false;
            return;
        };
        for message in updates.iter().flat_map(Message::of) {
            for (pattern, ids) in subscribers.of(&message.channel) {
                let reply = message.reply(pattern);
                ids.iter().for_each(|id| self.push(*id, &message, &reply));
            }
        }
        self.ask(Ask::Watch(position), UnderWay::Messages);
    }

    fn push(&mut self, id: ClientId, message: &Message, reply: &Reply) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        if client.is_closing || !client.session.space.may_read(&message.subject) {
            return;
        }
        if client.unread.is_empty() {
            self.answered.push(id);
        }
        client.answer(reply);
        let unread = client.unread.len();
        self.measure(id);
        if unread > MOST_KEPT || unread > MOST_UNREAD && self.are_buffers_full() {
            self.give_up(id, "does not read its messages");
        }
    }

    /// Ends some connections, each after the answer to what it has under way.
    fn send_away(&mut self, mut has_to_leave: impl FnMut(&mut Session) -> bool) {
        for (id, client) in &mut self.clients {
            if has_to_leave(&mut client.session) {
                client.has_to_leave = true;
                self.ready.push_back(*id);
            }
        }
    }

    /// Uses other users from now on. Connected clients get their new rights, or are disconnected if their user is gone.
    pub fn set_users(&mut self, users: Users) {
        self.send_away(|session| {
            let Some(user) = &mut session.space.user else { return false };
            users.get(&user.name).map(|found| user.clone_from(found)).is_none()
        });
        self.common.settings.users = users;
    }
}

/// Whether a write has become part of the next batch.
enum Written {
    Yes,
    /// It can once the request before is done.
    Later,
    /// It has to read first.
    No,
}
