//! Containers and a sort that compile to little code.
//!
//! The standard library generates a whole B-tree for each type of entry, and a whole merge sort for
//! each comparison. Most of our maps have one entry for each node, and need neither. Whatever
//! clients can grow stays in a `BTreeMap`: an insertion here takes linear time.

// The methods are those of the standard library.
#![allow(missing_docs)]

mod map;
mod set;
mod sort;

pub use map::SmallMap;
pub use set::SmallSet;
pub use sort::SmallSort;
