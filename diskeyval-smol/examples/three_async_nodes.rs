//! Three nodes in one process, over loopback and mutual TLS, with temporary certificates.
//!
//! `cargo run -p diskeyval-smol --features dev-certs --example three_async_nodes`
#![expect(clippy::print_stdout, reason = "it shows what it does")]

use std::time::Duration;

use diskeyval_smol::{Cluster, Expect, Read, Swap};

/// Runs on the calling thread. The nodes run on a thread of their own.
pub(crate) fn main() -> Result<(), Box<dyn std::error::Error>> {
    smol::block_on(async {
        let cluster = Cluster::dev(3).await?;
        let (a, b) = (cluster.node(0), cluster.node(1));
        let mut events = b.events()?;

        // Any node accepts writes, and forwards them to the leader.
        let commit = a.set("greeting", "hello").await?;
        println!("committed on a majority, as revision {}", commit.revision);

        // Any node answers reads. This one reflects every write that was acknowledged before it.
        assert_eq!(b.get("greeting").await?.as_deref(), Some(&b"hello"[..]));

        // A local read is faster. On the node that wrote, it returns the new value at once.
        let local = a.get_with("greeting", Read::Local).await?;
        assert_eq!(local.map(|versioned| versioned.revision), Some(commit.revision));

        // If several clients expect the same revision, one succeeds. A mismatch is an answer, not
        // an error.
        match b.compare_and_set("greeting", Expect::Revision(commit.revision), "good day").await? {
            Swap::Swapped { revision } => println!("changed by revision {revision}"),
            Swap::Mismatch { actual, .. } => println!("another client was faster: {actual:?}"),
        }

        // Every node reports every update, once and in order.
        while let Some(notice) = events.next().await {
            if let Some(change) = notice.change() {
                println!("revision {}: {:?}", change.revision, change.value);
                break;
            }
        }

        // The leader stops. The others elect a new one, and no data is lost.
        let leader = cluster.leader(Duration::from_secs(10)).await?;
        println!("the leader {} stops", leader.id());
        leader.end().await;
        let other =
            cluster.nodes().iter().find(|node| node.id() != leader.id()).ok_or("three nodes")?;
        assert_eq!(other.get("greeting").await?.as_deref(), Some(&b"good day"[..]));

        cluster.end().await;
        Ok(())
    })
}
