//! The course of a run, and its checks of progress.

mod platform;
pub mod recordings;
pub mod run;
