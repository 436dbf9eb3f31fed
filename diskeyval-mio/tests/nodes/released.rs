//! What released versions have stored opens whole.
//!
//! Each wrote a directory, with a snapshot and a log after it, and a backup. Both versions were given `set kN value number N`
//! several times, `delete k7`, `snapshot`, `set kN later N`, and a `cas` that did not match. Release 0.1.1 also stored a
//! counter, keys that expire in ten years, and a write of a client from outside.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value};

use crate::common::*;

fn kept(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(name)
}

/// The keys `kN`: the first of them as they were before the snapshot, the others as they were set after it.
fn numbered(until: u32, later_from: u32) -> Map<String, Value> {
    let value = |number| match number < later_from {
        true => format!("value number {number}"),
        false => format!("later {number}"),
    };
    (1..=until)
        .filter(|number| *number != 7)
        .map(|number| (format!("k{number}"), value(number).into()))
        .collect()
}

fn stored_by_ed72f54() -> Map<String, Value> {
    numbered(50, 30)
}

fn stored_by_d35d546d() -> Map<String, Value> {
    let others = [
        ("both-a", "1"),
        ("both-b", "2"),
        ("from-client", "1"),
        ("hits", "42"),
        ("later-session", "bob"),
        ("session", "alice"),
    ];
    let others = others.map(|(key, value)| (key.to_owned(), value.into()));
    numbered(40, 25).into_iter().chain(others).collect()
}

/// Starts a node with a directory, and returns it if it has these keys.
fn opened(dir: &Scratch, data: &str, expected: Map<String, Value>) -> Node {
    let done = run(&["wal", "verify", data]);
    assert!(done.status.success(), "{}", text(&done.stdout));
    let mut node = Node::start(dir, "n1", 0, &[], &["--data", data]);
    assert!(node.ask("cas k1 - never").starts_with("mismatch 4"), "revisions stay what they were");
    assert_eq!(node.json("state"), Value::Object(expected));
    node
}

fn open_directory(name: &str, expected: Map<String, Value>) -> (Scratch, Node) {
    let dir = Scratch::with_certs(&["n1"]);
    let data = format!("{}/data", dir.path());
    fs::create_dir(&data).expect("a directory");
    for entry in fs::read_dir(kept(name)).expect("a directory") {
        let file = entry.expect("an entry");
        fs::copy(file.path(), Path::new(&data).join(file.file_name())).expect("a file");
    }
    let node = opened(&dir, &data, expected);
    (dir, node)
}

fn restore_backup(name: &str, expected: Map<String, Value>) -> (Scratch, Node) {
    let dir = Scratch::with_certs(&["n1"]);
    let data = format!("{}/data", dir.path());
    let backup = kept(name);
    let done = run(&["restore", "--from", backup.to_str().expect("text"), "--data", &data, "--id", "n1"]);
    assert!(done.status.success(), "{}", text(&done.stderr));
    assert!(text(&done.stdout).contains("the backup has no date"), "{}", text(&done.stdout));
    let node = opened(&dir, &data, expected);
    (dir, node)
}

/// The counter goes on, and keys still expire.
fn goes_on_with_batches(mut node: Node) {
    let added = node.json(r#"batch [{"add":"hits","by":1}]"#);
    assert_eq!(added["results"][0], 43, "{added}");
    // In the log and in the snapshot, the time to live was 300,000,000 s.
    for key in ["session", "later-session"] {
        assert!(node.ask(format!("ttl {key}")).starts_with("ttl 2999"), "{key}");
    }
    assert!(node.ask("expire session never").ends_with(" found"));
    assert_eq!(node.ask("quit"), "bye");
}

#[test]
fn a_directory_of_ed72f54_opens_whole() {
    let (_dir, mut node) = open_directory("format-1", stored_by_ed72f54());
    assert_eq!(node.ask("quit"), "bye");
}

#[test]
fn a_backup_of_the_same_keys_restores_whole() {
    let (_dir, mut node) = restore_backup("backup-1.dkv", stored_by_ed72f54());
    assert_eq!(node.ask("quit"), "bye");
}

#[test]
fn a_directory_of_d35d546d_opens_whole() {
    let (_dir, node) = open_directory("format-2", stored_by_d35d546d());
    goes_on_with_batches(node);
}

#[test]
fn a_backup_of_d35d546d_restores_whole() {
    let (_dir, node) = restore_backup("backup-2.dkv", stored_by_d35d546d());
    goes_on_with_batches(node);
}
