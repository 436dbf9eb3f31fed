//! Decides in each turn whether this node serves remote clients and observers. A client that is
//! disconnected looks for another node.
//!
//! | This node | Remote clients |
//! |---|---|
//! | is not a member, or stops | are all disconnected |
//! | has had contact with its cluster within two election timeouts, also if it hands over | are served |
//! | has had none for longer | are told so, and new ones wait (`transport/clients/contact.rs`) |
//! | has had none for its patience and [`IDLE_CLIENTS_STAY`] | are all disconnected |
//!
//! Contact counts only while the node can serve (`raft/liveness/contact.rs`). Observers stay for
//! longer, since an observer that moves may have to copy the state again.

use alloc::vec::Vec;
use core::time::Duration;

use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::mutants::{Mutant, is};
use crate::types::{CloseReason, ConnId};

/// The election timeouts without contact after which a client that waits had better ask another
/// node. An ordinary election takes no longer.
const CLIENT_TIMEOUTS: u32 = 2;

/// The same for an observer.
const OBSERVER_TIMEOUTS: u32 = 4;

/// How long a node keeps its remote clients after it has given up on its leader. Those that only
/// read locally have no other reason to leave.
const IDLE_CLIENTS_STAY: Duration = Duration::from_secs(5);

impl Engine {
    /// Accepts or disconnects remote clients and observers, and drops their outdated scans.
    #[inline]
    pub(in crate::engine) fn admit_clients(&mut self) {
        let out_of_contact = self.raft.time_out_of_contact();
        self.expire_scans();
        let refusal = self.refusal_of_clients();
        // Only a cluster with discovery has observers.
        if self.autopilot.discovery.is_some() {
            self.admit_observers(refusal.clone(), out_of_contact);
        }
        if self.is_handing_over() && is(Mutant::EndingNodeRefusesClients) {
            self.transport.serve_clients(Some(CloseReason::Stopping));
            return;
        }
        if refusal.is_some() || out_of_contact.is_zero() {
            self.transport.serve_clients(refusal);
        } else {
            self.admit_without_contact(out_of_contact);
        }
    }

    /// Drops the scans that were not continued in time, or that keep too much of earlier states in
    /// memory.
    #[inline]
    fn expire_scans(&mut self) {
        let max_pinned_bytes =
            || self.state.quota.in_force().unwrap_or(0).max(self.settings.limits.buffer_bytes);
        self.clients.expire(self.now, &self.state.kv, max_pinned_bytes);
    }

    /// Returns why this node serves neither clients nor observers. `None` means that it is a member
    /// that takes part in its cluster.
    #[inline]
    fn refusal_of_clients(&self) -> Option<CloseReason> {
        match &self.phase {
            Phase::Serving | Phase::HandingOver(_)
                if self.is_member() && !self.observer.is_active() =>
            {
                None
            }
            Phase::Serving if self.waits_for_init() => Some(CloseReason::NoCluster),
            Phase::Opening(_) | Phase::Serving => Some(CloseReason::NotServing),
            Phase::HandingOver(_)
            | Phase::Stopping { .. }
            | Phase::Stopped
            | Phase::Halted(_)
            | Phase::Damaged(..) => Some(CloseReason::Stopping),
        }
    }

    /// Serves observers while this member keeps up with a leader.
    fn admit_observers(&mut self, refusal: Option<CloseReason>, out_of_contact: Duration) {
        let timeout = self.settings.election_timeout;
        let lags = self.peer_facts.is_lagging(&self.own.id, &self.raft);
        // This call also records the times by which it judges, so it is made even if there is a
        // refusal.
        let is_fit = self.feeds.update_fitness(lags, self.now, timeout);
        if refusal.is_some() || !is_fit {
            self.transport.serve_observers(refusal.or(Some(CloseReason::NotServing)));
        } else if out_of_contact.is_zero() || out_of_contact < timeout * OBSERVER_TIMEOUTS {
            self.transport.serve_observers(None);
        } else {
            // This member is still patient with its leader. An observer in the middle of a snapshot
            // would lose its copy.
            let may_move = |conn: &ConnId| {
                self.transport.clients.is_observer(*conn) && !self.feeds.has_transfer_to(*conn)
            };
            let waiting: Vec<ConnId> = self.clients.waiting().filter(may_move).collect();
            self.transport.serve_fewer_observers(&waiting, CloseReason::NotServing);
        }
    }

    /// Applies the table at the top of this file, at a member whose contact with its cluster is
    /// late.
    #[inline(never)]
    fn admit_without_contact(&mut self, out_of_contact: Duration) {
        if out_of_contact < self.settings.election_timeout * CLIENT_TIMEOUTS {
            self.transport.serve_clients(None);
        } else if out_of_contact < self.raft.patience() + IDLE_CLIENTS_STAY {
            let is_client = |conn: &ConnId| !self.transport.clients.is_observer(*conn);
            let waiting: Vec<ConnId> = self.clients.waiting().filter(is_client).collect();
            // While a majority elects a leader, no other node is better.
            self.transport.serve_without_contact(&waiting, !self.raft.is_majority_electing());
        } else {
            // This node may be cut off from the majority.
            self.transport.serve_clients(Some(CloseReason::NotServing));
        }
    }
}
