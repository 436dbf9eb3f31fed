//! Blind writes of all clients, gathered into one batch whose operations are independent.

use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, BatchExt, BuildIdHasher, OpExt, ViewExt, is_lock_key};
use diskeyval_proto::{Batch, BatchResult, Error, Instant, MAX_OPERATIONS, Op, OpResult, Read, View};
use hashbrown::HashSet;
use xxhash_rust::xxh3::xxh3_64;

use super::connection::Activity;
use super::errors::{is_out_of_memory, reply_text};
use super::{Ask, InFlight, MAX_GATHERING, Server};
use crate::ClientId;
use crate::commands::{ReplyFrom, Write, WritePlan, is_hash};
use crate::protocol::{Failure, Reply};
use crate::transaction::OPERATION;

/// The next batch.
#[derive(Debug, Default)]
pub(super) struct BlindWrites {
    /// How many batches were sent before it, and how many of them have no answer yet.
    number: u64,
    in_flight: usize,
    /// When its first write arrived.
    since: Option<Instant>,
    ops: Vec<Op>,
    bytes: usize,
    parts: Vec<Part>,
    /// The hashes of the keys that it adds to.
    counters: HashSet<u64, BuildIdHasher>,
}

/// The share of one request in a batch.
#[derive(Debug)]
struct Part {
    client: ClientId,
    reply: ReplyFrom,
    operations: usize,
}

/// A batch that was sent.
#[derive(Debug)]
pub(super) struct WriteBatch {
    batch: Batch,
    parts: Vec<Part>,
    /// How often the batch was refused for the quota.
    refusals: u8,
}

/// Whether a write has become a part of the next batch.
pub(super) enum Gathered {
    Yes,
    /// It can once the client's requests before it are answered.
    Later,
    NeedsView,
    Refused(Failure),
}

impl BlindWrites {
    pub(super) fn due_at(&self) -> Option<Instant> {
        self.since.map(|since| since + MAX_GATHERING)
    }

    /// Returns `true` if an operation replaces a counter of this batch. The error of a counter depends on the type of its value, and
    /// that is looked up after the batch.
    fn replaces_counter(&self, op: &Op) -> bool {
        !self.counters.is_empty()
            && matches!(op.action(), Action::Set(..) | Action::Delete)
            && self.counters.contains(&xxh3_64(op.key()))
    }
}

impl Server {
    /// Adds a write to those of other clients, if it needs no read.
    pub(super) fn gather_write(&mut self, id: ClientId, words: &[Bytes], write: Write) -> Gathered {
        let Some(activity) = self.connections.get(&id).map(|connection| connection.activity) else {
            return Gathered::Yes;
        };
        if ![Activity::Idle, Activity::Writing(self.writes.number)].contains(&activity) {
            return Gathered::Later;
        }
        let max_bytes = self.shared.settings.limits().max_batch();
        let bytes = words.iter().map(|word| word.len() + OPERATION).sum::<usize>();
        // An operation has two words at most.
        if words.len() > 1 + 2 * MAX_OPERATIONS || bytes > max_bytes {
            return Gathered::NeedsView;
        }
        let mut ops = Vec::new();
        let reply = match write(words, &mut self.shared, &mut ops) {
            Ok(WritePlan::Blind(reply))
                if ops.len() <= MAX_OPERATIONS && !ops.iter().any(|op| self.needs_view(op.key())) =>
            {
                reply
            }
            Ok(_) => return Gathered::NeedsView,
            Err(why) if activity == Activity::Idle => return Gathered::Refused(why),
            Err(why) => {
                ops.clear();
                ReplyFrom::Constant(Reply::Error(why))
            }
        };
        let writes = &self.writes;
        let is_full = writes.ops.len() + ops.len() > MAX_OPERATIONS || writes.bytes + bytes > max_bytes;
        if is_full || activity != Activity::Idle && ops.iter().any(|op| writes.replaces_counter(op)) {
            self.send_writes();
            if activity != Activity::Idle {
                return Gathered::Later;
            }
        }
        let writes = &mut self.writes;
        if let ReplyFrom::Counter(key) = &reply {
            writes.counters.insert(xxh3_64(key));
        }
        writes.since.get_or_insert(self.now);
        writes.bytes += bytes;
        writes.parts.push(Part { client: id, reply, operations: ops.len() });
        writes.ops.append(&mut ops);
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.activity = Activity::Writing(writes.number);
            connection.count_write(words, 1);
        }
        Gathered::Yes
    }

    /// Returns `true` if a write of a key has to take turns with transactions, or may concern a lock.
    fn needs_view(&self, key: &Bytes) -> bool {
        self.reservations.is_contested(key, self.now) || self.commits.has_priority_on(key) || is_lock_key(key)
    }

    pub(super) fn send_due_writes(&mut self) {
        if self.writes.due_at().is_some_and(|due| self.writes.in_flight == 0 || due <= self.now) {
            self.send_writes();
        }
    }

    fn send_writes(&mut self) {
        let writes = &mut self.writes;
        if writes.since.take().is_none() {
            return;
        }
        (writes.number, writes.bytes) = (writes.number + 1, 0);
        writes.counters.clear();
        let (batch, parts) =
            (Batch::from(core::mem::take(&mut writes.ops)).independent(), core::mem::take(&mut writes.parts));
        self.send_batch(WriteBatch { batch, parts, refusals: 0 });
        if self.reservations.is_read_due(self.now) {
            self.ask_empty_view();
        }
    }

    fn send_batch(&mut self, writes: WriteBatch) {
        self.writes.in_flight += 1;
        self.ask(Ask::Batch(writes.batch.clone()), InFlight::Writes(writes));
    }

    /// Takes the result of a batch.
    pub(super) fn on_writes(&mut self, mut writes: WriteBatch, result: Result<BatchResult, Error>) {
        self.writes.in_flight -= 1;
        match result {
            Ok(result) if result.results.contains(&OpResult::NotANumber) => {
                self.ask(Ask::View(Read::Local), InFlight::Types(writes, result));
            }
            // The leader refuses a batch as a whole. So that a `DEL` succeeds beside any number of failing `SET`s, the requests that do
            // not grow the state are sent again.
            Err(error) if is_out_of_memory(&error) && writes.parts.len() > 1 && writes.refusals < 2 => {
                writes.refusals += 1;
                match writes.refusals {
                    1 => _ = self.ask(Ask::View(Read::Local), InFlight::OverQuota(writes, error)),
                    // The state has changed since the view, or there is no room for times to live either.
                    _ => self.send_what_fits(writes, error, None),
                }
            }
            result => self.reply_to_writes(writes, result, None),
        }
    }

    /// Sends the requests of a batch again that do not grow the state of a view; without a view, those that delete.
    pub(super) fn send_what_fits(&mut self, mut writes: WriteBatch, error: Error, view: Option<View>) {
        let fits =
            |op: &Op| view.as_ref().map_or(matches!(op.action(), Action::Delete), |view| !view.grows_by(op));
        let (mut all, mut kept) = (writes.batch.operations().into_iter(), Vec::new());
        for part in &mut writes.parts {
            let mut ops: Vec<Op> = all.by_ref().take(part.operations).collect();
            if ops.iter().all(fits) {
                kept.append(&mut ops);
            } else {
                (part.reply, part.operations) = (ReplyFrom::Constant(Reply::Error(reply_text(&error))), 0);
            }
        }
        if kept.is_empty() {
            self.reply_to_writes(writes, Err(error), None);
        } else {
            self.send_batch(WriteBatch { batch: Batch::from(kept).independent(), ..writes });
        }
    }

    /// Replies to the requests of a batch. The view shows the types of counters that are no numbers.
    pub(super) fn reply_to_writes(
        &mut self,
        writes: WriteBatch,
        result: Result<BatchResult, Error>,
        view: Option<View>,
    ) {
        let holds_hash = |key: &Bytes| {
            view.as_ref().and_then(|view| view.find(key)).is_some_and(|found| is_hash(found.value))
        };
        let mut rest = result.as_ref().map_or(&[][..], |result| &result.results[..]);
        for Part { client, reply, operations } in writes.parts {
            let (own, others) = rest.split_at(operations.min(rest.len()));
            rest = others;
            let reply = match (reply, &result) {
                (ReplyFrom::Constant(reply), _) => reply,
                (reply, Ok(_)) => reply.reply(own, holds_hash),
                (_, Err(error)) => Reply::Error(reply_text(error)),
            };
            if let Reply::Error(_) = reply
                && let Some(connection) = self.connections.get_mut(&client)
            {
                connection.tally.refusals += 1;
            }
            self.finish(client, &reply);
        }
    }
}
