//! The input of a run: plans, their faults, and how a seed draws them.

pub mod choice;
pub(crate) mod disasters;
pub mod draw;
pub(crate) mod events;
pub mod faults;
pub mod plan;
pub(crate) mod pressure;
pub(crate) mod targets;
pub(crate) mod variants;

/// The numbers of the clients that are replicas of a service. They have the defaults of production:
/// one name, no instance, and sessions of a minute.
pub(crate) const REPLICA_CLIENTS: core::ops::Range<u64> = 2101..2117;
