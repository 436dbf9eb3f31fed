//! The commands that show what burdens a node.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use diskeyval_proto::internal::{Caller, Hosts, Latencies, StatusExt};
use diskeyval_proto::internal::{SmallSort, ViewExt};
use diskeyval_proto::{KeyRange, Status, View};
use serde_json::{Value, json};

use super::text;

/// How many keys `largest` shows.
const LARGEST: usize = 16;

pub(super) fn slow(latencies: &Latencies) -> Vec<Value> {
    let rows = latencies.slowest.iter().map(|(took, begun, caller)| {
        let (key, ago) = (text::name(begun.key()), latencies.now.since(begun.at).as_secs());
        let caller = if caller.is_empty() && !begun.command.is_empty() { "local" } else { caller };
        json!({
            "kind": begun.what.name(), "key": key, "micros": took, "secondsAgo": ago,
            "command": begun.command, "caller": caller,
        })
    });
    rows.collect()
}

pub(super) fn largest(view: &View) -> Vec<Value> {
    let mut largest = BinaryHeap::new();
    for (key, found) in view.pairs(&KeyRange::all()) {
        let bytes = Reverse(key.len() + found.value.len());
        if largest.len() < LARGEST || largest.peek().is_some_and(|(smallest, _)| bytes < *smallest)
        {
            largest.push((bytes, key.to_bytes()));
        }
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

/// Lists who has used this node, the caller that has written the most bytes first.
pub(super) fn clients(mut status: Status) -> Vec<Value> {
    let (hosts, mut callers) = (Hosts::of(&status), std::mem::take(status.callers_mut()));
    callers.retain(|caller| !caller.tally.is_empty());
    callers.small_sort_by_key(|caller| Reverse((caller.tally.bytes, caller.tally.weight())));
    let rows = callers.iter().map(|Caller { kind, name, tally }| {
        let key = text::name(tally.last_key());
        json!({
            "kind": kind, "name": name, "writes": tally.writes, "bytes": tally.bytes,
            "refusals": tally.refusals, "lastKey": key, "reads": tally.reads,
            "readBytes": tally.read_bytes, "longestMicros": tally.longest_micros,
            "blockingMicros": tally.blocking_micros, "command": tally.last_command,
            "host": hosts.get(name),
        })
    });
    rows.collect()
}
