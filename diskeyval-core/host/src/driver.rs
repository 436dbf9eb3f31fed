//! What runs an engine: the preparation of a node, its turns, and what goes in and out of a turn.

mod alone;
pub(crate) mod directories;
pub(crate) mod dropped_writes;
pub(crate) mod event_log;
mod flight;
pub(crate) mod inbox;
pub(crate) mod local_reads;
pub(crate) mod memory;
pub(crate) mod node_state;
pub(crate) mod overrides;
mod problem_log;
pub(crate) mod recorders;
pub(crate) mod start;
pub(crate) mod turns;
