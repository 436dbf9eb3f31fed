//! What members report to each other for their status: the version of each program, and how far
//! each member lags behind the leader. A member that lags sends its observers away.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use crate::raft::Raft;
use crate::small::SmallMap;
use crate::transport::{Service, Transport};
use crate::types::{Instant, NodeId, ProgramVersion, Term};

/// How often a leader checks the lags.
pub(in crate::engine) const LAG_INTERVAL: Duration = Duration::from_secs(1);

/// The members that have not caught up, each with the number of committed entries that it lacks, if
/// the leader knows it.
type Lags = Vec<(NodeId, Option<u64>)>;

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct PeerFacts {
    /// The versions of linked members.
    versions: SmallMap<NodeId, ProgramVersion>,
    /// The term of the report in `lags`.
    lags_term: Term,
    /// The last report of a leader, which may be this node. A cluster whose members keep up has no
    /// reports.
    lags: Lags,
    /// When the lags are next checked.
    next_check_at: Instant,
}

impl PeerFacts {
    pub(in crate::engine) fn record_version(&mut self, peer: &NodeId, version: [u16; 3]) {
        self.versions.insert(peer.clone(), ProgramVersion(version));
    }

    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.versions.remove(peer);
    }

    /// Returns the version of a linked member.
    pub(in crate::engine) fn version_of(&self, peer: &NodeId) -> Option<String> {
        self.versions.get(peer).map(ToString::to_string)
    }

    /// Returns `true` if it is time to check the lags, and then schedules the next check.
    #[inline]
    pub(in crate::engine) fn take_due_check(&mut self, now: Instant) -> bool {
        let is_due = now >= self.next_check_at;
        if is_due {
            self.next_check_at = now + LAG_INTERVAL;
        }
        is_due
    }

    /// Sends the lags to all members, if this node leads and they have changed.
    pub(in crate::engine) fn report_lags(&mut self, raft: &Raft, transport: &mut Transport) {
        let Some(lags) = raft.lags() else { return };
        if lags == self.lags_of_term(raft) {
            return;
        }
        transport.send_to_all(|| Service::Lags { lags: lags.clone() });
        self.record_lags(lags, raft);
    }

    /// Repeats the last report for a newly linked member, if this node leads.
    pub(in crate::engine) fn link_up(&self, peer: &NodeId, raft: &Raft, transport: &mut Transport) {
        if raft.is_leader() && self.lags_term == raft.term() {
            transport.send_service(peer, Service::Lags { lags: self.lags.clone() }, &[]);
        }
    }

    /// Stores a report of the current leader.
    pub(in crate::engine) fn record_lags(&mut self, lags: Lags, raft: &Raft) {
        self.lags_term = raft.term();
        self.lags = lags;
    }

    /// Returns the last report if it is of the current term, and otherwise no lags.
    fn lags_of_term(&self, raft: &Raft) -> &[(NodeId, Option<u64>)] {
        if self.lags_term == raft.term() { &self.lags } else { &[] }
    }

    /// Returns whether the leader has reported that a member does not keep up; `None` without a
    /// leader.
    pub(in crate::engine) fn is_lagging(&self, member: &NodeId, raft: &Raft) -> Option<bool> {
        raft.leader()?;
        Some(self.lags_of_term(raft).iter().any(|(id, lag)| id == member && lag.is_some()))
    }

    /// Returns how many committed entries a member lacks, as far as the leader has reported it.
    pub(in crate::engine) fn lag_of(
        &self,
        member: &NodeId,
        raft: &Raft,
        transport: &Transport,
    ) -> Option<u64> {
        let own_lags = raft.lags();
        let is_leader_linked = transport.is_linked(raft.leader()?);
        let lags = match own_lags.as_deref() {
            Some(lags) => lags,
            None if is_leader_linked => self.lags_of_term(raft),
            None => return None,
        };
        lags.iter().find(|(id, _)| id == member).map_or(Some(0), |(_, lag)| *lag)
    }
}
