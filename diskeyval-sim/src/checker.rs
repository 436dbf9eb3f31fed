//! Recorded histories and their checker, which do not depend on the core.

mod checks;
pub mod history;
pub mod linear;
pub mod lines;
pub mod report;
