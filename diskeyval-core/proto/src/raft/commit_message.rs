//! Sends the commit index to a follower when no entries follow that would carry it.
//!
//! Appends and heartbeats carry the commit index. Entries often follow soon, so a message of its own is postponed by up to
//! [`COMMIT_DELAY`]. What is sent, and when, depends on whether the follower has acknowledged the committed entries,
//! and on whether it *waits* for the commit index (see the rules below):
//!
//! | Has it acknowledged them?      | Message        | If the follower waits | Otherwise       |
//! |--------------------------------|----------------|-----------------------|-----------------|
//! | yes                            | commit message | at once               | after the delay |
//! | no                             | empty append   | after the delay       | not sent        |
//!
//! A commit message has no `prev`, so it is safe only for acknowledged entries: beyond those, the follower might commit entries of
//! another leader. An empty append is safe, since its check of `prev` proves that the logs match. But it costs a reply, and the
//! acknowledgement is usually about to arrive, so it is always postponed.
//!
//! Four rules say that a follower *waits* for the commit index:
//!
//! 1. The follower has forwarded a write, and has not yet been told that the write is committed.
//! 2. A read of the follower is answered in this turn.
//! 3. The log has an entry that changes members or sessions, or begins a term, and the follower has not yet been told
//!    that this entry is committed.
//! 4. The application on the follower watches for changes. A follower with an older protocol version cannot report that,
//!    so it is assumed to watch.
//!
//! `Progress::awaited` is the last entry for which one follower waits. Rule 1 sets it. So does a follower's need for an empty append,
//! since rule 2 holds only for one turn, and the append may go in a later one.

use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::common::Common;
#[cfg(any(test, feature = "inspect"))]
use crate::raft::leader::Follower;
use crate::raft::leader::Leader;
use crate::raft::message::{AppendHeader, LeaderMessage};
use crate::raft::progress::{Progress, Replication};
use crate::raft::{Raft, Role};
use crate::types::{EntryId, Index, Instant, NodeId};

/// The lowest protocol version with which a node reports that its application watches for changes.
const WATCH_REPORT_VERSION: u16 = 3;

/// The longest time for which a commit message is postponed.
const COMMIT_DELAY: Duration = Duration::from_millis(1);

/// The commit messages that a leader has postponed.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct CommitMessages {
    /// The last entry for which all followers wait (rule 3).
    pub(super) awaited_by_all: Index,
    /// When the postponed messages are sent.
    pub(super) due_at: Option<Instant>,
}

impl Common {
    /// Sets what is known about the watches of a peer whose link is about to come up. A newer peer reports
    /// its watches at once; an older one is assumed to have some.
    pub(super) fn init_peer_watching(&mut self, peer: &NodeId, version: u16) {
        if version < WATCH_REPORT_VERSION {
            self.peers.watching.insert(peer.clone());
        } else {
            self.peers.watching.remove(peer);
        }
    }
}

impl Leader {
    /// Sends the commit index to each follower that does not know it yet, or postpones that.
    pub(super) fn send_commit_messages(&mut self, common: &mut Common, header: &AppendHeader) {
        let turn = CommitTurn {
            header,
            awaited_by_all: self.commit_messages.awaited_by_all,
            is_delay_over: self.commit_messages.due_at.is_some_and(|at| common.now >= at),
        };
        let mut is_postponed = false;
        for (peer, follower) in self.followers.iter_mut().filter(|(_, follower)| follower.linked) {
            let progress = &mut follower.progress;
            // An empty append raises `sent_commit`, so at most one of the two messages is sent.
            let append = turn.send_or_postpone_empty_append(common, peer, progress);
            let message = turn.send_or_postpone_commit_message(common, peer, progress);
            is_postponed |= append == Sending::Postponed || message == Sending::Postponed;
        }
        let due_at = self.commit_messages.due_at.unwrap_or(common.now + COMMIT_DELAY);
        mutate!(is_postponed, PostponedCommitForgotten => false);
        self.commit_messages.due_at = is_postponed.then_some(due_at);
    }
}

/// What the decisions for all followers have in common, in one turn of the leader.
struct CommitTurn<'h> {
    header: &'h AppendHeader,
    /// The last entry for which all followers wait.
    awaited_by_all: Index,
    /// Whether the postponed messages are due.
    is_delay_over: bool,
}

#[derive(PartialEq, Eq)]
enum Sending {
    Sent,
    /// There is nothing to send now. If that changes, a later turn will notice without a timer.
    Skipped,
    /// The message has to be sent when the delay is over.
    Postponed,
}

impl CommitTurn<'_> {
    /// Tells a waiting follower of committed entries that it has not acknowledged.
    #[inline(always)]
    fn send_or_postpone_empty_append(
        &self,
        common: &mut Common,
        peer: &NodeId,
        progress: &mut Progress,
    ) -> Sending {
        if !progress.needs_empty_append_for(common.commit)
            || !is_waiting_for_commit(common, peer, progress, self.awaited_by_all)
        {
            return Sending::Skipped;
        }
        // Keep the wait for later turns, in case the append is not sent now.
        progress.awaited = progress.awaited.max(common.commit);
        let prev = progress.prev_for_empty_append(common, peer);
        mutate!(prev, SlowFollowerWaits => None);
        let Some(prev) = prev else { return Sending::Skipped };
        if !self.is_delay_over {
            return Sending::Postponed;
        }
        progress.sent_commit = prev.index;
        common.send_leader_message(peer, LeaderMessage::Append(self.header.after(prev)));
        Sending::Sent
    }

    /// Tells a follower of committed entries that it has acknowledged.
    #[inline(always)]
    fn send_or_postpone_commit_message(
        &self,
        common: &mut Common,
        peer: &NodeId,
        progress: &mut Progress,
    ) -> Sending {
        let commit = common.commit.min(progress.matched);
        mutate!(commit, CommitNoticeUnclamped => if progress.needs_empty_append_for(common.commit) { common.commit } else { commit });
        if commit <= progress.sent_commit {
            return Sending::Skipped;
        }
        if !is_waiting_for_commit(common, peer, progress, self.awaited_by_all) {
            if progress.is_held(common.now) {
                // Entries for this follower are held back briefly (`pacing.rs`), and will carry the commit index.
                return Sending::Skipped;
            }
            if !self.is_delay_over {
                return Sending::Postponed;
            }
        }
        progress.sent_commit = commit;
        common.send_leader_message(peer, LeaderMessage::Commit { term: common.term, commit });
        Sending::Sent
    }
}

impl Progress {
    /// Returns `true` if this follower has neither acknowledged `index`, nor been told that `index` is committed.
    #[inline(always)]
    fn needs_empty_append_for(&self, index: Index) -> bool {
        index > self.matched.max(self.sent_commit)
    }

    /// Returns the `prev` of an empty append: the last committed entry that was sent to this follower. Returns `None` if such an
    /// append would tell it nothing new.
    fn prev_for_empty_append(&self, common: &Common, peer: &NodeId) -> Option<EntryId> {
        let Replication::Stream { next, .. } = self.replication else { return None };
        // Only an entry that was sent can be `prev`. That may be below the commit index, and so be no news to the follower.
        let last_sent = Index(next.0 - 1);
        let index = common.commit.min(last_sent);
        if !self.needs_empty_append_for(index) {
            return None;
        }
        // A follower with a full disk may have dropped the entry, so the check of `prev` would fail.
        if common.peers.full.contains(peer) {
            return None;
        }
        let term = common.log.term(index)?;
        Some(EntryId { index, term })
    }
}

/// Returns `true` if a follower waits for the commit index.
#[inline(always)]
pub(super) fn is_waiting_for_commit(
    common: &Common,
    peer: &NodeId,
    progress: &Progress,
    awaited_by_all: Index,
) -> bool {
    let awaits_entry = progress.awaited.max(awaited_by_all) > progress.sent_commit; // Rules 1 and 3.
    let watches = || common.peers.watching.contains(peer); // Rule 4.
    let has_read = || common.answers.reads.iter().any(|(requester, _)| requester.is_peer(peer)); // Rule 2.
    awaits_entry || watches() || has_read()
}

impl Raft {
    /// Returns `(follower, sent, owed)` for each linked follower, for the checks of the simulator. `sent` is the commit
    /// index that was sent to it, and `owed` is the one that it has to get by the end of the delay.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn sent_commits(&self) -> impl Iterator<Item = (&NodeId, Index, Index)> {
        let leader = if let Role::Leader(leader) = &self.role { Some(leader) } else { None };
        let followers = leader.into_iter().flat_map(|leader| leader.followers());
        followers.filter(|(_, follower)| follower.linked).map(|(peer, Follower { progress, .. })| {
            let common = &self.common;
            let is_waiting = progress.awaited > progress.sent_commit;
            let owed = match progress.prev_for_empty_append(common, peer) {
                Some(prev) if is_waiting => prev.index,
                _ if progress.is_held(common.now) => progress.sent_commit,
                _ => progress.matched.min(common.commit),
            };
            (peer, progress.sent_commit, owed)
        })
    }

    /// Returns the followers that could take more entries, each with the last entry that was sent to it, for the checks
    /// of the simulator.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn followers_with_open_window(&self) -> impl Iterator<Item = (&NodeId, Index)> {
        self.sent_commits().filter_map(|(peer, ..)| match self.progress(peer)?.replication {
            Replication::Stream { next, bytes, .. } if bytes < self.common.settings.append_window => {
                Some((peer, Index(next.0 - 1)))
            }
            _ => None,
        })
    }

    /// Records that a peer waits until the last entry of the log is committed (rule 1).
    pub(crate) fn mark_last_entry_awaited_by(&mut self, peer: &NodeId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.followers.get_mut(peer)
        {
            follower.progress.awaited = self.common.log.last().index;
        }
    }

    /// Records whether the application on a linked peer watches for changes.
    pub(crate) fn set_peer_watching(&mut self, peer: &NodeId, is_watching: bool) {
        if is_watching && self.common.peers.links.contains_key(peer) {
            self.common.peers.watching.insert(peer.clone());
        } else {
            self.common.peers.watching.remove(peer);
        }
    }
}
