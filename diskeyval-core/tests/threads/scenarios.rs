//! What the threads of a program do, and what must hold. In each scenario, every request has an
//! answer and every thread ends.

use diskeyval_core::{Limits, Refusal};
use diskeyval_host::Notice;
use shuttle::sync::mpsc::{self, Receiver};

use crate::clock::pause;
use crate::driver::{EVENTS_DRIVE, EVENTS_END, PORT_DRIVES, PORT_ENDS};
use crate::loan::PATIENCE;
use crate::node::{Node, READ_ASKS, READ_PUBLISHED, Revision, wait};
use crate::port::{Command, Port};
use crate::scheduler::{below, join, one_in, reach, stalls};
use crate::sync::{Arc, AtomicU64, Ordering};

pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    pub(crate) run: fn(),
    /// How many seeds run before a release, from 0. Otherwise a quarter of them run.
    pub(crate) seeds: u64,
    /// The scenario proves nothing unless some seed reaches each of these states.
    pub(crate) must_reach: &'static [&'static str],
}

macro_rules! scenarios {
    ($($run:ident: $seeds:expr, $must_reach:expr;)*) => {
        &[$(Scenario {
            name: stringify!($run),
            run: $run,
            seeds: $seeds,
            must_reach: $must_reach,
        }),*]
    };
}

pub(crate) const SCENARIOS: &[Scenario] = scenarios! {
    the_inbox_keeps_the_order_of_requests_and_loses_none: 2000, &[OVERLOADED, REFUSED_AT_END];
    local_reads_never_go_back: 2000, &[READ_PUBLISHED, READ_ASKS];
    the_notifier_reports_a_change_before_its_answer: 2000, &[REFUSED_AT_END];
    no_answer_waits_for_the_timeout_of_a_loan: 400, BORROWERS;
    a_borrower_that_blocks_does_not_stop_the_node: 300, BORROWERS;
};

const OVERLOADED: &str = "the inbox is full";
const REFUSED_AT_END: &str = "a write is refused at the end";
const BORROWERS: &[&str] = if cfg!(target_os = "linux") {
    &[EVENTS_DRIVE, EVENTS_END, PORT_DRIVES, PORT_ENDS]
} else {
    &[EVENTS_DRIVE, EVENTS_END]
};

/// Three threads send bursts of writes to a small inbox. The first thread that has all its answers
/// ends the node.
fn the_inbox_keeps_the_order_of_requests_and_loses_none() {
    let mut limits = Limits::default();
    (limits.max_writes, limits.max_reads) = (3, 1);
    let (node, threads) = Node::start(&limits);
    let clients = ["a", "b", "c"].map(|name| {
        node.client(name, |node| {
            let mut order = WriteOrder::default();
            for _ in 0..2 {
                let answers: Vec<_> = (0..=below(3)).map(|_| node.submit()).collect();
                answers.iter().for_each(|answer| order.add(wait(answer)));
            }
            node.end();
        })
    });
    clients.into_iter().for_each(join);
    threads.join();
}

/// A read shows at least the latest revision that any thread had written or read when it began, and
/// is refused after the end.
fn local_reads_never_go_back() {
    fn read(node: &Node, seen: &AtomicU64) {
        let before = seen.load(Ordering::SeqCst);
        let revision = node.read().expect("the node serves");
        assert!(revision >= before, "a read shows revision {revision} after {before} was seen");
        seen.fetch_max(revision, Ordering::SeqCst);
    }

    let (node, threads) = Node::start(&Limits::default());
    let seen = Arc::new(AtomicU64::new(0));
    let clients = [("writer", 1), ("a", 3), ("b", 6)].map(|(name, steps_per_write)| {
        let seen = seen.clone();
        node.client(name, move |node| {
            for _ in 0..6 {
                if one_in(steps_per_write) {
                    let ((sender, done), inner, seen) =
                        (mpsc::channel(), node.clone(), seen.clone());
                    node.write_inline(move |written| {
                        seen.fetch_max(written.expect("the node serves"), Ordering::SeqCst);
                        _ = sender.send(());
                        // On the thread of the driver, a read that asked the driver would never
                        // end.
                        read(&inner, &seen);
                    });
                    wait(&done);
                }
                read(node, &seen);
            }
        })
    });
    clients.into_iter().for_each(join);
    node.end();
    threads.join();
    assert_eq!(node.read(), Err(Refusal::Stopped), "a read after the end");
}

/// A subscriber receives changes in order, none from before its subscription, and each before the
/// callback of its write.
///
/// Two threads subscribe, write and unsubscribe. The first that has finished ends the node.
fn the_notifier_reports_a_change_before_its_answer() {
    fn subscribe_and_write(node: &Node) {
        // The change of this write may still be queued, and is not for the new subscriber.
        let earlier = wait(&node.submit()).unwrap_or(0);
        let reported = Arc::new(AtomicU64::new(earlier));
        let latest = reported.clone();
        let subscriber = move |notice: &Notice| {
            let Some(change) = notice.change() else { return };
            let before = latest.swap(change.revision, Ordering::SeqCst);
            assert!(
                before < change.revision,
                "revision {} is reported after {before}",
                change.revision
            );
        };
        node.0.inbox.listen(true);
        let id = node.0.hub.add_function(Box::new(subscriber), None);
        let (sender, answers) = mpsc::channel();
        let writes = 1 + below(2);
        for _ in 0..writes {
            let (sender, reported) = (sender.clone(), reported.clone());
            node.write_then(move |written| {
                let is_reported = |revision: &u64| *revision <= reported.load(Ordering::SeqCst);
                assert!(
                    written.iter().all(is_reported),
                    "{written:?} is answered before its change"
                );
                _ = sender.send(written);
            });
        }
        drop(sender);
        // After the end, a refusal can overtake a callback that is still queued.
        let mut order = WriteOrder::default();
        let (written, refused): (Vec<_>, Vec<_>) =
            (0..writes).map(|_| wait(&answers)).partition(Result::is_ok);
        written.into_iter().chain(refused).for_each(|answer| order.add(answer));
        node.0.hub.remove_function(id);
        node.0.inbox.listen(false);
    }

    let (node, threads) = Node::start(&Limits::default());
    let clients = ["a", "b"].map(|name| {
        node.client(name, |node| {
            (0..2).for_each(|_| subscribe_and_write(node));
            node.end();
        })
    });
    clients.into_iter().for_each(join);
    threads.join();
}

/// The owner of the driver would take it back after a lost wake-up, and hide it. So no request may
/// need a timeout here.
fn no_answer_waits_for_the_timeout_of_a_loan() {
    lend_the_driver(false);
}

/// Callbacks and Redis commands wait for the node, also while their thread has borrowed the driver.
fn a_borrower_that_blocks_does_not_stop_the_node() {
    lend_the_driver(true);
}

/// A program writes with callbacks, or a Redis client writes, or both. The requests of one can hide
/// a lost wake-up of the other.
fn lend_the_driver(may_block: bool) {
    let (node, threads) = Node::start(&Limits::default());
    let port = Port::open(&node);
    let (has_program, has_client) = match below(4) {
        0 => (true, false),
        1 => (false, true),
        _ => (true, true),
    };
    let program = has_program.then(|| {
        warm_up(&node);
        node.client("program", move |node| {
            write_until_the_end(node, may_block, || write_with_callback(node, may_block));
        })
    });
    if has_client {
        write_until_the_end(&node, may_block, || write_by_port(&port, may_block));
    }
    program.map(join);
    wait_promptly(may_block, || threads.join());
    port.close();
}

/// Runs short callbacks until a loan to the events thread pays.
fn warm_up(node: &Node) {
    for _ in 0..40 {
        let (sender, done) = mpsc::channel();
        node.call_back(move || _ = sender.send(()));
        wait(&done);
    }
}

fn write_with_callback(node: &Node, may_block: bool) -> Receiver<Revision> {
    let (sender, answer) = mpsc::channel();
    if one_in(4) {
        // This callback is queued by another thread than the driver's.
        let written = wait_promptly(may_block, || wait(&node.submit()));
        node.call_back(move || _ = sender.send(written));
    } else if may_block && one_in(8) {
        let inner = node.clone();
        node.write_then(move |_| _ = sender.send(wait(&inner.submit())));
    } else if may_block && one_in(3) {
        let inner = node.clone();
        node.write_then(move |written| {
            if let (Ok(written), Ok(read)) = (&written, inner.read()) {
                assert!(
                    read >= *written,
                    "a callback reads revision {read} after its write of {written}"
                );
            }
            _ = sender.send(written);
        });
    } else {
        node.write_then(move |written| _ = sender.send(written));
    }
    answer
}

fn write_by_port(port: &Port, may_block: bool) -> Receiver<Revision> {
    if one_in(12) {
        _ = wait(&port.send(Command::Timeout(PATIENCE / 2)));
    }
    port.send(if may_block && one_in(8) { Command::Slow } else { Command::Write })
}

/// Makes one write at a time, with pauses, and ends the node unless another thread does that first.
fn write_until_the_end(node: &Node, may_block: bool, write: impl Fn() -> Receiver<Revision>) {
    let (mut order, writes) = (WriteOrder::default(), 15 + below(30));
    for number in 0.. {
        if number == writes {
            node.end();
        } else if one_in(10) {
            pause(PATIENCE * 3 / if one_in(3) { 2 } else { 8 });
        }
        let answer = write();
        order.add(wait_promptly(may_block, || wait(&answer)));
        if order.has_ended {
            return;
        }
    }
}

/// Runs a wait, which must end without a timeout unless borrowers may block.
#[track_caller]
fn wait_promptly<T>(may_block: bool, wait: impl FnOnce() -> T) -> T {
    let before = stalls();
    let result = wait();
    assert!(
        may_block || stalls() == before,
        "all threads were blocked until a timeout: a wake-up is lost"
    );
    result
}

/// Checks the answers to the writes of one thread, in the order of the writes.
#[derive(Default)]
struct WriteOrder {
    last: u64,
    has_ended: bool,
}

impl WriteOrder {
    fn add(&mut self, answer: Revision) {
        match answer {
            Ok(revision) => {
                assert!(
                    !self.has_ended,
                    "a write succeeds after the node has refused one for its end"
                );
                assert!(
                    revision > self.last,
                    "a write has revision {revision} after {}",
                    self.last
                );
                self.last = revision;
            }
            Err(Refusal::Overloaded { .. }) => reach(OVERLOADED),
            Err(Refusal::Stopped) => {
                reach(REFUSED_AT_END);
                self.has_ended = true;
            }
            Err(other) => panic!("a write is refused: {other}"),
        }
    }
}
