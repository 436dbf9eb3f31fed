//! Plans for the programs of users: the store keeps all its guarantees, and the faults are those
//! that hurt programs.

use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::{Wishes, draw, replicas};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::extra::ExtraFault;
use crate::schedule::plan::{Ask, Deed, PROGRAMS, Plan, Request, Target, What};
use crate::schedule::steps::Discovery;

/// The longest fault that is not aimed, unless a test says otherwise. It outlasts a lock of ten
/// seconds.
pub(crate) const LONGEST_FAULT: Duration = Duration::from_secs(15);

/// The faults that stop a process or its messages, and do nothing else.
const SILENCES: &[Fault] = &[Fault::Freeze, Fault::Isolate, Fault::Partition, Fault::PausedClient];

/// Lets the nodes of a plan run the [programs with locks](crate::workload::procedures).
pub(super) fn with_programs(mut plan: Plan, wishes: &Wishes) -> Plan {
    plan.setting.noise |= PROGRAMS;
    // A program must be able to finish, and so must the cluster that serves it.
    (plan.setting.ruin, plan.setting.doomed) = (false, false);
    // A client outside the cluster exists if it asks for something.
    let clients = Plan::outside_clients(&plan.deeds);
    plan.deeds.retain(|deed| !matches!(&deed.what, What::Ask(_)));
    let ask = |client| Ask {
        client,
        node: 0,
        key: 0,
        request: Request::Get,
        budget: Duration::from_secs(1),
    };
    let asks =
        clients.into_iter().map(|client| Deed { at: Duration::ZERO, what: What::Ask(ask(client)) });
    plan.deeds.splice(..0, asks);
    let choices = &mut Choices::from_seed(plan.setting.noise);
    if choices.chance(1, 2) {
        aim_faults(choices, wishes, &mut plan);
    }
    plan
}

/// Draws a plan for a program, with the requests of the standard clients.
pub(crate) fn draw_for_program(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    longest: Duration,
    has_discovery: bool,
) -> Plan {
    let draw = if has_discovery { replicas::draw_rollout } else { draw };
    // Many nodes, heartbeats and snapshots take time from the program, and show it little that is
    // new.
    let is_lean = wishes.nodes.is_none() && wishes.faults.is_none() && choices.chance(3, 4);
    let wishes =
        &Wishes { whole: true, nodes: wishes.nodes.or(is_lean.then_some(3)), ..wishes.clone() };
    let mut plan = draw(choices, wishes);
    // Under many faults, a program hardly gets to work. So some runs have only those that are aimed
    // at it, and perhaps pauses.
    let again = &mut Choices::from_seed(!plan.setting.noise);
    let is_gentle = wishes.faults.is_none() && again.chance(3, 5);
    // A third of those hold no process up, so that the work under locks meets the rare outcomes,
    // too.
    let is_calm = is_gentle && again.chance(1, 3);
    if is_gentle {
        let faults =
            Some((!is_calm && again.chance(1, 2)).then_some(Fault::Freeze).into_iter().collect());
        plan = draw(again, &Wishes { faults, ..wishes.clone() });
    }
    if is_lean {
        (plan.setting.heartbeat, plan.setting.compact_every) =
            (plan.setting.election_timeout / 3, 1 << 20);
    }
    // A program must be able to finish, and so must the cluster that serves it.
    (plan.setting.ruin, plan.setting.doomed) = (false, false);
    // Most programs never run beside the release before, so they have to ask for it.
    let is_left_out = |fault| {
        matches!(fault, Fault::PutBack | Fault::Recover)
            || (fault == Fault::OldProgram && wishes.faults.is_none())
    };
    plan.deeds.retain(|deed| !matches!(&deed.what, What::Disturb(what) if is_left_out(what.fault)));
    // A fuzzer's bytes may be used up by now.
    let choices = &mut Choices::from_seed(plan.setting.noise);
    set_lengths(choices, &mut plan.deeds, longest);
    let calm =
        &Wishes { faults: Some(vec![Fault::LostClients, Fault::ClockStep]), ..wishes.clone() };
    let holdups = if is_calm { calm } else { wishes };
    aim_faults(choices, holdups, &mut plan);
    disturb_program(choices, holdups, &mut plan, if is_gentle { 3 } else { 1 });
    let rare = [
        (Fault::Isolate, ExtraFault::RefuseCalls {}),
        (Fault::Isolate, ExtraFault::UnknownWrites {}),
        (Fault::Isolate, ExtraFault::Conflicts {}),
        (Fault::Freeze, ExtraFault::ShortPages {}),
        (Fault::Freeze, ExtraFault::LoseEvents {}),
    ];
    for (_, fault) in rare.into_iter().filter(|(needs, _)| allows(wishes, *needs)) {
        add_rare_outcome(choices, &mut plan, fault, if is_calm { 3 } else { 1 });
    }
    disturb_clients(&mut plan, wishes);
    plan
}

/// Adds the faults of remote clients. They have their own randomness, so that seeds keep all their
/// other faults.
fn disturb_clients(plan: &mut Plan, wishes: &Wishes) {
    let choices = &mut Choices::from_seed(plan.setting.noise ^ 2);
    let millis = u64::try_from(plan.setting.hostile.as_millis()).unwrap_or(u64::MAX).max(1);
    let mut add = |choices: &mut Choices<'_>, needs, fault: ExtraFault, lasting| {
        let at = Duration::from_millis(choices.below(millis));
        plan.deeds.extend(allows(wishes, needs).then(|| fault.deed(at, Target::Leader, lasting)));
    };
    if choices.chance(3, 5) {
        let apart = Duration::from_millis(*choices.pick(&[0, 300, 1_500]));
        add(choices, Fault::Stop, ExtraFault::DeployClients {}, apart);
    }
    for _ in 0..choices.below(3) {
        let client = u32::try_from(choices.below(48)).expect("small");
        add(choices, Fault::Stop, ExtraFault::TerminateClient { client }, Duration::ZERO);
    }
    if choices.chance(1, 2) {
        let writes = *choices.pick(&[0, 0, 1, 2, 5]);
        add(choices, Fault::Isolate, ExtraFault::LateWrite { writes }, Duration::from_secs(2));
    }
    plan.deeds.small_sort_by_key(|deed| deed.at);
}

/// Lets some runs have a time in which the quota is full.
pub(crate) fn add_full_quota(plan: &mut Plan) {
    add_rare_outcome(
        &mut Choices::from_seed(plan.setting.noise ^ 1),
        plan,
        ExtraFault::FullQuota {},
        2,
    );
}

/// In so many fifths of the runs, lets calls have a rare outcome during two thirds of the fault
/// phase.
fn add_rare_outcome(choices: &mut Choices<'_>, plan: &mut Plan, fault: ExtraFault, fifths: u64) {
    if choices.chance(fifths, 5) {
        let third = u64::try_from(plan.setting.hostile.as_millis() / 3).unwrap_or(0);
        // What a program does at its start needs these outcomes, too.
        let [at, lasting] = [*choices.pick(&[0, third]), 2 * third].map(Duration::from_millis);
        plan.deeds.push(fault.deed(at, Target::Leader, lasting));
        plan.deeds.small_sort_by_key(|deed| deed.at);
    }
}

/// Each fault for programs needs a plain one, if the kinds are given.
fn allows(wishes: &Wishes, plain: Fault) -> bool {
    wishes.faults.as_ref().is_none_or(|faults| faults.contains(&plain))
}

/// Adds the faults that only a program notices, each kind in so many fifths of the runs.
fn disturb_program(choices: &mut Choices<'_>, wishes: &Wishes, plan: &mut Plan, fifths: u64) {
    type Draw = fn(&mut Choices<'_>) -> ExtraFault;
    fn kind(choices: &mut Choices<'_>) -> u32 {
        u32::try_from(choices.below(60)).expect("small")
    }
    let kinds: [(Fault, u64, Draw); 7] = [
        (Fault::Freeze, 1, |it| ExtraFault::PauseWriter {
            kind: kind(it),
            calls: *it.pick(&[0, 0, 1, 2, 3]),
        }),
        (Fault::Crash, 4, |it| ExtraFault::CrashWriter { kind: kind(it), seen: it.chance(1, 2) }),
        (Fault::Freeze, 2, |it| ExtraFault::SlowTasks {
            delay: Duration::from_millis(*it.pick(&[2, 30, 300, 3_000])),
        }),
        (Fault::LostClients, 3, |_| ExtraFault::DropRequests {}),
        (Fault::Stop, 2, |_| ExtraFault::Terminate {}),
        (Fault::ClockStep, 2, |it| ExtraFault::WrongTime {
            seconds: *it.pick(&[1, 30, 3_600, 200_000]),
            ahead: it.chance(1, 2),
        }),
        (Fault::Freeze, 1, |it| match it.chance(1, 2) {
            true => ExtraFault::Hang {},
            false => ExtraFault::HangHolder { steps: *it.pick(&[0, 0, 1, 2, 3]) },
        }),
    ];
    let (nodes, millis) = (
        plan.setting.nodes,
        u64::try_from(plan.setting.hostile.as_millis()).unwrap_or(u64::MAX).max(1),
    );
    for (needs, most, draw) in kinds {
        let count = if allows(wishes, needs) && choices.chance(fifths, 5) {
            choices.between(1, most)
        } else {
            0
        };
        for _ in 0..count {
            let (at, target) =
                (Duration::from_millis(choices.below(millis)), Target::Node(choices.place(nodes)));
            let lasting =
                plan.setting.election_timeout * 4 + Duration::from_millis(choices.below(3_000));
            let fault = draw(choices);
            // A later crash would end a long pause.
            let is_late = matches!(fault, ExtraFault::PauseWriter { .. }) && choices.chance(2, 3);
            let at = if is_late {
                plan.setting.hostile - plan.setting.hostile / 20 - at / 10
            } else {
                at
            };
            plan.deeds.push(fault.deed(at, target, lasting));
        }
    }
    // With discovery, the platform rolls out.
    let has_discovery = Discovery::of(plan).is_some();
    for node in (0..nodes).filter(|_| allows(wishes, Fault::Stop) && !has_discovery) {
        let at = Duration::from_millis(choices.below(millis));
        plan.deeds.push(ExtraFault::Deploy {}.deed(
            at,
            Target::Node(node),
            Duration::from_millis(200),
        ));
    }
    plan.deeds.small_sort_by_key(|deed| deed.at);
}

/// Makes one pause or cut long, in half of all runs, and no fault too long.
fn set_lengths(choices: &mut Choices<'_>, deeds: &mut [Deed], longest: Duration) {
    let mut silences = Vec::new();
    for deed in deeds {
        if let Some(lasting) = deed.what.lasting_mut() {
            *lasting = longest.min(*lasting);
        }
        if let What::Disturb(disturbance) = &mut deed.what {
            silences.extend(SILENCES.contains(&disturbance.fault).then_some(disturbance));
        }
    }
    if !silences.is_empty() && choices.chance(1, 2) {
        let (place, millis) =
            (choices.place(silences.len()), u64::try_from(longest.as_millis()).unwrap_or(u64::MAX));
        silences[place].lasting = Duration::from_millis(choices.between(millis / 2, millis));
    }
}

/// Adds up to three faults that wait for a holder or a write.
fn aim_faults(choices: &mut Choices<'_>, wishes: &Wishes, plan: &mut Plan) {
    for _ in 0..choices.below(4) {
        let steps = *choices.pick(&[0, 0, 0, 1, 1, 2, 3, 5]);
        let within = Duration::from_secs(*choices.pick(&[1, 10]));
        let (fault, needs) = match choices.below(5) {
            0 | 1 => (ExtraFault::PauseHolder { steps, within }, Fault::Freeze),
            2 => (ExtraFault::CutHolder { steps, within }, Fault::Isolate),
            _ => (ExtraFault::LoseAnswer { writes: steps }, Fault::Isolate),
        };
        let millis = u64::try_from(plan.setting.hostile.as_millis()).unwrap_or(u64::MAX);
        let at = Duration::from_millis(choices.below(millis.max(1)));
        // The others need time for an election, and for their own work.
        let beyond =
            plan.setting.election_timeout * 4 + Duration::from_millis(choices.below(2_000));
        plan.deeds.extend(allows(wishes, needs).then(|| fault.deed(at, Target::Leader, beyond)));
    }
    plan.deeds.small_sort_by_key(|deed| deed.at);
}
