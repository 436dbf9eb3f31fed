//! A connection: what has arrived, what is under way, and what the client has not read yet.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use diskeyval_proto::{Instant, MAX_OPERATIONS};

use super::reply::Reply;
use super::request::{Bounds, Mistake, Parser, Words};
use super::session::Session;
use super::transaction::Failure;
use crate::RequestId;

/// With more bytes of answers that it has not read, no further request of a client is carried out.
pub(super) const MOST_UNREAD: usize = 64 << 10;

/// With more bytes of requests that wait for their turn, a client is not read.
const MOST_WAITING: usize = 64 << 10;

/// The same two limits for a client that sends and does not read at the same time. Many libraries send a whole pipeline before
/// they read the first answer, and would wait for ever.
pub(super) const MOST_KEPT: usize = 32 << 20;

#[derive(Debug)]
pub(super) struct Client {
    pub(super) session: Session,
    pub(super) parser: Parser,
    /// Requests that wait for their turn. They come before those in the parser.
    pub(super) next: VecDeque<Next>,
    /// How many bytes were in the parser when its present view was asked for. Only requests that had arrived may use it.
    pub(super) had_arrived: usize,
    pub(super) unread: BytesMut,
    pub(super) busy: Busy,
    /// The connection ends once all is read.
    pub(super) is_closing: bool,
    /// It ends even if the client has not read all.
    pub(super) was_given_up: bool,
    /// The connection ends once its request is answered.
    pub(super) has_to_leave: bool,
    /// How many requests may change keys together.
    pub(super) portion: usize,
    /// Other clients have changed what the next request has read. After this time, it is not tried again.
    pub(super) tries_until: Option<Instant>,
    /// Its last commit was refused for the quota, perhaps because of another client's request. The next one is its own.
    pub(super) commits_alone: bool,
    /// The memory that it took when it was last counted.
    pub(super) memory: usize,
}

#[derive(Debug)]
pub(super) enum Next {
    Request(Words),
    /// The requests of a transaction, if these keys have not changed since they were watched.
    Transaction(Vec<Words>, Vec<(Bytes, Option<u64>)>),
    /// A request that was dropped as it arrived.
    Refused(Failure),
    Mistake(Mistake),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Busy {
    #[default]
    No,
    /// Its last requests are in the batch with this number.
    With(RequestId),
    /// It waits for a view, or for the commit of what it has changed on one.
    Alone,
}

impl Client {
    pub(super) fn new(session: Session) -> Client {
        Client {
            session,
            parser: Parser::default(),
            next: VecDeque::new(),
            had_arrived: 0,
            unread: BytesMut::new(),
            busy: Busy::No,
            is_closing: false,
            has_to_leave: false,
            was_given_up: false,
            portion: MAX_OPERATIONS,
            tries_until: None,
            commits_alone: false,
            memory: 0,
        }
    }

    /// Returns the next request, or what ends the connection, if it has arrived.
    pub(super) fn take(&mut self, max_batch: usize) -> Option<Next> {
        let bounds = match self.session.is_authenticated {
            true => Bounds::of(max_batch),
            false => Bounds::BEFORE_LOGIN,
        };
        self.next.pop_front().or_else(|| match self.parser.next(bounds) {
            Ok(request) => request.map(|request| request.map_or_else(Next::Refused, Next::Request)),
            Err(mistake) => Some(Next::Mistake(mistake)),
        })
    }

    /// Returns the first argument of the request that waits: mostly a key.
    pub(super) fn next_key(&self) -> Option<&[u8]> {
        let Next::Request(words) = self.next.front()? else { return None };
        Some(words.get(1)?)
    }

    pub(super) fn answer(&mut self, reply: &Reply) {
        reply.write(self.session.version, &mut self.unread);
    }

    pub(super) fn refuse(&mut self, why: Failure) {
        self.answer(&Reply::Error(why));
    }

    /// Refuses a request. A transaction that it belongs to has failed.
    pub(super) fn refuse_request(&mut self, why: Failure) {
        self.session.queue.iter_mut().for_each(|queue| queue.has_failed = true);
        self.refuse(why);
    }

    /// Returns the memory of its requests and answers, and of its open transaction.
    pub(super) fn bytes(&self) -> usize {
        let of_words = |words: &Words| words.iter().map(Bytes::len).sum::<usize>();
        let waiting = match self.next.front() {
            Some(Next::Request(words)) => of_words(words),
            Some(Next::Transaction(requests, _)) => requests.iter().map(of_words).sum(),
            Some(Next::Refused(_) | Next::Mistake(_)) | None => 0,
        };
        self.parser.memory() + waiting + self.queued() + self.unread.len()
    }

    /// Returns the bytes of the requests since `MULTI`.
    pub(super) fn queued(&self) -> usize {
        self.session.queue.as_ref().map_or(0, |queue| queue.bytes)
    }

    pub(super) fn is_free(&self) -> bool {
        self.busy == Busy::No
    }

    /// Returns whether it has to read first, before there are more answers.
    pub(super) fn is_full(&self) -> bool {
        let is_blocked = self.parser.len() >= MOST_KEPT;
        self.unread.len() > if is_blocked { MOST_KEPT } else { MOST_UNREAD }
    }

    /// Returns whether it is to be read. Otherwise its requests would take more and more memory. `may_keep`: there is memory for
    /// more than its share.
    pub(super) fn wants_input(&self, may_keep: bool) -> bool {
        let is_blocked = may_keep && self.unread.len() > MOST_UNREAD;
        let most = if is_blocked { MOST_KEPT } else { MOST_WAITING };
        !self.is_closing && (self.parser.lacks_bytes() || self.parser.len() < most)
    }
}

/// Whether this is a line of an HTTP request. Any web page can have a browser send one, with commands after it.
pub(super) fn is_http(word: &[u8]) -> bool {
    word.eq_ignore_ascii_case(b"post") || word.eq_ignore_ascii_case(b"host:")
}
