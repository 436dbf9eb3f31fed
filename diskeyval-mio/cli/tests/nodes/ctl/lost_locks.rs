//! `lock K SECONDS COMMAND…` ends its command when the lock is lost, or may be.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use super::Service;
use crate::common::*;

/// A script with a step that says when it gets SIGTERM. Both wait for the end of their input.
const LOCK: &str = r#"attached timed ["lock","--","job","60.000"]"#;

const STEPS: &str = r#"sh -c 'trap "echo terminated >&2; exit" TERM; echo started >&2; cat'; cat"#;

fn take_the_lock(node: &Service) {
    node.does(&["unlock", "--force", "job"], "ok ");
}

#[test]
fn a_command_is_ended_when_its_lock_is_taken_away() {
    let (_dir, node) = Service::alone();
    node.does(&["set", "k", "v"], "ok ");
    let mut job = node.job(STEPS);
    take_the_lock(&node);
    job.error("terminated");
    job.error("error: the lock \"job\" was lost");
    assert_eq!(job.ended().code(), Some(123));
}

/// Runs a script with the lock of a mock node. `answer` gets each line, and whether the script has
/// started. Without an answer, the node hangs for good.
fn with_mock(script: &str, answer: fn(&str, bool) -> Option<&'static str>) -> (Scratch, Node) {
    let dir = Scratch::new();
    let socket = dir.file("control.sock");
    let listener = UnixListener::bind(&socket).expect("it is free");
    let has_started = Arc::new(AtomicBool::new(false));
    let flag = has_started.clone();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let flag = flag.clone();
            thread::spawn(move || {
                let mut hangs = false;
                for line in BufReader::new(stream.try_clone().expect("a socket"))
                    .lines()
                    .map_while(Result::ok)
                {
                    let has_started = flag.load(Ordering::Relaxed);
                    if let Some(answer) = answer(&line, has_started).filter(|_| !hangs) {
                        // The caller may have ended.
                        let _ = writeln!(stream, "{answer}");
                    }
                    hangs |= has_started;
                }
            });
        }
    });
    let job = Node::of(diskeyval().args([
        "ctl",
        "--control",
        &socket,
        "lock",
        "job",
        "60",
        "sh",
        "-c",
        script,
    ]));
    job.error("started");
    has_started.store(true, Ordering::Relaxed);
    (dir, job)
}

#[test]
fn a_command_is_ended_when_its_node_hangs() {
    let (_dir, mut job) = with_mock(STEPS, |line, has_started| match line {
        LOCK => Some("ok 7"),
        "remaining" => Some(if has_started { "ok 5500" } else { "ok 3600000" }),
        _ => None,
    });
    job.error("terminated");
    assert_eq!(job.ended().code(), Some(123));
}

#[test]
fn a_step_that_ignores_sigterm_is_killed_when_the_time_is_over() {
    let script = r#"sh -c 'trap "" TERM; echo "started" >&2; echo "step $$" >&2; exec cat'; cat"#;
    let (_dir, mut job) = with_mock(script, |line, has_started| match line {
        LOCK => Some("ok 7"),
        "remaining" => Some(if has_started { "ok 300" } else { "ok 3600000" }),
        _ => None,
    });
    let step = job.error("step ").replace("step ", "/proc/");
    job.error("error: the lock \"job\" was lost");
    assert!(
        !std::fs::read_to_string(format!("{step}/stat")).is_ok_and(|stat| stat.contains(") S "))
    );
    assert_eq!(job.ended().code(), Some(123));
}
