//! The operator of fixed members that lack the option `bootstrap`.

use core::time::Duration;

use diskeyval_core::{Answer, Request};

use super::{Bounds, everybody, must};
use crate::cluster::World;
use crate::schedule::choice::Choices;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Time, Violation};
use crate::trace::texts::describe_answer;

const SECOND: Duration = Duration::from_secs(1);

/// Longer than the option `bootstrap` waits for a silent member.
const ABSENCE: Duration = Duration::from_secs(15);

/// Calls `init` once or twice during the faults, and may kill the first leader.
pub(super) fn begin(world: &mut World<'_>) -> Result<(), Violation> {
    if world.variants.init().is_none() {
        return Ok(());
    }
    let (mut choices, hostile) = (Choices::from_seed(!world.setting.seed()), world.setting.hostile);
    world.run(Time(0) + choices.span((Duration::ZERO, hostile / 2)), |_| false)?;
    for nth in 0..choices.between(1, 2) {
        let (node, budget) =
            (choices.place(world.setting.nodes), choices.span((SECOND / 10, SECOND * 5)));
        if world.init(node, Request::Init, budget).is_some() && nth > 0 {
            world.coverage.count("init: two at once");
        }
    }
    world.run(Time(0) + hostile, |world| world.leader().is_some())?;
    if let Some((leader, _)) = world.leader().filter(|_| choices.chance(1, 2)) {
        world.interrupt(leader, choices.span((Duration::ZERO, SECOND)));
    }
    Ok(())
}

/// Checks that one more call succeeds, once all members run undisturbed.
pub(super) fn repeat(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    if world.variants.init().is_none() || core.len() < world.setting.nodes {
        return Ok(());
    }
    let Some(ticket) = world.init(core[0], Request::Init, bounds.leader) else { return Ok(()) };
    must(world, Rule::I3, bounds.leader * 2, "`init` is not answered", |world| {
        world.own_answer(ticket).is_some()
    })?;
    match world.own_answer(ticket) {
        Some(Answer::Initialized(Ok(_))) => Ok(()),
        other => Err(Violation::new(
            Rule::I3,
            format!("all members run, and `init` answers {:?}", other.map(describe_answer)),
        )),
    }
}

/// Ends a run: all members lose their volumes, or all but one that is paused, cut off or down. They
/// must start no cluster, beside that member not even by `init`.
pub(super) fn lose_volumes(world: &mut World<'_>, core: &[usize]) -> Result<(), Violation> {
    if world.variants.init().is_none() || core.len() < world.setting.nodes.max(2) {
        return Ok(());
    }
    let (mut choices, mut empty) = (Choices::from_seed(world.setting.seed() ^ 1), everybody(world));
    // Members in memory bootstrap once they know that nothing is left.
    let kind = choices.below(if world.setting.memory { 2 } else { 4 });
    if kind == 3 {
        world.lose_all_volumes(&empty);
    } else {
        let holder = empty.remove(choices.place(empty.len()));
        match kind {
            0 => world.freeze(holder, ABSENCE * 2),
            1 => world.isolate(holder, ABSENCE * 2),
            _ => world.take_down(holder, false),
        }
        world.coverage.count("init: beside an absent member with data");
        empty.iter().for_each(|node| world.take_down(*node, true));
    }
    empty.iter().for_each(|node| world.start(*node));
    if kind < 3 {
        world.init(empty[0], Request::Init, ABSENCE);
    }
    let with_log = |world: &World<'_>| {
        empty.iter().copied().find(|node| world.vitals(*node).is_some_and(|it| it.last.index.0 > 0))
    };
    world.run(world.now + ABSENCE, |world| with_log(world).is_some())?;
    with_log(world).map_or(Ok(()), |node| {
        Err(Violation::new(
            Rule::I2,
            format!("{} starts a cluster beside an absent member that has data", name(node)),
        ))
    })
}
