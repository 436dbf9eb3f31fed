//! V16: leadership leaves a machine that is narrow, starved or far, and calls at the other nodes
//! succeed again.
//!
//! V17: leadership stays if a follower or one route is bad, if all nodes are equally far, or if a
//! preferred leader is only slow. If the load moves with the leader, the pauses between changes
//! grow.

use core::time::Duration;

use diskeyval_core::{Term, Ticket};

use super::{Bounds, go_on, leader_and_spare_follower, settled};
use crate::cluster::World;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The period of a CPU limit, and the time between two writes.
const STEP: Duration = Duration::from_millis(100);

/// The election timeouts within which a sick leader is replaced: 15 s by default. Some round trips
/// to a starved leader are fast, so that takes longer. Its calls do not fail meanwhile.
const TIMEOUTS: u32 = 50;
const TIMEOUTS_IF_STARVED: u32 = 200;

/// A link that carries more is wide enough for every load here.
const NARROW: u32 = 190_000;

#[derive(Clone, Copy)]
pub(super) struct Sickness {
    pub(super) delay: Duration,
    pub(super) rate: u32,
    pub(super) starved: bool,
}

/// Waits for the preferred leader, and returns it with a follower, if the run is simple enough.
pub(super) fn begin(
    world: &mut World<'_>,
    core: &[usize],
) -> Result<Option<(usize, usize)>, Violation> {
    let highest = core.iter().map(|node| world.variants.priority_of(*node)).max();
    let is_calm = |world: &World<'_>| {
        settled(world, core)
            && world.leader().map(|(node, _)| world.variants.priority_of(node)) == highest
    };
    let is_simple =
        world.run(world.now + world.setting.election_timeout * 100, is_calm)? && !world.has_quota();
    Ok(leader_and_spare_follower(world, core).filter(|_| is_simple))
}

pub(super) fn one_is_sick(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    leads: bool,
    Sickness { delay, rate, starved }: Sickness,
) -> Result<(), Violation> {
    let Some((leader, follower)) = begin(world, core)? else { return Ok(()) };
    let (before, sick, is_narrow) =
        (world.leader(), if leads { leader } else { follower }, rate <= NARROW);
    let healthy: Vec<usize> = core.iter().copied().filter(|node| *node != sick).collect();
    let is_preferred = healthy
        .iter()
        .all(|node| world.variants.priority_of(*node) < world.variants.priority_of(sick));
    let within =
        world.setting.election_timeout * if starved { TIMEOUTS_IF_STARVED } else { TIMEOUTS };
    world.move_away(sick, delay, rate);
    let end = world.now + within;
    // Each simulated connection has its own queue, so the writes of one node would fill only its
    // own.
    let mut writers = healthy.iter().cycle();
    while let Some(writer) = writers.next().filter(|_| world.now < end) {
        if starved {
            world.freeze(sick, STEP * 9 / 10);
        }
        // Two thirds more than a narrow link carries.
        world.write_value(*writer, 0, if is_narrow { rate as usize / 6 } else { 0 });
        world.run(world.now + STEP, |_| false)?;
    }
    if !leads || is_preferred && !is_narrow {
        has_stayed(world, before)?;
    } else if world.leader().is_none_or(|(leader, _)| leader == sick) {
        return Err(Violation::new(
            Rule::V16,
            format!("no healthy node has replaced {} within {within:?}", name(sick)),
        ));
    } else {
        world.coverage.count("run: a slow leader was replaced");
    }
    go_on(world, &healthy, bounds)?;
    heal(world, core)
}

pub(super) fn one_route_is_bad(
    world: &mut World<'_>,
    core: &[usize],
    delay: Duration,
) -> Result<(), Violation> {
    let Some((leader, follower)) = begin(world, core)? else { return Ok(()) };
    let before = world.leader();
    world.set_slower(leader, follower, delay);
    world.run(world.now + world.setting.election_timeout * TIMEOUTS, |_| false)?;
    world.set_slower(leader, follower, Duration::ZERO);
    has_stayed(world, before)?;
    heal(world, core)
}

pub(super) fn all_links_are_bad(
    world: &mut World<'_>,
    core: &[usize],
    delay: Duration,
    rate: u32,
    seconds: u32,
) -> Result<(), Violation> {
    let Some((mut writer, _)) = begin(world, core)? else { return Ok(()) };
    core.iter().for_each(|node| world.move_away(*node, delay, rate));
    let lasting = Duration::from_secs(seconds.into());
    let (end, mut last, mut changes) = (world.now + lasting, world.leader(), 0);
    let mut open: Vec<Ticket> = Vec::new();
    while world.now < end {
        open.retain(|write| world.own_answer(*write).is_none());
        while open.len() < 4 {
            open.push(world.write_value(
                writer,
                0,
                if rate <= NARROW { rate as usize / 10 } else { 0 },
            ));
        }
        world.run(world.now + STEP / 2, |_| false)?;
        if let Some(leader) = world.leader() {
            writer = leader.0;
            changes += usize::from(last.replace(leader) != Some(leader));
        }
    }
    // Each leader stays four times as long as the one before: five changes in an hour, by default.
    let fit = (0..8)
        .filter(|nth| world.setting.election_timeout * 20 * 4_u32.pow(*nth) <= lasting)
        .count();
    let most = if rate <= NARROW { fit } else { 0 };
    if changes > most {
        let what = format!(
            "all links are equally bad, and the leader changes {changes} times in {lasting:?}; \
             the limit is {most}"
        );
        return Err(Violation::new(Rule::V17, what));
    }
    world.coverage.count("run: all links were equally bad");
    heal(world, core)
}

fn has_stayed(world: &World<'_>, before: Option<(usize, Term)>) -> Result<(), Violation> {
    match world.leader() == before {
        true => Ok(()),
        false => Err(Violation::new(
            Rule::V17,
            "the leader has changed, although no majority has gained by that".to_owned(),
        )),
    }
}

/// Mends the links, and leaves time for catching up.
fn heal(world: &mut World<'_>, core: &[usize]) -> Result<(), Violation> {
    core.iter().for_each(|node| world.move_back(*node));
    world.run(world.now + super::RECONNECT, |_| false).map(drop)
}
