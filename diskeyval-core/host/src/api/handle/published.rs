//! The state that a driver publishes after each turn, so that reading it needs no request to the driver.

use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use event_listener::Event;

use crate::News;

/// The published state.
#[derive(Default)]
pub struct Published {
    news: Mutex<News>,
    changed: Event,
}

impl Published {
    /// Changes the state, and wakes whatever waits for it if `change` returns `true`.
    pub fn change(&self, change: impl FnOnce(&mut News) -> bool) {
        let is_new = change(&mut self.lock());
        if is_new {
            self.changed.notify(usize::MAX);
        }
    }

    /// Reads the state.
    pub fn read<T>(&self, look: impl FnOnce(&News) -> T) -> T {
        look(&self.lock())
    }

    /// Waits until `look` returns a value. The future can be dropped.
    pub async fn wait<T>(&self, look: impl Fn(&News) -> Option<T>) -> T {
        loop {
            // It listens before it reads, so that it misses no change.
            let changed = self.changed.listen();
            if let Some(found) = self.read(&look) {
                return found;
            }
            changed.await;
        }
    }

    /// A panic of another thread while it held the lock does no harm: the content is valid at every step.
    fn lock(&self) -> MutexGuard<'_, News> {
        self.news.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Published {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Published").finish_non_exhaustive()
    }
}
