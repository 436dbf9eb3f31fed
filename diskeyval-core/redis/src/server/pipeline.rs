//! Carries out the next requests of one client on one view, in as few transactions as their keys
//! allow.
//!
//! So a pipeline in which reads and writes take turns needs no round trip for each of them. After a
//! conflict, all requests from the first change on run again, and fewer of them share a view.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use diskeyval_proto::internal::mutate;
use diskeyval_proto::{Instant, MAX_OPERATIONS};

use super::connection::{Connection, Request, SHARE};
use super::listings::Listings;
use super::lookahead::Lookahead;
use super::session::Session;
use crate::ClientId;
use crate::commands::{Call, Postponed, Run, effort, table};
use crate::protocol::Reply;
use crate::transaction::{Limits, MAX_LINKS, ReadWriteSet};
use diskeyval_proto::internal::ViewExt;

/// Other clients get their turn when edits have copied so many bytes, or when scripts have run for
/// so long.
const MAX_COPIED: usize = 32 << 20;
const MAX_SCRIPT_TIME: Duration = Duration::from_millis(5);

/// Requests of one client whose replies wait for a commit.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) client: ClientId,
    /// The first request that changes keys and all after it, each with its reply.
    pub(super) requests: Vec<(Request, Reply)>,
    /// The database of the client afterwards. A `MULTI` block can select another one.
    pub(super) database: u8,
    pub(super) has_flushed: bool,
    pub(super) listings: Option<Box<Listings>>,
}

impl Attempt {
    /// Adds the next requests of the same client.
    pub(super) fn append(&mut self, mut later: Attempt) {
        self.requests.append(&mut later.requests);
        self.database = later.database;
    }
}

/// Returns one attempt for each client. The attempts of a client follow each other.
pub(super) fn by_client(attempts: impl Iterator<Item = Attempt>) -> Vec<Attempt> {
    let mut joined: Vec<Attempt> = Vec::new();
    for attempt in attempts {
        match joined.last_mut().filter(|last| last.client == attempt.client) {
            Some(last) => last.append(attempt),
            None => joined.push(attempt),
        }
    }
    joined
}

/// What the requests of a client have taken of one view so far.
#[derive(Default)]
pub(super) struct Turn {
    transactions: usize,
    requests: usize,
    /// The requests whose replies wait for a commit.
    pub(super) uncommitted: usize,
    reply_bytes: usize,
    copied: usize,
    steps: usize,
    scripts_began: Option<Instant>,
    /// Two requests in a row have changed the same key. Each further one gets its own transaction
    /// at once, so that none runs twice.
    is_one_by_one: bool,
}

/// What a transaction has done.
pub(super) struct Executed {
    /// The number of requests that have their reply, since nothing had changed until then.
    pub(super) answered: usize,
    pub(super) attempt: Attempt,
    /// What has to be committed, if anything.
    pub(super) set: Option<ReadWriteSet>,
    /// Why the request after the last one was left.
    pub(super) postponed: Option<Postponed>,
}

/// Returns whether a request can share a transaction with others. One that lists keys takes a turn
/// of its own.
pub(super) fn can_share(
    session: &Session,
    request: &Request,
    may_write: bool,
    limits: Limits,
) -> bool {
    let Request::Command(words) = request else { return matches!(request, Request::Blind(_)) };
    let Ok(command) = table::of(words) else { return false };
    let fits = match command.run {
        Run::Read(_) => command.names_keys(),
        Run::Write(_) | Run::Update(_) | Run::Script => may_write,
        _ => false,
    };
    fits && session.check(command, words, limits).is_ok()
}

pub(super) fn run(call: &mut Call<'_>, request: &Request) -> Result<Reply, Postponed> {
    match request {
        Request::Command(words) => call.command(words),
        Request::Multi(multi) => call.multi(multi),
        Request::Blind(write) => call.blind(write),
        Request::Refused(why) | Request::Invalid(why) => Ok(Reply::Error(why.clone())),
    }
}

/// Carries out a request, and those after it that may share its transaction. `may_write`: a
/// majority has confirmed the view.
pub(super) fn execute(
    connection: &mut Connection,
    first: Request,
    mut call: Call<'_>,
    may_write: bool,
    turn: &mut Turn,
) -> Executed {
    let (limits, mut requests, mut postponed) = (call.keys.limits, Vec::new(), None);
    let mut answered = 0;
    turn.transactions += 1;
    call.keys.depends_on_others = turn.uncommitted > 0;
    let goes_on = connection.waiting.len() + connection.parser.len() > 0
        && !call.keys.view.usage().is_incomplete
        && can_share(&connection.session, &first, may_write, limits);
    let (mut next, mut ahead) = (Some(first), Lookahead::default());
    while let Some(request) = next.take() {
        let reply = match run(&mut call, &request) {
            Ok(reply) => reply,
            Err(why) => {
                next = Some(request);
                turn.is_one_by_one = requests.len() == 1;
                postponed = Some(why);
                break;
            }
        };
        (turn.requests, turn.reply_bytes) = (turn.requests + 1, turn.reply_bytes + reply.size());
        turn.steps = turn.steps.saturating_add(call.shared.effort.steps());
        let waits_for_commit = call.keys.needs_commit();
        mutate!(
            waits_for_commit,
            RedisCommitsApart => waits_for_commit && !call.keys.depends_on_others
        );
        if waits_for_commit || matches!(request, Request::Multi(_)) {
            requests.push((request, reply));
        } else {
            connection.reply_in_parts(reply);
            answered += 1;
        }
        let script_time =
            call.script_start().map(|start| start.since(*turn.scripts_began.get_or_insert(start)));
        let has_room = turn.requests < MAX_OPERATIONS
            && turn.transactions < MAX_LINKS
            && turn.uncommitted + requests.len() < connection.max_pipelined
            && turn.reply_bytes <= SHARE
            && turn.steps <= effort::TURN
            && turn.copied + call.keys.copied <= MAX_COPIED
            && script_time.is_none_or(|time| time <= MAX_SCRIPT_TIME);
        if goes_on && has_room {
            next = ahead.next(connection, &call, may_write);
        }
        if next.is_some() && turn.is_one_by_one {
            postponed = Some(Postponed::ChangesAgain);
            break;
        }
    }
    ahead.put_back(connection);
    next.into_iter().for_each(|request| connection.waiting.push_front(request));
    (turn.uncommitted, turn.copied) =
        (turn.uncommitted + requests.len(), turn.copied + call.keys.copied);
    let attempt = Attempt {
        client: call.caller.id,
        requests,
        database: call.caller.keyspace.database,
        has_flushed: call.has_flushed,
        listings: Listings::of(&mut call),
    };
    let set = call.keys.finish().filter(|_| !attempt.requests.is_empty());
    Executed { answered, attempt, set, postponed }
}
