//! Provokes the refusals that both a node and a client can meet, and compares their variants.
//!
//! The other variants are missing for these reasons:
//!
//! | Variants | Reason |
//! |---|---|
//! | `NotAdmitted`, `Damaged`, `Halted`, `SessionEnded` | They are states of one node. A client tries the other nodes, and ends with `NoQuorum`. |
//! | `NotTransferred`, `MembershipBusy`, `NotChanged`, `NothingToRecover`, `NotInitialized` | Only nodes have these calls. |
//! | `AccessDenied`, `NotFetched`, `ByNode` | Only clients have permissions, fetch keys, and get reasons as text. |
//! | `Blocked` | The handle gives it for its own thread, so no node sends it. |
//! | `DiskFull`, `NoRoom` | Only root could give a real node a disk to fill, so `simulated_refusals.rs` of the smol adapter compares them. |
//! | `NotYet` | Calls for locks wait through it or return `None`, and the tests of upgrades meet it beside the release before. |

use std::time::Duration;

use diskeyval_core::host::Transaction;
use diskeyval_core::{ClientAccess, Command, Error, KeyRange, Op, Read, Refusal};
use diskeyval_host::store::cast;

use super::super::super::Store;
use super::super::super::fixture::{Fixture, each, end_all, refused, until};
use super::super::clients::Cluster;

const QUOTA: usize = 2 << 20;
const SHORT: Duration = Duration::from_millis(300);

pub(super) async fn clients_get_the_same_variants(fixture: &Fixture<'_>) {
    let cluster = Cluster::with(fixture, |config| {
        config.clients = vec![ClientAccess::to_write("web").expect("a good name")];
        config.limits.state_bytes = Some(QUOTA);
    })
    .await;
    let (client, stranger) = (cluster.client("web"), cluster.client("other"));
    let stores: [Store<()>; 2] = [cast(&cluster.nodes[0]), cast(&client)];
    // The keys of the lease need the room that the next two take.
    for store in &stores {
        assert_eq!(variant(overfill_a_lease(store).await), "LeaseFull", "at {}", store.id());
    }
    stores[0].set("text", vec![b'v'; QUOTA * 2 / 5]).await.expect("it fits");
    stores[0].set("more", vec![b'v'; QUOTA * 2 / 5]).await.expect("it fits");
    for store in &stores {
        let (wanted, errors): (Vec<_>, Vec<_>) = provoke(store).await.into_iter().unzip();
        assert_eq!(Vec::from_iter(errors.into_iter().map(variant)), wanted, "at {}", store.id());
        until_refused_as("Contended", async || vec![contend(store).await]).await;
    }
    let [at_node, at_client] = &stores;
    let long = vec![b'k'; 5000];
    assert_eq!(at_client.set(long.clone(), "v").await, at_node.set(long, "v").await);

    let is_denied = async || match stranger.with_timeout(SHORT).get("k").await {
        Err(error @ Error::Refused(Refusal::AccessDenied { .. })) => !error.is_retryable(),
        // Not every node has answered yet.
        Err(Error::Refused(Refusal::NoQuorum { .. })) => false,
        other => panic!("a client without a rule gets {other:?}"),
    };
    until("every node has denied access", is_denied).await;
    stranger.end().await;

    end_all(&cluster.nodes[1..]).await;
    for store in &stores {
        assert_eq!(variant(store.with_timeout(SHORT).get("k").await.err()), "NoQuorum");
    }
    client.end().await;
    end_all(&cluster.nodes[..1]).await;
    for store in &stores {
        assert_eq!(refused(store.get("k").await), Refusal::Stopped);
    }
    small_limits_give_the_same_variants(fixture).await;
}

/// The limits are those of the nodes. A client has its own, which are not reached here.
async fn small_limits_give_the_same_variants(fixture: &Fixture<'_>) {
    const LOG_BYTES: usize = 64 << 10;
    let cluster = Cluster::with(fixture, |config| {
        config.clients = vec![ClientAccess::to_write("web").expect("a good name")];
        (config.limits.log_bytes, config.limits.max_writes) = (LOG_BYTES, 4);
    })
    .await;
    let client = cluster.client("web");
    let stores: [Store<()>; 2] = [cast(&cluster.nodes[0]), cast(&client)];
    for store in &stores {
        store.set("k", "v").await.expect("it has a session");
        let store = store.with_timeout(SHORT);
        let overfill = async || vec![store.set("k", vec![0; LOG_BYTES]).await.err()];
        until_refused_as("LogFull", overfill).await;
        let flood = async || {
            let writes = Vec::from_iter((0..200).map(|_| store.submit(Command::set("k", "v"))));
            each(writes, async |write| write.await.err()).await
        };
        until_refused_as("Overloaded", flood).await;
    }
    client.end().await;
    end_all(&cluster.nodes).await;
}

/// Repeats calls with a short time limit until one is refused with a variant. On a busy machine,
/// their time may be over before that.
async fn until_refused_as(wanted: &str, mut calls: impl AsyncFnMut() -> Vec<Option<Error>>) {
    until(wanted, async || calls().await.into_iter().any(|error| variant(error) == wanted)).await;
}

/// Gives a lease one key more than it can have.
async fn overfill_a_lease(store: &Store<()>) -> Option<Error> {
    let lease = store.lease(Duration::from_secs(60)).await.expect("a lease");
    for batch in 0..4 {
        let set = |key| Op::set(format!("{batch}/{key}"), "").expires(&lease);
        assert!(store.batch(Vec::from_iter((0..1024).map(set))).await.expect("it fits").applied);
    }
    let error = store.set_with("k", "v", &lease).await.err();
    lease.revoke().await.expect("revoked");
    error
}

/// Runs a transaction whose key changes before each commit.
async fn contend(store: &Store<()>) -> Option<Error> {
    let mut writes = Vec::new();
    let overtaken = |tx: &mut Transaction| {
        tx.get("hot")?;
        writes.push(store.submit(Command::set("hot", "first")));
        tx.set("hot", "second");
        Ok::<_, Error>(())
    };
    store.with_timeout(SHORT).transaction(overtaken).await.err()
}

/// Returns the refusals of a healthy cluster, each with the variant that it should have.
async fn provoke(store: &Store<()>) -> Vec<(&'static str, Option<Error>)> {
    let long = || vec![b'k'; 5000];
    let scan = async |range: KeyRange| store.scan(range, Read::Linearizable).await;
    let add_to_text = |tx: &mut Transaction| {
        tx.add("text", 1);
        Ok::<_, Error>(())
    };
    let too_many = Vec::from_iter((0..2000).map(|key| Op::set(key.to_string(), "")));
    let lease = store.lease(Duration::from_secs(60)).await.expect("a lease");
    let expiry = diskeyval_core::Expiry::from(&lease);
    lease.revoke().await.expect("revoked");
    vec![
        ("TooLarge", store.set(long(), "v").await.err()),
        ("TooLarge", store.get(long()).await.err()),
        ("TooLarge", store.set("k", vec![0; (1 << 20) + 1]).await.err()),
        // A node does not even read such a frame of a client.
        ("TooLarge", store.set("k", vec![0; 4 << 20]).await.err()),
        ("ReversedRange", scan(KeyRange::between("b", "a")).await.err()),
        ("BadBatch", store.batch(too_many).await.err()),
        ("BadBatch", store.delete("lock/3/job/0000000000000007").await.err()),
        ("Codec", store.counter("text").await.err()),
        ("BadTtl", store.lease(Duration::from_millis(1)).await.err()),
        ("NotApplied", store.transaction(add_to_text).await.err()),
        ("LeaseEnded", store.set_with("k", "v", expiry).await.err()),
        ("OutOfMemory", store.set("k", vec![0; QUOTA * 2 / 5]).await.err()),
    ]
}

fn variant(error: Option<Error>) -> String {
    match error {
        Some(Error::Refused(why)) => {
            format!("{why:?}").chars().take_while(char::is_ascii_alphabetic).collect()
        }
        other => format!("{other:?}"),
    }
}
