//! Access to the store with values of a Rust type.

use std::fmt;

use bytes::Bytes;
use diskeyval_core::host::store::Typed as Async;
use diskeyval_core::host::{
    Commit, Deleted, Swap, Transaction, TypedPage, TypedUpdate, Watch, wait,
};
use diskeyval_core::{Error, Expect, Expiry, IntoBytes, Op, Read, Scan, Versioned, View};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Mirror, Watcher};

/// A handle to the store for values of type `T`. **With postcard, `T` must never change.**
/// [Details](Async)
pub struct Typed<'n, T>(pub(crate) Async<'n, T>);

impl<T> Typed<'_, T> {
    /// Returns a handle whose writes give their keys this expiry. [Details](Async::with_expiry)
    #[must_use]
    pub fn with_expiry(&self, expiry: impl Into<Expiry>) -> Self {
        Typed(self.0.with_expiry(expiry))
    }

    /// Removes a key. [Details](Async::delete)
    pub fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        wait(self.0.delete(key))
    }

    /// Returns `true` if the key exists, whatever its value is. [Details](Async::exists)
    pub fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        wait(self.0.exists(key))
    }
}

impl<T: Serialize> Typed<'_, T> {
    /// Returns the operation of a [batch](crate::Node::batch) that sets a key.
    /// [Details](Async::set_op)
    pub fn set_op(&self, key: impl IntoBytes, value: &T) -> Result<Op, Error> {
        self.0.set_op(key, value)
    }

    /// Sets the value of a key in a [transaction](crate::Node::transaction).
    /// [Details](Async::set_in)
    pub fn set_in(
        &self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
        value: &T,
    ) -> Result<(), Error> {
        self.0.set_in(transaction, key, value)
    }

    /// Sets the value of a key in a transaction, and lets the key expire.
    /// [Details](Async::set_in_with)
    pub fn set_in_with(
        &self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
        value: &T,
        expiry: impl Into<Expiry>,
    ) -> Result<(), Error> {
        self.0.set_in_with(transaction, key, value, expiry)
    }

    /// Appends a value in a [transaction](crate::Store::transaction). [Details](Async::append_in)
    pub fn append_in(
        &self,
        transaction: &mut Transaction,
        prefix: impl IntoBytes,
        value: &T,
    ) -> Result<(), Error> {
        self.0.append_in(transaction, prefix, value)
    }

    /// Appends a value, and returns its key. [Details](Async::append)
    pub fn append(&self, prefix: impl IntoBytes, value: &T) -> Result<Bytes, Error> {
        wait(self.0.append(prefix, value))
    }

    /// Sets the value of a key. [Details](Async::set)
    pub fn set(&self, key: impl IntoBytes, value: &T) -> Result<Commit, Error> {
        wait(self.0.set(key, value))
    }

    /// Sets the value of a key, and lets the key expire. [Details](Async::set_with)
    pub fn set_with(
        &self,
        key: impl IntoBytes,
        value: &T,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        wait(self.0.set_with(key, value, expiry))
    }

    /// Sets the value of a key if the key is as `expect` says.
    /// [Details](Async::compare_and_set_with)
    pub fn compare_and_set_with(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: &T,
    ) -> Result<Swap, Error> {
        wait(self.0.compare_and_set_with(key, expect, value))
    }
}

impl<T: Serialize + DeserializeOwned> Typed<'_, T> {
    /// Returns the condition that a key has this value, for a batch. [Details](Async::expect_value)
    pub fn expect_value(&self, value: &T) -> Result<Expect, Error> {
        self.0.expect_value(value)
    }

    /// Deletes a key if its present value is `expect`. [Details](Async::compare_and_delete)
    pub fn compare_and_delete(&self, key: impl IntoBytes, expect: &T) -> Result<Swap, Error> {
        wait(self.0.compare_and_delete(key, expect))
    }

    /// Sets the value of a key if the key is as expected. [Details](Async::compare_and_set)
    pub fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Option<&T>,
        value: &T,
    ) -> Result<Swap, Error> {
        wait(self.0.compare_and_set(key, expect, value))
    }

    /// Replaces the value of a key by the result of `change`, which may run several times.
    /// [Details](Async::update)
    pub fn update(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<T>) -> T,
    ) -> Result<Commit, Error> {
        wait(self.0.update(key, change))
    }

    /// Replaces the value of a key, unless `change` refuses. It may run several times.
    /// [Details](Async::try_update)
    pub fn try_update<R, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<T>) -> Result<(T, R), E>,
    ) -> Result<R, E> {
        wait(self.0.try_update(key, change))
    }
}

impl<T: DeserializeOwned + Send + Sync + 'static> Typed<'_, T> {
    /// Returns a local copy of the keys with a prefix, which follows the store by itself.
    /// [Details](Async::mirror)
    pub fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror<T>, Error> {
        wait(self.0.mirror(prefix)).map(Mirror)
    }
}

impl<T: DeserializeOwned> Typed<'_, T> {
    /// Returns the value of a key in a [transaction](crate::Node::transaction).
    /// [Details](Async::get_in)
    pub fn get_in(
        &self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
    ) -> Result<Option<T>, Error> {
        self.0.get_in(transaction, key)
    }

    /// Returns the value of a key in a view. [Details](Async::get_from)
    pub fn get_from(&self, view: &View, key: impl AsRef<[u8]>) -> Result<Option<T>, Error> {
        self.0.get_from(view, key)
    }

    /// Returns the keys and values of a range in a [transaction](crate::Store::transaction).
    /// [Details](Async::range_in)
    pub fn range_in(
        &self,
        transaction: &mut Transaction,
        scan: impl Into<Scan>,
    ) -> Result<Vec<(Bytes, T)>, Error> {
        self.0.range_in(transaction, scan)
    }

    /// Returns the value of a key, and changes when the key expires.
    /// [Details](Async::get_and_expire)
    pub fn get_and_expire(
        &self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Option<T>, Error> {
        wait(self.0.get_and_expire(key, expiry))
    }

    /// Returns the value of a key. [Details](Async::get)
    pub fn get(&self, key: impl IntoBytes) -> Result<Option<T>, Error> {
        wait(self.0.get(key))
    }

    /// Returns the value of a key with the consistency of `read`. [Details](Async::get_with)
    pub fn get_with(&self, key: impl IntoBytes, read: Read) -> Result<Option<T>, Error> {
        wait(self.0.get_with(key, read))
    }

    /// Returns the value of a key with its revision. [Details](Async::get_versioned)
    pub fn get_versioned(
        &self,
        key: impl IntoBytes,
        read: Read,
    ) -> Result<Option<Versioned<T>>, Error> {
        wait(self.0.get_versioned(key, read))
    }

    /// Returns the keys of a range, one page at a time. [Details](Async::scan)
    pub fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<TypedPage<T>, Error> {
        wait(self.0.scan(scan, read))
    }

    /// Reports every update of a range of keys, each once and in order. [Details](Async::watch)
    pub fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher<TypedUpdate<T>>, Error> {
        wait(self.0.watch(watch)).map(Watcher)
    }

    /// Reports the present keys with a prefix, then every update of them.
    /// [Details](Async::watch_prefix)
    pub fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher<TypedUpdate<T>>, Error> {
        wait(self.0.watch_prefix(prefix)).map(Watcher)
    }
}

impl<T> Clone for Typed<'_, T> {
    fn clone(&self) -> Self {
        Typed(self.0.clone())
    }
}

impl<T> fmt::Debug for Typed<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
