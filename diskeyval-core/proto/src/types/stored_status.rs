//! The binary form of a status, for flight recordings and remote clients. `Status` itself
//! serializes for people, and cannot be read back. These types are part of both formats, so later
//! fields are skipped here.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::{
    Certificates, ClusterId, Description, DiscoveryStatus, Incarnation, Index, Latencies,
    MemberRole, MemberStatus, NodeId, RaftRole, RevisionAges, SlowDisks, Standing, Status, Term,
};

#[derive(Serialize, Deserialize)]
#[serde(remote = "Status")]
pub(crate) struct StoredStatus {
    node_id: NodeId,
    incarnation: Incarnation,
    cluster_id: Option<ClusterId>,
    #[serde(with = "StoredStanding")]
    standing: Standing,
    #[serde(with = "StoredRole")]
    role: RaftRole,
    term: Term,
    leader: Option<NodeId>,
    last_index: Index,
    last_term: Term,
    commit_index: Index,
    last_applied: Index,
    keys: usize,
    #[serde(skip)]
    keys_incomplete: bool,
    #[serde(skip)]
    state_bytes: usize,
    #[serde(skip)]
    model_bytes: usize,
    #[serde(skip)]
    memory: Option<crate::types::MemoryUsage>,
    released_index: Index,
    log_bytes: usize,
    #[serde(skip)]
    log_limit: usize,
    level: u16,
    state_hash: u128,
    #[serde(serialize_with = "write_members", deserialize_with = "read_members")]
    members: Vec<MemberStatus>,
    #[serde(skip)]
    observers: Vec<MemberStatus>,
    #[serde(skip)]
    activity: Box<super::Activity>,
    trouble: Option<String>,
    #[serde(skip)]
    certificates: Option<Certificates>,
    #[serde(skip)]
    redis_certificates: Vec<crate::types::CertificateStatus>,
    #[serde(skip)]
    client_certificates: Vec<crate::types::CertificateStatus>,
    #[serde(skip)]
    discovery: Option<DiscoveryStatus>,
    #[serde(skip)]
    latencies: Box<Latencies>,
    #[serde(skip)]
    revision_ages: RevisionAges,
    #[serde(skip)]
    history_after: u64,
    #[serde(skip)]
    callers: Vec<super::Caller>,
    #[serde(skip)]
    sick_members: Vec<(NodeId, String)>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Standing")]
enum StoredStanding {
    Opening,
    Damaged(String),
    Founding(String),
    Waiting(String),
    Removed(String),
    Member,
    Learner,
    Stopping,
    Halted(String),
    /// Flight recordings note it as `Learner`, and observers tell no client their status.
    Observer,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "RaftRole")]
pub(crate) enum StoredRole {
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "MemberRole")]
enum StoredPart {
    Voter,
    Incoming,
    Outgoing,
    Learner,
    Stranger,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "MemberStatus")]
struct StoredMember {
    node_id: NodeId,
    #[serde(with = "StoredPart")]
    part: MemberRole,
    address: String,
    seat: Option<Incarnation>,
    linked: bool,
    trouble: Option<String>,
    disk_full: bool,
    #[serde(skip)]
    quota_bytes: Option<usize>,
    matched: Option<Index>,
    heard: Option<Duration>,
    #[serde(skip)]
    round_trip: Option<Duration>,
    #[serde(skip)]
    version: Option<String>,
    #[serde(skip)]
    lag: Option<u64>,
    #[serde(skip)]
    snapshot_bytes: Option<u64>,
    #[serde(skip)]
    zone: Option<String>,
    #[serde(skip)]
    host_name: Option<String>,
    #[serde(skip)]
    machine: Option<String>,
    #[serde(skip)]
    secrets: Vec<String>,
}

#[derive(Serialize, Deserialize)]
struct Listed(#[serde(with = "StoredMember")] MemberStatus);

fn write_members<S: Serializer>(
    members: &[MemberStatus],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(members.iter().cloned().map(Listed))
}

fn read_members<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<MemberStatus>, D::Error> {
    Ok(Vec::<Listed>::deserialize(deserializer)?.into_iter().map(|member| member.0).collect())
}

/// What a client needs beyond [`StoredStatus`] to find the same problems as its node.
#[derive(Serialize, Deserialize)]
pub(crate) struct StatusSupplement {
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
    pub(crate) fn of(status: &Status) -> StatusSupplement {
        StatusSupplement {
            zones: status.members.iter().map(|member| member.zone.clone()).collect(),
            discovery: status.discovery.clone().map(Discovered),
            slow: status.latencies.slow.clone(),
        }
    }

    pub(crate) fn add_to(self, mut status: Status) -> Status {
        status.members.iter_mut().zip(self.zones).for_each(|(member, zone)| member.zone = zone);
        status.discovery = self.discovery.map(|discovered| discovered.0);
        status.latencies.slow = self.slow;
        status
    }
}

/// What a client needs beyond [`StatusSupplement`] to show hosts, secrets and holders as its node
/// does.
#[derive(Serialize, Deserialize)]
pub(crate) struct ReplicaDetails {
    /// The host name and the secrets, in the order of the members.
    members: Vec<(Option<String>, Vec<String>)>,
    observers: Vec<(NodeId, Description)>,
    are_secrets_settled: bool,
    handovers: alloc::collections::BTreeMap<u64, u64>,
}

impl ReplicaDetails {
    pub(crate) fn of(status: &Status) -> ReplicaDetails {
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

    pub(crate) fn add_to(self, mut status: Status) -> Status {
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
