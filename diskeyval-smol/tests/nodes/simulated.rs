//! Nodes of this adapter in the simulator.

use std::assert_matches;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::faults::Fault;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{Error, Node};

use crate::repeats::repeats;

const SECOND: Duration = Duration::from_secs(1);

fn with(faults: &[Fault]) -> Sim {
    Sim::builder()
        .nodes(3)
        .time(SECOND * 8)
        .faults(faults.to_vec())
        .shrink_tries(repeats(3, 30))
        .build()
        .expect("possible")
}

/// Counts under a lock, without its fencing token. That is wrong if the process is paused for
/// longer than the lock lives.
async fn count_under_a_lock(node: &Node) -> Result<usize, Error> {
    let _lock = node.lock("count", SECOND / 2).await?;
    let next = node.get("count").await?.map_or(0, |found| found.len()) + 1;
    node.sleep(SECOND / 10).await;
    node.set("count", "1".repeat(next)).await?;
    Ok(next)
}

async fn numbers_are_unique(cluster: Cluster) {
    let given = Rc::new(RefCell::new(BTreeSet::new()));
    let of_nodes = given.clone();
    cluster.on_each_node(move |node: Node| {
        let given = of_nodes.clone();
        async move {
            loop {
                if let Ok(number) = count_under_a_lock(&node).await {
                    assert!(given.borrow_mut().insert(number), "{number} was counted twice");
                }
                node.sleep(SECOND / 20).await;
            }
        }
    });
    cluster.recovered().await;
    assert!(given.borrow().len() > 5, "the service hardly ran");
}

#[test]
fn a_lock_without_its_token_passes_without_faults() {
    with(&[]).assert_clean(0..repeats(1, 3), || Test::new(numbers_are_unique));
}

#[test]
#[should_panic(expected = "was counted twice")]
fn a_lock_without_its_token_fails_with_pauses() {
    with(&[Fault::Freeze]).assert_clean(0..50, || Test::new(numbers_are_unique));
}

#[test]
fn a_seed_repeats_its_run() {
    let sim = with(&[Fault::Crash, Fault::Partition]);
    let digest = |seed| sim.run_seed(seed, &mut Test::new(numbers_are_unique)).digest;
    assert_eq!(digest(1), digest(1));
    assert_ne!(digest(1), digest(2));
}

#[test]
#[should_panic(expected = "P1")]
fn a_test_that_does_not_end_fails() {
    with(&[]).assert_clean(0..1, || Test::new(|_| std::future::pending()));
}

#[test]
fn timers_are_simulated_and_a_dropped_node_goes_on() {
    let body = |cluster: Cluster| async move {
        cluster.sleep(SECOND * 2).await;
        let never =
            |node: Node| async move { node.within(SECOND, node.sleep(SECOND * 3600)).await };
        assert_eq!(cluster.on_leader(never).await, Some(None));
        cluster.recovered().await;
        let written = cluster.on_leader(|node: Node| async move { node.set("k", "v").await }).await;
        assert_matches!(written, Some(Ok(_)));
    };
    with(&[]).assert_clean(0..2, || Test::new(body));
}

#[test]
fn a_call_ends_with_its_process_and_a_service_starts_in_the_next() {
    let (deaths, starts) = (Rc::new(Cell::new(0)), Rc::new(Cell::new(0)));
    let body = |cluster: Cluster| {
        let (deaths, starts) = (deaths.clone(), starts.clone());
        async move {
            cluster.on_each_node(move |_: Node| {
                starts.set(starts.get() + 1);
                async {}
            });
            let ended =
                cluster.on_leader(|node: Node| async move { node.sleep(SECOND * 10).await }).await;
            deaths.set(deaths.get() + usize::from(ended.is_none()));
        }
    };
    with(&[Fault::Crash]).assert_clean(0..5, || Test::new(body));
    assert!(deaths.get() > 0 && starts.get() > 5 * 3, "{deaths:?} deaths, {starts:?} starts");
}

#[test]
fn the_manual_shows_the_test_of_a_service() {
    let (_, example) =
        include_str!("simulated_service.rs").split_once("\n\n").expect("a comment comes first");
    assert!(example.lines().count() <= 40);
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/src/simulate-your-program.md");
    let page = std::fs::read_to_string(page).expect("the manual");
    assert!(page.contains(example));
    assert!(page.contains(include_str!("../../../docs/simulated/config.toml")));
}

#[test]
fn the_manual_shows_the_test_with_proptest() {
    let (_, example) =
        include_str!("simulated_proptest.rs").split_once("\n\n").expect("a comment comes first");
    assert!(include_str!("../../../docs/src/property-tests.md").contains(example));
}
