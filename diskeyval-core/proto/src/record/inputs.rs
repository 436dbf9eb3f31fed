//! The records of a full recording. These types are the format, with those that they contain: a change needs a new
//! [`FULL_VERSION`](super::FULL_VERSION).
//!
//! ```text
//! recording = Start (Turn input* Effects)* End?
//! ```

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize, Serializer};

use super::digest::Digest;
use crate::identity::Identity;
use crate::io::{DiskDone, DiskError, Input, Origin, Read, Request};
use crate::kv::{BackupReader, BackupStream, Scan};
use crate::types::{
    Address, Batch, BatchParts, ClientAccess, CloseReason, ClusterId, Command, ConnId, DialError, DialId,
    KeyRange, Limits, MemberChange, NodeId, OpId, Position, Settings, StorageKind, Ticket,
};

/// It borrows what it is written from.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Record<'i> {
    /// A [`Start`] as JSON.
    Start(String),
    /// A turn begins, so many nanoseconds after the one before.
    Turn(u64),
    /// It has ended with these effects.
    Effects(Digest),
    /// The node has ended.
    End,
    Opened(ConnId, Cow<'i, Identity>, Origin),
    DialFailed(DialId, Cow<'i, DialError>),
    Received(ConnId, Cow<'i, Bytes>),
    Drained(ConnId, usize),
    Closed(ConnId, Cow<'i, CloseReason>),
    Ask(Ticket, Duration, Asked<'i>),
    Disk(OpId, Cow<'i, Result<DiskDone, DiskError>>),
    Listen(bool),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Asked<'i> {
    Write(Cow<'i, Command>),
    Batch(#[serde(serialize_with = "write_batch", deserialize_with = "read_batch")] Cow<'i, Batch>),
    Lease(u64, Duration),
    EndLease(u64),
    Get(Cow<'i, Bytes>, Read),
    View,
    ViewWith(Read),
    ViewOf(Cow<'i, KeyRange>, Read),
    /// With its limit, and whether it is reversed, for keys only, and for the count only.
    Scan(Cow<'i, KeyRange>, usize, [bool; 3], Read),
    Backup(Read),
    Restore(Vec<Bytes>, u64),
    Watch(Cow<'i, KeyRange>, (Option<ClusterId>, u64), bool),
    Status,
    Snapshot,
    TransferLeadership(Option<NodeId>),
    ChangeMembers(Cow<'i, MemberChange>),
    Recover,
    RenewLinks,
    Stop,
}

fn write_batch<S: Serializer>(batch: &Batch, serializer: S) -> Result<S::Ok, S::Error> {
    batch.parts().serialize(serializer)
}

fn read_batch<'de, 'i, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Cow<'i, Batch>, D::Error> {
    BatchParts::deserialize(deserializer).map(|parts| Cow::Owned(Batch::from_parts(parts)))
}

impl<'i> Record<'i> {
    pub(super) fn of(input: &'i Input) -> Record<'i> {
        match input {
            Input::Opened { conn, who, origin } => Record::Opened(*conn, Cow::Borrowed(who), *origin),
            Input::DialFailed { dial, why } => Record::DialFailed(*dial, Cow::Borrowed(why)),
            Input::Received { conn, bytes } => Record::Received(*conn, Cow::Borrowed(bytes)),
            Input::Drained { conn, bytes } => Record::Drained(*conn, *bytes),
            Input::Closed { conn, why } => Record::Closed(*conn, Cow::Borrowed(why)),
            Input::Ask { ticket, request, budget } => Record::Ask(*ticket, *budget, Asked::of(request)),
            Input::Disk { op, result } => Record::Disk(*op, Cow::Borrowed(result)),
            Input::Listen { changes } => Record::Listen(*changes),
        }
    }

    /// Returns `None` if it is no valid input.
    pub(super) fn into_input(self) -> Option<Input> {
        Some(match self {
            Record::Opened(conn, who, origin) => Input::Opened { conn, who: who.into_owned(), origin },
            Record::DialFailed(dial, why) => Input::DialFailed { dial, why: why.into_owned() },
            Record::Received(conn, bytes) => Input::Received { conn, bytes: bytes.into_owned() },
            Record::Drained(conn, bytes) => Input::Drained { conn, bytes },
            Record::Closed(conn, why) => Input::Closed { conn, why: why.into_owned() },
            Record::Ask(ticket, budget, asked) => {
                Input::Ask { ticket, request: asked.into_request()?, budget }
            }
            Record::Disk(op, result) => Input::Disk { op, result: result.into_owned() },
            Record::Listen(changes) => Input::Listen { changes },
            Record::Start(_) | Record::Turn(_) | Record::Effects(_) | Record::End => return None,
        })
    }
}

impl<'i> Asked<'i> {
    fn of(request: &'i Request) -> Asked<'i> {
        match request {
            Request::Write(command) => Asked::Write(Cow::Borrowed(command)),
            Request::Batch(batch) => Asked::Batch(Cow::Borrowed(batch)),
            Request::Lease { handle, ttl } => Asked::Lease(*handle, *ttl),
            Request::EndLease { handle } => Asked::EndLease(*handle),
            Request::Get { key, read } => Asked::Get(Cow::Borrowed(key), *read),
            Request::View => Asked::View,
            Request::ViewWith { read } => Asked::ViewWith(*read),
            Request::ViewOf { range, read } => Asked::ViewOf(Cow::Borrowed(range), *read),
            // A later page brings its own state along, and is answered at once, as a view is. Drivers do not ask for one.
            Request::Scan { scan, .. } if scan.view().is_some() => Asked::View,
            Request::Scan { scan, read } => {
                let flags = [scan.reversed, scan.keys_only, scan.count_only];
                Asked::Scan(Cow::Borrowed(&scan.range), scan.limit, flags, *read)
            }
            Request::Backup { read } => Asked::Backup(*read),
            Request::Restore { backup, above } => {
                Asked::Restore(BackupStream::new(backup.clone().into_snapshot()).flatten().collect(), *above)
            }
            Request::Watch { range, after, with_keys } => {
                Asked::Watch(Cow::Borrowed(range), after.parts(), *with_keys)
            }
            Request::Status => Asked::Status,
            Request::Snapshot => Asked::Snapshot,
            Request::TransferLeadership { to } => Asked::TransferLeadership(to.clone()),
            Request::ChangeMembers { change } => Asked::ChangeMembers(Cow::Borrowed(change)),
            Request::Recover => Asked::Recover,
            Request::RenewLinks => Asked::RenewLinks,
            Request::Stop => Asked::Stop,
        }
    }

    fn into_request(self) -> Option<Request> {
        Some(match self {
            Asked::Write(command) => Request::Write(command.into_owned()),
            Asked::Batch(batch) => Request::Batch(batch.into_owned()),
            Asked::Lease(handle, ttl) => Request::Lease { handle, ttl },
            Asked::EndLease(handle) => Request::EndLease { handle },
            Asked::Get(key, read) => Request::Get { key: key.into_owned(), read },
            Asked::View => Request::View,
            Asked::ViewWith(read) => Request::ViewWith { read },
            Asked::ViewOf(range, read) => Request::ViewOf { range: range.into_owned(), read },
            Asked::Scan(range, limit, flags, read) => {
                let mut scan = Box::new(Scan::from(range.into_owned()).limit(limit));
                [scan.reversed, scan.keys_only, scan.count_only] = flags;
                Request::Scan { scan, read }
            }
            Asked::Backup(read) => Request::Backup { read },
            Asked::Restore(chunks, above) => {
                let mut reader = BackupReader::default();
                chunks.iter().try_for_each(|chunk| reader.push(chunk)).ok()?;
                Request::Restore { backup: Box::new(reader.finish().ok()?), above }
            }
            Asked::Watch(range, (cluster, revision), with_keys) => Request::Watch {
                range: range.into_owned(),
                after: Position::new(cluster, revision),
                with_keys,
            },
            Asked::Status => Request::Status,
            Asked::Snapshot => Request::Snapshot,
            Asked::TransferLeadership(to) => Request::TransferLeadership { to },
            Asked::ChangeMembers(change) => Request::ChangeMembers { change: change.into_owned() },
            Asked::Recover => Request::Recover,
            Asked::RenewLinks => Request::RenewLinks,
            Asked::Stop => Request::Stop,
        })
    }
}

/// What an engine is opened with. Settings have no certificate, key or password.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Start {
    /// The version of the program.
    pub(super) program: String,
    pub(super) seed: [u8; 32],
    #[serde(with = "StoredSettings")]
    pub(super) settings: Settings,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Settings")]
struct StoredSettings {
    node_id: NodeId,
    own_address: Address,
    announced: Option<Address>,
    joins: bool,
    peers: Vec<(NodeId, Address)>,
    cluster: String,
    election_timeout: Duration,
    heartbeat: Duration,
    lease: Option<Duration>,
    rpc_timeout: Duration,
    founding_grace: Duration,
    leader_priority: u8,
    storage: StorageKind,
    compact_every: u64,
    hold_level: bool,
    clients: Vec<ClientAccess>,
    limits: Limits,
    highest_protocol: Option<u16>,
}
