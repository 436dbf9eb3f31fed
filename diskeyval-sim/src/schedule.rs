//! The input of a run: plans, their faults, and how a seed draws them.

pub mod choice;
#[cfg(feature = "testing")]
pub(crate) mod disasters;
#[cfg(feature = "testing")]
pub mod draw;
#[cfg(feature = "testing")]
pub(crate) mod events;
#[cfg(feature = "testing")]
pub mod faults;
#[cfg(feature = "testing")]
pub mod plan;
#[cfg(feature = "testing")]
pub(crate) mod pressure;
#[cfg(feature = "testing")]
pub(crate) mod steps;

/// The numbers of the clients that are replicas of a service. They have the defaults of production: one name, no instance, and sessions
/// of a minute.
#[cfg(feature = "testing")]
pub(crate) const REPLICA_CLIENTS: core::ops::Range<u64> = 2101..2117;
