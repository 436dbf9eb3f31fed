//! Spreads the voters over the zones.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Reverse;

use super::{Choice, Health, Observed, Profile, Roles};
use crate::mutants::{Mutant, is};
use crate::types::MAX_LEARNERS;

/// Returns how many of these members are in the zone of a replica.
pub(super) fn count<'m>(members: impl Iterator<Item = &'m Observed>, of: &Profile) -> usize {
    members.filter(|member| member.profile.zone == of.zone).count()
}

/// Returns how many learners the cluster takes from any zone, if its members are in these zones.
///
/// The other places are kept for zones that lack members. So a zone that returns gets a vote, and no running member has to leave.
pub(crate) fn open_places<'z>(voters: usize, zones: impl Iterator<Item = Option<&'z str>>) -> usize {
    let zones: BTreeSet<&str> = zones.flatten().collect();
    let kept = if zones.is_empty() { 0 } else { voters.saturating_sub(zones.len()).min(MAX_LEARNERS / 2) };
    MAX_LEARNERS - if kept > 0 && is(Mutant::NoPlaceForZones) { 0 } else { kept }
}

impl Roles {
    /// Returns the voter that should give way to another zone, and the number of voters in its zone.
    fn most_crowded(&self) -> Option<(&Observed, usize)> {
        let voters = self.present_voters().filter(|voter| voter.profile.zone.is_some());
        voters.map(|voter| (voter, count(self.present_voters(), &voter.profile))).min_by_key(
            |(voter, crowd)| (Reverse(*crowd), voter.is_leader, voter.priority, voter.profile.uptime),
        )
    }

    /// Returns `true` if the voters could be spread better with another member in the zone of a replica.
    pub(super) fn lacks_members(&self, of: &Profile) -> bool {
        let members = count(self.members.iter(), of);
        of.zone.is_some()
            && (members == 0 || self.most_crowded().is_some_and(|(_, crowd)| members + 1 < crowd))
    }

    /// Swaps one voter. Each swap strictly improves the spread, so the votes come to rest.
    pub(super) fn spread(&self) -> Option<Choice> {
        let is_steady = |voter: &Observed| voter.health == Health::Ready && voter.departure.is_none();
        if !self.is_calm || !self.present_voters().all(is_steady) {
            return None;
        }
        let (former, crowd) = self.most_crowded()?;
        let mut next: Vec<&Observed> = self.present_voters().filter(|voter| voter.id != former.id).collect();
        let successor = self
            .best_successor(&next)
            .filter(|learner| is_steady(learner) && self.is_proven(&learner.profile))?;
        let zone = successor.profile.zone.as_ref()?;
        let improves = count(self.present_voters(), &successor.profile) + 1 < crowd;
        if !improves && !is(Mutant::VotesFlap) || is(Mutant::VotesStayInOneZone) {
            return None;
        }
        next.push(successor);
        let decision = format!("moves the vote of {} to {} in the zone {zone}", former.id, successor.id);
        Some(Choice::of_voters(&next, vec![former.id.clone()], decision))
    }
}
