//! Keys that expire, leases and locks.

use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::{Expect, Expiry, KeyRange, Op, Read, Refusal};

use super::super::AGES;
use super::super::calls::{Change, Node, Parcel, ParcelChange};
use super::super::fixture::{Fixture, end_all, refused, until, value};

/// So short that a test can wait for it, and long enough for a busy machine to renew it.
const TTL: Duration = Duration::from_secs(2);

pub(super) fn keys_that_expire(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    // On a busy machine, the key may expire between these two calls.
    let is_persisted = |ttl: &Duration| {
        nodes[0].set_with("persisted", "1", *ttl).expect("committed");
        nodes[1].expire("persisted", Expiry::Never).expect("committed")
    };
    let ttl = [Duration::from_millis(300), TTL, TTL * 5].into_iter().find(is_persisted).expect("it is there");
    nodes[0].set_with("kept", "1", ttl).expect("committed");
    nodes[1].set("kept", "2").expect("committed");
    nodes[0].typed_set_with("parcel", Parcel::default(), TTL * 1000).expect("committed");
    let asked = Instant::now();
    nodes[0].set_with("session", "ann", ttl).expect("committed");
    assert_eq!(nodes[1].expire("nothing", ttl), Ok(false));
    until("it is gone", || value(&nodes[2], "session").is_none());
    assert!(asked.elapsed() >= ttl, "it is gone too early");
    let view = nodes[2].view_with(Read::Linearizable).expect("all keys");
    assert_eq!((view.len(), view.expires_in(b"kept"), view.expires_in(b"persisted")), (3, None, None));
    assert!(view.expires_in(b"parcel").is_some_and(|left| left > TTL));
    assert!(matches!(refused(nodes[0].set_with("k", "v", Duration::ZERO)), Refusal::BadBatch { .. }));
    end_all(&nodes);
}

/// A session that is changed or used ends with its lease all the same.
pub(super) fn changed_keys_expire(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    let lease = nodes[0].lease(AGES).expect("granted");
    for key in ["updated", "swapped", "typed", "used"] {
        nodes[0].typed_set_with(key, Parcel::default(), lease.id()).expect("committed");
    }
    nodes[1].update("updated", Box::new(|_: Option<&[u8]>| "2".into()) as Change).expect("committed");
    let before = nodes[1].get_with("swapped", Read::Linearizable).expect("read").expect("it is there");
    let swap = nodes[1].compare_and_set("swapped", Expect::Revision(before.revision), "2");
    assert!(swap.expect("committed").swapped());
    let change = |found: Option<Parcel>| found.expect("it is there");
    nodes[1].typed_update("typed", Box::new(change) as ParcelChange).expect("committed");
    assert_eq!(nodes[1].count(KeyRange::all()), Ok(4));
    lease.revoke().expect("committed");
    assert_eq!(nodes[2].len(), Ok(0));

    for value in ["1".to_owned(), "large".repeat(20_000)] {
        nodes[0].set_with("used", value, AGES).expect("committed");
        let used = nodes[1].get_and_expire("used", Expiry::Never);
        assert_eq!(used, nodes[2].get_with("used", Read::Linearizable));
    }
    let view = nodes[2].view_with(Read::Linearizable).expect("all keys");
    assert_eq!((view.len(), view.expires_in(b"used")), (1, None));
    assert_eq!(nodes[1].get_and_expire("none", AGES), Ok(None));
    end_all(&nodes);
}

pub(super) fn leases(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    let lease = nodes[0].lease(TTL).expect("granted");
    nodes[1].set_with("a", "1", lease.id()).expect("any node can use it");
    assert!(!lease.wait_lost(TTL + TTL / 2), "it is renewed");
    assert!(!lease.is_lost() && lease.remaining() <= TTL);
    assert_eq!(value(&nodes[2], "a").as_deref(), Some("1"));
    let id = lease.id();
    lease.revoke().expect("committed");
    assert_eq!(value(&nodes[2], "a"), None);
    assert_eq!(refused(nodes[1].set_with("a", "1", id)), Refusal::LeaseEnded);

    let dropped = nodes[0].lease(TTL).expect("granted");
    nodes[0].set_with("b", "1", dropped.id()).expect("committed");
    drop(dropped);
    until("it has ended", || value(&nodes[1], "b").is_none());

    let lost = nodes[2].lease(TTL).expect("granted");
    nodes[2].set_with("c", "1", lost.id()).expect("committed");
    nodes[2].end();
    assert!(lost.is_lost() && lost.wait_lost(AGES));
    until("the others let it end", || value(&nodes[0], "c").is_none());
    assert_eq!(refused(nodes[0].lease(Duration::ZERO).map(drop)), Refusal::BadTtl { given: Duration::ZERO });
    end_all(&nodes);
}

pub(super) fn locks(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    let first = nodes[0].lock("jobs", TTL).expect("it is free");
    assert!(nodes[1].try_lock("jobs", TTL).expect("an answer").is_none());
    assert!(nodes[1].lock_timeout("jobs", TTL, Duration::from_millis(50)).expect("an answer").is_none());
    let other = nodes[1].try_lock("jobs/1", TTL).expect("an answer").expect("another lock");
    let keys = || nodes[0].view_with(Read::Linearizable).expect("all keys");
    let queue = || keys().range(&KeyRange::prefix("lock/4/")).count();
    // A call that gives up does not wait until its place is deleted.
    until("only the holder is in the queue", || queue() == 1);
    let mut tokens = vec![first.token()];
    thread::scope(|scope| {
        let mut waiting = Vec::new();
        for node in &nodes[1..] {
            // Each thread releases the lock itself, so that a wrong order fails and does not hang.
            waiting.push(scope.spawn(|| {
                let lock = node.lock("jobs", TTL).expect("it waits its turn");
                nodes[0].set_with("holder", "1", lock.lease()).expect("committed");
                lock.token()
            }));
            until("it waits", || queue() == 1 + waiting.len());
        }
        assert!(!first.is_lost() && !first.wait_lost(Duration::ZERO));
        first.unlock().expect("committed");
        tokens.extend(waiting.into_iter().map(|holder| holder.join().expect("no panic")));
    });
    assert!(tokens.is_sorted() && tokens.len() == 3, "{tokens:?}");
    until("all have released it", || value(&nodes[0], "holder").is_none());
    until("the queue is empty", || queue() == 0);
    assert!(nodes[2].try_lock("jobs", TTL).expect("an answer").is_some());
    drop(other);

    a_deleted_key_is_a_lost_lock(fixture, &nodes);

    // Without the others, a node cannot renew its lease. Its program gets to know that.
    let [released, lost] = ["released", "lost"].map(|name| nodes[0].lock(name, TTL).expect("it is free"));
    released.unlock().expect("it was held");
    nodes[1..].iter().for_each(|node| node.end());
    assert!(lost.wait_lost(AGES) && lost.is_lost());
    assert_eq!(refused(lost.unlock()), Refusal::LeaseEnded);
    end_all(&nodes);
}

/// The leases outlive the case, so only the deletion can tell the holder.
fn a_deleted_key_is_a_lost_lock(fixture: &Fixture<'_>, nodes: &[Node]) {
    let delete = |by: &Node, queue: &'static str| {
        let page = by.scan(KeyRange::prefix(queue), Read::Linearizable).expect("read");
        assert!(by.batch(Op::delete(page.pairs[0].0.clone())).expect("committed").applied);
    };
    let here = nodes[0].lock("here", AGES * 10).expect("it is free");
    delete(&nodes[0], "lock/4/here/");
    assert!(here.is_lost(), "the node knows it before it answers");
    let there = nodes[0].campaign("there", AGES * 10)().expect("the node runs").expect("elected");
    delete(&nodes[1], "lock/5/there/");
    assert!(there.wait_lost(AGES) && there.is_lost());
    assert_eq!(refused(there.unlock()), Refusal::LeaseEnded);

    // This node has room for one watch.
    let node = fixture.alone_with(|config| config.limits.max_reads = 1);
    let [kept, lost] = ["kept", "lost"].map(|name| node.lock(name, AGES * 10).expect("it is free"));
    delete(&node, "lock/4/lost/");
    assert!(lost.wait_lost(AGES) && !kept.is_lost());
    node.end();
}

pub(super) fn elections(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    let mut first = nodes[0].campaign("cleanup", TTL);
    let leads = first().expect("the node runs").expect("elected");
    thread::scope(|scope| {
        let next =
            scope.spawn(|| nodes[1].campaign("cleanup", TTL)().expect("the node runs").expect("elected"));
        until("there is another candidate", || nodes[0].len() == Ok(2));
        let token = leads.token();
        drop(leads);
        assert!(next.join().expect("no panic").token() > token);
    });
    nodes[0].end();
    assert!(first().is_none(), "its node has ended");
    end_all(&nodes);
}
