//! V15: a leader stays while bytes flow, also if one value takes longer than an election timeout to
//! cross a link.

use core::time::Duration;

use diskeyval_core::{Answer, Command, Request};

use super::leaders::has_preferences;
use super::{Bounds, OWN_KEY, leader_and_spare_follower, must};
use crate::cluster::World;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The size of a value.
const SIZE: u32 = 32 << 10;

/// Narrows the links of the leader. Then a value is written at the leader, and one at each follower
/// at the same time.
pub(super) fn the_leader_stays(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    rate: u32,
) -> Result<(), Violation> {
    let is_simple =
        !has_preferences(world) && !world.has_quota() && world.setting.log_bytes >= 1 << 20;
    let Some((leader, _)) = leader_and_spare_follower(world, core).filter(|_| is_simple) else {
        return Ok(());
    };
    let before = world.leader();
    // More would exceed `maxUncommitted`.
    let followers = core.iter().copied().filter(|node| *node != leader).take(3).collect();
    let within = Duration::from_secs(6) * SIZE / rate + bounds.request;
    world.move_away(leader, Duration::ZERO, rate);
    for writers in [vec![leader], followers] {
        let mut writes = Vec::new();
        for node in writers {
            let set = Command::set(OWN_KEY, world.new_value(SIZE as usize));
            writes.push(world.ask(node, Request::Write(set), within));
        }
        must(world, Rule::V15, within, "a large value does not cross narrow links", |world| {
            world.leader() != before
                || writes
                    .iter()
                    .all(|write| matches!(world.own_answer(*write), Some(Answer::Written(Ok(_)))))
        })?;
        if world.leader() != before {
            return Err(Violation::new(
                Rule::V15,
                format!(
                    "{} stops leading, although its links carry {rate} bytes a second",
                    name(leader)
                ),
            ));
        }
    }
    world.move_back(leader);
    world.coverage.count("run: a leader has stayed on narrow links");
    Ok(())
}
