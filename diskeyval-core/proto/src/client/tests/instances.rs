//! What one process of a client has sent, and the next one.

use super::*;

fn instance(cluster: &mut Cluster, name: &str, seed: u64) {
    cluster.settings.instance = Some(name.into());
    cluster.replace_client(seed);
}

/// A write of the first process is late at its node, and the next process uses another node.
/// Returns the last value.
fn after_a_late_write(first: &str, next: &str) -> Option<String> {
    let mut cluster = web();
    instance(&mut cluster, first, 10);
    let leader = cluster.leader();
    let follower = cluster.connect_to(|node| node != leader);
    assert!(cluster.batch(Op::set("k", "0")).is_ok());
    cluster.late = Some(follower);
    cluster.ask(Request::Batch(Op::set("k", "old").into()));
    cluster.run(Duration::from_millis(50));
    instance(&mut cluster, next, 11);
    cluster.connect_to(|node| node != follower);
    assert!(cluster.batch(Op::set("k", "new")).is_ok());
    assert_eq!(cluster.get("k").as_deref(), Some("new"));
    cluster.late = None;
    cluster.run(Duration::from_millis(500));
    cluster.get("k")
}

#[test]
fn the_next_process_of_an_instance_settles_the_writes_of_the_former_one() {
    assert_eq!(after_a_late_write("a", "a").as_deref(), Some("new"));
}

/// Processes with the same certificate do not cut each other off.
#[test]
fn other_instances_keep_their_sessions() {
    assert_eq!(after_a_late_write("a", "b").as_deref(), Some("old"));
}

#[test]
fn the_leases_of_a_former_process_live_as_long_as_without_it() {
    let mut cluster = web();
    instance(&mut cluster, "a", 10);
    let ttl = Duration::from_secs(10);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else {
        panic!()
    };
    assert!(cluster.batch(Op::set("lock", "mine").expires(lease)).is_ok());
    instance(&mut cluster, "a", 11);
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    assert_eq!(
        cluster.get("lock").as_deref(),
        Some("mine"),
        "its process may be alive, and rely on it"
    );
    cluster.run(Duration::from_secs(12));
    assert_eq!(cluster.get("lock"), None);
}
