//! The recovery phase: ends all faults, except those of the nodes outside the core.

use core::time::Duration;

use diskeyval_core::Standing;

use super::process_runs::Death;
use super::{Due, Node, Time, Undo, World};
use crate::env::clock::PROPER;
use crate::env::network::Party;
use crate::rules::conduct::OLD_LEVEL;
use crate::schedule::plan::Rest;
use crate::trace::notes::{What, name};

impl World<'_> {
    /// Returns whether nodes with an older program can keep it: a majority must be able to go on
    /// without what they do not understand. In half of these runs, all nodes are upgraded
    /// nevertheless.
    fn may_stay_old(&mut self) -> bool {
        let goes_on = |node: &&usize| {
            let this = &self.nodes[**node];
            let is_new = this.engine().is_some_and(|engine| engine.level() > OLD_LEVEL);
            this.was_member && !is_new && this.disk.superblock_format() <= OLD_LEVEL
        };
        let majority = self.setting.core.iter().filter(goes_on).count() > self.nodes.len() / 2;
        // A leader takes no entry of a new level while it knows that a member does not understand
        // it. So each of them must be admitted, and nobody may still count on the process before
        // it.
        let is_stale = |gone: Party| matches!(gone, Party::Node(node) if self.nodes[node].is_old);
        // A member that has lost its data is judged by the program of its former incarnation.
        let has_data = |this: &Node| this.was_member && !this.was_reset && !this.has_damaged_disk;
        let is_known = self.nodes.iter().all(|this| !this.is_old || has_data(this))
            && !self.network.half_closed().any(is_stale);
        // A leader judges a member that it has no link to by the program that has drawn its
        // incarnation, which may be the present one.
        let nodes = || 0..self.nodes.len();
        let is_linked =
            |old: usize| nodes().all(|other| other == old || self.connections(old, other) > 0);
        let may = majority
            && is_known
            && nodes().all(|node| !self.nodes[node].is_old || is_linked(node))
            && self.setting.reshape.is_none()
            && self.variants.may_stay_old
            && self.nodes.iter().any(|node| node.is_old);
        if may {
            self.coverage.count("upgrade: nodes stay with the release before");
        }
        may
    }

    /// Ends all faults, except for the nodes outside the core. Returns the core: the planned one if
    /// it can make progress by itself, and otherwise all nodes whose disk was not lost.
    pub(crate) fn begin_recovery_phase(&mut self) -> Vec<usize> {
        self.phase += 1;
        self.aims.clear();
        self.note(What::Phase {
            text: "the recovery phase begins: no more faults for the surviving majority".into(),
        });
        self.with_network(|network, now, _| network.heal(now));
        self.resume_clients();
        let may_stay_old = self.may_stay_old();
        for node in 0..self.nodes.len() {
            let this = &mut self.nodes[node];
            this.old_until = if may_stay_old && this.is_old {
                Time(u64::MAX)
            } else {
                this.old_until.min(self.now)
            };
            self.heal_machine(node);
            self.thaw(node);
        }
        for node in 0..self.nodes.len() {
            let this = &self.nodes[node];
            // A damaged node that may be a member in the end has to detect the damage now, not when
            // it leads later.
            let finds_out = self.setting.reshape.is_some() && this.has_damaged_disk;
            if this.stopping || this.is_old && !may_stay_old || finds_out || self.is_misled(node) {
                self.kill(node, Death::Process);
            }
        }
        // A leader may have bound the member slot to the incarnation that was lost, before it
        // learned of the loss. A cluster of two has no majority without either node.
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
        let is_left = |node: &usize| {
            !self.nodes[*node].has_damaged_disk && !self.nodes[*node].forces_new_cluster
        };
        let can_go_on = self.setting.core.iter().all(|node| {
            let admitted = self.engine(*node).is_some_and(diskeyval_core::Engine::is_member);
            (admitted || self.nodes[*node].was_member || self.is_admitted_by_peers(*node))
                && is_left(node)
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

    /// Ends the faults of a node's disk and clock.
    pub(crate) fn heal_machine(&mut self, node: usize) {
        self.nodes[node].disk.heal(self.now);
        let life = self.nodes[node].life;
        self.schedule(self.now, Due::Disk { node, life });
        self.change_clock(node, |clock, at| clock.heal(at));
    }

    /// Returns whether a node has taken a short read for damage. The next start reads everything
    /// again.
    pub(super) fn is_misled(&self, node: usize) -> bool {
        let this = &self.nodes[node];
        let is_damaged = |engine: &diskeyval_core::Engine| {
            matches!(engine.status().standing, Standing::Damaged(_))
        };
        !this.opened && !this.has_damaged_disk && this.engine().is_some_and(is_damaged)
    }

    /// Ends the steady writes and all faults of a run with discovery, which are over by now.
    pub(crate) fn end_fault_phase(&mut self) {
        self.phase += 1;
    }

    /// Returns whether a node is needed before it has received an entry: it runs, and all members
    /// of the core have the entry that admits this incarnation of it.
    fn is_admitted_by_peers(&self, node: usize) -> bool {
        let Some(engine) = self.engine(node) else { return false };
        let seat = (self.names[node].clone(), Some(engine.status().incarnation));
        let admits = |peer: &usize| {
            let members = self.engine(*peer).and_then(diskeyval_core::Engine::members);
            members.is_some_and(|members| members.seats.contains(&seat))
        };
        let mut members =
            self.setting.core.iter().filter(|peer| self.nodes[**peer].was_member).peekable();
        members.peek().is_some() && members.all(admits)
    }

    fn block(&mut self, pairs: &[(usize, usize)]) {
        self.with_network(|network, _, _| network.block(pairs));
    }

    fn treat_rest(&mut self, node: usize, core: &[usize]) {
        let inward: Vec<_> = core.iter().map(|peer| (*peer, node)).collect();
        let outward: Vec<_> = core.iter().map(|peer| (node, *peer)).collect();
        if !matches!(self.setting.rest, Rest::Fine | Rest::Dead) {
            self.narrate(|| {
                format!("{} has no reliable contact with the majority from now on", name(node))
            });
        }
        match self.setting.rest {
            Rest::Dead => return self.kill(node, Death::Process),
            Rest::Fine => {}
            // Flapping begins later, when the core has a leader.
            Rest::CutOff | Rest::Flapping => self.block(&[inward, outward].concat()),
            Rest::Deaf => self.block(&inward),
            Rest::Mute => self.block(&outward),
        }
        self.start(node);
    }

    /// Reconnects the nodes outside the core. Their clocks run at a wrong rate, unless there are
    /// leases, and their connections break again and again.
    pub(crate) fn let_flap(&mut self, core: &[usize]) {
        self.with_network(|network, now, _| network.unblock(now, &network.blocked()));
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
