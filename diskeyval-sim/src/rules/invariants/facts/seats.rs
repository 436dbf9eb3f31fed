//! Checks memberships: what leaders may propose, and that there is one cluster.
//!
//! A voter's slot is bound to an incarnation or unbound, one slot at a time. Learners can be added
//! and removed at any time. The voters change in two steps; in between, both the old and the new
//! voters need a majority.

use diskeyval_core::{EntryId, Incarnation, NodeId};
use diskeyval_proto::inspect::{self, What};
use diskeyval_proto::internal::SmallSort;

use super::super::findings::Findings;
use super::super::tree::{EMPTY, Place};
use super::Facts;
use crate::trace::notes::name;
use crate::trace::observe::Rule;

pub(super) type Seats = [(NodeId, Option<Incarnation>)];

/// The members according to an entry.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Members<'t> {
    pub(super) seats: &'t Seats,
    outgoing: &'t Seats,
    learners: &'t Seats,
}

impl<'t> Members<'t> {
    /// Returns the sets of voters. Each needs a majority.
    pub(super) fn halves(self) -> impl Iterator<Item = &'t Seats> {
        [self.seats, self.outgoing].into_iter().filter(|seats| !seats.is_empty())
    }

    pub(super) fn learners(self) -> &'t Seats {
        self.learners
    }

    pub(super) fn all(self) -> impl Iterator<Item = &'t (NodeId, Option<Incarnation>)> {
        self.seats.iter().chain(self.outgoing).chain(self.learners)
    }
}

fn bound_of(seats: &Seats, id: &NodeId) -> Option<Option<Incarnation>> {
    seats.iter().find(|(name, _)| name == id).map(|(_, bound)| *bound)
}

fn names(seats: &Seats) -> impl Iterator<Item = &NodeId> {
    seats.iter().map(|(id, _)| id)
}

impl Facts {
    /// Returns the members of a configuration; `None` before there are any.
    pub(super) fn members(&self, configuration: Place) -> Option<Members<'_>> {
        if configuration == EMPTY {
            return None;
        }
        match &self.tree.entry(configuration).what {
            What::Genesis { seats, .. } => Some(Members { seats, outgoing: &[], learners: &[] }),
            What::Members { seats, outgoing, learners } => {
                Some(Members { seats, outgoing, learners })
            }
            What::Noop
            | What::OpenSession { .. }
            | What::Write { .. }
            | What::Batch { .. }
            | What::Date { .. }
            | What::Tick(_) => None,
        }
    }

    /// Returns whether each set of voters has a majority whose storages satisfy a condition. An
    /// unbound slot never does.
    pub(super) fn majority(&self, configuration: Place, is_so: impl Fn(usize) -> bool) -> bool {
        let Some(members) = self.members(configuration) else { return false };
        members.halves().all(|seats| {
            let bound = seats.iter().filter_map(|(_, bound)| self.storage_of((*bound)?));
            bound.filter(|storage| is_so(*storage)).count() > seats.len() / 2
        })
    }

    /// Returns whether a majority holds an entry durably.
    pub(super) fn majority_holds(&self, configuration: Place, entry: Place) -> bool {
        self.majority(configuration, |storage| {
            self.tree.holds(self.storages[storage].durable.last, entry)
        })
    }

    /// Checks a new entry of a leader. What depends on commits is checked at the end of the turn.
    pub(super) fn check_proposal(&mut self, at: usize, place: Place, findings: &mut Findings) {
        let entry = self.tree.entry(place);
        let parent = self.tree.parent(place);
        let after_geneses = self.tree.entry(parent).is_unfounded;
        if parent == EMPTY {
            self.check_genesis(at, place, findings);
        } else if after_geneses && entry.is_unfounded {
            self.check_copy(at, place, findings);
        } else if after_geneses {
            self.proposed.push(place);
            self.check_one_cluster(at, place, findings);
        } else if entry.configuration == place {
            self.proposed.push(place);
            self.check_members(at, place, findings);
        }
    }

    /// Checks that the first entry of a log names all initial members, and binds a majority of
    /// them, including its author.
    fn check_genesis(&self, at: usize, place: Place, findings: &mut Findings) {
        let What::Genesis { seats, .. } = &self.tree.entry(place).what else {
            return findings
                .broken(Rule::S12, || format!("the log of {} starts without a genesis", name(at)));
        };
        let mut founders = self.names[..self.founders].to_vec();
        founders.small_sort();
        // With discovery, the bootstrapping node chooses them among the replicas that have
        // answered.
        let are_all_bound = seats.iter().all(|(_, bound)| bound.is_some());
        if !(names(seats).eq(&founders) || founders.is_empty() && are_all_bound) {
            findings.broken(Rule::S12, || {
                format!("the genesis of {} does not name the initial members", name(at))
            });
        }
        let own = self.nodes[at].storage.map(|storage| self.storages[storage].incarnation);
        let is_in = seats.iter().any(|(id, bound)| *id == self.names[at] && *bound == own);
        let bound = seats.iter().filter(|(_, bound)| bound.is_some()).count();
        if !is_in || bound <= seats.len() / 2 {
            findings.broken(Rule::S12, || {
                format!(
                    "the genesis of {} binds only {bound} of {} seats, or not its own",
                    name(at),
                    seats.len()
                )
            });
        }
        for (id, incarnation) in seats.iter().filter_map(|(id, bound)| Some((id, (*bound)?))) {
            self.check_bound(at, id, incarnation, findings);
        }
    }

    /// Checks that a slot is bound to an incarnation of the node with that name.
    fn check_bound(
        &self,
        at: usize,
        id: &NodeId,
        incarnation: Incarnation,
        findings: &mut Findings,
    ) {
        let storage = self.storage_of(incarnation).map(|storage| &self.storages[storage]);
        if !storage
            .is_some_and(|storage| self.names[storage.node] == *id && storage.durable.is_named)
        {
            findings.broken(Rule::S12, || {
                format!(
                    "{} binds the seat of {id} to the incarnation {incarnation}, which {id} does \
                     not have",
                    name(at)
                )
            });
        }
    }

    fn check_copy(&self, at: usize, place: Place, findings: &mut Findings) {
        let parent = self.tree.parent(place);
        if self.tree.entry(place).what != self.tree.entry(parent).what {
            findings.broken(Rule::S12, || {
                format!("{} appends a different genesis after that of its log", name(at))
            });
        }
    }

    /// Checks that there is only one cluster: the first whose log continues after its genesis.
    fn check_one_cluster(&mut self, at: usize, place: Place, findings: &mut Findings) {
        let genesis = self.tree.at(place, 1).expect("something stands before it");
        let founded = *self.founded.get_or_insert(genesis);
        if founded != genesis {
            findings.broken(Rule::S12, || format!("{} bootstraps a second cluster", name(at)));
        }
    }

    /// Checks that the new members follow from the previous ones.
    fn check_members(&self, at: usize, place: Place, findings: &mut Findings) {
        let before = self.tree.entry(self.tree.parent(place)).configuration;
        let (Some(before), Some(after)) = (self.members(before), self.members(place)) else {
            return findings.broken(Rule::S12, || {
                format!("{} appends a genesis to the log of an existing cluster", name(at))
            });
        };
        let is_genesis = matches!(self.tree.entry(place).what, What::Genesis { .. });
        let follows = match (before.outgoing.is_empty(), after.outgoing.is_empty()) {
            (true, true) => self.changes_seats(at, before, after, findings),
            (true, false) => begins(before, after),
            (false, true) => ends(before, after) || is_undone(before, after),
            (false, false) => false,
        };
        if is_genesis || !follows {
            findings.broken(Rule::S12, || {
                let index = self.tree.index(place);
                format!(
                    "the members that {} proposes in entry {index} are no valid next step",
                    name(at)
                )
            });
        }
    }

    /// Returns whether one voter's slot was bound to an incarnation of its node, or unbound; or
    /// learners were added, removed or bound. Addresses do not matter.
    fn changes_seats(
        &self,
        at: usize,
        before: Members<'_>,
        after: Members<'_>,
        findings: &mut Findings,
    ) -> bool {
        if !names(before.seats).eq(names(after.seats)) {
            return false;
        }
        let changed: Vec<_> =
            before.seats.iter().zip(after.seats).filter(|(old, new)| old != new).collect();
        let is_one_step = match &changed[..] {
            [] => true,
            [((_, None), (id, Some(incarnation)))] => {
                self.check_bound(at, id, *incarnation, findings);
                before.learners == after.learners
            }
            [((_, Some(_)), (_, None))] => before.learners == after.learners,
            _ => false,
        };
        for (id, bound) in after.learners {
            match (bound_of(before.learners, id), bound) {
                (None, None) | (Some(_), None) => {}
                (Some(former), Some(incarnation)) if former == Some(*incarnation) => {}
                (_, Some(incarnation)) => self.check_bound(at, id, *incarnation, findings),
            }
        }
        is_one_step
    }

    /// Checks that a node uses the members that its log names, in an entry or in a snapshot.
    pub(crate) fn goes_by(
        &mut self,
        at: usize,
        entry: EntryId,
        members: impl FnOnce() -> Option<inspect::Members>,
        findings: &mut Findings,
    ) {
        let place = self.tree.entry(self.nodes[at].now.last).configuration;
        if core::mem::replace(&mut self.nodes[at].goes_by, (entry, place)) == (entry, place) {
            return;
        }
        let members = members();
        let known = members.as_ref().map(|members| Members {
            seats: &members.seats,
            outgoing: &members.outgoing,
            learners: &members.learners,
        });
        if known != self.members(place) {
            findings.broken(Rule::S12, || {
                let index = self.tree.index(place);
                format!("{} uses other members than entry {index} lists", name(at))
            });
        }
    }

    /// Returns whether a node is not among the voters according to its own log.
    pub(super) fn is_out(&self, at: usize) -> bool {
        let members = self.members(self.tree.entry(self.nodes[at].now.last).configuration);
        members.is_some_and(|members| {
            members.halves().all(|seats| bound_of(seats, &self.names[at]).is_none())
        })
    }

    /// Returns the members of each committed entry about them, in order.
    fn committed_members(&self) -> impl Iterator<Item = Members<'_>> {
        let configurations =
            self.committed.iter().map(|(place, _)| self.tree.entry(*place).configuration);
        let mut last = EMPTY;
        let changes = configurations.filter(move |now| core::mem::replace(&mut last, *now) != *now);
        changes.filter_map(|configuration| self.members(configuration))
    }

    /// Returns whether the current incarnation of a node was an admitted member, and a later
    /// committed entry has admitted another one.
    pub(crate) fn was_superseded(&self, at: usize) -> bool {
        let own = self.nodes[at].storage.map(|storage| self.storages[storage].incarnation);
        let bound = |members: Members<'_>| {
            members.all().find(|(id, _)| *id == self.names[at]).map(|seat| seat.1)
        };
        let mut lives = self.committed_members().filter_map(bound);
        lives.any(|bound| bound == own) && lives.any(|bound| bound != own)
    }

    /// Returns whether a node was a member by a committed entry, and was removed by a later one.
    pub(crate) fn was_removed(&self, at: usize) -> bool {
        let is_member = |members: Members<'_>| members.all().any(|(id, _)| *id == self.names[at]);
        let mut parts = self.committed_members().map(is_member);
        parts.any(|is_member| is_member) && parts.any(|is_member| !is_member)
    }

    /// Returns whether an entry rolls back a change of the voters. The change then need not be
    /// committed.
    fn undoes(&self, place: Place) -> bool {
        let before = self.tree.entry(self.tree.parent(place)).configuration;
        let (Some(former), Some(now)) = (self.members(before), self.members(place)) else {
            return false;
        };
        !former.outgoing.is_empty() && is_undone(former, now)
    }

    /// Checks at the end of a turn that a leader proposes members only after a commit in its own
    /// term, and while no other such proposal is uncommitted. What was committed in this turn was
    /// proposed before it.
    pub(super) fn check_proposed(&mut self, at: usize, commit: u64, findings: &mut Findings) {
        let first = self
            .leadership(self.nodes[at].now.term, self.nodes[at].storage)
            .map(|leadership| leadership.first);
        for place in &self.proposed {
            let index = self.tree.index(*place);
            let before = self.tree.entry(self.tree.parent(*place)).configuration;
            let open = self.tree.index(before);
            // The former leader may have committed it.
            if self.undoes(*place) && self.tree.entry(before).term != self.tree.entry(*place).term {
                findings.broken(Rule::S12, || {
                    format!("{} undoes the change of voters {open} of a former leader", name(at))
                });
            }
            if open > commit && !self.undoes(*place) {
                findings.broken(Rule::S12, || {
                    format!(
                        "{} appends the membership change {index} while that of entry {open} is \
                         not committed",
                        name(at)
                    )
                });
            }
            if first.is_none_or(|first| commit < first) {
                findings.broken(Rule::S12, || {
                    format!(
                        "{} appends the membership change {index} before an entry of its own term \
                         is committed",
                        name(at)
                    )
                });
            }
        }
        self.proposed.clear();
    }
}

/// Returns whether this begins a change of the voters: the outgoing ones are all previous voters,
/// and every new one was a learner.
fn begins(before: Members<'_>, after: Members<'_>) -> bool {
    let is_known = |(id, bound): &(NodeId, Option<Incarnation>)| match bound_of(before.seats, id) {
        Some(seat) => seat == *bound,
        None => bound.is_some() && bound_of(before.learners, id) == Some(*bound),
    };
    let learns = |(id, _): &&(NodeId, Option<Incarnation>)| bound_of(after.seats, id).is_none();
    after.outgoing == before.seats
        && !after.seats.is_empty()
        && after.seats.iter().all(is_known)
        && after.learners.iter().eq(before.learners.iter().filter(learns))
}

/// Returns whether the incoming voters are in force. The learners stay, and a former voter may
/// become one.
fn ends(before: Members<'_>, after: Members<'_>) -> bool {
    let is_demoted = |seat: &&(NodeId, Option<Incarnation>)| {
        before.outgoing.contains(seat) && bound_of(before.seats, &seat.0).is_none()
    };
    after.seats == before.seats
        && after.learners.iter().filter(|seat| !is_demoted(seat)).eq(before.learners)
}

/// Returns whether the previous voters are restored. A node that was to become a voter may be a
/// learner again.
fn is_undone(before: Members<'_>, after: Members<'_>) -> bool {
    let is_known = |seat: &(NodeId, Option<Incarnation>)| before.all().any(|known| known == seat);
    after.seats == before.outgoing
        && after.outgoing.is_empty()
        && after.learners.iter().all(is_known)
}
