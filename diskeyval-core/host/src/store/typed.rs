//! Access to the store with values of a Rust type.

use std::fmt;
use std::marker::PhantomData;

use bytes::Bytes;
use diskeyval_proto::internal::{Found, ViewExt};
use diskeyval_proto::{Error, Expect, Expiry, IntoBytes, Op, Read, Scan, Versioned, View};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Store;
use crate::api::handle::{Mirror, Transaction, Watcher, yield_on_error};
use crate::api::results::{Commit, Deleted, Swap};
use crate::api::typed::Codec;
use crate::api::typed::{Encoding, TypedPage, TypedUpdate};
use crate::api::watch::Watch;

/// A handle to the store for values of type `T`. Keys stay bytes. [`Store::typed_json`] and
/// [`Store::typed_postcard`] return it.
///
/// **With [`Store::typed_postcard`], `T` must never change.** Postcard stores no names or types:
/// after a new field, old and new programs cannot read each other's values, and reordered fields
/// are exchanged without an error. A value of another type, such as a [counter](Store::counter),
/// may be misread, too. With [`Store::typed_json`], add fields with `#[serde(default)]`. An old
/// program ignores them, and drops them if it writes the value.
///
/// It is cheap to clone, and keeps its node running. In the state of an application, use
/// `Typed<'static, T>`: it borrows nothing.
///
/// Do not use recursive types (trees, nested boxes) for data from untrusted sources: postcard
/// deserializes them to any depth, which can overflow the stack.
pub struct Typed<'n, T> {
    store: Store<()>,
    codec: Codec<T>,
    values: PhantomData<Marker<'n, T>>,
}

/// Marks the type of the values. The lifetime is unused: it stays because it is part of the public
/// type.
type Marker<'n, T> = (&'n (), fn(&T) -> T);

impl<T> Clone for Typed<'_, T> {
    fn clone(&self) -> Self {
        Typed { store: self.store.clone(), codec: self.codec.clone(), values: PhantomData }
    }
}

impl<T> fmt::Debug for Typed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Typed").field("store", &self.store).finish()
    }
}

impl<T> Typed<'_, T> {
    pub(super) fn new(store: Store<()>, encoding: Encoding) -> Self {
        Typed { store, codec: encoding.into(), values: PhantomData }
    }

    /// Returns a handle whose writes give their keys this expiry, as [`Store::with_expiry`] does.
    #[must_use]
    pub fn with_expiry(&self, expiry: impl Into<Expiry>) -> Self {
        Typed { store: self.store.with_expiry(expiry), ..self.clone() }
    }

    /// Removes a key, as [`Store::delete`] does.
    ///
    /// # Errors
    /// As [`Store::delete`].
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        self.store.delete(key).await
    }

    /// Returns `true` if the key exists, whatever its value is.
    ///
    /// # Errors
    /// As [`Store::get`].
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        self.store.exists(key).await
    }
}

impl<T: Serialize> Typed<'_, T> {
    /// Returns the operation of a [batch](Store::batch) that sets a key.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let seats = node.typed_json::<u32>();
    /// let take = seats.set_op("free", &9)?.only_if(seats.expect_value(&10)?);
    /// let sale = [take, seats.set_op("sold", &1)?];
    /// if !node.batch(sale).await?.applied {
    ///     println!("another sale came first");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the value cannot be serialized.
    pub fn set_op(&self, key: impl IntoBytes, value: &T) -> Result<Op, Error> {
        self.codec.set_op(&self.store.handle, key, value)
    }

    /// Sets the value of a key in a [transaction](Store::transaction). Like [`set`](Typed::set),
    /// this **removes its TTL**; [`set_in_with`](Typed::set_in_with) can keep it.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op).
    pub fn set_in(
        &self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
        value: &T,
    ) -> Result<(), Error> {
        self.codec.set_in(&self.store.handle, transaction, key, value)
    }

    /// Sets the value of a key in a transaction, and lets the key expire. With [`Expiry::Keep`], it
    /// expires when it would have.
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

    /// Appends a value in a [transaction](Store::transaction), as [`Transaction::append`] does.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op).
    pub fn append_in(
        &self,
        transaction: &mut Transaction,
        prefix: impl IntoBytes,
        value: &T,
    ) -> Result<(), Error> {
        self.codec.append_in(&self.store.handle, transaction, prefix, value)
    }

    /// Appends a value and returns its key, as [`Store::append`] does.
    ///
    /// # Errors
    /// As [`Store::append`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the value
    /// cannot be serialized.
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn append(&self, prefix: impl IntoBytes, value: &T) -> Result<Bytes, Error> {
        let value = yield_on_error(self.codec.encode(value)).await?;
        self.store.append(prefix, value).await
    }

    /// Sets the value of a key, as [`Store::set`] does.
    ///
    /// # Errors
    /// As [`Store::set`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a value cannot
    /// be serialized.
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn set(&self, key: impl IntoBytes, value: &T) -> Result<Commit, Error> {
        let value = yield_on_error(self.codec.encode(value)).await?;
        self.store.set(key, value).await
    }

    /// Sets the value of a key, and lets the key expire, as [`Store::set_with`] does.
    ///
    /// # Errors
    /// As [`Store::set_with`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a value
    /// cannot be serialized.
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn set_with(
        &self,
        key: impl IntoBytes,
        value: &T,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        let value = yield_on_error(self.codec.encode(value)).await?;
        self.store.set_with(key, value, expiry).await
    }

    /// Sets the value of a key if the key is as `expect` says, as [`Store::compare_and_set`] does.
    /// With [`Expect::Revision`] this works for every type; [`get_versioned`](Typed::get_versioned)
    /// returns the revision.
    ///
    /// # Errors
    /// As [`Store::set`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a value cannot
    /// be serialized.
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn compare_and_set_with(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: &T,
    ) -> Result<Swap, Error> {
        let value = yield_on_error(self.codec.encode(value)).await?;
        self.codec.swap(&self.store.handle, key.into_bytes(), expect, Some(value)).await
    }
}

impl<T: Serialize + DeserializeOwned> Typed<'_, T> {
    /// Returns the condition that a key has this value, for [`Op::check`] and [`Op::only_if`].
    ///
    /// A batch compares bytes, so a value that another version of `T` has written does not match.
    /// [`Expect::Revision`] always works.
    ///
    /// # Errors
    /// As [`set_op`](Typed::set_op), and if equal values have different bytes, as with a `HashSet`
    /// or `HashMap`.
    pub fn expect_value(&self, value: &T) -> Result<Expect, Error> {
        self.codec.expect_in_batch(value)
    }

    /// Deletes a key if its present value is `expect`, as [`Store::compare_and_delete`] does.
    /// Values are compared as by [`compare_and_set`](Typed::compare_and_set).
    ///
    /// # Errors
    /// As [`Store::batch`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a value
    /// cannot be serialized or compared.
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn compare_and_delete(&self, key: impl IntoBytes, expect: &T) -> Result<Swap, Error> {
        let expect = yield_on_error(self.codec.expect_in_swap(expect)).await?;
        self.codec.swap(&self.store.handle, key.into_bytes(), expect, None).await
    }

    /// Sets the value of a key if its present value is `expect`, or if there is no such key and
    /// `expect` is `None`. Otherwise it works as [`Store::compare_and_set`].
    ///
    /// A value that was read matches, even if another version of `T` has written it. That costs a
    /// second write.
    ///
    /// A `HashSet`, and with postcard a `HashMap`, has no fixed order. Where that could cause a
    /// mismatch, the call is refused: use [`update`](Typed::update), or compare revisions with
    /// [`compare_and_set_with`](Typed::compare_and_set_with).
    ///
    /// # Errors
    /// As [`Store::set`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a value cannot
    /// be serialized or compared.
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Option<&T>,
        value: &T,
    ) -> Result<Swap, Error> {
        let expect = match expect {
            Some(expected) => yield_on_error(self.codec.expect_in_swap(expected)).await?,
            None => Expect::Absent,
        };
        self.compare_and_set_with(key, expect, value).await
    }

    /// Replaces the value of a key by what `change` makes of it, as [`Store::update`] does.
    ///
    /// # Errors
    /// As [`Store::update`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a value
    /// cannot be serialized or the stored bytes are not a `T`.
    ///
    /// # Cancellation
    /// As [`Store::transaction`].
    pub async fn update(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<T>) -> T,
    ) -> Result<Commit, Error> {
        self.store.handle.update_typed(key, self.codec.reading(), change).await
    }

    /// Replaces the value of a key, unless `change` refuses, as [`Store::try_update`] does.
    ///
    /// # Errors
    /// The error of `change`, or as [`update`](Typed::update).
    ///
    /// # Cancellation
    /// As [`Store::transaction`].
    pub async fn try_update<R, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<T>) -> Result<(T, R), E>,
    ) -> Result<R, E> {
        self.store.handle.try_update_typed(key, self.codec.reading(), change).await
    }
}

impl<T: DeserializeOwned + Send + Sync + 'static> Typed<'_, T> {
    /// Returns a local copy of the keys with a prefix, which follows the store by itself. Each
    /// value is deserialized once.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let flags = node.typed_json::<bool>().mirror("flags/").await?;
    /// if flags.get("flags/dark-mode")? == Some(true) {
    ///     println!("dark, as of {:?} ago at the latest", flags.age());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Store::get`].
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror<T>, Error> {
        let mirror = self.store.handle.mirror_typed(prefix, self.codec.reading()).await?;
        Ok(mirror.keeping(self.store.keep_client()))
    }
}

impl<T: DeserializeOwned> Typed<'_, T> {
    /// Returns the value of a key in a [transaction](Store::transaction).
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let accounts = node.typed_json::<u64>();
    /// let left = node.transaction(|tx| {
    ///     let ann = accounts.get_in(tx, "ann")?.unwrap_or(0);
    ///     let bob = accounts.get_in(tx, "bob")?.unwrap_or(0);
    ///     let left = ann.checked_sub(50).ok_or("too little money")?;
    ///     accounts.set_in(tx, "ann", &left)?;
    ///     accounts.set_in(tx, "bob", &(bob + 50))?;
    ///     Ok::<_, Box<dyn std::error::Error>>(left)
    /// }).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Transaction::get`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the
    /// stored bytes are not a `T`.
    pub fn get_in(
        &self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
    ) -> Result<Option<T>, Error> {
        self.codec.reading().get_in(transaction, key)
    }

    /// Returns the value of a key in a [`View`], or `None` if there is no such key.
    ///
    /// # Errors
    /// [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the stored value is not a `T`.
    pub fn get_from(&self, view: &View, key: impl AsRef<[u8]>) -> Result<Option<T>, Error> {
        let key = key.as_ref();
        let found = view.find(key).map(Found::to_versioned);
        found.map(|found| Ok(self.codec.reading().decode(key, &found)?.value)).transpose()
    }

    /// Returns the keys and values of a range in a [transaction](Store::transaction), as
    /// [`Transaction::range`] does.
    ///
    /// # Errors
    /// As [`Transaction::range`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if a
    /// stored value is not a `T`.
    pub fn range_in(
        &self,
        transaction: &mut Transaction,
        scan: impl Into<Scan>,
    ) -> Result<Vec<(Bytes, T)>, Error> {
        self.codec.reading().range_in(transaction, scan)
    }

    /// Returns the value of a key, and changes when the key expires, as [`Store::get_and_expire`]
    /// does.
    ///
    /// # Errors
    /// As [`Store::get_and_expire`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the
    /// stored bytes are not a `T`. The key then keeps its expiry. If such a value has only just
    /// been written, the expiry is changed, and the error is
    /// [`Doubt::NoResult`](diskeyval_proto::Doubt::NoResult).
    ///
    /// # Cancellation
    /// As [`Store::set`].
    pub async fn get_and_expire(
        &self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Option<T>, Error> {
        self.codec.get_and_expire(&self.store.handle, key.into_bytes(), expiry.into()).await
    }

    /// Returns the value of a key, as [`Store::get`] does.
    ///
    /// # Errors
    /// As [`Store::get`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the stored
    /// bytes are not a `T`.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn get(&self, key: impl IntoBytes) -> Result<Option<T>, Error> {
        self.get_with(key, Read::Linearizable).await
    }

    /// Returns the value of a key with the consistency of `read`, as [`Store::get_with`] does, but
    /// without the revision.
    ///
    /// # Errors
    /// As [`Store::get`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the stored
    /// bytes are not a `T`.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn get_with(&self, key: impl IntoBytes, read: Read) -> Result<Option<T>, Error> {
        Ok(self.get_versioned(key, read).await?.map(|versioned| versioned.value))
    }

    /// Returns the value of a key with its revision, as [`Store::get_with`] does. The revision is
    /// for [`compare_and_set_with`](Typed::compare_and_set_with).
    ///
    /// # Errors
    /// As [`Store::get`], and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the stored
    /// bytes are not a `T`.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn get_versioned(
        &self,
        key: impl IntoBytes,
        read: Read,
    ) -> Result<Option<Versioned<T>>, Error> {
        let key = key.into_bytes();
        let found = self.store.get_with(key.clone(), read).await?;
        found.map(|found| self.codec.reading().decode(&key, &found)).transpose()
    }

    /// Returns the keys of a range, one page at a time, as [`Store::scan`] does. All pages have the
    /// same revision.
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
    /// A scan with [`Scan::keys_only`] has no values to decode: use [`Store::scan`].
    ///
    /// # Errors
    /// As [`Store::scan`]. If a value is not a `T`, its place has a
    /// [`Refusal::Codec`](diskeyval_proto::Refusal::Codec), and the others are returned.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<TypedPage<T>, Error> {
        Ok(self.codec.reading().page(self.store.scan(scan, read).await?))
    }

    /// Reports every update of a range of keys, each once and in order, as [`Store::watch`] does.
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
    /// As [`Store::watch`]. If a value is not a `T`, its update has a
    /// [`Refusal::Codec`](diskeyval_proto::Refusal::Codec), and the watch continues.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher<TypedUpdate<T>>, Error> {
        Ok(self.store.watch(watch).await?.converting(self.codec.reading().of_updates()))
    }

    /// Reports the present keys with a prefix, then every update of them, as
    /// [`Store::watch_prefix`] does. To keep a copy, use [`mirror`](Typed::mirror).
    ///
    /// # Errors
    /// As [`watch`](Typed::watch).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn watch_prefix(
        &self,
        prefix: impl IntoBytes,
    ) -> Result<Watcher<TypedUpdate<T>>, Error> {
        Ok(self.store.watch_prefix(prefix).await?.converting(self.codec.reading().of_updates()))
    }
}
