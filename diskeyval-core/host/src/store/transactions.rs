//! Writes that depend on what the store contains.

use diskeyval_proto::{Error, IntoBytes};

use super::Store;
use crate::api::handle::Transaction;
use crate::api::results::Commit;

/// # Transactions
///
/// Use [`update`](Store::update) for one key, and [`transaction`](Store::transaction) for several.
impl<K> Store<K> {
    /// Reads and changes several keys as one write, and returns what `body` returns.
    ///
    /// `body` sees one state of the store. If it returns `Ok`, its changes are committed, provided
    /// that no key that it has read has changed meanwhile. Otherwise it is called again, so it must
    /// have no other effects. If it returns `Err`, nothing is written.
    ///
    /// That state has every write that was acknowledged before this call. The transactions that
    /// wait for one key in this process travel together, so `body` may also see their changes
    /// before they are committed. Its result counts only if they are.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let was_moved = node.transaction(|tx| {
    ///     let Some(job) = tx.get("waiting/7")? else { return Ok(false) };
    ///     tx.delete("waiting/7");
    ///     tx.set("running/7", job);
    ///     Ok::<_, diskeyval_smol::Error>(true)
    /// }).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// [`Typed::get_in`](crate::store::Typed::get_in) and
    /// [`Typed::set_in`](crate::store::Typed::set_in) use values of a Rust type. A `Client` needs a
    /// round trip, and another call of `body`, for each fetch of keys or ranges.
    ///
    /// Transactions that update the same key take turns, within a process and between processes.
    /// All attempts share the time limit of one call.
    ///
    /// # Errors
    /// The error of `body`, or as [`batch`](Store::batch), and
    /// - [`Refusal::Contended`](diskeyval_proto::Refusal::Contended): other writes came first until
    ///   the time was up.
    /// - [`Refusal::NotApplied`](diskeyval_proto::Refusal::NotApplied): an
    ///   [`add`](Transaction::add) or an [`append`](Transaction::append) cannot take effect.
    /// - [`Error::Unknown`]: the changes of the last call of `body` may be committed, once.
    ///   **`body` is not called again.** To repeat the transaction safely, let it set a key with
    ///   the id of the request, and do nothing if that key exists.
    ///
    /// # Cancellation
    /// Dropping the future sends no further commit. One that was sent counts as [`Error::Unknown`].
    #[doc(alias = "txn")]
    pub async fn transaction<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        self.handle.transaction(body).await
    }

    /// Runs a [`transaction`](Store::transaction), and also returns its commit, or `None` if it has
    /// changed nothing. The commit has the revision for
    /// [`Read::AtLeast`](diskeyval_proto::Read::AtLeast), and [names](Commit::appended) the keys
    /// that were appended.
    ///
    /// # Errors
    /// As [`transaction`](Store::transaction).
    ///
    /// # Cancellation
    /// As [`transaction`](Store::transaction).
    pub async fn transaction_with_commit<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<(T, Option<Commit>), E> {
        self.handle.transaction_with_commit(body).await
    }

    /// Replaces the value of a key, unless `change` refuses: a [`transaction`](Store::transaction)
    /// of one key. `change` returns the new value and a result for the caller. The key keeps the
    /// time at which it expires.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let seat = node.try_update("seats", |taken| match taken.unwrap_or_default() {
    ///     taken if taken.len() < 10 => Ok(([taken, b"x"].concat(), taken.len() + 1)),
    ///     _ => Err(Box::<dyn std::error::Error>::from("sold out")),
    /// }).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`transaction`](Store::transaction).
    ///
    /// # Cancellation
    /// As [`transaction`](Store::transaction).
    pub async fn try_update<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<&[u8]>) -> Result<(V, T), E>,
    ) -> Result<T, E> {
        self.handle.try_update(key, change).await
    }

    /// Replaces the value of a key by what `change` makes of it. If another write comes in between,
    /// `change` is called again with the new value. `None` means that there is no such key. The key
    /// keeps the time at which it expires.
    ///
    /// The updates that wait for one key in this process travel together. So `change` may also see
    /// a value that is never stored; its result then does not count.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.update("log", |old| [old.unwrap_or_default(), b"one more\n"].concat()).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`transaction`](Store::transaction).
    ///
    /// # Cancellation
    /// As [`transaction`](Store::transaction).
    #[doc(alias = "fetch_update")]
    pub async fn update<V: IntoBytes>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<&[u8]>) -> V,
    ) -> Result<Commit, Error> {
        self.handle.update(key, change).await
    }
}
