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

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::latency::waiting_followers::is_waiting_for_commit;
use crate::raft::leader::Leader;
use crate::raft::message::{AppendHeader, LeaderMessage};
use crate::raft::progress::{Progress, Replication};
use crate::types::{EntryId, Index, NodeId};

/// The longest time for which a commit message is postponed.
const COMMIT_DELAY: Duration = Duration::from_millis(1);

/// Whether a follower needs the timer of the postponed messages.
#[derive(PartialEq, Eq)]
enum Notification {
    /// Everything that can be sent now is sent.
    Done,
    /// A message has to be sent when the delay is over.
    Postponed,
}

impl Leader {
    /// Sends the commit index to each follower that does not know it yet, or postpones that.
    pub(in crate::raft) fn send_commit_messages(
        &mut self,
        common: &mut Common,
        header: &AppendHeader,
    ) {
        let is_delay_over = self.commit_messages_due_at.is_some_and(|at| common.now >= at);
        let mut is_postponed = false;
        for (peer, follower) in &mut self.followers {
            let progress = &mut follower.progress;
            progress.note_shared_commit(common.commit);
            if !follower.linked || progress.sent_commit >= common.commit {
                continue;
            }
            let notification = if is_waiting_for_commit(common, peer, progress, self.awaited_by_all)
            {
                progress.keep_waiting_for(common.commit);
                notify_waiting_follower(common, peer, progress, header, is_delay_over)
            } else {
                notify_other_follower(common, peer, progress, is_delay_over)
            };
            is_postponed |= notification == Notification::Postponed;
        }
        // A delay that has begun is not extended.
        let due_at = self.commit_messages_due_at.unwrap_or(common.now + COMMIT_DELAY);
        mutate!(is_postponed, PostponedCommitForgotten => false);
        self.commit_messages_due_at = is_postponed.then_some(due_at);
    }
}

/// Sends a commit message at once, and an empty append after the delay.
#[inline(always)]
fn notify_waiting_follower(
    common: &mut Common,
    peer: &NodeId,
    progress: &mut Progress,
    header: &AppendHeader,
    is_delay_over: bool,
) -> Notification {
    let prev = progress.prev_for_empty_append(common, peer);
    mutate!(prev, SlowFollowerWaits => None);
    if is_delay_over && let Some(prev) = prev {
        // This append covers the acknowledged entries, too.
        progress.sent_commit = prev.index;
        common.send_leader_message(peer, LeaderMessage::Append(header.after(prev)));
        return Notification::Done;
    }
    if let Some(commit) = progress.index_for_commit_message(common) {
        send_commit_message(common, peer, progress, commit);
    }
    if prev.is_some() { Notification::Postponed } else { Notification::Done }
}

/// Sends a commit message after the delay.
#[inline(always)]
fn notify_other_follower(
    common: &mut Common,
    peer: &NodeId,
    progress: &mut Progress,
    is_delay_over: bool,
) -> Notification {
    let Some(commit) = progress.index_for_commit_message(common) else { return Notification::Done };
    if progress.is_held(common.now) {
        // Entries for this follower are held back briefly (`pacing.rs`), and will carry the commit
        // index.
        return Notification::Done;
    }
    if !is_delay_over {
        return Notification::Postponed;
    }
    send_commit_message(common, peer, progress, commit);
    Notification::Done
}

#[inline(always)]
fn send_commit_message(common: &mut Common, peer: &NodeId, progress: &mut Progress, commit: Index) {
    progress.sent_commit = commit;
    common.send_leader_message(peer, LeaderMessage::Commit { term: common.term, commit });
}

impl Progress {
    /// Returns the last committed entry that this follower has acknowledged, unless the follower
    /// knows that it is committed.
    #[inline(always)]
    fn index_for_commit_message(&self, common: &Common) -> Option<Index> {
        let commit = common.commit.min(self.matched);
        mutate!(commit, CommitNoticeUnclamped => common.commit);
        (commit > self.sent_commit).then_some(commit)
    }

    /// Returns the last committed entry that was sent to this follower, unless the follower has
    /// acknowledged that entry, or knows that it is committed.
    #[inline(always)]
    pub(in crate::raft) fn prev_for_empty_append(
        &self,
        common: &Common,
        peer: &NodeId,
    ) -> Option<EntryId> {
        let Replication::Stream { next, .. } = self.replication else { return None };
        let last_sent = Index(next.0 - 1);
        let index = common.commit.min(last_sent);
        if index <= self.matched || index <= self.sent_commit {
            return None;
        }
        // A follower with a full disk may have dropped the entry, so the check of `prev` would
        // fail.
        if common.peers.full.contains(peer) {
            return None;
        }
        let term = common.log.term(index)?;
        Some(EntryId { index, term })
    }
}
