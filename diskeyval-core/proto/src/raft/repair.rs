//! Additions to Raft for members whose data is lost, damaged or different, or whose disk is full.

pub(super) mod lost_entries;
pub(super) mod reset_permission;
pub(super) mod room;
pub(super) mod seats;
pub(super) mod state_hash;
