//! What must hold in every run. The rules see what processes do, and change nothing.

pub(crate) mod conduct;
pub mod invariants;
