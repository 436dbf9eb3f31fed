//! Blind writes of all clients, gathered into a batch whose operations are independent. Writes of
//! one key are separated again (`separation.rs`).

use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{
    Action, BatchExt, BuildIdHasher, OpExt, ViewExt, is_in_queue, mutate,
};
use diskeyval_proto::{
    Batch, BatchResult, Error, Instant, MAX_OPERATIONS, Op, OpResult, Read, Refusal, View,
};
use hashbrown::HashSet;
use xxhash_rust::xxh3::xxh3_64;

use super::connection::{Activity, Request};
use super::errors::{is_out_of_memory, reply_text};
use super::separation::{Separation, chain, separate};
use super::{Ask, InFlight, MAX_GATHERING, Server};
use crate::ClientId;
use crate::commands::{BlindWrite, ReplyFrom, Write, WritePlan, is_hash};
use crate::protocol::{Failure, Reply};
use crate::transaction::{MAX_LINKS, OPERATION};

/// The next batch.
#[derive(Debug, Default)]
pub(super) struct BlindWrites {
    /// How many were gathered before it.
    number: u64,
    /// How many batches have no answer yet.
    in_flight: usize,
    /// Earlier writes that wait until fewer batches are in flight, and until when.
    backlog: VecDeque<(WriteBatch, Instant)>,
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

/// Requests that are answered together: those of one batch, or those of one client that need a
/// chain.
#[derive(Debug)]
pub(super) struct WriteBatch {
    parts: Vec<Part>,
    /// How many parts have ended and wait for their replies, and the results of their operations.
    ended: usize,
    results: Vec<OpResult>,
    /// The operations of the other parts.
    batch: Batch,
    /// The most links of the next chain; `None` if the parts need no chain.
    max_links: Option<usize>,
    /// The number of parts in each link that is in flight.
    links: Vec<usize>,
    /// How often the writes were refused for the quota.
    refusals: u8,
    /// The other parts can only be chained on a view.
    needs_view: bool,
}

impl Part {
    fn fail(&mut self, why: &Failure) {
        if self.operations > 0 {
            (self.reply, self.operations) = (ReplyFrom::Constant(Reply::Error(why.clone())), 0);
        }
    }
}

impl WriteBatch {
    fn new(ops: Vec<Op>, parts: Vec<Part>, is_chained: bool) -> WriteBatch {
        let (batch, max_links) = (Batch::from(ops).independent(), is_chained.then_some(MAX_LINKS));
        WriteBatch {
            parts,
            ended: 0,
            results: Vec::new(),
            batch,
            max_links,
            links: Vec::new(),
            refusals: 0,
            needs_view: false,
        }
    }

    fn open_parts(&mut self) -> &mut [Part] {
        &mut self.parts[self.ended..]
    }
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

    /// Returns `true` if an operation replaces a counter of this batch. The error of a counter
    /// depends on the type of its value, and that is looked up after the batch.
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
                if ops.len() <= MAX_OPERATIONS
                    && !ops.iter().any(|op| self.needs_view(op.key())) =>
            {
                reply
            }
            Ok(_) => return Gathered::NeedsView,
            Err(_) if self.shared.effort.is_interrupted() => return Gathered::NeedsView,
            Err(why) if activity == Activity::Idle => return Gathered::Refused(why),
            Err(why) => {
                ops.clear();
                ReplyFrom::Constant(Reply::Error(why))
            }
        };
        let writes = &self.writes;
        let is_full =
            writes.ops.len() + ops.len() > MAX_OPERATIONS || writes.bytes + bytes > max_bytes;
        if is_full || activity != Activity::Idle && ops.iter().any(|op| writes.replaces_counter(op))
        {
            self.end_gathering();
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

    /// Returns `true` if a write of a key has to take turns with transactions, or may concern a
    /// lock.
    fn needs_view(&self, key: &Bytes) -> bool {
        self.reservations.is_contested(key, self.now)
            || self.commits.has_priority_on(key)
            || is_in_queue(key)
    }

    /// Sends what is gathered. No client is in its turn here, so writes can go back to one.
    pub(super) fn send_due_writes(&mut self) {
        self.send_backlog();
        if self.writes.due_at().is_some_and(|due| self.writes.in_flight == 0 || due <= self.now) {
            self.end_gathering();
            self.send_backlog();
        }
    }

    /// Moves the gathered writes into the backlog.
    fn end_gathering(&mut self) {
        let writes = &mut self.writes;
        if writes.since.take().is_none() {
            return;
        }
        (writes.number, writes.bytes) = (writes.number + 1, 0);
        writes.counters.clear();
        let (ops, parts) = (core::mem::take(&mut writes.ops), core::mem::take(&mut writes.parts));
        let deadline = self.now + self.timeout;
        let requests = parts.iter().map(|part| (part.client, part.operations));
        let may_repeat = parts.len() > 1;
        mutate!(may_repeat, RedisMergesWrites => false);
        match may_repeat.then(|| separate(requests, &ops)).flatten() {
            None => writes.backlog.push_back((WriteBatch::new(ops, parts, false), deadline)),
            Some(Separation { batch_of, are_chained }) => {
                let mut batches: Vec<(Vec<Op>, Vec<Part>)> =
                    are_chained.iter().map(|_| Default::default()).collect();
                let mut ops = ops.into_iter();
                for (part, batch) in parts.into_iter().zip(batch_of) {
                    batches[batch].0.extend(ops.by_ref().take(part.operations));
                    batches[batch].1.push(part);
                }
                for ((ops, parts), is_chained) in batches.into_iter().zip(are_chained) {
                    writes.backlog.push_back((WriteBatch::new(ops, parts, is_chained), deadline));
                }
            }
        }
        if self.reservations.is_read_due(self.now) {
            self.ask_empty_view();
        }
    }

    fn send_backlog(&mut self) {
        while self.writes.in_flight < self.shared.settings.max_batches()
            && let Some((writes, deadline)) = self.writes.backlog.pop_front()
        {
            if self.now < deadline {
                self.send_batch(writes);
            } else {
                self.fail_writes(
                    writes,
                    &reply_text(&Refusal::Overloaded { limit: "maxWrites" }.into()),
                );
            }
        }
    }

    /// Sends the parts that have not ended, or as many of them as one chain takes.
    fn send_batch(&mut self, mut writes: WriteBatch) {
        let links = match writes.max_links {
            None => Some(vec![(writes.batch.clone(), writes.open_parts().len())]),
            Some(max_links) => {
                let room = self.shared.settings.max_batches().saturating_sub(self.writes.in_flight);
                let ops = writes.batch.operations();
                let requests = writes.open_parts().iter().map(|part| part.operations);
                chain(requests, ops, max_links.min(room))
            }
        };
        let Some(counted) = links else {
            return self.end_writes(WriteBatch { needs_view: true, ..writes });
        };
        let links: Vec<Batch>;
        (links, writes.links) = counted.into_iter().unzip();
        self.writes.in_flight += links.len();
        self.ask_chain(links, InFlight::Writes(writes));
    }

    /// Takes the result of a batch, or the results of the links of a chain.
    pub(super) fn on_writes(
        &mut self,
        mut writes: WriteBatch,
        results: impl IntoIterator<Item = Result<BatchResult, Error>>,
    ) {
        let links = core::mem::take(&mut writes.links);
        self.writes.in_flight -= links.len();
        let (mut ended_ops, mut has_failed, mut over_quota) = (0, false, None);
        // After a link without effect, no later one has had any.
        for (position, (count, result)) in links.into_iter().zip(results).enumerate() {
            let operations: usize =
                writes.open_parts()[..count].iter().map(|part| part.operations).sum();
            match result {
                Ok(result) if position == 0 => writes.results.extend(result.results),
                Ok(result) => match &result.results[..] {
                    [OpResult::Matched, own @ ..] => writes.results.extend(own),
                    _ => {
                        // A counter that refuses its sum proves nothing, however often it is sent.
                        writes.needs_view = writes.results.iter().any(is_refused_sum);
                        break;
                    }
                },
                Err(error) if is_out_of_memory(&error) => {
                    over_quota = Some(error);
                    break;
                }
                Err(Error::Refused(Refusal::Overloaded { .. })) if position > 0 => break,
                Err(error) => {
                    let why = reply_text(&error);
                    writes.open_parts()[..count].iter_mut().for_each(|part| part.fail(&why));
                    has_failed = true;
                }
            }
            (writes.ended, ended_ops) = (writes.ended + count, ended_ops + operations);
            // Links after a failed check are logged in vain.
            writes.max_links = writes.max_links.map(|_| (2 * (position + 1)).min(MAX_LINKS));
        }
        if writes.open_parts().is_empty() {
            return self.end_writes(writes);
        }
        if ended_ops > 0 {
            writes.batch =
                Batch::from(writes.batch.operations().split_off(ended_ops)).independent();
        }
        match over_quota {
            _ if has_failed => self.fail_writes(
                writes,
                &"TRYAGAIN an earlier write of the pipeline has failed".into(),
            ),
            None => self.end_writes(writes),
            // The leader refuses a batch as a whole. So that a `DEL` succeeds beside any number of
            // failing `SET`s, the requests that do not grow the state are sent again.
            Some(error) if writes.open_parts().len() > 1 && writes.refusals < 2 => {
                writes.refusals += 1;
                match writes.refusals {
                    1 => _ = self.ask(Ask::View(Read::Local), InFlight::OverQuota(writes, error)),
                    // The state has changed since the view, or there is no room for times to live
                    // either.
                    _ => self.send_what_fits(writes, error, None),
                }
            }
            Some(error) => self.fail_writes(writes, &reply_text(&error)),
        }
    }

    /// Sends the requests of a batch again that do not grow the state of a view; without a view,
    /// those that delete.
    pub(super) fn send_what_fits(
        &mut self,
        mut writes: WriteBatch,
        error: Error,
        view: Option<View>,
    ) {
        let fits = |op: &Op| {
            view.as_ref().map_or(matches!(op.action(), Action::Delete), |view| !view.grows_by(op))
        };
        let (mut all, mut kept, why) =
            (writes.batch.operations().into_iter(), Vec::new(), reply_text(&error));
        for part in writes.open_parts() {
            let mut ops: Vec<Op> = all.by_ref().take(part.operations).collect();
            if ops.iter().all(fits) {
                kept.append(&mut ops);
            } else {
                part.fail(&why);
            }
        }
        if kept.is_empty() {
            self.fail_writes(writes, &why);
        } else {
            self.send_batch(WriteBatch { batch: Batch::from(kept).independent(), ..writes });
        }
    }

    /// Refuses the parts that have not ended.
    fn fail_writes(&mut self, mut writes: WriteBatch, why: &Failure) {
        writes.open_parts().iter_mut().for_each(|part| part.fail(why));
        writes.ended = writes.parts.len();
        self.end_writes(writes);
    }

    /// Replies to the parts that have ended, and lets the others go on.
    fn end_writes(&mut self, writes: WriteBatch) {
        if writes.results.contains(&OpResult::NotANumber) {
            self.ask(Ask::View(Read::Local), InFlight::Types(writes));
        } else {
            self.reply_to_writes(writes, None);
        }
    }

    /// Does what [`end_writes`](Server::end_writes) says. The view shows the types of counters that
    /// are no numbers.
    pub(super) fn reply_to_writes(&mut self, mut writes: WriteBatch, view: Option<View>) {
        let holds_hash = |key: &Bytes| {
            view.as_ref().and_then(|view| view.find(key)).is_some_and(|found| is_hash(found.value))
        };
        let mut rest = &writes.results[..];
        for Part { client, reply, operations } in writes.parts.drain(..writes.ended) {
            let (own, others) = rest.split_at(operations.min(rest.len()));
            rest = others;
            let reply = reply.reply(own, holds_hash);
            if let Reply::Error(_) = reply
                && let Some(connection) = self.connections.get_mut(&client)
            {
                connection.tally.refusals += 1;
            }
            self.finish(client, &reply);
        }
        if !writes.parts.is_empty() {
            self.continue_chain(WriteBatch { ended: 0, results: Vec::new(), ..writes });
        }
    }

    /// Lets the rest of one client's chain wait for its turn: after the writes of others, or for a
    /// view.
    fn continue_chain(&mut self, writes: WriteBatch) {
        let id = writes.parts[0].client;
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.activity = Activity::Waiting;
        if !writes.needs_view {
            return self.writes.backlog.push_back((writes, self.now + self.timeout));
        }
        let mut ops = writes.batch.operations();
        for Part { reply, operations, .. } in writes.parts.into_iter().rev() {
            let ops = ops.split_off(ops.len() - operations);
            connection.waiting.push_front(Request::Blind(BlindWrite { reply, ops }.into()));
        }
        self.queue_retry(id);
    }
}

fn is_refused_sum(result: &OpResult) -> bool {
    matches!(result, OpResult::NotANumber | OpResult::OutOfRange { .. })
}
