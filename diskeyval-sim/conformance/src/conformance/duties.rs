//! The duties of a node beside moving bytes: discovery, signals, the size of its volume, floods,
//! renewal and ports. An adapter on `diskeyval_core::host::adapter` has them all.
//!
//! **This suite grows**: each new duty adds a case. It needs a test without a harness, like
//! [`conformance::main`](super::main):
//!
//! ```ignore
//! fn main() -> std::process::ExitCode {
//!     diskeyval_sim::conformance::duties::main(&Mine)
//! }
//! ```

mod cases;
#[cfg(unix)]
mod processes;

use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::host::{Handle, wait};
use diskeyval_core::{Config, MemberRole, NodeId};

use super::{Adapter, Node, runner};
use crate::processes::free_address;

/// How long a case waits for something. A node that lacks a duty makes its case fail after this
/// time.
const PATIENCE: Duration = Duration::from_secs(90);

const SECRET: &str = "9f2c41d07be6a8135c9e70f4d2b86a31e5074cfb98d1236a4b0e7c5f81d93a62";

/// A name, the requirement, and the case.
type Case = (&'static str, &'static str, fn(Start<'_>));

const CASES: &[Case] = &[
    (
        "discovery-founds",
        "replicas find each other by their name, and found a cluster",
        cases::discovery_founds,
    ),
    (
        "discovery-hands-over",
        "a replica that stops hands its role over first",
        cases::discovery_hands_over,
    ),
    #[cfg(unix)]
    (
        "signal-hands-over",
        "after `end_on_signals`, SIGTERM hands the role over, and ends the process",
        processes::signal_hands_over,
    ),
    #[cfg(unix)]
    (
        "signal-tells-the-holder",
        "the holder of a lock learns of SIGTERM before the process ends",
        processes::signal_tells_the_holder,
    ),
    #[cfg(unix)]
    (
        "descriptors-are-reserved",
        "connections leave file descriptors for the log",
        processes::descriptors_are_reserved,
    ),
    #[cfg(unix)]
    (
        "volume-is-measured",
        "the engine knows the size of its volume, and so compacts in time",
        cases::volume_is_measured,
    ),
    ("lock-is-lost", "a holder that cannot renew its lock learns that", cases::lock_is_lost),
    ("watch-follows", "a watcher gets the writes of other nodes", cases::watch_follows),
    (
        "certificate-files-are-renewed",
        "new certificate files are used without a call",
        cases::certificate_files_are_renewed,
    ),
    (
        "begun-handshakes-survive-a-flood",
        "only silent connections give way to new ones",
        cases::begun_handshakes_survive_a_flood,
    ),
    (
        "ports-close",
        "the monitor answers, and its address is free after the end",
        cases::ports_close,
    ),
];

/// Runs all cases, or those whose names contain the text on the command line, like
/// [`conformance::main`](super::main).
///
/// Call this first in `main`: some cases start the program again.
pub fn main<A: Adapter>(adapter: &A) -> ExitCode
where
    A::Node: AsRef<Handle> + 'static,
{
    let start = |config| {
        let node =
            adapter.start(config).unwrap_or_else(|why| panic!("the node does not start: {why}"));
        Running { handle: node.as_ref().with_timeout(PATIENCE), node: Box::new(node) }
    };
    #[cfg(unix)]
    if let Some(code) = processes::serve_as_child(&start) {
        return code;
    }
    let start = &start;
    let ready = |&(name, demand, run): &Case| runner::Ready {
        name,
        demand: demand.into(),
        run: Box::new(move || run(start)),
    };
    runner::run(&CASES.iter().map(ready).collect::<Vec<_>>(), usize::MAX).into()
}

/// Starts a node of the adapter.
type Start<'a> = &'a (dyn Fn(Config) -> Running + Sync);

struct Running {
    handle: Handle,
    node: Box<dyn Node>,
}

impl Running {
    fn serving(self) -> Running {
        wait(self.handle.wait_serving(PATIENCE)).expect("the node serves");
        self
    }

    /// Returns the ports of the voters, in order.
    fn voters(&self) -> Vec<u16> {
        let members = wait(self.handle.status()).map_or_default(|status| status.members);
        let voters = members.iter().filter(|member| member.part == MemberRole::Voter);
        let mut ports: Vec<u16> =
            voters.filter_map(|member| member.address.rsplit_once(':')?.1.parse().ok()).collect();
        ports.sort_unstable();
        ports
    }
}

/// Returns the configuration of a cluster of one node.
fn single() -> Config {
    Config::new("n1")
        .expect("a good name")
        .listen("127.0.0.1", free_address().port())
        .secret(SECRET)
        .bootstrap()
        .temporary()
}

/// Returns the configurations of replicas with discovery, by rising ports and ids. So the first
/// three become the voters, and only a handover replaces one.
fn replicas<const N: usize>() -> [Config; N] {
    let mut ports = [(); N].map(|()| free_address().port());
    ports.sort_unstable();
    let names = ports.map(|port| format!("127.0.0.1:{port}")).join(",");
    ports.map(|port| {
        let mut config = Config::discover(&names)
            .expect("good names")
            .listen("127.0.0.1", port)
            .secret(SECRET)
            .bootstrap()
            .temporary();
        config.node_id = NodeId::new(&format!("n{port}")).expect("a good name");
        let discovery = config.discovery.as_mut().expect("it was just set");
        (discovery.handover, discovery.replace_after) = (PATIENCE, 10 * PATIENCE);
        config
    })
}

#[track_caller]
fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < end, "in vain: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}
