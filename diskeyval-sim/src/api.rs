//! Simulations of the programs of users.

pub mod builder;
#[cfg(feature = "proptest")]
pub mod strategies;
pub mod testing;
