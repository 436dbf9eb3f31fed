//! M3: small entries that change a large value make a snapshot due, so a restart has little to
//! replay. M1 checks their turns.

use diskeyval_core::{Answer, Expiry, Op, Request};

use super::{Bounds, OWN_KEY, leader_and_spare_follower, must};
use crate::cluster::World;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The size of the value.
const SIZE: usize = 32 << 10;

/// A replay may touch so many times the bytes of `compactEvery`, or of the state.
const MOST_TOUCHED: u64 = 16;

pub(super) fn make_a_snapshot_due(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    writes: u32,
) -> Result<(), Violation> {
    let Some((node, _)) = leader_and_spare_follower(world, core) else { return Ok(()) };
    let set = Request::Batch(Op::set(OWN_KEY, world.new_value(SIZE)).into());
    if !all_succeed(world, node, vec![set], bounds)?
        || !all_succeed(world, node, vec![Request::Snapshot], bounds)?
    {
        return Ok(());
    }
    let snapshots =
        |world: &World<'_>| world.engine(node).map(|engine| engine.metrics().snapshots_taken);
    let before = snapshots(world);
    let changes = vec![Request::Batch(Op::expire(OWN_KEY, Expiry::Never).into()); writes as usize];
    // A snapshot also has sessions and members.
    let state =
        world.engine(node).map_or_default(|engine| engine.status().state_bytes + SIZE) as u64;
    let touched = 2 * SIZE as u64 * u64::from(writes);
    if all_succeed(world, node, changes, bounds)?
        && !world.setting.memory
        && touched > MOST_TOUCHED * world.setting.compact_every.max(state)
    {
        let otherwise =
            format!("{} has touched {touched} bytes, and takes no snapshot", name(node));
        must(world, Rule::M3, bounds.request, &otherwise, |world| snapshots(world) > before)?;
        world.coverage.count("run: small changes of a large value have caused a snapshot");
    }
    Ok(())
}

fn all_succeed(
    world: &mut World<'_>,
    node: usize,
    requests: Vec<Request>,
    bounds: &Bounds,
) -> Result<bool, Violation> {
    let tickets: Vec<_> =
        requests.into_iter().map(|request| world.ask(node, request, bounds.request)).collect();
    must(world, Rule::V2, bounds.request * 2, "a request is not answered", |world| {
        tickets.iter().all(|ticket| world.own_answer(*ticket).is_some())
    })?;
    Ok(tickets.iter().all(|ticket| {
        matches!(world.own_answer(*ticket), Some(Answer::Batched(Ok(_)) | Answer::Snapshot(Ok(_))))
    }))
}
