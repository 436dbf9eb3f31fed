//! The rules by which replicas run their cluster. They take facts and return steps, so each is tested without a node.
//!
//! 1. [`handover`]: a voter stays until it is replaced.
//! 2. [`ranking`]: one ranking chooses the voters among all replicas.
//! 3. [`names`]: a replica's own name says whom it calls.
//! 4. [`founding`]: any replica that knows of data forbids founding.
//!
//! [`replicas`] has what the probes have found. `engine/autopilot.rs` collects the facts, and carries the steps out.

#[cfg(test)]
mod enumeration;
pub(crate) mod founding;
pub(crate) mod handover;
pub(crate) mod names;
pub(crate) mod ranking;
pub(crate) mod replicas;
