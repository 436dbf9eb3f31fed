//! Futures that are dropped, and drivers that are: no later operation is lost, and nobody waits in
//! vain.

use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use diskeyval_smol::{
    Address, AnyStore, Client, ClientConfig, Cluster, Command, Doubt, Error, Event, Expect, Expiry,
    KeyRange, Member, MemberChange, Node, NodeId, Op, Read, RecoverError, Recoverable, Refusal,
    Store, read_backup, save_backup,
};
use smol::{Executor, block_on};

use crate::common::{AGES, in_own_process, members, path, until};

/// A future that is given up after so many polls: `None` if it was not done by then.
struct Polled<F> {
    future: F,
    left: usize,
}

impl<F: Future + Unpin> Future for Polled<F> {
    type Output = Option<F::Output>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        if self.left == 0 {
            return Poll::Ready(None);
        }
        self.left -= 1;
        match Pin::new(&mut self.future).poll(context) {
            Poll::Ready(output) => Poll::Ready(Some(output)),
            Poll::Pending if self.left == 0 => Poll::Ready(None),
            Poll::Pending => Poll::Pending,
        }
    }
}

type Call<'n> = Pin<Box<dyn Future<Output = ()> + Send + 'n>>;

/// Makes a call again and again, and drops it after no poll, after one, after two, and so on until
/// it comes to its end. After each, `check` must hold.
async fn dropped_everywhere<'n, C: Future<Output = ()>>(
    what: &str,
    mut call: impl FnMut() -> Call<'n>,
    mut check: impl FnMut() -> C,
) {
    for polls in 0.. {
        let done = Polled { future: call(), left: polls }.await.is_some();
        check().await;
        if done {
            return;
        }
        assert!(polls < 1_000, "{what} does not come to an end");
    }
}

/// No test waits for this time to live.
const TTL: Duration = Duration::from_secs(3600);

/// Checks what a dropped call may have broken: a later write stays, and the lock is free.
async fn check<K>(store: &Store<K>) {
    let commit = store.set("k", "checked").await.expect("committed");
    store.lock("l", TTL).await.expect("the lock is free").unlock().await.expect("it was held");
    let found = store.get_with("k", Read::Linearizable).await.expect("read");
    assert_eq!(
        found.map(|found| found.revision),
        Some(commit.revision),
        "a dropped write came later"
    );
}

/// Drops each of some calls at each of its await points.
macro_rules! dropped {
    ($store:ident: $($call:expr;)*) => { $(
        let call = || Box::pin(async { _ = $call.await }) as Call<'_>;
        dropped_everywhere(stringify!($call), call, || check($store)).await;
    )* };
}

async fn three_nodes() -> Cluster {
    let patient = |mut config: diskeyval_smol::Config| {
        config.proposal_timeout = AGES;
        config
    };
    let cluster = Cluster::dev_with(3, patient).await.expect("three nodes");
    for node in cluster.nodes() {
        node.wait_ready(AGES).await.expect("admitted");
    }
    while cluster.node(0).add("first", 1).await.is_err() {}
    cluster
}

/// Returns the leader, and a node that has to ask it.
async fn leader_and_follower(cluster: &Cluster) -> [&Node; 2] {
    let leader = cluster.leader(AGES).await.expect("a leader");
    [
        leader,
        cluster.nodes().iter().find(|node| node.id() != leader.id()).expect("there are others"),
    ]
}

async fn drop_calls_of_any_store(store: &AnyStore) {
    let (typed, moment) = (&store.typed_postcard::<u8>(), Duration::from_millis(1));
    let (lease, lock) = (|| store.lease(TTL), || store.lock("l", TTL));
    let (queue, permits) = (&store.queue("queue/"), &store.semaphore("permits/", 1, TTL));
    let job = || async { queue.push("job").await.and(queue.next().await).expect("a job") };
    let entries = || async {
        store.append("feed/", "v").await?;
        store.consumer("feed/", "reader").await?.next().await?.ack([]).await
    };
    dropped! { store:
        store.cluster_time();
        store.delete_range(KeyRange::prefix("k"));
        async { store.scan_stream(KeyRange::all(), Read::Linearizable).next().await };
        store.limiter("limit/", 1000, TTL).share(2).try_acquire("ada", 1);
        async { job().await.ack([]).await };
        async { job().await.retry(moment).await };
        entries();
        permits.acquire();
        permits.try_acquire();
        store.set("k", "v");
        store.set_with("k", "v", TTL);
        store.delete("k");
        store.compare_and_set("k", Expect::value("checked"), "w");
        store.compare_and_delete("k", Expect::value("checked"));
        store.submit(Command::delete("k"));
        store.batch([Op::delete("k")]);
        store.submit_batch([Op::delete("k")]);
        store.add("n", 1);
        store.add_expiring("n", 1, TTL);
        store.within(moment * 20, store.register("k", "v", TTL));
        store.within(moment, store.ended());
        store.counter("n");
        store.expire("k", TTL);
        store.get_and_expire("k", Expiry::Never);
        store.update("k", |_| "v");
        store.try_update("k", |_| Ok::<_, Error>(("v", ())));
        store.transaction(|tx| tx.get("k").and(tx.get("n")).map(|_| tx.delete("k")));
        store.transaction_with_commit(|tx| tx.get("k").map(|_| tx.append("feed/", "v")));
        store.append("feed/", "v");
        store.get("k");
        store.get_with("k", Read::Local);
        store.exists("k");
        store.view();
        store.view_with(Read::Linearizable);
        store.scan(KeyRange::all(), Read::Linearizable);
        store.count(KeyRange::all());
        store.len();
        store.is_empty();
        store.wait_serving(AGES);
        store.sleep(moment);
        store.within(moment, store.delete("k"));
        async { store.submit(Command::delete("k")).wait_timeout(AGES).await };
        async { store.watch(KeyRange::all()).await.expect("read").next_timeout(moment).await };
        async { store.watch_prefix("k").await.expect("read").next().await };
        store.mirror("k");
        store.holder("l");
        store.watch_holder("l");
        async { lease().await.expect("granted").revoke().await };
        async { lock().await.expect("free").unlock().await };
        async { lock().await.expect("free").wait_lost(moment).await };
        async { store.within(moment, lock().await.expect("free").lost()).await };
        store.lock_timeout("l", TTL, AGES);
        store.try_lock("l", TTL);
        async { store.campaign("l", TTL).next().await };
        typed.set("k", &7);
        typed.compare_and_set_with("k", Expect::value("checked"), &7);
        typed.get_versioned("k", Read::Linearizable);
        store.reload();
        store.reload_tls("", "", "");
    }
}

#[test]
fn calls_of_nodes_and_clients_can_be_dropped_anywhere() {
    block_on(async {
        let cluster = three_nodes().await;
        let client = cluster.client().await.expect("a client");
        let nodes = leader_and_follower(&cluster).await.map(|node| AnyStore::from(node.clone()));
        for store in nodes.into_iter().chain([client.into()]) {
            drop_calls_of_any_store(&store).await;
        }
        cluster.end().await;
    });
}

#[test]
fn calls_of_operators_can_be_dropped_anywhere() {
    let scratch = tempfile::tempdir().expect("a directory");
    block_on(async {
        let cluster = three_nodes().await;
        let file = path(&scratch, "backup");
        save_backup(cluster.node(0).backup(Read::Local).await.expect("read"), &file)
            .expect("written");
        let backup = read_backup(&file).expect("a backup");
        let n9 = &NodeId::new("n9").expect("a good name");
        let newcomer = || Member { node: n9.clone(), address: None };
        let voters =
            || cluster.nodes().iter().map(|node| Member { node: node.id().clone(), address: None });
        for node in leader_and_follower(&cluster).await {
            dropped! { node:
                node.backup(Read::Linearizable);
                node.snapshot();
                node.init();
                node.init_from(backup.clone());
                node.status();
                node.readiness();
                node.prometheus();
                node.members();
                node.wait_open();
                node.wait_leader(AGES);
                node.wait_ready(AGES);
                node.transfer_leadership(None, AGES);
                node.add_learner(newcomer());
                node.promote(node.id());
                node.update_address(n9, Address::new("127.0.0.1", 1).expect("a good address"));
                node.remove(n9);
                node.submit_change(MemberChange::Remove { node: n9.clone() });
                node.reconfigure(voters());
                cluster.leader(AGES);
                cluster.client();
                Cluster::dev(1);
                async { AnyStore::open(ClientConfig::new("web").expect("a good name")).await };
                async { Client::connect(ClientConfig::new("web").expect("a good name")).await };
            }
        }
        dropped_everywhere("leave", || Box::pin(cluster.node(2).leave()), || async {}).await;
        for node in cluster.nodes() {
            dropped_everywhere("end", || Box::pin(node.end()), || async {}).await;
        }
    });
}

#[test]
fn changes_that_were_waited_for_in_vain_are_reported_later() {
    block_on(async {
        let cluster = three_nodes().await;
        let node = cluster.node(0);
        let (mut mirror, mut holders) =
            (node.mirror("k").await.expect("read"), node.watch_holder("l").await.expect("read"));
        let mut campaign = node.campaign("l", TTL);
        assert!(Polled { future: Box::pin(mirror.changed()), left: 1 }.await.is_none());
        assert!(Polled { future: Box::pin(holders.changed()), left: 1 }.await.is_none());
        node.set("k", "v").await.expect("committed");
        let before = node.metrics().proposals_committed;
        let lock = loop {
            if let Some(elected) = (Polled { future: Box::pin(campaign.next()), left: 1 }).await {
                break elected.expect("it runs").expect("elected");
            }
            smol::future::yield_now().await;
        };
        assert_eq!(node.metrics().proposals_committed - before, 1, "it has entered the queue once");
        assert_eq!(mirror.changed().await.expect("it runs").len(), 1);
        assert_eq!(
            holders.changed().await.expect("it runs").map(|holder| holder.token),
            Some(lock.token())
        );
        cluster.end().await;
    });
}

#[test]
fn a_recovery_that_was_polled_once_takes_its_course() {
    let scratch = tempfile::tempdir().expect("a directory");
    block_on(async {
        let mut nodes = Vec::new();
        for (listener, config) in members(2, |config| {
            config.clone().persist_at(scratch.path().join(config.node_id.as_str())).expect("text")
        }) {
            nodes.push(Node::start_on(listener, config).await.expect("it starts"));
        }
        for node in &nodes {
            node.set("k", "v").await.expect("committed");
        }
        nodes[1].end().await;
        until("the first node knows no leader", || nodes[0].leader_id().is_none()).await;
        _ = Polled { future: Box::pin(nodes[0].recover_accepting_data_loss(AGES)), left: 1 }.await;
        nodes[0].wait_serving(AGES).await.expect("it goes on alone");
        nodes[0].end().await;

        let open = || Recoverable::open(path(&scratch, "node-2"));
        let found = open().await.expect("a directory");
        let former = found.report().former;
        _ = Polled { future: Box::pin(found.accept_data_loss()), left: 1 }.await;
        let after = loop {
            match open().await {
                Err(RecoverError::Directory(_)) => {}
                after => break after,
            }
        };
        assert!(
            !after.is_ok_and(|after| after.report().former == former),
            "the directory is of a new cluster"
        );
    });
}

/// Returns each async method in the sources below a folder, and whether its documentation has a
/// section on cancellation.
fn async_methods(folder: &Path) -> Vec<(String, bool)> {
    let mut found = Vec::new();
    for path in
        std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path())
    {
        if path.is_dir() {
            found.extend(async_methods(&path));
            continue;
        }
        let text = std::fs::read_to_string(path).expect("a source");
        for (at, head) in text.match_indices("pub async fn ") {
            let name = text[at + head.len()..].split(['(', '<']).next().expect("a name");
            let docs = text[..at].rsplit("\n\n").next().expect("text");
            found.push((name.to_owned(), docs.contains("/// # Cancellation")));
        }
    }
    found
}

#[test]
fn every_async_method_says_what_dropping_it_does_and_is_called_here() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = ["src", "../diskeyval-core/host/src/store", "../diskeyval-core/host/src/parts"];
    let methods = folders.map(|folder| async_methods(&root.join(folder))).concat();
    assert!(methods.len() > 80, "{methods:?}");
    for (name, is_documented) in methods {
        assert!(is_documented, "`{name}` needs a section `# Cancellation`");
        let is_called = ['.', ':']
            .iter()
            .any(|before| include_str!("dropping.rs").contains(&format!("{before}{name}(")));
        assert!(is_called, "no test drops `{name}`");
    }
}

#[test]
fn a_write_that_was_polled_once_takes_its_course() {
    block_on(async {
        let (listener, config) = members(1, |config| config).remove(0);
        let node = Node::start_on(listener, config).await.expect("it starts");
        let mut events = node.events().expect("room for a reader");
        for n in 0..100 {
            let write = Box::pin(node.set(format!("k{n}"), "v"));
            assert!(
                Polled { future: write, left: usize::from(n % 2 == 0) }.await.is_none()
                    || n % 2 == 0
            );
        }
        node.set("last", "v").await.expect("committed");
        let mut told = Vec::new();
        while let Some(notice) = events.next_timeout(AGES).await {
            if let Some(change) = notice.change() {
                told.push(change.key.clone());
                if change.key == "last" {
                    break;
                }
            }
        }
        // Those that were polled, and no others. The node has one queue, so they come before the
        // last one.
        assert_eq!(told.len(), 51, "{told:?}");
        assert!(
            told.iter().all(|key| key == "last" || (key[key.len() - 1] - b'0').is_multiple_of(2))
        );
        node.end().await;
    });
}

#[test]
fn events_that_were_waited_for_in_vain_are_told_later() {
    block_on(async {
        let (listener, config) = members(1, |config| config).remove(0);
        let node = Node::start_on(listener, config).await.expect("it starts");
        let mut events = node.events().expect("room for a reader");
        for n in 0..50 {
            node.set(format!("k{n}"), "v").await.expect("committed");
            for polls in 0..3 {
                let _ = Polled { future: Box::pin(async {}), left: polls }.await;
            }
        }
        let mut next = 0;
        while next < 50 {
            // Given up before it was polled, and given up when it has waited.
            assert!(Polled { future: Box::pin(events.next()), left: 0 }.await.is_none());
            if let Some(Some(notice)) = (Polled { future: Box::pin(events.next()), left: 1 }).await
                && let Some(Event::Change(change)) = notice.event()
            {
                assert_eq!(change.key, format!("k{next}"));
                next += 1;
            }
        }
        node.end().await;
    });
}

#[test]
fn a_start_that_is_dropped_anywhere_leaves_address_and_directory_free() {
    let scratch = tempfile::tempdir().expect("a directory");
    block_on(async {
        let (listener, config) =
            members(1, |config| config.persist(&path(&scratch, "n1"))).remove(0);
        drop(listener);
        for polls in 0.. {
            let started =
                Polled { future: Box::pin(Node::start(config.clone())), left: polls }.await;
            if let Some(node) = started {
                match node {
                    Ok(node) => {
                        node.set("k", "v").await.expect("committed");
                        node.end().await;
                        break;
                    }
                    // The one before was dropped a moment ago, and has not ended yet. It does, or
                    // this never ends.
                    Err(error) => assert!(polls < 10_000, "{error}"),
                }
            }
            assert!(polls < 20_000, "a start does not come to an end");
        }
        let dir = path(&scratch, "n1");
        let open = Polled { future: Box::pin(Recoverable::open(&dir)), left: 1 };
        let _ = open.await;
        // It is read to its end, and let go: an opening waits for half a second.
        let found = Recoverable::open(&dir).await;
        assert!(!matches!(found, Err(RecoverError::Directory(_))), "{found:?}");
    });
}

#[test]
fn a_driver_that_is_dropped_leaves_nobody_waiting() {
    let test = async {
        // Alone, it can never commit anything.
        let (listener, config) = members(3, |config| config).remove(0);
        let executor = Executor::new();
        let (node, driver) = Node::with_driver_on(listener, config).await.expect("it starts");
        let driven = executor.spawn(driver);
        let mut events = node.events().expect("room for a reader");
        let early = node.submit(Command::Delete { key: "k".into() });
        executor.run(async { node.status().await.expect("it has had a turn") }).await;
        let late = node.submit(Command::Delete { key: "k".into() });
        drop(driven);
        drop(executor);
        assert_eq!(early.await, Err(Error::Unknown(Doubt::Stopped)), "the engine had it");
        assert_eq!(late.await, Err(Error::Refused(Refusal::Stopped)), "the engine had not");
        assert_eq!(node.get("k").await, Err(Error::Refused(Refusal::Stopped)));
        assert_eq!(node.wait_leader(AGES).await, Err(Error::Refused(Refusal::Stopped)));
        while events.next().await.is_some() {}
        node.end().await;
        let refused = std::net::TcpStream::connect(node.local_addr());
        assert!(refused.is_err(), "nobody listens any more");
    };
    in_own_process(&[], || block_on(test));
}

#[test]
fn a_driver_that_was_never_polled_can_be_dropped() {
    block_on(async {
        let (listener, config) = members(1, |config| config).remove(0);
        let (node, driver) = Node::with_driver_on(listener, config).await.expect("it starts");
        let write = node.submit(Command::Delete { key: "k".into() });
        drop(driver);
        assert_eq!(write.await, Err(Error::Refused(Refusal::Stopped)));
        node.end().await;
    });
}

#[test]
fn the_address_is_free_once_a_dropped_driver_has_ended() {
    let round = || {
        let (listener, config) = members(1, |config| config).remove(0);
        let (node, driver) = block_on(Node::with_driver_on(listener, config)).expect("it starts");
        let dropping = std::thread::spawn(|| drop(driver));
        block_on(node.end());
        let refused = std::net::TcpStream::connect(node.local_addr());
        assert!(refused.is_err(), "somebody listens still");
        dropping.join().expect("it is dropped");
    };
    in_own_process(&[], || (0..300).for_each(|_| round()));
}

/// The drivers are dropped: no goodbye, no last flush. As if the process had been killed.
#[test]
fn what_was_acknowledged_is_there_after_all_drivers_were_dropped() {
    let scratch = tempfile::tempdir().expect("a directory");
    block_on(async {
        let members = members(3, |config| {
            let dir = path(&scratch, config.node_id.as_str());
            config.persist(&dir)
        });
        let configs: Vec<_> = members.into_iter().map(|(_, config)| config).collect();
        for run in 0..4 {
            let executor = Executor::new();
            let driven = async {
                let mut nodes = Vec::new();
                for config in &configs {
                    let (node, driver) =
                        Node::with_driver(config.clone()).await.expect("it starts");
                    executor.spawn(driver).detach();
                    node.wait_open().await.expect("it can read what it had kept");
                    nodes.push(node);
                }
                for run in 0..run {
                    let found = nodes[run % 3].get(format!("run-{run}")).await.expect("read");
                    assert_eq!(found.as_deref(), Some(&b"lived"[..]));
                }
                nodes[run % 3].set(format!("run-{run}"), "lived").await.expect("committed");
                nodes
            };
            let nodes = executor.run(driven).await;

            drop(executor);
            for node in &nodes {
                assert_eq!(node.set("k", "v").await, Err(Error::Refused(Refusal::Stopped)));
                node.end().await;
            }
        }
    });
}
