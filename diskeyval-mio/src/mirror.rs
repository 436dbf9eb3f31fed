//! Local copies that follow the store: of the keys with a prefix, and of the holder of a lock.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::Error;
use diskeyval_core::host::{self, Blocking, Holder, MirrorView, wait, within};

/// A local copy of the keys with a prefix, which follows the store by itself.
/// [Details](host::Mirror)
#[doc(alias = "cache")]
pub struct Mirror<T = Bytes>(pub(crate) host::Mirror<T>);

impl<T> Mirror<T> {
    /// Returns the value of a key, with its prefix, or `None` if there is no such key.
    /// [Details](host::Mirror::get)
    pub fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<T>, Error>
    where
        T: Clone,
    {
        self.0.get(key)
    }

    /// Returns all keys at one revision. [Details](host::Mirror::view)
    #[doc(alias = "snapshot")]
    pub fn view(&self) -> MirrorView<T> {
        self.0.view()
    }

    /// Returns how stale the copy is at most. [Details](host::Mirror::age)
    #[doc(alias = "fresh")]
    #[doc(alias = "staleness")]
    pub fn age(&self) -> Duration {
        self.0.age()
    }

    /// Waits for the next change. [Details](host::Mirror::changed)
    pub fn changed(&mut self) -> Result<MirrorView<T>, Error> {
        wait(self.0.changed())
    }

    /// As [`changed`](Mirror::changed), but returns `None` after `span`.
    pub fn changed_timeout(&mut self, span: Duration) -> Option<Result<MirrorView<T>, Error>> {
        wait(within(&Blocking, span, self.0.changed()))
    }
}

impl<T> Clone for Mirror<T> {
    fn clone(&self) -> Self {
        Mirror(self.0.clone())
    }
}

impl<T> fmt::Debug for Mirror<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Follows who holds a lock, or has won an election. [Details](host::HolderWatcher)
#[derive(Clone, Debug)]
pub struct HolderWatcher(pub(crate) host::HolderWatcher);

impl HolderWatcher {
    /// Returns the holder, or `None` if there is none. [Details](host::HolderWatcher::current)
    pub fn current(&self) -> Option<Holder> {
        self.0.current()
    }

    /// Waits for the next change. [Details](host::HolderWatcher::changed)
    pub fn changed(&mut self) -> Result<Option<Holder>, Error> {
        wait(self.0.changed())
    }

    /// As [`changed`](HolderWatcher::changed), but returns `None` after `span`.
    pub fn changed_timeout(&mut self, span: Duration) -> Option<Result<Option<Holder>, Error>> {
        wait(within(&Blocking, span, self.0.changed()))
    }
}
