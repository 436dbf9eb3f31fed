//! Programs that end at a signal. Each test starts the test program again, and that process plays the program.

use std::io::{self, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::{self, Command};
use std::time::Duration;
use std::{env, thread};

use diskeyval_mio::{Config, Node};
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
            config.discovery.as_mut().expect("it has one").replace_after = Duration::from_secs(3600);
        }
        let [a, b, c, last] = configs;
        let mut command = Command::new(env::current_exe().expect("this program"));
        command.args(["--exact", thread::current().name().expect("the test"), "--nocapture"]);
        let program = common::Node::of(command.env(CONFIG, serde_json::to_string(&last).expect("JSON")));
        let fleet = Fleet { nodes: [a, b, c].map(|config| Node::start(config).expect("it starts")), program };
        fleet.program.error("serves");
        fleet.has_members(4);
        fleet
    }

    fn has_members(&self, count: usize) {
        until("the members are as expected", || self.nodes[0].members().expect("it runs").len() == count);
    }

    fn dies_of(mut self, signal: Signal) {
        self.program.signal(signal);
        assert_eq!(self.program.ended().signal(), Some(signal.as_raw()));
        self.has_members(3);
    }

    fn finishes_its_work(mut self) {
        assert_eq!(self.program.ends_on(Signal::TERM), Some(0));
        self.has_members(3);
        until("its last write is there", || self.nodes[0].get("last").is_ok_and(|value| value.is_some()));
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
        while !matches!(node.get("k"), Err(diskeyval_mio::Error::Refused(diskeyval_mio::Refusal::Stopped))) {}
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
fn a_second_signal_ends_a_program_whose_shutdown_hangs() {
    let program = |config| {
        let (_node, signals) = blocking(config);
        // A blocking call cannot say that it has begun, so a second node stands in for it.
        let alone = Config::new("other").expect("a name").secret(&secret());
        let (_other, of_other) = asynchronous(alone);
        let _waits = of_other.wait();
        say("serves");
        signals.wait();
        serve_for_ever()
    };
    let mut fleet = Fleet::with(program);
    fleet.program.signal(Signal::TERM);
    fleet.program.error("serves");
    assert_eq!(fleet.program.ends_on(Signal::TERM), Some(143));
}
