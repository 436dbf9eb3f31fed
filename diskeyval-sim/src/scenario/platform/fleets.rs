//! Any number of replicas: one alone, and more than a cluster has members.

use core::time::Duration;

use diskeyval_core::host::Handle;
use diskeyval_core::{Part, Request};

use super::{Checked, MS, Platform, SECOND};
use crate::schedule::steps::{MAX_MEMBERS, VOTERS};
use crate::trace::observe::Violation;

/// How a Deployment replaces replicas.
#[derive(Clone, Copy)]
pub(super) struct Rollout {
    /// How many more replicas than wanted may run, and how many fewer may be ready.
    pub(super) surge: usize,
    pub(super) unavailable: usize,
    /// The old replicas get no time to end.
    pub(super) is_killed: bool,
}

impl Platform<'_, '_> {
    /// Replaces these replicas, the last first, by new ones with new addresses and empty volumes.
    pub(super) fn roll_out(&mut self, mut old: Vec<usize>, rollout: Rollout) -> Checked {
        let Rollout { surge, unavailable, is_killed } = rollout;
        let count = self.world.running(0).len();
        self.world.say(&[], || format!("a rollout begins: maxSurge {surge}, maxUnavailable {unavailable}"));
        if !is_killed {
            self.expect_no_pause();
        }
        self.world.cue_steps();
        let steps = u32::try_from(old.len().max(5) + 1).expect("few");
        let limit = (self.discovery.patience() + self.world.fleet.dns.longest_lag() + SECOND * 6) * steps;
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

    /// Runs while nothing happens. Each replica may open one connection a second, at the default times (A8).
    pub(super) fn stay_idle(&mut self, span: Duration) -> Checked {
        let before = *self.world.fleet.dials;
        self.run_for(span)?;
        let (dials, replicas) = (*self.world.fleet.dials - before, self.world.running(0).len() as u64);
        if dials > replicas * ((span * self.discovery.haste).as_secs() + 1) {
            let what = format!("{replicas} idle replicas open {dials} connections within {span:?}");
            return Err(Violation::new("A8", what).into());
        }
        Ok(())
    }
}

/// More replicas run than can be members. They are rolled out in order or by kills, replaced by as many at once, or scaled to three.
pub(super) fn large_fleet(platform: &mut Platform<'_, '_>) -> Checked {
    let count = platform.replicas(MAX_MEMBERS + 1);
    let kind = platform.choices.below(6);
    // Blue and green are half of the replicas each.
    let (first, all) = (platform.count(VOTERS, count), if kind == 0 { count.div_ceil(2) } else { count });
    platform.found(first.min(all))?;
    platform.add(all.saturating_sub(first));
    platform.mend(0)?;
    let mut old = platform.shuffled(platform.world.running(0));
    let (surge, unavailable, is_killed) = match kind {
        0 => (all, 0, false),
        1 => (count.div_ceil(4), count / 4, false),
        2 => (platform.count(1, 3), 0, false),
        3 => {
            old.truncate(6);
            let surge = platform.count(0, 1);
            (surge, 1 - surge, true)
        }
        _ => {
            platform.expect_no_pause();
            platform.world.cue_steps();
            if kind == 4 {
                // The replicas that stay are observers, as far as there are some.
                let members = platform.mended_members(0).unwrap_or_default();
                old.sort_by_key(|replica| members.contains(replica));
            }
            platform.end_all(&old[VOTERS..], &Request::Stop)?;
            platform.delete_all(&old[VOTERS..]);
            return platform.run_for(SECOND * 3);
        }
    };
    platform.roll_out(old, Rollout { surge, unavailable, is_killed })
}

/// Replicas find all places taken, and serve through the members. Then learners are lost, and they inherit their places.
pub(super) fn observers(platform: &mut Platform<'_, '_>) -> Checked {
    let members = platform.found(MAX_MEMBERS)?;
    let observers = platform.add(platform.replicas(MAX_MEMBERS + 1) - MAX_MEMBERS);
    platform.mend(0)?;
    platform.expect_no_pause();
    platform.world.cue_steps();
    platform.pause(SECOND * 2)?;
    let mut learners = platform.shuffled(platform.in_role(Part::Learner));
    learners.retain(|learner| members.contains(learner));
    learners.truncate(platform.count(0, observers.len()));
    let lasting = if platform.choices.chance(1, 2) {
        learners.iter().for_each(|learner| platform.world.stop_replica(*learner, Request::Stop));
        SECOND * 4
    } else {
        platform.discovery.patience() + SECOND * 4
    };
    platform.delete_all(&learners);
    let nodes: Vec<usize> = observers.iter().map(|observer| platform.world.node_of(*observer)).collect();
    let kept = platform.world.probe(&nodes, lasting + SECOND * 5, |node| keeps_a_lock(node, lasting))?;
    match kept.into_iter().find(|kept| !matches!(kept, Some(Ok(())))) {
        Some(lost) if !platform.world.has_had_faults() => {
            let why = lost.and_then(Result::err).unwrap_or_else(|| "it gets no answer".into());
            Err(Violation::new("A9", format!("an observer does not keep its lock while learners end: {why}"))
                .into())
        }
        _ => platform.mend(0),
    }
}

/// Takes a lock that no other node wants, and holds it for a time.
async fn keeps_a_lock(node: Handle, lasting: Duration) -> Result<(), String> {
    let lock =
        node.lock(format!("held-by-{}", node.id()), SECOND * 3).await.map_err(|error| error.to_string())?;
    let is_lost = lock.lease().wait_lost(lasting).await;
    let unlocked = lock.unlock().await;
    if is_lost {
        Err("its lease has ended".into())
    } else {
        unlocked.map(drop).map_err(|error| error.to_string())
    }
}

/// One replica lists only its own address. It serves within a second, also after a restart.
pub(super) fn alone(platform: &mut Platform<'_, '_>) -> Checked {
    let replica = platform.add(1);
    platform.await_ready(&replica, SECOND, "a replica that is alone serves")?;
    if !platform.world.setting.memory {
        platform.pause(SECOND)?;
        platform.world.kill_replica(replica[0]);
        platform.start_all(&replica);
        platform.await_ready(&replica, SECOND, "a replica that is alone serves again")?;
    }
    platform.world.cue_steps();
    Ok(())
}
