//! What each kind of request needs, whether it changes anything, and how it is measured and
//! refused.

use core::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Answer, Needs, Read, Request};
use crate::kv::View;
use crate::types::{Begun, Command, Error, Instant, Measured};

/// How a process enters the queue of a lock.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct LockEntry {
    /// Number of the lease.
    pub handle: u64,
    /// Time to live of the lease.
    pub ttl: Duration,
    /// The prefix of the keys in the queue.
    pub queue: Bytes,
    /// The name of the process, which is the value of its key.
    pub name: Bytes,
    /// Whether nothing is done unless the queue is empty.
    pub only_if_free: bool,
}

impl Request {
    /// Begins to measure this request, if it is a write or a read.
    pub(crate) fn begin(&self, now: Instant) -> Option<Begun> {
        Some(match self {
            Request::Write(command) => Measured::Write.begin("write", command.key(), now),
            Request::Batch(batch) => Measured::Write.begin("batch", batch.first_key(), now),
            Request::Get { key, .. } => Measured::Read.begin("get", key, now),
            Request::Scan { scan, .. } => Measured::Read.begin("scan", scan.range().start(), now),
            Request::ViewOf { range, .. } => Measured::Read.begin("view", range.start(), now),
            Request::LookUp(keys, ranges, _) => {
                let first = keys.first().or_else(|| Some(ranges.first()?.range.start()))?;
                Measured::Read.begin("get", first, now)
            }
            Request::ViewWith { .. } => Measured::Read.begin("view", b"", now),
            _ => return None,
        })
    }

    /// Returns the name of a read or write, for a span.
    pub(crate) fn verb(&self) -> Option<&'static str> {
        Some(match self {
            Request::Write(Command::Set { .. }) => "set",
            Request::Write(Command::Delete { .. }) => "delete",
            Request::Write(Command::CompareAndSet { .. }) => "compare_and_set",
            Request::Batch(_) => "batch",
            Request::Get { .. } | Request::LookUp(..) => "get",
            Request::Scan { .. } => "scan",
            Request::ViewOf { .. } | Request::ViewWith { .. } => "view",
            Request::Lease { .. } => "lease",
            Request::EndLease { .. } => "revoke",
            Request::Lock(_) => "lock",
            Request::Unlock(..) => "unlock",
            _ => return None,
        })
    }

    /// Returns the size of a write.
    #[inline]
    pub(crate) fn write_bytes(&self) -> Option<usize> {
        match self {
            Request::Write(command) => Some(command.payload()),
            Request::Batch(batch) => Some(batch.size()),
            _ => None,
        }
    }

    pub(crate) fn needs(&self) -> Needs {
        match self {
            Request::View
            | Request::Command(_)
            | Request::ReplyToCommand(..)
            | Request::Status
            | Request::Stop
            | Request::Leave
            | Request::Discovered { .. }
            | Request::OwnAddress(_) => Needs::Nothing,
            Request::RenewLinks
            | Request::Survey(_)
            | Request::ReplyToSurvey(..)
            | Request::Get { read: Read::Local, .. }
            | Request::LookUp(_, _, Read::Local)
            | Request::ViewWith { read: Read::Local }
            | Request::ViewOf { read: Read::Local, .. }
            | Request::Backup { read: Read::Local }
            | Request::Scan { read: Read::Local, .. } => Needs::Node,
            Request::Scan { scan, .. } if scan.view().is_some() => Needs::Node,
            Request::Write(_)
            | Request::Batch(_)
            | Request::Lease { .. }
            | Request::EndLease { .. }
            | Request::Lock(_)
            | Request::Unlock(..)
            | Request::SpareLeases(_)
            | Request::Get { .. }
            | Request::ViewWith { .. }
            | Request::ViewOf { .. }
            | Request::Scan { .. }
            | Request::Backup { .. }
            | Request::Restore { .. }
            | Request::Init
            | Request::InitFrom { .. }
            | Request::Watch { .. }
            | Request::Journal(_)
            | Request::LookUp(..)
            | Request::Snapshot
            | Request::TransferLeadership { .. }
            | Request::ChangeMembers { .. }
            | Request::Recover => Needs::Cluster,
        }
    }

    /// Returns `true` if this request can change anything. If its answer is lost, the outcome is
    /// then unknown.
    pub(crate) fn has_effect(&self) -> bool {
        match self {
            Request::Write(_)
            | Request::Batch(_)
            | Request::Lease { .. }
            | Request::EndLease { .. }
            | Request::Lock(_)
            | Request::Unlock(..)
            | Request::SpareLeases(_)
            | Request::TransferLeadership { .. }
            | Request::ChangeMembers { .. }
            | Request::Recover
            | Request::Restore { .. }
            | Request::Init
            | Request::InitFrom { .. }
            | Request::Command(_)
            | Request::Snapshot => true,
            Request::Get { .. }
            | Request::View
            | Request::ViewWith { .. }
            | Request::ViewOf { .. }
            | Request::Scan { .. }
            | Request::Backup { .. }
            | Request::Watch { .. }
            | Request::Journal(_)
            | Request::Survey(_)
            | Request::ReplyToSurvey(..)
            | Request::ReplyToCommand(..)
            | Request::LookUp(..)
            | Request::Status
            | Request::RenewLinks
            | Request::Discovered { .. }
            | Request::OwnAddress(_)
            | Request::Leave
            | Request::Stop => false,
        }
    }

    /// Returns the answer to this request if it is refused, by a node or by a client. Some answers
    /// have no place for an error.
    pub(crate) fn refused(&self, why: impl Into<Error>) -> Answer {
        let why = why.into();
        match self {
            Request::Write(_) => Answer::Written(Err(why)),
            Request::Batch(_) | Request::Lock(_) => Answer::Batched(Err(why)),
            Request::Lease { .. } => Answer::Leased(Err(why)),
            Request::EndLease { .. } | Request::Unlock(..) => Answer::LeaseEnded(Err(why)),
            Request::SpareLeases(_) => Answer::LeasesSpared(false),
            Request::Get { .. } => Answer::Read(Err(why)),
            Request::View => Answer::View(View::of([], 0.into())),
            Request::ViewWith { .. } | Request::ViewOf { .. } => Answer::Viewed(Err(why)),
            Request::Scan { .. } => Answer::Scanned(Err(why)),
            Request::Backup { .. } => Answer::Backup(Err(why)),
            Request::Watch { .. } => Answer::Watched(Err(why)),
            Request::LookUp(..) => Answer::LookedUp(Err(why)),
            Request::Journal(_) => Answer::Journal(Err(why)),
            Request::Command(_) | Request::ReplyToCommand(..) => Answer::Command(Err(why)),
            Request::Survey(_) | Request::ReplyToSurvey(..) => Answer::Surveyed(Err(why)),
            // Only a client refuses a status, if no node tells it one.
            Request::Snapshot | Request::Status => Answer::Snapshot(Err(why)),
            Request::TransferLeadership { .. } => Answer::Transferred(Err(why)),
            Request::ChangeMembers { .. } => Answer::MembersChanged(Err(why)),
            Request::Recover | Request::Restore { .. } | Request::InitFrom { .. } => {
                Answer::Recovered(Err(why))
            }
            Request::Init => Answer::Initialized(Err(why)),
            // There are no links any more that use the former certificates.
            Request::RenewLinks => Answer::LinksRenewed,
            Request::Stop | Request::Leave => Answer::Stopped,
            Request::Discovered { .. } | Request::OwnAddress(_) => Answer::Discovered,
        }
    }
}

impl Answer {
    /// Returns the size of the keys and values that a read has copied. A view copies none.
    #[inline]
    pub(crate) fn read_bytes(&self) -> u64 {
        match self {
            Answer::Read(Ok(Some(found))) => found.value.len() as u64,
            Answer::Scanned(Ok(page)) => {
                page.pairs.iter().map(|(key, found)| (key.len() + found.value.len()) as u64).sum()
            }
            _ => 0,
        }
    }
}
