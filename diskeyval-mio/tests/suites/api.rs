//! The public API of this adapter, for the suite `api`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use diskeyval_mio as product;
use diskeyval_sim::conformance::Adapter;
use diskeyval_sim::conformance::api;

use crate::adapter;

#[path = "../../../diskeyval-sim/tests/product/mod.rs"]
#[allow(clippy::unit_arg, reason = "the async adapter returns a future there")]
pub(crate) mod calls;

const NAME: &str = "mio";

fn sources() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    vec![root.join("src"), root.join("../diskeyval-core/host/src/disk/recover.rs")]
}

fn is_of_the_process(thread: &str) -> bool {
    adapter::Mio.is_of_the_process(thread)
}

/// The call has waited already.
fn now<T>(result: T) -> T {
    result
}

fn waited<T>(pending: product::Pending<T>) -> Result<T, product::Error> {
    pending.wait()
}

fn drive(mut driver: product::Driver) -> api::Drive {
    Box::new(move || while driver.turn_within(Duration::MAX).is_continue() {})
}
