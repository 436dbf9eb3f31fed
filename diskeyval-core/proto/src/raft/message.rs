//! The consensus messages.
//!
//! No message contains its sender: the receiver knows it from the connection. There are two kinds.
//! A [`LeaderMessage`] comes from a leader and is sent at once. A [`DurableMessage`] promises
//! something, and is sent only after the write that it relies on is durable.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::types::{ClusterId, Entry, EntryId, Index, Term};

/// A message that only a leader sends. It need not wait for the disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum LeaderMessage {
    /// Append the entries after `prev`, if your log contains `prev`.
    Append(Append),
    /// The entries up to this index are committed. Your log contains them.
    Commit { term: Term, commit: Index },
    /// I am still the leader. Confirm this round.
    Heartbeat(Heartbeat),
    /// Start an election at once: I transfer leadership to you.
    TimeoutNow { term: Term },
    /// A part of a snapshot. It replaces entries that the leader has compacted.
    Snapshot(SnapshotChunk),
    /// Reset permission for a damaged node: a majority without it holds all committed entries.
    Offer { term: Term },
    /// My log is durable up to this index, and you and I are a majority
    /// (`latency/shared_commit.rs`).
    Stored { term: Term, index: Index },
}

/// The header of an append message. The entries follow it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Append {
    pub(crate) term: Term,
    /// The cluster id of this log.
    pub(crate) log: ClusterId,
    /// The entry of the sender's configuration.
    pub(crate) configuration: EntryId,
    pub(crate) prev: EntryId,
    pub(crate) commit: Index,
}

/// Some bytes of a snapshot, with their position.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct SnapshotChunk {
    pub(crate) term: Term,
    /// The cluster id of this state.
    pub(crate) log: ClusterId,
    /// The entry of the sender's configuration.
    pub(crate) configuration: EntryId,
    /// The last entry that the snapshot reflects. The sender has applied it.
    pub(crate) last: EntryId,
    /// The transfer id: the number of this snapshot transfer on the link. Answers repeat it.
    pub(crate) transfer_id: u64,
    /// The position of these bytes in the snapshot.
    pub(crate) offset: u64,
    /// These are the last bytes. Otherwise there may be none: then the leader only asks how much
    /// the receiver has.
    pub(crate) done: bool,
    /// The bytes follow the header and are not part of it.
    #[serde(skip)]
    pub(crate) bytes: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    pub(crate) term: Term,
    /// The entry of the sender's configuration.
    pub(crate) configuration: EntryId,
    /// At most the last entry that the receiver is known to hold.
    pub(crate) commit: Index,
    /// The number of the current round, or 0; see `leader/read_index.rs`.
    pub(crate) round: u64,
    /// The index at which the members compare their states, or 0.
    pub(crate) compare_at: Index,
    /// The result of the last comparison.
    pub(crate) verdict: Option<HashVerdict>,
}

/// The result of a comparison of states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct HashVerdict {
    pub(crate) at: Index,
    /// The hash of an agreeing majority. `None` if all members have reported and no majority
    /// agrees.
    pub(crate) agreed: Option<u128>,
}

/// A message that promises something. It is sent after the write that it relies on is durable.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum DurableMessage {
    /// A request for a vote, or for a pre-vote (`pre`).
    VoteRequest(VoteRequest),
    /// The answer to a vote request: in the requested term if granted, otherwise in the sender's
    /// term.
    VoteReply { term: Term, pre: bool, granted: bool },
    /// My log equals yours up to this index.
    Appended { term: Term, matched: Index },
    /// My log does not contain the entry `probed`. It may equal yours up to `hint`.
    Conflict { term: Term, probed: Index, hint: EntryId },
    /// I followed you when I received this round.
    Confirmed { term: Term, round: u64, compared: Option<(Index, u128)> },
    /// I have the first `offset` bytes of your snapshot that ends with `last`. `last` is zero if I
    /// have no snapshot of yours. `transfer_id` repeats the transfer id.
    Received { term: Term, transfer_id: u64, last: EntryId, offset: u64 },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct VoteRequest {
    /// The term of the election; for a pre-vote, the term that it would have.
    pub(crate) term: Term,
    pub(crate) pre: bool,
    /// The last entry of the candidate's log.
    pub(crate) last: EntryId,
    /// The leader requested this election with `TimeoutNow`.
    pub(crate) handed_over: bool,
    /// The entry of the candidate's configuration.
    pub(crate) configuration: EntryId,
}

/// A received message, with the decoded entries of an append.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Received {
    LeaderMessage(LeaderMessage, Vec<Entry>),
    DurableMessage(DurableMessage),
}

/// A message to send.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Outgoing {
    /// With the number of entries that follow. They are in the log, after the `prev` of an append.
    LeaderMessage(LeaderMessage, usize),
    DurableMessage(DurableMessage),
}

impl Received {
    /// Returns the term of the message.
    pub(crate) fn term(&self) -> Term {
        match self {
            Received::LeaderMessage(message, _) => message.term(),
            Received::DurableMessage(message) => message.term(),
        }
    }
}

impl DurableMessage {
    pub(crate) fn term(&self) -> Term {
        match self {
            DurableMessage::VoteRequest(request) => request.term,
            DurableMessage::VoteReply { term, .. }
            | DurableMessage::Appended { term, .. }
            | DurableMessage::Conflict { term, .. }
            | DurableMessage::Confirmed { term, .. }
            | DurableMessage::Received { term, .. } => *term,
        }
    }
}

impl LeaderMessage {
    pub(crate) fn term(&self) -> Term {
        match self {
            LeaderMessage::Append(append) => append.term,
            LeaderMessage::Heartbeat(heartbeat) => heartbeat.term,
            LeaderMessage::Snapshot(chunk) => chunk.term,
            LeaderMessage::Commit { term, .. }
            | LeaderMessage::TimeoutNow { term }
            | LeaderMessage::Offer { term }
            | LeaderMessage::Stored { term, .. } => *term,
        }
    }
}

/// The fields that all append messages of one turn share.
pub(super) struct AppendHeader {
    pub(super) term: Term,
    pub(super) log: ClusterId,
    pub(super) configuration: EntryId,
    pub(super) commit: Index,
}

impl AppendHeader {
    pub(super) fn after(&self, prev: EntryId) -> Append {
        let AppendHeader { term, log, configuration, commit } = *self;
        Append { term, log, configuration, prev, commit }
    }
}
