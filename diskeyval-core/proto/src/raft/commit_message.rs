//! Commit messages: they send the commit index to a follower when no entries follow that would carry it.
//!
//! Appends and heartbeats carry the commit index, too. So a commit message is postponed in case entries follow
//! soon, but not if the follower waits for it:
//!
//! 1. One of the entries is a write of the follower or of its clients.
//! 2. The follower has asked for a read.
//! 3. One of the entries is no write, but changes members or sessions, or begins a term.
//! 4. Programs of the follower watch for changes. A follower with an older protocol version cannot report whether
//!    they do.
//!
//! A follower for which entries are held (`pacing.rs`) needs no commit message, since those entries follow soon.
//!
//! A commit message covers only entries that the follower has acknowledged. If a follower waits for a later one, and its
//! acknowledgement has not come by the end of the pause, it gets an append without entries. That checks its log, and costs an answer.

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

/// The lowest protocol version with which a node reports that its programs watch for changes.
const WATCH_REPORT_VERSION: u16 = 3;

/// The longest time for which a commit message is postponed.
const PAUSE: Duration = Duration::from_millis(1);

/// The commit messages that a leader has postponed.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct CommitMessages {
    /// The last entry for which all followers wait.
    pub(super) awaited: Index,
    /// When the postponed messages are sent.
    pub(super) due_at: Option<Instant>,
}

impl Common {
    /// Sets what is known about the watches of a peer whose link is about to come up. A newer peer reports
    /// its watches at once; an older one is assumed to have some.
    pub(super) fn assume_watching(&mut self, peer: &NodeId, version: u16) {
        if version < WATCH_REPORT_VERSION {
            self.peers.watching.insert(peer.clone());
        } else {
            self.peers.watching.remove(peer);
        }
    }
}

impl Leader {
    /// Notifies the followers up to which entry of their logs everything is committed, if they do not know it
    /// yet.
    pub(super) fn send_commit_messages(&mut self, common: &mut Common, header: &AppendHeader) {
        let is_due = self.commit_messages.due_at.is_some_and(|at| common.now >= at);
        let mut is_postponed = false;
        for (peer, follower) in self.followers.iter_mut().filter(|(_, follower)| follower.linked) {
            let progress = &mut follower.progress;
            let has_unacknowledged_commit = common.commit > progress.matched.max(progress.sent_commit);
            if has_unacknowledged_commit && is_awaited(common, peer, progress, self.commit_messages.awaited) {
                // A read is answered in this turn, and the follower waits beyond it.
                progress.awaited = progress.awaited.max(common.commit);
                let in_flight = progress.awaited_in_flight(common, peer);
                mutate!(in_flight, SlowFollowerWaits => None);
                match in_flight {
                    Some(prev) if is_due => {
                        progress.sent_commit = prev.index;
                        common.send_leader_message(peer, LeaderMessage::Append(header.after(prev)));
                    }
                    Some(_) => is_postponed = true,
                    None => {}
                }
            }
            let commit = common.commit.min(progress.matched);
            mutate!(commit, CommitNoticeUnclamped => if has_unacknowledged_commit { common.commit } else { commit });
            if commit <= progress.sent_commit {
                continue;
            }
            if (is_due && !progress.is_held(common.now))
                || is_awaited(common, peer, progress, self.commit_messages.awaited)
            {
                progress.sent_commit = commit;
                common.send_leader_message(peer, LeaderMessage::Commit { term: common.term, commit });
            } else if !progress.is_held(common.now) {
                is_postponed = true;
            }
        }
        let due_at = self.commit_messages.due_at.unwrap_or(common.now + PAUSE);
        mutate!(is_postponed, PostponedCommitForgotten => false);
        self.commit_messages.due_at = is_postponed.then_some(due_at);
    }
}

impl Progress {
    /// Returns the last committed entry that was sent to a waiting follower, unless the follower has acknowledged it or knows of its commit.
    fn awaited_in_flight(&self, common: &Common, peer: &NodeId) -> Option<EntryId> {
        let Replication::Stream { next, .. } = self.replication else { return None };
        let index = common.commit.min(Index(next.0 - 1));
        let is_news = self.awaited > self.sent_commit && index > self.matched.max(self.sent_commit);
        // A follower with a full disk has rejected the entry.
        if !is_news || common.peers.full.contains(peer) {
            return None;
        }
        let term = common.log.term(index)?;
        Some(EntryId { index, term })
    }
}

/// Returns `true` if a follower waits for an entry that it does not know to be committed.
#[inline(always)]
pub(super) fn is_awaited(common: &Common, peer: &NodeId, progress: &Progress, awaited_by_all: Index) -> bool {
    progress.awaited.max(awaited_by_all) > progress.sent_commit
        || common.peers.watching.contains(peer)
        || common.answers.reads.iter().any(|(requester, _)| requester.is_peer(peer))
}

impl Raft {
    /// Returns the linked followers of this leader, each with the commit index that was sent to it, and the last of
    /// its entries that is committed, unless an append with that index follows soon.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn sent_commits(&self) -> impl Iterator<Item = (&NodeId, Index, Index)> {
        let leader = if let Role::Leader(leader) = &self.role { Some(leader) } else { None };
        let followers = leader.into_iter().flat_map(|leader| leader.followers());
        followers.filter(|(_, follower)| follower.linked).map(|(peer, Follower { progress, .. })| {
            let is_owed = !progress.is_held(self.common.now);
            let known = if is_owed { progress.matched.min(self.common.commit) } else { progress.sent_commit };
            (
                peer,
                progress.sent_commit,
                progress.awaited_in_flight(&self.common, peer).map_or(known, |entry| entry.index),
            )
        })
    }

    /// Returns the followers of this leader that could take more entries, each with the last one that was sent to it.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn sent(&self) -> impl Iterator<Item = (&NodeId, Index)> {
        self.sent_commits().filter_map(|(peer, ..)| match self.progress(peer)?.replication {
            Replication::Stream { next, bytes, .. } if bytes < self.common.settings.append_window => {
                Some((peer, Index(next.0 - 1)))
            }
            _ => None,
        })
    }

    /// Records that a peer waits until the last entry of the log is committed.
    pub(crate) fn set_awaited_by(&mut self, peer: &NodeId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.followers.get_mut(peer)
        {
            follower.progress.awaited = self.common.log.last().index;
        }
    }

    /// Records whether programs of a linked peer watch for changes.
    pub(crate) fn set_peer_watching(&mut self, peer: &NodeId, is_watching: bool) {
        if is_watching && self.common.peers.links.contains_key(peer) {
            self.common.peers.watching.insert(peer.clone());
        } else {
            self.common.peers.watching.remove(peer);
        }
    }
}
