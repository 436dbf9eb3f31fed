//! Access to the store with values of a Rust type.

use std::fmt;
use std::marker::PhantomData;

use diskeyval_core::{Error, Expect, Expiry, IntoBytes, Op, Read, Scan, Versioned};
use diskeyval_host::{
    Codec, Commit, Deleted, Encoding, Swap, Transaction, TypedPage, TypedUpdate, Watch, wait,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::mirror::Mirror;
use crate::store::Node;
use crate::watcher::Watcher;

/// A handle to the store for values of type `T`. Keys stay bytes. [`Node::typed_json`] and [`Node::typed_postcard`] return it.
///
/// **With [`Node::typed_postcard`], `T` must never change.** Postcard stores no names or types: after a new field, old and new
/// programs cannot read each other's values, and reordered fields are exchanged without an error. A value of another type, such as a
/// [counter](Node::counter), may be misread, too.
/// With [`Node::typed_json`], add fields with `#[serde(default)]`. An old program ignores them, and drops them if it writes the value.
///
/// It is cheap to clone, and keeps its node running. In the state of an application, use `Typed<'static, T>`: it
/// borrows nothing.
///
/// Do not use recursive types (trees, nested boxes) for data from untrusted sources: postcard deserializes them to any
/// depth, which can overflow the stack.
pub struct Typed<'n, T> {
    node: Node,
    codec: Codec<T>,
    values: PhantomData<Marker<'n, T>>,
}

/// Marks the type of the values. The lifetime is unused: it stays because it is part of the public type.
type Marker<'n, T> = (&'n (), fn(&T) -> T);

impl<T> Clone for Typed<'_, T> {
    fn clone(&self) -> Self {
        Typed { node: self.node.clone(), codec: self.codec.clone(), values: PhantomData }
    }
}

impl<T> fmt::Debug for Typed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Typed").field("node", &self.node).finish()
    }
}

impl<T> Typed<'_, T> {
    pub(crate) fn new(node: Node, encoding: Encoding) -> Self {
        Typed { node, codec: encoding.into(), values: PhantomData }
    }

    /// Returns a handle whose writes give their keys this expiry, as [`Node::with_expiry`] does.
    #[must_use]
    pub fn with_expiry(&self, expiry: impl Into<Expiry>) -> Self {
        Typed { node: self.node.with_expiry(expiry), ..self.clone() }
    }

    /// Removes a key, as [`Node::delete`] does.
    ///
    /// # Errors
    /// As [`Node::delete`].
    pub fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        self.node.delete(key)
    }

    /// Returns `true` if the key exists, whatever its value is.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        self.node.exists(key)
    }
}

impl<T: Serialize> Typed<'_, T> {
    /// Returns the operation of a [batch](Node::batch) that sets a key.
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let seats = node.typed_json::<u32>();
    /// let sale = [seats.set_op("free", &9)?.only_if(seats.expect_value(&10)?), seats.set_op("sold", &1)?];
    /// if !node.batch(sale)?.applied {
    ///     println!("another sale came first");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Refusal::Codec`](crate::Refusal::Codec) if the value cannot be serialized.
    pub fn set_op(&self, key: impl IntoBytes, value: &T) -> Result<Op, Error> {
        self.codec.set_op(&self.node.handle, key, value)
    }

    /// Sets the value of a key in a [transaction](Node::transaction). Like [`set`](Typed::set), this **removes its TTL**;
    /// [`set_in_with`](Typed::set_in_with) can keep it.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op).
    pub fn set_in(&self, transaction: &mut Transaction, key: impl IntoBytes, value: &T) -> Result<(), Error> {
        self.codec.set_in(&self.node.handle, transaction, key, value)
    }

    /// Sets the value of a key in a transaction, and lets the key expire. With [`Expiry::Keep`], it expires when it would have.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op).
    pub fn set_in_with(
        &self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
        value: &T,
        expiry: impl Into<Expiry>,
    ) -> Result<(), Error> {
        transaction.set_with(key, self.codec.encode(value)?, expiry);
        Ok(())
    }

    /// Sets the value of a key, as [`Node::set`] does.
    ///
    /// # Errors
    /// As [`Node::set`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub fn set(&self, key: impl IntoBytes, value: &T) -> Result<Commit, Error> {
        self.node.set(key, self.codec.encode(value)?)
    }

    /// Sets the value of a key, and lets the key expire, as [`Node::set_with`] does.
    ///
    /// # Errors
    /// As [`Node::set_with`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub fn set_with(
        &self,
        key: impl IntoBytes,
        value: &T,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        self.node.set_with(key, self.codec.encode(value)?, expiry)
    }

    /// Sets the value of a key if the key is as `expect` says, as [`Node::compare_and_set`] does. With
    /// [`Expect::Revision`] this works for every type; [`get_versioned`](Typed::get_versioned) returns the revision.
    ///
    /// # Errors
    /// As [`Node::set`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized.
    pub fn compare_and_set_with(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: &T,
    ) -> Result<Swap, Error> {
        wait(self.codec.swap(&self.node.handle, key.into_bytes(), expect, Some(self.codec.encode(value)?)))
    }
}

impl<T: Serialize + DeserializeOwned> Typed<'_, T> {
    /// Returns the condition that a key has this value, for [`Op::check`] and [`Op::only_if`].
    ///
    /// A batch compares bytes, so a value that another version of `T` has written does not match. [`Expect::Revision`] always works.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op), and if equal values have different bytes, as with a `HashSet` or `HashMap`.
    pub fn expect_value(&self, value: &T) -> Result<Expect, Error> {
        self.codec.expect_in_batch(value)
    }

    /// Deletes a key if its present value is `expect`, as [`Node::compare_and_delete`] does. Values are compared as by
    /// [`compare_and_set`](Typed::compare_and_set).
    ///
    /// # Errors
    /// As [`Node::batch`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized or compared.
    pub fn compare_and_delete(&self, key: impl IntoBytes, expect: &T) -> Result<Swap, Error> {
        wait(self.codec.swap(&self.node.handle, key.into_bytes(), self.codec.expect_in_swap(expect)?, None))
    }

    /// Sets the value of a key if its present value is `expect`, or if there is no such key and `expect` is `None`.
    /// Otherwise it works as [`Node::compare_and_set`].
    ///
    /// A value that was read matches, even if another version of `T` has written it. That costs a second write.
    ///
    /// A `HashSet`, and with postcard a `HashMap`, has no fixed order. Where that could cause a mismatch, the call is refused: use
    /// [`update`](Typed::update), or compare revisions with [`compare_and_set_with`](Typed::compare_and_set_with).
    ///
    /// # Errors
    /// As [`Node::set`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized or compared.
    pub fn compare_and_set(&self, key: impl IntoBytes, expect: Option<&T>, value: &T) -> Result<Swap, Error> {
        let expect = match expect {
            Some(expected) => self.codec.expect_in_swap(expected)?,
            None => Expect::Absent,
        };
        self.compare_and_set_with(key, expect, value)
    }

    /// Replaces the value of a key by what `change` makes of it, as [`Node::update`] does.
    ///
    /// # Errors
    /// As [`Node::update`], and [`Refusal::Codec`](crate::Refusal::Codec) if a value cannot be serialized or the stored bytes are
    /// not a `T`.
    pub fn update(&self, key: impl IntoBytes, change: impl FnMut(Option<T>) -> T) -> Result<Commit, Error> {
        wait(self.node.handle.update_typed(key, self.codec.reading(), change))
    }

    /// Replaces the value of a key, unless `change` refuses, as [`Node::try_update`] does.
    ///
    /// # Errors
    /// The error of `change`, or as [`update`](Typed::update).
    pub fn try_update<R, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<T>) -> Result<(T, R), E>,
    ) -> Result<R, E> {
        wait(self.node.handle.try_update_typed(key, self.codec.reading(), change))
    }
}

impl<T: DeserializeOwned + Send + Sync + 'static> Typed<'_, T> {
    /// Returns a local copy of the keys with a prefix, which follows the store by itself. Each value is deserialized once.
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let flags = node.typed_json::<bool>().mirror("flags/")?;
    /// if flags.get("flags/dark-mode")? == Some(true) {
    ///     println!("dark, as of {:?} ago at the latest", flags.age());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror<T>, Error> {
        wait(self.node.handle.mirror_typed(prefix, self.codec.reading()))
            .map(|mirror| Mirror::new(mirror, &self.node))
    }
}

impl<T: DeserializeOwned> Typed<'_, T> {
    /// Returns the value of a key in a [transaction](Node::transaction).
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let accounts = node.typed_json::<u64>();
    /// let left = node.transaction(|tx| {
    ///     let (ann, bob) = (accounts.get_in(tx, "ann")?.unwrap_or(0), accounts.get_in(tx, "bob")?.unwrap_or(0));
    ///     let left = ann.checked_sub(50).ok_or("too little money")?;
    ///     accounts.set_in(tx, "ann", &left)?;
    ///     accounts.set_in(tx, "bob", &(bob + 50))?;
    ///     Ok::<_, Box<dyn std::error::Error>>(left)
    /// })?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Transaction::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub fn get_in(&self, transaction: &mut Transaction, key: impl IntoBytes) -> Result<Option<T>, Error> {
        self.codec.reading().get_in(transaction, key)
    }

    /// Returns the value of a key, and changes when the key expires, as [`Node::get_and_expire`] does.
    ///
    /// # Errors
    /// As [`Node::get_and_expire`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`. The key then
    /// keeps its expiry. If such a value has only just been written, the expiry is changed, and the error is
    /// [`Doubt::NoResult`](crate::Doubt::NoResult).
    pub fn get_and_expire(&self, key: impl IntoBytes, expiry: impl Into<Expiry>) -> Result<Option<T>, Error> {
        wait(self.codec.get_and_expire(&self.node.handle, key.into_bytes(), expiry.into()))
    }

    /// Returns the value of a key, as [`Node::get`] does.
    ///
    /// # Errors
    /// As [`Node::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub fn get(&self, key: impl IntoBytes) -> Result<Option<T>, Error> {
        self.get_with(key, Read::Linearizable)
    }

    /// Returns the value of a key with the consistency of `read`, as [`Node::get_with`] does, but without the revision.
    ///
    /// # Errors
    /// As [`Node::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub fn get_with(&self, key: impl IntoBytes, read: Read) -> Result<Option<T>, Error> {
        Ok(self.get_versioned(key, read)?.map(|versioned| versioned.value))
    }

    /// Returns the value of a key with its revision, as [`Node::get_with`] does. The revision is for
    /// [`compare_and_set_with`](Typed::compare_and_set_with).
    ///
    /// # Errors
    /// As [`Node::get`], and [`Refusal::Codec`](crate::Refusal::Codec) if the stored bytes are not a `T`.
    pub fn get_versioned(&self, key: impl IntoBytes, read: Read) -> Result<Option<Versioned<T>>, Error> {
        let key = key.into_bytes();
        let found = self.node.get_with(key.clone(), read)?;
        found.map(|found| self.codec.reading().decode(&key, &found)).transpose()
    }

    /// Returns the keys of a range, one page at a time, as [`Node::scan`] does. All pages have the same revision.
    ///
    /// ```no_run
    /// use diskeyval_mio::{KeyRange, Read, Scan};
    ///
    /// # #[derive(serde::Deserialize)]
    /// # struct User { name: String }
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let users = node.typed_json::<User>();
    /// let mut next = Some(Scan::from(KeyRange::prefix("user/")));
    /// while let Some(scan) = next {
    ///     let page = users.scan(scan, Read::Linearizable)?;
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
    pub fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<TypedPage<T>, Error> {
        Ok(self.codec.reading().page(self.node.scan(scan, read)?))
    }

    /// Reports every update of a range of keys, each once and in order, as [`Node::watch`] does.
    ///
    /// ```no_run
    /// use diskeyval_mio::{KeyRange, WatchEvent};
    ///
    /// # #[derive(serde::Deserialize)]
    /// # struct User { name: String }
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// for event in node.typed_json::<User>().watch(KeyRange::prefix("user/"))? {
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
    pub fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher<TypedUpdate<T>>, Error> {
        wait(self.node.handle.watch(watch))
            .map(|watcher| Watcher::new(watcher, self.codec.reading().of_updates(), &self.node))
    }

    /// Reports the present keys with a prefix, then every update of them, as [`Node::watch_prefix`] does. To keep a copy,
    /// use [`mirror`](Typed::mirror).
    ///
    /// # Errors
    /// As [`watch`](Typed::watch).
    pub fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher<TypedUpdate<T>>, Error> {
        wait(self.node.handle.watch_prefix(prefix))
            .map(|watcher| Watcher::new(watcher, self.codec.reading().of_updates(), &self.node))
    }
}
