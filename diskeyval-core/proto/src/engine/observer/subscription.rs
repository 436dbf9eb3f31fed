//! The observer's side of its connection to a member.
//!
//! An *observer* is a node outside the membership. It connects to one member as a client does, and
//! that member sends it the *feed*: the committed entries, or a snapshot. The observer stores and
//! applies them, and sends its own requests through the same member.
//!
//! Messages are handled in two stages, so that an answer never overtakes the entries that it
//! reflects:
//!
//! 1. On arrival (`subscription/arrivals.rs`), they enter the *backlog*. Entries move on into the
//!    log as fast as the disk takes them.
//! 2. [`Subscription::advance`] handles each other message once the entries before it are applied.
//!
//! In each turn, `observer.rs` calls [`take_input`](Subscription::take_input) for each event of the
//! connection, and `receive` for the first stage. At the end of the turn, it calls `advance`, and
//! then [`keep_connected`](Subscription::keep_connected).
//!
//! In the message `LedBy`, the member names its leader and term. It sends that after all entries
//! that it has applied. So at the first `LedBy` that names a leader, the observer has *caught up*.
//!
//! The submodules:
//!
//! - `arrivals.rs`: the first stage, which also sets up a new connection when the member's
//!   `Welcome` arrives.
//! - `feed_start.rs`: after which entry the observer asks the feed to begin.
//! - `mode.rs`: whether the observer wants the feed at all.
//! - `questions.rs`: the observer's requests for the member's status, and the member's answers.

mod arrivals;
mod feed_start;
mod mode;
mod questions;

use alloc::collections::VecDeque;
use core::time::Duration;

use super::backlog::Backlog;
use crate::client::{Expectation, Uplink};
use crate::io::Input;
use crate::raft::LogMismatch;
use crate::raft::Raft;
use crate::requests::PendingRequests;
use crate::store::gate::Receipt;
use crate::transport::client_wire::CLIENT_VERSIONS;
use crate::transport::{ClientMessage, ClientReply, SurveyMessage};
use crate::types::{
    CloseReason, ClusterId, ConnId, Deadline, Description, Index, Instant, NodeId, Status, Term,
    Timer,
};
use feed_start::FeedStart;
pub(super) use mode::Mode;

/// How often the member is asked for its status.
const STATUS_INTERVAL: Duration = Duration::from_secs(2);

/// The connection of an observer to one member after another, and what has arrived on it.
#[derive(Clone, Debug, Hash)]
pub(super) struct Subscription {
    /// The observed cluster.
    pub(super) cluster: ClusterId,
    /// The client connection to a member of that cluster.
    pub(super) uplink: Uplink,
    /// Whether the node wants the feed, or only the member's status (`subscription/mode.rs`).
    pub(super) mode: Mode,
    /// The highest version of the messages that this program speaks.
    highest_version: u16,
    /// What has arrived, and is not stored or handled yet.
    backlog: Backlog,
    /// The messages of surveys that have arrived. They wait for no entries.
    pub(super) surveys: VecDeque<(ConnId, SurveyMessage)>,
    /// Where in the log the feed begins (`subscription/feed_start.rs`).
    feed_start: FeedStart,
    /// Set when the log has caught up with the present member. The receipt shows when those entries
    /// are durable.
    caught_up: Option<Receipt>,
    /// The last `LedBy` of a member.
    leader: Option<KnownLeader>,
    /// The last status that a member has sent.
    status: Option<ClientReply>,
    /// When the status is next requested.
    next_status_at: Instant,
    /// What this node last told the member about itself, such as its zone. A `Welcome` sets this to
    /// the empty description. `None` before the first one.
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
    pub(super) fn new(
        cluster: ClusterId,
        uplink: Uplink,
        mode: Mode,
        highest_version: u16,
    ) -> Subscription {
        Subscription {
            cluster,
            uplink,
            mode,
            highest_version,
            backlog: Backlog::default(),
            surveys: VecDeque::new(),
            feed_start: FeedStart::default(),
            caught_up: None,
            leader: None,
            status: None,
            next_status_at: Instant::ZERO,
            sent_description: None,
        }
    }

    /// Returns the leader, if the member knows one, and the term. After a disconnect, the last
    /// known ones are still returned for `grace`. `None` means that this observer knows neither.
    pub(super) fn leader(&self, now: Instant, grace: Duration) -> Option<(Option<&NodeId>, Term)> {
        let KnownLeader { id, term, last_caught_up_at } = self.leader.as_ref()?;
        (self.caught_up.is_some() || now.since(*last_caught_up_at) < grace)
            .then_some((id.as_ref(), *term))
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

    /// Handles an event of a connection. Returns the connection if messages may have arrived on it,
    /// which `receive` then takes.
    pub(super) fn take_input(&mut self, input: Input, node: &mut NodeParts<'_>) -> Option<ConnId> {
        if matches!(input, Input::Opened { .. }) {
            self.choose_feed_start(node.raft);
        }
        let (cluster, after) = (self.cluster, self.wants_entries_after());
        let versions = (CLIENT_VERSIONS.0, self.highest_version);
        let hello = || ClientMessage::Observe { versions, cluster, after };
        self.uplink.take_input(input, hello, node.requests)
    }

    /// Moves entries from the backlog into the log, unless a snapshot is being installed.
    fn store(&mut self, node: &mut NodeParts<'_>) -> Result<(), CloseReason> {
        if node.is_installing {
            return Ok(());
        }
        match self.backlog.store(node.raft) {
            Ok(()) => Ok(()),
            Err(LogMismatch) => {
                // The feed does not continue the log. The connection closes, and the next one asks
                // for an earlier start.
                let why = self.restart_feed_at_commit();
                Err(why)
            }
        }
    }

    /// Stores the entries and handles the messages that have waited. Returns the status of the
    /// member if that has arrived.
    pub(super) fn advance(&mut self, node: &mut NodeParts<'_>) -> Option<Status> {
        let stored = self.store(node);
        self.renew_last_caught_up(node.now);

        let mut status = None;
        // Without a connection, an error has nothing left to close.
        if let Some(conn) = self.uplink.conn() {
            let handled = stored.and_then(|()| self.handle_backlog(conn, node, &mut status));
            if let Err(why) = handled {
                self.uplink.disconnect(conn, why, node.requests);
            }
        }
        self.forget_feed_if_disconnected();
        status
    }

    /// Records that the observer is still caught up, if it is. [`leader`](Self::leader) counts its
    /// grace from then.
    fn renew_last_caught_up(&mut self, now: Instant) {
        if self.caught_up.is_some()
            && let Some(leader) = &mut self.leader
        {
            leader.last_caught_up_at = now;
        }
    }

    /// Handles each message of the backlog whose preceding entries are applied, up to the first one
    /// that breaks the protocol. Leaves the last status that has arrived in `status`, also after
    /// such an error.
    fn handle_backlog(
        &mut self,
        conn: ConnId,
        node: &mut NodeParts<'_>,
        status: &mut Option<Status>,
    ) -> Result<(), CloseReason> {
        while let Some(message) = self.backlog.next_message(node.applied) {
            if let Some(received) = self.handle_queued_message(conn, message, node)? {
                *status = Some(received);
            }
        }
        Ok(())
    }

    /// Drops the queued messages of a connection that has ended. The queued entries stay.
    fn forget_feed_if_disconnected(&mut self) {
        if !self.uplink.is_connected() {
            self.caught_up = None;
            self.backlog.end_connection();
        }
    }

    /// Handles a message from the backlog, once the entries before it are applied. Returns the
    /// status of the member if the message carries it.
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
            ClientMessage::Answer { question, applied, answer } => {
                return Ok(self.on_answer(question, applied, answer, node));
            }
            other => self.uplink.receive(conn, other, node.requests)?,
        }
        Ok(None)
    }

    /// Returns what the observer expects of its member, which sets the timeouts of the connection.
    /// `None` means that it has no connection, and waits for its disk before it opens one.
    fn expectation(&self, requests: &PendingRequests, is_installing: bool) -> Option<Expectation> {
        if self.waits_for_disk(is_installing) {
            // No member can help while the own disk is behind. An open connection is only checked
            // for silence.
            return self
                .uplink
                .is_connected()
                .then_some(Expectation::SignOfLife { may_move: false });
        }
        let has_requests = requests.has_writes() || requests.has_reads();
        if has_requests && self.mode.serves_requests() {
            return Some(Expectation::Answers { bytes: requests.oldest_write_bytes() });
        }
        // An idle observer still expects some message, so that it notices a silent member.
        Some(Expectation::SignOfLife { may_move: true })
    }

    /// Finds a member that serves, and asks for its status from time to time.
    pub(super) fn keep_connected(&mut self, node: &mut NodeParts<'_>) {
        if let Some(expectation) = self.expectation(node.requests, node.is_installing) {
            self.uplink.keep_connected(expectation, node.requests);
            self.forget_feed_if_disconnected();
        }
        if self.uplink.is_connected() && self.next_status_at <= node.now {
            self.next_status_at = node.now + STATUS_INTERVAL;
            self.send_description_if_changed(node.description);
            self.request_status();
        }
    }

    fn send_description_if_changed(&mut self, description: &Description) {
        if let Some(sent_description) = &mut self.sent_description
            && sent_description != description
        {
            sent_description.clone_from(description);
            self.uplink.send(ClientMessage::Describe(sent_description.clone().into()));
        }
    }

    /// Returns `true` if [`advance`](Self::advance) has something to do.
    pub(super) fn can_advance(&self, raft: &Raft, applied: Index, is_installing: bool) -> bool {
        self.backlog.has_message(applied) || (!is_installing && self.backlog.can_store(raft))
    }

    /// Returns when the connection times out or is tried again, or when the status is due.
    pub(super) fn deadline(
        &self,
        requests: &PendingRequests,
        is_installing: bool,
    ) -> Option<Deadline> {
        let next_status_at = self.uplink.is_connected().then_some(self.next_status_at);
        let expectation = self.expectation(requests, is_installing)?;
        Some(self.uplink.deadline(expectation, requests)?.or(next_status_at, Timer::Request))
    }
}
