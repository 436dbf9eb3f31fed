//! Long requests. Another thread carries them out, one at a time, so that no other client waits.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use diskeyval_proto::View;

use super::connection::Request;
use super::listings::Listings;
use super::pipeline::{self, Attempt};
use super::views::Queue;
use super::{Ask, InFlight, Server};
use crate::ClientId;
use crate::commands::{CacheUpdate, Call, Caller, Postponed, Shared, Topic};
use crate::protocol::Reply;
use crate::transaction::{Group, ReadWriteSet, Transaction, Uncommitted};

/// A long request, and a copy of all that it needs.
#[derive(Debug)]
pub struct Job {
    request: Request,
    caller: Caller,
    shared: Shared,
    view: View,
    room: usize,
}

/// What a [`Job`] has done.
#[derive(Debug)]
pub struct JobResult {
    attempt: Attempt,
    set: Option<ReadWriteSet>,
    /// The survey with which the request has to run again.
    lacked_survey: Option<Topic>,
    cache_updates: Vec<CacheUpdate>,
    has_lacked_room: bool,
    /// The revision of the view, and the time of day that the scripts have seen.
    revision: u64,
    unix_ms: u64,
}

impl Job {
    /// Carries out the request. This may take up to ten seconds.
    pub fn run(self) -> JobResult {
        let (Job { request, caller, mut shared, view, room }, none) =
            (self, Uncommitted::default());
        let mut call = Call::new(
            Transaction::new(&view, &none, shared.settings.limits()),
            &mut shared,
            caller,
            room,
        );
        let reply = match pipeline::run(&mut call, &request) {
            Err(Postponed::NeedsSurvey) => Reply::Null,
            reply => reply.expect("the request has its own transaction and thread"),
        };
        let attempt = Attempt {
            client: call.caller.id,
            requests: vec![(request, reply)],
            database: call.caller.keyspace.database,
            has_flushed: call.has_flushed,
            listings: Listings::of(&mut call),
        };
        let set = call.keys.finish();
        let cache_updates = shared.updates_of_job.unwrap_or_default();
        let Shared { has_lacked_room, unix_ms, .. } = shared;
        JobResult {
            attempt,
            set,
            lacked_survey: shared.effort.lacked_survey,
            cache_updates,
            has_lacked_room,
            revision: view.revision(),
            unix_ms,
        }
    }
}

impl Server {
    /// Lets the next request of a client wait for the thread. It has had a view of this revision.
    pub(super) fn wait_for_thread(&mut self, id: ClientId, revision: u64) {
        if let Some(connection) = self.connections.get_mut(&id) {
            (connection.retries.needs_thread, connection.retries.revision) = (true, revision);
            self.queues.push(Queue::Long, id, self.now);
        }
    }

    pub(super) fn start_job(&mut self, id: ClientId, view: &View) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let Some(request) = connection.waiting.pop_front() else { return };
        let caller = connection.session.caller.clone();
        self.run_on_thread(request, caller, view.clone(), InFlight::Job(id));
    }

    /// Runs the next committed block again whose lists take long, if the thread is free.
    pub(super) fn start_relisting(&mut self) {
        while self.queues.is_thread_free()
            && let Some(attempt) = self.relistings.pop_front()
        {
            if let Some((multi, view)) = attempt.block_to_list()
                && let Some(connection) = self.connections.get(&attempt.client)
            {
                let (request, caller) =
                    (Request::Multi(multi.clone().into()), connection.session.caller.clone());
                self.run_on_thread(request, caller, view.clone(), InFlight::Relisting(attempt));
            }
        }
    }

    fn run_on_thread(&mut self, request: Request, caller: Caller, view: View, purpose: InFlight) {
        let job = Job { request, caller, shared: self.shared.for_job(), view, room: self.room() };
        self.queues.set_job_runs(true);
        self.ask(Ask::Run(Box::new(job)), purpose);
    }

    pub(super) fn on_relisting(&mut self, attempt: Attempt, result: Option<Box<JobResult>>) {
        self.queues.set_job_runs(false);
        let reply = result.and_then(|mut result| {
            result
                .cache_updates
                .into_iter()
                .for_each(|update| self.shared.update_cache(attempt.client, update));
            result.attempt.requests.pop().map(|(_, reply)| reply)
        });
        self.reply_with_lists(attempt, reply);
    }

    pub(super) fn on_job(&mut self, id: ClientId, result: Option<Box<JobResult>>) {
        self.queues.set_job_runs(false);
        let Some(JobResult {
            attempt,
            set,
            lacked_survey,
            cache_updates,
            has_lacked_room,
            revision,
            unix_ms,
        }) = result.map(|result| *result)
        else {
            self.end_retries(id);
            return self.finish(
                id,
                &Reply::Error("TRYAGAIN the node has no thread for a long request".into()),
            );
        };
        self.shared.has_lacked_room |= has_lacked_room;
        if self.connections.get(&id).is_none_or(|connection| connection.is_closing) {
            return;
        }
        cache_updates.into_iter().for_each(|update| self.shared.update_cache(id, update));
        if let Some(topic) = lacked_survey {
            self.put_back(attempt);
            return self.begin_survey(id, topic);
        }
        match set {
            Some(set) => self.submit(Group(vec![(attempt, set)]), revision, unix_ms),
            None => self.reply_to_attempt(attempt),
        }
    }
}
