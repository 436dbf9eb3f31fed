//! One pass over the blocking wrappers: each reaches its async call, with its arguments in their
//! places. The suite `api` tests the calls.

use std::assert_matches;
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use diskeyval_host::OpExt;
use diskeyval_mio::{
    Added, Cluster, Command, Error, Expect, Expiry, KeyRange, MemberChange, Node, NodeId, Op, Read,
    Refusal, RenewalError, WatchEvent,
};

/// A timeout that even a very busy machine does not reach.
const LONG: Duration = Duration::from_secs(60);

type Outcome = Result<(), Box<dyn std::error::Error>>;

pub(crate) fn main() -> ExitCode {
    // This is one case, so arguments that select or list cases leave it out.
    if std::env::args().skip(1).all(|argument| argument == "blocking") {
        all_calls().expect("each call succeeds");
    }
    ExitCode::SUCCESS
}

fn all_calls() -> Outcome {
    let cluster = Cluster::dev(3)?;
    let node = cluster.leader(LONG)?.with_timeout(LONG);
    for part in [keys, typed, locks, watches, state, members, parts] {
        part(&node)?;
    }
    let client = cluster.client()?;
    client.wait_serving(LONG)?;
    assert!(client.is_connected());
    let mut keys = node.watch(KeyRange::one("replica"))?;
    thread::scope(|scope| {
        let registered = scope.spawn(|| client.register("replica", "address", LONG));
        assert_matches!(
            keys.next(),
            Some(WatchEvent::Update(update)) if update.value == Some("address".into())
        );
        client.stop();
        assert_eq!((registered.join().expect("no panic"), client.ended()), (Ok(()), Ok(())));
    });
    node.leave();
    assert_eq!(node.get("k"), Err(Refusal::Stopped.into()));
    cluster.end();
    assert_eq!(cluster.leader(LONG).err(), Some(Refusal::Stopped.into()));
    Ok(())
}

fn keys(node: &Node) -> Outcome {
    let revision = node.set("k", "1")?.revision;
    assert_eq!(node.get_with("k", Read::Local)?.map(|found| found.revision), Some(revision));
    assert!(node.compare_and_set("k", Expect::Revision(revision), "2")?.swapped());
    assert_matches!(node.add("k", 3)?, Added::Value { value: 5, .. });
    node.update("k", |old| [old.unwrap_or_default(), b"0"].concat())?;
    assert_eq!(node.try_update("k", |old| Ok::<_, Error>(("7", old.map(<[u8]>::len))))?, Some(2));
    assert_eq!(node.transaction(|tx| tx.get("k"))?, Some("7".into()));
    assert_eq!(
        (node.counter("k")?, node.exists("k")?, node.len()?, node.is_empty()?),
        (7, true, 1, false)
    );
    assert!(
        node.compare_and_delete("k", Expect::value("7"))?.swapped() && !node.delete("k")?.found
    );

    node.submit(Command::set("a", "1")).wait()?;
    assert!(
        node.submit_batch(Op::set("b", "2")).wait()?.applied
            && node.batch(Op::set("c", "3"))?.applied
    );
    assert_eq!(
        node.submit_get("a", Read::Lease).wait()?.map(|found| found.value),
        Some("1".into())
    );
    assert_eq!(
        (node.count(KeyRange::all())?, node.scan(KeyRange::all(), Read::Local)?.count),
        (3, 3)
    );

    assert!(node.expire("a", LONG)? && node.get_and_expire("b", LONG)?.is_some());
    node.with_expiry(LONG).set("c", "3")?;
    node.set_with("d", "4", LONG)?;
    _ = node.add_expiring("e", 5, LONG)?;
    let view = node.view_with(Read::Linearizable)?;
    assert!(
        b"abcde".chunks(1).all(|key| view.expires_in(key).is_some()) && node.view()?.len() == 5
    );
    Ok(())
}

fn typed(node: &Node) -> Outcome {
    let numbers = node.typed_json::<u32>();
    numbers.set("n", &1)?;
    assert!(numbers.compare_and_set("n", Some(&1), &2)?.swapped());
    let revision = numbers.get_versioned("n", Read::Lease)?.expect("it is there").revision;
    assert!(numbers.compare_and_set_with("n", Expect::Revision(revision), &3)?.swapped());
    numbers.update("n", |old| old.unwrap_or(0) + 1)?;
    assert_eq!(numbers.try_update("n", |old| Ok::<_, Error>((5, old)))?, Some(4));
    assert!(node.batch(numbers.set_op("n", &6)?.only_if(numbers.expect_value(&5)?))?.applied);
    node.transaction(|tx| numbers.set_in(tx, "n", &7))?;
    assert_eq!(node.transaction(|tx| numbers.get_in(tx, "n"))?, Some(7));
    let (_, commit) = node.transaction_with_commit(|tx| numbers.append_in(tx, "feed/", &1))?;
    let first = commit.expect("it has appended").appended("feed/", 0);
    let feed = [(first, 1), (numbers.append("feed/", &2)?, 2)];
    assert_eq!(node.transaction(|tx| numbers.range_in(tx, KeyRange::prefix("feed/")))?, feed);
    assert!(node.append("feed/", "")? > feed[1].0);
    node.transaction(|tx| numbers.set_in_with(tx, "n", &8, Expiry::Keep))?;
    assert_eq!(
        [numbers.get_with("n", Read::Local)?, numbers.get_and_expire("n", LONG)?],
        [Some(8); 2]
    );
    assert_eq!(
        (numbers.mirror("n")?.get("n")?, numbers.scan(KeyRange::one("n"), Read::Local)?.count),
        (Some(8), 1)
    );
    let mut watchers = [numbers.watch_prefix("n")?, numbers.watch(KeyRange::one("n"))?];
    assert!(numbers.compare_and_delete("n", &8)?.swapped() && !numbers.exists("n")?);
    for (watcher, value) in watchers.iter_mut().zip([Some(8), None]) {
        assert_matches!(
            watcher.next(),
            Some(WatchEvent::Update(update)) if update.value == Ok(value)
        );
    }
    let bytes = node.typed_postcard::<u8>().with_expiry(LONG);
    bytes.set_with("n", &9, LONG)?;
    assert_eq!(
        (bytes.get("n")?, node.get("n")?, bytes.delete("n")?.found),
        (Some(9), Some("\t".into()), true)
    );
    Ok(())
}

fn locks(node: &Node) -> Outcome {
    let mut holders = node.watch_holder("job")?;
    let lock = node.lock("job", LONG)?;
    assert!(
        node.try_lock("job", LONG)?.is_none()
            && node.lock_timeout("job", LONG, Duration::ZERO)?.is_none()
    );
    let holder = holders.changed()?;
    assert_eq!([holders.current(), node.holder("job")?], [holder.clone(), holder.clone()]);
    assert_eq!(holder.map(|holder| holder.token), Some(lock.token()));
    assert!(node.batch([lock.check(), Op::set("work", "").expires(lock.lease())])?.applied);
    node.transaction(|tx| lock.check_in(tx))?;
    assert!(!lock.is_lost() && !lock.wait_lost(Duration::ZERO));
    lock.unlock()?;
    assert_eq!((holders.changed_timeout(LONG), node.exists("work")?), (Some(Ok(None)), false));

    let elected = node.campaign("job", LONG).next().expect("the node runs")?;
    let id = elected.lease().id();
    assert!(node.batch([Op::revoke(id), Op::delete(format!("lock/3/job/{:016x}", id.0))])?.applied);
    elected.lost();
    let lease = node.lease(LONG)?;
    assert!(!lease.remaining().is_zero() && !lease.is_lost());
    Ok(lease.revoke()?)
}

fn watches(node: &Node) -> Outcome {
    let mut events = node.events()?;
    let mut watcher = node.watch_prefix("w")?;
    let mut mirror = node.mirror("w")?;
    assert!(watcher.try_next().is_none() && mirror.changed_timeout(Duration::ZERO).is_none());
    let revision = node.set("w", "1")?.revision;
    assert!(watcher.next_timeout(LONG).is_some() && watcher.position().revision() >= revision);
    assert!(watcher.is_complete() && !watcher.is_over() && watcher.end().is_none());
    assert!(mirror.changed()?.len() == 1 && mirror.view().len() == 1 && mirror.age() < LONG);
    assert!(events.any(|notice| notice.change().is_some_and(|change| change.revision == revision)));
    while events.try_next().is_some() {}
    assert!(
        !events.is_over() && node.events_without_changes()?.next_timeout(Duration::ZERO).is_none()
    );
    Ok(())
}

fn state(node: &Node) -> Outcome {
    node.wait_open()?;
    node.wait_ready(LONG)?;
    node.readiness()?;
    assert!(
        node.ready()
            && node.fault().is_none()
            && node.record().is_some()
            && node.peers().len() == 2
    );
    assert_eq!([node.monitor_addr(), node.redis_addr(), node.redis_sentinel_addr()], [None; 3]);
    assert!(node.status()?.node_id == *node.id() && node.local_addr().port() != 0);
    assert!(node.prometheus()?.contains("diskeyval_keys") && node.metrics().commits_applied > 0);
    assert!(node.random_id() != node.random_id() && node.time_of_day() > UNIX_EPOCH);
    assert!(node.snapshot()? > 0 && node.backup(Read::Local)?.count() > 0);
    assert_matches!(node.reload(), Err(RenewalError::NoFiles));
    assert_matches!(node.reload_tls("", "", ""), Err(RenewalError::Bad(_)));
    assert!(!node.init()? && node.recover_accepting_data_loss(LONG).is_err());
    Ok(())
}

fn members(node: &Node) -> Outcome {
    node.transfer_leadership(Some(node.id()), LONG)?;
    assert!(node.is_leader() && node.leader_id() == Some(node.wait_leader(LONG)?));
    let absent = NodeId::new("absent")?;
    node.add_learner("absent".parse()?)?;
    node.update_address(&absent, "127.0.0.1:1".parse()?)?;
    assert!(
        node.members()?
            .iter()
            .any(|member| member.node_id == absent && member.address == "127.0.0.1:1")
    );
    node.remove(&absent)?;
    assert!(node.promote(&absent).is_err() && node.reconfigure([]).is_err());
    node.submit_change(MemberChange::Remove { node: absent }).wait()?;
    assert_eq!(node.members()?.len(), 3);
    Ok(())
}

fn parts(node: &Node) -> Outcome {
    let limiter = node.limiter("limit/", 2, 1000 * LONG).share(2);
    assert!(limiter.try_acquire("ada", 1)?.is_granted());

    let (queue, now) = (node.queue("queue/").attempts(2).claim_ttl(LONG), node.cluster_time()?);
    queue.at(now).push("first")?;
    assert!(queue.next()?.retry(Duration::ZERO)?);
    let job = queue.next()?;
    assert!(job.body() == "first" && job.attempt() == 2 && job.ack([queue.push_op("second")])?);
    let job = queue.next()?;
    node.transaction(|tx| job.ack_in(tx).map(|()| queue.push_in(tx, "third")))?;
    assert_eq!((node.count(queue.jobs())?, node.count(queue.dead())?), (1, 0));

    let mut consumer = node.consumer("events/", "reader")?.trimming();
    node.append("events/", "one")?;
    let entries = consumer.next()?;
    assert!(entries.pairs()[0].1 == "one" && entries.ack([])?);
    consumer.remove()?;

    let tick = node.every("tick", Duration::from_millis(100)).next()?;
    assert!(tick.due() <= node.cluster_time()? && tick.ack([])?);

    let semaphore = node.semaphore("semaphore/", 1, LONG);
    let permit = semaphore.acquire()?;
    assert!(semaphore.try_acquire()?.is_none() && node.batch(permit.check())?.applied);

    assert_eq!(node.scan_stream(queue.jobs(), Read::Local).count(), 1);
    assert_eq!(node.delete_range(queue.jobs())?, 1);
    Ok(())
}
