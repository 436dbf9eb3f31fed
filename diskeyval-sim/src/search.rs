//! Searches for violations: in many seeds, in smaller plans, in all runs of a scope, and in all
//! crashes of a disk.

#[cfg(feature = "simulator")]
pub mod explore;
#[cfg(feature = "simulator")]
pub mod hunt;
#[cfg(feature = "simulator")]
pub mod images;
pub mod shrink;
