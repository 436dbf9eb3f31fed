//! How a node starts, stops and halts, and how another state or other storage replaces its own.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::ToString;
use alloc::vec::Vec;

use crate::bootstrap::{Bootstrap, BootstrapStatus};
use crate::engine::Engine;
use crate::engine::autopilot::Autopilot;
use crate::engine::clients::Clients;
use crate::engine::disk::Disk;
use crate::engine::disk::damaged::{NextIncarnation, take_reset_permission};
use crate::engine::disk::opening::{Opener, origin};
use crate::engine::observer::Feeds;
use crate::engine::own::{EngineSettings, Own, OwnSeat, Phase};
use crate::engine::parts::parts;
use crate::engine::peers::announced::Announced;
use crate::engine::state::State;
use crate::engine::state::reported::Reported;
use crate::engine::wiring::recovery::{Recovery, check_healthy, nothing, restored, whole_state, why_nothing};
use crate::fleet::handover::Departure;
use crate::io::{Answer, DiskDone, DiskError, Effect, Event, Input, Request};
use crate::kv::{Backup, Machine, Snapshot};
use crate::mutants::{Mutant, is};
use crate::offline::{NoRecovery, Recoverer};
use crate::prng::{Prng, Seed};
use crate::raft::Raft;
use crate::requests::{AdminRequests, PendingRequests};
use crate::snapshot::Snapshots;
use crate::store::{Opening, Origin};
use crate::transport::{PeerState, Transport};
use crate::types::{
    Asker, CloseReason, ClusterId, Damage, Doubt, Error, Fault, Incarnation, Instant, OpId, Owner, Refusal,
    Settings, StorageFault, StorageKind,
};

impl Engine {
    /// Opens a node. All random numbers come from `seed`, including the incarnation, so a real node needs a
    /// new seed at each start. The first turn is due at once.
    ///
    /// If the configuration has `persistence`, the node first reads its directory
    /// ([`Effect::Disk`](crate::Effect::Disk)). Until that is complete and verified, it accepts no
    /// connections ([`Standing::Opening`](crate::Standing::Opening)).
    pub fn open(settings: Settings, seed: Seed) -> Engine {
        Engine::open_with(settings, Prng::new(seed))
    }

    pub(in crate::engine) fn open_with(settings: Settings, mut prng: Prng) -> Engine {
        let incarnation = Incarnation::new(prng.next_u128(), settings.level());
        let mut engine = Engine::with(&settings, incarnation, &mut prng);
        if settings.storage == StorageKind::Disk {
            engine.transport.set_not_ready(CloseReason::Starting);
            let opening = Opening::new(origin(&settings, incarnation, &mut prng))
                .may_stay_empty(settings.discovery.is_some());
            engine.enter(Phase::Opening(Box::new(Opener::new(opening, NextIncarnation { settings, prng }))));
        }
        engine
    }

    fn with(settings: &Settings, incarnation: Incarnation, prng: &mut Prng) -> Engine {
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
            bootstrap: Bootstrap::new(settings.founding_grace),
            autopilot: Autopilot::new(settings),
            observer: Default::default(),
            decisions: VecDeque::new(),
            feeds: Feeds::new(settings),
            snapshots: Snapshots::new(settings),
            admin: AdminRequests::default(),
            clients: Clients::default(),
            recovery: Recovery::default(),
            seat: OwnSeat::default(),
            reported: Reported::default(),
            announced: Announced::default(),
            disk: Disk::default(),
            phase: Phase::Serving,
            effects: VecDeque::new(),
            peer_facts: Default::default(),
            slow_leaders: Default::default(),
            revision_ages: Default::default(),
            rosters: Default::default(),
            applying: crate::engine::state::applying::Applying::new(settings),
        }
    }

    /// Changes the phase, and returns the former one. No other function does.
    fn enter(&mut self, next: Phase) -> Phase {
        debug_assert!(self.phase.leads_to(&next), "no node goes from {:?} to {next:?}", self.phase);
        if next.is_ending()
            && let Some(replicas) = self.transport.replicas_mut()
        {
            replicas.placement.is_ending = true;
        }
        core::mem::replace(&mut self.phase, next)
    }

    /// Starts all timers except for those of the disk.
    pub(in crate::engine) fn begin(&mut self) {
        self.has_begun = true;
        self.raft.begin(self.now);
        self.bootstrap.begin(self.now);
        #[cfg(any(test, feature = "inspect"))]
        self.disk.found.get_or_insert_with(|| self.raft.durable_records());
    }

    /// Handles a completed disk operation.
    pub(in crate::engine) fn disk_done(&mut self, op: OpId, result: Result<DiskDone, DiskError>) {
        self.disk.times.done(op, self.now);
        let Phase::Opening(opener) = &mut self.phase else {
            let waited = self.raft.store_mut().done(op, result);
            return waited.into_iter().for_each(|took| self.raft.note_delay(took));
        };
        match opener.done(op, result) {
            Ok(()) => {
                self.report_reset();
                self.continue_opening();
            }
            Err(fault) => self.storage_is_unusable(fault),
        }
    }

    /// Completes the start once everything that was read is durable for this process run.
    fn continue_opening(&mut self) {
        let Phase::Opening(opener) = &mut self.phase else { return };
        let base = opener.base();
        match self.raft.open(&mut opener.opening, base) {
            None => {}
            Some(Ok(recalled)) => {
                #[cfg(any(test, feature = "inspect"))]
                {
                    self.disk.found = Some(self.raft.durable_records());
                }
                if let Phase::Opening(opener) = self.enter(Phase::Serving)
                    && let Some(snapshot) = opener.snapshot
                {
                    self.state.kv = snapshot.machine;
                    self.state.clock.follow(&self.raft, &self.state.kv);
                    self.reported.resync_pending = true;
                }
                self.own.incarnation = recalled.incarnation;
                self.seat.is_reset = recalled.is_reset;
                self.snapshots.recall(&self.raft, &self.state.kv);
                // The first hello must already contain the cluster id.
                self.note_cluster();
                self.transport.set_ready(recalled.incarnation);
                if let Some(replicas) = self.transport.replicas_mut() {
                    replicas.set_stored(self.raft.addresses_in_log().cloned().collect(), self.now);
                }
                self.members_applied();
                self.begin();
            }
            Some(Err(what)) => {
                let fault = opener.opening.log_is_wrong(&what);
                self.storage_is_unusable(fault);
            }
        }
    }

    /// The storage cannot be trusted: a damaged node waits for a reset permission, any other halts.
    fn storage_is_unusable(&mut self, fault: StorageFault) {
        let Phase::Opening(opener) = &self.phase else { return };
        self.own.incarnation = opener.opening.incarnation().unwrap_or(self.own.incarnation);
        match fault {
            StorageFault::Damaged(damage) => {
                self.enter_damaged_state(damage, opener.opening.cluster(), opener.next_incarnation.clone());
            }
            fault => self.halt(Fault::Storage(fault)),
        }
    }

    /// Rewrites what is corrupted on the disk.
    fn repair(&mut self) {
        if let Some(corruption) = self.raft.store_mut().take_corruption() {
            self.effects.push_back(Effect::Event(Event::Rotten(corruption)));
        }
        if self.snapshots.is_installing() {
            // The rewritten log would start after another snapshot than the log in memory.
            return;
        }
        let bytes = self.raft.log().bytes();
        if self.raft.store_mut().needs_rewriting(bytes) {
            self.raft.rewrite_log();
        }
    }

    /// Collects the next disk operations.
    pub(in crate::engine) fn take_disk_ops(&mut self) {
        if self.settings.storage == StorageKind::Memory {
            return;
        }
        let ops = match (&mut self.phase, &mut self.recovery.salvaging) {
            (Phase::Opening(opener), _) => opener.opening.take_ops(),
            (Phase::Damaged(..), Some(recoverer)) => recoverer.take_ops(),
            (Phase::Damaged(..), None) => return,
            (
                Phase::Serving
                | Phase::HandingOver(_)
                | Phase::Stopping { .. }
                | Phase::Stopped
                | Phase::Halted(_),
                _,
            ) => {
                self.repair();
                self.raft.store_mut().take_ops()
            }
        };
        self.disk.next_op = ops.last().map_or(self.disk.next_op, |(op, _)| op.0 + 1);
        self.disk.times.requested(&ops, self.now);
        self.effects.extend(ops.into_iter().map(|(op, what)| Effect::Disk { op, what }));
    }

    /// Stops the node. It hands its role over first if it leaves, or uses discovery.
    pub(in crate::engine) fn end(&mut self, asker: Asker, departure: Departure) {
        match &mut self.phase {
            Phase::Serving => {
                match self.autopilot.begin_handover(parts!(self), &self.observer, asker, departure) {
                    Some(ending) => drop(self.enter(Phase::HandingOver(Box::new(ending)))),
                    None => self.begin_stop(alloc::vec![asker]),
                }
            }
            Phase::HandingOver(ending) => ending.tickets.push(asker),
            Phase::Stopping { tickets, .. } => tickets.push(asker),
            Phase::Opening(_) => {
                self.close_requests(&Refusal::Stopped, None);
                self.close(Phase::Stopped);
                self.requests.answer(asker, Answer::Stopped);
            }
            // Only a recovery is left of its requests.
            Phase::Halted(_) | Phase::Damaged(..) => {
                self.recovery.close(Error::Unknown(Doubt::Stopped), &mut self.requests);
                self.observer.end_feed(parts!(self), &CloseReason::Stopping);
                self.close(Phase::Stopped);
                self.requests.answer(asker, Answer::Stopped);
            }
            Phase::Stopped => self.requests.answer(asker, Answer::Stopped),
        }
    }

    /// Runs the checks of the autopilot. Heartbeats, probes and the election timer cause enough turns for them.
    #[inline(never)]
    pub(in crate::engine) fn check_autopilot(&mut self) {
        if self.autopilot.continue_handover(parts!(self), &self.observer)
            && let Some(ending) = self.phase.handover()
        {
            self.begin_stop(ending.tickets.clone());
        }
        if self.phase.takes_part() {
            let may_observe = !self.is_handing_over() && !self.recovery.is_under_way();
            let node = parts!(self);
            self.autopilot.check_founding(node, &self.observer);
            self.autopilot.report_progress(node, self.disk.next_op);
            self.observer.check_observing(node, may_observe);
            self.autopilot.steer(node, &self.observer);
        }
        self.autopilot.schedule_check(self.now + self.settings.heartbeat / 2, &self.phase);
    }

    /// Ends the leases of the program, and transfers leadership. Both take an election timeout at most.
    fn begin_stop(&mut self, tickets: Vec<Asker>) {
        let timeout = self.settings.election_timeout;
        // The rest of the time is for the log.
        if self.requests.end_leases(self.now + timeout / 2) {
            // A leader takes no writes while it transfers leadership.
            self.send_requests();
        }
        self.state.clock.write_time(&self.settings, &mut self.raft, &self.state.kv);
        self.raft.hand_over();
        self.enter(Phase::Stopping { tickets, give_up_at: self.now + timeout });
    }

    /// Stops the node once its leases have ended, its leadership is transferred and its log is durable, or the time for that is
    /// over.
    pub(in crate::engine) fn finish_stop(&mut self) {
        let Phase::Stopping { give_up_at, .. } = &self.phase else { return };
        let patient = self.now < *give_up_at;
        if patient && (self.raft.is_handing_over() || self.requests.are_leases_ending()) {
            return;
        }
        self.raft.store_mut().seal();
        if patient && !self.raft.store().is_sealed() {
            return;
        }
        self.close_requests(&Refusal::Stopped, None);
        self.close(Phase::Stopped);
    }

    pub(in crate::engine) fn check_fault(&mut self) {
        let storage = self.raft.store().fault().cloned().map(Fault::Storage);
        let Some(fault) = storage.or_else(|| self.raft.fault().cloned()) else { return };
        self.halt(fault);
    }

    fn halt(&mut self, fault: Fault) {
        self.close_requests(&Refusal::Halted(fault.clone()), Some(&fault));
        self.close(Phase::Halted(fault.clone()));
        self.effects.push_back(Effect::Halt { fault });
    }

    /// Ends all requests, except for those to stop.
    fn close_requests(&mut self, refusal: &Refusal, fault: Option<&Fault>) {
        self.requests.close(fault);
        self.observer.end_feed(parts!(self), &CloseReason::Stopping);
        self.state.close_watches(refusal, &mut self.requests);
        self.snapshots.close(refusal, &mut self.requests);
        self.admin.close(refusal, &mut self.requests);
        let doubt = fault.map_or(Doubt::Stopped, |fault| Doubt::Halted(fault.clone()));
        self.recovery.close(Error::Unknown(doubt), &mut self.requests);
    }

    /// Enters a last phase: closes all connections, and answers the requests to stop.
    fn close(&mut self, last: Phase) {
        self.transport.stop();
        for ticket in self.enter(last).into_tickets() {
            self.requests.answer(ticket, Answer::Stopped);
        }
    }

    // Another state, or other members.

    #[inline(always)]
    pub(in crate::engine) fn note_cluster(&mut self) {
        let genesis = self.raft.log().genesis().filter(|_| self.raft.is_bootstrapped());
        if let Some(cluster) = genesis.map(|genesis| genesis.cluster) {
            self.transport.set_cluster(cluster);
            self.raft.store_mut().set_cluster(cluster);
        }
        self.transport.require_version(self.state.kv.level().protocol());
    }

    pub(in crate::engine) fn members_applied(&mut self) {
        // For a former observer, neither term nor leader has changed.
        self.slow_leaders.note_leader(parts!(self));
        let Some(members) = self.state.kv.members() else { return };
        if let Some(entry) = self.raft.configuration_at(self.state.kv.applied()) {
            self.transport.set_members(entry.index, members.clone());
        }
        self.snapshots.members_applied(&self.own.id, &self.raft, &self.state.kv);
        let named = members.names(&self.own.id, self.own.incarnation);
        if self.seat.admitted && !named {
            if members.has_replaced(&self.own.id, self.own.incarnation) {
                self.raft.fail(Fault::Superseded);
            }
            // A later entry may add the node again. If none does, the other members will report the
            // removal.
            self.seat.admitted = false;
            if members.member(&self.own.id).is_none() && self.observer.uplink().is_none() {
                self.requests.session_ended();
            }
        }
        if named {
            if self.seat.admit(self.state.kv.applied()) {
                self.effects.push_back(Effect::Event(Event::Admitted));
            }
            if self.observer.uplink().is_none() {
                self.requests.want_session();
            }
        }
        for peer in self.raft.damaged() {
            self.introduce_to_damaged(&peer);
        }
    }

    /// Handles messages about snapshots. An error means that the sender of the last message violated the
    /// protocol.
    #[cold]
    pub(in crate::engine) fn handle_snapshot_messages(&mut self) -> Result<(), CloseReason> {
        for word in self.raft.take_snapshot_messages() {
            if self.snapshots.receive_message(word, &mut self.raft, &mut self.state.kv, &mut self.requests)? {
                self.state_replaced();
            }
        }
        Ok(())
    }

    /// Passes an input to the observer, and installs the snapshots that it completes.
    #[cold]
    pub(in crate::engine) fn pass_to_observer(&mut self, input: Input) {
        let Some(conn) = self.observer.take_input(parts!(self), input) else { return };
        while let Some(snapshot) = self.observer.receive(parts!(self), conn) {
            self.transport.set_cluster(snapshot.genesis.cluster);
            if self.snapshots.install_fed(snapshot, &mut self.raft, &mut self.state.kv, &mut self.requests) {
                self.state_replaced();
            }
        }
    }

    /// Installs a snapshot that this node has made itself, once it is durable.
    fn install(&mut self, snapshot: Snapshot) {
        if self.snapshots.install(snapshot, &mut self.raft, &mut self.state.kv, &mut self.requests) {
            self.state_replaced();
        }
    }

    /// Lets this node found the cluster once its peers allow that.
    pub(in crate::engine) fn check_bootstrap(&mut self) {
        if self.raft.is_bootstrapped() || self.autopilot.discovery.is_some() {
            return;
        }
        let status = self.bootstrap.check(self.now, self.transport.peers());
        if let Some(own) = self.raft.log().genesis().map(|genesis| genesis.cluster)
            && self
                .transport
                .peers()
                .any(|peer| matches!(peer.state, PeerState::InCluster(other) if other != own))
        {
            self.raft.drop_bootstrap();
        }
        self.raft.allow_bootstrap(
            status == BootstrapStatus::Allowed && !self.seat.is_reset && !self.settings.joins,
        );
    }

    /// Continues to write snapshots to the disk.
    pub(in crate::engine) fn write_snapshots(&mut self) {
        if let Some(volume) = self.disk.volume {
            self.raft.store_mut().set_volume(volume, self.state.kv.snapshot_bytes());
        }
        if self.snapshots.had_no_room(&self.raft) {
            self.recovery_has_no_room();
        }
        if self.snapshots.write(&mut self.raft, &mut self.state.kv, &mut self.requests) {
            self.state_replaced();
        }
        self.snapshots.finish(&mut self.raft, &self.state.kv, &mut self.requests);
    }

    /// Handles the replacement of the state by a snapshot, which includes the results of pending writes.
    pub(in crate::engine) fn state_replaced(&mut self) {
        self.note_cluster();
        self.state.clock.follow(&self.raft, &self.state.kv);
        if self.observer.uplink().is_none() && !is(Mutant::AbsorbedWritesForgotten) {
            let own =
                Owner { node: self.own.id.clone(), incarnation: self.own.incarnation, boot: self.own.boot };
            self.requests.absorbed(&self.state.kv, &own);
        }
        // If the session has ended but the node is a member again, it requests a new one.
        self.members_applied();
        self.reported.resync_pending = true;
        self.report_resync();
    }

    // A node with damaged files.

    /// Stops taking part in the cluster. The cluster id comes from the superblock.
    fn enter_damaged_state(
        &mut self,
        damage: Damage,
        cluster: Option<ClusterId>,
        next: Box<NextIncarnation>,
    ) {
        let fault = Fault::Storage(StorageFault::Damaged(damage.clone()));
        self.close_requests(&Refusal::Damaged(damage.clone()), Some(&fault));
        self.effects.push_back(Effect::Event(Event::Damaged(damage.clone())));
        self.transport.set_ready_as_damaged(self.own.incarnation, cluster);
        self.enter(Phase::Damaged(damage, next));
        if is(Mutant::BeginsAnewUnasked) {
            self.restart_with(Opening::reset);
        }
    }

    /// Resets the storage if a leader has permitted that: all former files are quarantined, and the node gets a new
    /// incarnation.
    pub(in crate::engine) fn reset_if_permitted(&mut self) {
        if take_reset_permission(&mut self.transport) && self.recovery.salvaging.is_none() {
            self.restart_with(Opening::reset);
        }
    }

    /// Resets a replica that has no place in its cluster: its files are damaged, or that cluster is gone.
    #[cold]
    pub(in crate::engine) fn reset_outsider(&mut self) {
        if self.phase.is_damaged() {
            return self.restart_with(Opening::reset);
        }
        let Some(settings) = self.autopilot.settings.as_deref().cloned() else { return };
        parts!(self).decide(
            "sets its data aside, since its cluster is gone and the name leads to a recovered one".into(),
        );
        self.observer.leave_observed_cluster(parts!(self));
        self.snapshots.close(&Refusal::NoQuorum { why: "the cluster is gone".into() }, &mut self.requests);
        let prng = self.transport.fork_prng();
        self.restart(Box::new(NextIncarnation { settings, prng }), Opening::reset);
        self.transport.forget_cluster();
    }

    /// Restarts a damaged node. Its requests have ended.
    fn restart_with(&mut self, open: fn(Origin, u64) -> Opening) {
        let Phase::Damaged(_, next_incarnation) = &mut self.phase else { return };
        let next_incarnation = next_incarnation.clone();
        // Answers that are already decided still have to be sent.
        while let Some((asker, answer)) = self.requests.next_answer() {
            self.pass_on(asker, answer);
        }
        self.observer.end_feed(parts!(self), &CloseReason::Starting);
        let counted = self.requests.metrics;
        self.requests = PendingRequests::new(&next_incarnation.settings);
        self.requests.metrics = counted;
        self.requests.wake(self.now);
        self.restart(next_incarnation, open);
    }

    /// Restarts the node within this process, with a new boot id and an opening created by `open`.
    fn restart(&mut self, mut next_incarnation: Box<NextIncarnation>, open: fn(Origin, u64) -> Opening) {
        let NextIncarnation { settings, prng } = &mut *next_incarnation;
        let incarnation = Incarnation::new(prng.next_u128(), settings.level());
        let origin = origin(settings, incarnation, prng);
        (self.own.boot, self.own.incarnation) = (prng.next_u128(), incarnation);
        self.raft = Raft::new(settings, incarnation, prng.fork());
        self.state.kv = Machine::default();
        self.bootstrap = Bootstrap::new(settings.founding_grace);
        self.snapshots = Snapshots::new(settings);
        self.snapshots.wake(self.now);
        self.reported.restart();
        (self.seat, self.announced, self.revision_ages, self.peer_facts, self.rosters, self.slow_leaders) =
            Default::default();
        #[cfg(any(test, feature = "inspect"))]
        {
            self.disk.found = None;
        }
        self.transport.restart(self.own.boot, CloseReason::Starting);
        if settings.storage == StorageKind::Memory {
            self.transport.set_ready(incarnation);
            return self.begin();
        }
        let mut opening = open(origin, self.disk.next_op);
        opening.wake(self.now);
        self.enter(Phase::Opening(Box::new(Opener::new(opening, next_incarnation))));
    }

    /// Reports a completed reset.
    fn report_reset(&mut self) {
        let Phase::Opening(opener) = &mut self.phase else { return };
        // A recovery has its own report.
        if let Some(completed_reset) =
            opener.opening.take_completed_reset().filter(|completed_reset| !completed_reset.goes_on)
        {
            let set_aside = completed_reset.set_aside;
            self.effects
                .push_back(Effect::Event(Event::BegunAnew { set_aside, under: completed_reset.under }));
        }
    }

    // Recovery: the node goes on alone, as a new cluster.

    pub(in crate::engine) fn recover(&mut self, ticket: Asker, deadline: Instant) {
        if let Phase::Damaged(_, next_incarnation) = &mut self.phase {
            if self.recovery.salvaging.is_some() {
                let refusal = nothing("it is being done already");
                return self.requests.refuse(ticket, &Request::Recover, refusal);
            }
            let recoverer = Recoverer::numbered_from(self.disk.next_op, &mut next_incarnation.prng)
                .at(self.recovery.date);
            self.recovery.salvaging = Some(Box::new(recoverer));
            self.recovery.begin(ticket, deadline, None);
            self.observer.abandon_feed(parts!(self));
            return self.transport.close_all(&CloseReason::Starting);
        }
        let whole = check_healthy(self)
            .and_then(|()| whole_state(&self.own, &self.raft, &self.state.kv, self.recovery.date));
        let (snapshot, report) = match whole {
            Ok(whole) => whole,
            Err(refusal) => return self.requests.refuse(ticket, &Request::Recover, refusal),
        };
        self.observer.abandon_feed(parts!(self));
        self.transport.close_all(&CloseReason::Starting);
        self.deliver_all();
        // These requests were for the former cluster.
        let why = "this node was recovered alone, and the request was for its former cluster".into();
        self.admin.close(&Refusal::NoQuorum { why }, &mut self.requests);
        self.recovery.begin(ticket, deadline, Some(report));
        self.install(snapshot);
    }

    /// Starts a new single-node cluster with the keys of a backup. Only a new node can do that.
    pub(in crate::engine) fn restore(
        &mut self,
        ticket: Asker,
        backup: Backup,
        above: u64,
        deadline: Instant,
    ) {
        let is_new = !self.phase.is_opening()
            && !self.raft.is_bootstrapped()
            && !self.recovery.is_under_way()
            && !self.snapshots.is_installing();
        let restored = if is_new {
            restored(&self.own, &self.raft, self.settings.storage, backup, above, self.recovery.date)
        } else {
            Err(nothing("a backup is restored by a new node, and this one is starting, or has data"))
        };
        match restored {
            Ok((snapshot, report)) => {
                self.observer.abandon_feed(parts!(self));
                self.recovery.begin(ticket, deadline, Some(report));
                self.install(snapshot);
            }
            Err(refusal) => self.requests.answer(ticket, Answer::Recovered(Err(refusal.into()))),
        }
    }

    /// Handles a completed disk operation of a damaged node.
    pub(in crate::engine) fn salvage_done(&mut self, op: OpId, result: Result<DiskDone, DiskError>) {
        self.disk.times.done(op, self.now);
        match self.recovery.disk_done(op, result) {
            Ok(false) => {}
            Ok(true) => self.restart_with(Opening::resumed),
            Err(NoRecovery::Storage(fault @ StorageFault::Failed { .. })) => self.halt(Fault::Storage(fault)),
            Err(why) => {
                self.recovery.close(why_nothing(why), &mut self.requests);
                self.transport.set_ready(self.own.incarnation);
            }
        }
    }

    /// Links to other nodes again once the recovered state has replaced the log.
    #[inline]
    pub(in crate::engine) fn finish_recovery(&mut self) {
        if self.recovery.is_under_way() && self.recovery.finish(self.state.kv.applied(), &mut self.requests) {
            self.transport.set_ready(self.own.incarnation);
            self.raft.continue_alone();
        }
    }

    /// Ends a recovery that has no room on the disk. The node is unchanged and links to the others again.
    /// It does not retry by itself: once there is room, the others may be back, and then recovering alone
    /// would be wrong.
    pub(in crate::engine) fn recovery_has_no_room(&mut self) {
        if self.recovery.close(nothing(&NoRecovery::Full.to_string()), &mut self.requests) {
            self.snapshots.cancel_install();
            self.transport.set_ready(self.own.incarnation);
        }
    }
}
