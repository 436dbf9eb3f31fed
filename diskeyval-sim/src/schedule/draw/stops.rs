//! Draws runs in which nodes stand still, are lost or end. Most have no other faults, so that the
//! time limits of the manual hold.

use core::time::Duration;

use super::Wishes;
use super::replicas::{draw_scenario, draw_setting, mostly_without_disaster};
use crate::schedule::choice::Choices;
use crate::schedule::events::Events;
use crate::schedule::plan::extra::{ExtraSetting, Scenario};
use crate::schedule::plan::{Plan, Setting};
use crate::schedule::variants::{Discovery, HANDOVER, VOTERS};

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    use Scenario::{Events, Failover, Handover, OrderlyRestart, SlowCopy, SoleVoter};
    let scenarios = [
        Failover,
        Failover,
        Failover,
        Failover,
        Handover,
        Handover,
        Handover,
        Events,
        Events,
        OrderlyRestart,
        SlowCopy,
        SoleVoter,
    ];
    let scenario = *choices.pick(&scenarios);
    if scenario == Events {
        return draw_events(choices, wishes);
    }
    let quick = |most: u64| (Duration::from_micros(most / 10), Duration::from_micros(most));
    let setting = Setting {
        delay: quick(*choices.pick(&[200, 3_000])),
        disk: quick(*choices.pick(&[100, 3_000])),
        memory: matches!(scenario, Handover | SlowCopy) && choices.chance(1, 3),
        lease: scenario == Failover && choices.chance(1, 2),
        ..draw_setting(choices, wishes, VOTERS)
    };
    let replicas = match scenario {
        SoleVoter => *choices.pick(&[1, 1, 2]),
        OrderlyRestart => *choices.pick(&[3, 3, 4]),
        // The later replicas are observers.
        SlowCopy if choices.chance(1, 6) => 10,
        Failover if choices.chance(1, 16) => 11,
        _ => 3,
    };
    let mut settings = vec![ExtraSetting::Discovery { scenario, replicas, haste: 1, after: 0 }];
    let handover = *choices.pick(&[10, 40]);
    match scenario {
        Failover if choices.chance(2, 3) => {
            settings
                .push(ExtraSetting::Crowd { clients: *choices.pick(&[1, 5, 5, 5, 70, 70, 200]) });
        }
        OrderlyRestart => {
            settings.push(ExtraSetting::Crowd { clients: *choices.pick(&[1, 3, 10]) });
            settings.push(ExtraSetting::Grace {
                handover,
                stated: *choices.pick(&[0, 60]),
                real: 60,
            });
        }
        Handover => {
            let stated = *choices.pick(&[30, 60, 120, 120]);
            let real = if choices.chance(1, 4) { 10 } else { stated };
            settings.push(ExtraSetting::Platform { zones: 0, temporary: !setting.memory });
            settings.push(ExtraSetting::Grace { handover, stated, real });
        }
        _ => {}
    }
    if scenario == Failover && choices.chance(1, 4) {
        settings.push(ExtraSetting::HungDisk { busy: choices.chance(1, 2) });
    }
    Plan { setting, steps: settings.into_iter().map(ExtraSetting::step).collect() }
}

/// Draws the scenario `events` with its faults, for replicas that know their grace.
fn draw_events(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let (plan, _) = draw_scenario(choices, wishes, Scenario::Events);
    let mut plan = mostly_without_disaster(choices, plan);
    let grace = Events::of(&plan.setting, Discovery::of(&plan).expect("it was drawn")).grace;
    let seconds = |span: Duration| u32::try_from(span.as_secs()).expect("short");
    plan.steps.insert(
        0,
        ExtraSetting::Grace { handover: seconds(HANDOVER), stated: seconds(grace), real: 0 }.step(),
    );
    plan
}
