//! All that speaks with the release before, 0.2.0: version 7 between nodes, and 8 with clients and
//! observers. Its sentences and messages become types when they arrive, and the reverse when they
//! leave. No other file knows their form.
//!
//! | What | In 0.2.0 | File |
//! |---|---|---|
//! | a goodbye | a sentence, which the receiver compares | `goodbyes.rs` |
//! | a refusal | a sentence, or one of two messages of its own | `refusals.rs` |
//! | a status | three structs with fixed fields | `status.rs` |
//! | a cluster that `init` has started | taken for a successor, by its revisions | this one |
//! | a client of a node without contact | moves only when it is disconnected | this one |

mod goodbyes;
mod refusals;
mod status;

use bytes::BytesMut;

use super::Transport;
use super::client_wire::{CLIENT_VERSIONS, ClientMessage, ClientReply};
use super::wire::{self, VERSIONS};
use crate::mutants::{Mutant, is};
use crate::types::{CloseReason, ClusterId, ConnId};
pub(super) use goodbyes::{reason_of, sentence_of};
pub(super) use refusals::{OutOfMemory, Rejected, refused, unable};
pub(super) use status::PackedStatus;

/// The release whose messages the other end of a connection understands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Release {
    /// Also before the hello, when no version is agreed.
    Previous,
    Present,
}

impl Release {
    /// Returns the release of a version between nodes.
    pub(super) fn of_node(version: u16) -> Release {
        if version < VERSIONS.1 { Release::Previous } else { Release::Present }
    }

    /// Returns the release of a version of clients and observers.
    pub(crate) fn of_client(version: u16) -> Release {
        if version < CLIENT_VERSIONS.1 { Release::Previous } else { Release::Present }
    }
}

/// Returns `true` if clients and observers of another cluster would wrongly turn to this one.
pub(super) fn is_false_successor(cluster: Option<ClusterId>, release: Release) -> bool {
    release == Release::Previous && cluster.is_some_and(ClusterId::is_tagged)
}

/// Keeps a client from following such a cluster. It asks for the revision by question 0, and uses
/// that number for nothing else.
#[cold]
pub(super) fn hide_revision(message: &mut ClientMessage) {
    if is(Mutant::QuestionZeroIsAnswered) {
        return;
    }
    if let ClientMessage::Answer { question: 0, applied, .. } = message {
        *applied = 0;
    }
}

/// Disconnects the clients of 0.2.0 among those that wait at a node without contact. Idle ones stay
/// through the election, because their handshakes would cost the next leader its time.
pub(super) fn evict(transport: &mut Transport, waiting: &[ConnId]) {
    if waiting.len() > 64 && is(Mutant::CrowdStays) {
        return;
    }
    for conn in waiting {
        if transport.release_of_client(*conn) == Some(Release::Previous) {
            transport.close_client(*conn, CloseReason::NotServing);
        }
    }
}

/// Writes a message of a node for a client or an observer of 0.2.0.
#[cold]
pub(super) fn write_client(out: &mut BytesMut, message: ClientMessage, is_observer: bool) {
    if refusals::write(out, &message, is_observer) {
        return;
    }
    let message = match message {
        ClientMessage::Answer { question, applied, answer: Ok(reply) } => {
            let reply = match reply.status() {
                Some(status) => ClientReply::PreviousStatus(PackedStatus::of(status)),
                None => reply,
            };
            ClientMessage::Answer { question, applied, answer: Ok(reply) }
        }
        other => other,
    };
    wire::write_client(out, message);
}

#[cfg(test)]
mod tests;
