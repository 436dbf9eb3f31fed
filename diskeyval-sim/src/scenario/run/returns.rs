//! O1 to O7: data comes back from the past, at three fixed members. A node that has forgotten its
//! promises keeps none of the reference models, so these runs check what callers see.

use core::time::Duration;

use diskeyval_core::{Answer, Command, Read, Request};

use super::{must, old_copies, restores, settled};
use crate::cluster::World;
use crate::schedule::choice::Choices;
use crate::schedule::plan::extra::Return;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};
use crate::trace::texts::describe_answer;

pub(super) const SECOND: Duration = Duration::from_secs(1);
pub(super) const ALL: [usize; 3] = [0, 1, 2];
/// Enough for any step of a cluster without faults.
pub(super) const AMPLE: Duration = Duration::from_secs(15);

pub(super) fn run(world: &mut World<'_>, case: Return) -> Result<(), Violation> {
    let choices = &mut Choices::from_seed(!world.setting.seed());
    init(world, choices)?;
    match case {
        Return::OldCopy => old_copies::good_copy_is_in_time(world, choices),
        Return::LateVoter => old_copies::good_copy_is_late(world, choices),
        Return::Restore => restores::one_cluster_serves(world, choices),
        Return::Locks => restores::no_lock_is_given_away(world, choices),
        Return::Loss => restores::tokens_rise_and_nobody_follows(world, choices),
        Return::SoleVoter => old_copies::copy_is_of_a_sole_voter(world, choices),
        Return::Observers => unreachable!("a plan that was checked has discovery for it"),
    }
}

/// Calls `init` at any node, and waits until all serve.
pub(super) fn init(world: &mut World<'_>, choices: &mut Choices<'_>) -> Result<(), Violation> {
    world.init(choices.place(ALL.len()), Request::Init, AMPLE);
    await_leader(world, &ALL, Rule::I3, AMPLE)
}

pub(super) fn await_leader(
    world: &mut World<'_>,
    nodes: &[usize],
    rule: Rule,
    within: Duration,
) -> Result<(), Violation> {
    must(world, rule, within, "the nodes that run do not serve", |world| settled(world, nodes))
}

pub(super) fn pause(world: &mut World<'_>, span: Duration) -> Result<(), Violation> {
    world.run(world.now + span, |_| false).map(drop)
}

/// Sets a key, which must succeed. Returns the revision.
pub(super) fn set(
    world: &mut World<'_>,
    node: usize,
    key: &str,
    value: &str,
) -> Result<u64, Violation> {
    match world.call(node, Request::Write(Command::set(key.to_owned(), value.to_owned())), AMPLE)? {
        Some(Answer::Written(Ok(outcome))) => Ok(outcome.revision()),
        other => {
            let said = other.as_ref().map(describe_answer);
            Err(Violation::new(Rule::V2, format!("{} answers a write with {said:?}", name(node))))
        }
    }
}

/// Returns `true` if a linearizable read finds a key, and `None` if the node does not serve.
pub(super) fn has(
    world: &mut World<'_>,
    node: usize,
    key: &'static str,
) -> Result<Option<bool>, Violation> {
    let request = Request::Get { key: key.into(), read: Read::Linearizable };
    Ok(match world.call(node, request, SECOND * 5)? {
        Some(Answer::Read(Ok(found))) => Some(found.is_some()),
        _ => None,
    })
}
