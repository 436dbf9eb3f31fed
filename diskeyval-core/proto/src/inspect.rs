//! Read access for the simulator and its checkers: the state of nodes, and the messages between
//! them. It changes nothing. Needs the feature `inspect`.
//!
//! [`forge`] creates messages that no honest node sends, for Byzantine peers in the simulator. For
//! fuzzers, [`decode`] contains every decoder of external bytes, and [`state`] the replicated state
//! alone.

pub mod decode;
pub mod forge;
pub mod operation;
mod print;
pub mod state;

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;

use crate::config::MAX_FRAME;
use crate::raft::{DurableMessage, LeaderMessage, Received};
use crate::transport::{ClientMessage, Failure, Frame, FrameDecoder, Service};
use crate::types::{
    Batch, Calendar, ClusterId, Command, Content, Date, Entry, EntryId, Incarnation, Index,
    LeaseId, NodeId, Payload, RaftRole, Seat, Term, Write,
};

/// The consensus state of a node. It is cheap to get after every turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Vitals {
    /// The role.
    pub role: RaftRole,
    /// The current term.
    pub term: Term,
    /// The last entry of the log.
    pub last: EntryId,
    /// The commit index.
    pub commit: Index,
    /// The last applied entry.
    pub applied: Index,
    /// The node leads and is transferring leadership, so it accepts no proposals.
    pub hands_over: bool,
}

/// What a leader knows about a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Belief<'e> {
    /// The follower.
    pub peer: &'e NodeId,
    /// The linked incarnation.
    pub incarnation: Incarnation,
    /// The last entry up to which the logs are equal.
    pub matched: Index,
    /// The next entry to send.
    pub next: Index,
    /// The unacknowledged bytes that were sent before the last append.
    pub before_last_append: usize,
}

/// What a leader has told a linked follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notice<'e> {
    /// The follower.
    pub peer: &'e NodeId,
    /// The highest commit index that was sent to it.
    pub commit: Index,
    /// The last of its entries that is committed, as far as the leader knows.
    pub known: Index,
}

/// What a node holds in memory, for comparison with its limits. In bytes unless stated otherwise.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Burden {
    /// The log.
    pub log: usize,
    /// The part of the log that is not applied yet.
    pub uncommitted: usize,
    /// The most that is queued on one link.
    pub unsent: usize,
    /// The most that was received on one connection without being a complete frame.
    pub unread: usize,
    /// The number of connections without a completed handshake. The fields below are numbers as
    /// well, unless stated otherwise.
    pub strangers: usize,
    /// The largest number of connections from one node.
    pub by_one: usize,
    /// Links without progress in sending for the whole timeout.
    pub stuck: usize,
    /// Links from before a certificate renewal whose time to be replaced is over.
    pub outdated: usize,
    /// Pending writes.
    pub writes: usize,
    /// The size of the pending writes in bytes.
    pub write_bytes: usize,
    /// Pending reads.
    pub reads: usize,
    /// The disk has no room for writes.
    pub disk_full: bool,
}

/// Decodes one direction of a connection.
#[derive(Clone, Debug, Hash)]
pub struct Ear {
    cutter: FrameDecoder,
}

impl Default for Ear {
    fn default() -> Ear {
        Ear { cutter: FrameDecoder::new(MAX_FRAME) }
    }
}

impl Ear {
    /// Adds the next piece of the stream.
    pub fn push(&mut self, chunk: Bytes) {
        self.cutter.push(chunk);
    }

    /// Returns the next complete message; `None` if there is none yet, or it cannot be decoded.
    pub fn next_word(&mut self) -> Option<Word> {
        let body = self.cutter.next().ok().flatten()?;
        Frame::parse(&body).ok().map(|frame| Word { frame })
    }
}

/// A decoded message. Its `Display` output is one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Word {
    frame: Frame,
}

/// The content of a message, as far as the invariants need it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
// The names are those of the protocol; `docs/internals/protocol.md` explains them.
#[allow(missing_docs)]
pub enum Claim {
    /// A request for a vote, or for a pre-vote (`pre`).
    VoteRequest { term: Term, pre: bool, last: EntryId, handed_over: bool },
    /// The answer to a vote request.
    VoteReply { term: Term, pre: bool, granted: bool },
    /// Entries to append after `prev`.
    Append { term: Term, prev: EntryId, entries: u64, commit: Index },
    /// The new commit index.
    Commit { term: Term, commit: Index },
    /// The leader's log is durable up to this index, and the receiver may commit by that.
    Stored { term: Term, index: Index },
    /// A heartbeat with the number of its round.
    Heartbeat { term: Term, commit: Index, round: u64 },
    /// A request to start an election.
    TimeoutNow { term: Term },
    /// An acknowledgement up to this index.
    Appended { term: Term, matched: Index },
    /// The log does not contain the requested entry.
    Conflict { term: Term, probed: Index },
    /// The confirmation of a round.
    Confirmed { term: Term, round: u64 },
    /// A write for the leader.
    Write { seq: u64, attempt: u32 },
    /// The write is in no log.
    Refused { seq: u64, attempt: u32 },
    /// A request for a read index.
    Read { question: u64 },
    /// The read index.
    ReadAt { question: u64, index: Index },
    /// A part of a snapshot.
    Snapshot { term: Term, last: EntryId, offset: u64, done: bool },
    /// A reset permission for a damaged node.
    Offer { term: Term },
    /// The progress of a snapshot transfer.
    Received { term: Term, last: EntryId, offset: u64 },
    /// Any other message.
    Other,
}

impl Word {
    /// The names of all kinds of messages.
    pub const KINDS: &'static [&'static str] = Frame::KINDS;

    /// Returns the name of the kind.
    pub fn kind(&self) -> &'static str {
        Self::KINDS[self.index()]
    }

    /// Returns the position of the kind in [`Word::KINDS`].
    pub fn index(&self) -> usize {
        self.frame.kind()
    }

    /// Returns `true` for messages that are repeated all the time without new content.
    pub fn is_routine(&self) -> bool {
        match &self.frame {
            Frame::Hello(_)
            | Frame::Welcome { .. }
            | Frame::Confirm
            | Frame::Ping
            | Frame::Probe(_)
            | Frame::ProbeDetails(_) => true,
            Frame::Raft(Received::LeaderMessage(LeaderMessage::Heartbeat(heartbeat), _)) => {
                heartbeat.round == 0
            }
            Frame::Raft(Received::DurableMessage(DurableMessage::Confirmed { round, .. })) => {
                *round == 0
            }
            Frame::Service(service, _) => service.is_routine(),
            Frame::Goodbye { .. } | Frame::Removed { .. } | Frame::Raft(_) | Frame::Client(_) => {
                false
            }
        }
    }

    /// Returns `true` if a node accepts a client by it.
    pub fn welcomes_client(&self) -> bool {
        matches!(self.frame, Frame::Client(ClientMessage::Welcome { .. }))
    }

    /// Returns `true` if a node refuses a client's write as overloaded.
    pub fn refuses_as_overloaded(&self) -> bool {
        matches!(
            &self.frame,
            Frame::Client(ClientMessage::Written { result: Err(Failure::Unable(why)), .. })
                if matches!(why, crate::Refusal::Overloaded { .. })
        )
    }

    /// Returns the content.
    pub fn claim(&self) -> Claim {
        match &self.frame {
            Frame::Raft(Received::LeaderMessage(leader_message, entries)) => match leader_message {
                LeaderMessage::Append(append) => Claim::Append {
                    term: append.term,
                    prev: append.prev,
                    entries: entries.len() as u64,
                    commit: append.commit,
                },
                LeaderMessage::Commit { term, commit } => {
                    Claim::Commit { term: *term, commit: *commit }
                }
                LeaderMessage::Stored { term, index } => {
                    Claim::Stored { term: *term, index: *index }
                }
                LeaderMessage::Heartbeat(heartbeat) => Claim::Heartbeat {
                    term: heartbeat.term,
                    commit: heartbeat.commit,
                    round: heartbeat.round,
                },
                LeaderMessage::TimeoutNow { term } => Claim::TimeoutNow { term: *term },
                LeaderMessage::Offer { term } => Claim::Offer { term: *term },
                LeaderMessage::Snapshot(chunk) => Claim::Snapshot {
                    term: chunk.term,
                    last: chunk.last,
                    offset: chunk.offset,
                    done: chunk.done,
                },
            },
            Frame::Raft(Received::DurableMessage(durable_message)) => match *durable_message {
                DurableMessage::VoteRequest(ref request) => Claim::VoteRequest {
                    term: request.term,
                    pre: request.pre,
                    last: request.last,
                    handed_over: request.handed_over,
                },
                DurableMessage::VoteReply { term, pre, granted } => {
                    Claim::VoteReply { term, pre, granted }
                }
                DurableMessage::Appended { term, matched } => Claim::Appended { term, matched },
                DurableMessage::Conflict { term, probed, .. } => Claim::Conflict { term, probed },
                DurableMessage::Confirmed { term, round, .. } => Claim::Confirmed { term, round },
                DurableMessage::Received { term, last, offset, .. } => {
                    Claim::Received { term, last, offset }
                }
            },
            Frame::Service(service, _) => match *service {
                Service::Write { seq, attempt } => Claim::Write { seq, attempt },
                Service::Refused { seq, attempt, .. }
                | Service::TooNew { seq, attempt, .. }
                | Service::OutOfMemory { seq, attempt, .. } => Claim::Refused { seq, attempt },
                Service::Read { question, .. } => Claim::Read { question },
                Service::ReadAt { question, index } => Claim::ReadAt { question, index },
                _ => Claim::Other,
            },
            Frame::Hello(_)
            | Frame::Welcome { .. }
            | Frame::Confirm
            | Frame::Goodbye { .. }
            | Frame::Removed { .. }
            | Frame::Client(_)
            | Frame::Probe(_)
            | Frame::ProbeDetails(_)
            | Frame::Ping => Claim::Other,
        }
    }
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        print::frame(f, &self.frame)
    }
}

/// A decoded log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Said {
    /// The term.
    pub term: Term,
    /// The content.
    pub what: What,
}

/// The members of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Members {
    /// The voters. During a change of voters, the incoming half.
    pub seats: Seats,
    /// During a change of voters, the outgoing half.
    pub outgoing: Seats,
    /// The learners.
    pub learners: Seats,
}

pub(crate) fn seats(seats: &[Seat]) -> Seats {
    seats.iter().map(|seat| (seat.id.clone(), seat.bound)).collect()
}

/// Node ids, each with the admitted incarnation if there is one.
pub type Seats = Vec<(NodeId, Option<Incarnation>)>;

/// The client of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct OfClient {
    /// The number of its process.
    pub key: u128,
    /// Its session, the number of the write in it, and the low-water mark. `None`: it concerns the
    /// session itself.
    pub number: Option<(LeaseId, u64, u64)>,
}

/// The content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum What {
    /// The bootstrap of a cluster.
    Genesis {
        /// The cluster id.
        cluster: ClusterId,
        /// The initial members.
        seats: Seats,
    },
    /// Nothing: the first entry of a leader.
    Noop,
    /// The members from here on.
    Members {
        /// The voters. During a change of voters, the incoming half.
        seats: Seats,
        /// During a change of voters, the outgoing half.
        outgoing: Seats,
        /// The learners.
        learners: Seats,
    },
    /// Opens a session for a node.
    OpenSession {
        /// The node.
        node: NodeId,
        /// Its incarnation.
        incarnation: Incarnation,
        /// Its boot id.
        boot: u128,
    },
    /// A write to the store.
    Write {
        /// The session, which is the index of the entry that opened it.
        session: u64,
        /// The sequence number of the write in its session.
        seq: u64,
        /// The writes below this number are complete.
        floor: u64,
        /// The command.
        command: Command,
    },
    /// A batch.
    Batch {
        /// The session, which is the index of the entry that opened it.
        session: u64,
        /// The sequence number of the batch in its session.
        seq: u64,
        /// The writes below this number are complete.
        floor: u64,
        /// The time in milliseconds by the clock of its leader.
        time: u64,
        /// The client that has sent it to the node, if it was one.
        client: Option<OfClient>,
        /// The batch.
        batch: Batch,
    },
    /// The time in milliseconds. What is due by then expires.
    Tick(u64),
    /// The calendar. All numbers are milliseconds.
    Date {
        /// The time from this entry on.
        time: u64,
        /// The part of it by which only keys age.
        aged: u64,
        /// The date, less the time.
        epoch: i64,
        /// How much later the date may be.
        doubt: u64,
    },
}

impl Said {
    /// Decodes an entry; `None` if the bytes are invalid.
    pub fn parse(bytes: Bytes) -> Option<Said> {
        let entry = Entry::parse(bytes).ok()?;
        let what = match entry.payload {
            Payload::Genesis(genesis) => {
                What::Genesis { cluster: genesis.cluster, seats: seats(&genesis.members.seats) }
            }
            Payload::Noop => What::Noop,
            Payload::Members(members) => What::Members {
                seats: seats(&members.seats),
                outgoing: seats(&members.outgoing),
                learners: seats(&members.learners),
            },
            Payload::OpenSession(owner) => What::OpenSession {
                node: owner.node,
                incarnation: owner.incarnation,
                boot: owner.boot,
            },
            Payload::Write(Write { session, seq, floor, content: Content::Command(command) }) => {
                What::Write { session, seq, floor, command }
            }
            Payload::Write(Write { session, seq, floor, content: Content::Batch(operations) }) => {
                let client = operations.client.as_deref().map(|write| OfClient {
                    key: write.client.0,
                    number: write.number.map(|number| (number.session, number.seq, number.floor)),
                });
                What::Batch {
                    session,
                    seq,
                    floor,
                    time: operations.time,
                    client,
                    batch: operations.into(),
                }
            }
            Payload::Tick(time) => What::Tick(time),
            Payload::Date(Date { time, aged, calendar: Calendar { epoch, doubt } }) => {
                What::Date { time, aged, epoch, doubt }
            }
        };
        Some(Said { term: entry.term, what })
    }
}

impl fmt::Display for Said {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "@{} ", self.term)?;
        print::what(f, &self.what)
    }
}
