//! Locks, and a job that runs on one node only.
//!
//! `cargo run -p diskeyval-mio --features dev-certs --example lock`
#![expect(clippy::print_stdout, reason = "it shows what it does")]

use std::time::Duration;

use diskeyval_mio::Cluster;

/// If a process dies or is cut off, the next one gets its lock after this time. Use some seconds: a
/// third of it is the pause between two renewals, and each renewal is a write.
const TTL: Duration = Duration::from_secs(1);

pub(crate) fn main() -> Result<(), Box<dyn std::error::Error>> {
    let cluster = Cluster::dev(3)?;
    let [a, b, c] = [0, 1, 2].map(|nth| cluster.node(nth));

    let first = a.lock("invoices", TTL)?;
    println!("a has the lock, with token {}", first.token());
    assert!(b.try_lock("invoices", TTL)?.is_none());
    let token = first.token();
    drop(first);

    let next = b.lock("invoices", TTL)?;
    println!("b has the lock, with token {}", next.token());
    // Pass the token to whatever the lock protects. It has to refuse tokens below the highest that
    // it has seen: a former holder may still run without knowing that it has lost the lock.
    assert!(next.token() > token);

    // Every node does this in a loop, and one of them at a time runs the job.
    if let Some(elected) = c.campaign("cleanup", TTL).next() {
        let leadership = elected?;
        println!("c cleans up, with token {}", leadership.token());
    }

    cluster.end();
    Ok(())
}
