//! H29: each entry has one effect for each consumer, and is trimmed once all have passed it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_core::host::Transaction;
use diskeyval_core::{Error, KeyRange, Op, Read};

use super::Caller;
use crate::trace::observe::Rule;

const FEED: &str = "app/orders/";
const SEEN: &str = "app/orders-seen/";

#[derive(Default)]
pub(super) struct Records {
    /// The consumers that are known to exist.
    names: BTreeSet<&'static str>,
    /// The counters that have to become 1.
    expected: BTreeSet<String>,
}

fn counter(name: &str, value: &Bytes) -> String {
    format!("{SEEN}{name}/{}", String::from_utf8_lossy(value))
}

pub(super) async fn append(caller: &mut Caller) -> Result<(), Error> {
    if caller.is_calm() && caller.records().consumer.expected.len() >= 3 {
        return Ok(());
    }
    let (store, names) = (caller.store.clone(), caller.records().consumer.names.clone());
    let value = Bytes::from(caller.unique().to_string());
    if caller.maybe_drop(store.append(FEED, value.clone())).await?.is_some() {
        caller.records().consumer.expected.extend(names.iter().map(|name| counter(name, &value)));
    }
    Ok(())
}

pub(super) async fn work(caller: &mut Caller, name: &'static str) -> Result<(), Error> {
    let store = caller.store.clone();
    let mut consumer = store.consumer(FEED, name).await?.trimming();
    if caller.records().consumer.names.insert(name) {
        // The name exists, so no entry that is there now may be trimmed before it was read.
        let page = store.scan(KeyRange::feed(FEED), Read::Linearizable).await?;
        let counters = page.pairs.iter().map(|(_, found)| counter(name, &found.value));
        caller.records().consumer.expected.extend(counters);
    }
    let Some(entries) = caller.maybe_drop(consumer.next()).await? else { return Ok(()) };
    caller.pause(600).await;
    let counters: Vec<String> =
        entries.pairs().iter().map(|(_, value)| counter(name, value)).collect();
    let is_acknowledged = if caller.choices.chance(1, 4) {
        let body = |tx: &mut Transaction| {
            entries.ack_in(tx).map(|()| counters.iter().for_each(|key| tx.add(key.clone(), 1)))
        };
        caller.maybe_drop(store.transaction(body)).await?.is_some()
    } else {
        let effects = counters.into_iter().map(|key| Op::add(key, 1));
        caller.maybe_drop(entries.ack(effects)).await? == Some(true)
    };
    if is_acknowledged {
        caller.cover("parts: entries are acknowledged");
    }
    Ok(())
}

/// Checks the effects, and counts a round if all work has ended.
pub(super) async fn audit(caller: &mut Caller) -> Result<(), Error> {
    let expected = caller.records().consumer.expected.clone();
    if !caller.is_calm()
        || expected.is_empty()
        || caller.store.count(KeyRange::feed(FEED)).await? > 0
    {
        return Ok(());
    }
    let mut effects = BTreeMap::new();
    let mut seen = caller.store.scan_stream(KeyRange::prefix(SEEN), Read::Linearizable);
    while let Some((key, found)) = seen.next().await.transpose()? {
        effects.insert(String::from_utf8_lossy(&key).into_owned(), found.value);
    }
    let twice = effects.iter().filter(|(_, times)| **times != "1").map(|(key, _)| key);
    if let Some(key) = expected.iter().filter(|key| !effects.contains_key(*key)).chain(twice).next()
    {
        caller.blame(Rule::H29, &format!("finds {key} = {:?} at the end", effects.get(key)));
    }
    caller.complete("consumer");
    Ok(())
}
