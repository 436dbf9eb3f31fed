//! Commits groups, and retries them after a conflict.
//!
//! A group is *blocked* if it has read a key that a commit of this node is changing. It would only conflict, so it runs again when that
//! commit has ended. A request that is blocked repeatedly, or whose long script has to run again, gets *priority*: until it is done,
//! other clients of this node do not change its keys.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{OpExt, compact, millis};
use diskeyval_proto::{BatchResult, Error, Instant, MAX_OPERATIONS, Op, Refusal};

use super::connection::{Request, Retries};
use super::errors::{is_out_of_memory, reply_text};
use super::pipeline::Attempt;
use super::reservations::KeyFilter;
use super::views::Queue;
use super::{Ask, InFlight, Server};
use crate::ClientId;
use crate::commands::{Run, table};
use crate::protocol::{Failure, Reply};
use crate::transaction::{Group, OPERATION, ReadWriteSet};

/// After the cluster has refused operations of level 3, commits have none for so long.
const LEVEL_RETRY_PAUSE: Duration = Duration::from_secs(10);

/// A request gets priority when it was blocked so often.
const BLOCKS_FOR_PRIORITY: u32 = 2;

/// A group whose batch is in flight.
#[derive(Debug)]
pub(super) struct Commit {
    number: u64,
    attempts: Vec<Attempt>,
    /// All keys of the group, and whether each is changed.
    keys: Vec<(Bytes, bool)>,
    /// The dates at which the keys expire that get a time to live, in milliseconds since 1970.
    expiry_dates: Vec<(Bytes, u64)>,
    may_be_level_three: bool,
    ends_reservation: bool,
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
    /// For each key that commits in flight change, the number of the last one.
    changing: BTreeMap<Bytes, u64>,
    /// The clients that each of them blocks.
    blocked: BTreeMap<u64, Vec<ClientId>>,
    /// Commits with their results. They count as in flight for views that are older.
    pub(super) finished: VecDeque<(Commit, Result<BatchResult, Error>)>,
    priority: Option<Priority>,
    pub(super) level_three_from: Instant,
}

impl Commits {
    pub(super) fn has_priority_on(&self, key: &[u8]) -> bool {
        self.priority.as_ref().is_some_and(|priority| priority.keys.contains(key))
    }

    /// Returns `true` if no request has priority but perhaps one of these.
    pub(super) fn is_priority_within(&self, attempts: &[Attempt]) -> bool {
        self.priority
            .as_ref()
            .is_none_or(|priority| attempts.iter().any(|attempt| attempt.client == priority.client))
    }
}

impl Server {
    /// Commits a group, or lets it wait. It has run on a view of this revision, at this time of day.
    pub(super) fn submit(&mut self, Group { set, members }: Group<Attempt>, revision: u64, unix_ms: u64) {
        let commits = &self.commits;
        if !commits.is_priority_within(&members) && set.write_set().any(|key| commits.has_priority_on(key)) {
            let blocked: Vec<ClientId> =
                members.into_iter().filter_map(|attempt| self.retry_or_fail(attempt)).collect();
            match &mut self.commits.priority {
                Some(priority) => priority.blocked.extend(blocked),
                None => blocked.into_iter().for_each(|id| self.queue_retry(id)),
            }
        } else if let Some(number) = set.read_set().filter_map(|key| commits.changing.get(key).copied()).max()
        {
            for attempt in members {
                let Some(id) = self.retry_or_fail(attempt) else { continue };
                self.connections
                    .get_mut(&id)
                    .into_iter()
                    .for_each(|connection| connection.retries.blocks += 1);
                self.consider_priority(id, set.keys());
                self.commits.blocked.entry(number).or_default().push(id);
            }
        } else if self.reservations.must_wait(set.keys(), self.now) {
            let keys = KeyFilter::of(set.keys());
            for attempt in members {
                let id = attempt.client;
                self.put_back(attempt);
                self.reservations.wait(id, &keys, self.now);
            }
        } else {
            self.commit(set, members, revision, unix_ms);
        }
    }

    fn commit(&mut self, set: ReadWriteSet, attempts: Vec<Attempt>, revision: u64, unix_ms: u64) {
        let (limits, commits) = (self.shared.settings.limits(), &mut self.commits);
        (commits.last_number, commits.in_flight) = (commits.last_number + 1, commits.in_flight + 1);
        let (number, may_be_level_three) = (commits.last_number, commits.level_three_from <= self.now);
        commits.changing.extend(set.write_set().map(|key| (key.clone(), number)));
        let keys = set.keys().map(|key| (key.clone(), set.changes(key))).collect();
        let dates =
            set.times_to_live().map(|(key, ttl)| (compact(&[key]), unix_ms.saturating_add(millis(ttl))));
        let (expiry_dates, bytes) = (dates.collect(), set.max_batch_bytes(limits));
        let mut ops = set.into_operations(limits, may_be_level_three.then_some(revision));
        // The reservation ends with this batch, so a conflict keeps the reservation.
        let has_room = |end: &Op| {
            ops.len() < MAX_OPERATIONS && bytes + end.key().len() + OPERATION <= limits.max_batch()
        };
        let end =
            if commits.is_priority_within(&attempts) { self.reservations.end_if(has_room) } else { None };
        let commit = Commit {
            number,
            attempts,
            keys,
            expiry_dates,
            may_be_level_three,
            ends_reservation: end.is_some(),
        };
        ops.extend(end);
        self.ask(Ask::Batch(ops.into()), InFlight::Commit(commit));
    }

    /// Handles the results of commits up to a revision.
    pub(super) fn finish_commits(&mut self, up_to: u64) {
        while let Some((commit, result)) = self
            .commits
            .finished
            .pop_front_if(|(_, result)| result.as_ref().map_or(true, |result| result.revision <= up_to))
        {
            self.finish_commit(commit, &result);
        }
    }

    fn finish_commit(&mut self, commit: Commit, result: &Result<BatchResult, Error>) {
        let Commit { number, attempts, keys, .. } = commit;
        self.commits.in_flight -= 1;
        for (key, _) in keys.iter().filter(|(_, is_changed)| *is_changed) {
            if self.commits.changing.get(key) == Some(&number) {
                self.commits.changing.remove(key);
            }
        }
        if commit.ends_reservation && !result.as_ref().is_ok_and(|result| result.applied) {
            self.reservations.keep();
        }
        let requests: usize = attempts.iter().map(|attempt| attempt.requests.len()).sum();
        match result {
            Ok(BatchResult { applied: true, revision, .. }) => {
                commit
                    .expiry_dates
                    .into_iter()
                    .for_each(|(key, date)| self.shared.remember_expiry_date(key, *revision, date));
                for attempt in attempts {
                    if let Some(connection) = self.connections.get_mut(&attempt.client) {
                        connection.note_script_write();
                        if attempt.has_flushed {
                            super::callers::log_flush(
                                &self.shared.settings.node,
                                &connection.session.describe(),
                                revision - 1,
                                Some(*revision),
                            );
                        }
                    }
                    self.reply_to_attempt(attempt);
                }
            }
            Ok(_) => attempts.into_iter().for_each(|attempt| self.on_conflict(attempt, &keys)),
            Err(Error::Refused(Refusal::NotYet { .. })) if commit.may_be_level_three => {
                self.commits.level_three_from = self.now + LEVEL_RETRY_PAUSE;
                attempts.into_iter().for_each(|attempt| self.run_again(attempt, false));
            }
            // Perhaps only another request of the group would have grown the state.
            Err(error) if is_out_of_memory(error) && requests > 1 => {
                attempts.into_iter().for_each(|attempt| self.run_again(attempt, true));
            }
            Err(error) => attempts.into_iter().for_each(|attempt| self.fail(attempt, &reply_text(error))),
        }
        for id in self.commits.blocked.remove(&number).into_iter().flatten() {
            match result {
                // Without a majority, a view fails with `TRYAGAIN`, and a commit with `UNKNOWN`.
                Err(Error::Unknown(_)) => self.queues.push(Queue::Update, id, self.now),
                _ => self.queue_retry(id),
            }
        }
    }

    /// Another node has changed a key since the view.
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

    /// Retries requests that the node has refused for a reason that will not come again.
    fn run_again(&mut self, attempt: Attempt, is_alone: bool) {
        let id = attempt.client;
        if let Some(connection) = self.connections.get_mut(&id).filter(|_| is_alone) {
            (connection.retries.commits_alone, connection.max_pipelined) = (true, 1);
        }
        self.put_back(attempt);
        self.queue_retry(id);
    }

    /// Puts the requests of an attempt back and returns their client, or refuses a single request whose time is over.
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
            connection.retries = Retries { revision: connection.retries.revision, ..Retries::default() };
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
                for (words, reply) in multi.commands.iter().zip(replies) {
                    if let Ok(Run::Server(command)) = table::of(words).map(|command| command.run) {
                        *reply = self.server_command(client, command, words);
                    }
                }
            }
            self.connections.get_mut(&client).into_iter().for_each(|connection| connection.reply(&reply));
        }
        self.end_retries(client);
        self.set_idle(client);
    }

    fn fail(&mut self, attempt: Attempt, why: &Failure) {
        self.end_retries(attempt.client);
        if let Some(connection) = self.connections.get_mut(&attempt.client) {
            attempt.requests.iter().for_each(|(request, _)| connection.count_committed(request, true));
        }
        attempt.requests.iter().for_each(|_| self.finish(attempt.client, &Reply::Error(why.clone())));
        self.set_idle(attempt.client);
    }
}
