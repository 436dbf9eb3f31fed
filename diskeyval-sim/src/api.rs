//! Simulations of the programs of users.

pub mod builder;
pub mod testing;
