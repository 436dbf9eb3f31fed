//! Tests the calls of programs on the nodes and clients of an adapter.
//!
//! The cases are async functions that use [`Store`]. An async adapter implements [`OnRuntime`], and
//! another one [`Product`]. The suite waits by [`wait`], so the timers of
//! [`Blocking`](diskeyval_core::host::Blocking) work, too.
//!
//! All nodes are in this process, on the loopback interface. After each case, no thread and no file
//! descriptor may be left, so cases run one at a time.

#[cfg(unix)]
mod broken_pipe;
mod cases;
mod fixture;
mod parcel;
mod product;

use std::process::ExitCode;
use std::sync::OnceLock;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_core::host::store::Store;
use diskeyval_core::host::wait;

#[cfg(unix)]
pub use broken_pipe::break_connections;
pub use product::{Client, Drive, Node, OnRuntime, Product};

use super::leftovers::left;
use super::runner::{self, Ready};
use fixture::Fixture;
use parcel::{Parcel, Parcels};

/// Runs all cases, or those whose names contain the text on the command line, like [`super::main`].
///
/// With `DISKEYVAL_API_SHARD=1/4`, only the second of every four cases runs, so that several
/// processes can share the suite.
pub fn main(product: &impl Product) -> ExitCode {
    // Threads and descriptors that belong to the process or to the suite exist after the first
    // cluster.
    let first = OnceLock::new();
    let first = &|| {
        *first.get_or_init(|| {
            wait(cases::warm_up(&Fixture::new(product)));
            left(&|thread| product.is_of_the_process(thread))
        })
    };
    let ready = |case: &'static cases::Case| Ready {
        name: case.name,
        demand: case.demand.into(),
        run: Box::new(move || {
            let first = first();
            (case.run)(&Fixture::new(product));
            nothing_is_left(product, first);
        }),
    };
    let shard = std::env::var("DISKEYVAL_API_SHARD").ok().map(|text| {
        let numbers =
            text.split_once('/').and_then(|(nth, of)| Some((nth.parse().ok()?, of.parse().ok()?)));
        numbers.filter(|(nth, of)| nth < of).expect("DISKEYVAL_API_SHARD has the form 0/4")
    });
    runner::assert_unique(cases::CASES.iter().map(|case| case.name));
    let (nth, of) = shard.unwrap_or((0, 1));
    let cases: Vec<_> = cases::CASES.iter().skip(nth).step_by(of).map(ready).collect();
    runner::run(&cases, 1).into()
}

/// Waits until the resources of all nodes are released, which may be later than the end of a call
/// that does not wait.
fn nothing_is_left(product: &impl Product, first: (usize, usize)) {
    let end = Instant::now() + LONG_TIMEOUT;
    loop {
        let now = left(&|thread| product.is_of_the_process(thread));
        if now.0 <= first.0 && now.1 <= first.1 {
            return;
        }
        assert!(Instant::now() < end, "threads and descriptors: {now:?} are left of {first:?}");
        thread::sleep(Duration::from_millis(5));
    }
}

/// A timeout that even a very busy machine does not reach. No case waits for it to pass.
const LONG_TIMEOUT: Duration = Duration::from_secs(60);
