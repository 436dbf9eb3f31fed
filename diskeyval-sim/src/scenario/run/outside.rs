//! C3: while a majority is connected, a client outside the cluster soon finds a node that serves
//! it.

use core::time::Duration;

use diskeyval_core::{Answer, Doubt, Error, Op, Request};

use super::{Bounds, LONGEST_BUDGET, must};
use crate::cluster::World;
use crate::schedule::plan::Rest;
use crate::trace::observe::{Rule, Violation};

const KEY: &str = "outside";

/// How long a client may stay with a node that cannot serve it, with the time to notice that and to
/// dial the next one.
const PER_NODE: Duration = Duration::from_secs(6);

/// How much longer than its timeout a watch may wait for the keys after a gap.
const PAGE_AFTER_GAP: Duration = Duration::from_secs(10);

/// Returns how long a client may take to write, if so many nodes cannot serve it.
pub(super) fn time_to_be_served(others: usize, bounds: &Bounds) -> Duration {
    bounds.leader + bounds.request + PER_NODE * (1 + u32::try_from(others).unwrap_or(0))
}

/// Checks that every client has answered, and can write. Returns whether there are clients that
/// can.
pub(super) fn clients_go_on(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<bool, Violation> {
    let clients = world.client_numbers();
    if clients.is_empty() {
        return Ok(false);
    }
    // Their programs always wait for something.
    if !world.setting.programs {
        must(
            world,
            Rule::V2,
            LONGEST_BUDGET + PAGE_AFTER_GAP,
            "a client has an unanswered request",
            World::clients_have_answered,
        )?;
    }
    if world.variants.may_have_two_clusters {
        // A client that has met the second one does not go back.
        return Ok(false);
    }
    let write = |client: u64| Request::Batch(Op::set(KEY, client.to_string()).into());
    // Some clusters take no batch yet, because members run the release before.
    let first = world.ask(core[0], write(0), bounds.request * 2);
    must(world, Rule::V2, bounds.request * 2, "a batch is not answered", |world| {
        world.own_answer(first).is_some()
    })?;
    if !matches!(world.own_answer(first), Some(Answer::Batched(Ok(_)))) {
        return Ok(false);
    }
    let within = time_to_be_served(world.setting.nodes - core.len(), bounds);
    for client in clients {
        let otherwise = format!("c{client} finds no node that serves it");
        // A node whose connections flap may have a fast clock. As the leader, that node ends
        // sessions early, and one write is unknown.
        for may_lose_session in [world.setting.rest == Rest::Flapping, false] {
            let ticket = world.ask_client_now(client, write(client), within * 2);
            let is_written = |world: &World<'_>| {
                matches!(world.own_answer(ticket), Some(Answer::Batched(Ok(_))))
            };
            must(world, Rule::C3, within, &otherwise, |world| {
                is_written(world)
                    || may_lose_session && world.own_answer(ticket).is_some_and(has_lost_session)
            })?;
            if is_written(world) {
                break;
            }
        }
    }
    Ok(true)
}

fn has_lost_session(answer: &Answer) -> bool {
    matches!(answer, Answer::Batched(Err(Error::Unknown(Doubt::SessionEnded))))
}
