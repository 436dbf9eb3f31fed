//! The memory of the process of a node.

use std::fs;
use std::io::{Read, Write};
use std::process::Command;

use nix::sys::prctl::set_thp_disable;

use crate::common::dev::Dev;
use crate::common::redis::{ask, connect};
use crate::common::replicas::scratch;
use crate::common::{Node, diskeyval, ports, run_with_input, skipped, text, this_test, until};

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

/// Returns a node that runs alone, under this option of `ulimit` with so many MiB.
fn under_ulimit(flag: &str, mebibytes: u64) -> Command {
    let mut shell = Command::new("sh");
    let limits = format!("ulimit -c 0 && ulimit {flag} {}", mebibytes << 10);
    shell.args(["-c", &format!(r#"{limits} && exec "$0" "$@""#)]).arg(diskeyval().get_program());
    shell.args(["node", "--alone", "--proposal-timeout-ms", "60s"]);
    shell
}

/// Returns the MiB that a node asks for when it refuses to start under a limit.
fn needed_mebibytes(flag: &str, limit: u64) -> u64 {
    let done = run_with_input(&mut under_ulimit(flag, limit), b"quit\n");
    let said = text(&done.stderr);
    assert_eq!(done.status.code(), Some(1), "{flag} {limit}: {done:?}");
    assert!(said.contains(&format!("`ulimit {flag}`")) && said.contains("cgroup"), "{said}");
    let needed = said.split_once("needs ").and_then(|(_, rest)| rest.split_once(" MiB"));
    needed.and_then(|(number, _)| number.parse().ok()).expect(&said)
}

#[test]
fn under_ulimit_a_node_refuses_its_start_or_writes_and_never_aborts() {
    for (flag, small) in [("-d", 64), ("-v", 256)] {
        let needed = needed_mebibytes(flag, small);
        assert_eq!(needed_mebibytes(flag, needed - 1), needed);

        let (dir, [port]) = (scratch(), ports());
        let mut command = under_ulimit(flag, needed);
        command.args(["--data", &dir.file("data"), "--redis", &format!("127.0.0.1:{port}")]);
        let mut node = Node::of(&mut command);
        node.set("small", "v");
        let (mut redis, value) = (connect(port).expect("it listens"), "v".repeat(40_000));
        let mut set = |key| ask(&mut redis, &format!("SET {key} {value}")).expect("it lives");
        let (stored, reply) =
            (0..).map(|key| (key, set(key))).find(|(_, reply)| reply != "+OK").expect("an end");
        // The quota is a quarter of 64 MiB.
        assert!(reply.starts_with("-OOM") && stored > 400, "{flag}: {stored}: {reply}");
        assert!(node.ask("snapshot").starts_with("ok "));
        node.quits();
    }
}

/// By itself, the allocator maps 1 GiB if it can, and would leave no room for threads.
#[test]
fn a_ulimit_just_above_a_gibibyte_leaves_room_for_threads() {
    for (flag, mebibytes) in [("-d", 1040), ("-v", 1200)] {
        let mut node = Node::of(&mut under_ulimit(flag, mebibytes));
        node.set("k", "v");
        node.quits();
    }
}

#[test]
fn a_large_ulimit_leaves_the_quota_as_it_is() {
    let quota = |command: &mut Command| {
        let mut node = Node::of(command.args(["--memory-bytes", "1Gi"]));
        node.set("k", "v");
        node.json("status")["members"][0]["quotaBytes"].as_u64()
    };
    for flag in ["-d", "-v"] {
        assert_eq!(quota(&mut under_ulimit(flag, 8 << 10)), Some(256 << 20), "{flag}");
    }
}

#[test]
fn nodes_have_no_huge_pages_and_a_job_has_those_of_its_caller() {
    const HAS_THEM: &str = "CALLER_HAS_HUGE_PAGES";
    // The setting belongs to the whole process.
    let Ok(has_them) = std::env::var(HAS_THEM) else {
        for has_them in ["1", "0"] {
            let done = this_test().env(HAS_THEM, has_them).output().expect("it runs");
            assert!(done.status.success(), "{done:?}");
        }
        return;
    };
    set_thp_disable(has_them == "0").expect("Linux has that");
    let status = |process: &str| fs::read_to_string(format!("/proc/{process}/status"));
    let setting = |status: String| {
        status.lines().find(|line| line.starts_with("THP_enabled:")).map(str::to_owned)
    };
    let Some(of_caller) = setting(status("self").expect("it runs")) else {
        return skipped("this kernel does not show the setting of huge pages");
    };
    let (dev, mut alone) = (Dev::start(&[]), Node::of(diskeyval().args(["node", "--alone"])));
    alone.is_seated();
    for node in [&dev.process, &alone] {
        let status = status(&node.child.id().to_string()).expect("it runs");
        assert_eq!(setting(status).as_deref(), Some("THP_enabled:\t0"));
    }
    for caller in ["ctl", "client"] {
        let of_job = dev.ask(caller, &["lock", "job", "60", "cat", "/proc/self/status"]);
        assert_eq!(setting(of_job).as_ref(), Some(&of_caller), "{caller}");
    }
}

#[test]
#[cfg(target_env = "gnu")]
fn a_node_runs_under_valgrind() {
    if Command::new("valgrind").arg("--version").output().is_err() {
        return skipped("valgrind is not installed");
    }
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=none", "--quiet"]).arg(diskeyval().get_program());
    let mut node = Node::of(valgrind.args(["node", "--alone"]));
    node.error("ready ");
    node.set("k", "v");
    node.quits();
}
