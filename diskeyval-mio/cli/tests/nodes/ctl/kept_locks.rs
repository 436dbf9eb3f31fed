//! No command, and no end of a `ctl` or a node, passes a lock on while its command works.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::Service;
use crate::common::dev::Dev;
use crate::common::job::Job;
use crate::common::*;

fn serving() -> (Scratch, Service) {
    let (dir, node) = Service::alone();
    node.does(&["set", "k", "v"], "ok ");
    (dir, node)
}

fn is_held(node: &Service) -> bool {
    node.ctl(&["lock", "job", "0", "true"]).status.code() == Some(124)
}

#[test]
fn a_lock_without_a_command_is_refused_with_the_form_that_has_one() {
    let dev = Dev::start(&[]);
    let job = Job::of(&mut dev.command("ctl", &[]), "job").running();
    for caller in ["ctl", "client"] {
        dev.fails(caller, &["lock", "free", "60"], 2, "lock NAME [WAIT] PROGRAM...");
        dev.fails(caller, &["unlock", "job"], 2, "released when its program ends");
    }
    assert_eq!(dev.ask("ctl", &["count", "lock/"]), "count 1\n");
    assert_eq!(job.finish(), Some(0));

    // The same holds for the stdin of a node.
    let mut node = Node::of(diskeyval().args(["node", "--alone"]));
    for line in ["lock job 60", "unlock job"] {
        let answer = node.ask(line);
        assert!(answer.starts_with("error: ") && answer.contains("is released when"), "{answer}");
    }
}

#[test]
fn no_command_but_unlock_force_changes_the_key_of_a_lock() {
    let dev = Dev::start(&[]);
    let revision = dev.ask("ctl", &["set", "k", "v"]).trim_end().replace("ok ", "");
    let job = Job::of(&mut dev.command("ctl", &[]), "job").running();
    let queue = || {
        serde_json::from_str::<Value>(&dev.ask("ctl", &["scan", "lock/3/"])).expect("JSON")["pairs"]
            .take()
    };
    let before = queue();
    let key = before[0]["key"].as_str().expect("a key");
    std::fs::write(dev.scratch.file("keys"), json!({"key": key, "value": "1"}).to_string())
        .expect("a file");
    let batches = [
        json!([{"delete": key}]),
        json!([{"set": key, "value": "1"}]),
        json!([{"add": key, "by": 1}]),
        json!([{"append": "lock/3/job/", "value": "1"}]),
    ];
    for caller in ["ctl", "client"] {
        for command in [
            &["delete", key][..],
            &["set", key, "1"],
            &["setfile", key, "keys"],
            &["setex", "1", key, "1"],
            &["expire", key, "1"],
            &["cas", key, "n1", "1"],
            &["add", key, "1"],
            &["set", "lock/3/job/stray", "1"],
        ] {
            dev.fails(caller, command, 1, "unlock --force");
        }
        batches.iter().for_each(|batch| {
            dev.fails(caller, &["batch", &batch.to_string()], 1, "unlock --force")
        });
        dev.ask(
            caller,
            &["batch", &json!([{"check": key, "revision": before[0]["revision"]}]).to_string()],
        );
        dev.ask(caller, &["import", "keys"]);

        // Keys that only look similar are deleted, on both sides of the queue.
        for prefix in ["l", "lock/"] {
            ["lock/1", "lock/mine"]
                .into_iter()
                .for_each(|key| drop(dev.ask(caller, &["set", key, "1"])));
            assert_eq!(dev.ask(caller, &["delete", "--prefix", prefix, "--dry-run"]), "count 2\n");
            assert!(dev.ask(caller, &["delete", "--prefix", prefix]).ends_with(" 2\n"));
        }
        assert_eq!(dev.ask(caller, &["delete", "--prefix", "lock/3/", "--dry-run"]), "count 0\n");
        assert!(dev.ask(caller, &["delete", "--prefix", "lock/3/"]).ends_with(" 0\n"));
    }
    let done = dev.ctl(&["delete", "--prefix", "lock/"]);
    assert!(
        done.status.success() && text(&done.stderr).contains("1 key is left out: held by"),
        "{done:?}"
    );
    let until = dev.ask("ctl", &["set", "k", "w"]).trim_end().replace("ok ", "");
    dev.ask("ctl", &["undo", "", &revision, &until, "--overwrite"]);
    assert_eq!(queue(), before);
    assert_eq!(job.finish(), Some(0));
}

/// It takes twice the time to live: that is how long the lock must last, and then how long it is
/// left to expire.
#[test]
fn the_processes_of_a_command_keep_its_lock_after_its_ctl_is_killed() {
    let (_dir, node) = serving();
    // Scripts use the low descriptors for themselves.
    let mut job = node.job(
        r#"exec 3<&- 4<&- 5<&- 6<&- 7<&- 8<&- 9<&-
        sh -c 'echo "started" >&2; echo "step $$" >&2; exec cat'; cat"#,
    );
    let step = job
        .error("step ")
        .replace("step ", "")
        .parse()
        .ok()
        .and_then(Pid::from_raw)
        .expect("a process");
    // This one has no process left, so it shows when the time to live is over.
    let other = Job::at(&node.data, "other").running();
    job.signal(Signal::KILL);
    let _input = job.input.take();
    job.ended();
    drop(other);
    assert_eq!(
        node.ctl(&["lock", "other", "1", "true"]).status.code(),
        Some(124),
        "it is left to its time to live"
    );
    assert!(node.ctl(&["lock", "other", "600", "true"]).status.success());
    assert_eq!(node.ctl(&["lock", "job", "1", "true"]).status.code(), Some(124));

    kill_process(step, Signal::KILL).expect("it still runs");
    assert!(node.ctl(&["lock", "job", "600", "true"]).status.success());
}

#[test]
fn the_descriptor_of_a_command_takes_no_commands_and_does_not_outlast_a_normal_end() {
    let (dir, node) = serving();
    let script = r#"trap "" PIPE; for fd in /proc/$$/fd/*; do
        [ "${fd##*/}" -le 2 ] || [ ! -e "$fd" ] || { echo "tries $fd" >&2
        bash -c 'printf "unlock\nset k stolen\n" >&"$0"' "${fd##*/}"
        printf "unlock\nset k stolen\n" > "$fd"; }; done
        exec 3<&0; cat <&3 & echo started >&2; read line < "$0""#;
    let fifo = dir.file("fifo");
    assert!(Command::new("mkfifo").arg(&fifo).status().expect("it runs").success());
    let mut job = Node::of(
        diskeyval()
            .args(["ctl", "--data", &node.data, "lock", "job", "60", "sh", "-c", script, &fifo]),
    );
    job.error("tries ");
    job.error("started");
    assert!(is_held(&node));
    // The process in the background stays, with the descriptor.
    std::fs::write(&fifo, "\n").expect("it reads");
    assert!(job.ended().success() && !is_held(&node));
    node.does(&["get", "k"], "value v");
}

#[test]
fn only_the_line_unlock_releases_the_lock_of_a_connection() {
    let (_dir, node) = serving();
    for (last_lines, stays) in [("remaining\nunlock\n", false), ("set k stolen\n", true)] {
        let mut ctl =
            UnixStream::connect(format!("{}/control.sock", node.data)).expect("it listens");
        ctl.write_all(b"attached timed lock job 60\n").expect("it reads");
        BufReader::new(&ctl).read_line(&mut String::new()).expect("an answer");
        ctl.write_all(last_lines.as_bytes()).expect("it reads");
        drop(ctl);
        let wait = if stays { "1" } else { "10" };
        assert_eq!(node.ctl(&["lock", "job", wait, "true"]).status.success(), !stays);
    }
    node.does(&["get", "k"], "value v");
}

#[test]
fn a_node_that_restarts_keeps_a_lock_only_if_its_command_has_not_ended() {
    for (script, stays) in [
        ("echo started >&2; exec cat", false),
        (r#"trap "" TERM; echo started >&2; exec cat"#, true),
    ] {
        let (_dir, mut node) = serving();
        let mut job = node.job(script);
        node.child.signal(Signal::TERM).expect("it runs");
        assert!(node.child.wait().expect("a child").success());
        node.again();
        node.does(&["get", "k"], "value v");
        assert_eq!(is_held(&node), stays);
        assert_eq!(job.ended().code(), Some(123));
    }
}

#[test]
fn a_ctl_that_may_not_signal_its_command_says_so_and_fails() {
    let as_nobody = ["setpriv", "--reuid", "65534"];
    let without_kill = ["--bounding-set", "-kill"];
    let can_try = Command::new("setpriv").args(without_kill).args(as_nobody).arg("true").output();
    if !can_try.is_ok_and(|done| done.status.success()) {
        return skipped("this needs root and `setpriv`");
    }
    let (_dir, node) = serving();
    for (limit, runs_on) in [(&without_kill[..], true), (&[], false)] {
        let mut ctl = Command::new("setpriv");
        ctl.args(limit).args([
            env!("CARGO_BIN_EXE_diskeyval"),
            "ctl",
            "--data",
            &node.data,
            "lock",
            "job",
            "60",
        ]);
        let mut job =
            Node::of(ctl.args(as_nobody).args(["sh", "-c", "echo started >&2; exec cat"]));
        job.error("started");
        node.does(&["unlock", "--force", "job"], "ok ");
        let error = job.error("error: the lock \"job\" was lost");
        assert_eq!(error.contains("not permitted to signal"), runs_on, "{error}");
        assert_eq!(job.ended().code(), Some(123));
    }
}
