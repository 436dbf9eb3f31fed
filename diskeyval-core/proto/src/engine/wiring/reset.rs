//! Resets a node within its process: its files are quarantined, and it starts again with a new
//! incarnation and an empty log.
//!
//! That happens to a node with damaged files (`disk/damaged.rs` has the rules), and to a replica
//! whose cluster is gone.

use alloc::boxed::Box;

use crate::bootstrap::Bootstrap;
use crate::engine::Engine;
use crate::engine::disk::damaged::{NextIncarnation, take_reset_permission};
use crate::engine::disk::opening::{Opener, new_storage_identity};
use crate::engine::own::Phase;
use crate::engine::parts::parts;
use crate::engine::peers::announced::Announced;
use crate::io::{Effect, Event};
use crate::kv::Machine;
use crate::mutants::{Mutant, is};
use crate::raft::Raft;
use crate::requests::PendingRequests;
use crate::snapshot::Snapshots;
use crate::store::{Opening, Origin};
use crate::types::{
    CloseReason, ClusterId, Damage, Decision, Fault, Incarnation, Refusal, StorageFault,
    StorageKind,
};

impl Engine {
    /// Returns the settings of a node with discovery.
    pub(crate) fn replica_settings(&self) -> Option<&crate::Settings> {
        self.autopilot.settings.as_deref()
    }

    /// Stops taking part in the cluster. The cluster id comes from the superblock.
    pub(super) fn enter_damaged_state(
        &mut self,
        damage: Damage,
        cluster: Option<ClusterId>,
        next_incarnation: Box<NextIncarnation>,
    ) {
        let fault = Fault::Storage(StorageFault::Damaged(damage.clone()));
        self.close_requests(&Refusal::Damaged(damage.clone()), Some(&fault));
        self.effects.push_back(Effect::Event(Event::Damaged(damage.clone())));
        self.transport.set_ready_as_damaged(self.own.incarnation, cluster);
        self.enter_phase(Phase::Damaged(damage, next_incarnation));
        if is(Mutant::BeginsAnewUnasked) {
            self.restart_damaged(Opening::reset);
        }
    }

    /// Resets a damaged node if a leader has permitted that, unless the node is recovering alone.
    pub(in crate::engine) fn reset_if_permitted(&mut self) {
        let is_permitted = take_reset_permission(&mut self.transport);
        if is_permitted && self.recovery.recoverer.is_none() {
            self.restart_damaged(Opening::reset);
        }
    }

    /// Resets a replica that no cluster needs: its files are damaged, or its cluster is gone.
    #[cold]
    pub(in crate::engine) fn reset_outsider(&mut self) {
        if self.phase.is_damaged() {
            return self.restart_damaged(Opening::reset);
        }
        let Some(settings) = self.autopilot.settings.as_deref().cloned() else { return };
        parts!(self).report_decision(Decision::SetsDataAside);
        self.observer.leave_observed_cluster(parts!(self));
        self.snapshots
            .close(&Refusal::NoQuorum { why: "the cluster is gone".into() }, &mut self.requests);
        let prng = self.transport.fork_prng();
        self.restart(Box::new(NextIncarnation { settings, prng }), Opening::reset);
        self.transport.forget_cluster();
    }

    /// Restarts a damaged node. Its requests ended when the damage was found.
    pub(super) fn restart_damaged(&mut self, open: fn(Origin, u64) -> Opening) {
        let Phase::Damaged(_, next_incarnation) = &mut self.phase else { return };
        let next_incarnation = next_incarnation.clone();
        // Answers that are already decided still have to be sent.
        while let Some((asker, answer)) = self.requests.next_answer() {
            self.route_answer(asker, answer);
        }
        self.observer.end_feed(parts!(self), &CloseReason::Starting);
        let metrics = self.requests.metrics;
        self.requests = PendingRequests::new(&next_incarnation.settings);
        self.requests.metrics = metrics;
        self.requests.wake(self.now);
        self.restart(next_incarnation, open);
    }

    /// Restarts the node within this process, with a new boot id. `open` either resets the
    /// directory, or opens what a recovery has left there. Its second argument is the number of the
    /// next disk operation.
    fn restart(
        &mut self,
        mut next_incarnation: Box<NextIncarnation>,
        open: fn(Origin, u64) -> Opening,
    ) {
        let NextIncarnation { settings, prng } = &mut *next_incarnation;
        let incarnation = Incarnation::new(prng.next_u128(), settings.level());
        let origin = new_storage_identity(settings, incarnation, prng);
        self.own.boot = prng.next_u128();
        self.own.incarnation = incarnation;
        self.raft = Raft::new(settings, incarnation, prng.fork());
        self.state.kv = Machine::default();
        self.bootstrap = Bootstrap::new(settings);
        self.snapshots = Snapshots::new(settings);
        self.snapshots.wake(self.now);
        self.reported.restart();
        self.admission = Default::default();
        self.announced = Announced::new(settings);
        self.revision_ages = Default::default();
        self.peer_facts = Default::default();
        self.rosters = Default::default();
        self.slow_leaders = Default::default();
        self.distances = Default::default();
        self.far_updates = Default::default();
        #[cfg(any(test, feature = "inspect"))]
        {
            self.disk.records_at_open = None;
        }
        self.transport.restart(self.own.boot, CloseReason::Starting);
        if settings.storage == StorageKind::Memory {
            self.transport.set_ready(incarnation);
            return self.start_timers();
        }
        let mut opening = open(origin, self.disk.next_op);
        opening.wake(self.now);
        self.enter_phase(Phase::Opening(Box::new(Opener::new(opening, next_incarnation))));
    }

    /// Reports a completed reset.
    pub(super) fn report_reset_if_any(&mut self) {
        let Phase::Opening(opener) = &mut self.phase else { return };
        let Some(reset) = opener.opening.take_completed_reset() else { return };
        // A recovery has its own report.
        if !reset.goes_on {
            let event = Event::BegunAnew { set_aside: reset.set_aside, under: reset.under };
            self.effects.push_back(Effect::Event(event));
        }
    }
}
