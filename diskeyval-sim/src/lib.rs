#![cfg_attr(feature = "testing", doc = include_str!("../README.md"))]
#![cfg_attr(
    not(feature = "testing"),
    doc = "Recorded histories of a key/value store, and their checker."
)]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]
#![warn(missing_docs)]
// The modules that users compile have some functions that only the gated ones call.
#![cfg_attr(not(feature = "simulator"), allow(dead_code, unreachable_pub, unused_imports))]

// Each folder uses only those above it.
#[cfg(feature = "testing")]
mod schedule;

#[cfg(feature = "testing")]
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

#[cfg(feature = "proptest")]
pub use api::strategies;
pub use diskeyval_checker::history::History;
pub use diskeyval_checker::report::{Report, check};
pub use diskeyval_checker::{history, lines, report};
#[cfg(feature = "conformance")]
pub use diskeyval_conformance::{conformance, disk_tests, socket_tests};
#[cfg(feature = "testing")]
pub use {
    api::{builder, builder::Sim, testing, testing::test},
    schedule::{faults, plan},
    trace::observe,
    workload::program,
};

/// The source of the random choices of a plan: a seed, or the bytes of a fuzzer.
#[cfg(feature = "testing")]
pub mod choice {
    pub use crate::schedule::choice::Choices;
}

/// Draws plans.
#[cfg(feature = "testing")]
pub mod draw {
    pub use crate::schedule::draw::{Wishes, draw};
}

/// Runs a plan: a fault phase, then a recovery phase in which a majority must make progress.
#[cfg(feature = "simulator")]
pub mod run {
    pub use crate::scenario::run::{Ran, Wanted, run, run_watched};
}

/// What the commands and the tests of this project need. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use diskeyval_checker::linear;
    #[cfg(feature = "testing")]
    pub use diskeyval_timeline::{self as timeline, notes, picture};

    #[cfg(feature = "simulator")]
    pub use crate::{
        rules::invariants,
        scenario::{costs, recordings, run},
        schedule::{choice, draw},
        search::{explore, hunt, images, shrink},
        trace::coverage,
        workload::procedures,
    };
}
