//! The end of a run with the program of a user. The store's own exercises are left out, and so are
//! their keys.

use core::time::Duration;

use diskeyval_core::{Answer, Command, Request, Ticket};

use super::outside::time_to_be_served;
use super::{Bounds, await_answers, converge, explained, must, too_late};
use crate::cluster::World;
use crate::trace::observe::{Rule, Violation};

pub(super) fn finish(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    // This passes through the log like any write, and changes nothing.
    let write = || Request::Write(Command::delete("diskeyval-sim: no such key"));
    let end = world.now + bounds.leader;
    // The program may still end a node because of the faults.
    loop {
        let tickets: Vec<Ticket> =
            core.iter().map(|node| world.ask(*node, write(), bounds.request)).collect();
        if world.run(world.now + bounds.request, |world| {
            tickets.iter().all(|ticket| is_written(world, *ticket))
        })? {
            break;
        }
        if world.now >= end {
            return Err(too_late(
                world,
                Rule::V2,
                bounds.leader,
                "a node of the surviving majority accepts no write",
            ));
        }
    }
    let within = time_to_be_served(world.setting.nodes.saturating_sub(core.len()), bounds);
    for client in world.client_numbers() {
        // The first write may find that its session has ended.
        for _ in 0..2 {
            let ticket = world.ask_client_now(client, write(), within * 2);
            must(
                world,
                Rule::C3,
                within,
                &format!("c{client} finds no node that serves it"),
                |world| world.own_answer(ticket).is_some(),
            )?;
        }
    }
    wait_until_done(world)?;
    // An async test has made its last assertion. Any other program makes it once all nodes agree.
    if world.sleeps_of_test().is_some() {
        return Ok(());
    }
    world.end_program();
    await_answers(world, core, bounds)?;
    #[cfg(feature = "simulator")]
    super::exercises::work_under_load(world, core, bounds)?;
    converge(world, core, bounds)?;
    world.finish(core)
}

fn is_written(world: &World<'_>, ticket: Ticket) -> bool {
    matches!(world.own_answer(ticket), Some(Answer::Written(Ok(_))))
}

/// P1: the program is done soon after the recovery. Its long sleeps do not count, up to a limit.
pub(super) fn wait_until_done(world: &mut World<'_>) -> Result<(), Violation> {
    world.with_program(|program, hands| program.recovered(hands));
    world.carry_out_requests();
    let (began, (awake, asleep)) = (world.now, world.variants.patience());
    loop {
        let sleeps = world.sleeps_of_test().unwrap_or_default();
        world.coverage.calls.slept = sleeps.ended;
        let end = began + awake + asleep.min(sleeps.ended + sleeps.present);
        if world.now >= end && !world.program_is_done() {
            break;
        }
        if world.run(end.min(world.now + Duration::from_secs(1)), World::program_is_done)? {
            return Ok(());
        }
    }
    let waits = world.program_waits_for();
    let waits = waits.map(|what| format!("waits for {what}, and "));
    let (what, within) = (
        format!("the program {}is not finished", waits.unwrap_or_default()),
        world.now.since(began),
    );
    Err(match world.variants.is_of_user() {
        true => Violation::new(
            Rule::P1,
            format!(
                "{what} {within:?} after the faults; `Builder::patience` gives it longer. The \
                 nodes report: {}",
                explained(world)
            ),
        ),
        false => too_late(world, Rule::P1, within, &what),
    })
}

/// P4: a cluster cannot make progress while its program keeps ending the nodes. That is no fault of
/// the store.
pub(super) fn blame(world: &World<'_>, violation: Violation) -> Violation {
    let is_of_progress = world.variants.is_of_user()
        && [Rule::V1, Rule::V2, Rule::V3, Rule::V4, Rule::C3, Rule::A3, Rule::A6]
            .into_iter()
            .any(|rule| violation.rule == rule);
    if !is_of_progress || !world.program_ended_node_within(Duration::from_secs(15)) {
        return violation;
    }
    let remedy = "Call `wait_serving` at the start, and repeat calls whose errors are retryable";
    Violation::new(
        Rule::P4,
        format!(
            "the cluster does not recover, while the program ends its nodes without a signal. \
             {remedy}. ({violation})"
        ),
    )
}
