//! The course of a run, and its checks of progress.

pub mod costs;
mod platform;
pub mod recordings;
pub mod run;
