//! A local copy of the keys with a prefix.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::Error;
use diskeyval_core::host::{self, Blocking, MirrorView, wait, within};

use crate::store::{KeepsClient, Store};

/// A local copy of the keys with a prefix, which follows the store by itself ([`Typed::mirror`](crate::Typed::mirror),
/// [`Node::mirror`](crate::Node::mirror)). This is the way to read configuration and flags.
///
/// The copy is always of one revision: it never has a part of a batch. Any thread can read it without waiting, also during an outage;
/// [`age`](Mirror::age) says how stale it can be. A write of this process may not be in it yet when the write returns.
///
/// Clones share the copy. A mirror keeps its client running, but not its node. After a [gap](crate::WatchEvent::Gap), the node or
/// client copies all its keys again, and does nothing else meanwhile: mirror thousands of keys, not millions.
#[doc(alias = "cache")]
pub struct Mirror<T = Bytes> {
    mirror: host::Mirror<T>,
    keeps: KeepsClient,
}

impl<T> Mirror<T> {
    pub(crate) fn new<K>(mirror: host::Mirror<T>, store: &Store<K>) -> Mirror<T> {
        Mirror { mirror, keeps: store.keep_client() }
    }

    /// Returns the value of a key, with its prefix, or `None` if there is no such key. Does not wait. To read several keys of one
    /// revision, use [`view`](Mirror::view).
    ///
    /// # Errors
    /// [`Refusal::Codec`](crate::Refusal::Codec) if the value is not a `T`.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<T>, Error>
    where
        T: Clone,
    {
        Ok(self.view().get(key)?.cloned())
    }

    /// Returns all keys at one revision. Does not wait, and copies no data.
    #[doc(alias = "snapshot")]
    pub fn view(&self) -> MirrorView<T> {
        self.mirror.view()
    }

    /// Returns how stale the copy is at most: it has every write that was acknowledged longer ago. Does not wait.
    ///
    /// Updates arrive at once, but the mirror makes sure of that only about once a second. So the age is up to 3 s in a healthy
    /// cluster. It grows while there is no contact with a majority, and after the node has stopped.
    #[doc(alias = "fresh")]
    #[doc(alias = "staleness")]
    pub fn age(&self) -> Duration {
        self.mirror.age()
    }

    /// Waits until the keys have changed since this clone has last returned them here, or since the mirror was created. Returns the
    /// latest keys, so a slow reader skips revisions.
    ///
    /// # Errors
    /// The mirror follows the store no longer, for example because its node has stopped. An outage is no error.
    pub fn changed(&mut self) -> Result<MirrorView<T>, Error> {
        wait(self.mirror.changed())
    }

    /// As [`changed`](Mirror::changed), but returns `None` after `span`.
    pub fn changed_timeout(&mut self, span: Duration) -> Option<Result<MirrorView<T>, Error>> {
        wait(within(&Blocking, span, self.mirror.changed()))
    }
}

impl<T> Clone for Mirror<T> {
    fn clone(&self) -> Self {
        Mirror { mirror: self.mirror.clone(), keeps: self.keeps.clone() }
    }
}

impl<T> fmt::Debug for Mirror<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.mirror.fmt(f)
    }
}
