//! The quota: the maximum size of the state, in bytes.
//!
//! 1. Each member has its own quota, and reports it on each link. The smallest one counts. The quota of a member that is down still
//!    counts for the nodes that have received it. But a quota that is lowered for lack of memory ends with its link.
//! 2. Only the leader checks, before it appends a write, and it assumes that all entries before that write take effect. Applying an
//!    entry ignores quotas, so members with different quotas reach the same state.
//! 3. A full store has to be able to clean itself up, and to hand out locks (keys with a reserved prefix). So there is a *reserve* of an
//!    eighth above the quota:
//!
//!    | A write that | is accepted if |
//!    |---|---|
//!    | adds nothing | always |
//!    | adds keys, or makes values longer | the state stays within the quota |
//!    | adds only times to live | the state stays within quota and reserve |
//!    | adds only locks | the state stays within quota and reserve, or all locks together stay within an eighth of the quota |
//!    | frees as much as it adds | the state without its locks is within quota and reserve |
//!
//! 4. A node without a configured quota takes the smallest of three fixed quotas that its stored data fits into: the default, or one of
//!    two higher ones. So a node that had no quota before an upgrade keeps working, and a restart does not raise the quota again.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use crate::io::Event;
use crate::kv::{Growth, Machine};
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::small::SmallMap;
use crate::transport::{Service, Transport};
use crate::types::{Content, EntryId, Incarnation, Instant, Level, Limits, MemberStatus, NodeId, Refusal};

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Quota {
    own: OwnQuota,
    /// The quota in force while memory is short (`memory.rs`).
    lowered: Option<usize>,
    /// The `logBytes` of this node, which it reports with its quota.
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
    None,
    /// The default quota and the two higher ones (rule 4). The choice among them waits until the node has its data.
    Undecided([usize; 3]),
    /// The configured or chosen quota.
    Fixed(usize),
}

/// The limits that a peer has reported.
#[derive(Clone, Debug, Hash)]
struct Reported {
    /// The quota in force, which may be lowered for lack of memory.
    quota: usize,
    /// The highest quota that the peer has reported on its present link, which is its quota without any lowering. `None` if it has
    /// reported nothing on that link, or has no link.
    highest_on_link: Option<usize>,
    log_bytes: usize,
    /// The peer has a new link, and may have restarted without a quota. The report ends at this time unless it is repeated.
    ends_at: Option<Instant>,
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

    /// Returns the quota of this node.
    pub(in crate::engine) fn own(&self) -> Option<usize> {
        if let OwnQuota::Fixed(quota) = self.own { self.lowered.or(Some(quota)) } else { None }
    }

    /// Returns the lowered quota of this node, while memory is short.
    pub(in crate::engine) fn lowered(&self) -> Option<usize> {
        self.lowered
    }

    /// Lowers the quota of this node, or restores it if `bytes` is `None`.
    pub(in crate::engine) fn lower_to(&mut self, bytes: Option<usize>, transport: &mut Transport) {
        let OwnQuota::Fixed(quota) = self.own else { return };
        // Never below five eighths: half of the quota, and an eighth for the writes in progress.
        let min = quota / 8 * 5;
        // A lowered quota does not rise again until it is restored.
        let max = self.lowered.unwrap_or(quota);
        let lowered = bytes.map(|bytes| bytes.clamp(min, max));
        if lowered != self.lowered {
            self.lowered = lowered;
            self.computed_for = None;
            transport.send_to_all(|| self.report());
        }
    }

    /// Returns the quota of a peer.
    pub(in crate::engine) fn of(&self, peer: &NodeId) -> Option<usize> {
        self.peers.get(peer).map(|reported| reported.quota)
    }

    /// Returns the `logBytes` of a peer.
    pub(in crate::engine) fn log_bytes_of(&self, peer: &NodeId) -> Option<usize> {
        self.peers.get(peer).map(|reported| reported.log_bytes)
    }

    /// Returns the quota of the cluster.
    pub(in crate::engine) fn of_cluster(&self) -> Option<usize> {
        self.smallest.as_ref().map(|(quota, _)| *quota)
    }

    /// Returns `true` until this member has chosen its quota.
    pub(in crate::engine) fn is_undecided(&self) -> bool {
        matches!(self.own, OwnQuota::Undecided(_))
    }

    /// Chooses the quota of this member once it has applied what it had stored, and reports the quota to the other members.
    #[cold]
    pub(in crate::engine) fn choose(
        &mut self,
        incarnation: Incarnation,
        raft: &Raft,
        kv: &Machine,
        transport: &mut Transport,
    ) -> Option<Event> {
        let OwnQuota::Undecided(quotas @ [default, .., highest]) = self.own else { return None };
        if kv.applied() < raft.last_restored().min(raft.log().last().index) {
            return None;
        }
        let used = kv.bytes();
        // Quotas came with the release that introduced `Level::Three`, and an incarnation shows which release created the directory.
        let has_had_quota = incarnation.was_drawn_with(Level::Three);
        let bytes_without_locks = used.saturating_sub(kv.lock_bytes());
        let pair_bytes = kv.pair_bytes().saturating_sub(kv.lock_bytes());
        // Under a quota, concurrent batches can push keys and values into the reserve, which is no reason to raise that quota. In an
        // older directory, keys and values above the quota have simply grown, and need a higher one.
        let allows = |quota: &usize| {
            bytes_without_locks <= with_reserve(*quota) && (pair_bytes <= *quota || has_had_quota)
        };
        let quota = quotas.into_iter().find(allows).unwrap_or(highest);
        self.own = OwnQuota::Fixed(quota);
        self.computed_for = None;
        transport.send_to_all(|| self.report());
        (quota > default).then_some(Event::QuotaRaised { used, default, quota })
    }

    fn report(&self) -> Service {
        Service::Limits { quota: self.own().map(|quota| quota as u64), log_bytes: self.log_bytes as u64 }
    }

    /// Reports the quota to a newly linked peer. The peer's previous report expires after `wait`, unless it
    /// is repeated.
    pub(in crate::engine) fn link_up(
        &mut self,
        peer: &NodeId,
        now: Instant,
        wait: Duration,
        transport: &mut Transport,
    ) {
        // The new link may replace an old one.
        self.link_down(peer);
        // The quota without its lowering goes first: the peer keeps the highest report, and returns to it when the link ends.
        if let (OwnQuota::Fixed(quota), Some(_)) = (self.own, self.lowered) {
            transport.send_service(
                peer,
                Service::Limits { quota: Some(quota as u64), log_bytes: self.log_bytes as u64 },
                &[],
            );
        }
        if !matches!(self.own, OwnQuota::None) {
            transport.send_service(peer, self.report(), &[]);
        }
        if let Some(reported) = self.peers.get_mut(peer) {
            reported.ends_at.get_or_insert(now + wait);
            self.computed_for = None;
        }
    }

    /// Restores the quota of a peer, since a lowered quota ends with its link.
    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        if let Some(reported) = self.peers.get_mut(peer) {
            reported.quota = reported.highest_on_link.take().unwrap_or(reported.quota);
            self.computed_for = None;
        }
    }

    /// Returns the peer that lowers the quota of the cluster, if one does, and a description.
    pub(in crate::engine) fn trouble(&self) -> Option<(NodeId, String)> {
        let (quota, peer) = self.smallest.as_ref()?;
        let highest_on_link =
            self.peers.get(peer)?.highest_on_link.filter(|highest_on_link| highest_on_link > quota)?;
        let [from, to] = [highest_on_link, *quota].map(|bytes| bytes >> 20);
        Some((
            peer.clone(),
            format!(
                "{peer} is short of memory, and has lowered its quota from {from} to {to} MiB: give it more memory, or stop it"
            ),
        ))
    }

    /// Handles the report of a peer. `quota` is `None` while the peer has not chosen one; its earlier quota then stays.
    pub(in crate::engine) fn receive(&mut self, from: &NodeId, quota: Option<u64>, log_bytes: u64) {
        let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
        let highest_on_link =
            quota.map(size).max(self.peers.get(from).and_then(|reported| reported.highest_on_link));
        if let Some(quota) = quota.map(size).or(self.of(from)) {
            self.peers.insert(
                from.clone(),
                Reported { quota, highest_on_link, log_bytes: size(log_bytes), ends_at: None },
            );
            self.computed_for = None;
        }
    }

    /// On an observer, a node outside the membership: adopts the quotas in the status of the member that feeds it.
    /// They replace all quotas that no present link has reported.
    pub(in crate::engine) fn adopt_from_status(&mut self, members: &[MemberStatus], own: &NodeId) {
        self.peers.retain(|_, reported| reported.highest_on_link.is_some());
        for member in members.iter().filter(|member| member.node_id != *own) {
            let Some(quota) = member.quota_bytes else { continue };
            let reported =
                Reported { quota, highest_on_link: None, log_bytes: self.log_bytes, ends_at: None };
            self.peers.entry(member.node_id.clone()).or_insert(reported);
        }
        self.computed_for = None;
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
        // A linked node may be about to become a member.
        self.peers.retain(|peer, reported| {
            reported.ends_at.is_none_or(|at| now < at)
                && (members.has_name(peer) || transport.is_linked(peer))
        });
        let all = self.peers.iter().map(|(peer, reported)| (reported.quota, peer));
        let all = all.chain(self.own().map(|quota| (quota, own)));
        self.smallest =
            all.filter(|(_, node)| members.has_name(node)).min().map(|(quota, node)| (quota, node.clone()));
        let awaits_report = self.peers.values().any(|reported| reported.ends_at.is_some());
        self.computed_for = (!awaits_report).then(|| members.entry());
    }

    /// Returns an error if a leader must not append a write.
    #[inline]
    pub(in crate::engine) fn check(
        &self,
        content: &Content,
        raft: &Raft,
        kv: &Machine,
    ) -> Result<(), OverQuota> {
        let Some((quota, member)) = &self.smallest else { return Ok(()) };
        let pending = raft.log().max_unapplied_growth();
        // Far from the quota, no key has to be looked up.
        let fits = kv.bytes() + pending + content.max_growth() <= *quota
            || fits_near_quota(*quota, content, pending, kv);
        mutate!(fits, QuotaIgnored => true);
        if fits {
            Ok(())
        } else {
            Err(OverQuota { used: kv.bytes() as u64, quota: *quota as u64, member: member.clone() })
        }
    }
}

/// Returns a quota plus its reserve of an eighth.
fn with_reserve(quota: usize) -> usize {
    quota.saturating_add(quota / 8)
}

/// Returns `true` if the table of rule 3 accepts a write. The entries before the write add at most `pending` bytes.
#[cold]
fn fits_near_quota(quota: usize, content: &Content, pending: usize, kv: &Machine) -> bool {
    let Growth { pairs, expiries, locks } = kv.growth(content);
    let growth = pairs + expiries;
    let expected = kv.bytes() + pending;
    let adds_only_ttls = pairs == 0;
    let limit = if adds_only_ttls { with_reserve(quota) } else { quota };
    if growth == 0 || expected + growth <= limit {
        return true;
    }
    let adds_only_locks = locks == growth;
    let is_in_reserve = if adds_only_locks {
        expected + growth <= with_reserve(quota) || kv.lock_bytes() + pending + growth <= quota / 8
    } else {
        // A balanced batch frees as much as it adds, so its growth does not count. Locks have their own eighth.
        expected.saturating_sub(kv.lock_bytes()) <= with_reserve(quota) && kv.is_balanced(content)
    };
    mutate!(is_in_reserve, NoReserve => false);
    is_in_reserve
}

/// A write would take the state above the quota of a member.
#[derive(Clone, Debug)]
pub(in crate::engine) struct OverQuota {
    pub(in crate::engine) used: u64,
    pub(in crate::engine) quota: u64,
    pub(in crate::engine) member: NodeId,
}

impl From<OverQuota> for Refusal {
    fn from(OverQuota { used, quota, member }: OverQuota) -> Refusal {
        Refusal::OutOfMemory { used, quota, member }
    }
}
