//! The parts and the time on real processes, with kills, pauses and a full stop.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, SystemTime};

use diskeyval_mio::{Client, Error, Expect, KeyRange, Op, Timestamp};
use rustix::process::Signal;

use crate::common::*;
use crate::repeats::repeats;
use crate::three_nodes::Cluster;

const SECOND: Duration = Duration::from_secs(1);
const LIMIT: u64 = 50;

#[expect(clippy::disallowed_methods, reason = "the nodes go by the date")]
fn date() -> Timestamp {
    SystemTime::now().into()
}

/// Pushes jobs and appends entries, a hundred at a time, each hundred once. Every second job has a
/// date, which is its body.
fn produce(client: &Client, hundreds: i64) {
    let queue = client.queue("jobs/");
    for hundred in 0..hundreds {
        let due = date() + SECOND;
        let mut ops = vec![Op::set(format!("pushed/{hundred}"), "").only_if(Expect::Absent)];
        ops.extend(vec![queue.at(due).push_op(due.as_millis().to_string()); 50]);
        ops.extend(vec![queue.push_op("0"); 50]);
        ops.extend((0..100).map(|nth| Op::append("feed/", format!("{hundred}/{nth}"))));
        until("a batch is decided", || client.batch(ops.clone()).is_ok());
        // The faults come at certain counts, and have to find work.
        until("workers follow", || client.counter("jobs").is_ok_and(|done| done > hundred * 90));
    }
}

fn work(client: &Client) -> Result<(), Error> {
    let queue = client.queue("jobs/").attempts(u32::MAX).claim_ttl(3 * SECOND);
    loop {
        let job = queue.next()?;
        let due = Timestamp::from_millis(text(job.body()).parse().expect("a date"));
        // The nodes and the test have one clock, which each reads in whole milliseconds.
        assert!(date() + Duration::from_millis(2) >= due, "a job starts early");
        let done = Op::add([b"done/", &job.id()[..]].concat(), 1);
        _ = job.ack([done, Op::add("jobs", 1)]);
    }
}

fn consume(client: &Client) -> Result<(), Error> {
    let mut consumer = client.consumer("feed/", "counter")?.trimming();
    loop {
        let entries = consumer.next()?;
        let seen =
            |(_, body): &(_, diskeyval_mio::Bytes)| Op::add(format!("seen/{}", text(body)), 1);
        let mut effects = Vec::from_iter(entries.pairs().iter().map(seen));
        effects.push(Op::add("entries", entries.pairs().len() as i64));
        _ = entries.ack(effects);
    }
}

/// Counts the grants that lie in one window for certain.
fn ask(client: &Client, granted: &Mutex<BTreeMap<u64, u64>>) -> Result<(), Error> {
    let limiter = client.limiter("limit/", LIMIT, 2 * SECOND).share(5);
    loop {
        let window = client.cluster_time().map(|time| time.as_millis() / 2000);
        let tried =
            (0..10).filter(|_| limiter.try_acquire("ada", 1).is_ok_and(|it| it.is_granted()));
        let count = tried.count() as u64;
        match (window, client.cluster_time().map(|time| time.as_millis() / 2000)) {
            (Ok(window), Ok(last)) if window == last => {
                *granted.lock().expect("no panic").entry(window).or_default() += count;
            }
            (_, Err(error @ Error::Refused(diskeyval_mio::Refusal::Stopped))) => return Err(error),
            _ => {}
        }
    }
}

/// Stops the callers, also after a panic.
struct Stop<'c>(&'c [Client]);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.iter().for_each(Client::stop);
    }
}

#[test]
fn each_job_and_entry_has_its_effect_once_through_kills_pauses_and_a_full_stop() {
    let hundreds = repeats(10, 100);
    let (total, cluster) = (100 * hundreds, Cluster::new(false));
    let mut nodes = cluster.founded();
    let clients = [(); 3].map(|()| cluster.client().with_timeout(PATIENCE));
    let (auditor, granted) = (cluster.client().with_timeout(PATIENCE), Mutex::default());
    let reach = |key: &'static str, count: i64| {
        until(key, || auditor.counter(key).is_ok_and(|done| done >= count));
    };
    thread::scope(|scope| {
        let _stop = Stop(&clients);
        scope.spawn(|| produce(&clients[0], hundreds));
        for client in &clients {
            (0..3).for_each(|_| drop(scope.spawn(|| work(client))));
            scope.spawn(|| consume(client));
            scope.spawn(|| ask(client, &granted));
        }
        for (tenth, which) in (1..=6).zip([0, 1, 2].into_iter().cycle()) {
            reach("jobs", total * tenth / 10);
            if tenth <= 3 {
                nodes[which].ends_on(Signal::KILL);
                nodes[which] = cluster.start(which);
            } else {
                nodes[which].signal(Signal::STOP);
                reach("jobs", total * tenth / 10 + total / 20);
                nodes[which].signal(Signal::CONT);
            }
        }
        reach("jobs", total * 8 / 10);
        nodes.iter_mut().for_each(|node| _ = node.ends_on(Signal::KILL));
        nodes = cluster.start_all();
        reach("jobs", total);
        reach("entries", total);
    });
    for (prefix, counter) in [("done/", "jobs"), ("seen/", "entries")] {
        let keys = auditor.count(KeyRange::prefix(prefix)).expect("it serves");
        assert_eq!((keys.cast_signed(), auditor.counter(counter)), (total, Ok(total)));
    }
    let granted = granted.into_inner().expect("no panic");
    assert!((1..=LIMIT).contains(granted.values().max().unwrap_or(&0)), "{granted:?}");
}

#[test]
fn a_key_ends_while_all_nodes_are_stopped_and_a_lease_does_not() {
    let cluster = Cluster::new(false);
    let mut nodes = cluster.founded();
    let client = cluster.client().with_timeout(PATIENCE);
    let (lease, now) = (client.lease(PATIENCE).expect("granted"), date());
    client.set_with("token", "", now + 2 * SECOND).expect("committed");
    client.set_with("later", "", now + 10 * PATIENCE).expect("committed");
    client.set_with("leased", "", lease.id()).expect("committed");
    nodes.iter_mut().for_each(|node| _ = node.ends_on(Signal::KILL));
    until("the date has passed, and the margin", || date() > now + 6 * SECOND);
    let _nodes = cluster.start_all();
    assert_eq!(
        ["token", "later", "leased"].map(|key| client.exists(key)),
        [false, true, true].map(Ok)
    );
}
