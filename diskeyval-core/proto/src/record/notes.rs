//! The notes of a flight recording. Times are in microseconds.
//!
//! These types are the format: a change needs a new [`FLIGHT_VERSION`](super::FLIGHT_VERSION).

use alloc::boxed::Box;
use alloc::string::String;
use core::fmt;

use serde::{Deserialize, Serialize};

use super::StatusNote;
use super::frames::FrameHead;
use crate::raft::{DurableMessage, LeaderMessage, Received};
use crate::transport::{Frame, Service};
use crate::types::{NodeId, RaftRole, StoredRole, Term};

/// An event in a turn.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Note {
    /// A message from another node.
    Received(Message),
    /// A message to another node.
    Sent(Message),
    /// The commit index has advanced to this.
    Commit(u64),
    /// Requests were answered, or still waited when the recording was taken.
    Requests(Requests),
    /// A disk operation has ended, or was still in progress when the recording was taken.
    Disk(DiskNote),
    /// The role, the term or the known leader has changed.
    Role {
        /// The role of this node.
        #[serde(with = "StoredRole")]
        role: RaftRole,
        /// Its term.
        term: Term,
        /// The leader that it knows.
        leader: Option<NodeId>,
    },
    /// The link to another node is up.
    LinkUp(NodeId),
    /// The link to another node is down, for this reason.
    LinkDown(NodeId, String),
    /// Any other event, as text.
    Event(String),
    /// This many microseconds have passed since the previous turn, although an earlier turn was
    /// due.
    Stalled(u64),
    /// The status, once a second and after a change.
    Status(Box<StatusNote>),
    /// The node has stopped, or has halted for this reason.
    Ended(Option<String>),
}

/// A message between two nodes, without its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Message {
    /// The other node: its index in [`FlightRecording::peers`](super::FlightRecording::peers).
    pub peer: u8,
    /// An id that is equal at sender and receiver, and almost always unique.
    pub id: [u8; 4],
    kind: u8,
    /// Its term; 0 if it has none.
    pub term: u64,
    /// Two fields of the message, which depend on its kind.
    numbers: [u64; 2],
    /// Its size in bytes.
    pub size: u32,
}

impl Message {
    pub(super) fn of(peer: u8, frame: &Frame, frame_head: &FrameHead<'_>) -> Message {
        let (term, numbers) = match frame {
            Frame::Raft(message) => (message.term().0, numbers(message)),
            Frame::Service(
                Service::Write { seq, attempt } | Service::Refused { seq, attempt, .. },
                _,
            ) => (0, [*seq, u64::from(*attempt)]),
            Frame::Service(
                Service::Read { question, .. } | Service::ReadRefused { question },
                _,
            ) => (0, [*question, 0]),
            Frame::Service(Service::ReadAt { question, index }, _) => (0, [*question, index.0]),
            _ => (0, [0, 0]),
        };
        let [id @ .., _, _, _, _] = frame_head.id.to_le_bytes();
        let kind = u8::try_from(frame.kind()).unwrap_or(u8::MAX);
        Message {
            peer,
            id,
            kind,
            term,
            numbers,
            size: u32::try_from(frame_head.size).unwrap_or(u32::MAX),
        }
    }

    /// Returns the name of its kind, as in the traces of the simulator.
    pub fn kind(&self) -> &'static str {
        Frame::KINDS.get(usize::from(self.kind)).unwrap_or(&"unknown")
    }

    /// Returns `true` if the message only shows that its sender is alive.
    pub fn is_routine(&self) -> bool {
        matches!(
            (self.kind(), self.numbers),
            ("ping", _) | ("heartbeat", [_, 0]) | ("confirmed", [0, _])
        )
    }
}

fn numbers(message: &Received) -> [u64; 2] {
    match message {
        Received::LeaderMessage(leader_message, _) => match leader_message {
            LeaderMessage::Append(append) => [append.prev.index.0, append.commit.0],
            LeaderMessage::Commit { commit, .. } => [commit.0, 0],
            LeaderMessage::Stored { index, .. } => [index.0, 0],
            LeaderMessage::Heartbeat(heartbeat) => [heartbeat.commit.0, heartbeat.round],
            LeaderMessage::Snapshot(chunk) => [chunk.last.index.0, chunk.offset],
            LeaderMessage::TimeoutNow { .. } | LeaderMessage::Offer { .. } => [0, 0],
        },
        Received::DurableMessage(durable_message) => match durable_message {
            DurableMessage::VoteRequest(request) => [request.last.index.0, request.last.term.0],
            DurableMessage::VoteReply { granted, .. } => [u64::from(*granted), 0],
            DurableMessage::Appended { matched, .. } => [matched.0, 0],
            DurableMessage::Conflict { probed, hint, .. } => [probed.0, hint.index.0],
            DurableMessage::Confirmed { round, .. } => [*round, 0],
            DurableMessage::Received { last, offset, .. } => [last.index.0, *offset],
        },
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, [first, second], size) = (self.kind(), self.numbers, self.size);
        f.write_str(kind)?;
        if self.term > 0 {
            write!(f, " t{}", self.term)?;
        }
        match kind {
            "append" => write!(f, " prev={first} commit={second} ({size} bytes)"),
            "commit" | "stored" => write!(f, " {first}"),
            "heartbeat" => write!(f, " commit={first} round={second}"),
            "snapshot" | "received" => write!(f, " last={first} offset={second}"),
            "pre-vote-request" | "vote-request" => write!(f, " last={first}@{second}"),
            "pre-vote" | "vote" => f.write_str(if first == 0 { " refused" } else { " granted" }),
            "appended" => write!(f, " matched={first}"),
            "conflict" => write!(f, " probed={first} hint={second}"),
            "confirmed" => write!(f, " round={first}"),
            "write" | "refused" => write!(f, " #{first} (attempt {second})"),
            "read-index" | "read-refused" => write!(f, " question={first}"),
            "read-at" => write!(f, " question={first} {second}"),
            _ => Ok(()),
        }
    }
}

/// Requests of one kind that arrived in the same turn, and were answered in the same turn with the
/// same verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Requests {
    /// Their kind.
    pub kind: RequestKind,
    /// Their number.
    pub count: u32,
    /// How they ended.
    pub verdict: Verdict,
    /// Zeros, which keep the layout of the format.
    pub key: [u8; 4],
    /// The bytes of the first one's keys and values.
    pub size: u32,
    /// How long the first request of their turn had waited for it.
    pub queued: u64,
    /// How long they then waited while the disk of this node worked, up to its next fsync.
    pub disk: u64,
    /// The rest of their time: they waited for a leader, or for a majority.
    pub majority: u64,
}

impl Requests {
    /// Returns how long they took.
    pub fn took(&self) -> u64 {
        self.queued.saturating_add(self.disk).saturating_add(self.majority)
    }
}

/// A kind of requests that is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RequestKind {
    /// A write or batch of the program, of the Redis port or of a command.
    Write,
    /// A read of the program, of the Redis port or of a command.
    Read,
    /// A write of a remote client.
    ClientWrite,
}

impl fmt::Display for RequestKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["write", "read", "write of a client"][*self as usize])
    }
}

/// How a request or an operation of the disk has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Verdict {
    /// The operation was carried out.
    Ok,
    /// The operation was refused, or has failed.
    Refused,
    /// Its outcome is unknown.
    Unknown,
    /// The operation had not ended when the recording was taken.
    Waiting,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["ok", "refused", "unknown", "waiting"][*self as usize])
    }
}

/// An operation of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DiskNote {
    /// What it does.
    pub work: DiskWork,
    /// The bytes that it writes, reads or allocates.
    pub size: u64,
    /// How long it took, with its wait for earlier operations.
    pub took: u64,
    /// How it ended.
    pub verdict: Verdict,
}

/// The kind of a [`DiskOp`](crate::DiskOp).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum DiskWork {
    List,
    Create,
    Write,
    Sync,
    Read,
    Remove,
    SetAside,
}

impl fmt::Display for DiskWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            ["list", "create", "write", "fsync", "read", "remove", "rename"][*self as usize],
        )
    }
}
