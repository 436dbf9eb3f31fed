//! Reasons for an unknown outcome.

use alloc::string::String;
use core::fmt;

use super::Fault;
use crate::types::NodeId;

/// Reason why the outcome of a request is unknown ([`Error::Unknown`](crate::Error::Unknown)).
#[doc(alias = "unknown outcome")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Doubt {
    /// The time limit was reached after the request was sent to a leader, or while its result was
    /// being written.
    Deadline {
        /// What prevented an answer.
        why: String,
    },
    /// This node was stopped before an answer came.
    Stopped,
    /// This node halted before an answer came.
    Halted(Fault),
    /// The session of this node ended, and an earlier attempt may have been applied.
    SessionEnded,
    /// An earlier attempt may have had its effect, and the cluster does not take another.
    RetryRefused {
        /// Why it was refused.
        why: String,
    },
    /// This node was recovered alone as a new cluster, and cannot learn the outcome in the former
    /// one ([`Request::Recover`](crate::Request::Recover)).
    #[doc(alias = "force-new-cluster")]
    GoesOnAlone,
    /// The successor was asked to start an election, but did not become leader within an election
    /// timeout. It may still do so.
    MayStillLead {
        /// The successor.
        node: NodeId,
    },
    /// The connection of a client was lost after it had sent a command.
    LinkLost,
    /// The write has taken effect, but its result could not be read.
    NoResult {
        /// Why it could not.
        why: String,
    },
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Doubt::Deadline { why } => write!(f, "the time ran out before an answer came: {why}"),
            Doubt::LinkLost => {
                f.write_str("the connection to the node was lost before an answer came")
            }
            Doubt::Stopped => f.write_str("the node was stopped before an answer came"),
            Doubt::Halted(fault) => write!(f, "the node halted before an answer came: {fault}"),
            Doubt::SessionEnded => f.write_str(
                "the cluster has ended this node's session, and an earlier attempt may have had \
                 its effect",
            ),
            Doubt::RetryRefused { why } => {
                write!(
                    f,
                    "an earlier attempt may have had its effect, and another was refused: {why}"
                )
            }
            Doubt::NoResult { why } => {
                write!(f, "the write has taken effect, but its result could not be read: {why}")
            }
            Doubt::GoesOnAlone => f.write_str(
                "this node was recovered alone, and cannot learn the outcome from its former \
                 cluster",
            ),
            Doubt::MayStillLead { node } => write!(
                f,
                "{node} was asked to take over and did not within an election timeout; the old \
                 leader continues, and {node} may still replace it"
            ),
        }
    }
}
