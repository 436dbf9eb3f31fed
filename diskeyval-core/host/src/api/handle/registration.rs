//! Keeps a key in the store for as long as its process runs.
//!
//! Only the first write replaces a value; later ones set the key if it is absent. So of two
//! processes with one key the newer wins, and the older takes over when the newer ends.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, IntoBytes, KeyRange, Op, Position, Read, Refusal, Watched};

use super::keys::with_lease;
use super::locks::{RETRY_PAUSE, is_lost_attempt};
use super::{Handle, Lease};

/// So many registrations of a process watch their keys. Further ones read them as often as they
/// renew their leases: a node takes a limited number of requests from a client, which needs some
/// for those renewals.
const MAX_WATCHES: usize = 1024;

/// How long one request waits for a change.
const WATCH_TIMEOUT: Duration = Duration::from_secs(60);

struct Registration<'h> {
    handle: &'h Handle,
    key: Bytes,
    value: Bytes,
    ttl: Duration,
    /// Up to where the changes of the key are known. `None` before the first write.
    seen: Option<Position>,
}

impl Handle {
    /// Keeps a key in the store until the node ends, by one lease after the other.
    pub async fn register(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        ttl: Duration,
    ) -> Result<(), Error> {
        let mut registration = Registration {
            handle: self,
            key: key.into_bytes(),
            value: value.into_bytes(),
            ttl,
            seen: None,
        };
        loop {
            match registration.keep_with_new_lease().await {
                Err(Error::Refused(Refusal::Stopped)) => return Ok(()),
                Err(error) if !error.is_retryable() && !is_lost_attempt(&error) => {
                    return Err(error);
                }
                _ => self.sleep(RETRY_PAUSE).await,
            }
        }
    }
}

impl Registration<'_> {
    /// Keeps the key until the lease is lost.
    async fn keep_with_new_lease(&mut self) -> Result<(), Error> {
        let lease = self.handle.lease(self.ttl).await?;
        let mut lost = pin!(lease.lost());
        let mut failed = pin!(async {
            loop {
                match self.set_and_wait(&lease).await {
                    Ok(()) => {}
                    Err(error) if error.is_retryable() || matches!(error, Error::Unknown(_)) => {
                        self.handle.sleep(RETRY_PAUSE).await
                    }
                    Err(error) => return error,
                }
            }
        });
        let either = poll_fn(|context| match lost.as_mut().poll(context) {
            Poll::Ready(()) => Poll::Ready(Ok(())),
            Poll::Pending => failed.as_mut().poll(context).map(Err),
        });
        either.await
    }

    /// Sets the key if that is due, and waits until the key may have changed.
    async fn set_and_wait(&mut self, lease: &Lease) -> Result<(), Error> {
        let (handle, set) =
            (self.handle, Op::set(self.key.clone(), self.value.clone()).expires(lease));
        let seen = match self.seen {
            Some(seen) if handle.get_with(self.key.clone(), Read::Local).await?.is_some() => seen,
            Some(_) => {
                with_lease(handle.batch([set.only_if(Expect::Absent)]).await)?.revision.into()
            }
            None => with_lease(handle.batch([set]).await)?.revision.into(),
        };
        self.seen = Some(seen);
        if Arc::strong_count(&handle.shared.watching_registrations) > MAX_WATCHES {
            handle.sleep(handle.coalesced(self.ttl / 3)).await;
            return Ok(());
        }
        let _counted = handle.shared.watching_registrations.clone();
        let watched = handle
            .with_timeout(handle.coalesced(WATCH_TIMEOUT))
            .watched(KeyRange::one(self.key.clone()), seen);
        self.seen = Some(match watched.await? {
            Watched::Updates { position, .. } => position,
            Watched::Gap { view } => view.position(),
        });
        Ok(())
    }
}
