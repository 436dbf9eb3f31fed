//! The log fits its volume. Only a snapshot releases segments, so there always has to be room for
//! the next one.
//!
//! 1. A snapshot is due when room is short, if it releases a segment.
//! 2. No new segment takes the room of that snapshot. If the log needs one meanwhile, it waits.
//! 3. So a volume has to hold two snapshots, two segments and the reserve. The status warns before
//!    the data outgrow that.

use alloc::format;
use alloc::string::String;

use super::Wal;
use crate::mutants::mutate;
use crate::types::Index;

/// About what the superblock takes, and a snapshot besides its keys.
const OVERHEAD: u64 = 16 << 10;

#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Volume {
    /// What the files of this node can take.
    bytes: u64,
    /// About the size of the next snapshot.
    snapshot: u64,
}

impl Wal {
    pub(in crate::store) fn set_volume(&mut self, bytes: u64, snapshot: u64) {
        self.room.volume = Some(Volume { bytes, snapshot: snapshot + OVERHEAD });
    }

    /// Returns the room that the next snapshot leaves for new segments, and its size. `None`: it
    /// does not fit, or that is not known.
    fn room_beside_snapshot(&self) -> Option<(u64, u64)> {
        let Volume { bytes, snapshot } = self.room.volume?;
        let reserve = if self.room.reserve_is_refused { 0 } else { self.small_segment() };
        let segments = self.superblock.target.segments.iter().map(|named| named.size);
        let used =
            segments.chain([self.snapshot_bytes(), reserve]).fold(snapshot, u64::saturating_add);
        Some((bytes.checked_sub(used)?, snapshot))
    }

    /// Returns whether a snapshot up to this entry is due for lack of room.
    pub(in crate::store) fn is_short_of_room(&self, applied: Index) -> bool {
        let is_released = |highest| self.durable_snapshot().index < highest && highest <= applied;
        let releases = self.segments.len() > 1 && is_released(self.segments[0].highest);
        // The log grows while the snapshot is written.
        let is_short = |(room, snapshot)| room < snapshot + 3 * self.room.segment_bytes;
        let needs_room = self.room.has_no_room || self.room_beside_snapshot().is_some_and(is_short);
        mutate!(needs_room, LogOutgrowsVolume => self.room.has_no_room);
        let is_due = needs_room && releases;
        mutate!(is_due, SnapshotWithoutGain => needs_room);
        is_due
    }

    /// Returns whether files may be about to be removed.
    pub(super) fn is_releasing(&self) -> bool {
        self.removal.is_taking_away
            || !self.removal.leaving.is_empty()
            || self.superblock.naming.is_some()
    }

    /// Returns whether the next segment has to wait for a snapshot, or for the removal of the files
    /// that it has released.
    pub(super) fn has_to_leave_room(&self) -> bool {
        if self.room.leaves_room && self.is_releasing() {
            return true;
        }
        // The entries of the previous segment are applied soon. If not, the second half is the
        // reserve of a full disk.
        let is_expected = || {
            !self.has_spare()
                && !self.room.has_no_room
                && self.used_bytes() < self.room.segment_bytes / 2
        };
        let is_tight = |(room, _)| room < self.room.segment_bytes;
        let waits_for_snapshot = self.superblock.target.segments.len() > 1
            && (self.is_writing_snapshot() || is_expected())
            && self.room_beside_snapshot().is_some_and(is_tight);
        mutate!(waits_for_snapshot, SpareTakesRoom => false);
        waits_for_snapshot
    }

    /// Returns a description, if the data cannot grow by a quarter.
    pub(in crate::store) fn volume_trouble(&self) -> Option<String> {
        let (Volume { bytes, snapshot }, segment) = (self.room.volume?, self.room.segment_bytes);
        (bytes < (snapshot + segment) / 2 * 5).then(|| {
            let (has, needs) = (bytes >> 20, (3 * snapshot + 4 * segment).div_ceil(1 << 20));
            format!(
                "its volume is too small: the node has {has} MiB there, and needs {needs} MiB; \
                 enlarge the volume, or delete other files or keys"
            )
        })
    }
}
