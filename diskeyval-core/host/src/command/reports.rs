//! The commands that show what burdens a node.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use diskeyval_proto::internal::{Caller, Latencies, StatusExt};
use diskeyval_proto::{Error, View};
use serde_json::{Value, json};

use super::{Arguments, Awaited, Operate, Response, answer, text};

/// How many keys `largest` shows.
const LARGEST: usize = 16;

pub(super) fn slow(latencies: &Latencies) -> Vec<Value> {
    let rows = latencies.slowest.iter().map(|(took, begun)| {
        let (key, ago) = (text::name(begun.key()), latencies.now.since(begun.at).as_secs());
        json!({"kind": begun.what.name(), "key": key, "micros": took, "secondsAgo": ago})
    });
    rows.collect()
}

pub(super) fn largest(view: &View) -> Vec<Value> {
    let mut largest = BinaryHeap::new();
    for (key, found) in view.iter() {
        largest.push((Reverse(key.len() + found.value.len()), key));
        if largest.len() > LARGEST {
            largest.pop();
        }
    }
    largest
        .into_sorted_vec()
        .iter()
        .map(|(bytes, key)| json!({"key": text::name(key), "bytes": bytes.0}))
        .collect()
}

/// Lists who has written through this node, the caller with the most bytes first.
pub(super) fn clients(node: &dyn Operate, _: &Arguments, _: Awaited<'_>) -> Result<Response, Error> {
    let mut callers = std::mem::take(node.status()?.callers_mut());
    callers.retain(|caller| caller.tally.writes > 0);
    callers.sort_by_key(|caller| Reverse(caller.tally.bytes));
    let rows = callers.iter().map(|Caller { kind, name, tally }| {
        let key = text::name(tally.last_key());
        json!({"kind": kind, "name": name, "writes": tally.writes, "bytes": tally.bytes, "refusals": tally.refusals, "lastKey": key})
    });
    Ok(answer::json(&rows.collect::<Value>()).into())
}
