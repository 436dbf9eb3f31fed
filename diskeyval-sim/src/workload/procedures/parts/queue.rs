//! H28: each job has one effect or is dead, and none starts early.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use diskeyval_core::host::Transaction;
use diskeyval_core::host::parts::Queue;
use diskeyval_core::host::store::Store;
use diskeyval_core::{Error, KeyRange, Op, Read, Timestamp};

use super::super::programs::span;
use super::{Caller, time};
use crate::trace::observe::Rule;

const DONE: &str = "app/jobs-done/";

#[derive(Default)]
pub(super) struct Records {
    /// The jobs whose pushes were acknowledged.
    pushed: BTreeSet<String>,
    /// The dates before which jobs must not start, each from an attempt on.
    dates: BTreeMap<String, (Timestamp, u64)>,
}

pub(super) fn open(store: &Store<()>) -> Queue {
    store.queue("app/queue/").attempts(3).claim_ttl(Duration::from_secs(2))
}

pub(super) async fn push(caller: &mut Caller) -> Result<(), Error> {
    if caller.is_calm() && caller.records().queue.pushed.len() >= 3 {
        return Ok(());
    }
    let (mut queue, name) = (open(&caller.store), caller.unique().to_string());
    if caller.choices.chance(1, 3) {
        let due = time::read(caller).await? + span(&mut caller.choices, 3000);
        // A time that has followed a wrong date may stand still for days.
        if due < Timestamp::from(caller.store.time_of_day()) + Duration::from_secs(5)
            && caller.records().time.is_steady()
        {
            caller.records().queue.dates.insert(name.clone(), (due, 0));
            queue = queue.at(due);
        }
    }
    if caller.maybe_drop(queue.push(name.clone())).await?.is_some() {
        caller.records().queue.pushed.insert(name);
    }
    Ok(())
}

pub(super) async fn work(caller: &mut Caller, queue: &Queue) -> Result<(), Error> {
    let Some(job) = caller.maybe_drop(queue.next()).await? else { return Ok(()) };
    let name = String::from_utf8_lossy(job.body()).into_owned();
    let date = caller.records().queue.dates.get(&name).copied();
    if let Some((due, _)) = date.filter(|(_, after)| *after < job.token())
        && time::read(caller).await? < due
    {
        caller.blame(Rule::H28, &format!("starts the job {name} before its date"));
    }
    caller.pause(300).await;
    let (store, done) = (caller.store.clone(), format!("{DONE}{name}"));
    let is_acknowledged = match caller.choices.below(8) {
        0 => return Ok(()),
        1 if caller.records().time.is_steady() => {
            let (delay, token) = (span(&mut caller.choices, 1000), job.token());
            let due = caller.records().time.latest + delay;
            if caller.maybe_drop(job.retry(delay)).await? == Some(true) {
                caller.records().queue.dates.insert(name, (due, token));
            }
            return Ok(());
        }
        2 => {
            let body = |tx: &mut Transaction| job.ack_in(tx).map(|()| tx.add(done.clone(), 1));
            caller.maybe_drop(store.transaction(body)).await?.map(|()| true)
        }
        _ => caller.maybe_drop(job.ack([Op::add(done, 1)])).await?,
    };
    match is_acknowledged {
        Some(true) => caller.cover("parts: a job is acknowledged"),
        Some(false) => caller.cover("parts: a job is lost"),
        None => {}
    }
    Ok(())
}

/// Checks the effects, and counts a round if all work has ended.
pub(super) async fn audit(caller: &mut Caller) -> Result<(), Error> {
    if !caller.is_calm() {
        return Ok(());
    }
    let (queue, mut missing) = (open(&caller.store), caller.records().queue.pushed.clone());
    if caller.store.count(queue.jobs()).await? > 0 || missing.is_empty() {
        return Ok(());
    }
    let mut effects = BTreeMap::<String, u64>::new();
    let mut done = caller.store.scan_stream(KeyRange::prefix(DONE), Read::Linearizable);
    while let Some((key, found)) = done.next().await.transpose()? {
        let times = String::from_utf8_lossy(&found.value).parse().expect("a counter");
        effects.insert(String::from_utf8_lossy(&key[DONE.len()..]).into_owned(), times);
    }
    let mut dead = caller.store.scan_stream(queue.dead(), Read::Linearizable);
    while let Some((_, found)) = dead.next().await.transpose()? {
        *effects.entry(String::from_utf8_lossy(&found.value).into_owned()).or_default() += 1;
        caller.cover("parts: a job is dead");
    }
    missing.retain(|name| !effects.contains_key(name));
    if let Some(name) = missing.first() {
        caller.blame(Rule::H28, &format!("finds that the job {name} is gone without an effect"));
    }
    if let Some((name, times)) = effects.iter().find(|(_, times)| **times != 1) {
        caller.blame(Rule::H28, &format!("finds that the job {name} has ended {times} times"));
    }
    caller.complete("queue");
    Ok(())
}
