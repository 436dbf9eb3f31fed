//! The status that a node sends to its clients and observers: one JSON object. The receiver ignores
//! a field that it does not know, and takes the default for one that is missing. So a new field
//! needs `#[serde(default)]`, and no new version.
//!
//! The names are part of the wire format. `Status` itself serializes for people, and cannot be read
//! back. Each field is listed, so that a new one needs a decision: a skipped one stays on its node.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::{
    Activity, Caller, CertificateStatus, Certificates, ClusterId, DiscoveryStatus, Incarnation,
    Index, Latencies, MemberRole, MemberStatus, MemoryUsage, NodeId, RaftRole, RevisionAges,
    SlowDisks, Standing, Status, StoredPart, StoredRole, StoredStanding, Term,
};

pub(super) fn encode(status: &Status) -> Bytes {
    #[derive(Serialize)]
    struct Whole<'s>(#[serde(with = "SentStatus")] &'s Status);
    serde_json::to_vec(&Whole(status)).expect("all keys are texts or numbers").into()
}

/// Returns `None` if the bytes are no status.
pub(super) fn decode(bytes: &[u8]) -> Option<Status> {
    #[derive(Deserialize)]
    struct Whole(#[serde(with = "SentStatus")] Status);
    serde_json::from_slice(bytes).ok().map(|Whole(status)| status)
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Status")]
struct SentStatus {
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
    state_bytes: usize,
    released_index: Index,
    log_bytes: usize,
    log_limit: usize,
    level: u16,
    state_hash: u128,
    #[serde(with = "members")]
    members: Vec<MemberStatus>,
    #[serde(default, with = "members")]
    observers: Vec<MemberStatus>,
    trouble: Option<String>,
    #[serde(default, with = "discovery")]
    discovery: Option<DiscoveryStatus>,
    #[serde(default, with = "slow_disks", rename = "slow_disks")]
    latencies: Box<Latencies>,
    #[serde(default, with = "activity")]
    activity: Box<Activity>,
    #[serde(default)]
    revision_ages: RevisionAges,
    #[serde(skip)]
    keys_incomplete: bool,
    #[serde(skip)]
    model_bytes: usize,
    #[serde(skip)]
    memory: Option<MemoryUsage>,
    #[serde(skip)]
    certificates: Option<Certificates>,
    #[serde(skip)]
    redis_certificates: Vec<CertificateStatus>,
    #[serde(skip)]
    client_certificates: Vec<CertificateStatus>,
    #[serde(skip)]
    history_after: u64,
    #[serde(skip)]
    callers: Vec<Caller>,
    #[serde(skip)]
    sick_members: Vec<(NodeId, String)>,
}

/// Every observer gets all replicas every two seconds, so defaults are left out.
#[derive(Serialize, Deserialize)]
#[serde(remote = "MemberStatus")]
struct SentMember {
    node_id: NodeId,
    #[serde(with = "StoredPart")]
    part: MemberRole,
    address: String,
    linked: bool,
    #[serde(skip_serializing_if = "is_default")]
    seat: Option<Incarnation>,
    #[serde(skip_serializing_if = "is_default")]
    trouble: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    has_lost_entries: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    disk_full: bool,
    #[serde(skip_serializing_if = "is_default")]
    quota_bytes: Option<usize>,
    #[serde(skip_serializing_if = "is_default")]
    matched: Option<Index>,
    #[serde(skip_serializing_if = "is_default")]
    heard: Option<Duration>,
    #[serde(skip_serializing_if = "is_default")]
    version: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    lag: Option<u64>,
    #[serde(skip_serializing_if = "is_default")]
    snapshot_bytes: Option<u64>,
    #[serde(skip_serializing_if = "is_default")]
    zone: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    host_name: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    secrets: Vec<String>,
    #[serde(skip)]
    round_trip: Option<Duration>,
    #[serde(skip)]
    machine: Option<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

mod members {
    use super::*;

    #[derive(Serialize, Deserialize)]
    struct Listed(#[serde(with = "SentMember")] MemberStatus);

    pub(super) fn serialize<S: Serializer>(all: &[MemberStatus], to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(all.iter().cloned().map(Listed))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Vec<MemberStatus>, D::Error> {
        Ok(Vec::deserialize(from)?.into_iter().map(|Listed(member)| member).collect())
    }
}

mod discovery {
    use super::*;

    #[derive(Serialize, Deserialize)]
    #[serde(remote = "DiscoveryStatus")]
    struct SentDiscovery {
        addresses: Vec<String>,
        decisions: Vec<String>,
        obstacles: Vec<String>,
        voters: usize,
        other_cluster: Option<String>,
    }

    #[derive(Serialize, Deserialize)]
    struct Present(#[serde(with = "SentDiscovery")] DiscoveryStatus);

    pub(super) fn serialize<S: Serializer>(
        discovery: &Option<DiscoveryStatus>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        discovery.clone().map(Present).serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<DiscoveryStatus>, D::Error> {
        Ok(Option::deserialize(from)?.map(|Present(discovery)| discovery))
    }
}

/// The other latencies name the keys of all callers, so they stay on their node.
mod slow_disks {
    use super::*;

    pub(super) fn serialize<S: Serializer>(all: &Latencies, to: S) -> Result<S::Ok, S::Error> {
        all.slow.serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Box<Latencies>, D::Error> {
        Ok(Latencies { slow: SlowDisks::deserialize(from)?, ..Latencies::default() }.into())
    }
}

mod activity {
    use super::*;

    #[derive(Default, Serialize, Deserialize)]
    #[serde(default)]
    struct SentActivity {
        are_secrets_settled: bool,
        handovers: BTreeMap<u64, u64>,
    }

    pub(super) fn serialize<S: Serializer>(all: &Activity, to: S) -> Result<S::Ok, S::Error> {
        let handovers = all.handovers.clone();
        SentActivity { are_secrets_settled: all.are_secrets_settled, handovers }.serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Box<Activity>, D::Error> {
        let SentActivity { are_secrets_settled, handovers } = SentActivity::deserialize(from)?;
        Ok(Activity { are_secrets_settled, handovers, ..Activity::default() }.into())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::internal::fixtures::node;
    use crate::testkit::id;
    use crate::types::Description;

    /// Returns a status in which each part that travels has a value.
    pub(in crate::transport) fn full_status() -> Status {
        let mut status = node(1);
        let secrets = alloc::vec![String::from("s")];
        let (host_name, zone) = (Some(String::from("h")), Some(String::from("z")));
        status.members[1] = MemberStatus {
            trouble: Some(crate::types::status::PUT_BACK.into()),
            has_lost_entries: true,
            disk_full: true,
            quota_bytes: Some(1),
            heard: Some(Duration::from_micros(2)),
            version: Some("0.3.0".into()),
            lag: Some(3),
            snapshot_bytes: Some(4),
            zone: zone.clone(),
            host_name: host_name.clone(),
            secrets: secrets.clone(),
            ..status.members[1].clone()
        };
        let observer = Description { host_name, zone, secrets, ..Description::default() };
        status.observers.push(observer.into_observer(id("o")));
        status.discovery = Some(DiscoveryStatus {
            addresses: ["a".into()].into(),
            decisions: ["d".into()].into(),
            obstacles: ["o".into()].into(),
            voters: 3,
            other_cluster: Some("c".into()),
        });
        status.latencies.slow.fsync = Some(Duration::from_secs(1));
        status.activity.are_secrets_settled = true;
        status.activity.handovers.insert(5, 6);
        Status { state_hash: u128::MAX, trouble: Some("t".into()), ..status }
    }

    #[test]
    fn a_status_arrives_without_what_stays_on_its_node() {
        let mut sent = full_status();
        sent.activity.directory = Some("/data".into());
        sent.model_bytes = 7;
        assert_eq!(decode(&encode(&sent)), Some(full_status()));
    }

    #[test]
    fn an_unknown_field_is_ignored_and_a_missing_one_has_its_default() {
        let json = br#"{"later":{"a":[1]},"node_id":"n1","incarnation":1,"standing":"Member",
            "role":"Leader","term":2,"last_index":3,"last_term":2,"commit_index":3,"last_applied":3,
            "keys":4,"state_bytes":5,"released_index":0,"log_bytes":6,"log_limit":7,"level":4,
            "state_hash":8,
            "members":[{"node_id":"n1","part":"Voter","address":"h:1","linked":true,"later":1}]}"#;
        let status = decode(json).expect("a status");
        assert_eq!((status.keys, status.discovery, status.observers), (4, None, Vec::new()));
        assert_eq!((&status.members[0].node_id, status.members[0].lag), (&id("n1"), None));
        assert_eq!(decode(b"{}"), None);
    }
}
