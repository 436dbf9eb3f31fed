//! What the engine can ask about the consensus state. Nothing here changes it.

use alloc::vec::Vec;

use crate::raft::common::Common;
use crate::raft::log::Log;
use crate::raft::{ByName, Progress, Raft, Role};
use crate::types::{
    Configuration, Incarnation, Index, Instant, Metrics, NodeId, RaftRole, Seat, Term,
};

impl Raft {
    pub(crate) fn term(&self) -> Term {
        self.common.term()
    }

    pub(crate) fn leader(&self) -> Option<&NodeId> {
        self.common.leader.as_ref()
    }

    pub(crate) fn role(&self) -> RaftRole {
        match &self.role {
            Role::Follower => RaftRole::Follower,
            Role::Candidate(candidate) if candidate.is_pre() => RaftRole::PreCandidate,
            Role::Candidate(_) => RaftRole::Candidate,
            Role::Leader(_) => RaftRole::Leader,
        }
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    pub(crate) fn commit(&self) -> Index {
        self.common.commit()
    }

    pub(crate) fn log(&self) -> &Log {
        &self.common.log
    }

    pub(crate) fn configuration(&self) -> Configuration<'_> {
        self.common.configuration()
    }

    /// Returns `true` if this node belongs to a bootstrapped cluster.
    pub(crate) fn is_bootstrapped(&self) -> bool {
        self.common.is_bootstrapped()
    }

    /// Returns the first voters, if this fixed member is the one that starts a cluster after
    /// `init`, and may do so now.
    pub(crate) fn voters_to_found(&self) -> Option<Vec<Seat>> {
        let Common { known, id, log, .. } = &self.common;
        let founds = known.by_name == ByName::LowestId && known.has_lowest_id(id);
        (founds && log.genesis().is_none()).then(|| self.common.first_voters())
    }

    /// Returns `true` if this node leads, or has recently had contact with its leader.
    pub(crate) fn has_living_leader(&self) -> bool {
        self.common.has_living_leader()
    }

    /// Returns the replication state of a follower, if this node leads.
    pub(crate) fn progress(&self, peer: &NodeId) -> Option<&Progress> {
        match &self.role {
            Role::Leader(leader) => leader.progress(peer),
            Role::Follower | Role::Candidate(_) => None,
        }
    }

    /// Returns the last committed entry that every member has stored, if this node leads.
    pub(crate) fn held_by_all(&self) -> Option<Index> {
        let Role::Leader(leader) = &self.role else { return None };
        let Configuration::Seats(_, members) = self.configuration() else { return None };
        let others =
            members.members().filter(|seat| seat.id != self.common.id && seat.bound.is_some());
        let held = others
            .map(|seat| leader.progress(&seat.id).map_or(Index(0), |progress| progress.matched));
        Some(held.fold(self.common.commit().min(leader.own_matched()), Index::min))
    }

    /// Returns the members that have not caught up, if this node leads. Each has the number of
    /// committed entries that it lacks, unless it has not answered this leader.
    pub(crate) fn lags(&self) -> Option<Vec<(NodeId, Option<u64>)>> {
        let Role::Leader(leader) = &self.role else { return None };
        let Configuration::Seats(_, members) = self.configuration() else { return None };
        let others = members.members().filter(|seat| seat.id != self.common.id);
        let lags = others.filter_map(|seat| {
            let follower = leader.follower(&seat.id);
            let matched =
                follower.filter(|follower| follower.linked || follower.progress.matched > Index(0));
            let lag = matched
                .map(|follower| self.common.commit().0.saturating_sub(follower.progress.matched.0));
            let keeps_up =
                follower.is_some_and(|follower| follower.linked && leader.keeps_up(follower));
            (!keeps_up && lag != Some(0)).then(|| (seat.id.clone(), lag))
        });
        Some(lags.collect())
    }

    /// Returns `true` if this node answers reads by a lease while it leads.
    pub(crate) fn uses_lease_reads(&self) -> bool {
        self.common.settings.lease.is_some()
    }

    /// Returns until when this node can answer reads by its lease, from the state at its commit
    /// index.
    pub(crate) fn lease_until(&self) -> Option<Instant> {
        let Role::Leader(leader) = &self.role else { return None };
        leader.lease_until(&self.common)
    }

    /// Returns `true` if this node leads and the member has lost entries that it had acknowledged.
    pub(crate) fn has_lost_entries(&self, peer: &NodeId) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.has_lost_entries(&self.common, peer))
    }

    /// Returns the replication state of all followers, if this node leads.
    pub(crate) fn followers(&self) -> impl Iterator<Item = (&NodeId, &Progress)> {
        let leader = match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower | Role::Candidate(_) => None,
        };
        leader
            .into_iter()
            .flat_map(|leader| leader.followers())
            .map(|(id, follower)| (id, &follower.progress))
    }

    pub(crate) fn metrics(&self) -> Metrics {
        self.common.metrics
    }

    /// Returns the incarnation of a linked member.
    pub(crate) fn linked_incarnation(&self, peer: &NodeId) -> Option<Incarnation> {
        self.common.peers.links.get(peer).copied()
    }
}
