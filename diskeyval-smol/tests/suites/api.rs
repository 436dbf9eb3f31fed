//! The public API of this adapter, for the suite `api`. It blocks on each answer.

use std::path::{Path, PathBuf};

use diskeyval_sim::conformance::Adapter;
use diskeyval_sim::conformance::api;
use diskeyval_smol as product;
use smol::block_on as now;

use crate::adapter;

#[path = "../../../diskeyval-sim/tests/product/mod.rs"]
pub(crate) mod calls;

const NAME: &str = "smol";

fn sources() -> Vec<PathBuf> {
    vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")]
}

fn is_of_the_process(thread: &str) -> bool {
    adapter::Smol.is_of_the_process(thread)
}

fn waited<T>(pending: product::Pending<T>) -> Result<T, product::Error> {
    now(pending)
}

fn drive(driver: product::Driver) -> api::Drive {
    Box::new(|| now(driver))
}
