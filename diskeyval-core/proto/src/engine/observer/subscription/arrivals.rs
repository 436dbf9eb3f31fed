//! Checks each message from the member as it arrives, and puts it into the backlog.
//!
//! The observer enters the term of every entry, snapshot and `LedBy` at once (`Raft::raise_term`).
//! So it never follows an older leader, which may lack those committed entries. An implausible term
//! closes the connection.

use super::{NodeParts, Subscription};
use crate::engine::observer::backlog::Backlog;
use crate::kv::Snapshot;
use crate::transport::ClientMessage;
use crate::types::entry::read_batch;
use crate::types::{CloseReason, ConnId, Description, Index, Payload};

impl Subscription {
    /// Handles the messages that have arrived, up to a complete snapshot, which is returned.
    pub(in crate::engine::observer) fn receive(
        &mut self,
        conn: ConnId,
        node: &mut NodeParts<'_>,
    ) -> Option<Snapshot> {
        loop {
            let message = self.uplink.next_message(conn)?;
            match message.and_then(|message| self.on_arrival(conn, message, node)) {
                Ok(None) => {}
                Ok(snapshot) => return snapshot,
                Err(why) => self.uplink.disconnect(conn, why, node.requests),
            }
        }
    }

    /// Handles one message, or queues it in the backlog. Returns the snapshot that it completes, if
    /// any. An error closes the connection.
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
        if self.mode.ignores(&message) {
            return Ok(None);
        }
        if matches!(message, ClientMessage::Entries { .. } | ClientMessage::State { .. }) {
            self.uplink.end_outdated_attempts();
        }
        match message {
            ClientMessage::Entries { first, entries } => self.on_entries(first, &entries, node)?,
            ClientMessage::State { bytes, done } => {
                return self.on_snapshot_chunk(&bytes, done, node);
            }
            ClientMessage::LedBy { ref id, term } => {
                self.check_tail_at_led_by(id.as_ref(), node)?;
                node.raft.raise_term(term)?;
                self.backlog.push_message(message);
            }
            ClientMessage::Survey(message) => self.surveys.push_back((conn, message)),
            _ => self.backlog.push_message(message),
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
            ClientMessage::Welcome { version, cluster, members } if cluster == self.cluster => {
                // A member begins with an empty description.
                self.sent_description = Some(Description::default());
                self.backlog = Backlog::after(self.feed_start.after());
                self.caught_up = None;
                self.next_status_at = node.now;
                self.uplink.connected(conn, version, members, node.requests);
                Ok(())
            }
            message => self.uplink.receive(conn, message, node.requests),
        }
    }

    /// Queues the encoded entries that begin at the index `first`, and stores as many as the log
    /// can take.
    fn on_entries(
        &mut self,
        first: Index,
        encoded: &[u8],
        node: &mut NodeParts<'_>,
    ) -> Result<(), CloseReason> {
        let entries = read_batch(encoded).map_err(|_| CloseReason::Malformed)?;
        for entry in &entries {
            if let Payload::Genesis(genesis) = &entry.payload
                && genesis.cluster != self.cluster
            {
                return Err(CloseReason::Malformed);
            }
            node.raft.raise_term(entry.term)?;
        }
        self.backlog.push_entries(first, entries)?;
        // The uplink switches to another member unless it sees progress. Entries count as progress
        // only while the observer catches up, because a lagging member sends entries, too.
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
        let Some(snapshot) = self.backlog.push_snapshot_chunk(chunk, is_last)? else {
            return Ok(None);
        };
        if snapshot.genesis.cluster != self.cluster {
            return Err(CloseReason::Malformed);
        }
        node.raft.raise_term(snapshot.last.term)?;
        Ok(Some(snapshot))
    }
}
