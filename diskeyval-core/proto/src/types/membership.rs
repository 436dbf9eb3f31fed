//! Membership: voters and learners, each with the incarnation that is admitted under its id.
//!
//! A voter is a node id *and* an incarnation. Its slot is called a seat. An empty seat counts in
//! the size of the majority, but no vote or acknowledgement counts for it. Each node counts by its
//! own configuration. Before the bootstrap there are no seats, only the ids of the initial members.
//!
//! While the voters change, there are two sets, the old and the new ones (joint consensus):
//! elections, commits and reads need a majority of each. Learners receive all data and do not vote.

mod change;

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::bounded::bounded;
use crate::mutants::mutate;
use crate::types::{Address, EntryId, Incarnation, NodeId};
pub use change::{Member, MemberChange};

/// Largest number of voters in a cluster. There can be as many learners.
pub const MAX_MEMBERS: usize = 7;

/// Largest number of learners in a cluster.
pub(crate) const MAX_LEARNERS: usize = MAX_MEMBERS;

/// Largest number of members at any time: new voters, old voters and learners.
pub(crate) const MAX_KNOWN: usize = 2 * MAX_MEMBERS + MAX_LEARNERS;

/// Slot of a member.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Seat {
    pub(crate) id: NodeId,
    /// The admitted incarnation, or `None` while the seat is empty.
    pub(crate) bound: Option<Incarnation>,
    /// Address to dial, if known.
    pub(crate) address: Option<Address>,
}

/// Members of a bootstrapped cluster. Each list is sorted by id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Membership {
    /// Voters. During a change: the new ones.
    #[serde(deserialize_with = "bounded::<MAX_MEMBERS, _, _>")]
    pub(crate) seats: Vec<Seat>,
    /// During a change: the old voters. Otherwise empty.
    #[serde(deserialize_with = "bounded::<MAX_MEMBERS, _, _>")]
    pub(crate) outgoing: Vec<Seat>,
    /// Learners.
    #[serde(deserialize_with = "bounded::<MAX_LEARNERS, _, _>")]
    pub(crate) learners: Vec<Seat>,
}

impl Membership {
    /// Creates a membership of voters only.
    pub(crate) fn of(seats: Vec<Seat>) -> Membership {
        Membership { seats, outgoing: Vec::new(), learners: Vec::new() }
    }

    /// Returns `true` if the lists are sorted and within their limits, no voter is also a learner,
    /// and a voter in both sets has the same incarnation in each.
    pub(crate) fn is_valid(&self) -> bool {
        let is_sorted = |seats: &[Seat]| seats.windows(2).all(|pair| pair[0].id < pair[1].id);
        let is_learner = |seat: &Seat| self.learners.iter().any(|learner| learner.id == seat.id);
        let has_same_incarnation =
            |old: &Seat| self.seat(&old.id).is_none_or(|new| new.bound == old.bound);
        [&self.seats, &self.outgoing, &self.learners].into_iter().all(|seats| is_sorted(seats))
            && (1..=MAX_MEMBERS).contains(&self.seats.len())
            && self.outgoing.len() <= MAX_MEMBERS
            && self.learners.len() <= MAX_LEARNERS
            && self.outgoing.iter().all(has_same_incarnation)
            && !self.seats.iter().chain(&self.outgoing).any(is_learner)
    }

    /// Returns `true` while the voters change (joint consensus).
    pub(crate) fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns `true` if the other voters are a majority without this member.
    pub(crate) fn can_do_without(&self, id: &NodeId) -> bool {
        self.seats.len() >= 3 || self.seat(id).is_none()
    }

    /// Returns the seat of a voter; during a change, of a new one.
    pub(crate) fn seat(&self, id: &NodeId) -> Option<&Seat> {
        self.seats.iter().find(|seat| seat.id == *id)
    }

    pub(crate) fn learner(&self, id: &NodeId) -> Option<&Seat> {
        self.learners.iter().find(|seat| seat.id == *id)
    }

    /// Returns the seat of any member.
    pub(crate) fn member(&self, id: &NodeId) -> Option<&Seat> {
        self.members().find(|seat| seat.id == *id)
    }

    /// Returns the seats of all members, each once: new voters, old voters, learners.
    pub(crate) fn members(&self) -> impl Iterator<Item = &Seat> {
        let is_leaving = |seat: &&Seat| self.seat(&seat.id).is_none();
        self.seats.iter().chain(self.outgoing.iter().filter(is_leaving)).chain(&self.learners)
    }

    /// Returns `true` if this incarnation is admitted, as a voter or learner.
    pub(crate) fn admits(&self, id: &NodeId, incarnation: Incarnation) -> bool {
        self.member(id).is_some_and(|seat| seat.bound == Some(incarnation))
    }

    /// Returns `true` if this incarnation, which was admitted before, was replaced: its seat
    /// belongs to another one, or was emptied for one. The seat of a learner is also empty before
    /// its first admission.
    pub(crate) fn has_replaced(&self, id: &NodeId, incarnation: Incarnation) -> bool {
        let is_new_learner = |seat: &Seat| seat.bound.is_none() && self.learner(id).is_some();
        self.member(id).is_some_and(|seat| seat.bound != Some(incarnation) && !is_new_learner(seat))
    }

    /// Returns a clone in which the seats of one member are changed.
    pub(crate) fn with(&self, id: &NodeId, change: impl Fn(&mut Seat)) -> Membership {
        let mut members = self.clone();
        let Membership { seats, outgoing, learners } = &mut members;
        for seat in seats.iter_mut().chain(outgoing).chain(learners).filter(|seat| seat.id == *id) {
            change(seat);
        }
        members
    }
}

/// Configuration that a node uses: the latest in its log, committed or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Configuration<'c> {
    /// Ids of the initial members. The log is still empty.
    ByName(&'c [NodeId]),
    /// Log entry that introduced the configuration, and its members.
    Seats(EntryId, &'c Membership),
}

/// A set of voters that needs a majority of its own.
#[derive(Clone, Copy, Debug)]
pub(crate) enum VoterSet<'c> {
    /// The initial members, before the bootstrap. Any incarnation counts.
    Names(&'c [NodeId]),
    /// The old or the new voters of a bootstrapped cluster.
    Seats(&'c [Seat]),
}

impl<'c> VoterSet<'c> {
    /// Returns the number of voters, including empty seats.
    pub(crate) fn len(self) -> usize {
        match self {
            VoterSet::Names(names) => names.len(),
            VoterSet::Seats(seats) => seats.len(),
        }
    }

    /// Returns the size of a majority.
    pub(crate) fn quorum(self) -> usize {
        let majority = self.len() / 2 + 1;
        mutate!(majority, HalfIsMajority => self.len().div_ceil(2));
        majority
    }

    fn names(self) -> impl Iterator<Item = &'c NodeId> {
        let (names, seats): (&[NodeId], &[Seat]) = match self {
            VoterSet::Names(names) => (names, &[]),
            VoterSet::Seats(seats) => (&[], seats),
        };
        names.iter().chain(seats.iter().map(|seat| &seat.id))
    }

    /// Returns `true` if votes and acknowledgements of this incarnation count.
    #[inline]
    pub(crate) fn counts(self, id: &NodeId, incarnation: Incarnation) -> bool {
        match self {
            VoterSet::Names(names) => names.contains(id),
            VoterSet::Seats(seats) => {
                seats.iter().find(|seat| seat.id == *id).is_some_and(|seat| {
                    let counts = seat.bound == Some(incarnation);
                    mutate!(counts, AnotherLifeCounts => seat.bound.is_some());
                    mutate!(counts, EmptySeatCounts => counts || seat.bound.is_none());
                    counts
                })
            }
        }
    }
}

impl<'c> Configuration<'c> {
    /// Returns the sets of voters that each need a majority: two during a change, otherwise one.
    pub(crate) fn voter_sets(self) -> impl Iterator<Item = VoterSet<'c>> + Clone {
        let (first, second) = match self {
            Configuration::ByName(names) => (VoterSet::Names(names), None),
            Configuration::Seats(_, members) => {
                let is_joint = members.is_joint();
                mutate!(is_joint, JointAsksOneHalf => false);
                (
                    VoterSet::Seats(&members.seats),
                    is_joint.then_some(VoterSet::Seats(&members.outgoing)),
                )
            }
        };
        core::iter::once(first).chain(second)
    }

    pub(crate) fn has_learners(self) -> bool {
        matches!(self, Configuration::Seats(_, members) if !members.learners.is_empty())
    }

    /// Returns the number of voters, including empty seats.
    pub(crate) fn len(self) -> usize {
        self.names().count()
    }

    /// Returns `true` if the given voters are a majority of every set.
    #[inline]
    pub(crate) fn is_majority(self, is_among: impl Fn(&NodeId) -> bool) -> bool {
        self.is_majority_with(0, is_among)
    }

    /// Returns `true` if the given voters, with `extra` more in each set, are a majority of every
    /// set. Only mutants add voters.
    pub(crate) fn is_majority_with(self, extra: usize, is_among: impl Fn(&NodeId) -> bool) -> bool {
        let has_majority = |set: VoterSet<'_>| {
            set.names().filter(|id| is_among(id)).count() + extra >= set.quorum()
        };
        self.voter_sets().all(has_majority)
    }

    /// Returns `true` if votes and acknowledgements of this incarnation count.
    pub(crate) fn is_admitted_voter(self, id: &NodeId, incarnation: Incarnation) -> bool {
        self.voter_sets().any(|set| set.counts(id, incarnation))
    }

    /// Returns `true` if this is the id of a member, whatever its role and incarnation.
    pub(crate) fn has_member(self, id: &NodeId) -> bool {
        match self {
            Configuration::ByName(names) => names.contains(id),
            Configuration::Seats(_, members) => members.member(id).is_some(),
        }
    }

    /// Returns the log entry that introduced the configuration; zero before the bootstrap.
    pub(crate) fn entry(self) -> EntryId {
        match self {
            Configuration::ByName(_) => EntryId::default(),
            Configuration::Seats(entry, _) => entry,
        }
    }

    /// Returns the ids of the voters, each once.
    pub(crate) fn names(self) -> impl Iterator<Item = &'c NodeId> {
        let mut sets = self.voter_sets();
        let first = sets.next().into_iter().flat_map(VoterSet::names);
        let second = sets.next().into_iter().flat_map(VoterSet::names);
        let is_not_in_first = move |id: &&NodeId| match self {
            Configuration::Seats(_, members) => members.seat(id).is_none(),
            Configuration::ByName(_) => true,
        };
        first.chain(second.filter(is_not_in_first))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::id;
    use alloc::vec;

    fn seats(bound: &[(&str, Option<u128>)]) -> Membership {
        let seat = |(name, bound): &(&str, Option<u128>)| Seat {
            id: id(name),
            bound: bound.map(Incarnation),
            address: None,
        };
        Membership::of(bound.iter().map(seat).collect())
    }

    fn quorum_of(configuration: Configuration<'_>) -> usize {
        configuration.voter_sets().next().expect("there is one").quorum()
    }

    /// Half of an even number is no majority.
    #[test]
    fn a_majority_is_more_than_half_of_all_voters() {
        for (members, quorum) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)] {
            let names: Vec<NodeId> = (0..members).map(|n| id(&alloc::format!("n{n}"))).collect();
            assert_eq!(quorum_of(Configuration::ByName(&names)), quorum, "{members} members");
        }
        let members = seats(&[("a", None), ("b", None), ("c", Some(1))]);
        let configuration = Configuration::Seats(EntryId::new(1, 1), &members);
        assert_eq!(quorum_of(configuration), 2, "empty seats count in the size");
    }

    #[test]
    fn only_the_admitted_incarnation_counts() {
        let members = seats(&[("a", Some(1)), ("b", None)]);
        let configuration = Configuration::Seats(EntryId::new(1, 1), &members);
        assert!(configuration.is_admitted_voter(&id("a"), Incarnation(1)));
        assert!(
            !configuration.is_admitted_voter(&id("a"), Incarnation(2)),
            "another life under the same name"
        );
        assert!(
            !configuration.is_admitted_voter(&id("b"), Incarnation(1)),
            "nothing counts for an empty seat"
        );
        assert!(!configuration.is_admitted_voter(&id("c"), Incarnation(1)), "not a member");
        assert!(configuration.has_member(&id("b")) && !configuration.has_member(&id("c")));
    }

    #[test]
    fn seats_are_sorted_and_unique() {
        let seat = |name| Seat { id: id(name), bound: None, address: None };
        assert!(Membership::of(vec![seat("a"), seat("b")]).is_valid());
        assert!(!Membership::of(vec![seat("b"), seat("a")]).is_valid());
        assert!(!Membership::of(vec![seat("a"), seat("a")]).is_valid());
        assert!(!Membership::of(vec![]).is_valid());
    }
}
