//! The status of a node in a flight recording. `Status` itself serializes for people, and cannot be read back.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::{
    Certificates, ClusterId, Incarnation, Index, Latencies, MemberStatus, NodeId, Part, RoleName, Standing,
    Status, Term,
};

/// The status of a node, and its load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StatusNote {
    /// The status, without certificates. Its `state_hash` is 0, except in recordings of 0.1.2.
    #[serde(with = "StoredStatus")]
    pub status: Status,
    /// The time since the status before, in microseconds.
    pub period: u64,
    /// How much of it the node has spent in turns.
    pub busy: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Status")]
struct StoredStatus {
    node_id: NodeId,
    incarnation: Incarnation,
    cluster_id: Option<ClusterId>,
    #[serde(with = "StoredStanding")]
    standing: Standing,
    #[serde(with = "Role")]
    role: RoleName,
    term: Term,
    leader: Option<NodeId>,
    last_index: Index,
    last_term: Term,
    commit_index: Index,
    last_applied: Index,
    keys: usize,
    #[serde(skip)]
    state_bytes: usize,
    released_index: Index,
    log_bytes: usize,
    #[serde(skip)]
    log_limit: usize,
    level: u16,
    state_hash: u128,
    #[serde(serialize_with = "write_members", deserialize_with = "read_members")]
    members: Vec<MemberStatus>,
    trouble: Option<String>,
    #[serde(skip)]
    certificates: Option<Certificates>,
    #[serde(skip)]
    redis_certificates: Vec<crate::types::CertificateStatus>,
    #[serde(skip)]
    discovery: Option<crate::types::DiscoveryStatus>,
    #[serde(skip)]
    latencies: Box<Latencies>,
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
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "RoleName")]
pub(super) enum Role {
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Part")]
enum StoredPart {
    Voter,
    Coming,
    Going,
    Learner,
    Stranger,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "MemberStatus")]
struct StoredMember {
    node_id: NodeId,
    #[serde(with = "StoredPart")]
    part: Part,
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
    version: Option<String>,
    #[serde(skip)]
    lag: Option<u64>,
}

#[derive(Serialize, Deserialize)]
struct Listed(#[serde(with = "StoredMember")] MemberStatus);

fn write_members<S: Serializer>(members: &[MemberStatus], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(members.iter().cloned().map(Listed))
}

fn read_members<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<MemberStatus>, D::Error> {
    Ok(Vec::<Listed>::deserialize(deserializer)?.into_iter().map(|member| member.0).collect())
}
