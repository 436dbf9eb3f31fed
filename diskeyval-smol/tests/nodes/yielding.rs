//! Loops that only log their errors let other tasks run.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use diskeyval_smol::{
    AnyStore, Client, ClientConfig, Cluster, Command, Config, Error, Expect, KeyRange, Node, Op,
    Read, Refusal,
};
use smol::block_on;
use smol::future::{or, poll_once};

use crate::common::AGES;

/// Asserts of each call that a loop of it yields, and that a loop goes on after that.
macro_rules! assert_yield {
    ($($call:expr;)*) => { $({
        let mut calls = pin!(async {
            for _ in 0..200 {
                _ = $call.await;
            }
        });
        assert!(poll_once(&mut calls).await.is_none(), "{} never yields", stringify!($call));
        calls.await;
    })* };
}

async fn check_calls_with_mistakes(store: &AnyStore) {
    let reversed = || KeyRange::between("b", "a");
    // JSON has no such keys.
    let (typed, bad) = (store.typed_json(), BTreeMap::from([((1, 2), 3)]));
    assert!(typed.set("k", &bad).await.is_err());
    assert_yield! {
        store.scan(reversed(), Read::Local);
        store.count(reversed());
        store.watch(reversed());
        typed.set("k", &bad);
        typed.set_with("k", &bad, AGES);
        typed.append("feed/", &bad);
        typed.compare_and_set("k", Some(&bad), &bad);
        typed.compare_and_set_with("k", Expect::Absent, &bad);
        typed.compare_and_delete("k", &bad);
        store.transaction(|_| Err::<(), _>(Error::from(Refusal::Stopped)));
    }
}

async fn check_calls_after_the_end(store: &AnyStore) {
    let mut mirror = store.mirror("k").await.expect("read");
    let mut other_mirror = mirror.clone();
    let mut holder = store.watch_holder("free").await.expect("read");
    let mut watcher = store.watch(KeyRange::one("k")).await.expect("read");
    let mut campaign = store.campaign("free", AGES);
    let lease = store.lease(AGES).await.expect("granted");
    store.end().await;
    assert!(mirror.changed().await.is_err() && other_mirror.changed().await.is_err());
    assert!(watcher.next().await.is_none());
    assert_yield! {
        store.get("k");
        store.get_with("k", Read::Local);
        store.view();
        store.scan(KeyRange::all(), Read::Linearizable);
        store.set("k", "v");
        store.batch([Op::delete("k")]);
        store.submit(Command::delete("k"));
        async { store.submit(Command::delete("k")).wait_timeout(AGES).await };
        store.update("k", |_| "v");
        store.transaction(|tx| tx.get("k"));
        store.lease(AGES);
        store.lock("l", AGES);
        store.try_lock("l", AGES);
        store.lock_timeout("l", AGES, AGES);
        store.register("k", "v", AGES);
        store.watch_prefix("k");
        store.mirror("k");
        store.wait_serving(AGES);
        store.readiness();
        store.prometheus();
        store.ended();
        lease.lost();
        mirror.changed();
        or(mirror.changed(), other_mirror.changed());
        holder.changed();
        watcher.next();
        watcher.next_timeout(AGES);
        campaign.next();
    }
}

#[test]
fn loops_of_failing_calls_yield_at_nodes_and_clients() {
    block_on(async {
        let cluster = Cluster::dev(1).await.expect("a node");
        let node = cluster.node(0);
        let mut events = node.events().expect("room");
        let client = cluster.client().await.expect("a client");
        for store in [AnyStore::from(client), node.clone().into()] {
            let store = store.with_timeout(AGES);
            store.wait_serving(AGES).await.expect("it serves");
            Box::pin(check_calls_with_mistakes(&store)).await;
            Box::pin(check_calls_after_the_end(&store)).await;
        }
        while events.next().await.is_some() {}
        assert_yield! {
            events.next();
            events.next_timeout(Duration::ZERO);
            node.wait_leader(AGES);
            node.wait_ready(AGES);
            node.backup(Read::Local);
            node.init();
            Node::start(Config::new("n1").expect("a good name").join());
            Client::connect(ClientConfig::new("web").expect("a good name"));
        }
    });
}
