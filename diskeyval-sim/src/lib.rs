#![cfg_attr(feature = "simulator", doc = include_str!("../README.md"))]
#![cfg_attr(not(feature = "simulator"), doc = "Recorded histories of a key/value store, and their checker.")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

// Recorded histories and their checker, which do not depend on the core.
mod checks;
pub mod history;
pub mod linear;
pub mod lines;
pub mod report;

#[cfg(feature = "simulator")]
pub mod builder;
#[cfg(any(feature = "simulator", feature = "processes"))]
pub mod choice;
#[cfg(feature = "simulator")]
mod clients;
#[cfg(feature = "conformance")]
pub mod conformance;
#[cfg(feature = "simulator")]
pub mod coverage;
#[cfg(feature = "simulator")]
pub mod draw;
#[cfg(feature = "simulator")]
pub mod explore;
#[cfg(feature = "simulator")]
pub mod faults;
#[cfg(feature = "simulator")]
pub mod hunt;
#[cfg(feature = "simulator")]
pub mod images;
#[cfg(feature = "simulator")]
pub mod invariants;
#[cfg(feature = "timeline")]
pub mod notes;
#[cfg(feature = "simulator")]
pub mod observe;
#[cfg(feature = "timeline")]
pub mod picture;
#[cfg(feature = "simulator")]
pub mod plan;
#[cfg(feature = "simulator")]
pub mod procedures;
#[cfg(feature = "processes")]
#[doc(hidden)]
pub mod processes;
#[cfg(feature = "simulator")]
pub mod program;
#[cfg(feature = "simulator")]
pub mod recordings;
#[cfg(feature = "simulator")]
pub mod run;
#[cfg(feature = "simulator")]
pub mod shrink;
#[cfg(feature = "proptest")]
pub mod strategies;
#[cfg(feature = "simulator")]
mod tasks;
#[cfg(feature = "simulator")]
pub mod testing;
#[cfg(feature = "timeline")]
mod time;
#[cfg(feature = "timeline")]
pub mod timeline;
#[cfg(feature = "simulator")]
mod world;

#[cfg(feature = "simulator")]
pub use builder::Sim;
pub use history::History;
pub use report::{Report, check};
#[cfg(feature = "simulator")]
pub use testing::test;
