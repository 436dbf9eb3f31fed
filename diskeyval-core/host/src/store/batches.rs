//! Batches and counters.

use bytes::Bytes;
use diskeyval_proto::{Batch, BatchResult, Error, Expect, IntoBytes};

use super::Pending;
use super::Store;
use crate::api::results::{Added, Swap};

/// # Batches and counters
impl<K> Store<K> {
    /// Carries out several operations as one write: all of them, or none if one does not match.
    ///
    /// ```no_run
    /// use diskeyval_smol::{Expect, Op};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let result = node.batch([
    ///     Op::check("order/7", Expect::Absent),
    ///     Op::add("stock", -1).within(0..=i64::MAX),
    ///     Op::set("order/7", "one"),
    /// ]).await?;
    /// println!("{}", if result.applied { "ordered" } else { "sold out, or ordered before" });
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`set`](Store::set), and
    /// - [`Refusal::NotYet`](diskeyval_proto::Refusal::NotYet): during an upgrade, a member does
    ///   not understand an operation yet.
    /// - [`Refusal::BadBatch`](diskeyval_proto::Refusal::BadBatch): the operations are invalid,
    ///   whatever the store contains, or one would change the key of a lock.
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    pub async fn batch(&self, batch: impl Into<Batch>) -> Result<BatchResult, Error> {
        self.handle.batch(batch).await
    }

    /// Sends a batch and returns at once. The [`Pending`] returns its result.
    pub fn submit_batch(&self, batch: impl Into<Batch>) -> Pending<BatchResult> {
        Pending::new(self.handle.batch(batch), self)
    }

    /// Adds a number to a counter, and returns the sum. A key that does not exist counts as 0.
    ///
    /// A counter is a value that is a decimal number, such as `-5`. Everything else, and a sum
    /// beyond the limits of `i64`, is a result and not an error.
    ///
    /// ```no_run
    /// use diskeyval_smol::Added;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// if let Added::Value { value, .. } = node.add("visits", 1).await? {
    ///     println!("visit number {value}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`batch`](Store::batch).
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    #[doc(alias = "increment")]
    pub async fn add(&self, key: impl IntoBytes, by: i64) -> Result<Added, Error> {
        self.handle.add(key, by).await
    }

    /// Sets a new key that sorts after all keys that were appended with this prefix before, and
    /// returns it. The key is the prefix and 20 hexadecimal digits, as for
    /// [`Op::append`](diskeyval_proto::Op::append). So a cursor over
    /// [`KeyRange::feed`](diskeyval_proto::KeyRange::feed) misses nothing.
    ///
    /// ```no_run
    /// use diskeyval_smol::{KeyRange, Read};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let key = node.append("audit/", "ann has logged in").await?;
    /// let later = node.scan(KeyRange::feed("audit/").after(key), Read::Local).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`batch`](Store::batch), and
    /// [`Refusal::NotApplied`](diskeyval_proto::Refusal::NotApplied) if a stored key would sort
    /// after the new one, as an entry that was imported from another cluster can.
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    pub async fn append(
        &self,
        prefix: impl IntoBytes,
        value: impl IntoBytes,
    ) -> Result<Bytes, Error> {
        self.handle.append(prefix, value).await
    }

    /// Returns the value of a counter, linearizably. A key that does not exist counts as 0.
    ///
    /// # Errors
    /// As [`get`](Store::get), and [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the value
    /// is no counter.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn counter(&self, key: impl IntoBytes) -> Result<i64, Error> {
        self.handle.counter(key).await
    }

    /// Deletes a key if it is as expected. Otherwise it changes nothing and returns
    /// [`Swap::Mismatch`], which is not an error.
    ///
    /// # Errors
    /// As [`batch`](Store::batch).
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    pub async fn compare_and_delete(
        &self,
        key: impl IntoBytes,
        expect: Expect,
    ) -> Result<Swap, Error> {
        self.handle.compare_and_delete(key, expect).await
    }
}
