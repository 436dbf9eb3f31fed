//! V14: a leader that uses no lease reads is replaced in one election as soon as its connections
//! close, and a write that waits is answered without any further pause.

use diskeyval_core::{Answer, Op, Request};

use super::leaders::has_preferences;
use super::{Bounds, OWN_KEY, must, settled};
use crate::cluster::World;
use crate::schedule::plan::Rest;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// Kills the leader, if the others can go on, and if the election timeout is ten round trips or
/// more, as the manual asks.
pub(super) fn a_crashed_leader_is_replaced_at_once(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let setting = &world.setting;
    let (turn, trip) = (setting.heartbeat / 10, (setting.delay.1 + setting.disk.1) * 2);
    let can_be_spared = core.len() > setting.nodes / 2 + 1;
    let is_simple =
        setting.reshape.is_none() && setting.rest != Rest::Flapping && setting.log_bytes > 1 << 20;
    if !can_be_spared || !is_simple || trip * 10 > setting.election_timeout || world.has_quota() {
        return Ok(());
    }
    // Each voter has two turns. Then come the election, the first entry, and the write with one
    // rejection.
    let within = turn * 2 * u32::try_from(setting.nodes - 1).unwrap_or(u32::MAX) + trip * 10;
    // A restart, or a former leader with a lease, binds a voter for this long.
    let before = world.leader();
    world.run(world.now + bounds.election, |_| false)?;
    let leader = world.leader().filter(|_| world.leader() == before && settled(world, core));
    let is_fit = |node: &usize| {
        core.contains(node)
            && !world.uses_leases(*node)
            && (!world.setting.memory || world.can_lose_state(*node))
    };
    let Some(leader) = leader.map(|(node, _)| node).filter(is_fit) else { return Ok(()) };
    let Some(&writer) = core.iter().rfind(|node| **node != leader) else { return Ok(()) };
    world.take_down(leader, false);
    let write =
        world.ask(writer, Request::Batch(Op::set(OWN_KEY, "after a crash").into()), bounds.leader);
    let otherwise =
        format!("the leader {} has crashed, and {} answers no write", name(leader), name(writer));
    must(world, Rule::V14, within, &otherwise, |world| world.own_answer(write).is_some())?;
    let elections =
        world.leader().zip(before).map_or_default(|((_, now), (_, then))| now.0 - then.0);
    // A preferred leader may have taken over already.
    if elections > 1 + u64::from(has_preferences(world)) {
        return Err(Violation::new(
            Rule::V14,
            format!("the crash of {} has caused {elections} elections", name(leader)),
        ));
    }
    if matches!(world.own_answer(write), Some(Answer::Batched(Ok(_)))) {
        world.coverage.count("run: a crashed leader was replaced at once");
    }
    world.start(leader);
    must(world, Rule::V1, bounds.leader, &format!("{} is not back", name(leader)), |world| {
        settled(world, core)
    })
}
