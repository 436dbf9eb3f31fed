//! Tells followers what is committed, when no append carries that: by commit messages
//! (`latency/commit_message.rs`), and by vouching (`latency/shared_commit.rs`).

use crate::raft::common::Common;
use crate::raft::latency::commit_message::{Notice, Recipient};
use crate::raft::latency::shared_commit;
use crate::raft::leader::{Follower, Leader};
use crate::raft::message::{AppendHeader, LeaderMessage};
use crate::raft::progress::Progress;
use crate::raft::requester::Requester;
use crate::raft::{Raft, Role};
use crate::types::{Index, NodeId};

impl Leader {
    /// Sends the commit index to each follower that does not know it yet, or postpones that.
    pub(super) fn send_commit_messages(&mut self, common: &mut Common, header: &AppendHeader) {
        let mut pass = self.commit_messages.begin(common.now);
        for (peer, follower) in &mut self.followers {
            let Follower { linked, progress, commit_view: view, sent_stored, pace, .. } = follower;
            // What the follower has committed by itself needs no message.
            view.on_sent(sent_stored.committed_by_follower(progress, common.commit()));
            if !*linked || view.sent() >= common.commit() {
                continue;
            }
            let to = recipient(common, peer, progress);
            let notice = if self.waiting.contains(peer, view, &common.peers, &common.answers.reads)
            {
                pass.notify_waiting(&to, view)
            } else {
                pass.notify_other(&to, view, pace.is_held(common.now))
            };
            let message = match notice {
                None => continue,
                Some(Notice::Commit(commit)) => {
                    LeaderMessage::Commit { term: common.term(), commit }
                }
                Some(Notice::EmptyAppend(prev)) => LeaderMessage::Append(header.after(prev)),
            };
            common.send_leader_message(peer, message);
        }
        self.commit_messages.end(pass, common.now);
    }

    /// Vouches for the entries that have become durable, and sends that to the voters that wait.
    #[inline]
    pub(super) fn vouch(&mut self, common: &mut Common) {
        if let Some(durable) =
            self.shared_commit.next_to_vouch_for(self.own_matched, common.commit(), &common.log)
            && self.has_voter_waiting_for_more(common)
        {
            let linked = self.followers.iter().filter(|(_, follower)| follower.linked);
            self.shared_commit.vouch_for(
                durable,
                &vouching_facts(common, self.first_index),
                linked.map(|(peer, follower)| (peer, &follower.progress, &follower.quickness)),
            );
        }
        if self.shared_commit.is_ahead_of(common.commit()) {
            self.let_readers_wait(common);
            self.send_stored(common);
        }
    }

    /// Returns `true` if a voter would gain by vouching for further entries.
    #[inline]
    fn has_voter_waiting_for_more(&self, common: &Common) -> bool {
        self.followers().any(|(peer, Follower { progress, commit_view, .. })| {
            self.shared_commit.is_wanted_by(peer, commit_view, common.commit(), &common.peers)
                && common.configuration().is_admitted_voter(peer, progress.incarnation)
        })
    }

    /// Lets each follower whose read is answered in this turn wait for its read index, which may
    /// not be committed here yet.
    fn let_readers_wait(&mut self, common: &Common) {
        for answer in &common.answers.reads {
            if let (Requester::Peer(peer, _), Some(index)) = answer
                && let Some(follower) = self.followers.get_mut(peer)
            {
                follower.commit_view.wait_for(*index);
            }
        }
    }

    /// Sends the vouched index to each voter that waits, and has not got it on its present link.
    fn send_stored(&mut self, common: &mut Common) {
        let Leader { followers, shared_commit, first_index, .. } = self;
        for (peer, Follower { linked, progress, commit_view, sent_stored, .. }) in followers {
            if !*linked || !shared_commit.is_owed_to(peer, commit_view, sent_stored, &common.peers)
            {
                continue;
            }
            let facts = vouching_facts(common, *first_index);
            if let Some(index) = shared_commit.take_stored(peer, progress, sent_stored, &facts) {
                common.send_leader_message(
                    peer,
                    LeaderMessage::Stored { term: common.term(), index },
                );
            }
        }
    }
}

#[inline(always)]
pub(super) fn recipient<'f>(
    common: &'f Common,
    id: &'f NodeId,
    progress: &'f Progress,
) -> Recipient<'f> {
    Recipient { id, progress, commit: common.commit(), log: &common.log, peers: &common.peers }
}

#[inline(always)]
fn vouching_facts(common: &Common, first_index: Index) -> shared_commit::Facts<'_> {
    shared_commit::Facts {
        now: common.now,
        commit: common.commit(),
        first_index,
        configuration: common.configuration(),
        is_voter: common.is_voter(),
        storage: common.storage(),
        settings: &common.settings,
        peers: &common.peers,
    }
}

impl Raft {
    /// Records that a peer waits until the last entry of the log is committed.
    pub(crate) fn mark_last_entry_awaited_by(&mut self, peer: &NodeId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.followers.get_mut(peer)
        {
            follower.commit_view.wait_for(self.common.log.last().index);
        }
    }

    /// Tells a leader whether its limits have room for a further write before any entry is applied.
    /// A follower's next write can arrive before the leader has applied the one that was answered,
    /// and must not be refused for that.
    #[inline]
    pub(crate) fn set_headroom(&mut self, has_headroom: bool) {
        if let Role::Leader(leader) = &mut self.role {
            leader.shared_commit.set_headroom(has_headroom);
        }
    }
}
