//! The commands that need no node stream their files.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Command, Output};

use crate::common::redis::connect;
use crate::common::replicas::scratch;
use crate::common::{Node, Scratch, diskeyval, ports, run, run_with_input, text, with_memory_cap};

/// Less than the data of these tests.
const CAP_MIB: u64 = 32;

fn capped(args: &[&str]) -> Command {
    let mut command = with_memory_cap(CAP_MIB);
    command.args(args);
    command
}

fn printed(done: Output) -> String {
    assert!(done.status.success(), "{}: {}", done.status, text(&done.stderr));
    text(&done.stdout)
}

/// Starts a node whose segments are small. Returns it with a connection to its Redis port.
fn start(dir: &Scratch) -> (Node, TcpStream) {
    let [port] = ports();
    let mut command = diskeyval();
    command.args([
        "node",
        "--alone",
        "--data",
        &dir.file("data"),
        "--redis",
        &format!("127.0.0.1:{port}"),
    ]);
    let mut node =
        Node::of(command.args(["--compact-every", "1Mi", "--proposal-timeout-ms", "60s"]));
    node.set("small", "v");
    (node, connect(port).expect("it listens"))
}

/// Sets 50 keys for each megabyte.
fn fill(mut redis: &TcpStream, megabytes: usize) {
    let (value, mut replies) = ("v".repeat(20_000), [0; 50 * 5]);
    let set = |key| format!("*3\r\n$3\r\nSET\r\n$6\r\nk/{key:04}\r\n$20000\r\n{value}\r\n");
    for first in (0..50 * megabytes).step_by(50) {
        let requests: String = (first..first + 50).map(set).collect();
        redis
            .write_all(requests.as_bytes())
            .and_then(|()| redis.read_exact(&mut replies))
            .expect("replies");
        assert_eq!(text(&replies), "+OK\r\n".repeat(50));
    }
}

fn ctl(dir: &Scratch, words: &[&str]) {
    printed(run(["ctl", "--data", &dir.file("data"), "--timeout-ms", "60s"].iter().chain(words)));
}

#[test]
fn a_directory_and_a_backup_are_read_in_less_memory_than_their_data() {
    let dir = scratch();
    let [data, backup] = ["data", "backup"].map(|name| dir.file(name));
    let (mut node, redis) = start(&dir);
    fill(&redis, 36);
    ctl(&dir, &["snapshot"]);
    ctl(&dir, &["backup", &backup]);
    // The next snapshot is due when the log is as long as the last one.
    fill(&redis, 32);
    node.quits();

    let output = |args: &[&str]| printed(capped(args).output().expect("it runs"));
    assert!(output(&["wal", "verify", &data]).ends_with("sound: a node goes on from this\n"));
    let dump = output(&["wal", "dump", &data]);
    assert!(
        dump.contains("  1801 keys, up to ") && dump.matches(": write ").count() >= 32,
        "{dump}"
    );
    assert_eq!(
        output(&["backup", "export", &backup, "small"]),
        "{\"key\":\"small\",\"value\":\"v\"}\n"
    );
    let all = output(&["backup", "export", &backup, "k/"]);
    assert_eq!(all.len(), 1800 * (20_000 + r#"{"key":"k/0000","value":""} "#.len()));
    let piped = capped(&["backup", "export", "-", "k/"])
        .stdin(File::open(&backup).expect("a file"))
        .output();
    assert!(printed(piped.expect("it runs")) == all);
}

#[test]
fn no_line_of_a_backup_leaves_before_its_checksum_has_matched() {
    let dir = scratch();
    let ((_node, redis), backup) = (start(&dir), dir.file("backup"));
    fill(&redis, 3);
    ctl(&dir, &["backup", &backup]);
    let (all, mut bytes) =
        (printed(run(&["backup", "export", &backup, ""])), fs::read(&backup).expect("a file"));
    let piped = |bytes: &[u8], temporary: &str| {
        run_with_input(
            diskeyval().args(["backup", "export", "-", ""]).env("TMPDIR", temporary),
            bytes,
        )
    };
    assert!(printed(piped(&bytes, &dir.file("none"))) == all, "it needs no temporary directory");

    *bytes.last_mut().expect("a checksum") ^= 1;
    fs::write(&backup, &bytes).expect("a file");
    let cut = &bytes[..bytes.len() - 1];
    for done in
        [run(&["backup", "export", &backup, ""]), piped(&bytes, dir.path()), piped(cut, dir.path())]
    {
        assert_eq!((done.status.code(), done.stdout.len()), (Some(1), 0), "{}", text(&done.stderr));
    }
}

#[test]
fn an_endless_file_is_refused_by_its_first_bytes() {
    let dir = scratch();
    let new = dir.file("new");
    std::os::unix::fs::symlink("/dev/zero", dir.file("superblock")).expect("a link");
    for (args, code, why) in [
        (&["timeline", "/dev/zero"][..], 2, "is no recording"),
        (&["replay", "/dev/zero"], 2, "is no recording"),
        (&["backup", "verify", "/dev/zero"], 1, "from byte 0 on"),
        (&["backup", "export", "/dev/zero", ""], 1, "from byte 0 on"),
        (&["restore", "--from", "/dev/zero", "--id", "n1", "--data", &new], 2, "from byte 0 on"),
        (&["wal", "verify", dir.path()], 2, "no regular file"),
    ] {
        let done = capped(args).output().expect("it runs");
        assert!(
            done.status.code() == Some(code) && text(&done.stderr).contains(why),
            "{args:?}: {done:?}"
        );
    }
}
