//! Batches and counters.

use diskeyval_core::{Batch, BatchResult, Error, Expect, IntoBytes};
use diskeyval_host::{Added, Swap, wait};

use super::Store;
use crate::pending::Pending;

/// # Batches and counters
impl<K> Store<K> {
    /// Carries out several operations as one write: all of them, or none if one does not match.
    ///
    /// ```no_run
    /// use diskeyval_mio::{Expect, Op};
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// let result = node.batch([
    ///     Op::check("order/7", Expect::Absent),
    ///     Op::add("stock", -1).within(0..=i64::MAX),
    ///     Op::set("order/7", "one"),
    /// ])?;
    /// println!("{}", if result.applied { "ordered" } else { "sold out, or ordered before" });
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`set`](crate::Node::set), and
    /// - [`Refusal::NotYet`](crate::Refusal::NotYet): during an upgrade, a leader of the release before takes no batches yet.
    /// - [`Refusal::BadBatch`](crate::Refusal::BadBatch): the operations make no sense, whatever the store contains.
    pub fn batch(&self, batch: impl Into<Batch>) -> Result<BatchResult, Error> {
        wait(self.handle.batch(batch))
    }

    /// Sends a batch and returns at once. The [`Pending`] returns its result.
    pub fn submit_batch(&self, batch: impl Into<Batch>) -> Pending<BatchResult> {
        self.pending(self.handle.batch(batch))
    }

    /// Adds a number to a counter, and returns the sum. A key that does not exist counts as 0.
    ///
    /// A counter is a value that is a decimal number, such as `-5`. Everything else, and a sum beyond the limits of `i64`, is a
    /// result and not an error.
    ///
    /// ```no_run
    /// use diskeyval_mio::Added;
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// if let Added::Value { value, .. } = node.add("visits", 1)? {
    ///     println!("visit number {value}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`batch`](crate::Node::batch).
    #[doc(alias = "increment")]
    pub fn add(&self, key: impl IntoBytes, by: i64) -> Result<Added, Error> {
        wait(self.handle.add(key, by))
    }

    /// Returns the value of a counter, linearizably. A key that does not exist counts as 0.
    ///
    /// # Errors
    /// As [`get`](crate::Node::get), and [`Refusal::Codec`](crate::Refusal::Codec) if the value is no counter.
    pub fn counter(&self, key: impl IntoBytes) -> Result<i64, Error> {
        wait(self.handle.counter(key))
    }

    /// Deletes a key if it is as expected. Otherwise it changes nothing and returns [`Swap::Mismatch`], which is not an error.
    ///
    /// # Errors
    /// As [`batch`](crate::Node::batch).
    pub fn compare_and_delete(&self, key: impl IntoBytes, expect: Expect) -> Result<Swap, Error> {
        wait(self.handle.compare_and_delete(key, expect))
    }
}
