//! T2: while there is a leader, a key is gone soon after its time, however busy the cluster is.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, KeyRange, Op, Request, Ticket, Watched};

use super::{Bounds, must};
use crate::cluster::World;
use crate::trace::observe::{Rule, Violation};

const KEY: &str = "expiring";

/// How long the key lives.
const TTL: Duration = Duration::from_millis(500);

/// The shortest time from one write to the next. Without it, a single node would take a thousand in
/// no time.
const PAUSE: Duration = Duration::from_millis(5);

/// Sets a key that expires, and waits until it is gone. Meanwhile there are other writes, one after
/// the other.
pub(super) fn keys_are_soon_gone(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let Some(node) = core.iter().copied().find(|node| world.engine(*node).is_some_and(has_batches))
    else {
        return Ok(());
    };
    let set = Request::Batch(Op::set(KEY, "1").expires(TTL).into());
    let set = world.ask(node, set, bounds.request * 2);
    must(world, Rule::V2, bounds.request, "a batch is not answered", |world| {
        world.own_answer(set).is_some()
    })?;
    let Some(Answer::Batched(Ok(result))) = world.own_answer(set) else { return Ok(()) };
    let soon = TTL + bounds.request;
    let watch = |after| Request::Watch { range: KeyRange::one(KEY), after, with_keys: true };
    let mut watching = world.ask(node, watch(result.revision.into()), soon * 2);
    let end = world.now + soon;
    while !is_gone(world, watching, KEY) {
        if let Some(Answer::Watched(Ok(Watched::Gap { view }))) = world.own_answer(watching) {
            let after = view.position();
            watching = world.ask(node, watch(after), soon * 2);
        }
        let (left, next) = (end.since(world.now), world.now + PAUSE);
        let write = world.ask(node, Request::Batch(Op::add("busy", 1).into()), soon);
        must(world, Rule::T2, left, "a key is not deleted though its time is over", |world| {
            is_gone(world, watching, KEY) || world.now >= next && world.own_answer(write).is_some()
        })?;
    }
    world.coverage.count("run: a key has expired");
    Ok(())
}

/// Returns whether a watch of a key has seen its end.
pub(super) fn is_gone(world: &World<'_>, watching: Ticket, key: &str) -> bool {
    match world.own_answer(watching) {
        Some(Answer::Watched(Ok(Watched::Updates { updates, .. }))) => !updates.is_empty(),
        Some(Answer::Watched(Ok(Watched::Gap { view }))) => view.get(key.as_bytes()).is_none(),
        _ => false,
    }
}

fn has_batches(engine: &Engine) -> bool {
    engine.level() > 1
}
