//! Additions to Raft that keep a leader which is only slow, and replace a dead one sooner.

pub(super) mod contact;
pub(super) mod failover;
pub(super) mod lag;
pub(super) mod narrow_links;
pub(super) mod overdue_appends;
pub(super) mod patience;
pub(super) mod step_down;
