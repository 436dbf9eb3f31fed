//! The leader's record of the followers that need a snapshot, and of how much they have received.
//!
//! The engine chooses the snapshot and sends its bytes. A snapshot is named by its last entry.

use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::progress::Replication;
use crate::raft::snapshot::SnapshotMessage;
use crate::types::{EntryId, Incarnation, NodeId};

impl Leader {
    /// Returns the linked followers that need a snapshot, and the last entry of the one that is
    /// being sent (zero: none yet).
    #[inline]
    pub(super) fn followers_needing_snapshot(
        &self,
    ) -> impl Iterator<Item = (&NodeId, Incarnation, EntryId)> {
        self.followers.iter().filter(|(_, follower)| follower.linked).filter_map(
            |(id, follower)| match follower.progress.replication {
                Replication::Snapshot { last } => Some((id, follower.progress.incarnation, last)),
                Replication::Probe { .. } | Replication::Stream { .. } => None,
            },
        )
    }

    /// Sets the snapshot that is being sent to a follower. Zero means none: the transfer has to
    /// begin again.
    pub(super) fn set_snapshot_in_transfer(&mut self, peer: &NodeId, entry: EntryId) {
        if let Some(Replication::Snapshot { last }) =
            self.followers.get_mut(peer).map(|follower| &mut follower.progress.replication)
        {
            *last = entry;
        }
    }

    /// Records that a follower has `offset` bytes of the snapshot `last`, and passes that on to the
    /// engine.
    pub(super) fn on_snapshot_progress(
        &mut self,
        common: &mut Common,
        from: &NodeId,
        transfer_id: u64,
        last: EntryId,
        offset: u64,
    ) {
        let Some(follower) = self.followers.get_mut(from) else { return };
        if follower.progress.received != Some((last, offset)) {
            follower.progress.received = Some((last, offset));
            self.last_progress_at = common.now;
        }
        common.outbox.snapshots.push(SnapshotMessage::Received {
            from: from.clone(),
            transfer_id,
            last,
            offset,
        });
    }
}
