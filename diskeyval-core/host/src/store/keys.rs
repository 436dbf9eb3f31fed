//! Reads and writes of one key.

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, IntoBytes, Read, Versioned};

use super::Store;
use super::Typed;
use crate::api::results::{Commit, Deleted, Swap};
use crate::api::typed::Encoding;

/// # Reading and writing keys
impl<K> Store<K> {
    /// Sets the value of a key. Returns the revision of the write.
    ///
    /// When this returns `Ok`, the write is committed by a majority, and a local read on this node
    /// sees it. It was applied exactly once, even if the leader changed meanwhile.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let commit = node.set("greeting", "hello").await?;
    /// println!("committed as revision {}", commit.revision);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Error::Refused`]: the write has no effect, now or later. [`Error::is_retryable`] returns
    ///   whether another attempt can succeed.
    /// - [`Error::Unknown`]: the write may have taken effect, or may do so later. The next
    ///   acknowledged write of the same node settles it: if the unknown one is not visible by then,
    ///   it never will be.
    ///
    /// # Cancellation
    /// The write is sent when the future is first polled. Dropping the future later does not
    /// withdraw the write. It counts as [`Error::Unknown`], so it never takes effect after a later
    /// write of this node was acknowledged.
    #[doc(alias = "put")]
    pub async fn set(&self, key: impl IntoBytes, value: impl IntoBytes) -> Result<Commit, Error> {
        self.handle.set(key, value).await
    }

    /// Returns the value of a key, or `None` if there is no such key.
    ///
    /// The read is linearizable on every node: it reflects all writes that were acknowledged
    /// anywhere before the call. [`get_with`](Store::get_with) has cheaper reads.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// if let Some(value) = node.get("greeting").await? {
    ///     println!("{value:?}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::Refused`]: no majority responded in time, or this node cannot serve. A read never
    /// ends as [`Error::Unknown`].
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn get(&self, key: impl IntoBytes) -> Result<Option<Bytes>, Error> {
        self.handle.get(key).await
    }

    /// Removes a key. Returns the revision of the write, and whether the key existed.
    ///
    /// # Errors
    /// As [`set`](Store::set).
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    #[doc(alias = "del")]
    pub async fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        self.handle.delete(key).await
    }

    /// Sets the value of a key if the key is as expected: absent, or with a certain value or
    /// revision. Otherwise it changes nothing and returns [`Swap::Mismatch`], which is not an
    /// error.
    ///
    /// The key keeps the time at which it expires. This writes a [`batch`](Store::batch), unless
    /// the cluster takes none yet.
    ///
    /// Every attempt is a log entry, even if it does not match. Do not poll with it: wait for a
    /// change with [`events`](Store::events) first.
    ///
    /// ```no_run
    /// use diskeyval_smol::{Expect, Swap};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// match node.compare_and_set("owner", Expect::Absent, "worker-1").await? {
    ///     Swap::Swapped { revision } => println!("worker-1 owns it since revision {revision}"),
    ///     Swap::Mismatch { .. } => println!("there is an owner already"),
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`set`](Store::set). After [`Error::Unknown`], you can repeat a call that expects a
    /// revision: it takes effect once at most. A mismatch can then mean that an earlier attempt
    /// succeeded.
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    #[doc(alias = "cas")]
    #[doc(alias = "compare_and_swap")]
    pub async fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: impl IntoBytes,
    ) -> Result<Swap, Error> {
        self.handle.compare_and_set(key, expect, value).await
    }

    /// Returns the value of a key with its revision, or `None` if there is no such key. `read`
    /// selects the consistency: [`Read::Local`] returns at once what this node has applied, which
    /// can be stale. A node that is still loading its keys waits for a majority before it takes one
    /// for absent.
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn get_with(
        &self,
        key: impl IntoBytes,
        read: Read,
    ) -> Result<Option<Versioned>, Error> {
        self.handle.get_with(key, read).await
    }

    /// Returns a handle to the same store for values of type `T`, which are stored as JSON. `T` can
    /// gain fields, and programs in other languages can read it. JSON cannot store floats that are
    /// not finite, nor maps whose keys are no strings or numbers.
    pub fn typed_json<T>(&self) -> Typed<'static, T> {
        Typed::new(self.cast(), Encoding::Json)
    }

    /// Returns a handle to the same store for values of type `T`, which are serialized with
    /// postcard. **`T` must never change then**: see [`Typed`].
    ///
    /// Prefer [`typed_json`](Store::typed_json), whose types can change between the releases of
    /// your program.
    pub fn typed_postcard<T>(&self) -> Typed<'static, T> {
        Typed::new(self.cast(), Encoding::Postcard)
    }
}
