//! The five parts without faults, and what they cost. The seeds `parts:N` add the faults.

use std::assert_matches;
use std::time::Duration;

use diskeyval_sim::testing::Cluster;
use diskeyval_smol::{Allowance, AnyStore, Error, Expiry, KeyRange, Node, Op, Read};

use crate::service_calls::{at_leader, passes, passes_in, run};

const S: Duration = Duration::from_secs(1);

/// Returns the number of entries that the leader has applied, and of reads that it has served.
async fn costs(cluster: &Cluster) -> [u64; 2] {
    let count = |node: Node| async move {
        let metrics = node.metrics();
        [node.view().await.expect("it runs").revision(), metrics.read_rounds + metrics.lease_reads]
    };
    cluster.on_leader(count).await.expect("no crash")
}

async fn costs_of(cluster: &Cluster, work: impl Future) -> [u64; 2] {
    let before = costs(cluster).await;
    work.await;
    let after = costs(cluster).await;
    [after[0] - before[0], after[1] - before[1]]
}

/// Sleeps until a window of this length begins.
async fn until_next(store: &AnyStore, window: Duration) -> Result<(), Error> {
    let (now, window) = (store.cluster_time().await?.as_millis(), window.as_secs() * 1000);
    store.sleep(Duration::from_millis(window - now % window + 10)).await;
    Ok(())
}

#[test]
fn a_limiter_grants_its_limit_to_each_subject_in_each_window() {
    passes_in(async |cluster, store| {
        let limiter = store.limiter("logins/", 3, 5 * S);
        until_next(&store, 5 * S).await?;
        for _ in 0..2 {
            assert!(limiter.try_acquire("ada", 2).await?.is_granted());
            assert!(!limiter.try_acquire("ada", 2).await?.is_granted());
            assert!(limiter.try_acquire("ada", 1).await?.is_granted());
            assert!(limiter.try_acquire("bob", 3).await?.is_granted());
            let [entries, _] = costs_of(&cluster, limiter.try_acquire("ada", 1)).await;
            assert_eq!(entries, 0, "a denial is no write");
            let Allowance::Denied { retry_after } = limiter.try_acquire("ada", 1).await? else {
                panic!("more than the limit");
            };
            store.sleep(retry_after).await;
        }
        store.sleep(20 * S).await;
        assert_eq!(store.len().await?, 0);
        Ok(())
    });
}

#[test]
fn limits_for_two_windows_can_have_one_prefix() {
    passes(async |store| {
        until_next(&store, 10 * S).await?;
        let mut granted = 0;
        for _ in 0..18 {
            assert!(store.limiter("api/", 9, S).try_acquire("ada", 1).await?.is_granted());
            granted += u32::from(
                store.limiter("api/", 3, 10 * S).try_acquire("ada", 1).await?.is_granted(),
            );
            store.sleep(S / 2).await;
        }
        assert_eq!(granted, 3);
        Ok(())
    });
}

#[test]
fn with_shares_of_twenty_a_grant_costs_a_twentieth_of_an_entry() {
    passes_in(async |cluster, store| {
        let limiter = store.limiter("api/", 10_000, 3600 * S).share(20);
        let callers = async {
            let callers = (0..8).map(|_| limiter.clone()).map(|limiter| {
                cluster.spawn(async move {
                    for _ in 0..250 {
                        assert_matches!(
                            limiter.try_acquire("ada", 1).await,
                            Ok(Allowance::Granted)
                        );
                    }
                })
            });
            for caller in Vec::from_iter(callers) {
                caller.await;
            }
        };
        let [entries, _] = costs_of(&cluster, callers).await;
        assert!(entries <= 120, "{entries} for 2000 grants");
        Ok(())
    });
}

#[test]
fn a_job_waits_for_its_date_returns_when_dropped_and_dies_after_its_attempts() {
    passes(async |store| {
        let queue = store.queue("mail/").attempts(3);
        let due = store.cluster_time().await? + 3 * S;
        queue.at(due).push("later").await?;
        queue.push("now").await?;
        let first = queue.next().await?;
        assert!(first.body() == "now" && first.ack([Op::add("sent", 1)]).await?);
        let later = queue.next().await?;
        let now = store.cluster_time().await?;
        assert!((due..due + S).contains(&now), "{now:?} for {due:?}");

        let id = later.id().clone();
        drop(later);
        for attempt in [2, 3] {
            let again = queue.next().await?;
            assert_eq!((again.id(), again.attempt()), (&id, attempt));
            assert!(again.retry(S).await?);
        }
        assert!(store.within(5 * S, queue.next()).await.is_none());
        let dead = store.scan(queue.dead(), Read::Linearizable).await?.pairs;
        assert_matches!(&dead[..], [(_, found)] if found.value == "later");
        assert_eq!((store.counter("sent").await?, store.len().await?), (1, 2));
        Ok(())
    });
}

#[test]
fn twenty_four_workers_need_little_more_than_two_entries_for_a_job() {
    for is_cloned in [true, false] {
        let outcome = run("hostile 1s", |cluster| async move {
            cluster.recovered().await;
            let (pushed, start) = smol::channel::unbounded::<()>();
            for _ in 0..3 {
                let (cluster, start) = (cluster.clone(), start.clone());
                cluster.clone().on_new_client(move |store: AnyStore| {
                    let (cluster, start) = (cluster.clone(), start.clone());
                    async move {
                        _ = start.recv().await;
                        let shared = store.queue("work/");
                        for _ in 0..8 {
                            let queue =
                                if is_cloned { shared.clone() } else { store.queue("work/") };
                            drop(cluster.spawn(async move {
                                loop {
                                    let job = queue.next().await.expect("a job");
                                    assert_eq!(job.ack([Op::add("done", 1)]).await, Ok(true));
                                }
                            }));
                        }
                        std::future::pending().await
                    }
                });
            }
            let work = |node: Node| async move {
                let queue = node.queue("work/");
                for _ in 0..2 {
                    _ = node.batch(vec![queue.push_op("job"); 1000]).await?;
                }
                let first = node.view().await?.revision();
                drop(pushed);
                while node.counter("done").await? < 2000 {
                    node.sleep(S / 10).await;
                }
                Ok::<_, Error>(node.view().await?.revision() - first)
            };
            let entries = cluster.on_leader(work).await.expect("no crash").expect("it serves");
            assert!(entries <= 4400, "{entries} for 2000 jobs");
        });
        assert!(outcome.passed(), "{outcome}");
    }
}

#[test]
fn an_idle_worker_and_consumer_neither_read_nor_write() {
    passes_in(async |cluster, store| {
        let (queue, mut consumer) = (store.queue("mail/"), store.consumer("feed/", "c").await?);
        // A client renews its session.
        let [renewals, _] = costs_of(&cluster, store.sleep(40 * S)).await;
        let worker = cluster.spawn(async move { queue.next().await.map(|job| job.body().clone()) });
        let reader =
            cluster.spawn(async move { Ok::<_, Error>(consumer.next().await?.pairs().len()) });
        store.sleep(S).await;
        let [entries, reads] = costs_of(&cluster, store.sleep(40 * S)).await;
        assert!(entries <= renewals && reads == 0, "{entries} entries and {reads} reads");
        _ = store.batch([store.queue("mail/").push_op("job"), Op::append("feed/", "")]).await?;
        assert_eq!((worker.await, reader.await), (Some(Ok("job".into())), Some(Ok(1))));
        Ok(())
    });
}

#[test]
fn a_far_consumer_keeps_up_with_appends_and_no_acknowledgement_fails() {
    let outcome = run("hostile 1s\nelection-timeout 1s\ndelay 44ms 46ms", |cluster| async move {
        cluster.recovered().await;
        cluster.on_new_client(|store: AnyStore| async move {
            let mut consumer = store.consumer("feed/", "c").await.expect("created").trimming();
            loop {
                let entries = consumer.next().await.expect("entries");
                let count = Op::add("seen", entries.pairs().len() as i64);
                assert_eq!(entries.ack([count]).await, Ok(true));
            }
        });
        let append = |node: Node| async move {
            for _ in 0..500 {
                drop(node.submit_batch(Op::append("feed/", "")));
                node.sleep(S / 50).await;
            }
            node.sleep(3 * S).await;
            Ok::<_, Error>((
                node.counter("seen").await?,
                node.count(KeyRange::feed("feed/")).await?,
            ))
        };
        assert_eq!(cluster.on_leader(append).await, Some(Ok((500, 0))));
    });
    assert!(outcome.passed(), "{outcome}");
}

#[test]
fn trimming_waits_for_each_name_until_it_is_removed() {
    passes(async |store| {
        let slow = store.consumer("feed/", "slow").await?;
        let mut quick = store.consumer("feed/", "quick").await?.trimming();
        store.append("feed/", "first").await?;
        assert!(quick.next().await?.ack([]).await?);
        assert!(store.within(S, quick.next()).await.is_none());
        assert_eq!(store.count(KeyRange::feed("feed/")).await?, 1);
        slow.remove().await?;
        store.append("feed/", "second").await?;
        assert!(quick.next().await?.ack([]).await?);
        assert!(store.within(S, quick.next()).await.is_none());
        assert_eq!(store.count(KeyRange::feed("feed/")).await?, 0);
        Ok(())
    });
}

#[test]
fn imported_entries_are_trimmed_once_all_have_passed_them_and_new_ones_are_not() {
    passes(async |store| {
        let digits = |nth: u8| format!("00ff00000000000{nth}0000");
        for nth in 1..=3 {
            store.set(format!("feed/{}", digits(nth)), "imported").await?;
        }
        store.set("feed/cursors/quick", digits(3)).await?;
        store.set("feed/cursors/slow", digits(2)).await?;
        let mut slow = store.consumer("feed/", "slow").await?;
        let mut quick = store.consumer("feed/", "quick").await?.trimming();
        assert!(store.within(S, quick.next()).await.is_none());
        assert_eq!(store.count(KeyRange::feed("feed/")).await?, 1);
        assert!(slow.next().await?.ack([]).await?);
        assert!(store.within(S, quick.next()).await.is_none());

        store.append("feed/", "new").await?;
        assert!(quick.next().await?.ack([]).await?);
        assert!(store.within(S, quick.next()).await.is_none());
        assert_eq!(slow.next().await?.pairs()[0].1, "new");
        Ok(())
    });
}

#[test]
fn a_job_with_an_expiry_is_refused() {
    let outcome = at_leader(async |node| {
        node.batch(node.queue("mails/").push_op("hello").expires(S)).await.map(drop).or(Ok(()))
    });
    assert!(outcome.to_string().contains("lets a job expire"), "{outcome}");
    passes(async |store| {
        let queue = store.queue("mails/");
        assert!(store.batch(queue.push_op("hello").expires(Expiry::Never)).await?.applied);
        assert_eq!(store.count(queue.jobs()).await?, 1);
        Ok(())
    });
}

#[test]
fn ticks_come_at_their_dates_and_count_those_that_were_missed() {
    passes(async |store| {
        let mut every = store.every("billing", 2 * S);
        let tick = every.next().await?;
        let first = tick.due();
        assert!(first.as_millis() % 2000 == 0 && tick.ack([]).await?);
        let tick = every.next().await?;
        assert_eq!((tick.due(), tick.missed()), (first + 2 * S, 0));
        assert!(store.cluster_time().await? >= tick.due() && tick.ack([]).await?);
        store.sleep(7 * S).await;
        let tick = every.next().await?;
        assert_eq!((tick.due(), tick.missed()), (first + 8 * S, 2));
        Ok(())
    });
}

#[test]
fn a_semaphore_gives_its_permits_and_passes_them_on() {
    passes(async |store| {
        let exports = store.semaphore("exports/", 2, 10 * S);
        let (first, second) = (exports.acquire().await?, exports.acquire().await?);
        assert!(exports.try_acquire().await?.is_none());
        assert!(store.within(S, exports.acquire()).await.is_none());
        let check = first.check();
        drop(first);
        let third = exports.acquire().await?;
        assert!(third.token() > second.token() && !store.batch(check).await?.applied);
        assert!(store.batch([second.check(), third.check()]).await?.applied);
        Ok(())
    });
}
