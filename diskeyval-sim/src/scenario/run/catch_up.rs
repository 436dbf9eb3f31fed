//! V13: a member catches up within a time limit if its link can carry the load.
//!
//! The load takes half of what the link carries. The leader compacts its log several times while it
//! sends the snapshot, so it has to keep the entries that the member needs afterwards.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, Request};

use super::{Bounds, RECONNECT, leader_and_spare_follower, must, settled, too_late};
use crate::cluster::{World, limits};
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};
use crate::workload::program::BUDGET;

/// The size of a value.
const SIZE: u32 = 16 << 10;

/// The leader writes so many snapshots while the load rewrites all data once.
const SNAPSHOTS: u32 = 4;

/// The state and the link of a member that has to catch up.
#[derive(Clone, Copy)]
pub(super) struct Member {
    pub(super) bytes: u32,
    pub(super) delay: Duration,
    pub(super) rate: u32,
    pub(super) empty: bool,
}

/// Lets a follower miss more than the log holds, if the cluster can do without it, and starts it
/// again under load.
pub(super) fn a_far_member_catches_up(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    member: Member,
) -> Result<(), Violation> {
    // The leader gives up the entries for a follower when its log is nearly full.
    let has_room = world.setting.log_bytes / 8 >= (member.bytes as usize).max(1 << 17);
    let Some((leader, far)) = leader_and_spare_follower(world, core).filter(|_| has_room) else {
        return Ok(());
    };
    let keys = (member.bytes / SIZE).max(1);
    world.take_down(far, member.empty);
    for key in 0..keys {
        let write = world.write_value(leader, key as usize, SIZE as usize);
        must(world, Rule::V2, bounds.request, "a write is not answered", |world| {
            world.own_answer(write).is_some()
        })?;
        if !matches!(world.own_answer(write), Some(Answer::Written(Ok(_)))) {
            // The state has reached a quota.
            break;
        }
    }
    let snapshot = world.ask(leader, Request::Snapshot, BUDGET);
    world.run(world.now + BUDGET, |world| world.own_answer(snapshot).is_some())?;
    world.move_away(far, member.delay, member.rate);
    world.start(far);

    let setting = &world.setting;
    let trip = (member.delay + setting.delay.1 + setting.disk.1 * 2) * 2;
    let window = u32::try_from(limits(setting.log_bytes).append_window).expect("a small window");
    // A window is sent, and then acknowledged. The link carries at least one in this time.
    let per_window = Duration::from_secs(1) * window / member.rate + trip;
    let pause = per_window * 2 * SIZE / window;
    // The load leaves half of the link, so the data take as long as it takes to rewrite them. The
    // bound is twice that.
    let within = RECONNECT + bounds.election + pause * keys * 2 + trip * 20;
    let (end, mut written, mut asked) = (world.now + within, 0, Vec::new());
    loop {
        let committed = world.vitals(leader).map(|vitals| vitals.commit);
        for _ in 0..trip.as_nanos().div_ceil(pause.as_nanos()) + 1 {
            asked.push(world.write_value(leader, (written % keys) as usize, SIZE as usize));
            written += 1;
            if written.is_multiple_of(keys.div_ceil(SNAPSHOTS)) {
                asked.push(world.ask(leader, Request::Snapshot, BUDGET));
            }
            world.run(world.now + pause, |_| false)?;
        }
        // The member has caught up once it needs no longer than a round trip and one write for what
        // the leader has.
        let has_it =
            |engine: &Engine| engine.is_member() && Some(engine.vitals().applied) >= committed;
        if world.engine(far).is_some_and(has_it) {
            break;
        }
        if world.now >= end {
            return Err(too_late(
                world,
                Rule::V13,
                within,
                &format!("{} does not catch up under load", name(far)),
            ));
        }
    }
    world.coverage.count("run: a far member has caught up under load");
    world.move_back(far);
    // The run may end after this scenario.
    world.run(world.now + BUDGET * 2, |world| {
        asked.iter().rev().all(|ticket| world.own_answer(*ticket).is_some())
    })?;
    must(world, Rule::V1, bounds.leader, "the members have no leader", |world| settled(world, core))
}
