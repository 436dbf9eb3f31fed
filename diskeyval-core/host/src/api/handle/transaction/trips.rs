//! Tells a transaction that needs too many round trips from one that meets an outage.

use std::time::Duration;

use diskeyval_proto::{Error, Instant, Refusal};

use crate::api::handle::Handle;

/// The fetches of a client's transaction.
#[derive(Default)]
pub(super) struct Trips {
    count: u32,
    total: Duration,
    longest: Duration,
}

impl Trips {
    /// Notes a fetch that has just ended.
    pub(super) fn note(&mut self, handle: &Handle, began: Instant) {
        let took = handle.now().since(began);
        (self.count, self.total, self.longest) =
            (self.count + 1, self.total + took, self.longest.max(took));
    }

    /// Returns the true reason for the error of a request that has just ended. In an outage, one
    /// request takes the time.
    pub(super) fn explain(&self, error: Error, handle: &Handle, began: Instant) -> Error {
        let longest = self.longest.max(handle.now().since(began));
        match error {
            Error::Refused(Refusal::NoQuorum { .. })
                if longest < handle.budget / 4 && self.total > handle.budget / 2 =>
            {
                let why = format!(
                    "the time of the transaction is over after {} round trips for its keys: call \
                     `get` for all keys before the first `?`, so that one trip fetches them",
                    self.count
                );
                Refusal::ByNode { why, is_temporary: true }.into()
            }
            error => error,
        }
    }
}
