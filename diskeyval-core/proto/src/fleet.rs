//! The rules by which replicas run their cluster. A replica is a process that finds the others
//! through a DNS name. The rules take facts and return steps, so each is tested without a node.
//!
//! 1. [`handover`]: a voter stays until it is replaced.
//! 2. [`ranking`]: one ranking chooses the voters among all replicas.
//! 3. [`names`]: a replica's own DNS name decides which addresses it dials.
//! 4. [`founding`]: any replica that knows of data forbids the bootstrap, the creation of a new
//!    cluster.
//!
//! [`replicas`] has what the probes have found. `engine/autopilot.rs` collects the facts, and
//! carries the steps out.

#[cfg(test)]
mod enumeration;
pub(crate) mod founding;
pub(crate) mod handover;
pub(crate) mod init;
pub(crate) mod lookout;
pub(crate) mod names;
pub(crate) mod ranking;
pub(crate) mod replicas;
