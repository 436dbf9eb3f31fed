//! Additions to Raft for members whose data is lost, damaged or different, or whose disk is full.
//!
//! - `seats.rs`: a member that has lost its data is admitted again.
//! - `fresh.rs`: a voter that has restarted may be an old copy.
//! - `lost_entries.rs`: a member lacks entries that it has acknowledged.
//! - `reset_permission.rs`: a member with damaged files may drop them.
//! - `room.rs`: who leads while disks are full.
//! - `state_hash.rs`: a member whose state differs halts.

pub(super) mod fresh;
pub(super) mod lost_entries;
pub(super) mod reset_permission;
pub(super) mod room;
pub(super) mod seats;
pub(super) mod state_hash;
