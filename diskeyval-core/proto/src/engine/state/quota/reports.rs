//! The reports by which members tell each other their quotas.
//!
//! 1. A node that has a quota reports it on each new link, and after each change. Until it has
//!    chosen its quota, its report names none.
//! 2. A node remembers the quota of a peer that is down, since that peer has to hold the data when
//!    it returns. But it forgets a temporary lowering when the link closes: a dead peer could never
//!    report the end of the lowering.
//! 3. A report does not say whether it is lowered. So on a new link, a node reports its unlowered
//!    quota first, and the peer takes the highest report on a link for the unlowered one.
//! 4. When its unlowered quota changes, a node first reports none, as at its start. The peer then
//!    forgets that highest report.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use super::{OwnQuota, Quota};
use crate::transport::{Service, Transport};
use crate::types::{Instant, MemberStatus, NodeId};

/// The limits that a peer has reported.
#[derive(Clone, Debug, Hash)]
pub(super) struct PeerLimits {
    /// The quota in force, which may be lowered for lack of memory.
    pub(super) quota: usize,
    /// Whether the peer has reported a quota on a link that is still open.
    link: ReportLink,
    /// The size limit of the peer's log in memory.
    log_bytes: usize,
    /// When this report is dropped, unless it is repeated. Set on a new link, since the peer may
    /// have restarted without a quota.
    pub(super) expires_at: Option<Instant>,
}

/// The link on which a peer has reported its quota.
#[derive(Clone, Copy, Debug, Hash)]
enum ReportLink {
    /// That link has closed, or the peer has not named its present quota on it.
    Closed,
    /// The highest report on an open link is the quota without any lowering (rule 3).
    Open { unlowered_quota: usize },
}

impl Quota {
    /// Returns the quota of a peer.
    pub(in crate::engine) fn of_peer(&self, peer: &NodeId) -> Option<usize> {
        self.peers.get(peer).map(|reported| reported.quota)
    }

    /// Returns the size limit of a peer's log, to name in the error when that peer refuses a write.
    pub(in crate::engine) fn log_bytes_of(&self, peer: &NodeId) -> Option<usize> {
        self.peers.get(peer).map(|reported| reported.log_bytes)
    }

    /// Returns the message with the limits of this node.
    pub(super) fn report(&self) -> Service {
        Service::Limits {
            quota: self.in_force().map(|quota| quota as u64),
            log_bytes: self.log_bytes as u64,
        }
    }

    /// Reports a new unlowered quota to all members (rule 4).
    pub(super) fn report_anew(&self, transport: &mut Transport) {
        transport.send_to_all(|| Service::Limits { quota: None, log_bytes: self.log_bytes as u64 });
        transport.send_to_all(|| self.report());
    }

    /// Reports the quota to a newly linked peer. The peer's previous report expires unless it is
    /// repeated in time.
    pub(in crate::engine) fn link_up(
        &mut self,
        peer: &NodeId,
        now: Instant,
        report_expires_after: Duration,
        transport: &mut Transport,
    ) {
        // The new link may replace an old one.
        self.link_down(peer);
        // The unlowered quota goes first (rule 3).
        if let (OwnQuota::Fixed(quota), Some(_)) = (self.unlowered, self.lowered) {
            transport.send_service(
                peer,
                Service::Limits { quota: Some(quota as u64), log_bytes: self.log_bytes as u64 },
                &[],
            );
        }
        if !matches!(self.unlowered, OwnQuota::None) {
            transport.send_service(peer, self.report(), &[]);
        }
        if let Some(reported) = self.peers.get_mut(peer) {
            reported.expires_at.get_or_insert(now + report_expires_after);
            self.smallest_valid_for = None;
        }
    }

    /// Forgets that a peer has lowered its quota (rule 2).
    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        if let Some(reported) = self.peers.get_mut(peer) {
            if let ReportLink::Open { unlowered_quota } = reported.link {
                reported.quota = unlowered_quota;
            }
            reported.link = ReportLink::Closed;
            self.smallest_valid_for = None;
        }
    }

    /// Returns the peer that lowers the quota of the cluster, if one does, and a description.
    pub(in crate::engine) fn trouble(&self) -> Option<(NodeId, String)> {
        let (quota, peer) = self.smallest.as_ref()?;
        let ReportLink::Open { unlowered_quota } = self.peers.get(peer)?.link else { return None };
        if unlowered_quota <= *quota {
            return None;
        }
        let [from, to] = [unlowered_quota, *quota].map(|bytes| bytes >> 20);
        Some((
            peer.clone(),
            format!(
                "{peer} is short of memory, and has lowered its quota from {from} to {to} MiB: \
                 give it more memory, or stop it"
            ),
        ))
    }

    /// Handles the report of a peer. `quota` is `None` while the peer has not chosen one; its
    /// earlier quota then stays.
    pub(in crate::engine) fn receive(&mut self, from: &NodeId, quota: Option<u64>, log_bytes: u64) {
        let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
        let previous = self.peers.get(from);
        let (quota, link) = match (quota.map(size), previous) {
            (None, None) => return,
            (None, Some(previous)) => (previous.quota, ReportLink::Closed),
            (Some(quota), Some(PeerLimits { link: ReportLink::Open { unlowered_quota }, .. })) => {
                (quota, ReportLink::Open { unlowered_quota: quota.max(*unlowered_quota) })
            }
            (Some(quota), _) => (quota, ReportLink::Open { unlowered_quota: quota }),
        };
        let reported = PeerLimits { quota, link, log_bytes: size(log_bytes), expires_at: None };
        self.peers.insert(from.clone(), reported);
        self.smallest_valid_for = None;
    }

    /// On an observer, a node outside the membership: adopts the quotas in the status of the member
    /// that feeds it. They replace all quotas that no present link has reported.
    pub(in crate::engine) fn adopt_from_status(&mut self, members: &[MemberStatus], own: &NodeId) {
        self.peers.retain(|_, reported| matches!(reported.link, ReportLink::Open { .. }));
        for member in members.iter().filter(|member| member.node_id != *own) {
            let Some(quota) = member.quota_bytes else { continue };
            // A status has no limit of the log, so the own limit stands in for it.
            let reported = PeerLimits {
                quota,
                link: ReportLink::Closed,
                log_bytes: self.log_bytes,
                expires_at: None,
            };
            self.peers.entry(member.node_id.clone()).or_insert(reported);
        }
        self.smallest_valid_for = None;
    }
}
