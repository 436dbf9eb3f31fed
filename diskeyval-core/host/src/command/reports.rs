//! The commands that show what burdens a node.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use diskeyval_proto::View;
use diskeyval_proto::internal::Latencies;
use serde_json::{Value, json};

use super::text;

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
