#![cfg_attr(feature = "testing", doc = include_str!("../README.md"))]
#![cfg_attr(not(feature = "testing"), doc = "Recorded histories of a key/value store, and their checker.")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

// Recorded histories and their checker, which do not depend on the core.
mod checks;
pub mod history;
pub mod linear;
pub mod lines;
pub mod report;

#[cfg(feature = "testing")]
pub mod builder;
#[cfg(any(feature = "testing", feature = "processes"))]
pub mod choice;
#[cfg(feature = "testing")]
mod clients;
#[cfg(feature = "conformance")]
pub mod conformance;
#[cfg(feature = "testing")]
pub mod coverage;
#[cfg(feature = "testing")]
pub mod draw;
#[cfg(feature = "testing")]
pub mod explore;
#[cfg(feature = "testing")]
pub mod faults;
#[cfg(feature = "testing")]
pub mod hunt;
#[cfg(feature = "testing")]
pub mod images;
#[cfg(feature = "testing")]
pub mod invariants;
#[cfg(feature = "timeline")]
pub mod notes;
#[cfg(feature = "testing")]
pub mod observe;
#[cfg(feature = "timeline")]
pub mod picture;
#[cfg(feature = "testing")]
pub mod plan;
#[cfg(feature = "testing")]
pub mod procedures;
#[cfg(feature = "processes")]
#[doc(hidden)]
pub mod processes;
#[cfg(feature = "testing")]
pub mod program;
#[cfg(feature = "testing")]
pub mod recordings;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod replicas;
#[cfg(feature = "testing")]
pub mod run;
#[cfg(feature = "testing")]
pub mod shrink;
#[cfg(feature = "proptest")]
pub mod strategies;
#[cfg(feature = "testing")]
mod tasks;
#[cfg(feature = "testing")]
pub mod testing;
#[cfg(feature = "timeline")]
mod time;
#[cfg(feature = "timeline")]
pub mod timeline;
#[cfg(feature = "testing")]
mod world;

#[cfg(feature = "testing")]
pub use builder::Sim;
pub use history::History;
pub use report::{Report, check};
#[cfg(feature = "testing")]
pub use testing::test;
