//! Which plans with discovery may lose the cluster (A6). That is decided before the run, by what
//! the plan could do at worst:
//!
//! 1. No replica or directory stays.
//! 2. The grace is too short for the copy and the faults.
//! 3. Kills and faults destroy half of the voters.
//!
//! A shortage is no disaster.

use core::time::Duration;

use super::events::{Events, Start};
use super::plan::extra::{ExtraSetting, Scenario};
use super::plan::{Action, Injection, Plan, Step, What};
use super::pressure::Rush;
use super::variants::{Discovery, HANDOVER, VOTERS, active_steps};

/// A handover outlasts faults of this length. It has half of its time for one change, and links and
/// leader have to return first.
const SHORT: Duration = Duration::from_secs(3);

/// The time to find, admit and promote a successor.
const JOINING: Duration = Duration::from_secs(4);

/// What the faults of a plan can do.
#[derive(Default)]
struct Harm {
    /// From the beginning of the first to the end of the last.
    span: Duration,
    /// The processes that end without a handover.
    crashes: usize,
    /// The directories that are lost.
    losses: usize,
    /// A replica is asked to stop, so a temporary one may leave fewer voters.
    has_stops: bool,
}

impl Harm {
    fn of(plan: &Plan) -> Harm {
        let (mut harm, mut first) = (Harm::default(), None);
        for Step { at, what } in active_steps(plan) {
            let What::Fault(Injection { action, lasting }) = *what else { continue };
            let (crashes, losses, lasting) = match action {
                Action::Crash { .. }
                | Action::Vanish { .. }
                | Action::Stop { .. }
                | Action::Terminate { .. }
                | Action::Deploy { .. } => (1, 0, lasting),
                Action::FailedSync { .. }
                | Action::FailedWrite { .. }
                | Action::FailedRead { .. } => (1, 0, SHORT / 2),
                // Its group is a pattern, which also fits replicas that come later.
                Action::PowerCut { later, .. } => (VOTERS, 0, lasting + later),
                Action::Wipe { .. }
                | Action::Reschedule { .. }
                | Action::BitFlip { .. }
                | Action::ZeroedSector { .. }
                | Action::MisdirectedWrite { .. }
                | Action::LostFile { .. }
                | Action::PutBack { .. } => (0, 1, lasting),
                Action::SwappedFile { .. } => (0, 2, lasting),
                Action::ClockStep { by, .. } => (0, 0, by),
                // It lasts for longer than a lease, and may be a crash.
                Action::PauseHolder { .. }
                | Action::CutHolder { .. }
                | Action::HangHolder { .. }
                | Action::LoseAnswer { .. }
                | Action::PauseWriter { .. }
                | Action::CrashWriter { .. } => (1, 0, HANDOVER),
                Action::RefuseCalls {}
                | Action::UnknownWrites {}
                | Action::FullQuota {}
                | Action::ShortPages {}
                | Action::LoseEvents {}
                | Action::Conflicts {} => continue,
                _ => (0, 0, lasting),
            };
            let span =
                harm.span.max(at.saturating_add(lasting).saturating_sub(*first.get_or_insert(*at)));
            let has_stops = harm.has_stops
                || matches!(
                    action,
                    Action::Stop { .. } | Action::Terminate { .. } | Action::Deploy { .. }
                );
            harm = Harm {
                span,
                has_stops,
                crashes: harm.crashes + crashes,
                losses: harm.losses + losses,
            };
        }
        harm
    }
}

/// Returns whether a plan may lose its cluster.
pub(crate) fn is_disaster(plan: &Plan) -> bool {
    let Some(discovery) = Discovery::of(plan) else { return false };
    let harm = Harm::of(plan);
    // Whether the platform ends replicas for good while the faults last, and how many voters it
    // kills at a time.
    let (ends, kills) = match discovery.scenario {
        Scenario::Events => {
            return are_disastrous(Events::of(&plan.setting, discovery), discovery.replicas, &harm);
        }
        Scenario::Founding | Scenario::Init | Scenario::Partitions | Scenario::LostZones => {
            (false, 1)
        }
        // Replicas leave one by one, so there are two voters for a moment.
        Scenario::Scaling => (true, 1),
        Scenario::Eviction | Scenario::ScaleDown | Scenario::Mishaps => (true, 0),
        Scenario::Rollout
        | Scenario::BadRelease
        | Scenario::RealNames
        | Scenario::LargeFleet
        | Scenario::Observers
        | Scenario::Upgrade => (true, 1),
        Scenario::Pressure => (Rush::of(ExtraSetting::all_of(&plan.steps)).drain > 0, 0),
        _ => (false, 0),
    };
    let is_in_memory = plan.setting.memory;
    // Faults alone take a copy only if the cluster can spare it. But a learner whose damage nobody
    // has noticed can get a vote. Nor does anything protect the first voters of the cluster that
    // memory-only replicas found after they have all restarted.
    if !ends && kills == 0 && is_in_memory && discovery.scenario != Scenario::RestartAll {
        return false;
    }
    // Nobody restarts a replica that is ending.
    let destroyed = kills + harm.losses + if ends || is_in_memory { harm.crashes } else { 0 };
    // If temporary voters end without successors, one copy is half of the rest.
    let may_shrink = discovery.temporary && (ends || harm.has_stops);
    // A scale-down may leave one replica. If that one ends too, none stays.
    let is_stop_fatal = kills > 0 || discovery.scenario == Scenario::ScaleDown;
    let hits_the_rest = may_shrink && (harm.losses > 0 || is_stop_fatal && harm.has_stops);
    2 * destroyed >= VOTERS || hits_the_rest || ends && harm.span > SHORT
}

fn are_disastrous(events: Events, replicas: usize, harm: &Harm) -> bool {
    let Events {
        voters,
        lasting,
        survivors: (survivors, _),
        successors: (successors, start),
        grace,
        copy,
        ..
    } = events;
    if lasting == replicas && events.lasting_successors == successors && harm.losses == 0 {
        return false;
    }
    let kills = if grace.is_zero() { replicas - survivors } else { events.kill.iter().count() };
    let destroyed = kills + harm.crashes + harm.losses;
    let (ready, delay) = match start {
        Start::Ready => (successors, Duration::ZERO),
        Start::Before(_) => (0, Duration::ZERO),
        Start::After(delay) => (0, delay),
    };
    // The platform kills only replicas that end.
    let stays = survivors + ready > harm.crashes + harm.losses || lasting > destroyed;
    // A copy begins again when its sender goes.
    let copies = 1 + u32::from(kills > 0 || !harm.span.is_zero());
    let needed = events.within + delay + JOINING + harm.span;
    let is_succeeded = successors > harm.crashes + harm.losses
        && needed < HANDOVER
        && needed + copy * copies * 5 / 4 < grace;
    let hits_the_rest = harm.losses > 0 && 2 * harm.losses >= survivors + ready;
    hits_the_rest
        || 2 * destroyed >= voters[0].min(voters[1])
        || harm.span > SHORT
        || !stays && !is_succeeded
}

/// Returns a plan with as many of its faults as leave it without a disaster. Long ones are
/// shortened.
pub(super) fn soften(plan: Plan) -> Plan {
    let mut soft = Plan { setting: plan.setting, steps: Vec::new() };
    for step in plan.steps {
        let is_fault = step.action().is_some();
        let mut short = step.clone();
        if let Some(lasting) = short.lasting_mut() {
            *lasting = SHORT.saturating_sub(step.at).min(*lasting);
        }
        for variant in [step, short] {
            soft.steps.push(variant);
            if !is_fault || !is_disaster(&soft) {
                break;
            }
            soft.steps.pop();
        }
    }
    soft
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::draw::{Wishes, plan_of};

    #[test]
    fn some_plans_and_at_most_a_tenth_are_disasters() {
        let disasters = (0..2000)
            .filter(|nth| is_disaster(&plan_of((1 << 63) + nth, &Wishes::default())))
            .count();
        assert!((40..=200).contains(&disasters), "{disasters}");
    }
}
