//! Calls with timeouts, dropped futures and contention, under faults that are written by hand.

use std::assert_matches;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{AnyStore, Client, Command, Error, Event, Node, Notice, Read, Refusal};

use crate::repeats::repeats;

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

/// Returns what fails in a test on three nodes, if anything does.
fn failure<F: Future<Output = ()> + 'static>(
    schedule: &str,
    body: impl FnOnce(Cluster) -> F,
) -> Option<String> {
    let plan =
        Plan::parse(&format!("diskeyval schedule 2\nnodes 3\n{schedule}")).expect("a schedule");
    let outcome = Sim::builder().build().expect("possible").run_plan(&plan, &mut Test::new(body));
    outcome.expect("a possible plan").violation.map(|violation| violation.to_string())
}

/// Runs a function on each node, and on so many remote clients, until all have ended.
#[track_caller]
fn passes<F: Future<Output = ()> + 'static>(
    schedule: &str,
    clients: usize,
    service: impl Fn(AnyStore) -> F + 'static,
) {
    let (service, running) = (Rc::new(service), Rc::new(Cell::new(3 + clients)));
    let body = |cluster: Cluster| async move {
        let left = running.clone();
        let counted = move |store: AnyStore| {
            let (service, left) = (service.clone(), left.clone());
            async move {
                service(store).await;
                left.set(left.get() - 1);
            }
        };
        (0..clients).for_each(|_| cluster.on_new_client(counted.clone()));
        cluster.on_each_node(counted);
        while running.get() > 0 {
            cluster.sleep(MS * 100).await;
        }
    };
    assert_eq!(failure(schedule, body), None);
}

const N2_IS_CUT_OFF: &str = "hostile 9s\nat 2s isolate n2 for 5s\n";

/// The leader rejects the first write during a transfer that fails.
#[test]
fn a_later_write_settles_a_dropped_one() {
    let schedule = "noise 1358259325\napplies-later\nno-events\nall-upgrade\nhostile \
                    1010332us\ndelay 3418us 20ms\nlease\nmemory\nat \
                    407178us slow-link n2 for 83635us to n3 by 299ms\nat 482825us \
                    transfer leader/n2 for 1ms to n2 any no\n";
    passes(schedule, 0, |store| async move {
        let key = store.id().to_string();
        for _ in 0..30 {
            if store.within(MS * 30, store.set(&key, "old")).await.is_none()
                && store.set(&key, "new").await.is_ok()
            {
                store.sleep(MS * 150).await;
                assert_eq!(store.get(&key).await, Ok(Some("new".into())));
            }
            store.sleep(MS * 40).await;
        }
    });
}

#[test]
fn writes_that_nobody_waits_for_do_not_wait_for_each_other() {
    passes("hostile 2s\ndelay 5ms 5ms\n", 1, |store| async move {
        store.sleep(SECOND).await;
        store.set("first", "v").await.expect("committed");
        let began = store.now();
        (0..15)
            .for_each(|nth| drop(store.submit(Command::set(format!("{}/{nth}", store.id()), "v"))));
        store.set("second", "v").await.expect("committed");
        assert!(store.now() - began < MS * 100, "more than two round trips");
        assert_eq!(
            store.count(diskeyval_smol::KeyRange::prefix(format!("{}/", store.id()))).await,
            Ok(15)
        );
    });
}

#[test]
fn a_lock_that_is_dropped_in_an_outage_is_released_after_it() {
    passes(N2_IS_CUT_OFF, 0, |store| async move {
        store.sleep(MS * 1500).await;
        if store.id().as_str() == "n2" {
            let _lock = store.lock("job", SECOND * 60).await.expect("it is free");
            store.sleep(SECOND).await;
        } else {
            store.sleep(SECOND * 2).await;
            assert!(
                store
                    .lock_timeout("job", SECOND, SECOND * 8)
                    .await
                    .is_ok_and(|lock| lock.is_some())
            );
        }
    });
}

#[test]
fn calls_of_a_node_that_is_cut_off_return_within_their_timeouts() {
    passes(N2_IS_CUT_OFF, 0, |store| async move {
        if store.id().as_str() != "n2" {
            return;
        }
        store.sleep(MS * 2100).await;
        let (limit, began) = (MS * 200, store.now());
        let hurried = store.with_timeout(limit);
        assert!(store.lock_timeout("job", SECOND, limit).await.is_ok_and(|lock| lock.is_none()));
        assert!(store.submit(Command::set("k", "v")).wait_timeout(limit).await.is_none());
        assert!(
            hurried.try_lock("job", SECOND).await.is_err()
                && hurried.update("k", |_| "v").await.is_err()
        );
        assert!(store.now() - began < limit * 4 + MS * 10, "{:?}", store.now() - began);
        assert!(
            store
                .lock_timeout("job", SECOND, SECOND * 3)
                .await
                .is_err_and(|error| error.is_retryable())
        );
    });
}

#[test]
fn no_process_starves_in_its_updates() {
    (0..repeats(2, 8)).for_each(update_from_five_processes);
}

fn update_from_five_processes(noise: u64) {
    passes(
        &format!("noise {noise}\napplies-later\nhostile 10s\ndelay 2ms 3ms\ndisk 1ms 2ms\n"),
        2,
        |store| async move {
            store.sleep(SECOND).await;
            for _ in 0..60 {
                store
                    .typed_json()
                    .update("quota", |old: Option<u64>| old.unwrap_or(0) + 1)
                    .await
                    .expect("committed");
            }
        },
    );
}

#[test]
fn an_update_that_always_loses_ends_within_its_time_limit() {
    passes("hostile 4s\ndelay 2ms 3ms\n", 1, |store| async move {
        store.sleep(SECOND).await;
        if store.node().is_some() {
            for nth in 0..3000 {
                drop(store.submit(Command::set("hot", format!("{} {nth}", store.id()))));
                store.sleep(MS).await;
            }
            return;
        }
        store.sleep(MS * 100).await;
        let began = store.now();
        let lost = store.update("hot", |_| "mine").await;
        assert_matches!(lost, Err(Error::Refused(Refusal::Contended { attempts: 10.., .. })));
        assert!(store.now() - began <= SECOND * 2);
    });
}

#[test]
fn an_update_that_is_no_longer_polled_blocks_no_other() {
    passes("hostile 2s\n", 0, |store| async move {
        store.sleep(SECOND).await;
        let key = store.id().to_string();
        let has_read = Cell::new(false);
        let mut stalled =
            std::pin::pin!(store.update(&key, |_| [u8::from(has_read.replace(true))]));
        while !has_read.get() {
            assert!(futures_lite::future::poll_once(&mut stalled).await.is_none());
            store.sleep(MS).await;
        }
        store.update(&key, |_| "later").await.expect("committed");
    });
}

#[test]
fn a_mirror_ages_while_its_node_is_cut_off_and_then_catches_up() {
    passes(N2_IS_CUT_OFF, 1, |store| async move {
        store.sleep(SECOND).await;
        let mirror = store.mirror("flags/").await.expect("read");
        store.sleep(MS * 2500).await;
        if store.id().as_str() == "n1" {
            // More than the history of a simulated node holds.
            for nth in 0..100 {
                store.set(format!("flags/{nth}"), "v").await.expect("committed");
            }
        } else if store.id().as_str() == "n2" {
            store.sleep(SECOND * 3).await;
            assert!(mirror.view().is_empty() && mirror.age() > SECOND * 4, "{:?}", mirror.age());
        }
        store.sleep(SECOND * 8).await;
        for _ in 0..50 {
            assert!(
                mirror.view().len() == 100 && mirror.age() < SECOND * 3,
                "{}: {:?}",
                store.id(),
                mirror.age()
            );
            // Other keys change, so the position of the mirror has to move on without updates.
            store.set("other", "v").await.expect("committed");
            store.sleep(MS * 100).await;
        }
    });
}

#[test]
fn the_history_of_a_test_shows_a_stale_read() {
    let is_linearizable = |read: Read| {
        let verdict = Rc::new(Cell::new(None));
        let seen = verdict.clone();
        let body = |cluster: Cluster| async move {
            let clock = cluster.clone();
            let service = move |store: AnyStore| {
                let clock = clock.clone();
                async move {
                    loop {
                        let value = || format!("{} {:?}", store.id(), clock.now());
                        if let Ok(Some(found)) = store.get_with("k", read).await {
                            _ = store
                                .compare_and_set(
                                    "k",
                                    diskeyval_smol::Expect::Value(found.value),
                                    value() + "!",
                                )
                                .await;
                        }
                        _ = (store.set("k", value()).await, store.add("left out", 1).await);
                        store.sleep(MS * 100).await;
                    }
                }
            };
            cluster.on_new_client(service.clone());
            cluster.on_each_node(service);
            cluster.recovered().await;
            let history = cluster.history();
            assert!(
                history.operations().len() > 100
                    && history.operations().iter().all(|op| op.record.key == "k")
            );
            seen.set(Some(diskeyval_sim::check(&history).is_clean()));
        };
        assert_eq!(failure(N2_IS_CUT_OFF, body), None);
        verdict.get().expect("the test has ended")
    };
    assert!(is_linearizable(Read::Linearizable) && !is_linearizable(Read::Local));
}

#[test]
fn a_task_dies_with_the_process_that_has_spawned_it() {
    let body = |cluster: Cluster| async move {
        let (tasks, handles) = (cluster.clone(), Rc::new(RefCell::new(Vec::new())));
        let spawned = handles.clone();
        cluster.on_each_node(move |node: Node| {
            let (ending, is_first) = (node.clone(), spawned.borrow().len() < 3);
            spawned.borrow_mut().push(tasks.spawn(async move { node.sleep(SECOND * 3).await }));
            async move {
                if is_first && ending.id().as_str() == "n2" {
                    ending.wait_ready(SECOND).await.expect("admitted");
                    ending.end().await;
                }
            }
        });
        cluster.sleep(SECOND * 5).await;
        let mut results = Vec::new();
        for handle in handles.take() {
            results.push(handle.await);
        }
        assert_eq!(results, [Some(()), None, Some(()), Some(())]);
        assert_eq!((cluster.spawn(async { 7 }).await, cluster.now().as_secs()), (Some(7), 5));
    };
    assert_eq!(failure("hostile 6s\n", body), None);
}

#[test]
fn a_test_that_does_not_end_says_what_it_waits_for() {
    let body = |cluster: Cluster| async move {
        cluster.recovered().await;
        cluster.on_new_client(|client: Client| async move {
            client.lock("job", SECOND * 10).await.expect("it is free").lost().await;
        });
        cluster.sleep(SECOND * 2).await;
        cluster
            .on_leader(|node: Node| async move { node.lock("job", SECOND * 10).await.is_ok() })
            .await;
    };
    let failure = failure("hostile 1s\n", body).expect("it does not end");
    assert!(
        failure.contains("waits for a function of `on_leader`")
            && failure.contains("c2001 holds the lock `job`"),
        "{failure}"
    );
}

#[test]
fn a_subscriber_gets_the_changes_of_keys() {
    let body = |cluster: Cluster| async move {
        cluster.recovered().await;
        let changed = cluster.on_leader(|node: Node| async move {
            let mut events = node.events().expect("there is room");
            node.set("k", "v").await.expect("it is written");
            std::iter::from_fn(|| events.try_next()).find_map(|notice| match notice {
                Notice::Event(Event::Change(change)) => Some(change.key),
                _ => None,
            })
        });
        assert_eq!(changed.await, Some(Some("k".into())));
    };
    assert_eq!(failure("hostile 1s", body), None);
}
