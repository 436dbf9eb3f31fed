//! The state that a driver publishes after each turn, so that reading it needs no request to the
//! driver.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard};

use event_listener::{Event, EventListener};

use super::yield_if_due;
use crate::driver::node_state::{NodeState, StopReason};
use crate::fork::PerProcess;
use crate::sync::lock;

/// The published state.
pub struct Published {
    state: PerProcess<NodeState>,
    changed: Event,
    /// The leases for whose loss a caller has waited.
    leases: Mutex<BTreeMap<u64, Event>>,
}

impl Default for Published {
    fn default() -> Published {
        let mut in_child = NodeState::default();
        in_child.end(StopReason::FORKED);
        Published {
            state: PerProcess::new(NodeState::default(), in_child),
            changed: Event::new(),
            leases: Mutex::default(),
        }
    }
}

impl Published {
    /// Changes the state, and wakes the waiters that this concerns if `change` returns `true`.
    pub fn change(&self, change: impl FnOnce(&mut NodeState) -> bool) {
        let mut state = self.lock();
        if !change(&mut state) {
            return;
        }
        let (ended_lease, has_ended) = (state.ended_lease.take(), state.end.is_some());
        drop(state);
        match ended_lease {
            Some(number) => self.wake_lease(number),
            None => _ = self.changed.notify(usize::MAX),
        }
        if has_ended {
            self.wake_all_leases();
        }
    }

    /// Returns a future that completes when a lease may have been lost, other than by its time.
    pub(super) fn listen_to_lease(&self, number: u64) -> EventListener {
        lock(&self.leases).entry(number).or_default().listen()
    }

    pub(super) fn wake_lease(&self, number: u64) {
        let event = lock(&self.leases).remove(&number);
        event.iter().for_each(|event| _ = event.notify(usize::MAX));
    }

    pub(super) fn wake_all_leases(&self) {
        let events = std::mem::take(&mut *lock(&self.leases));
        events.values().for_each(|event| _ = event.notify(usize::MAX));
    }

    /// Reads the state.
    pub fn read<T>(&self, read_state: impl FnOnce(&NodeState) -> T) -> T {
        read_state(&self.lock())
    }

    /// Waits until `read_state` returns a value. The future can be dropped.
    pub async fn wait<T>(&self, read_state: impl Fn(&NodeState) -> Option<T>) -> T {
        yield_if_due().await;
        loop {
            // Listen before reading, so that no change is missed.
            let changed = self.changed.listen();
            if let Some(found) = self.read(&read_state) {
                return found;
            }
            changed.await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, NodeState> {
        self.state.lock()
    }
}

impl fmt::Debug for Published {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Published").finish_non_exhaustive()
    }
}
