//! Reasons for a refused membership change.

use alloc::string::String;
use core::fmt;

use serde::{Deserialize, Serialize};

use crate::types::NodeId;

/// Reason why a membership change was refused or rolled back. The members stay as they were.
#[doc(alias = "membership change")]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Obstacle {
    /// No voter would be left.
    NobodyLeft,
    /// The request contains a node twice.
    NamedTwice {
        /// The node that is named twice.
        node: NodeId,
    },
    /// There would be more voters, or more learners, than there can be.
    TooMany {
        /// Largest number of voters, and of learners.
        limit: usize,
    },
    /// The node is not a member.
    NotAMember {
        /// The node.
        node: NodeId,
    },
    /// The leader could not connect to a new voter within the time limit.
    NotReached {
        /// The leader.
        leader: NodeId,
        /// The new voter.
        node: NodeId,
        /// The problem, as the leader sees it.
        why: String,
    },
    /// A new voter did not catch up within the time limit.
    NotCaughtUp {
        /// The leader.
        leader: NodeId,
        /// The new voter.
        node: NodeId,
    },
    /// No majority of the new voters was connected and up to date within the time limit.
    NoMajority {
        /// The leader.
        leader: NodeId,
    },
    /// The leader lost contact with a majority of the new voters before the joint configuration was
    /// committed, and rolled the change back.
    Undone {
        /// The leader.
        leader: NodeId,
    },
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::NobodyLeft => f.write_str("no voter would be left"),
            Obstacle::NamedTwice { node } => write!(f, "{node} is named twice"),
            Obstacle::TooMany { limit } => {
                write!(f, "there can be {limit} voters and as many learners")
            }
            Obstacle::NotAMember { node } => {
                write!(f, "{node} is no member: add it first (`add {node}=HOST:PORT`)")
            }
            Obstacle::NotReached { leader, node, why } => {
                write!(f, "{leader} does not reach {node}: {why}")
            }
            Obstacle::NotCaughtUp { leader, node } => {
                write!(
                    f,
                    "{node} has not caught up with {leader} in time; allow more time, or add it \
                     as a learner first"
                )
            }
            Obstacle::NoMajority { leader } => {
                write!(
                    f,
                    "a majority of the new voters is not connected to {leader} with all data; \
                     start them, and try again"
                )
            }
            Obstacle::Undone { leader } => write!(
                f,
                "{leader} lost contact with a majority of the new voters during the change, and \
                 rolled it back"
            ),
        }
    }
}
