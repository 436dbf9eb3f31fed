//! What runs on top of the store: the standard clients, the programs with locks, and the programs
//! of users.

pub(crate) mod callers;
pub(crate) mod caught;
pub(crate) mod clients;
pub mod procedures;
pub mod program;
pub(crate) mod story;
pub(crate) mod tasks;
