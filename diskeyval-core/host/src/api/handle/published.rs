//! The state that a driver publishes after each turn, so that reading it needs no request to the driver.

use std::fmt;
use std::sync::{Mutex, MutexGuard};

use event_listener::Event;

use crate::NodeState;
use crate::sync::lock;

/// The published state.
#[derive(Default)]
pub struct Published {
    state: Mutex<NodeState>,
    changed: Event,
}

impl Published {
    /// Changes the state, and wakes all waiters if `change` returns `true`.
    pub fn change(&self, change: impl FnOnce(&mut NodeState) -> bool) {
        let is_new = change(&mut self.lock());
        if is_new {
            self.changed.notify(usize::MAX);
        }
    }

    /// Reads the state.
    pub fn read<T>(&self, read_state: impl FnOnce(&NodeState) -> T) -> T {
        read_state(&self.lock())
    }

    /// Waits until `read_state` returns a value. The future can be dropped.
    pub async fn wait<T>(&self, read_state: impl Fn(&NodeState) -> Option<T>) -> T {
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
        lock(&self.state)
    }
}

impl fmt::Debug for Published {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Published").finish_non_exhaustive()
    }
}
