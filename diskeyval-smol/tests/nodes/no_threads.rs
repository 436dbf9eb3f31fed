//! An executor without threads. The variable that makes it one is set for a process of its own.

use diskeyval_smol::Cluster;
use smol::block_on;

use crate::common::in_own_process;

const VARIABLE: &str = "SMOL_THREADS";

#[test]
fn a_node_that_nothing_would_drive_does_not_start() {
    in_own_process(&[(VARIABLE, "0")], || {
        let error = block_on(Cluster::dev(1)).map(drop).expect_err("it has no thread").to_string();
        assert!(error.contains(VARIABLE), "{error}");
    });
}
