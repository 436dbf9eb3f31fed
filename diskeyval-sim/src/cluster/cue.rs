//! When the steps of a plan begin, and when its faults are over.
//!
//! With fixed peers they begin at once. With discovery, the scenario says when they may, and then
//! they wait for as many decisions of replicas as the plan says. So they meet a bootstrap or a
//! replacement, whenever that happens.

use core::time::Duration;

use super::{Due, Time, World};

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Cue {
    NotYet,
    /// So many decisions are missing.
    After(u32),
    /// The steps have begun, and a fault has hit or not.
    Given {
        has_hit: bool,
    },
    /// The faults are over since this time, if there were any.
    Over(Option<Time>),
}

impl World<'_> {
    /// Lets the steps begin after the decisions that the plan waits for.
    pub(crate) fn cue_steps(&mut self) {
        match self.variants.discovery.map_or_default(|discovery| discovery.after) {
            _ if self.cue != Cue::NotYet => {}
            0 => self.begin_steps(),
            after => self.cue = Cue::After(after),
        }
    }

    pub(super) fn count_for_cue(&mut self) {
        match self.cue {
            Cue::After(1) => self.begin_steps(),
            Cue::After(left) => self.cue = Cue::After(left - 1),
            _ => {}
        }
    }

    /// Begins the steps now, unless they have begun. Their times, and the end of the fault phase,
    /// count from here.
    pub(crate) fn begin_steps(&mut self) {
        if matches!(self.cue, Cue::NotYet | Cue::After(_)) {
            self.cue = Cue::Given { has_hit: false };
            self.setting.hostile += self.now.since(Time(0));
            (0..self.steps.len())
                .for_each(|step| self.schedule_in(self.steps[step].at, Due::Step(step)));
            if self.variants.discovery.is_some() {
                self.schedule(Time(0) + self.setting.hostile, Due::EndOfFaults);
            }
        }
    }

    pub(super) fn see_fault(&mut self) {
        self.cue = Cue::Given { has_hit: true };
        self.conduct.replicas.expect_writes_from(None);
    }

    /// Ends the faults that do not end by themselves, once all others have.
    pub(super) fn end_faults(&mut self) {
        let end = self.disturbed_until.max(Time(0) + self.setting.hostile);
        if end > self.now {
            return self.schedule(end + Duration::from_micros(1), Due::EndOfFaults);
        }
        self.aims.clear();
        if !self.has_had_faults() {
            return self.cue = Cue::Over(None);
        }
        self.cue = Cue::Over(Some(self.now));
        for node in self.places() {
            self.heal_machine(node);
            if self.is_misled(node) {
                self.restart_misled(node);
            }
        }
    }

    pub(crate) fn plans_faults(&self) -> bool {
        self.steps.iter().any(|step| step.action().is_some())
    }

    /// Returns whether a fault of the plan has hit.
    pub(crate) fn has_had_faults(&self) -> bool {
        matches!(self.cue, Cue::Given { has_hit: true } | Cue::Over(Some(_)))
    }

    /// Returns whether all steps of the plan are over.
    pub(crate) fn steps_are_over(&self) -> bool {
        matches!(self.cue, Cue::Over(_))
    }

    /// Returns when the faults of the plan have ended, if there were any.
    pub(crate) fn faults_ended_at(&self) -> Option<Time> {
        if let Cue::Over(at) = self.cue { at } else { None }
    }
}
