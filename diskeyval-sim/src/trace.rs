//! The output of a run: its events, their counts and pictures, and the interface of checkers.

pub(crate) mod calls;
pub mod coverage;
pub mod observe;
pub(crate) mod recorders;
mod rule;
pub(crate) mod sealed;
pub(crate) mod sighting;
pub(crate) mod texts;

pub(crate) use diskeyval_timeline::{notes, picture, time};
