//! What a node decides about its cluster or its own role, without being asked.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use super::{Address, NodeId, millis};

/// A decision. Its text follows the words "this node".
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Decision {
    /// It bootstraps an empty cluster with these voters.
    Bootstraps(Vec<NodeId>),
    /// It bootstraps a cluster from a backup of this revision.
    Restores(u64),
    /// It gives up its bootstrap, since this node belongs to a cluster.
    GivesUpBootstrap(NodeId),
    /// It forgets a cluster that has vanished. The data of that cluster is lost.
    ForgetsCluster,
    /// It sets its data aside, to join a recovered cluster.
    SetsDataAside,
    /// It becomes an observer.
    Observes,
    /// As the leader, it adds a learner.
    Admits(NodeId, Address),
    /// As the leader, it removes, promotes or replaces members, as this text describes.
    ChangesMembers(String),
    /// It gives up its leadership, since a round trip to it took so many milliseconds.
    Yields(u64),
    /// It asks for the leadership, since the first member cannot reach the second, which leads.
    LeadsAround(NodeId, NodeId),
    /// It steps down as leader.
    StepsDown(StepDown),
    /// It ends its handover, and stops.
    Stops(Stop),
    /// It fits its limits to so many bytes of memory.
    FitsLimits(usize),
    /// It lowers its quota, since memory is short.
    LowersQuota {
        /// The new quota in bytes.
        quota: usize,
        /// The bytes of memory that are left.
        available: usize,
    },
    /// It restores the quota that it has lowered.
    RestoresQuota,
}

/// Why a leader has stepped down. The times are its patience (the adaptive election timeout).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StepDown {
    /// No majority has answered.
    QuorumLost(Duration),
    /// The followers answer, but store nothing.
    Stuck,
    /// Its own disk has finished nothing.
    DiskStalled(Duration),
}

/// Why a node that hands its role over waits no longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stop {
    /// No other member counts on it.
    NotNeeded,
    /// No replica can take its place.
    NoSuccessor,
    /// It was not replaced in time.
    Overdue,
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Decision::Bootstraps(voters) => {
                let names: Vec<&str> = voters.iter().map(NodeId::as_str).collect();
                write!(f, "bootstraps a cluster with the voters {}", names.join(", "))
            }
            Decision::Restores(revision) => {
                write!(f, "bootstraps a cluster from a backup of revision {revision}")
            }
            Decision::GivesUpBootstrap(member) => {
                write!(f, "gives up its bootstrap, since {member} belongs to a cluster")
            }
            Decision::ForgetsCluster => f.write_str(
                "forgets the cluster that it has met, since no replica belongs to it any more",
            ),
            Decision::SetsDataAside => f.write_str(
                "sets its data aside, since its cluster is gone and the name leads to a recovered \
                 one",
            ),
            Decision::Observes => {
                f.write_str("serves through a member, since the cluster has no place for it")
            }
            Decision::Admits(id, address) => write!(f, "admits {id} at {address} as a learner"),
            Decision::ChangesMembers(what) => f.write_str(what),
            Decision::Yields(round_trip_ms) => {
                write!(f, "gives up its leadership: {}", SlowRoundTrip(*round_trip_ms))
            }
            Decision::LeadsAround(member, leader) => {
                write!(
                    f,
                    "asks for the leadership, since {member} cannot reach {leader}: check the \
                     network"
                )
            }
            Decision::StepsDown(why) => write!(f, "steps down as leader, since {why}"),
            Decision::Stops(why) => f.write_str(match why {
                Stop::NotNeeded => "stops, since no other member counts on it",
                Stop::NoSuccessor => "stops as a member, since it has no successor",
                Stop::Overdue => "stops as a member, since it was not replaced in time",
            }),
            Decision::FitsLimits(bytes) => {
                write!(
                    f,
                    "fits its limits to the {} MiB of memory that it may use now",
                    bytes >> 20
                )
            }
            Decision::LowersQuota { quota, available } => write!(
                f,
                "lowers its quota to {quota} bytes, since only {available} bytes of memory are left"
            ),
            Decision::RestoresQuota => f.write_str("has memory again, and restores its quota"),
        }
    }
}

impl fmt::Display for StepDown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            StepDown::QuorumLost(time) => write!(
                f,
                "it has had no contact with a majority of the voters for {} ms",
                millis(time)
            ),
            StepDown::Stuck => f.write_str(
                "the other voters answer, but store none of its entries: check their disks",
            ),
            StepDown::DiskStalled(time) => {
                write!(f, "its disk has finished nothing for {} ms: check the disk", millis(time))
            }
        }
    }
}

/// Prints the milliseconds of a round trip to a slow leader, as the reason for a complaint.
pub(crate) struct SlowRoundTrip(pub(crate) u64);

impl fmt::Display for SlowRoundTrip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "a round trip to it took {} ms, over four times as long as among the other voters",
            self.0
        )
    }
}
