//! How often the threads of three nodes sleep for one write from outside. `.ci/release cost` runs this by itself.
#![cfg(target_os = "linux")]

mod common;

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;

use common::{Node, Scratch, ports, split_leader, start};

const WRITES: u64 = 20_000;

/// The most context switches for ten writes.
const LIMIT: u64 = 55;

/// Returns the voluntary context switches of all threads so far.
fn switches(node: &Node) -> u64 {
    let threads = fs::read_dir(format!("/proc/{}/task", node.child.id())).expect("it runs");
    let of = |thread: fs::DirEntry| {
        let status = fs::read_to_string(thread.path().join("status")).ok()?;
        status
            .lines()
            .find_map(|line| line.strip_prefix("voluntary_ctxt_switches:")?.trim().parse::<u64>().ok())
    };
    threads.flatten().filter_map(of).sum()
}

#[test]
fn a_write_takes_no_more_context_switches_than_its_limit() {
    let (dir, ports) = (Scratch::with_certs(&["n1", "n2", "n3"]), ports());
    let (leader, others) =
        split_leader([0, 1, 2].map(|which| start(&dir, ports, which, &["--redis", "127.0.0.1:0"])));
    let mut client =
        TcpStream::connect(leader.error("redis ").trim_start_matches("redis ").trim()).expect("it listens");
    common::until("the cluster takes writes", || set(&mut client));
    let all = || others.iter().map(switches).sum::<u64>() + switches(&leader);
    let before = all();
    assert!((0..WRITES).all(|_| set(&mut client)));
    let made = (all() - before) * 10 / WRITES;
    writeln!(std::io::stderr(), "{made} context switches for ten writes").expect("it is open");
    assert!((1..=LIMIT).contains(&made), "the limit is {LIMIT}");
}

fn set(client: &mut TcpStream) -> bool {
    client.write_all(b"SET k v\r\n").expect("it reads");
    let mut reply = [0; 1024];
    client.read(&mut reply).is_ok_and(|len| reply[..len] == *b"+OK\r\n")
}
