//! Follows who holds a lock.

use std::time::Duration;

use diskeyval_core::Error;
use diskeyval_core::host::{self, Blocking, Holder, wait, within};

use crate::store::{KeepsClient, Store};

/// Follows who holds a lock, or has won an election ([`Node::watch_holder`](crate::Node::watch_holder)).
///
/// Like a [`Mirror`](crate::Mirror), it can be stale, and can skip a holder. Only a [`Lock`](crate::Lock) says that this process holds
/// the lock. It keeps its client running, but not its node.
#[derive(Clone, Debug)]
pub struct HolderWatcher {
    watcher: host::HolderWatcher,
    _keeps: KeepsClient,
}

impl HolderWatcher {
    pub(crate) fn new<K>(watcher: host::HolderWatcher, store: &Store<K>) -> HolderWatcher {
        HolderWatcher { watcher, _keeps: store.keep_client() }
    }

    /// Returns the holder, or `None` if there is none. Does not wait.
    pub fn current(&self) -> Option<Holder> {
        self.watcher.current()
    }

    /// Waits until the holder is another one than this method has returned last, or than at the beginning. Returns the new one.
    ///
    /// # Errors
    /// As [`Mirror::changed`](crate::Mirror::changed).
    pub fn changed(&mut self) -> Result<Option<Holder>, Error> {
        wait(self.watcher.changed())
    }

    /// As [`changed`](HolderWatcher::changed), but returns `None` after `span`.
    pub fn changed_timeout(&mut self, span: Duration) -> Option<Result<Option<Holder>, Error>> {
        wait(within(&Blocking, span, self.watcher.changed()))
    }
}
