//! Process runs of the nodes: how they start and end, and when they are woken.

use core::time::Duration;

use diskeyval_core::{Engine, Input, Instant, MAX_MEMBERS, Seed, Term, Timer};

use super::disks::Log;
use super::{Due, Time, World};
use crate::env::disk::Survived;
use crate::trace::notes::{What, name};
use crate::trace::observe::Violation;

/// How a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Death {
    /// Its process is killed. What it has written is in the cache of the machine, where the next process
    /// reads it.
    Process,
    /// Its process is killed. The machine may go down, too.
    Crash,
    /// The machine loses its power: data that was not synced is lost, kept, or kept in part.
    PowerCut,
    /// The same, and its peers are not notified that the connections are gone.
    Vanish,
    /// The disk is lost, too.
    Wipe,
}

/// The jitter of each node in an exact run, in per mille.
const JITTERS: [u16; MAX_MEMBERS] = [0, 300, 600, 900, 150, 450, 750];

/// No node and no client has a reason to be woken more often than this within so short a time.
const WAKES: u32 = 1_000;
const WAKES_WITHIN: Duration = Duration::from_millis(1);

/// How many times a process was woken recently.
#[derive(Clone, Copy, Default, Hash)]
pub(super) struct Wakes {
    since: Time,
    count: u32,
}

impl Wakes {
    /// Counts one more. Returns whether the process sets timers for times that have passed, again and again. Nothing else would
    /// run on its machine.
    fn are_too_many(&mut self, now: Time) -> bool {
        if now.since(self.since) >= WAKES_WITHIN {
            *self = Wakes { since: now, count: 0 };
        }
        self.count += 1;
        self.count > WAKES
    }
}

impl World<'_, '_, '_> {
    /// Starts a node with what is on its disk.
    pub(crate) fn start(&mut self, node: usize) {
        if self.up[node] {
            return;
        }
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
        // The older program does not start with a directory of a later format, so the operator starts the present one.
        this.is_old = now < this.old_until && this.disk.superblock_format() < 2;
        this.old_since = now;
        if this.is_old {
            settings.set_highest_protocol(2);
        }
        let is_old = this.is_old;
        if let Some(recorders) = &mut self.watchers.recorders {
            recorders.start(node, &settings, &seed, (now, this.clock.read(now)));
        }
        this.engine = Some(match self.setting.is_exact() {
            true => {
                let seed = Seed::from_u64((node as u64) << 32 | u64::from(life));
                Engine::open_with_fixed_jitter(settings, seed, JITTERS[node])
            }
            false => Engine::open(settings, seed),
        });
        this.last = None;
        this.opened = false;
        this.durable = 0;
        this.refused = (now, 0);
        self.up[node] = true;
        self.note(What::Start { node, life });
        if is_old {
            self.coverage.count("upgrade: node started with the release before");
            self.say(&[node], || format!("{} runs the release before", name(node)));
        }
        if self.program.listens() {
            self.give(node, Input::Listen { changes: true });
        }
        self.mark_ready(node);
        self.schedule(now, Due::Wake(node));
        self.nodes[node].wakes_at = Some(now);
        self.with_program(|program, hands| program.up(hands, node));
    }

    /// Stops a node without warning.
    pub(crate) fn kill(&mut self, node: usize, death: Death) {
        if !self.up[node] {
            return;
        }
        self.up[node] = false;
        let now = self.now;
        self.former_term = self.former_term.max(self.vitals(node).map_or(Term(0), |vitals| vitals.term));
        let this = &mut self.nodes[node];
        if !this.opened {
            self.coverage.count("disk: crash before the node was open");
        }
        this.engine = None;
        this.hands_over = None;
        this.opened = false;
        this.frozen = false;
        this.silent = death == Death::Vanish;
        this.stopping = false;
        this.dials.clear();
        this.last_contact.fill(None);
        this.arrived = 0;
        this.leads_since = None;
        this.waiting = 0;
        this.inbox.clear();
        this.wakes_at = None;
        self.ready &= !(1 << node);
        let power = match death {
            Death::Process => false,
            Death::Crash => self.noise.chance(3, 4),
            Death::PowerCut | Death::Vanish | Death::Wipe => true,
        };
        let this = &mut self.nodes[node];
        let Survived { pending, kept } = this.disk.crash(now, power, &mut self.noise);
        if power {
            self.coverage.count_crash(pending, kept);
        } else if pending > 0 {
            self.coverage.count("crash: unsynced operations still in the page cache");
        }
        this.was_torn = power && kept < pending;
        let wiped = death == Death::Wipe || self.setting.memory;
        if wiped {
            this.disk.wipe();
            this.log = Log::default();
            this.was_member = false;
            this.was_damaged = false;
            this.forces_new_cluster = false;
        }
        self.hash_event(3, node as u64, kept as u64);
        self.note(What::Crash { node, wiped });
        self.drop_connections(node, death == Death::Vanish);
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
        if !self.nodes[node].frozen {
            self.ready |= 1 << node;
        }
    }

    pub(super) fn wake(&mut self, node: usize) {
        let now = self.now;
        let this = &mut self.nodes[node];
        if this.wakes_at == Some(now) {
            this.wakes_at = None;
            if this.inbox.is_empty() && this.life > 0 && this.last.is_some() && !self.is_due(node) {
                return self.set_alarm(node);
            }
            if self.up[node] {
                self.check_rest(node);
                self.mark_ready(node);
            }
        }
    }

    fn check_rest(&mut self, node: usize) {
        let now = self.now;
        let this = &mut self.nodes[node];
        if this.woken.are_too_many(now) {
            let why = this.engine.as_ref().and_then(Engine::deadline).map(|deadline| deadline.why);
            self.blame_for_timers(&name(node), why);
        }
    }

    fn blame_for_timers(&mut self, who: &str, why: Option<Timer>) {
        let what = format!("{who} sets {WAKES} timers within {WAKES_WITHIN:?}, for {why:?}");
        self.blame(Violation { rule: "V7", what });
    }

    /// The same for a client outside the cluster.
    pub(super) fn check_client_rest(&mut self, client: usize) {
        let now = self.now;
        let this = &mut self.clients[client];
        if this.woken.are_too_many(now) {
            let (who, why) = (this.name(), this.engine.deadline().map(|deadline| deadline.why));
            self.blame_for_timers(&who, why);
        }
    }

    /// Returns whether a node is up and not paused, and its clock runs.
    pub(super) fn is_awake(&self, node: usize) -> bool {
        let this = &self.nodes[node];
        self.up[node] && !this.frozen && this.clock.runs()
    }

    pub(super) fn is_due(&self, node: usize) -> bool {
        self.deadline(node).is_some_and(|at| at <= self.nodes[node].clock.read(self.now))
    }

    /// Returns when the engine of a node, or its flight recorder, needs a turn.
    fn deadline(&self, node: usize) -> Option<Instant> {
        let at = self.nodes[node].engine.as_ref()?.deadline()?.at;
        let of_recorder = self.watchers.recorders.as_ref().and_then(|recorders| recorders.deadline(node));
        Some(of_recorder.map_or(at, |other| other.min(at)))
    }

    /// Schedules the next wake-up of a node, unless there is an earlier one.
    pub(super) fn set_alarm(&mut self, node: usize) {
        let this = &self.nodes[node];
        let Some(at) = self.deadline(node).and_then(|at| this.clock.when(at)) else { return };
        let at = at.max(Time(self.now.0 + 1));
        if this.wakes_at.is_none_or(|scheduled| scheduled > at) {
            self.nodes[node].wakes_at = Some(at);
            self.schedule(at, Due::Wake(node));
        }
    }
}
