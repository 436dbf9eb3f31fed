//! Three nodes in one process, over loopback and mutual TLS, with temporary certificates.
//!
//! `cargo run -p diskeyval-mio --features dev-certs --example three_nodes`
#![expect(clippy::print_stdout, reason = "it shows what it does")]

use std::time::Duration;

use diskeyval_mio::{Cluster, Expect, Read, Swap};

pub(crate) fn main() -> Result<(), Box<dyn std::error::Error>> {
    let cluster = Cluster::dev(3)?;
    let (a, b) = (cluster.node(0), cluster.node(1));

    // Any node accepts writes, and forwards them to the leader.
    let commit = a.set("greeting", "hello")?;
    println!("committed on a majority, as revision {}", commit.revision);

    // Any node answers reads. This one reflects every write that was acknowledged before it.
    assert_eq!(b.get("greeting")?.as_deref(), Some(&b"hello"[..]));

    // A local read is faster. On the node that wrote, it returns the new value at once.
    let local = a.get_with("greeting", Read::Local)?;
    assert_eq!(local.map(|versioned| versioned.revision), Some(commit.revision));

    // If several clients expect the same revision, one succeeds. A mismatch is an answer, not an
    // error.
    match b.compare_and_set("greeting", Expect::Revision(commit.revision), "good day")? {
        Swap::Swapped { revision } => println!("changed by revision {revision}"),
        Swap::Mismatch { actual, .. } => println!("another client was faster: {actual:?}"),
    }

    // The leader stops. The others elect a new one, and no data is lost.
    let leader = cluster.leader(Duration::from_secs(10))?;
    println!("the leader {} stops", leader.id());
    leader.end();
    let other =
        cluster.nodes().iter().find(|node| node.id() != leader.id()).ok_or("three nodes")?;
    assert_eq!(other.get("greeting")?.as_deref(), Some(&b"good day"[..]));

    cluster.end();
    Ok(())
}
