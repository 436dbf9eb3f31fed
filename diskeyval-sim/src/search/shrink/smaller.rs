//! Proposes smaller variants of a failing plan, one by one. The caller reports whether each of them
//! fails, too.

use core::time::Duration;

use crate::schedule::plan::{Habits, Plan, Rest, Setting};

/// A search for the smallest plan that fails.
#[derive(Clone, Debug)]
pub(crate) struct Smaller {
    best: Plan,
    proposed: Option<Plan>,
    stage: Stage,
    /// Whether the plan got smaller since the first stage.
    changed: bool,
    /// Whether the settings may change, too.
    setting: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Leave out everything after this time, and end the fault phase then.
    Ending(Duration),
    /// Leave out `part` faults and requests from here on: first large parts, then single ones.
    Fewer { part: usize, from: usize },
    /// Simplify one of the settings.
    Plainer(usize),
    /// End the fault phase with the last fault or request.
    Sooner,
    /// Halve the duration of a fault; `times` counts how often that was done.
    Halved { place: usize, times: u32 },
    /// No smaller plan is left.
    Over,
}

/// Steps that make the settings easier to read.
const PLAINER: &[fn(&mut Setting)] = &[
    |setting| setting.doomed = false,
    |setting| setting.ruin = false,
    |setting| setting.memory = false,
    |setting| setting.late.clear(),
    |setting| setting.torn = 0,
    |setting| setting.steady = false,
    |setting| setting.rest = Rest::Fine,
    |setting| setting.core = (0..setting.nodes).collect(),
    |setting| setting.buffer = Setting::plain(setting.nodes).buffer,
    |setting| setting.log_bytes = Setting::plain(setting.nodes).log_bytes,
    |setting| setting.compact_every = Setting::plain(setting.nodes).compact_every,
    |setting| setting.disk = Setting::plain(setting.nodes).disk,
    |setting| setting.delay = Setting::plain(setting.nodes).delay,
    |setting| setting.draw_noise(0),
    |setting| setting.habits = Habits::default(),
];

/// How often a fault is halved before the others have their turn.
const HALVINGS: u32 = 3;

impl Smaller {
    /// Starts from a plan that fails.
    pub(crate) fn than(plan: Plan) -> Smaller {
        let stage = fewer(&plan);
        Smaller { best: plan, proposed: None, stage, changed: false, setting: true }
    }

    /// First tries whether the plan still fails if everything after this time is left out.
    pub(crate) fn ending(mut self, at: Duration) -> Smaller {
        self.stage = Stage::Ending(at);
        self
    }

    /// Keeps the settings unchanged.
    #[cfg(feature = "proptest")]
    pub(crate) fn in_its_setting(mut self) -> Smaller {
        self.setting = false;
        self
    }

    /// Returns the smallest plan that is known to fail.
    pub(crate) fn best(&self) -> &Plan {
        &self.best
    }

    /// Returns the plan that the caller has to try.
    #[cfg(feature = "proptest")]
    pub(crate) fn proposed(&self) -> Option<&Plan> {
        self.proposed.as_ref()
    }

    /// Proposes another plan, until there is none.
    pub(crate) fn next(&mut self) -> Option<&Plan> {
        while self.stage != Stage::Over {
            let candidate = self.candidate();
            if candidate != self.best && candidate.setting.check().is_ok() {
                self.proposed = Some(candidate);
                return self.proposed.as_ref();
            }
            self.go_on(false);
        }
        None
    }

    /// Receives whether the last proposed plan fails.
    pub(crate) fn judge(&mut self, fails: bool) {
        let Some(proposed) = self.proposed.take() else { return };
        if fails {
            self.best = proposed;
            self.changed = true;
        }
        self.go_on(fails);
    }

    fn candidate(&self) -> Plan {
        let mut plan = self.best.clone();
        match self.stage {
            Stage::Ending(end) => {
                plan.steps.retain(|step| step.at <= end);
                plan.setting.hostile = whole_micros(end) + Duration::from_micros(1);
            }
            Stage::Fewer { part, from } => {
                let to = (from + part).min(plan.steps.len());
                plan.steps.drain(from.min(to)..to);
            }
            Stage::Plainer(respect) => {
                if let Some(make_plainer) = PLAINER.get(respect) {
                    make_plainer(&mut plan.setting);
                }
            }
            Stage::Sooner => {
                let last = plan.steps.last().map_or_default(|step| step.at);
                plan.setting.hostile = plan.setting.hostile.min(last + Duration::from_micros(1));
            }
            Stage::Halved { place, .. } => {
                if let Some(lasting) = plan.steps.get_mut(place).and_then(|step| step.lasting_mut())
                {
                    let halved = (*lasting / 2).max(Duration::from_millis(1));
                    *lasting = whole_micros(halved).min(*lasting);
                }
            }
            Stage::Over => {}
        }
        plan
    }

    /// Chooses the next proposal, after one that failed or did not.
    fn go_on(&mut self, failed: bool) {
        self.stage = match self.stage {
            Stage::Ending(_) => fewer(&self.best),
            Stage::Fewer { part, from } => {
                let from = if failed { from } else { from + part };
                if from < self.best.steps.len() {
                    Stage::Fewer { part, from }
                } else if part > 1 {
                    Stage::Fewer { part: part.div_ceil(2), from: 0 }
                } else if self.setting {
                    Stage::Plainer(0)
                } else {
                    Stage::Halved { place: 0, times: 0 }
                }
            }
            Stage::Plainer(respect) if respect + 1 < PLAINER.len() => Stage::Plainer(respect + 1),
            Stage::Plainer(_) => Stage::Sooner,
            Stage::Sooner => Stage::Halved { place: 0, times: 0 },
            Stage::Halved { place, times } if failed && times + 1 < HALVINGS => {
                Stage::Halved { place, times: times + 1 }
            }
            Stage::Halved { place, .. } if place + 1 < self.best.steps.len() => {
                Stage::Halved { place: place + 1, times: 0 }
            }
            Stage::Halved { .. } if core::mem::take(&mut self.changed) => fewer(&self.best),
            Stage::Halved { .. } | Stage::Over => Stage::Over,
        };
    }
}

fn fewer(plan: &Plan) -> Stage {
    Stage::Fewer { part: plan.steps.len().div_ceil(2).max(1), from: 0 }
}

/// Rounds a duration to microseconds, so that schedules stay readable.
fn whole_micros(span: Duration) -> Duration {
    Duration::from_micros(u64::try_from(span.as_micros()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::choice::Choices;
    use crate::schedule::draw::{Wishes, draw};
    use crate::schedule::faults::Fault;
    use crate::schedule::plan::{Step, What};

    #[test]
    fn shrinking_leaves_only_what_matters() {
        let wishes =
            Wishes { faults: Some(vec![Fault::Crash, Fault::Freeze]), ..Wishes::default() };
        let plan = draw(&mut Choices::from_seed(4), &wishes);
        let long = Duration::from_millis(10);
        let is_long = |step: &Step| matches!(&step.what, What::Fault(what) if what.lasting > long);
        assert!(
            plan.steps.len() > 100 && plan.steps.iter().filter(|step| is_long(step)).count() > 5
        );
        // It fails if at least two faults last for more than 10 ms.
        let mut smaller = Smaller::than(plan);
        let mut tried = 0;
        while let Some(plan) = smaller.next() {
            let fails = plan.steps.iter().filter(|step| is_long(step)).count() >= 2;
            smaller.judge(fails);
            tried += 1;
        }
        let best = smaller.best();
        assert_eq!(best.steps.len(), 2, "{best}");
        assert!(best.steps.iter().all(is_long), "{best}");
        let plain = Setting { hostile: best.setting.hostile, ..Setting::plain(best.setting.nodes) };
        let Setting { heartbeat, election_timeout, .. } = best.setting;
        assert_eq!(best.setting, Setting { heartbeat, election_timeout, ..plain });
        assert!(tried < 300, "{tried} plans were tried");
    }
}
