//! Reads and writes of one key.

use bytes::Bytes;
use diskeyval_core::{Error, Expect, IntoBytes, Read, Versioned};
use diskeyval_host::{Commit, Deleted, Encoding, Swap, wait};

use super::Store;
use crate::typed::Typed;

/// # Reading and writing keys
impl<K> Store<K> {
    /// Sets the value of a key. Returns the revision of the write.
    ///
    /// When this returns `Ok`, the write is committed by a majority, and a local read on this node sees it. It was
    /// applied exactly once, even if the leader changed meanwhile.
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let commit = node.set("greeting", "hello")?;
    /// println!("committed as revision {}", commit.revision);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Error::Refused`]: the write has no effect, now or later. [`Error::is_retryable`] returns whether another
    ///   attempt can succeed.
    /// - [`Error::Unknown`]: the write may have taken effect, or may do so later. The next acknowledged write of the
    ///   same node settles it: if the unknown one is not visible by then, it never will be.
    #[doc(alias = "put")]
    pub fn set(&self, key: impl IntoBytes, value: impl IntoBytes) -> Result<Commit, Error> {
        wait(self.handle.set(key, value))
    }

    /// Returns the value of a key, or `None` if there is no such key.
    ///
    /// The read is linearizable on every node: it reflects all writes that were acknowledged anywhere before the call.
    /// [`get_with`](crate::Node::get_with) has cheaper reads.
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// if let Some(value) = node.get("greeting")? {
    ///     println!("{value:?}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::Refused`]: no majority responded in time, or this node cannot serve. A read never ends as
    /// [`Error::Unknown`].
    pub fn get(&self, key: impl IntoBytes) -> Result<Option<Bytes>, Error> {
        wait(self.handle.get(key))
    }

    /// Removes a key. Returns the revision of the write, and whether the key existed.
    ///
    /// # Errors
    /// As [`set`](crate::Node::set).
    #[doc(alias = "del")]
    pub fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        wait(self.handle.delete(key))
    }

    /// Sets the value of a key if the key is as expected: absent, or with a certain value or revision. Otherwise it
    /// changes nothing and returns [`Swap::Mismatch`], which is not an error.
    ///
    /// The key keeps the time at which it expires. This writes a [`batch`](crate::Node::batch), unless the cluster takes none yet.
    ///
    /// Every attempt is a log entry, even if it does not match. Do not poll with it: wait for a change with
    /// [`events`](crate::Node::events) first.
    ///
    /// ```no_run
    /// use diskeyval_mio::{Expect, Swap};
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// match node.compare_and_set("owner", Expect::Absent, "worker-1")? {
    ///     Swap::Swapped { revision } => println!("worker-1 is the owner since revision {revision}"),
    ///     Swap::Mismatch { .. } => println!("there is an owner already"),
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`set`](crate::Node::set). After [`Error::Unknown`], you can repeat a call that expects a revision: it takes effect
    /// once at most. A mismatch can then mean that an earlier attempt succeeded.
    #[doc(alias = "cas")]
    #[doc(alias = "compare_and_swap")]
    pub fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: impl IntoBytes,
    ) -> Result<Swap, Error> {
        wait(self.handle.compare_and_set(key, expect, value))
    }

    /// Returns the value of a key with its revision, or `None` if there is no such key. `read` selects the consistency:
    /// [`Read::Local`] returns at once what this node has applied, which can be stale. A node that is still loading its keys
    /// waits for a majority before it takes one for absent.
    ///
    /// # Errors
    /// As [`get`](crate::Node::get).
    pub fn get_with(&self, key: impl IntoBytes, read: Read) -> Result<Option<Versioned>, Error> {
        wait(self.handle.get_with(key, read))
    }

    /// Returns a handle to the same store for values of type `T`, which are stored as JSON. `T` can gain fields, and programs in other
    /// languages can read it. JSON cannot store floats that are not finite, nor maps whose keys are no strings or numbers.
    pub fn typed_json<T>(&self) -> Typed<'static, T> {
        Typed::new(self.cast(), Encoding::Json)
    }

    /// Returns a handle to the same store for values of type `T`, which are serialized with postcard. **`T` must never change
    /// then**: see [`Typed`].
    ///
    /// Prefer [`typed_json`](Store::typed_json), whose types can change between the releases of your program.
    pub fn typed_postcard<T>(&self) -> Typed<'static, T> {
        Typed::new(self.cast(), Encoding::Postcard)
    }
}
