//! H28 and H29 for two calls at nearly the same moment. Each race has a prefix of its own, since
//! the next job or entry of a busy one would hide what was missed.

use core::time::Duration;

use diskeyval_core::{Error, KeyRange};
use futures_lite::future::zip;

use super::Caller;
use crate::trace::observe::Rule;

/// Without faults, a worker gets a free job in this time.
const PROMPTLY: Duration = Duration::from_secs(1);

/// Returns up to a few round trips.
fn moment(caller: &mut Caller) -> Duration {
    Duration::from_micros(caller.choices.below(12_000))
}

fn is_undisturbed(caller: &Caller) -> bool {
    let records = caller.records();
    records.has_only_outages && records.now < records.first_fault
}

pub(super) async fn call(caller: &mut Caller) -> Result<(), Error> {
    if !is_undisturbed(caller) {
        return core::future::pending().await;
    }
    let prefix = format!("app/race/{}/", caller.unique());
    match caller.choices.below(3) {
        0 => push_while_a_worker_looks(caller, &prefix).await?,
        1 => claim_in_a_hurry(caller, &prefix).await?,
        _ => add_a_name_while_another_trims(caller, &prefix).await?,
    }
    caller.store.delete_range(KeyRange::prefix(prefix)).await.map(drop)
}

async fn push_while_a_worker_looks(caller: &mut Caller, prefix: &str) -> Result<(), Error> {
    let (pause, store) = (moment(caller), &caller.store);
    // The cluster serves from here on.
    store.cluster_time().await?;
    let queue = store.queue(prefix.to_owned());
    let pushed = store.submit_batch(queue.push_op(""));
    let work = async {
        store.sleep(pause).await;
        store.within(PROMPTLY, queue.next()).await
    };
    let (pushed, job) = zip(pushed, work).await;
    if pushed?.applied && job.is_none() && is_undisturbed(caller) {
        caller.blame(Rule::H28, "waits although a job is free");
    }
    Ok(())
}

/// Some claims then have an unknown outcome.
async fn claim_in_a_hurry(caller: &mut Caller, prefix: &str) -> Result<(), Error> {
    let (limit, store) = (moment(caller), &caller.store);
    let [patient, hurried] = [store.clone(), store.with_timeout(limit)]
        .map(|store| store.queue(prefix.to_owned()).attempts(u32::MAX));
    patient.push("").await?;
    drop(store.within(PROMPTLY / 5, hurried.next()).await);
    if store.within(PROMPTLY, patient.next()).await.is_none() && is_undisturbed(caller) {
        caller.blame(Rule::H28, "waits for a job that no worker has");
    }
    Ok(())
}

async fn add_a_name_while_another_trims(caller: &mut Caller, prefix: &str) -> Result<(), Error> {
    let (pause, store) = (moment(caller), &caller.store);
    let entry = store.append(prefix.to_owned(), "").await?;
    let mut first = store.consumer(prefix.to_owned(), "first").await?.trimming();
    let trim = async {
        store.sleep(Duration::from_millis(6)).await;
        first.next().await?.ack([]).await
    };
    let add = async {
        store.sleep(pause).await;
        _ = store.consumer(prefix.to_owned(), "second").await?;
        store.get_with(entry.clone(), diskeyval_core::Read::Local).await
    };
    let (trimmed, found) = zip(trim, add).await;
    if trimmed? && found?.is_some() && !store.exists(entry).await? {
        caller.blame(Rule::H29, "finds an entry trimmed that a consumer has not read");
    }
    Ok(())
}
