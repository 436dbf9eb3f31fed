//! Searches for violations: in many seeds, in smaller plans, in all runs of a scope, and in all
//! crashes of a disk.

pub mod explore;
pub mod hunt;
pub mod images;
pub mod shrink;
