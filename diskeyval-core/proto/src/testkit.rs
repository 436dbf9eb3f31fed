//! Runs nodes in memory, for tests, simulators and fuzzers. Requires the feature `inspect`.

mod directory;
mod world;

pub use directory::Directory;
pub use world::{Node, World, id};
