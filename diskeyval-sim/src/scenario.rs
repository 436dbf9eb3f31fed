//! The course of a run, and its checks of progress.

#[cfg(feature = "simulator")]
pub mod costs;
mod platform;
#[cfg(feature = "simulator")]
pub mod recordings;
pub mod run;
