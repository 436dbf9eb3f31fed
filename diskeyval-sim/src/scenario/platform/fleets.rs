//! Few and many replicas: one alone, and more than a cluster has members.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, MemberRole, Request, Ticket};
use diskeyval_proto::internal::SmallSort;

use super::rollout::Rollout;
use super::{Checked, MS, Platform, SECOND};
use crate::cluster::{Environment, World};
use crate::env::dns::Listing;
use crate::schedule::variants::{MAX_MEMBERS, VOTERS};
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// No program has a lease with this number.
pub(super) const OWN_LEASE: u64 = 1 << 40;

impl Platform<'_, '_> {
    /// Runs while nothing happens. Each replica may open one connection a second, at the default
    /// times (A8).
    pub(super) fn stay_idle(&mut self, span: Duration) -> Checked {
        let before = *self.world.fleet.dials;
        self.run_for(span)?;
        let (dials, replicas) =
            (*self.world.fleet.dials - before, self.world.running(0).len() as u64);
        if dials > replicas * ((span * self.discovery.haste).as_secs() + 1) {
            let what = format!("{replicas} idle replicas open {dials} connections within {span:?}");
            return Err(Violation::new(Rule::A8, what).into());
        }
        Ok(())
    }
}

/// More replicas run than can be members. They are rolled out in order or by kills, replaced by as
/// many at once, or scaled to three.
pub(super) fn large_fleet(platform: &mut Platform<'_, '_>) -> Checked {
    let count = platform.replicas(MAX_MEMBERS + 1);
    let kind = platform.choices.below(6);
    // Blue and green are half of the replicas each.
    let (first, all) =
        (platform.count(VOTERS, count), if kind == 0 { count.div_ceil(2) } else { count });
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
                let inside = platform.mended_members(0).unwrap_or_default();
                old.small_sort_by_key(|replica| inside.contains(replica));
            }
            platform.end_all(&old[VOTERS..], &Request::Stop)?;
            platform.delete_all(&old[VOTERS..]);
            platform.expect_successors(&old[VOTERS..])?;
            return platform.run_for(SECOND * 3);
        }
    };
    platform.roll_out(old, Rollout { surge, unavailable, is_killed })
}

/// Replicas find all places taken, and serve through the members. Then learners are lost, and they
/// inherit their places.
pub(super) fn observers(platform: &mut Platform<'_, '_>) -> Checked {
    let first = platform.found(MAX_MEMBERS)?;
    platform.add(platform.replicas(MAX_MEMBERS + 1) - MAX_MEMBERS);
    platform.mend(0)?;
    if platform.world.running(0).len() > MAX_MEMBERS + 1 && platform.choices.chance(1, 3) {
        heir_dies(platform, &first)?;
    }
    let mut observers = platform.world.running(0);
    observers.retain(|replica| !first.contains(replica));
    platform.expect_no_pause();
    platform.world.cue_steps();
    platform.pause(SECOND * 2)?;
    let nodes: Vec<usize> =
        observers.iter().map(|observer| platform.world.node_of(*observer)).collect();
    let ask_all = |platform: &mut Platform<'_, '_>, request: Request| -> Vec<Ticket> {
        nodes.iter().map(|node| platform.world.ask(*node, request.clone(), SECOND * 2)).collect()
    };
    let leases = ask_all(platform, Request::Lease { handle: OWN_LEASE, ttl: SECOND * 3 });
    platform.run_for(MS * 300)?;
    let mut learners = platform.shuffled(platform.in_role(MemberRole::Learner));
    learners.retain(|learner| first.contains(learner));
    learners.truncate(platform.count(0, observers.len()));
    let lasting = if platform.choices.chance(1, 2) {
        learners.iter().for_each(|learner| platform.world.stop_replica(*learner, Request::Stop));
        SECOND * 4
    } else {
        platform.discovery.patience() + SECOND * 4
    };
    platform.delete_all(&learners);
    platform.run_for(lasting)?;
    for (node, ticket) in nodes.iter().zip(leases) {
        let is_kept = matches!(platform.world.own_answer(ticket), Some(Answer::Leased(Ok(_))))
            && platform
                .world
                .engine(*node)
                .is_some_and(|engine| engine.leases().contains(&OWN_LEASE));
        if !is_kept && !platform.world.has_had_faults() {
            let what = format!("{} does not keep a lease while learners end", name(*node));
            return Err(Violation::new(Rule::A9, what).into());
        }
    }
    ask_all(platform, Request::EndLease { handle: OWN_LEASE });
    platform.mend(0)
}

/// A learner ends, and the observer that gets its place dies before it has joined. Another one need
/// not wait until that is silent.
fn heir_dies(platform: &mut Platform<'_, '_>, first: &[usize]) -> Checked {
    let learner =
        platform.in_role(MemberRole::Learner).into_iter().find(|learner| first.contains(learner));
    let Some(learner) = learner.filter(|_| platform.discovery.zones == 0) else { return Ok(()) };
    platform.world.stop_replica(learner, Request::Stop);
    platform.world.delete_replica(learner);
    let heir = platform.next_admission()?;
    if !platform.world.setting.memory && platform.choices.chance(1, 2) {
        // It has stored its admission, and returns when another one has the place.
        let node = platform.world.node_of(heir);
        let has_stored = |world: &World<'_>| {
            let is_durable = |engine: &&Engine| engine.journal().1 == engine.journal_durable();
            let members = world.engine(node).filter(is_durable).and_then(Engine::members);
            members
                .is_some_and(|members| members.learners.iter().any(|(id, _)| *id == world.id(node)))
        };
        platform.world.run(platform.world.now + SECOND, has_stored)?;
        platform.world.kill_replica(heir);
        platform.mend(0)?;
        platform.world.start_replica(heir);
        return platform.mend(0);
    }
    platform.world.delete_replica(heir);
    let limit = platform.discovery.patience() * 3 / 4;
    platform.run_for(MS * 100)?;
    let is_mended = |platform: &mut Platform<'_, '_>| Ok(platform.mended_members(0).is_some());
    platform.wait(
        limit,
        MS * 50,
        "a learner that has never joined gives its place up",
        is_mended,
    )?;
    platform.mend(0)
}

/// The voters or all members of a fleet answer nothing for a long time, as under overload. The
/// others try ever more rarely, and all serve again within a minute (A10).
pub(super) fn outage(platform: &mut Platform<'_, '_>) -> Checked {
    let count = platform.replicas(MAX_MEMBERS + 1);
    platform.found(MAX_MEMBERS)?;
    platform.add(count - MAX_MEMBERS);
    platform.mend(0)?;
    let mut silent = platform.in_role(MemberRole::Voter);
    if platform.choices.chance(1, 2) {
        silent.extend(platform.in_role(MemberRole::Learner));
    }
    let (settling, counted) = (SECOND * 50, SECOND * 20);
    silent.iter().for_each(|replica| platform.freeze(*replica, settling + counted));
    platform.run_for(settling)?;
    let before = *platform.world.fleet.dials;
    platform.run_for(counted)?;
    let dials = *platform.world.fleet.dials - before;
    platform.world.say(&[], || {
        format!("{count} replicas have opened {dials} connections within {counted:?}")
    });
    // Small fleets need not slow down, and members keep dialling each other.
    if dials > (count as u64 * 3 / 2 + 40) * (counted * platform.discovery.haste).as_secs() {
        let what = format!(
            "in a long outage, {count} replicas open {dials} connections within {counted:?}"
        );
        return Err(Violation::new(Rule::A10, what).into());
    }
    platform.world.cue_steps();
    let all = platform.world.running(0);
    platform.wait_by(
        Rule::A10,
        SECOND * 60,
        SECOND / 4,
        "all replicas serve after an outage",
        |platform| Ok(platform.count_ready(&all)? == all.len()),
    )?;
    platform.world.say(&[], || "all replicas serve again".into());
    Ok(())
}

/// Replicas that speak the protocol of the release before bootstrap a cluster, and are rolled out.
pub(super) fn upgrade(platform: &mut Platform<'_, '_>) -> Checked {
    let are_halves = platform.choices.chance(1, 3);
    let count =
        if are_halves { 2 * VOTERS } else { platform.replicas(VOTERS).min(MAX_MEMBERS - 1) };
    // Each half could found a cluster. Only the one with the lower ids sees the other.
    let old: Vec<usize> = (0..count)
        .map(|nth| platform.world.create_replica(Environment::default(), nth < VOTERS))
        .collect();
    old.iter().for_each(|replica| platform.world.downgrade_replica(*replica));
    platform.start_all(&old);
    if are_halves {
        platform.world.fleet.dns.listing = Listing::LaterOnesFrom(VOTERS);
        platform.outlast()?;
        platform.world.fleet.dns.listing = Listing::Complete;
    }
    platform.mend(0)?;
    let (old, is_killed) = (platform.shuffled(old), platform.choices.chance(1, 3));
    platform.roll_out(old, Rollout { surge: 1, unavailable: 0, is_killed })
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
