//! Transactions, mirrors, holders, and stores by configuration.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::certs::Authority;
use diskeyval_core::host::{StoreConfig, Transaction};
use diskeyval_core::{ClientConfig, Config, Error, Op, Refusal};

use super::super::AGES;
use super::super::calls::{Body, Change, Cluster, Parcel, TryChange, TryParcelChange, called};
use super::super::fixture::{Fixture, NAMES, end_all, free, port_of, refused, until, value};

/// Three nodes that take batches.
pub(super) fn cluster(fixture: &Fixture<'_>) -> Cluster {
    let patient = |mut config: Config| {
        config.proposal_timeout = AGES;
        config
    };
    let cluster = fixture.dev_with(3, patient).expect("three nodes");
    until("the cluster takes batches", || cluster.node(0usize).batch(Op::delete("first")).is_ok());
    cluster
}

fn body(body: impl FnMut(&mut Transaction) -> Result<usize, Error> + 'static) -> Body {
    Box::new(body)
}

/// Stands for an error of the program.
const DENIED: Error = Error::Refused(Refusal::ReversedRange);

pub(super) fn transactions(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture);
    let (node, client) = (cluster.node(1usize), cluster.client().expect("a client"));
    let transactions: [&dyn Fn(Body) -> Result<usize, Error>; 2] =
        [&|body| node.transaction(body), &|body| client.transaction(body)];
    for transaction in transactions {
        _ = node.batch([Op::set("from", "abc"), Op::delete("to")]).expect("committed");
        let (other, mut is_disturbed) = (cluster.node(2usize), false);
        let moved = transaction(body(move |tx| {
            let (from, to) = (tx.get("from")?.expect("present"), tx.get("to")?);
            if !std::mem::replace(&mut is_disturbed, true) {
                thread::scope(|scope| scope.spawn(|| other.set("from", "abcd").expect("committed")).join())
                    .expect("no panic");
            }
            tx.delete("from");
            tx.set("to", from.clone());
            assert_eq!((to, tx.get("from")?, tx.get("to")?), (None, None, Some(from.clone())));
            Ok(from.len())
        }));
        assert_eq!((moved, value(&node, "from"), value(&node, "to").as_deref()), (Ok(4), None, Some("abcd")));
        let with = |expiry: Duration, result: Result<usize, Error>| {
            transaction(body(move |tx| {
                tx.set_with("to", "other", expiry);
                result.clone()
            }))
        };
        assert_eq!(with(AGES, Err(DENIED)), Err(DENIED));
        assert!(matches!(refused(with(Duration::ZERO, Ok(0))), Refusal::BadTtl { .. }));
        assert_eq!(transaction(body(|tx| Ok(tx.get("to")?.map_or(0, |found| found.len())))), Ok(4));
    }

    let take_seat = || -> TryChange {
        Box::new(|taken| match taken.unwrap_or_default() {
            taken if taken.len() < 2 => Ok(([taken, b"x"].concat().into(), taken.len() + 1)),
            _ => Err(DENIED),
        })
    };
    assert_eq!(
        (node.try_update("seats", take_seat()), client.try_update("seats", take_seat())),
        (Ok(1), Ok(2))
    );
    assert_eq!(
        (node.try_update("seats", take_seat()), value(&node, "seats").as_deref()),
        (Err(DENIED), Some("xx"))
    );

    let parcel = |number| Parcel { number, ..Parcel::default() };
    node.typed_set_in("parcel", parcel(7)).expect("committed");
    let double: TryParcelChange =
        Box::new(move |old| Ok((parcel(old.as_ref().map_or(0, |old| old.number) * 2), 1)));
    assert_eq!(node.typed_try_update("parcel", double), Ok(1));
    assert_eq!(node.typed_get_in("parcel"), Ok(Some(parcel(14))));
    assert_eq!(node.typed_get_and_expire("parcel", AGES), Ok(Some(parcel(14))));
    assert!(matches!(refused(node.typed_get_in("seats")), Refusal::Codec { .. }));
    client.end();
    cluster.end();
}

pub(super) fn many_updates_of_one_key(fixture: &Fixture<'_>) {
    const THREADS: usize = 50;
    let cluster = cluster(fixture);
    let (node, calls) = (cluster.node(0usize), Arc::new(AtomicUsize::new(0)));
    let before = node.metrics().proposals_committed;
    thread::scope(|scope| {
        for _ in 0..THREADS {
            let (node, calls) = (&node, calls.clone());
            let append = move |old: Option<&[u8]>| {
                calls.fetch_add(1, Ordering::Relaxed);
                Bytes::from([old.unwrap_or_default(), b"x"].concat())
            };
            scope.spawn(move || node.update("k", Box::new(append) as Change).expect("committed"));
        }
    });
    assert_eq!(value(&node, "k").map(|value| value.len()), Some(THREADS));
    // Each caller runs its function on its first read, and again in its turn.
    let (entries, calls) = (node.metrics().proposals_committed - before, calls.load(Ordering::Relaxed));
    assert!(entries <= 2 * THREADS as u64 && calls <= 2 * THREADS, "{entries} entries, {calls} calls");
    cluster.end();
}

pub(super) fn mirrors(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture);
    let (node, client) = (cluster.node(0usize), cluster.client().expect("a client"));
    let write = |nth: u32| {
        let ops = ["flags/a", "flags/b", "other"].map(|key| Op::set(key, nth.to_string()));
        node.batch(ops).expect("committed").revision
    };
    write(0);
    let mut mirrors = [node.mirror("flags/").expect("read"), client.mirror("flags/").expect("read")];
    drop(client);
    let first = mirrors[0].view();
    let last = (1..=50).map(write).max().expect("it has written");
    for mirror in &mut mirrors {
        loop {
            let view = mirror.changed().expect("it runs");
            assert!(view.len() == 2 && view.get("flags/a") == view.get("flags/b"), "a part of a batch");
            if view.revision() >= last {
                break;
            }
        }
        assert_eq!((mirror.get("flags/a"), mirror.get("other")), (Ok(Some("50".into())), Ok(None)));
        until("the mirror makes sure that it is fresh", {
            let mut oldest = Duration::ZERO;
            move || std::mem::replace(&mut oldest, mirror.age()) > oldest
        });
    }
    assert_eq!(first.get("flags/a"), Ok(Some(&"0".into())), "a view stays as it was");

    node.typed_set("flags/c", Parcel::default()).expect("committed");
    let mut typed = node.typed_mirror("flags/").expect("read");
    assert_eq!(typed.get("flags/c"), Ok(Some(Parcel::default())));
    assert!(matches!(refused(typed.get("flags/a")), Refusal::Codec { .. }));
    node.delete("flags/a").expect("committed");
    let view = typed.changed().expect("it runs");
    assert!(
        view.iter()
            .map(|(key, value)| (&key[..], value.is_ok()))
            .eq([(&b"flags/b"[..], false), (b"flags/c", true)])
    );
    cluster.end();
    assert_eq!(refused(typed.changed()), Refusal::Stopped);
    assert_eq!(typed.get("flags/c"), Ok(Some(Parcel::default())));
}

pub(super) fn holders(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture);
    let (node, client) = (cluster.node(0usize), || cluster.client().expect("a client"));
    // Each of these is all that is left of its client.
    let mut watchers = [node.watch_holder("job").expect("read"), client().watch_holder("job").expect("read")];
    let mut keys = client().watch_prefix("k").expect("read");
    assert_eq!((node.holder("job"), watchers[0].current()), (Ok(None), None));
    let lock = client().lock("job", AGES).expect("it is free");
    let holder = client().holder("job").expect("read").expect("it is held");
    assert_eq!((holder.name.as_str(), holder.token), (client().id().as_str(), lock.token()));
    for watcher in &mut watchers {
        assert_eq!((watcher.changed(), watcher.current()), (Ok(Some(holder.clone())), Some(holder.clone())));
    }
    node.set("k", "v").expect("committed");
    assert!(keys.next().is_some() && !lock.is_lost());

    node.delete(format!("lock/3/job/{:016x}", lock.lease().0)).expect("committed");
    lock.lost();
    watchers.iter_mut().for_each(|watcher| assert_eq!(watcher.changed(), Ok(None)));
    let lease = node.lease(AGES).expect("granted");
    cluster.end();
    lease.lost();
}

pub(super) fn a_node_or_a_client(fixture: &Fixture<'_>) {
    let open = |config: StoreConfig| {
        ["AnyStore::open", "AnyStore::node"].into_iter().for_each(called);
        fixture.product.open(config).expect("it starts")
    };
    let node = open(fixture.config("n1").into()).expect("a node");
    node.with_timeout(AGES).set("k", "v").expect("committed");
    node.end();

    let authority = Authority::new("clients").expect("an authority");
    let issued = authority.issue_client("web").expect("a certificate");
    let (key, ca, port) = (&issued.key_pem, authority.cert_pem(), free());
    let nodes = [format!("127.0.0.1:{}", port_of(&port))];
    let json = serde_json::json!({"client": {"name": "web", "nodes": nodes, "tls": {"cert": issued.cert_pem, "key": key, "ca": ca}}});
    let config: StoreConfig = serde_json::from_value(json).expect("a configuration");
    assert!(matches!(&config, StoreConfig::Client(ClientConfig { name, .. }) if name == "web"));
    assert!(open(config).is_none());

    let listeners = NAMES.map(|name| (name, free()));
    let members =
        listeners.each_ref().map(|(name, listener)| (*name, format!("127.0.0.1:{}", port_of(listener))));
    let nodes = listeners.map(|(name, listener)| {
        fixture.start_on(listener, fixture.config(name).members(members.clone()).expect("it is listed"))
    });
    nodes[0].with_timeout(AGES).set("k", "v").expect("committed");
    assert!(nodes.iter().all(|node| node.peers().len() == 2));
    end_all(&nodes);
}
