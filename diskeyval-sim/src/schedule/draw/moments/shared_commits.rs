//! A scenario for followers of three that commit before their leader.
//!
//! A leader stops vouching soon after a fault has begun. So the faults have to begin together with
//! the writes.

use core::time::Duration;

use super::{Script, micros};
use crate::schedule::faults::Fault;
use crate::schedule::plan::{Request, Target};
use crate::schedule::targets::{slow_link, transfer};

impl Script<'_> {
    /// Draws the scenario in half of the runs that begin with three voters, and have no lease
    /// reads.
    pub(super) fn disturb_shared_commits(&mut self) {
        if self.setting.founders() != 3 || self.setting.lease || self.choices.chance(1, 2) {
            return;
        }
        let timeout = self.setting.election_timeout;
        let mut at = self.span(Duration::from_millis(1_500), Duration::from_secs(4));
        for _ in 0..self.choices.between(2, 6) {
            let lasting = self.span(timeout / 4, timeout * 2);
            self.delay_acknowledgements(at, lasting);
            for _ in 0..self.choices.between(1, 3) {
                let then = at + self.span(Duration::ZERO, self.trip() / 2);
                self.ask_everywhere(then, &[Request::Set]);
            }
            let upset = at + self.span(self.trip() / 2, self.trip() * 3);
            self.upset(upset);
            for _ in 0..4 {
                let then = self.span(at, upset + self.trip() * 4);
                self.ask_everywhere(then, &[Request::Get]);
            }
            at += lasting + self.span(timeout * 2, timeout * 6);
        }
    }

    /// Keeps the leader from committing, by disks that hang and by delays in one direction.
    fn delay_acknowledgements(&mut self, at: Duration, lasting: Duration) {
        for node in (0..self.setting.nodes).map(Target::Node) {
            if self.choices.chance(1, 3) {
                self.fault(at, Fault::StalledDisk, node, node, lasting);
            } else {
                // The forwarded writes have to pass first.
                let late = self.choices.below(micros(lasting) / 1_000).min(399);
                self.act(at + self.trip() / 4, slow_link(node, Target::Leader, late), lasting);
            }
        }
    }

    /// Changes the leader, a link or the members.
    fn upset(&mut self, at: Duration) {
        let (timeout, leader) = (self.setting.election_timeout, Target::Leader);
        let other = self.any_node();
        let lasting = self.span(Duration::from_millis(1), timeout * 3);
        match self.choices.below(if self.setting.reshape.is_some() { 12 } else { 6 }) {
            0 => self.fault(at, Fault::Crash, leader, leader, lasting),
            1 => self.fault(at, Fault::PowerCut, other, other, lasting),
            2 => self.fault(at, Fault::Isolate, leader, leader, lasting),
            3 => self.fault(at, Fault::CutLink, leader, other, Duration::ZERO),
            4 => self.act(at, transfer(other), timeout),
            5 => {}
            _ => {
                let voters = self.choices.below(1 << self.setting.nodes);
                self.reconfigure(at, leader, voters);
            }
        }
    }
}
