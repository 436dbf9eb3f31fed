//! The list of problems at real nodes: in the log, in `health` and `status`, and at remote clients.

use rustix::process::Signal;

use crate::common::replicas::{replica, scratch, settle};
use crate::common::{Node, Scratch, ports, run, text, until};

#[test]
fn a_faultless_start_and_rollout_log_no_warning() {
    let (dir, ports) = (scratch(), ports::<4>());
    // A disk of a busy machine can be slow, which is a warning.
    let start = |port| replica(&dir, &ports, port, &[]);
    let (mut nodes, mut log) = (ports.map(start), Vec::new());
    settle(&mut nodes);
    for (place, port) in ports.into_iter().enumerate() {
        assert_eq!(nodes[place].ends_on(Signal::TERM), Some(0));
        log.extend(std::mem::replace(&mut nodes[place], start(port)).all_errors());
        settle(&mut nodes);
    }
    log.extend(nodes.iter().flat_map(Node::errors_so_far));
    for decision in
        ["this node bootstraps a cluster", "this node replaces the voter", "this node admits"]
    {
        assert!(log.iter().any(|line| line.contains(decision)), "{decision}: {log:#?}");
    }
    log.retain(|line| line.contains("WARN") || line.contains("ERROR"));
    assert_eq!(log, [""; 0]);
}

#[test]
fn a_full_quota_is_logged_when_it_begins_and_when_it_ends() {
    let (dir, [port]) = (Scratch::with_certs(&["n1"]), ports());
    let mut node = Node::start(&dir, "n1", port, &[], &["--state-bytes", "20000"]);
    node.set("k", "v");
    let refused = (0..1000).find(|key| node.ask(format!("set k{key} v")).contains("out of memory"));
    assert!(refused.is_some());
    let began = node.error_with("quota_full");
    assert!(
        began.contains("WARN") && began.contains("a problem has begun: the keys take "),
        "{began}"
    );
    assert_eq!(node.json("status")["problems"][0]["kind"], "quota_full");
    assert!(node.ask("health").starts_with("degraded: the keys take "));

    assert!(node.ask("delete --prefix k").starts_with("ok "));
    assert!(node.error_with("quota_full").contains("a problem has ended"));
    assert!(node.ask("health").starts_with("healthy: "));
}

#[test]
fn a_remote_client_sees_that_voters_are_missing() {
    let (dir, ports) = (scratch(), ports::<3>());
    let mut nodes = ports.map(|port| replica(&dir, &ports, port, &["--allow-client", "app"]));
    let (address, secret) = (format!("127.0.0.1:{}", ports[0]), dir.file("secret"));
    let health = || {
        run(&["client", "--connect", &address, "--secret-file", &secret, "--name", "app", "health"])
    };
    until("all is well", || {
        nodes.iter_mut().all(|node| node.ask("health").contains("tolerates 1 failure"))
    });
    // A replica without a directory leaves.
    assert_eq!(nodes[2].ends_on(Signal::TERM), Some(0));
    until("the client is told", || {
        let (done, status) = (health(), nodes[0].json("status"));
        done.status.code() == Some(8)
            && text(&done.stdout).starts_with("degraded: the cluster has 2 of 3 voters")
            && (&status["problems"][0]["kind"], &status["toleratedFailures"])
                == (&"too_few_voters".into(), &0.into())
    });
}
