//! The interface between the engine and its driver: everything that goes in and everything that
//! comes out.
//!
//! A driver opens a turn with the present time, passes every [`Input`] that has arrived, ends the
//! turn, performs the resulting [`Effect`]s, and reports their results in a later turn. **Every
//! effect can be performed at once**: the engine holds back whatever has to wait, for example for
//! an fsync. Effects on one connection must be performed in order. There is no order between
//! connections.

mod disk;
mod remote_command;
mod request;

use alloc::boxed::Box;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub use self::disk::{DiskDone, DiskError, DiskOp};
pub use self::remote_command::RemoteCommand;
pub use self::request::LockEntry;
use crate::identity::Identity;
use crate::kv::{Backup, BackupStream, JournalPage, JournalScope, Page, Scan, View};
use crate::types::{
    Address, Batch, BatchResult, CloseReason, ClusterId, Command, ConnId, Damage, Decision,
    DialError, DialId, Error, Fault, Index, Instant, KeyRange, LeaseId, Lookups, MemberChange,
    MemoryUsage, NodeId, OpId, Outcome, Position, RangeQuery, Status, Term, Ticket, Update,
    Versioned,
};

/// An event that the driver reports to the engine.
#[derive(Clone, Debug, Hash)]
#[non_exhaustive]
pub enum Input {
    /// A connection is open: this side has finished its TLS handshake, and the certificate of the
    /// peer names `who`.
    Opened {
        /// Id of the connection, which this driver has never used before.
        conn: ConnId,
        /// Identity of the peer, from its certificate.
        who: Identity,
        /// Side that opened the connection.
        origin: Origin,
    },
    /// A dial has failed.
    DialFailed {
        /// Id of the dial, from [`Effect::Dial`].
        dial: DialId,
        /// Reason of the failure.
        why: DialError,
    },
    /// Bytes have arrived. They can be split at any position.
    Received {
        /// The connection.
        conn: ConnId,
        /// The bytes, in the order of the stream.
        bytes: Bytes,
    },
    /// Bytes of [`Effect::Send`] were written to the socket, counted before TLS. Report them in the
    /// next turn at the latest: the engine closes a connection that makes no progress within
    /// `rpcTimeoutMs`.
    Drained {
        /// The connection.
        conn: ConnId,
        /// Number of bytes written since the last report.
        bytes: usize,
    },
    /// A connection was closed by the peer, by the network or by the driver, not by
    /// [`Effect::Close`].
    Closed {
        /// The connection.
        conn: ConnId,
        /// Reason for the log and for [`Event::LinkDown`].
        why: CloseReason,
    },
    /// A request of the embedding program. The engine answers each ticket with exactly one
    /// [`Effect::Answer`].
    Ask {
        /// Id of the request, which this driver has never used before.
        ticket: Ticket,
        /// The request.
        request: Request,
        /// Time limit, counted from this turn.
        budget: Duration,
    },
    /// Result of an [`Effect::Disk`]. Perform and report these operations in order.
    Disk {
        /// Id of the operation.
        op: OpId,
        /// Its result.
        result: Result<DiskDone, DiskError>,
    },
    /// Turns [`Event::Change`] and [`Event::Resync`] on or off. They are off at first.
    Listen {
        /// Whether the driver wants these events.
        changes: bool,
    },
    /// The program no longer waits for the answer to a write. The write takes its course, and is
    /// still answered. Later writes settle it, as they settle one that has ended as
    /// [`Error::Unknown`].
    ///
    /// Report this in the turn of the next write at the latest. It does nothing if the write has
    /// ended.
    ///
    /// It also withdraws a [`Request::Init`] or [`Request::InitFrom`] that still waits.
    Dropped {
        /// Id of the request.
        ticket: Ticket,
    },
    /// A measurement of the process. With a few each second, the engine defragments its keys, and
    /// refuses growth before memory runs out.
    Memory(MemoryUsage),
    /// The bytes that the files of this node can take: their present sizes, and the free space.
    #[doc(hidden)]
    Volume(u64),
    /// The date of this machine, as the time since 1970. Pass it as the first input of a turn: in
    /// each turn of a node that has no cluster yet, before a [`Request::Recover`], and otherwise
    /// once a second. Without it, keys do not age through an outage, and the cluster has no time.
    Date(Duration),
    /// The fingerprints of the secrets that this node trusts, for its status.
    #[doc(hidden)]
    Secrets(Vec<String>),
    /// The memory that the process may use, in bytes: once at the start, and again whenever that
    /// changes.
    #[doc(hidden)]
    MemoryLimit(usize),
}

/// The side that opened a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Origin {
    /// The peer dialled this node.
    Accepted,
    /// This node dialled the peer, as [`Effect::Dial`] asked.
    Dialled(DialId),
}

/// A request of the embedding program.
#[derive(Clone, Debug, Hash)]
#[non_exhaustive]
pub enum Request {
    /// Changes the store, exactly once. Answered by [`Answer::Written`].
    Write(Command),
    /// Carries out several operations as one write, exactly once. Answered by [`Answer::Batched`].
    Batch(Batch),
    /// Grants a lease, and renews it until [`Request::EndLease`]. [`Effect::Lease`] reports until
    /// when it is valid. Answered by [`Answer::Leased`].
    Lease {
        /// Number of the lease, which this driver has never used before.
        handle: u64,
        /// For how long it lives if it is not renewed.
        ttl: Duration,
    },
    /// Ends a lease, and so deletes its keys. Answered by [`Answer::LeaseEnded`]: at once if it was
    /// lost, or if it is still being granted.
    EndLease {
        /// Number of the lease.
        handle: u64,
    },
    /// Reads one key. Answered by [`Answer::Read`].
    Get {
        /// The key.
        key: Bytes,
        /// Consistency of the read.
        read: Read,
    },
    /// Returns all keys, as this node has applied them. Answered at once by [`Answer::View`], also
    /// while keys are still being loaded.
    View,
    /// Returns all keys, with the consistency of a read. Answered by [`Answer::Viewed`].
    ViewWith {
        /// Consistency of the read.
        read: Read,
    },
    /// Returns the keys of a range, with the consistency of a read. Answered by [`Answer::Viewed`].
    /// A node returns all keys, since that costs nothing, and answers [`Read::Local`] at once, as
    /// [`Request::View`]. A client returns these.
    ViewOf {
        /// The keys.
        range: KeyRange,
        /// Consistency of the read.
        read: Read,
    },
    /// Returns a page of a scan, with the consistency of a read. Answered by [`Answer::Scanned`]. A
    /// driver of a node reads a view instead, which costs the engine nothing.
    Scan {
        /// The keys.
        scan: Box<Scan>,
        /// Consistency of the read.
        read: Read,
    },
    /// Returns a backup of all keys, with the consistency of a read. Answered by
    /// [`Answer::Backup`].
    Backup {
        /// Consistency of the read.
        read: Read,
    },
    /// Makes this new node the only voter of a new cluster that has the keys of a backup. Its
    /// revisions are above all of the former cluster, and not below `above`. Answered by
    /// [`Answer::Recovered`].
    Restore {
        /// The backup. The engine does not count the time since its date: see [`Backup::as_of`].
        backup: Box<Backup>,
        /// The least revision.
        above: u64,
    },
    /// Waits for updates of a range of keys, and returns at once if there are some after the
    /// position. Answered by [`Answer::Watched`], without an update when the time is over. To
    /// continue, ask again from the position in the answer. With a time of zero, a client waits for
    /// its node's answer as for a read, and fails without one.
    Watch {
        /// The keys.
        range: KeyRange,
        /// Where to begin.
        after: Position,
        /// Whether the keys are needed after a gap. A node always returns them.
        with_keys: bool,
    },
    /// Returns the state of this node and what it knows of the other members. Answered at once by
    /// [`Answer::Status`].
    Status,
    /// Writes a snapshot of the present state, so that older log entries can be deleted. Answered
    /// by [`Answer::Snapshot`] when the snapshot is durable.
    #[doc(alias = "compact")]
    Snapshot,
    /// Transfers leadership to another voter. Any node can be asked. The leader accepts no writes
    /// during the transfer, for at most one election timeout. Answered by [`Answer::Transferred`].
    TransferLeadership {
        /// The next leader, or `None` for the most up-to-date voter other than the present leader.
        to: Option<NodeId>,
    },
    /// Changes the membership. Any node can be asked; the leader carries out one change at a time.
    /// Answered by [`Answer::MembersChanged`].
    #[doc(alias = "reconfigure")]
    ChangeMembers {
        /// The change.
        change: MemberChange,
    },
    /// Makes this node the only voter of a new cluster that continues with its data. **Only for a
    /// cluster that has lost its quorum for good.** Writes that the other nodes acknowledged and
    /// this node does not have are lost. The other nodes cannot return with their data: this node
    /// refuses them. Answered by [`Answer::Recovered`].
    #[doc(alias = "force-new-cluster")]
    #[doc(alias = "unsafe_recover")]
    Recover,
    /// Reconnects to every peer, because the driver uses new certificates from now on. An old
    /// connection stays open until the new one is up, or until `rpcTimeoutMs` has passed. Abort
    /// handshakes that began before this request: the engine must get no [`Input::Opened`] for
    /// them. Answered at once by [`Answer::LinksRenewed`].
    RenewLinks,
    /// Stops the node: ends the leases of the program, transfers leadership if it leads, refuses
    /// new requests and ends the pending ones. Until then, it still serves local reads
    /// ([`Read::Local`]). Answered by [`Answer::Stopped`] within an election timeout. The driver
    /// then closes all connections.
    #[doc(alias = "shutdown")]
    Stop,
    /// Waits for the next page of the journal, for the Redis port. Without a scope, it ends the
    /// journal.
    #[doc(hidden)]
    Journal(Option<JournalScope>),
    /// Asks the Redis servers of the other nodes a question.
    #[doc(hidden)]
    Survey(Bytes),
    /// Replies to the question with this number in a page of the journal.
    #[doc(hidden)]
    ReplyToSurvey(u64, Bytes),
    /// Sends a command from a client to its node. The time limit ends once it is sent, and it is
    /// never sent twice. [`Answer::Command`].
    #[doc(hidden)]
    Command(Bytes),
    /// Replies to an [`Effect::Command`]. [`Answer::Command`].
    #[doc(hidden)]
    ReplyToCommand(ConnId, Bytes),
    /// Stops the node for good. Like [`Request::Stop`], but the node first has itself removed from
    /// the members, within 10 s. A node with discovery also hands its role over at
    /// [`Request::Stop`], if another replica can take it.
    Leave,
    /// Gives a node with discovery the addresses that its names have now. Answered at once by
    /// [`Answer::Discovered`].
    Discovered {
        /// The addresses of all names.
        addresses: Vec<Address>,
        /// Why the list may be incomplete, if a name could not be resolved.
        trouble: Option<String>,
    },
    /// Reads several keys and ranges from one state, for the transactions of remote clients.
    #[doc(hidden)]
    LookUp(Vec<Bytes>, Vec<RangeQuery>, Read),
    /// As [`Request::Lease`], and enters the queue of a lock with the lease if that is possible by
    /// the same write. Answered by [`Answer::Batched`], whose revision is the id of the lease. If
    /// the last result is not `Set`, the queue was not entered.
    #[doc(hidden)]
    Lock(Box<LockEntry>),
    /// As [`Request::EndLease`] with this number. It also reports a loss if the key no longer has
    /// the revision.
    #[doc(hidden)]
    Unlock(u64, Bytes, u64),
    /// Prepares a stop while the program still runs: ends all leases except those with these
    /// numbers. The stop then leaves them alone, so each lasts until [`Request::EndLease`], or for
    /// its time to live. Answered by [`Answer::LeasesSpared`].
    #[doc(hidden)]
    SpareLeases(Vec<u64>),
    /// Where the replicas of the names reach this one. Answered at once by [`Answer::Discovered`].
    #[doc(hidden)]
    OwnAddress(Option<Address>),
    /// Permits the nodes to start a new, empty cluster, until this request is answered or
    /// [dropped](Input::Dropped). Answered by [`Answer::Initialized`] once there is a cluster.
    #[doc(alias = "bootstrap")]
    Init,
    /// Works like [`Request::Restore`] at a replica with discovery, once all replicas are known to
    /// be empty. Answered by [`Answer::Recovered`].
    InitFrom {
        /// The backup. The engine does not count the time since its date: see [`Backup::as_of`].
        backup: Box<Backup>,
    },
}

/// What a request needs. A node that no longer has it refuses the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    /// Nothing: every node answers it, whatever has become of it.
    Nothing,
    /// The state and the links of the node. A node that stops has them until it has stopped.
    Node,
    /// The other members, or time. A node that stops begins nothing of that kind.
    Cluster,
}

/// Consistency of a read.
#[doc(alias = "consistency")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Read {
    /// Reflects every write that was acknowledged anywhere before the read began (Raft's
    /// ReadIndex). Costs a round trip from the leader to a majority, shared by all waiting reads.
    #[doc(alias = "ReadIndex")]
    #[doc(alias = "quorum")]
    #[default]
    Linearizable,
    /// Gives the same result without a round trip, while the leader's lease is valid. Needs
    /// `maxClockDriftPermille` in the configuration of the leader. Without it, or without a valid
    /// lease, the read uses ReadIndex. **The result can be stale if clock rates differ by more than
    /// configured.**
    Lease,
    /// Returns what this node has applied, which can be stale by any amount. Like a read by a valid
    /// lease at the leader, a read of one key runs on the thread of the caller while the node is
    /// between two turns.
    ///
    /// It waits for other nodes only after a start, while the node is still loading its keys: a
    /// read that could miss a key is then linearizable.
    #[doc(alias = "serializable")]
    #[doc(alias = "stale")]
    Local,
    /// Reflects at least the writes up to this revision, such as that of a write which this user
    /// has made at another node. It is a local read if this node has applied the revision, and a
    /// linearizable one otherwise. So it never waits for a revision that does not exist.
    #[doc(alias = "read your writes")]
    AtLeast(u64),
}

/// An action that the driver has to perform for the engine.
#[derive(Clone, Debug, Hash)]
#[non_exhaustive]
pub enum Effect {
    /// Connects to a peer. Report the result with [`Input::Opened`] or [`Input::DialFailed`].
    Dial {
        /// Id of the dial, to be returned with the result.
        dial: DialId,
        /// The node that is expected at this address.
        peer: NodeId,
        /// The address to dial.
        address: Address,
        /// Time limit for the connection and its TLS handshake.
        within: Duration,
    },
    /// Sends bytes on a connection, after all earlier ones.
    Send {
        /// The connection.
        conn: ConnId,
        /// The bytes.
        bytes: Bytes,
    },
    /// Closes a connection as soon as the bytes queued on it are written, without waiting long. The
    /// engine ignores whatever still arrives on it.
    Close {
        /// The connection.
        conn: ConnId,
        /// Reason, for the log.
        why: CloseReason,
    },
    /// Performs an operation on the node's directory, after all earlier ones. Report the result
    /// with [`Input::Disk`]. Only nodes with `persistence` in their configuration emit this effect.
    Disk {
        /// Id of the operation, to be returned with the result. While a directory is open, ids
        /// ascend by one.
        op: OpId,
        /// The operation.
        what: DiskOp,
    },
    /// Answers a request. Each request gets exactly one answer.
    Answer {
        /// Id of the request.
        ticket: Ticket,
        /// The answer.
        answer: Answer,
    },
    /// Reports until when a lease of this node is valid. The engine renews it in time if it can.
    Lease {
        /// Number of the lease, from [`Request::Lease`].
        handle: u64,
        /// `None`: it has ended, or was lost.
        valid_until: Option<Instant>,
    },
    /// Reports an event to the embedding program.
    Event(Event),
    /// A remote client has sent a command, which [`Request::ReplyToCommand`] answers.
    #[doc(hidden)]
    Command {
        /// The connection of the client.
        conn: ConnId,
        /// `None` if the client has left.
        command: Option<Box<RemoteCommand>>,
    },
    /// Halts the node for good. All pending requests have been answered. Close all connections and
    /// report the fault.
    Halt {
        /// Reason of the halt.
        fault: Fault,
    },
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, Hash)]
#[non_exhaustive]
pub enum Answer {
    /// Result of [`Request::Write`].
    Written(Result<Outcome, Error>),
    /// Result of [`Request::Batch`].
    Batched(Result<BatchResult, Error>),
    /// Id of the lease that [`Request::Lease`] asked for. After [`Error::Unknown`], there may be a
    /// lease that nobody renews.
    Leased(Result<LeaseId, Error>),
    /// Result of [`Request::EndLease`]: [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded) if the
    /// lease was lost before. After [`Error::Unknown`], the lease ends with its time to live at the
    /// latest.
    LeaseEnded(Result<(), Error>),
    /// Value for [`Request::Get`], or `None` if the key does not exist. The error is never
    /// [`Error::Unknown`].
    Read(Result<Option<Versioned>, Error>),
    /// All keys, for [`Request::View`].
    View(View),
    /// All keys, for [`Request::ViewWith`], or those of a range, for [`Request::ViewOf`]. The error
    /// is never [`Error::Unknown`].
    Viewed(Result<View, Error>),
    /// A page, for [`Request::Scan`]. The error is never [`Error::Unknown`].
    Scanned(Result<Box<Page>, Error>),
    /// A backup, for [`Request::Backup`]. The error is never [`Error::Unknown`].
    Backup(Result<BackupStream, Error>),
    /// Updates, for [`Request::Watch`]. The error is never [`Error::Unknown`].
    Watched(Result<Watched, Error>),
    /// Status, for [`Request::Status`].
    Status(Box<Status>),
    /// Revision of the snapshot that [`Request::Snapshot`] asked for. After [`Error::Unknown`], a
    /// snapshot may still have been written.
    Snapshot(Result<u64, Error>),
    /// Result of [`Request::TransferLeadership`]: `Ok` once the node that was asked sees the wanted
    /// leader, at once if it already leads. After [`Error::Unknown`], leadership may still move.
    Transferred(Result<(), Error>),
    /// Revision at which the change that [`Request::ChangeMembers`] asked for is in force. The node
    /// that was asked has applied it, or is no longer a member. After [`Error::Unknown`], the
    /// members may still change; the same request can be repeated.
    MembersChanged(Result<u64, Error>),
    /// Report of [`Request::Recover`], [`Request::Restore`] or [`Request::InitFrom`]. After
    /// [`Error::Unknown`], the recovery may have happened, or may still happen.
    Recovered(Result<Recovery, Error>),
    /// Confirmation of [`Request::RenewLinks`]: the node is reconnecting.
    LinksRenewed,
    /// Confirmation of [`Request::Stop`]: the driver can close all connections.
    Stopped,
    /// A page of the journal, for the Redis port.
    #[doc(hidden)]
    Journal(Result<Box<JournalPage>, Error>),
    /// The replies of the other Redis servers. Without any, also the confirmation of a reply.
    #[doc(hidden)]
    Surveyed(Result<Vec<Bytes>, Error>),
    /// The reply of the node to [`Request::Command`].
    #[doc(hidden)]
    Command(Result<Bytes, Error>),
    /// Confirmation of [`Request::Discovered`].
    Discovered,
    /// Several keys of one state.
    #[doc(hidden)]
    LookedUp(Result<Lookups, Error>),
    /// `false` if no other process could take a lock before the node has stopped, or if it is
    /// stopping already.
    #[doc(hidden)]
    LeasesSpared(bool),
    /// Result of [`Request::Init`]: `false` if there was a cluster already. After
    /// [`Error::Unknown`], one may still start.
    Initialized(Result<bool, Error>),
}

/// What a [`Request::Watch`] has found.
#[derive(Clone, Debug, Hash)]
pub enum Watched {
    /// All updates of the range up to a position, in order. There are none if the time was over.
    Updates {
        /// The updates.
        updates: Vec<Update>,
        /// The position up to which these are all.
        position: Position,
    },
    /// Updates after the position are no longer known: too many followed, this node has received a
    /// snapshot, or the position is of another cluster or ahead of this one. Read the keys again,
    /// and watch from the position of the view.
    Gap {
        /// All keys, as this node has applied them. Those of a client are not here, unless it has
        /// asked for them.
        view: View,
    },
}

/// Report of a single-node recovery ([`Request::Recover`]).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Recovery {
    /// The recovered node.
    pub node: NodeId,
    /// Id of the former cluster.
    pub former: ClusterId,
    /// Id of the new cluster.
    pub cluster: ClusterId,
    /// Last log entry that this node knew to be committed. Entries after `kept` that the other
    /// nodes committed are lost.
    pub committed: Index,
    /// Last log entry that is kept. Entries after `committed` are kept, too, although they may
    /// never have been acknowledged.
    pub kept: Index,
    /// Term of that entry. If several nodes could be recovered, the one with the highest term has
    /// the latest writes, and among those the one with the highest `kept`.
    pub kept_term: Term,
    /// Revision of the recovered state, far above every earlier revision.
    pub revision: u64,
    /// Corrupted parts of the files that could not be recovered: the first one found, and those
    /// that depend on it.
    pub left_out: Vec<Damage>,
    /// Highest log entry seen, in the kept or in the corrupted part. Entries from `kept` + 1 up to
    /// it are lost.
    pub seen: Index,
}

/// An event for the embedding program.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Event {
    /// A committed update was applied. Every node reports each one once, in the order of revisions.
    /// Sent only after [`Input::Listen`] has turned it on.
    #[doc(alias = "watch")]
    Change(Change),
    /// This node follows another leader, has lost its leader, or leads itself.
    #[doc(alias = "election")]
    Leader {
        /// The leader, if this node knows one.
        leader: Option<NodeId>,
        /// The present term.
        term: Term,
    },
    /// A peer is connected: both sides have accepted the hello of the other.
    LinkUp {
        /// The peer.
        peer: NodeId,
    },
    /// The connection to a peer was lost, or was refused.
    LinkDown {
        /// Identity of the peer, from its certificate.
        peer: Identity,
        /// Reason.
        why: CloseReason,
    },
    /// A peer could not be dialled. Repeated failures for the same reason are reported once.
    Unreachable {
        /// The peer.
        peer: NodeId,
        /// Reason.
        why: DialError,
    },
    /// The state has moved to this revision without an [`Event::Change`] for each update: this node
    /// restarted, or received a snapshot. Read the store again with [`Request::View`]. Sent only
    /// after [`Input::Listen`] has turned it on.
    Resync {
        /// Revision of the new state.
        revision: u64,
    },
    /// A file of this node was corrupted on disk. The node rewrites it from memory and quarantines
    /// the old file. A superblock is repaired in place.
    #[doc(alias = "corruption")]
    Rotten(Damage),
    /// A file of this node is corrupted. The node does not vote, replicate or serve, and keeps its
    /// files, until a leader permits it to reset.
    #[doc(alias = "corruption")]
    Damaged(Damage),
    /// A connected peer reports a corrupted file. It does not vote, replicate or serve.
    #[doc(alias = "corruption")]
    PeerDamaged {
        /// The peer.
        peer: NodeId,
    },
    /// The disk of a member, or of this node, is full or has room again.
    DiskFull {
        /// The member with this disk.
        node: NodeId,
        /// `true` if the disk is full now.
        is_full: bool,
    },
    /// This node was corrupted, or an observer whose cluster is gone: it has quarantined its files
    /// and joins again with a new incarnation and an empty log. If the reset is interrupted, each
    /// start that continues it reports this.
    #[doc(alias = "reset")]
    BegunAnew {
        /// Number of files that this start has quarantined. None was deleted.
        set_aside: usize,
        /// Number in the names of the quarantined files.
        under: u64,
    },
    /// The node uses new certificates and is reconnecting to its peers.
    CertsRenewed,
    /// New certificates cannot be used. The old ones stay in use. Drivers report this event, not
    /// the engine.
    CertsRefused {
        /// What is wrong, and what to do.
        why: String,
    },
    /// A certificate expires soon or has expired. Reported once each when less than 30 days, 7 days
    /// and 1 day are left, and at the end. Drivers report this event, not the engine.
    CertExpires {
        /// Name of the node, `client` and its name, `CA` and its subject, or
        /// `intermediate SUBJECT of NAME`.
        whose: String,
        /// Whole days left, rounded down: -1 on the day after.
        days_left: i64,
    },
    /// This node is an admitted member (voter or learner) and serves from now on: a committed entry
    /// names its incarnation.
    Admitted,
    /// This node was removed from the cluster, as a member reports. It no longer serves. If it is
    /// added again, [`Event::Admitted`] follows.
    Removed,
    /// This node does not serve, and the cluster cannot admit it by itself, as far as the node
    /// knows. Reported once.
    NotAdmitted {
        /// What has happened, and what to do.
        why: String,
    },
    /// This node has started with more data than its default quota, so it refuses writes only near
    /// the limit of its memory. Give it more memory: a snapshot may not fit.
    #[non_exhaustive]
    QuotaRaised {
        /// Size of the state in bytes.
        used: usize,
        /// The default quota in bytes.
        default: usize,
        /// The quota that the node uses instead.
        quota: usize,
    },
    /// This node has decided something about the cluster or its own role, without being asked.
    #[non_exhaustive]
    Decision {
        /// What it does, and why.
        what: String,
        #[doc(hidden)]
        decision: Box<Decision>,
    },
    /// Something new keeps a node with discovery from bootstrapping or joining a cluster, or from
    /// mending it.
    #[non_exhaustive]
    Obstacle {
        /// What it is, and what to do.
        why: String,
    },
}

impl From<Decision> for Event {
    fn from(decision: Decision) -> Event {
        Event::Decision { what: decision.to_string(), decision: Box::new(decision) }
    }
}

/// A committed update of one key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Change {
    /// The key.
    pub key: Bytes,
    /// The new value, or `None` if the key was deleted.
    pub value: Option<Bytes>,
    /// Revision of the update: the index of its log entry.
    pub revision: u64,
}

impl From<&Update> for Change {
    fn from(update: &Update) -> Change {
        let Update { key, value, revision, .. } = update;
        Change { key: key.clone(), value: value.clone(), revision: *revision }
    }
}
