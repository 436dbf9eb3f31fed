//! Which membership change the leader makes next, so that the cluster has fit voters, spread over its zones.
//!
//! 1. Voters that are silent, unfit or ending are replaced, and missing ones are added, in one step. An unfit one stays a learner.
//! 2. Learners that are silent or ending are removed. A learner that has never joined gives its place to a replica that waits.
//! 3. A replica that is no member becomes a learner. The last places are kept for zones that lack members.
//! 4. In a calm cluster, one voter changes places with a learner if that spreads the voters more evenly.
//!
//! A healthy member is never removed, and silence never lowers the number of voters.

#[cfg(test)]
mod tests;
mod zones;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::types::{Address, MAX_LEARNERS, Member, MemberChange, NodeId};
pub(crate) use zones::open_places;

/// How a node ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Departure {
    /// It may come back with its data, so it stays a voter unless it has a successor.
    End,
    /// It does not come back.
    Leave,
}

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
    pub(crate) uptime: Duration,
}

#[derive(Clone, Debug)]
pub(crate) struct Observed {
    pub(crate) id: NodeId,
    pub(crate) is_voter: bool,
    pub(crate) is_leader: bool,
    pub(crate) health: Health,
    pub(crate) departure: Option<Departure>,
    /// It has only just begun to end, and the other replicas may be about to end, too.
    pub(crate) keeps_vote: bool,
    /// It has never joined, and no probe finds it. A replica may end between its last probe and its admission.
    pub(crate) is_absent: bool,
    pub(crate) priority: u8,
    pub(crate) profile: Profile,
}

impl Observed {
    fn is_going(&self) -> bool {
        self.departure.is_some() && !self.keeps_vote || self.health >= Health::Unfit
    }

    fn why_it_goes(&self) -> String {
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
}

/// A change that the leader has chosen.
#[derive(Debug)]
pub(crate) struct Choice {
    pub(crate) change: MemberChange,
    /// The voters that stay as learners.
    pub(crate) demoted: Vec<NodeId>,
    /// The decision in words.
    pub(crate) decision: String,
}

impl Choice {
    fn new(change: MemberChange, decision: String) -> Choice {
        Choice { change, demoted: Vec::new(), decision }
    }

    fn of_voters(voters: &[&Observed], demoted: Vec<NodeId>, decision: String) -> Choice {
        let members = voters.iter().map(|voter| Member { node: voter.id.clone(), address: None }).collect();
        Choice { change: MemberChange::Reconfigure { members }, demoted, decision }
    }
}

/// The cluster as its leader sees it, while no change is in progress.
#[derive(Debug)]
pub(crate) struct Roles {
    /// The wanted number of voters.
    pub(crate) voters: usize,
    pub(crate) members: Vec<Observed>,
    pub(crate) newcomers: Vec<Newcomer>,
    /// Whether learners may be promoted. Without discovery, that is left to people.
    pub(crate) promotes: bool,
    /// A replica that has run for so long is proven: its release does not crash at once.
    pub(crate) proven_after: Duration,
    /// The members have not changed for `replaceAfter`.
    pub(crate) is_calm: bool,
    /// The leader was elected within the last election timeout, so the best successor may not have answered yet.
    pub(crate) is_newly_led: bool,
}

impl Roles {
    /// Returns the first change that can begin at once.
    pub(crate) fn next_change(&self) -> Option<Choice> {
        self.change_voters(Health::Ready)
            .or_else(|| self.remove_learner())
            .or_else(|| self.make_room())
            .or_else(|| self.admit())
            .or_else(|| self.spread())
    }

    fn present_voters(&self) -> impl Iterator<Item = &Observed> + Clone {
        self.members.iter().filter(|member| member.is_voter)
    }

    fn learners(&self) -> impl Iterator<Item = &Observed> {
        self.members.iter().filter(|member| !member.is_voter)
    }

    fn successors(&self, at_least: Health) -> impl Iterator<Item = &Observed> {
        let stays = |learner: &Observed| learner.departure.is_none();
        self.learners().filter(move |learner| self.promotes && learner.health <= at_least && stays(learner))
    }

    fn is_proven(&self, profile: &Profile) -> bool {
        profile.uptime >= self.proven_after
    }

    /// Returns the learner that joins these voters best. This is the one ranking of successors. A learner that lags is worth
    /// waiting for.
    fn best_successor(&self, voters: &[&Observed]) -> Option<&Observed> {
        let at_least = Health::Lagging;
        mutate!(at_least, FastestGetsTheVote => Health::Ready);
        let free = self.successors(at_least).filter(|learner| !is_among(voters, learner));
        free.min_by_key(|learner| {
            let Observed { id, priority, profile, .. } = learner;
            let (is_new, uptime) = (!self.is_proven(profile), profile.uptime);
            let age = (is_new, uptime);
            mutate!(age, NewestGetsTheVote => (!is_new, Duration::MAX - uptime));
            let crowd = zones::count(voters.iter().copied(), profile);
            mutate!(crowd, SuccessorIgnoresZones => 0);
            (age.0, crowd, Reverse(*priority), learner.health, Reverse(age.1), id)
        })
    }

    /// The new voters need a majority whose health is `at_least`.
    fn change_voters(&self, at_least: Health) -> Option<Choice> {
        if self.is_newly_led && self.successors(Health::Near).any(|learner| learner.health == Health::Near) {
            return None;
        }
        let voters = || self.present_voters();
        let mut failed: Vec<&Observed> =
            voters().filter(|voter| voter.is_going() && voter.departure.is_none()).collect();
        failed.sort_by_key(|voter| Reverse(voter.health));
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
        next.extend(failed.into_iter().skip(promoted.len()).filter(|_| !is(Mutant::SilenceShrinks)));
        let may_return = voters().filter(|voter| voter.is_going() && voter.departure == Some(Departure::End));
        let missing = if self.promotes { self.voters.saturating_sub(next.len()) } else { usize::MAX };
        next.extend(may_return.take(missing));
        // The last voter has to stay, and so do those without which the others are no majority.
        let has_majority = |next: &[&Observed]| {
            next.iter().filter(|voter| voter.health <= at_least).count() > next.len() / 2
        };
        for ending in voters().filter(|voter| voter.departure.is_some()) {
            if !has_majority(&next) && !is_among(&next, ending) {
                next.push(ending);
            }
        }
        let replaced = || voters().filter(|voter| !is_among(&next, voter));
        let removed: Vec<String> = replaced().map(Observed::why_it_goes).collect();
        let decision = match (&removed.join(", ")[..], &promoted.join(", ")[..]) {
            ("", "") => return None,
            ("", promoted) => {
                format!("promotes {promoted}, since the cluster has fewer than {} voters", self.voters)
            }
            (removed, "") => format!("removes the voter {removed}"),
            (removed, promoted) => format!("replaces the voter {removed} by {promoted}"),
        };
        let unfit = replaced().filter(|voter| voter.health == Health::Unfit && voter.departure.is_none());
        let demoted = unfit.map(|voter| voter.id.clone()).collect();
        has_majority(&next).then(|| Choice::of_voters(&next, demoted, decision))
    }

    fn remove_learner(&self) -> Option<Choice> {
        let goes = |learner: &&Observed| match learner.departure {
            Some(Departure::End) => self.promotes,
            Some(Departure::Leave) => true,
            None => learner.health == Health::Silent && !is(Mutant::SilentLearnerStays),
        };
        let learner = self.learners().find(goes)?;
        let decision = format!("removes the learner {}", learner.why_it_goes());
        Some(Choice::new(MemberChange::Remove { node: learner.id.clone() }, decision))
    }

    /// Returns `true` if any replica can become a learner, whatever its zone.
    pub(crate) fn has_room(&self) -> bool {
        let zones = self.members.iter().map(|member| member.profile.zone.as_deref());
        self.learners().count() < open_places(self.voters, zones)
    }

    fn make_room(&self) -> Option<Choice> {
        let newcomer = self.newcomers.iter().find(|newcomer| newcomer.is_fresh && !self.has_room())?;
        let learner = self.learners().find(|learner| learner.is_absent && !is(Mutant::AbsentLearnerStays))?;
        let decision =
            format!("removes the learner {} (it has never joined) to admit {}", learner.id, newcomer.id);
        Some(Choice::new(MemberChange::Remove { node: learner.id.clone() }, decision))
    }

    /// Returns the replicas for which there is a place.
    pub(crate) fn admissible(&self) -> impl Iterator<Item = &Newcomer> {
        let (has_room, has_reserve) = (self.has_room(), self.learners().count() < MAX_LEARNERS);
        self.newcomers.iter().filter(move |one| has_room || has_reserve && self.lacks_members(&one.profile))
    }

    fn admit(&self) -> Option<Choice> {
        let Newcomer { id, address, .. } =
            self.admissible().filter(|one| one.is_fresh).min_by_key(|one| {
                let crowd = zones::count(self.members.iter(), &one.profile);
                (!self.is_proven(&one.profile), crowd, Reverse(one.profile.uptime), &one.id)
            })?;
        let member = Member { node: id.clone(), address: Some(address.clone()) };
        Some(Choice::new(
            MemberChange::AddLearner { member },
            format!("admits {id} at {address} as a learner"),
        ))
    }

    /// Returns the members that are ending and need not wait, because nobody can succeed them. Call this if there is no change.
    pub(crate) fn without_successor(&self) -> impl Iterator<Item = &NodeId> {
        let may_come = self.successors(Health::Near).next().is_some();
        // A voter that stops before its removal still counts, so it waits until those that stay have caught up.
        let may_change = || self.change_voters(Health::Near).is_some() && !is(Mutant::ReleasesWhileVoterLags);
        self.members
            .iter()
            .filter(move |member| member.departure.is_some() && !may_come && !may_change())
            .map(|member| &member.id)
    }

    /// Returns what the leader cannot mend.
    pub(crate) fn obstacles(&self) -> Vec<String> {
        if !self.promotes || self.successors(Health::Near).next().is_some() || !self.newcomers.is_empty() {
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

fn is_among(members: &[&Observed], one: &Observed) -> bool {
    members.iter().any(|member| member.id == one.id)
}
