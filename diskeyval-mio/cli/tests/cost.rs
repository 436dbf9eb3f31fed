//! How often the threads of three nodes sleep, and call the system, for one write.
//! `.ci/release system-calls` runs this by itself.
#![cfg(target_os = "linux")]

mod common;

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::sync::Mutex;

use common::{Node, Scratch, ports, split_leader, start};

const WRITES: u64 = 20_000;

/// The most context switches for ten writes.
const LIMIT: u64 = 55;

/// The most system calls for ten writes of a program in the leader's process.
const CALLS: u64 = 150;

/// Held while a test measures, since the other one would take its processors.
static MEASURING: Mutex<()> = Mutex::new(());

/// Returns the voluntary context switches of all threads so far.
fn switches(node: &Node) -> u64 {
    let threads = fs::read_dir(format!("/proc/{}/task", node.child.id())).expect("it runs");
    let of = |thread: fs::DirEntry| {
        let status = fs::read_to_string(thread.path().join("status")).ok()?;
        status.lines().find_map(|line| {
            line.strip_prefix("voluntary_ctxt_switches:")?.trim().parse::<u64>().ok()
        })
    };
    threads.flatten().filter_map(of).sum()
}

#[test]
fn a_write_takes_no_more_context_switches_than_its_limit() {
    let _alone = MEASURING.lock();
    let (dir, ports) = (Scratch::with_certs(&["n1", "n2", "n3"]), ports());
    let (leader, others) =
        split_leader([0, 1, 2].map(|which| start(&dir, ports, which, &["--redis", "127.0.0.1:0"])));
    let mut client = TcpStream::connect(leader.error("redis ").trim_start_matches("redis ").trim())
        .expect("it listens");
    common::until("the cluster takes writes", || set(&mut client));
    let all = || others.iter().map(switches).sum::<u64>() + switches(&leader);
    let before = all();
    assert!((0..WRITES).all(|_| set(&mut client)));
    let made = (all() - before) * 10 / WRITES;
    writeln!(std::io::stderr(), "{made} context switches for ten writes").expect("it is open");
    assert!((1..=LIMIT).contains(&made), "the limit is {LIMIT}");
}

#[test]
fn a_write_takes_no_more_system_calls_than_its_limit() {
    let _alone = MEASURING.lock();
    let output = Command::new("strace")
        .args([
            "--follow-forks",
            "--summary-only",
            "--summary-columns=calls",
            env!("CARGO_BIN_EXE_diskeyval"),
        ])
        .args("bench load --ops put --in-flight 1 --keys 1 --seconds 10 --rounds 1".split(' '))
        .output()
        .expect("strace is installed");
    let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    let number = |part: &str| {
        let line = printed.lines().find(|line| line.contains(part));
        let number =
            line.and_then(|line| line.split_whitespace().find_map(|word| word.parse::<u64>().ok()));
        number.unwrap_or_else(|| panic!("no {part} in {printed}"))
    };
    // The writes of a second, and the calls of ten.
    let made = number(" total") / number("embed-mem-put-c1");
    writeln!(std::io::stderr(), "{made} system calls for ten writes").expect("it is open");
    assert!((1..=CALLS).contains(&made), "the limit is {CALLS}");
}

fn set(client: &mut TcpStream) -> bool {
    client.write_all(b"SET k v\r\n").expect("it reads");
    let mut reply = [0; 1024];
    client.read(&mut reply).is_ok_and(|len| reply[..len] == *b"+OK\r\n")
}
