//! Backups of a running node, and what `diskeyval restore` makes of them.

use std::fs;
use std::path::Path;

use crate::common::*;

/// Starts the node `n1` on its directory, and waits until it serves.
fn node(dir: &Scratch, data: &str) -> Node {
    let mut node = Node::start(dir, "n1", 0, &[], &["--data", data]);
    until("it serves", || node.is_member());
    node
}

fn restore<'a>(from: &'a str, data: &'a str) -> [&'a str; 7] {
    ["restore", "--from", from, "--data", data, "--id", "n1"]
}

/// Restores into a directory that is given by its name in the working directory.
fn restored(from: &str, data: &str) {
    let (parent, name) = data.rsplit_once('/').expect("an absolute path");
    let done = diskeyval().current_dir(parent).args(restore(from, name)).output().expect("it runs");
    assert!(done.status.success(), "{}", text(&done.stderr));
    assert!(text(&done.stdout).contains("n1 is the only member"), "{}", text(&done.stdout));
}

#[test]
fn what_cannot_be_restored_is_refused_with_the_reason() {
    let dir = Scratch::with_certs(&["n1"]);
    let (data, file) = (dir.file("data"), dir.file("backup.dkv"));
    let mut running = node(&dir, &data);
    for number in 0..20 {
        running.set(&format!("k{number}"), "v");
    }
    assert!(running.ask(format!("backup {file}")).starts_with("ok "));
    running.refuses(&format!("backup {file}"), "exists already");

    let bytes = fs::read(&file).expect("a backup");
    let bad = dir.file("bad.dkv");
    let new = dir.file("new");
    let named = |bytes: &[u8], said: [&str; 2]| {
        fs::write(&bad, bytes).expect("a file");
        fails(&restore(&bad, &new), 2, [&[bad.as_str()][..], &said].concat());
        assert!(!Path::new(&new).exists(), "nothing was created");
    };
    // The last 16 bytes are the checksum.
    let end = bytes.len() - 16;
    named(&bytes[..bytes.len() - 1], [&format!("from byte {end} on"), "the rest is missing"]);
    let mut changed = bytes.clone();
    // The last value, before the byte for its expiry.
    changed[end - 2] ^= 1;
    named(&changed, [&format!("from byte {end} on"), "the checksum does not match"]);
    changed = bytes.clone();
    changed[8] += 1;
    named(&changed, ["from byte 0 on", "version 1002 of its format, which only a later version"]);
    changed = bytes.clone();
    changed[12] ^= 1;
    named(&changed, ["from byte 0 on", "its date was changed"]);
    named(b"", ["from byte 0 on", "the rest is missing"]);
    named(b"no backup at all", ["from byte 0 on", "cannot be understood"]);
    named(b"\x1f\x8b\x08\0\0\0\0\0\0\x03", ["from byte 0 on", "unpack a compressed backup"]);
    let nothing = dir.file("nothing");
    fails(&restore(&nothing, &new), 2, [nothing.as_str(), "check the path"]);

    // The directory of a node that runs, and of one that does not.
    fails(&restore(&file, &data), 1, [data.as_str(), "not empty", "a new directory"]);
    drop(running);
    fails(&restore(&file, &data), 1, [data.as_str(), "not empty", "a new directory"]);
    fails(&restore(&file, &file), 2, [file.as_str(), "choose another directory"]);
    let mut node = node(&dir, &data);
    assert_eq!(node.ask("count k"), "count 20");
}

#[test]
fn no_node_starts_where_a_restore_was_interrupted() {
    let dir = Scratch::with_certs(&["n1"]);
    let (data, file) = (dir.file("data"), dir.file("backup.dkv"));
    let mut running = node(&dir, &data);
    running.set("k", "v");
    assert!(running.ask(format!("backup {file}")).starts_with("ok "));

    // What a restore begins with, and removes at the end.
    let new = dir.file("new");
    fs::create_dir(&new)
        .and_then(|()| fs::write(format!("{new}/restoring"), ""))
        .expect("a directory");
    let said = [new.as_str(), "delete that directory and restore again"];
    fails(
        &["node", "--id", "n1", "--listen", "127.0.0.1:0", "--certs", dir.path(), "--data", &new],
        1,
        said,
    );
    fails(&restore(&file, &new), 2, said);
    fs::remove_dir_all(&new).expect("a directory");
    restored(&file, &new);
    assert_eq!(node(&dir, &new).ask("get k"), "value v");
}

/// The backup is dated 2025-01-01. It has the key `stays`, `session` with an hour to live, `later`
/// with 300,000,000 s, and a lock, which its holder may have renewed since.
#[test]
fn keys_that_have_expired_since_a_backup_are_not_restored() {
    let dir = Scratch::with_certs(&["n1"]);
    let data = dir.file("data");
    let done = run(&restore(
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/backup-1001.dkv"),
        &data,
    ));
    let said = text(&done.stdout);
    assert!(said.starts_with("3 keys of revision"), "{said}");
    assert!(
        said.ends_with("the backup was made at 2025-01-01T00:00:00Z; 1 key has expired since\n"),
        "{said}"
    );
    let mut node = node(&dir, &data);
    let values = ["later", "stays", "session"].map(|key| node.ask(format!("get {key}")));
    assert_eq!(values, ["value v", "value v", "absent"]);
    assert_eq!(node.ask("count lock/"), "count 1");
    let ttl = node.ask("ttl later");
    let left: Option<f64> = ttl.strip_prefix("ttl ").and_then(|seconds| seconds.parse().ok());
    assert!(left.is_some_and(|left| left < 299_000_000.0), "{ttl}");
}
