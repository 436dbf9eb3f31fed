//! What the platform does to the replicas. Each scenario keeps the conditions of the promises that
//! it checks, and lets the steps of the plan begin only where those hold in spite of faults.

use core::time::Duration;

use diskeyval_core::{MemberRole, Request};
use diskeyval_proto::internal::{Decision, SmallSort};

use super::{
    Checked, MS, Platform, SECOND, clones, endings, events, failovers, fleets, graces, init,
    mishaps, names, pressure, rollout, slow_copies, votes,
};
use crate::cluster::{Environment, World};
use crate::env::dns::Listing;
use crate::schedule::plan::extra::Scenario;
use crate::schedule::variants::VOTERS;
use crate::trace::observe::{Rule, Violation};

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    match platform.discovery.scenario {
        Scenario::Steady => steady(platform),
        Scenario::Founding => founding(platform),
        Scenario::BadName => bad_name(platform),
        Scenario::BlankReplicas => blank_replicas(platform),
        Scenario::Rollout => rollout::run(platform),
        Scenario::Scaling => scaling(platform),
        Scenario::RestartAll => restart_all(platform),
        Scenario::Partitions => partitions(platform),
        Scenario::CopiesAndEnvironments => copies_and_environments(platform),
        Scenario::Eviction => endings::eviction(platform),
        Scenario::ScaleDown => endings::scale_down(platform),
        Scenario::BadRelease => votes::bad_release(platform),
        Scenario::LostZones => votes::lost_zones(platform),
        Scenario::BadDisks => votes::bad_disks(platform),
        Scenario::RealNames => names::real_names(platform),
        Scenario::RestoredCopy => names::restored_copy(platform),
        Scenario::VanishedCluster => names::vanished_cluster(platform),
        Scenario::LargeFleet => fleets::large_fleet(platform),
        Scenario::Observers => fleets::observers(platform),
        Scenario::Mishaps => mishaps::run(platform),
        Scenario::Outage => fleets::outage(platform),
        Scenario::Upgrade => fleets::upgrade(platform),
        Scenario::Events => events::run(platform),
        Scenario::Pressure => pressure::run(platform),
        Scenario::Failover => failovers::failover(platform),
        Scenario::SoleVoter => failovers::sole_voter(platform),
        Scenario::OrderlyRestart => graces::orderly_restart(platform),
        Scenario::Handover => graces::handover(platform),
        Scenario::SlowCopy => slow_copies::run(platform),
        Scenario::Init => init::run(platform),
        Scenario::Alone => fleets::alone(platform),
    }
}

impl Platform<'_, '_> {
    pub(super) fn expect_no_cluster(&self, although: &str) -> Checked {
        match self.world.fleet.is_founded {
            true => Err(Violation::new(
                Rule::A1,
                format!("a cluster is bootstrapped although {although}"),
            )
            .into()),
            false => Ok(()),
        }
    }

    /// Waits until a replica decides to found the cluster, and returns it.
    pub(super) fn founder(&mut self) -> Checked<usize> {
        let limit = self.discovery.patience() * 3 + SECOND * 5;
        self.wait(limit, Duration::ZERO, "a replica bootstraps the cluster", |platform| {
            let until = platform.world.now + SECOND;
            Ok(platform.world.run(until, |world| world.founder().is_some())?)
        })?;
        Ok(self.world.founder().expect("it has waited for that"))
    }

    /// Runs up to the moment at which the leader decides to admit a replica, and returns that
    /// replica.
    pub(super) fn next_admission(&mut self) -> Checked<usize> {
        let (decided, until) = (self.world.fleet.decisions.len(), self.world.now + SECOND * 5);
        let admitted = |world: &World<'_>| {
            let mut decisions = world.fleet.decisions[decided..].iter();
            let id = decisions.find_map(|(_, what)| match what {
                Decision::Admits(id, _) => Some(id),
                _ => None,
            })?;
            world
                .running(0)
                .into_iter()
                .find(|replica| world.id(world.node_of(*replica)).as_str() == id.as_str())
        };
        self.world.run(until, |world| admitted(world).is_some())?;
        admitted(self.world).ok_or_else(|| self.stuck("a replica gets a free place"))
    }
}

/// The replicas have started with the run. Only the plan disturbs them.
fn steady(platform: &mut Platform<'_, '_>) -> Checked {
    platform.add(VOTERS.saturating_sub(platform.discovery.replicas));
    platform.mend(0)
}

/// Replicas start one after the other, the lowest id comes late, and the bootstrapping node fails
/// at any step.
fn founding(platform: &mut Platform<'_, '_>) -> Checked {
    let (count, patience) = (platform.replicas(1), platform.discovery.patience());
    platform.world.cue_steps();
    for _ in 0..count {
        platform.add(1);
        platform.pause(patience / 4)?;
    }
    if count < VOTERS {
        platform.outlast()?;
        platform.expect_no_cluster("there are too few replicas")?;
        platform.add(VOTERS - count);
    }
    if platform.choices.chance(1, 2) {
        platform.pause(patience * 3 / 2)?;
        let late = platform.world.create_replica(Environment::default(), true);
        platform.world.start_replica(late);
    }
    let founder = platform.founder()?;
    let longest = *platform.choices.pick(&[Duration::ZERO, MS * 10, MS * 800]);
    platform.pause(longest)?;
    let other = *platform.choices.pick(&platform.world.running(0));
    let victim = if platform.choices.chance(3, 4) { founder } else { other };
    let span = platform.span(patience * 2);
    match platform.choices.below(4) {
        0 => platform.freeze(victim, span),
        1 => platform.cut(victim, span),
        2 => {
            platform.world.kill_replica(victim);
            platform.run_for(span)?;
            platform.world.start_replica(victim);
        }
        _ => {
            platform.world.delete_replica(victim);
            platform.add(1);
        }
    }
    Ok(())
}

/// The name is stale, partial or empty, lists only ready replicas, or is one balanced address.
fn bad_name(platform: &mut Platform<'_, '_>) -> Checked {
    let (count, patience) = (platform.replicas(VOTERS), platform.discovery.patience());
    match platform.choices.below(4) {
        0 => {
            platform.world.fleet.dns.listing =
                *platform.choices.pick(&[Listing::Failing, Listing::OnlyReady, Listing::Balanced]);
            platform.add(count);
            platform.outlast()?;
            platform.expect_no_cluster("the name does not list the replicas")?;
        }
        1 => {
            // Each half could found a cluster, and only one sees the other.
            platform.world.fleet.dns.listing = Listing::LaterOnesFrom(3);
            let have_low_ids = platform.choices.chance(1, 2);
            for _ in 0..6 {
                let replica = platform.world.create_replica(Environment::default(), have_low_ids);
                platform.world.start_replica(replica);
            }
            platform.outlast()?;
        }
        2 => {
            // The later half sees the earlier one only after a while.
            platform.world.fleet.dns.listing = Listing::LaterOnesFrom(3);
            let earlier = [(); 3].map(|()| platform.create());
            platform.add(3);
            platform.pause(patience / 2)?;
            platform.world.fleet.dns.listing = Listing::Complete;
            platform.run_for(patience * 3 / 2)?;
            platform.expect_no_cluster("listed replicas do not answer")?;
            earlier.into_iter().for_each(|replica| platform.world.start_replica(replica));
        }
        _ => {
            platform.world.fleet.dns.lag = platform.span(patience / 2);
            platform.found(count)?;
            platform.world.fleet.dns.listing =
                *platform.choices.pick(&[Listing::Failing, Listing::OnlyReady, Listing::Partial]);
            platform.expect_no_pause();
            platform.add(2);
            platform.outlast()?;
        }
    }
    platform.world.fleet.dns.listing = Listing::Complete;
    platform.world.cue_steps();
    platform.mend(0)
}

/// Three blank replicas start while the members refuse connections, are frozen or are cut off.
fn blank_replicas(platform: &mut Platform<'_, '_>) -> Checked {
    let patience = platform.discovery.patience();
    if platform.choices.chance(1, 4) {
        // A bootstrapping node disappears with its genesis, and comes back to a cluster.
        platform.add(4);
        let founder = platform.founder()?;
        platform.cut(founder, patience * 3);
        platform.set_listed(&[founder], false);
        platform.run_for(patience * 3)?;
        platform.set_listed(&[founder], true);
        return Ok(());
    }
    let members = platform.found(platform.replicas(VOTERS))?;
    let away = patience * 5 / 2;
    let go_away = |platform: &mut Platform<'_, '_>, member: usize| match platform.choices.below(3) {
        0 if !platform.world.setting.memory => platform.world.kill_replica(member),
        1 => platform.freeze(member, away),
        _ => platform.cut(member, away),
    };
    members[1..].iter().for_each(|member| go_away(platform, *member));
    let have_met = platform.choices.chance(1, 2);
    if have_met {
        // They meet a member that cannot admit them. Then the name omits all members.
        platform.run_for(SECOND)?;
        platform.add(3);
        platform.run_for(patience / 4)?;
        platform.set_listed(&members, false);
    }
    go_away(platform, members[0]);
    if !have_met {
        platform.add(3);
    }
    platform.run_for(away)?;
    platform.set_listed(&members, true);
    members.into_iter().for_each(|member| platform.world.start_replica(member));
    platform.world.cue_steps();
    platform.mend(0)
}

/// 3 to 9 to 3, 3 to 1, 9 to 0 to 3, and beyond the capacity.
fn scaling(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(platform.replicas(VOTERS))?;
    platform.expect_no_pause();
    let kind = platform.choices.below(5);
    let scales_to_zero = kind == 2 && !platform.world.setting.memory;
    if !scales_to_zero {
        platform.world.cue_steps();
    }
    if kind == 0 {
        let all = platform.shuffled(platform.world.running(0));
        platform.end_all(&all[1..], &Request::Leave)?;
        all[1..].iter().for_each(|replica| platform.world.delete_replica(*replica));
        platform.mend(0)?;
        platform.add(2);
        return Ok(());
    }
    platform.add(if kind == 1 { 10 } else { 6 });
    platform.mend(0)?;
    let mut all = platform.shuffled(platform.world.running(0));
    if kind == 1 && platform.choices.chance(1, 2) {
        // The replicas that stay are those that have found no room.
        let members = platform.mended_members(0).unwrap_or_default();
        all.small_sort_by_key(|replica| members.contains(replica));
    }
    if scales_to_zero {
        platform.world.conduct.replicas.expect_writes_from(None);
        platform.end_all(&all, &Request::Stop)?;
        // These three need not be the voters. Then they wait for the others.
        platform.set_listed(&all[3..], false);
        all[..3].iter().for_each(|replica| platform.world.start_replica(*replica));
        platform.outlast()?;
        platform.set_listed(&all, true);
        all.into_iter().for_each(|replica| platform.world.start_replica(replica));
        return Ok(());
    }
    platform.end_all(&all[VOTERS..], &Request::Stop)?;
    all[VOTERS..].iter().for_each(|replica| platform.world.delete_replica(*replica));
    platform.run_for(SECOND * 3)
}

/// All replicas restart, with or without their volumes, at new or exchanged addresses.
fn restart_all(platform: &mut Platform<'_, '_>) -> Checked {
    let all = platform.found(platform.replicas(VOTERS))?;
    if platform.choices.chance(1, 2) {
        platform.end_all(&all, &Request::Stop)?;
    }
    all.iter().for_each(|replica| platform.world.kill_replica(*replica));
    let mut hosts: Vec<String> =
        all.iter().map(|replica| platform.world.host_of(*replica)).collect();
    hosts.rotate_left(1);
    let are_exchanged = platform.choices.chance(1, 2);
    for (replica, next) in all.iter().zip(hosts) {
        let host = if are_exchanged { next } else { platform.world.fleet.dns.new_host() };
        platform.world.move_replica(*replica, host);
    }
    if platform.world.setting.memory {
        platform.world.expect_new_cluster();
    }
    platform.world.cue_steps();
    for replica in platform.shuffled(all) {
        platform.world.start_replica(replica);
        platform.pause(SECOND * 2)?;
    }
    platform.mend(0)
}

/// Partitions heal about when a member is replaced, removed replicas return, and voters are lost
/// for good.
fn partitions(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(platform.replicas(VOTERS))?;
    if !platform.world.setting.memory && platform.choices.chance(1, 5) {
        return admission_is_lost(platform);
    }
    platform.world.cue_steps();
    for _ in 0..platform.count(1, 3) {
        let (running, voters) = (platform.world.running(0), platform.in_role(MemberRole::Voter));
        let among =
            if platform.choices.chance(1, 3) || voters.is_empty() { &running } else { &voters };
        let victim = *platform.choices.pick(among);
        let span = platform.discovery.patience() - MS * 500 + platform.span(SECOND * 2);
        match platform.choices.below(3) {
            0 if running.len() > VOTERS => platform.world.delete_replica(victim),
            1 => platform.freeze(victim, span),
            _ => platform.cut(victim, span),
        }
        platform.run_for(span + SECOND * 4)?;
        platform.mend(0)?;
    }
    Ok(())
}

/// The entry that admits a replica reaches only that replica. It links to the next leader, which
/// has to admit it again.
fn admission_is_lost(platform: &mut Platform<'_, '_>) -> Checked {
    let mut others = platform.world.running(0);
    let leader = platform.leader(0).ok_or_else(|| platform.stuck("the leader stays"))?;
    others.retain(|replica| *replica != leader);
    platform.add(1);
    platform.next_admission()?;
    others.iter().for_each(|replica| platform.world.kill_replica(*replica));
    platform.run_for(SECOND)?;
    platform.world.delete_replica(leader);
    // The first to return has probed the replica long before there is a majority.
    for replica in platform.shuffled(others) {
        platform.world.start_replica(replica);
        platform.run_for(platform.discovery.patience() * 2 / 3)?;
    }
    platform.world.cue_steps();
    platform.mend(0)
}

/// A directory is copied, or the name lists replicas of another environment, with the same secret
/// or another one.
fn copies_and_environments(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(platform.replicas(VOTERS + 1))?;
    let (learners, voters) =
        (platform.in_role(MemberRole::Learner), platform.in_role(MemberRole::Voter));
    let Some(&lost) = voters.first() else { return Err(platform.stuck("the leader stays")) };
    if let (true, &[learner]) =
        (!platform.world.setting.memory && platform.choices.chance(1, 2), &learners[..])
    {
        if platform.choices.chance(1, 2) {
            return clones::run(platform);
        }
        let copy = platform.world.copy_replica(learner);
        platform.world.start_replica(copy);
        platform.run_for(SECOND * 4)?;
        platform.world.conduct.replicas.set_copied(Some(platform.id_of(learner)));
        platform.world.delete_replica(lost);
        platform.outlast()?;
        platform.world.conduct.replicas.set_copied(None);
        platform.world.delete_replica(copy);
        return Ok(());
    }
    let second = Environment { number: 1, secret: platform.choices.place(2) };
    let others = [(); VOTERS].map(|()| platform.world.create_replica(second, false));
    others.iter().for_each(|other| platform.world.start_replica(*other));
    platform.mend(1)?;
    // The second environment gets the address of a voter of the first.
    platform.world.delete_replica(lost);
    platform.world.move_replica(others[0], platform.world.host_of(lost));
    for replica in platform.world.running(0).into_iter().chain(others) {
        platform.world.fleet.dns.record(replica).is_shared = true;
    }
    platform.outlast()?;
    platform.mend(1)?;
    // A blank replica would join whichever cluster it meets first.
    for replica in platform.world.running(0).into_iter().chain(others) {
        platform.world.fleet.dns.record(replica).is_shared = false;
    }
    others.into_iter().for_each(|other| platform.world.delete_replica(other));
    platform.run_for(SECOND)
}
