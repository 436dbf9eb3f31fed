//! Membership changes that a program can request.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::bounded::bounded;
use crate::types::{Address, ConfigError, MAX_MEMBERS, NodeId};

/// A membership change, for [`Request::ChangeMembers`](crate::Request). It succeeds without effect
/// if the membership is already as requested, so a change with an unknown outcome can be repeated.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MemberChange {
    /// Replaces the set of voters. New voters catch up first. The leader and the node that is asked
    /// may be among those removed. Learners that are not listed stay.
    Reconfigure {
        /// All voters, in any order. A member without an address keeps the known one.
        #[serde(deserialize_with = "bounded::<MAX_MEMBERS, _, _>")]
        members: Vec<Member>,
    },
    /// Adds a learner: it receives all data and does not vote. It need not run yet.
    AddLearner {
        /// The new learner. Without an address, the members do not dial it and wait for its
        /// connection.
        member: Member,
    },
    /// Makes a learner a voter, as soon as it has caught up.
    Promote {
        /// The learner.
        node: NodeId,
    },
    /// Removes a voter or learner. It need not run, and can be the leader.
    Remove {
        /// The member.
        node: NodeId,
    },
    /// Changes the address at which a member is dialled. An address that the member announces
    /// itself takes precedence.
    UpdateAddress {
        /// The member.
        node: NodeId,
        /// Its new address.
        address: Address,
    },
}

/// Id of a node and, optionally, its address. The text form is `ID=HOST:PORT` or `ID`.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::Member;
///
/// let member: Member = "n4=10.0.0.4:8050".parse()?;
/// assert_eq!(member.node.as_str(), "n4");
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Member {
    /// Id of the node.
    pub node: NodeId,
    /// Its address, if given.
    pub address: Option<Address>,
}

impl FromStr for Member {
    type Err = ConfigError;

    fn from_str(given: &str) -> Result<Member, ConfigError> {
        match given.split_once('=') {
            Some((node, address)) => {
                let (node, address) = (NodeId::new(node)?, address.parse::<Address>()?);
                address.check()?;
                Ok(Member { node, address: Some(address) })
            }
            None => Ok(Member { node: NodeId::new(given)?, address: None }),
        }
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.address {
            Some(address) => write!(f, "{}={address}", self.node),
            None => write!(f, "{}", self.node),
        }
    }
}

impl fmt::Display for MemberChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemberChange::Reconfigure { members } => {
                let members: Vec<String> =
                    members.iter().map(|member| alloc::format!("{member}")).collect();
                write!(f, "reconfigure {}", members.join(" "))
            }
            MemberChange::AddLearner { member } => write!(f, "add {member}"),
            MemberChange::Promote { node } => write!(f, "promote {node}"),
            MemberChange::Remove { node } => write!(f, "remove {node}"),
            MemberChange::UpdateAddress { node, address } => write!(f, "address {node}={address}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn members_are_read_and_written_in_the_same_form() {
        for good in ["n1", "n1=localhost:1", "n1=[::1]:8050"] {
            assert_eq!(good.parse::<Member>().expect(good).to_string(), good);
        }
        for bad in ["", "=", "n1=", "n1=localhost", "n1=[fe80::1]:1", "client=localhost:1", "n 1"] {
            assert!(bad.parse::<Member>().is_err(), "{bad:?} was taken");
        }
    }
}
