//! Names as they really are, and clusters that a replica meets but must not join or found again.

use core::time::Duration;

use diskeyval_core::Request;

use super::rollout::Rollout;
use super::{Checked, Platform, SECOND};
use crate::cluster::Environment;
use crate::env::dns::Listing;
use crate::schedule::variants::VOTERS;

/// How long resolvers keep an answer, at the default times.
const TTL: Duration = Duration::from_secs(30);

/// After this time, a memory-only replica that never had data forgets a cluster that nobody answers
/// for.
const FORGETS_AFTER: Duration = Duration::from_secs(30);

impl Platform<'_, '_> {
    fn await_cluster(&mut self, limit: Duration, although: &str) -> Checked {
        let what = format!("a cluster is bootstrapped although {although}");
        self.wait(limit, SECOND / 4, &what, |platform| Ok(platform.world.fleet.is_founded))
    }

    /// Lets the answers at a replica have only these records, or all again.
    pub(super) fn restrict(&mut self, replica: usize, sees: Option<Vec<usize>>) {
        self.world.fleet.dns.record(replica).sees = sees;
    }

    fn set_shared(&mut self, replicas: &[usize], is_shared: bool) {
        replicas
            .iter()
            .for_each(|replica| self.world.fleet.dns.record(*replica).is_shared = is_shared);
    }
}

/// The answers are changing subsets, are cached, are empty for a while, or differ from replica to
/// replica.
pub(super) fn real_names(platform: &mut Platform<'_, '_>) -> Checked {
    let (count, patience) = (platform.replicas(VOTERS), platform.discovery.patience());
    let listing = match platform.choices.below(5) {
        0 => Listing::Partial,
        1 => Listing::Cached(TTL / platform.discovery.haste),
        2 => Listing::Failing,
        _ => return disjoint_answers(platform),
    };
    if listing == Listing::Failing {
        // Members need no name, also not to replace a voter.
        let all = platform.found(count.max(VOTERS + 1))?;
        platform.world.fleet.dns.listing = listing;
        platform.world.cue_steps();
        platform.outlast()?;
        let lost = *platform.choices.pick(&all);
        platform.world.delete_replica(lost);
        platform.outlast()?;
        platform.world.fleet.dns.listing = Listing::Complete;
        return Ok(());
    }
    platform.world.fleet.dns.listing = listing;
    for _ in 0..count {
        platform.add(1);
        platform.pause(patience / 8)?;
    }
    platform.mend(0)?;
    if platform.choices.chance(1, 2) {
        let (mut old, is_killed) =
            (platform.shuffled(platform.world.running(0)), platform.choices.chance(1, 3));
        old.truncate(2);
        return platform.roll_out(old, Rollout { surge: 1, unavailable: 0, is_killed });
    }
    platform.world.cue_steps();
    Ok(())
}

/// No answer has all replicas, and parts of them could each found a cluster. They are connected by
/// their answers within the grace.
fn disjoint_answers(platform: &mut Platform<'_, '_>) -> Checked {
    let (count, patience) = (platform.replicas(2 * VOTERS), platform.discovery.patience());
    let all: Vec<usize> = (0..count).map(|_| platform.create()).collect();
    let (first, second) = all.split_at(VOTERS);
    for half in [first, second] {
        half.iter().for_each(|replica| platform.restrict(*replica, Some(half.to_vec())));
    }
    let (from, to) = (*platform.choices.pick(first), *platform.choices.pick(second));
    match platform.choices.below(4) {
        // One replica sees one of the other half, from the start or after a while.
        kind @ (0 | 1) => {
            platform.start_all(&all);
            platform.pause(if kind == 0 { Duration::ZERO } else { patience / 3 })?;
            platform.restrict(from, Some([first, &[to]].concat()));
        }
        // Each sees itself and the next.
        2 => {
            for (at, replica) in all.iter().enumerate() {
                platform.restrict(*replica, Some(all[at..].iter().copied().take(2).collect()));
            }
            platform.start_all(&all);
        }
        // One replica sees one of the other half, in its first answers only.
        _ => {
            platform.restrict(from, Some([first, &[to]].concat()));
            platform.start_all(&all);
            platform.run_for(patience / 5)?;
            platform.restrict(from, Some(first.to_vec()));
        }
    }
    platform.await_cluster(patience * 4 + SECOND * 5, "no answer of the name has all replicas")?;
    platform.outlast()?;
    all.iter().for_each(|replica| platform.restrict(*replica, None));
    platform.world.cue_steps();
    platform.mend(0)
}

/// A restored copy has the secret and the name of production, and probes its replicas. The name at
/// production does not list the copy.
pub(super) fn restored_copy(platform: &mut Platform<'_, '_>) -> Checked {
    let copy = Environment { number: 1, secret: 0 };
    let copies = [(); VOTERS].map(|()| platform.world.create_replica(copy, false));
    platform.start_all(&copies);
    let production = platform.found(platform.replicas(VOTERS))?;
    platform.mend(1)?;
    // A first voter that has stored no entry of its leader is as good as blank, and joins the
    // cluster of its name.
    platform.run_for(SECOND)?;
    platform.set_shared(&production, true);
    if !platform.world.setting.memory && platform.choices.chance(2, 3) {
        // Its processes have never known another name than that of production.
        copies.iter().for_each(|replica| platform.world.kill_replica(*replica));
        platform.set_listed(&copies, false);
        platform.start_all(&copies);
    } else {
        // The copy also has a name of its own, so only the new replicas can tell where they belong.
        platform.world.conduct.replicas.allow_invitations_of_strangers();
    }
    platform.run_for(platform.discovery.patience() * 3 / 2)?;
    for old in platform.shuffled(production).into_iter().take(2) {
        // The leader of production may be the last to see the new replica.
        let (running, is_late) = (platform.world.running(0), platform.choices.chance(1, 2));
        for replica in running.iter().filter(|_| is_late) {
            platform.restrict(*replica, Some(running.clone()));
        }
        let new = platform.add(1);
        platform.set_shared(&new, true);
        platform.pause(SECOND * 4)?;
        running.iter().for_each(|replica| platform.restrict(*replica, None));
        platform.mend(0)?;
        if platform.choices.chance(1, 2) {
            platform.end_all(&[old], &Request::Stop)?;
        }
        platform.world.delete_replica(old);
        platform.mend(0)?;
    }
    platform.delete_all(&copies);
    platform.run_for(SECOND)
}

/// Blank replicas meet a member that cannot admit them, and then the cluster is gone. Without
/// directories, they found another one in the end. With directories they wait, also across
/// restarts.
pub(super) fn vanished_cluster(platform: &mut Platform<'_, '_>) -> Checked {
    let (members, patience) = (platform.found(VOTERS)?, platform.discovery.patience());
    let is_in_memory = platform.world.setting.memory;
    members[1..].iter().for_each(|member| platform.world.kill_replica(*member));
    platform.set_listed(&members[1..], false);
    platform.run_for(SECOND * 2)?;
    if is_in_memory {
        platform.world.expect_new_cluster();
    }
    let blank = platform.add(platform.replicas(VOTERS));
    platform.run_for(patience / 2)?;
    platform.world.kill_replica(members[0]);
    platform.set_listed(&members, false);
    if is_in_memory {
        platform.delete_all(&members);
        platform.world.fleet.is_founded = false;
        platform.run_for(FORGETS_AFTER)?;
        platform.expect_no_cluster("the replicas have just met one")?;
        platform
            .await_cluster(patience * 4 + SECOND * 5, "the replicas have met one that is gone")?;
    } else {
        let are_restarted = platform.choices.chance(1, 2);
        if are_restarted {
            blank.iter().for_each(|replica| platform.world.kill_replica(*replica));
            platform.start_all(&blank);
        }
        platform.run_for(if are_restarted {
            patience * 3
        } else {
            FORGETS_AFTER + patience * 3
        })?;
        platform.set_listed(&members, true);
        platform.start_all(&members);
    }
    platform.world.cue_steps();
    platform.mend(0)
}
