//! The two modes of a subscription, and everything in which it treats them differently.

use super::Subscription;
use crate::raft::Raft;
use crate::transport::ClientMessage;
use crate::types::Index;

/// What a node wants from the member that it connects to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub(in crate::engine::observer) enum Mode {
    /// The committed entries, and answers to its requests. This is the usual mode.
    Feed,
    /// Only the member's status. The node's files are damaged, or its cluster is gone. From the
    /// status it decides whether to reset, and start again empty (`observer.rs`).
    Inquiry,
}

impl Mode {
    /// Returns `true` if the node's reads and writes wait for this member.
    pub(super) fn serves_requests(self) -> bool {
        self == Mode::Feed
    }

    /// Returns `true` if a message is dropped on arrival: an inquiry takes no part of a feed.
    pub(super) fn ignores(self, message: &ClientMessage) -> bool {
        let is_of_feed = matches!(
            message,
            ClientMessage::Entries { .. }
                | ClientMessage::State { .. }
                | ClientMessage::LedBy { .. }
        );
        self == Mode::Inquiry && is_of_feed
    }
}

impl Subscription {
    /// Chooses where the feed of a new connection begins, if there is a feed.
    pub(super) fn choose_feed_start(&mut self, raft: &Raft) {
        match self.mode {
            Mode::Feed => self.feed_start.choose(raft),
            Mode::Inquiry => {}
        }
    }

    /// Returns the index after which the member is asked to send entries.
    pub(super) fn wants_entries_after(&self) -> Index {
        match self.mode {
            Mode::Feed => self.feed_start.after(),
            // No log reaches this index, so no entries come.
            Mode::Inquiry => Index::MAX_VALID,
        }
    }

    /// Asks the member for its status.
    pub(super) fn request_status(&mut self) {
        match self.mode {
            Mode::Feed => self.ask_for_status(),
            // A reset discards data, so it must not rest on an outdated status.
            Mode::Inquiry => self.ask_for_up_to_date_status(),
        }
    }
}
