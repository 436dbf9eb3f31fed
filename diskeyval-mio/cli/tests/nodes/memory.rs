//! The memory of the process of a node.

use std::fs;
use std::io::{Read, Write};

use crate::common::redis::connect;
use crate::common::replicas::scratch;
use crate::common::{Node, diskeyval, ports, text, until};

const MEGABYTES: usize = 100;

fn resident_megabytes(node: &Node) -> usize {
    let status = fs::read_to_string(format!("/proc/{}/status", node.child.id())).expect("it runs");
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).expect("its memory");
    line.trim_end_matches("kB").trim().parse::<usize>().expect("a number") / 1000
}

#[test]
fn an_idle_node_returns_the_memory_of_deleted_keys() {
    let (dir, [port]) = (scratch(), ports());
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
    let mut redis = connect(port).expect("it listens");
    let mut ask = |request: String, wanted: &str| {
        let mut reply = vec![0; wanted.len()];
        redis
            .write_all(request.as_bytes())
            .and_then(|()| redis.read_exact(&mut reply))
            .expect("a reply");
        assert_eq!(text(&reply), wanted);
    };

    let (keys, value) = (1000..1000 + 10 * MEGABYTES, "v".repeat(100_000));
    for key in keys.clone() {
        ask(format!("*3\r\n$3\r\nSET\r\n$4\r\n{key}\r\n$100000\r\n{value}\r\n"), "+OK\r\n");
    }
    let full = resident_megabytes(&node);
    assert!(full >= MEGABYTES, "{full} MB");
    for key in keys {
        ask(format!("DEL {key}\r\n"), ":1\r\n");
    }
    until("the memory is returned", || resident_megabytes(&node) < full - MEGABYTES / 2);
}
