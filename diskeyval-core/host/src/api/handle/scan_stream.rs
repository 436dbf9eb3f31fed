//! The pairs of a scan, one after the other.

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use diskeyval_proto::internal::ScanExt;
use diskeyval_proto::{Error, Page, Read, Scan, Versioned};
use futures_core::Stream;

use super::{Handle, KeepAlive};

type NextPage = Pin<Box<dyn Future<Output = Result<Page, Error>> + Send>>;

/// The keys of a range with their values, all of one revision
/// ([`Store::scan_stream`](crate::store::Store::scan_stream)). This stream ends after an error.
#[must_use = "nothing is read unless the stream is asked for the next pair"]
pub struct ScanStream {
    handle: Handle,
    read: Read,
    pairs: std::vec::IntoIter<(Bytes, Versioned)>,
    /// How many more pairs may be returned.
    left: usize,
    next: Option<NextPage>,
    _keeps: KeepAlive,
}

impl Handle {
    /// Returns the pairs of a scan, which are read page by page.
    pub(crate) fn scan_stream(&self, scan: Scan, read: Read, keeps: KeepAlive) -> ScanStream {
        let left = scan.given_limit().unwrap_or(usize::MAX);
        let (handle, pairs) = (self.clone(), Vec::new().into_iter());
        let mut stream = ScanStream { handle, read, pairs, left, next: None, _keeps: keeps };
        stream.next = Some(stream.page(scan));
        stream
    }
}

impl ScanStream {
    /// Returns the next pair, or `None` after the last one.
    ///
    /// # Cancellation
    /// Dropping the future loses no pair.
    pub async fn next(&mut self) -> Option<Result<(Bytes, Versioned), Error>> {
        poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await
    }

    fn page(&self, scan: Scan) -> NextPage {
        let (handle, read) = (self.handle.clone(), self.read);
        Box::pin(async move { handle.scan(scan, read).await })
    }
}

impl Stream for ScanStream {
    type Item = Result<(Bytes, Versioned), Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while self.left > 0 {
            if let Some(pair) = self.pairs.next() {
                self.left -= 1;
                return Poll::Ready(Some(Ok(pair)));
            }
            let Some(next) = &mut self.next else { break };
            let page = ready!(next.as_mut().poll(context));
            self.next = None;
            let page = page?;
            self.next = page.next.map(|scan| self.page(scan));
            self.pairs = page.pairs.into_iter();
        }
        Poll::Ready(None)
    }
}

impl fmt::Debug for ScanStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScanStream").finish_non_exhaustive()
    }
}
