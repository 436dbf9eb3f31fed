//! What can happen to an observer, to its member and to its disk, in a drawn order (A9).

use diskeyval_core::{Answer, MemberRole, Request};
use diskeyval_proto::internal::SmallMap;

use super::fleets::OWN_LEASE;
use super::votes::LARGE;
use super::{Checked, MS, Platform, SECOND};
use crate::env::disk::Harm;
use crate::schedule::variants::MAX_MEMBERS;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(MAX_MEMBERS)?;
    platform.add(platform.replicas(MAX_MEMBERS + 1) - MAX_MEMBERS);
    // The requests and faults of the plan begin before the last mishap.
    for is_last in [false, false, true] {
        platform.mend(0)?;
        platform.await_spread()?;
        platform.mend(0)?;
        let (members, learners) =
            (platform.mended_members(0).unwrap_or_default(), platform.in_role(MemberRole::Learner));
        let mut observers = platform.shuffled(platform.world.running(0));
        observers.retain(|replica| !members.contains(replica));
        let (Some(&observer), Some(&learner)) =
            (observers.first(), platform.shuffled(learners).first())
        else {
            continue;
        };
        if is_last {
            platform.world.cue_steps();
        }
        let node = platform.world.node_of(observer);
        match platform.choices.below(if platform.world.setting.memory { 3 } else { 7 }) {
            0 => {
                platform.without_copying(&observers, is_last, |platform| {
                    platform.end_all(&[learner], &Request::Stop)?;
                    platform.delete_all(&[learner]);
                    Ok(())
                })?;
                platform.add(1);
            }
            1 => platform.lose_place(learner)?,
            2 => platform
                .spoil_member(&observers, |platform, member| platform.freeze(member, SECOND * 8))?,
            3 => platform.spoil_member(&observers, |platform, member| {
                platform.world.stall_disk(platform.world.node_of(member), SECOND * 8);
            })?,
            4 => platform.without_copying(&[observer], is_last, |platform| {
                platform.world.power_off(observer);
                platform.pause(MS * 300)?;
                platform.world.start_replica(observer);
                Ok(())
            })?,
            5 => {
                let harm = *platform.choices.pick(&[Harm::Flip, Harm::Zero, Harm::Lose]);
                platform.world.damage(node, harm, MS * 100, true);
                platform.run_for(SECOND)?;
            }
            _ => {
                match platform.choices.chance(1, 2) {
                    true => platform.world.stall_disk(node, SECOND * 6),
                    false => platform.world.set_disk_full(node, true),
                }
                platform.write_ballast(learner, 30)?;
                platform.world.heal_machine(node);
            }
        }
    }
    platform.mend(0)
}

impl Platform<'_, '_> {
    fn write_ballast(&mut self, replica: usize, values: usize) -> Checked {
        (0..values).try_for_each(|_| {
            self.world.write_value(self.world.node_of(replica), 0, LARGE);
            self.run_for(MS * 100)
        })
    }

    /// Checks that an event sends these observers no large value that they have had before. The
    /// requests of a plan may have new ones.
    fn without_copying(
        &mut self,
        observers: &[usize],
        has_requests: bool,
        event: impl FnOnce(&mut Self) -> Checked,
    ) -> Checked {
        self.write_ballast(observers[0], 1)?;
        self.run_for(SECOND * 2)?;
        *self.world.fleet.largest_sends = Some(SmallMap::new());
        event(self)?;
        self.mend(0)?;
        self.run_for(SECOND)?;
        let sends = self.world.fleet.largest_sends.take().unwrap_or_default();
        let mut nodes = observers.iter().map(|observer| self.world.node_of(*observer));
        match nodes
            .find(|node| !has_requests && sends.get(node).is_some_and(|bytes| *bytes >= LARGE))
        {
            Some(node) => Err(Violation::new(
                Rule::A9,
                format!("{} is sent again what it has stored", name(node)),
            )
            .into()),
            None => Ok(()),
        }
    }

    /// Cuts a learner off until an observer has its place. Its lease has to outlive that.
    fn lose_place(&mut self, learner: usize) -> Checked {
        let (node, away) = (self.world.node_of(learner), self.discovery.patience() + SECOND * 2);
        let ttl = away + SECOND * 15;
        let lease = self.world.ask(node, Request::Lease { handle: OWN_LEASE, ttl }, SECOND * 2);
        self.run_for(SECOND)?;
        self.cut(learner, away);
        self.run_for(ttl)?;
        let is_kept = matches!(self.world.own_answer(lease), Some(Answer::Leased(Ok(_))))
            && self.world.engine(node).is_some_and(|engine| engine.leases().contains(&OWN_LEASE));
        if !is_kept && !self.world.has_had_faults() {
            return Err(Violation::new(
                Rule::A9,
                format!("{} loses its lease with its place", name(node)),
            )
            .into());
        }
        self.world.ask(node, Request::EndLease { handle: OWN_LEASE }, SECOND * 2);
        Ok(())
    }

    /// Returns the learner that an observer is connected to.
    pub(super) fn learner_of(&self, observer: usize) -> Option<usize> {
        let members =
            self.engine(observer).filter(|engine| engine.served_copy().is_some())?.status().members;
        let is_linked = |learner: &usize| {
            members.iter().any(|one| one.linked && one.node_id == self.id_of(*learner))
        };
        self.in_role(MemberRole::Learner).into_iter().find(is_linked)
    }

    /// Makes the member of an observer useless for some time. The observer has to leave it earlier.
    fn spoil_member(
        &mut self,
        observers: &[usize],
        spoil: impl FnOnce(&mut Self, usize),
    ) -> Checked {
        let pair =
            observers.iter().find_map(|observer| Some((*observer, self.learner_of(*observer)?)));
        let Some((observer, member)) = pair else { return Ok(()) };
        spoil(self, member);
        self.wait_by(
            Rule::A9,
            SECOND * 5,
            MS * 100,
            "an observer leaves a member that does not serve",
            |platform| {
                Ok(platform.learner_of(observer) != Some(member) || platform.world.has_had_faults())
            },
        )?;
        self.run_for(SECOND * 8)
    }
}
