//! The consensus part of snapshots: how far the log can be compacted, which followers need a
//! snapshot, and how a snapshot replaces a log.
//!
//! The state and its bytes belong to the engine. Here a snapshot is a position in the log, with the
//! genesis and the members at that position.
//!
//! 1. The log is compacted only as far as it is applied. Without a disk, a snapshot must contain
//!    those entries.
//! 2. A snapshot replaces the log only if the log does not contain its last entry. So neither
//!    commit index nor state ever goes back.

use super::{Progress, Raft, Replication, Role, Transition};
use crate::kv::Checkpoint;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::message::{DurableMessage, LeaderMessage, SnapshotChunk};
use crate::types::{
    ClusterId, EntryId, Fault, Genesis, Incarnation, Index, Level, Membership, NodeId, StorageKind,
};

/// The beginning of a log that follows a snapshot.
#[derive(Clone, Debug)]
pub(crate) struct Base {
    /// The last entry that the snapshot reflects.
    pub(crate) last: EntryId,
    /// The highest level of an entry up to there.
    pub(crate) level: Level,
    pub(crate) genesis: Genesis,
    /// The entry of the membership.
    pub(crate) configuration: EntryId,
    pub(crate) members: Membership,
}

/// A message about a snapshot, for the engine.
#[derive(Clone, Debug, Hash)]
pub(crate) enum SnapshotMessage {
    /// The leader sends a part of its state.
    Chunk { from: NodeId, chunk: SnapshotChunk },
    /// A follower reports how much of our snapshot it has.
    Received { from: NodeId, transfer_id: u64, last: EntryId, offset: u64 },
}

/// The progress of a snapshot transfer to a follower. One of the fields changes while it advances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ReceiverProgress {
    /// The last entry that the follower has acknowledged.
    pub(crate) matched: Index,
    /// The bytes of the snapshot that the follower has received.
    pub(crate) received: u64,
    /// The number of the follower's reports that it is receiving or writing.
    reports: u32,
}

impl Raft {
    /// Returns the entry at an index, if it is known.
    pub(crate) fn entry_at(&self, index: Index) -> Option<EntryId> {
        self.common.log.term(index).map(|term| EntryId { index, term })
    }

    /// Returns the entry of the configuration that is in force at an index.
    pub(crate) fn configuration_at(&self, index: Index) -> Option<EntryId> {
        self.common.configuration_at(index)
    }

    /// Records that a snapshot up to `last` has become durable.
    pub(crate) fn on_snapshot_durable(&mut self, last: Index) {
        self.common.log.on_snapshot_durable(last);
        self.common.metrics.snapshots_taken += 1;
    }

    /// Returns where the log is stored.
    pub(crate) fn storage(&self) -> StorageKind {
        self.common.storage()
    }

    /// Compacts the log up to an index.
    pub(crate) fn compact_log(&mut self, up_to: Index) {
        self.common.compact_log(up_to);
    }

    /// Returns the followers that need a snapshot, and the last entry of the one that is being sent
    /// (zero: none yet).
    pub(crate) fn followers_needing_snapshot(
        &self,
    ) -> impl Iterator<Item = (&NodeId, Incarnation, EntryId)> {
        let leader = match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower | Role::Candidate(_) => None,
        };
        leader.into_iter().flat_map(|leader| leader.followers_needing_snapshot())
    }

    /// Returns `true` if any follower needs a snapshot. Every turn asks this.
    #[inline]
    pub(crate) fn has_lagging(&self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        leader.followers_needing_snapshot().next().is_some()
    }

    /// Returns the followers in a snapshot transfer, and the learners that receive the log up to
    /// their admission.
    pub(crate) fn snapshot_transfers(&self) -> impl Iterator<Item = (&NodeId, ReceiverProgress)> {
        let configuration = self.configuration();
        let is_in_transfer = move |(id, progress): &(&NodeId, &Progress)| {
            matches!(progress.replication, Replication::Snapshot { .. })
                || (!configuration.is_admitted_voter(id, progress.incarnation)
                    && progress.matched < configuration.entry().index)
        };
        self.followers().filter(is_in_transfer).map(|(id, progress)| {
            let received = progress.received.map_or(0, |(_, bytes)| bytes);
            (
                id,
                ReceiverProgress {
                    matched: progress.matched,
                    received,
                    reports: progress.receiving_reports,
                },
            )
        })
    }

    /// Returns `true` if a follower needs a snapshot.
    pub(crate) fn is_lagging(&self, peer: &NodeId) -> bool {
        self.followers_needing_snapshot().any(|(lagging, ..)| lagging == peer)
    }

    /// Sets the snapshot that is being sent to a follower. Zero means that the previous one is of
    /// no use.
    pub(crate) fn set_snapshot_in_transfer(&mut self, peer: &NodeId, last: EntryId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.set_snapshot_in_transfer(peer, last);
        }
    }

    /// Sends a part of a snapshot, with the term, cluster id and configuration of this leader.
    pub(crate) fn send_chunk(&mut self, to: &NodeId, chunk: SnapshotChunk) {
        let common = &mut self.common;
        let log = common.log.genesis().map_or(ClusterId(0), |genesis| genesis.cluster);
        let configuration = common.configuration().entry();
        common.metrics.snapshot_pieces_sent += 1;
        let chunk = SnapshotChunk { term: common.term(), log, configuration, ..chunk };
        common.send_leader_message(to, LeaderMessage::Snapshot(chunk));
    }

    /// Returns the received messages about snapshots, in order.
    pub(crate) fn take_snapshot_messages(
        &mut self,
    ) -> impl Iterator<Item = SnapshotMessage> + use<> {
        core::mem::take(&mut self.common.outbox.snapshots).into_iter()
    }

    pub(crate) fn has_snapshot_messages(&self) -> bool {
        !self.common.outbox.snapshots.is_empty()
    }

    /// Reports how much of the leader's snapshot this node has.
    pub(crate) fn acknowledge_chunk(
        &mut self,
        to: &NodeId,
        transfer_id: u64,
        last: EntryId,
        offset: u64,
    ) {
        let term = self.common.term();
        self.common
            .send_durable_message(to, DurableMessage::Received { term, transfer_id, last, offset });
    }

    /// Acknowledges and commits the log up to the last entry of a leader's snapshot, if the
    /// snapshot contains nothing new. Returns `true` in that case, and the snapshot need not be
    /// installed.
    pub(crate) fn skip_snapshot_if_held(&mut self, last: EntryId) -> bool {
        let common = &mut self.common;
        let has_all = last.index <= common.commit() || common.log.holds(last);
        mutate!(has_all, OlderSnapshotTaken => false);
        if !has_all {
            return false;
        }
        common.set_pending_ack(last.index);
        common.raise_commit(last.index);
        debug_assert!(
            common.commit() >= last.index,
            "a skipped snapshot holds only committed entries"
        );
        true
    }

    /// Replaces the log by a durable snapshot. The log does not contain its last entry.
    pub(crate) fn install(&mut self, base: Base, checkpoint: Option<Checkpoint>) {
        self.common.metrics.snapshots_installed += 1;
        self.common.install(base);
        // The candidate has requested votes for another log, and may be no voter in the new
        // configuration.
        let is_candidate = matches!(self.role, Role::Candidate(_));
        mutate!(is_candidate, CandidateOutlivesSnapshot => false);
        if is_candidate {
            self.transition(Transition::Follow(self.common.term(), None));
        }
        if let Some(checkpoint) = checkpoint {
            self.common.checkpoints.record(checkpoint);
        }
        if is(Mutant::TurnsOutliveSnapshot) {
            return;
        }
        // A released follower (`liveness/failover.rs`) has requested its pre-votes for another log,
        // too.
        self.failover_turns = None;
    }

    /// Stores an error that makes this node halt.
    pub(crate) fn fail(&mut self, fault: Fault) {
        self.common.fault.get_or_insert(fault);
    }
}

#[cfg(test)]
mod tests;
