//! What calls cost, in round trips and log entries. The manual's table is the expected result.

use core::time::Duration;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::host::{Handle, WatchEvent};
use diskeyval_core::{Error, Op, Read};
use diskeyval_sim::Sim;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::testing::{Cluster, Test};

const ROUND_TRIP: Duration = Duration::from_millis(20);
const TTL: Duration = Duration::from_secs(60);

/// Runs a function in the process of each node, once there is a leader. Nodes are half a round trip
/// apart, and all else takes no time.
fn run<F: Future<Output = ()> + 'static>(
    nodes: usize,
    function: impl Fn(Cluster, Handle) -> F + 'static,
) {
    let text = format!(
        "diskeyval schedule 2\nexact\nnodes {nodes}\nhostile 15s\nelection-timeout \
         500ms\nheartbeat 100ms\ndelay 10ms 10ms\ndisk 1us 1us\n"
    );
    let ended = Rc::new(RefCell::new(0));
    let mut test = Test::new(|cluster| async move {
        let (function, inner, counter) = (Rc::new(function), cluster.clone(), ended.clone());
        cluster.on_each_node(move |node: Handle| {
            let (function, cluster, ended) = (function.clone(), inner.clone(), counter.clone());
            async move {
                if cluster.now() < Duration::from_secs(1) {
                    node.sleep(Duration::from_secs(3)).await;
                    function(cluster, node).await;
                    *ended.borrow_mut() += 1;
                }
            }
        });
        while *ended.borrow() < nodes {
            cluster.sleep(Duration::from_millis(100)).await;
        }
    });
    let sim = Sim::builder().build().expect("possible");
    let outcome =
        sim.run_plan(&Plan::parse(&text).expect("a schedule"), &mut test).expect("possible");
    assert_eq!(outcome.violation, None);
}

const CALLS: [&str; 9] = [
    "`get`, `scan`",
    "`Read::Local`, a mirror",
    "`set`, `delete`, `batch`, `add`, `compare_and_set`",
    "`update`, `transaction`",
    "eight updates of one key at once",
    "a transaction without changes",
    "`lock`, `try_lock`, `lease`",
    "`try_lock` of a lock that is held",
    "`unlock`",
];

/// Makes each call, and returns its row of the table, its round trips and its entries.
async fn measure(cluster: &Cluster, node: &Handle) -> Result<Vec<(usize, u128, u64)>, Error> {
    let mut costs = Vec::new();
    macro_rules! cost {
        ($row:literal, $call:expr) => {{
            node.sleep(2 * ROUND_TRIP).await;
            let (began, before) = (node.now(), node.status().await?.last_applied.0);
            let result = $call.await?;
            let trips =
                (node.now().since(began) + ROUND_TRIP / 2).as_micros() / ROUND_TRIP.as_micros();
            node.sleep(3 * ROUND_TRIP).await;
            costs.push(($row, trips, node.status().await?.last_applied.0 - before));
            result
        }};
    }
    cost!(0, node.get("k"));
    cost!(0, node.scan(diskeyval_core::KeyRange::all(), Read::Linearizable));
    cost!(1, node.get_with("k", Read::Local));
    cost!(2, node.set("k", "v"));
    cost!(2, node.delete("k"));
    _ = cost!(2, node.batch([Op::set("a", "1"), Op::set("b", "1")]));
    _ = cost!(2, node.add("n", 1));
    _ = cost!(2, node.compare_and_set("k", diskeyval_core::Expect::Absent, "v"));
    cost!(3, node.update("k", |_| "w"));
    cost!(3, node.transaction(|keys| keys.get("a").map(|_| keys.set("b", "2"))));
    cost!(4, async {
        let update =
            |node: Handle| cluster.spawn(async move { node.update("hot", increment).await });
        for update in [(); 8].map(|()| update(node.clone())) {
            update.await.expect("the process runs")?;
        }
        Ok::<(), Error>(())
    });
    cost!(5, node.transaction(|keys| keys.get("a")));
    let lock = cost!(6, node.lock("l", TTL));
    assert!(cost!(7, node.try_lock("l", TTL)).is_none());
    cost!(8, lock.unlock());
    let lock = cost!(6, node.try_lock("l", TTL)).expect("it is free");
    cost!(8, lock.unlock());
    let lease = cost!(6, node.lease(TTL));
    cost!(8, lease.revoke());
    Ok(costs)
}

fn increment(found: Option<&[u8]>) -> String {
    let number: u64 =
        found.map_or(0, |found| String::from_utf8_lossy(found).parse().expect("a number"));
    (number + 1).to_string()
}

/// Returns the round trips and entries of each row, at the leader or at a follower.
fn costs(nodes: usize, at_leader: bool) -> BTreeMap<usize, (u128, u64)> {
    let measured = Rc::new(RefCell::new(None));
    let slot = measured.clone();
    run(nodes, move |cluster, node| {
        let slot = slot.clone();
        async move {
            let leads = node.status().await.expect("a status").leader.as_ref() == Some(node.id());
            if leads == at_leader && slot.borrow().is_none() {
                slot.replace(Some(Vec::new()));
                let costs = measure(&cluster, &node).await.expect("no call fails");
                slot.replace(Some(costs));
            }
        }
    });
    let mut rows = BTreeMap::new();
    for (row, trips, entries) in measured.take().expect("one node has measured") {
        assert_eq!(
            *rows.entry(row).or_insert((trips, entries)),
            (trips, entries),
            "{}",
            CALLS[row]
        );
    }
    rows
}

#[test]
fn calls_cost_what_the_manual_says() {
    let (leader, of_three, of_five) = (costs(3, true), costs(3, false), costs(5, false));
    let row = |(row, call): (usize, &&str)| {
        let ((at_leader, entries), (three, _), (five, _)) =
            (leader[&row], of_three[&row], of_five[&row]);
        assert_eq!([of_three[&row].1, of_five[&row].1], [entries; 2], "{call}");
        format!("| {call} | {at_leader} | {three} | {five} | {entries} |\n")
    };
    let table: String = CALLS.iter().enumerate().map(row).collect();
    let manual = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/src/guarantees.md");
    let manual = std::fs::read_to_string(manual).expect("the manual").replace("\r\n", "\n");
    assert!(manual.contains(&table), "the manual does not have these rows:\n{table}");
}

#[test]
fn a_hot_key_refuses_no_update_and_starves_no_process() {
    const TASKS: u64 = 20;
    let revisions = Rc::new(RefCell::new(BTreeMap::<u64, String>::new()));
    let all = revisions.clone();
    run(3, move |cluster, node| {
        let all = all.clone();
        async move {
            let mut watcher = node.watch_prefix("hot").await.expect("a watch");
            let end = node.now() + Duration::from_secs(4);
            let task = |_| {
                let (node, all) = (node.clone(), all.clone());
                cluster.spawn(async move {
                    while node.now() < end {
                        let commit = node.update("hot", increment).await.expect("no refusal");
                        assert!(
                            all.borrow_mut()
                                .insert(commit.revision, node.id().to_string())
                                .is_none()
                        );
                    }
                })
            };
            let tasks: Vec<_> = (0..TASKS).map(task).collect();
            // The watch has every number.
            let mut last = 0;
            while let Some(Some(event)) = node.within(Duration::from_secs(1), watcher.next()).await
            {
                if let WatchEvent::Update(update) = event {
                    last += 1;
                    assert_eq!(update.value, Some(last.to_string().into()));
                }
            }
            assert!(tasks.iter().all(|task| task.is_finished()));
            assert_eq!(last, all.borrow().len());
        }
    });
    let revisions = revisions.take();
    for node in ["n1", "n2", "n3"] {
        let share = revisions.values().filter(|writer| *writer == node).count();
        assert!(
            share * 8 > revisions.len(),
            "{node} has made {share} of {} updates",
            revisions.len()
        );
    }
    // One at a time, the leader could make one in each round trip.
    assert!(revisions.len() > 5 * 200, "{}", revisions.len());
}
