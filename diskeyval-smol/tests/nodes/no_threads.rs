//! An executor without threads. The variable that makes it one is set for a process of its own.

use std::process::Command;

use diskeyval_smol::Cluster;
use smol::block_on;

const VARIABLE: &str = "SMOL_THREADS";
const TEST: &str = "no_threads::a_node_that_nothing_would_drive_does_not_start";

#[test]
fn a_node_that_nothing_would_drive_does_not_start() {
    if std::env::var_os(VARIABLE).is_some_and(|threads| threads == "0") {
        let error = block_on(Cluster::dev(1)).map(drop).expect_err("it has no thread").to_string();
        assert!(error.contains(VARIABLE), "{error}");
        return;
    }
    let this = std::env::current_exe().expect("it runs");
    let output =
        Command::new(this).args(["--exact", TEST]).env(VARIABLE, "0").output().expect("it runs again");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
}
