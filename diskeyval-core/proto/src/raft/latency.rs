//! Additions to Raft that answer a write sooner, or with fewer messages.

pub(super) mod chains;
pub(super) mod commit_message;
pub(super) mod pacing;
pub(super) mod quickness;
pub(super) mod shared_commit;
pub(super) mod waiting_followers;
