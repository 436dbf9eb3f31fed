//! The next requests of one client, carried out on one view and committed together.
//!
//! So a pipeline in which reads and writes take turns needs no round for each of them. What others have changed meanwhile makes
//! the whole portion begin again, with fewer requests.

use alloc::format;
use alloc::vec::Vec;

use bytes::BytesMut;
use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{MAX_OPERATIONS, View};

use super::client::{Client, MOST_UNREAD, Next};
use super::command::{self, Run};
use super::common::Common;
use super::groups::Groups;
use super::reply::Reply;
use super::sentinel;
use super::transaction::{Failure, Keys, Transaction};

/// What is under way for a client on one view.
#[derive(Debug)]
pub(super) struct Portion {
    /// Whether the view is that of this node alone, which serves no writes.
    is_local: bool,
    /// How many bytes of requests have arrived after the view was asked for.
    arrived_later: usize,
    /// Whether the next request can follow the last one here.
    goes_on: bool,
    /// How many requests have their answer, and its bytes.
    pub(super) answered: usize,
    bytes: usize,
    /// The first request that changes keys and all after it, with their answers once the changes are committed.
    pub(super) requests: Vec<Next>,
    pub(super) replies: BytesMut,
    /// The database of the client before them. A transaction can select another one.
    pub(super) database: u8,
    /// Whether the first request was left for a [`Job`].
    pub(super) is_long: bool,
}

impl Portion {
    pub(super) fn new(client: &Client, is_local: bool) -> Portion {
        let arrived_later = client.parser.len().saturating_sub(client.had_arrived);
        let (requests, replies, database) = (Vec::new(), BytesMut::new(), client.session.space.database);
        Portion {
            is_local,
            arrived_later,
            goes_on: true,
            answered: 0,
            bytes: 0,
            requests,
            replies,
            database,
            is_long: false,
        }
    }

    /// Takes the next request if it belongs to the portion. There is always a first one.
    fn take(&mut self, client: &mut Client, max_batch: usize) -> Option<Next> {
        let is_first = self.answered + self.requests.len() == 0;
        let has_room = self.answered + self.requests.len() < MAX_OPERATIONS
            && self.requests.len() < client.portion
            && self.bytes + self.replies.len() <= MOST_UNREAD;
        if !(is_first || self.goes_on && has_room) {
            return None;
        }
        let next = client.take(max_batch)?;
        self.goes_on = self.can_share(client, &next);
        if is_first || self.goes_on && client.parser.len() >= self.arrived_later {
            return Some(next);
        }
        client.next.push_front(next);
        None
    }

    /// Returns whether a request can share a view and a commit with others. One that looks at all keys takes a turn of its own.
    fn can_share(&self, client: &Client, next: &Next) -> bool {
        let Next::Request(words) = next else { return false };
        let Ok(command) = command::of(words) else { return false };
        let fits = match command.run {
            Run::Read(_) => command.names_keys(),
            Run::Write(_) | Run::Update(_) | Run::Script => !self.is_local,
            _ => false,
        };
        fits && client.session.check(command, words).is_ok()
    }

    fn answer(&mut self, client: &mut Client, reply: &Reply) {
        let before = client.unread.len();
        client.answer(reply);
        self.bytes += client.unread.len() - before;
        self.answered += 1;
    }

    /// Refuses all requests that would have shared the view.
    pub(super) fn refuse(&mut self, client: &mut Client, max_batch: usize, why: &Failure) {
        while let Some(next) = self.take(client, max_batch) {
            let reply = if let Next::Request(words) = next { sentinel::not_serving(&words) } else { None };
            self.answer(client, &reply.unwrap_or_else(|| Reply::Error(why.clone())));
        }
    }

    /// Carries out requests. Returns what has to be committed. `room` is the remaining reply budget, in bytes.
    pub(super) fn carry_out(&mut self, client: &mut Client, mut keys: Transaction<'_>, room: usize) -> Keys {
        let max_batch = keys.common.settings.max_batch();
        while let Some(next) = self.take(client, max_batch) {
            let follows = keys.has_changes();
            let reply = carry_out(client, &next, &mut keys, room);
            let others = follows || keys.depends;
            let reply = keys.check(others).and(reply);
            // Retry alone: earlier uncommitted requests may have caused the error, and a list of keys lacks their changes.
            let has_to_wait = keys.is_long || others && (reply.is_err() || keys.listings > 0);
            if has_to_wait || reply.is_err() {
                keys.undo();
                client.session.space.database = self.database;
            }
            if has_to_wait {
                self.is_long = keys.is_long && !follows;
                client.next.push_front(next);
                break;
            }
            let reply = reply.unwrap_or_else(Reply::Error);
            keys.keep();
            if keys.has_changes() && !(keys.depends && is(Mutant::RedisCommitsApart)) {
                reply.write(client.session.version, &mut self.replies);
                self.requests.push(next);
            } else {
                self.answer(client, &reply);
            }
        }
        keys.into_keys()
    }
}

/// A request with a long script, and a copy of all that it needs. Another thread carries it out, so that no other client waits.
#[derive(Debug)]
pub struct Job {
    pub(super) client: Client,
    pub(super) common: Common,
    pub(super) view: View,
    pub(super) room: usize,
}

/// The copy of the client after a [`Job`], and what has to be committed.
#[derive(Debug)]
pub struct Done(pub(super) Client, pub(super) Portion, pub(super) Keys);

impl Job {
    /// Carries out the request. This may take up to a second.
    pub fn run(self) -> Done {
        let Job { mut client, mut common, view, room } = self;
        let (mut portion, none) = (Portion::new(&client, false), Groups::default());
        let keys = portion.carry_out(&mut client, Transaction::new(&view, &none, &mut common), room);
        Done(client, portion, keys)
    }
}

fn carry_out(
    client: &mut Client,
    next: &Next,
    keys: &mut Transaction<'_>,
    room: usize,
) -> Result<Reply, Failure> {
    match next {
        Next::Request(words) => {
            let reply = client.session.carry_out(words, keys);
            check_size(reply.size(), room, keys.common).map(|()| reply)
        }
        Next::Transaction(requests, watched) => {
            if watched.iter().filter(|(key, revision)| !keys.expect(key, *revision)).count() > 0 {
                return Ok(Reply::NullArray);
            }
            let (mut replies, mut size) = (Vec::with_capacity(requests.len()), 0_usize);
            for words in requests {
                let reply = client.session.carry_out(words, keys);
                if keys.is_long {
                    break;
                }
                size = size.saturating_add(reply.size());
                check_size(size, room, keys.common)?;
                replies.push(reply);
            }
            Ok(Reply::Array(replies))
        }
        Next::Refused(why) | Next::Mistake(why) => Err(why.clone()),
    }
}

/// Checks that there is room for an answer. One that is not large always has it.
fn check_size(size: usize, room: usize, common: &Common) -> Result<(), Failure> {
    let limit = common.settings.buffer_bytes();
    match size {
        _ if size <= room.max(MOST_UNREAD) => Ok(()),
        _ if size <= limit => {
            Err("TRYAGAIN the answer is too large while others have not read theirs (limit `bufferBytes`)"
                .into())
        }
        _ => Err(format!(
            "ERR the answer has {size} bytes, and the limit is {limit} (`bufferBytes`): ask for less at once"
        )
        .into()),
    }
}
