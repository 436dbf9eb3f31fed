//! Processes with discovery.

use std::process::Command;

use super::{Node, Scratch, diskeyval, in_memory_by_default, run, until};

/// Returns a directory with a secret.
pub(crate) fn scratch() -> Scratch {
    let dir = Scratch::new();
    assert!(run(&["secret", &dir.file("secret")]).status.success());
    dir
}

pub(crate) fn replica(dir: &Scratch, listed: &[u16], port: u16, more: &[&str]) -> Node {
    replica_of(diskeyval(), dir, listed, port, more)
}

pub(crate) fn replica_of(
    mut command: Command,
    dir: &Scratch,
    listed: &[u16],
    port: u16,
    more: &[&str],
) -> Node {
    let names: Vec<String> = listed.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    command.args([
        "node",
        "--discover",
        &names.join(","),
        "--listen",
        &format!("127.0.0.1:{port}"),
    ]);
    command.args(["--secret-file", &dir.file("secret"), "--founding-grace-ms", "100"]);
    // A busy machine must not cause elections.
    Node::of(in_memory_by_default(command.args(["--election-timeout-ms", "1000"]).args(more)))
}

pub(crate) fn settle(nodes: &mut [Node]) {
    let is_well =
        |node: &mut Node| node.ask("health").ends_with("tolerates 1 failure, and nothing is wrong");
    until("all is well", || nodes.iter_mut().all(is_well));
}
