//! Clients that write continuously, and a record of the outcome of each write.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::Duration;

use diskeyval_core::Outcome;

use super::cluster::{BUDGET, Cluster, name, until};
use super::remote::Gone;
use super::words::{Ask, Reply, Trouble};

/// A write to a key that no other client uses, and its outcome.
#[derive(Debug)]
struct Write {
    key: String,
    fate: WriteOutcome,
}

#[derive(Debug)]
enum WriteOutcome {
    Committed(u64),
    Refused,
    Unknown,
}

/// Clients that are writing.
pub(super) struct Load<'scope> {
    stop: &'scope AtomicBool,
    committed: &'scope AtomicU64,
    writers: Vec<ScopedJoinHandle<'scope, Vec<Write>>>,
}

/// Controls the clients.
#[derive(Default)]
pub(super) struct Reins {
    stop: AtomicBool,
    committed: AtomicU64,
}

/// The outcomes of all writes.
pub(super) struct Ledger(Vec<Write>);

impl<'scope> Load<'scope> {
    /// Starts this many clients at each of these nodes. A client waits while its node is down.
    pub(super) fn begin<'env>(
        scope: &'scope Scope<'scope, 'env>,
        reins: &'scope Reins,
        cluster: &'scope Cluster,
        nodes: &[usize],
        writers: usize,
    ) -> Load<'scope> {
        let mut handles = Vec::new();
        for &node in nodes {
            for writer in 0..writers {
                handles.push(scope.spawn(move || write(cluster, reins, node, writer)));
            }
        }
        Load { stop: &reins.stop, committed: &reins.committed, writers: handles }
    }

    /// Waits until this many more writes are committed.
    pub(super) fn wait_for(&self, more: u64) {
        let goal = self.committed.load(Ordering::Relaxed) + more;
        until(&format!("{more} more writes are committed"), || {
            self.committed.load(Ordering::Relaxed) >= goal
        });
    }

    pub(super) fn end(mut self) -> Ledger {
        self.stop.store(true, Ordering::Relaxed);
        let join = |writer: ScopedJoinHandle<'_, Vec<Write>>| {
            writer.join().expect("a writer does not panic")
        };
        Ledger(std::mem::take(&mut self.writers).into_iter().flat_map(join).collect())
    }
}

impl Drop for Load<'_> {
    /// If a case panics, the clients must stop, or it would wait for them forever.
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

fn write(cluster: &Cluster, reins: &Reins, node: usize, writer: usize) -> Vec<Write> {
    let mut done = Vec::new();
    while !reins.stop.load(Ordering::Relaxed) {
        let Some(remote) = cluster.node_if_it_runs(node) else {
            thread::sleep(Duration::from_millis(5));
            continue;
        };
        let key = format!("load-{node}-{writer}-{}", done.len());
        let answer = remote.ask(Ask::Set { key: key.clone(), value: key.clone() }, BUDGET);
        let fate = match answer {
            Ok(Reply::Written(Ok(Outcome::Set { revision }))) => {
                reins.committed.fetch_add(1, Ordering::Relaxed);
                WriteOutcome::Committed(revision)
            }
            Ok(Reply::Written(Err(Trouble::Refused(_)))) => WriteOutcome::Refused,
            Ok(Reply::Written(Err(Trouble::Unknown(_)))) | Err(Gone) => WriteOutcome::Unknown,
            other => panic!("{} answers a write by {other:?}", name(node)),
        };
        if !matches!(fate, WriteOutcome::Committed(_)) {
            // Do not retry at once after a refusal.
            thread::sleep(Duration::from_millis(5));
        }
        done.push(Write { key, fate });
    }
    done
}

impl Ledger {
    /// Checks that every running node has each committed write at its revision, and none that was
    /// refused.
    pub(super) fn check(&self, cluster: &Cluster) {
        for node in cluster.running() {
            let view = cluster.view(node);
            for Write { key, fate } in &self.0 {
                let found = view.get(key);
                match fate {
                    WriteOutcome::Committed(revision) => {
                        let found =
                            found.unwrap_or_else(|| panic!("{} has lost {key}", name(node)));
                        assert_eq!(
                            (&found.value, found.revision),
                            (key, *revision),
                            "{}",
                            name(node)
                        );
                    }
                    WriteOutcome::Refused => {
                        assert_eq!(found, None, "{key} was refused, and is there")
                    }
                    WriteOutcome::Unknown => {}
                }
            }
        }
    }
}
