//! Simulations of the programs of users.

pub mod builder;
#[doc(hidden)]
pub mod replicas;
#[cfg(feature = "proptest")]
pub mod strategies;
pub mod testing;
