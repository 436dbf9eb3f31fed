//! Plans for the programs that count, add and append.

use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::{Wishes, budget, programs, replicas, scenarios};
use crate::schedule::choice::Choices;
use crate::schedule::plan::extra::{ExtraSetting, Scenario};
use crate::schedule::plan::{Ask, OUTSIDE, Plan, Request, Step, What};
use crate::schedule::variants::Discovery;

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let mut plan = with_programs(choices, wishes);
    // The first count or append of a cluster raises its level. That has to meet faults, too.
    let after = if choices.chance(1, 2) { 0 } else { choices.below(4_000) };
    plan.steps.insert(0, ExtraSetting::Ranges { after: Duration::from_millis(after) }.step());
    plan
}

/// Draws a plan whose programs run at nodes, remote clients or observers.
pub(super) fn with_programs(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let has_observers = *wishes == Wishes::default() && choices.chance(1, 8);
    if has_observers { with_observers(choices) } else { with_fixed_peers(choices, wishes) }
}

fn with_fixed_peers(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let mut plan = super::draw(choices, &Wishes { whole: true, ..wishes.clone() });
    // The transactions of a remote client fetch what they read, which is most of their code.
    let ask = Ask {
        client: OUTSIDE,
        node: 0,
        key: 0,
        request: Request::Get,
        budget: Duration::from_secs(1),
    };
    plan.steps.insert(0, Step { at: Duration::ZERO, what: What::Ask(ask) });
    if wishes.faults.is_none() && choices.chance(1, 4) {
        scenarios::draw_old_programs(choices, &plan.setting, &mut plan.steps);
        plan.steps.retain(|step| step.at < plan.setting.hostile);
        plan.steps.small_sort_by_key(|step| step.at);
    }
    let mut plan = programs::with_programs(plan, wishes);
    if wishes.hostile.is_none() {
        budget::shorten(&mut plan);
    }
    plan
}

fn with_observers(choices: &mut Choices<'_>) -> Plan {
    loop {
        let mut plan = replicas::draw(choices, &Wishes::default());
        if Discovery::of(&plan).is_some_and(|discovery| discovery.scenario == Scenario::Observers) {
            programs::start_programs(&mut plan.setting);
            plan.steps.retain(|step| !matches!(step.what, What::Ask(_)));
            return plan;
        }
    }
}
