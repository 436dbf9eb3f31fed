//! Requests with long scripts. Another thread carries them out, one at a time, so that no other client waits.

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
use crate::commands::{CacheUpdate, Call, Caller, Shared};
use crate::protocol::Reply;
use crate::transaction::{Group, ReadWriteSet, Transaction, Uncommitted};

/// A request with a long script, and a copy of all that it needs.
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
    cache_updates: Vec<CacheUpdate>,
    /// The revision of the view, and the time of day that the scripts have seen.
    revision: u64,
    unix_ms: u64,
}

impl Job {
    /// Carries out the request. This may take up to a second.
    pub fn run(self) -> JobResult {
        let (Job { request, caller, mut shared, view, room }, none) = (self, Uncommitted::default());
        let mut call =
            Call::new(Transaction::new(&view, &none, shared.settings.limits()), &mut shared, caller, room);
        let reply =
            pipeline::run(&mut call, &request).expect("the request has its own transaction and thread");
        let attempt = Attempt {
            client: call.caller.id,
            requests: vec![(request, reply)],
            database: call.caller.keyspace.database,
            has_flushed: call.has_flushed,
            listings: Listings::of(&mut call),
        };
        let set = call.keys.finish();
        let cache_updates = shared.updates_of_job.unwrap_or_default();
        JobResult { attempt, set, cache_updates, revision: view.revision(), unix_ms: shared.unix_ms }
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
        let room = self.room();
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let Some(request) = connection.waiting.pop_front() else { return };
        let job = Job {
            request,
            caller: connection.session.caller.clone(),
            shared: self.shared.for_job(),
            view: view.clone(),
            room,
        };
        self.queues.set_script_runs(true);
        self.ask(Ask::Run(Box::new(job)), InFlight::Job(id));
    }

    pub(super) fn on_job(&mut self, id: ClientId, result: Option<Box<JobResult>>) {
        self.queues.set_script_runs(false);
        let Some(JobResult { attempt, set, cache_updates, revision, unix_ms }) = result.map(|result| *result)
        else {
            self.end_retries(id);
            return self
                .finish(id, &Reply::Error("TRYAGAIN the node has no thread for a long script".into()));
        };
        if self.connections.get(&id).is_none_or(|connection| connection.is_closing) {
            return;
        }
        cache_updates.into_iter().for_each(|update| self.shared.update_cache(id, update));
        match set {
            Some(set) => self.submit(Group(vec![(attempt, set)]), revision, unix_ms),
            None => self.reply_to_attempt(attempt),
        }
    }
}
