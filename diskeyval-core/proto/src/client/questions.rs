//! What a client has asked and does not change anything: reads, scans and watches. They are asked
//! again until there is an answer. A command is the exception.
//!
//! A node keeps the state of a scan for its next page, on this connection only. At another node,
//! what the client reads to its end begins again. A scan of which the program reads one page after
//! the other cannot: its pages are of one revision.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::mem;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use bytes::Bytes;

use super::pages::{Nth, Pages};
use crate::config::Limits;
use crate::io::{Answer, Read, Request, Watched};
use crate::kv::{Connection, NextPage, Page, Scan, View, scan_is_over};
use crate::mutants::{Mutant, is, mutate};
use crate::requests::{PendingRequests, check_bounds, check_part};
use crate::transport::client_wire::{MOST_LOOKED_UP, MOST_LOOKED_UP_BYTES};
use crate::transport::{ClientMessage, ClientQuestion, ClientReply, Failure, PartOfScan, Release};
use crate::types::{
    ClientKey, ClusterId, Doubt, Error, Instant, KeyRange, MAX_OPERATIONS, Position, RangeQuery,
    Refusal, Ticket, Update, Versioned, millis,
};

/// The most questions at once.
const MOST: usize = 1 << 16;

/// How long before the end of its time a watch ends at the node.
const WAY_BACK: Duration = Duration::from_secs(1);

/// The time for each page of the keys that a watch reads after a gap.
const PAGE_WITHIN: Duration = Duration::from_secs(10);

/// The deadline of a command that was sent. The node has its own time limits.
const NO_DEADLINE: Instant = Instant::MAX;

#[derive(Clone, Debug, Hash)]
pub(super) struct Questions {
    now: Instant,
    /// The time limit of a watch that does not wait.
    timeout: Duration,
    /// The present connection, or the last one.
    connection: Connection,
    open: BTreeMap<u64, Question>,
    /// How many of them are not watches.
    reads: usize,
    last: u64,
    to_send: VecDeque<u64>,
    pages: Pages,
    /// What the node could not answer. It is asked again after a pause.
    rejected: Vec<u64>,
    again_at: Option<Instant>,
    deadlines: BTreeSet<(Instant, u64)>,
}

#[derive(Clone, Debug, Hash)]
struct Question {
    ticket: Ticket,
    deadline: Instant,
    /// When one of its pages was first held back.
    held_since: Option<Instant>,
    what: What,
}

#[derive(Clone, Debug, Hash)]
enum What {
    Get(Bytes, Read),
    Keys(Vec<Bytes>, Vec<RangeQuery>, Read),
    /// One page.
    Page(Box<Scan>, Read),
    /// The number of keys in a range.
    Count(AllPages),
    /// The keys of a range.
    View(AllPages),
    Watch(Watch),
    /// The keys that a watch wants after a gap.
    Gap(Watch, AllPages),
    /// The status of the node.
    Status,
    /// A command for the driver of the node. It may have any effect, so it is sent only once.
    Command(Bytes),
}

#[derive(Clone, Debug, Hash)]
struct Watch {
    range: KeyRange,
    after: Position,
    with_keys: bool,
    /// Whether the node waits for news. Otherwise it answers at once with the updates that it has,
    /// as for a read.
    waits: bool,
}

/// A scan that is read to its end, and what was found so far.
#[derive(Clone, Debug, Hash)]
struct AllPages {
    scan: Scan,
    read: Read,
    found: Vec<(Bytes, Versioned)>,
    count: u64,
    next: Option<NextPage>,
}

impl AllPages {
    fn new(scan: Scan, read: Read) -> AllPages {
        AllPages { scan, read, found: Vec::new(), count: 0, next: None }
    }

    /// Adds the page in a reply. Returns all pages as one once they are there, or `None` if the
    /// reply has no page.
    fn add(
        mut self,
        reply: ClientReply,
        connection: Connection,
    ) -> Option<ControlFlow<Page, AllPages>> {
        let page = page(&self.scan, reply, connection)?;
        self.found.extend(page.pairs);
        self.count += page.count;
        self.next = page.next.as_ref().and_then(Scan::page_at_node);
        Some(match self.next {
            Some(_) => Continue(self),
            None => Break(Page { pairs: self.found, count: self.count, ..page }),
        })
    }
}

fn part(scan: &Scan) -> PartOfScan {
    PartOfScan {
        range: (&scan.range).into(),
        limit: u32::try_from(scan.limit).unwrap_or(u32::MAX),
        reversed: scan.reversed,
        keys_only: scan.keys_only,
        count_only: scan.count_only,
    }
}

impl What {
    /// Refuses a key or range that no node allows. A node would close the connection at a frame of
    /// megabytes, and the client would ask again until its timeout.
    fn check_size(&self) -> Result<(), Refusal> {
        let limits = Limits::largest();
        let check_key = |key: &Bytes| check_part("key", key.len(), limits.max_key);
        let range = match self {
            What::Get(key, _) => return check_key(key),
            What::Keys(keys, ..) => return keys.iter().try_for_each(check_key),
            What::Status => return Ok(()),
            What::Command(request) => {
                return check_part("command", request.len(), MOST_LOOKED_UP_BYTES);
            }
            What::Page(scan, _) => &scan.range,
            What::Count(pages) | What::View(pages) => &pages.scan.range,
            What::Watch(watch) | What::Gap(watch, _) => &watch.range,
        };
        check_bounds(range.start(), range.end(), &limits)
    }

    /// Returns the question for the node at the other end of a connection, or `None` if the node
    /// does not have the page that follows.
    fn to_ask(&self, connection: Connection, release: Release) -> Option<ClientQuestion> {
        let (next, scan, read) = match self {
            What::Get(key, read) => {
                return Some(ClientQuestion::Get { key: key.clone(), read: (*read).into() });
            }
            What::Keys(keys, ranges, read) if ranges.is_empty() => {
                return Some(ClientQuestion::Keys { keys: keys.clone(), read: (*read).into() });
            }
            What::Keys(keys, ranges, read)
                if release == Release::Present && ranges.iter().any(|range| range.keys_only) =>
            {
                let ranges = ranges.iter().map(|range| (range.into(), range.keys_only)).collect();
                return Some(ClientQuestion::Listings {
                    keys: keys.clone(),
                    ranges,
                    read: (*read).into(),
                });
            }
            What::Keys(keys, ranges, read) => {
                let ranges = ranges.iter().map(Into::into).collect();
                return Some(ClientQuestion::Reads {
                    keys: keys.clone(),
                    ranges,
                    read: (*read).into(),
                });
            }
            What::Status => return Some(ClientQuestion::Status),
            What::Command(request) => return Some(ClientQuestion::Line(request.clone())),
            What::Watch(watch) => {
                let (range, after) = ((&watch.range).into(), watch.after.into());
                return Some(ClientQuestion::Watch { range, after });
            }
            What::Page(scan, read) => (scan.page_at_node(), &**scan, *read),
            What::Count(pages) | What::View(pages) | What::Gap(_, pages) => {
                (pages.next, &pages.scan, pages.read)
            }
        };
        let feed = scan.range.feed_prefix_len().filter(|_| release == Release::Present);
        // A node of 0.2.0 knows only the bounds of a feed, so its entries are counted here.
        let lists = scan.count_only && scan.range.feed_prefix_len() != feed;
        let (mut scan, read) = (part(scan), read.into());
        (scan.count_only, scan.keys_only) = (scan.count_only && !lists, scan.keys_only || lists);
        match (next, feed) {
            (Some(page), _) => page.number_on(connection).map(ClientQuestion::NextPage),
            (None, Some(prefix_len)) => Some(ClientQuestion::ScanOfFeed { scan, read, prefix_len }),
            (None, None) => Some(ClientQuestion::Scan { scan, read }),
        }
    }

    /// Returns `true` if a node can answer at once.
    fn is_read(&self) -> bool {
        !matches!(self, What::Watch(Watch { waits: true, .. }) | What::Command(_))
    }

    /// Returns `true` for a linearizable read and for a lease read.
    fn needs_quorum(&self) -> bool {
        matches!(self.read(), Some(Read::Linearizable | Read::Lease))
    }

    /// Returns the consistency that the program has asked for.
    fn read(&self) -> Option<Read> {
        match self {
            What::Get(_, read) | What::Keys(_, _, read) | What::Page(_, read) => Some(*read),
            What::Count(pages) | What::View(pages) => Some(pages.read),
            What::Watch(_) | What::Gap(..) | What::Status | What::Command(_) => None,
        }
    }

    /// Returns the kind of answer that an error belongs to.
    fn failed(&self) -> fn(Error) -> Answer {
        match self {
            What::Get(..) => |error| Answer::Read(Err(error)),
            What::Page(..) | What::Count(_) => |error| Answer::Scanned(Err(error)),
            What::Keys(..) => |error| Answer::LookedUp(Err(error)),
            What::Status => |error| Request::Status.refused(error),
            What::Command(_) => |error| Answer::Command(Err(error)),
            What::View(_) => |error| Answer::Viewed(Err(error)),
            What::Watch(_) | What::Gap(..) => |error| Answer::Watched(Err(error)),
        }
    }

    /// Returns the answer when the time is over. A watch that waits has seen nothing then, which is
    /// no error. If it was reading the keys after a gap, the next request finds the gap again.
    fn expired(self, refusal: &Refusal) -> Answer {
        if matches!(self, What::Gap(..)) && is(Mutant::GapEndsTheWatch) {
            return self.failed()(refusal.clone().into());
        }
        match self {
            What::Watch(Watch { after, waits: true, .. })
            | What::Gap(Watch { after, waits: true, .. }, _) => {
                Answer::Watched(Ok(Watched::Updates { updates: Vec::new(), position: after }))
            }
            what => what.failed()(refusal.clone().into()),
        }
    }

    /// Goes on with a reply: ends with the answer, or continues with the question that follows.
    /// Returns `None` if the reply does not fit.
    fn go_on(
        self,
        reply: ClientReply,
        connection: Connection,
        cluster: Option<ClusterId>,
    ) -> Option<ControlFlow<Answer, What>> {
        let view = |page: Page| View::of(page.pairs, Position::new(cluster, page.revision));
        Some(match (self, reply) {
            (What::Get(..), ClientReply::Value(found)) => {
                Break(Answer::Read(Ok(found.map(Versioned::from))))
            }
            (What::Keys(keys, ranges, _), reply) => {
                let found = reply.lookups()?;
                if found.keys.len() != keys.len() || found.ranges.len() != ranges.len() {
                    return None;
                }
                Break(Answer::LookedUp(Ok(found)))
            }
            (What::Command(_), ClientReply::Chunk(reply)) => Break(Answer::Command(Ok(reply))),
            (What::Status, reply) => Break(Answer::Status(Box::new(reply.status()?))),
            (What::Page(scan, _), reply) => {
                Break(Answer::Scanned(Ok(Box::new(page(&scan, reply, connection)?))))
            }
            (What::Count(pages), reply) => {
                let next = pages.add(reply, connection)?.map_continue(What::Count);
                next.map_break(|page| Answer::Scanned(Ok(Box::new(page))))
            }
            (What::View(pages), reply) => {
                let next = pages.add(reply, connection)?.map_continue(What::View);
                next.map_break(|page| Answer::Viewed(Ok(view(page))))
            }
            (What::Gap(watch, pages), reply) => {
                let next =
                    pages.add(reply, connection)?.map_continue(|pages| What::Gap(watch, pages));
                next.map_break(|page| Answer::Watched(Ok(Watched::Gap { view: view(page) })))
            }
            (What::Watch(_), ClientReply::Updates { updates, place }) => {
                let updates = updates.unpack()?.into_iter().map(Update::from).collect();
                Break(Answer::Watched(Ok(Watched::Updates { updates, position: place.into() })))
            }
            (What::Watch(watch), ClientReply::Gap(_)) if watch.with_keys => {
                let pages = AllPages::new(watch.range.clone().into(), Read::Linearizable);
                Continue(What::Gap(watch, pages))
            }
            (What::Watch(_), ClientReply::Gap(place)) => {
                Break(Answer::Watched(Ok(Watched::Gap { view: View::of([], place.into()) })))
            }
            _ => return None,
        })
    }

    /// The node does not have the page that was to follow. Begins what is read to its end again.
    /// Returns `false` if that is not possible: the program has the former pages of a scan.
    fn begins_again(&mut self) -> bool {
        match self {
            What::Count(pages) | What::View(pages) | What::Gap(_, pages)
                if pages.next.is_some() =>
            {
                *pages = AllPages::new(pages.scan.clone(), pages.read);
                true
            }
            _ => false,
        }
    }
}

/// Returns how many of these keys fit into one question, beside all of the ranges. A range is of no
/// use at another revision.
fn fitting_keys(keys: &[Bytes], ranges: &[RangeQuery]) -> Result<usize, Refusal> {
    if ranges.len() > MAX_OPERATIONS {
        let why =
            format!("a transaction of a client reads at most {MAX_OPERATIONS} ranges: split it");
        return Err(Refusal::BadBatch { why });
    }
    let mut bytes = ranges.iter().map(RangeQuery::bytes).sum();
    check_part("list of ranges of a transaction", bytes, MOST_LOOKED_UP_BYTES)?;
    let fitting = keys.iter().take(MOST_LOOKED_UP).take_while(|key| {
        bytes += key.len() + 3;
        bytes <= MOST_LOOKED_UP_BYTES
    });
    // Every question has to make progress.
    Ok(fitting.count().max(usize::from(ranges.is_empty())))
}

/// Returns the page in a reply, or `None` if there is none.
fn page(scan: &Scan, reply: ClientReply, connection: Connection) -> Option<Page> {
    let ClientReply::Page { revision, pairs, count, next } = reply else { return None };
    let pairs = pairs.unpack()?.into_iter().map(|(key, found)| (key, found.into()));
    let mut pairs: Vec<(Bytes, Versioned)> = pairs.collect();
    let last = pairs.last().map(|(key, _)| key);
    let next = next.map(|number| scan.continued(last, connection.page(number)));
    let has_counted = scan.count_only && pairs.is_empty();
    // A node of 0.2.0 knows only the bounds of a feed.
    pairs.retain(|(key, _)| scan.range.selects(key));
    let count = if has_counted { count } else { pairs.len() as u64 };
    pairs.retain(|_| !scan.count_only);
    Some(Page { revision, pairs, count, next })
}

impl Questions {
    pub(super) fn new(client: ClientKey, timeout: Duration) -> Questions {
        Questions {
            now: Instant::ZERO,
            timeout,
            connection: Connection::none_of(client),
            open: BTreeMap::new(),
            reads: 0,
            last: 0,
            to_send: VecDeque::new(),
            pages: Pages::default(),
            rejected: Vec::new(),
            again_at: None,
            deadlines: BTreeSet::new(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Returns `true` if there are questions that a node can answer at once. A watch waits for
    /// news.
    pub(super) fn has_reads(&self) -> bool {
        self.reads > 0
    }

    pub(super) fn is_full(&self) -> bool {
        self.open.len() >= MOST
    }

    /// Adds a request of the program, or returns it if it is no question.
    pub(super) fn add(
        &mut self,
        ticket: Ticket,
        request: Request,
        mut deadline: Instant,
        requests: &mut PendingRequests,
    ) -> Result<(), Request> {
        let what = match request {
            Request::Get { key, read } => What::Get(key, read),
            Request::Scan { scan, read } => match scan.view() {
                // A node of this program has read the page before. Only its view has the same
                // revision.
                Some(view) => {
                    let page = Box::new(view.scan(&scan));
                    requests.answer(ticket, Answer::Scanned(Ok(page)));
                    return Ok(());
                }
                None if scan.count_only && scan.check().is_ok() => {
                    What::Count(AllPages::new(*scan, read))
                }
                None => What::Page(scan, read),
            },
            Request::ViewWith { read } => What::View(AllPages::new(KeyRange::all().into(), read)),
            Request::ViewOf { range, read } => What::View(AllPages::new(range.into(), read)),
            Request::Watch { range, after, with_keys } => {
                let waits = deadline > self.now;
                if !waits {
                    deadline = self.now + self.timeout;
                }
                What::Watch(Watch { range, after, with_keys, waits })
            }
            Request::Status => What::Status,
            Request::Command(request) => What::Command(request),
            Request::LookUp(mut keys, ranges, read) => match fitting_keys(&keys, &ranges) {
                Ok(count) => {
                    keys.truncate(count);
                    What::Keys(keys, ranges, read)
                }
                Err(refusal) => {
                    requests.answer(ticket, Answer::LookedUp(Err(refusal.into())));
                    return Ok(());
                }
            },
            Request::Write(_)
            | Request::Batch(_)
            | Request::Lease { .. }
            | Request::EndLease { .. }
            | Request::Lock(_)
            | Request::Unlock(..)
            | Request::SpareLeases(_)
            | Request::RenewLinks
            | Request::Stop
            | Request::Leave
            | Request::View
            | Request::Backup { .. }
            | Request::Restore { .. }
            | Request::Init
            | Request::InitFrom { .. }
            | Request::Snapshot
            | Request::TransferLeadership { .. }
            | Request::ChangeMembers { .. }
            | Request::Recover
            | Request::Journal(_)
            | Request::Survey(_)
            | Request::ReplyToSurvey(..)
            | Request::ReplyToCommand(..)
            | Request::Discovered { .. }
            | Request::OwnAddress(_) => return Err(request),
        };
        if let Err(refusal) = what.check_size() {
            requests.answer(ticket, what.failed()(refusal.into()));
            return Ok(());
        }
        requests.metrics.read_barriers_requested += u64::from(what.needs_quorum());
        self.insert(Question { ticket, deadline, held_since: None, what });
        Ok(())
    }

    fn insert(&mut self, question: Question) {
        self.last += 1;
        self.put(self.last, question);
        self.to_send.push_back(self.last);
    }

    fn put(&mut self, number: u64, question: Question) {
        self.reads += usize::from(question.what.is_read());
        self.deadlines.insert((question.deadline, number));
        self.open.insert(number, question);
    }

    fn take(&mut self, number: u64) -> Option<Question> {
        let question = self.open.remove(&number)?;
        self.deadlines.remove(&(question.deadline, number));
        self.pages.remove(number);
        self.reads -= usize::from(question.what.is_read());
        Some(question)
    }

    pub(super) fn has_sent_command(&self) -> bool {
        self.deadlines.last().is_some_and(|(at, _)| *at == NO_DEADLINE)
    }

    /// Ends the command that was sent, since its connection is lost.
    pub(super) fn end_sent_command(&mut self, requests: &mut PendingRequests) {
        let waiting = self.deadlines.range((NO_DEADLINE, 0)..).map(|(_, number)| *number);
        let is_command = |number: &u64| matches!(self.open[number].what, What::Command(_));
        for number in waiting.filter(is_command).collect::<Vec<_>>() {
            if let Some(Question { ticket, .. }) = self.take(number) {
                requests.answer(ticket, Answer::Command(Err(Error::Unknown(Doubt::LinkLost))));
            }
        }
    }

    /// Prepares a command to be sent now. Returns `false` if the node cannot take it.
    fn send_command(
        &mut self,
        number: u64,
        release: Release,
        requests: &mut PendingRequests,
    ) -> bool {
        let Some(question) = self.take(number) else { return false };
        if release == Release::Previous {
            let why = "its node runs 0.2.0: upgrade that, or use the command on its machine".into();
            requests.answer(question.ticket, Answer::Command(Err(Refusal::NotYet { why }.into())));
            return false;
        }
        self.put(number, Question { deadline: NO_DEADLINE, ..question });
        true
    }

    /// There is another connection. The node at its other end knows of no question.
    pub(super) fn repeat_all(&mut self, requests: &mut PendingRequests) {
        self.end_sent_command(requests);
        self.connection = self.connection.next();
        self.rejected.clear();
        self.pages = Pages::default();
        self.again_at = None;
        self.to_send = self.open.keys().copied().collect();
    }

    /// Returns the next question to send, for a client that has `seen` this revision.
    pub(super) fn next_to_send(
        &mut self,
        (seen, release): (u64, Release),
        requests: &mut PendingRequests,
    ) -> Option<ClientMessage> {
        loop {
            let number = self.pages.release().or_else(|| self.to_send.pop_front())?;
            let is_command = |question: &Question| matches!(question.what, What::Command(_));
            if self.open.get(&number).is_some_and(is_command)
                && !self.send_command(number, release, requests)
            {
                continue;
            }
            let Some(question) = self.open.get_mut(&number) else { continue };
            if let Some(what) = question.what.to_ask(self.connection, release) {
                let nth = match what {
                    ClientQuestion::Scan { .. } | ClientQuestion::ScanOfFeed { .. } => {
                        Some(Nth::First)
                    }
                    ClientQuestion::NextPage(_) => Some(Nth::Next),
                    _ => None,
                };
                if nth.is_some_and(|nth| !self.pages.admit(number, nth)) {
                    question.held_since.get_or_insert(self.now);
                    continue;
                }
                let left = question.deadline.since(self.now);
                let at_node = match question.what {
                    What::Watch(Watch { waits: false, .. }) => Duration::ZERO,
                    // The answer to a watch without updates has to arrive in time, too: it moves
                    // the position on.
                    What::Watch(_) => left - (left / 2).min(WAY_BACK),
                    _ => left,
                };
                // Only this question names the revision: a wrong one must not slow all later reads.
                let seen = match question.what.read() {
                    Some(Read::AtLeast(revision)) => seen.max(revision),
                    _ => seen,
                };
                return Some(ClientMessage::Ask {
                    question: number,
                    within: millis(at_node),
                    seen,
                    what,
                });
            }
            if question.what.begins_again() {
                self.to_send.push_front(number);
            } else if let Some(Question { ticket, what, .. }) = self.take(number) {
                requests.answer(ticket, what.failed()(scan_is_over()));
            }
        }
    }

    pub(super) fn answered(
        &mut self,
        number: u64,
        answer: Result<ClientReply, Failure>,
        cluster: Option<ClusterId>,
        again_at: Instant,
        requests: &mut PendingRequests,
    ) {
        if let Ok(ClientReply::Page { .. }) = answer {
            self.pages.arrived_at = Some(self.now);
        }
        let Some(Question { ticket, mut deadline, held_since, mut what }) = self.take(number)
        else {
            return;
        };
        let failed = what.failed();
        let next = match answer {
            Ok(reply) => what.go_on(reply, self.connection, cluster).unwrap_or_else(|| {
                let why = "the answer of the node does not fit the question".into();
                Break(failed(Refusal::ByNode { why, is_temporary: false }.into()))
            }),
            Err(Failure::Refused(_)) if what.begins_again() => Continue(what),
            Err(Failure::Refused(why)) => {
                requests.metrics.read_barriers_failed += u64::from(what.needs_quorum());
                Break(failed(why.into()))
            }
            Err(Failure::Unable(why)) if matches!(what, What::Command(_)) => {
                Break(failed(why.into()))
            }
            Err(Failure::Unknown) if matches!(what, What::Command(_)) => {
                Break(failed(Error::Unknown(Doubt::LinkLost)))
            }
            Err(Failure::Unknown | Failure::Unable(_)) => {
                self.put(number, Question { ticket, deadline, held_since, what });
                self.rejected.push(number);
                self.again_at.get_or_insert(again_at);
                return;
            }
        };
        match next {
            Break(answer) => requests.answer(ticket, answer),
            Continue(what) => {
                if matches!(what, What::Gap(..)) {
                    let extended = deadline.max(self.now + PAGE_WITHIN);
                    mutate!(extended, GapEndsTheWatch => deadline);
                    deadline = extended;
                }
                self.insert(Question { ticket, deadline, held_since, what });
            }
        }
    }

    pub(super) fn wake(&mut self, now: Instant) {
        self.now = now;
        if self.again_at.take_if(|at| *at <= now).is_some() {
            self.to_send.extend(mem::take(&mut self.rejected));
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        let first = self.deadlines.first().map(|(at, _)| *at).filter(|at| *at != NO_DEADLINE);
        first.into_iter().chain(self.again_at).min()
    }

    pub(super) fn has_expired(&self) -> bool {
        self.deadlines.first().is_some_and(|(at, _)| *at <= self.now)
    }

    /// Ends the questions whose time is over.
    pub(super) fn expire(&mut self, refusal: &Refusal, requests: &mut PendingRequests) {
        while self.has_expired()
            && let Some(question) =
                self.deadlines.pop_first().and_then(|(_, number)| self.take(number))
        {
            // The node was still sending pages in the second half of the wait, so the wait has
            // taken the time.
            let is_overloaded = (question.held_since.zip(self.pages.arrived_at))
                .is_some_and(|(held, arrived)| self.now.since(arrived) * 2 < self.now.since(held));
            let refusal = if is_overloaded {
                &Refusal::Overloaded { limit: "pages at once" }
            } else {
                refusal
            };
            requests.metrics.read_barriers_failed += u64::from(question.what.needs_quorum());
            requests.answer(question.ticket, question.what.expired(refusal));
        }
    }

    /// Ends all questions, because the client stops.
    pub(super) fn close(&mut self, requests: &mut PendingRequests) {
        self.end_sent_command(requests);
        for question in mem::take(&mut self.open).into_values() {
            requests.answer(question.ticket, question.what.failed()(Refusal::Stopped.into()));
        }
        (self.reads, self.deadlines, self.pages) = Default::default();
    }
}
