//! Status and counters of a node: plain data for people, programs and tests.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use serde::Serialize;

use crate::types::{ClusterId, Incarnation, Index, NodeId, Term};

/// Problem of a node that has lost acknowledged log entries.
pub(crate) const PUT_BACK: &str = "its directory was restored from an older copy, or has lost \
                                   writes, so it does not count in this term: stop it, move its \
                                   directory away, and start it again with an empty one";

/// State of a node at one moment, with what it knows of the other members.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Status {
    /// Id of the node.
    pub node_id: NodeId,
    /// Incarnation of the node: the random id of its stored state.
    #[serde(serialize_with = "as_text")]
    pub incarnation: Incarnation,
    /// Id of the cluster, or `None` before the bootstrap.
    #[serde(serialize_with = "as_optional_text")]
    pub cluster_id: Option<ClusterId>,
    /// State of the node: whether it is an admitted member, and if not, why.
    pub standing: Standing,
    /// Raft role of the node.
    pub role: RaftRole,
    /// Its present term.
    pub term: Term,
    /// Leader of this term, if the node knows one.
    pub leader: Option<NodeId>,
    /// Index of the last entry in its log.
    pub last_index: Index,
    /// Term of that entry.
    pub last_term: Term,
    /// Index of the last entry that it knows to be committed.
    pub commit_index: Index,
    /// Index of the last entry that it has applied.
    pub last_applied: Index,
    /// Number of keys.
    pub keys: usize,
    /// `true` until this process has applied what it had stored, or has got its first copy of the
    /// keys. Local reads may miss any key meanwhile. `false` at a remote client.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub keys_incomplete: bool,
    /// Bytes of the keys and values, as they count for the quota.
    #[doc(alias = "used_memory")]
    pub state_bytes: usize,
    /// Memory that keys, log and history should take. 0 at a remote client.
    #[serde(skip_serializing_if = "is_zero")]
    pub model_bytes: usize,
    /// Memory that the process really takes, if the adapter measures it. `None` at a remote client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<super::MemoryUsage>,
    /// Index of the last entry that was deleted from the log, because a snapshot contains it. 0 if
    /// there is none.
    pub released_index: Index,
    /// Size of the remaining log entries in bytes. A durable node may have most of them only on its
    /// disk.
    pub log_bytes: usize,
    /// The most that the log can have: [`Limits::log_bytes`](crate::Limits::log_bytes), as it was
    /// fitted to the memory.
    pub log_limit: usize,
    /// Level of the log: which kinds of entries it has. A new cluster has 5. Below that, the
    /// cluster can go back to 0.2.0, and has no time.
    pub level: u16,
    /// 128-bit hash of the whole replicated state at `last_applied`. Equal on all members at the
    /// same index.
    #[serde(serialize_with = "as_hex")]
    pub state_hash: u128,
    /// Members as this node knows them, with itself.
    pub members: Vec<MemberStatus>,
    /// The replicas that serve through a member. Each has only its id, address, version, zone, host
    /// name and secrets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub observers: Vec<MemberStatus>,
    /// A problem of this machine, and what to do about it: the disk has no room for the node to
    /// start, is too small for the data or too slow for the election timeout, memory is short, a
    /// file cannot be used, or other members cannot connect to its listen address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<String>,
    /// Expiry dates of certificates. Filled in by the driver; the engine leaves it empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificates: Option<Certificates>,
    /// Expiry dates of the own certificate of the Redis port, and of the CA certificates for its
    /// clients. Filled in by the adapter.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub redis_certificates: Vec<CertificateStatus>,
    /// Expiry dates of the certificates of the connected remote clients: the earliest one for each
    /// name. Filled in by the adapter.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub client_certificates: Vec<CertificateStatus>,
    /// What a node with discovery has found and decided.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discovery: Option<DiscoveryStatus>,
    #[serde(skip)]
    pub(crate) latencies: alloc::boxed::Box<super::Latencies>,
    #[serde(skip)]
    pub(crate) revision_ages: super::RevisionAges,
    /// The history of watches has every update after this revision.
    #[serde(skip)]
    pub(crate) history_after: u64,
    #[serde(skip)]
    pub(crate) callers: Vec<super::Caller>,
    #[serde(skip)]
    pub(crate) activity: alloc::boxed::Box<super::Activity>,
    /// Members whose machines harm the cluster, each with a description.
    #[serde(skip)]
    pub(crate) sick_members: Vec<(NodeId, String)>,
}

/// What a node with [`Discovery`](crate::Discovery) has found and decided, in words for people.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[non_exhaustive]
pub struct DiscoveryStatus {
    /// Each listed address, with the id that has answered there, or why none has.
    pub addresses: Vec<String>,
    /// The latest decisions of this node, the oldest first. The leader decides about members.
    pub decisions: Vec<String>,
    /// What keeps this node from bootstrapping or joining a cluster, or from mending it.
    pub obstacles: Vec<String>,
    /// The number of voters that the cluster shall have.
    pub voters: usize,
    /// Where another cluster answers among the replicas, and what to do. This is one of the
    /// `obstacles`.
    #[serde(rename = "otherCluster", skip_serializing_if = "Option::is_none")]
    pub other_cluster: Option<String>,
}

fn is_zero(bytes: &usize) -> bool {
    *bytes == 0
}

impl Status {
    /// Returns the members, and then the observers.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = &MemberStatus> {
        self.members
            .iter()
            .filter(|member| member.part != MemberRole::Stranger)
            .chain(&self.observers)
    }

    /// Puts a problem of the machine before the present one. That of a slow disk is a kind of its
    /// own, which `latencies` keeps.
    pub(crate) fn add_trouble(&mut self, trouble: &str) {
        let of_disk = self.latencies.slow.trouble();
        self.trouble = Some(match self.trouble.take() {
            Some(other) if Some(&other) != of_disk.as_ref() => alloc::format!("{trouble}; {other}"),
            _ => trouble.into(),
        });
    }

    /// Returns the quota of the cluster in bytes, and the member that has it: the least quota that
    /// this node knows.
    pub fn quota(&self) -> Option<(usize, &NodeId)> {
        let members = self.members.iter().filter(|member| member.part != MemberRole::Stranger);
        members.filter_map(|member| Some((member.quota_bytes?, &member.node_id))).min()
    }
}

/// Expiry dates of the certificates that a node uses and sees.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Certificates {
    /// Certificate of this node.
    pub own: CertificateStatus,
    /// Trusted CA certificates. One that has expired is listed only if the certificate of this node
    /// needs it.
    pub ca: Vec<CertificateStatus>,
    /// Certificates of the connected peers.
    pub peers: Vec<CertificateStatus>,
}

/// Expiry date of a certificate, or of an intermediate that it needs and that ends earlier.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CertificateStatus {
    /// Id of the node, or subject of the CA.
    pub name: String,
    /// Expiry time in seconds since 1970 (UTC).
    pub not_after: u64,
    /// Whole days left, rounded down: 0 on the last day, -1 on the day after.
    pub days_left: i64,
    /// Subject of the intermediate that ends at this time, before the certificate itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub intermediate: Option<String>,
}

/// State of a node: what it is doing, or why it does not serve.
#[doc(alias = "NodeState")]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase", tag = "is", content = "why")]
#[non_exhaustive]
pub enum Standing {
    /// The node is reading its files.
    #[doc(alias = "Starting")]
    Opening,
    /// A file is corrupted: the node does not vote, replicate or serve. The text names the file and
    /// the position.
    #[doc(alias = "corruption")]
    Damaged(String),
    /// The cluster is not bootstrapped yet. The text says what the node waits for.
    #[doc(alias = "bootstrap")]
    Founding(String),
    /// The cluster exists, and this node is not admitted yet: it is new, has lost its data or has
    /// not caught up. The text says what to do.
    #[doc(alias = "not admitted")]
    Waiting(String),
    /// The node was removed from the cluster. The text says what to do.
    Removed(String),
    /// The node is an admitted voter. After a restart, it has applied its admission, or stands for
    /// election.
    #[doc(alias = "admitted")]
    Member,
    /// The node is an admitted learner: it serves reads and writes, and does not vote.
    Learner,
    /// The node is stopping.
    Stopping,
    /// The node has halted because of a fault. The text names it.
    Halted(String),
    /// The cluster has no place for this replica. It serves through a member, which sends it the
    /// committed entries.
    Observer,
}

/// Raft role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum RaftRole {
    /// Follows a leader, or waits for one.
    Follower,
    /// Runs a pre-vote: asks whether it would win an election.
    PreCandidate,
    /// Runs for election.
    Candidate,
    /// Leads.
    Leader,
}

impl fmt::Display for RaftRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RaftRole::Follower => "follower",
            RaftRole::PreCandidate => "pre-candidate",
            RaftRole::Candidate => "candidate",
            RaftRole::Leader => "leader",
        })
    }
}

/// Role of a member in the membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum MemberRole {
    /// Votes and counts for the majority.
    Voter,
    /// New voter during a membership change (joint consensus). It votes, and counts for the
    /// majority of the new voters.
    #[serde(rename = "coming")]
    Incoming,
    /// Old voter that a membership change removes (joint consensus). It votes, and counts for the
    /// majority of the old voters.
    #[serde(rename = "going")]
    Outgoing,
    /// Receives all data and does not vote.
    Learner,
    /// Not a member, as far as this node knows.
    #[doc(alias = "non-member")]
    Stranger,
}

impl MemberRole {
    /// Returns `true` if the member votes: a voter, or a new or old voter during a change.
    pub fn votes(self) -> bool {
        matches!(self, MemberRole::Voter | MemberRole::Incoming | MemberRole::Outgoing)
    }
}

impl fmt::Display for MemberRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            MemberRole::Voter => "voter",
            MemberRole::Incoming => "coming",
            MemberRole::Outgoing => "going",
            MemberRole::Learner => "learner",
            MemberRole::Stranger => "stranger",
        })
    }
}

/// Status of a member, as another member sees it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct MemberStatus {
    /// Id of the member.
    pub node_id: NodeId,
    /// Its role in the membership.
    pub part: MemberRole,
    /// Address of the member in the membership, or else the address at which this node dials it.
    /// Empty if this node knows none and waits for a connection from the member.
    pub address: String,
    /// Incarnation that is admitted under this id, or `None` if none is.
    #[doc(alias = "admitted")]
    #[serde(serialize_with = "as_optional_text")]
    pub seat: Option<Incarnation>,
    /// `true` if this node is connected to the member. Always `true` for the node itself.
    #[doc(alias = "connected")]
    pub linked: bool,
    /// Problem with the member: the last connection error, or the reason why it does not count
    /// although it is connected. `None` if there is none.
    pub trouble: Option<String>,
    /// `true` if its disk is full, as far as this node knows.
    pub disk_full: bool,
    /// It has lost log entries that it had acknowledged. `trouble` says so to people.
    #[serde(skip)]
    pub(crate) has_lost_entries: bool,
    /// Its quota in bytes, if it has reported one. The least quota of the members limits
    /// [`state_bytes`](Status::state_bytes).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<usize>,
    /// Index up to which its log is known to match the leader's. Only on the leader.
    #[doc(alias = "match_index")]
    pub matched: Option<Index>,
    /// Time since its last answer, in JSON as milliseconds. Only on the leader, for other members.
    #[doc(alias = "last_contact")]
    #[serde(rename = "heardMs", serialize_with = "as_millis")]
    pub heard: Option<Duration>,
    /// The last round trip to it, with the time in queues; in JSON as microseconds. A member
    /// measures that every few seconds, while it is connected. `None` at a remote client.
    #[doc(alias = "rtt")]
    #[serde(
        rename = "roundTripUs",
        serialize_with = "as_micros",
        skip_serializing_if = "Option::is_none"
    )]
    pub round_trip: Option<Duration>,
    /// Version of its program, such as `0.2.0`, while it is connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Number of committed entries that it lacks; 0 if it keeps up. Followers learn that from the
    /// leader, within a second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag: Option<u64>,
    /// Bytes that it has received of a snapshot that is on its way. Only on the leader, and on that
    /// member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot_bytes: Option<u64>,
    /// Its [zone](crate::Discovery::zone), if it has told this node one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The [name of its host](crate::Discovery::host_name), if it has told this node one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_name: Option<String>,
    /// Its [machine](crate::Discovery::machine), if it has told this node one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The fingerprints of the [secrets](crate::Secret) that it trusts, if it has told them. The
    /// first one issues its certificate.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<String>,
}

fn as_text<S: serde::Serializer>(
    value: &impl fmt::Display,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

fn as_optional_text<S: serde::Serializer, T: fmt::Display>(
    value: &Option<T>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match value {
        Some(value) => serializer.collect_str(value),
        None => serializer.serialize_none(),
    }
}

fn as_hex<S: serde::Serializer>(value: &u128, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&format_args!("{value:032x}"))
}

fn as_millis<S: serde::Serializer>(
    value: &Option<Duration>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match value {
        Some(span) => serializer.serialize_u64(u64::try_from(span.as_millis()).unwrap_or(u64::MAX)),
        None => serializer.serialize_none(),
    }
}

fn as_micros<S: serde::Serializer>(
    value: &Option<Duration>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    value.map(|span| u64::try_from(span.as_micros()).unwrap_or(u64::MAX)).serialize(serializer)
}

/// Counters decide nothing, so engines that differ only in them have the same hash.
impl core::hash::Hash for Metrics {
    fn hash<H: core::hash::Hasher>(&self, _: &mut H) {}
}

macro_rules! metrics {
    ($($(#[doc = $doc:literal])* $name:ident,)*) => {
        /// Counters of a node since its start. The first seventeen have the names of the npm
        /// package.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
        #[serde(rename_all = "camelCase")]
        #[non_exhaustive]
        pub struct Metrics {
            $($(#[doc = $doc])* pub $name: u64,)*
        }

        impl Metrics {
            /// Returns each counter: its name in snake case, its description and its value.
            pub fn counters(&self) -> impl Iterator<Item = (&'static str, &'static str, u64)> {
                [$((stringify!($name), concat!($($doc),*).trim_ascii_start(), self.$name),)*]
                    .into_iter()
            }

            /// Adds two sets of counters.
            pub(crate) fn plus(self, other: Metrics) -> Metrics {
                Metrics { $($name: self.$name + other.$name,)* }
            }
        }
    };
}

metrics! {
    /// Elections that this node started, without pre-votes.
    elections_started,
    /// Elections that this node won.
    leaderships_won,
    /// Vote requests sent, one for each voter and round, with those of pre-votes.
    request_vote_sent,
    /// Vote requests not sent because the voter was not connected.
    request_vote_failed,
    /// Append messages and heartbeats sent.
    append_entries_sent,
    /// Appends refused because the log of the follower did not match, and heartbeats not sent
    /// because it was not connected.
    append_entries_failed,
    /// Appends repeated from an earlier index because the log of the follower did not match.
    append_entries_retries,
    /// Writes that were requested at this node, including those of Redis clients and renewals of
    /// leases.
    proposals_received,
    /// Writes that ended without an answer: at their time limit, or because the node stopped or
    /// halted.
    proposal_timeouts,
    /// Writes that were committed and answered.
    proposals_committed,
    /// Linearizable and lease reads that were requested at this node, including those of Redis
    /// clients, probes and commands.
    read_barriers_requested,
    /// Linearizable and lease reads that ended without a result.
    read_barriers_failed,
    /// Log entries applied.
    commits_applied,
    /// Flushes of the log that were synced to disk. 0 in memory-only mode.
    persistence_saves,
    /// Writes, syncs and removals of files that failed, for example on a full disk.
    persistence_save_failures,
    /// Read operations at the start.
    persistence_loads,
    /// Corrupted or unreadable files found by the scrub, while the node runs.
    persistence_load_failures,
    /// Bytes of log and snapshots written to disk.
    persistence_bytes_written,
    /// Pre-votes that this node started.
    pre_votes_started,
    /// Times that this node stepped down because no majority answered.
    quorum_lost,
    /// Leadership transfers that this node started as leader.
    transfers_started,
    /// Quorum rounds for reads (ReadIndex) that this node started as leader.
    read_rounds,
    /// Reads, and ReadIndex requests of other nodes, answered by a lease without a quorum round.
    lease_reads,
    /// Writes that ended as `Refused`.
    writes_refused,
    /// Writes that ended as `Unknown`.
    writes_unknown,
    /// Writes sent to a leader again, under the same number.
    write_retries,
    /// Repeated log entries of a write that were not applied again.
    duplicates_skipped,
    /// Connections to other nodes that were established.
    links_up,
    /// Connections to other nodes that were lost or closed.
    links_down,
    /// Connections refused or closed because of the peer's identity or messages, or of a limit.
    links_refused,
    /// Connections refused because of `maxStrangers` or `maxPerIdentity`.
    links_crowded,
    /// Connections closed because no complete hello or frame, nor 16 KiB of one, arrived in time.
    links_silent,
    /// Connections closed because the peer did not read the queued data in time, or more than
    /// `sendBuffer` was queued.
    links_not_reading,
    // Drivers count this and the next five. The engine adds the remote clients that it refuses.
    /// Inbound connections accepted.
    connections_accepted,
    /// Inbound connections refused for lack of room: `maxConnections`, `maxClients`, open files, or
    /// a full Redis port.
    connections_turned_away,
    /// Inbound connections closed during the TLS handshake to make room for newer ones
    /// (`maxStrangers`).
    handshakes_cut,
    /// Inbound connections closed because the TLS handshake took too long.
    handshakes_late,
    /// Inbound connections refused in the TLS handshake or right after it: an invalid certificate,
    /// no TLS, or a client without access. Includes the Redis port, but no connection that ends
    /// before its TLS hello.
    handshakes_refused,
    /// Event readers and callbacks refused because of `maxWatchers`.
    watchers_refused,
    /// Dials that failed.
    dials_failed,
    /// State hashes of other members that this node compared as leader.
    hashes_compared,
    /// Snapshots of its own state that this node has written.
    snapshots_taken,
    /// Snapshots from a leader that this node has installed.
    snapshots_installed,
    /// Chunks of snapshots sent to lagging followers.
    snapshot_pieces_sent,
    /// Backups that the command has saved through this node, or that its program has asked for.
    backups_taken,
    /// Elections that this node won without a leadership transfer.
    failovers_won,
}
