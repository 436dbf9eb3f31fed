//! Scans, watches and mirrors.

use diskeyval_proto::{Error, IntoBytes, KeyRange, Page, Read, Scan, View};

use super::Store;
use crate::api::handle::{Mirror, Watcher};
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

    /// Returns the keys of a range, one page at a time: 1000 pairs at most. All pages have the same
    /// revision.
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, Read, Scan};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut next = Some(Scan::from(KeyRange::prefix("user/")));
    /// while let Some(scan) = next {
    ///     let page = node.scan(scan, Read::Linearizable).await?;
    ///     for (key, found) in &page.pairs {
    ///         println!("{key:?} = {:?}", found.value);
    ///     }
    ///     next = page.next;
    /// }
    /// # Ok(())
    /// # }
    /// ```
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
    pub async fn count(&self, range: KeyRange) -> Result<u64, Error> {
        self.handle.count(range).await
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
