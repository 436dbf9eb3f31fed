//! Narrow links: a leader stays while bytes flow, unless a majority is much faster without it
//! (`engine/peers/slow_leaders.rs`).
//!
//! Heartbeats and their answers wait for the bytes that were sent before them, and one entry can
//! take longer than an election timeout.
//!
//! 1. A part of a message of the leader counts as contact. The follower then sends a *receiving
//!    report*. If an append takes three seconds to arrive, the leader gets a report in each
//!    heartbeat interval, and does not step down meanwhile.
//! 2. The writes that a follower forwards count as contact, whole or in part.
//!
//! Contact only prevents elections. Reads and leases rely on the rounds that the leader has asked
//! for, and on nothing else.

use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::message::DurableMessage;
use crate::types::{Instant, Term};

/// A receiving report has no message of its own: it is sent as the confirmation of this round. No
/// leader asks for this round, so a leader of any release takes it for contact alone.
const RECEIVING_PSEUDO_ROUND: u64 = u64::MAX;

/// Returns `true` if a `Confirmed` with this round is a receiving report, and confirms no
/// heartbeat.
#[inline]
pub(in crate::raft) fn is_receiving_report(round: u64) -> bool {
    round == RECEIVING_PSEUDO_ROUND
}

/// Returns the receiving report of a follower (rule 1).
pub(in crate::raft) fn receiving_report(term: Term) -> DurableMessage {
    DurableMessage::Confirmed { term, round: RECEIVING_PSEUDO_ROUND, compared: None }
}

/// Returns `true` if bytes that arrive now count as contact with their sender.
#[inline]
pub(in crate::raft) fn is_traffic_contact(
    last_contact: Option<Instant>,
    now: Instant,
    heartbeat: Duration,
) -> bool {
    // Bytes only prolong a contact that a whole message has begun. Counting them once in each
    // heartbeat interval bounds the number of reports.
    let is_due = last_contact.is_some_and(|at| now.since(at) >= heartbeat);
    mutate!(is_due, TrafficIsNoContact => false);
    is_due
}

/// The kind of the leader's last contact with one follower (rule 2).
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Traffic {
    /// The last contact was a forwarded write, and no answer.
    was_forwarded_write: bool,
}

impl Traffic {
    /// Records a contact by an answer.
    #[inline(always)]
    pub(in crate::raft) fn on_reply(&mut self) {
        self.was_forwarded_write = false;
    }

    /// Records a contact by a forwarded write. Returns `true` if acknowledgements may be waiting
    /// for such writes.
    pub(in crate::raft) fn on_forwarded_write(&mut self) -> bool {
        // A follower that answers heartbeats has no acknowledgement waiting.
        core::mem::replace(&mut self.was_forwarded_write, true)
    }
}
