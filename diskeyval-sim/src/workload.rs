//! What runs on top of the store: the standard clients, the programs with locks, and the programs
//! of users.

#[cfg(feature = "simulator")]
pub(crate) mod callers;
pub(crate) mod caught;
#[cfg(feature = "simulator")]
pub(crate) mod clients;
pub(crate) mod libraries;
#[cfg(feature = "simulator")]
pub mod procedures;
pub mod program;
pub(crate) mod story;
pub(crate) mod tasks;

/// The prefix of the keys that a client with limited rights may use.
pub(crate) const ALLOWED: &str = "app/";
