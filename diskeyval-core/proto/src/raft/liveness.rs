//! Additions to Raft that keep a leader which is only slow, and replace a dead one sooner.
//!
//! - `patience.rs`: the election timeout grows with the delays that a node observes.
//! - `failover.rs`: an election begins as soon as the link to the leader closes.
//! - `narrow_links.rs`: a part of a message counts as contact.
//! - `overdue_appends.rs`: entries are sent again only if the follower lacks them.
//! - `lag.rs`: whether a far follower keeps up.
//! - `contact.rs`: for how long a node has been cut off, so that its clients go elsewhere.

pub(super) mod contact;
pub(super) mod failover;
pub(super) mod lag;
pub(super) mod narrow_links;
pub(super) mod overdue_appends;
pub(super) mod patience;
