//! A client: a program that uses the store and is no member.
//!
//! It has a connection to one node at a time. That node does what its own program could ask for. If
//! the node is gone, or cannot serve, the client goes on with another one.
//!
//! `uplink.rs` has the connection and the writes. Reads are asked again, and the client names the
//! latest revision that it has seen, so it is never led back. For the same reason it follows
//! another cluster only if that was recovered or restored since: the first answer of a node has its
//! revision, which tells.

mod connection;
mod nodes;
mod pages;
mod questions;
mod trouble;
mod uplink;

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use crate::config::{ClientSettings, Limits};
use crate::io::{Answer, Effect, Input, Request};
use crate::kv::CLIENT_WINDOW;
use crate::mutants::mutate;
use crate::prng::{Prng, Seed};
use crate::requests::{FOR_LEASES, PendingRequests};
use crate::transport::client_wire::CLIENT_VERSIONS;
use crate::transport::{ClientMessage, ClientQuestion};
use crate::turn::{TakeTurns, Turn};
use crate::types::{
    Asker, ClientKey, CloseReason, ClusterId, ConnId, Deadline, Description, Instant, Metrics,
    Refusal, Ticket, Timer, is_successor, millis,
};
pub(crate) use connection::Expectation;
use connection::Welcome;
use questions::Questions;
pub(crate) use uplink::Uplink;

/// The pause before something that a node could not do is sent again.
const PAUSE: Duration = Duration::from_millis(50);

/// How long a client that stops waits for the end of its leases.
const STOPS_WITHIN: Duration = Duration::from_millis(500);

/// The time that a node of another cluster gets to tell its revision. The attempt to connect has
/// its own limit.
const REVISION_WITHIN: Duration = Duration::from_secs(1);

/// The largest number of writes under way. The window of numbers is four times as large, and leases
/// need some.
const MOST_WRITES: usize = 2000;
const _: () = assert!((4 * MOST_WRITES + FOR_LEASES) as u64 <= CLIENT_WINDOW);

/// A client, without any I/O. It takes the same inputs and has the same effects as an
/// [`Engine`](crate::Engine).
///
/// It answers the requests of a program that uses keys, and [`Request::Status`] with the status of
/// its node. It refuses others.
#[derive(Clone, Debug, Hash)]
pub struct ClientEngine {
    key: ClientKey,
    /// What operators know its process by.
    process: Option<String>,
    /// Writes and leases.
    requests: PendingRequests,
    /// Reads, scans and watches.
    questions: Questions,
    uplink: Uplink,
    cluster: Option<ClusterId>,
    /// The cluster that it has last refused, since a node has served it. That is reported once.
    refused: Option<ClusterId>,
    /// The requests to stop, while leases are being ended.
    stopping: Vec<Ticket>,
    is_stopped: bool,
    /// It follows clusters as a client of the release before does.
    #[cfg(feature = "inspect")]
    is_previous: bool,
}

impl ClientEngine {
    /// Creates a client. All its random numbers come from `seed`, and others must not know them.
    pub fn open(settings: ClientSettings, seed: Seed) -> ClientEngine {
        let mut prng = Prng::new(seed);
        let random = prng.next_u128().max(ClientKey::OBSERVERS.0 + 1);
        let key = match &settings.instance {
            Some(instance) => ClientKey::of_instance(random, settings.name.as_str(), instance),
            None => ClientKey(random),
        };
        let mut uplink = Uplink::new(settings.nodes, 0, settings.session_ttl, prng);
        uplink.nodes.has_only_given = settings.has_only_given_nodes;
        ClientEngine {
            key,
            process: settings.process,
            requests: PendingRequests::with(limits(), PAUSE, settings.name),
            questions: Questions::new(key, settings.timeout),
            uplink,
            cluster: None,
            refused: None,
            stopping: Vec::new(),
            is_stopped: false,
            #[cfg(feature = "inspect")]
            is_previous: false,
        }
    }

    /// Opens a turn, as [`Engine::turn`](crate::Engine::turn) does.
    pub fn turn(&mut self, now: Instant) -> Turn<'_> {
        self.uplink.wake(now);
        self.requests.wake(self.uplink.now);
        self.questions.wake(self.uplink.now);
        Turn::of(self)
    }

    /// Returns when the next turn is due if no input arrives, and why. `None` means never.
    pub fn deadline(&self) -> Option<Deadline> {
        if self.is_stopped {
            return None;
        }
        let request = self.requests.deadline().into_iter().chain(self.questions.deadline()).min();
        let request = request.map(|at| Deadline { at, why: Timer::Request });
        request.into_iter().chain(self.uplink.deadline(self.expectation(), &self.requests)).min()
    }

    /// Returns `true` if a node serves this client.
    pub fn is_connected(&self) -> bool {
        self.uplink.is_connected()
    }

    /// Returns the session in which it writes, while it has one.
    #[cfg(feature = "inspect")]
    pub fn session(&self) -> Option<crate::types::LeaseId> {
        self.uplink.session()
    }

    /// Makes the client draw nothing: each time and each choice of a node lies at the same point of
    /// its range, in per mille.
    #[cfg(feature = "inspect")]
    pub fn fix_jitter(&mut self, per_mille: u16) {
        self.uplink.prng.fix(per_mille);
    }

    /// Makes the client speak the protocol of the release before, know nothing of the tags of
    /// clusters, and never dial beside its node.
    #[cfg(feature = "inspect")]
    pub fn act_as_previous_release(&mut self) {
        self.is_previous = true;
        self.uplink.never_doubts = true;
    }

    /// Returns the counters.
    pub fn metrics(&self) -> Metrics {
        let links_up = self.uplink.connections;
        Metrics {
            links_up,
            links_down: links_up - u64::from(self.is_connected()),
            ..self.requests.metrics
        }
    }

    /// Returns what it expects from its node.
    fn expectation(&self) -> Expectation {
        match self.requests.has_writes() || self.questions.has_reads() {
            true => Expectation::Answers { bytes: self.requests.oldest_write_bytes() },
            false if self.questions.is_empty() => Expectation::Nothing,
            // A move would leave the outcome of a command unknown.
            false => Expectation::SignOfLife { may_move: !self.questions.has_sent_command() },
        }
    }

    // Requests of the program.

    fn ask(&mut self, ticket: Ticket, request: Request, budget: Duration) {
        let deadline = self.uplink.now + budget;
        if (self.is_stopped || !self.stopping.is_empty())
            && !matches!(request, Request::Stop | Request::Leave)
        {
            return self.requests.refuse(ticket, &request, Refusal::Stopped);
        }
        match request {
            Request::Write(command) => self.requests.write(ticket, command, deadline),
            Request::Batch(batch) => self.requests.batch(ticket, batch, deadline),
            Request::Lease { handle, ttl } => self.requests.lease(ticket, handle, ttl, deadline),
            Request::EndLease { handle } => self.requests.end_lease(ticket, handle, None, deadline),
            Request::Lock(entry) => {
                self.requests.lock(ticket, *entry, Some(self.uplink.session_ttl()), deadline)
            }
            Request::Unlock(handle, key, revision) => {
                self.requests.end_lease(ticket, handle, Some((key, revision)), deadline);
            }
            Request::SpareLeases(handles) => {
                self.requests.spare_leases(handles);
                self.requests.answer(ticket, Answer::LeasesSpared(true));
            }
            Request::RenewLinks => {
                self.uplink.renew(&mut self.requests);
                self.requests.answer(ticket, Answer::LinksRenewed);
            }
            Request::Stop | Request::Leave => self.stop(ticket),
            _ if self.questions.is_full() => {
                self.requests.refuse(ticket, &request, Refusal::Overloaded { limit: "maxReads" });
            }
            request => {
                if let Err(request) =
                    self.questions.add(ticket, request, deadline, &mut self.requests)
                {
                    let why = "a client cannot do this: ask a node".into();
                    self.requests.refuse(
                        ticket,
                        &request,
                        Refusal::ByNode { why, is_temporary: false },
                    );
                }
            }
        }
    }

    /// Begins to stop: ends the leases of the program.
    fn stop(&mut self, ticket: Ticket) {
        self.requests.end_leases(self.uplink.now + STOPS_WITHIN);
        self.stopping.push(ticket);
    }

    /// Stops once the leases have ended, or the time for that is over.
    fn finish_stop(&mut self) {
        if self.stopping.is_empty() || self.requests.are_leases_ending() {
            return;
        }
        self.uplink.end_session();
        self.uplink.close(&CloseReason::Stopping);
        self.requests.close(None);
        self.questions.close(&mut self.requests);
        for ticket in mem::take(&mut self.stopping) {
            self.requests.answer(ticket, Answer::Stopped);
        }
        self.is_stopped = true;
    }

    // Messages of the node.

    fn receive(&mut self, conn: ConnId, message: ClientMessage) -> Result<(), CloseReason> {
        let is_up = self.uplink.is_up(conn);
        match message {
            ClientMessage::Welcome { version, cluster, members } if !is_up => {
                let welcome = Welcome { version, cluster, members };
                match self.cluster {
                    Some(ours) if ours != cluster => self.ask_for_revision(conn, welcome),
                    _ => self.enter(conn, welcome),
                }
            }
            ClientMessage::Answer { applied, .. } if !is_up => self.follow(conn, applied)?,
            // The members of another cluster must not displace those of the client's own.
            ClientMessage::Members(members) if let Some(welcome) = self.welcome_on(conn) => {
                welcome.members = members;
            }
            ClientMessage::Answer { question, applied, answer } if is_up => {
                self.uplink.record_answer(applied, &answer);
                let cluster = self.cluster;
                self.questions.answered(
                    question,
                    answer,
                    cluster,
                    self.uplink.now + PAUSE,
                    &mut self.requests,
                );
            }
            other => return self.uplink.receive(conn, other, &mut self.requests),
        }
        Ok(())
    }

    /// Lets the node of a connection serve this client.
    fn enter(&mut self, conn: ConnId, Welcome { version, cluster, members }: Welcome) {
        (self.cluster, self.refused) = (Some(cluster), None);
        self.uplink.connected(conn, version, members, &mut self.requests);
        if self.process.is_some() {
            let described =
                Description { host_name: self.process.clone(), ..Description::default() };
            self.uplink.send(ClientMessage::Describe(described.into()));
        }
        self.questions.repeat_all(&mut self.requests);
    }

    /// Asks a node of another cluster for its revision. Until the answer, the connection is an
    /// attempt, and carries no request.
    fn ask_for_revision(&mut self, conn: ConnId, welcome: Welcome) {
        let Some(open) = self.uplink.nodes.open(conn) else { return };
        open.welcome = Some(welcome);
        // Every client may ask for the status.
        let what = ClientQuestion::Status;
        open.send(
            ClientMessage::Ask { question: 0, within: millis(REVISION_WITHIN), seen: 0, what },
            self.uplink.now,
        );
    }

    /// Returns the welcome of a node that was asked for its revision.
    fn welcome_on(&mut self, conn: ConnId) -> Option<&mut Welcome> {
        self.uplink.nodes.open(conn)?.welcome.as_mut()
    }

    /// Goes on with the cluster of a node that is at this revision, if that is a successor of the
    /// client's.
    fn follow(&mut self, conn: ConnId, revision: u64) -> Result<(), CloseReason> {
        let open = self.uplink.nodes.open(conn).ok_or(CloseReason::OutOfPlace)?;
        let (welcome, ours) =
            open.welcome.take().zip(self.cluster).ok_or(CloseReason::OutOfPlace)?;
        let follows = is_successor(welcome.cluster, revision, self.uplink.seen);
        #[cfg(feature = "inspect")]
        let follows =
            follows || self.is_previous && is_successor(ClusterId(0), revision, self.uplink.seen);
        mutate!(follows, ClientFollowsAnyCluster => true);
        if !follows {
            let why = CloseReason::NoSuccessor { theirs: welcome.cluster, ours };
            if self.refused.replace(welcome.cluster) != Some(welcome.cluster) {
                let node = open.node.clone();
                self.uplink.report_link_down(node, why.clone());
            }
            return Err(why);
        }
        // With this revision, the former cluster is no successor in turn. Its sessions and leases
        // mean nothing here.
        self.uplink.seen = revision;
        self.uplink.lose_session(&mut self.requests);
        self.requests.leave_cluster();
        self.enter(conn, welcome);
        Ok(())
    }

    fn send_questions(&mut self) {
        while self.uplink.has_credit()
            && let Some(release) = self.uplink.release()
            && let Some(question) =
                self.questions.next_to_send((self.uplink.seen, release), &mut self.requests)
        {
            self.uplink.send(question);
        }
    }

    /// Ends the requests whose time is over.
    fn expire(&mut self) {
        if self.requests.has_expired() || self.questions.has_expired() {
            let refusal = self.uplink.obstacles().refusal();
            self.requests.expire(&refusal);
            self.questions.expire(&refusal, &mut self.requests);
        }
    }

    fn take_link_input(&mut self, input: Input) {
        let versions = CLIENT_VERSIONS;
        #[cfg(feature = "inspect")]
        let versions = if self.is_previous { (versions.0, versions.0) } else { versions };
        let hello = || ClientMessage::Hello { versions, key: self.key };
        let Some(conn) = self.uplink.take_input(input, hello, &mut self.requests) else { return };
        while let Some(message) = self.uplink.next_message(conn) {
            if let Err(why) = message.and_then(|message| self.receive(conn, message)) {
                self.uplink.disconnect(conn, why, &mut self.requests);
            }
        }
    }
}

impl TakeTurns for ClientEngine {
    fn take(&mut self, input: Input) {
        match input {
            Input::Ask { ticket, request, budget } => self.ask(ticket, request, budget),
            Input::Dropped { ticket } => self.requests.dropped(ticket),
            // It reports no changes, and has no directory and no keys.
            Input::Memory(_)
            | Input::MemoryLimit(_)
            | Input::Volume(_)
            | Input::Date(_)
            | Input::Secrets(_)
            | Input::Listen { .. }
            | Input::Disk { .. } => {}
            link_input => self.take_link_input(link_input),
        }
    }

    fn finish_turn(&mut self) -> &mut VecDeque<Effect> {
        if !self.is_stopped {
            self.uplink.keep_connected(self.expectation(), &mut self.requests);
            if !self.uplink.is_connected() {
                self.questions.end_sent_command(&mut self.requests);
            }
            self.uplink.send_writes(&mut self.requests);
            self.send_questions();
            self.expire();
        }
        self.finish_stop();
        for (handle, valid_until) in self.requests.take_lease_reports() {
            self.uplink.effects.push_back(Effect::Lease { handle, valid_until });
        }
        while let Some((Asker::Program(ticket), answer)) = self.requests.next_answer() {
            self.uplink.effects.push_back(Effect::Answer { ticket, answer });
        }
        self.uplink.flush();
        &mut self.uplink.effects
    }
}

/// The limits of a client. Those of its node count for the size of keys and values.
fn limits() -> Limits {
    Limits { max_writes: MOST_WRITES, ..Limits::largest() }
}

#[cfg(test)]
mod tests;
