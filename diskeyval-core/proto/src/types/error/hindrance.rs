//! Reasons for a refused leadership transfer.

use core::fmt;

use crate::types::NodeId;

/// Reason why a leadership transfer was refused. The leader stays.
#[doc(alias = "leadership transfer")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Hindrance {
    /// The requested node is not a member.
    NotAMember {
        /// Id of the node.
        node: NodeId,
    },
    /// The requested node is not admitted yet, so it cannot lead.
    #[doc(alias = "not admitted")]
    NotInItsSeat {
        /// Id of the node.
        node: NodeId,
    },
    /// The leader is not connected to the requested node.
    NotLinked {
        /// The leader.
        leader: NodeId,
        /// The requested node.
        node: NodeId,
    },
    /// The requested node did not catch up within an election timeout.
    NotCaughtUp {
        /// The leader.
        leader: NodeId,
        /// The requested node.
        node: NodeId,
    },
    /// Another leadership transfer is in progress or pending.
    UnderWay {
        /// Successor in that transfer, if one was requested.
        to: Option<NodeId>,
    },
    /// The leader is not connected to another voter that could lead.
    NobodyElse {
        /// The leader.
        leader: NodeId,
    },
}

impl fmt::Display for Hindrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Hindrance::NotAMember { node } => write!(f, "{node} is not a member of this cluster"),
            Hindrance::NotInItsSeat { node } => {
                write!(f, "{node} is not admitted yet: wait until it is ready")
            }
            Hindrance::NotLinked { leader, node } => {
                write!(f, "the leader {leader} has no link to {node}")
            }
            Hindrance::NotCaughtUp { leader, node } => {
                write!(
                    f,
                    "{node} has not caught up within an election timeout, and {leader} goes on \
                     leading"
                )
            }
            Hindrance::UnderWay { to: Some(to) } => {
                write!(f, "leadership is being handed over to {to} already")
            }
            Hindrance::UnderWay { to: None } => {
                f.write_str("leadership is being handed over already")
            }
            Hindrance::NobodyElse { leader } => {
                write!(f, "the leader {leader} reaches no other voter")
            }
        }
    }
}
