//! Tracks the snapshot transfers that a leader sends: whether they advance, and whether they gain
//! on the writes. A learner that fetches the log up to its admission counts as a snapshot transfer,
//! too.
//!
//! If writes alone fill an uplink, a receiver gets no more bytes than each follower. Then the
//! transfer is not the cause of the delays.

use crate::config::MAX_BATCH;
use crate::raft::{Raft, ReceiverProgress};
use crate::small::SmallMap;
use crate::types::NodeId;

/// The bytes that a receiver has to get for each byte that is written, for its transfer to gain on
/// the writes.
const MIN_GAIN: u64 = 2;

/// The size of a chunk or an append. A receiver confirms only whole ones, so it may have this many
/// bytes more than the leader knows.
const CHUNK_BYTES: u64 = MAX_BATCH as u64;

/// How a snapshot transfer has advanced between two samples, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TransferProgress {
    /// There is no transfer, or it is stuck.
    None,
    /// The transfer advances, but does not gain on the writes.
    SlowerThanWrites,
    /// The transfer gains on the writes.
    FasterThanWrites,
}

/// The state of all transfers at the last sample.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct SnapshotTransfers {
    /// The followers that receive a transfer.
    followers: SmallMap<NodeId, (ReceiverProgress, Shortfall)>,
    /// The total number of chunks sent to observers. All observers together count as one receiver.
    observer_chunks: u64,
    observer_shortfall: Shortfall,
    /// The total bytes of applied log entries.
    total_written: u64,
}

/// The bytes by which a receiver has recently missed [`MIN_GAIN`].
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Shortfall(u64);

impl Shortfall {
    /// Adds the bytes written and received since the last sample, and returns the progress of the
    /// transfer.
    fn update(&mut self, written: u64, received: u64, has_advanced: bool) -> TransferProgress {
        // With this cap, two chunks make up for any burst of writes. One chunk must not be enough.
        self.0 = (self.0 + written * MIN_GAIN).saturating_sub(received).min(CHUNK_BYTES * 3);
        if !has_advanced {
            TransferProgress::None
        } else if self.0 > CHUNK_BYTES {
            TransferProgress::SlowerThanWrites
        } else {
            TransferProgress::FasterThanWrites
        }
    }
}

impl SnapshotTransfers {
    /// Returns the best progress of any transfer since the last call. `observer_chunks` is the
    /// total number of chunks sent to observers.
    pub(super) fn sample(&mut self, raft: &Raft, observer_chunks: u64) -> TransferProgress {
        let total_written = raft.log().total_taken_bytes();
        let written = total_written.saturating_sub(self.total_written);
        self.total_written = total_written;

        let new_chunks = observer_chunks.saturating_sub(self.observer_chunks);
        self.observer_chunks = observer_chunks;
        let mut best =
            self.observer_shortfall.update(written, new_chunks * CHUNK_BYTES, new_chunks > 0);

        let last_sample = core::mem::take(&mut self.followers);
        for (id, current) in raft.snapshot_transfers() {
            let mut shortfall = Shortfall::default();
            if let Some((previous, previous_shortfall)) = last_sample.get(id) {
                let log_bytes = raft.log().bytes_between(previous.matched, current.matched) as u64;
                let snapshot_bytes = current.received.saturating_sub(previous.received);
                shortfall = *previous_shortfall;
                let progress =
                    shortfall.update(written, log_bytes + snapshot_bytes, *previous != current);
                best = best.max(progress);
            }
            self.followers.insert(id.clone(), (current, shortfall));
        }
        best
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the samples, among 100, at which a transfer gains. It gets a chunk at every eighth
    /// sample, and `eighths_written` eighths of a chunk are written meanwhile.
    fn gains(shortfall: &mut Shortfall, eighths_written: u64) -> usize {
        let received = |sample: u64| if sample % 8 == 7 { CHUNK_BYTES } else { 0 };
        let written = CHUNK_BYTES * eighths_written / 64;
        (0..100)
            .filter(|sample| {
                shortfall.update(written, received(*sample), true)
                    == TransferProgress::FasterThanWrites
            })
            .count()
    }

    #[test]
    fn a_transfer_gains_if_it_gets_twice_what_is_written() {
        assert_eq!(
            [0, 4, 8].map(|written| gains(&mut Shortfall::default(), written)),
            [100, 100, 5]
        );
    }

    #[test]
    fn a_burst_is_forgotten_after_two_chunks() {
        let mut shortfall = Shortfall::default();
        assert_eq!([8000, 0].map(|written| gains(&mut shortfall, written)), [0, 85]);
        assert_eq!(shortfall.update(0, 0, false), TransferProgress::None);
    }
}
