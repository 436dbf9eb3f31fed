//! Simulations of the programs of users.

pub mod builder;
#[doc(hidden)]
pub mod replicas;
pub mod testing;
