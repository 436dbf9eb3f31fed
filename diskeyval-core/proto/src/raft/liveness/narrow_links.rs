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

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::message::DurableMessage;
use crate::raft::{Raft, Role};
use crate::types::{Instant, NodeId};

/// A receiving report has no message of its own: it is sent as the confirmation of this round. No
/// leader asks for this round, so a leader of any release takes it for contact alone.
const RECEIVING_PSEUDO_ROUND: u64 = u64::MAX;

/// Returns `true` if a `Confirmed` with this round is a receiving report, and confirms no
/// heartbeat.
#[inline]
pub(in crate::raft) fn is_receiving_report(round: u64) -> bool {
    round == RECEIVING_PSEUDO_ROUND
}

impl Leader {
    /// Counts a receiving report as progress, unless the follower's disk is too full to store what
    /// arrives.
    pub(in crate::raft) fn on_receiving_report(&mut self, common: &Common, from: &NodeId) {
        if !common.peers.full.contains(from)
            && let Some(follower) = self.followers.get_mut(from)
        {
            self.last_progress_at = common.now;
            follower.progress.receiving_reports =
                follower.progress.receiving_reports.wrapping_add(1);
        }
    }
}

impl Raft {
    /// Counts bytes from a peer as contact, since they may delay its heartbeats or answers.
    pub(crate) fn record_traffic(&mut self, from: &NodeId) {
        let common = &mut self.common;
        let is_due = |contact: Option<Instant>| {
            let is_due =
                contact.is_some_and(|at| common.now.since(at) >= common.settings.heartbeat);
            mutate!(is_due, TrafficIsNoContact => false);
            is_due
        };
        match &mut self.role {
            Role::Follower
                if common.leader.as_ref() == Some(from)
                    && is_due(common.election.leader_contact) =>
            {
                self.failover_turns = None;
                common.record_leader_contact(from);
                common.reset_election_timer();
                common.send_durable_message(
                    from,
                    DurableMessage::Confirmed {
                        term: common.term,
                        round: RECEIVING_PSEUDO_ROUND,
                        compared: None,
                    },
                );
            }
            Role::Leader(leader) => {
                if let Some(follower) = leader.followers.get_mut(from)
                    && follower.linked
                    && is_due(follower.progress.last_contact)
                {
                    // A follower that answers heartbeats has no acknowledgement waiting.
                    if follower.progress.last_contact_was_forwarded_write {
                        leader.last_progress_at = common.now;
                    }
                    follower.progress.last_contact_was_forwarded_write = true;
                    follower.progress.last_contact = Some(common.now);
                }
            }
            Role::Follower | Role::Candidate(_) => {}
        }
    }
}
