//! The binary form of a status in flight recordings of version 1, and in the messages of 0.2.0.
//! `Status` itself serializes for people, and cannot be read back. These types are a stored format,
//! so later fields are skipped here.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::{
    Certificates, ClusterId, DiscoveryStatus, Incarnation, Index, Latencies, MemberRole,
    MemberStatus, NodeId, RaftRole, RevisionAges, Standing, Status, Term,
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
pub(crate) enum StoredStanding {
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
pub(crate) enum StoredPart {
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
    has_lost_entries: bool,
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

/// This form has no field for `has_lost_entries`, and stores this trouble in its place.
const LOST_ENTRIES: &str = "its directory was restored from an older copy, or has lost writes, so \
                            it does not count in this term: stop it, move its directory away, and \
                            start it again with an empty one";

fn write_members<S: Serializer>(
    members: &[MemberStatus],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(members.iter().cloned().map(|mut member| {
        if member.has_lost_entries {
            member.trouble = Some(LOST_ENTRIES.into());
        }
        Listed(member)
    }))
}

fn read_members<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<MemberStatus>, D::Error> {
    let members = Vec::deserialize(deserializer)?.into_iter().map(|Listed(member)| MemberStatus {
        has_lost_entries: member.trouble.as_deref() == Some(LOST_ENTRIES),
        ..member
    });
    Ok(members.collect())
}
