//! The status that a node of 0.2.0 sends to its clients and observers, and that those understand.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::bounded::bounded;
use crate::transport::Packed;
use crate::types::{
    Description, DiscoveryStatus, MAX_KNOWN, MemberStatus, NodeId, RevisionAges, SlowDisks, Status,
    StoredStatus,
};

/// A list of one status.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct PackedStatus(Packed<(ReplicaDetails, StatusSupplement, NodeStatus)>);

impl PackedStatus {
    pub(super) fn of(status: Status) -> PackedStatus {
        let parts = (ReplicaDetails::of(&status), StatusSupplement::of(&status), status.into());
        PackedStatus(Packed::of(&[parts]))
    }

    pub(in crate::transport) fn unpack(&self) -> Option<Status> {
        let (replicas, supplement, status) = self.0.unpack()?.pop()?;
        Some(replicas.add_to(supplement.add_to(status.into())))
    }

    pub(in crate::transport) fn bytes(&self) -> usize {
        self.0.bytes.len()
    }
}

/// The status of a node, without its certificates and latencies.
#[derive(Serialize, Deserialize)]
struct NodeStatus {
    #[serde(with = "StoredStatus")]
    status: Status,
    state_bytes: usize,
    log_limit: usize,
    /// In the order of the members.
    #[serde(deserialize_with = "bounded::<MAX_KNOWN, _, _>")]
    details: Vec<MemberDetails>,
    revision_ages: RevisionAges,
}

#[derive(Serialize, Deserialize)]
struct MemberDetails {
    quota_bytes: Option<usize>,
    version: Option<String>,
    lag: Option<u64>,
    snapshot_bytes: Option<u64>,
}

impl From<Status> for NodeStatus {
    fn from(mut status: Status) -> NodeStatus {
        status.members.truncate(MAX_KNOWN);
        let details = status.members.iter().cloned().map(|member| {
            let MemberStatus { quota_bytes, version, lag, snapshot_bytes, .. } = member;
            MemberDetails { quota_bytes, version, lag, snapshot_bytes }
        });
        let (details, revision_ages) = (details.collect(), status.revision_ages.clone());
        NodeStatus {
            state_bytes: status.state_bytes,
            log_limit: status.log_limit,
            details,
            revision_ages,
            status,
        }
    }
}

impl From<NodeStatus> for Status {
    fn from(
        NodeStatus { status, state_bytes, log_limit, details, revision_ages }: NodeStatus,
    ) -> Status {
        let members = status.members.into_iter().zip(details).map(|(member, details)| {
            let MemberDetails { quota_bytes, version, lag, snapshot_bytes } = details;
            MemberStatus { quota_bytes, version, lag, snapshot_bytes, ..member }
        });
        Status { members: members.collect(), state_bytes, log_limit, revision_ages, ..status }
    }
}

/// What a client needs beyond [`StoredStatus`] to find the same problems as its node.
#[derive(Serialize, Deserialize)]
struct StatusSupplement {
    /// In the order of the members.
    zones: Vec<Option<String>>,
    discovery: Option<Discovered>,
    slow: SlowDisks,
}

#[derive(Serialize, Deserialize)]
struct Discovered(#[serde(with = "StoredDiscovery")] DiscoveryStatus);

#[derive(Serialize, Deserialize)]
#[serde(remote = "DiscoveryStatus")]
struct StoredDiscovery {
    addresses: Vec<String>,
    decisions: Vec<String>,
    obstacles: Vec<String>,
    voters: usize,
    other_cluster: Option<String>,
}

impl StatusSupplement {
    fn of(status: &Status) -> StatusSupplement {
        StatusSupplement {
            zones: status.members.iter().map(|member| member.zone.clone()).collect(),
            discovery: status.discovery.clone().map(Discovered),
            slow: status.latencies.slow.clone(),
        }
    }

    fn add_to(self, mut status: Status) -> Status {
        status.members.iter_mut().zip(self.zones).for_each(|(member, zone)| member.zone = zone);
        status.discovery = self.discovery.map(|discovered| discovered.0);
        status.latencies.slow = self.slow;
        status
    }
}

/// What a client needs beyond [`StatusSupplement`] to show hosts, secrets and holders as its node
/// does.
#[derive(Serialize, Deserialize)]
struct ReplicaDetails {
    /// The host name and the secrets, in the order of the members.
    members: Vec<(Option<String>, Vec<String>)>,
    observers: Vec<(NodeId, Description)>,
    are_secrets_settled: bool,
    handovers: BTreeMap<u64, u64>,
}

impl ReplicaDetails {
    fn of(status: &Status) -> ReplicaDetails {
        ReplicaDetails {
            members: status
                .members
                .iter()
                .map(|one| (one.host_name.clone(), one.secrets.clone()))
                .collect(),
            observers: status
                .observers
                .iter()
                .map(|one| (one.node_id.clone(), Description::of(one)))
                .collect(),
            are_secrets_settled: status.activity.are_secrets_settled,
            handovers: status.activity.handovers.clone(),
        }
    }

    fn add_to(self, mut status: Status) -> Status {
        status
            .members
            .iter_mut()
            .zip(self.members)
            .for_each(|(member, told)| (member.host_name, member.secrets) = told);
        status.observers =
            self.observers.into_iter().map(|(id, told)| told.into_observer(id)).collect();
        (status.activity.are_secrets_settled, status.activity.handovers) =
            (self.are_secrets_settled, self.handovers);
        status
    }
}
