//! The queue of a lock, as keys in the store.
//!
//! 1. Each process that holds a lock, or waits for it, has a key in the queue of the lock. The key
//!    lives as long as its lease.
//! 2. The key with the lowest revision holds the lock. New keys get higher ones, so a process waits
//!    until no key is before its own, and then holds the lock until its key is gone.
//! 3. The revision is the fencing token: each later holder has a higher one.
//! 4. Any change of a key gives it another revision, and so takes the place in the queue from its
//!    process. The engine refuses such writes (`requests/lock_keys.rs`).

use bytes::Bytes;
use diskeyval_proto::internal::{ViewExt, key_in_queue};
use diskeyval_proto::{
    Batch, Error, KeyRange, LeaseId, NodeId, Op, OpResult, Read, Refusal, Request, View,
};

/// The prefix of the queues of all locks.
pub(crate) const QUEUES: &str = "lock/";

/// The place of one process in the queue for a lock.
#[derive(Clone, Debug)]
pub struct LockPlace {
    queue: KeyRange,
    key: Bytes,
    lease: LeaseId,
}

/// The position of a process in the queue for a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueuePosition {
    /// The process holds the lock, with this fencing token.
    Holds(u64),
    /// The process waits until this key is deleted.
    WaitsFor(Bytes),
}

impl LockPlace {
    /// Returns the place of the process that has this lease.
    pub fn new(name: &[u8], lease: LeaseId) -> LockPlace {
        let queue = queue_prefix(name);
        LockPlace { key: key_in_queue(&queue, lease), queue: KeyRange::prefix(queue), lease }
    }

    pub(crate) fn queue(&self) -> &KeyRange {
        &self.queue
    }

    pub(crate) fn key(&self) -> &Bytes {
        &self.key
    }

    pub(crate) fn lease(&self) -> LeaseId {
        self.lease
    }

    /// Returns the key that a process with another lease has in this queue.
    pub(crate) fn key_of(&self, lease: u64) -> Bytes {
        key_in_queue(self.queue.start(), LeaseId(lease))
    }

    /// Returns the write that enters the queue. With `only_if_free`, the write fails unless the
    /// queue is empty.
    pub fn enter(&self, node: &NodeId, only_if_free: bool) -> Batch {
        let enter = Op::set(self.key.clone(), node.as_str()).expires(self.lease);
        match only_if_free {
            true => [Op::check_none(self.queue.start().clone()), enter].into(),
            false => enter.into(),
        }
    }

    /// Returns whether the process has entered the queue.
    ///
    /// # Errors
    /// [`Refusal::LeaseEnded`].
    pub fn has_entered(results: &[OpResult]) -> Result<bool, Error> {
        match results.last() {
            Some(OpResult::NoSuchLease) => Err(Refusal::LeaseEnded.into()),
            last => Ok(last == Some(&OpResult::Set)),
        }
    }

    /// Returns the request for a view of the whole queue, to find the place in.
    pub fn request(&self) -> Request {
        Request::ViewOf { range: self.queue.clone(), read: Read::Local }
    }

    /// Returns the position of the process. The view must be newer than the write that entered the
    /// queue.
    ///
    /// # Errors
    /// [`Refusal::LeaseEnded`]: the key is gone.
    pub fn look(&self, view: &View) -> Result<QueuePosition, Error> {
        let own = view.find(&self.key).ok_or(Refusal::LeaseEnded)?.revision;
        let before = view.pairs(&self.queue).filter(|(_, found)| found.revision < own);
        let next = before.max_by_key(|(_, found)| found.revision);
        Ok(next
            .map_or(QueuePosition::Holds(own), |(key, _)| QueuePosition::WaitsFor(key.to_bytes())))
    }
}

/// Returns the prefix of the keys in the queue of a lock.
pub(crate) fn queue_prefix(name: &[u8]) -> Vec<u8> {
    // The length keeps the queues of `a` and `a/b` apart.
    [format!("{QUEUES}{}/", name.len()).as_bytes(), name, b"/"].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use diskeyval_proto::Versioned;
    use diskeyval_proto::internal::fixtures::view_of;
    use diskeyval_proto::internal::parse_queue_key;

    #[test]
    fn only_the_key_of_a_place_names_a_lock() {
        for name in [&b"a"[..], b"", b"a/1/b", b"\xff/"] {
            let place = LockPlace::new(name, LeaseId(0xbeef));
            assert_eq!(parse_queue_key(&place.key), Some((name, Some(LeaseId(0xbeef)))));
        }
        for key in ["lock/", "lock/mine", "lock/2/a/000000000000000c"] {
            assert_eq!(parse_queue_key(key.as_bytes()), None, "{key}");
        }
        for stray in ["lock/1/a/", "lock/1/a/+00000000000000c", "lock/1/a/000000000000000C"] {
            assert_eq!(parse_queue_key(stray.as_bytes()), Some((&b"a"[..], None)), "{stray}");
        }
    }

    #[test]
    fn the_lowest_revision_holds_the_lock_and_the_others_wait_for_the_one_before() {
        let places = [3, 9, 5].map(|lease| LockPlace::new(b"a", LeaseId(lease)));
        let mut map = std::collections::BTreeMap::new();
        let mut enter = |place: &LockPlace, revision| {
            map.insert(place.key.clone(), Versioned { value: Bytes::new(), revision });
        };
        // The process with the first lease need not be the first in the queue.
        enter(&places[0], 20);
        enter(&places[1], 10);
        enter(&places[2], 15);
        enter(&LockPlace::new(b"a/b", LeaseId(1)), 1);
        let view = view_of(map, 20.into());
        assert_eq!(places[1].look(&view), Ok(QueuePosition::Holds(10)));
        assert_eq!(places[2].look(&view), Ok(QueuePosition::WaitsFor(places[1].key.clone())));
        assert_eq!(places[0].look(&view), Ok(QueuePosition::WaitsFor(places[2].key.clone())));
        let gone = LockPlace::new(b"a", LeaseId(4)).look(&view);
        assert_eq!(gone, Err(Refusal::LeaseEnded.into()));
    }
}
