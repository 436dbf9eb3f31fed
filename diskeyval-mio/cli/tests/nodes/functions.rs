//! What is of this adapter alone, functions that a node calls first of all, and what compiles. What
//! the async adapter has as well is tested by the suite.

use std::assert_matches;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Wake, Waker};
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_mio::{
    Bytes, Cluster, Command, Doubt, Error, Expect, KeyRange, Node, Read, Refusal, Typed, WatchEvent,
};

use crate::repeats::repeats;

/// How long anything may take on a busy machine. No test waits for it to pass.
const AGES: Duration = Duration::from_secs(60);

fn cluster(n: usize) -> Cluster {
    let cluster = Cluster::dev_with(n, |mut config| {
        config.proposal_timeout = AGES;
        config
    })
    .expect("a cluster");
    for node in cluster.nodes() {
        node.wait_ready(AGES).expect("admitted");
    }
    cluster
}

/// What an application keeps: it borrows nothing.
#[derive(Clone)]
struct Counters {
    counts: Typed<'static, u64>,
}

impl Counters {
    fn add(&self, name: &str) -> Result<u64, Error> {
        loop {
            let found = self.counts.get_versioned(name, Read::Linearizable)?;
            let (count, expect) = match found {
                Some(found) => (found.value + 1, Expect::Revision(found.revision)),
                None => (1, Expect::Absent),
            };
            if self.counts.compare_and_set_with(name, expect, &count)?.swapped() {
                return Ok(count);
            }
        }
    }
}

#[test]
fn a_typed_view_is_part_of_an_application() {
    let cluster = cluster(1);
    let counters = Counters { counts: cluster.node(0).typed_postcard() };
    let other = counters.clone();
    thread::spawn(move || other.add("visits")).join().expect("no panic").expect("committed");
    assert_eq!(counters.add("visits").expect("committed"), 2);
    cluster.end();
}

#[test]
fn keys_and_values_may_be_borrowed() {
    let cluster = cluster(1);
    let node = cluster.node(0);
    let (name, number) = ("key".to_owned(), 7_u64.to_be_bytes());
    let borrowed: &str = &name;
    node.set(borrowed, number).expect("committed");
    node.set(&name, number.as_slice()).expect("committed");
    assert_eq!(node.get(&name).expect("read"), Some(Bytes::copy_from_slice(&number)));
    let swap = node.compare_and_set(borrowed, Expect::value(number), vec![1]).expect("committed");
    assert!(swap.swapped());
    node.submit(Command::compare_and_set(borrowed, Expect::value([1]), ""))
        .wait()
        .expect("committed");
    node.submit(Command::delete(&name)).wait().expect("committed");
    assert_eq!(node.get(name).expect("read"), None);
    cluster.end();
}

#[test]
fn a_cluster_without_nodes_is_refused() {
    let error = Cluster::dev(0).expect_err("there is no such cluster").to_string();
    assert!(error.contains("one node at the least"), "{error}");
}

#[test]
fn a_function_may_write_and_one_that_panics_harms_nobody() {
    let cluster = cluster(3);
    let node = cluster.node(0);
    let writer = node.clone();
    let (sender, receiver) = mpsc::channel();
    node.on(|_| panic!("on purpose")).expect("room for a function");
    let id = node.on(move |notice| {
        if notice.change().is_some_and(|change| change.key == "question") {
            sender.send(writer.set("answer", "42")).expect("the test still listens");
        }
    });
    let id = id.expect("room for a function");
    node.set("question", "?").expect("committed");
    receiver.recv_timeout(AGES).expect("it was called").expect("committed");
    assert_eq!(cluster.node(1).get("answer").expect("read").as_deref(), Some(&b"42"[..]));
    node.off(id);
    node.off(id);
    node.set("question", "again").expect("committed");
    assert!(receiver.try_recv().is_err());
    cluster.end();
}

#[test]
fn completions_run_for_all_that_was_submitted() {
    let cluster = cluster(3);
    let leader = cluster.leader(AGES).expect("a leader");
    let (sender, receiver) = mpsc::channel();
    for n in 0..2_000 {
        let sender = sender.clone();
        let pending = leader.submit(Command::set(format!("k{}", n % 100), format!("{n}")));
        pending.on_complete(move |outcome| sender.send(outcome).expect("the test still listens"));
    }
    for _ in 0..2_000 {
        receiver.recv_timeout(AGES).expect("an answer").expect("committed");
    }
    assert_eq!(leader.view().expect("it runs").len(), 100);
    cluster.end();
}

#[test]
fn a_function_may_end_its_node() {
    let cluster = cluster(1);
    let node = cluster.node(0).clone();
    let (sender, receiver) = mpsc::channel();
    let pending = node.submit(Command::set("k", "v"));
    pending.on_complete(move |outcome| {
        node.end();
        sender.send(outcome).expect("the test still listens");
    });
    receiver.recv_timeout(AGES).expect("it was called").expect("committed");
}

/// Notes whether the last answer was given by the thread of callbacks.
#[derive(Default)]
struct Witness(AtomicBool);

impl Wake for Witness {
    fn wake(self: Arc<Self>) {
        self.0.store(
            thread::current().name().is_some_and(|name| name.ends_with("-events")),
            Ordering::SeqCst,
        );
    }
}

/// Writes with short callbacks until their thread runs the node, and calls `function` in the next
/// one.
fn while_callbacks_run_the_node<T: Send + 'static>(
    node: &Node,
    function: impl FnOnce(&Node) -> T + Send + 'static,
) -> T {
    let (sender, result) = mpsc::channel();
    let (once, began) = (Arc::new(Mutex::new(Some((function, sender)))), Instant::now());
    while once.lock().expect("no panic").is_some() {
        assert!(began.elapsed() < AGES, "the thread of callbacks never runs the node");
        let witness = Arc::new(Witness::default());
        let mut first = node.submit(Command::set("k", "v"));
        let _ = Pin::new(&mut first).poll(&mut Context::from_waker(&Waker::from(witness.clone())));
        for _ in 0..8 {
            let (witness, once, handle) = (witness.clone(), once.clone(), node.clone());
            node.submit(Command::set("k", "v")).on_complete(move |_| {
                let taken =
                    once.lock().expect("no panic").take_if(|_| witness.0.load(Ordering::SeqCst));
                if let Some((function, sender)) = taken {
                    sender.send(function(&handle)).expect("the test still listens");
                }
            });
        }
        // This fails if the function has ended the node.
        let _ = node.set("k", "v");
    }
    result.recv_timeout(AGES).expect("the function returns")
}

#[test]
fn a_function_may_block_while_its_thread_runs_the_node() {
    let cluster = cluster(1);
    for round in 0..10_u8 {
        let write = move |node: &Node| node.set("round", [round]).and_then(|_| node.get("round"));
        assert_eq!(
            while_callbacks_run_the_node(cluster.node(0), write),
            Ok(Some(vec![round].into()))
        );
    }
    while_callbacks_run_the_node(cluster.node(0), Node::end);
    assert_eq!(cluster.node(0).set("k", "v"), Err(Error::Refused(Refusal::Stopped)));
}

#[test]
fn a_node_goes_on_and_ends_after_the_thread_of_callbacks_has_run_it() {
    let cluster = cluster(1);
    let node = cluster.node(0);
    while_callbacks_run_the_node(node, |_| ());
    let (sender, receiver) = mpsc::channel();
    node.submit_get("k", Read::Local).on_complete(move |found| _ = sender.send(found));
    assert!(receiver.recv_timeout(AGES).expect("it was called").expect("read").is_some());
    while_callbacks_run_the_node(node, Node::stop);
    cluster.end();
}

/// Even one whose request comes in the very last turn: on the thread that drives the node it would
/// wait for itself.
#[test]
fn a_function_may_wait_for_the_end_that_it_is_told_of() {
    for _ in 0..repeats(4, 20) {
        let cluster = cluster(1);
        let (node, writer) = (cluster.node(0).clone(), cluster.node(0).clone());
        let (written, first) = mpsc::channel();
        let writes = thread::spawn(move || {
            let is_over = Arc::new(AtomicBool::new(false));
            while !is_over.load(Ordering::Relaxed) {
                let (node, is_over, written) = (writer.clone(), is_over.clone(), written.clone());
                writer.submit(Command::set("k", "v")).on_complete(move |outcome| match outcome {
                    Err(Error::Refused(Refusal::Stopped) | Error::Unknown(Doubt::Stopped)) => {
                        node.end();
                        is_over.store(true, Ordering::Relaxed);
                    }
                    // Nobody listens but for the first.
                    _ => drop(written.send(())),
                });
            }
        });
        first.recv_timeout(AGES).expect("a write is answered");
        let (ended, end) = mpsc::channel();
        thread::spawn(move || {
            node.end();
            ended.send(()).expect("the test still listens");
        });
        end.recv_timeout(AGES).expect("it ends");
        writes.join().expect("every function was called");
    }
}

/// Takes a node of either adapter, and how to wait for its calls.
macro_rules! json_and_counters {
    ($node:expr, $wait:path) => {{
        let node = $node;
        let numbers = node.typed_json::<i64>();
        let mut watcher = $wait(numbers.watch(KeyRange::one("a")))?;
        assert_matches!($wait(node.add("a", 5))?, diskeyval_mio::Added::Value { value: 5, .. });
        let Some(WatchEvent::Update(update)) = $wait(watcher.next_timeout(AGES)) else {
            panic!("an update")
        };
        assert_eq!((update.value?, $wait(numbers.get("a"))?), (Some(5), Some(5)));
        for applies in [true, false] {
            let batch = [
                numbers.set_op("a", &6)?.only_if(numbers.expect_value(&5)?),
                numbers.set_op("b", &1)?,
            ];
            assert_eq!($wait(node.batch(batch))?.applied, applies);
        }
        $wait(numbers.update("b", |found| found.unwrap_or_default() - 3))?;
        assert_eq!([$wait(node.counter("b"))?, $wait(node.counter("none"))?], [-2, 0]);
        assert_eq!($wait(numbers.scan(KeyRange::all(), Read::Local))?.pairs.remove(0).1?.value, 6);
        $wait(node.set("a", "text"))?;
        assert_matches!($wait(node.counter("a")), Err(Error::Refused(Refusal::Codec { .. })));
    }};
}

#[test]
fn json_values_and_counters_work_in_both_adapters() -> Result<(), Box<dyn std::error::Error>> {
    let (blocking, other) = (cluster(1), smol::block_on(diskeyval_smol::Cluster::dev(1))?);
    json_and_counters!(blocking.node(0), std::convert::identity);
    json_and_counters!(other.node(0).with_timeout(AGES), smol::block_on);
    Ok(())
}
