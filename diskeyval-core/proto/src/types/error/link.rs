//! Reasons for closed connections and failed dials.

use alloc::boxed::Box;
use alloc::string::String;
use core::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::{Address, ClusterId, Incarnation, Index, NodeId};

/// Reason why a connection was closed or refused.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CloseReason {
    /// The dialled address presented the certificate of another node.
    WrongPeer {
        /// The node that was dialled.
        wanted: NodeId,
        /// Name in the certificate.
        found: String,
    },
    /// The hello message and the certificate name different nodes.
    HelloMismatch {
        /// Node id in the hello.
        claimed: NodeId,
    },
    /// The peer has the certificate of a client that may not use this node
    /// ([`Config::clients`](crate::Config::clients)).
    NotANode,
    /// This node serves no clients now: it is not admitted, or has known no leader for an election
    /// timeout.
    NotServing,
    /// Too many clients are connected.
    ManyClients {
        /// The limit, `maxClients`.
        limit: usize,
    },
    /// The peer uses the id of this node.
    OwnName,
    /// The peer is not a member.
    NotAMember,
    /// The peer belongs to a cluster with another name.
    ClusterName {
        /// Name of its cluster.
        theirs: String,
    },
    /// The peer belongs to another cluster: the two were bootstrapped separately.
    OtherCluster {
        /// Id of its cluster.
        theirs: ClusterId,
        /// Id of the cluster of this node.
        ours: ClusterId,
    },
    /// No cluster exists yet, and the peer was started with other initial members.
    MembersDisagree,
    /// One of the two nodes is to join a cluster, and the other belongs to none yet.
    #[doc(alias = "bootstrap")]
    Unfounded,
    /// One of the two nodes is memory-only, and the other stores its data on disk.
    OtherStorage {
        /// `true` if the peer is the one with a disk.
        on_disk: bool,
    },
    /// Another running process uses this node id.
    NameInUse {
        /// Incarnation of that process.
        holder: Incarnation,
    },
    /// The two ends have no protocol version in common.
    Version {
        /// Lowest and highest version of the peer.
        theirs: (u16, u16),
    },
    /// The peer was replaced: the cluster has admitted another incarnation of its id.
    Superseded,
    /// The peer was removed from the cluster.
    Removed,
    /// Another connection to the same node is used instead.
    Replaced,
    /// A certificate was renewed, and a new connection replaces this one.
    Renewed,
    /// A frame is larger than allowed.
    FrameTooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// A frame cannot be decoded.
    Malformed,
    /// A frame is not allowed at this point, for example before the hello.
    OutOfPlace,
    /// Too many inbound connections have not sent their hello yet.
    Crowded {
        /// The limit, `maxStrangers`.
        limit: usize,
    },
    /// The peer has opened too many connections.
    CrowdedByOne {
        /// The limit, `maxPerIdentity`.
        limit: usize,
    },
    /// The follower has lost log entries that it had acknowledged: its directory was restored from
    /// a copy, or lost writes.
    WentBack {
        /// Last log index that it had acknowledged.
        acknowledged: Index,
    },
    /// Nothing arrived within `rpcTimeoutMs`.
    #[doc(alias = "timeout")]
    Silent,
    /// The peer does not read the data sent to it.
    NotReading,
    /// This node is starting and accepts no connections yet.
    Starting,
    /// This node is stopping.
    Stopping,
    /// The peer closed the connection and gave this reason.
    #[serde(serialize_with = "write_text", deserialize_with = "read_text")]
    Goodbye(Box<CloseReason>),
    /// The connection broke, with this error.
    Broken(String),
    /// The node belongs to a cluster that was not recovered or restored from that of this client.
    /// There the client would read older data than it has seen, and get lower fencing tokens.
    NoSuccessor {
        /// Id of its cluster.
        theirs: ClusterId,
        /// Id of the cluster of this client.
        ours: ClusterId,
    },
    /// The node has found no cluster, and waits for an operator.
    NoCluster,
    /// The directory of the peer is a copy of that of a running node.
    Cloned {
        /// Address of that node.
        original: Address,
    },
    /// One end refused the certificate or the TLS protocol of the other, after the handshake had
    /// ended at this end. The text says which end refused what, and what to do.
    Tls(String),
    /// A reason in a [`Goodbye`](CloseReason::Goodbye) that this release knows only as text.
    Other(String),
}

// A recording has the reason in a goodbye as text, so that no file can nest reasons without end.
fn write_text<S: Serializer>(why: &CloseReason, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(why)
}

fn read_text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<CloseReason>, D::Error> {
    Ok(CloseReason::Other(String::deserialize(deserializer)?).into())
}

impl CloseReason {
    /// Returns `true` if the peer belongs to another cluster whose CA this node trusts.
    pub(crate) fn is_of_another_cluster(&self) -> bool {
        matches!(self, CloseReason::ClusterName { .. } | CloseReason::OtherCluster { .. })
    }
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CloseReason::WrongPeer { wanted, found } => {
                write!(f, "dialled {wanted}, but the certificate there is that of {found}")
            }
            CloseReason::HelloMismatch { claimed } => {
                write!(f, "its hello says {claimed}, its certificate does not")
            }
            CloseReason::NotANode => f.write_str(
                "its certificate is that of a client, and this node does not let it in: allow it \
                 there (`--allow-client NAME`)",
            ),
            CloseReason::NotServing => f.write_str(
                "the node serves no clients now: it is not admitted, or knows no leader",
            ),
            CloseReason::NoCluster => write!(
                f,
                "there is no cluster until an operator brings its volumes back, restores a \
                 backup, or runs `diskeyval ctl init` for a new one; {}",
                CloseReason::NotServing
            ),
            CloseReason::ManyClients { limit } => {
                write!(f, "{limit} clients are connected, and no more are let in (maxClients)")
            }
            CloseReason::OwnName => f.write_str("its certificate carries this node's own name"),
            CloseReason::NotAMember => f.write_str(
                "it is not a member of this cluster: add it first (`add ID=HOST:PORT`, at a \
                 member)",
            ),
            CloseReason::ClusterName { theirs } => {
                write!(f, "it belongs to a cluster named {theirs:?}")
            }
            CloseReason::OtherCluster { theirs, ours } => {
                write!(
                    f,
                    "it belongs to cluster {theirs}, and this node to {ours}: they are separate \
                     clusters"
                )
            }
            CloseReason::NoSuccessor { theirs, ours } => write!(
                f,
                "the node belongs to cluster {theirs}, which is no successor of the client's \
                 cluster {ours}: bring back that cluster's directories, or restore its backup. If \
                 the cluster was created anew on purpose, restart the client"
            ),
            CloseReason::MembersDisagree => f.write_str(
                "it was started with other initial members: give every node the same set of ids, \
                 then restart",
            ),
            CloseReason::Unfounded => f.write_str(
                "neither node belongs to a cluster yet: start the initial members first",
            ),
            CloseReason::OtherStorage { on_disk } => {
                let (its, ours) =
                    if *on_disk { ("on a disk", "in memory") } else { ("in memory", "on a disk") };
                write!(
                    f,
                    "it keeps its log {its}, and this node {ours}: start all members of a cluster \
                     alike"
                )
            }
            CloseReason::NameInUse { holder } => {
                write!(f, "another running process uses its node id (incarnation {holder})")
            }
            CloseReason::Version { theirs } => {
                write!(
                    f,
                    "it speaks protocol versions {} to {}, and this node speaks none of them: \
                     upgrade the older program. Nodes before 0.2.0 must go to 0.2.0 first, or \
                     all be stopped and upgraded together",
                    theirs.0, theirs.1
                )
            }
            CloseReason::Removed => f.write_str("it was removed from this cluster"),
            CloseReason::Superseded => {
                f.write_str("the cluster has admitted another incarnation of its node id")
            }
            CloseReason::Renewed => {
                f.write_str("certificates were renewed, and this connection used the former ones")
            }
            CloseReason::Replaced => f.write_str("another connection to the same node is kept"),
            CloseReason::FrameTooLarge { size, limit } => {
                write!(f, "a frame of {size} bytes, over the limit of {limit}")
            }
            CloseReason::Malformed => f.write_str("a frame cannot be decoded"),
            CloseReason::OutOfPlace => f.write_str("a frame is not allowed at this point"),
            CloseReason::Crowded { limit } => {
                write!(
                    f,
                    "{limit} connections have not said hello yet, and no more are let in \
                     (maxStrangers)"
                )
            }
            CloseReason::CrowdedByOne { limit } => {
                write!(
                    f,
                    "{limit} connections of this node are open already, and no more are let in \
                     (maxPerIdentity)"
                )
            }
            CloseReason::WentBack { acknowledged } => {
                write!(
                    f,
                    "it has lost log entries that it had acknowledged, up to {acknowledged}: its \
                     directory was restored from an older copy, or has lost writes"
                )
            }
            CloseReason::Silent => f.write_str("it was silent for too long"),
            CloseReason::NotReading => f.write_str("it does not read what is sent to it"),
            CloseReason::Starting => f.write_str("the node is starting"),
            CloseReason::Stopping => f.write_str("the node is stopping"),
            CloseReason::Goodbye(why) => write!(f, "it closed: {why}"),
            CloseReason::Cloned { original } => {
                write!(f, "it is a copy of the process at {original}")
            }
            CloseReason::Tls(why) => write!(f, "TLS: {why}"),
            CloseReason::Other(why) => f.write_str(why),
            CloseReason::Broken(why) => write!(f, "the connection broke: {why}"),
        }
    }
}

/// Reason why a dial failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DialError {
    /// The machine refused the connection: nothing listens on this port.
    Refused,
    /// No answer came in time: the machine is down, frozen or unreachable.
    #[doc(alias = "timeout")]
    Silent,
    /// The host name could not be resolved.
    Unresolved(String),
    /// One end refused the certificate or the TLS protocol of the other. The text says which end
    /// refused what, and what to do.
    Tls(String),
    /// Any other error, as text.
    Other(String),
    /// The TLS handshake failed, and neither end refused the other. Most often, another program
    /// listens at this address.
    Handshake(String),
    /// The connection ended during the TLS handshake, without a TLS error. A node that is stopping
    /// causes that.
    Interrupted(String),
}

impl fmt::Display for DialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DialError::Refused => f.write_str("connection refused"),
            DialError::Silent => f.write_str("no answer"),
            DialError::Unresolved(why) => write!(f, "the host name cannot be resolved: {why}"),
            DialError::Tls(why) | DialError::Handshake(why) | DialError::Interrupted(why) => {
                write!(f, "TLS: {why}")
            }
            DialError::Other(why) => f.write_str(why),
        }
    }
}
