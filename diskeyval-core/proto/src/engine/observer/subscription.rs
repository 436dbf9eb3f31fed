//! The observer's side of its connection to a member.
//!
//! An *observer* is a node outside the membership. It connects to one member as a client does, and that member sends it the *feed*: the
//! committed entries, or a snapshot. The observer stores and applies them, and sends its own requests through the same member.
//!
//! 1. Entries wait in a *backlog* while the disk is busy. Other messages wait there until the entries before them are applied, so an
//!    answer never overtakes the entries that it reflects.
//! 2. `LedBy` is the message in which the member names its leader and term. The member sends it after all entries that it has applied.
//!    So the first `LedBy` that names a leader also means that the observer has *caught up*.
//! 3. An *inquiry* is a subscription without a feed: it only fetches the status of a member. A node makes one if its files are damaged,
//!    or its cluster is gone. From the status it decides whether to set its data aside and start again empty (`observer.rs`).
//! 4. The observer enters the term of everything that it receives (`Raft::raise_term`), so that it never follows an older leader, which
//!    may lack those committed entries. An implausible term closes the connection.
//!
//! # Where the feed begins
//!
//! The commit index is not stored. So after a restart, the log has a *tail* above the commit index, which is usually committed but may
//! not be. Fetching all of it again would be safe, but slow. Instead the observer asks for the feed from its last entry on:
//!
//! - If the member sends that entry with the same term, the whole log matches (Log Matching), and is committed.
//! - If the entry differs, `Backlog::store` fails. If the member lacks the entry, `LedBy` arrives before any entry. In both cases the observer
//!   connects again, and asks for everything after its commit index.

use alloc::vec::Vec;
use core::time::Duration;

use super::backlog::Backlog;
use crate::client::{Uplink, Waiting};
use crate::io::{Input, Read};
use crate::kv::Snapshot;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::{Gap, Raft};
use crate::requests::PendingRequests;
use crate::store::gate::Receipt;
use crate::transport::client_wire::{CLIENT_VERSIONS, DESCRIBE_VERSION};
use crate::transport::{ClientMessage, ClientQuestion, ClientReply};
use crate::types::entry::read_batch;
use crate::types::{
    CloseReason, ClusterId, ConnId, Deadline, Description, Index, Instant, NodeId, Payload, Status, Term,
    Timer,
};

/// The time for a member to answer a question, in milliseconds.
const ANSWER_TIMEOUT_MS: u64 = 2000;

/// How often the member is asked for its status.
const STATUS_INTERVAL: Duration = Duration::from_secs(2);

/// The id of the question for the status. No read has this id.
const STATUS_QUESTION: u64 = 0;
/// The id of the linearizable read with which an inquiry begins. Its success proves that the member, and so the
/// status that is asked for next, is up to date. No other read has this id.
const READ_BEFORE_STATUS_QUESTION: u64 = u64::MAX;

/// The connection of an observer to one member after another, and what has arrived on it.
#[derive(Clone, Debug, Hash)]
pub(super) struct Subscription {
    /// The observed cluster.
    pub(super) cluster: ClusterId,
    /// The client connection to a member of that cluster.
    pub(super) uplink: Uplink,
    /// Whether this is an inquiry (rule 3).
    pub(super) is_inquiry: bool,
    /// What has arrived, and is not stored or handled yet (rule 1).
    backlog: Backlog,
    /// The entry after which the feed was last requested. Set when a connection opens, and read when a member welcomes this node.
    requested_after: Index,
    /// Set once a member could not confirm the tail of this node's log. Every later feed starts at the commit index.
    distrusts_log_tail: bool,
    /// Set when the log has caught up with the present member (rule 2). The receipt shows when those entries are durable.
    caught_up: Option<Receipt>,
    /// The last `LedBy` of a member.
    leader: Option<KnownLeader>,
    /// The last status that a member has sent.
    status: Option<ClientReply>,
    /// When the status is next requested.
    next_status_at: Instant,
    /// What this node last told the member about itself, such as its zone. `None`: the release of the member accepts no
    /// description.
    sent_description: Option<Description>,
}

/// The leader and the term that a member has named.
#[derive(Clone, Debug, Hash)]
struct KnownLeader {
    id: Option<NodeId>,
    term: Term,
    /// The last time at which the observer was connected and had caught up.
    last_caught_up_at: Instant,
}

/// The parts of a node that its subscription uses.
pub(super) struct NodeParts<'e> {
    pub(super) now: Instant,
    pub(super) description: &'e Description,
    pub(super) raft: &'e mut Raft,
    pub(super) requests: &'e mut PendingRequests,
    /// The last applied entry.
    pub(super) applied: Index,
    /// A snapshot is being installed, so entries have to wait.
    pub(super) is_installing: bool,
    /// The maximum size of the backlog, in bytes.
    pub(super) backlog_limit: usize,
}

impl Subscription {
    pub(super) fn new(cluster: ClusterId, uplink: Uplink, is_inquiry: bool) -> Subscription {
        Subscription {
            cluster,
            uplink,
            is_inquiry,
            backlog: Backlog::default(),
            requested_after: Index(0),
            distrusts_log_tail: false,
            caught_up: None,
            leader: None,
            status: None,
            next_status_at: Instant::ZERO,
            sent_description: None,
        }
    }

    /// Returns the leader and its term as the member knows them. After a disconnect, the last known ones are still returned for `grace`.
    pub(super) fn leader(&self, now: Instant, grace: Duration) -> Option<(Option<&NodeId>, Term)> {
        let KnownLeader { id, term, last_caught_up_at } = self.leader.as_ref()?;
        (self.caught_up.is_some() || now.since(*last_caught_up_at) < grace).then_some((id.as_ref(), *term))
    }

    /// Returns `true` if the log has caught up with the member, and is durable up to there.
    pub(super) fn is_durably_caught_up(&self, raft: &Raft) -> bool {
        self.caught_up.as_ref().is_some_and(|receipt| raft.store().durable().covers(receipt))
    }

    /// Returns `true` if the feed waits for this node's disk. Another member would not help then.
    pub(super) fn waits_for_disk(&self, is_installing: bool) -> bool {
        is_installing || self.backlog.has_entries()
    }

    pub(super) fn status_of_member(&self) -> Option<Status> {
        self.status.as_ref()?.status()
    }

    /// Returns after which entry the feed should begin: just before the last entry, so that the member
    /// confirms the tail. Without a log, before the bootstrap, or with a tail that a member could not
    /// confirm, the feed begins after the commit index.
    fn resume_after(&self, raft: &Raft) -> Index {
        let last = raft.log().last().index;
        if last == Index(0) || !raft.is_bootstrapped() || self.distrusts_log_tail {
            return raft.commit();
        }
        let after = raft.commit().max(Index(last.0 - 1));
        mutate!(after, RestartedObserverForgetsLog => raft.commit());
        after
    }

    /// Handles an event of a connection. Returns the connection if messages may have arrived on it.
    pub(super) fn take_input(&mut self, input: Input, node: &mut NodeParts<'_>) -> Option<ConnId> {
        if matches!(input, Input::Opened { .. }) && !self.is_inquiry {
            self.requested_after = self.resume_after(node.raft);
        }
        let cluster = self.cluster;
        // No log reaches the highest valid index, so an inquiry gets no entries.
        let after = if self.is_inquiry { Index::MAX_VALID } else { self.requested_after };
        let hello = || ClientMessage::Observe { versions: CLIENT_VERSIONS, cluster, after };
        self.uplink.take_input(input, hello, node.requests)
    }

    /// Handles the messages that have arrived, up to a complete snapshot, which is returned.
    pub(super) fn receive(&mut self, conn: ConnId, node: &mut NodeParts<'_>) -> Option<Snapshot> {
        loop {
            let message = self.uplink.next_message(conn)?;
            match message.and_then(|message| self.on_arrival(conn, message, node)) {
                Ok(None) => {}
                Ok(snapshot) => return snapshot,
                Err(why) => self.uplink.disconnect(conn, why, node.requests),
            }
        }
    }

    /// Handles one message, or queues it in the backlog. Returns the snapshot that it completes, if any. An
    /// error closes the connection.
    fn on_arrival(
        &mut self,
        conn: ConnId,
        message: ClientMessage,
        node: &mut NodeParts<'_>,
    ) -> Result<Option<Snapshot>, CloseReason> {
        if !self.uplink.is_up(conn) {
            self.on_handshake(conn, message, node)?;
            return Ok(None);
        }
        if self.backlog.bytes() > node.backlog_limit {
            // This node does not read the feed as fast as it arrives.
            return Err(CloseReason::NotReading);
        }
        let is_of_feed = matches!(
            message,
            ClientMessage::Entries { .. } | ClientMessage::State { .. } | ClientMessage::LedBy { .. }
        );
        if self.is_inquiry && is_of_feed {
            return Ok(None);
        }
        match message {
            ClientMessage::Entries { first, entries } => self.on_entries(first, &entries, node)?,
            // A chunk of a snapshot.
            ClientMessage::State { bytes, done } => return self.on_snapshot_chunk(&bytes, done, node),
            // `LedBy` came before any entry, so the member lacks our last one. That holds only if it names a leader: a member
            // without one may just be behind.
            ClientMessage::LedBy { id: Some(_), .. } if self.has_unconfirmed_tail(node) => {
                return Err(self.distrust_log_tail());
            }
            message => {
                if let ClientMessage::LedBy { term, .. } = message {
                    node.raft.raise_term(term)?;
                }
                self.backlog.push_message(message);
            }
        }
        Ok(None)
    }

    /// Handles a message on a connection that is not established yet.
    fn on_handshake(
        &mut self,
        conn: ConnId,
        message: ClientMessage,
        node: &mut NodeParts<'_>,
    ) -> Result<(), CloseReason> {
        match message {
            ClientMessage::Welcome { cluster, members, version } if cluster == self.cluster => {
                // A member that accepts descriptions begins with an empty one.
                self.sent_description = (version >= DESCRIBE_VERSION).then(Description::default);
                self.backlog = Backlog::after(self.requested_after);
                self.caught_up = None;
                self.next_status_at = node.now;
                self.uplink.connected(conn, members, node.requests);
                Ok(())
            }
            message => self.uplink.receive(conn, message, node.requests),
        }
    }

    /// Queues the encoded entries that begin at the index `first`, and stores as many as the log can take.
    fn on_entries(
        &mut self,
        first: Index,
        encoded: &[u8],
        node: &mut NodeParts<'_>,
    ) -> Result<(), CloseReason> {
        let entries = read_batch(encoded).map_err(|_| CloseReason::Malformed)?;
        for entry in &entries {
            if matches!(&entry.payload, Payload::Genesis(genesis) if genesis.cluster != self.cluster) {
                return Err(CloseReason::Malformed);
            }
            node.raft.raise_term(entry.term)?;
        }
        self.backlog.push_entries(first, entries)?;
        // The uplink switches to another member unless it sees progress. Entries count as progress only while the observer catches up,
        // because a lagging member sends entries, too.
        if self.caught_up.is_none() {
            self.uplink.record_progress();
        }
        self.store(node)
    }

    /// Adds a chunk to the snapshot that is arriving. Returns the snapshot after its last chunk.
    fn on_snapshot_chunk(
        &mut self,
        chunk: &[u8],
        is_last: bool,
        node: &mut NodeParts<'_>,
    ) -> Result<Option<Snapshot>, CloseReason> {
        self.uplink.record_progress();
        let Some(snapshot) = self.backlog.push_snapshot_chunk(chunk, is_last)? else { return Ok(None) };
        if snapshot.genesis.cluster != self.cluster {
            return Err(CloseReason::Malformed);
        }
        node.raft.raise_term(snapshot.last.term)?;
        Ok(Some(snapshot))
    }

    /// Returns `true` if nothing has confirmed the tail of the log.
    ///
    /// Storing an entry of the feed raises the commit index to that entry. So the tail is unconfirmed if the commit index is still below
    /// the start of the feed, and no entry waits in the backlog. A snapshot that is being installed replaces the tail anyway.
    fn has_unconfirmed_tail(&self, node: &NodeParts<'_>) -> bool {
        !node.is_installing && self.backlog.has_unconfirmed_tail(node.raft)
    }

    /// Moves entries from the backlog into the log, unless a snapshot is being installed.
    fn store(&mut self, node: &mut NodeParts<'_>) -> Result<(), CloseReason> {
        if node.is_installing {
            return Ok(());
        }
        match self.backlog.store(node.raft) {
            Ok(()) => Ok(()),
            // The member's entry differs from ours, so the tail cannot be trusted.
            Err(Gap) => Err(self.distrust_log_tail()),
        }
    }

    /// Makes every later feed start at the commit index. Returns the reason with which this connection is closed, for a new one to
    /// replace it.
    fn distrust_log_tail(&mut self) -> CloseReason {
        self.distrusts_log_tail = true;
        self.backlog = Backlog::default();
        CloseReason::Replaced
    }

    /// Stores the entries and handles the messages that have waited. Returns the status of the member if that has arrived.
    pub(super) fn advance(&mut self, node: &mut NodeParts<'_>) -> Option<Status> {
        let mut result = self.store(node);
        let mut status = None;
        if self.caught_up.is_some()
            && let Some(leader) = &mut self.leader
        {
            leader.last_caught_up_at = node.now;
        }
        if let Some(conn) = self.uplink.conn() {
            while result.is_ok()
                && let Some(message) = self.backlog.next_message(node.applied)
            {
                match self.handle_queued_message(conn, message, node) {
                    Ok(None) => {}
                    Ok(Some(received)) => status = Some(received),
                    Err(why) => result = Err(why),
                }
            }
            if let Err(why) = result {
                self.uplink.disconnect(conn, why, node.requests);
            }
        }
        self.forget_feed_if_disconnected();
        status
    }

    fn forget_feed_if_disconnected(&mut self) {
        if !self.uplink.is_connected() {
            self.caught_up = None;
            self.backlog.end_connection();
        }
    }

    /// Handles a message from the backlog, once the entries before it are applied. Returns the status of the
    /// member if the message carries it.
    fn handle_queued_message(
        &mut self,
        conn: ConnId,
        message: ClientMessage,
        node: &mut NodeParts<'_>,
    ) -> Result<Option<Status>, CloseReason> {
        match message {
            // A member without a leader may lag itself, so the observer cannot catch up with it.
            ClientMessage::LedBy { id: None, .. } if self.caught_up.is_none() => {}
            ClientMessage::LedBy { id, term } => {
                self.caught_up.get_or_insert_with(|| node.raft.log_receipt());
                self.leader = Some(KnownLeader { id, term, last_caught_up_at: node.now });
            }
            ClientMessage::Answer { question: STATUS_QUESTION, answer: Ok(reply), .. } => {
                self.status = Some(reply);
                return Ok(self.status_of_member());
            }
            ClientMessage::Answer { question: READ_BEFORE_STATUS_QUESTION, answer: Ok(_), .. } => {
                self.ask(STATUS_QUESTION, ClientQuestion::Status)
            }
            // The answer to a read. Failed answers with the two reserved ids land here too, but no pending read has those ids.
            ClientMessage::Answer { question: question_id, applied, answer } => {
                self.uplink.record_answer(applied, &answer);
                // The member has applied at least its read index, so its `applied` serves as the read index here.
                let read_index = answer.is_ok().then_some(Index(applied));
                node.requests.question_answered(question_id, read_index);
            }
            other => self.uplink.receive(conn, other, node.requests)?,
        }
        Ok(None)
    }

    fn ask(&mut self, question_id: u64, what: ClientQuestion) {
        // `seen` lets a client demand a recent state for a local read. An observer asks for no local reads.
        self.uplink.send(ClientMessage::Ask {
            question: question_id,
            within: ANSWER_TIMEOUT_MS,
            seen: 0,
            what,
        });
    }

    /// Asks the member for a read of no keys, as a barrier: the answer follows all entries up to the read index.
    fn ask_for_read(&mut self, question_id: u64, read: Read) {
        self.ask(question_id, ClientQuestion::Keys { keys: Vec::new(), read: read.into() });
    }

    /// Returns what the observer expects of its member, which sets the timeouts of the connection: answers to its requests (`ToBeServed`),
    /// or just any message as a sign of life (`ForNews`). `None` means that it needs no member now, and so does not connect.
    fn expectation(&self, requests: &PendingRequests, is_installing: bool) -> Option<Waiting> {
        if self.waits_for_disk(is_installing) {
            // No member can help while the own disk is behind. An open connection is only checked for silence.
            return self.uplink.is_connected().then_some(Waiting::ForNews);
        }
        let has_requests = requests.has_writes() || requests.has_reads();
        if has_requests && !self.is_inquiry {
            return Some(Waiting::ToBeServed { bytes: requests.oldest_write_bytes() });
        }
        // An idle observer still expects some message, so that it notices a silent member.
        Some(Waiting::ForNews)
    }

    /// Finds a member that serves, and asks for its status from time to time.
    pub(super) fn keep_connected(&mut self, node: &mut NodeParts<'_>) {
        if let Some(waiting) = self.expectation(node.requests, node.is_installing) {
            self.uplink.keep_connected(waiting, node.requests);
            self.forget_feed_if_disconnected();
        }
        if self.uplink.is_connected() && self.next_status_at <= node.now {
            self.next_status_at = node.now + STATUS_INTERVAL;
            if let Some(sent_description) = &mut self.sent_description
                && sent_description != node.description
            {
                sent_description.clone_from(node.description);
                self.uplink.send(ClientMessage::Describe(sent_description.clone().into()));
            }
            if self.is_inquiry {
                self.ask_for_read(READ_BEFORE_STATUS_QUESTION, Read::Linearizable);
            } else {
                self.ask(STATUS_QUESTION, ClientQuestion::Status);
            }
        }
    }

    /// Sends the pending requests to the member.
    pub(super) fn send_requests(&mut self, node: &mut NodeParts<'_>) {
        self.uplink.send_writes(node.requests);
        node.requests.refuse_late_writes();
        let Some((question_id, by_lease)) = node.requests.take_read_index_request() else { return };
        if is(Mutant::ObserverReadsLocally) {
            node.requests.question_answered(question_id, Some(node.applied));
            return;
        }
        self.ask_for_read(question_id, if by_lease { Read::Lease } else { Read::Linearizable });
    }

    /// Returns `true` if [`advance`](Self::advance) has something to do.
    pub(super) fn can_advance(&self, raft: &Raft, applied: Index, is_installing: bool) -> bool {
        self.backlog.has_message(applied) || (!is_installing && self.backlog.can_store(raft))
    }

    pub(super) fn deadline(&self, requests: &PendingRequests, is_installing: bool) -> Option<Deadline> {
        let next_status_at = self.uplink.is_connected().then_some(self.next_status_at);
        let waiting = self.expectation(requests, is_installing)?;
        Some(self.uplink.deadline(waiting, requests)?.or(next_status_at, Timer::Request))
    }
}
