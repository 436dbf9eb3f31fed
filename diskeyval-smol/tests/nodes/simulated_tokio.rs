//! Tokio's tasks and timers run on simulated time, and whatever else a task waits for fails the
//! run.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use diskeyval_sim::{Sim, builder::Outcome, testing::Test};
use diskeyval_smol::Node;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, interval, sleep, timeout};

use crate::service_calls::{at_leader, run};

const MS: Duration = Duration::from_millis(1);

fn on_each_node<F: Future<Output = ()> + 'static>(
    service: impl Fn(Node) -> F + 'static,
) -> Outcome {
    run("hostile 1s", |cluster| async move {
        cluster.on_each_node(service);
        cluster.recovered().await;
    })
}

#[track_caller]
fn assert_fails(outcome: &Outcome, with: &str) {
    assert!(!outcome.passed() && outcome.to_string().contains(with), "{outcome}");
}

#[test]
fn tasks_timers_and_channels_follow_the_clock_of_their_process() {
    let outcome = at_leader(async |node| {
        let (began, by_tokio, writer) = (node.now(), Instant::now(), node.clone());
        let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
        tokio::spawn(async move {
            let mut ticks = interval(MS * 1000);
            while sender
                .send(timeout(MS * 100, writer.set_with("k", "", MS * 5000)).await)
                .await
                .is_ok()
            {
                ticks.tick().await;
            }
        });
        for _ in 0..5 {
            receiver.recv().await.expect("the task runs").expect("in time")?;
        }
        drop(receiver);
        sleep(MS * 20_000).await;
        assert!(
            (MS * 23_000..MS * 23_060).contains(&by_tokio.elapsed()),
            "{:?}",
            by_tokio.elapsed()
        );
        assert_eq!(by_tokio.elapsed(), node.now() - began);
        assert!(!node.exists("k").await?);
        Ok(())
    });
    assert!(outcome.passed(), "{outcome}");
}

#[test]
fn tasks_pause_and_die_with_their_process() {
    for fault in ["freeze", "crash"] {
        let outcome = run(&format!("hostile 9s\nat 2s {fault} n1 for 5s"), |cluster| async move {
            let ticks = Arc::new(AtomicU64::new(0));
            let of_nodes = ticks.clone();
            cluster.on_each_node(move |node: Node| {
                let ticks = of_nodes.clone();
                tokio::spawn(async move {
                    while node.id().as_str() == "n1" {
                        sleep(MS * 900).await;
                        ticks.fetch_add(1, Ordering::Relaxed);
                    }
                });
                async {}
            });
            sleep(MS * 6500).await;
            assert_eq!(ticks.load(Ordering::Relaxed), 2);
            sleep(MS * 2000).await;
            assert!(ticks.load(Ordering::Relaxed) > 2);
        });
        assert!(outcome.passed(), "{fault}: {outcome}");
    }
}

#[test]
fn a_panic_in_a_task_of_tokio_fails_the_run() {
    assert_fails(&on_each_node(|_| async { _ = tokio::spawn(async { panic!("a bug") }) }), "a bug");
}

#[tokio::test]
async fn the_thread_of_a_run_is_outside_the_runtime_of_its_test() {
    assert!(on_each_node(|_| async { tokio::spawn(sleep(MS)).await.expect("no panic") }).passed());
}

#[test]
fn blocking_closures_run_in_their_order_and_their_panics_fail_the_run() {
    let service = |node: Node| async move {
        let count = Arc::new(AtomicU64::new(0));
        for round in 0..100 {
            let next = |count: Arc<AtomicU64>| {
                spawn_blocking(move || count.fetch_add(1, Ordering::Relaxed))
            };
            let (first, second) = (next(count.clone()), tokio::spawn(next(count.clone())));
            assert_eq!(count.load(Ordering::Relaxed), 2 * round, "no closure runs beside a task");
            assert_eq!(
                (second.await.unwrap().unwrap(), first.await.unwrap()),
                (2 * round + 1, 2 * round)
            );
            _ = node.add("sum", 1).await;
        }
    };
    let [one, other] = [(); 2].map(|()| on_each_node(service));
    assert!(one.passed() && one.calls().accepted == 300 && one.digest == other.digest, "{one}");
    assert_fails(&on_each_node(|_| async { _ = spawn_blocking(|| panic!("a bug")) }), "a bug");
}

#[test]
fn threads_and_real_timers_fail_the_run() {
    let by_thread = |_| {
        std::future::poll_fn(|context| {
            let waker = context.waker().clone();
            std::thread::spawn(|| waker.wake()).join().expect("no panic");
            std::task::Poll::Pending
        })
    };
    assert_fails(&on_each_node(by_thread), "P2");
    // Like a reactor whose timer does not fire during the run.
    static WAKERS: std::sync::Mutex<Vec<std::task::Waker>> = std::sync::Mutex::new(Vec::new());
    let by_reactor = |_| {
        std::future::poll_fn(|context| {
            WAKERS.lock().expect("no panic").push(context.waker().clone());
            std::task::Poll::Pending
        })
    };
    assert_fails(&on_each_node(by_reactor), "P2");
}

#[test]
fn a_seed_repeats_or_says_where_it_differs() {
    static OUTSIDE: AtomicU64 = AtomicU64::new(0);
    let test = |id: fn(&Node) -> u128| {
        Test::new(move |cluster| async move {
            cluster.on_each_node(move |node: Node| async move {
                tokio::spawn(async move {
                    loop {
                        _ = node
                            .set(format!("id/{}", id(&node)), format!("{:?}", node.time_of_day()))
                            .await;
                        sleep(MS * 500).await;
                    }
                });
            });
            cluster.recovered().await;
        })
    };
    let sim = Sim::builder().nodes(3).time(MS * 3000).build().expect("possible");
    assert_eq!(sim.difference(1, || test(Node::random_id)), None);
    let difference = sim.difference(1, || test(|_| OUTSIDE.fetch_add(1, Ordering::Relaxed).into()));
    assert!(
        difference.as_ref().is_some_and(|it| it.contains("asked for `id/0`")),
        "{difference:?}"
    );
}
