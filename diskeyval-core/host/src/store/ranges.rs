//! Scans, watches and mirrors.

use diskeyval_proto::{Error, IntoBytes, KeyRange, Page, Read, Scan, View};

use super::Store;
use crate::api::handle::{Mirror, ScanStream, Watcher};
use crate::api::watch::Watch;

/// # Scans, watches and mirrors
impl<K> Store<K> {
    /// Returns all keys and values with the consistency of `read`, frozen at one revision. It
    /// copies no data.
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, Read};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let view = node.view_with(Read::Linearizable).await?;
    /// for (key, found) in view.range(&KeyRange::prefix("user/")).rev() {
    ///     println!("{key:?} = {:?}", found.value);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`get`](Store::get). A client has no [view](Store::view).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn view_with(&self, read: Read) -> Result<View, Error> {
        self.handle.view_with(read).await
    }

    /// Returns the keys of a range with their values, all of one revision. A
    /// [`limit`](Scan::limit) bounds their whole number.
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, Read};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut users = node.scan_stream(KeyRange::prefix("user/"), Read::Linearizable);
    /// while let Some((key, found)) = users.next().await.transpose()? {
    ///     println!("{key:?} = {:?}", found.value);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// The stream has the errors of [`scan`](Store::scan).
    pub fn scan_stream(&self, scan: impl Into<Scan>, read: Read) -> ScanStream {
        self.handle.scan_stream(scan.into(), read, self.keep_client())
    }

    /// Returns the keys of a range, one page at a time: 1000 pairs at most. [`Page::next`]
    /// continues at the same revision, as [`scan_stream`](Store::scan_stream) does by itself.
    ///
    /// # Errors
    /// As [`get`](Store::get), and
    /// [`Refusal::ReversedRange`](diskeyval_proto::Refusal::ReversedRange).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<Page, Error> {
        self.handle.scan(scan, read).await
    }

    /// Returns `true` if the key exists.
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        self.handle.exists(key).await
    }

    /// Returns the number of keys in a range.
    ///
    /// # Errors
    /// As [`scan`](Store::scan).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn count(&self, range: impl Into<KeyRange>) -> Result<u64, Error> {
        self.handle.count(range.into()).await
    }

    /// Deletes all keys of a range, but for those of locks, and returns their number.
    ///
    /// ```no_run
    /// use diskeyval_smol::KeyRange;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let deleted = node.delete_range(KeyRange::prefix("tenants/7/")).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// Up to 4096 keys with 64 MiB go in one write. More go in several, in ascending order, each
    /// with the time limit of a call. A key that is set meanwhile may stay.
    ///
    /// # Errors
    /// As [`batch`](Store::batch). After [`Error::Unknown`], a part of the range may be deleted:
    /// repeat the call.
    ///
    /// # Cancellation
    /// Dropping the future may leave a part of the range.
    #[doc(alias = "delete_prefix")]
    pub async fn delete_range(&self, range: impl Into<KeyRange>) -> Result<u64, Error> {
        self.handle.delete_range(range.into()).await
    }

    /// Returns the number of keys.
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn len(&self) -> Result<usize, Error> {
        self.handle.len().await
    }

    /// Returns `true` if there are no keys.
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn is_empty(&self) -> Result<bool, Error> {
        self.handle.is_empty().await
    }

    /// Reports every update of a range of keys, each once and in order, from now on or from a
    /// position.
    ///
    /// Store the [`position`](Watcher::position) of the watcher to continue after a restart, at
    /// this or another node. Either all updates since are reported, or one
    /// [`WatchEvent::Gap`](crate::WatchEvent::Gap).
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, Position, Watch, WatchEvent};
    ///
    /// # use diskeyval_smol::{Error, Node};
    /// # async fn example(node: &Node, stored: Position) -> Result<(), Error> {
    /// let mut orders = node.watch(Watch::from(KeyRange::prefix("orders/")).after(stored)).await?;
    /// while let Some(event) = orders.next().await {
    ///     match event {
    ///         WatchEvent::Update(update) => println!("{:?} = {:?}", update.key, update.value),
    ///         WatchEvent::Gap { .. } => println!("updates are missing: read the keys again"),
    ///         _ => {}
    ///     }
    ///     println!("continue from {} next time", orders.position());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Refusal::ReversedRange`](diskeyval_proto::Refusal::ReversedRange), or as
    /// [`view`](Store::view). For a watch that begins with the present keys, as
    /// [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "subscribe")]
    pub async fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher, Error> {
        self.handle.watch(watch).await.map(|watcher| watcher.keeping(self.keep_client()))
    }

    /// Reports the present keys with a prefix, then every update of them. After a
    /// [`Gap`](crate::WatchEvent::Gap) the present keys are reported again. So a program can keep
    /// an index of its own, and use it whenever it [is complete](Watcher::is_complete). For a plain
    /// copy, use [`mirror`](Store::mirror).
    ///
    /// ```no_run
    /// use std::collections::HashMap;
    /// use diskeyval_smol::WatchEvent;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut flags = HashMap::new();
    /// let mut events = node.watch_prefix("flags/").await?;
    /// while let Some(event) = events.next().await {
    ///     match event {
    ///         WatchEvent::Update(update) => match update.value {
    ///             Some(value) => drop(flags.insert(update.key, value)),
    ///             None => drop(flags.remove(&update.key)),
    ///         },
    ///         WatchEvent::Gap { .. } => flags.clear(),
    ///         _ => {}
    ///     }
    ///     if events.is_complete() {
    ///         println!("the flags are now {flags:?}");
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher, Error> {
        self.handle.watch_prefix(prefix).await.map(|watcher| watcher.keeping(self.keep_client()))
    }

    /// Returns a local copy of the keys with a prefix, which follows the store by itself.
    /// [`Typed::mirror`](crate::store::Typed::mirror) has values of a Rust type.
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror, Error> {
        self.handle.mirror(prefix).await.map(|mirror| mirror.keeping(self.keep_client()))
    }
}
