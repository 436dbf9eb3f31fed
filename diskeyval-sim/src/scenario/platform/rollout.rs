//! A rollout: the one scenario that the programs of users meet, too.

use core::time::Duration;

use diskeyval_core::Request;

use super::{Checked, MS, Platform, SECOND};
use crate::schedule::variants::VOTERS;

/// How a Deployment replaces replicas.
#[derive(Clone, Copy)]
pub(super) struct Rollout {
    /// How many more replicas than wanted may run, and how many fewer may be ready.
    pub(super) surge: usize,
    pub(super) unavailable: usize,
    /// The old replicas get no time to end.
    pub(super) is_killed: bool,
}

/// Every replica is replaced by one with a new address and an empty volume, as a Deployment does
/// it.
pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    let count = platform.replicas(VOTERS);
    let old = platform.found(count)?;
    let old = platform.shuffled(old);
    // Kills and faults together can take the majority, and the test of a user should reach its end.
    let is_killed = platform.choices.chance(1, 3) && !platform.world.variants.is_of_user();
    // Two kills at once can take a majority, and so can two stops without a successor.
    let unavailable = platform.count(0, if is_killed { 1 } else { (count - VOTERS).max(1) });
    let surge =
        if is_killed { 1 - unavailable } else { platform.count(usize::from(unavailable == 0), 3) };
    platform.roll_out(old, Rollout { surge, unavailable, is_killed })
}

impl Platform<'_, '_> {
    /// Replaces these replicas, the last first, by new ones with new addresses and empty volumes.
    pub(super) fn roll_out(&mut self, mut old: Vec<usize>, rollout: Rollout) -> Checked {
        let Rollout { surge, unavailable, is_killed } = rollout;
        let count = self.world.running(0).len();
        self.world.say(&[], || {
            format!("a rollout begins: maxSurge {surge}, maxUnavailable {unavailable}")
        });
        if !is_killed {
            self.expect_no_pause();
        }
        self.world.cue_steps();
        let steps = u32::try_from(old.len().max(5) + 1).expect("few");
        let limit =
            (self.discovery.patience() + self.world.fleet.dns.longest_lag() + SECOND * 6) * steps;
        self.wait(limit, Duration::ZERO, "the rollout goes on", |platform| {
            let running = platform.world.running(0);
            if running.len() < count + surge && running.len() - old.len() < count {
                platform.add(1);
            } else if platform.count_ready(&running)? + unavailable > count
                && let Some(next) = old.pop()
            {
                if !is_killed {
                    platform.world.stop_replica(next, Request::Stop);
                }
                platform.world.delete_replica(next);
            }
            platform.run_for(MS)?;
            platform.pause(MS * 200)?;
            Ok(old.is_empty())
        })?;
        self.add(count.saturating_sub(self.world.running(0).len()));
        Ok(())
    }
}
