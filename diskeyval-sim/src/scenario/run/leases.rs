//! T4: what has a lease is gone soon after its program has released it, or has stopped, however
//! long the lease would live.

use core::time::Duration;

use diskeyval_core::{Answer, KeyRange, LeaseId, Op, Position, Request, Ticket, Watched};

use super::{Bounds, highest_term, must, settled};
use crate::cluster::World;
use crate::schedule::plan::Rest;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// No run waits for so long.
const TTL: Duration = Duration::from_secs(3_600);

/// The number of the lease at its holder.
const HANDLE: u64 = u64::MAX;

/// One run in so many stops a node that has a lease.
const ONE_OF: u64 = 8;

/// A program with a lease: a node, or a client outside the cluster.
#[derive(Clone, Copy)]
enum Holder {
    Node(usize),
    Client(u64),
}

impl Holder {
    fn ask(self, world: &mut World<'_>, request: Request, within: Duration) -> Ticket {
        match self {
            Holder::Node(node) => world.ask(node, request, within),
            Holder::Client(client) => world.ask_client_now(client, request, within),
        }
    }

    fn name(self) -> String {
        match self {
            Holder::Node(node) => name(node),
            Holder::Client(client) => format!("c{client}"),
        }
    }
}

/// Stops all clients, each with a lease.
pub(super) fn end_with_clients(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let mut held = Vec::new();
    // The lease of a client may be one of the second cluster.
    let clients =
        if world.variants.may_have_two_clusters { Vec::new() } else { world.client_numbers() };
    for client in clients {
        let holder = Holder::Client(client);
        held.extend(take(world, holder, bounds)?.map(|revision| (holder, revision)));
    }
    let term = highest_term(world, core);
    let is_at_flapping_node = |(holder, _): &(Holder, u64)| {
        world.setting.rest == Rest::Flapping
            && matches!(holder, Holder::Client(client)
                if world.node_of_client(*client).is_some_and(|node| !core.contains(&node)))
    };
    let are_at_flapping_nodes: Vec<bool> = held.iter().map(is_at_flapping_node).collect();
    world.end_program();
    if !held.is_empty() {
        must(
            world,
            Rule::V2,
            bounds.leader + bounds.request,
            "a client does not stop",
            World::clients_have_answered,
        )?;
    }
    // A client waits only briefly for its leases to end. That needs a leader, which a flapping node
    // may have deposed or lost just then.
    if world.setting.rest == Rest::Flapping && highest_term(world, core) > term {
        return Ok(());
    }
    for ((holder, revision), _) in
        held.into_iter().zip(are_at_flapping_nodes).filter(|(_, flaps)| !flaps)
    {
        is_soon_gone(world, core[0], holder, revision, bounds)?;
    }
    Ok(())
}

/// Stops a node that has a lease, if the others can go on.
pub(super) fn end_with_a_node(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let can_be_spared = core.len() > world.setting.nodes / 2 + 1;
    let is_simple = world.setting.reshape.is_none() && !world.setting.memory;
    if !can_be_spared || !is_simple || !world.chance(1, ONE_OF) {
        return Ok(());
    }
    let place = usize::try_from(world.below(core.len() as u64)).unwrap_or(0);
    let (node, other) = (core[place], core[(place + 1) % core.len()]);
    let Some(revision) = take(world, Holder::Node(node), bounds)? else { return Ok(()) };
    let run = world.process_run(node);
    world.stop(node, Duration::ZERO);
    is_soon_gone(world, other, Holder::Node(node), revision, bounds)?;
    let otherwise = format!("{} has stopped, and is not back", name(node));
    must(world, Rule::V1, bounds.leader, &otherwise, |world| {
        world.process_run(node) > run && settled(world, core)
    })
}

/// Takes a lease, and sets a key that lives as long. Half of the programs also end it, just before
/// they stop. Returns the revision of the key, if the cluster takes leases.
fn take(world: &mut World<'_>, holder: Holder, bounds: &Bounds) -> Result<Option<u64>, Violation> {
    let within = bounds.leader + bounds.request;
    let lease = holder.ask(world, Request::Lease { handle: HANDLE, ttl: TTL }, within);
    must(world, Rule::V2, within * 2, "a lease is not answered", |world| {
        world.own_answer(lease).is_some()
    })?;
    let Some(Answer::Leased(Ok(lease))) = world.own_answer(lease) else { return Ok(None) };
    let lease: LeaseId = *lease;
    let set = Request::Batch(Op::set(holder.name(), "held").expires(lease).into());
    let set = holder.ask(world, set, within);
    must(world, Rule::V2, within * 2, "a batch is not answered", |world| {
        world.own_answer(set).is_some()
    })?;
    let Some(Answer::Batched(Ok(set))) = world.own_answer(set) else { return Ok(None) };
    let revision = set.revision;
    if world.chance(1, 2) {
        holder.ask(world, Request::EndLease { handle: HANDLE }, within);
    }
    world.coverage.count("run: a program with a lease has stopped");
    Ok(Some(revision))
}

fn is_soon_gone(
    world: &mut World<'_>,
    asked: usize,
    holder: Holder,
    revision: u64,
    bounds: &Bounds,
) -> Result<(), Violation> {
    let within = bounds.leader + bounds.request;
    let otherwise =
        format!("{} has stopped, and what it had a lease for is still there", holder.name());
    let mut after = revision.into();
    loop {
        let watch = Request::Watch { range: KeyRange::one(holder.name()), after, with_keys: true };
        let watch = world.ask(asked, watch, within * 2);
        let is_gone = |world: &World<'_>| super::expiry::is_gone(world, watch, &holder.name());
        must(world, Rule::T4, within, &otherwise, |world| {
            is_gone(world) || gap(world, watch).is_some()
        })?;
        match gap(world, watch) {
            // So much was written since that the node has forgotten the rest.
            Some(to) if !is_gone(world) => after = to,
            _ => return Ok(()),
        }
    }
}

/// Returns where a watch continues, if its answer is a gap.
fn gap(world: &World<'_>, watch: Ticket) -> Option<Position> {
    match world.own_answer(watch) {
        Some(Answer::Watched(Ok(Watched::Gap { view }))) => Some(view.position()),
        _ => None,
    }
}
