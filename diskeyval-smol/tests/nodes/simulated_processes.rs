//! Simulated processes crash, exit and hang as real ones do, and a test can wait for a long time.

use std::cell::{Cell, RefCell};
use std::mem::DropGuard;
use std::rc::Rc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use diskeyval_sim::testing::{Cluster, Test, has_crashed};
use diskeyval_sim::{Sim, builder::Outcome};
use diskeyval_smol::{AnyStore, Command, Node};
use tokio::time::sleep;

use crate::service_calls::run;

const S: Duration = Duration::from_secs(1);
const N1_CRASHES: &str = "hostile 5s\nat 2s crash n1 for 1s";

#[track_caller]
fn passes(outcome: &Outcome) {
    assert!(outcome.passed(), "{outcome}");
}

#[test]
fn a_crash_runs_no_destructor_of_a_supervised_process() {
    static DROPPED: AtomicU32 = AtomicU32::new(0);
    async fn guarded() {
        let _guard = DropGuard::new((), |()| _ = DROPPED.fetch_add(has_crashed().into(), Relaxed));
        std::future::pending().await
    }
    passes(&run(N1_CRASHES, |cluster| async move {
        let (tasks, first) = (cluster.clone(), Rc::new(RefCell::new(None)));
        let of_nodes = first.clone();
        cluster.supervised().on_each_node(move |_: Node| {
            of_nodes.borrow_mut().get_or_insert(tasks.spawn(guarded()));
            tokio::spawn(guarded());
            guarded()
        });
        cluster.recovered().await;
        assert_eq!((first.take().expect("n1 has started").await, DROPPED.load(Relaxed)), (None, 0));
    }));
    assert_eq!(DROPPED.load(Relaxed), 4 * 3, "nothing has leaked");
}

#[test]
fn any_other_destructor_can_ask_and_starts_nothing() {
    passes(&run(N1_CRASHES, |cluster| async move {
        let seen = Rc::new(RefCell::new(Vec::new()));
        let shared = (cluster.clone(), seen.clone());
        cluster.on_each_node(move |node: Node| {
            let (cluster, seen) = shared.clone();
            async move {
                let _guard = DropGuard::new((), |()| {
                    seen.borrow_mut().push(has_crashed());
                    drop(node.submit(Command::set("flushed", "")));
                    cluster.spawn(async { panic!("a task has outlived its process") });
                    panic!("no real process would get here");
                });
                std::future::pending().await
            }
        });
        cluster.recovered().await;
        let is_empty = cluster.on_leader(|node: Node| async move { node.is_empty().await }).await;
        assert_eq!((is_empty, seen.take(), has_crashed()), (Some(Ok(true)), vec![true], false));
    }));
}

#[test]
fn only_a_supervised_function_ends_its_tasks_and_starts_again() {
    for (schedule, is_supervised) in [("", true), ("memory", true), ("", false)] {
        passes(&run(&format!("hostile 8s\n{schedule}"), |cluster| async move {
            let counts = Rc::new((Cell::new(0), Cell::new(0)));
            let shared = (cluster.clone(), counts.clone());
            let service = move |store: AnyStore| {
                let (cluster, counts) = shared.clone();
                counts.0.update(|starts| starts + 1);
                cluster.spawn(async move {
                    let _guard = DropGuard::new((), |()| {
                        counts.1.update(|exits| exits + u32::from(!has_crashed()));
                    });
                    std::future::pending::<()>().await;
                });
                async move { store.sleep(S * 2).await }
            };
            let platform = if is_supervised { cluster.supervised() } else { cluster.clone() };
            platform.on_new_client(service.clone());
            platform.on_each_node(service);
            // Each round takes 3 s, also after the faults.
            cluster.sleep(S * 19).await;
            assert_eq!(
                (counts.0.get(), counts.1.get()),
                if is_supervised { (4 * 7, 4 * 6) } else { (4, 0) }
            );
        }));
    }
}

#[test]
fn a_main_goes_on_after_it_has_ended_its_node() {
    passes(&run("hostile 5s\nat 2s terminate n1 for 1s", |cluster| async move {
        let flushed = Rc::new(Cell::new(0));
        let of_nodes = flushed.clone();
        cluster.supervised().on_each_node(move |node: Node| {
            let flushed = of_nodes.clone();
            async move {
                let signals = node.end_on_signals().expect("simulated");
                signals.wait().await;
                node.end().await;
                sleep(S / 2).await;
                flushed.update(|count| count + 1);
            }
        });
        cluster.recovered().await;
        assert_eq!(flushed.get(), 1);
    }));
}

#[test]
fn a_main_that_returns_after_a_signal_starts_again_with_a_new_node() {
    for ends_node in [true, false] {
        passes(&run("hostile 5s\nat 2s terminate n1 for 1s", |cluster| async move {
            let (clock, starts) = (cluster.clone(), Rc::new(RefCell::new(Vec::new())));
            let of_nodes = starts.clone();
            cluster.supervised().on_each_node(move |node: Node| {
                of_nodes.borrow_mut().push(clock.now().as_secs());
                async move {
                    let signals = node.end_on_signals().expect("simulated");
                    signals.wait().await;
                    if ends_node {
                        node.end().await;
                    }
                }
            });
            cluster.recovered().await;
            assert_eq!(starts.take(), [0, 0, 0, 2]);
        }));
    }
}

#[test]
fn a_hung_program_keeps_its_lock_and_a_paused_one_loses_it() {
    for (fault, is_lost) in [("hang n1 for 8s", false), ("freeze n1 for 8s", true)] {
        passes(&run(&format!("hostile 12s\nat 2s {fault}"), |cluster| async move {
            let (sender, receiver) = smol::channel::unbounded();
            cluster.on_each_node(move |node: Node| {
                let sender = sender.clone();
                tokio::spawn(async move {
                    if node.id().as_str() == "n1" {
                        let lock = node.lock("job", S * 2).await.expect("it is free");
                        sleep(S * 3).await;
                        _ = sender.try_send(lock.is_lost());
                    }
                });
                async {}
            });
            assert_eq!((receiver.recv().await, cluster.now().as_secs()), (Ok(is_lost), 10));
        }));
    }
}

#[test]
fn a_program_is_blamed_if_it_keeps_ending_its_node() {
    for (until, rule) in [(S * 5, None), (Duration::MAX, Some("P4"))] {
        let outcome = run("hostile 1s", |cluster| async move {
            let clock = cluster.clone();
            cluster.supervised().on_each_node(move |node: Node| {
                let ends = clock.now() < until;
                async move { if ends { node.end().await } else { std::future::pending().await } }
            });
            cluster.recovered().await;
        });
        assert_eq!(outcome.violation.as_ref().map(|it| it.rule), rule, "{outcome}");
    }
}

fn after_the_faults(patience: Duration, body: impl AsyncFnOnce(Cluster) + 'static) -> Outcome {
    let sim =
        Sim::builder().nodes(1).faults([]).time(S).patience(patience).build().expect("possible");
    sim.run(&mut Test::new(|cluster| async move {
        cluster.recovered().await;
        body(cluster).await;
    }))
}

#[test]
fn a_test_can_sleep_until_a_key_of_half_an_hour_has_expired() {
    passes(&after_the_faults(S * 60, async |cluster| {
        let set = cluster
            .on_leader(|node: Node| async move { node.set_with("session", "", S * 1800).await });
        set.await.expect("no crash").expect("it serves");
        cluster.sleep(S * 600).await;
        sleep(S * 600).await;
        let seen = cluster.on_leader(|node: Node| async move {
            sleep(S * 500).await;
            let before = node.exists("session").await;
            node.sleep(S * 110).await;
            (before, node.exists("session").await)
        });
        assert_eq!(seen.await, Some((Ok(true), Ok(false))));
    }));
}

#[test]
fn a_test_that_polls_or_is_stuck_runs_out_of_patience() {
    let polls = async |cluster: Cluster| {
        let call = |_: Node| async {
            for _ in 0..100 {
                sleep(S).await;
            }
        };
        cluster.on_leader(call).await;
    };
    passes(&after_the_faults(S * 110, polls));
    let rule_and_minutes =
        |outcome: Outcome| (outcome.violation.map(|it| it.rule), outcome.simulated.as_secs() / 60);
    assert_eq!(rule_and_minutes(after_the_faults(S * 60, polls)), (Some("P1"), 1));
    assert_eq!(
        rule_and_minutes(after_the_faults(S * 60, async |_| std::future::pending().await)),
        (Some("P1"), 1)
    );
    assert_eq!(
        rule_and_minutes(after_the_faults(S * 60, async |_| sleep(S * 9000).await)),
        (Some("P1"), 66)
    );
}
