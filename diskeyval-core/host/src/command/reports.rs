//! Commands that show what burdens a node. They are no variants of [`Request`](super::request::Request), since programs may match
//! all of those.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use diskeyval_proto::View;
use diskeyval_proto::internal::{Latencies, StatusExt};
use serde_json::{Value, json};

use super::answer::{Operate, json, mistake};
use super::request::COMMANDS;
use super::text;

const REPORTS: [[&str; 3]; 2] = [
    ["slow", "the slowest requests and fsyncs of ten minutes", "JSON"],
    ["largest", "the keys that take the most bytes", "JSON"],
];

const LARGEST: usize = 16;

/// Returns each command with its arguments, its purpose and its answer.
pub fn all_commands() -> impl Iterator<Item = [&'static str; 3]> {
    let (first, help_and_quit) = COMMANDS.split_at(COMMANDS.len() - 2);
    [first, &REPORTS, help_and_quit].concat().into_iter()
}

/// Returns the answer to a line, if it asks for a report.
pub fn report(node: &impl Operate, line: &[u8]) -> Option<String> {
    let mut words = std::str::from_utf8(line).ok()?.trim_start_matches('\u{feff}').split_ascii_whitespace();
    let rows = match (words.next()?, words.next()) {
        ("slow", None) => node.status().map(|status| slow(status.latencies())),
        ("largest", None) => node.view().map(|view| largest(&view)),
        (name @ ("slow" | "largest"), _) => {
            return Some(mistake(&format!("the form of this command is `{name}`")));
        }
        _ => return None,
    };
    Some(rows.map_or_else(|error| text::one_line(&error.to_string()), |rows| json(&rows)))
}

fn slow(latencies: &Latencies) -> Vec<Value> {
    let rows = latencies.slowest.iter().map(|(took, begun)| {
        let (key, ago) = (text::name(begun.key()), latencies.now.since(begun.at).as_secs());
        json!({"kind": begun.what.name(), "key": key, "micros": took, "secondsAgo": ago})
    });
    rows.collect()
}

fn largest(view: &View) -> Vec<Value> {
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
