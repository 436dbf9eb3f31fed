//! The course of a run, and its checks of progress.

pub mod recordings;
pub mod run;
