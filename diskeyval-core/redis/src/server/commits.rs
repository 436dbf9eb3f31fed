//! Commits groups, and retries them after a conflict.
//!
//! A group is *blocked* if it has read a key that a commit of this node is changing. It would only
//! conflict, so it runs again when that commit has ended. A request that is blocked repeatedly, or
//! whose long script has to run again, gets *priority*: until it is done, other clients of this
//! node do not change its keys.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{BuildIdHasher, OpExt, millis};
use diskeyval_proto::{Batch, BatchResult, Error, MAX_OPERATIONS, Op, Refusal};
use hashbrown::HashMap;
use xxhash_rust::xxh3::xxh3_64;

use super::connection::{Activity, Request, Retries};
use super::errors::{is_out_of_memory, reply_text};
use super::pipeline::{Attempt, by_client};
use super::reservations::KeyFilter;
use super::views::Queue;
use super::{InFlight, Server};
use crate::ClientId;
use crate::commands::{Run, table};
use crate::protocol::{Failure, Reply};
use crate::transaction::{Group, Link, OPERATION, ReadWriteSet};

/// A request gets priority when it was blocked so often.
const BLOCKS_FOR_PRIORITY: u32 = 2;

/// A group whose chain is in flight.
#[derive(Debug)]
pub(super) struct Commit {
    number: u64,
    links: Vec<SentLink>,
    /// The requests that the chain had no room for.
    left_out: Vec<Attempt>,
    /// All keys of the chain, and whether each is changed.
    keys: Vec<(Bytes, bool)>,
    /// The first link only deletes, so no other could follow it.
    only_deletes: bool,
    ends_reservation: bool,
}

#[derive(Debug)]
struct SentLink {
    attempts: Vec<Attempt>,
    /// The dates at which the keys expire that get a time to live, in milliseconds since 1970.
    expiry_dates: Vec<(Bytes, u64)>,
}

/// What becomes of the requests of a link.
#[derive(Clone, Copy)]
enum Fate<'r> {
    Applied,
    Failed(&'r Error),
    /// They have had no effect, and nor has any later link.
    Retried(Retry),
}

#[derive(Clone, Copy)]
enum Retry {
    /// Another node has changed a key since the view.
    Conflict,
    /// The node has refused them, perhaps only because of other requests of the group.
    Alone,
    /// Nothing is wrong with them.
    Plain,
    /// They were left out because the chain began with a deletion. The next one begins with the
    /// write of that key.
    AfterDeletion,
}

#[derive(Debug)]
struct Priority {
    client: ClientId,
    keys: BTreeSet<Bytes>,
    blocked: Vec<ClientId>,
}

#[derive(Debug, Default)]
pub(super) struct Commits {
    last_number: u64,
    pub(super) in_flight: usize,
    /// Their links, without the first of each.
    later_links: usize,
    /// For the hash of each key that commits in flight change, the number of the last one. A
    /// collision only costs time, since a commit checks what it has read.
    changing: HashMap<u64, u64, BuildIdHasher>,
    /// The clients that each of them blocks.
    blocked: BTreeMap<u64, Vec<ClientId>>,
    /// The clients for which the present view has no room, each with the key that too many others
    /// change.
    pub(super) crowded_out: Vec<(ClientId, Bytes)>,
    /// Commits with the results of their links. They count as in flight for views that are older.
    pub(super) finished: VecDeque<(Commit, Vec<Result<BatchResult, Error>>)>,
    priority: Option<Priority>,
}

impl Commits {
    /// Returns the number of the last commit in flight that changes a key.
    fn changing(&self, key: &[u8]) -> Option<u64> {
        self.changing.get(&xxh3_64(key)).copied()
    }

    pub(super) fn has_priority_on(&self, key: &[u8]) -> bool {
        self.priority.as_ref().is_some_and(|priority| priority.keys.contains(key))
    }

    /// Returns `true` if no request has priority but perhaps one of these.
    pub(super) fn is_priority_within<'a>(
        &self,
        attempts: impl IntoIterator<Item = &'a Attempt>,
    ) -> bool {
        self.priority.as_ref().is_none_or(|priority| {
            attempts.into_iter().any(|attempt| attempt.client == priority.client)
        })
    }
}

/// Adds the next requests of a chain. Once a request of a client runs again, so do its later ones,
/// whatever their errors are.
fn add_fate<'r>(fates: &mut Vec<(Attempt, Fate<'r>)>, attempt: Attempt, fate: Fate<'r>) {
    match (fates.last_mut().filter(|(last, _)| last.client == attempt.client), fate) {
        (Some((last, Fate::Applied)), Fate::Applied) | (Some((last, Fate::Retried(_))), _) => {
            last.append(attempt)
        }
        _ => fates.push((attempt, fate)),
    }
}

impl Server {
    /// Commits a group, or lets it wait. It has run on a view of this revision, at this time of
    /// day.
    pub(super) fn submit(&mut self, group: Group<Attempt>, revision: u64, unix_ms: u64) {
        let (commits, keys) = (&self.commits, || group.sets().flat_map(ReadWriteSet::keys));
        let read_set = || group.sets().flat_map(ReadWriteSet::read_set);
        if !commits.is_priority_within(group.members())
            && group
                .sets()
                .flat_map(ReadWriteSet::write_set)
                .any(|key| commits.has_priority_on(key))
        {
            let attempts = by_client(group.into_members()).into_iter();
            let blocked: Vec<ClientId> =
                attempts.filter_map(|attempt| self.retry_or_fail(attempt)).collect();
            match &mut self.commits.priority {
                Some(priority) => priority.blocked.extend(blocked),
                None => blocked.into_iter().for_each(|id| self.queue_retry(id)),
            }
        } else if let Some(number) = read_set().filter_map(|key| commits.changing(key)).max() {
            let keys: Vec<Bytes> = keys().cloned().collect();
            for attempt in by_client(group.into_members()) {
                let Some(id) = self.retry_or_fail(attempt) else { continue };
                self.connections
                    .get_mut(&id)
                    .into_iter()
                    .for_each(|connection| connection.retries.blocks += 1);
                self.consider_priority(id, keys.iter());
                self.commits.blocked.entry(number).or_default().push(id);
            }
        } else if self.reservations.must_wait(keys(), self.now) {
            let keys = KeyFilter::of(keys());
            for attempt in by_client(group.into_members()) {
                let id = attempt.client;
                self.put_back(attempt);
                self.reservations.wait(id, &keys, self.now);
            }
        } else {
            self.commit(group, revision, unix_ms);
        }
    }

    /// Lets the clients for which a view had no room wait for the commit of their key.
    pub(super) fn block_crowded_out(&mut self) {
        for (id, key) in core::mem::take(&mut self.commits.crowded_out) {
            match self.commits.changing(&key) {
                Some(number) => self.commits.blocked.entry(number).or_default().push(id),
                None => self.queue_retry(id),
            }
            if let Some(connection) = self.connections.get_mut(&id) {
                connection.retries.crowded_key = Some(key);
            }
        }
    }

    fn commit(&mut self, group: Group<Attempt>, revision: u64, unix_ms: u64) {
        let (limits, commits) = (self.shared.settings.limits(), &mut self.commits);
        let room = self.shared.settings.max_batches().saturating_sub(commits.later_links);
        let (links, left_out) = group.into_chain(limits, 1 + room);
        (commits.last_number, commits.in_flight) = (commits.last_number + 1, commits.in_flight + 1);
        commits.later_links += links.len() - 1;
        let number = commits.last_number;
        let only_deletes = !links[0].set.sets_any();
        let (mut keys, mut sent, mut batches, mut last_bytes) =
            (Vec::new(), Vec::new(), Vec::new(), 0);
        for Link { set, members } in links {
            commits.changing.extend(set.write_set().map(|key| (xxh3_64(key), number)));
            keys.extend(set.accesses().map(|(key, is_changed)| (key.clone(), is_changed)));
            let dates = set
                .times_to_live()
                .map(|(key, ttl)| (key.clone(), unix_ms.saturating_add(millis(ttl))));
            sent.push(SentLink { attempts: members, expiry_dates: dates.collect() });
            last_bytes = set.max_batch_bytes(limits);
            batches.push(set.into_operations(limits, revision));
        }
        if sent.len() > 1 {
            // The keys of one link are sorted already.
            keys.sort();
            keys.dedup();
        }
        // The reservation ends with the last link, so a conflict keeps the reservation.
        let mut ends_reservation = false;
        if let Some(ops) = batches.last_mut()
            && commits.is_priority_within(sent.iter().flat_map(|link| &link.attempts))
        {
            let end = self.reservations.end_if(|end: &Op| {
                ops.len() < MAX_OPERATIONS
                    && last_bytes + end.key().len() + OPERATION <= limits.max_batch()
            });
            ends_reservation = end.is_some();
            ops.extend(end);
        }
        let commit = Commit { number, links: sent, left_out, keys, only_deletes, ends_reservation };
        self.ask_chain(batches.into_iter().map(Batch::from).collect(), InFlight::Commit(commit));
    }

    /// Handles the results of commits up to a revision.
    pub(super) fn finish_commits(&mut self, up_to: u64) {
        while let Some((commit, results)) = self.commits.finished.pop_front_if(|(_, results)| {
            results.iter().flatten().all(|result| result.revision <= up_to)
        }) {
            self.finish_commit(commit, &results);
        }
    }

    fn finish_commit(&mut self, commit: Commit, results: &[Result<BatchResult, Error>]) {
        let Commit { number, links, left_out, keys, .. } = commit;
        self.commits.in_flight -= 1;
        self.commits.later_links -= links.len() - 1;
        for (key, _) in keys.iter().filter(|(_, is_changed)| *is_changed) {
            if self.commits.changing(key) == Some(number) {
                self.commits.changing.remove(&xxh3_64(key));
            }
        }
        if commit.ends_reservation
            && !matches!(results.last(), Some(Ok(BatchResult { applied: true, .. })))
        {
            self.reservations.keep();
        }
        let (mut fates, mut has_error) = (Vec::new(), false);
        for (position, (mut link, result)) in links.into_iter().zip(results).enumerate() {
            let is_shared = position > 0
                || link.attempts.iter().map(|attempt| attempt.requests.len()).sum::<usize>() > 1;
            let fate = match result {
                Ok(BatchResult { applied: true, revision, .. }) => {
                    self.note_applied(&mut link, *revision);
                    Fate::Applied
                }
                Ok(_) => Fate::Retried(if has_error { Retry::Plain } else { Retry::Conflict }),

                Err(Error::Refused(Refusal::Overloaded { .. })) if position > 0 => {
                    Fate::Retried(Retry::Plain)
                }
                // Perhaps only another request of the group would have grown the state.
                Err(error) if is_out_of_memory(error) && is_shared => Fate::Retried(Retry::Alone),
                Err(error) => Fate::Failed(error),
            };
            has_error |= result.is_err();
            link.attempts.into_iter().for_each(|attempt| add_fate(&mut fates, attempt, fate));
        }
        let retry = if commit.only_deletes { Retry::AfterDeletion } else { Retry::Plain };
        left_out
            .into_iter()
            .for_each(|attempt| add_fate(&mut fates, attempt, Fate::Retried(retry)));
        // Without a majority, a view fails with `TRYAGAIN`, and a commit with `UNKNOWN`.
        let needs_majority = results.iter().any(|result| matches!(result, Err(Error::Unknown(_))));
        self.meet_fates(fates, &keys, needs_majority);
        for id in self.commits.blocked.remove(&number).into_iter().flatten() {
            self.run_again(id, needs_majority);
        }
    }

    fn note_applied(&mut self, link: &mut SentLink, revision: u64) {
        let listings = link.attempts.iter_mut().filter_map(|attempt| attempt.listings.as_mut());
        listings.for_each(|listings| listings.committed_at = revision);
        for (key, date) in &link.expiry_dates {
            self.shared.remember_expiry_date(key, revision, *date);
        }
        for attempt in link.attempts.iter().filter(|attempt| attempt.has_flushed) {
            if let Some(connection) = self.connections.get(&attempt.client) {
                let caller = connection.session.describe();
                super::callers::log_flush(
                    &self.shared.settings.node,
                    &caller,
                    revision - 1,
                    Some(revision),
                );
            }
        }
    }

    /// Replies to the requests of a chain, or lets them run again.
    fn meet_fates(
        &mut self,
        fates: Vec<(Attempt, Fate<'_>)>,
        keys: &[(Bytes, bool)],
        needs_majority: bool,
    ) {
        let mut last_applied = None;
        for (attempt, fate) in fates {
            let id = attempt.client;
            let Some(connection) = self.connections.get_mut(&id) else { continue };
            // The reply to its earlier requests has made the client idle.
            connection.activity = Activity::Waiting;
            match fate {
                Fate::Applied => {
                    connection.note_script_write();
                    last_applied = Some((id, attempt.requests.len()));
                    self.reply_to_committed(attempt);
                }
                Fate::Failed(error) => self.fail(attempt, &reply_text(error)),
                Fate::Retried(Retry::Conflict) => self.on_conflict(attempt, keys),
                Fate::Retried(retry) => {
                    let applied = last_applied
                        .filter(|(client, _)| *client == id)
                        .map_or(0, |(_, count)| count);
                    match retry {
                        // More requests would probably be left out again, and have run in vain.
                        Retry::Plain => connection.max_pipelined = applied + 1,
                        Retry::Alone => {
                            connection.retries.commits_alone = true;
                            connection.max_pipelined = 1;
                        }
                        Retry::AfterDeletion | Retry::Conflict => {}
                    }
                    self.put_back(attempt);
                    self.run_again(id, needs_majority);
                }
            }
        }
    }

    fn on_conflict(&mut self, attempt: Attempt, keys: &[(Bytes, bool)]) {
        let keys = || keys.iter().map(|(key, _)| key);
        if let Some(connection) = self.connections.get_mut(&attempt.client) {
            connection.max_pipelined = (attempt.requests.len() / 2).max(1);
        }
        if let Some(id) = self.retry_or_fail(attempt) {
            self.consider_priority(id, keys());
            self.reservations.wait(id, &KeyFilter::of(keys()), self.now);
        }
    }

    fn run_again(&mut self, id: ClientId, needs_majority: bool) {
        if needs_majority {
            self.queues.push(Queue::Update, id, self.now)
        } else {
            self.queue_retry(id)
        }
    }

    /// Puts the requests of an attempt back and returns their client, or refuses a single request
    /// whose time is over.
    fn retry_or_fail(&mut self, attempt: Attempt) -> Option<ClientId> {
        let (id, connection) = (attempt.client, self.connections.get_mut(&attempt.client)?);
        if *connection.retries.deadline.get_or_insert(self.now + self.timeout) <= self.now {
            if attempt.requests.len() <= 1 {
                self.fail(attempt, &"TRYAGAIN other clients change the same keys".into());
                return None;
            }
            connection.max_pipelined = 1;
        }
        self.put_back(attempt);
        Some(id)
    }

    pub(super) fn put_back(&mut self, attempt: Attempt) {
        if let Some(connection) = self.connections.get_mut(&attempt.client) {
            attempt
                .requests
                .into_iter()
                .rev()
                .for_each(|(request, _)| connection.waiting.push_front(request));
        }
    }

    /// Lets a client run its requests again on the next view.
    pub(super) fn queue_retry(&mut self, id: ClientId) {
        let Some(connection) = self.connections.get(&id) else { return };
        let queue = if connection.retries.needs_thread { Queue::Long } else { Queue::Retry };
        match &self.commits.priority {
            Some(priority) if priority.client == id => self.queues.push_first(queue, id),
            _ => self.queues.push(queue, id, self.now),
        }
    }

    /// Gives a request priority on these keys, if it needs that and no other request has it.
    fn consider_priority<'k>(&mut self, id: ClientId, keys: impl Iterator<Item = &'k Bytes>) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        if connection.retries.needs_thread || connection.retries.blocks >= BLOCKS_FOR_PRIORITY {
            let free = || Priority { client: id, keys: BTreeSet::new(), blocked: Vec::new() };
            let priority = self.commits.priority.get_or_insert_with(free);
            if priority.client == id {
                (priority.keys, connection.retries.commits_alone) = (keys.cloned().collect(), true);
            }
        }
    }

    pub(super) fn end_priority(&mut self, id: ClientId) {
        let ended = self.commits.priority.take_if(|priority| priority.client == id);
        ended.into_iter().flat_map(|priority| priority.blocked).for_each(|id| self.queue_retry(id));
    }

    /// The request that a client has retried is done.
    pub(super) fn end_retries(&mut self, id: ClientId) {
        self.end_priority(id);
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.session.caller.surveys.clear();
            connection.retries =
                Retries { revision: connection.retries.revision, ..Retries::default() };
        }
    }

    /// Replies to requests whose changes are committed, or that have none.
    pub(super) fn reply_to_attempt(&mut self, Attempt { client, requests, database, .. }: Attempt) {
        let Some(connection) = self.connections.get_mut(&client) else { return };
        connection.session.caller.keyspace.database = database;
        connection.max_pipelined = (2 * connection.max_pipelined).min(MAX_OPERATIONS);
        self.shared.requests += requests.len();
        requests.iter().for_each(|(request, _)| connection.count_committed(request, false));
        for (request, mut reply) in requests {
            if let (Request::Multi(multi), Reply::Array(replies)) = (request, &mut reply) {
                // The replies to the commands of the server are still null.
                for (words, reply) in multi.commands.iter().zip(replies) {
                    if *reply == Reply::Null
                        && let Ok(Run::Server(command)) =
                            table::of(&words).map(|command| command.run)
                    {
                        *reply = self.server_command(client, command, &words);
                    }
                }
            }
            if let Some(connection) = self.connections.get_mut(&client) {
                connection.reply_in_parts(reply);
            }
        }
        self.end_retries(client);
        self.set_idle(client);
    }

    fn fail(&mut self, attempt: Attempt, why: &Failure) {
        self.end_retries(attempt.client);
        if let Some(connection) = self.connections.get_mut(&attempt.client) {
            attempt
                .requests
                .iter()
                .for_each(|(request, _)| connection.count_committed(request, true));
        }
        attempt
            .requests
            .iter()
            .for_each(|_| self.finish(attempt.client, &Reply::Error(why.clone())));
        self.set_idle(attempt.client);
    }
}
