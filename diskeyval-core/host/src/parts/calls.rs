//! The calls that return the ready-made parts.

use std::time::Duration;

use diskeyval_proto::{Error, IntoBytes};

use super::{Consumer, Every, Limiter, Queue, Semaphore};
use crate::store::Store;

/// # Limits, queues, consumers and periodic jobs
///
/// A part keeps its state in keys under its prefix, so all processes that name the prefix share it.
/// It ignores [`with_expiry`](Store::with_expiry), and keeps its node or client running.
impl<K> Store<K> {
    /// Returns a rate limit: each subject gets `limit` permits in each `window`.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// use diskeyval_smol::Allowance;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let logins = node.limiter("logins/", 5, Duration::from_secs(60));
    /// if let Allowance::Denied { retry_after } = logins.try_acquire("ann", 1).await? {
    ///     println!("try again in {retry_after:?}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[doc(alias = "rate_limit")]
    pub fn limiter(&self, prefix: impl IntoBytes, limit: u64, window: Duration) -> Limiter {
        Limiter::new(self.for_part(), prefix.into_bytes(), limit, window)
    }

    /// Returns a queue of jobs, each of which one worker has at a time.
    ///
    /// ```no_run
    /// use diskeyval_smol::Op;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mail = node.queue("mail/");
    /// mail.push("welcome ann").await?;
    /// let job = mail.next().await?;
    /// println!("sending {:?}", job.body());
    /// job.ack([Op::add("sent", 1)]).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn queue(&self, prefix: impl IntoBytes) -> Queue {
        Queue::new(self.for_part(), prefix.into_bytes())
    }

    /// Returns the consumer with this name of the feed with this prefix. It gets the
    /// [appended](Store::append) entries in order, and a new name begins with the oldest one.
    ///
    /// ```no_run
    /// use diskeyval_smol::Op;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut counter = node.consumer("orders/", "counter").await?;
    /// loop {
    ///     let entries = counter.next().await?;
    ///     let count = Op::add("ordered", entries.pairs().len() as i64);
    ///     entries.ack([count]).await?;
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Consumer::next`].
    ///
    /// # Cancellation
    /// The name may have been created.
    pub async fn consumer(
        &self,
        feed: impl IntoBytes,
        name: impl IntoBytes,
    ) -> Result<Consumer, Error> {
        Consumer::open(self.for_part(), feed.into_bytes(), name.into_bytes()).await
    }

    /// Returns the ticks of a periodic job. Of all processes that name this key, one gets each
    /// tick.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// use diskeyval_smol::Op;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut hourly = node.every("billing", Duration::from_secs(3600));
    /// loop {
    ///     let tick = hourly.next().await?;
    ///     let hours = Op::add("billed-hours", 1 + tick.missed() as i64);
    ///     tick.ack([hours]).await?;
    /// }
    /// # }
    /// ```
    #[doc(alias = "cron")]
    #[doc(alias = "interval")]
    pub fn every(&self, key: impl IntoBytes, period: Duration) -> Every {
        Every::new(self.for_part(), key.into_bytes(), period)
    }

    /// Returns a semaphore with `limit` permits. The permit of a process that has died or is cut
    /// off passes on after `ttl`.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let exports = node.semaphore("exports/", 3, Duration::from_secs(10));
    /// let _permit = exports.acquire().await?;
    /// println!("at most two other exports run now");
    /// # Ok(())
    /// # }
    /// ```
    pub fn semaphore(&self, prefix: impl IntoBytes, limit: u64, ttl: Duration) -> Semaphore {
        Semaphore::new(self.for_part(), prefix.into_bytes(), limit, ttl)
    }
}
