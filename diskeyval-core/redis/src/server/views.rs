//! Requests that need a view, from there to their commit.
//!
//! ```text
//! lane ──▶ view ──▶ each client on top of those before ──▶ groups ──▶ commit ──▶ answers
//!   ▲                                                        │          │
//!   └───────────── wait for the turn of this node ◀── claimed ┴─── lost ─┘
//! ```

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{OpExt, TOUCHED, ViewExt, compact, millis};
use diskeyval_proto::{BatchResult, Error, MAX_OPERATIONS, Op, Read, View};

use super::super::claims::KeySet;
use super::super::client::{Busy, Client, Next};
use super::super::command::{self, Run};
use super::super::flush::Flush;
use super::super::groups::{Group, Groups};
use super::super::portion::{Done, Job, Portion};
use super::super::refusal::{in_words, is_out_of_memory};
use super::super::reply::Reply;
use super::super::round::OPERATION;
use super::super::transaction::{Keys, Transaction};
use super::{Ask, Server, UnderWay};
use crate::ClientId;

/// The clients of a lane share a view. Each lane has one view request in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    /// Readers, by the consistency that they want.
    Linearizable,
    Lease,
    Local,
    /// Requests that read and write. Their view waits for the commits before it, with which they would only conflict.
    Update,
    /// Long scripts, one at a time.
    Long,
}

impl Lane {
    pub(super) fn of(run: Run, read: Read) -> Lane {
        match (run, read) {
            (Run::Read(_), Read::Lease) => Lane::Lease,
            (Run::Read(_), Read::Local) => Lane::Local,
            (Run::Write(_) | Run::Update(_) | Run::Script | Run::Exec | Run::Flush, _) => Lane::Update,
            _ => Lane::Linearizable,
        }
    }

    fn read(self) -> Read {
        match self {
            Lane::Linearizable | Lane::Update | Lane::Long => Read::Linearizable,
            Lane::Lease => Read::Lease,
            Lane::Local => Read::Local,
        }
    }

    /// Returns whether its next view has to wait for this.
    fn waits_for(self, under_way: &UnderWay) -> bool {
        match under_way {
            UnderWay::View(lane, _) | UnderWay::Commit(Commit { lane, .. }) if *lane == self => {
                self == Lane::Update || matches!(under_way, UnderWay::View(..))
            }
            UnderWay::Job(_) => self == Lane::Long,
            _ => false,
        }
    }
}

/// A group whose batch is under way.
#[derive(Debug)]
pub(super) struct Commit {
    lane: Lane,
    portions: Vec<(ClientId, Portion)>,
    keys: KeySet,
    /// When the keys expire that it sets, since 1970.
    ends: Vec<(Bytes, u64)>,
}

impl Server {
    pub(super) fn wait_for_view(&mut self, id: ClientId, lane: Lane) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.busy = Busy::Alone;
            self.gathered.lanes[lane as usize].push(id);
        }
    }

    pub(super) fn ask_views(&mut self) {
        for lane in [Lane::Linearizable, Lane::Lease, Lane::Local, Lane::Update, Lane::Long] {
            let looks_again =
                lane == Lane::Update && !self.claims.waiting.is_empty() && self.claims.again_at <= self.now;
            let is_wanted = looks_again || !self.gathered.lanes[lane as usize].is_empty();
            if !is_wanted || self.under_way.values().any(|under_way| lane.waits_for(under_way)) {
                continue;
            }
            if lane == Lane::Update
                && let Some(claim) = self.claims.claim()
            {
                self.commit(lane, Group::default(), KeySet::default(), Some(claim));
                continue;
            }
            let waiting = &mut self.gathered.lanes[lane as usize];
            let ids: Vec<ClientId> =
                waiting.drain(..if lane == Lane::Long { 1 } else { waiting.len() }).collect();
            for id in &ids {
                self.clients
                    .get_mut(id)
                    .into_iter()
                    .for_each(|client| client.had_arrived = client.parser.len());
            }
            if lane == Lane::Update {
                self.claims.had_waited = self.claims.waiting.len();
                for id in &self.claims.waiting {
                    self.clients
                        .get_mut(id)
                        .into_iter()
                        .for_each(|client| client.had_arrived = client.parser.len());
                }
            }
            self.ask(Ask::View(lane.read()), UnderWay::View(lane, ids));
        }
    }

    /// Carries out the requests that have waited for a view.
    pub(super) fn viewed(&mut self, lane: Lane, mut ids: Vec<ClientId>, view: Result<View, Error>) {
        let taken = view.as_ref().map(|view| self.claims.read(view, self.now)).unwrap_or_default();
        let has_turn = lane == Lane::Update
            && view.as_ref().map_or(true, |view| self.claims.has_turn(view, &taken, self.now));
        if has_turn {
            ids.splice(..0, self.claims.release(self.now));
        }
        let view = match view {
            Ok(view) => view,
            Err(error) => return ids.into_iter().for_each(|id| self.refuse(id, lane, &error)),
        };
        self.common.settings.quota = view.usage().quota;
        let mut alone = Vec::new();
        let commits_alone =
            |id: &mut ClientId| self.clients.get(id).is_some_and(|client| client.commits_alone);
        for id in ids.extract_if(.., commits_alone).collect::<Vec<_>>() {
            let mut own = Groups::default();
            self.carry_out(id, lane, &view, &mut own);
            alone.extend(own.finish());
        }
        let mut groups = Groups::default();
        for ids in ids.chunks(TOUCHED) {
            view.touch(ids.iter().filter_map(|id| self.clients.get(id)?.next_key()));
            ids.iter().for_each(|id| self.carry_out(*id, lane, &view, &mut groups));
        }
        // The claim ends with the first group, so a conflict keeps the claim.
        let mut end = self.claims.end().filter(|_| has_turn);
        for group in alone.into_iter().chain(groups.finish()) {
            let keys = KeySet::of(group.keys.keys());
            if keys.meets(&taken) {
                group.portions.into_iter().for_each(|(id, portion)| self.repeat(id, portion, Some(&keys)));
                continue;
            }
            let room = self.common.settings.max_batch().saturating_sub(group.bytes + OPERATION);
            let end = end.take_if(|end| group.keys.len() < MAX_OPERATIONS && end.key().len() <= room);
            self.commit(lane, group, keys, end);
        }
        if end.is_some() {
            self.commit(lane, Group::default(), KeySet::default(), end);
        }
        if !self.is_watching && !self.common.subscribers.is_empty() {
            self.is_watching = true;
            self.ask(Ask::Watch(view.position()), UnderWay::Messages);
        }
    }

    fn refuse(&mut self, id: ClientId, lane: Lane, error: &Error) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        let mut portion = Portion::new(client, lane == Lane::Local);
        portion.refuse(client, self.common.settings.max_batch(), &in_words(error));
        self.collect(id, portion, Keys::new(), &mut Groups::default());
    }

    fn carry_out(&mut self, id: ClientId, lane: Lane, view: &View, groups: &mut Groups) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        let room = self.common.settings.buffer_bytes().saturating_sub(self.held);
        if lane == Lane::Long {
            let mut copy = Client::new(client.session.clone());
            copy.next.extend(client.next.pop_front());
            let job = Job { client: copy, common: self.common.for_job(), view: view.clone(), room };
            return self.ask(Ask::Run(Box::new(job)), UnderWay::Job(id));
        }
        let flushes =
            |words: &[Bytes]| command::of(words).is_ok_and(|command| matches!(command.run, Run::Flush));
        if lane == Lane::Update
            && let Some(Next::Request(words)) =
                client.next.pop_front_if(|next| matches!(next, Next::Request(words) if flushes(words)))
        {
            return match Flush::new(&client.session.space, &words, view) {
                Ok(flush) => self.flush(id, flush),
                Err(why) => self.finish(id, &Reply::Error(why)),
            };
        }
        let mut portion = Portion::new(client, lane == Lane::Local);
        let keys = portion.carry_out(client, Transaction::new(view, groups, &mut self.common), room);
        self.collect(id, portion, keys, groups);
    }

    /// Passes on what a client has done on a view: answers to the client, and changes to their group.
    fn collect(&mut self, id: ClientId, portion: Portion, keys: Keys, groups: &mut Groups) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        self.common.requests += portion.answered;
        if portion.answered > 0 {
            client.tries_until = None;
            self.answered.push(id);
        }
        if portion.is_long {
            self.wait_for_view(id, Lane::Long);
        } else if keys.is_empty() {
            client.busy = Busy::No;
            self.ready.push_back(id);
        } else if let Some(portion) = groups.add(id, portion, keys, self.common.settings.max_batch()) {
            self.repeat(id, portion, None);
        }
        self.measure(id);
    }

    pub(super) fn job_done(&mut self, id: ClientId, done: Option<Box<Done>>) {
        let Some(Done(copy, portion, keys)) = done.map(|done| *done) else {
            return self
                .finish(id, &Reply::Error("TRYAGAIN the node has no thread for a long script".into()));
        };
        let Some(client) = self.clients.get_mut(&id) else { return };
        client.unread.extend_from_slice(&copy.unread);
        client.session.space.database = copy.session.space.database;
        let (mut groups, set) = (Groups::default(), KeySet::of(keys.keys()));
        self.collect(id, portion, keys, &mut groups);
        groups.finish().for_each(|group| self.commit(Lane::Long, group, set, None));
    }

    /// Deletes the next keys, or answers after the last.
    pub(super) fn flush(&mut self, id: ClientId, mut flush: Flush) {
        match flush.next(self.common.settings.max_batch()) {
            ops if ops.is_empty() => self.finish(id, &Reply::OK),
            ops => self.ask(Ask::Batch(ops.into()), UnderWay::Flush(id, flush)),
        }
    }

    /// Sends the batch of a group, which may make or end a claim, too.
    fn commit(&mut self, lane: Lane, group: Group, keys: KeySet, claim: Option<Op>) {
        let ends = group.keys.iter().filter_map(|(key, known)| {
            known.ttl().map(|ttl| (compact(&[key]), self.common.unix_ms.saturating_add(millis(ttl))))
        });
        let commit = Commit { lane, ends: ends.collect(), portions: group.portions, keys };
        let ops: Vec<Op> =
            group.keys.into_iter().map(|(key, known)| known.into_operation(key)).chain(claim).collect();
        self.ask(Ask::Batch(ops.into()), UnderWay::Commit(commit));
    }

    /// Lets requests begin again: with the next view, or when this node has its turn with these keys.
    fn repeat(&mut self, id: ClientId, portion: Portion, keys: Option<&KeySet>) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        client.session.space.database = portion.database;
        portion.requests.into_iter().rev().for_each(|next| client.next.push_front(next));
        match keys {
            Some(keys) => self.claims.wait(id, keys, self.now),
            None => self.wait_for_view(id, Lane::Update),
        }
    }

    /// Answers the requests whose changes were committed, or lets them begin again if somebody else was faster.
    pub(super) fn committed(&mut self, commit: Commit, result: &Result<BatchResult, Error>) {
        if let Ok(BatchResult { applied: true, revision, .. }) = result {
            for (key, at) in commit.ends {
                let bytes = key.len();
                self.common.ends.put(key, (*revision, at), bytes);
            }
        }
        let requests: usize = commit.portions.iter().map(|(_, portion)| portion.requests.len()).sum();
        for (id, portion) in commit.portions {
            let Some(client) = self.clients.get_mut(&id) else { continue };
            let (count, until) = (portion.requests.len(), client.tries_until.take());
            client.commits_alone = requests > 1 && result.as_ref().is_err_and(is_out_of_memory);
            match result {
                Err(_) if client.commits_alone => {
                    (client.portion, client.tries_until) = (1, until);
                    self.repeat(id, portion, None);
                    continue;
                }
                Ok(result) if result.applied => {
                    client.unread.extend_from_slice(&portion.replies);
                    client.portion = (2 * client.portion).min(MAX_OPERATIONS);
                }
                Ok(_) if count > 1 || until.is_none_or(|until| self.now < until) => {
                    client.tries_until = until.or(Some(self.now + self.budget));
                    client.portion = (count / 2).max(1);
                    self.repeat(id, portion, Some(&commit.keys));
                    continue;
                }
                failed => {
                    let why = failed
                        .as_ref()
                        .map_or_else(in_words, |_| "TRYAGAIN other clients change the same keys".into());
                    (0..count).for_each(|_| client.refuse(why.clone()));
                    client.session.space.database = portion.database;
                }
            }
            client.busy = Busy::No;
            self.common.requests += count;
            self.ready.push_back(id);
            self.answered.push(id);
        }
    }
}
