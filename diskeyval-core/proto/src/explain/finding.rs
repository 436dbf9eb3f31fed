//! The facts that an explanation consists of.

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

#[cfg(doc)]
use crate::types::Status;
use crate::types::{ClusterId, Incarnation, Index, NodeId, RaftRole, Standing, Term};

/// A fact that the statuses show. *Source* names the fields of [`Status`] that it comes from.
///
/// A member is *up* if it is admitted and running according to its own status or, without one, if
/// another node is connected to it. Before the bootstrap, no member needs to be admitted.
#[doc(alias = "diagnosis")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Finding {
    /// No status was given.
    NothingKnown,
    /// The nodes belong to different clusters, which were bootstrapped separately. The other
    /// findings are about the first one. Source: `cluster_id`.
    #[doc(alias = "split brain")]
    Apart {
        /// The clusters and their nodes, the cluster with the most nodes first.
        clusters: Vec<(ClusterId, Vec<NodeId>)>,
    },
    /// There are statuses of several incarnations with the same node id. The other findings use the
    /// admitted one, or else the latest. Source: `node_id`, `incarnation`.
    #[doc(alias = "duplicate")]
    SameName {
        /// The node id.
        node: NodeId,
        /// The incarnations.
        incarnations: Vec<Incarnation>,
    },
    /// Several nodes lead in the same term, which is a bug. Source: `role`, `term`.
    #[doc(alias = "split brain")]
    TwoLeaders {
        /// The term.
        term: Term,
        /// The nodes that lead in it.
        leaders: Vec<NodeId>,
    },
    /// Nodes have different states after the same log entry, which means faulty hardware or a bug.
    /// Source: `last_applied`, `state_hash`.
    Diverged {
        /// Index of the entry.
        at: Index,
        /// The nodes, grouped by state.
        states: Vec<Vec<NodeId>>,
    },
    /// There is a leader, according to its own status or, without one, to that of a follower.
    /// Source: `role`, `leader`, `term`.
    Led {
        /// The leader.
        leader: NodeId,
        /// Its term.
        term: Term,
    },
    /// There is no leader.
    NoLeader,
    /// No problem was found.
    Fine {
        /// The nodes whose statuses say so, if there is none of the leader. Otherwise empty.
        says: Vec<NodeId>,
    },
    /// A node still acts as the leader of an earlier term. Source: `role`, `term`.
    #[doc(alias = "stale leader")]
    Overtaken {
        /// The former leader.
        node: NodeId,
        /// The term in which it leads.
        term: Term,
        /// The latest term of any node.
        latest: Term,
    },
    /// A node follows a former leader, or is in an earlier term. Source: `leader`, `term`.
    FollowsFormer {
        /// The follower.
        node: NodeId,
        /// The leader that it follows.
        leader: NodeId,
        /// The term of the follower.
        term: Term,
    },
    /// Nodes know no leader. Source: `leader`.
    Leaderless {
        /// The nodes.
        nodes: Vec<NodeId>,
    },
    /// Number of members that a node reaches: those that are up and connected to it, in both
    /// directions if they have a status. Reported for a leader that does not reach a majority, and
    /// for a single node without a leader. Source: `members`.
    Reach {
        /// The node.
        node: NodeId,
        /// Number of members that it reaches, with itself.
        reached: usize,
        /// Number of voting members.
        members: usize,
        /// Size of a majority.
        needed: usize,
        /// The members that it does not reach, each with the reason.
        absent: Vec<(NodeId, String)>,
    },
    /// Fewer members are up than a majority. While the voters change, the old and the new ones each
    /// need a majority. Source: `standing`, `incarnation`, `members`.
    #[doc(alias = "quorum")]
    NoMajority {
        /// Number of members that are up.
        up: usize,
        /// Number of voting members.
        members: usize,
        /// Size of a majority.
        needed: usize,
        /// Members that would count again after a restart: admitted, not corrupted, and with the
        /// same incarnation.
        could_return: Vec<NodeId>,
    },
    /// A majority of the members is up, but no node that could lead reaches a majority. Source:
    /// `members`.
    #[doc(alias = "partition")]
    Split {
        /// Number of members that are up.
        up: usize,
        /// Number of voting members.
        members: usize,
        /// Largest number of members that one node reaches, with itself.
        most: usize,
    },
    /// Nodes reach a majority, so one of them can be elected. Source: `members`.
    Electable {
        /// The nodes.
        nodes: Vec<NodeId>,
    },
    /// Nodes are running for election, or for a pre-vote. Source: `role`, `term`.
    #[doc(alias = "candidate")]
    Stand {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// Their role: candidate or pre-candidate.
        role: RaftRole,
        /// Their term.
        term: Term,
    },
    /// Nodes are not connected to a member. Source: `linked`, `trouble` and `heard` of `members`.
    #[doc(alias = "disconnected")]
    Unheard {
        /// The member.
        node: NodeId,
        /// The nodes that are not connected to it, each with the last error and, if known, the time
        /// since the last contact.
        by: Vec<(NodeId, String, Option<Duration>)>,
    },
    /// Only one of two nodes reports that they are connected. Source: `linked` of `members`, on
    /// both sides.
    OneWay {
        /// The node that reports no connection.
        deaf: NodeId,
        /// The node that reports one.
        unheard: NodeId,
        /// The last connection error.
        trouble: String,
    },
    /// A follower is connected, but has not answered the leader for 10 s or more. Source: `heard`
    /// of `members`.
    #[doc(alias = "unresponsive")]
    Silent {
        /// The leader.
        leader: NodeId,
        /// The follower.
        node: NodeId,
        /// Time since its last answer.
        span: Duration,
    },
    /// A node is not running as an admitted member. Source: `standing`.
    #[doc(alias = "not admitted")]
    Standing {
        /// The node.
        node: NodeId,
        /// Its state.
        standing: Standing,
    },
    /// The machine of a node has a problem. Source: `trouble`.
    Trouble {
        /// The node.
        node: NodeId,
        /// The problem, and what to do about it.
        trouble: String,
    },
    /// A node has another incarnation than the one admitted under its id. Source: `incarnation`,
    /// `seat` of `members`.
    AnotherLife {
        /// The node.
        node: NodeId,
        /// Its incarnation.
        incarnation: Incarnation,
        /// The admitted incarnation.
        seat: Incarnation,
    },
    /// A node has lost log entries that it had acknowledged: its directory was restored from a
    /// copy, or lost writes. Source: `trouble` of `members`.
    #[doc(alias = "data loss")]
    PutBack {
        /// The node.
        node: NodeId,
    },
    /// The disk of a node is full. Source: `disk_full` of `members`, in its own status or, without
    /// one, in those of others.
    FullDisk {
        /// The node.
        node: NodeId,
    },
    /// No incarnation of a member is admitted, and no process waits for that. Source: `seat` of
    /// `members`.
    EmptySeat {
        /// The member.
        node: NodeId,
    },
    /// A node is not a member. Source: `members`.
    #[doc(alias = "non-member")]
    Stranger {
        /// The node.
        node: NodeId,
    },
    /// A node lacks committed entries. Source: `last_index` in its own status or, without one,
    /// `matched` in that of the leader; `commit_index`.
    #[doc(alias = "lagging")]
    Lags {
        /// The node.
        node: NodeId,
        /// Last index in its log.
        last: Index,
        /// Highest commit index of any node.
        committed: Index,
    },
    /// A node has all committed entries, but has not applied all of them. Source: `last_applied`,
    /// `commit_index`.
    Applies {
        /// The node.
        node: NodeId,
        /// Last index that it has applied.
        applied: Index,
        /// Highest commit index of any node.
        committed: Index,
    },
    /// The leader has uncommitted entries. Source: `last_index`, `commit_index`.
    Uncommitted {
        /// The leader.
        leader: NodeId,
        /// Its commit index.
        committed: Index,
        /// Last index in its log.
        last: Index,
    },
    /// A candidate or leader waits an election timeout or longer for a majority to store its
    /// request or its entries. The disks of these voters are slow, or the network is. A node
    /// reports its own slow disk as [`Trouble`](Finding::Trouble). Source: measurements of the
    /// node, which are in no public field.
    #[doc(alias = "slow disk")]
    #[non_exhaustive]
    SlowVoters {
        /// The node that waits.
        node: NodeId,
        /// The voters.
        voters: Vec<NodeId>,
        /// The longest time that one of their latest answers took.
        took: Duration,
        /// The election timeout of the node.
        election_timeout: Duration,
    },
    /// The keys take 80 % of the quota or more. Below 95 % this is a warning, which follows
    /// [`Fine`](Finding::Fine). Source: `state_bytes`, and `quota_bytes` of `members`.
    #[doc(alias = "out of memory")]
    #[non_exhaustive]
    NearQuota {
        /// The member with the least quota.
        node: NodeId,
        /// Size of the state in bytes.
        used: usize,
        /// The quota in bytes.
        quota: usize,
    },
    /// A replica of another cluster answers under the name of this one. Source: `other_cluster` of
    /// `discovery`.
    #[doc(alias = "split brain")]
    #[non_exhaustive]
    OtherCluster {
        /// The node that has found it.
        node: NodeId,
        /// Where it answers, and what to do.
        why: String,
    },
    /// A cluster with discovery has fewer voters than it shall have. Source: `members`, `voters` of
    /// `discovery`.
    #[non_exhaustive]
    TooFewVoters {
        /// Number of voters.
        voters: usize,
        /// Number of voters that the cluster shall have.
        wanted: usize,
    },
    /// The members are in several zones, and one zone has a majority of the voters: its loss stops
    /// the cluster. Source: `zone` of `members`.
    #[non_exhaustive]
    MajorityInZone {
        /// The zone.
        zone: String,
        /// The voters in it.
        nodes: Vec<NodeId>,
        /// Number of all voters.
        voters: usize,
    },
    /// The members are on several machines, and one machine has a majority of the voters: its loss
    /// stops the cluster. Source: `machine` of `members`.
    #[non_exhaustive]
    MajorityOnMachine {
        /// The machine.
        machine: String,
        /// The voters on it.
        nodes: Vec<NodeId>,
        /// Number of all voters.
        voters: usize,
    },
    /// Something else keeps a node with discovery from finding replicas, or from repairing the
    /// cluster. Source: `obstacles` of `discovery`.
    #[non_exhaustive]
    DiscoveryObstacle {
        /// The node.
        node: NodeId,
        /// The obstacle, and what to do about it.
        why: String,
    },
}
