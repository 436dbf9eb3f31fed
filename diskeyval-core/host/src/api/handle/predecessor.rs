//! Finds a predecessor of a process in the queue of a lock, without reading the whole queue.
//!
//! 1. The queue is ordered by revisions, and the keys are named after leases. A process enters with
//!    its lease, or right after it got it, so both orders differ only among processes that enter at
//!    the same time.
//! 2. So the search begins at the key of the process, and goes down through ranges with few keys,
//!    which it finds by counting. A scan with a limit would make the node of a client keep its
//!    state for the next page.
//! 3. No key can enter ahead of that key. So a range without a predecessor is never read again.
//! 4. So the order of reads does not matter either. At first, a client reads and counts together,
//!    and finds a free lock in one trip.

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, Mutant, ViewExt, is};
use diskeyval_proto::{Error, KeyRange, Position, Read, Request, Scan, View};

use super::{Handle, answered};
use crate::api::lock_queue::LockPlace;

/// The number of lease ids in the first range, and the number of keys that are read without
/// splitting their range.
const SMALL_RANGE: u64 = 16;

/// The search of one process.
pub(super) struct Search<'p> {
    place: &'p LockPlace,
    /// The revision of the key of this process.
    revision: u64,
    /// The part of the queue that may have predecessors.
    remaining: KeyRange,
    /// The lease id at which the upper part of `remaining` begins, which is read next.
    from: u64,
    /// The search has read before.
    has_begun: bool,
}

/// A key that is ahead of this process in the queue.
pub(super) struct Predecessor {
    pub(super) key: Bytes,
    pub(super) revision: u64,
    /// When the key was read.
    pub(super) seen: Position,
}

impl Search<'_> {
    /// Begins the search of a process whose key has this revision.
    pub(super) fn new(place: &LockPlace, revision: u64) -> Search<'_> {
        Search {
            place,
            revision,
            remaining: place.queue().clone(),
            from: place.lease().0.saturating_sub(SMALL_RANGE),
            has_begun: false,
        }
    }

    /// Returns a predecessor, usually the nearest; `None` if there is none.
    pub(super) async fn predecessor(
        &mut self,
        handle: &Handle,
    ) -> Result<Option<Predecessor>, Error> {
        let mut max_keys = SMALL_RANGE;
        loop {
            let (lower, upper) = self.split_at(self.from);
            let view = handle.ask(
                Request::ViewOf { range: upper.clone(), read: Read::Local },
                answered!(Viewed),
            );
            let counts_ahead = !self.has_begun && handle.is_client() && self.from > 0;
            let counted =
                if counts_ahead { Some(count(handle, lower.clone()).await?) } else { None };
            self.has_begun = true;
            if let Some(found) = self.nearest_in(&view.await?, &upper) {
                if is(Mutant::QueueIsIgnored) {
                    return Ok(None);
                }
                return Ok(Some(found));
            }
            if self.from == 0 {
                return Ok(None);
            }
            self.remaining = lower;
            let keys = match counted {
                Some(keys) => keys,
                None => count(handle, self.remaining.clone()).await?,
            };
            self.from = match keys {
                0 => return Ok(None),
                keys if keys <= max_keys => 0,
                _ => self.next_part(handle, max_keys).await?,
            };
            max_keys = max_keys.saturating_mul(4);
        }
    }

    /// Returns a lease id above which the remaining range, which ends at `from`, has some keys, but
    /// not more than `max_keys`.
    async fn next_part(&self, handle: &Handle, max_keys: u64) -> Result<u64, Error> {
        // There are too many keys above `low`, and none above `high`.
        let (mut low, mut high, mut step) = (0, self.from, max_keys);
        while high - low > max_keys {
            let middle = high - step.min((high - low) / 2);
            match count(handle, self.split_at(middle).1).await? {
                0 => high = middle,
                keys if keys <= max_keys => return Ok(middle),
                _ => low = middle,
            }
            step = step.saturating_mul(4);
        }
        Ok(low)
    }

    /// Returns the parts of the remaining range below and above a lease id.
    fn split_at(&self, at: u64) -> (KeyRange, KeyRange) {
        let start = self.remaining.start().clone();
        let middle = if at == 0 { start.clone() } else { self.place.key_of(at) };
        let upper = match self.remaining.end() {
            Some(end) => KeyRange::between(middle.clone(), end.clone()),
            None => KeyRange::from_key(middle.clone()),
        };
        (KeyRange::between(start, middle), upper)
    }

    /// Returns the nearest predecessor in the upper part of the remaining range, and cuts off the
    /// keys above all predecessors.
    fn nearest_in(&mut self, view: &View, range: &KeyRange) -> Option<Predecessor> {
        let before = || view.pairs(range).filter(|(_, found)| found.revision < self.revision);
        let (key, nearest) = before().max_by_key(|(_, found)| found.revision)?;
        let last = before().next_back().map_or(key, |(last, _)| last).to_bytes();
        self.remaining =
            KeyRange::between(self.remaining.start().clone(), [&last[..], &[0]].concat());
        // A copy, since the key shares its memory with the value.
        let key = Bytes::copy_from_slice(&key.to_bytes());
        Some(Predecessor { key, revision: nearest.revision, seen: view.position() })
    }
}

async fn count(handle: &Handle, range: KeyRange) -> Result<u64, Error> {
    Ok(handle.scan(Scan::from(range).count_only(), Read::Local).await?.count)
}
