//! Nodes of a test that drives them itself.

// Each test uses a part.
#![allow(dead_code)]

use std::net::TcpListener;
use std::time::{Duration, Instant};

use diskeyval_core::host::dev_cluster;
use diskeyval_smol::Config;
use smol::Timer;

/// How long anything may take on a busy machine. No test waits for it to pass.
pub(crate) const AGES: Duration = Duration::from_secs(60);

/// Returns the path of a directory in a temporary one.
pub(crate) fn path(scratch: &tempfile::TempDir, name: &str) -> String {
    scratch.path().join(name).to_str().expect("text").to_owned()
}

/// The configurations of nodes that know each other, with listeners for their first start.
pub(crate) fn members(count: usize, adjust: impl Fn(Config) -> Config) -> Vec<(TcpListener, Config)> {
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
