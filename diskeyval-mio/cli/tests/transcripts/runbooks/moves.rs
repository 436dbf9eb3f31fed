//! A cluster moves to three other replicas. A list of addresses stands for a DNS name.

use rustix::process::Signal;

use super::{Fleet, runbook_at};
use crate::common::job::Job;
use crate::common::replicas::{replica, settle};
use crate::common::{Node, diskeyval, ports, until};

/// Starts replicas under a name that also lists the old ones.
fn start_successors(fleet: &Fleet, own: [u16; 3], listed: &[u16]) -> Vec<Node> {
    let start = |which: usize| {
        let (data, host) = (fleet.data(3 + which), format!("store-{}", which + 1));
        let options =
            ["--data", &data, "--host-name", &host, "--no-founding", "--allow-client", "web"];
        replica(&fleet.dir, listed, own[which], &options)
    };
    (0..3).map(start).collect()
}

/// Stops the old replicas one at a time, the first one last.
fn stop_old(fleet: &mut Fleet, successor: &mut Node, mut before_each: impl FnMut()) {
    while let Some(mut node) = fleet.nodes.pop() {
        until("a failure is tolerated", || successor.ask("health").contains("tolerates 1 failure"));
        before_each();
        assert_eq!(node.ends_on(Signal::TERM), Some(0));
    }
}

#[test]
fn the_dns_name_changes() {
    let (mut fleet, own) = (Fleet::start(), ports());
    let settings = fleet.configure(320, "blue");
    let mut successors = start_successors(&fleet, own, &[fleet.ports, own].concat());

    let mut runbook = runbook_at(3, "Change the DNS name", &fleet.dir);
    (0..2).for_each(|_| runbook.follow());
    stop_old(&mut fleet, &mut successors[0], || {});
    runbook.follow_all();
    // The name no longer lists the old addresses, and the new replicas need none of them.
    settle(&mut successors);
    drop(successors);
    let mut successors = start_successors(&fleet, own, &own);
    settle(&mut successors);
    assert_eq!(fleet.ctl(5, &["export", "config/"]), settings);
}

#[test]
fn a_lock_passes_from_an_embedded_replica_to_a_client() {
    let (mut fleet, own) = (Fleet::with(&["--allow-client", "web"]), ports());
    let old = Job::at(&fleet.data(0), "invoices");
    let old_token = old.token();
    let mut successors = start_successors(&fleet, own, &[fleet.ports, own].concat());

    let mut runbook = runbook_at(3, "Move from embedded to separate nodes", &fleet.dir);
    runbook.follow();
    let addresses = own.map(|port| format!("127.0.0.1:{port}")).join(",");
    let client = Job::of(
        diskeyval().current_dir(fleet.dir.path()).args([
            "client",
            "--name",
            "web",
            "--secret-file",
            "secret",
            "--connect",
            &addresses,
            "--timeout-ms",
            "60s",
        ]),
        "invoices",
    );
    until("the client waits", || successors[0].json("locks")[0]["waiters"][0].is_object());
    runbook.follow();
    stop_old(&mut fleet, &mut successors[0], || {
        assert_eq!(client.0.try_answer(), None, "the old holder still runs")
    });
    assert!(client.token() > old_token);
    runbook.follow_all();
    assert_eq!(client.finish(), Some(0));
}
