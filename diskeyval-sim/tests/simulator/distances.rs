//! Clusters in several places: what operators see of distance, and the turns of a far region.

use core::time::Duration;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::Status;
use diskeyval_core::host::Handle;
use diskeyval_proto::internal::problems;
use diskeyval_sim::Sim;
use diskeyval_sim::builder::Impossible;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::testing::{Cluster, Test};

const SECOND: Duration = Duration::from_secs(1);

/// The remedies of the two problems.
const FAR_LEADER: &str = "a higher `leaderPriority`";
const SHORT_TIMEOUT: &str = "so elections can fail; set `electionTimeoutMs`";

/// The milliseconds of a round trip between `n1` and `n2`, `n1` and `n3`, and `n2` and `n3`.
type Places = [u64; 3];

/// Runs a function in the process of each of three nodes, once `leader` leads, and returns the
/// results in the order of the nodes. `lines` are added to the schedule.
fn run<T: 'static, F: Future<Output = T> + 'static>(
    [ab, ac, bc]: Places,
    leader: &'static str,
    lines: &str,
    function: impl Fn(Cluster, Handle) -> F + 'static,
) -> Vec<T> {
    let text = format!(
        "diskeyval schedule 2\nnodes 3\nhostile 40s\nheartbeat 100ms\ndelay 50us 150us\ndisk 50us \
         100us\nround-trip between n1 and n2 time {ab}ms\nround-trip between n1 and n3 time \
         {ac}ms\nround-trip between n2 and n3 time {bc}ms\n{lines}"
    );
    let results = Rc::new(RefCell::new(BTreeMap::new()));
    let all = results.clone();
    let mut test = Test::new(|cluster| async move {
        let (function, inner, ended) = (Rc::new(function), cluster.clone(), all.clone());
        cluster.on_each_node(move |node: Handle| {
            let (function, cluster, ended) = (function.clone(), inner.clone(), ended.clone());
            async move {
                if cluster.now() >= SECOND {
                    return;
                }
                node.sleep(8 * SECOND).await;
                if node.id().as_str() == leader {
                    node.transfer_leadership(Some(node.id())).await.expect("it leads");
                }
                node.sleep(SECOND).await;
                let id = node.id().clone();
                let result = function(cluster, node).await;
                ended.borrow_mut().insert(id, result);
            }
        });
        while all.borrow().len() < 3 {
            cluster.sleep(SECOND).await;
        }
    });
    let sim = Sim::builder().build().expect("possible");
    let outcome =
        sim.run_plan(&Plan::parse(&text).expect("a schedule"), &mut test).expect("possible");
    assert_eq!(outcome.violation, None);
    results.take().into_values().collect()
}

/// Returns the status of each node, after enough time to confirm distances.
fn statuses(places: Places, leader: &'static str, lines: &str) -> Vec<Status> {
    run(places, leader, lines, |_, node| async move {
        node.sleep(20 * SECOND).await;
        node.status().await.expect("a status")
    })
}

fn names(status: &Status, words: &str) -> bool {
    problems(status).iter().any(|problem| problem.text.contains(words))
}

/// Returns for each node whether a problem has these words.
fn naming(statuses: &[Status], words: &str) -> Vec<bool> {
    statuses.iter().map(|status| names(status, words)).collect()
}

#[test]
fn each_node_shows_its_round_trips_and_a_near_leader_is_no_problem() {
    let statuses = statuses([20, 70, 90], "n1", "");
    let millis = |status: &Status| -> Vec<_> {
        status.members.iter().map(|member| member.round_trip.map(|time| time.as_millis())).collect()
    };
    assert_eq!(
        statuses.iter().map(millis).collect::<Vec<_>>(),
        [[None, Some(20), Some(70)], [Some(20), None, Some(90)], [Some(70), Some(90), None]]
    );
    assert!(statuses.iter().all(|status| problems(status).is_empty()), "{statuses:?}");
}

#[test]
fn the_nearer_voters_name_a_far_leader() {
    assert_eq!(naming(&statuses([20, 70, 90], "n3", ""), FAR_LEADER), [true, true, false]);
}

#[test]
fn a_leader_is_named_after_its_route_has_become_longer() {
    let lines = "at 10s far-link n3 for 30s delay 15ms rate 100000000\n";
    let statuses = run([10; 3], "n3", lines, |_, node| async move {
        node.sleep(29 * SECOND).await;
        node.status().await.expect("a status")
    });
    assert_eq!(naming(&statuses, FAR_LEADER), [true, true, false]);
}

#[test]
fn a_leader_is_not_far_among_equals_or_within_a_region() {
    for places in [[40, 70, 70], [2, 15, 17]] {
        assert_eq!(naming(&statuses(places, "n3", ""), FAR_LEADER), [false; 3], "{places:?}");
    }
}

#[test]
fn an_election_timeout_of_less_than_three_round_trips_is_named() {
    for (timeout, expected) in [("300ms", [false, true, true]), ("340ms", [false; 3])] {
        let statuses = statuses([20, 90, 110], "n1", &format!("election-timeout {timeout}\n"));
        assert_eq!(naming(&statuses, SHORT_TIMEOUT), expected, "{timeout}");
    }
}

#[test]
fn a_busy_cluster_in_one_place_has_no_problem_of_distance() {
    let lines = "at 10s far-link n3 for 30s delay 0s rate 20000\nat 10s load n3 for 30s rate 30 \
                 size 1000 keys 4\n";
    let longest = run([0; 3], "n3", lines, |_, node| async move {
        let mut longest = None;
        for _ in 0..30 {
            node.sleep(SECOND).await;
            let status = node.status().await.expect("a status");
            assert!(!names(&status, FAR_LEADER) && !names(&status, SHORT_TIMEOUT));
            longest =
                longest.max(status.members.iter().filter_map(|member| member.round_trip).max());
        }
        longest
    });
    assert!(
        longest.iter().all(|time| *time > Some(SECOND / 10)),
        "the links were not busy: {longest:?}"
    );
}

/// Lets four callers at each of these nodes update one key for some seconds, and returns the
/// updates of each node. None may fail.
fn updates(
    places: Places,
    lines: &str,
    timeout: Duration,
    updating: &'static [&str],
    seconds: u32,
) -> Vec<u32> {
    run(places, "n1", lines, move |cluster, node| async move {
        let end = node.now() + seconds * SECOND;
        let done = Rc::new(Cell::new(0));
        let caller = |_| {
            let (node, done) = (node.with_timeout(timeout), done.clone());
            cluster.spawn(async move {
                while node.now() < end && updating.contains(&node.id().as_str()) {
                    let updated = node.update("hot", |_| "v").await;
                    assert!(updated.is_ok(), "at {}: {updated:?}", node.id());
                    done.set(done.get() + 1);
                }
            })
        };
        for caller in [(); 4].map(caller) {
            caller.await.expect("the process runs");
        }
        done.get()
    })
}

const ALL: &[&str] = &["n1", "n2", "n3"];

#[test]
fn a_far_region_gets_its_turn_with_default_options() {
    for places in [[20, 70, 90], [4, 88, 90]] {
        let done = updates(places, "", 2 * SECOND, ALL, 6);
        assert!(done.iter().all(|updates| *updates >= 20), "{places:?}: {done:?}");
    }
}

#[test]
fn a_farther_region_gets_its_turn_with_the_timeouts_of_the_manual() {
    let done =
        updates([20, 150, 170], "election-timeout 1700ms\n", Duration::from_millis(8500), ALL, 12);
    assert!(done.iter().all(|updates| *updates >= 20), "{done:?}");
}

#[test]
fn a_far_region_that_does_not_update_slows_nobody() {
    let [near, far] =
        [[2, 4, 4], [2, 88, 90]].map(|places| updates(places, "", 2 * SECOND, &ALL[..2], 1));
    let [near, far]: [u32; 2] = [near, far].map(|done| done.iter().sum());
    assert!(far * 10 >= near * 9, "{far} updates in place of {near}");
}

#[test]
fn the_builder_gives_pairs_of_nodes_their_round_trips() {
    let ms = Duration::from_millis;
    let regions = Sim::builder()
        .nodes(3)
        .round_trip(0, 1, ms(20))
        .round_trip(2, 0, ms(70))
        .round_trip(1, 2, ms(90));
    let sim = regions.clone().time(3 * SECOND).build().expect("possible");
    let plan = sim.plan(0);
    assert!(plan.to_string().contains("\nround-trip between n3 and n1 time 70ms\n"), "{plan}");
    assert_eq!(Plan::parse(&plan.to_string()).expect("a schedule"), plan);
    let measured = Rc::new(RefCell::new(Vec::new()));
    sim.assert_clean(0..4, || {
        let measured = measured.clone();
        Test::new(|cluster| async move {
            cluster.recovered().await;
            cluster.sleep(3 * SECOND).await;
            let status = cluster.on_leader(|node: Handle| async move { node.status().await }).await;
            let members = status.into_iter().flatten().flat_map(|status| status.members);
            measured.borrow_mut().extend(members.filter_map(|member| member.round_trip));
        })
    });
    let shortest = measured.take().into_iter().min();
    assert!(shortest.is_some_and(|time| (ms(19)..ms(70)).contains(&time)), "{shortest:?}");

    let refusal =
        |builder: diskeyval_sim::builder::Builder| builder.build().expect_err("impossible");
    for (one, other, time) in [(0, 3, ms(20)), (1, 1, ms(20)), (0, 1, ms(501))] {
        assert_eq!(
            refusal(regions.clone().round_trip(one, other, time)),
            Impossible::RoundTrip(one, other, time)
        );
    }
    assert_eq!(refusal(regions.discovery(true)), Impossible::RoundTrip(0, 1, ms(20)));
}
