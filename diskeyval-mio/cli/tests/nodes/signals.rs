//! Programs that end at a signal. Each test starts the test program again, and that process plays
//! the program.

use std::io::{self, Write};
use std::os::unix::process::ExitStatusExt;
use std::process;
use std::time::Duration;
use std::{env, thread};

use diskeyval_mio::{Client, ClientConfig, Config, Lease, Lock, Node, Op, Store};
use rustix::process::Signal;
use smol::block_on;

use crate::common::{self, PATIENCE, until};
use crate::discovery::{replicas, secret};

const CONFIG: &str = "CONFIG_OF_THE_PROGRAM";

fn say(line: &str) {
    writeln!(io::stderr(), "{line}").expect("the test reads");
}

fn serve_for_ever() -> ! {
    say("serves");
    loop {
        thread::park();
    }
}

/// A cluster of three nodes in this process, and the process of a fourth replica.
struct Fleet {
    nodes: [Node; 3],
    program: common::Node,
}

impl Fleet {
    /// In the process of the program, runs that and does not return.
    fn with(program: impl FnOnce(Config)) -> Fleet {
        if let Ok(config) = env::var(CONFIG) {
            program(serde_json::from_str(&config).expect("a configuration"));
            process::exit(0);
        }
        let mut configs = replicas::<4>(&secret());
        for config in &mut configs {
            // Only a handover removes a member.
            config.discovery.as_mut().expect("it has one").replace_after =
                Duration::from_secs(3600);
        }
        let [a, b, c, last] = configs;
        let program = common::Node::of(
            common::this_test().env(CONFIG, serde_json::to_string(&last).expect("JSON")),
        );
        let fleet = Fleet {
            nodes: [a, b, c].map(|config| Node::start(config).expect("it starts")),
            program,
        };
        fleet.program.error("serves");
        fleet.has_members(4);
        fleet
    }

    fn has_members(&self, count: usize) {
        until("the members are as expected", || {
            self.nodes[0].members().expect("it runs").len() == count
        });
    }

    fn dies_of(mut self, signal: Signal) {
        self.program.signal(signal);
        assert_eq!(self.program.ended().signal(), Some(signal.as_raw()));
        self.has_members(3);
    }

    fn finishes_its_work(mut self) {
        assert_eq!(self.program.ends_on(Signal::TERM), Some(0));
        self.has_members(3);
        until("its last write is there", || {
            self.nodes[0].get("last").is_ok_and(|value| value.is_some())
        });
    }
}

fn blocking(config: Config) -> (Node, diskeyval_mio::SignalGuard) {
    let node = Node::start(config).expect("it starts");
    let signals = node.end_on_signals().expect("handlers");
    node.wait_serving(PATIENCE).expect("it serves");
    (node, signals)
}

fn asynchronous(config: Config) -> (diskeyval_smol::Node, diskeyval_smol::SignalGuard) {
    let node = block_on(diskeyval_smol::Node::start(config)).expect("it starts");
    let signals = node.end_on_signals().expect("handlers");
    block_on(node.wait_serving(PATIENCE)).expect("it serves");
    (node, signals)
}

#[test]
fn a_program_that_serves_for_ever_hands_over_and_dies_of_the_signal() {
    let program = |config| {
        let _running = blocking(config);
        serve_for_ever()
    };
    Fleet::with(program).dies_of(Signal::TERM);
}

#[test]
fn an_async_program_hands_over_at_ctrl_c() {
    let program = |config| {
        let _running = asynchronous(config);
        serve_for_ever()
    };
    Fleet::with(program).dies_of(Signal::INT);
}

#[test]
fn a_main_that_returns_at_a_refused_call_does_not_cut_the_handover_short() {
    let program = |config| {
        let (node, _signals) = blocking(config);
        say("serves");
        while !matches!(
            node.get("k"),
            Err(diskeyval_mio::Error::Refused(diskeyval_mio::Refusal::Stopped))
        ) {}
    };
    Fleet::with(program).dies_of(Signal::TERM);
}

#[test]
fn a_program_that_waits_for_the_signal_uses_its_node_until_it_drops_the_guard() {
    let program = |config| {
        let (node, signals) = asynchronous(config);
        let received = signals.wait();
        say("serves");
        block_on(received);
        block_on(node.with_timeout(PATIENCE).set("last", "words")).expect("the node runs");
    };
    Fleet::with(program).finishes_its_work();
}

#[test]
fn only_a_second_ctrl_c_ends_a_program_whose_shutdown_hangs() {
    let program = |config| {
        let (_node, signals) = blocking(config);
        // A blocking call cannot say that it has begun, so a second node stands in for it.
        let alone = Config::new("other").expect("a name").secret(&secret()).temporary();
        let (_other, of_other) = asynchronous(alone);
        let _waits = of_other.wait();
        say("serves");
        signals.wait();
        serve_for_ever()
    };
    let mut fleet = Fleet::with(program);
    fleet.program.signal(Signal::TERM);
    fleet.program.error("serves");
    fleet.program.signal(Signal::TERM);
    until("the process ends", || {
        fleet.program.signal(Signal::INT);
        fleet.program.child.try_wait().expect("a child").is_some()
    });
    assert_eq!(fleet.program.ended().code(), Some(130));
}

/// No test waits for so long.
const TTL: Duration = Duration::from_secs(3600);

/// Takes the lock `job`, and sets the key `alive` with a plain lease. Returns once the lock counts
/// as lost.
fn hold_until_told<K>(store: &Store<K>) -> (Lock, Lease) {
    let store = store.with_timeout(PATIENCE);
    let (lock, lease) =
        (store.lock("job", TTL).expect("it is free"), store.lease(TTL).expect("a lease"));
    store.set_with("alive", "yes", &lease).expect("written");
    say("serves");
    lock.lost();
    (lock, lease)
}

impl Fleet {
    /// Sends SIGTERM, and returns whether the lock `job` has outlived the program.
    fn keeps_its_lock(mut self) -> bool {
        self.program.ends_on(Signal::TERM);
        let other = self.nodes[0].with_timeout(PATIENCE);
        assert_eq!(other.get("alive"), Ok(None), "a plain lease ends at once");
        other.holder("job").expect("it serves").is_some()
    }
}

#[test]
fn a_lock_that_is_not_dropped_outlives_its_process() {
    let program = |config| {
        let (node, _signals) = blocking(config);
        let _held = hold_until_told(&node);
        serve_for_ever()
    };
    assert!(Fleet::with(program).keeps_its_lock());
}

/// Sends SIGTERM to a program that has read the remaining time of a plain lease. Returns whether
/// the lease has outlived the program.
fn keeps_a_promised_lease(program: fn(Config)) -> bool {
    let mut fleet = Fleet::with(program);
    fleet.program.ends_on(Signal::TERM);
    fleet.nodes[0].with_timeout(PATIENCE).exists("shard").expect("it serves")
}

fn own_a_shard_until_told(node: &Store<impl Sized>) -> Lease {
    let lease = node.with_timeout(PATIENCE).lease(TTL).expect("a lease");
    node.with_timeout(PATIENCE).set_with("shard", "mine", &lease).expect("written");
    assert!(lease.remaining() > TTL / 2);
    say("serves");
    lease.lost();
    lease
}

#[test]
fn a_lease_whose_remaining_time_was_read_outlives_its_process() {
    assert!(keeps_a_promised_lease(|config| {
        let (node, _signals) = blocking(config);
        let _lease = own_a_shard_until_told(&node);
        serve_for_ever()
    }));
}

#[test]
fn such_a_lease_ends_when_it_is_dropped() {
    assert!(!keeps_a_promised_lease(|mut config| {
        config.discovery.as_mut().expect("it has one").handover = TTL;
        let (node, _signals) = blocking(config);
        drop(own_a_shard_until_told(&node));
        serve_for_ever()
    }));
}

#[test]
fn the_lock_of_a_remote_client_outlives_its_process() {
    let program = |config: Config| {
        let mut of_client = ClientConfig::new("app").expect("a name");
        of_client.nodes.clone_from(&config.discovery.as_ref().expect("it has one").names);
        of_client.secret.clone_from(&config.secret);
        let _running = blocking(config);
        let client = Client::connect(of_client).expect("it starts");
        let _signals = client.end_on_signals().expect("handlers");
        let _held = hold_until_told(&client);
        serve_for_ever()
    };
    assert!(Fleet::with(program).keeps_its_lock());
}

#[test]
fn a_holder_that_is_told_writes_on_and_hands_over_by_a_drop() {
    let program = |mut config: Config| {
        config.discovery.as_mut().expect("it has one").handover = TTL;
        let (node, _signals) = blocking(config);
        let (lock, _lease) = hold_until_told(&node);
        let has_written = node
            .with_timeout(PATIENCE)
            .batch([lock.check(), Op::set("last", "words")])
            .is_ok_and(|it| it.applied);
        if has_written && node.campaign("other", TTL).next().is_none() {
            drop(lock);
        }
        serve_for_ever()
    };
    assert!(!Fleet::with(program).keeps_its_lock());
}

#[test]
fn an_explicit_end_does_not_release_a_lock_that_is_not_dropped() {
    let program = |config| {
        let (node, _signals) = blocking(config);
        let _held = hold_until_told(&node);
        node.end();
        serve_for_ever()
    };
    assert!(Fleet::with(program).keeps_its_lock());
}

#[test]
fn a_dropped_guard_does_not_release_the_lock_of_another_task() {
    let program = |config| {
        let (node, signals) = asynchronous(config);
        let lock = block_on(node.with_timeout(PATIENCE).lock("job", TTL)).expect("it is free");
        let received = signals.wait();
        say("serves");
        block_on(received);
        assert!(!lock.is_lost(), "a program that waits keeps its locks while it drains");
        drop(signals);
    };
    assert!(Fleet::with(program).keeps_its_lock());
}

#[test]
fn a_signal_between_two_waits_is_kept_for_the_next() {
    let program = |config| {
        let (node, signals) = asynchronous(config);
        drop(signals.wait());
        let mut own =
            signal_hook::iterator::Signals::new([Signal::TERM.as_raw()]).expect("a handler");
        say("serves");
        own.forever().next();
        let set =
            |key| block_on(node.with_timeout(PATIENCE).set(key, "words")).expect("the node runs");
        set("job");
        block_on(signals.wait());
        set("last");
    };
    Fleet::with(program).finishes_its_work();
}

#[test]
fn a_program_that_never_waits_again_is_ended_by_the_library() {
    let program = |config| {
        let (_node, signals) = asynchronous(config);
        drop(signals.wait());
        serve_for_ever()
    };
    Fleet::with(program).dies_of(Signal::TERM);
}

#[test]
fn a_program_that_runs_alone_does_not_make_its_next_run_wait_for_its_lock() {
    let start = |dir: &str| blocking(Config::new("n1").expect("an id").alone().persist(dir));
    if let Ok(dir) = env::var(CONFIG) {
        let (node, _signals) = start(&dir);
        let _lock = node.with_timeout(PATIENCE).lock("job", TTL).expect("it is free");
        serve_for_ever();
    }
    let dir = common::Scratch::new();
    for _ in 0..2 {
        let mut program = common::Node::of(common::this_test().env(CONFIG, dir.path()));
        program.error("serves");
        program.signal(Signal::TERM);
        assert_eq!(program.ended().signal(), Some(Signal::TERM.as_raw()));
    }
}
