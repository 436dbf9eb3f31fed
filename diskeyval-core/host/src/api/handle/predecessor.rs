//! Finds a key that is before that of a process in the queue of a lock, without reading the whole queue.
//!
//! 1. The queue is ordered by revisions, and the keys are named after leases. A process enters right after it got its lease, so
//!    both orders differ only among processes that enter at the same time.
//! 2. So the search begins at the own name, and goes down through ranges with few keys, which it finds by counting. A scan with a
//!    limit would make the node of a client keep its state for the next page.
//! 3. No key can enter before the own one. So a range without such a key is never read again.

use bytes::Bytes;
use diskeyval_proto::internal::{KeyRangeExt, Mutant, is};
use diskeyval_proto::{Error, KeyRange, Position, Read, Request, Scan};

use super::{Handle, answered};
use crate::LockPlace;

/// The number of lease ids in the first range, and the number of keys that are read without dividing their range.
const FEW: u64 = 16;

/// The search of one process.
pub(super) struct Search<'p> {
    place: &'p LockPlace,
    /// The revision of the own key.
    revision: u64,
    /// The part of the queue that may have keys before the own one.
    rest: KeyRange,
    /// The lease id at which the upper part of `rest` begins, which is read next.
    from: u64,
}

/// A key before the own one.
pub(super) struct Predecessor {
    pub(super) key: Bytes,
    pub(super) revision: u64,
    /// When the key was read.
    pub(super) seen: Position,
}

impl Search<'_> {
    /// Begins the search of a process whose key has this revision.
    pub(super) fn new(place: &LockPlace, revision: u64) -> Search<'_> {
        Search { place, revision, rest: place.queue().clone(), from: place.lease().0.saturating_sub(FEW) }
    }

    /// Returns a key before the own one, usually the nearest; `None` if there is none.
    pub(super) async fn predecessor(&mut self, handle: &Handle) -> Result<Option<Predecessor>, Error> {
        let mut most = FEW;
        loop {
            let (lower, upper) = self.divide(self.from);
            if let Some(found) = self.read(handle, upper).await? {
                return Ok((!is(Mutant::QueueIsIgnored)).then_some(found));
            }
            if self.from == 0 {
                return Ok(None);
            }
            self.rest = lower;
            self.from = match count(handle, self.rest.clone()).await? {
                0 => return Ok(None),
                keys if keys <= most => 0,
                _ => self.next_part(handle, most).await?,
            };
            most = most.saturating_mul(4);
        }
    }

    /// Returns a lease id above which the rest, which ends at `from`, has some keys, but not more than `most`.
    async fn next_part(&self, handle: &Handle, most: u64) -> Result<u64, Error> {
        // There are too many keys above `low`, and none above `high`.
        let (mut low, mut high, mut step) = (0, self.from, most);
        while high - low > most {
            let middle = high - step.min((high - low) / 2);
            match count(handle, self.divide(middle).1).await? {
                0 => high = middle,
                keys if keys <= most => return Ok(middle),
                _ => low = middle,
            }
            step = step.saturating_mul(4);
        }
        Ok(low)
    }

    /// Returns the parts of the rest below and above a lease id.
    fn divide(&self, at: u64) -> (KeyRange, KeyRange) {
        let start = self.rest.start().clone();
        let middle = if at == 0 { start.clone() } else { self.place.key_of(at) };
        let upper = match self.rest.end() {
            Some(end) => KeyRange::between(middle.clone(), end.clone()),
            None => KeyRange::from_key(middle.clone()),
        };
        (KeyRange::between(start, middle), upper)
    }

    /// Returns the nearest predecessor in the upper part of the rest, and cuts off the keys above all predecessors.
    async fn read(&mut self, handle: &Handle, range: KeyRange) -> Result<Option<Predecessor>, Error> {
        let request = Request::ViewOf { range: range.clone(), read: Read::Local };
        let view = handle.ask(request, answered!(Viewed)).await?;
        let before = || view.range(&range).filter(|(_, found)| found.revision < self.revision);
        let Some((key, nearest)) = before().max_by_key(|(_, found)| found.revision) else { return Ok(None) };
        let last = before().next_back().map_or(key, |(last, _)| last);
        self.rest = KeyRange::between(self.rest.start().clone(), [&last[..], &[0]].concat());
        // A copy, since the key shares its memory with the value.
        let key = Bytes::copy_from_slice(key);
        Ok(Some(Predecessor { key, revision: nearest.revision, seen: view.position() }))
    }
}

async fn count(handle: &Handle, range: KeyRange) -> Result<u64, Error> {
    Ok(handle.scan(Scan::from(range).count_only(), Read::Local).await?.count)
}
