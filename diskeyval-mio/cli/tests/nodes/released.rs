//! What released versions have stored opens whole.
//!
//! Each wrote a directory, with a snapshot and a log after it, and a backup. 0.1.0 and 0.1.1 were
//! given `set kN value number N` several times, `delete k7`, `snapshot`, `set kN later N`, and a
//! `cas` that did not match. 0.1.1 also stored a counter, keys that expire in ten years, and a
//! write of a client from outside.
//!
//! `write_fixtures.py` in the laboratory describes the data of the later releases.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::{Map, Value};

use crate::common::*;

/// The releases in `fixtures/releases`.
const RELEASES: [&str; 7] = ["0.1.2", "0.1.3", "0.1.4", "0.1.5", "0.1.6", "0.1.7", "0.2.0"];
/// The TTL of their keys `*/session`.
const TTL: Duration = Duration::from_secs(300_000_000);

fn kept(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(name)
}

/// The copies get the present time, so a safety copy is not a day old.
fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir(to).expect("a directory");
    for entry in fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("an entry");
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        match from.is_dir() {
            true => copy_directory(&from, &to),
            false => fs::write(to, fs::read(from).expect("a file")).expect("a file"),
        }
    }
}

/// The keys `kN`: the first of them as they were before the snapshot, the others as they were set
/// after it.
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

fn stored_by_0_1_0() -> Map<String, Value> {
    numbered(50, 30)
}

fn stored_by_0_1_1() -> Map<String, Value> {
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
    let data = dir.file("data");
    copy_directory(&kept(name), Path::new(&data));
    let node = opened(&dir, &data, expected);
    (dir, node)
}

fn restore_backup(name: &str, expected: Map<String, Value>) -> (Scratch, Node) {
    let dir = Scratch::with_certs(&["n1"]);
    let data = format!("{}/data", dir.path());
    let backup = kept(name);
    let done =
        run(&["restore", "--from", backup.to_str().expect("text"), "--data", &data, "--id", "n1"]);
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
fn a_directory_of_0_1_0_opens_whole() {
    let (_dir, mut node) = open_directory("format-1", stored_by_0_1_0());
    assert_eq!(node.ask("quit"), "bye");
}

#[test]
fn a_backup_of_the_same_keys_restores_whole() {
    let (_dir, mut node) = restore_backup("backup-1.dkv", stored_by_0_1_0());
    assert_eq!(node.ask("quit"), "bye");
}

#[test]
fn a_directory_of_0_1_1_opens_whole() {
    let (_dir, node) = open_directory("format-2", stored_by_0_1_1());
    goes_on_with_batches(node);
}

#[test]
fn a_backup_of_0_1_1_restores_whole() {
    let (_dir, node) = restore_backup("backup-2.dkv", stored_by_0_1_1());
    goes_on_with_batches(node);
}

/// The data that one release has written.
struct Release {
    version: &'static str,
    dir: Scratch,
    redis_port: u16,
}

impl Release {
    #[expect(clippy::print_stdout, reason = "a test that fails shows the release")]
    fn since(first: &str) -> impl Iterator<Item = Release> {
        let first = RELEASES.iter().position(|version| *version == first).expect("a release");
        RELEASES[first..].iter().map(|version| {
            println!("the data of {version}");
            let dir = Scratch::with_certs(&["n1"]);
            assert!(run(&["secret", &dir.file("secret")]).status.success());
            Release { version, dir, redis_port: ports::<1>()[0] }
        })
    }

    fn file(&self, name: &str) -> String {
        kept(&format!("releases/{}/{name}", self.version)).to_str().expect("text").to_owned()
    }

    /// Returns a copy of a directory.
    fn directory(&self, name: &str) -> String {
        let data = self.dir.file(name);
        copy_directory(Path::new(&self.file(name)), Path::new(&data));
        succeeds(&["wal", "verify", &data]);
        data
    }

    /// Returns the keys, values and revisions that the release has reported.
    fn pairs(&self, name: &str) -> Vec<Value> {
        serde_json::from_slice(&fs::read(self.file(&format!("{name}.json"))).expect("a file"))
            .expect("JSON")
    }

    fn redis_address(&self) -> String {
        format!("127.0.0.1:{}", self.redis_port)
    }

    fn member(&self, data: &str) -> Node {
        Node::start(&self.dir, "n1", 0, &[], &["--data", data, "--redis", &self.redis_address()])
    }

    fn replica(&self, data: &str, listed: &[u16], port: u16) -> Node {
        let options = ["--data", data, "--voters", "1", "--redis", &self.redis_address()];
        replicas::replica(&self.dir, listed, port, &options)
    }

    /// Checks that the keys mean what they meant to the release, and can be changed.
    fn goes_on(&self, node: &mut Node, data: &str) {
        let mut port = None;
        until("the Redis port is open", || {
            port = redis::connect(self.redis_port).ok();
            port.is_some()
        });
        let mut port = port.expect("just connected");
        for half in ["early", "late"] {
            assert_eq!(node.ask(format!("get {half}/plain")), "value second");
            assert_eq!(
                node.json(&format!(r#"batch [{{"add":"{half}/counter","by":1}}]"#))["results"][0],
                43
            );
            for (request, reply) in [
                ("SELECT 0".to_owned(), "+OK"),
                (format!("HLEN {half}/hash"), ":130"),
                (format!("HINCRBY {half}/hash f7 1"), ":701"),
                (format!("HINCRBY {half}/hash f129 1"), ":130"),
                (format!("APPEND {half}/text !"), ":1104"),
                ("SELECT 1".to_owned(), "+OK"),
                (format!("INCR {half}/other"), ":12"),
            ] {
                assert_eq!(redis::ask(&mut port, &request).expect("a reply"), reply, "{request}");
            }
        }
        succeeds(&["ctl", "--data", data, "lock", "job", "60", "true"]);
    }
}

fn succeeds(words: &[&str]) {
    let done = run(words);
    assert!(done.status.success(), "{words:?}: {}{}", text(&done.stdout), text(&done.stderr));
}

/// Waits until the node serves, and returns all keys with their values and revisions.
fn pairs(node: &mut Node) -> Vec<Value> {
    until("the node serves", || node.ask("get none") == "absent");
    node.json(r#"scan """#)["pairs"].as_array().expect("a list").clone()
}

fn assert_keys_expire(node: &mut Node) {
    for key in ["early/session", "late/session"] {
        assert!(node.ask(format!("ttl {key}")).starts_with("ttl 2999"), "{key}");
    }
}

#[test]
fn every_kept_release_is_tested() {
    let entries =
        fs::read_dir(kept("releases")).expect("a directory").map(|entry| entry.expect("an entry"));
    let mut folders = Vec::from_iter(
        entries.filter(|entry| entry.path().is_dir()).map(|entry| entry.file_name()),
    );
    folders.retain(|folder| !RELEASES.iter().any(|release| folder == release));
    assert!(folders.is_empty(), "add {folders:?} to RELEASES");
}

#[test]
fn the_directory_of_a_fixed_member_of_each_release_opens_whole() {
    for release in Release::since("0.1.2") {
        let mut node = release.member(&release.directory("member"));
        assert_eq!(pairs(&mut node), release.pairs("member"));
        assert_keys_expire(&mut node);
        release.goes_on(&mut node, &release.dir.file("member"));
    }
}

#[test]
fn the_directory_of_a_replica_of_each_release_opens_whole() {
    for release in Release::since("0.1.3") {
        let [port] = ports();
        let mut node = release.replica(&release.directory("replica"), &[port], port);
        assert_eq!(pairs(&mut node), release.pairs("replica"));
        assert_keys_expire(&mut node);
        release.goes_on(&mut node, &release.dir.file("replica"));
    }
}

#[test]
fn an_observer_of_each_release_returns_to_its_cluster() {
    for release in Release::since("0.1.4") {
        let (listed, data) = (ports::<2>(), release.directory("observer"));
        let _voter = release.replica(&release.directory("replica"), &listed, listed[0]);
        let mut node = replicas::replica(
            &release.dir,
            &listed,
            listed[1],
            &["--data", &data, "--voters", "1"],
        );
        assert_eq!(pairs(&mut node), release.pairs("replica"));
        let names = fs::read_dir(&data)
            .expect("a directory")
            .map(|entry| entry.expect("an entry").file_name());
        let quarantined =
            Vec::from_iter(names.filter(|name| name.to_string_lossy().starts_with("aside-")));
        assert!(quarantined.is_empty(), "{quarantined:?}");
    }
}

/// An observer of 0.1.4 stores no keys.
#[test]
fn the_directory_of_an_observer_of_each_release_has_all_keys() {
    let check = |release: Release| {
        let ([port], data) = (ports(), release.directory("observer"));
        succeeds(&["recover", "--data", &data, "--accept-data-loss"]);
        let mut node = release.replica(&data, &[port], port);
        assert_eq!(pairs(&mut node), release.pairs("replica"));
        assert_keys_expire(&mut node);
        release.goes_on(&mut node, &data);
    };
    // Each waits for the pause of locks.
    std::thread::scope(|scope| {
        Release::since("0.1.5").for_each(|release| drop(scope.spawn(move || check(release))));
    });
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the age of a backup counts by the date")]
fn the_backup_of_each_release_restores_whole() {
    for release in Release::since("0.1.2") {
        let (backup, data) = (release.file("backup.dkv"), release.dir.file("data"));
        succeeds(&[
            "restore",
            "--from",
            &backup,
            "--data",
            &data,
            "--id",
            "n1",
            "--lock-wait",
            "0",
        ]);
        let mut expected = release.pairs("member");
        // A restore counts the age of a backup that has a date.
        let header = fs::read(&backup).expect("a file");
        let date = Duration::from_millis(u64::from_le_bytes(
            header[10..18].try_into().expect("eight bytes"),
        ));
        if release.version != "0.1.2" && UNIX_EPOCH + date + TTL < SystemTime::now() {
            expected.retain(|pair| pair["value"] != "alice");
        }
        let mut node = release.member(&data);
        assert_eq!(pairs(&mut node), expected);
        release.goes_on(&mut node, &data);
    }
}

#[test]
fn the_export_of_each_release_imports_whole() {
    let without_revisions = |pairs: Vec<Value>| {
        Vec::from_iter(pairs.iter().map(|pair| [pair["key"].clone(), pair["value"].clone()]))
    };
    for release in Release::since("0.1.3") {
        let data = release.dir.file("data");
        let options = ["node", "--alone", "--data", &data, "--redis", &release.redis_address()];
        let mut node = Node::of(diskeyval().args(options));
        assert!(pairs(&mut node).is_empty());
        let export = release.file("export.jsonl");
        let format = (release.version == "0.1.3").then_some("--escaped");
        succeeds(&Vec::from_iter(
            ["ctl", "--data", &data, "import", &export].into_iter().chain(format),
        ));
        assert_eq!(without_revisions(pairs(&mut node)), without_revisions(release.pairs("member")));
        assert_keys_expire(&mut node);
        release.goes_on(&mut node, &data);
    }
}

/// The deletion is older than the snapshot, so the history does not have the keys.
#[test]
fn the_safety_copy_of_each_release_undoes_its_deletion() {
    for release in Release::since("0.1.5") {
        let data = release.directory("member");
        let copy =
            fs::read_dir(format!("{data}/deleted")).expect("a directory").next().expect("a copy");
        let name = copy.expect("an entry").file_name();
        let revision: u64 = name.to_string_lossy()[..20].parse().expect("a revision");
        let mut node = release.member(&data);
        assert_eq!(pairs(&mut node), release.pairs("member"));
        succeeds(&[
            "ctl",
            "--data",
            &data,
            "undo",
            "gone/",
            &revision.to_string(),
            &(revision + 1).to_string(),
            // The snapshot may not say what was deleted later.
            "--force",
        ]);
        assert_eq!([node.ask("get gone/a"), node.ask("get gone/b")], ["value 1", "value 2"]);
    }
}

/// Redis clients of 0.2.0 have set these keys to `mine`, in this order:
/// `lock/7/invoice/00000000000000aa`, `lock/7/invoice/42`, `lock/3/job/1`, `lock/3/job/2`,
/// `lock/1/a/1`, `lock/1/b/1`, `lock/1/c/1` and `lock/1/d/00000000000000bb`.
#[test]
fn stray_keys_in_the_queues_of_locks_are_listed_and_can_be_removed() {
    let (dir, [redis_port]) = (Scratch::with_certs(&["n1"]), ports());
    let (data, address) = (dir.file("data"), format!("127.0.0.1:{redis_port}"));
    copy_directory(&kept("stray-keys"), Path::new(&data));
    let mut node = Node::start(&dir, "n1", 0, &[], &["--data", &data, "--redis", &address]);
    assert_eq!(pairs(&mut node).len(), 8, "the log is applied as it was written");
    let ctl = |words: &[&str]| run(["ctl", "--data", &data].iter().chain(words));
    let queue = |node: &mut Node, name: &str| {
        let locks = node.json("locks");
        locks.as_array().expect("a list").iter().find(|lock| lock["lock"] == name).cloned()
    };

    // The process that waits behind stray keys keeps its place.
    let mut waiter =
        Node::of(diskeyval().args(["ctl", "--data", &data, "lock", "job", "60", "true"]));
    until("it waits", || queue(&mut node, "job").is_some_and(|job| job["waiters"][1].is_object()));
    let job = queue(&mut node, "job").expect("listed");
    assert_eq!(job["holder"]["name"], "lock/3/job/1");
    let places = [&job["holder"], &job["waiters"][0], &job["waiters"][1]];
    assert_eq!(places.map(|place| place["isStrayKey"] == true), [true, true, false]);
    assert!(node.ask("unlock --force job 1").starts_with("refused: the token 1 "));
    assert_eq!(node.ask("count lock/3/job/"), "count 3");
    assert!(node.ask("unlock --force job").ends_with(" lock/3/job/1"));
    assert_eq!(waiter.ended().code(), Some(0));

    // A key that was copied without its lease goes, and so does the stray key after it.
    assert!(node.ask("unlock --force invoice").ends_with(" mine"));
    assert!(ctl(&["lock", "invoice", "0", "true"]).status.success());

    // Neither `undo` nor `import` brings a stray key back, and both write the other keys.
    let before = node.ask("set lock/1/a other").replace("ok ", "");
    let export = dir.file("export");
    fs::write(&export, ctl(&["export", "lock/1/a"]).stdout).expect("a file");
    for again in [&["undo", "lock/1/a", &before][..], &["import", &export, "--partial"]] {
        assert!(ctl(&["delete", "--prefix", "lock/1/a"]).status.success());
        let done = ctl(again);
        assert!(done.status.success(), "{done:?}");
        assert_eq!(node.ask("get lock/1/a"), "value other");
        assert_eq!(node.ask("get lock/1/a/1"), "absent");
    }
    assert!(!ctl(&["import", &export]).status.success(), "a key is lost");

    let mut port = redis::connect(redis_port).expect("it listens");
    assert_eq!(redis::ask(&mut port, "DEL lock/1/b/1").expect("a reply"), ":1");
    assert_eq!(redis::ask(&mut port, "FLUSHALL").expect("a reply"), "+OK");
    let left = pairs(&mut node);
    assert!(left.len() == 1 && left[0]["key"] == "lock/1/d/00000000000000bb", "{left:?}");
}
