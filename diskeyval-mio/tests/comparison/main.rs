//! Sends the same drawn requests to `redis-server` 7.0 and to a node, and compares replies and
//! events.
//!
//! `SEEDS=100..5000 cargo test-all --test comparison` tries other seeds.
#![cfg(unix)]

mod connection;
mod differences;
mod requests;
mod server;

use std::env;
use std::ops::Range;

use connection::{Request, request, show};
use requests::Requests;
use server::{Clients, Observed, Original, start_node};

const SEEDS: Range<u64> = 0..60;

/// So many commands, scripts or transactions are drawn for a seed.
const DRAWS: usize = 100;

/// Sends a request of a client to the node.
type Send = fn(&mut Clients, usize, &Request) -> Observed;

/// Returns a report for each seed with a difference.
fn compare(seeds: Range<u64>, send: Send) -> impl Iterator<Item = String> {
    let (original, node) = (Original::start(), start_node());
    seeds.filter_map(move |seed| {
        let (original, (_cluster, port)) = (&original, &node);
        let protocol = if seed % 2 == 0 { "2" } else { "3" };
        let [mut redis, mut node] =
            [original.port, *port].map(|port| Clients::connect(port, protocol));
        let (mut requests, mut report) = (Requests::new(seed), Vec::new());
        for (client, words) in (0..DRAWS).flat_map(|_| requests.draw()) {
            let (theirs, ours) = (redis.observe(client, &words), send(&mut node, client, &words));
            report.push(format!(
                "{client}: {:.300} -> {:.300}",
                show(&words),
                format!("{:?}", theirs.reply)
            ));
            if theirs != ours {
                let last = report[report.len().saturating_sub(6)..].join("\n");
                return Some(format!(
                    "seed {seed}, RESP{protocol}:\n{last}\nRedis: {theirs:?}\nhere:  {ours:?}"
                ));
            }
        }
        None
    })
}

#[test]
fn replies_and_events_are_those_of_redis() {
    let seeds = env::var("SEEDS").map_or(SEEDS, |text| {
        let (from, to) = text.split_once("..").expect("SEEDS is FROM..TO");
        from.parse().expect("a number")..to.parse().expect("a number")
    });
    let reports: Vec<String> = compare(seeds, Clients::observe).take(10).collect();
    assert!(reports.is_empty(), "{}", reports.join("\n\n"));
}

#[test]
fn a_watch_without_effect_is_found() {
    let without_watch: Send = |node, client, words| match &words[0][..] {
        b"WATCH" => node.observe(client, &request(&["UNWATCH"])),
        _ => node.observe(client, words),
    };
    let report = compare(SEEDS, without_watch).next().expect("a difference");
    assert!(report.lines().rev().nth(2).is_some_and(|last| last.contains("\"EXEC\"")), "{report}");
}

#[test]
fn a_lost_event_is_found() {
    let without_event: Send = |node, client, words| {
        let mut observed = node.observe(client, words);
        observed.messages.retain(|(_, text)| text != "\"rename_to\"");
        observed
    };
    let report = compare(SEEDS, without_event).next().expect("a difference");
    assert!(report.contains("rename_to"), "{report}");
}
