//! C3: a client that knew one address at first finds the cluster after all nodes have moved to
//! others, one after the other.

use diskeyval_core::{Answer, Engine, Op, Request};

use super::outside::time_to_be_served;
use super::{Bounds, must, settled};
use crate::cluster::World;
use crate::schedule::plan::Rest;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// One run in so many with clients outside the cluster has this phase.
const ONE_OF: u64 = 3;

/// Restarts each node at another address, and last the one that serves the client. Returns whether
/// it has done so.
pub(super) fn all_nodes_move(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<bool, Violation> {
    let Some(client) = world.client_numbers().first().copied() else { return Ok(false) };
    let nodes = world.setting.nodes;
    let can_restart = nodes > 2 && !world.setting.memory && world.setting.reshape.is_none();
    let all_are_up =
        core.len() == nodes || world.setting.rest == Rest::Fine && settled(world, &all(nodes));
    if !can_restart || !all_are_up || !world.chance(1, ONE_OF) {
        return Ok(false);
    }
    let last = core[usize::try_from(world.below(core.len() as u64)).unwrap_or(0)];
    world.begin_client_at(client, last);
    is_served(world, client, bounds)?;
    for node in all(nodes).into_iter().filter(|node| *node != last).chain([last]) {
        if node == last {
            // It has to tell the client where the others are before it stops. An operator takes
            // longer than that.
            world.run(world.now + bounds.leader, |_| false)?;
        }
        world.move_node(node);
        let otherwise = format!("{} has moved, and the others do not know its address", name(node));
        must(world, Rule::V4, bounds.leader * 2, &otherwise, |world| {
            let knows = |other: &usize| {
                world.engine(*other).is_some_and(|engine| has_address(world, engine, node))
            };
            settled(world, &all(nodes)) && all(nodes).iter().all(knows)
        })?;
    }
    is_served(world, client, bounds)?;
    world.coverage.count("run: all nodes have moved");
    Ok(true)
}

fn all(nodes: usize) -> Vec<usize> {
    (0..nodes).collect()
}

fn has_address(world: &World<'_>, engine: &Engine, node: usize) -> bool {
    let members = engine.status().members;
    let mut of_it = members.iter().filter(|member| member.node_id == world.id(node));
    of_it.all(|member| member.address == world.address_of(node))
}

fn is_served(world: &mut World<'_>, client: u64, bounds: &Bounds) -> Result<(), Violation> {
    let within = time_to_be_served(world.setting.nodes, bounds);
    let write = Request::Batch(Op::set("moved", client.to_string()).into());
    let ticket = world.ask_client_now(client, write, within * 2);
    let otherwise = format!("c{client} finds none of the nodes that have moved");
    must(world, Rule::C3, within, &otherwise, |world| {
        matches!(world.own_answer(ticket), Some(Answer::Batched(Ok(_))))
    })
}
