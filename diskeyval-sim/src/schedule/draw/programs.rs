//! Plans for the programs of users: the store keeps all its guarantees, and the faults are those
//! that hurt programs.

use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::{Wishes, complete, draw, replicas};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;

use crate::schedule::plan::{Action, Ask, Plan, Request, Setting, Step, Target, Victim, What};
use crate::schedule::variants::Discovery;

/// The longest fault that is not aimed, unless a test says otherwise. It outlasts a lock of ten
/// seconds.
pub(crate) const LONGEST_FAULT: Duration = Duration::from_secs(15);

/// The faults that stop a process or its messages, and do nothing else.
const SILENCES: &[Fault] = &[Fault::Freeze, Fault::Isolate, Fault::Partition, Fault::PausedClient];

/// Replaces the standard clients by the programs. The run also gets other noise than the same seed
/// without them.
pub(super) fn start_programs(setting: &mut Setting) {
    (setting.programs, setting.noise) = (true, setting.noise | 1 << 32);
}

/// Lets the nodes of a plan run the programs with locks.
pub(super) fn with_programs(mut plan: Plan, wishes: &Wishes) -> Plan {
    start_programs(&mut plan.setting);
    // A program must be able to finish, and so must the cluster that serves it.
    (plan.setting.ruin, plan.setting.doomed) = (false, false);
    // A client outside the cluster exists if it asks for something.
    let clients = Plan::outside_clients(&plan.steps);
    plan.steps.retain(|step| !matches!(&step.what, What::Ask(_)));
    let ask = |client| Ask {
        client,
        node: 0,
        key: 0,
        request: Request::Get,
        budget: Duration::from_secs(1),
    };
    let asks =
        clients.into_iter().map(|client| Step { at: Duration::ZERO, what: What::Ask(ask(client)) });
    plan.steps.splice(..0, asks);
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
        let freeze = (!is_calm && again.chance(1, 2)).then_some(Fault::Freeze);
        let faults = Some(freeze.into_iter().chain([Fault::StaysAway]).collect());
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
    plan.steps.retain(|step| !step.fault().is_some_and(is_left_out));
    // A fuzzer's bytes may be used up by now.
    let choices = &mut Choices::from_seed(plan.setting.noise);
    set_lengths(choices, &mut plan.steps, longest);
    let calm =
        &Wishes { faults: Some(vec![Fault::LostClients, Fault::ClockStep]), ..wishes.clone() };
    let holdups = if is_calm { calm } else { wishes };
    aim_faults(choices, holdups, &mut plan);
    disturb_program(choices, holdups, &mut plan, if is_gentle { 3 } else { 1 });
    let rare = [
        (Fault::Isolate, Action::RefuseCalls {}),
        (Fault::Isolate, Action::UnknownWrites {}),
        (Fault::Isolate, Action::Conflicts {}),
        (Fault::Freeze, Action::ShortPages {}),
        (Fault::Freeze, Action::LoseEvents {}),
    ];
    for (_, fault) in rare.into_iter().filter(|(needs, _)| wishes.allow(*needs)) {
        add_rare_outcome(choices, &mut plan, fault, if is_calm { 3 } else { 1 });
    }
    disturb_clients(&mut plan, wishes);
    if wishes.faults.as_ref().is_some_and(|faults| faults.contains(&Fault::WrongDate)) {
        add_wrong_date(&mut plan);
    }
    plan.setting.habits.is_new = !plan.has(Fault::OldProgram);
    complete(plan)
}

/// Gives one machine a wrong date, from some time in the first half of the faults until their end.
pub(super) fn add_wrong_date(plan: &mut Plan) {
    let choices = &mut Choices::from_seed(plan.setting.noise ^ 3);
    let (hostile, node) = (plan.setting.hostile, Target::Node(choices.place(plan.setting.nodes)));
    let at = hostile * *choices.pick(&[0, 0, 1, 2, 4]) / 8;
    plan.steps.push(wrong_date(choices, node.into()).at(at, hostile - at));
    plan.steps.small_sort_by_key(|step| step.at);
}

fn wrong_date(choices: &mut Choices<'_>, node: Victim) -> Action {
    let seconds = *choices.pick(&[1, 30, 3_600, 200_000]);
    Action::WrongDate { node, seconds, ahead: choices.chance(1, 2) }
}

/// Adds the faults of remote clients. They have their own randomness, so that seeds keep all their
/// other faults.
fn disturb_clients(plan: &mut Plan, wishes: &Wishes) {
    let choices = &mut Choices::from_seed(plan.setting.noise ^ 2);
    let millis = u64::try_from(plan.setting.hostile.as_millis()).unwrap_or(u64::MAX).max(1);
    let mut add = |choices: &mut Choices<'_>, needs, fault: Action, lasting| {
        let at = Duration::from_millis(choices.below(millis));
        plan.steps.extend(wishes.allow(needs).then(|| fault.at(at, lasting)));
    };
    if choices.chance(3, 5) {
        let apart = Duration::from_millis(*choices.pick(&[0, 300, 1_500]));
        add(choices, Fault::Stop, Action::DeployClients {}, apart);
    }
    for _ in 0..choices.below(3) {
        let client = u32::try_from(choices.below(48)).expect("small");
        add(choices, Fault::Stop, Action::TerminateClient { client }, Duration::ZERO);
    }
    if choices.chance(1, 2) {
        let writes = *choices.pick(&[0, 0, 1, 2, 5]);
        add(choices, Fault::Isolate, Action::LateWrite { writes }, Duration::from_secs(2));
    }
    plan.steps.small_sort_by_key(|step| step.at);
}

/// Lets some runs have a time in which the quota is full.
pub(crate) fn add_full_quota(plan: &mut Plan) {
    add_rare_outcome(
        &mut Choices::from_seed(plan.setting.noise ^ 1),
        plan,
        Action::FullQuota {},
        2,
    );
}

/// In so many fifths of the runs, lets calls have a rare outcome during two thirds of the fault
/// phase.
fn add_rare_outcome(choices: &mut Choices<'_>, plan: &mut Plan, fault: Action, fifths: u64) {
    if choices.chance(fifths, 5) {
        let third = u64::try_from(plan.setting.hostile.as_millis() / 3).unwrap_or(0);
        // What a program does at its start needs these outcomes, too.
        let [at, lasting] = [*choices.pick(&[0, third]), 2 * third].map(Duration::from_millis);
        plan.steps.push(fault.at(at, lasting));
        plan.steps.small_sort_by_key(|step| step.at);
    }
}

/// Adds the faults that only a program notices, each kind in so many fifths of the runs.
fn disturb_program(choices: &mut Choices<'_>, wishes: &Wishes, plan: &mut Plan, fifths: u64) {
    type Draw = fn(&mut Choices<'_>, Victim) -> Action;
    fn kind(choices: &mut Choices<'_>) -> u32 {
        u32::try_from(choices.below(60)).expect("small")
    }
    let kinds: [(Fault, u64, Draw); 7] = [
        (Fault::Freeze, 1, |it, _| Action::PauseWriter {
            kind: kind(it),
            calls: *it.pick(&[0, 0, 1, 2, 3]),
        }),
        (Fault::Crash, 4, |it, _| Action::CrashWriter { kind: kind(it), seen: it.chance(1, 2) }),
        (Fault::Freeze, 2, |it, _| Action::SlowTasks {
            delay: Duration::from_millis(*it.pick(&[2, 30, 300, 3_000])),
        }),
        (Fault::LostClients, 3, |_, _| Action::DropRequests {}),
        (Fault::Stop, 2, |_, node| Action::Terminate { node }),
        (Fault::ClockStep, 2, wrong_date),
        (Fault::Freeze, 1, |it, node| match it.chance(1, 2) {
            true => Action::Hang { node },
            false => Action::HangHolder { steps: *it.pick(&[0, 0, 1, 2, 3]) },
        }),
    ];
    let (nodes, millis) = (
        plan.setting.nodes,
        u64::try_from(plan.setting.hostile.as_millis()).unwrap_or(u64::MAX).max(1),
    );
    for (needs, most, draw) in kinds {
        let count = if wishes.allow(needs) && choices.chance(fifths, 5) {
            choices.between(1, most)
        } else {
            0
        };
        for _ in 0..count {
            let (at, target) =
                (Duration::from_millis(choices.below(millis)), Target::Node(choices.place(nodes)));
            let lasting =
                plan.setting.election_timeout * 4 + Duration::from_millis(choices.below(3_000));
            let fault = draw(choices, target.into());
            // A later crash would end a long pause.
            let is_late = matches!(fault, Action::PauseWriter { .. }) && choices.chance(2, 3);
            let at = if is_late {
                plan.setting.hostile - plan.setting.hostile / 20 - at / 10
            } else {
                at
            };
            plan.steps.push(fault.at(at, lasting));
        }
    }
    // With discovery, the platform rolls out.
    let has_discovery = Discovery::of(plan).is_some();
    for node in (0..nodes).filter(|_| wishes.allow(Fault::Stop) && !has_discovery) {
        let at = Duration::from_millis(choices.below(millis));
        plan.steps.push(
            Action::Deploy { node: Target::Node(node).into() }.at(at, Duration::from_millis(200)),
        );
    }
    plan.steps.small_sort_by_key(|step| step.at);
}

/// Makes one pause or cut long, in half of all runs, and no fault too long.
fn set_lengths(choices: &mut Choices<'_>, steps: &mut [Step], longest: Duration) {
    let mut silences = Vec::new();
    for step in steps {
        let is_silence = step.fault().is_some_and(|fault| SILENCES.contains(&fault));
        if let Some(lasting) = step.lasting_mut() {
            *lasting = longest.min(*lasting);
            silences.extend(is_silence.then_some(lasting));
        }
    }
    if !silences.is_empty() && choices.chance(1, 2) {
        let (place, millis) =
            (choices.place(silences.len()), u64::try_from(longest.as_millis()).unwrap_or(u64::MAX));
        *silences[place] = Duration::from_millis(choices.between(millis / 2, millis));
    }
}

/// Adds up to three faults that wait for a holder or a write.
fn aim_faults(choices: &mut Choices<'_>, wishes: &Wishes, plan: &mut Plan) {
    for _ in 0..choices.below(4) {
        let steps = *choices.pick(&[0, 0, 0, 1, 1, 2, 3, 5]);
        let within = Duration::from_secs(*choices.pick(&[1, 10]));
        let (fault, needs) = match choices.below(5) {
            0 | 1 => (Action::PauseHolder { steps, within }, Fault::Freeze),
            2 => (Action::CutHolder { steps, within }, Fault::Isolate),
            _ => (Action::LoseAnswer { writes: steps }, Fault::Isolate),
        };
        let millis = u64::try_from(plan.setting.hostile.as_millis()).unwrap_or(u64::MAX);
        let at = Duration::from_millis(choices.below(millis.max(1)));
        // The others need time for an election, and for their own work.
        let beyond =
            plan.setting.election_timeout * 4 + Duration::from_millis(choices.below(2_000));
        plan.steps.extend(wishes.allow(needs).then(|| fault.at(at, beyond)));
    }
    plan.steps.small_sort_by_key(|step| step.at);
}
