//! Scans, watches and backups.

use std::assert_matches;
use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::{
    BackupError, TypedUpdate, Watch, WatchEvent, Watcher, read_backup, restore, save_backup, wait,
};
use diskeyval_core::{Discovery, Error, Expiry, KeyRange, Position, Read, Refusal, Scan, Update};

use super::super::fixture::{Fixture, each, end_all, id, refused, set, until};
use super::super::{LONG_TIMEOUT, Node, Parcel, Parcels};
use crate::processes::free_address;

/// Returns the next `n` updates.
async fn updates(watcher: &mut Watcher, n: usize) -> Vec<Update> {
    each(0..n, async |_| {
        match watcher.next_timeout(LONG_TIMEOUT).await.expect("an update in time") {
            WatchEvent::Update(update) => update,
            other => panic!("no update: {other:?}"),
        }
    })
    .await
}

async fn gap(watcher: &mut Watcher) -> Position {
    match watcher.next_timeout(LONG_TIMEOUT).await.expect("a gap in time") {
        WatchEvent::Gap { to } => to,
        other => panic!("no gap: {other:?}"),
    }
}

pub(super) async fn scans(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    assert!(nodes[0].is_empty().await.expect("read"));
    let pending: Vec<_> =
        (0..2500).map(|n| nodes[n % 3].submit(set(format!("k{n:04}"), "v"))).collect();
    for write in pending {
        write.await.expect("committed");
    }
    nodes[0].set("other", "v").await.expect("committed");
    for node in &nodes {
        assert_eq!(node.len().await, Ok(2501), "linearizable on every node");
        assert_eq!((node.exists("k0007").await, node.exists("k").await), (Ok(true), Ok(false)));
    }
    let mut next = Some(Scan::from(KeyRange::prefix("k")).reversed());
    let mut found = Vec::new();
    while let Some(scan) = next {
        let page = nodes[1].scan(scan, Read::Linearizable).await.expect("read");
        found.extend(page.pairs.into_iter().map(|(key, _)| key));
        next = page.next;
        // The next page is of the same revision.
        nodes[1].delete(found[0].clone()).await.expect("committed");
        nodes[1].delete("k0000").await.expect("committed");
    }
    let expected = (0..2500).rev().map(|n| Bytes::from(format!("k{n:04}")));
    assert!(found.into_iter().eq(expected), "each key once, in descending order");
    let reversed = nodes[0].scan(KeyRange::between("b", "a"), Read::Local).await.map(drop);
    assert_eq!(refused(reversed), Refusal::ReversedRange);
    assert_eq!(
        refused(nodes[0].watch(KeyRange::between("b", "a")).await.map(drop)),
        Refusal::ReversedRange
    );
    let view = nodes[2].view_with(Read::Linearizable).await.expect("read");
    assert_eq!(view.range(&KeyRange::between("k0001", "k0003")).count(), 2);
    end_all(&nodes).await;
}

pub(super) async fn each_update_once(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let mut watcher = nodes[0].watch(KeyRange::prefix("k")).await.expect("it runs");
    let mut one = nodes[1].watch(KeyRange::one("k7")).await.expect("it runs");
    assert_eq!(watcher.try_next(), None);
    let mut expected = BTreeMap::new();
    for n in 0..60 {
        let key = format!("k{}", n % 10);
        let revision =
            nodes[n % 3].set(key.clone(), n.to_string()).await.expect("committed").revision;
        expected.insert(revision, (key, n.to_string()));
        nodes[n % 3].set("other", n.to_string()).await.expect("committed");
        if n == 30 {
            nodes[0].transfer_leadership(None, LONG_TIMEOUT).await.expect("another leads");
        }
    }
    let told = |updates: Vec<Update>| -> Vec<(u64, (String, String))> {
        let text = |bytes: Bytes| String::from_utf8(bytes.into()).expect("text");
        let told = updates.into_iter().map(|update| (update.revision, (update.key, update.value)));
        told.map(|(at, (key, value))| (at, (text(key), text(value.expect("a value"))))).collect()
    };
    // It stops in the middle, and continues at another node.
    let mut found = told(updates(&mut watcher, 25).await);
    let position: Position = watcher.position().to_string().parse().expect("a position");
    drop(watcher);
    let mut watcher =
        nodes[2].watch(Watch::from(KeyRange::prefix("k")).after(position)).await.expect("it runs");
    found.append(&mut told(updates(&mut watcher, 35).await));
    assert!(found.into_iter().eq(expected.clone()), "each update once and in order");
    let of_one = expected.into_iter().filter(|(_, (key, _))| key == "k7");
    assert!(told(updates(&mut one, 6).await).into_iter().eq(of_one));
    let removed = nodes[1].delete("k7").await.expect("committed").revision;
    let update = one.next().await.expect("it runs");
    assert_matches!(&update, WatchEvent::Update(update)
        if update.revision == removed && update.value.is_none() && update.previous.is_some());
    assert_eq!(one.end(), None);
    end_all(&nodes).await;
    assert!(one.next().await.is_none() && one.is_over(), "the watch ends with the node");
    assert_eq!(one.end(), Some(&Refusal::Stopped.into()));
}

pub(super) async fn gaps(fixture: &Fixture<'_>) {
    let node = fixture.alone_with(|config| config.limits.history_bytes = 2000).await;
    let first = node.set("k1", "v").await.expect("committed").revision;
    let mut quiet = node.watch(KeyRange::one("quiet")).await.expect("it runs");
    assert_eq!(quiet.try_next(), None);
    let mut present = node.watch_prefix("k").await.expect("it runs");
    assert_eq!(updates(&mut present, 1).await[0].revision, first);
    for n in 0..100 {
        node.set("k2", n.to_string()).await.expect("committed");
    }
    // What is too old is one gap, and the watch continues after it.
    let mut late = node.watch(Watch::from(KeyRange::all()).after(first)).await.expect("it runs");
    let to = gap(&mut late).await;
    let last = node.set("k3", "v").await.expect("committed").revision;
    assert!(to.revision() >= last - 1 && updates(&mut late, 1).await[0].revision == last);
    // One that keeps a copy gets all keys again.
    gap(&mut present).await;
    let again = updates(&mut present, 2).await;
    assert!(!present.is_complete());
    let again = [again, updates(&mut present, 1).await].concat();
    assert!(present.is_complete());
    assert!(again.iter().map(|update| &update.key[..]).eq([&b"k1"[..], b"k2", b"k3"]));
    // A key without updates is no gap, however many others there were.
    let revision = node.set("quiet", "v").await.expect("committed").revision;
    assert_eq!(updates(&mut quiet, 1).await[0].revision, revision);
    // A position of another cluster is a gap, not silence.
    let another = fixture.alone(fixture.config("n2")).await;
    let watch = Watch::from(KeyRange::all()).after(quiet.position());
    gap(&mut another.watch(watch).await.expect("it runs")).await;
    end_all(&[node, another]).await;
}

pub(super) async fn many_watches(fixture: &Fixture<'_>) {
    const WATCHES: u32 = 10_000;
    let node = fixture
        .alone_with(|config| {
            // A tenth of them can wait at a time. The others are refused, and ask again.
            config.limits.max_reads = 1000;
            config.limits.history_bytes = 8 << 20;
            config.limits.max_writes = 1 << 14;
        })
        .await;
    let key = |number: u32| format!("k{number}");
    let mut watchers: Vec<Watcher> = each(0..WATCHES, async |number| {
        node.watch(KeyRange::one(key(number))).await.expect("it runs")
    })
    .await;
    let mut idle = node.watch(KeyRange::all()).await.expect("it runs");
    for watcher in watchers.iter_mut().chain([&mut idle]) {
        assert_eq!(watcher.try_next(), None);
    }
    let write = async |value: &str| {
        let pending: Vec<_> =
            (0..WATCHES).map(|number| node.submit(set(key(number), value))).collect();
        for write in pending {
            write.await.expect("committed");
        }
    };
    write("v").await;
    // First all that have an answer, so that those that were refused pause at the same time.
    let first: Vec<_> = watchers.iter_mut().map(Watcher::try_next).collect();
    for (number, (watcher, first)) in (0..).zip(watchers.iter_mut().zip(first)) {
        let event = if first.is_some() { first } else { watcher.next_timeout(LONG_TIMEOUT).await };
        match event {
            Some(WatchEvent::Update(update)) => assert_eq!(update.key, key(number)),
            other => panic!("{other:?} of {}", key(number)),
        }
    }
    // One that is not read has at most one answer, while the history goes on without it.
    write(&"v".repeat(2000)).await;
    while !matches!(
        idle.next_timeout(LONG_TIMEOUT).await.expect("a gap in time"),
        WatchEvent::Gap { .. }
    ) {}
    node.end().await;
}

pub(super) async fn typed_ranges(fixture: &Fixture<'_>) {
    let node = fixture.alone(fixture.config("n1")).await;
    let parcel = |number| Parcel { number, word: "w".into(), is_broken: false };
    let mut all = node.parcels().watch(KeyRange::prefix("k")).await.expect("it runs");
    for number in 0..5 {
        node.parcels().set(format!("k{number}"), &parcel(number)).await.expect("committed");
    }
    // A length that nothing follows.
    let foreign = node.set("k2", "\u{1}\u{7f}").await.expect("committed").revision;
    let deleted = node.parcels().delete("k4").await.expect("committed").revision;
    assert_eq!(
        (node.parcels().exists("k2").await, node.parcels().exists("k4").await),
        (Ok(true), Ok(false))
    );
    let names_its_key = |error: &Error| {
        let text = error.to_string();
        assert!(text.contains("\"k2\"") && text.contains("Parcel"), "{text}");
    };

    let mut next = Some(Scan::from(KeyRange::prefix("k")).limit(3));
    let mut found = Vec::new();
    while let Some(scan) = next {
        let page = node.parcels().scan(scan, Read::Linearizable).await.expect("read");
        assert_eq!((page.revision, page.count), (deleted, page.pairs.len() as u64));
        found.extend(page.pairs);
        next = page.next;
    }
    let numbers: Vec<_> = found
        .iter()
        .map(|(key, value)| {
            value.as_ref().inspect_err(|error| names_its_key(error)).ok().map(|found| {
                assert_eq!(key, &format!("k{}", found.value.number));
                found.value.number
            })
        })
        .collect();
    assert_eq!(numbers, [Some(0), Some(1), None, Some(3)]);

    let next = async |watcher: &mut Watcher<TypedUpdate<Parcel>>| match watcher
        .next_timeout(LONG_TIMEOUT)
        .await
    {
        Some(WatchEvent::Update(update)) => update,
        other => panic!("no update: {other:?}"),
    };
    for number in 0..5 {
        let update = next(&mut all).await;
        assert_eq!((update.value, update.previous), (Ok(Some(parcel(number))), Ok(None)));
    }
    let update = next(&mut all).await;
    assert_eq!((update.revision, &update.key[..]), (foreign, &b"k2"[..]));
    names_its_key(&update.value.expect_err("another type"));
    assert_eq!(update.previous.expect("a parcel").map(|found| found.value), Some(parcel(2)));
    let update = next(&mut all).await;
    assert_eq!(
        (update.revision, update.value, all.position().revision()),
        (deleted, Ok(None), deleted)
    );

    let mut present = node.parcels().watch_prefix("k").await.expect("it runs");
    let values: Vec<_> = each(0..4, async |_| next(&mut present).await.value).await;
    assert_eq!(values.iter().filter(|value| value.is_err()).count(), 1, "{values:?}");
    node.parcels().set("k2", &parcel(7)).await.expect("committed");
    let update = next(&mut present).await;
    assert_eq!(update.value, Ok(Some(parcel(7))));
    names_its_key(&update.previous.expect_err("another type"));
    node.end().await;
}

/// Writes counters from another thread until the future is ready, and returns its result.
fn under_load<T>(nodes: &[Node], future: impl Future<Output = T>) -> T {
    thread::scope(|scope| {
        let (stop, stopped) = std::sync::mpsc::channel::<()>();
        let writer = scope.spawn(move || {
            wait(async {
                let mut n = 0_u32;
                while stopped.try_recv() != Err(std::sync::mpsc::TryRecvError::Disconnected) {
                    // Both keys always have the same value, but for the moment between the two
                    // writes.
                    for key in ["a", "b"] {
                        nodes[0].set(key, n.to_string()).await.expect("committed");
                    }
                    n += 1;
                }
            })
        });
        let result = wait(future);
        drop(stop);
        writer.join().expect("no panic");
        result
    })
}

pub(super) async fn backups(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let mut watcher = nodes[1].watch(KeyRange::all()).await.expect("it runs");
    let file = fixture.dir("backup.dkv");
    let revision = under_load(&nodes, async {
        until("there is something to lose", async || nodes[2].len().await == Ok(2)).await;
        save_backup(nodes[2].backup(Read::Linearizable).await.expect("read"), &file)
            .expect("written")
    });
    // The backup is exactly the state at its revision, by the updates that were watched.
    let mut state = BTreeMap::new();
    while let Some(WatchEvent::Update(update)) = watcher.next_timeout(LONG_TIMEOUT).await {
        if update.revision > revision {
            break;
        }
        state.insert(update.key, (update.value.expect("nothing was deleted"), update.revision));
    }
    let backup = read_backup(&file).expect("a backup");
    let pairs = |view: &diskeyval_core::View| -> BTreeMap<_, _> {
        view.iter()
            .map(|(key, found)| (key.clone(), (found.value.clone(), found.revision)))
            .collect()
    };
    assert_eq!(pairs(&backup.view()), state);
    assert_matches!(
        save_backup(nodes[0].backup(Read::Local).await.expect("read"), &file),
        Err(BackupError::File { .. })
    );
    end_all(&nodes).await;

    let dir = fixture.dir("n1");
    let restored = restore(backup.clone(), &dir, id("n1"), 0).expect("restored");
    assert!(restored.revision > revision);
    assert_matches!(restore(backup.clone(), &dir, id("n1"), 0), Err(BackupError::NotEmpty { .. }));
    let node = fixture.alone(fixture.durable("n1")).await;
    assert_eq!(pairs(&node.view().await.expect("it runs")), state);
    assert!(node.set("a", "new").await.expect("committed").revision > restored.revision);
    node.end().await;

    let replica = waiting_replica(fixture);
    assert!(replica.init_from(backup.clone()).await.expect("restored").revision > revision);
    assert_eq!(pairs(&replica.view().await.expect("it serves")), state);
    assert_matches!(refused(replica.init_from(backup).await), Refusal::NotInitialized { .. });
    time_since_a_backup_counts(fixture, &replica).await;
}

/// Starts the only replica of a name, which waits for `init`.
fn waiting_replica(fixture: &Fixture<'_>) -> Node {
    let port = free_address().port();
    let mut config = fixture.config("n2").listen("127.0.0.1", port);
    let mut discovery = Discovery::at(&format!("127.0.0.1:{port}")).expect("an address");
    discovery.voters = 1;
    (config.discovery, config.bootstrap) = (Some(discovery), false);
    fixture.start(config)
}

/// Backs a node up, and ends it. The backup is restored in both ways, as if two hours had passed.
async fn time_since_a_backup_counts(fixture: &Fixture<'_>, node: &Node) {
    const HOUR: Duration = Duration::from_secs(3600);
    for (key, hours) in [("expired", 1), ("lives", 10)] {
        node.set_with(key, "v", Expiry::After(hours * HOUR)).await.expect("committed");
    }
    let mut stream = node.backup(Read::Linearizable).await.expect("read");
    node.end().await;
    let saved = |stream, name| {
        save_backup(stream, fixture.dir(name)).expect("written");
        read_backup(fixture.dir(name)).expect("a backup")
    };
    let date = saved(stream.clone(), "now.dkv").date().expect("the driver has set it");
    stream.set_date(date - 2 * HOUR);
    let backup = saved(stream, "earlier.dkv");

    restore(backup.clone(), fixture.dir("n3"), id("n3"), 0).expect("restored");
    let (restored, replica) =
        (fixture.alone(fixture.durable("n3")).await, waiting_replica(fixture));
    replica.init_from(backup).await.expect("restored");
    for node in [restored, replica] {
        let view = node.view().await.expect("it runs");
        let left = view.expires_in(b"lives").expect("it expires");
        assert!(
            view.get(b"expired").is_none() && (7 * HOUR..8 * HOUR + HOUR / 60).contains(&left),
            "{left:?}"
        );
        node.end().await;
    }
}
