//! Additions to Raft that answer a write sooner, or with fewer messages.
//!
//! - `shared_commit.rs`: a follower of three voters commits by itself.
//! - `quickness.rs`: whether the disk of a follower is quick enough for that.
//! - `waiting_followers.rs`: which followers wait for the commit index.
//! - `commit_message.rs`: when they get it, if no append carries it.
//! - `pacing.rs`: under steady writes, only a majority gets each of them at once.
//! - `chains.rs`: updates of one key that do not wait for each other.

pub(super) mod chains;
pub(super) mod commit_message;
pub(super) mod pacing;
pub(super) mod quickness;
pub(super) mod shared_commit;
pub(super) mod waiting_followers;
