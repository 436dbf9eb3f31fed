//! The refusals that a node of 0.2.0 sends to its clients and observers, and that those understand.

use alloc::format;
use alloc::string::{String, ToString};

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

use crate::transport::client_wire::{ClientMessage, Failure};
use crate::transport::coded::static_name;
use crate::transport::{WriteRejection, frame, wire};
use crate::types::entry::write_head;
use crate::types::{NodeId, Refusal};

/// The words around the limit in the sentence of [`Refusal::Overloaded`].
const OVERLOADED: [&str; 2] = ["overloaded (limit `", "`): slow down and try again"];

/// A write was refused because of the quota of this member.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct OutOfMemory {
    seq: u64,
    attempt: u32,
    used: u64,
    quota: u64,
    member: NodeId,
}

/// A write was refused as that of a member can be. A client only gets `NotYet`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Rejected {
    seq: u64,
    attempt: u32,
    why: Rejection,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Rejection {
    AsLeader(WriteRejection),
    NotYet(String),
}

/// Any other failure.
#[derive(Serialize)]
enum TextFailure {
    Unknown,
    Unable(String),
    /// With `true` if the reason is temporary.
    Refused(String, bool),
}

impl OutOfMemory {
    /// Returns the message of this release that says the same.
    pub(crate) fn into_written(self) -> ClientMessage {
        let OutOfMemory { seq, attempt, used, quota, member } = self;
        let failure = Failure::Refused(Refusal::OutOfMemory { used, quota, member });
        ClientMessage::Written { seq, attempt, result: Err(failure) }
    }
}

impl Rejected {
    /// Returns the message of this release that says the same. 0.2.0 names no limit for a full log,
    /// so the receiver takes its own `log_bytes`.
    pub(crate) fn into_written(self, log_bytes: usize) -> ClientMessage {
        let failure = match self.why {
            Rejection::NotYet(why) => Failure::Refused(Refusal::NotYet { why }),
            Rejection::AsLeader(WriteRejection::DiskFull) => Failure::Refused(Refusal::DiskFull),
            Rejection::AsLeader(WriteRejection::LogFull) => {
                Failure::Refused(Refusal::LogFull { limit: log_bytes })
            }
            // 0.2.0 sends no other one.
            Rejection::AsLeader(why) => unable(format!("the write was rejected ({why:?})")),
        };
        ClientMessage::Written { seq: self.seq, attempt: self.attempt, result: Err(failure) }
    }
}

/// Returns the failure for what a node of 0.2.0 cannot do now.
pub(in crate::transport) fn unable(why: String) -> Failure {
    Failure::Unable(match why.strip_circumfix(OVERLOADED[0], OVERLOADED[1]) {
        Some(limit) => Refusal::Overloaded { limit: static_name(limit) },
        None => Refusal::ByNode { why, is_temporary: true },
    })
}

/// Returns the failure for what a node of 0.2.0 refuses.
pub(in crate::transport) fn refused(why: String, is_temporary: bool) -> Failure {
    Failure::Refused(Refusal::ByNode { why, is_temporary })
}

/// Writes a message with a failure in the form of 0.2.0. Returns `false` if it has none.
pub(super) fn write(out: &mut BytesMut, message: &ClientMessage, is_observer: bool) -> bool {
    // The numbers are those of the frame, and of the message.
    match *message {
        ClientMessage::Session(Err(ref failure)) => write_failure(out, [9_u8, 6], failure),
        ClientMessage::Written { seq, attempt, result: Err(ref failure) } => {
            match own_message(seq, attempt, failure, is_observer) {
                Some(message) => wire::write_client(out, message),
                None => write_failure(out, ([9_u8, 7], seq, attempt), failure),
            }
        }
        ClientMessage::Answer { question, applied, answer: Err(ref failure) } => {
            write_failure(out, ([9_u8, 8], question, applied), failure);
        }
        _ => return false,
    }
    true
}

/// Returns the message for a refused write whose variant 0.2.0 keeps.
fn own_message(
    seq: u64,
    attempt: u32,
    failure: &Failure,
    is_observer: bool,
) -> Option<ClientMessage> {
    let Failure::Refused(refusal) = failure else { return None };
    let why = match refusal.clone() {
        Refusal::OutOfMemory { used, quota, member } => {
            let message = OutOfMemory { seq, attempt, used, quota, member };
            return Some(ClientMessage::PreviousOutOfMemory(message));
        }
        Refusal::NotYet { why } => Rejection::NotYet(why),
        Refusal::DiskFull | Refusal::NoRoom { .. } if is_observer => {
            Rejection::AsLeader(WriteRejection::DiskFull)
        }
        Refusal::LogFull { .. } if is_observer => Rejection::AsLeader(WriteRejection::LogFull),
        _ => return None,
    };
    Some(ClientMessage::PreviousRejected(Rejected { seq, attempt, why }))
}

/// Writes a message whose last field is a failed result.
fn write_failure(out: &mut BytesMut, before: impl Serialize, failure: &Failure) {
    let failure = match failure {
        Failure::Unknown => TextFailure::Unknown,
        Failure::Unable(Refusal::Overloaded { limit }) => {
            TextFailure::Unable(OVERLOADED.join(limit))
        }
        Failure::Unable(why) => TextFailure::Unable(why.to_string()),
        Failure::Refused(why) => TextFailure::Refused(why.to_string(), why.is_temporary()),
    };
    frame::write(out, |out| write_head(out, &(before, Err::<(), _>(failure))));
}
