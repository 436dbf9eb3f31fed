//! V10: while the disk of one node is full and a majority has space, writes at all other nodes
//! succeed within a time limit. Mostly it is the disk of the leader, which has to transfer its
//! leadership. The node with the full disk answers no write, since it would have to apply it first.

use core::time::Duration;

use diskeyval_core::{Answer, Command, Engine, Outcome, Request};

use super::{Bounds, OWN_KEY, go_on, must};
use crate::cluster::World;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The size of a write. A few of these fill the preallocated segments of a node.
const LARGE: usize = 20 << 10;

/// After this many writes, a node must have noticed that its disk is full.
const MOST: usize = 40;

/// One run in this many has this phase.
const ONE_OF: u64 = 2;

/// Fills a disk, if a majority can do without it, and checks that the others continue.
pub(super) fn go_on_beside_a_full_disk(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let Some(full) = choose(world, core) else { return Ok(()) };
    world.coverage.count("run: one disk full, others with space");
    let others: Vec<usize> = core.iter().copied().filter(|node| *node != full).collect();
    world.set_disk_full(full, true);
    for nth in 0..MOST {
        if is_full(world, full) {
            break;
        }
        write(world, others[nth % others.len()], full, bounds)?;
    }
    if is_full(world, full) {
        let leads_on = |world: &World<'_>| world.leader().is_some_and(|(leader, _)| leader != full);
        must(
            world,
            Rule::V10,
            bounds.leader,
            "a node with a full disk leads, although others have space",
            leads_on,
        )?;
        go_on(world, &others, bounds)?;
    }
    world.set_disk_full(full, false);
    // The node tries to write again from time to time.
    let has_room = |world: &World<'_>| !is_full(world, full);
    must(
        world,
        Rule::V10,
        bounds.leader + PAUSE,
        "a disk has space again, but its node does not notice",
        has_room,
    )
}

/// How long a node waits before it tries a full disk again.
const PAUSE: Duration = Duration::from_secs(2);

/// Chooses the node whose disk is to be full: mostly the leader.
fn choose(world: &mut World<'_>, core: &[usize]) -> Option<usize> {
    let setting = &world.setting;
    let can_be_spared = core.len() > setting.nodes / 2 + 1;
    let is_simple = setting.reshape.is_none() && !setting.memory && setting.log_bytes > 1 << 20;
    let fills_soon = setting.compact_every <= 256 << 10;
    if !can_be_spared || !is_simple || !fills_soon || !world.chance(1, ONE_OF) {
        return None;
    }
    let leader = world.leader().map(|(leader, _)| leader).filter(|leader| core.contains(leader))?;
    let other = core[usize::try_from(world.below(core.len() as u64)).unwrap_or(0)];
    Some(if world.chance(2, 3) { leader } else { other })
}

fn is_full(world: &World<'_>, node: usize) -> bool {
    world.engine(node).map(Engine::burden).is_some_and(|burden| burden.disk_full)
}

fn write(
    world: &mut World<'_>,
    node: usize,
    full: usize,
    bounds: &Bounds,
) -> Result<(), Violation> {
    let command = Command::Set { key: OWN_KEY.into(), value: vec![b'.'; LARGE].into() };
    let within = bounds.leader + bounds.request;
    let write = world.ask(node, Request::Write(command), within);
    let otherwise =
        format!("{} accepts no write while the disk of {} is full", name(node), name(full));
    let is_taken = |world: &World<'_>| {
        matches!(world.own_answer(write), Some(Answer::Written(Ok(Outcome::Set { .. }))))
    };
    must(world, Rule::V10, within, &otherwise, is_taken)
}
