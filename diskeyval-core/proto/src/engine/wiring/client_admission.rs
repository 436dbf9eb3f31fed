//! Decides in each turn whether this node serves remote clients and observers. A client that is disconnected looks for another node.
//!
//! | This node | Remote clients |
//! |---|---|
//! | is not a serving member, or hands over | are all disconnected |
//! | has known a leader within the last election timeout | are served |
//! | has known none for longer | may stay while they are idle; no new ones are accepted |
//! | has known none for [`LEADERLESS_TIMEOUT`] either | are all disconnected |

use core::time::Duration;

use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::types::CloseReason;

/// How long a node without a leader keeps its idle remote clients.
const LEADERLESS_TIMEOUT: Duration = Duration::from_secs(5);

impl Engine {
    /// Accepts or disconnects remote clients and observers, and drops their outdated scans.
    #[inline]
    pub(in crate::engine) fn admit_clients(&mut self) {
        let leaderless_for = self.clients.leaderless_for(self.raft.leader().is_some(), self.now);
        self.expire_scans();
        let refusal = self.refusal_of_clients();
        // Only a cluster with discovery has observers.
        if self.autopilot.discovery.is_some() {
            self.admit_observers(refusal.clone());
        }
        self.admit_remote_clients(refusal, leaderless_for);
    }

    /// Drops the scans that were not continued in time, or that keep too much of earlier states in memory.
    #[inline]
    fn expire_scans(&mut self) {
        let max_pinned_bytes =
            || self.state.quota.in_force().unwrap_or(0).max(self.settings.limits.buffer_bytes);
        self.clients.expire(self.now, &self.state.kv, max_pinned_bytes);
    }

    /// Returns why this node serves neither clients nor observers. `None` means that it is a member that takes part in its cluster.
    #[inline]
    fn refusal_of_clients(&self) -> Option<CloseReason> {
        match &self.phase {
            Phase::Serving | Phase::HandingOver(_) if self.is_member() && !self.observer.is_active() => None,
            Phase::Opening(_) | Phase::Serving | Phase::HandingOver(_) => Some(CloseReason::NotServing),
            Phase::Stopping { .. } | Phase::Stopped | Phase::Halted(_) | Phase::Damaged(..) => {
                Some(CloseReason::Stopping)
            }
        }
    }

    /// Serves observers while this member keeps up with a leader. Unlike remote clients, they stay during a handover.
    fn admit_observers(&mut self, mut refusal: Option<CloseReason>) {
        let lags = self.peer_facts.is_lagging(&self.own.id, &self.raft);
        // This call also records the times by which it judges, so it is made even if there is a refusal.
        let is_fit = self.feeds.update_fitness(lags, self.now, self.settings.election_timeout);
        if refusal.is_none() && !is_fit {
            refusal = Some(CloseReason::NotServing);
        }
        self.transport.serve_observers(refusal);
    }

    /// Applies the table at the top of this file.
    #[inline]
    fn admit_remote_clients(&mut self, refusal: Option<CloseReason>, leaderless_for: Duration) {
        if self.is_handing_over() {
            // The node is about to stop, so its clients move now.
            self.transport.serve_clients(Some(CloseReason::Stopping));
        } else if refusal.is_some() {
            self.transport.serve_clients(refusal);
        } else if leaderless_for < self.settings.election_timeout {
            // There is a leader, or an ordinary election is about to bring one.
            self.transport.serve_clients(None);
        } else if leaderless_for < LEADERLESS_TIMEOUT {
            // Clients that wait for an answer may get it elsewhere. Idle ones stay through the election, because their handshakes
            // would cost the next leader its time.
            let waiting = self.clients.waiting_clients_if_few(&self.transport);
            self.transport.serve_fewer_clients(&waiting, CloseReason::NotServing);
        } else {
            // This node may be cut off from the majority.
            self.transport.serve_clients(Some(CloseReason::NotServing));
        }
    }
}
