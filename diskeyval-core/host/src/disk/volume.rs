//! Passes the size of the volume from the thread of the disk to the driver. Measuring it may block,
//! as any use of a disk may.
//!
//! The size is what the node's files can take, and not the free space. The node's own writes do not
//! change it, so a measurement in each second is enough.

use std::sync::atomic::{AtomicU64, Ordering};

/// The bytes that the files of a node can take: their sizes, and the free space. Zero: there is no
/// new measurement.
#[derive(Debug, Default)]
pub struct VolumeGauge(AtomicU64);

impl VolumeGauge {
    pub(crate) fn set(&self, bytes: u64) {
        self.0.store(bytes, Ordering::Relaxed);
    }

    /// Returns each measurement once.
    #[inline]
    pub(crate) fn take(&self) -> Option<u64> {
        (self.0.load(Ordering::Relaxed) > 0).then(|| self.0.swap(0, Ordering::Relaxed))
    }
}
