//! Ends a piece of work: one batch has the fence, the effects of the program, and the changes of
//! the part. So the effects apply once, however often the work is handed out.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{Batch, Error, Op, Refusal};

use super::Store;
use super::waiting::wait_out;
use crate::api::handle::Transaction;

/// The time limit of one attempt. While it lasts, the store itself finds out whether a write has
/// survived an outage.
const ATTEMPT: Duration = Duration::from_secs(600);

/// Sends the batch until there is an answer. Returns `None` if it was applied, and otherwise the
/// place of the check in `fence` that did not match.
pub(super) async fn commit(
    store: &Store,
    fence: &[Op],
    effects: &[Op],
    changes: &[Op],
) -> Result<Option<usize>, Error> {
    let fence = if is(Mutant::AckIsUnfenced) { &[] } else { fence };
    let batch: Batch = [fence, effects, changes].concat().into();
    let store = store.with_timeout(ATTEMPT);
    let mut doubt = None;
    let failed = loop {
        match store.batch(batch.clone()).await {
            Ok(result) => break result.failed(),
            Err(error) => {
                if matches!(error, Error::Unknown(_)) {
                    doubt = Some(error.clone());
                }
                wait_out(&store, error).await.map_err(|error| doubt.clone().unwrap_or(error))?;
            }
        }
    };
    match (failed, doubt) {
        (None, _) => Ok(None),
        // An earlier attempt may be what has passed the fence.
        (Some(_), Some(doubt)) => Err(doubt),
        (Some((place, _)), None) if place < fence.len() => Ok(Some(place)),
        (Some((place, result)), None) => {
            let why = format!(
                "effect {} of the acknowledgement does not match ({result:?}), so nothing was \
                 changed, and the work returns",
                place - fence.len() + 1
            );
            Err(Refusal::NotApplied { why }.into())
        }
    }
}

/// Lets a transaction commit only while a key has this revision.
pub(super) fn fence_in(
    transaction: &mut Transaction,
    key: &Bytes,
    revision: u64,
) -> Result<(), Error> {
    if transaction.revision(key.clone())? == Some(revision) {
        Ok(())
    } else {
        Err(transaction.fail(Refusal::LeaseEnded))
    }
}
