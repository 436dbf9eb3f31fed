//! Windows of counters, reads in batches, deleted ranges, feeds and dates, at a node and a client.

use std::assert_matches;
use std::cell::Cell;
use std::time::Duration;

use diskeyval_smol::{
    AnyStore, Bytes, Doubt, Error, Expect, KeyRange, Node, Op, OpResult, Read, Scan,
};

use crate::service_calls::{passes, passes_in, run};

const S: Duration = Duration::from_secs(1);

/// Sets so many keys with the prefix.
async fn fill(store: &AnyStore, prefix: &str, count: usize) -> Result<(), Error> {
    for first in (0..count).step_by(1000) {
        let set = |nth| Op::set(format!("{prefix}{nth:05}"), "");
        _ = store.batch(Vec::from_iter((first..count.min(first + 1000)).map(set))).await?;
    }
    Ok(())
}

async fn values(store: &AnyStore, scan: impl Into<Scan>) -> Result<Vec<Bytes>, Error> {
    let (mut pairs, mut values) = (store.scan_stream(scan, Read::Linearizable), Vec::new());
    while let Some((_, found)) = pairs.next().await.transpose()? {
        values.push(found.value);
    }
    Ok(values)
}

#[test]
fn a_batch_and_a_transaction_count_in_a_window_that_no_request_prolongs() {
    passes(async |store| {
        for _ in 0..20 {
            let rate = Op::add("rate", 1).within(0..=6).expires(S);
            assert!(store.batch([rate, Op::add("used", 1)]).await?.applied);
            let count = store.transaction(|tx| {
                tx.add_expiring("other", 1, S);
                Ok::<_, Error>(())
            });
            count.await?;
            assert!(store.counter("other").await? <= 6);
            store.sleep(S / 4).await;
        }
        Ok(())
    });
}

#[test]
fn a_counter_ends_also_after_a_reset_or_a_late_refund() {
    passes(async |store| {
        store.set("reset", "0").await?;
        _ = store.add("refunded", -1).await?;
        _ = store.add_expiring("running", 1, S).await?;
        for key in ["reset", "refunded"] {
            _ = store.add_expiring(key, 1, S).await?;
        }
        _ = store.add_expiring("running", 1, 60 * S).await?;
        assert_eq!(store.len().await?, 3);
        store.sleep(2 * S).await;
        assert_eq!(store.len().await?, 0);
        Ok(())
    });
}

#[test]
fn a_get_reads_what_the_batch_leaves_whether_or_not_it_applies() {
    passes(async |store| {
        for (answer, applied) in [("first", true), ("second", false)] {
            let once = Op::set("answer", answer).only_if(Expect::Absent);
            let done = store.batch([once, Op::get("answer"), Op::get("absent")]).await?;
            assert_eq!((done.applied, done.failed().is_none()), (applied, applied));
            assert_eq!(done.got(1)?.map(|found| found.value), Some("first".into()));
            assert!(done.got(2)?.is_none() && done.got(0).is_err());
        }
        store.set("large", vec![0; 70_000]).await?;
        let done = store.batch([Op::add("n", 1), Op::get("large")]).await?;
        assert_matches!(done.got(1), Err(Error::Unknown(Doubt::NoResult { .. })));
        Ok(())
    });
}

#[test]
fn no_form_of_delete_range_takes_a_lock() {
    passes(async |store| {
        let lock = store.lock("job", 60 * S).await?;
        fill(&store, "k", 3).await?;
        let done = store.batch(Op::delete_range(KeyRange::all())).await?;
        assert_eq!(done.results, [OpResult::DeletedRange { keys: 3 }]);
        fill(&store, "k", 4).await?;
        assert_eq!(store.transaction(|tx| tx.delete_range(KeyRange::all())).await?, 4);
        fill(&store, "k", 5000).await?;
        let too_many = store.batch(Op::delete_range(KeyRange::all())).await?;
        assert_matches!(too_many.failed(), Some((0, OpResult::OutOfRange { .. })));
        assert_eq!(store.delete_range(KeyRange::all()).await?, 5000);
        assert!(store.batch(lock.check()).await?.applied);
        Ok(())
    });
}

#[test]
fn a_feed_has_only_its_own_entries() {
    passes(async |store| {
        let feed = || KeyRange::feed("orders/");
        let first = store.append("orders/", "first").await?;
        store.append("orders/0b9e4d2a-77c1-4c55-9d10-3f6a1e8b2c47/", "paid").await?;
        store.set("orders/00J9ZK3Q7M8N4P5R6S7T8V9W0X", "a record").await?;
        store.append("orders/", "second").await?;
        assert_eq!(values(&store, feed()).await?, ["first", "second"]);
        assert_eq!(values(&store, feed().after(first)).await?, ["second"]);
        assert_eq!(store.transaction(|tx| tx.range(feed())).await?.len(), 2);
        assert_eq!(store.transaction(|tx| tx.count(feed())).await?, 2);
        assert!(store.batch(Op::check_count(feed(), 2..=2)).await?.applied);
        assert!(!store.batch(Op::check_count(feed(), 3..=3)).await?.applied);
        let with_own_changes = store.transaction(|tx| {
            tx.set("orders/00f", "no entry");
            let count = tx.count(feed())?;
            tx.delete("orders/00f");
            Ok::<_, Error>(count)
        });
        assert_eq!(with_own_changes.await?, 2);
        assert_eq!((store.count(feed()).await?, store.delete_range(feed()).await?), (2, 2));
        assert_eq!(values(&store, KeyRange::all()).await?, ["a record", "paid"]);
        Ok(())
    });
}

#[test]
fn a_stream_crosses_pages_and_ends_at_its_limit() {
    passes(async |store| {
        fill(&store, "k", 2500).await?;
        assert_eq!(values(&store, KeyRange::all()).await?.len(), 2500);
        assert_eq!(values(&store, Scan::from(KeyRange::all()).limit(1200)).await?.len(), 1200);
        Ok(())
    });
}

#[test]
fn a_transaction_commits_after_its_cursor_has_moved_often() {
    passes_in(async |cluster, store| {
        fill(&store, "feed/", 1100).await?;
        let rival = store.clone();
        let moving = cluster.spawn(async move {
            for nth in 0..100 {
                rival.set("cursor", format!("feed/{nth:05}")).await.expect("committed");
            }
        });
        let runs = Cell::new(0);
        let patient = store.with_timeout(60 * S);
        let consumed = patient.transaction(|tx| {
            runs.set(runs.get() + 1);
            let cursor = tx.get("cursor")?.unwrap_or_default();
            let after = Scan::from(KeyRange::prefix("feed/").after(cursor)).limit(1000);
            let count = tx.range(after)?.len();
            tx.set("seen", "");
            Ok::<_, Error>(count)
        });
        assert_eq!((consumed.await?, runs.get() > 1), (1000, true));
        moving.await;
        Ok(())
    });
}

/// With their values, the keys would be more than a client may fetch.
#[test]
fn a_range_of_keys_fetches_no_values() {
    passes(async |store| {
        for nth in 0..20 {
            store.set(format!("files/{nth}"), vec![nth; 500_000]).await?;
        }
        let keys = Scan::from(KeyRange::prefix("files/")).keys_only();
        assert_eq!(store.transaction(|tx| tx.range(keys.clone())).await?.len(), 20);
        Ok(())
    });
}

#[test]
fn a_key_ends_at_its_date_and_not_before() {
    passes(async |store| {
        let now = store.cluster_time().await?;
        let later = store.transaction(|tx| tx.now()).await?;
        assert!(later >= now && store.cluster_time().await? >= later);
        store.set_with("token", "", now + 3 * S).await?;
        store.sleep(2 * S).await;
        assert!(store.exists("token").await?);
        store.sleep(2 * S).await;
        assert!(!store.exists("token").await?);
        Ok(())
    });
}

/// Returns which of two keys, with TTLs of 10 s and 100 s, exist after these faults.
fn keys_left_after(faults: &str) -> [bool; 2] {
    let left = std::rc::Rc::new(Cell::new([false; 2]));
    let found = left.clone();
    let outcome = run(&format!("hostile 30s\n{faults}"), |cluster| async move {
        cluster.sleep(2 * S).await;
        let set = |node: Node| async move {
            node.batch([Op::set("short", "").expires(10 * S), Op::set("long", "").expires(100 * S)])
                .await
        };
        assert!(cluster.on_leader(set).await.expect("no crash").expect("committed").applied);
        cluster.sleep(21 * S).await;
        let read = |node: Node| async move {
            let node = node.with_timeout(20 * S);
            Ok::<_, Error>([node.exists("short").await?, node.exists("long").await?])
        };
        found.set(cluster.on_leader(read).await.expect("no crash").expect("it serves"));
    });
    assert!(outcome.passed(), "{outcome}");
    left.get()
}

#[test]
fn keys_age_through_an_outage_but_not_by_one_wrong_date() {
    let outage = "at 4s power-cut for 18s group 111 later 0s keeps all\n";
    assert_eq!(keys_left_after(outage), [false, true]);
    for node in ["n1", "n2", "n3"] {
        let wrong = format!("at 3s wrong-date {node} for 27s seconds 3600 ahead yes\n{outage}");
        assert!(keys_left_after(&wrong)[1], "{node}");
    }
}
