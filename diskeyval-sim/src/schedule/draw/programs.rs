//! Plans for the programs of users: the store keeps all its guarantees, and the faults are those that hurt programs.

use core::time::Duration;

use super::{Wishes, draw};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::extra::ExtraFault;
use crate::schedule::plan::{Ask, Deed, PROGRAMS, Plan, Request, Target, What};

/// The longest fault that is not aimed, unless a test says otherwise. It outlasts a lock of ten seconds.
pub(crate) const LONGEST_FAULT: Duration = Duration::from_secs(15);

/// The faults that stop a process or its messages, and do nothing else.
const SILENCES: &[Fault] = &[Fault::Freeze, Fault::Isolate, Fault::Partition, Fault::PausedClient];

/// Lets the nodes of a plan run the [programs with locks](crate::procedures).
pub(super) fn with_programs(mut plan: Plan, wishes: &Wishes) -> Plan {
    plan.setting.noise |= PROGRAMS;
    // A program must be able to finish, and so must the cluster that serves it.
    (plan.setting.ruin, plan.setting.doomed) = (false, false);
    // A client outside the cluster exists if it asks for something.
    let clients = Plan::outside_clients(&plan.deeds);
    plan.deeds.retain(|deed| matches!(&deed.what, What::Disturb(_)));
    let ask = |client| Ask { client, node: 0, key: 0, request: Request::Get, budget: Duration::from_secs(1) };
    let asks = clients.into_iter().map(|client| Deed { at: Duration::ZERO, what: What::Ask(ask(client)) });
    plan.deeds.splice(..0, asks);
    let choices = &mut Choices::from_seed(plan.setting.noise);
    if choices.chance(1, 2) {
        aim_faults(choices, wishes, &mut plan);
    }
    plan
}

/// Draws a plan for a program, with the requests of the standard clients.
pub(crate) fn draw_for_program(choices: &mut Choices<'_>, wishes: &Wishes, longest: Duration) -> Plan {
    let mut plan = draw(choices, &Wishes { whole: true, ..wishes.clone() });
    // A program must be able to finish, and so must the cluster that serves it.
    (plan.setting.ruin, plan.setting.doomed) = (false, false);
    // A member of an earlier release can prevent batches and locks for good.
    let is_left_out = |fault| {
        matches!(fault, Fault::PutBack | Fault::Recover)
            || (fault == Fault::OldProgram && wishes.faults.is_none())
    };
    plan.deeds.retain(|deed| !matches!(&deed.what, What::Disturb(what) if is_left_out(what.fault)));
    // A fuzzer's bytes may be used up by now.
    let choices = &mut Choices::from_seed(plan.setting.noise);
    set_lengths(choices, &mut plan.deeds, longest);
    aim_faults(choices, wishes, &mut plan);
    plan
}

/// Makes one pause or cut long, in half of all runs, and no fault too long.
fn set_lengths(choices: &mut Choices<'_>, deeds: &mut [Deed], longest: Duration) {
    let mut silences = Vec::new();
    for deed in deeds {
        if let What::Disturb(disturbance) = &mut deed.what {
            disturbance.lasting = disturbance.lasting.min(longest);
            silences.extend(SILENCES.contains(&disturbance.fault).then_some(disturbance));
        }
    }
    if !silences.is_empty() && choices.chance(1, 2) {
        let (place, millis) =
            (choices.place(silences.len()), u64::try_from(longest.as_millis()).unwrap_or(u64::MAX));
        silences[place].lasting = Duration::from_millis(choices.between(millis / 2, millis));
    }
}

/// Adds up to three faults that wait for a holder or a write. Each kind needs its plain fault, if the kinds are given.
fn aim_faults(choices: &mut Choices<'_>, wishes: &Wishes, plan: &mut Plan) {
    let allows = |fault| wishes.faults.as_ref().is_none_or(|faults| faults.contains(&fault));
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
        let beyond = plan.setting.election_timeout * 4 + Duration::from_millis(choices.below(2_000));
        plan.deeds.extend(allows(needs).then(|| fault.deed(at, Target::Leader, beyond)));
    }
    plan.deeds.sort_by_key(|deed| deed.at);
}
