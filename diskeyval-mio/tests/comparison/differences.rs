//! The known differences from Redis. The manual has the same list.

use crate::connection::request;
use crate::server::{Clients, Original, start_node};

/// Each difference with requests that show it. Without requests, it takes several nodes, a race, a
/// restart or a certain processor.
const DIFFERENCES: &[(&str, &[&[&str]])] = &[
    ("`PUBLISH` and `CLIENT` count the clients of one node.", &[]),
    ("A flush deletes key by key.", &[&["SET", "k", "v"], &["FLUSHDB"]]),
    (
        "Keyspace events are always on.",
        &[&["CONFIG", "SET", "notify-keyspace-events", ""], &["SET", "k", "v"]],
    ),
    ("A date in the past deletes the key.", &[&["SET", "k", "v", "EXAT", "1"], &["GET", "k"]]),
    ("`WATCH` of an absent key can abort needlessly.", &[]),
    ("Each node has its own clock.", &[]),
    (
        "A script that fails has no effect.",
        &[&["EVAL", "redis.call('set', 'k', 'v') error('no')", "0"], &["GET", "k"]],
    ),
    ("Numbers that a script returns are capped at 2^63 - 1.", &[]),
    ("There are no other data types.", &[&["LPUSH", "k", "v"]]),
    ("There is no `ACL` and no `CLIENT TRACKING`.", &[&["ACL", "WHOAMI"]]),
    ("Scripts lack some libraries.", &[&["EVAL", "return cmsgpack.pack(1)", "0"]]),
    (
        "A script that writes cannot list keys.",
        &[&["EVAL", "redis.call('set', 'k', 'v') return redis.call('keys', '*')", "0"]],
    ),
    ("Error messages of scripts are worded differently.", &[&["EVAL", "error('no')", "0"]]),
    ("Loaded scripts and `SCAN` cursors are local to a node.", &[]),
    ("Some keys are reserved.", &[&["SET", "__redis__/k", "v"]]),
    ("`READONLY` chooses local reads.", &[&["READONLY"]]),
];

#[test]
fn the_manual_has_the_same_list() {
    let manual = include_str!("../../../docs/src/redis.md");
    let (_, section) = manual.split_once("## Differences from Redis").expect("the section");
    let titles =
        section.lines().filter_map(|line| Some(line.strip_prefix("- **")?.split_once("**")?.0));
    assert_eq!(
        titles.collect::<Vec<_>>(),
        DIFFERENCES.iter().map(|(title, _)| *title).collect::<Vec<_>>()
    );
}

#[test]
fn each_example_differs() {
    let (original, (_cluster, port)) = (Original::start(), start_node());
    for (title, requests) in DIFFERENCES.iter().filter(|(_, requests)| !requests.is_empty()) {
        let [theirs, ours] = [original.port, port].map(|port| {
            let mut clients = Clients::connect(port, "2");
            clients.observe(0, &request(&["CONFIG", "SET", "notify-keyspace-events", "KEg$hx"]));
            requests.iter().map(|words| clients.observe(0, &request(words))).collect::<Vec<_>>()
        });
        assert_ne!(theirs, ours, "this is no difference any more: {title}");
    }
}
