//! Process runs of the nodes: how they start and end, and when they are woken.

use core::time::Duration;

use diskeyval_core::{Engine, Input, Instant, Seed, Term};
use diskeyval_host::simulation::Driver;
use diskeyval_proto::internal::{EngineExt, SettingsExt};

use super::disks::Log;
use super::{Due, Time, World};
use crate::env::disk::Survived;
use crate::env::network::Party;
use crate::rules::conduct::{OLD_LEVEL, OLD_PROTOCOL};
use crate::trace::notes::{What, name};
use crate::workload::program::BUDGET;
use crate::workload::tasks::Place;

/// How a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Death {
    /// Its process is killed. What it has written is in the cache of the machine, where the next
    /// process reads it.
    Process,
    /// Its process is killed. The machine may go down, too.
    Crash,
    /// The machine loses its power: data that was not synced is lost, kept, or kept in part.
    PowerCut,
    /// The same, and its peers are not notified that the connections are gone.
    Vanish,
    /// The disk is lost, too.
    Wipe,
    /// The same, and its peers are not notified.
    Loss,
}

/// The jitters of the nodes in an exact run, in per mille. Further nodes begin again with the
/// first.
const JITTERS: [u16; 7] = [0, 300, 600, 900, 150, 450, 750];

impl World<'_> {
    /// Starts a node with what is on its disk.
    pub(crate) fn start(&mut self, node: usize) {
        let Some(node) = self.node_to_start(node).filter(|node| !self.is_up(*node)) else { return };
        let now = self.now;
        let seed = Seed::from_u64(self.noise.below(u64::MAX));
        let this = &mut self.nodes[node];
        if self.setting.ruin {
            this.disk.keep_copy();
        }
        this.life += 1;
        this.clock.begin();
        this.silent = false;
        this.frozen = false;
        let life = this.life;
        let mut settings = this.settings.clone();
        settings.set_simulated_version();
        // The older program does not start with a directory of a later format, so the operator
        // starts the present one.
        this.is_old = now < this.old_until && this.disk.superblock_format() <= OLD_LEVEL;
        if this.is_old {
            settings.set_highest_protocol(OLD_PROTOCOL);
        }
        let is_old = this.is_old;
        if let Some(recorders) = self.guests.recorders() {
            recorders.start(node, &settings, &seed, (now, this.clock.read(now)));
        }
        let mut engine = match self.setting.exact {
            true => {
                let seed = Seed::from_u64((node as u64) << 32 | u64::from(life));
                Engine::open_with_fixed_jitter(settings, seed, JITTERS[node % JITTERS.len()])
            }
            false => Engine::open(settings, seed),
        };
        // A test names these clients after the options were made.
        self.variants.client_access.iter().for_each(|rule| engine.allow_client(rule.clone()));
        let (about, limits) = (this.about.0.clone(), this.settings.limits());
        let driver = Driver::new(engine, about, limits, self.setting.election_timeout, BUDGET);
        if self.guests.program().listens() {
            driver.context().handle().shared().inbox.listen(true);
        }
        this.driver = Some(driver);
        this.last = None;
        this.opened = false;
        this.durable = 0;
        self.conduct.started(now, node, is_old);
        self.note(What::Start { node, life });
        if is_old {
            self.coverage.count("upgrade: node started with the release before");
            self.say(&[node], || format!("{} runs the release before", name(node)));
        }
        self.mark_ready(node);
        self.schedule(now, Due::Wake(node));
        self.nodes[node].wakes_at = Some(now);
        self.with_program(|program, hands| program.up(hands, node));
    }

    /// Stops a node without warning.
    pub(crate) fn kill(&mut self, node: usize, death: Death) {
        if !self.is_up(node) {
            return;
        }
        let now = self.now;
        self.conduct
            .intruders
            .process_ended(self.vitals(node).map_or(Term(0), |vitals| vitals.term));
        self.conduct.crashed(node);
        let is_silent = matches!(death, Death::Vanish | Death::Loss);
        let this = &mut self.nodes[node];
        if !this.opened {
            self.coverage.count("disk: crash before the node was open");
        }
        this.driver = None;
        this.opened = false;
        this.frozen = false;
        this.silent = is_silent;
        (this.stopping, this.delayed_stop) = (false, None);
        this.is_ending = false;
        this.handover.ended_at.get_or_insert(now);
        this.inbox.clear();
        this.wakes_at = None;
        self.ready.retain(|other| *other != node);
        let power = match death {
            Death::Process => false,
            Death::Crash => self.noise.chance(3, 4),
            Death::PowerCut | Death::Vanish | Death::Wipe | Death::Loss => true,
        };
        let this = &mut self.nodes[node];
        let Survived { pending, kept } = this.disk.crash(now, power, &mut self.noise);
        if power {
            self.coverage.count_crash(pending, kept);
        } else if pending > 0 {
            self.coverage.count("crash: unsynced operations still in the page cache");
        }
        this.was_torn = power && kept < pending;
        let wiped = matches!(death, Death::Wipe | Death::Loss) || self.setting.memory;
        if wiped {
            self.conduct.inits.loses_data(node);
            this.disk.wipe();
            this.log = Log::default();
            this.was_member = false;
            this.was_damaged = false;
            this.forces_new_cluster = false;
            if this.replica.is_some() {
                // Its id is gone with its state.
                (this.members, this.incarnation) = (None, None);
            }
        }
        self.conditions.forget(Place::Node(node));
        self.hash_event(3, node as u64, kept as u64);
        self.note(What::Crash { node, wiped });
        self.with_network(|network, now, _| network.drop_all(now, Party::Node(node), is_silent));
        self.check(|checker| checker.crashed(now, node, wiped));
        self.with_program(|program, hands| program.down(hands, node));
    }

    /// Restarts a node that has halted because of a disk error.
    pub(super) fn has_halted(&mut self, node: usize) {
        self.coverage.count("disk: node halted");
        let lasting = Duration::from_millis(self.noise.between(50, 1_500));
        self.end(node, Death::Crash, lasting);
    }

    /// Restarts a node that has reported damage although there is none.
    pub(super) fn restart_misled(&mut self, node: usize) {
        let lasting = Duration::from_millis(self.noise.between(50, 1_500));
        self.end(node, Death::Process, lasting);
    }

    /// Gives an input to a node, which handles it in its next turn: now, unless the node is paused.
    pub(super) fn give(&mut self, node: usize, input: Input) {
        self.nodes[node].inbox.push(input);
        self.mark_ready(node);
    }

    pub(super) fn mark_ready(&mut self, node: usize) {
        if let (false, Err(place)) = (self.nodes[node].frozen, self.ready.binary_search(&node)) {
            self.ready.insert(place, node);
        }
    }

    pub(super) fn wake(&mut self, node: usize) {
        let now = self.now;
        let this = &mut self.nodes[node];
        if this.wakes_at == Some(now) {
            this.wakes_at = None;
            if !this.has_work() && this.life > 0 && this.last.is_some() && !self.is_due(node) {
                return self.set_alarm(node);
            }
            if let Some(engine) = self.nodes[node].engine() {
                let checked = self
                    .conduct
                    .pace
                    .wakes(now, node, || engine.deadline().map(|deadline| deadline.why));
                self.judge(checked);
                self.mark_ready(node);
            }
        }
    }

    /// Returns whether a node is up and not paused, and its clock runs.
    pub(super) fn is_awake(&self, node: usize) -> bool {
        let this = &self.nodes[node];
        self.is_up(node) && !this.frozen && this.clock.runs()
    }

    fn is_due(&mut self, node: usize) -> bool {
        self.deadline(node).is_some_and(|at| at <= self.nodes[node].clock.read(self.now))
    }

    /// Returns when the driver of a node, or its flight recorder, needs a turn.
    fn deadline(&mut self, node: usize) -> Option<Instant> {
        let at = self.nodes[node].driver.as_ref()?.next_turn()?;
        let of_recorder = self.guests.recorders().and_then(|recorders| recorders.deadline(node));
        Some(of_recorder.map_or(at, |other| other.min(at)))
    }

    /// Schedules the next wake-up of a node, unless there is an earlier one.
    pub(super) fn set_alarm(&mut self, node: usize) {
        let (deadline, this) = (self.deadline(node), &self.nodes[node]);
        let Some(at) = deadline.and_then(|at| this.clock.when(at)) else { return };
        let at = at.max(Time(self.now.0 + 1));
        if this.wakes_at.is_none_or(|scheduled| scheduled > at) {
            self.nodes[node].wakes_at = Some(at);
            self.schedule(at, Due::Wake(node));
        }
    }
}
