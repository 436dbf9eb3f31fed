//! The leases and locks that the program has. Those of callers that still wait for a lock are not here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use diskeyval_proto::Refusal;
use event_listener::Event;

use crate::sync::lock;

/// The leases of a node or client, by their numbers.
#[derive(Default)]
pub(crate) struct HeldLeases {
    held: Mutex<Held>,
    /// The node is shutting down. This is set while `held` is locked.
    are_recalled: AtomicBool,
    last_lock_released: Event,
}

#[derive(Default)]
struct Held {
    plain: BTreeSet<u64>,
    /// With their keys in the queues.
    locks: BTreeMap<u64, Bytes>,
}

impl HeldLeases {
    /// Notes that the program gets a lease. `key` is that of a lock.
    pub(super) fn add(&self, number: u64, key: Option<Bytes>) -> Result<(), Refusal> {
        let mut held = lock(&self.held);
        match key {
            _ if self.are_recalled() => return Err(Refusal::Stopped),
            Some(key) => _ = held.locks.insert(number, key),
            None => _ = held.plain.insert(number),
        }
        Ok(())
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        let held = lock(&self.held);
        held.plain.contains(&number) || held.locks.contains_key(&number)
    }

    pub(super) fn remove(&self, number: u64) {
        let mut held = lock(&self.held);
        held.plain.remove(&number);
        if held.locks.remove(&number).is_some() && held.locks.is_empty() && self.are_recalled() {
            drop(held);
            self.last_lock_released.notify(usize::MAX);
        }
    }

    /// From now on all leases count as lost, and the program gets no new one.
    pub(super) fn recall(&self) {
        let _held = lock(&self.held);
        self.are_recalled.store(true, Ordering::Relaxed);
    }

    pub(crate) fn are_recalled(&self) -> bool {
        self.are_recalled.load(Ordering::Relaxed)
    }

    /// Returns the locks, with their keys.
    pub(crate) fn locks(&self) -> BTreeMap<u64, Bytes> {
        lock(&self.held).locks.clone()
    }

    #[cfg(feature = "inspect")]
    pub(crate) fn numbers(&self) -> Vec<u64> {
        let held = lock(&self.held);
        held.plain.iter().chain(held.locks.keys()).copied().collect()
    }

    /// Waits until the program has released all locks that were recalled.
    pub(super) async fn wait_released(&self) {
        let released = self.last_lock_released.listen();
        if !lock(&self.held).locks.is_empty() {
            released.await;
        }
    }
}
