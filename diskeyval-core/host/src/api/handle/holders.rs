//! Reads and follows who holds a lock.

use bytes::Bytes;
use diskeyval_proto::internal::{Found, ViewExt};
use diskeyval_proto::{Error, IntoBytes, KeyRange, Read, Request};

use super::{Handle, KeepAlive, Mirror, MirrorView, answered};
use crate::api::lock_queue::queue_prefix;

/// The process that holds a lock, or has won an election.
///
/// This is what the cluster knows. The process itself may not have noticed yet, or may be dead
/// until its time to live is over.
#[doc(alias = "leader")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Holder {
    /// The id of its node, or the name of its client.
    pub name: String,
    /// Its fencing token.
    pub token: u64,
}

/// Returns the first process of a queue.
fn first_of<'q>(queue: impl Iterator<Item = Found<'q>>) -> Option<Holder> {
    let first = queue.min_by_key(|found| found.revision)?;
    Some(Holder { name: String::from_utf8_lossy(first.value).into_owned(), token: first.revision })
}

impl Handle {
    /// Returns who holds a lock.
    pub async fn holder(&self, name: impl IntoBytes) -> Result<Option<Holder>, Error> {
        let range = KeyRange::prefix(queue_prefix(&name.into_bytes()));
        let request = Request::ViewOf { range: range.clone(), read: Read::Linearizable };
        let view = self.ask(request, answered!(Viewed)).await?;
        Ok(first_of(view.pairs(&range).map(|(_, found)| found)))
    }

    /// Follows who holds a lock.
    pub async fn watch_holder(&self, name: impl IntoBytes) -> Result<HolderWatcher, Error> {
        let prefix = queue_prefix(&name.into_bytes());
        let queue = self.mirror(prefix).await?;
        Ok(HolderWatcher { reported: holder_in(&queue.view()), queue })
    }
}

fn holder_in(queue: &MirrorView<Bytes>) -> Option<Holder> {
    first_of(queue.stored().map(Found::from))
}

/// Follows who holds a lock, or has won an election
/// ([`Store::watch_holder`](crate::store::Store::watch_holder)).
///
/// Like a [`Mirror`], it can be stale, and can skip a holder. Only a [`Lock`](crate::Lock) says
/// that this process holds the lock. It keeps its client running, but not its node.
#[derive(Clone, Debug)]
pub struct HolderWatcher {
    queue: Mirror<Bytes>,
    reported: Option<Holder>,
}

impl HolderWatcher {
    pub(crate) fn keeping(self, keeps: KeepAlive) -> HolderWatcher {
        HolderWatcher { queue: self.queue.keeping(keeps), ..self }
    }

    /// Returns the holder, or `None` if there is none. Does not wait.
    pub fn current(&self) -> Option<Holder> {
        holder_in(&self.queue.view())
    }

    /// Waits until the holder is another one than this method has returned last, or than at the
    /// beginning. Returns the new one.
    ///
    /// # Errors
    /// As [`Mirror::changed`].
    ///
    /// # Cancellation
    /// Dropping the future loses no change.
    pub async fn changed(&mut self) -> Result<Option<Holder>, Error> {
        loop {
            let holder = holder_in(&self.queue.changed().await?);
            if holder != self.reported {
                self.reported.clone_from(&holder);
                return Ok(holder);
            }
        }
    }
}
