#![cfg_attr(feature = "testing", doc = include_str!("../README.md"))]
#![cfg_attr(not(feature = "testing"), doc = "Recorded histories of a key/value store, and their checker.")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

// Each folder uses only those above it.
#[cfg(any(feature = "testing", feature = "processes"))]
mod schedule;

#[cfg(feature = "timeline")]
mod trace;

#[cfg(feature = "testing")]
mod env;

#[cfg(feature = "testing")]
mod rules;

#[cfg(feature = "testing")]
mod workload;

#[cfg(feature = "testing")]
mod cluster;

#[cfg(feature = "testing")]
mod scenario;

#[cfg(feature = "testing")]
mod search;

#[cfg(feature = "testing")]
mod api;

#[cfg(feature = "testing")]
#[doc(hidden)]
pub use api::replicas;
#[cfg(feature = "proptest")]
pub use api::strategies;
pub use diskeyval_checker::history::History;
pub use diskeyval_checker::report::{Report, check};
pub use diskeyval_checker::{history, linear, lines, report};
#[cfg(feature = "processes")]
#[doc(hidden)]
pub use diskeyval_conformance::processes;
#[cfg(feature = "conformance")]
#[doc(hidden)]
pub use diskeyval_conformance::{api_methods, tests_of};
#[cfg(feature = "conformance")]
pub use diskeyval_conformance::{conformance, disk_tests, socket_tests};
#[cfg(feature = "testing")]
#[doc(hidden)]
pub use scenario::costs;
#[cfg(any(feature = "testing", feature = "processes"))]
pub use schedule::choice;
#[cfg(feature = "timeline")]
pub use trace::{notes, picture, timeline};
#[cfg(feature = "testing")]
pub use {
    api::{builder, builder::Sim, testing, testing::test},
    rules::invariants,
    scenario::{recordings, run},
    schedule::{draw, faults, plan},
    search::{explore, hunt, images, shrink},
    trace::{coverage, observe},
    workload::{procedures, program},
};
