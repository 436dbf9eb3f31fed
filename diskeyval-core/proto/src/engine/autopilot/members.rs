//! What a leader observes of the members and of the replicas that wait, for the decisions of
//! `fleet/ranking.rs`.

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::Autopilot;
use crate::engine::parts::{Facts, Parts};
use crate::fleet::founding::mismatch;
use crate::fleet::handover::{Departure, STOP_TOGETHER};
use crate::fleet::ranking::{Choice, Health, Newcomer, Observed, Profile, Roles};
use crate::fleet::replicas::{Pace, Replica, Replicas};
use crate::mutants::mutate;
use crate::raft::Requester;
use crate::small::SmallMap;
use crate::types::{Address, EntryId, Index, Instant, Membership, NodeId, Seat, Term};

/// The requester of the changes that the leader chooses itself. No request of the program has this
/// number, so nobody gets the result.
const OWN_CHANGE: Requester = Requester::Own(u64::MAX);

/// A member may soon be a successor if it has been silent for less than this multiple of the
/// leader's adaptive election timeout (its *patience*).
const NEAR_FACTOR: u32 = 4;

/// What a leader has seen in its term.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Observations {
    term: Term,
    /// When this leader made its first observation of the term.
    began_at: Instant,
    members: SmallMap<NodeId, Liveness>,
    /// The log entry of the latest membership.
    membership_entry: EntryId,
    /// When this leader first saw `membership_entry`.
    membership_since: Instant,
}

/// The signs of life of a member. They count from the election of this leader, or from the
/// admission of the member.
#[derive(Clone, Copy, Debug, Hash)]
struct Liveness {
    /// When the member last answered.
    last_contact: Instant,
    /// When the member last could have voted.
    ready_at: Option<Instant>,
    /// When the member last had room, and had either stored something or nothing to store. It also
    /// advances while the member has no link.
    worked_at: Instant,
    /// The last entry that the member has stored, and the snapshot that it receives with the bytes
    /// so far.
    stored: (Index, Option<(EntryId, u64)>),
}

/// What a node cannot mend, and what it needs of its probes.
pub(super) struct Outlook {
    /// The problems that need an operator.
    pub(super) obstacles: Vec<String>,
    /// How often to probe, and which addresses.
    pub(super) pace: Pace,
    /// The addresses that matter now.
    pub(super) focus: Vec<Address>,
}

impl Autopilot {
    /// Begins the next membership change. Returns `None` while a change is in progress.
    pub(super) fn manage_members(&mut self, node: &mut Parts<'_>) -> Option<Outlook> {
        let members = node.raft.members_to_change()?.clone();
        for seat in members.members() {
            if let Some(address) = node.transport.probed_address(&seat.id) {
                node.raft.set_probed_address(&seat.id, address);
            }
        }
        self.update_liveness(node, &members);
        let roles = self.roles(node.facts(), &members);
        if let Some(Choice { change, demoted, decision }) = roles.next_change() {
            let give_up_at = node.now + node.raft.patience();
            if node.raft.change_members(OWN_CHANGE, change, give_up_at).is_ok() {
                node.raft.keep_as_learners(demoted);
                node.report_decision(decision);
            }
            return None;
        }
        let is_found = |seat: &Seat| seat.id == node.own.id || node.transport.is_located(&seat.id);
        Some(Outlook {
            obstacles: roles.obstacles(),
            pace: if roles.has_room() || !members.members().all(is_found) {
                Pace::All
            } else {
                Pace::Leading
            },
            focus: roles
                .wanted_newcomer()
                .map(|(newcomer, _)| newcomer.address.clone())
                .into_iter()
                .collect(),
        })
    }

    /// Collects the facts from which the next membership change is chosen.
    fn roles(&self, node: Facts<'_>, members: &Membership) -> Roles {
        let discovery = self.discovery.as_ref();
        let replace_after = discovery.map_or(Duration::MAX, |discovery| discovery.replace_after);
        Roles {
            voters: discovery.map_or_default(|discovery| discovery.voters),
            members: members
                .members()
                .map(|seat| self.observe(node, members, seat, replace_after))
                .collect(),
            newcomers: self.newcomers(node, members),
            promotes: discovery.is_some(),
            proven_after: replace_after,
            has_new_leader: node.now.since(self.observations.began_at) < node.raft.patience(),
            is_calm: node.now.since(self.observations.membership_since) >= replace_after,
        }
    }

    /// Updates the signs of life of all members. A new term starts without any.
    fn update_liveness(&mut self, node: &mut Parts<'_>, members: &Membership) {
        let now = node.now;
        let observations = &mut self.observations;
        if observations.term != node.raft.term() {
            *observations =
                Observations { term: node.raft.term(), began_at: now, ..Observations::default() };
        }
        let entry = node.raft.configuration().entry();
        if observations.membership_entry != entry {
            observations.membership_entry = entry;
            observations.membership_since = now;
        }
        observations.members.retain(|id, _| members.member(id).is_some());
        let last = node.raft.log().last().index;
        for seat in members.members() {
            // A leader whose disk stores nothing steps down by itself.
            let (contact, stored) = if seat.id == node.own.id {
                (Some(now), (last, None))
            } else if let Some(progress) = node.raft.progress(&seat.id) {
                (progress.last_contact, (progress.matched, progress.received))
            } else {
                Default::default()
            };
            let new = Liveness { last_contact: now, ready_at: None, worked_at: now, stored };
            let liveness = observations.members.entry(seat.id.clone()).or_insert(new);
            if let Some(contact) = contact {
                liveness.last_contact = liveness.last_contact.max(contact);
            }
            if node.raft.is_ready_to_vote(seat) {
                liveness.ready_at = Some(liveness.last_contact);
            }
            let keeps_up = liveness.stored != stored || stored.0 >= last;
            mutate!(keeps_up, HungVoterStays => true);
            liveness.stored = stored;
            let has_room = !node.raft.is_disk_full(&seat.id);
            mutate!(has_room, FullVoterStays => true);
            // The time of an absence is not the fault of a disk. A member that cannot store the
            // term sends only pings.
            let is_away = seat.id != node.own.id && !node.transport.is_linked(&seat.id);
            if is_away || (has_room && keeps_up) {
                liveness.worked_at = now;
            }
        }
    }

    /// Returns the health and the profile of a member. `replace_after` is how long it may be silent
    /// or unfit.
    fn observe(
        &self,
        node: Facts<'_>,
        members: &Membership,
        seat: &Seat,
        replace_after: Duration,
    ) -> Observed {
        let id = seat.id.clone();
        let is_voter = members.seat(&id).is_some();
        let liveness = self.observations.members.get(&id);
        let silence = liveness.map_or_default(|liveness| node.now.since(liveness.last_contact));
        let idleness = liveness.map_or_default(|liveness| node.now.since(liveness.worked_at));
        let ready_at = liveness.and_then(|liveness| liveness.ready_at);
        let is_barred = !is_voter && (self.is_duplicate(node, &id) || node.raft.is_disk_full(&id));
        let health = if silence >= replace_after {
            Health::Silent
        } else if idleness >= replace_after {
            Health::Unfit
        } else if is_barred || silence >= node.raft.patience() * NEAR_FACTOR {
            Health::Away
        } else if silence < node.raft.patience() && node.raft.is_ready_to_vote(seat) {
            Health::Ready
        } else if ready_at.is_some_and(|at| node.now.since(at) < node.raft.patience()) {
            Health::Lagging
        } else {
            Health::Near
        };
        let is_leader = id == node.own.id;
        let priority = if is_leader {
            node.transport.own_priority()
        } else {
            node.transport.priority_of(&id).unwrap_or(0)
        };
        // A member without discovery sends no introduction.
        let unknown = || Profile {
            uptime: replace_after,
            is_temporary: super::is_temporary(node),
            ..Profile::default()
        };
        let profile = self.profile_of(node, &id).unwrap_or_else(unknown);
        let notice = self.notice_of(node, &id);
        let departure = notice.map(|notice| notice.departure);
        let is_overdue = notice.is_some_and(|notice| notice.is_overdue);
        let keeps_vote = notice.is_some_and(|notice| {
            is_voter
                && notice.departure == Departure::End
                && !profile.is_temporary
                && node.now.since(notice.since) < STOP_TOGETHER
        });
        mutate!(keeps_vote, PassesVotesAtOnce => false);
        let is_found =
            |replicas: &Replicas| replicas.answered().any(|(_, replica)| replica.id == id);
        let is_absent = seat.bound.is_none()
            && node.raft.linked_incarnation(&id).is_none()
            && !node.transport.discovery().is_some_and(is_found);
        Observed {
            id,
            is_voter,
            is_leader,
            health,
            departure,
            keeps_vote,
            is_overdue,
            is_absent,
            priority,
            profile,
        }
    }

    /// Returns `true` if two processes answer probes with this id, so that one is a clone.
    fn is_duplicate(&self, node: Facts<'_>, id: &NodeId) -> bool {
        let is_duplicate =
            node.transport.discovery().is_some_and(|replicas| replicas.duplicate_of(id).is_some());
        mutate!(is_duplicate, PromotesCopy => false);
        is_duplicate
    }

    /// Returns the replicas that this node's own probes have found, and that it could admit.
    pub(super) fn newcomers(&self, node: Facts<'_>, members: &Membership) -> Vec<Newcomer> {
        let Some(replicas) = node.transport.discovery() else { return Vec::new() };
        let name_means_own_cluster = node.transport.is_own_cluster_meant();
        mutate!(name_means_own_cluster, UnlistedLeaderAdmits => true);
        if !name_means_own_cluster {
            return Vec::new();
        }
        let own = node.transport.own_probe();
        let is_compatible = |address: &Address, replica: &Replica| {
            let is_compatible = mismatch(address, replica, &own).is_none();
            mutate!(is_compatible, AdmitsOtherCluster => true);
            is_compatible
        };
        let admissible = replicas.preferred().filter(|(address, replica)| {
            members.member(&replica.id).is_none()
                && !self.departures.contains_key(&replica.id)
                && !replica
                    .introduction
                    .placement
                    .as_ref()
                    .is_some_and(|placement| placement.is_ending)
                && is_compatible(address, replica)
                && !self.is_duplicate(node, &replica.id)
        });
        let newcomer = |(address, replica): (&Address, &Replica)| Newcomer {
            id: replica.id.clone(),
            address: address.clone(),
            profile: super::profile(node, &replica.introduction, node.now.since(replica.probed_at)),
            is_fit: !replica
                .introduction
                .placement
                .as_ref()
                .is_some_and(|placement| placement.waits_for_disk),
            is_fresh: replicas.is_fresh(replica, node.now),
        };
        admissible.map(newcomer).collect()
    }
}
