//! Keeps the real memory of the process below its limit, and near the *model*: the memory that the
//! node expects to use.
//!
//! An allocator keeps values of one size together in pages. After most of them are deleted, each
//! survivor pins its page, and values of other sizes need new pages.
//!
//! 1. When the process has grown well beyond the model, all keys are copied, a slice at a time. The
//!    copies fill few pages, and the others become free.
//! 2. When an eighth of the node's memory is all that is left, the node lowers its quota to the
//!    size of the state. But the quota stays above a half: the memory may belong to the program,
//!    and a small store cannot give it back.

use core::time::Duration;

use bytes::Bytes;

use crate::kv::Machine;
use crate::types::{Instant, MemoryUsage};

/// The bytes that one turn copies.
const SLICE_BYTES: usize = 256 << 10;
/// The pause between two slices.
const SLICE_INTERVAL: Duration = Duration::from_millis(2);

/// A smaller excess over the model is not worth copying the keys, unless the memory limit is small.
const MIN_EXCESS_BYTES: usize = 16 << 20;

/// The memory that the process may use. All sizes are in bytes.
#[derive(Clone, Copy, Debug, Hash)]
pub(in crate::engine) struct ProcessLimit {
    pub(in crate::engine) at_start: usize,
    /// The present limit.
    pub(in crate::engine) bytes: usize,
    /// The limit of the log that follows from it.
    pub(in crate::engine) log_bytes: usize,
}

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Memory {
    /// What the driver has reported about the limit.
    pub(in crate::engine) limit: Option<ProcessLimit>,
    /// The last measurement.
    pub(in crate::engine) usage: Option<MemoryUsage>,
    /// The minimum of the bytes by which the process has exceeded the model since the keys were
    /// last copied.
    usual_excess: usize,
    /// The value of [`Machine::touched`] when the keys last began to be copied.
    touched_at_last_copy: u64,
    /// The next key to copy, and when. `None` unless the keys are being copied.
    next: Option<(Bytes, Instant)>,
    /// The bytes that may be copied until the next measurement. A view keeps the originals alive,
    /// so copies can cost memory.
    allowance: usize,
}

impl Memory {
    /// Records a measurement, and begins to copy the keys if that is likely to free memory. `model`
    /// and `limit` are in bytes.
    pub(in crate::engine) fn record_usage(
        &mut self,
        usage: MemoryUsage,
        model: usize,
        limit: usize,
        kv: &Machine,
        now: Instant,
    ) {
        let excess = usage.resident_bytes.saturating_sub(model);
        let is_first = self.usage.replace(usage).is_none();
        self.usual_excess = if is_first { excess } else { self.usual_excess.min(excess) };
        self.allowance = usage.available_bytes.saturating_sub(limit / 32) / 2;
        let threshold = MIN_EXCESS_BYTES.min(limit / 16).max(kv.memory_bytes() / 2);
        // Copying slows writes, which a process far below its limit need not pay for.
        let has_grown = excess - self.usual_excess > threshold && usage.resident_bytes > limit / 4;
        let is_wasteful = has_grown || usage.available_bytes < limit / 4;
        // Without changes of keys, the excess is not theirs.
        if self.next.is_none()
            && is_wasteful
            && kv.touched().abs_diff(self.touched_at_last_copy) > threshold as u64
        {
            self.next = Some((Bytes::new(), now));
            self.usual_excess = excess;
            self.touched_at_last_copy = kv.touched();
        }
    }

    /// Returns when the next slice is due.
    #[inline]
    pub(in crate::engine) fn deadline(&self) -> Option<Instant> {
        let (_, at) = self.next.as_ref()?;
        (self.allowance > 0).then_some(*at)
    }

    /// Copies the next slice if it is due.
    #[inline]
    pub(in crate::engine) fn tick(&mut self, now: Instant, kv: &mut Machine) {
        if self.deadline().is_some_and(|at| at <= now) {
            self.copy_slice(now, kv);
        }
    }

    #[cold]
    fn copy_slice(&mut self, now: Instant, kv: &mut Machine) {
        if let Some((from, _)) = self.next.take() {
            let (bytes, next) = kv.relocate(&from, SLICE_BYTES);
            self.allowance = self.allowance.saturating_sub(bytes);
            self.next = next.map(|key| (key, now + SLICE_INTERVAL));
        }
    }
}
