//! C8: the program at a node outlasts a short cut, a broken link to the leader, and a disk that
//! hangs. V17: the leadership stays away from a broken link, and does not move for a deaf member.

use core::time::Duration;

use diskeyval_core::{Answer, Engine};

use super::RECONNECT;
use super::sick_machines::begin;
use crate::cluster::World;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};
use crate::workload::program::BUDGET;

type Checked = Result<(), Violation>;

/// TCP repeats the bytes of a connection 3 s after such a cut has begun.
const SHORT_CUT: Duration = Duration::from_millis(1600);

/// How long the other faults last. A preferred leader would return in that time.
const LASTING: Duration = Duration::from_secs(9);

/// The time after which the patience of a node is the election timeout again.
const CALM_AFTER: Duration = Duration::from_secs(95);

pub(super) fn go_unnoticed(world: &mut World<'_>, core: &[usize]) -> Checked {
    let timeout = world.setting.election_timeout;
    let is_calm = |world: &World<'_>| {
        core.iter().all(|node| world.engine(*node).map(Engine::patience) == Some(timeout))
    };
    for fault in [short_cut, deaf_member, broken_link, hanging_disk] {
        let has_calmed = world.run(world.now + CALM_AFTER, is_calm)?;
        let Some((leader, _)) = begin(world, core)?.filter(|_| has_calmed) else { return Ok(()) };
        // Of two dials, that of the larger id would lose.
        let Some(follower) = core.iter().rfind(|node| **node != leader) else { return Ok(()) };
        fault(world, leader, *follower)?;
        world.run(world.now + RECONNECT, |_| false)?;
    }
    world.coverage.count("run: single faults went unnoticed");
    Ok(())
}

fn short_cut(world: &mut World<'_>, _: usize, follower: usize) -> Checked {
    world.isolate(follower, SHORT_CUT);
    world.run(world.now + SHORT_CUT, |_| false)?;
    let within = world.setting.election_timeout * 3 / 2;
    expect_write(world, follower, within, "after a short cut")
}

fn deaf_member(world: &mut World<'_>, _: usize, follower: usize) -> Checked {
    let (before, end) = (world.leader(), world.now + LASTING);
    world.block_for(|_, to| to == follower, LASTING);
    if world.run(end, |world| world.leader() != before)? {
        return Err(Violation::new(Rule::V17, "a member that cannot receive has moved the leader"));
    }
    Ok(())
}

fn broken_link(world: &mut World<'_>, leader: usize, follower: usize) -> Checked {
    let ends = [leader, follower];
    world.block_for(|from, to| ends.contains(&from) && ends.contains(&to), LASTING);
    let end = world.now + LASTING;
    expect_write(world, follower, BUDGET, "behind a broken link")?;
    let is_at_an_end = |world: &World<'_>| world.leader().is_some_and(|(it, _)| ends.contains(&it));
    if world.run(end, is_at_an_end)? {
        return Err(Violation::new(Rule::V17, "the leadership has returned to a broken link"));
    }
    Ok(())
}

fn hanging_disk(world: &mut World<'_>, leader: usize, follower: usize) -> Checked {
    let transfers = |world: &World<'_>| Some(world.engine(leader)?.metrics().transfers_started);
    let before = transfers(world);
    world.stall_disk(leader, LASTING);
    let end = world.now + LASTING;
    world.write_value(follower, 0, 0);
    world.run(world.now + BUDGET / 2, |_| false)?;
    if transfers(world) == before {
        let what =
            format!("the disk of the leader {} hangs, and it tries no transfer", name(leader));
        return Err(Violation::new(Rule::C8, what));
    }
    expect_write(world, leader, BUDGET, "whose disk hangs")?;
    // Several times what may wait for a disk.
    for _ in 0..40 {
        let write = world.write_value(follower, 0, 16 << 10);
        world.run(world.now + Duration::from_millis(100), |_| false)?;
        world.run(end, |world| world.own_answer(write).is_some())?;
    }
    let last = |node| world.vitals(node).map(|vitals| vitals.last.index);
    if world.now < end && last(leader) == last(follower) {
        let what = format!("the disk of {} hangs, and it takes entries without end", name(leader));
        return Err(Violation::new(Rule::V7, what));
    }
    world.run(end.max(world.now), |_| false).map(drop)
}

fn expect_write(world: &mut World<'_>, node: usize, within: Duration, case: &str) -> Checked {
    let write = world.write_value(node, 0, 0);
    let has_succeeded =
        |world: &World<'_>| matches!(world.own_answer(write), Some(Answer::Written(Ok(_))));
    if world.run(world.now + within, has_succeeded)? {
        return Ok(());
    }
    Err(Violation::new(
        Rule::C8,
        format!("no write at {} {case} succeeds within {within:?}", name(node)),
    ))
}
