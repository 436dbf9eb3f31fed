//! Plans for the programs with the ready-made parts.

use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::{Wishes, programs, ranges};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::extra::ExtraSetting;
use crate::schedule::plan::{Action, Plan, Rest, Target};
use crate::schedule::variants::Discovery;

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    // Under many faults, the parts hardly get to work, and keys may end late.
    let is_gentle = *wishes == Wishes::default() && choices.chance(1, 3);
    let mut plan =
        if is_gentle { with_outages(choices) } else { ranges::with_programs(choices, wishes) };
    if Discovery::of(&plan).is_none() && wishes.allow(Fault::WrongDate) && choices.chance(1, 2) {
        programs::add_wrong_date(&mut plan);
    }
    // A member that stays away, and may run the release before, keeps the cluster at its level.
    if plan.steps.iter().any(|step| step.fault() == Some(Fault::OldProgram)) {
        (plan.setting.rest, plan.setting.habits.all_upgrade) = (Rest::Fine, true);
    }
    // The first call of level 5 raises an upgraded cluster. That has to meet faults, too.
    let after = if choices.chance(2, 3) { 0 } else { choices.below(4_000) };
    plan.steps.insert(0, ExtraSetting::Parts { after: Duration::from_millis(after) }.step());
    plan
}

/// Draws a plan whose only faults are two stops of all nodes. They return one after the other.
fn with_outages(choices: &mut Choices<'_>) -> Plan {
    let nodes = *choices.pick(&[1, 3, 3, 3]);
    let hostile = Some(Duration::from_secs(40));
    let wishes = Wishes { nodes: Some(nodes), hostile, faults: Some(Vec::new()), whole: true };
    let mut plan = ranges::with_programs(choices, &wishes);
    (plan.setting.memory, plan.setting.heartbeat) = (false, plan.setting.election_timeout / 3);
    for stop in [6, 24] {
        let at = Duration::from_millis(stop * 1000 + choices.below(2_000));
        for node in 0..nodes {
            let down = Duration::from_millis(*choices.pick(&[8_000, 8_000, 8_100, 13_000, 20_000]));
            plan.steps.push(Action::Crash { node: Target::Node(node).into() }.at(at, down));
        }
    }
    plan.steps.small_sort_by_key(|step| step.at);
    plan
}
