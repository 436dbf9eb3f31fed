//! Serves clients: programs that use the store and are no members.
//!
//! A request of a client becomes one of this node, as if the node's own program had made it, and
//! its answer goes back over the connection. A write also has the number that the client has given
//! it, and so it is applied once, even if the client has sent it by other nodes before
//! (`kv/clients.rs`).

mod commands;
mod permissions;
mod scans;
mod sessions;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::config::{Limits, MAX_FRAME};
use crate::io::{Answer, Read, Request, Watched};
use crate::kv::{Machine, Scan, scan_is_over, update_bytes};
use crate::mutants::mutate;
use crate::requests::{PendingRequests, Watches};
use crate::transport::client_wire::MAX_PAGES_BY_STAGE;
use crate::transport::{
    ClientMessage, ClientQuestion, ClientReply, Failure, Packed, PartOfScan, Transport,
};
use crate::types::{
    Asker, Begun, Caller, Callers, ClientNumber, ClientWrite, CloseReason, ConnId, Content, Entry,
    Error, Instant, KeyRange, Latencies, LeaseAction, LeaseId, Measured, Op, OpResult, Operations,
    Payload, RangeQuery, Refusal, Tally, Update, Write,
};
use commands::Commands;
use scans::{KeptScans, NoRoom, ScanStage};
use sessions::without_lease;

/// The longest time that a request may take.
const MAX_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The limits of one client for pending requests (index 0) and for watches (index 1), each with its
/// name for messages. Other clients and the program need their share of the node's limits.
const MAX_PENDING: [(usize, &str); 2] = [(4096, "requests"), (16_384, "watches")];

/// The bytes of results that a session can always keep.
const GUARANTEED_RESULT_BYTES: usize = 64 << 10;

/// How many forced releases of locks are kept for the event log, which reads them once a second.
const MAX_FORCED_RELEASES: usize = 64;

/// The requests of clients that are not answered yet.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Clients {
    /// The pending requests, by the number in their [`Asker::Client`].
    asked: BTreeMap<u64, (ConnId, Asked)>,
    /// How many requests each client has pending.
    counts: BTreeMap<ConnId, Counts>,
    /// The number of the latest request.
    last_number: u64,
    /// The bytes that the keys of all pending reads of several keys take.
    key_bytes: usize,
    scans: KeptScans,
    pub(super) commands: Commands,
    /// How long the requests of clients took, for the status.
    pub(super) latencies: Latencies,
    /// Statistics by name: of remote clients (index 0), and of observers (index 1).
    callers: [Callers; 2],
    /// The locks that clients have released by force, newest first: the revision, the name of the
    /// client, and the key.
    pub(super) forced_releases: VecDeque<(u64, String, String)>,
}

/// The numbers of pending requests of one client.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Counts {
    /// Requests other than watches (index 0), and watches (index 1).
    all: [usize; 2],
    /// Requests for pages, by [`ScanStage`].
    pages: [usize; 2],
}

/// The parts of a node that serve its clients.
#[derive(Debug)]
pub(super) struct Server<'e> {
    pub(super) now: Instant,
    /// The node does not have all its keys yet.
    pub(super) is_loading: bool,
    pub(super) limits: &'e Limits,
    pub(super) kv: &'e Machine,
    pub(super) transport: &'e mut Transport,
    pub(super) requests: &'e mut PendingRequests,
}

/// A request that a node carries out for a client, as if its own program had made it, and its time
/// limit.
pub(super) type Forwarded = (Asker, Request, Duration);

/// What a client waits for.
#[derive(Clone, Copy, Debug, Hash)]
enum Asked {
    /// A new session, or the renewal of the given session.
    Session(Option<LeaseId>),
    /// The result of a write. `seq` and `attempt` are the client's numbers for it.
    Write { seq: u64, attempt: u32, begun: Begun },
    /// The answer to a read, a watch or a request for the status.
    Answer {
        /// The client's number for the request.
        question: u64,
        /// `None` unless it is a page of a scan.
        page: Option<ScanStage>,
        begun: Option<Begun>,
        is_watch: bool,
        /// The share of this request in `Clients::key_bytes`.
        key_bytes: usize,
    },
    /// The end of a session, which gets no answer.
    Nothing,
}

impl Asked {
    fn is_watch(&self) -> bool {
        matches!(self, Asked::Answer { is_watch: true, .. })
    }

    fn key_bytes(&self) -> usize {
        if let Asked::Answer { key_bytes, .. } = self { *key_bytes } else { 0 }
    }
}

impl Clients {
    pub(super) fn callers(&self) -> Vec<Caller> {
        self.callers[0].list("client").chain(self.callers[1].list("observer")).collect()
    }

    /// Returns the clients and observers that wait for more than a watch.
    pub(super) fn waiting(&self) -> impl Iterator<Item = ConnId> {
        self.counts.iter().filter(|(_, counts)| counts.all[0] > 0).map(|(conn, _)| *conn)
    }

    /// Changes the statistics of a client.
    fn tally(&mut self, conn: ConnId, server: &Server<'_>, change: impl FnOnce(&mut Tally)) {
        if let Some((name, _)) = server.transport.clients.client(conn) {
            self.callers[usize::from(server.transport.clients.is_observer(conn))]
                .update(name, change);
        }
    }

    /// Counts a request that has its answer now.
    fn measure(&mut self, conn: ConnId, begun: &Begun, answer: &Answer, server: &Server<'_>) {
        let Some((name, _)) = server.transport.clients.client(conn) else { return };
        let is_observer = server.transport.clients.is_observer(conn);
        self.callers[usize::from(is_observer)].update(name, |tally| {
            tally.read_bytes += answer.read_bytes();
            self.latencies.end(begun, 1, server.now, tally, || name.into());
        });
        // This is the batch of `unlock --force`. An observer logs that command itself.
        if let Answer::Batched(Ok(done)) = answer
            && let [OpResult::Matched, _, OpResult::Deleted { .. }] = done.results[..]
            && done.applied
            && !is_observer
            && begun.key().starts_with(crate::types::lock_key::PREFIX)
        {
            self.forced_releases.truncate(MAX_FORCED_RELEASES - 1);
            self.forced_releases.push_front((
                done.revision,
                name.into(),
                crate::text::escape(begun.key()),
            ));
        }
    }

    /// Records a pending request, and returns the asker to which its answer goes.
    fn add_pending(&mut self, conn: ConnId, asked: Asked) -> Asker {
        self.last_number += 1;
        self.key_bytes += asked.key_bytes();
        self.asked.insert(self.last_number, (conn, asked));
        let counts = self.counts.entry(conn).or_default();
        counts.all[usize::from(asked.is_watch())] += 1;
        if let Asked::Answer { page: Some(stage), .. } = asked {
            counts.pages[stage as usize] += 1;
        }
        Asker::Client(self.last_number)
    }

    /// Removes a request that has its answer now, and returns it.
    fn remove_pending(&mut self, number: u64) -> Option<(ConnId, Asked)> {
        let (conn, asked) = self.asked.remove(&number)?;
        self.key_bytes -= asked.key_bytes();
        if let Some(counts) = self.counts.get_mut(&conn) {
            counts.all[usize::from(asked.is_watch())] -= 1;
            if let Asked::Answer { page: Some(stage), .. } = asked {
                counts.pages[stage as usize] -= 1;
            }
        }
        Some((conn, asked))
    }

    /// Returns why this client cannot ask for more now.
    fn check_count(&self, conn: ConnId, is_watch: bool) -> Result<(), Failure> {
        let (most, what) = MAX_PENDING[usize::from(is_watch)];
        if self.counts.get(&conn).is_some_and(|counts| counts.all[usize::from(is_watch)] >= most) {
            return Err(unable(format!("{most} {what} of the client are under way")));
        }
        Ok(())
    }

    /// Returns why this client cannot ask for another page now.
    fn check_pages(&self, conn: ConnId, stage: ScanStage) -> Result<(), Failure> {
        let most = MAX_PAGES_BY_STAGE[stage as usize];
        if self.counts.get(&conn).is_some_and(|counts| counts.pages[stage as usize] >= most) {
            return Err(unable(format!("the client waits for {most} pages of scans")));
        }
        Ok(())
    }

    /// Returns an error if this client may not read these keys and ranges, or not now.
    fn check_look_up(
        &self,
        conn: ConnId,
        keys: &[Bytes],
        ranges: &[RangeQuery],
        server: &Server<'_>,
    ) -> Result<(), Failure> {
        if self.key_bytes > server.limits.buffer_bytes / 2 {
            return Err(failure(&Refusal::Overloaded { limit: "bufferBytes" }.into()));
        }
        for key in keys {
            server.check_reads(conn, &KeyRange::one(key.clone())).map_err(Failure::Refused)?;
        }
        ranges
            .iter()
            .try_for_each(|query| server.check_reads(conn, &query.range))
            .map_err(Failure::Refused)
    }

    /// Returns an error if this client may not make this write, or not now.
    fn check_write(
        &self,
        conn: ConnId,
        operations: &Operations,
        number: &ClientNumber,
        server: &Server<'_>,
    ) -> Result<(), Failure> {
        server.check_writes(conn, operations).map_err(Failure::Refused)?;
        self.check_count(conn, false)?;
        // The oldest pending write of a client releases all results before it, so it needs no room.
        let is_oldest = number.seq <= number.floor;
        if !is_oldest && server.kv.result_bytes_of(number.session) > GUARANTEED_RESULT_BYTES {
            server.check_results()?;
        }
        Ok(())
    }

    /// Drops the scans that clients have not continued in time, and the scans that keep more than
    /// `max_pinned_bytes` bytes alive.
    pub(super) fn expire(
        &mut self,
        now: Instant,
        kv: &Machine,
        max_pinned_bytes: impl FnOnce() -> usize,
    ) {
        if !self.scans.is_empty() {
            self.scans.expire(now);
            self.scans.limit_memory(kv, max_pinned_bytes());
        }
    }

    /// Forgets a client that has disconnected. Nobody waits for the answers to its requests.
    pub(super) fn on_disconnect(&mut self, conn: ConnId, watches: &mut Watches) {
        // A read of several keys stays, since its keys take their memory until it has ended.
        let abandoned =
            self.asked.extract_if(.., |_, (other, asked)| *other == conn && asked.key_bytes() == 0);
        for (number, _) in abandoned {
            watches.cancel(Asker::Client(number));
        }
        self.scans.end_connection(conn);
        self.counts.remove(&conn);
    }

    /// Handles a message of a client. Returns the request in it that the node has to carry out, if
    /// any.
    pub(super) fn receive(
        &mut self,
        conn: ConnId,
        message: ClientMessage,
        server: &mut Server<'_>,
    ) -> Option<Forwarded> {
        let (_, client) = server.transport.clients.client(conn)?;
        match message {
            ClientMessage::OpenSession { session, ttl } => {
                self.open_session(conn, client, session, ttl, server);
            }
            ClientMessage::EndSession { session } => {
                let asker = self.add_pending(conn, Asked::Nothing);
                let write = ClientWrite { client, number: None };
                server.write(asker, write, Op::lease(LeaseAction::Revoke(session)));
            }
            ClientMessage::Write { attempt, within, entry } => {
                let write = Entry::parse(entry).map(|entry| entry.payload);
                let Ok(Payload::Write(Write {
                    session,
                    seq,
                    floor,
                    content: Content::Batch(operations),
                })) = write
                else {
                    server.transport.close_client(conn, CloseReason::Malformed);
                    return None;
                };
                self.tally(conn, server, |tally| {
                    tally.note_write(operations.first_key(), operations.bytes.len())
                });
                let number = ClientNumber { session: LeaseId(session), seq, floor };
                if let Err(failure) = self.check_write(conn, &operations, &number, server) {
                    self.tally(conn, server, |tally| tally.refusals += 1);
                    let result = Err(failure);
                    server
                        .transport
                        .clients
                        .answer(conn, ClientMessage::Written { seq, attempt, result });
                    return None;
                }
                let client = Box::new(ClientWrite { client, number: Some(number) });
                let operations = without_lease(operations, number.session);
                let operations = Operations { client: Some(client), ..operations };
                let begun = Measured::Write.begin("write", operations.first_key(), server.now);
                let asker = self.add_pending(conn, Asked::Write { seq, attempt, begun });
                let deadline = server.now + Duration::from_millis(within).min(MAX_REQUEST_TIMEOUT);
                server.requests.batch_of_client(asker, operations, deadline);
            }
            ClientMessage::Ask { question, what: ClientQuestion::Line(request), .. } => {
                match self.commands.receive(conn, question, request, server) {
                    Ok(effect) => server.transport.push_effect(effect),
                    Err(failure) => server.answer(conn, question, Err(failure)),
                }
            }
            ClientMessage::Ask { question, within, seen, what } => {
                match self.request_for_question(conn, question, seen, what, server) {
                    Ok((asker, request)) => {
                        return Some((
                            asker,
                            request,
                            Duration::from_millis(within).min(MAX_REQUEST_TIMEOUT),
                        ));
                    }
                    Err(failure) => server.answer(conn, question, Err(failure)),
                }
            }
            // These are no requests of a client with an established connection.
            ClientMessage::Hello { .. }
            | ClientMessage::Welcome { .. }
            | ClientMessage::Session(_)
            | ClientMessage::Written { .. }
            | ClientMessage::ReadBack { .. }
            | ClientMessage::PreviousOutOfMemory(_)
            | ClientMessage::Members(_)
            | ClientMessage::Observe { .. }
            | ClientMessage::Entries { .. }
            | ClientMessage::State { .. }
            | ClientMessage::LedBy { .. }
            | ClientMessage::PreviousRejected(_)
            | ClientMessage::Describe(_)
            | ClientMessage::Survey(_)
            | ClientMessage::Contact { .. }
            | ClientMessage::Answer { .. } => {
                server.transport.close_client(conn, CloseReason::OutOfPlace)
            }
        }
        None
    }

    /// Checks a client's question against its permissions and limits, and returns the request that
    /// answers it.
    fn request_for_question(
        &mut self,
        conn: ConnId,
        question: u64,
        seen: u64,
        content: ClientQuestion,
        server: &Server<'_>,
    ) -> Result<(Asker, Request), Failure> {
        if server.transport.clients.is_behind(conn) {
            return Err(unread_answers());
        }
        let is_watch = matches!(content, ClientQuestion::Watch { .. });
        self.check_count(conn, is_watch)?;
        let page = match content {
            ClientQuestion::Scan { .. } | ClientQuestion::ScanOfFeed { .. } => {
                Some(ScanStage::Begun)
            }
            ClientQuestion::NextPage(_) => Some(ScanStage::Continued),
            ClientQuestion::Get { .. }
            | ClientQuestion::Watch { .. }
            | ClientQuestion::Status
            | ClientQuestion::Line(_)
            | ClientQuestion::Keys { .. }
            | ClientQuestion::Listings { .. }
            | ClientQuestion::Reads { .. } => None,
        };
        if let Some(stage) = page {
            self.check_pages(conn, stage)?;
        }
        let request = match content {
            ClientQuestion::Keys { keys, read } => {
                self.check_look_up(conn, &keys, &[], server)?;
                Request::LookUp(keys, Vec::new(), server.read_mode(read.into(), seen))
            }
            ClientQuestion::Reads { keys, ranges, read } => {
                let ranges: Vec<RangeQuery> = ranges.into_iter().map(RangeQuery::from).collect();
                self.check_look_up(conn, &keys, &ranges, server)?;
                Request::LookUp(keys, ranges, server.read_mode(read.into(), seen))
            }
            ClientQuestion::Listings { keys, ranges, read } => {
                let query = |(part, keys_only)| RangeQuery { keys_only, ..RangeQuery::from(part) };
                let ranges: Vec<RangeQuery> = ranges.into_iter().map(query).collect();
                self.check_look_up(conn, &keys, &ranges, server)?;
                Request::LookUp(keys, ranges, server.read_mode(read.into(), seen))
            }
            ClientQuestion::Get { key, read } => {
                let read = server.read_mode(read.into(), seen);
                server.check_reads(conn, &KeyRange::one(key.clone())).map_err(Failure::Refused)?;
                Request::Get { key, read }
            }
            ClientQuestion::Scan { scan, read } => {
                server.scan(conn, scan, None, read.into(), seen)?
            }
            ClientQuestion::ScanOfFeed { scan, read, prefix_len } => {
                server.scan(conn, scan, Some(prefix_len), read.into(), seen)?
            }
            ClientQuestion::NextPage(number) => {
                let kept = self.scans.take(conn, number);
                let scan = Box::new(kept.ok_or_else(|| failure(&scan_is_over()))?);
                Request::Scan { scan, read: Read::Local }
            }
            ClientQuestion::Watch { range, after } => {
                let range = KeyRange::from(range);
                server.check_reads(conn, &range).map_err(Failure::Refused)?;
                Request::Watch { range, after: after.into(), with_keys: false }
            }
            ClientQuestion::Status => Request::Status,
            ClientQuestion::Line(_) => unreachable!("`receive` passes it to the driver"),
        };
        let key_bytes = match &request {
            Request::LookUp(keys, ranges, _) => {
                let of_keys = keys.iter().map(|key| key.len() + 2 * size_of::<Bytes>());
                of_keys.chain(ranges.iter().map(RangeQuery::bytes)).sum()
            }
            _ => 0,
        };
        let asked =
            Asked::Answer { question, page, begun: request.begin(server.now), is_watch, key_bytes };
        Ok((self.add_pending(conn, asked), request))
    }

    /// Passes an answer on to the client that has asked.
    pub(super) fn answer(&mut self, number: u64, answer: Answer, server: &mut Server<'_>) {
        let Some((conn, asked)) = self.remove_pending(number) else { return };
        if let Asked::Write { begun, .. } | Asked::Answer { begun: Some(begun), .. } = &asked {
            self.measure(conn, begun, &answer, server);
        }
        match (asked, answer) {
            (Asked::Session(session), Answer::Batched(result)) => {
                let session = match result {
                    Ok(result) if result.results == [OpResult::Matched] => match session {
                        Some(renewed) => Ok(Some(renewed)),
                        None => server.granted(conn, LeaseId(result.revision)),
                    },
                    Ok(_) if session.is_some() => Ok(None),
                    Ok(_) => Err(failure(&Refusal::LeaseFull.into())),
                    Err(error) => Err(failure(&error)),
                };
                server.answer_session(conn, session);
            }
            (Asked::Write { seq, attempt, .. }, Answer::Batched(mut result)) => {
                if let Err(Error::Refused(_)) = result {
                    self.tally(conn, server, |tally| tally.refusals += 1);
                }
                let value = result.as_mut().ok().and_then(|result| result.value.take());
                let message = match (result, value) {
                    (Ok(result), Some(value)) if server.transport.clients.takes_values(conn) => {
                        ClientMessage::ReadBack { seq, attempt, result, value }
                    }
                    (result, _) => ClientMessage::Written {
                        seq,
                        attempt,
                        result: result.map_err(|error| failure(&error)),
                    },
                };
                server.transport.clients.answer(conn, message);
            }
            (Asked::Answer { question, page, .. }, answer) => {
                let reply = self.reply(conn, answer, page, server);
                server.answer(conn, question, reply);
            }
            (Asked::Nothing | Asked::Session(_) | Asked::Write { .. }, _) => {}
        }
    }

    /// Converts the answer to a question into the reply for the client.
    fn reply(
        &mut self,
        conn: ConnId,
        answer: Answer,
        page: Option<ScanStage>,
        server: &Server<'_>,
    ) -> Result<ClientReply, Failure> {
        let stage = page.unwrap_or(ScanStage::Begun);
        if stage == ScanStage::Begun
            && !server.transport.clients.has_room(conn, server.limits.buffer_bytes)
        {
            return Err(unread_answers());
        }
        Ok(match answer {
            Answer::Read(found) => {
                ClientReply::Value(found.map_err(|error| failure(&error))?.map(Into::into))
            }
            Answer::Scanned(page) => {
                let page = *page.map_err(|error| failure(&error))?;
                let next = page.next.map(|scan| self.scans.keep(conn, stage, scan, server.now));
                let next = next.transpose().map_err(|NoRoom| {
                    unable("the client reads too many ranges of several pages at once")
                })?;
                let pairs: Vec<_> =
                    page.pairs.into_iter().map(|(key, found)| (key, found.into())).collect();
                ClientReply::Page {
                    revision: page.revision,
                    pairs: Packed::of(&pairs),
                    count: page.count,
                    next,
                }
            }
            Answer::Watched(watched) => match watched.map_err(|error| failure(&error))? {
                Watched::Updates { updates, position } if !server.has_room_for(&updates) => {
                    ClientReply::Gap(position.into())
                }
                Watched::Updates { updates, position } => ClientReply::Updates {
                    updates: Packed::of(&updates.into_iter().map(Into::into).collect::<Vec<_>>()),
                    place: position.into(),
                },
                Watched::Gap { view } => ClientReply::Gap(view.position().into()),
            },
            Answer::LookedUp(found) => {
                ClientReply::of_lookups(found.map_err(|error| failure(&error))?)
            }
            Answer::Status(mut status) => {
                if server.transport.clients.is_observer(conn) {
                    status.activity.handovers.clear();
                }
                ClientReply::of_status(*status)
            }
            _ => return Err(Failure::Unknown),
        })
    }
}

impl Server<'_> {
    /// Returns how a read is served. A local read becomes linearizable if this node is still
    /// loading, or has not applied the revision that the client has `seen` elsewhere: the client
    /// must not go back in time.
    fn read_mode(&self, requested: Read, seen: u64) -> Read {
        if requested != Read::Local {
            return requested;
        }
        let is_behind_client = self.kv.applied().0 < seen;
        mutate!(is_behind_client, SeenIgnored => false);
        if is_behind_client || self.is_loading { Read::Linearizable } else { Read::Local }
    }

    /// Returns the request for the first page of a scan, if the client may read its range.
    fn scan(
        &self,
        conn: ConnId,
        scan: PartOfScan,
        feed: Option<u32>,
        read: Read,
        seen: u64,
    ) -> Result<Request, Failure> {
        let mut scan = Scan::from(scan);
        scan.range = scan.range.of_feed(feed);
        self.check_reads(conn, scan.range()).map_err(Failure::Refused)?;
        Ok(Request::Scan { scan: Box::new(scan), read: self.read_mode(read, seen) })
    }

    fn answer(&mut self, conn: ConnId, question: u64, answer: Result<ClientReply, Failure>) {
        let applied = self.kv.applied().0;
        self.transport.clients.answer(conn, ClientMessage::Answer { question, applied, answer });
    }

    /// Returns `true` if updates can be copied into one answer. One entry can delete thousands of
    /// large values.
    fn has_room_for(&self, updates: &[Update]) -> bool {
        let bytes: usize = updates.iter().map(update_bytes).sum();
        let left =
            || self.limits.buffer_bytes.saturating_sub(self.transport.clients.unread_bytes());
        bytes < MAX_FRAME && (bytes <= self.limits.largest_updates() || bytes <= left())
    }

    /// Returns an error if the results that are stored for clients take too much memory for more.
    fn check_results(&self) -> Result<(), Failure> {
        if self.kv.client_result_bytes() > self.limits.buffer_bytes {
            return Err(failure(&Refusal::Overloaded { limit: "bufferBytes" }.into()));
        }
        Ok(())
    }
}

/// Returns the failure for a request that has to wait for a limit of one client.
fn unable(why: impl Into<String>) -> Failure {
    Failure::Unable(Refusal::ByNode { why: why.into(), is_temporary: true })
}

fn unread_answers() -> Failure {
    unable("the client has not read earlier answers")
}

/// Converts an error for a client.
fn failure(error: &Error) -> Failure {
    let refusal = match error {
        Error::Unknown(_) => return Failure::Unknown,
        Error::Refused(refusal) => refusal,
    };
    match refusal {
        Refusal::Overloaded { .. }
        | Refusal::NoQuorum { .. }
        | Refusal::NotAdmitted { .. }
        | Refusal::SessionEnded
        | Refusal::Stopped
        | Refusal::Damaged(_)
        | Refusal::Halted(_) => Failure::Unable(refusal.clone()),
        _ => Failure::Refused(refusal.clone()),
    }
}

impl From<PartOfScan> for Scan {
    fn from(PartOfScan { range, limit, reversed, keys_only, count_only }: PartOfScan) -> Scan {
        let scan = Scan::from(KeyRange::from(range)).limit(limit as usize);
        let scan = if reversed { scan.reversed() } else { scan };
        let scan = if keys_only { scan.keys_only() } else { scan };
        if count_only { scan.count_only() } else { scan }
    }
}
