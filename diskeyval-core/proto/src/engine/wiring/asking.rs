//! Takes the requests of the program and of clients, and answers reads.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use core::time::Duration;

use crate::client::Uplink;
use bytes::Bytes;

use crate::config::ClientAccess;
use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::engine::parts::parts;
use crate::engine::wiring::standing::{adapt_for_client, refusal};
use crate::fleet::handover::Departure;
use crate::io::{Answer, Needs, Read, Request};
use crate::kv::BackupStream;
use crate::mutants::mutate;
use crate::requests::{AdminAction, PendingWatch, Wanted, check_part};
use crate::snapshot::freeze;
use crate::types::{Asker, Error, Instant, Refusal};

/// Why an observer refuses leadership transfers and membership changes.
const FOR_MEMBERS: &str =
    "this replica is an observer, and only members can do this: `status` names them";

impl Engine {
    /// Gives a client access, for the simulator. A real node has its rules from the start.
    pub(crate) fn allow_client(&mut self, access: ClientAccess) {
        self.transport.clients.allow(access);
    }

    /// Returns the processes of the connected clients that have leases with keys.
    fn processes_of_leases(&self) -> BTreeMap<u64, String> {
        let processes = self.transport.clients.processes();
        if processes.is_empty() {
            return BTreeMap::new();
        }
        let expiries = self.state.kv.expiries();
        expiries
            .owners()
            .into_iter()
            .filter_map(|(lease, owner)| Some((lease, *processes.get(&owner)?)))
            .filter(|(lease, _)| expiries.has_keys(*lease))
            .map(|(lease, process)| (lease.0, process.into()))
            .collect()
    }

    /// Passes a request to the part that carries it out, or refuses it. `budget` is the time until
    /// it expires.
    pub(in crate::engine) fn ask(&mut self, asker: Asker, request: Request, budget: Duration) {
        if let Err(why) = self.check_request(&request, matches!(asker, Asker::Client(_))) {
            return self.requests.refuse(asker, &request, why);
        }
        let deadline = self.now + budget;
        match request {
            Request::Write(command) => self.requests.write(asker, command, deadline),
            Request::Batch(batch) => self.requests.batch(asker, batch, deadline),
            Request::Lease { handle, ttl } => self.requests.lease(asker, handle, ttl, deadline),
            Request::EndLease { handle } => self.requests.end_lease(asker, handle, None, deadline),
            Request::Lock(entry) => {
                if let Asker::Program(ticket) = asker {
                    self.lock_queues.insert(ticket, entry.queue.clone());
                }
                self.requests.lock(
                    asker,
                    *entry,
                    self.observer.uplink().map(Uplink::session_ttl),
                    deadline,
                )
            }
            Request::Unlock(handle, key, revision) => {
                self.requests.end_lease(asker, handle, Some((key, revision)), deadline);
            }
            Request::Get { key, read } => self.read(asker, Wanted::Key(key), read, deadline),
            Request::LookUp(keys, ranges, read) => {
                self.read(asker, Wanted::Keys(keys, ranges), read, deadline)
            }
            Request::View => self.requests.answer(asker, Answer::View(self.local_view())),
            // It is for positions, and for callers that heed `is_incomplete`.
            Request::ViewOf { read: Read::Local, .. } => {
                self.requests.answer(asker, self.read_now(Wanted::View));
            }
            Request::ViewWith { read } | Request::ViewOf { read, .. } => {
                self.read(asker, Wanted::View, read, deadline);
            }
            Request::Scan { scan, read } => {
                // The pages that follow are in the view of the first one.
                let read = if scan.view().is_some() { Read::Local } else { read };
                self.read(asker, Wanted::Page(scan), read, deadline);
            }
            Request::Backup { read } => self.read(asker, Wanted::Backup, read, deadline),
            Request::Restore { backup, above } => self.restore(asker, *backup, above, deadline),
            Request::Init => self.init(asker, None, deadline),
            Request::InitFrom { backup } => self.init(asker, Some(backup), deadline),
            Request::Watch { range, after, .. } => {
                let watch = PendingWatch { range, after, deadline };
                self.state.watch(asker, watch, self.settings.limits.max_reads, &mut self.requests);
            }
            Request::Journal(scope) => {
                self.state.read_journal(asker, scope, deadline, &mut self.requests)
            }
            Request::Command(_) => {
                let why = "only a client sends commands".into();
                self.requests.refuse(asker, &request, Refusal::ByNode { why, is_temporary: false });
            }
            Request::ReplyToCommand(conn, reply) => {
                let (clients, mut server) = self.clients();
                clients.commands.reply(conn, reply, &mut server);
                self.requests.answer(asker, Answer::Command(Ok(Bytes::new())));
            }
            Request::Survey(question) => self.survey(asker, question),
            Request::ReplyToSurvey(number, reply) => self.reply_to_survey(asker, number, reply),
            Request::Status => {
                let mut status = Box::new(self.status());
                if let Asker::Program(_) = asker {
                    crate::kv::count_locks(&self.state.kv, &mut status.activity);
                    status.activity.processes = self.processes_of_leases();
                } else {
                    adapt_for_client(self, &mut status);
                }
                self.requests.answer(asker, Answer::Status(status));
            }
            Request::Snapshot => {
                if !self.snapshots.ask(asker, budget, &self.raft, &self.state.kv) {
                    self.requests.refuse(asker, &request, refusal(self));
                }
            }
            Request::TransferLeadership { to } => {
                self.admin.ask(
                    asker,
                    AdminAction::TransferLeadership(to),
                    deadline,
                    &mut self.requests,
                );
            }
            Request::ChangeMembers { change } => {
                self.admin.ask(
                    asker,
                    AdminAction::ChangeMembers(change),
                    deadline,
                    &mut self.requests,
                );
            }
            Request::Recover => self.recover(asker, deadline),
            Request::RenewLinks => {
                self.transport.renew();
                self.observer.renew_uplink(parts!(self));
                self.requests.answer(asker, Answer::LinksRenewed);
            }
            Request::Discovered { addresses, trouble } => {
                self.transport.discovered(addresses, trouble);
                self.requests.answer(asker, Answer::Discovered);
            }
            Request::OwnAddress(address) => {
                if let Some(replicas) = self.transport.discovery_mut() {
                    if let Some(address) = &address {
                        self.own.description.address = alloc::format!("{address}");
                    }
                    replicas.names.own_address = address;
                }
                self.requests.answer(asker, Answer::Discovered);
            }
            Request::SpareLeases(handles) => {
                self.autopilot.prepare_end(parts!(self), asker, handles)
            }
            Request::Stop => self.on_stop_request(asker, Departure::End),
            Request::Leave => self.on_stop_request(asker, Departure::Leave),
        }
    }

    /// Returns an error if this node refuses a request in its present phase, or in any.
    pub(in crate::engine) fn check_request(
        &self,
        request: &Request,
        is_of_client: bool,
    ) -> Result<(), Error> {
        let needs = request.needs();
        match &self.phase {
            // The remote clients and observers of a member stay until it stops: all other members
            // may be ending, too.
            Phase::HandingOver(_)
                if matches!(needs, Needs::Cluster)
                    && !is_of_client
                    && !self.requests.ends_spared_lease(request) =>
            {
                return Err(Refusal::Stopped.into());
            }
            Phase::Opening(_) | Phase::Serving | Phase::HandingOver(_) => {}
            Phase::Stopping { .. } | Phase::Stopped | Phase::Halted(_) | Phase::Damaged(..)
                if matches!(needs, Needs::Nothing) => {}
            Phase::Stopping { .. } if matches!(needs, Needs::Node) => {}
            // It recovers by itself, and the other members link to it.
            Phase::Damaged(..) if matches!(request, Request::Recover | Request::RenewLinks) => {}
            Phase::Stopping { .. } | Phase::Stopped => return Err(Refusal::Stopped.into()),
            Phase::Halted(fault) => return Err(Refusal::Halted(fault.clone()).into()),
            Phase::Damaged(damage, _) => return Err(Refusal::Damaged(damage.clone()).into()),
        }
        match request {
            Request::Get { key, .. } => {
                Ok(check_part("key", key.len(), self.settings.limits.max_key)?)
            }
            // Otherwise the name would be copied into a batch first. The key has the lease, too.
            Request::Lock(entry) => {
                Ok(check_part("key", entry.queue.len() + 16, self.settings.limits.max_key)?)
            }
            Request::Scan { scan, .. } => scan.check(),
            Request::TransferLeadership { .. } | Request::ChangeMembers { .. }
                if self.observer.uplink().is_some() && !self.is_member() =>
            {
                Err(Refusal::NotAdmitted { why: FOR_MEMBERS.into() }.into())
            }
            _ => Ok(()),
        }
    }

    /// Answers a local read at once, unless it could miss a key. Any other read waits for a read
    /// index.
    fn read(&mut self, asker: Asker, wanted: Wanted, read: Read, deadline: Instant) {
        match read {
            Read::AtLeast(revision) => {
                let is_applied = revision <= self.state.kv.applied().0;
                mutate!(is_applied, AtLeastIsLocal => true);
                self.read(
                    asker,
                    wanted,
                    if is_applied { Read::Local } else { Read::Linearizable },
                    deadline,
                );
            }
            Read::Local if self.is_too_early(&wanted) => {
                let needing_cluster = Request::ViewWith { read: Read::Linearizable };
                match self.check_request(&needing_cluster, matches!(asker, Asker::Client(_))) {
                    Ok(()) => self.requests.read(asker, wanted, false, deadline),
                    Err(why) => self.requests.answer(asker, wanted.failed(why)),
                }
            }
            Read::Local => {
                let answer = self.read_now(wanted);
                self.requests.answer(asker, answer);
            }
            Read::Linearizable | Read::Lease => {
                self.requests.read(asker, wanted, read == Read::Lease, deadline);
            }
        }
    }

    /// Returns `true` if a read could take a key for absent that this node has not loaded yet, or
    /// if there is no state to back up yet.
    fn is_too_early(&self, wanted: &Wanted) -> bool {
        match wanted {
            Wanted::Key(key) => self.is_loading() && self.state.kv.get(key).is_none(),
            Wanted::Page(scan) => self.is_loading() && scan.view().is_none(),
            Wanted::Keys(..) | Wanted::View => self.is_loading(),
            Wanted::Backup => self.is_loading() || !self.raft.log().has_state(),
        }
    }

    /// Returns the result of a read in the present state.
    fn read_now(&self, wanted: Wanted) -> Answer {
        let state = &self.state;
        match wanted {
            Wanted::Key(key) => {
                Answer::Read(Ok(state.kv.get(&key).map(|found| found.to_versioned())))
            }
            Wanted::Keys(keys, ranges) => {
                Answer::LookedUp(state.kv.look_up(&keys, &ranges).map_err(Error::from))
            }
            Wanted::View => Answer::Viewed(Ok(self.local_view())),
            Wanted::Page(scan) => Answer::Scanned(Ok(Box::new(state.view().scan(&scan)))),
            Wanted::Backup => {
                let snapshot = freeze(&self.raft, &state.kv).ok_or_else(|| refusal(self).into());
                Answer::Backup(
                    snapshot.map(|frozen| BackupStream::new(frozen).frozen_at(state.clock.time())),
                )
            }
        }
    }

    /// Answers the reads whose read index is applied.
    #[inline(never)]
    pub(in crate::engine) fn answer_reads(&mut self) {
        // A new cluster serves reads as soon as its genesis is applied. A backup needs the entry
        // that the leader appends next.
        if !self.raft.log().has_state() {
            self.requests.hold_backups(self.state.kv.applied());
        }
        for (asker, wanted) in self.requests.take_granted(self.state.kv.applied()) {
            let answer = self.read_now(wanted);
            self.requests.answer(asker, answer);
        }
    }
}
