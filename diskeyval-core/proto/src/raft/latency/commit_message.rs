//! Sends the commit index to a follower when no entries follow that would carry it.
//!
//! Appends and heartbeats carry the commit index. Entries often follow soon, so a message of its
//! own is postponed by up to [`COMMIT_DELAY`]. What is sent, and when, depends on whether the
//! follower has acknowledged the committed entries, and on whether it is *waiting* for the commit
//! index, for example to answer a write (`waiting_followers.rs`):
//!
//! | Has it acknowledged them? | Message        | To a waiting follower | To another follower |
//! |---------------------------|----------------|-----------------------|---------------------|
//! | yes                       | commit message | at once               | after the delay     |
//! | no                        | empty append   | after the delay       | not sent            |
//!
//! A commit message has no `prev`, so it is safe only for acknowledged entries: beyond those, the
//! follower might commit entries of another leader. An empty append is safe, since its check of
//! `prev` proves that the logs match. But it costs a reply, and the acknowledgement is usually
//! about to arrive, so it is always postponed.
//!
//! A follower gets neither message for entries that it has committed by itself
//! (`shared_commit.rs`).

use core::time::Duration;

use super::waiting_followers::CommitView;
use crate::mutants::mutate;
use crate::raft::log::Log;
use crate::raft::peers::LinkedPeers;
use crate::raft::progress::{Progress, Replication};
use crate::types::{EntryId, Index, Instant, NodeId};

/// The longest time for which a commit message is postponed.
const COMMIT_DELAY: Duration = Duration::from_millis(1);

/// The timer of the postponed messages.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct CommitMessages {
    due_at: Option<Instant>,
}

/// The decisions of one turn, for all followers.
pub(in crate::raft) struct Pass {
    is_delay_over: bool,
    /// A message has to be sent when the delay is over.
    is_postponed: bool,
}

/// A linked follower that does not know the commit index yet.
pub(in crate::raft) struct Recipient<'f> {
    pub(in crate::raft) id: &'f NodeId,
    pub(in crate::raft) progress: &'f Progress,
    /// The leader's commit index.
    pub(in crate::raft) commit: Index,
    pub(in crate::raft) log: &'f Log,
    pub(in crate::raft) peers: &'f LinkedPeers,
}

/// What to send to a follower.
pub(in crate::raft) enum Notice {
    /// A commit message with this index.
    Commit(Index),
    /// An empty append after this entry.
    EmptyAppend(EntryId),
}

impl CommitMessages {
    /// Returns when the postponed messages are sent.
    pub(in crate::raft) fn due_at(&self) -> Option<Instant> {
        self.due_at
    }

    /// Begins the decisions of a turn.
    #[inline(always)]
    pub(in crate::raft) fn begin(&self, now: Instant) -> Pass {
        Pass { is_delay_over: self.due_at.is_some_and(|at| now >= at), is_postponed: false }
    }

    /// Ends the decisions of a turn, and sets the timer if any message was postponed.
    #[inline(always)]
    pub(in crate::raft) fn end(&mut self, Pass { is_postponed, .. }: Pass, now: Instant) {
        // A delay that has begun is not extended.
        let due_at = self.due_at.unwrap_or(now + COMMIT_DELAY);
        mutate!(is_postponed, PostponedCommitForgotten => false);
        self.due_at = is_postponed.then_some(due_at);
    }
}

impl Pass {
    /// Decides for a waiting follower: a commit message at once, an empty append after the delay.
    #[inline(always)]
    pub(in crate::raft) fn notify_waiting(
        &mut self,
        to: &Recipient<'_>,
        view: &mut CommitView,
    ) -> Option<Notice> {
        // A read makes a follower wait for one turn only, but its message may be postponed.
        view.wait_for(to.commit);
        let prev = to.prev_for_empty_append(view);
        mutate!(prev, SlowFollowerWaits => None);
        if self.is_delay_over
            && let Some(prev) = prev
        {
            // This append covers the acknowledged entries, too.
            view.on_sent(prev.index);
            return Some(Notice::EmptyAppend(prev));
        }
        self.is_postponed |= prev.is_some();
        let commit = to.index_for_commit_message(view)?;
        view.on_sent(commit);
        Some(Notice::Commit(commit))
    }

    /// Decides for another follower: a commit message after the delay. `is_held` says that pacing
    /// holds entries back for it.
    #[inline(always)]
    pub(in crate::raft) fn notify_other(
        &mut self,
        to: &Recipient<'_>,
        view: &mut CommitView,
        is_held: bool,
    ) -> Option<Notice> {
        let commit = to.index_for_commit_message(view)?;
        if is_held {
            // The held entries follow soon (`pacing.rs`), and will carry the commit index.
            return None;
        }
        if !self.is_delay_over {
            self.is_postponed = true;
            return None;
        }
        view.on_sent(commit);
        Some(Notice::Commit(commit))
    }
}

impl Recipient<'_> {
    /// Returns the last committed entry that this follower has acknowledged, unless the follower
    /// knows that it is committed.
    #[inline(always)]
    fn index_for_commit_message(&self, view: &CommitView) -> Option<Index> {
        // Beyond `matched`, the follower may have entries of another leader.
        let commit = self.commit.min(self.progress.matched);
        mutate!(commit, CommitNoticeUnclamped => self.commit);
        (commit > view.sent()).then_some(commit)
    }

    /// Returns the last committed entry that was sent to this follower, unless the follower has
    /// acknowledged that entry, or knows that it is committed.
    #[inline(always)]
    pub(in crate::raft) fn prev_for_empty_append(&self, view: &CommitView) -> Option<EntryId> {
        let Replication::Stream { next, .. } = self.progress.replication else { return None };
        let last_sent = Index(next.0 - 1);
        let index = self.commit.min(last_sent);
        if index <= self.progress.matched || index <= view.sent() {
            return None;
        }
        // A follower with a full disk may have dropped the entry, so the check of `prev` would
        // fail.
        if self.peers.full.contains(self.id) {
            return None;
        }
        let term = self.log.term(index)?;
        Some(EntryId { index, term })
    }
}
