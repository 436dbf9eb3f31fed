//! Takes the requests of a pipeline several at a time, and loads their keys into the CPU cache
//! together. In a large state, a search mostly waits for memory.

use alloc::collections::VecDeque;

use bytes::Bytes;
use diskeyval_proto::internal::{OpExt, PREFETCH_BATCH, ViewExt};

use super::connection::{Connection, Request};
use super::pipeline::can_share;
use crate::commands::Call;

/// Fewer keys are mostly in the cache already, and searching them twice would only cost time.
const MIN_KEYS: usize = 20_000;

#[derive(Default)]
pub(super) struct Lookahead {
    /// Requests that may share the present transaction. They come before those that wait in their
    /// connection.
    requests: VecDeque<Request>,
    /// How many requests the transaction has taken.
    taken: usize,
}

impl Lookahead {
    /// Returns the next request, if it may share the transaction.
    pub(super) fn next(
        &mut self,
        connection: &mut Connection,
        call: &Call<'_>,
        may_write: bool,
    ) -> Option<Request> {
        let (view, limits) = (call.keys.view, call.keys.limits);
        let mut take = || {
            connection.take_confirmed(limits.max_batch(), |session, request| {
                // Other requests need a view that a majority has confirmed.
                (matches!(request, Request::Blind(_)) || !call.keys.is_unconfirmed)
                    && can_share(session, request, may_write, limits)
            })
        };
        // A short transaction would leave most of a full batch.
        let count = PREFETCH_BATCH.min(4 * self.taken);
        self.taken += 1;
        if self.requests.is_empty() {
            // Only in the first database is a name also the key.
            if count == 0 || view.len() < MIN_KEYS || call.caller.keyspace.database > 0 {
                return take();
            }
            self.requests.extend(core::iter::from_fn(take).take(count));
            let keys = || self.requests.iter().filter_map(first_argument).map(|key| &key[..]);
            view.prefetch(keys());
            if call.keys.has_read_expiry {
                view.prefetch_expiries(keys());
            }
        }
        self.requests.pop_front()
    }

    /// Lets the requests that are left wait for their turn.
    pub(super) fn put_back(self, connection: &mut Connection) {
        self.requests.into_iter().rev().for_each(|request| connection.waiting.push_front(request));
    }
}

fn first_argument(request: &Request) -> Option<&Bytes> {
    match request {
        Request::Command(words) => words.get(1),
        Request::Blind(write) => write.ops.first().map(OpExt::key),
        Request::Multi(_) | Request::Refused(_) | Request::Invalid(_) => None,
    }
}
