//! Injects the faults of the plan, and ends them.

use core::time::Duration;

use diskeyval_core::{Request, RoleName, Standing};

use super::net::{Party, Side};
use super::process_runs::Death;
use super::{Due, Node, Time, Undo, World};
use crate::env::clock::PROPER;
use crate::env::disk::Harm;
use crate::schedule::faults::Fault;
use crate::schedule::plan::extra::Extra;
use crate::schedule::plan::{Disturbance, ENDS_PROCESS, HOLDS, Rest, TIMES_OUT, Target, What};
use crate::trace::notes::{What as Noted, name};
use crate::trace::observe::Violation;

/// How long a node may take to stop gracefully before its process is killed.
const STOP_WITHIN: Duration = Duration::from_secs(3);

/// How long a snapshot may take, and the answer to a request to renew connections.
const SNAPSHOT_WITHIN: Duration = Duration::from_secs(2);

/// How long a process takes to be replaced by another program.
const SHORTLY: Duration = Duration::from_millis(20);

/// The longest that a transfer of leadership may take.
const WISH_WITHIN: Duration = Duration::from_secs(2);

impl World<'_, '_, '_> {
    pub(super) fn start_planned(&mut self, deed: usize) {
        if self.phase > 0 {
            return;
        }
        let what = self.deeds[deed].what.clone();
        match (Extra::unpack(&what), what) {
            (Some(Extra::Fault { fault, target, lasting }), _) => {
                self.begin_extra_fault(fault, self.resolve(target, 0), lasting);
            }
            (Some(Extra::Setting(_)), _) => {}
            (None, What::Ask(ask)) => self.with_program(|program, hands| program.planned(hands, &ask)),
            (None, What::Disturb(disturbance)) => self.disturb(&disturbance),
        }
    }

    fn resolve(&self, target: Target, strength: u64) -> usize {
        let fallback = usize::try_from(strength).unwrap_or(0) % self.nodes.len();
        match target {
            Target::Node(node) => node,
            Target::Leader => self.leader().map_or(fallback, |(node, _)| node),
            Target::Candidate => {
                let stands = |node: &usize| {
                    let role = self.vitals(*node).map(|vitals| vitals.role);
                    matches!(role, Some(RoleName::PreCandidate | RoleName::Candidate))
                };
                let candidate = (0..self.nodes.len()).find(stands);
                candidate.or_else(|| self.leader().map(|(node, _)| node)).unwrap_or(fallback)
            }
        }
    }

    fn disturb(&mut self, disturbance: &Disturbance) {
        let Disturbance { fault, nodes, lasting, strength } = *disturbance;
        let one = self.resolve(nodes.one, strength);
        let other = self.resolve(nodes.other, strength >> 8);
        let group: Vec<usize> = (0..self.nodes.len()).filter(|node| nodes.group & (1 << node) != 0).collect();
        let millis = |most: u64| Duration::from_millis(strength % most);
        self.coverage.count_fault(fault);
        match fault {
            Fault::Crash => self.die(one, Death::Crash, lasting),
            Fault::Vanish => self.die(one, Death::Vanish, lasting),
            Fault::PowerCut if self.setting.is_exact() => {
                for node in group {
                    self.nodes[node].disk.choose_what_survives(strength);
                    self.die(node, Death::PowerCut, lasting);
                }
            }
            Fault::PowerCut => {
                for node in group {
                    self.die(node, Death::PowerCut, lasting + millis(300));
                }
            }
            Fault::Wipe => self.wipe(one, lasting),
            Fault::Stop => self.stop(one, lasting),
            Fault::Freeze => self.freeze(one, lasting),
            Fault::Partition => {
                let pairs = self.pairs(|from, to| group.contains(&from) != group.contains(&to));
                self.block_for(pairs, lasting);
            }
            Fault::OneWay => {
                let pairs = self.pairs(|from, to| group.contains(&from) && !group.contains(&to));
                self.block_for(pairs, lasting);
            }
            Fault::Mute => {
                let pairs = self.pairs(|from, _| from == one);
                self.block_for(pairs, lasting);
            }
            Fault::Bridge => {
                let split = |from: usize, to: usize| group.contains(&from) != group.contains(&to);
                let pairs = self.pairs(|from, to| from != one && to != one && split(from, to));
                self.block_for(pairs, lasting);
            }
            Fault::Isolate => self.isolate(one, lasting),
            Fault::CutLink if one != other => self.cut(one, other),
            Fault::FlappingLink if one != other => {
                for time in 1..=8 {
                    self.undo_in(lasting * time / 8, Undo::Cut(one, other));
                }
            }
            Fault::CutLink | Fault::FlappingLink => {}
            Fault::SlowLink if one != other && strength & HOLDS != 0 => {
                self.block_for(vec![(one, other)], lasting);
            }
            Fault::SlowLink if one != other => {
                self.say(&[one, other], || {
                    format!("the link from {} to {} gets slow", name(one), name(other))
                });
                self.routes.set_slower(one, other, millis(400));
                self.undo_in(lasting, Undo::LinkSpeed(one, other));
            }
            Fault::SlowLink => {}
            Fault::SlowDisk => {
                self.say(&[one], || format!("the disk of {} gets slow", name(one)));
                self.nodes[one].disk.set_slower(millis(500));
                self.undo_in(lasting, Undo::DiskSpeed(one));
            }
            Fault::StalledDisk => self.stall_disk(one, lasting),
            Fault::FullDisk => self.fill_disk(one, lasting),
            Fault::FailedSync => self.nodes[one].disk.fail_next_sync(),
            Fault::FailedWrite => self.nodes[one].disk.fail_next_write(),
            Fault::FailedRead => self.nodes[one].disk.fail_next_read(strength & 1 == 1),
            Fault::BitFlip => self.damage(one, Harm::Flip, lasting, strength),
            Fault::ZeroedSector => self.damage(one, Harm::Zero, lasting, strength),
            Fault::MisdirectedWrite => self.damage(one, Harm::Misdirect, lasting, strength),
            Fault::LostFile => self.damage(one, Harm::Lose, lasting, strength),
            Fault::SwappedFile => self.swap_files(one, other, lasting, strength),
            Fault::PutBack => self.put_back(one, lasting),
            Fault::ClockRate => {
                let rate = PROPER / 2 + strength % (PROPER + PROPER / 2 + 1);
                self.set_clock_rate(one, rate, lasting);
            }
            Fault::ClockStop => self.set_clock_rate(one, 0, lasting),
            Fault::ClockStep => self.step_clock(one, strength),
            Fault::Liar => self.connect_byzantine_peer(one, other, strength),
            Fault::Snapshot => self.ask_all(&group, &Request::Snapshot, SNAPSHOT_WITHIN),
            Fault::OldProgram => self.run_old_program(one, lasting),
            Fault::LostClients => self.cut_clients(one),
            Fault::PausedClient if strength & ENDS_PROCESS != 0 => {
                self.restart_client(strength ^ ENDS_PROCESS, lasting);
            }
            Fault::PausedClient => self.pause_client(strength, lasting),
            Fault::Renew => self.ask_all(&group, &Request::RenewLinks, SNAPSHOT_WITHIN),
            Fault::Recover => self.force_new_cluster(one, lasting, strength),
            Fault::Reshape => self.reshape(one, other, &group, lasting, strength),
            Fault::Transfer if strength & TIMES_OUT != 0 => self.time_out(one),
            Fault::Transfer => self.request_transfer(one, other, lasting, strength),
        }
    }

    pub(super) fn undo(&mut self, undo: Undo) {
        match undo {
            Undo::Restart(node) => self.start(node),
            Undo::Thaw(node) => self.thaw(node),
            Undo::Unblock(pairs) => self.unblock(&pairs),
            Undo::LinkSpeed(from, to) => self.routes.set_slower(from, to, Duration::ZERO),
            Undo::FarLink(node) => self.move_back(node),
            Undo::DiskRoom(node) => self.nodes[node].disk.set_full(false),
            Undo::DiskSpeed(node) => self.nodes[node].disk.set_slower(Duration::ZERO),
            Undo::ClockRate(node) => self.change_clock(node, |clock, at| clock.set_rate(at, PROPER)),
            Undo::Cut(one, other) => self.cut(one, other),
            Undo::Flap(node, _) if self.leader().is_some_and(|(leader, _)| leader == node) => {}
            Undo::Flap(node, peer) => self.cut(node, peer),
            Undo::Upgrade(node) if self.nodes[node].is_old => self.end(node, Death::Process, SHORTLY),
            Undo::Upgrade(_) => {}
            Undo::MustHaveStopped(node) => self.must_have_stopped(node),
            Undo::Exit { node, life, lasting } if self.nodes[node].life == life => {
                self.end(node, Death::Process, lasting);
            }
            Undo::Interrupt { node, life, lasting } if self.nodes[node].life == life => {
                self.end(node, Death::Crash, lasting);
            }
            // The process has already ended and another one runs.
            Undo::Exit { .. } | Undo::Interrupt { .. } => {}
        }
    }

    pub(super) fn undo_in(&mut self, after: Duration, undo: Undo) {
        let phase = self.phase;
        self.schedule_in(after, Due::Undo(phase, undo));
    }

    /// Returns `true` with a probability of `part` in `whole`, drawn from the plan's noise.
    pub(crate) fn chance(&mut self, part: u64, whole: u64) -> bool {
        self.noise.chance(part, whole)
    }

    /// Returns a random number below `end`, drawn from the plan's noise.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.noise.below(end)
    }

    pub(super) fn say(&mut self, nodes: &[usize], text: impl FnOnce() -> String) {
        if self.watchers.notes.is_some() {
            self.note(Noted::Disturb { nodes: nodes.to_vec(), text: text() });
        }
    }

    pub(super) fn pairs(&self, which: impl Fn(usize, usize) -> bool) -> Vec<(usize, usize)> {
        let nodes = self.nodes.len();
        let all = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to)));
        all.filter(|(from, to)| from != to && which(*from, *to)).collect()
    }

    pub(super) fn isolate(&mut self, node: usize, lasting: Duration) {
        self.block_for(self.pairs(|from, to| (from == node) != (to == node)), lasting);
    }

    pub(super) fn block_for(&mut self, pairs: Vec<(usize, usize)>, lasting: Duration) {
        self.block(&pairs);
        self.undo_in(lasting, Undo::Unblock(pairs));
    }

    fn ask_all(&mut self, nodes: &[usize], request: &Request, within: Duration) {
        for node in nodes {
            if self.up[*node] {
                self.ask(*node, request.clone(), within);
            }
        }
    }

    // Processes.

    /// Crashes a node, if the cluster can spare it, and restarts it later.
    pub(super) fn die(&mut self, node: usize, death: Death, lasting: Duration) {
        if !self.setting.memory || self.can_lose_state(node) || self.is_unbound(node) {
            self.end(node, death, lasting);
        }
    }

    /// Crashes a node and restarts it later.
    pub(super) fn end(&mut self, node: usize, death: Death, lasting: Duration) {
        if self.up[node] {
            if self.setting.memory {
                self.nodes[node].was_reset = true;
            }
            self.kill(node, death);
            self.undo_in(lasting, Undo::Restart(node));
        }
    }

    /// Ends the process of a node that the cluster can spare, until it is started again. It may lose its disk, too.
    pub(crate) fn take_down(&mut self, node: usize, wiped: bool) {
        self.nodes[node].was_reset |= wiped || self.setting.memory;
        self.kill(node, if wiped { Death::Wipe } else { Death::Process });
    }

    /// Restarts a node with the program of the release before, and later with the present one. In memory, that would cost its
    /// state.
    fn run_old_program(&mut self, node: usize, lasting: Duration) {
        if !self.setting.memory {
            self.nodes[node].old_until = self.now + lasting;
            self.end(node, Death::Process, SHORTLY);
            self.undo_in(lasting + SHORTLY, Undo::Upgrade(node));
        }
    }

    /// Crashes a node and deletes its disk. If the cluster cannot spare the data, the node only crashes.
    fn wipe(&mut self, node: usize, lasting: Duration) {
        let unbound = self.is_unbound(node);
        if !(self.setting.doomed || unbound || self.can_lose_state(node)) {
            return self.die(node, Death::Crash, lasting);
        }
        if self.up[node] {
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

    /// Returns whether the cluster can do without the state of a node. A node that has lost its state is
    /// admitted again only by a majority of members that still have theirs, so there must be such a majority
    /// without it.
    pub(crate) fn can_lose_state(&self, node: usize) -> bool {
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
    fn is_unbound(&self, node: usize) -> bool {
        // While the members change, a node that is down may know of a binding.
        if self.setting.reshape.is_some() {
            return false;
        }
        let others = self.nodes.iter().filter(|this| !this.forces_new_cluster);
        let engines: Vec<_> = others.filter_map(|this| this.engine.as_ref()).collect();
        let founded = engines.iter().filter(|engine| engine.is_member()).count() > self.nodes.len() / 2;
        let seats = |engine: &diskeyval_core::Engine| engine.status().members;
        let empty = |engine: &&diskeyval_core::Engine| {
            seats(engine).iter().all(|seat| seat.node_id != self.names[node] || seat.seat.is_none())
        };
        founded && engines.iter().all(empty)
    }

    /// Asks a node to stop, and restarts it later.
    pub(crate) fn stop(&mut self, node: usize, lasting: Duration) {
        if !self.up[node] || self.setting.memory && !self.can_lose_state(node) {
            return;
        }
        self.say(&[node], || format!("{} is asked to stop", name(node)));
        self.nodes[node].stopping = true;
        self.nodes[node].stopped = false;
        self.nodes[node].asked_to_stop_at = self.nodes[node].clock.reckon(self.now);
        self.ask(node, Request::Stop, STOP_WITHIN);
        self.undo_in(self.setting.election_timeout * 5 / 2, Undo::MustHaveStopped(node));
        let life = self.nodes[node].life;
        self.undo_in(STOP_WITHIN, Undo::Exit { node, life, lasting });
    }

    /// Asks a node to transfer leadership away from the current leader, if there is another node.
    fn request_transfer(&mut self, asked: usize, other: usize, lasting: Duration, strength: u64) {
        if !self.up[asked] {
            return;
        }
        let leader = self.leader().map(|(node, _)| node);
        let wanted = if Some(other) == leader { (other + 1) % self.nodes.len() } else { other };
        let to = (strength & 7 > 0).then(|| self.names[wanted].clone());
        self.coverage.count(match leader {
            Some(leader) if leader == asked => "transfer: requested from the leader",
            _ => "transfer: requested from another node",
        });
        self.ask(asked, Request::TransferLeadership { to }, lasting.min(WISH_WITHIN));
    }

    /// Makes the election timer of a node due, if less jitter would have.
    fn time_out(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        let Some(engine) = &mut this.engine else { return };
        engine.time_out(this.clock.reckon(self.now));
        self.say(&[node], || format!("{} has a short election timeout", name(node)));
        self.mark_ready(node);
    }

    /// Checks that a node that was asked to stop has done so in time, even if no other node took over.
    fn must_have_stopped(&mut self, node: usize) {
        let this = &self.nodes[node];
        let waited = this.clock.reckon(self.now).since(this.asked_to_stop_at);
        let awake = self.is_awake(node) && this.thawed_at < self.now;
        if this.stopping && !this.stopped && awake && waited > self.setting.election_timeout * 3 / 2 {
            let what = format!("{} was asked to stop {waited:?} ago, but still runs", name(node));
            self.blame(Violation { rule: "V2", what });
        }
    }

    /// Ends the process of a node that has stopped gracefully.
    pub(super) fn has_stopped(&mut self, node: usize) {
        self.coverage.count("stop: graceful");
        self.nodes[node].stopped = true;
        let (life, lasting) = (self.nodes[node].life, Duration::from_millis(200));
        self.undo_in(Duration::from_millis(1), Undo::Exit { node, life, lasting });
    }

    pub(super) fn freeze(&mut self, node: usize, lasting: Duration) {
        if self.up[node] && !self.nodes[node].frozen {
            self.nodes[node].frozen = true;
            self.nodes[node].thawed_at = Time(u64::MAX);
            self.ready &= !(1 << node);
            self.note(Noted::Freeze { node });
            self.undo_in(lasting, Undo::Thaw(node));
        }
    }

    fn thaw(&mut self, node: usize) {
        if self.nodes[node].frozen {
            self.nodes[node].frozen = false;
            self.nodes[node].thawed_at = self.now + Duration::from_secs(1);
            // It receives a request to stop only now.
            self.nodes[node].asked_to_stop_at = self.nodes[node].clock.reckon(self.now);
            self.note(Noted::Thaw { node });
            self.nodes[node].wakes_at = None;
            self.mark_ready(node);
        }
    }

    // Clocks.

    fn set_clock_rate(&mut self, node: usize, rate: u64, lasting: Duration) {
        self.say(&[node], || format!("the clock of {} runs at {rate} of 1000", name(node)));
        self.change_clock(node, |clock, at| clock.set_rate(at, rate));
        self.undo_in(lasting, Undo::ClockRate(node));
    }

    fn step_clock(&mut self, node: usize, strength: u64) {
        let scale: i64 = [1, 50, 1_000, 60_000, 3_600_000][usize::try_from(strength >> 1).unwrap_or(0) % 5];
        let nanos = scale * if strength & 1 == 0 { 1_000_000 } else { -1_000_000 };
        self.say(&[node], || format!("the clock of {} jumps by {} ms", name(node), nanos / 1_000_000));
        self.change_clock(node, |clock, at| clock.step(at, nanos));
    }

    /// Changes a clock, and schedules the node's wake-up again, since the clock will reach its deadline at
    /// another time.
    fn change_clock(&mut self, node: usize, change: impl FnOnce(&mut super::Clock, Time)) {
        let now = self.now;
        let this = &mut self.nodes[node];
        change(&mut this.clock, now);
        if !this.inbox.is_empty() {
            // The node handles a stop request of this moment in its next turn, by the changed clock.
            this.asked_to_stop_at = this.clock.reckon(now);
        }
        this.wakes_at = None;
        self.set_alarm(node);
    }

    // The recovery phase.

    /// Returns whether nodes with an older program can keep it: a majority must be able to go on without what they do not
    /// understand. In half of these runs, all nodes are upgraded nevertheless.
    fn may_stay_old(&mut self) -> bool {
        let goes_on = |node: &&usize| {
            let this = &self.nodes[**node];
            let is_new = this.engine.as_ref().is_some_and(|engine| engine.level() > 1);
            this.was_member && !is_new && this.disk.superblock_format() < 2
        };
        let majority = self.setting.core.iter().filter(goes_on).count() > self.nodes.len() / 2;
        // A leader takes no batch while it knows that a member does not understand it. So each of them must be admitted, and
        // nobody may still count on the process before it.
        let is_stale = |gone: &Side, left: &Side| {
            !gone.open && left.open && matches!(gone.party, Party::Node(node) if self.nodes[node].is_old)
        };
        // A member that has lost its data is judged by the program of its former incarnation.
        let has_data = |this: &Node| this.was_member && !this.was_reset && !this.has_damaged_disk;
        let is_known = self.nodes.iter().all(|this| !this.is_old || has_data(this))
            && !self.conns.iter().flatten().any(|conn| {
                let [one, other] = &conn.sides;
                is_stale(one, other) || is_stale(other, one)
            });
        // A leader judges a member that it has no link to by the program that has drawn its incarnation, which may be the present one.
        let nodes = || 0..self.nodes.len();
        let is_linked = |old: usize| nodes().all(|other| other == old || self.connections(old, other) > 0);
        let may = majority
            && is_known
            && nodes().all(|node| !self.nodes[node].is_old || is_linked(node))
            && self.setting.reshape.is_none()
            && self.setting.noise.is_multiple_of(2)
            && self.nodes.iter().any(|node| node.is_old);
        if may {
            self.coverage.count("upgrade: nodes stay with the release before");
        }
        may
    }

    /// Ends all faults, except for the nodes outside the core. Returns the core: the planned one if it can
    /// make progress by itself, and otherwise all nodes whose disk was not lost.
    pub(crate) fn begin_recovery_phase(&mut self) -> Vec<usize> {
        self.phase += 1;
        self.aims.clear();
        self.note(Noted::Phase {
            text: "the recovery phase begins: no more faults for the surviving majority".into(),
        });
        let free = self.routes.blocked();
        self.routes.heal();
        (0..self.nodes.len()).for_each(|node| self.move_back(node));
        for (from, to) in free {
            self.resume(from, to);
        }
        self.resume_clients();
        let may_stay_old = self.may_stay_old();
        for node in 0..self.nodes.len() {
            let this = &mut self.nodes[node];
            this.old_until =
                if may_stay_old && this.is_old { Time(u64::MAX) } else { this.old_until.min(self.now) };
            self.nodes[node].disk.heal(self.now);
            let life = self.nodes[node].life;
            self.schedule(self.now, Due::Disk { node, life });
            self.change_clock(node, |clock, at| clock.heal(at));
            self.thaw(node);
        }
        for node in 0..self.nodes.len() {
            // A short read looks like damage. The next start reads everything again.
            let this = &self.nodes[node];
            let is_misled = this.engine.as_ref().is_some_and(|engine| {
                !this.opened && matches!(engine.status().standing, Standing::Damaged(_))
            });
            // A damaged node that may be a member in the end has to detect the damage now, not when it leads
            // later.
            let finds_out = self.setting.reshape.is_some() && this.has_damaged_disk;
            if this.stopping
                || this.is_old && !may_stay_old
                || finds_out
                || is_misled && !this.has_damaged_disk
            {
                self.kill(node, Death::Process);
            }
        }
        // A leader may have bound the member slot to the incarnation that was lost, before it learned of the
        // loss. A cluster of two has no majority without either node.
        let heals = self.nodes.len() > 2;
        for node in (0..self.nodes.len()).filter(|_| !heals) {
            let seated = self.nodes[node].was_member;
            self.nodes[node].has_damaged_disk |=
                self.nodes[node].was_reset && !seated && !self.is_unbound(node);
        }
        if self.setting.reshape.is_some() {
            // The members are known only once there is a leader.
            let all: Vec<usize> = (0..self.nodes.len()).collect();
            all.iter().for_each(|node| self.start(*node));
            return all;
        }
        let is_left =
            |node: &usize| !self.nodes[*node].has_damaged_disk && !self.nodes[*node].forces_new_cluster;
        let can_go_on = self.setting.core.iter().all(|node| {
            let admitted = self.engine(*node).is_some_and(diskeyval_core::Engine::is_member);
            (admitted || self.nodes[*node].was_member || self.is_admitted_by_peers(*node)) && is_left(node)
        });
        let core = match can_go_on {
            true => self.setting.core.clone(),
            false => (0..self.nodes.len()).filter(is_left).collect(),
        };
        for node in &core {
            self.start(*node);
        }
        let rest: Vec<usize> = (0..self.nodes.len()).filter(|node| !core.contains(node)).collect();
        if !can_go_on {
            self.setting.rest = Rest::Fine;
        }
        self.coverage.count_rest(self.setting.rest, !rest.is_empty());
        for node in rest {
            self.treat_rest(node, &core);
        }
        core
    }

    /// Returns whether a node is needed before it has received an entry: it runs, and all members of the core
    /// have the entry that admits this incarnation of it.
    fn is_admitted_by_peers(&self, node: usize) -> bool {
        let Some(engine) = self.engine(node) else { return false };
        let seat = (self.names[node].clone(), Some(engine.status().incarnation));
        let admits = |peer: &usize| {
            let members = self.engine(*peer).and_then(diskeyval_core::Engine::members);
            members.is_some_and(|members| members.seats.contains(&seat))
        };
        let mut members = self.setting.core.iter().filter(|peer| self.nodes[**peer].was_member).peekable();
        members.peek().is_some() && members.all(admits)
    }

    fn treat_rest(&mut self, node: usize, core: &[usize]) {
        let inward: Vec<_> = core.iter().map(|peer| (*peer, node)).collect();
        let outward: Vec<_> = core.iter().map(|peer| (node, *peer)).collect();
        match self.setting.rest {
            Rest::Dead => return self.kill(node, Death::Process),
            Rest::Fine => {}
            // Flapping begins later, when the core has a leader.
            Rest::CutOff | Rest::Flapping => {
                self.block(&inward);
                self.block(&outward);
            }
            Rest::Deaf => self.block(&inward),
            Rest::Mute => self.block(&outward),
        }
        self.start(node);
    }

    /// Reconnects the nodes outside the core. Their clocks run at a wrong rate, unless there are leases, and
    /// their connections break again and again.
    pub(crate) fn let_flap(&mut self, core: &[usize]) {
        let blocked = self.routes.blocked();
        self.unblock(&blocked);
        for node in (0..self.nodes.len()).filter(|node| !core.contains(node)) {
            let rate = self.noise.between(PROPER / 2, 2 * PROPER);
            if !self.setting.lease {
                self.change_clock(node, |clock, at| clock.set_rate(at, rate));
            }
            for time in 1..200 {
                let after = Duration::from_millis(time * 397 + self.noise.below(300));
                let peer = core[self.noise.place(core.len())];
                self.undo_in(after, Undo::Flap(node, peer));
            }
        }
    }
}
