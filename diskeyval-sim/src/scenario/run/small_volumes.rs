//! V18: the log never fills a volume that holds two snapshots, two segments and the reserve. That
//! takes at most one snapshot for each segment. A smaller volume is a problem before it is full.

use diskeyval_core::{Answer, Engine, Metrics, Request};

use super::{Bounds, converge, leader_and_spare_follower, must};
use crate::cluster::World;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The size of a value.
const SIZE: usize = 8_000;

/// The writes fill about so many segments.
const SEGMENTS: u64 = 16;

pub(super) fn writes_go_on(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    keys: u32,
    tenths: u32,
) -> Result<(), Violation> {
    let segment = world.setting.compact_every / 4;
    let is_simple =
        !world.setting.memory && !world.has_quota() && (80 << 10..=1 << 20).contains(&segment);
    let Some((leader, _)) = leader_and_spare_follower(world, core).filter(|_| is_simple) else {
        return Ok(());
    };
    (0..keys as usize).try_for_each(|key| write(world, core, bounds, key))?;
    converge(world, core, bounds)?;
    let snapshot = world.engine(leader).map_or_default(|engine| engine.status().state_bytes as u64)
        + (16 << 10);
    let volume = 2 * snapshot + segment * u64::from(tenths) / 10;
    // The files shrink before the volumes do.
    for node in core {
        world.report_volume(*node, volume);
        world.ask(*node, Request::Snapshot, bounds.request);
    }
    world.run(world.now + bounds.request, |_| false)?;
    core.iter().for_each(|node| world.set_volume(*node, volume));
    let metrics =
        |world: &World<'_>| world.engine(leader).map_or_else(Metrics::default, Engine::metrics);
    let before = metrics(world).snapshots_taken;
    // A flush takes whole blocks.
    for (_, key) in (0..SEGMENTS * segment / (8 << 10)).zip((0..keys as usize).cycle()) {
        write(world, core, bounds, key)?;
    }
    let taken = metrics(world).snapshots_taken - before;
    if taken > 2 * SEGMENTS {
        return Err(Violation::new(
            Rule::V18,
            format!("{} writes {taken} snapshots for {SEGMENTS} segments", name(leader)),
        ));
    }
    for (bytes, warns) in
        [(2 * u64::from(keys) * SIZE as u64 + segment * 5 / 2, true), (u64::MAX, false)]
    {
        core.iter().for_each(|node| world.set_volume(*node, bytes));
        must(
            world,
            Rule::V18,
            bounds.request,
            "the status is wrong about the size of a volume",
            |world| {
                world.engine(leader).is_some_and(diskeyval_core::Engine::warns_of_small_volume)
                    == warns
            },
        )?;
    }
    world.coverage.count("run: the log has fitted a small volume");
    Ok(())
}

fn write(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    key: usize,
) -> Result<(), Violation> {
    let write = world.write_value(core[0], key, SIZE);
    must(world, Rule::V18, bounds.request, "a write on small volumes does not succeed", |world| {
        matches!(world.own_answer(write), Some(Answer::Written(Ok(_))))
    })?;
    match core
        .iter()
        .find(|node| world.engine(**node).is_some_and(|engine| engine.burden().disk_full))
    {
        Some(full) => Err(Violation::new(
            Rule::V18,
            format!("the log of {} has filled its volume", name(*full)),
        )),
        None => Ok(()),
    }
}
