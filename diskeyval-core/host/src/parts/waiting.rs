//! How parts wait: for the end of an outage, and for changes.

use std::time::Duration;

use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{Doubt, Error, KeyRange, Refusal};

use super::Store;
use crate::api::watch::Watch;

/// The pause before another attempt. A node may refuse at once, so there has to be one.
pub(super) const PAUSE: Duration = Duration::from_millis(50);

/// Pauses after an error that passes by itself, and returns any other. A full quota and an
/// unfinished upgrade last until somebody acts, so the program has to learn of them.
pub(super) async fn wait_out(store: &Store, error: Error) -> Result<(), Error> {
    let passes = match &error {
        Error::Unknown(Doubt::Stopped | Doubt::Halted(_))
        | Error::Refused(Refusal::OutOfMemory { .. } | Refusal::NotYet { .. }) => false,
        Error::Unknown(_) | Error::Refused(Refusal::LeaseEnded) => true,
        Error::Refused(_) => error.is_retryable(),
    };
    if !passes {
        return Err(error);
    }
    store.sleep(PAUSE).await;
    Ok(())
}

/// Waits until a range may have changed after a revision, for `longest` at most.
pub(super) async fn wait_for_change(
    store: &Store,
    range: KeyRange,
    seen: u64,
    longest: Duration,
) -> Result<(), Error> {
    let watch = Watch::from(range);
    let watch = if is(Mutant::WaitMissesChanges) { watch } else { watch.after(seen) };
    let mut watcher = store.watch(watch).await?;
    store.within(longest, watcher.next()).await;
    watcher.end().cloned().map_or(Ok(()), Err)
}
