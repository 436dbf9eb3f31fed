//! A7: the votes go to replicas that are proven and fit, and spread over the zones.

use diskeyval_core::{Engine, MemberRole, Request};
use diskeyval_proto::internal::SmallSet;

use super::{Checked, MS, Platform, SECOND};
use crate::cluster::Environment;
use crate::schedule::variants::VOTERS;
use crate::trace::observe::{Rule, Violation};

/// The size of the writes that fill the preallocated segments of a node.
pub(super) const LARGE: usize = 20 << 10;

impl Platform<'_, '_> {
    pub(super) fn zones_of(&self, replicas: &[usize]) -> SmallSet<usize> {
        replicas.iter().filter_map(|replica| self.world.zone_of(*replica)).collect()
    }

    /// Returns how many of these replicas are temporary, and how many pairs share a zone.
    fn weakness(&self, replicas: &[usize]) -> (usize, usize) {
        let beside = |one: &usize| {
            replicas
                .iter()
                .filter(|other| self.world.zone_of(**other) == self.world.zone_of(*one))
                .count()
        };
        (
            replicas.iter().filter(|replica| self.world.is_temporary(**replica)).count(),
            replicas.iter().map(beside).sum(),
        )
    }

    /// Waits until no other voters would have more lasting directories, or be spread better.
    pub(super) fn await_spread(&mut self) -> Checked {
        let all = self.world.running(0);
        if self.zones_of(&all).len() < 2 && [0, all.len()].contains(&self.weakness(&all).0) {
            return Ok(());
        }
        let moves = u32::try_from(self.world.fleet.voters.max(self.former_voters).max(VOTERS) - 1)
            .expect("few");
        let limit = self.discovery.patience() * 2 * moves + SECOND * 5;
        let are_best = |platform: &mut Self| {
            let (voters, mut best) = (platform.in_role(MemberRole::Voter), Vec::new());
            for _ in &voters {
                let others = all.iter().copied().filter(|one| !best.contains(one));
                best.extend(
                    others.min_by_key(|one| platform.weakness(&[&best[..], &[*one]].concat())),
                );
            }
            Ok(platform.mended_members(0).is_some()
                && platform.weakness(&voters) == platform.weakness(&best))
        };
        let what = "the votes go to lasting replicas, and spread over the zones";
        self.wait_by(Rule::A7, limit, SECOND / 4, what, are_best)?;
        self.mend(0)?;
        // A fault can have moved a vote in the meantime.
        if !are_best(self)? {
            self.wait_by(Rule::A7, limit, SECOND / 4, what, are_best)?;
        }
        Ok(())
    }

    /// Creates and starts replicas in these zones.
    fn add_in(&mut self, zones: impl Iterator<Item = usize>) {
        let replicas: Vec<usize> = zones.map(|zone| self.world.create_replica_in(zone)).collect();
        self.start_all(&replicas);
    }
}

/// A rollout starts two replicas beside two proven learners, and stops two voters. Then the new
/// ones crash, again and again.
pub(super) fn bad_release(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(platform.replicas(VOTERS + 2))?;
    platform.await_spread()?;
    platform.expect_no_pause();
    platform.world.cue_steps();
    let began = platform.world.now;
    let new = [(); 2].map(|()| platform.world.create_replica(Environment::default(), true));
    platform.start_all(&new);
    platform.mend(0)?;
    let old: Vec<usize> =
        platform.shuffled(platform.in_role(MemberRole::Voter)).into_iter().take(2).collect();
    platform.end_all(&old, &Request::Stop)?;
    platform.delete_all(&old);
    if platform.world.now >= began + platform.discovery.patience() {
        // The new replicas are proven by now, so they may have a majority.
        return Ok(());
    }
    if !platform.world.has_had_faults()
        && platform.in_role(MemberRole::Voter).iter().any(|voter| new.contains(voter))
    {
        return Err(Violation::new(
            Rule::A7,
            "a new replica has got a vote beside proven learners",
        )
        .into());
    }
    // Faults may have held the proven learners up. The platform kills no majority.
    if new.iter().all(|replica| !platform.in_role(MemberRole::Learner).contains(replica)) {
        return Ok(());
    }
    for _ in 0..platform.count(0, 2) {
        new.iter().for_each(|replica| platform.world.kill_replica(*replica));
        platform.pause(SECOND * 2)?;
        platform.start_all(&new);
        platform.pause(SECOND * 4)?;
    }
    platform.delete_all(&new);
    platform.mend(0)
}

/// Each of three zones is lost in turn, once the votes have spread. The others go on before
/// anything is replaced.
pub(super) fn lost_zones(platform: &mut Platform<'_, '_>) -> Checked {
    let (count, patience) = (platform.replicas(VOTERS), platform.discovery.patience());
    // The last zone may come late, when the others have taken all places.
    let late = if count > VOTERS && platform.choices.chance(1, 2) { (count / 6).max(1) } else { 0 };
    platform.add_in((0..count - late).map(|nth| nth % if late > 0 { 2 } else { 3 }));
    platform.mend(0)?;
    platform.add_in((0..late).map(|_| 2));
    platform.mend(0)?;
    if platform.choices.chance(1, 2) {
        replace_within_its_zone(platform)?;
    }
    platform.world.cue_steps();
    let rounds = platform.count(1, if count > 6 { 1 } else { 3 });
    for zone in platform.shuffled(vec![0, 1, 2]).into_iter().take(rounds) {
        platform.await_spread()?;
        let is_in_zone = |replica: &usize| platform.world.zone_of(*replica) == Some(zone);
        let (lost, others): (Vec<usize>, Vec<usize>) =
            platform.world.running(0).into_iter().partition(is_in_zone);
        let is_gone = platform.choices.chance(2, 3);
        let span = SECOND * 8 + platform.span(patience);
        for replica in &lost {
            match is_gone {
                true => platform.world.power_off(*replica),
                false => platform.cut(*replica, span),
            }
        }
        let back_at = platform.world.now + span;
        platform.run_for(MS * 100)?;
        let (began, limit, what) =
            (platform.world.now, SECOND * 7, "the replicas of the other zones serve");
        platform.wait(limit, MS * 50, what, |platform| {
            let are_ready =
                platform.count_ready(&others)? == others.len() && !platform.is_late(began, limit);
            Ok(are_ready || platform.world.has_had_faults())
        })?;
        // A replica that a fault has restarted is new, and so is ready only once the lost voter is
        // replaced.
        platform.await_ready(&others, limit + patience * 2, what)?;
        platform.run_for(back_at.max(platform.world.now).since(platform.world.now))?;
        if is_gone && platform.world.stops_for_good() {
            platform.delete_all(&lost);
            platform.add_in(lost.iter().map(|_| zone));
        } else {
            platform.start_all(&lost);
        }
        platform.mend(0)?;
    }
    Ok(())
}

/// A voter ends, and its zone has a proven learner. So the votes are spread at once.
fn replace_within_its_zone(platform: &mut Platform<'_, '_>) -> Checked {
    platform.await_spread()?;
    platform.run_for(platform.discovery.patience())?;
    let (voters, zones) = (
        platform.in_role(MemberRole::Voter),
        platform.zones_of(&platform.in_role(MemberRole::Learner)),
    );
    let has_successor =
        |voter: &usize| platform.world.zone_of(*voter).is_some_and(|zone| zones.contains(&zone));
    let Some(voter) = voters.iter().copied().find(has_successor) else { return Ok(()) };
    platform.end_all(&[voter], &Request::Stop)?;
    platform.world.delete_replica(voter);
    platform.mend(0)?;
    if platform.zones_of(&platform.in_role(MemberRole::Voter)) != platform.zones_of(&voters) {
        return Err(Violation::new(
            Rule::A7,
            "the successor of a voter is in a zone that has a vote already",
        )
        .into());
    }
    Ok(())
}

/// The disks of one or two voters are full, or that of one hangs. They lose their votes, so the
/// cluster survives a crash after that.
pub(super) fn bad_disks(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(platform.replicas(VOTERS + 2))?;
    platform.await_spread()?;
    if platform.world.setting.memory {
        return Ok(());
    }
    let (voters, patience) =
        (platform.shuffled(platform.in_role(MemberRole::Voter)), platform.discovery.patience());
    let (hangs, limit) = (platform.choices.chance(1, 2), patience * 2 + SECOND * 10);
    let bad = voters[..if hangs { 1 } else { platform.count(1, 2) }].to_vec();
    for replica in &bad {
        let node = platform.world.node_of(*replica);
        if hangs {
            platform.world.stall_disk(node, limit * 4);
        } else {
            platform.world.set_disk_full(node, true);
        }
    }
    platform.world.cue_steps();
    // The end of the faults of the plan also heals these disks.
    let goes_on = |platform: &Platform<'_, '_>| !platform.world.has_had_faults();
    let is_full = |platform: &Platform<'_, '_>, replica: &usize| {
        platform.engine(*replica).map(Engine::burden).is_some_and(|burden| burden.disk_full)
    };
    let mut written = 0;
    while !hangs && written < 80 && !bad.iter().all(|replica| is_full(platform, replica)) {
        platform.world.write_value(platform.world.node_of(voters[2]), 0, LARGE);
        platform.run_for(MS * 50)?;
        written += 1;
    }
    let unfit: Vec<usize> =
        bad.iter().copied().filter(|replica| hangs || is_full(platform, replica)).collect();
    // A majority has to store the replacement. If that majority is full and a reserve is lost, the
    // cluster may wait for room.
    let (began, mut waits_for_room) = (platform.world.now, false);
    let are_replaced = |platform: &mut Platform<'_, '_>| {
        let (voters, world) = (platform.in_role(MemberRole::Voter), &platform.world);
        waits_for_room = platform.is_late(began, limit)
            && unfit.len() > VOTERS / 2
            && unfit.iter().any(|replica| world.has_lost_reserve(world.node_of(*replica)));
        let are_fit = voters.len() == VOTERS && !voters.iter().any(|voter| unfit.contains(voter));
        Ok(!goes_on(platform) || are_fit || waits_for_room)
    };
    platform.wait_by(
        Rule::A7,
        limit,
        SECOND / 4,
        "voters with a full or hung disk are replaced",
        are_replaced,
    )?;
    if goes_on(platform) && unfit == bad && !waits_for_room {
        let mut fit = platform.world.running(0);
        fit.retain(|replica| !bad.contains(replica) && *replica != voters[2]);
        let processes: Vec<_> =
            fit.iter().map(|replica| platform.world.process_of(*replica)).collect();
        platform.run_for(SECOND)?;
        platform.world.kill_replica(voters[2]);
        let (began, limit) = (platform.world.now, SECOND * 5);
        platform.wait(
            limit,
            MS * 50,
            "the cluster survives a crash beside the bad disks",
            |platform| {
                // A replica that the plan has restarted is ready only when the dead voter is
                // replaced, or is back.
                fit.retain(|replica| processes.contains(&platform.world.process_of(*replica)));
                Ok(platform.count_ready(&fit)? == fit.len() && !platform.is_late(began, limit))
            },
        )?;
        platform.world.start_replica(voters[2]);
    }
    bad.iter().for_each(|replica| platform.world.heal_machine(platform.world.node_of(*replica)));
    platform.mend(0)
}
