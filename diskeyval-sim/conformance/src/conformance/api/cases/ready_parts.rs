//! Transactions, mirrors, holders, and stores by configuration.

use std::assert_matches;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use diskeyval_core::host::certs::Authority;
use diskeyval_core::host::{StoreConfig, wait};
use diskeyval_core::{ClientConfig, Config, Error, Op, Refusal};

use super::super::fixture::{
    Cluster, Fixture, NAMES, each, end_all, force_unlock, free, port_of, refused, until, value,
};
use super::super::{LONG_TIMEOUT, Node, Parcel, Parcels, Store};

/// Three nodes that take batches.
pub(super) async fn cluster<'p>(fixture: &Fixture<'p>) -> Cluster<'p> {
    let patient = |mut config: Config| {
        config.proposal_timeout = LONG_TIMEOUT;
        config
    };
    let cluster = fixture.dev(patient);
    until("the cluster takes batches", async || {
        cluster.nodes[0].batch(Op::delete("first")).await.is_ok()
    })
    .await;
    cluster
}

/// Stands for an error of the program.
const DENIED: Error = Error::Refused(Refusal::ReversedRange);

/// Moves a key while another node changes it, and writes nothing after an error.
async fn move_a_key<K>(store: &Store<K>, node: &Node, other: &Node) {
    _ = node.batch([Op::set("from", "abc"), Op::delete("to")]).await.expect("committed");
    let mut is_disturbed = false;
    let moved = store
        .transaction(|tx| {
            let from = tx.get("from")?.expect("present");
            let to = tx.get("to")?;
            if !std::mem::replace(&mut is_disturbed, true) {
                wait(other.set("from", "abcd")).expect("committed");
            }
            tx.delete("from");
            tx.set("to", from.clone());
            assert_eq!((to, tx.get("from")?, tx.get("to")?), (None, None, Some(from.clone())));
            Ok::<_, Error>(from.len())
        })
        .await;
    assert_eq!(
        (moved, value(node, "from").await, value(node, "to").await.as_deref()),
        (Ok(4), None, Some("abcd"))
    );
    let with = async |expiry: Duration, result: Result<(), Error>| {
        store
            .transaction(|tx| {
                tx.set_with("to", "other", expiry);
                result.clone()
            })
            .await
    };
    assert_eq!(with(LONG_TIMEOUT, Err(DENIED)).await, Err(DENIED));
    assert_matches!(refused(with(Duration::ZERO, Ok(())).await), Refusal::BadTtl { .. });
    assert_eq!(store.transaction(|tx| tx.get("to")).await, Ok(Some("abcd".into())));
}

pub(super) async fn transactions(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture).await;
    let node = cluster.nodes[1].clone();
    let client = cluster.client();
    move_a_key(&node, &node, &cluster.nodes[2]).await;
    move_a_key(&client, &node, &cluster.nodes[2]).await;

    let take_seat = |taken: Option<&[u8]>| match taken.unwrap_or_default() {
        taken if taken.len() < 2 => Ok(([taken, b"x"].concat(), taken.len() + 1)),
        _ => Err(DENIED),
    };
    assert_eq!(
        (node.try_update("seats", take_seat).await, client.try_update("seats", take_seat).await),
        (Ok(1), Ok(2))
    );
    assert_eq!(
        (node.try_update("seats", take_seat).await, value(&node, "seats").await.as_deref()),
        (Err(DENIED), Some("xx"))
    );

    let parcel = |number| Parcel { number, ..Parcel::default() };
    let parcels = node.parcels();
    node.transaction(|tx| parcels.set_in(tx, "parcel", &parcel(7))).await.expect("committed");
    let double =
        |old: Option<Parcel>| Ok::<_, Error>((parcel(old.map_or(0, |old| old.number) * 2), 1));
    assert_eq!(node.parcels().try_update("parcel", double).await, Ok(1));
    assert_eq!(node.transaction(|tx| parcels.get_in(tx, "parcel")).await, Ok(Some(parcel(14))));
    assert_eq!(node.parcels().get_and_expire("parcel", LONG_TIMEOUT).await, Ok(Some(parcel(14))));
    assert_matches!(
        refused(node.transaction(|tx| parcels.get_in(tx, "seats")).await),
        Refusal::Codec { .. }
    );
    client.end().await;
    end_all(&cluster.nodes).await;
}

pub(super) async fn many_updates_of_one_key(fixture: &Fixture<'_>) {
    const THREADS: usize = 50;
    let cluster = cluster(fixture).await;
    let node = cluster.nodes[0].clone();
    let calls = AtomicUsize::new(0);
    let before = node.metrics().proposals_committed;
    thread::scope(|scope| {
        for _ in 0..THREADS {
            let (node, calls) = (&node, &calls);
            let append = move |old: Option<&[u8]>| {
                calls.fetch_add(1, Ordering::Relaxed);
                [old.unwrap_or_default(), b"x"].concat()
            };
            scope.spawn(move || wait(async { node.update("k", append).await.expect("committed") }));
        }
    });
    assert_eq!(value(&node, "k").await.map(|value| value.len()), Some(THREADS));
    // Each caller runs its function on its first read, and again in its turn.
    let (entries, calls) =
        (node.metrics().proposals_committed - before, calls.load(Ordering::Relaxed));
    assert!(
        entries <= 2 * THREADS as u64 && calls <= 2 * THREADS,
        "{entries} entries, {calls} calls"
    );
    end_all(&cluster.nodes).await;
}

pub(super) async fn mirrors(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture).await;
    let node = &cluster.nodes[0];
    let client = cluster.client();
    let write = async |nth: u32| {
        let ops = ["flags/a", "flags/b", "other"].map(|key| Op::set(key, nth.to_string()));
        node.batch(ops).await.expect("committed").revision
    };
    write(0).await;
    let mut mirrors =
        [node.mirror("flags/").await.expect("read"), client.mirror("flags/").await.expect("read")];
    drop(client);
    let first = mirrors[0].view();
    let last = each(1..=50, write).await.into_iter().max().expect("it has written");
    for mirror in &mut mirrors {
        loop {
            let view = mirror.changed().await.expect("it runs");
            assert!(
                view.len() == 2 && view.get("flags/a") == view.get("flags/b"),
                "a part of a batch"
            );
            if view.revision() >= last {
                break;
            }
        }
        assert_eq!((mirror.get("flags/a"), mirror.get("other")), (Ok(Some("50".into())), Ok(None)));
        let mut oldest = Duration::ZERO;
        until("the mirror makes sure that it is fresh", async || {
            std::mem::replace(&mut oldest, mirror.age()) > oldest
        })
        .await;
    }
    assert_eq!(first.get("flags/a"), Ok(Some(&"0".into())), "a view stays as it was");

    node.parcels().set("flags/c", &Parcel::default()).await.expect("committed");
    let mut typed = node.parcels().mirror("flags/").await.expect("read");
    assert_eq!(typed.get("flags/c"), Ok(Some(Parcel::default())));
    assert_matches!(refused(typed.get("flags/a")), Refusal::Codec { .. });
    node.delete("flags/a").await.expect("committed");
    let view = typed.changed().await.expect("it runs");
    assert!(
        view.iter()
            .map(|(key, value)| (&key[..], value.is_ok()))
            .eq([(&b"flags/b"[..], false), (b"flags/c", true)])
    );
    end_all(&cluster.nodes).await;
    assert_eq!(refused(typed.changed().await), Refusal::Stopped);
    assert_eq!(typed.get("flags/c"), Ok(Some(Parcel::default())));
}

pub(super) async fn holders(fixture: &Fixture<'_>) {
    let cluster = cluster(fixture).await;
    let node = &cluster.nodes[0];
    let client = || cluster.client();
    // Each of these is all that is left of its client.
    let mut watchers = [
        node.watch_holder("job").await.expect("read"),
        client().watch_holder("job").await.expect("read"),
    ];
    let mut keys = client().watch_prefix("k").await.expect("read");
    assert_eq!((node.holder("job").await, watchers[0].current()), (Ok(None), None));
    let lock = client().lock("job", LONG_TIMEOUT).await.expect("it is free");
    let holder = client().holder("job").await.expect("read").expect("it is held");
    assert_eq!((holder.name.as_str(), holder.token), (client().id().as_str(), lock.token()));
    for watcher in &mut watchers {
        assert_eq!(
            (watcher.changed().await, watcher.current()),
            (Ok(Some(holder.clone())), Some(holder.clone()))
        );
    }
    node.set("k", "v").await.expect("committed");
    assert!(keys.next().await.is_some() && !lock.is_lost());

    force_unlock(node, "job", &lock).await;
    lock.lost().await;
    for watcher in &mut watchers {
        assert_eq!(watcher.changed().await, Ok(None));
    }
    let lease = node.lease(LONG_TIMEOUT).await.expect("granted");
    end_all(&cluster.nodes).await;
    lease.lost().await;
}

pub(super) async fn a_node_or_a_client(fixture: &Fixture<'_>) {
    let open = |config: StoreConfig| fixture.product.open(config).expect("it starts");
    let node = open(fixture.config("n1").into()).expect("a node");
    node.with_timeout(LONG_TIMEOUT).set("k", "v").await.expect("committed");
    node.end().await;

    let authority = Authority::new("clients").expect("an authority");
    let issued = authority.issue_client("web").expect("a certificate");
    let (key, ca, port) = (&issued.key_pem, authority.cert_pem(), free());
    let nodes = [format!("127.0.0.1:{}", port_of(&port))];
    let tls = serde_json::json!({"cert": issued.cert_pem, "key": key, "ca": ca});
    let json = serde_json::json!({"client": {"name": "web", "nodes": nodes, "tls": tls}});
    let config: StoreConfig = serde_json::from_value(json).expect("a configuration");
    assert_matches!(&config, StoreConfig::Client(ClientConfig { name, .. }) if name == "web");
    assert!(open(config).is_none());

    let listeners = NAMES.map(|name| (name, free()));
    let members = listeners
        .each_ref()
        .map(|(name, listener)| (*name, format!("127.0.0.1:{}", port_of(listener))));
    let nodes = listeners.map(|(name, listener)| {
        fixture.start_on(
            listener,
            fixture.config(name).members(members.clone()).expect("it is listed"),
        )
    });
    nodes[0].with_timeout(LONG_TIMEOUT).set("k", "v").await.expect("committed");
    assert!(nodes.iter().all(|node| node.peers().len() == 2));
    end_all(&nodes).await;
}
