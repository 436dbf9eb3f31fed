//! Draws runs with discovery: a scenario of the platform, and the ordinary faults and requests over
//! it.
//!
//! These runs have seeds of their own, so a change here leaves the plans of all other seeds as they
//! are.

use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::{
    CLOCKS, Wishes, draw_asks, draw_batches, draw_expiry, draw_fault, draw_fault_kinds,
    draw_outside_clients, draw_target, draw_watches, programs,
};
use crate::schedule::choice::Choices;
use crate::schedule::disasters::{is_disaster, soften};
use crate::schedule::faults::Fault;
use crate::schedule::plan::Action;
use crate::schedule::plan::extra::{ExtraSetting, Scenario};
use crate::schedule::plan::{Plan, Setting, Step, What};
use crate::schedule::pressure::{LONG_GRACE, Rush};
use crate::schedule::variants::{MAX_MEMBERS, VOTERS};

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let (scenario, _) = *choices.pick(&Scenario::ALL[..Scenario::Mishaps as usize]);
    let (mut plan, mut for_programs) = draw_scenario(choices, wishes, scenario);
    if choices.chance(1, 4) {
        (plan, for_programs) = draw_scenario(choices, wishes, Scenario::Events);
    }
    plan = mostly_without_disaster(choices, plan);
    if let Some(wishes) = for_programs { programs::with_programs(plan, &wishes) } else { plan }
}

/// Turns five of six disasters into plans that are none.
pub(super) fn mostly_without_disaster(choices: &mut Choices<'_>, plan: Plan) -> Plan {
    if !is_disaster(&plan) || choices.chance(1, 6) {
        return plan;
    }
    // Some events are a disaster without any fault, and other noise draws other events.
    let mut variants = (0..100).map(|step| {
        let setting = Setting { noise: plan.setting.noise + step, ..plan.setting.clone() };
        soften(Plan { setting, steps: plan.steps.clone() })
    });
    variants.find(|soft| !is_disaster(soft)).unwrap_or(plan)
}

/// Returns a plan, and the wishes for its programs if it should get some.
pub(super) fn draw_scenario(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    scenario: Scenario,
) -> (Plan, Option<Wishes>) {
    let drawn = match scenario {
        Scenario::Events if choices.chance(1, 50) => choices.between(15, 25),
        Scenario::Events if choices.chance(1, 6) => choices.between(7, 14),
        Scenario::Events => *choices.pick(&[1, 2, 3, 3, 3, 3, 4, 5, 5, 6]),
        Scenario::Founding if choices.chance(1, 8) => choices.between(7, 12),
        Scenario::Founding => choices.between(1, 6),
        Scenario::BadName | Scenario::CopiesAndEnvironments => 4,
        Scenario::BlankReplicas | Scenario::Scaling | Scenario::VanishedCluster => 3,
        Scenario::Alone => 1,
        Scenario::Eviction => *choices.pick(&[3, 3, 3, 4]),
        Scenario::BadRelease | Scenario::BadDisks => 5,
        Scenario::LostZones => *choices.pick(&[3, 4, 5, 6, 6, 6, 9, 12]),
        Scenario::RealNames | Scenario::ScaleDown => choices.between(4, 7),
        Scenario::LargeFleet if choices.chance(1, 16) => choices.between(15, 40),
        Scenario::LargeFleet => choices.between(11, 14),
        Scenario::Observers => choices.between(11, 13),
        _ => choices.between(3, 5),
    };
    let scenario = match scenario {
        Scenario::Observers if choices.chance(1, 2) => Scenario::Mishaps,
        Scenario::LargeFleet if choices.chance(1, 6) => Scenario::Outage,
        other => other,
    };
    let replicas = wishes.nodes.unwrap_or(usize::try_from(drawn).expect("small"));
    let mut setting = draw_setting(choices, wishes, replicas);
    setting.memory &= scenario != Scenario::BadDisks;
    let (haste, after) = (*choices.pick(&[1, 3, 3, 3]), *choices.pick(&[0, 0, 1, 1, 2, 3]));
    // A release crashes before its replicas are proven, and large fleets cost too much at the
    // default times.
    let haste = match scenario {
        Scenario::BadRelease => 1,
        _ if replicas > MAX_MEMBERS && !choices.chance(1, 8) => 3,
        Scenario::Events if choices.chance(1, 3) => 1,
        _ => haste,
    };
    let zones =
        if scenario == Scenario::LostZones { 3 } else { *choices.pick(&[0, 0, 0, 0, 2, 3]) };
    let temporary = !setting.memory && choices.chance(1, 3);
    let may_found_twice = scenario.may_found_twice(setting.memory);

    // Programs are busy on every replica for the whole run, so only short runs with few replicas
    // have them, and observers.
    let is_short = matches!(
        scenario,
        Scenario::Steady | Scenario::Founding | Scenario::Rollout | Scenario::Partitions
    );
    let has_observers = scenario == Scenario::Observers;
    let has_programs = haste > 1
        && (is_short && replicas <= 4 && choices.chance(1, 8)
            || has_observers && choices.chance(1, 8));
    // The platform writes all the time, so a third of the runs need no further requests.
    let mut steps = Vec::new();
    if !choices.chance(1, 3) {
        // Replicas of the release before are not simulated.
        let wishes = &Wishes { faults: Some(Vec::new()), ..wishes.clone() };
        draw_asks(choices, &setting, &mut steps);
        draw_watches(choices, &setting, &mut steps);
        draw_batches(choices, wishes, &setting, &mut steps);
        draw_expiry(choices, &setting, &mut steps);
    }
    // A run without faults has the strictest limits.
    let calm = Wishes { faults: Some(Vec::new()), ..wishes.clone() };
    let wishes = if wishes.faults.is_none() && choices.chance(2, 5) { &calm } else { wishes };
    if !may_found_twice {
        draw_outside_clients(choices, wishes, &setting, &mut steps);
    }
    draw_faults(choices, wishes, &setting, &mut steps);
    steps.retain(|step| step.at < setting.hostile);
    let replicas = u32::try_from(replicas).expect("few");
    if zones > 0 || temporary {
        steps.insert(0, ExtraSetting::Platform { zones, temporary }.step());
    }
    steps.insert(0, ExtraSetting::Discovery { scenario, replicas, haste, after }.step());
    steps.small_sort_by_key(|step| step.at);
    (Plan { setting, steps }, has_programs.then(|| wishes.clone()))
}

/// Draws a run under pressure. Shortages and events are drawn without regard to each other, so that
/// all of them meet.
pub(super) fn draw_pressure(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let quick = |most: u64| (Duration::from_micros(most / 10), Duration::from_micros(most));
    let setting = Setting {
        delay: quick(*choices.pick(&[200, 3_000])),
        disk: quick(*choices.pick(&[100, 3_000])),
        memory: choices.chance(1, 4),
        log_bytes: if choices.chance(1, 8) { 600_000 } else { 1 << 30 },
        ..draw_setting(choices, wishes, VOTERS)
    };
    let shortages: [fn(&mut Choices<'_>, u32) -> ExtraSetting; 4] = [
        |choices, replica| ExtraSetting::SlowCpu {
            replica,
            nanos: *choices.pick(&[300, 1_000, 2_400]),
        },
        |choices, replica| ExtraSetting::BusyHost {
            replica,
            stall: Duration::from_millis(*choices.pick(&[200, 400])),
        },
        |choices, replica| {
            let rate = *choices.pick(&[100_000, 100_000, 400_000]);
            ExtraSetting::Uplink { replica, rate, queue: *choices.pick(&[0, 4_096]) }
        },
        |choices, replica| ExtraSetting::DiskRate {
            replica,
            rate: *choices.pick(&[1_000_000, 3_000_000]),
        },
    ];
    let temporary = !setting.memory && choices.chance(1, 2);
    let mut steps = vec![
        ExtraSetting::Discovery {
            scenario: Scenario::Pressure,
            replicas: 3,
            haste: 1,
            after: *choices.pick(&[0, 1, 2, 3]),
        }
        .step(),
        ExtraSetting::Platform { zones: 0, temporary }.step(),
    ];
    for draw in shortages {
        let one = *choices.pick(&[1, 2, 3, 4]);
        if let Some(replica) = *choices.pick(&[None, None, None, Some(0), Some(0), Some(one)]) {
            steps.push(draw(choices, replica).step());
        }
    }
    let (drain, has_fault) =
        (*choices.pick(&[0, 0, 0, 1, 2, 2, 3, 3]), wishes.faults.is_some() || choices.chance(2, 5));
    // Temporary voters can be removed before a copy is complete, if one stays.
    let may_be_killed = (temporary || setting.memory) && drain < 3 && !has_fault;
    let rush = ExtraSetting::Rush {
        joiners: *choices.pick(&[0, 0, 1, 1, 2, 4]),
        expiry: *choices.pick(&[0, 0, 0, 0, 2_000, 5_000]),
        burst: choices.chance(1, 3),
    };
    let grace = if may_be_killed && choices.chance(1, 2) { 20 } else { LONG_GRACE };
    steps.extend([rush.step(), ExtraSetting::Drain { voters: drain, grace }.step()]);
    if choices.chance(1, 3) {
        draw_asks(choices, &setting, &mut steps);
        draw_watches(choices, &setting, &mut steps);
    }
    if has_fault {
        let before = steps.len();
        draw_faults(choices, wishes, &setting, &mut steps);
        steps.truncate(before + 1);
    }
    steps.retain(|step| step.at < setting.hostile);
    if choices.chance(1, 3) {
        make_harsher(choices, &mut steps);
    }
    steps.small_sort_by_key(|step| step.at);
    soften(Plan { setting, steps })
}

/// Gives uplinks queues of up to 1.5 s and hosts stalls of up to 900 ms, and may add a crowd of
/// clients.
fn make_harsher(choices: &mut Choices<'_>, steps: &mut Vec<Step>) {
    let Rush { joiners, drain, burst, .. } = Rush::of(ExtraSetting::all_of(steps));
    let busy_connections = ((joiners + drain).min(7) + 2 * usize::from(burst)).max(1) as u64;
    for step in steps.iter_mut() {
        match step.what {
            What::Setting(ExtraSetting::Uplink { replica, rate, .. }) => {
                let bytes = u64::from(rate) * choices.between(500, 1_500) / 1_000;
                let queue = u32::try_from(bytes / busy_connections).expect("small");
                *step = ExtraSetting::Uplink { replica, rate, queue }.step();
            }
            What::Setting(ExtraSetting::BusyHost { replica, .. }) => {
                let stall = Duration::from_millis(choices.between(400, 900));
                *step = ExtraSetting::BusyHost { replica, stall }.step();
            }
            _ => {}
        }
    }
    if choices.chance(1, 4) {
        steps.push(ExtraSetting::Crowd { clients: *choices.pick(&[5, 5, 70, 200]) }.step());
    }
}

/// Draws a rollout for the program of a user.
pub(super) fn draw_rollout(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let replicas = wishes.nodes.unwrap_or_else(|| *choices.pick(&[3, 3, 4, 5]));
    let setting = Setting { memory: false, ..draw_setting(choices, wishes, replicas) };
    let (scenario, replicas) = (Scenario::Rollout, u32::try_from(replicas).expect("few"));
    let mut steps = vec![
        ExtraSetting::Discovery { scenario, replicas, haste: 3, after: 0 }.step(),
        ExtraSetting::Platform { zones: 0, temporary: true }.step(),
    ];
    draw_asks(choices, &setting, &mut steps);
    draw_faults(choices, wishes, &setting, &mut steps);
    steps.retain(|step| step.at < setting.hostile);
    Plan { setting, steps }
}

pub(super) fn draw_setting(choices: &mut Choices<'_>, wishes: &Wishes, replicas: usize) -> Setting {
    let (longest, slowest) =
        (*choices.pick(&[1_000, 3_000, 15_000]), *choices.pick(&[100, 1_000, 3_000, 15_000]));
    let skews = wishes
        .faults
        .as_ref()
        .is_some_and(|faults| faults.iter().any(|fault| CLOCKS.contains(fault)));
    Setting {
        noise: choices.below(1 << 32),
        hostile: wishes.hostile.unwrap_or_else(|| Duration::from_secs(choices.between(2, 8))),
        delay: (Duration::from_micros(20), Duration::from_micros(longest)),
        disk: (Duration::from_micros(slowest / 10), Duration::from_micros(slowest)),
        torn: *choices.pick(&[0, 0, 0, 5]),
        compact_every: *choices.pick(&[64 << 10, 256 << 10]),
        memory: choices.chance(2, 5),
        lease: !skews && choices.chance(1, 6),
        // Faults name the replicas that the platform adds, too.
        ..Setting::plain((replicas + 2).min(7))
    }
}

/// The first fault follows the cue closely, since a change of the voters takes milliseconds.
pub(super) fn draw_faults(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let mut armed = wishes.faults.clone().unwrap_or_else(|| draw_fault_kinds(choices, setting));
    armed
        .retain(|it| !Fault::NEED_FIXED_PEERS.contains(it) && !super::DRAWN_ELSEWHERE.contains(it));
    if armed.is_empty() {
        return;
    }
    let (pause, longest) =
        (*choices.pick(&[200, 600, 2_000]), *choices.pick(&[100, 500, 2_000, 6_000]));
    let reschedules = wishes.faults.is_none() && choices.chance(1, 3);
    let mut at = Duration::from_micros(
        choices.below(4 * u64::try_from(setting.delay.1.as_micros()).expect("short")),
    );
    while at < setting.hostile {
        let drawn = draw_fault(choices, &armed, setting, longest);
        steps.push(match reschedules && choices.chance(1, 4) {
            true => Action::Reschedule { node: draw_target(choices, setting).into() }
                .at(at, drawn.lasting),
            false => drawn.at(at),
        });
        if !choices.chance(1, 4) {
            at += Duration::from_micros(choices.between(10_000, 2_000 * pause));
        }
    }
}
