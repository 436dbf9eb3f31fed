//! Simulated clients are those of production: they get SIGTERM, are deployed, share a name, and
//! have only their rights.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::testing::Cluster;
use diskeyval_smol::{Added, Client, ClientAccess, Error, Node, Refusal};

use crate::service_calls::run;

const S: Duration = Duration::from_secs(1);

type Log = Rc<RefCell<Vec<String>>>;

fn access() -> [ClientAccess; 1] {
    [ClientAccess::to_write("web").expect("a name").prefix("app/")]
}

/// Runs a schedule, and returns what the processes have noted, sorted.
fn noted(schedule: &str, start: impl FnOnce(&Cluster, Log) + 'static) -> Vec<String> {
    let log = Log::default();
    let shared = log.clone();
    let outcome = run(schedule, |cluster| async move {
        start(&cluster, shared);
        cluster.recovered().await;
        cluster.sleep(3 * S).await;
    });
    assert!(outcome.passed(), "{outcome}");
    let mut lines = log.take();
    lines.sort();
    lines
}

/// Notes its start and its signal.
async fn graceful(client: Client, version: &str, log: Log) {
    let signals = client.end_on_signals().expect("handlers");
    let signal = signals.wait();
    client.wait_serving(10 * S).await.expect("it needs no permission");
    client.set("app/up", "").await.expect("it has this prefix");
    log.borrow_mut().push(format!("{version} {} starts", client.id()));
    signal.await;
    log.borrow_mut().push(format!("{version} ends"));
    client.end().await;
}

#[test]
fn a_deploy_replaces_each_replica_once() {
    let log = noted("hostile 8s\nat 3s deploy-clients for 1s", |cluster, log| {
        let new = log.clone();
        let old = move |client| graceful(client, "old", log.clone());
        cluster
            .supervised()
            .roll_out_clients(access(), 2, old, move |client| graceful(client, "new", new.clone()));
    });
    assert_eq!(
        log,
        ["new web starts", "old ends", "old web starts"].map(|line| [line; 2]).concat()
    );
}

#[test]
fn another_client_gets_sigterm_only_if_it_handles_signals() {
    let schedule = "hostile 8s\nat 3s terminate-client for 0s client 0";
    let handling = noted(schedule, |cluster, log| {
        cluster.supervised().on_new_client(move |client| graceful(client, "it", log.clone()));
    });
    assert_eq!(handling, ["it c2001 starts", "it c2001 starts", "it ends"]);
    let plain = noted(schedule, |cluster, log| {
        cluster.supervised().on_new_client(move |client: Client| {
            log.borrow_mut().push("starts".into());
            async move {
                while client.set("k", "v").await.is_ok() {
                    client.sleep(S).await
                }
            }
        });
    });
    assert_eq!(plain, ["starts"]);
}

#[test]
fn a_replica_has_only_its_rights() {
    let log = noted("hostile 1s", |cluster, log| {
        let service = move |client: Client| {
            let log = log.clone();
            async move {
                let client = client.with_timeout(10 * S);
                let written = [client.set("app/k", "v").await, client.set("other", "v").await];
                log.borrow_mut().push(format!("{:?}", written.map(|written| written.is_ok())));
            }
        };
        cluster.roll_out_clients(access(), 1, service.clone(), service);
    });
    assert_eq!(log, ["[true, false]"]);
}

#[test]
fn sigterm_keeps_a_plain_lease_for_as_long_as_it_was_promised() {
    for is_promised in [true, false] {
        let outcome =
            run("hostile 8s\nat 4s terminate-client for 0s client 0", |cluster| async move {
                let service = move |client: Client| async move {
                    let (_signals, client) = (client.end_on_signals(), client.with_timeout(10 * S));
                    let lease = client.lease(60 * S).await.expect("a lease");
                    // The next process leaves the key alone.
                    if matches!(
                        client.add("app/starts", 1).await,
                        Ok(Added::Value { value: 1, .. })
                    ) {
                        client.set_with("app/shard", "mine", &lease).await.expect("written");
                    }
                    assert!(!is_promised || lease.remaining() > 30 * S);
                    lease.lost().await;
                    std::future::pending().await
                };
                cluster.supervised().roll_out_clients(access(), 1, service, service);
                cluster.sleep(5 * S).await;
                let is_there =
                    cluster.on_leader(|node: Node| async move { node.exists("app/shard").await });
                assert_eq!(is_there.await, Some(Ok(is_promised)), "a second after the signal");
            });
        assert!(outcome.passed(), "{outcome}");
    }
}

/// Reads so many keys, one in each round trip. Returns the error.
fn read_one_by_one(keys: u32, schedule: &str) -> String {
    let log = noted(schedule, move |cluster, log| {
        cluster.on_new_client(move |client: Client| {
            let log = log.clone();
            async move {
                client.with_timeout(10 * S).set("up", "").await.expect("written");
                client.sleep(3 * S).await;
                let read = client
                    .with_timeout(S / 5)
                    .transaction(|tx| {
                        (0..keys).try_for_each(|key| tx.get(key.to_string()).map(drop))
                    })
                    .await;
                log.borrow_mut().push(match read {
                    Err(Error::Refused(Refusal::NoQuorum { .. })) => "no quorum".into(),
                    other => format!("{other:?}"),
                });
            }
        });
    });
    log.concat()
}

#[test]
fn a_transaction_with_too_many_round_trips_is_told_so() {
    assert_eq!(read_one_by_one(10, "hostile 8s"), "Ok(())");
    let refusal = read_one_by_one(1000, "hostile 8s");
    assert!(refusal.contains("round trips") && refusal.contains("is_temporary: true"), "{refusal}");
    let outage = "hostile 8s\nat 2500ms power-cut for 4s group 111 later 0s keeps any";
    assert_eq!(read_one_by_one(1000, outage), "no quorum");
}
