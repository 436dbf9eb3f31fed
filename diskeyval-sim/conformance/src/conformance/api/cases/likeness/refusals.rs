//! Provokes the refusals that both a node and a client can meet, and compares their variants.

use std::time::Duration;

use diskeyval_core::host::Transaction;
use diskeyval_core::{ClientAccess, Error, KeyRange, Op, Read, Refusal};
use diskeyval_host::store::cast;

use super::super::super::Store;
use super::super::super::fixture::{Fixture, end_all, refused, until};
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
    stores[0].set("text", vec![b'v'; QUOTA * 2 / 5]).await.expect("it fits");
    stores[0].set("more", vec![b'v'; QUOTA * 2 / 5]).await.expect("it fits");
    for store in &stores {
        let (wanted, errors): (Vec<_>, Vec<_>) = provoke(store).await.into_iter().unzip();
        assert_eq!(Vec::from_iter(errors.into_iter().map(variant)), wanted, "at {}", store.id());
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
