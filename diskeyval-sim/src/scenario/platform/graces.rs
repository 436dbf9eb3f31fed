//! Voters end with the times of [`Grace`], beside successors that are paused, late or dead, or all
//! at once. The rules that always hold do the judging: no copy is lost early (A5), the cluster
//! survives (A6), and remote clients are served meanwhile (C7).

use core::time::Duration;

use diskeyval_core::MemberRole;

use super::{Checked, MS, Platform, SECOND, Stop};
use crate::schedule::variants::{Grace, VOTERS};
use crate::trace::observe::Time;

/// The time that a successor needs to find its cluster, or to link again.
const JOINING: Duration = Duration::from_secs(5);

/// Temporary voters end. Unless all replicas do, the plan leaves one with the data, and the time
/// that this needs.
pub(super) fn handover(platform: &mut Platform<'_, '_>) -> Checked {
    let grace = platform.world.variants.grace();
    let voters = platform.found(VOTERS)?;
    let mut ending = platform.shuffled(voters);
    let is_cut_short = grace.real < grace.stated;
    if !is_cut_short && platform.choices.chance(1, 8) {
        return platform.scale_to_zero(grace);
    }
    let kind = platform.choices.below(4);
    // If the grace is cut short or the learner is dead, this voter has to stay.
    let last = ending[VOTERS - 1];
    if is_cut_short || kind == 0 {
        ending.truncate(platform.count(1, VOTERS - 1));
    } else {
        ending.truncate(*platform.choices.pick(&[1, 2, VOTERS, VOTERS]));
    }
    platform.world.fleet.grace = grace.real;
    let mut back_at = platform.world.now;
    match kind {
        // A machine shuts down, and its replicas return only afterwards.
        0 | 1 if is_cut_short => platform.end_beside_a_dead_learner(&ending, kind == 1)?,
        _ if is_cut_short => platform.stop_within(&ending, SECOND)?,
        0 => {
            let is_silent = platform.choices.chance(1, 2);
            platform.end_beside_a_dead_learner(&ending, is_silent)?;
            if !is_silent {
                let have_exited =
                    |platform: &mut Platform<'_, '_>| Ok(platform.have_exited(&ending));
                platform.wait(
                    grace.handover,
                    MS * 100,
                    "no voter waits for a crashed learner",
                    have_exited,
                )?;
            }
        }
        1 => platform.end_before_successors_start(&ending, grace)?,
        _ => back_at = platform.end_beside_paused_successors(&ending, grace)?,
    }
    if is_cut_short && platform.choices.chance(1, 2) {
        platform.interrupt(last)?;
    }
    let have_exited = |platform: &mut Platform<'_, '_>| Ok(platform.have_exited(&ending));
    platform.wait(
        grace.deadline() + grace.handover * 2,
        MS * 100,
        "the voters end",
        have_exited,
    )?;
    platform.world.fleet.grace = None;
    // A shrunk plan can have lasting voters. They stop with their votes, so deleting them can lose
    // the majority.
    if !ending.iter().all(|replica| platform.world.is_temporary(*replica)) {
        return Err(Stop::Disaster);
    }
    platform.delete_all(&ending);
    platform.add(VOTERS.saturating_sub(platform.world.running(0).len()));
    // The time for mending begins only when the paused successors have returned.
    platform.run_for(back_at.max(platform.world.now).since(platform.world.now))?;
    platform.mend(0)
}

/// All replicas get SIGTERM, and each starts again with its directory soon after it has exited.
pub(super) fn orderly_restart(platform: &mut Platform<'_, '_>) -> Checked {
    let grace = platform.world.variants.grace();
    let all = platform.found(platform.replicas(VOTERS))?;
    let mut ending = platform.shuffled(all);
    platform.world.gather_crowd(platform.world.node_of(ending[0]));
    let ttl = platform.choices.span((SECOND * 10, SECOND * 30));
    platform.world.let_crowd_hold(ttl);
    platform.run_for(SECOND)?;
    platform.pause(ttl / 3)?;
    if platform.choices.chance(1, 2) {
        platform.world.let_crowd_call(grace.handover + SECOND * 5);
    }
    platform.world.fleet.grace = grace.real;
    platform.stop_within(&ending, SECOND)?;
    let downtime = platform.span(SECOND);
    while !ending.is_empty() {
        let exited: Vec<usize> =
            ending.extract_if(.., |replica| platform.engine(*replica).is_none()).collect();
        platform.run_for(if exited.is_empty() { MS * 20 } else { downtime })?;
        platform.start_all(&exited);
    }
    platform.world.fleet.grace = None;
    platform.mend(0)?;
    platform.run_for(ttl)
}

impl Platform<'_, '_> {
    /// Starts successors, and waits until they have the data.
    fn add_learners(&mut self, count: usize) -> Checked<Vec<usize>> {
        self.found(count)?;
        Ok(self.in_role(MemberRole::Learner))
    }

    /// All replicas end, and no kill hurries them. A learner may be dead already. The data is lost,
    /// but each has to stop in time (V2).
    fn scale_to_zero(&mut self, grace: Grace) -> Checked {
        let count = self.count(1, 2);
        let learners = self.add_learners(count)?;
        if let (Some(dead), true) = (learners.first(), self.choices.chance(1, 2)) {
            self.world.power_off(*dead);
        }
        let (all, longest) =
            (self.shuffled(self.world.running(0)), grace.deadline() + grace.handover * 2);
        self.world.fleet.grace = Some(longest);
        self.stop_within(&all, SECOND)?;
        self.world.run(self.world.now + longest, |world| {
            all.iter().all(|one| !world.is_up(world.node_of(*one)))
        })?;
        Err(Stop::Disaster)
    }

    /// The machine of the learner is gone if it `is_silent`, and otherwise refuses connections.
    fn end_beside_a_dead_learner(&mut self, ending: &[usize], is_silent: bool) -> Checked {
        for learner in self.add_learners(1)? {
            if is_silent {
                self.world.power_off(learner);
                self.world.delete_replica(learner);
            } else {
                self.world.kill_replica(learner);
            }
        }
        self.pause(SECOND * 5)?;
        self.stop_within(ending, SECOND)
    }

    /// A voter that stays is frozen, cut off or restarted, and returns in time for a removal before
    /// the shortest grace ends.
    fn interrupt(&mut self, voter: usize) -> Checked {
        let away = self.span(SECOND * 6);
        match self.choices.below(3) {
            0 => self.freeze(voter, away),
            1 => self.cut(voter, away),
            // Without a directory, it would return as another node.
            _ if self.world.setting.memory => self.freeze(voter, away),
            _ => {
                // The other voters hear that it ends, too.
                self.stop_within(&[voter], SECOND)?;
                self.world.kill_replica(voter);
                self.pause(SECOND * 2)?;
                self.world.start_replica(voter);
            }
        }
        Ok(())
    }

    /// The first successor starts within the handover, and each further one a little later.
    fn end_before_successors_start(&mut self, ending: &[usize], grace: Grace) -> Checked {
        self.stop_within(ending, SECOND)?;
        self.pause(grace.handover.min(grace.deadline()).saturating_sub(JOINING))?;
        for _ in ending {
            self.add(1);
            self.pause(SECOND * 2)?;
        }
        Ok(())
    }

    /// The successors are frozen or cut off just before the signal, and return one after the other,
    /// before the deadline. Returns when the last one does.
    fn end_beside_paused_successors(&mut self, ending: &[usize], grace: Grace) -> Checked<Time> {
        let count = *self.choices.pick(&[1, ending.len(), ending.len(), VOTERS]);
        let successors = self.add_learners(count)?;
        let longest = *self.choices.pick(&[SECOND * 10, SECOND * 60]);
        let (first, apart) = (self.choices.span((SECOND * 5, longest)), self.span(SECOND * 10));
        let (mut away, are_frozen) = (first, self.choices.chance(1, 2));
        let mut back_at = self.world.now;
        for successor in successors {
            away = away.min(grace.deadline().saturating_sub(JOINING));
            if are_frozen {
                self.freeze(successor, away)
            } else {
                self.cut(successor, away)
            }
            back_at = self.world.now + away;
            away += apart;
        }
        self.pause(SECOND * 2)?;
        self.stop_within(ending, SECOND)?;
        Ok(back_at)
    }
}
