//! Scenarios for fast failover: the connections of a leader close, whether it has crashed or not.

use core::time::Duration;

use super::{Script, micros};
use crate::schedule::faults::Fault;
use crate::schedule::plan::BATCHED_KEYS;
use crate::schedule::plan::extra::{ExtraSetting, Group};
use crate::schedule::plan::{Request, Target};
use crate::schedule::targets::{slow_link, transfer};

impl Script<'_> {
    /// Draws one of the scenarios in some runs, and in half of those with leases.
    pub(super) fn disturb_failovers(&mut self) {
        match self.choices.below(if self.setting.lease { 4 } else { 24 }) {
            0 => self.reset_links_of_leaders(),
            1 if self.setting.lease => {
                let group =
                    Group(u32::try_from(self.choices.below(1 << self.setting.nodes)).unwrap_or(0));
                self.steps.push(ExtraSetting::NoLease { group }.step());
                self.reset_links_of_leaders();
            }
            1 | 2 => self.crash_busy_leaders(),
            _ => {}
        }
    }

    pub(super) fn any_node(&mut self) -> Target {
        Target::Node(self.choices.place(self.setting.nodes))
    }

    /// Sends a request to each node.
    pub(super) fn ask_everywhere(&mut self, at: Duration, requests: &[Request]) {
        for node in 0..self.setting.nodes {
            let request = *self.choices.pick(requests);
            let key = if request == Request::Batch { BATCHED_KEYS } else { 0 };
            self.ask_for(at, node as u64 + 1, node, key, request, Duration::from_millis(500));
        }
    }

    /// Leaders crash under batches, during transfers and membership changes. Some followers see the
    /// close late, or lack entries.
    fn crash_busy_leaders(&mut self) {
        let (timeout, leader) = (self.setting.election_timeout, Target::Leader);
        let mut at = self.span(Duration::from_millis(1_500), Duration::from_secs(4));
        for _ in 0..self.choices.between(2, 6) {
            for _ in 0..self.choices.below(3) {
                let (lagging, late) =
                    (self.any_node(), self.choices.below(micros(timeout) / 4_000));
                self.act(at, slow_link(leader, lagging, late), timeout);
            }
            let other = self.any_node();
            match self.choices.below(4) {
                0 => self.act(at, transfer(other), timeout),
                1 if self.setting.reshape.is_some() => {
                    let voters = self.choices.below(1 << self.setting.nodes);
                    self.reconfigure(at, leader, voters);
                }
                _ => {}
            }
            let crash = at + self.span(Duration::ZERO, self.trip() * 4);
            for _ in 0..4 {
                let then = self.span(at, crash + self.trip() * 4);
                self.ask_everywhere(then, &[Request::Batch, Request::Set, Request::Get]);
            }
            let down = self.span(Duration::from_millis(1), timeout * 2);
            self.fault(crash, Fault::Crash, leader, leader, down);
            at = crash + down + self.span(timeout / 2, timeout * 4);
        }
    }

    /// The links of a living leader reset or are renewed, and may stay down, while clients read by
    /// its lease. Some nodes run the release before, and voters restart.
    fn reset_links_of_leaders(&mut self) {
        let (timeout, leader) = (self.setting.election_timeout, Target::Leader);
        let mut at = self.span(Duration::from_millis(1_500), Duration::from_secs(4));
        let has_old_programs = self.choices.chance(1, 2);
        for node in (0..self.setting.nodes).map(Target::Node).filter(|_| has_old_programs) {
            if self.choices.chance(1, 2) {
                self.fault(Duration::ZERO, Fault::OldProgram, node, node, self.setting.hostile);
            }
        }
        for _ in 0..self.choices.between(2, 6) {
            if self.choices.chance(1, 4) {
                let (voter, before) = (self.any_node(), self.span(Duration::ZERO, timeout));
                self.fault(at - before, Fault::Crash, voter, voter, Duration::from_millis(1));
            }
            if self.choices.chance(1, 2) {
                self.fault(at + self.trip(), Fault::Isolate, leader, leader, timeout * 2);
            }
            let renews = self.choices.chance(1, 6);
            for node in (0..self.setting.nodes).map(Target::Node) {
                match renews {
                    true => self.fault(at, Fault::Renew, node, node, Duration::ZERO),
                    false => self.fault(at, Fault::CutLink, leader, node, Duration::ZERO),
                }
            }
            for _ in 0..8 {
                let then = at + self.span(Duration::ZERO, timeout * 2);
                self.ask_everywhere(then, &[Request::GetLease, Request::GetLease, Request::Set]);
            }
            at += self.span(timeout * 4, timeout * 8);
        }
    }
}
