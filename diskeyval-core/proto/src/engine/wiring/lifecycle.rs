//! How a node starts, stops and halts.
//!
//! The process of a node goes through these [phases](Phase):
//!
//! ```text
//! Opening ──> Serving ──> HandingOver ──> Stopping ──> Stopped
//!  │   ^         └───────────────────────────^
//!  v   │
//! Damaged
//! ```
//!
//! - `Opening` reads and verifies the directory. A memory-only node begins in `Serving`.
//! - `HandingOver` waits until the cluster can do without this node. A node goes through it if it
//!   leaves the cluster, or if it uses *discovery*, with which nodes find each other through DNS
//!   and manage the membership themselves.
//! - `Stopping` ends the leases that the embedding program holds on keys, transfers leadership, and
//!   makes the log durable.
//! - `Damaged` waits for a reset (`reset.rs`) or a recovery (`recovery.rs`), and then opens the
//!   directory again. A reset can also lead from `Serving` back to `Opening`.
//!
//! A fault that endangers the guarantees of the node leads from any phase to `Halted`.
//! [`Phase::leads_to`] lists all transitions.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::bootstrap::Bootstrap;
use crate::config::Settings;
use crate::engine::Engine;
use crate::engine::autopilot::Autopilot;
use crate::engine::clients::Clients;
use crate::engine::disk::Disk;
use crate::engine::disk::damaged::NextIncarnation;
use crate::engine::disk::opening::{Opener, new_storage_identity};
use crate::engine::observer::Feeds;
use crate::engine::own::{Admission, EngineSettings, Own, Phase};
use crate::engine::parts::parts;
use crate::engine::peers::announced::Announced;
use crate::engine::state::State;
use crate::engine::state::applying::Applying;
use crate::engine::state::reported::Reported;
use crate::engine::wiring::recovery::Recovery;
use crate::fleet::handover::Departure;
use crate::io::{Answer, Effect};
use crate::kv::Machine;
use crate::prng::{Prng, Seed};
use crate::raft::Raft;
use crate::requests::{AdminRequests, PendingRequests};
use crate::snapshot::Snapshots;
use crate::store::Opening;
use crate::transport::Transport;
use crate::types::{
    Asker, CloseReason, Doubt, Error, Fault, Incarnation, Instant, Refusal, StorageFault,
    StorageKind,
};

// Starting.
impl Engine {
    /// Opens a node. All random numbers come from `seed`, including the incarnation, so a real node
    /// needs a new seed at each start. The first turn is due at once.
    ///
    /// If the configuration has `persistence`, the node first reads its directory
    /// ([`Effect::Disk`](crate::Effect::Disk)). Until that is complete and verified, it accepts no
    /// connections ([`Standing::Opening`](crate::Standing::Opening)).
    pub fn open(settings: Settings, seed: Seed) -> Engine {
        Engine::open_with(settings, Prng::new(seed))
    }

    /// Opens a node that draws its random numbers from `prng`.
    pub(in crate::engine) fn open_with(settings: Settings, mut prng: Prng) -> Engine {
        // The incarnation is the random id of a node's data. If the directory has one already, that
        // replaces this new one.
        let incarnation = Incarnation::new(prng.next_u128(), settings.level());
        let mut engine = Engine::with_empty_state(&settings, incarnation, &mut prng);
        if settings.storage == StorageKind::Disk {
            engine.transport.set_not_ready(CloseReason::Starting);
            // What the store writes into a new directory, and expects in an existing one.
            let identity = new_storage_identity(&settings, incarnation, &mut prng);
            // With discovery, the node may never become a member, so its log may stay empty. Little
            // space is preallocated then.
            let opening = Opening::new(identity).may_stay_empty(settings.discovery.is_some());
            // If the directory is damaged, a reset needs these to start the node again with new
            // data.
            let next_incarnation = NextIncarnation { settings, prng };
            let opener = Opener::new(opening, next_incarnation);
            engine.enter_phase(Phase::Opening(Box::new(opener)));
        }
        engine
    }

    /// Creates all parts of a node, with an empty log and no keys, in the phase `Serving`.
    fn with_empty_state(settings: &Settings, incarnation: Incarnation, prng: &mut Prng) -> Engine {
        // The boot id distinguishes this process run from other runs with the same incarnation.
        let boot = prng.next_u128();
        Engine {
            own: Own::new(settings, incarnation, boot),
            settings: EngineSettings::new(settings),
            now: Instant::ZERO,
            has_begun: false,
            raft: Raft::new(settings, incarnation, prng.fork()),
            transport: Transport::new(settings, incarnation, boot, prng.fork()),
            state: State::new(&settings.limits),
            requests: PendingRequests::new(settings),
            bootstrap: Bootstrap::new(settings),
            inits: Default::default(),
            autopilot: Autopilot::new(settings),
            observer: Default::default(),
            decisions: VecDeque::new(),
            feeds: Feeds::new(settings),
            snapshots: Snapshots::new(settings),
            admin: AdminRequests::default(),
            clients: Clients::default(),
            recovery: Recovery::default(),
            admission: Admission::default(),
            reported: Reported::default(),
            announced: Announced::new(settings),
            disk: Disk::default(),
            phase: Phase::Serving,
            effects: VecDeque::new(),
            peer_facts: Default::default(),
            slow_leaders: Default::default(),
            silent_links: Default::default(),
            broken_links: Default::default(),
            check_routes_at: Instant::ZERO,
            distances: Default::default(),
            far_updates: Default::default(),
            lock_queues: Default::default(),
            revision_ages: Default::default(),
            rosters: Default::default(),
            surveys: Default::default(),
            applying: Applying::new(settings),
        }
    }

    /// Changes the phase, and returns the previous one. No other function changes it.
    pub(super) fn enter_phase(&mut self, next: Phase) -> Phase {
        debug_assert!(self.phase.leads_to(&next), "no node goes from {:?} to {next:?}", self.phase);
        // With discovery, the node tells others that it is ending, so that no leader admits it.
        if next.is_ending()
            && let Some(discovery) = self.transport.discovery_mut()
        {
            discovery.placement.is_ending = true;
        }
        core::mem::replace(&mut self.phase, next)
    }

    /// Starts the timers of consensus and bootstrap, once the node has its log.
    pub(in crate::engine) fn start_timers(&mut self) {
        self.has_begun = true;
        self.raft.begin(self.now);
        self.bootstrap.begin(self.now);
        #[cfg(any(test, feature = "inspect"))]
        self.disk.records_at_open.get_or_insert_with(|| self.raft.durable_records());
    }

    /// Passes the stored log to Raft, if the directory has been read and verified. Called after
    /// each disk operation of `Opening`.
    pub(super) fn continue_opening(&mut self) {
        let Phase::Opening(opener) = &mut self.phase else { return };
        let end_of_snapshot = opener.base();
        match self.raft.open(&mut opener.opening, end_of_snapshot) {
            // More disk operations have to complete first. The last one writes the end of the log
            // again, since a crashed run may have left it only in the cache of the operating
            // system.
            None => {}
            Some(Ok(stored)) => self.finish_opening(stored.incarnation, stored.is_reset),
            // The files hold a log that no run can have written.
            Some(Err(why)) => {
                let fault = opener.opening.log_is_wrong(&why);
                self.on_opening_fault(fault);
            }
        }
    }

    /// Begins to serve with what the directory holds. `is_reset` means that this storage has
    /// replaced damaged storage.
    fn finish_opening(&mut self, incarnation: Incarnation, is_reset: bool) {
        #[cfg(any(test, feature = "inspect"))]
        {
            self.disk.records_at_open = Some(self.raft.durable_records());
        }
        let Phase::Opening(opener) = self.enter_phase(Phase::Serving) else { return };
        if let Some(snapshot) = opener.snapshot {
            self.restore_keys(snapshot.machine);
        }
        self.own.incarnation = incarnation;
        // A node that was reset may have belonged to a cluster before, so it must not bootstrap
        // one.
        self.admission.is_reset = is_reset;
        self.snapshots.resume_after_opening(&self.raft, &self.state.kv);
        self.accept_connections(incarnation);
        self.begin_lookout_if_needed(&opener.next_incarnation.settings);
        // The members in the snapshot count as applied: they tell whether this node is admitted.
        self.on_members_applied();
        self.start_timers();
    }

    /// Takes over the state machine from the stored snapshot.
    fn restore_keys(&mut self, kv: Machine) {
        self.state.kv = kv;
        // Keys expire by a replicated time, which goes on from that of the snapshot.
        self.state.clock.follow(&self.raft, &self.state.kv);
        // The program has had no change events for these keys, so it is told to read them again.
        self.reported.is_resync_due = true;
    }

    /// Lets the transport connect to other nodes, under the stored identity.
    fn accept_connections(&mut self, incarnation: Incarnation) {
        // The first handshake must already contain the cluster id.
        self.set_cluster_and_version();
        self.transport.set_ready(incarnation);
        // Discovery also tries the addresses that the log names, beside those from DNS.
        if let Some(discovery) = self.transport.discovery_mut() {
            discovery
                .set_addresses_from_log(self.raft.addresses_in_log().cloned().collect(), self.now);
        }
    }

    /// Handles a directory that cannot be opened. With damaged files, the node waits for a reset.
    /// Any other fault halts it.
    pub(super) fn on_opening_fault(&mut self, fault: StorageFault) {
        let Phase::Opening(opener) = &self.phase else { return };
        if let Some(stored) = opener.opening.incarnation() {
            self.own.incarnation = stored;
        }
        match fault {
            StorageFault::Damaged(damage) => {
                self.enter_damaged_state(
                    damage,
                    opener.opening.cluster(),
                    opener.next_incarnation.clone(),
                );
            }
            fault => self.halt(Fault::Storage(fault)),
        }
    }
}

// Stopping and halting.
impl Engine {
    /// Handles a request to stop, or to leave the cluster. `asker` gets its answer once the node
    /// has stopped.
    pub(in crate::engine) fn on_stop_request(&mut self, asker: Asker, departure: Departure) {
        match &mut self.phase {
            Phase::Serving => {
                // A node that leaves, or uses discovery, may have to hand its role over first. The
                // autopilot, which manages the membership, decides that. `parts!` lends it the
                // other parts of the engine.
                let handover =
                    self.autopilot.begin_handover(parts!(self), &self.observer, asker, departure);
                if let Some(handover) = handover {
                    self.enter_phase(Phase::HandingOver(Box::new(handover)));
                } else {
                    self.begin_stop(alloc::vec![asker]);
                }
            }
            // The node is ending already. All requests to stop are answered together.
            Phase::HandingOver(handover) => handover.stop_requests.push(asker),
            Phase::Stopping { stop_requests, .. } => stop_requests.push(asker),
            Phase::Opening(_) => {
                self.close_requests(&Refusal::Stopped, None);
                self.shut_down(Phase::Stopped);
                self.requests.answer(asker, Answer::Stopped);
            }
            // The requests were closed when this phase began. Since then, a damaged node may have
            // begun to recover or to observe.
            Phase::Halted(_) | Phase::Damaged(..) => {
                self.recovery.close(Error::Unknown(Doubt::Stopped), &mut self.requests);
                self.observer.end_feed(parts!(self), &CloseReason::Stopping);
                self.shut_down(Phase::Stopped);
                self.requests.answer(asker, Answer::Stopped);
            }
            Phase::Stopped => self.requests.answer(asker, Answer::Stopped),
        }
    }

    /// Begins to end the leases on the program's keys, and to transfer leadership. The phase
    /// `Stopping` takes at most one election timeout. `stop_requests` are answered at its end.
    pub(super) fn begin_stop(&mut self, stop_requests: Vec<Asker>) {
        let timeout = self.settings.election_timeout;
        // The leases get half of the time. The other half is for the log.
        let are_leases_ending = self.requests.end_leases(self.now + timeout / 2);
        if are_leases_ending {
            // The writes that revoke the leases have to go out first: a leader takes no writes
            // while it transfers leadership.
            self.send_requests();
        }
        // A leader appends the current replicated time, the clock of expiring keys, so that the
        // next leader continues from there.
        self.state.clock.write_time(&self.settings, &mut self.raft, &self.state.kv);
        // This does nothing unless the node leads.
        self.raft.transfer_leadership();
        self.enter_phase(Phase::Stopping { stop_requests, give_up_at: self.now + timeout });
    }

    /// Stops the node once its leases have ended, its leadership is transferred and its log is
    /// durable, or at `give_up_at`.
    pub(in crate::engine) fn finish_stop(&mut self) {
        let Phase::Stopping { give_up_at, .. } = &self.phase else { return };
        let may_wait = self.now < *give_up_at;
        if may_wait && (self.raft.is_transferring_leadership() || self.requests.are_leases_ending())
        {
            return;
        }
        // The seal marks the end of the log on the disk.
        self.raft.seal();
        if may_wait && !self.raft.store().is_sealed() {
            return;
        }
        self.close_requests(&Refusal::Stopped, None);
        self.shut_down(Phase::Stopped);
    }

    /// Halts the node if its store or Raft has recorded a fault.
    pub(in crate::engine) fn halt_on_fault(&mut self) {
        if let Some(fault) = self.raft.store().fault() {
            self.halt(Fault::Storage(fault.clone()));
        } else if let Some(fault) = self.raft.fault() {
            self.halt(fault.clone());
        }
    }

    /// Ends all requests and connections at once, and reports the fault to the driver.
    pub(super) fn halt(&mut self, fault: Fault) {
        self.close_requests(&Refusal::Halted(fault.clone()), Some(&fault));
        self.shut_down(Phase::Halted(fault.clone()));
        self.effects.push_back(Effect::Halt { fault });
    }

    /// Ends all pending requests, except for the requests to stop.
    ///
    /// Each part refuses its requests that cannot have taken effect. For the others, the outcome is
    /// unknown, because of `fault` or else the stop.
    pub(super) fn close_requests(&mut self, refusal: &Refusal, fault: Option<&Fault>) {
        self.requests.close(fault);
        self.observer.end_feed(parts!(self), &CloseReason::Stopping);
        self.state.close_watches(refusal, &mut self.requests);
        self.close_surveys(refusal);
        self.snapshots.close(refusal, &mut self.requests);
        self.admin.close(refusal, &mut self.requests);
        let doubt = fault.map_or(Doubt::Stopped, |fault| Doubt::Halted(fault.clone()));
        self.inits.close(refusal, &doubt, &mut self.requests);
        self.recovery.close(Error::Unknown(doubt), &mut self.requests);
    }

    /// Enters `Stopped` or `Halted`: closes all connections, and answers the requests to stop.
    fn shut_down(&mut self, final_phase: Phase) {
        self.transport.stop();
        let previous = self.enter_phase(final_phase);
        for asker in previous.into_stop_requests() {
            self.requests.answer(asker, Answer::Stopped);
        }
    }
}
