//! Carries out the faults of processes, links and clocks, and ends all faults.

use core::time::Duration;

use diskeyval_core::Request;
use diskeyval_host::Driven;
use diskeyval_host::simulation::{Context, Driver};

use super::process_runs::Death;
use super::{Due, Time, Undo, World, options};
use crate::env::clock::{Clock, PROPER};
use crate::env::disk::Disk;
use crate::env::network::Far;

use crate::trace::notes::{What, name};
use crate::workload::tasks::Place;

/// How long a node may take to stop gracefully before its process is killed.
pub(super) const STOP_WITHIN: Duration = Duration::from_secs(3);

/// How long a process takes to be replaced by another program.
const SHORTLY: Duration = Duration::from_millis(20);

/// The longest that a transfer of leadership may take.
const WISH_WITHIN: Duration = Duration::from_secs(2);

impl World<'_> {
    pub(super) fn undo(&mut self, undo: Undo) {
        match undo {
            Undo::Restart(node) => self.start(node),
            Undo::List(replica) => self.fleet.dns.record(replica).is_listed = true,
            Undo::Thaw(node) => self.thaw(node),
            // A fault of a machine outlives the id of its node.
            Undo::Unblock(mut pairs) => {
                pairs
                    .iter_mut()
                    .for_each(|pair| *pair = (self.current(pair.0), self.current(pair.1)));
                self.with_network(|network, now, _| network.unblock(now, &pairs));
            }
            Undo::Rejoin(node) => {
                let node = self.current(node);
                self.with_network(|network, now, _| network.rejoin(now, node));
            }
            Undo::LinkSpeed(from, to) => {
                self.network.set_slower(self.current(from), self.current(to), Duration::ZERO)
            }
            Undo::FarLink(node) => self.move_back(self.current(node)),
            Undo::DiskRoom(node) => self.disk_of(node).set_full(false),
            Undo::DiskSpeed(node) => self.disk_of(node).set_slower(Duration::ZERO),
            Undo::ClockRate(node) => {
                self.change_clock(self.current(node), |clock, at| clock.set_rate(at, PROPER))
            }
            Undo::Cut(one, other) => self.cut(one, other),
            Undo::Flap(node, _) if self.leader().is_some_and(|(leader, _)| leader == node) => {}
            Undo::Flap(node, peer) => self.cut(node, peer),
            Undo::Upgrade(node) if self.nodes[node].is_old => {
                self.end(node, Death::Process, SHORTLY)
            }
            Undo::Upgrade(_) => {}
            Undo::Hit => self.hit_writers(),
            Undo::MainReturned { place, waits_for_node } => self.exit(place, waits_for_node),
            Undo::EndOfGrace { node, life } if self.nodes[node].life == life => {
                self.stop_for_program(node)
            }
            Undo::MustHaveStopped(node) => self.look_at_stop(node),
            Undo::Exit { node, life, lasting } if self.nodes[node].life == life => {
                self.end(node, Death::Process, lasting);
            }
            Undo::Interrupt { node, life, lasting } if self.nodes[node].life == life => {
                self.end(node, Death::Crash, lasting);
            }
            // The process has already ended and another one runs.
            Undo::Exit { .. } | Undo::Interrupt { .. } | Undo::EndOfGrace { .. } => {}
        }
    }

    pub(super) fn undo_in(&mut self, after: Duration, undo: Undo) {
        if !matches!(undo, Undo::MustHaveStopped(_) | Undo::Exit { .. }) {
            *self.disturbed_until = self.disturbed_until.max(self.now + after);
            // A replica that a fault holds up catches up afterwards.
            self.fleet.lag.1 = self.fleet.lag.1.max(self.now + after);
        }
        let phase = self.phase;
        self.schedule_in(after, Due::Undo(phase, undo));
    }

    fn disk_of(&mut self, node: usize) -> &mut Disk {
        let node = self.current(node);
        &mut self.nodes[node].disk
    }

    // The network.

    pub(crate) fn isolate(&mut self, node: usize, lasting: Duration) {
        self.narrate(|| format!("{} is cut off for {lasting:.1?}", name(node)));
        self.with_network(|network, _, _| network.isolate(node));
        self.undo_in(lasting, Undo::Rejoin(node));
    }

    /// Blocks the directions that meet a condition.
    pub(crate) fn block_for(&mut self, which: impl Fn(usize, usize) -> bool, lasting: Duration) {
        let pairs = self.network.pairs(which);
        if !pairs.is_empty() {
            let direction = |(from, to): &(usize, usize)| match pairs.contains(&(*to, *from)) {
                true => (from < to).then(|| format!("{}<->{}", name(*from), name(*to))),
                false => Some(format!("{}->{}", name(*from), name(*to))),
            };
            self.narrate(|| {
                format!(
                    "nothing passes {} for {lasting:.1?}",
                    pairs.iter().filter_map(direction).collect::<Vec<_>>().join(", ")
                )
            });
        }
        self.with_network(|network, _, _| network.block(&pairs));
        self.undo_in(lasting, Undo::Unblock(pairs));
    }

    /// Makes all links of a node long and narrow.
    pub(crate) fn move_away(&mut self, node: usize, delay: Duration, rate: u32) {
        self.say(&[node], || {
            format!("the links of {} take {delay:?} longer, at {rate} bytes a second", name(node))
        });
        self.network.move_away(node, Far { delay, rate });
    }

    /// Lets the bytes from one node to another take longer.
    pub(crate) fn set_slower(&mut self, from: usize, to: usize, by: Duration) {
        self.say(&[from, to], || {
            format!("bytes from {} to {} take {by:?} longer", name(from), name(to))
        });
        self.network.set_slower(from, to, by);
    }

    pub(crate) fn move_back(&mut self, node: usize) {
        self.with_network(|network, now, _| network.move_back(now, node));
    }

    // Processes.

    pub(super) fn ask_all(&mut self, nodes: &[usize], request: &Request, within: Duration) {
        for node in nodes {
            if self.is_up(*node) {
                self.ask(*node, request.clone(), within);
            }
        }
    }

    /// Crashes a node, if the cluster can spare it, and restarts it later.
    pub(super) fn die(&mut self, node: usize, death: Death, lasting: Duration) {
        if !self.setting.memory || self.can_lose_state(node) || self.is_unbound(node) {
            self.end(node, death, lasting);
        }
    }

    /// Crashes a node and restarts it later.
    pub(super) fn end(&mut self, node: usize, death: Death, lasting: Duration) {
        if self.is_up(node) {
            if self.setting.memory {
                self.nodes[node].was_reset = true;
            }
            self.kill(node, death);
            self.undo_in(lasting, Undo::Restart(node));
        }
    }

    /// Ends the process of a node that the cluster can spare, until it is started again. It may
    /// lose its disk, too.
    pub(crate) fn take_down(&mut self, node: usize, wiped: bool) {
        self.nodes[node].was_reset |= wiped || self.setting.memory;
        self.kill(node, if wiped { Death::Wipe } else { Death::Process });
    }

    /// Restarts a node with the program of the release before, and later with the present one. In
    /// memory, that would cost its state.
    pub(super) fn run_old_program(&mut self, node: usize, lasting: Duration) {
        if !self.setting.memory {
            self.nodes[node].old_until = self.now + lasting;
            self.end(node, Death::Process, SHORTLY);
            self.undo_in(lasting + SHORTLY, Undo::Upgrade(node));
        }
    }

    /// Crashes a node and deletes its disk. If the cluster cannot spare the data, the node only
    /// crashes.
    pub(super) fn wipe(&mut self, node: usize, lasting: Duration) {
        let unbound = self.is_unbound(node);
        if !(self.setting.doomed || unbound || self.can_lose_state(node)) {
            return self.die(node, Death::Crash, lasting);
        }
        if self.is_up(node) {
            let again = self.nodes[node].was_reset && self.nodes[node].was_member;
            self.coverage.count(match (unbound, again) {
                (true, _) => "wipe: before the node was admitted",
                (false, false) => "wipe: of an admitted node",
                (false, true) => "wipe: after the node was admitted again",
            });
            self.kill(node, Death::Wipe);
            self.nodes[node].was_reset = true;
            self.undo_in(lasting, Undo::Restart(node));
        }
    }

    /// Returns whether the cluster can do without the state of a node. A node that has lost its
    /// state is admitted again only by a majority of members that still have theirs, so there must
    /// be such a majority without it.
    pub(crate) fn can_lose_state(&self, node: usize) -> bool {
        if self.variants.discovery.is_some() {
            return self.keeps_majority_of_replicas(Some(node));
        }
        if self.setting.reshape.is_some() {
            return self.can_lose_state_during_changes(node);
        }
        let whole = |other: &usize| {
            let this = &self.nodes[*other];
            *other != node && this.is_whole() && !(self.setting.memory && this.stopping)
        };
        !self.nodes[node].has_damaged_disk
            && (0..self.nodes.len()).filter(whole).count() > self.nodes.len() / 2
    }

    /// Returns whether a bootstrapped cluster has a member slot for a node that is not bound to any
    /// incarnation. Such a node can lose its disk without harm.
    pub(super) fn is_unbound(&self, node: usize) -> bool {
        // While the members change, a node that is down may know of a binding.
        if self.setting.reshape.is_some() || self.variants.discovery.is_some() {
            return false;
        }
        let others = self.nodes.iter().filter(|this| !this.forces_new_cluster);
        let engines: Vec<_> = others.filter_map(|this| this.engine()).collect();
        let founded =
            engines.iter().filter(|engine| engine.is_member()).count() > self.nodes.len() / 2;
        let seats = |engine: &diskeyval_core::Engine| engine.status().members;
        let empty = |engine: &&diskeyval_core::Engine| {
            seats(engine).iter().all(|seat| seat.node_id != self.names[node] || seat.seat.is_none())
        };
        founded && engines.iter().all(empty)
    }

    /// Asks a node to stop, and restarts it later.
    pub(crate) fn stop(&mut self, node: usize, lasting: Duration) {
        if !self.is_up(node) || self.setting.memory && !self.can_lose_state(node) {
            return;
        }
        self.ask_to_stop(node, Request::Stop, lasting);
    }

    /// Stops a node in order, as in a rollout. It is down, and the name omits it, until `lasting`
    /// is over.
    pub(super) fn restart(&mut self, node: usize, lasting: Duration) {
        if !self.is_up(node) || self.setting.memory && !self.can_lose_state(node) {
            return;
        }
        self.nodes[node].away_until = self.now + lasting;
        if let Some(replica) = self.nodes[node].replica {
            self.fleet.dns.record(replica).is_listed = false;
            self.undo_in(lasting, Undo::List(replica));
        }
        self.conditions.signalled.insert(Place::Node(node));
        self.ask_to_stop(node, Request::Stop, lasting);
    }

    /// Asks a node that is up to stop or to leave. The tasks of a program first get the time to
    /// release their locks.
    pub(super) fn ask_to_stop(&mut self, node: usize, request: Request, lasting: Duration) {
        let leaves = matches!(request, Request::Leave);
        self.say(&[node], || {
            format!("{} is asked to {}", name(node), if leaves { "leave" } else { "stop" })
        });
        self.see_request_to_end(node);
        let this = &mut self.nodes[node];
        this.handover.leaves |= leaves;
        this.stopping = true;
        let context =
            this.driver.as_ref().filter(|driver| !driver.has_ended()).map(Driver::context);
        let runs_on =
            |it: &&Context| it.system().runs_tasks && !it.handle().shared().inbox.is_stopping();
        let Some(context) = context.filter(runs_on).filter(|_| !self.program_has_ended) else {
            return self.send_stop(node, request, lasting);
        };
        context.system().shut_down();
        this.delayed_stop = Some((request, lasting));
        let life = this.life;
        self.schedule(self.now, Due::ProgramOf { node, life, tag: 0 });
    }

    /// Gives a node the request that has waited for its program, if there is one.
    pub(super) fn send_delayed_stop(&mut self, node: usize) {
        if let Some((request, lasting)) = self.nodes[node].delayed_stop.take() {
            self.send_stop(node, request, lasting);
        }
    }

    fn send_stop(&mut self, node: usize, request: Request, lasting: Duration) {
        let handover = options::handover(&self.variants);
        self.nodes[node].handover.asked_at.get_or_insert(self.now);
        self.nodes[node].stopped = self.nodes[node].driver.as_ref().is_some_and(Driver::has_ended);
        self.conduct.stops.is_asked(node, self.nodes[node].clock.reckon(self.now));
        let grace = self.fleet.grace.unwrap_or(handover + STOP_WITHIN);
        self.ask(node, request, grace);
        self.undo_in(handover + self.setting.election_timeout * 5 / 2, Undo::MustHaveStopped(node));
        let life = self.nodes[node].life;
        self.undo_in(grace, Undo::Exit { node, life, lasting });
    }

    /// Asks a node to transfer leadership away from the current leader, if there is another node.
    pub(super) fn request_transfer(
        &mut self,
        asked: usize,
        other: usize,
        lasting: Duration,
        names_successor: bool,
    ) {
        if !self.is_up(asked) {
            return;
        }
        let leader = self.leader().map(|(node, _)| node);
        let wanted = if Some(other) == leader { (other + 1) % self.nodes.len() } else { other };
        let to = names_successor.then(|| self.names[wanted].clone());
        self.coverage.count(match leader {
            Some(leader) if leader == asked => "transfer: requested from the leader",
            _ => "transfer: requested from another node",
        });
        self.ask(asked, Request::TransferLeadership { to }, lasting.min(WISH_WITHIN));
    }

    /// Makes the election timer of a node due, if less jitter would have.
    pub(super) fn time_out(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        let Some(Driven::Node(engine)) = this.driver.as_mut().map(Driver::engine_mut) else {
            return;
        };
        engine.time_out(this.clock.reckon(self.now));
        self.say(&[node], || format!("{} has a short election timeout", name(node)));
        self.mark_ready(node);
    }

    /// Looks whether a node that was asked to stop still runs.
    fn look_at_stop(&mut self, node: usize) {
        let this = &self.nodes[node];
        if this.stopping
            && this.delayed_stop.is_none()
            && !this.stopped
            && self.is_awake(node)
            && this.thawed_at < self.now
        {
            if self.may_prolong_handover(node) {
                self.coverage.count("discovery: a handover takes longer than `handoverMs`");
                return self.undo_in(Duration::from_secs(1), Undo::MustHaveStopped(node));
            }
            self.judge(self.conduct.stops.still_runs(node, this.clock.reckon(self.now)));
        }
    }

    /// Ends the process of a node that has stopped gracefully.
    pub(super) fn has_stopped(&mut self, node: usize) {
        self.coverage.count("stop: graceful");
        self.see_exit(node);
        self.nodes[node].stopped = true;
        let away = self.nodes[node].away_until.max(self.now).since(self.now);
        let (life, lasting) = (self.nodes[node].life, away.max(Duration::from_millis(200)));
        self.undo_in(self.time_to_exit(node), Undo::Exit { node, life, lasting });
    }

    pub(crate) fn freeze(&mut self, node: usize, lasting: Duration) {
        if self.is_up(node) && !self.nodes[node].frozen {
            self.nodes[node].frozen = true;
            self.nodes[node].thawed_at = Time(u64::MAX);
            self.ready.retain(|other| *other != node);
            self.note(What::Freeze { node });
            self.narrate(|| format!("{} is paused for {lasting:.1?}", name(node)));
            self.undo_in(lasting, Undo::Thaw(node));
        }
    }

    pub(super) fn thaw(&mut self, node: usize) {
        if self.nodes[node].frozen {
            self.nodes[node].frozen = false;
            self.nodes[node].thawed_at = self.now + Duration::from_secs(1);
            // It receives a request to stop only now.
            self.conduct.stops.is_asked(node, self.nodes[node].clock.reckon(self.now));
            self.conduct.calm.is_delayed(node);
            self.note(What::Thaw { node });
            self.nodes[node].wakes_at = None;
            self.mark_ready(node);
        }
    }

    // Clocks.

    pub(super) fn set_clock_rate(&mut self, node: usize, rate: u64, lasting: Duration) {
        self.say(&[node], || format!("the clock of {} runs at {rate} of 1000", name(node)));
        self.conduct.calm.is_delayed(node);
        self.change_clock(node, |clock, at| clock.set_rate(at, rate));
        self.undo_in(lasting, Undo::ClockRate(node));
    }

    pub(super) fn step_clock(&mut self, node: usize, by: Duration, is_ahead: bool) {
        let millis =
            i64::try_from(by.as_millis()).unwrap_or(i64::MAX) * if is_ahead { 1 } else { -1 };
        self.say(&[node], || format!("the clock of {} jumps by {millis} ms", name(node)));
        self.conduct.calm.is_delayed(node);
        self.change_clock(node, |clock, at| clock.step(at, millis * 1_000_000));
    }

    /// Changes a clock, and schedules the node's wake-up again, since the clock will reach its
    /// deadline at another time.
    pub(super) fn change_clock(&mut self, node: usize, change: impl FnOnce(&mut Clock, Time)) {
        let now = self.now;
        let this = &mut self.nodes[node];
        change(&mut this.clock, now);
        if this.has_work() {
            // The node handles a stop request of this moment in its next turn, by the changed
            // clock.
            self.conduct.stops.is_asked(node, this.clock.reckon(now));
        }
        this.wakes_at = None;
        self.set_alarm(node);
    }
}
