//! Draws runs at the limits of a cluster: large values, far links, more writes than it can take,
//! small quotas, and masses of short-lived keys.
//!
//! These runs have seeds of their own, so a change here leaves the plans of all other seeds as they
//! are.

use core::time::Duration;

use super::{Wishes, draw_setting, draw_steps, draw_target};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::BATCHED_KEYS;
use crate::schedule::plan::BUDGET;
use crate::schedule::plan::KEYS_OF_A_TICK;
use crate::schedule::plan::extra::{ExtraSetting, Group};
use crate::schedule::plan::{Action, Ask, Plan, Request, Rest, Setting, Step, Target, What};
use crate::schedule::targets::Targets;

/// The length of the fault phase. The load makes up for it.
const HOSTILE: Duration = Duration::from_secs(4);

/// The smallest quota. It has room for the keys of the standard clients and of the recovery phase.
const LEAST_QUOTA: u32 = 50_000;

/// What a run is about.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Theme {
    Overload,
    Regions,
    CatchUp,
    Quota,
    Burst,
    MassExpiry,
    Machines,
}

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    // Runs with masses of keys cost several times as much as the others.
    let (theme, nodes) = match choices.below(16) {
        3 | 9 => (Theme::Machines, *choices.pick(&[3, 3, 3, 5])),
        0..=2 => (Theme::Overload, *choices.pick(&[3, 3, 3, 3, 5, 4, 2, 1])),
        4 | 5 => (Theme::Regions, *choices.pick(&[3, 3, 5])),
        6..=8 => (Theme::CatchUp, *choices.pick(&[3, 3, 3, 5])),
        10..=13 => (Theme::Quota, *choices.pick(&[3, 3, 3, 5, 4, 1])),
        14 => (Theme::Burst, 3),
        _ => (Theme::MassExpiry, 3),
    };
    let wishes = &Wishes {
        nodes: wishes.nodes.or(Some(nodes)),
        hostile: wishes.hostile.or(Some(HOSTILE)),
        whole: true,
        // Other faults leave files of which a node knows nothing, or uneven clocks.
        faults: wishes.faults.clone().or((theme == Theme::Machines).then(|| vec![Fault::Crash])),
    };
    let mut setting =
        Setting { doomed: false, ruin: false, steady: false, ..draw_setting(choices, wishes) };
    let mut steps = Vec::new();
    match theme {
        Theme::Overload => {
            setting.log_bytes = *choices.pick(&[1 << 30, 1 << 20, 200_000]);
            let keys = *choices.pick(&[1, 1, 4, 16]);
            draw_overload(choices, wishes, &setting, keys, &mut steps);
        }
        Theme::Regions => {
            keep_all_nodes(&mut setting);
            // A round trip takes several heartbeats, and a tenth of the election timeout at most.
            let (Setting { log_bytes, disk, .. }, longest) =
                (Setting::plain(nodes), millis(choices, 15, 49));
            let (election_timeout, heartbeat) = (Duration::from_secs(1), millis(choices, 15, 50));
            let delay = (longest * between(choices, 5, 10) / 10, longest);
            setting = Setting { election_timeout, heartbeat, delay, disk, log_bytes, ..setting };
            steps.push(ExtraSetting::NarrowLinks { rate: between(choices, 12_000, 30_000) }.step());
            steps.push(ExtraSetting::SmallChanges { writes: between(choices, 30, 60) }.step());
        }
        Theme::CatchUp => {
            keep_all_nodes(&mut setting);
            setting.log_bytes = *choices.pick(&[1 << 30, 8 << 20]);
            let (bytes, empty) = (between(choices, 400_000, 800_000), choices.chance(1, 2));
            let (delay, rate) = (millis(choices, 5, 60), between(choices, 300_000, 3_000_000));
            steps.push(ExtraSetting::CatchUp { bytes, delay, rate, empty }.step());
        }
        Theme::Quota => {
            if choices.chance(1, 2) {
                keep_all_nodes(&mut setting);
            }
            draw_quotas(choices, &setting, &mut steps);
            draw_overload(choices, wishes, &setting, 1 << 20, &mut steps);
        }
        Theme::Machines => {
            let Setting { noise, nodes, hostile, lease, buffer, torn, .. } = setting;
            setting = Setting {
                noise,
                hostile,
                lease,
                buffer,
                torn,
                compact_every: 320 << 10,
                ..Setting::plain(nodes)
            };
            let machines = draw_machines(choices);
            steps.push(machines.step());
            if !matches!(machines, ExtraSetting::SmallVolumes { .. }) {
                steps.extend(
                    [ExtraSetting::Retransmits {}, ExtraSetting::SingleFaults {}]
                        .map(ExtraSetting::step),
                );
            }
        }
        Theme::Burst => draw_burst(choices, &setting, &mut steps),
        Theme::MassExpiry => {
            keep_all_nodes(&mut setting);
            let Setting { log_bytes, delay, disk, .. } = Setting::plain(nodes);
            setting = Setting { log_bytes, delay, disk, lease: false, ..setting };
            let keys = 5 * KEYS_OF_A_TICK + between(choices, 0, 200);
            steps.push(ExtraSetting::MassExpiry { keys }.step());
        }
    }
    let mut plan = draw_steps(choices, wishes, setting, steps);
    if theme == Theme::Quota {
        leave_room(&mut plan);
    }
    plan
}

/// Draws a sick machine, bad links, or small volumes.
fn draw_machines(choices: &mut Choices<'_>) -> ExtraSetting {
    let (far, narrow) = (millis(choices, 15, 40), between(choices, 30_000, 120_000));
    let (delay, rate) = *choices.pick(&[(far, u32::MAX), (Duration::ZERO, narrow)]);
    let leads = choices.chance(3, 4);
    match choices.below(10) {
        0..=2 => ExtraSetting::SickMachine { leads, delay, rate, starved: false },
        3 => ExtraSetting::SickMachine {
            leads,
            delay: Duration::ZERO,
            rate: u32::MAX,
            starved: true,
        },
        4 | 5 => ExtraSetting::BadLinks { delay, rate, seconds: between(choices, 15, 45) },
        6 => ExtraSetting::BadRoute { delay: far * 2 },
        _ => ExtraSetting::SmallVolumes {
            keys: between(choices, 1, 30),
            tenths: between(choices, 27, 60),
        },
    }
}

/// Draws a small quota for all nodes. In half of the runs, some have a smaller one.
fn draw_quotas(choices: &mut Choices<'_>, setting: &Setting, steps: &mut Vec<Step>) {
    let (all, bytes) = ((1 << setting.nodes) - 1, between(choices, LEAST_QUOTA, 4 * LEAST_QUOTA));
    steps.push(ExtraSetting::Quota { group: Group(all), bytes }.step());
    if choices.chance(1, 2) {
        let (group, bytes) =
            (Group(between(choices, 1, all)), between(choices, LEAST_QUOTA, bytes));
        steps.push(ExtraSetting::Quota { group, bytes }.step());
    }
}

/// Keeps the values of the standard clients small. The recovery phase deletes only the keys of the
/// load.
fn leave_room(plan: &mut Plan) {
    for step in &mut plan.steps {
        if let What::Ask(Ask { request: Request::SetLarge(size), .. }) = &mut step.what {
            *size %= 2_000;
        }
    }
}

/// Lets all nodes be members, and work in the recovery phase.
fn keep_all_nodes(setting: &mut Setting) {
    (setting.core, setting.rest, setting.reshape) =
        ((0..setting.nodes).collect(), Rest::Fine, None);
}

/// Draws a load. Meanwhile, links are far, a disk is slow, or a node starts again, empty or far
/// behind.
fn draw_overload(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    keys: u32,
    steps: &mut Vec<Step>,
) {
    let (begin, lasting) = (setting.hostile / 4, setting.hostile * between(choices, 3, 7) / 10);
    let (rate, size) = *choices.pick(&[(50, 32 << 10), (100, 16 << 10), (150, 4_000), (200, 500)]);
    let node = draw_target(choices, setting).into();
    steps.push(Action::Load { node, rate, size, keys }.at(begin, lasting));
    if wishes.faults.is_some() {
        return;
    }
    for _ in 0..choices.between(1, 3) {
        let (at, one) =
            (begin + lasting * between(choices, 0, 7) / 10, draw_target(choices, setting));
        let lasting = millis(choices, 300, 2_000);
        let may_wipe = setting.reshape.is_none_or(|reshape| reshape.may_lose_state());
        let fault = match choices.below(6) {
            0 if may_wipe => Fault::Wipe,
            1 => Fault::Crash,
            2 => Fault::SlowDisk,
            _ => {
                let (delay, rate) = (millis(choices, 10, 150), between(choices, 30_000, 1_000_000));
                steps.push(Action::FarLink { node: one.into(), delay, rate }.at(at, lasting * 2));
                continue;
            }
        };
        steps.push(Targets::node(one).with_random(fault, choices.below(1 << 16)).at(at, lasting));
    }
}

/// Draws more short-lived keys than one entry lets expire, and a lease and a short-lived key after
/// them.
fn draw_burst(choices: &mut Choices<'_>, setting: &Setting, steps: &mut Vec<Step>) {
    let at = setting.hostile * between(choices, 3, 8) / 10;
    let node = Target::Leader.into();
    let burst = Action::Burst { node, keys: KEYS_OF_A_TICK + between(choices, 1, 900) };
    // The keys are written over some time. Long round trips let them be due together.
    let ttl = millis(choices, 60, 200);
    steps.push(burst.at(at, ttl));
    let far = Action::FarLink { node, delay: millis(choices, 30, 100), rate: u32::MAX };
    steps.push(far.at(at + ttl / 2, ttl * 3));
    let node = choices.place(setting.nodes);
    for request in [Request::Lease, Request::SetExpiring] {
        let ask = Ask { client: 1, node, key: BATCHED_KEYS, request, budget: BUDGET };
        steps.push(Step { at: at + ttl / 2, what: What::Ask(ask) });
    }
}

fn between(choices: &mut Choices<'_>, from: u32, to: u32) -> u32 {
    u32::try_from(choices.between(from.into(), to.into())).expect("at most `to`")
}

fn millis(choices: &mut Choices<'_>, from: u64, to: u64) -> Duration {
    Duration::from_millis(choices.between(from, to))
}
