//! Several voters end at once. The cluster survives that, if they get their time.

use core::time::Duration;

use diskeyval_core::host::Handle;
use diskeyval_core::{MemberRole, Request};
use diskeyval_host::simulation;
use diskeyval_proto::internal::SmallSort;

use super::{Checked, MS, Platform, SECOND, members};
use crate::schedule::variants::{HANDOVER, VOTERS};
use crate::trace::observe::{Rule, Violation};

impl Platform<'_, '_> {
    /// Asks replicas to stop, one after the other, within a time.
    pub(super) fn stop_within(&mut self, replicas: &[usize], longest: Duration) -> Checked {
        let apart = longest / u32::try_from(replicas.len().max(1)).expect("few");
        for replica in replicas {
            self.world.stop_replica(*replica, Request::Stop);
            self.pause(apart)?;
        }
        Ok(())
    }

    /// Checks that none of these replicas, which have ended in order, is still a voter.
    pub(super) fn expect_successors(&self, ended: &[usize]) -> Checked {
        let is_voter = |replica: &usize| {
            let status = self.status_of_leader(0);
            status.is_some_and(|it| {
                members(&it, |part| part == MemberRole::Voter).contains(&self.id_of(*replica))
            })
        };
        if !self.world.has_had_faults() && ended.iter().any(is_voter) {
            return Err(Violation::new(
                Rule::A2,
                "a voter has stopped without a successor, although one runs",
            )
            .into());
        }
        Ok(())
    }
}

/// Machines are drained: two voters or all replicas end, and new ones with empty volumes start some
/// seconds later.
pub(super) fn eviction(platform: &mut Platform<'_, '_>) -> Checked {
    let all = platform.found(platform.replicas(VOTERS))?;
    if !platform.world.stops_for_good() && platform.choices.chance(1, 4) {
        return successor_starts_just_in_time(platform);
    }
    let evicted = match platform.choices.chance(1, 2) {
        true => platform.shuffled(all),
        false => {
            platform.expect_no_pause();
            platform.shuffled(platform.in_role(MemberRole::Voter)).into_iter().take(2).collect()
        }
    };
    platform.world.cue_steps();
    let within = *platform.choices.pick(&[Duration::ZERO, MS * 100, SECOND]);
    platform.stop_within(&evicted, within)?;
    // A platform may list a replica until its process has exited.
    if platform.choices.chance(1, 2) {
        platform.delete_all(&evicted);
    }
    platform.pause(HANDOVER / 2)?;
    platform.add(evicted.len());
    platform.await_exits(&evicted)?;
    platform.delete_all(&evicted);
    platform.mend(0)
}

/// A voter ends just after a listed replica has started. The leader has not probed that yet, and
/// must do so first.
fn successor_starts_just_in_time(platform: &mut Platform<'_, '_>) -> Checked {
    let (voters, new) = (platform.shuffled(platform.in_role(MemberRole::Voter)), platform.create());
    let &[voter, ..] = &voters[..] else { return Err(platform.stuck("the leader stays")) };
    platform.run_for(SECOND * 2)?;
    platform.pause(SECOND)?;
    platform.world.start_replica(new);
    let is_open = |platform: &mut Platform<'_, '_>| {
        Ok(platform.engine(new).is_some_and(|it| it.found().is_some()))
    };
    platform.wait(SECOND, MS, "a replica opens its directory", is_open)?;
    platform.end_all(&[voter], &Request::Stop)?;
    platform.world.delete_replica(voter);
    platform.expect_successors(&[voter])?;
    platform.world.cue_steps();
    platform.mend(0)
}

pub(super) fn scale_down(platform: &mut Platform<'_, '_>) -> Checked {
    match (platform.world.stops_for_good(), platform.choices.chance(1, 2)) {
        (_, true) => with_a_hiccup(platform),
        (true, false) => below_the_voters(platform),
        (false, false) => through_zero(platform),
    }
}

/// One or two of three replicas end whose data goes with them. So they leave, and the rest serves.
fn below_the_voters(platform: &mut Platform<'_, '_>) -> Checked {
    let all = platform.found(VOTERS)?;
    let ending = platform.shuffled(all).split_off(platform.count(1, 2));
    platform.expect_no_pause();
    platform.world.cue_steps();
    platform.end_all(&ending, &Request::Stop)?;
    platform.delete_all(&ending);
    // A fault can keep the leader from removing a voter in time. That one stays a silent voter
    // until it has a successor.
    platform.wait(SECOND * 15, MS * 50, "the voters that have left are removed", |platform| {
        Ok(platform.world.has_had_faults() || platform.mended_members(0).is_some())
    })?;
    platform.add(ending.len());
    Ok(())
}

/// All but three replicas end, voters first, while the network drops out for up to 3 s.
fn with_a_hiccup(platform: &mut Platform<'_, '_>) -> Checked {
    let all = platform.found(platform.replicas(VOTERS + 2))?;
    let (mut all, voters) = (platform.shuffled(all), platform.in_role(MemberRole::Voter));
    all.small_sort_by_key(|replica| voters.contains(replica));
    platform.world.cue_steps();
    let span = SECOND + platform.span(SECOND * 2);
    all.iter().for_each(|replica| platform.cut(*replica, span));
    platform.pause(MS * 500)?;
    platform.end_all(&all[VOTERS..], &Request::Stop)?;
    platform.delete_all(&all[VOTERS..]);
    platform.mend(0)
}

/// 3 to 5 to 0 to 3, with volumes that stay. The former voters serve again. Other replicas name the
/// hosts that have to start.
fn through_zero(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(VOTERS)?;
    platform.add(platform.replicas(VOTERS + 2) - VOTERS);
    platform.mend(0)?;
    platform.await_spread()?;
    let (voters, all) =
        (platform.in_role(MemberRole::Voter), platform.shuffled(platform.world.running(0)));
    let within = *platform.choices.pick(&[Duration::ZERO, MS * 100, SECOND]);
    platform.stop_within(&all, within)?;
    platform.await_exits(&all)?;
    platform.set_listed(&all, false);
    if platform.choices.chance(1, 3) {
        let (_, others): (Vec<usize>, _) =
            all.iter().partition(|replica| voters[1..].contains(replica));
        platform.set_listed(&others, true);
        platform.start_all(&others);
        platform.outlast()?;
        let health = |node: Handle| async move { simulation::health(&node).await };
        let said = platform.world.probe(&[platform.world.node_of(voters[0])], HANDOVER, health)?;
        let said = said.into_iter().flatten().collect::<String>();
        if !voters[1..]
            .iter()
            .all(|voter| said.contains(&format!("{}:", platform.world.host_of(*voter))))
        {
            let what =
                format!("a voter without a majority does not name the hosts to start: {said:?}");
            return Err(Violation::new(Rule::A3, what).into());
        }
    }
    platform.world.cue_steps();
    platform.set_listed(&voters, true);
    platform.start_all(&voters);
    platform.mend(0)
}
