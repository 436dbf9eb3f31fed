//! Scans, watches and backups.

use diskeyval_core::{Error, IntoBytes, KeyRange, Page, Read, Scan, View};
use diskeyval_host::{Watch, wait};

use super::Store;
use crate::mirror::Mirror;
use crate::watcher::Watcher;

/// # Scans, watches and mirrors
impl<K> Store<K> {
    /// Returns all keys and values with the consistency of `read`, frozen at one revision. A node copies no data, but a client
    /// downloads all keys.
    ///
    /// ```no_run
    /// use diskeyval_mio::{KeyRange, Read};
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let view = node.view_with(Read::Linearizable)?;
    /// for (key, found) in view.range(&KeyRange::prefix("user/")).rev() {
    ///     println!("{key:?} = {:?}", found.value);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`get`](crate::Node::get). A client has no [view](crate::Node::view).
    pub fn view_with(&self, read: Read) -> Result<View, Error> {
        wait(self.handle.view_with(read))
    }

    /// Returns the keys of a range, one page at a time: 1000 pairs at most. All pages have the same revision.
    ///
    /// ```no_run
    /// use diskeyval_mio::{KeyRange, Read, Scan};
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let mut next = Some(Scan::from(KeyRange::prefix("user/")));
    /// while let Some(scan) = next {
    ///     let page = node.scan(scan, Read::Linearizable)?;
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
    /// As [`get`](crate::Node::get), and [`Refusal::ReversedRange`](crate::Refusal::ReversedRange).
    pub fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<Page, Error> {
        wait(self.handle.scan(scan, read))
    }

    /// Returns `true` if the key exists.
    ///
    /// # Errors
    /// As [`get`](crate::Node::get).
    pub fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        wait(self.handle.exists(key))
    }

    /// Returns the number of keys in a range.
    ///
    /// # Errors
    /// As [`scan`](crate::Node::scan).
    pub fn count(&self, range: KeyRange) -> Result<u64, Error> {
        wait(self.handle.count(range))
    }

    /// Returns the number of keys.
    ///
    /// # Errors
    /// As [`get`](crate::Node::get).
    pub fn len(&self) -> Result<usize, Error> {
        wait(self.handle.len())
    }

    /// Returns `true` if there are no keys.
    ///
    /// # Errors
    /// As [`get`](crate::Node::get).
    pub fn is_empty(&self) -> Result<bool, Error> {
        wait(self.handle.is_empty())
    }

    /// Reports every update of a range of keys, each once and in order, from now on or from a position.
    ///
    /// Store the [`position`](Watcher::position) of the watcher to continue after a restart, at this or another node. Either all
    /// updates since are reported, or one [`WatchEvent::Gap`](crate::WatchEvent::Gap).
    ///
    /// ```no_run
    /// use diskeyval_mio::{KeyRange, Position, Watch, WatchEvent};
    ///
    /// # fn example(node: &diskeyval_mio::Node, stored: Position) -> Result<(), diskeyval_mio::Error> {
    /// let mut orders = node.watch(Watch::from(KeyRange::prefix("orders/")).after(stored))?;
    /// while let Some(event) = orders.next() {
    ///     match event {
    ///         WatchEvent::Update(update) => println!("{:?} is now {:?}", update.key, update.value),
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
    /// [`Refusal::ReversedRange`](crate::Refusal::ReversedRange), or as [`view`](crate::Node::view). For a watch that begins with the present keys, as
    /// [`get`](crate::Node::get).
    #[doc(alias = "subscribe")]
    pub fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher, Error> {
        wait(self.handle.watch(watch)).map(|watcher| Watcher::new(watcher, From::from, self))
    }

    /// Reports the present keys with a prefix, then every update of them. After a [`Gap`](crate::WatchEvent::Gap) the present keys
    /// are reported again. So a program can keep an index of its own, and use it whenever it [is complete](Watcher::is_complete). For a
    /// plain copy, use [`mirror`](Store::mirror).
    ///
    /// ```no_run
    /// use std::collections::HashMap;
    /// use diskeyval_mio::WatchEvent;
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let mut flags = HashMap::new();
    /// let mut events = node.watch_prefix("flags/")?;
    /// while let Some(event) = events.next() {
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
    /// As [`get`](crate::Node::get).
    pub fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher, Error> {
        wait(self.handle.watch_prefix(prefix)).map(|watcher| Watcher::new(watcher, From::from, self))
    }

    /// Returns a local copy of the keys with a prefix, which follows the store by itself. [`Typed::mirror`](crate::Typed::mirror) has
    /// values of a Rust type.
    ///
    /// # Errors
    /// As [`get`](crate::Node::get).
    pub fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror, Error> {
        wait(self.handle.mirror(prefix)).map(|mirror| Mirror::new(mirror, self))
    }
}
