//! The leases and locks that the program has. Those of callers that still wait for a lock are not
//! here.
//!
//! A shutdown spares a plain lease only once the program has read its remaining time. If it spared
//! all, a registration would outlive each deploy.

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
    last_spared_released: Event,
}

#[derive(Default)]
struct Held {
    plain: BTreeSet<u64>,
    /// With their keys in the queues.
    locks: BTreeMap<u64, Bytes>,
    /// The leases that only the program may end: those of locks, and those whose remaining time it
    /// has read.
    spared: BTreeSet<u64>,
    /// The locks that this process holds for the commands of other processes.
    of_commands: BTreeSet<u64>,
}

impl HeldLeases {
    /// Notes that the program gets a lease. `key` is that of a lock.
    pub(super) fn add(&self, number: u64, key: Option<Bytes>) -> Result<(), Refusal> {
        let mut held = lock(&self.held);
        match key {
            _ if self.are_recalled() => return Err(Refusal::Stopped),
            Some(key) => _ = (held.locks.insert(number, key), held.spared.insert(number)),
            None => _ = held.plain.insert(number),
        }
        Ok(())
    }

    /// Notes that the program is about to learn how long a lease is valid at least. A shutdown has
    /// to keep that promise.
    pub(super) fn promise(&self, number: u64) {
        let mut held = lock(&self.held);
        if held.plain.contains(&number) && !self.are_recalled() {
            held.spared.insert(number);
        }
    }

    /// Notes that the work under a lock can outlive this process.
    pub(super) fn lend(&self, number: u64) {
        lock(&self.held).of_commands.insert(number);
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        let held = lock(&self.held);
        held.plain.contains(&number) || held.locks.contains_key(&number)
    }

    pub(super) fn remove(&self, number: u64) {
        let mut held = lock(&self.held);
        held.plain.remove(&number);
        held.locks.remove(&number);
        held.of_commands.remove(&number);
        if held.spared.remove(&number) && held.spared.is_empty() && self.are_recalled() {
            drop(held);
            self.last_spared_released.notify(usize::MAX);
        }
    }

    /// Notes that the node has ended, so that nothing is left to release.
    pub(super) fn clear(&self) {
        lock(&self.held).spared.clear();
        self.last_spared_released.notify(usize::MAX);
    }

    /// From now on all leases count as lost, and the program gets no new one. Returns those that
    /// are spared.
    pub(super) fn recall(&self) -> Vec<u64> {
        let held = lock(&self.held);
        self.are_recalled.store(true, Ordering::Relaxed);
        held.spared.iter().copied().collect()
    }

    pub(crate) fn are_recalled(&self) -> bool {
        self.are_recalled.load(Ordering::Relaxed)
    }

    /// Returns the leases that a shutdown does not end.
    pub(crate) fn spared(&self) -> Vec<u64> {
        lock(&self.held).spared.iter().copied().collect()
    }

    /// Returns those of them under which only this process works.
    pub(super) fn spared_within_process(&self) -> Vec<u64> {
        let held = lock(&self.held);
        held.spared.difference(&held.of_commands).copied().collect()
    }

    /// Returns the leases that a shutdown ends.
    pub(super) fn unspared(&self) -> Vec<u64> {
        let held = lock(&self.held);
        held.plain.difference(&held.spared).copied().collect()
    }

    /// Returns `true` if the program has no lease that a shutdown would spare.
    pub(super) fn are_released(&self) -> bool {
        lock(&self.held).spared.is_empty()
    }

    /// Returns the locks, with their keys.
    #[cfg(feature = "inspect")]
    pub(crate) fn locks(&self) -> BTreeMap<u64, Bytes> {
        lock(&self.held).locks.clone()
    }

    #[cfg(feature = "inspect")]
    pub(crate) fn numbers(&self) -> Vec<u64> {
        let held = lock(&self.held);
        held.plain.iter().chain(held.locks.keys()).copied().collect()
    }

    /// Waits until the program has released all leases that were spared.
    pub(super) async fn wait_released(&self) {
        let released = self.last_spared_released.listen();
        if !self.are_released() {
            released.await;
        }
    }
}
