//! A follower dials beside the link to a silent leader (`transport/renewal.rs`).
//!
//! That also mends the links of a leader that was cut off. Other links are left alone, since
//! followers only ping each other once a second.

use super::distances::Distances;
use crate::engine::parts::Parts;
use crate::types::NodeId;

/// A dial and its handshakes take so many round trips.
const ROUND_TRIPS: u32 = 4;

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct SilentLinks {
    /// The last leader that was heard. It outlasts the beginning of an election.
    leader: Option<NodeId>,
}

impl SilentLinks {
    pub(in crate::engine) fn check(&mut self, node: &mut Parts<'_>, distances: &Distances) {
        let timeout = node.settings.election_timeout;
        if let Some(leader) = &self.leader {
            // Once there is a successor, this is the last look at that link.
            let is_replaced = node.raft.leader().is_some_and(|present| present != leader);
            let patience = if is_replaced { timeout } else { node.raft.patience() };
            match node.transport.silence_of(leader) {
                Some(silence) if silence >= patience => {
                    let round_trip = distances.round_trip_to(leader).unwrap_or_default();
                    node.transport.dial_beside(leader, timeout.max(round_trip * ROUND_TRIPS));
                    self.leader = None;
                }
                Some(_) => {}
                None => self.leader = None,
            }
        }
        if node.raft.has_living_leader() && self.leader.as_ref() != node.raft.leader() {
            self.leader = node.raft.leader().filter(|leader| **leader != node.own.id).cloned();
        }
    }
}
