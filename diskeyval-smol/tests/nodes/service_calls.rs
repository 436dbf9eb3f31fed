//! What a service needs of the handle: comparisons of typed values, TTLs, locks as conditions,
//! registration.

use std::assert_matches;
use std::collections::HashMap;
use std::time::Duration;

use diskeyval_host::OpExt;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_sim::{Sim, builder::Outcome, plan::Plan};
use diskeyval_smol::{
    Added, AnyStore, Command, Error, Expect, Expiry, KeyRange, Node, Op, Read, Refusal,
};
use serde::{Deserialize, Serialize};

const S: Duration = Duration::from_secs(1);

/// Runs a test on three nodes, with these further lines of a schedule.
pub(crate) fn run<F: Future<Output = ()> + 'static>(
    lines: &str,
    body: impl FnOnce(Cluster) -> F,
) -> Outcome {
    let plan = Plan::parse(&format!(
        "diskeyval schedule 2\nnodes 3\nnew-cluster\ndelay 500us 1ms\n{lines}\n"
    ))
    .expect("a schedule");
    Sim::builder()
        .build()
        .expect("possible")
        .run_plan(&plan, &mut Test::new(body))
        .expect("possible")
}

pub(crate) fn at_leader(call: impl AsyncFnOnce(Node) -> Result<(), Error> + 'static) -> Outcome {
    run("hostile 1s", |cluster| async move {
        cluster.recovered().await;
        cluster.on_leader(|node| call(node)).await.expect("no crash").expect("no error");
    })
}

/// Runs a function at a node, and at a remote client.
pub(crate) fn passes(call: impl AsyncFn(AnyStore) -> Result<(), Error> + Copy + 'static) {
    passes_in(async move |_, store| call(store).await);
}

/// The same for a function that needs the cluster, too.
pub(crate) fn passes_in(
    call: impl AsyncFn(Cluster, AnyStore) -> Result<(), Error> + Copy + 'static,
) {
    let at_leader = run("hostile 1s", |cluster| async move {
        cluster.recovered().await;
        let called = cluster.on_leader({
            let cluster = cluster.clone();
            move |node| async move { call(cluster, node).await }
        });
        called.await.expect("no crash").expect("no error");
    });
    let at_client = run("hostile 1s", |cluster| async move {
        cluster.recovered().await;
        let ((done, is_done), same) = (smol::channel::unbounded(), cluster.clone());
        cluster.on_new_client(move |client| {
            let (done, cluster) = (done.clone(), same.clone());
            async move { _ = done.try_send(call(cluster, client).await) }
        });
        is_done.recv().await.expect("no crash").expect("no error");
    });
    for outcome in [at_leader, at_client] {
        assert!(outcome.passed(), "{outcome}");
    }
}

#[test]
fn what_was_read_matches_across_versions_and_nothing_else_does() {
    #[derive(Serialize, Deserialize)]
    struct Old {
        prices: HashMap<u8, f64>,
    }
    #[derive(Clone, Serialize, Deserialize)]
    struct New {
        prices: HashMap<u8, f64>,
        #[serde(default)]
        discount: u8,
    }
    passes(async |node| {
        let (old, new) = (node.typed_json::<Old>(), node.typed_json::<New>());
        let prices: HashMap<u8, f64> =
            (0..200).map(|cents| (cents, f64::from(cents) / 100.0 * 1.19)).collect();
        old.set("hold", &Old { prices: prices.clone() }).await?;
        let read = new.get("hold").await?.expect("it was set");
        assert_eq!(read.prices, prices);
        let other = New { discount: 5, ..read.clone() };
        assert!(!new.compare_and_delete("hold", &other).await?.swapped());
        assert!(new.clone().compare_and_set("hold", Some(&read), &other).await?.swapped());
        assert!(!new.compare_and_delete("hold", &read).await?.swapped());
        assert!(
            old.compare_and_delete("hold", &old.get("hold").await?.expect("it is there"))
                .await?
                .swapped()
        );
        Ok(())
    });
}

#[test]
fn a_value_that_could_not_be_read_is_refused() {
    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum Untagged {
        Number(u8),
    }
    passes(async |node| {
        let written = [
            node.typed_json().set("k", &f64::NAN).await,
            node.typed_postcard().update("k", |_| Untagged::Number(1)).await,
        ];
        assert!(
            written.iter().all(|it| matches!(it, Err(Error::Refused(Refusal::Codec { .. })))),
            "{written:?}"
        );
        assert!(!node.exists("k").await?);
        Ok(())
    });
}

/// The table of the manual.
#[test]
fn each_way_to_write_can_set_keep_and_drop_a_ttl() {
    let outcome = at_leader(async |node| {
        for (way, by_default) in
            [None, None, None, None, Some(1), Some(1), Some(1), Some(1)].into_iter().enumerate()
        {
            let [set, keep, drop] = [Expiry::After(S * 550), Expiry::Keep, Expiry::Never]
                .map(|it| node.with_expiry(it));
            for (handle, expected) in
                [(node.clone(), by_default), (set, Some(5)), (keep, Some(1)), (drop, None)]
            {
                node.set_with("k", "1", S * 150).await?;
                let typed = handle.typed_json::<u8>();
                match way {
                    0 => _ = handle.set("k", "2").await?,
                    1 => _ = node.batch(typed.set_op("k", &2)?).await?,
                    2 => node.transaction(|tx| typed.set_in(tx, "k", &2)).await?,
                    3 => handle.transaction(|tx| tx.get("k").map(|_| tx.set("k", "2"))).await?,
                    4 => _ = handle.compare_and_set("k", Expect::Value("1".into()), "2").await?,
                    5 => _ = typed.compare_and_set("k", Some(&1), &2).await?,
                    6 => _ = typed.update("k", |_| 2).await?,
                    _ => _ = handle.add("k", 1).await?,
                }
                let left = node.view_with(Read::Linearizable).await?.expires_in(b"k");
                assert_eq!(
                    (typed.get("k").await?, left.map(|left| left.as_secs() / 100)),
                    (Some(2), expected),
                    "{way}"
                );
            }
        }
        let ended = node.with_expiry(diskeyval_smol::LeaseId(1));
        assert_eq!(ended.add("k", 1).await, Err(Refusal::LeaseEnded.into()));
        assert_eq!(
            ended.compare_and_set("new", Expect::Absent, "").await,
            Err(Refusal::LeaseEnded.into())
        );
        Ok(())
    });
    assert!(outcome.passed(), "{outcome}");
}

#[test]
fn scans_may_overlap_run_backwards_and_be_given_up() {
    passes(async |node| {
        _ = node
            .batch((0..5).map(|nth| Op::set(format!("k/{nth}"), "v")).collect::<Vec<_>>())
            .await?;
        let scan = diskeyval_smol::Scan::from(diskeyval_smol::KeyRange::prefix("k/")).limit(2);
        node.scan(scan.clone(), Read::Linearizable).await?;
        let (mut scans, mut count) =
            (vec![scan.clone(), scan.clone().reversed(), scan.keys_only()], 0);
        while !scans.is_empty() {
            let page = node.scan(scans.remove(0), Read::Linearizable).await?;
            _ = node.add("other", 1).await?;
            count += page.count;
            scans.extend(page.next);
        }
        assert_eq!(count, 3 * 5);
        Ok(())
    });
}

#[test]
fn a_counter_expires_from_its_creation() {
    passes(async |node| {
        for expected in [1, 2, 3, 1] {
            let added = node.add_expiring("rate", 1, S * 5).await?;
            assert_matches!(added, Added::Value { value, .. } if value == expected);
            node.sleep(S * 2).await;
        }
        Ok(())
    });
}

#[test]
fn only_the_holder_passes_the_check_of_a_lock() {
    passes_in(async |cluster, node| {
        let lock = node.lock("job", S * 10).await?;
        for is_held in [true, false] {
            assert_eq!(node.batch([lock.check(), Op::add("batches", 1)]).await?.applied, is_held);
            let ignoring = node.transaction(|tx| {
                _ = lock.check_in(tx);
                tx.set("held", is_held.to_string());
                Ok::<(), Error>(())
            });
            assert_eq!(ignoring.await.err(), (!is_held).then(|| Refusal::LeaseEnded.into()));
            // Another process does what `unlock --force` does.
            let lease = lock.lease().id();
            let queue = diskeyval_smol::KeyRange::prefix("lock/");
            for (key, _) in node.scan(queue, Read::Linearizable).await?.pairs {
                let ops = [Op::revoke(lease), Op::delete(key.clone())];
                cluster.on_new_client(move |other: AnyStore| {
                    let ops = ops.clone();
                    async move { assert!(other.batch(ops).await.expect("no error").applied) }
                });
                while node.exists(key.clone()).await? {
                    cluster.sleep(S / 10).await;
                }
            }
        }
        assert_eq!(
            (node.counter("batches").await?, node.get("held").await?),
            (1, Some("true".into()))
        );
        Ok(())
    });
}

#[test]
fn a_registered_key_goes_and_returns_with_its_process() {
    let outcome = run("hostile 25s\nat 6s isolate n1 for 10s", |cluster| async move {
        cluster.on_each_node(|node: Node| async move {
            node.register(format!("replica/{}", node.id()), "", S * 3)
                .await
                .expect("no refusal lasts");
            assert_eq!(node.ended().await, Ok(()));
        });
        for (at, expected) in [(5, true), (15, false), (24, true)] {
            cluster.sleep(S * at - cluster.now()).await;
            let exists = cluster.on_leader(|node: Node| async move {
                node.readiness().await.and(node.exists("replica/n1").await)
            });
            assert_eq!(exists.await, Some(Ok(expected)), "at {at} s");
        }
    });
    assert!(outcome.passed(), "{outcome}");
}

#[test]
fn programs_have_the_limits_of_production_and_may_repeat_values() {
    let outcome = at_leader(async |node| {
        node.set("k".repeat(500), vec![0; 300_000]).await?;
        for write in (0..1000).map(|_| node.submit(Command::set("seat", ""))).collect::<Vec<_>>() {
            write.await?;
        }
        _ = node.batch([Op::add("rate", 42), Op::expire("rate", S * 10)]).await?;
        node.sleep(S * 9).await;
        node.set("total", "42").await?;
        node.sleep(S * 3).await;
        Ok(())
    });
    assert!(outcome.passed() && outcome.calls().accepted == 1003, "{outcome}");
}

#[test]
fn one_invalid_call_fails_the_run_and_is_named() {
    fn fails(with: &str, call: impl AsyncFnOnce(Node) -> bool + 'static) {
        let outcome = at_leader(async |node| {
            node.set("plan", "free").await?;
            assert!(call(node).await, "it is refused");
            Ok(())
        });
        let violation = outcome.violation.expect(with);
        assert!(violation.rule == "P3" && violation.what.contains(with), "{violation}");
    }
    let reversed = || KeyRange::between("b", "a");
    fails("BadBatch", async |node| node.batch(Op::set("k", "1").within(0..=9)).await.is_err());

    fails("TooLarge", async |node| node.set(vec![b'k'; 1 << 20], "").await.is_err());
    fails("BadTtl", async |node| node.lease(S / 1000).await.is_err());
    // These do not reach the engine.
    fails("ReversedRange", async move |node| {
        node.scan(reversed(), Read::Linearizable).await.is_err()
    });
    fails("ReversedRange", async move |node| node.watch(reversed()).await.is_err());
    fails("ReversedRange", async move |node| {
        node.transaction(|tx| tx.range(reversed())).await.is_err()
    });
}

#[test]
fn a_test_can_allow_invalid_calls() {
    let test = |cluster: Cluster| async move {
        cluster.recovered().await;
        let call = |node: Node| async move { node.lease(S / 1000).await.is_err() };
        assert_eq!(cluster.on_leader(call).await, Some(true));
    };
    let sim = || Sim::builder().nodes(1).faults([]).time(S);
    assert!(!sim().run(&mut Test::new(test)).expect("possible").passed());
    assert!(sim().without(["P3"]).run(&mut Test::new(test)).expect("possible").passed());
}

#[test]
fn a_refusal_that_depends_on_the_keys_fails_no_run() {
    let outcome = at_leader(async |node| {
        node.set("count", "text").await?;
        let added = node
            .transaction(|tx| {
                tx.add("count", 1);
                Ok::<_, Error>(())
            })
            .await;
        assert_matches!(added, Err(Error::Refused(Refusal::NotApplied { .. })));
        Ok(())
    });
    assert!(outcome.passed(), "{outcome}");
}

#[test]
fn without_faults_every_node_serves() {
    let test = |cluster: Cluster| async move {
        cluster.recovered().await;
        let (served, has_served) = smol::channel::unbounded();
        cluster.on_each_node(move |node: Node| {
            let served = served.clone();
            async move { _ = served.try_send(node.set("k", "").await) }
        });
        for _ in 0..3 {
            has_served.recv().await.expect("no crash").expect("it serves");
        }
    };
    let sim = Sim::builder().nodes(3).faults([]).time(S).build().expect("possible");
    sim.assert_clean(0..12, || Test::new(test));
}
