//! Rule 2: one ranking chooses the voters among all replicas.
//!
//! The order is: fit and staying, lasting, proven, spread over zones and then over machines, a
//! voter already, a member already, priority, uptime. The leader makes the first of these changes
//! that can begin at once:
//!
//! 1. Voters that are silent, unfit or ending are replaced, and missing ones are added, in one
//!    step. An unfit one stays a learner.
//! 2. Learners that are silent or ending are removed. While a temporary voter ends, silent ones
//!    stay if there is room.
//! 3. A learner takes the vote of a voter that ranks lower: at once if only its directory lasts,
//!    and otherwise in a calm cluster.
//! 4. A replica becomes a learner. If it should vote and finds no free slot, the worst learner
//!    becomes an observer.
//!
//! Each swap gains in fitness, lasting or spread, so the votes come to rest. A running voter loses
//! its vote only by a swap.
//!
//! A replica is *lasting* if its directory outlives it, and otherwise *temporary*. It is *ending*
//! once it is asked to stop (`handover.rs`). For *proven* and *calm*, see [`Roles`].
//!
//! No slots are kept free for missing zones, since a second replica of another zone could take
//! them. A learner can give up its slot instead, because its locks and leases outlive it.

#[cfg(test)]
pub(super) mod tests;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::time::Duration;

use super::handover::Departure;
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallSort;
use crate::types::{Address, Decision, MAX_LEARNERS, Member, MemberChange, NodeId};

/// What the leader sees of a member, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Health {
    /// It answers, has caught up, and could vote.
    Ready,
    /// It was ready within the last election timeout, and has not stored the latest entries yet.
    Lagging,
    /// It has just answered or been added, so it may soon be ready.
    Near,
    /// It has not answered for a while.
    Away,
    /// It answers, but for `replaceAfter` its disk was full, or has stored nothing.
    Unfit,
    /// It has not answered for `replaceAfter`.
    Silent,
}

/// What a replica says about itself, for the choice of members and voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct Profile {
    pub(crate) zone: Option<String>,
    pub(crate) machine: Option<String>,
    /// Its data ends with its process, or with its replica.
    pub(crate) is_temporary: bool,
    pub(crate) uptime: Duration,
}

/// A member, as the leader sees it.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    pub(crate) id: NodeId,
    pub(crate) is_voter: bool,
    pub(crate) is_leader: bool,
    pub(crate) health: Health,
    /// How it ends, if it has announced that.
    pub(crate) departure: Option<Departure>,
    /// It has only just begun to end, and the other replicas may be about to end, too.
    pub(crate) keeps_vote: bool,
    /// It has waited for too long, or will soon be killed (`handover.rs`).
    pub(crate) is_overdue: bool,
    /// It has never joined, and no probe finds it. A replica may end between its last probe and its
    /// admission.
    pub(crate) is_absent: bool,
    /// Its priority as a leader; higher is preferred.
    pub(crate) priority: u8,
    pub(crate) profile: Profile,
}

impl Observed {
    /// Returns `true` if it should lose its vote: it is ending, unfit or silent.
    pub(super) fn is_going(&self) -> bool {
        (self.departure.is_some() && !self.keeps_vote) || self.health >= Health::Unfit
    }

    /// Returns `true` if it is ending, and its data goes with it.
    pub(super) fn ends_with_its_data(&self) -> bool {
        self.departure.is_some() && self.profile.is_temporary
    }

    fn describe_removal(&self) -> String {
        let why = match self.health {
            _ if self.departure.is_some() => "it is ending",
            Health::Unfit => "its disk is full, or stores nothing",
            _ => "it is silent",
        };
        format!("{} ({why})", self.id)
    }
}

/// A replica that could be a member.
#[derive(Clone, Debug)]
pub(crate) struct Newcomer {
    pub(crate) id: NodeId,
    pub(crate) address: Address,
    pub(crate) profile: Profile,
    /// It has answered a probe lately.
    pub(crate) is_fresh: bool,
    /// Its disk works.
    pub(crate) is_fit: bool,
}

/// A change that the leader has chosen.
#[derive(Debug)]
pub(crate) struct Choice {
    pub(crate) change: MemberChange,
    /// The voters that stay as learners.
    pub(crate) demoted: Vec<NodeId>,
    pub(crate) decision: Decision,
}

impl Choice {
    fn removal(learner: &Observed, what: String) -> Choice {
        let change = MemberChange::Remove { node: learner.id.clone() };
        Choice { change, demoted: Vec::new(), decision: Decision::ChangesMembers(what) }
    }

    fn of_voters(voters: &[&Observed], demoted: Vec<NodeId>, what: String) -> Choice {
        let decision = Decision::ChangesMembers(what);
        let members =
            voters.iter().map(|voter| Member { node: voter.id.clone(), address: None }).collect();
        Choice { change: MemberChange::Reconfigure { members }, demoted, decision }
    }
}

/// The cluster as its leader sees it, while no change is in progress.
#[derive(Clone, Debug)]
pub(crate) struct Roles {
    /// The wanted number of voters.
    pub(crate) voters: usize,
    pub(crate) members: Vec<Observed>,
    pub(crate) newcomers: Vec<Newcomer>,
    /// Whether learners may be promoted. Without discovery, that is left to people.
    pub(crate) promotes: bool,
    /// The uptime from which a replica is proven: its release does not crash at once.
    pub(crate) proven_after: Duration,
    /// The members have not changed for `replaceAfter`.
    pub(crate) is_calm: bool,
    /// The leader was elected within the last election timeout, so the best successor may not have
    /// answered yet.
    pub(crate) has_new_leader: bool,
}

/// How well a replica fits beside other members. The fields are compared in order, and the lowest
/// is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_temporary: bool,
    /// It is not proven yet.
    is_new: bool,
    /// How many of the other members are in its zone.
    in_zone: isize,
    /// How many of the other members are on its machine.
    on_machine: isize,
}

/// A replica that could get a vote.
#[derive(Clone, Copy)]
struct Candidate<'r> {
    id: &'r NodeId,
    profile: &'r Profile,
    /// The learner; `None` for a newcomer.
    member: Option<&'r Observed>,
}

impl<'r> Candidate<'r> {
    fn learner(member: &'r Observed) -> Candidate<'r> {
        Candidate { id: &member.id, profile: &member.profile, member: Some(member) }
    }

    fn newcomer(newcomer: &'r Newcomer) -> Candidate<'r> {
        Candidate { id: &newcomer.id, profile: &newcomer.profile, member: None }
    }

    /// Returns what decides between equal ranks. It never moves a vote.
    fn tie_break(self) -> impl Ord {
        let uptime = self.profile.uptime;
        mutate!(uptime, NewestGetsTheVote => Duration::MAX - uptime);
        let as_member = self.member.map(|member| (Reverse(member.priority), member.health));
        (as_member.is_none(), as_member, Reverse(uptime), self.id)
    }
}

impl Roles {
    /// Returns the first change that can begin at once.
    pub(crate) fn next_change(&self) -> Option<Choice> {
        self.change_voters()
            .or_else(|| self.remove_learner())
            .or_else(|| self.swap())
            .or_else(|| if self.has_room() { self.admit() } else { self.make_room() })
    }

    pub(super) fn present_voters(&self) -> impl Iterator<Item = &Observed> + Clone {
        self.members.iter().filter(|member| member.is_voter)
    }

    fn learners(&self) -> impl Iterator<Item = &Observed> {
        self.members.iter().filter(|member| !member.is_voter)
    }

    /// Returns the learners that may be promoted, are not ending, and have `worst_health` or a
    /// better one.
    fn successors(&self, worst_health: Health) -> impl Iterator<Item = &Observed> {
        let stays = |learner: &Observed| learner.departure.is_none();
        self.learners().filter(move |learner| {
            self.promotes && learner.health <= worst_health && stays(learner)
        })
    }

    /// Returns the rank of a replica beside these members.
    fn rank<'r>(&self, profile: &Profile, others: impl Iterator<Item = &'r Observed>) -> Rank {
        let is_new = profile.uptime < self.proven_after;
        mutate!(is_new, NewestGetsTheVote => !is_new);
        let mut in_zone = 0;
        let mut on_machine = 0;
        for other in others {
            if other.profile.zone == profile.zone {
                in_zone += 1;
            }
            if profile.machine.is_some() && other.profile.machine == profile.machine {
                on_machine += 1;
            }
        }
        let is_temporary = profile.is_temporary;
        mutate!(is_temporary, TemporaryKeepsVote => false);
        Rank { is_temporary, is_new, in_zone, on_machine }
    }

    /// Returns the learner that joins these voters best. A learner that lags is worth waiting for.
    fn best_successor(&self, voters: &[&Observed]) -> Option<&Observed> {
        let worst_health = Health::Lagging;
        mutate!(worst_health, FastestGetsTheVote => Health::Ready);
        let candidates = self.successors(worst_health).filter(|learner| !is_among(voters, learner));
        candidates.min_by_key(|learner| {
            let rank = self.rank(&learner.profile, voters.iter().copied());
            mutate!(rank, SuccessorIgnoresZones => Rank { in_zone: 0, on_machine: 0, ..rank });
            (rank, Candidate::learner(learner).tie_break())
        })
    }

    /// Returns the change that replaces the voters that go, and adds missing ones (change 1).
    fn change_voters(&self) -> Option<Choice> {
        if self.has_new_leader
            && self.successors(Health::Near).any(|learner| learner.health == Health::Near)
        {
            return None;
        }
        let voters = || self.present_voters();
        let mut failed: Vec<&Observed> =
            voters().filter(|voter| voter.is_going() && voter.departure.is_none()).collect();
        failed.small_sort_by_key(|voter| Reverse(voter.health));
        let mut next: Vec<&Observed> = voters().filter(|voter| !voter.is_going()).collect();
        let mut promoted: Vec<&str> = Vec::new();
        for _ in 0..self.voters.saturating_sub(next.len()).max(failed.len()) {
            let Some(successor) = self.best_successor(&next) else { break };
            if successor.health == Health::Lagging {
                return None;
            }
            promoted.push(successor.id.as_str());
            next.push(successor);
        }
        if failed.len() > promoted.len() && is(Mutant::SilenceShrinks) {
            failed.clear();
        }
        next.extend(failed.into_iter().skip(promoted.len()));
        let next = self.with_ending_voters(next);
        let replaced = || voters().filter(|voter| !is_among(&next, voter));
        let removed: Vec<String> = replaced().map(Observed::describe_removal).collect();
        let decision = match (&removed.join(", ")[..], &promoted.join(", ")[..]) {
            ("", "") => return None,
            ("", promoted) => {
                format!(
                    "promotes {promoted}, since the cluster has fewer than {} voters",
                    self.voters
                )
            }
            (removed, "") => format!("removes the voter {removed}"),
            (removed, promoted) => format!("replaces the voter {removed} by {promoted}"),
        };
        let unfit =
            replaced().filter(|voter| voter.health == Health::Unfit && voter.departure.is_none());
        let demoted = unfit.map(|voter| voter.id.clone()).collect();
        has_majority(&next).then(|| Choice::of_voters(&next, demoted, decision))
    }

    /// Returns the removal of a learner that is ending or silent (change 2).
    fn remove_learner(&self) -> Option<Choice> {
        // A silent learner may be a paused successor. The membership is all that tells the ending
        // voters to wait for it.
        let keeps_silent =
            self.present_voters().any(Observed::ends_with_its_data) && self.has_room();
        mutate!(keeps_silent, SilentSuccessorIsRemoved => false);
        let goes = |learner: &&Observed| {
            let goes =
                learner.departure.is_some() || (learner.health == Health::Silent && !keeps_silent);
            mutate!(goes, SilentLearnerStays => learner.departure.is_some());
            goes
        };
        let learner = self.learners().find(goes)?;
        let decision = format!("removes the learner {}", learner.describe_removal());
        Some(Choice::removal(learner, decision))
    }

    /// Returns what the cluster gains if `successor` takes the vote of `previous`. The lowest value
    /// is the greatest gain; `None` is no gain.
    fn gain(&self, previous: &Observed, successor: &Profile) -> Option<impl Ord + use<>> {
        let others =
            self.present_voters().filter(|voter| voter.id != previous.id && !voter.is_going());
        let before = Rank { is_new: false, ..self.rank(&previous.profile, others.clone()) };
        let after = self.rank(successor, others);
        let lasts_longer = before.is_temporary && !after.is_temporary;
        // An unknown zone or machine may be any.
        let is_comparable = successor.zone.is_some() == previous.profile.zone.is_some()
            && (successor.machine.is_some() || after.in_zone < before.in_zone);
        let improves_spread = is_comparable && after < before;
        mutate!(improves_spread, VotesStayInOneZone => false);
        mutate!(
            improves_spread,
            VotesFlap => improves_spread || (after == before && successor.zone.is_some())
        );
        if !previous.is_going() && !lasts_longer && !improves_spread {
            return None;
        }
        let change = Rank {
            in_zone: after.in_zone - before.in_zone,
            on_machine: after.on_machine - before.on_machine,
            ..after
        };
        Some((!previous.is_going(), !lasts_longer, change))
    }

    /// Returns the voter and the candidate whose swap gains most.
    fn best_swap<'r>(
        &'r self,
        candidates: impl Iterator<Item = Candidate<'r>>,
    ) -> Option<(&'r Observed, Candidate<'r>)> {
        let pairs = candidates
            .flat_map(|successor| self.present_voters().map(move |previous| (previous, successor)));
        let ranked = pairs.filter_map(|(previous, successor)| {
            let voter_tie_break = (
                previous.health <= Health::Lagging,
                previous.is_leader,
                previous.priority,
                previous.profile.uptime,
            );
            Some((
                (self.gain(previous, successor.profile)?, successor.tie_break(), voter_tie_break),
                (previous, successor),
            ))
        });
        ranked.min_by(|(left, _), (right, _)| left.cmp(right)).map(|(_, swap)| swap)
    }

    /// Returns `true` if a swap may begin now. A better spread waits for calm.
    fn is_due(&self, previous: &Observed, successor: Candidate<'_>) -> bool {
        let is_steady =
            |voter: &Observed| voter.health == Health::Ready && voter.departure.is_none();
        previous.is_going()
            || (previous.profile.is_temporary && !successor.profile.is_temporary)
            || (self.is_calm && self.present_voters().all(is_steady))
    }

    /// Returns the change that moves a vote to a learner that ranks higher (change 3).
    fn swap(&self) -> Option<Choice> {
        let (previous, successor) =
            self.best_swap(self.successors(Health::Ready).map(Candidate::learner))?;
        if previous.is_going() || !self.is_due(previous, successor) {
            return None;
        }
        let next: Vec<&Observed> = self
            .present_voters()
            .filter(|voter| voter.id != previous.id)
            .chain(successor.member)
            .collect();
        let why = match (&successor.profile.zone, &successor.profile.machine) {
            _ if previous.profile.is_temporary != successor.profile.is_temporary => {
                ", whose directory lasts".into()
            }
            (Some(zone), _) if successor.profile.zone != previous.profile.zone => {
                format!(" in the zone {zone}")
            }
            (_, machine) => format!(" on the machine {}", machine.as_deref().unwrap_or_default()),
        };
        let decision = format!("moves the vote of {} to {}{why}", previous.id, successor.id);
        has_majority(&next)
            .then(|| Choice::of_voters(&next, alloc::vec![previous.id.clone()], decision))
    }

    /// Returns the newcomer that should vote rather than any learner, and whether that swap is due.
    pub(crate) fn wanted_newcomer(&self) -> Option<(&Newcomer, bool)> {
        let newcomers =
            self.newcomers.iter().filter(|newcomer| newcomer.is_fit).map(Candidate::newcomer);
        let learners = self.successors(Health::Away).map(Candidate::learner);
        let (previous, candidate) = self.best_swap(learners.chain(newcomers))?;
        let newcomer = self.newcomers.iter().find(|newcomer| newcomer.id == *candidate.id)?;
        Some((newcomer, self.is_due(previous, candidate)))
    }

    /// Returns `true` if a replica can become a learner.
    pub(crate) fn has_room(&self) -> bool {
        self.learners().count() < MAX_LEARNERS
    }

    /// Returns the newcomer that gets the next free slot of a learner.
    fn best_newcomer(&self) -> Option<&Newcomer> {
        let wanted = self.wanted_newcomer().map(|(newcomer, _)| &newcomer.id);
        self.newcomers.iter().filter(|newcomer| newcomer.is_fresh).min_by_key(|newcomer| {
            let rank = self.rank(&newcomer.profile, self.members.iter());
            (
                Some(&newcomer.id) != wanted,
                !newcomer.is_fit,
                rank,
                Candidate::newcomer(newcomer).tie_break(),
            )
        })
    }

    /// Returns the change that makes the best newcomer a learner (change 4).
    fn admit(&self) -> Option<Choice> {
        let Newcomer { id, address, .. } = self.best_newcomer()?;
        let member = Member { node: id.clone(), address: Some(address.clone()) };
        Some(Choice {
            change: MemberChange::AddLearner { member },
            demoted: Vec::new(),
            decision: Decision::Admits(id.clone(), address.clone()),
        })
    }

    /// Returns the removal of the worst learner, if a newcomer needs its slot (change 4).
    fn make_room(&self) -> Option<Choice> {
        let is_absent = |learner: &Observed| {
            let is_absent = learner.is_absent;
            mutate!(is_absent, AbsentLearnerStays => false);
            is_absent
        };
        let worst = self.learners().max_by_key(|learner| {
            let rank = self.rank(&learner.profile, self.members.iter());
            (
                is_absent(learner),
                learner.health > Health::Near,
                rank,
                Candidate::learner(learner).tie_break(),
            )
        })?;
        let (next, why) = if is_absent(worst) {
            (self.best_newcomer()?, "it has never joined")
        } else {
            let (wanted, is_due) = self.wanted_newcomer()?;
            if !wanted.is_fresh || !is_due {
                return None;
            }
            if is(Mutant::NoPlaceForZones) {
                return None;
            }
            (wanted, "it goes on as an observer")
        };
        let decision = format!("removes the learner {} ({why}) to admit {}", worst.id, next.id);
        Some(Choice::removal(worst, decision))
    }

    /// Describes the problems that the leader cannot repair.
    pub(crate) fn obstacles(&self) -> Vec<String> {
        if !self.promotes
            || self.successors(Health::Near).next().is_some()
            || !self.newcomers.is_empty()
        {
            return Vec::new();
        }
        let failed = self.present_voters().filter(|voter| voter.health >= Health::Unfit);
        let describe = |voter: &Observed| {
            let what = if voter.health == Health::Silent { "is silent" } else { "stores nothing" };
            format!("the voter {} {what}, and has no successor: start another replica", voter.id)
        };
        failed.map(describe).collect()
    }
}

/// Returns `true` if a majority of these voters is ready.
pub(super) fn has_majority(voters: &[&Observed]) -> bool {
    voters.iter().filter(|voter| voter.health == Health::Ready).count() > voters.len() / 2
}

pub(super) fn is_among(members: &[&Observed], wanted: &Observed) -> bool {
    members.iter().any(|member| member.id == wanted.id)
}
