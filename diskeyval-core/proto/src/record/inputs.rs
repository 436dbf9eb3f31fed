//! The records of a full recording. These types are the format, with those that they contain: a
//! change needs a new [`FULL_VERSION`](super::FULL_VERSION).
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
use crate::config::{ClientAccess, Limits, Settings};
use crate::identity::Identity;
use crate::io::{DiskDone, DiskError, Input, LockEntry, Origin, Read, Request};
use crate::kv::{Backup, BackupReader, BackupStream, JournalScope, Scan};
use crate::types::{
    Address, Batch, BatchParts, ChainLink, CloseReason, ClusterId, Command, ConnId, DialError,
    DialId, KeyRange, LOCK_WAIT, MemberChange, NodeId, OpId, Placeholder, Position, RangeQuery,
    StorageKind, Ticket,
};

/// One record. For writing, it borrows from the input.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Record<'i> {
    /// A [`Start`] as JSON.
    Start(String),
    /// A turn begins, so many nanoseconds after the one before.
    Turn(u64),
    /// The turn has ended with these effects.
    Effects(Digest),
    /// The node has ended.
    End,
    Opened(ConnId, Cow<'i, Identity>, Origin),
    DialFailed(DialId, Cow<'i, DialError>),
    Received(ConnId, Cow<'i, Bytes>),
    Drained(ConnId, usize),
    Closed(ConnId, Cow<'i, CloseReason>),
    Ask(Ticket, Duration, RecordedRequest<'i>),
    Disk(OpId, Cow<'i, Result<DiskDone, DiskError>>),
    Listen(bool),
    Dropped(Ticket),
    Memory(crate::types::MemoryUsage),
    Volume(u64),
    Date(Duration),
    Secrets(Vec<String>),
    MemoryLimit(usize),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum RecordedRequest<'i> {
    Write(Cow<'i, Command>),
    Batch(#[serde(serialize_with = "write_batch", deserialize_with = "read_batch")] Cow<'i, Batch>),
    Lease(u64, Duration),
    EndLease(u64),
    Get(Cow<'i, Bytes>, Read),
    View,
    ViewWith(Read),
    ViewOf(Cow<'i, KeyRange>, Read),
    /// The range, the limit, and the flags `reversed`, `keys_only` and `count_only`.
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
    Journal(Option<JournalScope>),
    Leave,
    Discovered(Vec<crate::types::Address>, Option<alloc::string::String>),
    LookUp(Vec<Bytes>, Read),
    Lock(LockEntry),
    Unlock(u64, Bytes, u64),
    /// A batch, with its chain and its position there.
    Chained(
        #[serde(serialize_with = "write_batch", deserialize_with = "read_batch")] Cow<'i, Batch>,
        u64,
        u8,
    ),
    SpareLeases(Vec<u64>),
    OwnAddress(Option<Address>),
    Init,
    InitFrom(Vec<Bytes>),
    LookUpRanges(Vec<Bytes>, Vec<RangeQuery>, Read),
    Survey(Bytes),
    ReplyToSurvey(u64, Bytes),
    /// A `Restore` with its revision, or else an `InitFrom`, that has another wait for locks.
    WithLockWait(Vec<Bytes>, Option<u64>, Duration),
    Command(Bytes),
    ReplyToCommand(ConnId, Bytes),
}

fn chunks_of(backup: &Backup) -> Vec<Bytes> {
    BackupStream::new(backup.clone().into_snapshot()).flatten().collect()
}

fn backup_of(chunks: &[Bytes]) -> Option<Box<Backup>> {
    let mut reader = BackupReader::default();
    chunks.iter().try_for_each(|chunk| reader.push(chunk)).ok()?;
    reader.finish().ok().map(Box::new)
}

fn write_batch<S: Serializer>(batch: &Batch, serializer: S) -> Result<S::Ok, S::Error> {
    batch.parts().serialize(serializer)
}

fn read_batch<'de, 'i, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Cow<'i, Batch>, D::Error> {
    BatchParts::deserialize(deserializer).map(|parts| Cow::Owned(Batch::from_parts(parts)))
}

impl<'i> Record<'i> {
    pub(super) fn of(input: &'i Input) -> Record<'i> {
        match input {
            Input::Opened { conn, who, origin } => {
                Record::Opened(*conn, Cow::Borrowed(who), *origin)
            }
            Input::DialFailed { dial, why } => Record::DialFailed(*dial, Cow::Borrowed(why)),
            Input::Received { conn, bytes } => Record::Received(*conn, Cow::Borrowed(bytes)),
            Input::Drained { conn, bytes } => Record::Drained(*conn, *bytes),
            Input::Closed { conn, why } => Record::Closed(*conn, Cow::Borrowed(why)),
            Input::Ask { ticket, request, budget } => {
                Record::Ask(*ticket, *budget, RecordedRequest::of(request))
            }
            Input::Disk { op, result } => Record::Disk(*op, Cow::Borrowed(result)),
            Input::Listen { changes } => Record::Listen(*changes),
            Input::Dropped { ticket } => Record::Dropped(*ticket),
            Input::Memory(usage) => Record::Memory(*usage),
            Input::MemoryLimit(bytes) => Record::MemoryLimit(*bytes),
            Input::Volume(bytes) => Record::Volume(*bytes),
            Input::Date(date) => Record::Date(*date),
            Input::Secrets(secrets) => Record::Secrets(secrets.clone()),
        }
    }

    /// Returns the input, or `None` if this record is not a valid input.
    pub(super) fn into_input(self) -> Option<Input> {
        Some(match self {
            Record::Opened(conn, who, origin) => {
                Input::Opened { conn, who: who.into_owned(), origin }
            }
            Record::DialFailed(dial, why) => Input::DialFailed { dial, why: why.into_owned() },
            Record::Received(conn, bytes) => Input::Received { conn, bytes: bytes.into_owned() },
            Record::Drained(conn, bytes) => Input::Drained { conn, bytes },
            Record::Closed(conn, why) => Input::Closed { conn, why: why.into_owned() },
            Record::Ask(ticket, budget, asked) => {
                Input::Ask { ticket, request: asked.into_request()?, budget }
            }
            Record::Disk(op, result) => Input::Disk { op, result: result.into_owned() },
            Record::Listen(changes) => Input::Listen { changes },
            Record::Dropped(ticket) => Input::Dropped { ticket },
            Record::Memory(usage) => Input::Memory(usage),
            Record::MemoryLimit(bytes) => Input::MemoryLimit(bytes),
            Record::Volume(bytes) => Input::Volume(bytes),
            Record::Date(date) => Input::Date(date),
            Record::Secrets(secrets) => Input::Secrets(secrets),
            Record::Start(_) | Record::Turn(_) | Record::Effects(_) | Record::End => return None,
        })
    }
}

impl<'i> RecordedRequest<'i> {
    fn of(request: &'i Request) -> RecordedRequest<'i> {
        match request {
            Request::Write(command) => RecordedRequest::Write(Cow::Borrowed(command)),
            Request::Batch(batch) => match batch.link() {
                None => RecordedRequest::Batch(Cow::Borrowed(batch)),
                Some(link) => {
                    RecordedRequest::Chained(Cow::Borrowed(batch), link.chain, link.position)
                }
            },
            Request::Lock(entry) => RecordedRequest::Lock((**entry).clone()),
            Request::Unlock(handle, key, revision) => {
                RecordedRequest::Unlock(*handle, key.clone(), *revision)
            }
            Request::Lease { handle, ttl } => RecordedRequest::Lease(*handle, *ttl),
            Request::EndLease { handle } => RecordedRequest::EndLease(*handle),
            Request::Get { key, read } => RecordedRequest::Get(Cow::Borrowed(key), *read),
            Request::View => RecordedRequest::View,
            Request::ViewWith { read } => RecordedRequest::ViewWith(*read),
            Request::ViewOf { range, read } => RecordedRequest::ViewOf(Cow::Borrowed(range), *read),
            // A later page brings its own state along, and is answered at once, as a view is.
            // Drivers do not ask for one.
            Request::Scan { scan, .. } if scan.view().is_some() => RecordedRequest::View,
            Request::Scan { scan, read } => {
                let flags = [scan.reversed, scan.keys_only, scan.count_only];
                RecordedRequest::Scan(Cow::Borrowed(&scan.range), scan.limit, flags, *read)
            }
            Request::Backup { read } => RecordedRequest::Backup(*read),
            Request::Restore { backup, above } if backup.lock_wait() != LOCK_WAIT => {
                RecordedRequest::WithLockWait(chunks_of(backup), Some(*above), backup.lock_wait())
            }
            Request::InitFrom { backup } if backup.lock_wait() != LOCK_WAIT => {
                RecordedRequest::WithLockWait(chunks_of(backup), None, backup.lock_wait())
            }
            Request::Restore { backup, above } => {
                RecordedRequest::Restore(chunks_of(backup), *above)
            }
            Request::Init => RecordedRequest::Init,
            Request::InitFrom { backup } => RecordedRequest::InitFrom(chunks_of(backup)),
            Request::Watch { range, after, with_keys } => {
                RecordedRequest::Watch(Cow::Borrowed(range), after.parts(), *with_keys)
            }
            Request::Status => RecordedRequest::Status,
            Request::Command(line) => RecordedRequest::Command(line.clone()),
            Request::ReplyToCommand(conn, reply) => {
                RecordedRequest::ReplyToCommand(*conn, reply.clone())
            }
            Request::Snapshot => RecordedRequest::Snapshot,
            Request::TransferLeadership { to } => RecordedRequest::TransferLeadership(to.clone()),
            Request::ChangeMembers { change } => {
                RecordedRequest::ChangeMembers(Cow::Borrowed(change))
            }
            Request::Recover => RecordedRequest::Recover,
            Request::RenewLinks => RecordedRequest::RenewLinks,
            Request::Journal(scope) => RecordedRequest::Journal(scope.clone()),
            Request::Survey(question) => RecordedRequest::Survey(question.clone()),
            Request::ReplyToSurvey(number, reply) => {
                RecordedRequest::ReplyToSurvey(*number, reply.clone())
            }
            Request::Stop => RecordedRequest::Stop,
            Request::LookUp(keys, ranges, read) if ranges.is_empty() => {
                RecordedRequest::LookUp(keys.clone(), *read)
            }
            Request::LookUp(keys, ranges, read) => {
                RecordedRequest::LookUpRanges(keys.clone(), ranges.clone(), *read)
            }
            Request::SpareLeases(handles) => RecordedRequest::SpareLeases(handles.clone()),
            Request::OwnAddress(address) => RecordedRequest::OwnAddress(address.clone()),
            Request::Leave => RecordedRequest::Leave,
            Request::Discovered { addresses, trouble } => {
                RecordedRequest::Discovered(addresses.clone(), trouble.clone())
            }
        }
    }

    fn into_request(self) -> Option<Request> {
        Some(match self {
            RecordedRequest::Write(command) => Request::Write(command.into_owned()),
            RecordedRequest::Batch(batch) => Request::Batch(batch.into_owned()),
            RecordedRequest::Chained(batch, chain, position) => {
                let placeholder = Placeholder::Predecessor(ChainLink { chain, position });
                Request::Batch(batch.into_owned().with_placeholder(placeholder))
            }
            RecordedRequest::Lock(entry) => Request::Lock(Box::new(entry)),
            RecordedRequest::Unlock(handle, key, revision) => {
                Request::Unlock(handle, key, revision)
            }
            RecordedRequest::Lease(handle, ttl) => Request::Lease { handle, ttl },
            RecordedRequest::EndLease(handle) => Request::EndLease { handle },
            RecordedRequest::Get(key, read) => Request::Get { key: key.into_owned(), read },
            RecordedRequest::View => Request::View,
            RecordedRequest::ViewWith(read) => Request::ViewWith { read },
            RecordedRequest::ViewOf(range, read) => {
                Request::ViewOf { range: range.into_owned(), read }
            }
            RecordedRequest::Scan(range, limit, flags, read) => {
                let mut scan = Box::new(Scan::from(range.into_owned()).limit(limit));
                [scan.reversed, scan.keys_only, scan.count_only] = flags;
                Request::Scan { scan, read }
            }
            RecordedRequest::Backup(read) => Request::Backup { read },
            RecordedRequest::Restore(chunks, above) => {
                Request::Restore { backup: backup_of(&chunks)?, above }
            }
            RecordedRequest::WithLockWait(chunks, above, lock_wait) => {
                let backup = Box::new(backup_of(&chunks)?.with_lock_wait(lock_wait));
                match above {
                    Some(above) => Request::Restore { backup, above },
                    None => Request::InitFrom { backup },
                }
            }
            RecordedRequest::Init => Request::Init,
            RecordedRequest::InitFrom(chunks) => Request::InitFrom { backup: backup_of(&chunks)? },
            RecordedRequest::Watch(range, (cluster, revision), with_keys) => Request::Watch {
                range: range.into_owned(),
                after: Position::new(cluster, revision),
                with_keys,
            },
            RecordedRequest::Status => Request::Status,
            RecordedRequest::Command(line) => Request::Command(line),
            RecordedRequest::ReplyToCommand(conn, reply) => Request::ReplyToCommand(conn, reply),
            RecordedRequest::Snapshot => Request::Snapshot,
            RecordedRequest::TransferLeadership(to) => Request::TransferLeadership { to },
            RecordedRequest::ChangeMembers(change) => {
                Request::ChangeMembers { change: change.into_owned() }
            }
            RecordedRequest::Recover => Request::Recover,
            RecordedRequest::RenewLinks => Request::RenewLinks,
            RecordedRequest::Journal(scope) => Request::Journal(scope),
            RecordedRequest::Survey(question) => Request::Survey(question),
            RecordedRequest::ReplyToSurvey(number, reply) => Request::ReplyToSurvey(number, reply),
            RecordedRequest::Stop => Request::Stop,
            RecordedRequest::LookUp(keys, read) => Request::LookUp(keys, Vec::new(), read),
            RecordedRequest::LookUpRanges(keys, ranges, read) => {
                Request::LookUp(keys, ranges, read)
            }
            RecordedRequest::SpareLeases(handles) => Request::SpareLeases(handles),
            RecordedRequest::OwnAddress(address) => Request::OwnAddress(address),
            RecordedRequest::Leave => Request::Leave,
            RecordedRequest::Discovered(addresses, trouble) => {
                Request::Discovered { addresses, trouble }
            }
        })
    }
}

/// The arguments of `Engine::open`. Settings have no certificate, key or password.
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
    bootstraps: bool,
    peers: Vec<(NodeId, Address)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    discovery: Option<crate::config::Discovery>,
    cluster: String,
    election_timeout: Duration,
    heartbeat: Duration,
    lease: Option<Duration>,
    rpc_timeout: Duration,
    founding_grace: Duration,
    leader_priority: u8,
    storage: StorageKind,
    compact_every: u64,
    clients: Vec<ClientAccess>,
    limits: Limits,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    given_limits: Option<Limits>,
    /// Stored as [`Start::program`].
    #[serde(skip)]
    version: crate::types::ProgramVersion,
    highest_protocol: Option<u16>,
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    applies_later: bool,
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    is_upgraded: bool,
    /// The answers of the resolver are recorded as inputs.
    #[serde(skip)]
    listener: Option<(core::net::SocketAddr, Option<Address>)>,
}
