//! Nodes of a test that drives them itself.

// Each test uses a part.
#![allow(dead_code)]

use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};

use diskeyval_host::dev_cluster;
use diskeyval_smol::Config;
use smol::Timer;

/// How long anything may take on a busy machine. No test waits for it to pass.
pub(crate) const AGES: Duration = Duration::from_secs(60);

/// Runs the calling test in a process of its own, with more variables in its environment.
///
/// A test needs that to see that an address is free: while another test starts a program, the child
/// has all sockets of this process.
pub(crate) fn in_own_process(variables: &[(&str, &str)], test: impl FnOnce()) {
    const MARK: &str = "TEST_HAS_ITS_OWN_PROCESS";
    if std::env::var_os(MARK).is_some() {
        return test();
    }
    let mut command = Command::new(std::env::current_exe().expect("it runs"));
    command.args(["--exact", std::thread::current().name().expect("the name of the test")]);
    let output =
        command.env(MARK, "1").envs(variables.iter().copied()).output().expect("it runs again");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
}

/// Returns the path of a directory in a temporary one.
pub(crate) fn path(scratch: &tempfile::TempDir, name: &str) -> String {
    scratch.path().join(name).to_str().expect("text").to_owned()
}

/// The configurations of nodes that know each other, with listeners for their first start.
pub(crate) fn members(
    count: usize,
    adjust: impl Fn(Config) -> Config,
) -> Vec<(TcpListener, Config)> {
    let mut members = dev_cluster(count, adjust).expect("free ports");
    members.iter_mut().for_each(|(_, config)| config.proposal_timeout = AGES);
    members
}

/// Looks now and then until something holds.
pub(crate) async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + AGES;
    while !holds() {
        assert!(Instant::now() < end, "in vain: {what}");
        Timer::after(Duration::from_millis(5)).await;
    }
}
