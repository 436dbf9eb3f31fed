//! Processors, uplinks and disks run short while replicas join, voters are drained, keys expire and
//! writes come in a burst. The cluster may get slow, by what the shortages explain. It loses
//! nothing (A5, A6), and keeps its leader (V17, V20).

use core::time::Duration;

use diskeyval_core::{MemberRole, Request};
use diskeyval_proto::internal::Decision;

use super::{Checked, MS, Platform, SECOND};
use crate::cluster::{KEYS_OF_A_BATCH, limits_of};
use crate::env::network::Uplink;
use crate::schedule::pressure::{Rush, Shortages};
use crate::schedule::variants::{HANDOVER, VOTERS};
use crate::trace::observe::{Rule, Violation};
use crate::workload::program::BUDGET;

/// The size of a value.
pub(super) const SIZE: u32 = 8 << 10;

/// The writes of a second in a burst, and its seconds.
const BURST: (u32, u32) = (30, 6);

/// The keys of a state whose copy takes minutes on a narrow uplink.
const LARGE_STATE: u32 = 500;

/// The most leaders that a steady shortage of all machines may cost: each voter may need one long
/// delay to learn patience.
const LOST_LEADERS: u64 = 3;

/// The most elections that may fail besides, by a split vote or a vote that waits for its disk.
const FAILED_ELECTIONS: u64 = 3;

/// A leader may yield beside a copy if calls keep failing for 40 election timeouts. Each failure
/// counts for up to ten of those.
const TIMEOUTS_OF_A_FAILURE: u32 = 10;
const FAILING_TIMEOUTS: u32 = 40 - TIMEOUTS_OF_A_FAILURE;

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    let rush = Rush::of(platform.world.variants.extras.iter().copied());
    let old = platform.found(VOTERS)?;
    let keys = u32::try_from(platform.count(30, 100)).expect("few");
    platform.fill(&old, keys, rush.expiry)?;

    let (term, has_faults) = (platform.highest_term(), platform.world.plans_faults());
    let state = platform.state_bytes();
    platform.world.gather_crowd(platform.world.node_of(old[0]));
    platform.world.let_crowd_call(SECOND * 20);
    platform.world.set_pressure(true);
    platform.run_for(SECOND)?;
    platform.world.cue_steps();
    if rush.burst {
        let writer = *platform.choices.pick(&old);
        platform.world.begin_load(
            platform.world.node_of(writer),
            SECOND * BURST.1,
            (BURST.0, SIZE, keys),
        );
    }
    let (mut new, apart) = (Vec::new(), *platform.choices.pick(&[Duration::ZERO, SECOND]));
    for _ in 0..(rush.joiners + rush.drain).min(7) {
        new.extend(platform.add(1));
        platform.pause(apart)?;
    }
    let worst = Shortages::of(&platform.world.variants.extras, |_| true);
    let bytes = (keys + u32::from(rush.burst) * BURST.0 * BURST.1) * SIZE;
    // A copy may begin again with each term.
    let receivers = u32::try_from(new.len()).expect("few");
    let limit = SECOND * 30 + worst.explain(bytes * receivers, 100) * 3;
    let ending: Vec<usize> = platform.shuffled(old).into_iter().take(rush.drain).collect();
    let was_stuck = !ending.is_empty() && platform.drain(&ending, &new, limit)?;
    platform.run_for(SECOND * BURST.1)?;
    platform.wait(limit, SECOND / 4, "all replicas are members with the data", |platform| {
        Ok(platform.have_caught_up())
    })?;

    let is_equal = Shortages::of(&platform.world.variants.extras, |_| false) == worst;
    let terms = platform.highest_term().saturating_sub(term);
    let has_yielded =
        platform.world.fleet.decisions.iter().any(|(_, what)| matches!(what, Decision::Yields(_)));
    if is_equal && !has_faults && !was_stuck {
        // Each voter that is drained may have to pass the leadership on.
        let leaders = platform.world.conduct.pressure.leaders_after(term);
        if leaders > LOST_LEADERS + rush.drain as u64 || terms > leaders + FAILED_ELECTIONS {
            return Err(Violation::new(
                Rule::V20,
                format!(
                    "all machines are equally short, and that has cost {leaders} leaders and \
                     {terms} terms"
                ),
            )
            .into());
        }
        // A copy excuses a leader only until calls keep failing.
        let timeout = platform.world.setting.election_timeout;
        let failing_for =
            platform.world.conduct.pressure.time_of_failures(timeout * TIMEOUTS_OF_A_FAILURE);
        let is_overloaded = rush.burst || failing_for >= timeout * FAILING_TIMEOUTS;
        if has_yielded && !is_overloaded && worst.stall.is_zero() {
            return Err(Violation::new(
                Rule::V17,
                "a leader has yielded, although all machines are equal and it only copied",
            )
            .into());
        }
    }
    if platform.world.setting.log_bytes / 2 > bytes as usize && !has_faults {
        platform.check_received(&new, state, term)?;
    }
    let shortages = [worst.nanos > 0, !worst.stall.is_zero(), worst.uplink > 0, worst.disk > 0];
    let events = [rush.joiners > 0, rush.drain > 0, rush.expiry > 0, rush.burst, has_faults];
    platform.world.coverage.count_meetings(shortages, events);
    platform.world.set_pressure(false);
    platform.mend(0)?;
    if !has_faults && !has_yielded && !platform.world.setting.memory && new.len() < 7 {
        if platform.choices.chance(1, 6) {
            platform.far_leader_goes_beside_a_stuck_learner()?;
        } else if platform.world.setting.log_bytes > 4 * (LARGE_STATE * SIZE) as usize
            && platform.choices.chance(1, 10)
        {
            platform.narrow_leader_goes_beside_a_copy()?;
        }
    }
    Ok(())
}

impl Platform<'_, '_> {
    /// Writes a state that only a snapshot can bring to a new replica, and keys that expire a few
    /// seconds later.
    pub(super) fn fill(&mut self, voters: &[usize], keys: u32, expiring: u32) -> Checked {
        let writer = self.world.node_of(voters[0]);
        for key in 0..keys {
            self.world.write_value(writer, key as usize, SIZE as usize);
            self.run_for(MS * 20)?;
        }
        for _ in 0..expiring / KEYS_OF_A_BATCH {
            self.world.write_short_lived(writer, KEYS_OF_A_BATCH, SECOND * 4);
            self.run_for(MS * 20)?;
        }
        voters.iter().for_each(|voter| {
            _ = self.world.ask(self.world.node_of(*voter), Request::Snapshot, BUDGET)
        });
        self.run_for(SECOND / 2)
    }

    /// Returns the size of the largest state that a replica has.
    pub(super) fn state_bytes(&self) -> usize {
        let engines = self.world.running(0).into_iter().filter_map(|replica| self.engine(replica));
        engines.map(|engine| engine.status().state_bytes).max().unwrap_or(0)
    }

    /// V22 for replicas that have started since there was a state of `state` bytes in `term`.
    pub(super) fn check_received(&self, replicas: &[usize], state: usize, term: u64) -> Checked {
        let state = state.max(self.state_bytes());
        let window = limits_of(&self.world.setting, &self.world.variants).append_window;
        let new_terms = usize::try_from(self.highest_term().saturating_sub(term)).expect("few");
        for node in replicas.iter().map(|replica| self.world.node_of(*replica)) {
            self.world.conduct.pressure.check_received(node, state, window, new_terms)?;
        }
        Ok(())
    }

    pub(super) fn highest_term(&self) -> u64 {
        let terms = self.world.places().into_iter().filter_map(|node| self.world.vitals(node));
        terms.map(|vitals| vitals.term.0).max().unwrap_or(0)
    }

    /// Returns `true` if the running replicas are the members, and each has the entry that says so.
    fn have_caught_up(&self) -> bool {
        let members = self.leader(0).and_then(|leader| self.engine(leader)?.members());
        let has_them = |replica: &usize| {
            self.engine(*replica).is_some_and(|it| it.is_member() && it.members() == members)
        };
        self.world.running(0).iter().all(has_them) && self.mended_members(0).is_some()
    }

    /// Ends voters soon after their successors have started. Returns `true` if the disks of all
    /// successors have hung meanwhile, for longer than a handover.
    fn drain(&mut self, ending: &[usize], successors: &[usize], limit: Duration) -> Checked<bool> {
        let (has_faults, is_temporary) = (self.world.plans_faults(), self.world.stops_for_good());
        let is_stuck =
            is_temporary && !self.world.setting.memory && !has_faults && self.choices.chance(1, 4);
        let are_admitted = |platform: &mut Self| {
            let learners = platform.in_role(MemberRole::Learner);
            Ok(learners
                .iter()
                .any(|learner| platform.engine(*learner).is_some_and(|it| it.leader().is_some())))
        };
        if is_stuck {
            self.wait(limit, MS * 20, "a successor is admitted", are_admitted)?;
            successors.iter().for_each(|one| {
                self.world.stall_disk(self.world.node_of(*one), HANDOVER + SECOND * 4)
            });
        } else {
            self.run_for(SECOND * 2)?;
        }
        self.world.fleet.grace = self.world.variants.grace().real;
        self.stop_within(ending, MS * 100)?;
        let have_exited = |platform: &mut Self| Ok(platform.have_exited(ending));
        self.wait(limit + HANDOVER * 2, MS * 100, "the voters hand over", have_exited)?;
        self.world.fleet.grace = None;
        // After a fault, a voter whose directory lasts may have kept its vote.
        if has_faults && !is_temporary {
            self.start_all(ending);
        } else {
            self.delete_all(ending);
        }
        Ok(is_stuck)
    }

    /// V16: a learner that takes no bytes does not excuse a slow leader.
    fn far_leader_goes_beside_a_stuck_learner(&mut self) -> Checked {
        let (stuck, limit) = (self.add(1)[0], self.world.setting.election_timeout * 100);
        self.wait(SECOND, MS, "a replica opens its directory", |it| {
            Ok(it.engine(stuck).is_some_and(|it| it.found().is_some()))
        })?;
        self.world.stall_disk(self.world.node_of(stuck), limit * 2);
        let far = self.leader(0).ok_or_else(|| self.stuck("the leader stays"))?;
        self.world.move_away(self.world.node_of(far), MS * 50, u32::MAX);
        self.wait_by(Rule::V16, limit, SECOND / 4, "a far leader is replaced", |it| {
            Ok(it.leader(0).is_some_and(|one| one != far))
        })?;
        self.world.move_back(self.world.node_of(far));
        self.world.delete_replica(stuck);
        Ok(())
    }

    /// V16: a copy does not excuse a leader whose uplink is full of writes, although the writers
    /// wait for their answers.
    fn narrow_leader_goes_beside_a_copy(&mut self) -> Checked {
        let running = self.world.running(0);
        self.fill(&running, LARGE_STATE, 0)?;
        let narrow = self.leader(0).ok_or_else(|| self.stuck("the leader stays"))?;
        let node = self.world.node_of(narrow);
        // Each other replica, and the new one, gets 32 kB in a second.
        let rate = 32_000 * u32::try_from(running.len()).expect("few");
        self.world.set_uplink(node, Some(Uplink { rate, queue: 0 }));
        self.add(1);
        let (limit, mut open) = (self.world.setting.election_timeout * 100, Vec::new());
        self.wait_by(Rule::V16, limit, MS * 20, "a narrow leader is replaced", |it| {
            open.retain(|write| it.world.own_answer(*write).is_none());
            while open.len() < 6 {
                open.push(it.world.write_value(node, 0, SIZE as usize));
            }
            Ok(it.leader(0).is_some_and(|one| one != narrow))
        })?;
        self.world.set_uplink(node, None);
        self.wait(SECOND * 30, SECOND / 4, "the copy ends", |it| Ok(it.have_caught_up()))
    }
}
