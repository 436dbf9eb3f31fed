//! The quota: the maximum size of the state, in bytes.
//!
//! 1. Each member has a quota of its own, and reports it to the others (`quota/reports.rs`). The smallest one is the quota of the cluster.
//! 2. The leader refuses writes that would exceed the quota of the cluster (`quota/admission.rs`).
//! 3. A node that is short of memory *lowers* its quota for a while (`memory.rs`).
//! 4. A node without a configured quota has a default of a quarter of its memory. If its stored data does not fit that at the start, for
//!    example after an upgrade from a release without quotas, it takes a higher quota: what log and buffers leave (at least 3/8 of the
//!    memory), or else 7/8 of the memory. `Limits::default_quotas` computes the three.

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

/// A node never lowers its quota below 5/8 of the normal value. Its quota limits the whole cluster, so one starved member must not take
/// all room away: half of the quota stays, and an eighth for writes in progress.
const MIN_LOWERED_EIGHTHS: usize = 5;

/// The quotas that a node knows: its own, those of its peers, and that of the cluster.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Quota {
    /// The quota of this node, without any lowering.
    normal: OwnQuota,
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
        let normal = match (limits.state_bytes, limits.default_quotas()) {
            (Some(quota), _) => OwnQuota::Fixed(quota),
            (None, Some(quotas)) => OwnQuota::Undecided(quotas),
            (None, None) => OwnQuota::None,
        };
        Quota {
            normal,
            lowered: None,
            log_bytes: limits.log_bytes,
            peers: SmallMap::new(),
            smallest: None,
            computed_for: None,
        }
    }

    /// Returns this node's quota in force, which is lowered if memory is short. `None` if it is unlimited, or not chosen yet.
    pub(in crate::engine) fn in_force(&self) -> Option<usize> {
        if let OwnQuota::Fixed(quota) = self.normal { self.lowered.or(Some(quota)) } else { None }
    }

    /// Returns the lowered quota of this node, while memory is short.
    pub(in crate::engine) fn lowered(&self) -> Option<usize> {
        self.lowered
    }

    /// Lowers the quota of this node towards `bytes`, or restores it if `bytes` is `None`.
    pub(in crate::engine) fn lower_to(&mut self, bytes: Option<usize>, transport: &mut Transport) {
        let OwnQuota::Fixed(quota) = self.normal else { return };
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
        matches!(self.normal, OwnQuota::Undecided(_))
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
        let OwnQuota::Undecided(quotas @ [default, .., highest]) = self.normal else { return None };
        // The stored data is complete once the entries that were read at the start are applied.
        let is_replaying = kv.applied() < raft.last_restored().min(raft.log().last().index);
        if is_replaying {
            return None;
        }
        let used = kv.bytes();
        let quota =
            quotas.into_iter().find(|quota| holds_stored_data(*quota, kv, incarnation)).unwrap_or(highest);
        self.normal = OwnQuota::Fixed(quota);
        self.computed_for = None;
        transport.send_to_all(|| self.report());
        (quota > default).then_some(Event::QuotaRaised { used, default, quota })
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
        if self.computed_for != Some(raft.configuration().entry()) {
            self.find_smallest(own_id, now, raft, transport);
        }
    }

    #[cold]
    fn find_smallest(&mut self, own_id: &NodeId, now: Instant, raft: &Raft, transport: &Transport) {
        let members = raft.configuration();
        // Forget expired reports, and those of former members. A linked node may be about to become a member.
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
    if !predates_quotas(incarnation) {
        return true;
    }
    // This directory has never been under a quota. So keys and values above the quota mean that the quota is too small.
    let bytes_of_keys_and_values = kv.pair_bytes().saturating_sub(kv.lock_bytes());
    bytes_of_keys_and_values <= quota
}

/// Returns `true` if a release without quotas has created a directory. The incarnation, the id of the directory, records the feature level
/// of that release, and quotas came with level 3.
fn predates_quotas(incarnation: Incarnation) -> bool {
    !incarnation.was_created_by_release_with(Level::Three)
}
