//! The quota: the maximum size of the state, in bytes.
//!
//! 1. A member can have a quota of its own, and reports it to the others (`quota/reports.rs`). The
//!    smallest one is the quota of the cluster.
//! 2. The leader refuses writes that would exceed the quota of the cluster (`quota/admission.rs`).
//! 3. A node that is short of memory *lowers* its quota for a while (`memory.rs`).
//! 4. A node without a configured quota derives one from its memory: at its start, and when the
//!    memory changes (`quota/choice.rs`).

mod admission;
mod choice;
mod reports;

use crate::config::Limits;
use crate::raft::Raft;
use crate::small::SmallMap;
use crate::transport::Transport;
use crate::types::{EntryId, Instant, NodeId};
pub(in crate::engine) use admission::OverQuota;
use choice::Choice;
use reports::PeerLimits;

/// A node never lowers its quota below 5/8 of the unlowered one. Its quota limits the whole
/// cluster, so one starved member must not take all room away.
const MIN_LOWERED_EIGHTHS: usize = 5;

/// The quotas that a node knows: its own, those of its peers, and that of the cluster.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Quota {
    /// The quota of this node, without any lowering.
    unlowered: OwnQuota,
    /// What this node has chosen at its start, unless its quota is configured.
    choice: Option<Choice>,
    /// The quota in force while memory is short (`memory.rs`).
    lowered: Option<usize>,
    /// The size limit of this node's log in memory. It is no part of the quota, but is reported in
    /// the same message.
    log_bytes: usize,
    /// The last report of each peer.
    peers: SmallMap<NodeId, PeerLimits>,
    /// The quota of the cluster, which is the smallest quota of any member, and that member.
    smallest: Option<(usize, NodeId)>,
    /// The membership entry for which `smallest` is valid. `None` makes the next `refresh` compute
    /// it again: after a change of any quota, and while a report may expire.
    smallest_valid_for: Option<EntryId>,
}

#[derive(Clone, Copy, Debug, Hash)]
enum OwnQuota {
    /// The state of this node may have any size.
    None,
    /// The node has not read its data yet. It will take the smallest of these sizes that holds the
    /// data (`choice.rs`).
    Undecided([usize; 3]),
    /// The configured or chosen quota.
    Fixed(usize),
}

impl Quota {
    pub(in crate::engine) fn new(limits: &Limits) -> Quota {
        let unlowered = match (limits.state_bytes, limits.default_quotas()) {
            (Some(quota), _) => OwnQuota::Fixed(quota),
            (None, Some(quotas)) => OwnQuota::Undecided(quotas),
            (None, None) => OwnQuota::None,
        };
        Quota {
            unlowered,
            choice: None,
            lowered: None,
            log_bytes: limits.log_bytes,
            peers: SmallMap::new(),
            smallest: None,
            smallest_valid_for: None,
        }
    }

    /// Returns this node's quota in force, which is lowered if memory is short. `None` if it is
    /// unlimited, or not chosen yet.
    pub(in crate::engine) fn in_force(&self) -> Option<usize> {
        if let OwnQuota::Fixed(quota) = self.unlowered {
            self.lowered.or(Some(quota))
        } else {
            None
        }
    }

    /// Returns the lowered quota of this node, while memory is short.
    pub(in crate::engine) fn lowered(&self) -> Option<usize> {
        self.lowered
    }

    /// Lowers the quota of this node towards `bytes`, or restores it if `bytes` is `None`.
    pub(in crate::engine) fn lower_to(&mut self, bytes: Option<usize>, transport: &mut Transport) {
        let OwnQuota::Fixed(quota) = self.unlowered else { return };
        let min = quota / 8 * MIN_LOWERED_EIGHTHS;
        // A lowered quota does not rise again until it is restored.
        let max = self.lowered.unwrap_or(quota);
        let lowered = bytes.map(|bytes| bytes.clamp(min, max));
        if lowered != self.lowered {
            self.lowered = lowered;
            self.smallest_valid_for = None;
            transport.send_to_all(|| self.report());
        }
    }

    /// Returns the quota of the cluster.
    pub(in crate::engine) fn of_cluster(&self) -> Option<usize> {
        self.smallest.as_ref().map(|(quota, _)| *quota)
    }

    /// Recomputes the quota of the cluster if reports or members have changed.
    #[inline]
    pub(in crate::engine) fn refresh(
        &mut self,
        own_id: &NodeId,
        now: Instant,
        raft: &Raft,
        transport: &Transport,
    ) {
        if self.smallest_valid_for != Some(raft.configuration().entry()) {
            self.find_smallest(own_id, now, raft, transport);
        }
    }

    #[cold]
    fn find_smallest(&mut self, own_id: &NodeId, now: Instant, raft: &Raft, transport: &Transport) {
        let members = raft.configuration();
        // Forget expired reports, and those of former members. A linked node may be about to become
        // a member.
        self.peers.retain(|peer, reported| {
            reported.expires_at.is_none_or(|at| now < at)
                && (members.has_member(peer) || transport.is_linked(peer))
        });
        let quotas = self.peers.iter().map(|(peer, reported)| (reported.quota, peer));
        let quotas = quotas.chain(self.in_force().map(|quota| (quota, own_id)));
        self.smallest = quotas
            .filter(|(_, node)| members.has_member(node))
            .min()
            .map(|(quota, node)| (quota, node.clone()));
        // While a report may expire, `smallest_valid_for` stays `None`, so that each refresh looks
        // again.
        let has_expiring_report = self.peers.values().any(|reported| reported.expires_at.is_some());
        self.smallest_valid_for = (!has_expiring_report).then(|| members.entry());
    }
}
