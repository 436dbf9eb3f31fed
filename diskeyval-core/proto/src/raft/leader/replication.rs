//! Log replication: the appends that a leader sends at the end of a turn.
//!
//! `progress.rs` has the state of each follower, and `latency/pacing.rs` decides which followers
//! may wait.

use crate::config::MAX_BATCH;
use crate::mutants::want_small_batches;
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::message::{Append, AppendHeader, LeaderMessage, Outgoing};
use crate::raft::progress::{InFlight, Replication, is_window_open};
use crate::raft::{Raft, Role};
use crate::types::entry::{MAX_BATCH_ENTRIES, count_fitting_batch};
use crate::types::{ClusterId, EntryId, Index, NodeId, Term};

impl Leader {
    /// Sends each linked follower the entries that it lacks, as far as its window and pacing allow,
    /// and then the commit index.
    pub(super) fn replicate(&mut self, common: &mut Common) {
        let last = common.log.last().index;
        self.pacing.begin_turn();
        let header = append_header(common);
        for (peer, follower) in self.followers.iter_mut().filter(|(_, follower)| follower.linked) {
            let Follower { progress, commit_view, pace, .. } = follower;
            if progress.was_sent_up_to(last) {
                continue;
            }
            // Entries for a spare follower, one that is not needed for the majority, may wait,
            // unless a leadership transfer or the follower itself needs them now.
            let is_urgent = || {
                self.transfer.is_some()
                    || self.waiting.contains(
                        peer,
                        commit_view,
                        &common.peers,
                        &common.answers.reads,
                    )
            };
            if self.pacing.holds(pace, progress, last, common.now, is_urgent) {
                continue;
            }
            while let Some((append, entry_count)) = take_next_append(follower, common, &header) {
                common.metrics.append_entries_sent += 1;
                common.send(
                    peer.clone(),
                    Outgoing::LeaderMessage(LeaderMessage::Append(append), entry_count),
                );
            }
            if follower.progress.was_sent_up_to(last) {
                follower.pace.on_all_sent();
            }
        }
        self.send_commit_messages(common, &header);
    }

    /// Lets pacing choose the spare followers, since the commit index has advanced.
    pub(super) fn update_pacing(&mut self, common: &Common) {
        let counts_itself = || self.own_matched >= common.commit() && common.is_voter();
        let followers = self.followers.iter_mut();
        self.pacing.on_commit(
            common.commit(),
            common.now,
            counts_itself,
            common.configuration(),
            followers.map(|(id, follower)| (id, &follower.progress, &mut follower.pace)),
        );
    }
}

impl Raft {
    /// Returns the leader and the entry to report to it, if the disk of this follower hangs.
    pub(crate) fn held_in_memory(&self) -> Option<(&NodeId, Index)> {
        self.common.held_in_memory()
    }

    /// Handles such a report (`hanging_disk.rs`).
    pub(crate) fn on_held(&mut self, from: &NodeId, term: Term, held: Index) {
        // For a compacted entry, the follower needs a snapshot, and so its disk.
        if let Role::Leader(leader) = &mut self.role
            && term == self.common.term()
            && self.common.log.term(held).is_some()
            && let Some(follower) = leader.followers.get_mut(from).filter(|it| it.linked)
        {
            follower.progress.on_held(held);
        }
    }

    /// Returns the last entry that is not held for any follower. If later ones were compacted, that
    /// would need a snapshot.
    pub(crate) fn sent_to_spares(&self) -> Index {
        let last = self.common.log.last().index;
        let Role::Leader(leader) = &self.role else { return last };
        let held = leader.followers.values().filter_map(|Follower { progress, pace, .. }| {
            pace.last_sent_if_held(progress, self.common.now)
        });
        held.fold(last, Index::min)
    }
}

/// Returns what all appends of this turn have in common.
#[inline(always)]
pub(super) fn append_header(common: &Common) -> AppendHeader {
    let configuration = common.configuration().entry();
    let cluster = common.log.genesis().map_or(ClusterId(0), |genesis| genesis.cluster);
    AppendHeader { term: common.term(), log: cluster, configuration, commit: common.commit() }
}

/// Returns the next append message for a follower, if one may be sent now, and the number of its
/// entries. Records the append as in flight, or marks the follower as needing a snapshot.
/// The entries themselves are copied from the log when the message is sent.
fn take_next_append(
    follower: &mut Follower,
    common: &Common,
    header: &AppendHeader,
) -> Option<(Append, usize)> {
    let progress = &mut follower.progress;
    let last = common.log.last().index;

    let from = match &progress.replication {
        Replication::Probe { asked: Some(_), .. } => return None,
        Replication::Probe { next, .. } => *next,
        Replication::Stream { next, bytes, .. }
            if *next <= last && is_window_open(&common.settings, *bytes) =>
        {
            *next
        }
        Replication::Stream { .. } | Replication::Snapshot { .. } => return None,
    };
    let prev = Index(from.0 - 1);
    let Some(term) = common.log.term(prev) else {
        // `prev` was compacted, so the follower needs a snapshot. None is chosen yet.
        progress.replication = Replication::Snapshot { last: EntryId::default() };
        return None;
    };
    let prev = EntryId { index: prev, term };
    let fitting = common.log.batch(from, max_batch_bytes(common));
    // A membership entry is large when it is decoded, so it counts as several entries towards
    // `MAX_BATCH_ENTRIES`.
    let max_entries = if common.has_members_from(from) {
        count_fitting_batch(fitting.clone())
    } else {
        MAX_BATCH_ENTRIES
    };
    let mut entry_count = 0;
    let mut size = 0;
    for entry in fitting.take(max_entries) {
        entry_count += 1;
        size += entry.len();
    }
    if entry_count == 0 && from <= last {
        // The entry `from` was compacted. The check of `prev` above rules that out, so this only
        // keeps the caller's loop from running for ever if that check is wrong.
        return None;
    }
    let sent_up_to = Index(prev.index.0 + entry_count as u64);
    debug_assert!(sent_up_to <= last, "the next index is at most one after the log");
    debug_assert!(entry_count <= MAX_BATCH_ENTRIES, "an append fits a frame");
    let record = InFlight { sent: progress.sent(common.now), last: sent_up_to, bytes: size };
    match &mut progress.replication {
        Replication::Probe { asked, .. } => *asked = Some(record),
        Replication::Stream { next, in_flight, bytes } => {
            in_flight.push_back(record);
            *bytes += size;
            *next = sent_up_to.next();
        }
        Replication::Snapshot { .. } => {}
    }
    follower.quickness.on_append_sent(sent_up_to, common.now);
    follower.commit_view.on_sent(header.commit.min(sent_up_to));
    Some((header.after(prev), entry_count))
}

/// Returns the size limit of one append. The window limits it, so that the memory for one peer is
/// bounded.
#[inline]
fn max_batch_bytes(common: &Common) -> usize {
    // Like `is(Mutant::…)`: two mutants need one entry in each append, and an append always takes
    // at least one.
    if want_small_batches() {
        return 0;
    }
    MAX_BATCH.min(common.settings.append_window)
}
