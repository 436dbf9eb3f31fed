//! A feed: appends alone, in batches and in transactions, and a cursor in each process.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_core::{Error, KeyRange, Op, Read, Scan};

use super::{Caller, Observed};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::workload::procedures::programs::span;

const FEED: &str = "app/feed/";

pub(super) fn feed() -> KeyRange {
    KeyRange::prefix(FEED)
}

pub(super) async fn call(caller: &Caller, choices: &mut Choices<'static>) -> Result<(), Error> {
    let mut value = caller.unique();
    let mut appended = BTreeMap::new();
    match choices.below(5) {
        0 => {
            let second = caller.unique();
            let result = caller
                .handle
                .batch([Op::append(FEED, value.clone()), Op::append(FEED, second.clone())])
                .await?;
            appended
                .extend([(result.appended(FEED, 0), value), (result.appended(FEED, 1), second)]);
        }
        1 => {
            let reads_last = choices.chance(1, 2);
            let body = |keys: &mut Observed<'_>| {
                if reads_last {
                    keys.range(feed(), true, 1)?;
                } else {
                    keys.count(feed())?;
                }
                value = caller.unique();
                keys.transaction.append(FEED, value.clone());
                Ok(())
            };
            let commit = caller.transaction(body).await?.expect("it has appended");
            appended.insert(commit.appended(FEED, 0), value);
        }
        2 => return find_latest(caller).await,
        _ => _ = appended.insert(caller.handle.append(FEED, value.clone()).await?, value),
    }
    caller.book.borrow_mut().ranges.appended.extend(appended);
    caller.complete("append", "ranges: an append");
    Ok(())
}

/// Reads the latest append that any process was told of, by its revision.
async fn find_latest(caller: &Caller) -> Result<(), Error> {
    let latest = caller
        .book
        .borrow()
        .ranges
        .appended
        .last_key_value()
        .map(|(key, value)| (key.clone(), value.clone()));
    let Some((key, value)) = latest else { return Ok(()) };
    let digits = core::str::from_utf8(&key[FEED.len()..][..16]).expect("digits");
    let revision = u64::from_str_radix(digits, 16).expect("digits");
    let found = caller.handle.get_with(key.clone(), Read::AtLeast(revision)).await?;
    if found.is_none_or(|found| found.value != value) {
        caller
            .blame(Rule::H22, &format!("does not find {key:?} by a read of at least its revision"));
    }
    caller.cover("ranges: a read of at least a revision");
    Ok(())
}

/// Reads the feed by a cursor, from whatever state the node has.
pub(super) async fn follow(caller: Caller, mut choices: Choices<'static>) {
    let mut read: BTreeMap<Bytes, Bytes> = BTreeMap::new();
    let mut values = BTreeSet::new();
    loop {
        caller.handle.sleep(span(&mut choices, 500)).await;
        let cursor = read.last_key_value().map(|(key, _)| key.clone()).unwrap_or_default();
        let scan = Scan::from(feed().after(cursor)).limit(*choices.pick(&[2, 100]));
        let Ok(page) = caller.handle.scan(scan, Read::Local).await else { continue };
        let Some((last, _)) = page.pairs.last().cloned() else { continue };
        for (key, found) in page.pairs {
            if !values.insert(found.value.clone()) {
                caller.blame(Rule::H22, &format!("reads {:?} again, as {key:?}", found.value));
            }
            read.insert(key, found.value);
        }
        let missed = {
            let appended = &caller.book.borrow().ranges.appended;
            appended
                .range(..=last)
                .find(|(key, value)| read.get(*key) != Some(value))
                .map(|(key, _)| key.clone())
        };
        if let Some(key) = missed {
            caller.blame(
                Rule::H22,
                &format!(
                    "has moved its cursor past {key:?} without reading what was appended there"
                ),
            );
        }
        caller.complete("cursor", "ranges: a cursor moves on");
    }
}
