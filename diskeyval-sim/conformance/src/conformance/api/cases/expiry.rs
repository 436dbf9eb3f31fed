//! Keys that expire, leases and locks.

use std::assert_matches;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::host::wait;
use diskeyval_core::{Expect, Expiry, KeyRange, Read, Refusal};

use super::super::fixture::{Fixture, end_all, force_unlock, refused, until, value};
use super::super::{LONG_TIMEOUT, Node, Parcel, Parcels};

/// So short that a test can wait for it, and long enough for a busy machine to renew it.
const TTL: Duration = Duration::from_secs(2);

pub(super) async fn keys_that_expire(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    // On a busy machine, the key may expire between these two calls.
    let is_persisted = async |ttl: Duration| {
        nodes[0].set_with("persisted", "1", ttl).await.expect("committed");
        nodes[1].expire("persisted", Expiry::Never).await.expect("committed")
    };
    let mut ttl = Duration::from_millis(300);
    while !is_persisted(ttl).await {
        ttl *= 5;
        assert!(ttl < LONG_TIMEOUT, "the key is never there");
    }
    nodes[0].set_with("kept", "1", ttl).await.expect("committed");
    nodes[1].set("kept", "2").await.expect("committed");
    nodes[0].parcels().set_with("parcel", &Parcel::default(), TTL * 1000).await.expect("committed");
    let asked = Instant::now();
    nodes[0].set_with("session", "ann", ttl).await.expect("committed");
    assert_eq!(nodes[1].expire("nothing", ttl).await, Ok(false));
    until("it is gone", async || value(&nodes[2], "session").await.is_none()).await;
    assert!(asked.elapsed() >= ttl, "it is gone too early");
    let view = nodes[2].view_with(Read::Linearizable).await.expect("all keys");
    assert_eq!(
        (view.len(), view.expires_in(b"kept"), view.expires_in(b"persisted")),
        (3, None, None)
    );
    assert!(view.expires_in(b"parcel").is_some_and(|left| left > TTL));
    assert_matches!(
        refused(nodes[0].set_with("k", "v", Duration::ZERO).await),
        Refusal::BadBatch { .. }
    );
    end_all(&nodes).await;
}

/// A session that is changed or used ends with its lease all the same.
pub(super) async fn changed_keys_expire(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let lease = nodes[0].lease(LONG_TIMEOUT).await.expect("granted");
    for key in ["updated", "swapped", "typed", "used"] {
        nodes[0].parcels().set_with(key, &Parcel::default(), lease.id()).await.expect("committed");
    }
    nodes[1].update("updated", |_: Option<&[u8]>| "2").await.expect("committed");
    let before =
        nodes[1].get_with("swapped", Read::Linearizable).await.expect("read").expect("it is there");
    let swap = nodes[1].compare_and_set("swapped", Expect::Revision(before.revision), "2").await;
    assert!(swap.expect("committed").swapped());
    let change = |found: Option<Parcel>| found.expect("it is there");
    nodes[1].parcels().update("typed", change).await.expect("committed");
    assert_eq!(nodes[1].count(KeyRange::all()).await, Ok(4));
    lease.revoke().await.expect("committed");
    assert_eq!(nodes[2].len().await, Ok(0));

    for value in ["1".to_owned(), "large".repeat(20_000)] {
        nodes[0].set_with("used", value, LONG_TIMEOUT).await.expect("committed");
        let used = nodes[1].get_and_expire("used", Expiry::Never).await;
        assert_eq!(used, nodes[2].get_with("used", Read::Linearizable).await);
    }
    let view = nodes[2].view_with(Read::Linearizable).await.expect("all keys");
    assert_eq!((view.len(), view.expires_in(b"used")), (1, None));
    assert_eq!(nodes[1].get_and_expire("none", LONG_TIMEOUT).await, Ok(None));
    end_all(&nodes).await;
}

pub(super) async fn leases(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let lease = nodes[0].lease(TTL).await.expect("granted");
    nodes[1].set_with("a", "1", lease.id()).await.expect("any node can use it");
    assert!(!lease.wait_lost(TTL + TTL / 2).await, "it is renewed");
    assert!(!lease.is_lost() && lease.remaining() <= TTL);
    assert_eq!(value(&nodes[2], "a").await.as_deref(), Some("1"));
    let id = lease.id();
    lease.revoke().await.expect("committed");
    assert_eq!(value(&nodes[2], "a").await, None);
    assert_eq!(refused(nodes[1].set_with("a", "1", id).await), Refusal::LeaseEnded);

    let dropped = nodes[0].lease(TTL).await.expect("granted");
    nodes[0].set_with("b", "1", dropped.id()).await.expect("committed");
    drop(dropped);
    until("it has ended", async || value(&nodes[1], "b").await.is_none()).await;

    let lost = nodes[2].lease(TTL).await.expect("granted");
    nodes[2].set_with("c", "1", lost.id()).await.expect("committed");
    nodes[2].end().await;
    assert!(lost.is_lost() && lost.wait_lost(LONG_TIMEOUT).await);
    until("the others let it end", async || value(&nodes[0], "c").await.is_none()).await;
    assert_eq!(
        refused(nodes[0].lease(Duration::ZERO).await.map(drop)),
        Refusal::BadTtl { given: Duration::ZERO }
    );
    end_all(&nodes).await;
}

pub(super) async fn locks(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let first = nodes[0].lock("jobs", TTL).await.expect("it is free");
    assert!(nodes[1].try_lock("jobs", TTL).await.expect("an answer").is_none());
    assert!(
        nodes[1]
            .lock_timeout("jobs", TTL, Duration::from_millis(50))
            .await
            .expect("an answer")
            .is_none()
    );
    let other = nodes[1].try_lock("jobs/1", TTL).await.expect("an answer").expect("another lock");
    let keys = async || nodes[0].view_with(Read::Linearizable).await.expect("all keys");
    let queue = async || keys().await.range(&KeyRange::prefix("lock/4/")).count();
    // A call that gives up does not wait until its place is deleted.
    until("only the holder is in the queue", async || queue().await == 1).await;
    let mut tokens = vec![first.token()];
    thread::scope(|scope| {
        let mut waiting = Vec::new();
        for node in &nodes[1..] {
            // Each thread releases the lock itself, so that a wrong order fails and does not hang.
            waiting.push(scope.spawn(|| {
                wait(async {
                    let lock = node.lock("jobs", TTL).await.expect("it waits its turn");
                    nodes[0].set_with("holder", "1", lock.lease()).await.expect("committed");
                    lock.token()
                })
            }));
            wait(until("it waits", async || queue().await == 1 + waiting.len()));
        }
        assert!(!first.is_lost() && !wait(first.wait_lost(Duration::ZERO)));
        wait(first.unlock()).expect("committed");
        tokens.extend(waiting.into_iter().map(|holder| holder.join().expect("no panic")));
    });
    assert!(tokens.is_sorted() && tokens.len() == 3, "{tokens:?}");
    until("all have released it", async || value(&nodes[0], "holder").await.is_none()).await;
    until("the queue is empty", async || queue().await == 0).await;
    assert!(nodes[2].try_lock("jobs", TTL).await.expect("an answer").is_some());
    drop(other);

    a_deleted_key_is_a_lost_lock(fixture, &nodes).await;

    // Without the others, a node cannot renew its lease. Its program gets to know that.
    let released = nodes[0].lock("released", TTL).await.expect("it is free");
    let lost = nodes[0].lock("lost", TTL).await.expect("it is free");
    released.unlock().await.expect("it was held");
    end_all(&nodes[1..]).await;
    assert!(lost.wait_lost(LONG_TIMEOUT).await && lost.is_lost());
    assert_eq!(refused(lost.unlock().await), Refusal::LeaseEnded);
    end_all(&nodes).await;
}

/// No lease is renewed during the case, so only the deletion can tell the holder.
async fn a_deleted_key_is_a_lost_lock(fixture: &Fixture<'_>, nodes: &[Node]) {
    let here = nodes[0].lock("here", LONG_TIMEOUT * 10).await.expect("it is free");
    force_unlock(&nodes[0], "here", &here).await;
    assert!(here.is_lost(), "the node knows it before it answers");
    let there = nodes[0]
        .campaign("there", LONG_TIMEOUT * 10)
        .next()
        .await
        .expect("the node runs")
        .expect("elected");
    force_unlock(&nodes[1], "there", &there).await;
    assert!(there.wait_lost(LONG_TIMEOUT).await && there.is_lost());
    assert_eq!(refused(there.unlock().await), Refusal::LeaseEnded);

    // This node has room for one watch.
    let node = fixture.alone_with(|config| config.limits.max_reads = 1).await;
    let kept = node.lock("kept", LONG_TIMEOUT * 10).await.expect("it is free");
    let lost = node.lock("lost", LONG_TIMEOUT * 10).await.expect("it is free");
    force_unlock(&node, "lost", &lost).await;
    assert!(lost.wait_lost(LONG_TIMEOUT).await && !kept.is_lost());
    node.end().await;
}

pub(super) async fn elections(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let mut first = nodes[0].campaign("cleanup", TTL);
    let leads = first.next().await.expect("the node runs").expect("elected");
    thread::scope(|scope| {
        let next = scope.spawn(|| {
            wait(async {
                nodes[1]
                    .campaign("cleanup", TTL)
                    .next()
                    .await
                    .expect("the node runs")
                    .expect("elected")
            })
        });
        wait(until("there is another candidate", async || nodes[0].len().await == Ok(2)));
        let token = leads.token();
        drop(leads);
        assert!(next.join().expect("no panic").token() > token);
    });
    nodes[0].end().await;
    assert!(first.next().await.is_none(), "its node has ended");
    end_all(&nodes).await;
}
