//! Runs three replicas under faults and deploys.
//! `SEEDS=500 cargo test --package diskeyval-smol --example scheduler` tries more seeds.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{Client, ClientAccess, KeyRange, Node, Op, WatchEvent};

use crate::service::{self, LONGEST_ROUND, PERMITS, PREFIXES};

const JOBS: [&str; 4] = ["a", "b", "c", "d"];
const REPLICAS: usize = 3;
const SECOND: Duration = Duration::from_secs(1);

/// What the replicas have done in the outside world. It survives their crashes.
#[derive(Default)]
struct World {
    /// Until when each job is being worked on. The work of a paused or dead process ends by itself.
    busy_until: BTreeMap<String, Duration>,
    finished: BTreeSet<(String, u64)>,
    /// The fencing token of each assignment, by its revision.
    tokens: BTreeMap<u64, u64>,
}

#[test]
fn no_job_has_two_owners_and_all_jobs_go_on() {
    let seeds = std::env::var("SEEDS").map_or(5, |seeds| seeds.parse().unwrap());
    Sim::builder().build().unwrap().assert_clean(0..seeds, || Test::new(run_jobs));
}

async fn run_jobs(cluster: Cluster) {
    let world = Rc::<RefCell<World>>::default();
    let shared = (cluster.clone(), world.clone());
    let replica = move |client: Client| {
        let (cluster, world) = shared.clone();
        async move {
            let (signals, address) =
                (client.end_on_signals().unwrap(), format!("{:08x}", client.random_id() >> 96));
            let work = async |job: &str, round| work(&cluster, &client, &world, job, round).await;
            service::serve(&client, &address, signals.wait(), work).await.unwrap();
            client.end().await;
        }
    };
    let access = PREFIXES.map(|prefix| ClientAccess::to_write("jobs").unwrap().prefix(prefix));
    cluster.supervised().roll_out_clients(access, REPLICAS, replica.clone(), replica);
    let shared = world.clone();
    cluster.on_each_node(move |node: Node| operate(node, shared.clone()));

    cluster.recovered().await;
    let rounds = || world.borrow().finished.last().map_or(0, |(_, round)| *round);
    let wanted = rounds() + 2;
    let workers = async || {
        cluster
            .on_leader(
                |node: Node| async move { node.count(KeyRange::prefix("app/workers/")).await },
            )
            .await
    };
    for _ in 0..40 {
        if rounds() >= wanted && workers().await == Some(Ok(REPLICAS as u64)) {
            return;
        }
        cluster.sleep(SECOND).await;
    }
    panic!("round {} of {wanted} is finished, and the workers are {:?}", rounds(), workers().await);
}

async fn work(cluster: &Cluster, client: &Client, world: &RefCell<World>, job: &str, round: u64) {
    let end = cluster.now() + LONGEST_ROUND / 2;
    {
        let World { busy_until, finished, .. } = &mut *world.borrow_mut();
        busy_until.retain(|_, until| *until > cluster.now());
        assert!(busy_until.insert(job.into(), end).is_none(), "`app/owner/{job}` has two owners");
        assert!(busy_until.len() as u64 <= PERMITS, "too many rounds run at once");
        for other in JOBS.into_iter().filter(|_| round > 0) {
            assert!(
                finished.contains(&(other.into(), round - 1)),
                "`app/jobs/{other}` has skipped round {}",
                round - 1
            );
        }
    }
    client.sleep(LONGEST_ROUND / 2).await;
    world.borrow_mut().finished.insert((job.into(), round));
}

/// Creates the jobs, and checks that no former scheduler assigns one.
async fn operate(node: Node, world: Rc<RefCell<World>>) {
    let jobs = JOBS
        .map(|job| Op::add(format!("app/jobs/{job}"), 0))
        .into_iter()
        .chain([Op::set("app/rounds", "1000")]);
    let jobs = Vec::from_iter(jobs);
    let mut assignments = loop {
        if let (Ok(_), Ok(watcher)) =
            (node.batch(jobs.clone()).await, node.watch(KeyRange::prefix("app/assigned/")).await)
        {
            break watcher;
        }
        node.sleep(SECOND).await;
    };
    while let Some(event) = assignments.next().await {
        let WatchEvent::Update(update) = event else { continue };
        let token = str::from_utf8(update.value.as_deref().unwrap())
            .unwrap()
            .split(' ')
            .nth(1)
            .unwrap()
            .parse()
            .unwrap();
        let tokens = &mut world.borrow_mut().tokens;
        tokens.insert(update.revision, token);
        assert!(
            tokens.values().is_sorted(),
            "a former scheduler has written `{}`",
            update.key.escape_ascii()
        );
    }
}
