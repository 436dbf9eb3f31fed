//! Encoded messages that no honest node sends.
//!
//! No message that only a leader sends claims a newer configuration than the receiver has. A node
//! would believe it from any holder of a node certificate of the cluster, since a lagging node has
//! no other way to learn who has replaced its peers. Such a holder could become leader with false
//! claims; node certificates are trusted to that extent.

use alloc::vec::Vec;

use bytes::{BufMut, Bytes, BytesMut};

use crate::config::Settings;
use crate::raft::{
    Append, DurableMessage, Heartbeat, LeaderMessage, Outgoing, SnapshotChunk, VoteRequest,
};
use crate::transport::wire::{self, Hello, VERSIONS};
use crate::transport::{Service, WriteRejection};
use crate::types::{
    ClusterId, Command, Entry, EntryId, Incarnation, Index, MemberChange, NodeId, Payload,
    StorageKind, Term, Write,
};

/// The content of a forged hello.
#[derive(Clone, Debug)]
pub struct Mask {
    /// The claimed node id.
    pub node: NodeId,
    /// The claimed cluster name.
    pub cluster_name: alloc::string::String,
    /// The claimed cluster id.
    pub cluster: Option<ClusterId>,
    /// The claimed incarnation.
    pub incarnation: Incarnation,
    /// Whether it claims to store its log on a disk.
    pub on_disk: bool,
    /// The claimed hash of the initial members; `None` for a node that joins.
    pub initial_members: Option<u64>,
    /// Whether it claims to have damaged files.
    pub is_damaged: bool,
    /// The last membership entry that it claims to know.
    pub configuration: EntryId,
    /// The claimed leader priority.
    pub leader_priority: u8,
}

fn bytes(write: impl FnOnce(&mut BytesMut)) -> Bytes {
    let mut out = BytesMut::new();
    write(&mut out);
    out.freeze()
}

fn durable_message(message: DurableMessage) -> Bytes {
    bytes(|out| wire::write_raft(out, Outgoing::DurableMessage(message), core::iter::empty()))
}

fn leader_message(message: LeaderMessage, entries: Vec<Bytes>) -> Bytes {
    bytes(|out| {
        wire::write_raft(out, Outgoing::LeaderMessage(message, entries.len()), entries.iter())
    })
}

/// Returns the hash of the initial members that a node with these settings sends.
pub fn initial_members(settings: &Settings) -> Option<u64> {
    crate::transport::initial_members(settings)
}

/// Returns a hello.
pub fn hello(mask: &Mask) -> Bytes {
    let hello = Hello {
        versions: VERSIONS,
        cluster_name: mask.cluster_name.clone(),
        cluster: mask.cluster,
        node: mask.node.clone(),
        incarnation: mask.incarnation,
        boot: mask.incarnation.0,
        storage: if mask.on_disk { StorageKind::Disk } else { StorageKind::Memory },
        initial_members: mask.initial_members,
        seated: None,
        configuration: mask.configuration,
        named: None,
        address: None,
        leader_priority: mask.leader_priority,
        damaged: mask.is_damaged,
        renewals: 0,
    };
    bytes(|out| wire::write_hello(out, hello))
}

/// Returns the last message of the handshake.
pub fn confirm() -> Bytes {
    bytes(wire::write_confirm)
}

/// Returns a vote, requested or not.
pub fn vote(term: Term, pre: bool) -> Bytes {
    durable_message(DurableMessage::VoteReply { term, pre, granted: true })
}

/// Returns a vote request.
pub fn vote_request(term: Term, last: EntryId) -> Bytes {
    let configuration = EntryId::default();
    durable_message(DurableMessage::VoteRequest(VoteRequest {
        term,
        pre: false,
        last,
        handed_over: true,
        configuration,
    }))
}

/// Returns a vote request that claims to know newer members and to come from a leadership transfer.
/// Its log is empty, so no node votes for it.
pub fn claim(term: Term, configuration: EntryId) -> Bytes {
    let last = EntryId::default();
    durable_message(DurableMessage::VoteRequest(VoteRequest {
        term,
        pre: false,
        last,
        handed_over: true,
        configuration,
    }))
}

/// Returns an acknowledgement of entries that may never have been received.
pub fn appended(term: Term, matched: Index) -> Bytes {
    durable_message(DurableMessage::Appended { term, matched })
}

/// Returns a rejection of an append.
pub fn conflict(term: Term, probed: Index, hint: EntryId) -> Bytes {
    durable_message(DurableMessage::Conflict { term, probed, hint })
}

/// Returns the confirmation of a round that may never have been sent.
pub fn confirmed(term: Term, round: u64) -> Bytes {
    durable_message(DurableMessage::Confirmed { term, round, compared: Some((Index(1), 0)) })
}

/// Returns an append message with one empty entry after `prev`.
pub fn append(term: Term, log: ClusterId, prev: EntryId, of_term: Term) -> Bytes {
    let configuration = EntryId::default();
    let append = Append { term, log, configuration, prev, commit: Index(u64::MAX) };
    leader_message(
        LeaderMessage::Append(append),
        alloc::vec![Entry::new(of_term, Payload::Noop).bytes],
    )
}

/// Returns an append message that no leader sends, because its entry has a later term. It claims to
/// know newer members.
pub fn malformed_append(
    term: Term,
    log: ClusterId,
    configuration: EntryId,
    prev: EntryId,
) -> Bytes {
    let append = Append { term, log, configuration, prev, commit: Index(u64::MAX) };
    leader_message(
        LeaderMessage::Append(append),
        alloc::vec![Entry::new(Term(u64::MAX), Payload::Noop).bytes],
    )
}

/// Returns a heartbeat that claims that everything is committed.
pub fn heartbeat(term: Term, round: u64) -> Bytes {
    let heartbeat = Heartbeat {
        term,
        configuration: EntryId::default(),
        commit: Index(u64::MAX),
        round,
        compare_at: Index(1),
        verdict: None,
    };
    leader_message(LeaderMessage::Heartbeat(heartbeat), Vec::new())
}

/// Returns a part of a snapshot, or of arbitrary bytes.
pub fn piece(
    term: Term,
    log: ClusterId,
    last: EntryId,
    offset: u64,
    done: bool,
    bytes: Bytes,
) -> Bytes {
    let configuration = EntryId::default();
    leader_message(
        LeaderMessage::Snapshot(SnapshotChunk {
            term,
            log,
            configuration,
            last,
            transfer_id: 1,
            offset,
            done,
            bytes,
        }),
        Vec::new(),
    )
}

/// Returns a progress report for a snapshot that may never have been sent.
pub fn received(term: Term, transfer_id: u64, last: EntryId, offset: u64) -> Bytes {
    durable_message(DurableMessage::Received { term, transfer_id, last, offset })
}

/// Returns a reset permission, which only a damaged node may receive.
pub fn offer(term: Term) -> Bytes {
    leader_message(LeaderMessage::Offer { term }, Vec::new())
}

/// Returns a read index, requested or not.
pub fn read_at(question: u64, index: Index) -> Bytes {
    bytes(|out| wire::write_service(out, Service::ReadAt { question, index }, &[]))
}

/// Returns the rejection of a write, which may have been appended.
pub fn refused(seq: u64, attempt: u32) -> Bytes {
    bytes(|out| {
        wire::write_service(
            out,
            Service::Refused { seq, attempt, why: WriteRejection::Overloaded },
            &[],
        )
    })
}

fn question(service: Service, payload: &[u8]) -> Bytes {
    bytes(|out| wire::write_service(out, service, payload))
}

/// Returns a request for a session.
pub fn open_session() -> Bytes {
    question(Service::OpenSession, &[])
}

/// Returns the first write of a session.
pub fn write(session: u64, command: &Command) -> Bytes {
    let write = Write { session, seq: 1, floor: 1, content: command.clone().into() };
    let entry = Entry::new(Term(0), Payload::Write(write)).bytes;
    question(Service::Write { seq: 1, attempt: 1 }, &entry)
}

/// Returns a request for a read index.
pub fn read(id: u64) -> Bytes {
    question(Service::Read { question: id, by_lease: false }, &[])
}

/// Returns a request for a leadership transfer.
pub fn transfer(id: u64, to: Option<NodeId>) -> Bytes {
    question(Service::Transfer { question: id, to }, &[])
}

/// Returns a request for a membership change.
pub fn change(id: u64, change: MemberChange) -> Bytes {
    question(Service::ChangeMembers { question: id, change, within: 60_000 }, &[])
}

/// Returns the beginning of a frame with this length.
pub fn bomb(size: u32) -> Bytes {
    bytes(|out| {
        out.put_u32_le(size);
        out.put_bytes(0, 16);
    })
}

/// Returns a ping.
pub fn ping() -> Bytes {
    bytes(wire::write_ping)
}

/// Returns an invalid frame.
pub fn noise(seed: u64) -> Bytes {
    bytes(|out| {
        out.put_u32_le(8);
        out.put_u64_le(seed);
    })
}

/// Returns a goodbye.
pub fn goodbye(reason: &crate::CloseReason) -> Bytes {
    bytes(|out| wire::write_goodbye(out, reason, crate::transport::Release::Present))
}
