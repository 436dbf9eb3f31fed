//! The checks that let a cluster come into being, and keep its membership in order.
//!
//! With *fixed members*, the settings list the nodes, and they bootstrap the cluster together
//! (`bootstrap.rs`). With *discovery*, nodes find each other through DNS, and the *autopilot* of
//! each node bootstraps the cluster and manages its members.

use crate::bootstrap::BootstrapStatus;
use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::engine::parts::parts;
use crate::io::{Effect, Event};
use crate::raft::ByName;
use crate::transport::{PeerState, Service};

impl Engine {
    /// Decides whether this node may take part in the bootstrap of a cluster with fixed members.
    /// With discovery, the autopilot decides.
    #[inline]
    pub(in crate::engine) fn check_bootstrap(&mut self) {
        if !self.raft.is_bootstrapped() && self.autopilot.discovery.is_none() {
            self.allow_or_forbid_bootstrap();
        }
    }

    /// Does the same, and starts the cluster if `init` has permitted that and it is up to this
    /// node. That closes all links, so it must not happen while one delivers a message.
    #[inline]
    pub(in crate::engine) fn bootstrap_if_permitted(&mut self) {
        if !self.raft.is_bootstrapped() && self.autopilot.discovery.is_none() {
            self.allow_or_forbid_bootstrap();
            let may_found = matches!(self.phase, Phase::Serving) && !self.recovery.is_under_way();
            if let Some(voters) = self.raft.voters_to_found().filter(|_| may_found) {
                self.found_empty_cluster(voters);
            }
        }
    }

    #[cold]
    fn allow_or_forbid_bootstrap(&mut self) {
        let status = self.bootstrap_status();
        if self.has_peer_in_other_cluster() {
            // Our genesis is uncommitted, and that of the peer is committed, so drop ours.
            self.raft.drop_bootstrap();
        }
        // A node that was reset may have belonged to a cluster before, and one that joins expects
        // an existing cluster.
        let is_blank = !self.admission.is_reset && !self.settings.joins;
        self.raft.allow_bootstrap(match is_blank && status == BootstrapStatus::Allowed {
            false => ByName::Nobody,
            true if self.bootstrap.needs_init() => ByName::LowestId,
            true => ByName::Anybody,
        });
        if let BootstrapStatus::NeedsInit(why) = status
            && is_blank
            && self.bootstrap.has_searched(self.now)
            && !core::mem::replace(&mut self.inits.is_need_reported, true)
        {
            self.effects.push_back(Effect::Event(Event::Obstacle { why }));
        }
    }

    /// Returns what the bootstrap of fixed members waits for.
    pub(super) fn bootstrap_status(&self) -> BootstrapStatus {
        self.bootstrap.check(self.now, self.transport.peers(), self.inits.is_asked_anywhere())
    }

    /// Returns `true` if the log has a genesis (the first entry, with the cluster id), and a peer
    /// belongs to another cluster.
    fn has_peer_in_other_cluster(&self) -> bool {
        let Some(genesis) = self.raft.log().genesis() else { return false };
        self.transport.peers().any(|peer| match peer.state {
            PeerState::InCluster(cluster) => cluster != genesis.cluster,
            _ => false,
        })
    }

    /// Keeps the way to the leader open: around a disk that hangs, a silent link, and a broken one.
    /// This has no timer, and runs in the first turn after it is due.
    #[inline(never)]
    pub(in crate::engine) fn check_routes(&mut self) {
        if let Some((leader, index)) = self.raft.held_in_memory() {
            let holds = Service::Holds { term: self.raft.term(), index };
            self.transport.send_service(leader, holds, &[]);
        }
        self.silent_links.check(parts!(self), &self.distances);
        self.broken_links.check(parts!(self), &mut self.slow_leaders);
        let next = self.now + self.settings.heartbeat / 2;
        self.check_routes_at = self.broken_links.deadline().map_or(next, |at| at.min(next));
    }

    /// Advances the handover, and runs the periodic checks of the autopilot, which manages the
    /// members under discovery.
    ///
    /// The checks are due twice in a heartbeat interval. They have no timer, and run in the first
    /// turn after they are due.
    #[inline(never)]
    pub(in crate::engine) fn check_autopilot(&mut self) {
        let is_handover_done = self.autopilot.continue_handover(parts!(self), &self.observer);
        if is_handover_done && let Some(handover) = self.phase.handover() {
            self.begin_stop(handover.stop_requests.clone());
        }
        if self.phase.takes_part() {
            let may_observe = !self.is_handing_over() && !self.recovery.is_under_way();
            if !self.recovery.is_founding()
                && let Some(voters) =
                    self.autopilot.bootstrap_if_allowed(parts!(self), &self.observer)
            {
                self.found_empty_cluster(voters);
            }
            let parts = parts!(self);
            // A node that is storing a snapshot makes progress as long as it keeps issuing disk
            // operations.
            let disk_ops_so_far = self.disk.next_op;
            self.autopilot.report_catch_up_progress(parts, disk_ops_so_far);
            // A node becomes an observer, which follows the log without being a member, if the
            // cluster has no room for another member.
            self.observer.start_observing_if_needed(parts, may_observe);
            self.autopilot.manage_members_and_probes(parts, &self.observer);
        }
        self.autopilot.schedule_check(self.now + self.settings.heartbeat / 2, &self.phase);
    }
}
