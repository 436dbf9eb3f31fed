//! Access to the store with values of a Rust type.

use std::fmt;
use std::marker::PhantomData;

use diskeyval_core::{Error, Expect, Expiry, IntoBytes, Op, Read, Scan, Versioned};
use diskeyval_host::{Commit, Deleted, Encoding, Swap, TypedPage, TypedUpdate, Watch};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::store::Node;
use crate::watcher::Watcher;

/// A handle to the store for values of type `T`. Keys stay bytes. [`Node::typed_json`] and [`Node::typed`] return it.
///
/// **With [`Node::typed`], `T` must never change.** Postcard stores no names or types: after a new field, old and new programs
/// cannot read each other's values, and a value of another type, such as a [counter](Node::counter), may be read as a wrong one.
/// With [`Node::typed_json`], add fields with `#[serde(default)]`. An old program ignores them, and drops them if it writes the value.
///
/// Dropping the future of a method has the effect that it has for the method of [`Node`] with that name.
///
/// It is cheap to clone, and keeps its node running. In the state of an application, use `Typed<'static, T>`: it
/// borrows nothing.
///
/// Do not use recursive types (trees, nested boxes) for data from untrusted sources: postcard deserializes them to any
/// depth, which can overflow the stack.
pub struct Typed<'n, T> {
    node: Node,
    encoding: Encoding,
    values: PhantomData<Marker<'n, T>>,
}

/// Marks the type of the values. The lifetime is unused: it stays because it is part of the public type.
type Marker<'n, T> = (&'n (), fn(&T) -> T);

impl<T> Clone for Typed<'_, T> {
    fn clone(&self) -> Self {
        Typed { node: self.node.clone(), encoding: self.encoding, values: PhantomData }
    }
}

impl<T> fmt::Debug for Typed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Typed").field("node", &self.node).finish()
    }
}

impl<T> Typed<'_, T> {
    pub(crate) fn new(node: Node, encoding: Encoding) -> Self {
        Typed { node, encoding, values: PhantomData }
    }

    /// Removes a key, as [`Node::delete`] does.
    ///
    /// # Errors
    /// As [`Node::delete`].
    pub async fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        self.node.delete(key).await
    }

    /// Returns `true` if the key exists, whatever its value is.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub async fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        self.node.exists(key).await
    }
}

impl<T: Serialize> Typed<'_, T> {
    /// Returns the operation of a [batch](Node::batch) that sets a key.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let seats = node.typed_json::<u32>();
    /// node.batch([seats.set_op("free", &9)?.only_if(seats.expect_value(&10)?), seats.set_op("sold", &1)?]).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Refusal::Codec`](crate::Refusal::Codec) if the value cannot be serialized.
    pub fn set_op(&self, key: impl IntoBytes, value: &T) -> Result<Op, Error> {
        Ok(Op::set(key, self.encoding.encode(value)?))
    }

    /// Returns the condition that a key has this value, for [`Op::check`] and [`Op::only_if`]. The serialized values are compared.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op).
    pub fn expect_value(&self, value: &T) -> Result<Expect, Error> {
        self.encoding.encode(value).map(Expect::Value)
    }

    /// Deletes a key if its present value is `expect`, as [`Node::compare_and_delete`] does. The serialized values are compared.
    ///
    /// # Errors
    /// As [`Node::batch`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub async fn compare_and_delete(&self, key: impl IntoBytes, expect: &T) -> Result<Swap, Error> {
        self.node.compare_and_delete(key, self.expect_value(expect)?).await
    }

    /// Sets the value of a key, as [`Node::set`] does.
    ///
    /// # Errors
    /// As [`Node::set`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub async fn set(&self, key: impl IntoBytes, value: &T) -> Result<Commit, Error> {
        self.node.set(key, self.encoding.encode(value)?).await
    }

    /// Sets the value of a key, and lets the key expire, as [`Node::set_with`] does.
    ///
    /// # Errors
    /// As [`Node::set_with`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub async fn set_with(
        &self,
        key: impl IntoBytes,
        value: &T,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        self.node.set_with(key, self.encoding.encode(value)?, expiry).await
    }

    /// Sets the value of a key if its present value is `expect`, or if there is no such key and `expect` is `None`.
    /// Otherwise it works as [`Node::compare_and_set`].
    ///
    /// The serialized values are compared. Types that are not always serialized alike, such as `HashMap`, may not
    /// match: compare revisions with [`compare_and_set_with`](Typed::compare_and_set_with) instead.
    ///
    /// # Errors
    /// As [`Node::set`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub async fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Option<&T>,
        value: &T,
    ) -> Result<Swap, Error> {
        let expect = match expect {
            Some(expected) => self.expect_value(expected)?,
            None => Expect::Absent,
        };
        self.node.compare_and_set(key, expect, self.encoding.encode(value)?).await
    }

    /// Sets the value of a key if the key is as `expect` says, as [`Node::compare_and_set`] does. With
    /// [`Expect::Revision`] this works for every type; [`get_versioned`](Typed::get_versioned) returns the revision.
    ///
    /// # Errors
    /// As [`Node::set`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub async fn compare_and_set_with(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: &T,
    ) -> Result<Swap, Error> {
        self.node.compare_and_set(key, expect, self.encoding.encode(value)?).await
    }
}

impl<T: Serialize + DeserializeOwned> Typed<'_, T> {
    /// Replaces the value of a key by what `change` makes of it, as [`Node::update`] does.
    ///
    /// # Errors
    /// As [`Node::update`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized or the stored bytes are
    /// not a `T`.
    pub async fn update(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<T>) -> T,
    ) -> Result<Commit, Error> {
        self.node.handle.update_typed(key, self.encoding, change).await
    }
}

impl<T: DeserializeOwned> Typed<'_, T> {
    /// Returns the value of a key, as [`Node::get`] does.
    ///
    /// # Errors
    /// As [`Node::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub async fn get(&self, key: impl IntoBytes) -> Result<Option<T>, Error> {
        self.get_with(key, Read::Linearizable).await
    }

    /// Returns the value of a key with the consistency of `read`, as [`Node::get_with`] does, but without the revision.
    ///
    /// # Errors
    /// As [`Node::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub async fn get_with(&self, key: impl IntoBytes, read: Read) -> Result<Option<T>, Error> {
        Ok(self.get_versioned(key, read).await?.map(|versioned| versioned.value))
    }

    /// Returns the value of a key with its revision, as [`Node::get_with`] does. The revision is for
    /// [`compare_and_set_with`](Typed::compare_and_set_with).
    ///
    /// # Errors
    /// As [`Node::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub async fn get_versioned(
        &self,
        key: impl IntoBytes,
        read: Read,
    ) -> Result<Option<Versioned<T>>, Error> {
        let key = key.into_bytes();
        let found = self.node.get_with(key.clone(), read).await?;
        found.map(|found| self.encoding.decode(&key, &found)).transpose()
    }

    /// Returns the keys of a range, one page at a time, as [`Node::scan`] does. All pages have the same revision.
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, Read, Scan};
    ///
    /// # #[derive(serde::Deserialize)]
    /// # struct User { name: String }
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let users = node.typed_json::<User>();
    /// let mut next = Some(Scan::from(KeyRange::prefix("user/")));
    /// while let Some(scan) = next {
    ///     let page = users.scan(scan, Read::Linearizable).await?;
    ///     for (key, user) in page.pairs {
    ///         match user {
    ///             Ok(user) => println!("{key:?} is {}", user.value.name),
    ///             Err(error) => println!("{error}"),
    ///         }
    ///     }
    ///     next = page.next;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// A scan with [`Scan::keys_only`] has no values to decode: use [`Node::scan`].
    ///
    /// # Errors
    /// As [`Node::scan`]. If a value is not a `T`, its place has a [`Refusal::Codec`](crate::Refusal::Codec), and the others are
    /// returned.
    pub async fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<TypedPage<T>, Error> {
        Ok(self.encoding.page(self.node.scan(scan, read).await?))
    }

    /// Reports every update of a range of keys, each once and in order, as [`Node::watch`] does.
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, WatchEvent};
    ///
    /// # #[derive(serde::Deserialize)]
    /// # struct User { name: String }
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut users = node.typed_json::<User>().watch(KeyRange::prefix("user/")).await?;
    /// while let Some(event) = users.next().await {
    ///     let WatchEvent::Update(update) = event else { continue };
    ///     match update.value {
    ///         Ok(Some(user)) => println!("{:?} is {}", update.key, user.name),
    ///         Ok(None) => println!("{:?} was deleted", update.key),
    ///         Err(error) => println!("{error}"),
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Node::watch`]. If a value is not a `T`, its update has a [`Refusal::Codec`](crate::Refusal::Codec), and the watch
    /// continues.
    pub async fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher<TypedUpdate<T>>, Error> {
        self.node
            .handle
            .watch(watch)
            .await
            .map(|watcher| Watcher::converting(watcher, self.encoding.of_updates()))
    }

    /// Reports the present keys with a prefix, then every update of them, as [`Node::watch_prefix`] does.
    ///
    /// ```no_run
    /// use std::collections::HashMap;
    /// use diskeyval_smol::WatchEvent;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut flags = HashMap::<_, bool>::new();
    /// let mut events = node.typed_json().watch_prefix("flags/").await?;
    /// while let Some(event) = events.next().await {
    ///     match event {
    ///         WatchEvent::Update(update) => match update.value? {
    ///             Some(value) => drop(flags.insert(update.key, value)),
    ///             None => drop(flags.remove(&update.key)),
    ///         },
    ///         WatchEvent::Gap { .. } => flags.clear(),
    ///         _ => {}
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`watch`](Typed::watch).
    pub async fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher<TypedUpdate<T>>, Error> {
        self.node
            .handle
            .watch_prefix(prefix)
            .await
            .map(|watcher| Watcher::converting(watcher, self.encoding.of_updates()))
    }
}
