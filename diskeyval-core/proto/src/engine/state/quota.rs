//! The quota: the maximum size of the state, in bytes.
//!
//! 1. Each member has a quota of its own, and reports it to the others (`quota/reports.rs`). The smallest one is the quota of the cluster.
//! 2. The leader refuses writes that would exceed the quota of the cluster (`quota/admission.rs`).
//! 3. A node that is short of memory *lowers* its quota for a while (`memory.rs`).
//! 4. A node without a configured quota derives three sizes from its memory (`Limits::default_quotas`). The smallest, a quarter of the
//!    memory, is the default. The other two are for data that a release without quotas has stored: at its start, the node takes the
//!    smallest size that holds its data, or else the largest.

mod admission;
mod reports;

use crate::io::Event;
use crate::kv::Machine;
use crate::raft::Raft;
use crate::small::SmallMap;
use crate::transport::Transport;
use crate::types::{EntryId, Incarnation, Instant, Level, Limits, NodeId};
pub(in crate::engine) use admission::OverQuota;
use admission::with_reserve;
use reports::Reported;

/// A quota is never lowered below five eighths: four for the data, and one for writes in progress. So one starved member cannot take
/// all room away from the cluster.
const MIN_LOWERED_EIGHTHS: usize = 5;

/// The quotas that a node knows: its own, those of its peers, and that of the cluster.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Quota {
    own: OwnQuota,
    /// The quota in force while memory is short (`memory.rs`).
    lowered: Option<usize>,
    /// The size limit of this node's log in memory. It is no part of the quota, but is reported in the same message.
    log_bytes: usize,
    /// The last report of each peer.
    peers: SmallMap<NodeId, Reported>,
    /// The quota of the cluster, which is the smallest quota of any member, and that member.
    smallest: Option<(usize, NodeId)>,
    /// The membership entry for which `smallest` was computed. `None`: it has to be computed again.
    computed_for: Option<EntryId>,
}

#[derive(Clone, Copy, Debug, Hash)]
enum OwnQuota {
    /// The state of this node may have any size.
    None,
    /// The default quota and the two higher ones (rule 4). The choice among them waits until the node has its data.
    Undecided([usize; 3]),
    /// The configured or chosen quota.
    Fixed(usize),
}

impl Quota {
    pub(in crate::engine) fn new(limits: &Limits) -> Quota {
        let own = match (limits.state_bytes, limits.default_quotas()) {
            (Some(quota), _) => OwnQuota::Fixed(quota),
            (None, Some(quotas)) => OwnQuota::Undecided(quotas),
            (None, None) => OwnQuota::None,
        };
        Quota {
            own,
            lowered: None,
            log_bytes: limits.log_bytes,
            peers: SmallMap::new(),
            smallest: None,
            computed_for: None,
        }
    }

    /// Returns this node's quota in force, which is lowered if memory is short. `None` if it is unlimited, or not chosen yet.
    pub(in crate::engine) fn own(&self) -> Option<usize> {
        if let OwnQuota::Fixed(quota) = self.own { self.lowered.or(Some(quota)) } else { None }
    }

    /// Returns the lowered quota of this node, while memory is short.
    pub(in crate::engine) fn lowered(&self) -> Option<usize> {
        self.lowered
    }

    /// Lowers the quota of this node towards `bytes`, or restores it if `bytes` is `None`.
    pub(in crate::engine) fn lower_to(&mut self, bytes: Option<usize>, transport: &mut Transport) {
        let OwnQuota::Fixed(quota) = self.own else { return };
        let min = quota / 8 * MIN_LOWERED_EIGHTHS;
        // A lowered quota does not rise again until it is restored.
        let max = self.lowered.unwrap_or(quota);
        let lowered = bytes.map(|bytes| bytes.clamp(min, max));
        if lowered != self.lowered {
            self.lowered = lowered;
            self.computed_for = None;
            transport.send_to_all(|| self.report());
        }
    }

    /// Returns the quota of the cluster.
    pub(in crate::engine) fn of_cluster(&self) -> Option<usize> {
        self.smallest.as_ref().map(|(quota, _)| *quota)
    }

    /// Returns `true` until this member has chosen its quota.
    pub(in crate::engine) fn is_undecided(&self) -> bool {
        matches!(self.own, OwnQuota::Undecided(_))
    }

    /// Chooses the quota of this member once it has applied what it had stored, and reports the quota to the other members
    /// (rule 4). Returns an event if the quota is above the default.
    #[cold]
    pub(in crate::engine) fn choose(
        &mut self,
        incarnation: Incarnation,
        raft: &Raft,
        kv: &Machine,
        transport: &mut Transport,
    ) -> Option<Event> {
        let OwnQuota::Undecided(quotas @ [default, .., highest]) = self.own else { return None };
        let is_replaying = kv.applied() < raft.last_restored().min(raft.log().last().index);
        if is_replaying {
            return None;
        }
        let used = kv.bytes();
        let quota =
            quotas.into_iter().find(|quota| holds_stored_data(*quota, kv, incarnation)).unwrap_or(highest);
        self.own = OwnQuota::Fixed(quota);
        self.computed_for = None;
        transport.send_to_all(|| self.report());
        (quota > default).then_some(Event::QuotaRaised { used, default, quota })
    }

    /// Recomputes the quota of the cluster if reports or members have changed.
    #[inline]
    pub(in crate::engine) fn refresh(
        &mut self,
        own: &NodeId,
        now: Instant,
        raft: &Raft,
        transport: &Transport,
    ) {
        if self.computed_for != Some(raft.configuration().entry()) {
            self.find_smallest(own, now, raft, transport);
        }
    }

    #[cold]
    fn find_smallest(&mut self, own: &NodeId, now: Instant, raft: &Raft, transport: &Transport) {
        let members = raft.configuration();
        // Forget expired reports, and those of former members. A linked node may be about to become a member.
        self.peers.retain(|peer, reported| {
            reported.expires_at.is_none_or(|at| now < at)
                && (members.has_member(peer) || transport.is_linked(peer))
        });
        let quotas = self.peers.iter().map(|(peer, reported)| (reported.quota, peer));
        let quotas = quotas.chain(self.own().map(|quota| (quota, own)));
        self.smallest = quotas
            .filter(|(_, node)| members.has_member(node))
            .min()
            .map(|(quota, node)| (quota, node.clone()));
        // While a report may expire, `computed_for` stays `None`, so that each refresh looks again.
        let has_expiring_report = self.peers.values().any(|reported| reported.expires_at.is_some());
        self.computed_for = (!has_expiring_report).then(|| members.entry());
    }
}

/// Returns `true` if a node that starts with this state can keep to a quota. Locks do not count, since they have room of their own.
fn holds_stored_data(quota: usize, kv: &Machine, incarnation: Incarnation) -> bool {
    let bytes = kv.bytes().saturating_sub(kv.lock_bytes());
    // A full store may have used the reserve above its quota (`admission.rs`). That must not raise the quota at each restart.
    if bytes > with_reserve(quota) {
        return false;
    }
    // The id of the directory shows which release has created it, and quotas came with `Level::Three`.
    if incarnation.was_created_by_release_with(Level::Three) {
        return true;
    }
    // An older directory has grown without a quota. Only its times to live may use the reserve, not its keys and values.
    let bytes_of_keys_and_values = kv.pair_bytes().saturating_sub(kv.lock_bytes());
    bytes_of_keys_and_values <= quota
}
