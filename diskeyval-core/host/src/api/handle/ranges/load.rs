//! Writes the keys of a backup to a running cluster.
//!
//! Writes are sent in rounds, and each round waits for all its answers. So memory is bounded, and after an error no write is still
//! on its way. A round that has overloaded the cluster is followed by a smaller one, with the writes that have failed.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::owned;
use diskeyval_proto::internal::{TTLS, ViewExt};
use diskeyval_proto::{Doubt, Error, KeyRange, Refusal, View};
use tracing::{info, warn};

use crate::api::handle::{Handle, Pending};
use crate::api::results::Commit;
use crate::log;

/// The largest number of writes in a round.
const MAX_WRITES: usize = 1024;

/// A round takes no further write once its keys and values have so many bytes.
const MAX_BYTES: usize = 2 << 20;

/// The pause after a round in which nothing was written.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// For how long an overloaded cluster may refuse every write, unless the time limit of the handle is longer.
const OVERLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// Writes the keys of a view, whose times to live count from now on. Returns how many were written.
pub(super) async fn write_keys(handle: &Handle, view: View) -> Result<usize, Error> {
    let began = handle.now();
    let pairs = view.pairs(&KeyRange::all()).map(|(key, found)| owned(key, found));
    let mut keys = pairs.filter(|(key, _)| !view.has_lease(key)).map(|(key, found)| (key, found.value));
    let mut failed = VecDeque::new();
    let (mut written, mut written_at, mut window) = (0, began, MAX_WRITES);
    loop {
        let (mut round, mut bytes) = (Vec::new(), 0);
        while round.len() < window
            && bytes < MAX_BYTES
            && let Some((key, value)) = failed.pop_front().or_else(|| keys.next())
        {
            let left = view.expires_in(&key).map(|left| left.saturating_sub(handle.now().since(began)));
            if let Some(write) = send(handle, &key, &value, left) {
                bytes += key.len() + value.len();
                round.push(((key, value), write));
            }
        }
        if round.is_empty() {
            return Ok(written);
        }
        let (sent, mut succeeded, mut overload, mut fatal) = (round.len(), 0, None, None);
        for (pair, write) in round {
            match write.await {
                Ok(_) => succeeded += 1,
                Err(error) if is_overload(&error, sent) => {
                    failed.push_back(pair);
                    overload = Some(error);
                }
                Err(error) => _ = fatal.get_or_insert(error),
            }
        }
        fatal.map_or(Ok(()), Err)?;
        written += succeeded;
        window =
            if overload.is_some() { succeeded.max(1) } else { (window + window / 4 + 1).min(MAX_WRITES) };
        match overload.filter(|_| succeeded == 0) {
            None => written_at = handle.now(),
            Some(error) if handle.now().since(written_at) >= OVERLOAD_TIMEOUT.max(handle.budget) => {
                return Err(error);
            }
            Some(_) => handle.sleep(RETRY_PAUSE).await,
        }
    }
}

/// Logs what the number of written keys does not say. The revisions are those of the backup, and of the cluster before the load.
pub(super) fn report(left_out: usize, saved_revision: u64, own_revision: u64) {
    if left_out > 0 {
        info!(target: log::HANDLE, left_out, "keys of the backup are left out, since they have expired or have a lease");
    }
    if saved_revision > own_revision {
        warn!(
            target: log::HANDLE,
            "the backup is of revision {saved_revision}, and this cluster was at {own_revision}, so fencing tokens go back: reset the \
             highest token in each system that checks them. With lasting disks, `restore` keeps tokens growing"
        );
    }
}

/// Sends the write of a key that has `left` to live. Returns `None` if that is less than any time to live.
fn send(handle: &Handle, key: &Bytes, value: &Bytes, left: Option<Duration>) -> Option<Pending<Commit>> {
    let ([shortest, longest], key, value) = (TTLS, key.clone(), value.clone());
    match left {
        // A plain write needs no batches, so the cluster keeps its level.
        None => Some(handle.set(key, value)),
        Some(left) => (left >= shortest).then(|| handle.set_with(key, value, left.min(longest))),
    }
}

/// Returns `true` if a write, which was one of `sent`, can succeed in a smaller or later round. A write of unknown outcome can be
/// repeated, since it sets the same value.
///
/// Not every temporary refusal counts: a full cluster stays full until an operator acts.
fn is_overload(error: &Error, sent: usize) -> bool {
    match error {
        Error::Refused(Refusal::Overloaded { .. } | Refusal::LogFull { .. }) => true,
        // The time limit has passed, perhaps while the write waited for the others. The node of a remote client reports its
        // overload in no other way.
        Error::Refused(Refusal::NoQuorum { .. }) | Error::Unknown(Doubt::Deadline { .. }) => sent > 1,
        Error::Refused(_) | Error::Unknown(_) => false,
    }
}
