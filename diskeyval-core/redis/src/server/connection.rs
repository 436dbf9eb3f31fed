//! A connection: what has arrived, what is in flight, and what the client has not read yet.

use alloc::boxed::Box;
use alloc::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use diskeyval_proto::internal::{PREFETCH_BATCH, Tally, ViewExt};
use diskeyval_proto::{Instant, MAX_OPERATIONS};

use super::session::Session;
use super::subscriptions::Changes;
use super::timings::Timings;
use crate::commands::{BlindWrite, Multi, SMALL_REPLY};
use crate::protocol::{Bounds, Failure, PART, Parser, ProtocolError, Reply, Unwritten, Words};

/// Each client may have so many bytes of unread replies, and of requests that wait, even while the
/// buffers are full.
pub(crate) const SHARE: usize = SMALL_REPLY;

/// The limit of both for a client that sends and does not read. Many libraries send a whole
/// pipeline before they read the first reply, and would wait for ever.
pub(crate) const MAX_KEPT: usize = 32 << 20;

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) session: Session,
    pub(super) parser: Parser,
    /// Requests that wait for their turn. They come before those in the parser.
    pub(super) waiting: VecDeque<Request>,
    /// How many bytes the client has sent so far.
    pub(super) received: u64,
    /// How many it had sent when a majority was last asked for a view. Only those requests may use
    /// that view, or a later one.
    pub(super) confirmed: u64,
    pub(super) unread: BytesMut,
    /// What follows `unread`. The next request waits for it.
    pub(super) unwritten: Unwritten,
    /// The rest of a request with many channels. The next request waits for that, too.
    pub(super) changes: Option<Box<Changes>>,
    pub(super) activity: Activity,
    pub(super) retries: Retries,
    /// How many requests may wait for one commit. Conflicts lower this number.
    pub(super) max_pipelined: usize,
    /// The client has closed its side.
    pub(super) has_input_ended: bool,
    /// The connection ends once its request in flight is answered.
    pub(super) has_to_leave: bool,
    /// The connection ends once all is read.
    pub(super) is_closing: bool,
    /// The connection ends even if the client has not read all.
    pub(super) was_aborted: bool,
    /// The last round of deliveries that had a message for the client.
    pub(super) last_delivery: u64,
    /// The memory that the connection took when it was last measured.
    pub(super) memory: usize,
    /// Since when that memory has [waited for the client](Connection::waits_for_client), without a
    /// byte of progress.
    pub(super) stalled_since: Option<Instant>,
    pub(super) tally: Tally,
    pub(super) timings: Timings,
}

#[derive(Debug)]
pub(super) enum Request {
    Command(Words),
    /// The `EXEC` of these commands.
    Multi(Box<Multi>),
    /// A blind write whose chain needs a view (`separation.rs`). Any view will do, since the commit
    /// checks it.
    Blind(Box<BlindWrite>),
    /// A request that was dropped as it arrived.
    Refused(Failure),
    Invalid(ProtocolError),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Activity {
    Idle,
    /// The last requests are in the batch of blind writes with this number.
    Writing(u64),
    /// The client waits for a view, or for the commit of what it has changed on one.
    Waiting,
}

/// What earlier attempts of the next request have shown.
#[derive(Debug, Default)]
pub(super) struct Retries {
    /// After this time, the request is not tried again.
    pub(super) deadline: Option<Instant>,
    /// How often commits of this node have blocked the request.
    pub(super) blocks: u32,
    /// The request does not share its commit with other clients.
    pub(super) commits_alone: bool,
    /// The request is a long one.
    pub(super) needs_thread: bool,
    /// A key of the request that so many others have changed on the last view that their commit had
    /// no room for it.
    pub(super) crowded_key: Option<Bytes>,
    /// The revision of the view of the last attempt.
    pub(super) revision: u64,
}

impl Connection {
    pub(super) fn new(session: Session) -> Connection {
        Connection {
            session,
            parser: Parser::default(),
            waiting: VecDeque::new(),
            received: 0,
            confirmed: 0,
            unread: BytesMut::new(),
            unwritten: Unwritten::default(),
            changes: None,
            activity: Activity::Idle,
            retries: Retries::default(),
            max_pipelined: MAX_OPERATIONS,
            has_input_ended: false,
            has_to_leave: false,
            is_closing: false,
            was_aborted: false,
            last_delivery: 0,
            memory: 0,
            stalled_since: None,
            tally: Tally::default(),
            timings: Timings::default(),
        }
    }

    /// Removes and returns the next request, if it has arrived.
    pub(super) fn take(&mut self, max_batch: usize) -> Option<Request> {
        let bounds = if self.session.is_authenticated {
            Bounds::of(max_batch)
        } else {
            Bounds::BEFORE_LOGIN
        };
        self.waiting.pop_front().or_else(|| {
            let request = match self.parser.next(bounds) {
                Ok(request) => request?.map_or_else(Request::Refused, Request::Command),
                Err(error) => Request::Invalid(error),
            };
            self.timings.begin(&request, self.received - self.parser.len() as u64, &self.session);
            Some(request)
        })
    }

    /// Removes and returns the next request if it fits, and may use the present view: it had
    /// arrived when that was asked for, or is blind.
    pub(super) fn take_confirmed(
        &mut self,
        max_batch: usize,
        fits: impl FnOnce(&Session, &Request) -> bool,
    ) -> Option<Request> {
        let request = self.take(max_batch)?;
        let has_arrived = self.received - self.parser.len() as u64 <= self.confirmed;
        if (has_arrived || matches!(request, Request::Blind(_))) && fits(&self.session, &request) {
            return Some(request);
        }
        self.waiting.push_front(request);
        None
    }

    /// Returns the first argument of the request that waits: mostly a key.
    pub(super) fn next_key(&self) -> Option<&[u8]> {
        let Request::Command(words) = self.waiting.front()? else { return None };
        Some(words.get(1)?)
    }

    /// Returns `true` if the next request names keys, and the view has all of them.
    pub(super) fn reads_only_keys_of(&self, view: &diskeyval_proto::View) -> bool {
        let Some(Request::Command(words)) = self.waiting.front() else { return false };
        let is_there = |place: usize| {
            words
                .get(place)
                .is_some_and(|name| view.find(&self.session.caller.keyspace.stored(name)).is_some())
        };
        crate::commands::table::of(words)
            .is_ok_and(|command| command.names_keys() && command.keys(words.len()).all(is_there))
    }

    /// Answers the oldest request.
    pub(super) fn reply(&mut self, reply: &Reply) {
        let before = self.unread.len();
        self.push(reply);
        self.timings.note_reply(self.unread.len() - before);
    }

    /// Answers the oldest request with a reply that may be large.
    pub(super) fn reply_in_parts(&mut self, reply: Reply) {
        let size = if let Reply::Array(_) = reply { reply.size() } else { 0 };
        if size <= PART || self.was_aborted {
            return self.reply(&reply);
        }
        self.unwritten.push(reply, size);
        self.timings.note_reply(size);
    }

    /// Sends what no request has asked for.
    pub(super) fn push(&mut self, reply: &Reply) {
        if !self.unwritten.is_empty() {
            self.unwritten.push(reply.clone(), reply.size());
        } else if !self.was_aborted {
            reply.write(self.session.version, &mut self.unread);
        }
    }

    /// Returns the memory of all that the client has made the node keep.
    pub(super) fn bytes(&self) -> usize {
        let of_words = |words: &Words| words.iter().map(Bytes::len).sum::<usize>();
        let of_request = |request: &Request| match request {
            Request::Command(words) => of_words(words),
            Request::Multi(multi) => multi.commands.size(),
            Request::Blind(write) => write.size(),
            Request::Refused(_) | Request::Invalid(_) => 0,
        };
        // So many can wait for a client that does not read. Any others are retried soon.
        let waiting: usize = self.waiting.iter().take(PREFETCH_BATCH).map(of_request).sum();
        self.parser.memory()
            + waiting
            + self.timings.bytes()
            + self.session.name.len()
            + self.session.transaction_bytes()
            + self.changes.as_ref().map_or(0, |changes| changes.bytes())
            + self.unwritten.bytes()
            + self.session.subscription_bytes
            + self.unread.len()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.activity == Activity::Idle
    }

    /// Returns `true` if the connection holds more than its share, and only the client can free
    /// that: by reading, or by sending the rest of a request or of a transaction.
    pub(super) fn waits_for_client(&self) -> bool {
        let unfinished = if self.parser.lacks_bytes() { self.parser.len() } else { 0 };
        self.unread.len() > SHARE
            || (self.is_idle() && unfinished + self.session.transaction_bytes() > SHARE)
    }

    /// Returns `true` if the memory of the connection has waited for its client for too long.
    pub(super) fn is_stalled(&self, now: Instant) -> bool {
        !self.was_aborted
            && self.stalled_since.is_some_and(|since| since + super::MAX_BLOCKED <= now)
    }

    /// Returns whether the client has to read before there are more replies.
    pub(super) fn must_read_first(&self) -> bool {
        let is_blocked = self.parser.len() >= MAX_KEPT;
        self.unread.len() > if is_blocked { MAX_KEPT } else { SHARE }
    }

    /// Returns whether the client is to be read. `has_room`: there is memory for more than its
    /// share.
    pub(super) fn wants_input(&self, has_room: bool) -> bool {
        let most = if has_room && self.unread.len() > SHARE { MAX_KEPT } else { SHARE };
        !self.is_closing
            && !self.has_input_ended
            && (self.parser.lacks_bytes() || self.parser.len() < most)
    }
}
