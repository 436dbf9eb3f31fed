//! Operators can tell the processes of a service apart, although their clients have one name.

use crate::common::job::Job;
use crate::common::{Node, Scratch, diskeyval, ports};

#[test]
fn locks_names_the_instance_or_else_the_process() {
    let (dir, [port]) = (Scratch::with_certs(&["n1", "--client", "web"]), ports());
    let mut node = Node::start(&dir, "n1", port, &[], &["--allow-client", "web"]);
    node.set("up", "1");
    let client = |lock: &str, more: &[&str]| {
        let mut command = diskeyval();
        command.args(["client", "--connect", &format!("127.0.0.1:{port}"), "--certs", dir.path()]);
        Job::of(command.args(more), lock).running()
    };
    let clients = [client("a", &["--instance", "pod-1"]), client("b", &[])];
    let locks = node.json("locks");
    let [first, second] = [0, 1].map(|lock| &locks[lock]["holder"]);
    assert_eq!([&first["name"], &first["host"], &second["name"]], ["web", "pod-1", "web"]);
    let process = format!("pid-{}", clients[1].0.pid().as_raw_nonzero());
    assert!(second["host"].as_str().is_some_and(|host| host.ends_with(&process)), "{locks}");
}
