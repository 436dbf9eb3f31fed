//! Guarantees that have to hold on real nodes beside other work: long queues, other threads, a full
//! store.

use std::assert_matches;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use diskeyval_mio::{Cluster, Command, Error, Event, Node, Read, Refusal};

use crate::common::PATIENCE;

fn cluster(quota: Option<usize>) -> Cluster {
    let cluster = Cluster::dev_with(3, |mut config| {
        (config.proposal_timeout, config.election_timeout, config.limits.state_bytes) =
            (PATIENCE, Duration::from_secs(2), quota);
        config
    })
    .expect("a cluster");
    cluster.nodes().iter().for_each(|node| node.wait_serving(PATIENCE).expect("it serves"));
    cluster
}

fn leader_and_follower(cluster: &Cluster) -> (&Node, &Node) {
    let leader = cluster.leader(PATIENCE).expect("a leader");
    (leader, cluster.nodes().iter().find(|node| node.id() != leader.id()).expect("a follower"))
}

/// Returns the result of `work`, while another thread repeats `other`.
fn beside<T: Send>(other: impl Fn() + Sync, work: impl FnOnce() -> T + Send) -> T {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                other()
            }
        });
        let result = scope.spawn(work).join();
        is_over.store(true, Ordering::Relaxed);
        result.expect("no panic")
    })
}

#[test]
fn a_dropped_write_takes_effect_before_the_release_of_its_lock() -> Result<(), Error> {
    let cluster = cluster(None);
    let (next, follower) = leader_and_follower(&cluster);
    let lock = follower.lock("account", PATIENCE)?;
    let _queue: Vec<_> =
        (0..20).map(|_| follower.submit(Command::set("upload", vec![0; 1 << 20]))).collect();
    drop((follower.submit(Command::set("account", "former holder")), lock));
    let _lock = next.lock("account", PATIENCE)?;
    assert_eq!(next.get("account")?, Some("former holder".into()));
    Ok(())
}

#[test]
fn the_last_of_many_dropped_writes_stays() -> Result<(), Error> {
    let cluster = cluster(None);
    let client = cluster.client().expect("a client").with_timeout(PATIENCE);
    let follower = leader_and_follower(&cluster).1;
    for submit in
        [&(|write| follower.submit(write)) as &dyn Fn(_) -> _, &|write| client.submit(write)]
    {
        for round in 0..30 {
            for step in 0..30 {
                let mut write = submit(Command::set("progress", format!("{round}/{step}")));
                if step % 7 == 0 {
                    _ = write.wait_timeout(Duration::from_micros(20));
                }
            }
            submit(Command::set("settles", "")).wait()?;
            assert_eq!(follower.get("progress")?, Some(format!("{round}/29").into()));
        }
    }
    Ok(())
}

#[test]
fn a_full_store_elects_a_job_and_moves_a_key_and_a_full_reserve_is_an_error() -> Result<(), Error> {
    let cluster = cluster(Some(32 << 10));
    let node = cluster.node(1);
    let full = (0..1000).find_map(|job| node.set(format!("waiting/{job}"), vec![0; 100]).err());
    assert_matches!(full, Some(Error::Refused(Refusal::OutOfMemory { .. })));
    let _elected = node.campaign("cleanup", PATIENCE).next().expect("the node runs")?;
    node.transaction(|tx| {
        let job = tx.get("waiting/10")?.expect("a job");
        tx.delete("waiting/10");
        tx.set("running/10", job);
        Ok::<_, Error>(())
    })?;

    let _locks: Vec<_> =
        (0..100).map_while(|name| node.lock(format!("{name}"), PATIENCE).ok()).collect();
    let elected =
        node.with_timeout(Duration::from_millis(500)).campaign("another", PATIENCE).next();
    assert_matches!(elected, Some(Err(Error::Refused(Refusal::OutOfMemory { .. }))));
    Ok(())
}

#[test]
fn a_node_that_learns_of_its_removal_is_not_ready() -> Result<(), Error> {
    let cluster = cluster(None);
    let (leader, follower) = leader_and_follower(&cluster);
    let mut events = follower.events_without_changes().expect("room");
    leader.remove(follower.id())?;
    assert!(events.any(|notice| notice.event() == Some(&Event::Removed)));
    assert!(!follower.ready());
    Ok(())
}

#[test]
fn unrelated_writes_do_not_starve_the_transaction_of_a_client() -> Result<(), Error> {
    let cluster = cluster(None);
    let client = cluster.client().expect("a client").with_timeout(PATIENCE);
    // These need three answers.
    (0..5).try_for_each(|id| client.set(format!("id/{id}"), vec![0; 600_000]).map(drop))?;
    let sum = || {
        client.transaction(|tx| {
            let found: Vec<_> = (0..6000).map(|id| tx.get(format!("id/{id}"))).collect();
            found
                .into_iter()
                .map(|value| Ok(value?.map_or(0, |value| value.len())))
                .sum::<Result<usize, Error>>()
        })
    };
    assert_eq!(beside(|| _ = cluster.node(0).set("unrelated", ""), sum)?, 3_000_000);
    Ok(())
}

#[test]
fn an_inline_callback_reads_locally_beside_another_reader() {
    let cluster = cluster(None);
    let (node, _) = leader_and_follower(&cluster);
    let write_and_read = |_| {
        let ((sender, done), inner) = (mpsc::channel(), node.clone());
        node.submit(Command::set("k", "v")).on_complete_inline(move |written| {
            _ = sender.send((written, inner.get_with("k", Read::Local), inner.view()))
        });
        let Ok((Ok(written), Ok(Some(found)), Ok(view))) = done.recv() else {
            panic!("the callback has failed")
        };
        assert_eq!((found.revision, view.get(b"k")), (written.revision(), Some(&found)));
    };
    write_and_read(0);
    beside(|| _ = node.get_with("k", Read::Local), || (0..200).for_each(write_and_read));
}
